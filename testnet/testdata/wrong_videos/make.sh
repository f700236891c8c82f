#!/usr/bin/env bash
# Writes node.tar.gz: the data folder of a released node, with videos that it made wrongly and others that it made rightly.
# Each video has a flash and a beep 5 s after its start. The key of the node is used nowhere else.
# Usage: make.sh PROGRAM TOOLS FFMPEG. released/build.sh prints the program, and `horahora tools` installs the others.
set -euo pipefail
program=$1 tools=$(realpath "$2") real_ffmpeg=$(realpath "$3")
here=$(realpath "$(dirname "$0")")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/films" "$work/node"
cd "$work/films"

ffmpeg() { "$real_ffmpeg" -nostdin -v error "$@"; }
flash="drawbox=c=white:t=fill:enable='between(t,5,5.3)'"
video=(-f lavfi -i "color=black:s=160x90:r=25:d=8,$flash")
audio=(-f lavfi -i "sine=r=48000:d=8,volume=0:enable='lt(t,5)'")
x264=(-c:v libx264 -preset veryfast -pix_fmt yuv420p -g 50 -sc_threshold 0 -b:a 32k)

# A recording that begins between two key frames.
ffmpeg "${video[@]}" "${audio[@]}" "${x264[@]}" -c:a aac "$work/whole.ts"
tail -c +$((188 * 10 + 1)) "$work/whole.ts" > recording.ts
# An edit list skips the first 0.6 s of the audio.
ffmpeg "${video[@]}" -itsoffset -0.6 -f lavfi -i "sine=r=48000:d=8.6,volume=0:enable='lt(t,5.6)'" "${x264[@]}" edited.mp4
# The separate audio file of a site begins 1.5 s after the video.
ffmpeg "${video[@]}" "${x264[@]}" -bf 0 split.f137.mp4
ffmpeg -itsoffset 1.5 -f lavfi -i "sine=r=48000:d=6.5,volume=0:enable='lt(t,3.5)'" -b:a 32k split.f140.m4a
# The last subtitle ends 4 s after the video, which the release takes for damage.
printf '1\n00:00:01,000 --> 00:00:12,000\nThe end\n' > "$work/late.srt"
ffmpeg "${video[@]}" "${audio[@]}" -i "$work/late.srt" "${x264[@]}" -c:a aac subtitled.mkv
# The release encodes a video whose key frames are over 10 s apart. The result is right.
ffmpeg -f lavfi -i "color=black:s=160x90:r=24000/1001:d=11,$flash" -f lavfi -i "sine=r=48000:d=11,volume=0:enable='lt(t,5)'" \
  -c:v libx264 -preset veryfast -pix_fmt yuv420p -sc_threshold 0 -b:a 32k encoded.mp4
# This one is just large enough for a mirror to make its segments. Filler data keeps the archive small.
ffmpeg "${video[@]}" "${audio[@]}" "${x264[@]}" -b:v 700k -minrate 700k -maxrate 700k -bufsize 100k -x264-params nal-hrd=cbr -c:a aac ordinary.mkv

export HORAHORA_DATA_DIR=$work/node HORAHORA_NO_PORT_MAPPING=true HORAHORA_STUN_SERVERS=none
"$program" run --http 127.0.0.1:0 --listen /ip4/127.0.0.1/tcp/0 --name released --no-mdns --no-updates --tools-dir "$tools" \
  > /dev/null 2> "$work/log" &
node=$!
trap 'kill $node 2> /dev/null || true; rm -rf "$work"' EXIT
until "$program" storage > /dev/null 2>&1; do sleep 1; done
"$program" group create Family --private
# The false damage makes the command fail.
"$program" import . --group Family || true
until "$program" --json storage | grep -q '"converting": *0'; do sleep 1; done
kill $node
wait $node || true
tar -C "$work/node" --sort=name --owner=0 --group=0 --numeric-owner --exclude=./search --exclude=./yt-dlp-plugins --exclude=./config.toml -czf "$here/node.tar.gz" .
