#!/usr/bin/env bash
# Packs a program as an archive and as a Debian package, in target/publish.
#   node/release/pack.sh PROGRAM amd64|arm64
set -euo pipefail
program=$(realpath "${1:?name the program}")
architecture=${2:?name the architecture: amd64 or arm64}
cd "$(dirname "$0")/../.."
source node/release/common.sh

name=horahora-$version-linux-$architecture
install_program "$program" "$architecture" "$work/$name"
install -m 644 LICENSE node/debian/{horahora.service,graphics.conf} "$work/$name"
tar --create --gzip --sort=name --owner=0 --group=0 --numeric-owner --file "$out/$name.tar.gz" --directory "$work" "$name"
package=$(node/debian/package.sh "$program" "$architecture")
cp "$package" "$out"
