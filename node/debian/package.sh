#!/usr/bin/env bash
# Builds the Debian package and prints its path.
#   node/debian/package.sh            builds the program first; docs/BENCHMARKS.md has the time
#   node/debian/package.sh PROGRAM    packs a program that is already built
set -euo pipefail
cd "$(dirname "$0")/../.."
# Cargo.toml of the node lists these files.
files=target/release/package
rm -rf "$files"
mkdir -p "$files/man" "$files/completions"

if [ $# -eq 0 ]; then
  cargo build --profile dist --locked
  set -- target/dist/horahora
fi
strip -o "$files/horahora" "$1"
"$files/horahora" man "$files/man"
gzip -9n "$files"/man/*
for shell in bash zsh fish; do
  "$files/horahora" completions "$shell" >"$files/completions/horahora.$shell"
done
node/debian/licences.py >"$files/copyright"

# This does nothing if the version is already installed.
cargo install --quiet --locked cargo-deb@3.8.0
cargo deb --package horahora --no-build --no-strip
