// Measures the time until the first frame of a video appears, with an empty cache. Compares the watch page with two minimal pages: one with
// only Shaka Player and the same manifest, and one with only a video element and the original file. Prints medians in ms since opening.
// The field `phone` compares the watch page and the video element on a slower processor and connection.

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { LOOKS, SOUND, begin } from "./session.mjs";

const ROUNDS = 9;
/** The factor by which Lighthouse slows down the processor for a phone. */
const PHONE_SLOWDOWN = 4;
/** A node at home with an upload of 10 Mbit/s. */
const PHONE_NETWORK = { offline: false, latency: 40, downloadThroughput: 1_250_000, uploadThroughput: 1_250_000 };
const SHAKA = new URL("../../web/node_modules/shaka-player/dist/shaka-player.dash-es2021.js", import.meta.url);
// The minimal pages are local files. They load the video from the node.
const { options, browser, at } = await begin(["login", "path"], "--disable-gpu", SOUND, "--disable-web-security");
const page = at(options.path);
const dir = await mkdtemp(join(tmpdir(), "horahora-bare-"));
try {
  const mpd = new URL(/data-mpd="([^"]+)"/.exec(await (await fetch(page)).text())[1].replaceAll("&#38;", "&"), page).href;
  const pages = {
    page,
    shaka: await bare("shaka", `<video muted autoplay></video><script src="${SHAKA}"></script><script>
      shaka.polyfill.installAll();
      const player = new shaka.Player();
      player.attach(document.querySelector("video")).then(() => player.load("${mpd}"));</script>`),
    file: await bare("file", `<video muted autoplay src="${new URL("original/0", mpd)}"></video>`),
  };
  const desktop = await compare(pages, LOOKS.desktop);
  const phone = await compare({ page, file: pages.file }, LOOKS.phone);
  process.stdout.write(`${JSON.stringify({ ...desktop, phone })}\n`);
} finally {
  await browser.close();
  await rm(dir, { recursive: true });
}

/** Opens the pages in turns. Returns the median of each, and the watch page's as a multiple of the video element's. */
async function compare(pages, look) {
  const times = Object.fromEntries(Object.keys(pages).map((name) => [name, []]));
  for (let round = 0; round < (options.runs || ROUNDS); round += 1) {
    for (const [name, url] of Object.entries(pages)) times[name].push(await firstFrame(url, look));
  }
  const median = (all) => Math.round(all.sort((a, b) => a - b)[Math.floor(all.length / 2)]);
  const medians = Object.fromEntries(Object.entries(times).map(([name, all]) => [`${name}_ms`, median(all)]));
  return { ...medians, ratio: Number((medians.page_ms / medians.file_ms).toFixed(2)) };
}

async function bare(name, body) {
  const file = join(dir, `${name}.html`);
  await writeFile(file, `<!doctype html><meta charset="utf-8">${body}`);
  return pathToFileURL(file).href;
}

async function firstFrame(url, look) {
  const context = await browser.newContext(look);
  try {
    const opened = await context.newPage();
    if (look.isMobile) {
      const session = await context.newCDPSession(opened);
      await session.send("Network.enable");
      await session.send("Network.emulateNetworkConditions", PHONE_NETWORK);
      await session.send("Emulation.setCPUThrottlingRate", { rate: PHONE_SLOWDOWN });
    }
    await opened.addInitScript(() => {
      const observer = new MutationObserver(() => {
        const video = document.querySelector("video");
        if (!video) return;
        observer.disconnect();
        video.requestVideoFrameCallback((now) => (window.firstFrame = now));
      });
      observer.observe(document, { childList: true, subtree: true });
    });
    await opened.goto(url, { waitUntil: "commit" });
    return await (await opened.waitForFunction(() => window.firstFrame, undefined, { polling: 100 })).jsonValue();
  } finally {
    await context.close();
  }
}
