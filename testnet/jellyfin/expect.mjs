// Assertions that several apps share.

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";

const DEADLINE_MS = 120_000;
const POLL_INTERVAL_MS = 50;

/** The position where each app stops: 2.4 s. */
export const POSITION = 24_000_000;
export const JAPANESE_CUE = "こんにちは、うさぎさん";
export const DANMAKU = "前方高能";

const FORMATS = { srt: /^1\r?\n\d\d:\d\d:\d\d,\d{3} --> /, vtt: /^WEBVTT/, ass: /^\[Script Info\]/ };

/** Waits for a condition, and returns its value. */
export async function until(what, condition) {
  const end = Date.now() + DEADLINE_MS;
  for (;;) {
    const value = await condition();
    if (value) return value;
    assert.ok(Date.now() < end, `timed out waiting until ${what}`);
    await pause(POLL_INTERVAL_MS);
  }
}

export const ids = (items) => items.map((item) => item.Id);
export const subtitlesOf = (source) => source.MediaStreams.filter((stream) => stream.Type === "Subtitle");

export function sameItems(items, expected) {
  assert.deepEqual(ids(items).sort(), ids(expected).sort());
}

export function viewOf(views, collectionType) {
  const view = views.find((one) => one.CollectionType === collectionType);
  assert.ok(view, `no library of ${collectionType} in ${JSON.stringify(views)}`);
  return view;
}

export function resumable(items, video) {
  assert.deepEqual(items.map((item) => [item.Id, item.UserData.PlaybackPositionTicks]), [[video.Id, POSITION]]);
}

export async function loaded(client, path, init) {
  const response = await client.open(path, init);
  assert.equal(response.status, 200, `${response.url}: ${response.status} ${response.text.slice(0, 200)}`);
  return response;
}

export async function notFound(client, path, init) {
  assert.equal((await client.open(path, init)).status, 404, path);
}

export async function image(client, path) {
  const { type, bytes } = await loaded(client, path);
  assert.ok(type.startsWith("image/") && bytes.length > 100, `${path}: ${type}`);
}

/** Loads the complete MP4 file like a download, and its second half like a player that resumes. */
export async function videoFile(client, path, source, headers = {}) {
  const { bytes } = await loaded(client, path, { headers });
  assert.deepEqual([bytes.toString("latin1", 4, 8), bytes.length], ["ftyp", source.Size]);
  const middle = bytes.length >> 1;
  const rest = await client.open(path, { headers: { ...headers, range: `bytes=${middle}-` } });
  assert.ok(rest.status === 206 && rest.bytes.equals(bytes.subarray(middle)), `the range of ${path}: ${rest.status}`);
}

/** Loads each subtitle's `DeliveryUrl`. `formatOf` gives the parser that the app chooses. Returns the text of the danmaku. */
export async function subtitleFiles(client, source, formatOf) {
  const texts = [];
  for (const stream of subtitlesOf(source)) {
    assert.ok(stream.IsExternal && stream.DeliveryMethod === "External" && stream.DeliveryUrl, JSON.stringify(stream));
    const { text } = await loaded(client, client.base + stream.DeliveryUrl);
    const format = FORMATS[formatOf(stream)];
    assert.ok(format, `the app has no parser for ${stream.Codec} at ${stream.DeliveryUrl}`);
    assert.match(text.replace(/^\uFEFF/, ""), format, stream.DeliveryUrl);
    texts.push(text);
  }
  for (const cue of [JAPANESE_CUE, DANMAKU]) assert.ok(texts.some((text) => text.includes(cue)), `no subtitle has ${cue}`);
  return texts.find((text) => text.includes(DANMAKU));
}

/** The format that the extension of a subtitle's address names. */
export const byExtension = (stream) =>
  /\.(\w+)(\?|$)/.exec(stream.DeliveryUrl)[1].replace("subrip", "srt").replace("webvtt", "vtt");

/** Loads an HLS stream with all its playlists and segments. Returns the main playlist and the text of all subtitles. */
export async function hlsStream(client, path) {
  const links = (list) =>
    [...list.text.matchAll(/URI="(.*?)"|^([^#\s].*)$/gm)].map((link) => new URL(link[1] ?? link[2], list.url));
  const main = await loaded(client, path);
  let [subtitles, mediaBytes] = ["", 0];
  for (const link of links(main)) {
    const list = await loaded(client, link);
    assert.match(list.text, /#EXT-X-ENDLIST/);
    for (const segment of links(list)) {
      const { text, bytes } = await loaded(client, segment);
      if (text.startsWith("WEBVTT")) subtitles += text;
      else mediaBytes += bytes.length;
    }
  }
  assert.ok(mediaBytes > 10_000, main.text);
  return { playlist: main.text, subtitles };
}

/** Reports the start, the progress and the end of a playback that stops at `POSITION`. */
export async function reportPlayback(client, report, stopped = report) {
  await client.post("/Sessions/Playing", report);
  await client.post("/Sessions/Playing/Progress", { ...report, PositionTicks: POSITION / 2 });
  await client.post("/Sessions/Playing/Stopped", { ...stopped, PositionTicks: POSITION });
}
