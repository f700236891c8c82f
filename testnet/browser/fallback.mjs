// Opens a video with open GOPs and Opus in browsers that cannot play all of it.
// Prints, for each of them, the renditions that it loaded last and the position at which playback continued.

import { logIn } from "./archive.mjs";
import { SOUND, begin } from "./session.mjs";

const LATER_S = 7;

const { options, at, person, finish } = await begin(["login", "path"], SOUND);
const { page: first } = await person();
await logIn(first, options.login);
const storageState = await first.context().storageState();

/** Opens the video at `start` seconds after running `limit` in the page, and waits until a second has played. */
async function watch({ limit, start = 0 }) {
  const { page } = await person({ storageState });
  let loaded = new Set();
  page.on("request", (request) => {
    const [, file] = /\/media\/\w+\/(?:(?:manifest\.mpd|playlist\.m3u8)|(\w+)\/\d+\.m4s)/.exec(request.url()) ?? [];
    // Each main playlist begins a new list.
    if (file) loaded.add(file);
    else if (request.url().includes("transcode=")) loaded = new Set();
  });
  await page.addInitScript(notePlaying);
  if (limit) await page.addInitScript(limit);
  await page.goto(at(`${options.path}?play=1&t=${start}`));
  await page.waitForFunction((start) => document.querySelector("#video").currentTime > start + 1, start);
  const continued = await page.evaluate(() => window.continued);
  await page.context().close();
  return { encoded: [...loaded].filter((id) => id.startsWith("ondemand")).sort(), continued };
}

await finish({
  link: await watch({ start: LATER_S }),
  stall: await watch({ limit: freezeFirstStream }),
  withoutOpus: await watch({ limit: hideOpus }),
  withoutMediaSource: await watch({ limit: hideMediaSource, start: LATER_S }),
});

// The functions below run inside the page.

function notePlaying() {
  const note = ({ target }) => (window.continued ??= target.currentTime);
  document.addEventListener("timeupdate", (event) => event.target.paused || event.target.seeking || note(event), true);
  document.addEventListener("emptied", () => delete window.continued, true);
}

/** The video has its data, but its clock stands still until another stream is loaded. */
function freezeFirstStream() {
  const rate = Object.getOwnPropertyDescriptor(HTMLMediaElement.prototype, "playbackRate");
  const freeze = ({ target }) => {
    rate.set.call(target, 0);
    Object.defineProperty(target, "playbackRate", { configurable: true, get: () => 1, set: () => {} });
    target.addEventListener("emptied", () => delete target.playbackRate, { once: true });
  };
  document.addEventListener("loadedmetadata", freeze, { capture: true, once: true });
}

function hideOpus() {
  const isSupported = MediaSource.isTypeSupported;
  MediaSource.isTypeSupported = (type) => !/opus/i.test(type) && isSupported(type);
}

function hideMediaSource() {
  delete window.MediaSource;
  delete window.ManagedMediaSource;
}
