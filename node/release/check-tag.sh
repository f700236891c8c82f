#!/usr/bin/env bash
# Checks that a Git tag names the version in Cargo.toml, so that a release cannot replace the image of another version.
#   node/release/check-tag.sh TAG
set -euo pipefail
cd "$(dirname "$0")/../.."
source node/release/common.sh

[ "${1:?name the tag}" = "v$version" ] || fail "the tag is $1, but Cargo.toml has version $version. Use the tag v$version"
