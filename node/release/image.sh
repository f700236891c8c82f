#!/usr/bin/env bash
# Builds the image from the program that pack.sh has packed, and saves it in target/publish for `docker load`. Needs buildah.
#   node/release/image.sh amd64|arm64 [OPTION OF buildah build…]
set -euo pipefail
architecture=${1:?name the architecture: amd64 or arm64}
shift
cd "$(dirname "$0")/../.."
source node/release/common.sh

archive=$out/horahora-$version-linux-$architecture.tar.gz
[ -f "$archive" ] || fail "$archive is missing. Run node/release/pack.sh first"
tar --extract --file "$archive" --directory "$work" --strip-components=1
install -D --target-directory "$work/context/out" "$work/bin/horahora"
install -m 644 "$work/share/doc/horahora/copyright" "$work/context/out"
cp --parents node/container/horahora.sh LICENSE "$work/context"
# Leaves out the stages that compile, and takes their results from the context.
awk '/^FROM /{ keep = ($NF == "base" || $NF == "node") } keep { sub(/--from=build \//, ""); print }' node/Dockerfile >"$work/Dockerfile"

# Only Docker's format has a health check.
name=localhost/horahora:$version-$architecture
buildah build --format docker --platform "linux/$architecture" --file "$work/Dockerfile" --tag "$name" \
  --label "org.opencontainers.image.version=$version" "$@" "$work/context"
buildah push --quiet "$name" "docker-archive:$work/image.tar:horahora:$version"
gzip --no-name <"$work/image.tar" >"$out/horahora-$version-image-$architecture.tar.gz"
