// Opens the page of a video, possibly before the video exists, and plays it as soon as possible. Prints two times in milliseconds since 1970:
// when the page was opened, and when the first frame was shown.

import { chromium } from "playwright-core";

import { logIn } from "./archive.mjs";
import { readOptions } from "./options.mjs";

const options = readOptions(process.argv.slice(2), ["login", "path"]);
const browser = await chromium.launch({ executablePath: options.chromium, args: ["--no-sandbox", "--disable-gpu", "--no-first-run", "--autoplay-policy=no-user-gesture-required"] });
try {
  // The certificate authority of the tests has a new root at each start.
  const page = await (await browser.newContext({ ignoreHTTPSErrors: true })).newPage();
  await logIn(page, options.login);
  let opened = 0;
  let shown = 0;
  await page.exposeFunction("__shown", (at) => (shown ||= at));
  await page.addInitScript(() => {
    addEventListener("DOMContentLoaded", () => {
      const video = document.querySelector("#video");
      if (!video) return;
      video.autoplay = true;
      video.muted = true;
      video.requestVideoFrameCallback((now) => window.__shown(performance.timeOrigin + now));
    });
  });
  // Its request may not be listed yet.
  const end = performance.now() + options.deadlineMs;
  const open = () => {
    opened = Date.now();
    return page.goto(options.login.origin + options.path);
  };
  while ((await open()).status() === 404 && performance.now() < end) await page.waitForTimeout(100);
  while (!shown && performance.now() < end) await page.waitForTimeout(20);
  if (!shown) throw new Error("no picture was shown");
  process.stdout.write(`${JSON.stringify({ opened, shown })}\n`);
} finally {
  await browser.close();
}
