#!/bin/sh
# Builds Horahora, and runs two groups that mirror each other, with sample videos. The arguments are those of `testnet up`.
set -eu
root=$(dirname "$0")/..
# Separate builds of the two programs would compile their dependencies twice.
(cd "$root" && . testnet/scripts/checked.sh && checked build --workspace)
exec "${CARGO_TARGET_DIR:-$root/target}/debug/testnet" up "$@"
