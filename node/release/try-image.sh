#!/usr/bin/env bash
# Starts the image that image.sh has saved, and imports a video. Needs Docker, and internet access for the node's tools.
#   node/release/try-image.sh amd64|arm64
set -euo pipefail
architecture=${1:?name the architecture: amd64 or arm64}
cd "$(dirname "$0")/../.."
source node/release/common.sh

docker load --input "$out/horahora-$version-image-$architecture.tar.gz"
container=$(docker run --detach "horahora:$version")
trap 'docker rm --force --volumes "$container" >/dev/null; rm -rf "$work"' EXIT
if ! timeout 900 docker exec "$container" sh -c "$(cat node/release/smoke-test.sh)"; then
  docker logs "$container"
  fail "the image could not import a video"
fi
