#!/usr/bin/env bash
# Builds the newest release from the Git history, and prints the path of its program. Later calls reuse that program.
set -euo pipefail
cd "$(dirname "$0")/../../.."

commit=5720a87c3f9418e644864f13d4769b9757921196
release=${commit:0:8}
folder=$PWD/target/testnet/released
program=$folder/horahora-$release
build=$folder/build-$release

fail() { echo "could not build the release $release: $*" >&2; exit 1; }

if [ ! -x "$program" ]; then
  shallow=$(git rev-parse --is-shallow-repository) || fail "the Git history is missing. Run this script in a clone of the repository."
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    [ "$shallow" = false ] || fail "this clone is shallow. Run 'git fetch --unshallow'."
    fail "this clone lacks its commit. Run 'git fetch origin $commit'."
  fi
  mkdir -p "$build"
  git archive "$commit" | tar -x --no-same-owner -C "$build"
  (cd "$build" && CARGO_PROFILE_DEV_DEBUG=false CARGO_INCREMENTAL=0 cargo build --locked --bin horahora --target-dir target) >&2
  mv "$build/target/debug/horahora" "$program"
  # A release never changes, so its intermediate files would only take disk space.
  rm -rf "$build"
fi
echo "$program"
