// Watches a video without clicking: it starts, the next one is offered, and the system shows the title. The page must load little data, and
// controls must not move. A television and media keys are simulated. Prints the results as JSON.

import { logIn } from "./archive.mjs";
import { LOOKS, begin } from "./session.mjs";

const { options, browser, at, person, finish } = await begin(["login", "path"]);
const url = at(options.path);
const pages = {};
for (const [form, look] of Object.entries(LOOKS)) pages[form] = await firstVisit(look);

const { page } = await person({ next: true });
await page.addInitScript(watchSystem);
await logIn(page, options.login);
await page.goto(url);
await state("playing");

const system = await page.evaluate(() => {
  const { title, artist, artwork } = navigator.mediaSession.metadata;
  const video = document.querySelector("#video");
  window.keys.seekto({ seekTime: 3 });
  const at = video.currentTime;
  window.keys.seekbackward({ seekOffset: 2 });
  const back = video.currentTime;
  window.keys.pause();
  const { paused } = video;
  window.keys.play();
  return { title, artist, image: artwork[0]?.src, at, back, paused, next: typeof window.keys.nexttrack };
});
await state("playing");

// The television gets the playlist. When it is switched off, the video continues on the page.
if ((await page.locator("#elsewhere").count()) > 0) throw new Error("the playlist is loaded before the viewer opens the menu");
await page.click("#quality > summary");
await page.click("#cast");
await page.waitForFunction(() => window.cast);
const cast = await page.evaluate(() => ({ src: window.cast, paused: document.querySelector("#video").paused }));
await page.evaluate(() => window.endCast());
await state("playing");

// New content appears above the focused control.
await page.mouse.move(0, 0);
const control = page.locator("#safe > summary");
await page.evaluate(() => document.querySelectorAll(".top-tags, .desc").forEach((part) => part.remove()));
await control.focus();
const place = () => control.evaluate((summary) => summary.getBoundingClientRect().top);
const before = await place();
await page.evaluate(() => document.dispatchEvent(new Event("horahora:stale")));
await page.waitForSelector(":is(.top-tags, .desc)");
const moved = Math.abs((await place()) - before);

// The next video is offered, and the viewer declines. The countdown waits while somebody types.
await page.focus(".find input");
await toTheEnd();
await page.waitForSelector("#up-next:not([hidden])");
const offered = await page.locator("#up-next a:visible").getAttribute("href");
await page.click("#next-stop");
const declined = await page.locator("#up-next").isHidden();

// Both can be switched off, and the browser remembers that.
await page.click("#quality > summary");
await page.uncheck("#quality [data-choice=start]");
await page.uncheck("#quality [data-choice=next]");
await page.goto(url);
await state("ready");
const off = { start: await page.locator("#start").isVisible() };
await page.click("#start");
await state("playing");
await toTheEnd();
await state("ended");
off.next = await page.locator("#up-next").isHidden();

// After autoplay is turned on again, the next video starts automatically, even in browsers that normally require a click.
await page.click("#quality > summary");
await page.check("#quality [data-choice=next]");
await page.click("#quality > summary");
await page.click("#play");
await state("playing");
await toTheEnd();
await page.waitForURL(/play=1/);
await state("playing");
const next = new URL(page.url());

await finish({ pages, system, cast, moved, offered, declined, off, next: next.pathname + next.search });

function state(wanted) {
  return page.waitForSelector(`#player[data-state=${wanted}]`);
}

function toTheEnd() {
  return page.evaluate(() => {
    const video = document.querySelector("#video");
    video.loop = false;
    video.currentTime = video.duration - 0.3;
  });
}

/** Opens the page with an empty cache. Returns the bytes loaded before the first frame (without the video), the tracks, and the title's position. */
async function firstVisit(look) {
  const context = await browser.newContext(look);
  context.setDefaultTimeout(options.deadlineMs);
  const first = await context.newPage();
  const network = await context.newCDPSession(first);
  const requests = new Map();
  let shown = false;
  network.on("Network.requestWillBeSent", ({ requestId, request }) => requests.set(requestId, { path: new URL(request.url).pathname, bytes: 0 }));
  network.on("Network.dataReceived", ({ requestId, encodedDataLength }) => {
    const request = requests.get(requestId);
    if (request && !shown) request.bytes += encodedDataLength;
  });
  await network.send("Network.enable");
  // Browsers block sound until the user clicks. Playwright's functions count as clicks, so the page itself reports the state.
  const begins = new Promise((resolve) => {
    network.on("Runtime.bindingCalled", ({ payload }) => (payload === "shown" ? (shown = true) : resolve(payload)));
  });
  await network.send("Runtime.enable");
  await network.send("Runtime.addBinding", { name: "report" });
  await first.addInitScript(() => {
    localStorage.setItem("list:go-on", "no");
    document.addEventListener("loadeddata", () => window.report("shown"), true);
    document.addEventListener("playing", ({ target }) => window.report(target.muted ? "muted" : "loud"), true);
  });
  await first.goto(url, { waitUntil: "commit" });
  const start = await begins;
  await first.click("#sound-on");
  await first.waitForFunction(() => document.querySelector("#sound-on").hidden);
  const loud = await first.evaluate(() => !document.querySelector("#video").muted);
  const all = [...requests.values()].filter(({ bytes }) => bytes > 0);
  const isVideo = ({ path }) => /\.(m4s|mp4)$/.test(path);
  const others = all.filter((request) => !isVideo(request)).sort((a, b) => b.bytes - a.bytes);
  const place = await first.evaluate(() => {
    const player = document.querySelector("#player").getBoundingClientRect();
    const title = document.querySelector("h1.title").getBoundingClientRect();
    return { gap: title.top - player.bottom, wide: document.documentElement.scrollWidth > innerWidth, details: document.querySelector("#safe").open };
  });
  await context.close();
  return {
    start,
    loud,
    bytes: others.reduce((sum, { bytes }) => sum + bytes, 0),
    largest: others.slice(0, 4),
    tracks: [...new Set(all.filter(isVideo).map(({ path }) => path.split("/").at(-2)))],
    ...place,
  };
}

// Runs inside the page. Simulates media keys and a television. The short video repeats until the test needs its end.
function watchSystem() {
  document.addEventListener("DOMContentLoaded", () => document.querySelector("#video")?.setAttribute("loop", ""));
  window.keys = {};
  navigator.mediaSession.setActionHandler = (key, run) => void (window.keys[key] = run);
  const remotes = new WeakMap();
  const remoteOf = (video) => {
    const remote = Object.assign(new EventTarget(), {
      state: "disconnected",
      watchAvailability: async (tell) => void tell(true),
      prompt: async () => {
        window.cast = video.src;
        window.endCast = () => remote.dispatchEvent(new Event("disconnect"));
        remote.dispatchEvent(new Event("connect"));
      },
    });
    remotes.set(video, remote);
    return remote;
  };
  Object.defineProperty(HTMLMediaElement.prototype, "remote", {
    get() {
      return remotes.get(this) ?? remoteOf(this);
    },
  });
  const canPlay = HTMLMediaElement.prototype.canPlayType;
  HTMLMediaElement.prototype.canPlayType = function (type) {
    return type.endsWith("mpegurl") ? "maybe" : canPlay.call(this, type);
  };
}
