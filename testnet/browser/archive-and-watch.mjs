// Drives a real Chromium like a user: log in, paste a link, wait for the video and watch it. Prints the results as JSON.

import assert from "node:assert/strict";

import { archive, logIn } from "./archive.mjs";
import { begin } from "./session.mjs";
import { takeShots } from "./shots.mjs";
import { watch } from "./watch.mjs";

const { options, at, person, finish } = await begin(["login", "source"]);
const { page } = await person();
await logIn(page, options.login);
const url = await archive(page, at("/"), options.source, options.deadlineMs);
const watched = await watch(page, url, options.deadlineMs);
assert(watched.moved, `the video did not play: ${JSON.stringify(watched)}`);
// A video is playable before its poster and its subtitles are stored.
const giveUpAt = performance.now() + options.deadlineMs / 3;
while ((!watched.poster || watched.tracks.length < options.subtitles) && performance.now() < giveUpAt) {
  const { poster, tracks } = await watch(page, url, options.deadlineMs);
  Object.assign(watched, { poster, tracks });
}
assert(watched.poster?.width > 0, `the poster is not there: ${JSON.stringify(watched.poster)}`);
assert(watched.tracks.length >= options.subtitles, `${watched.tracks.length} text tracks instead of ${options.subtitles}`);
assert(!options.subtitles || watched.tracks.some((track) => track.cues > 0), "the shown text track has no cues");
const shots = await takeShots(page, options.shots, { watch: url });
await finish({ watch: watched, shots });
