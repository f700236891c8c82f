#!/bin/sh
# Imports a short video into a new node, and checks that ffmpeg converts it. The node may still be starting.
# Needs the commands horahora and python3. try-image.sh runs this in the image.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
# The node may run as another user.
chmod 755 "$folder"
python3 -c 'import sys; sys.stdout.buffer.write(b"YUV4MPEG2 W64 H64 F10:1\n" + (b"FRAME\n" + bytes([128]) * 6144) * 20)' >"$folder/test.y4m"
chmod 644 "$folder/test.y4m"

until horahora status >/dev/null 2>&1; do sleep 1; done
horahora import --household "$folder/test.y4m"
# The list comes from the search index, which follows in the background.
until horahora list | grep -q '^1 found'; do sleep 1; done
horahora --json list | python3 -c '
import json, sys
[video] = json.load(sys.stdin)["items"]
if video["state"] != "done" or video["reason"] or not video["poster"]:
    sys.exit(f"error: the node could not convert the video: {video}")'
echo "The node works."
