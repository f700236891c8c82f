#!/usr/bin/env bash
# Writes node.tar.gz: the data folder of release 0.4.0 after a script has created a public group and imported a home video.
# The script named no audience, so the release published the video. The key of the node is used nowhere else.
# Usage: make.sh PROGRAM TOOLS FFMPEG. released/build.sh prints the program, and `horahora tools` installs the others.
set -euo pipefail
program=$1 tools=$(realpath "$2") ffmpeg=$(realpath "$3")
here=$(realpath "$(dirname "$0")")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/films" "$work/node"
"$ffmpeg" -nostdin -v error -f lavfi -i color=blue:s=128x96:r=5:d=2 -pix_fmt yuv420p "$work/films/Wedding.mp4"

export HORAHORA_DATA_DIR=$work/node HORAHORA_NO_PORT_MAPPING=true HORAHORA_STUN_SERVERS=none
"$program" run --http 127.0.0.1:0 --listen /ip4/127.0.0.1/tcp/0 --name released --no-mdns --no-updates --tools-dir "$tools" \
  --proxy http://127.0.0.1:9 > /dev/null 2> "$work/log" &
node=$!
trap 'kill $node 2> /dev/null || true; rm -rf "$work"' EXIT
until "$program" storage > /dev/null 2>&1; do sleep 1; done
"$program" group create Old < /dev/null
"$program" import "$work/films" --once < /dev/null
until "$program" --json storage | grep -q '"converting": *0'; do sleep 1; done
kill $node
wait $node || true
tar -C "$work/node" --sort=name --owner=0 --group=0 --numeric-owner --exclude=./search --exclude=./yt-dlp-plugins -czf "$here/node.tar.gz" .
