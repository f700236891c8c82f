// Drives two browsers of one user: the second continues a video at the position where the first stopped, and finishes it.
// Prints the results as JSON.

import { logIn } from "./archive.mjs";
import { SOUND, begin, sign, textOf, textsOf } from "./session.mjs";
import { takeShots } from "./shots.mjs";

const NAME = "豆狸";
const { options, at, person, finish } = await begin(["login", "path"], SOUND);

async function device() {
  const one = await person();
  // Videos do not start before this script, so that it can read their first position.
  await one.page.addInitScript(() => location.protocol === "http:" && localStorage.setItem("player:start", "no"));
  return one;
}

/** Opens the video, and returns the position at which it would start, as a share of its duration. */
async function open(page) {
  await page.goto(at(options.path));
  await page.waitForSelector("section.player[data-state=ready]");
  await page.waitForFunction(() => {
    const video = document.querySelector("video");
    return video.readyState >= video.HAVE_CURRENT_DATA && !video.seeking;
  });
  return page.evaluate(() => {
    const video = document.querySelector("video");
    return video.currentTime / video.duration;
  });
}

/** Plays briefly from a position, given as a share of the duration, and leaves the page during playback. */
async function playFrom(page, part) {
  await page.evaluate(async (part) => {
    const video = document.querySelector("video");
    video.muted = true;
    await video.play();
    video.currentTime = video.duration * part;
    await new Promise((done) => video.addEventListener("seeked", done, { once: true }));
  }, part);
  await page.goto(at("/"));
}

/** Opens the home page as soon as it shows `selector`. A page that is left sends its position while the next one is already loading. */
async function reloadHomeUntil(page, selector) {
  while (!(await page.locator(selector).count())) await page.goto(at("/"));
}

/** Waits until the account has this position, given as a share of the duration. */
async function untilSaved(page, part) {
  for (;;) {
    const { items } = await page.evaluate(async (address) => (await fetch(address)).json(), at("/api/v1/account/progress"));
    if (items.some((item) => Math.abs(item.position_ms / item.duration_ms - part) < 0.01)) return;
  }
}

// Without an account, the browser stores the position. After the login, the account has it.
const first = await device();
await open(first.page);
await playFrom(first.page, 0.4);
const visitor = await open(first.page);
await logIn(first.page, options.login);
if (!first.page.url().startsWith(at("/sign-up"))) await first.page.goto(at("/sign-up"));
await sign(first.page, NAME);
await first.page.waitForSelector("#continue .card .seen");
// The card can appear before the browser has the response that lets it delete its own position.
await first.page.waitForFunction(() => !Object.keys(localStorage).some((key) => key.startsWith("left:")));
await open(first.page);
await playFrom(first.page, 0.6);
await untilSaved(first.page, 0.6);
const shots = await takeShots(first.page, options.shots, { home: at("/") });

// The second browser continues at this position, until the end.
const second = await device();
await second.page.goto(at("/login"));
await sign(second.page, NAME);
await second.page.waitForSelector("#continue .card");
const title = await textOf(second.page, "#continue .card h3");
await second.page.click("#continue .card h3 a");
await second.page.waitForURL(at(options.path));
const there = await open(second.page);
await playFrom(second.page, 0.95);
await reloadHomeUntil(second.page, ".card .watched");
const left = await second.page.locator("#continue").count();

// One click adds a video to “Watch later”, without leaving the page.
await second.page.hover(".group-row .card");
await second.page.click(".group-row .card .later button");
await second.page.waitForSelector(".group-row .card .later [aria-pressed=true]");
const stayed = second.page.url() === at("/");
await first.page.goto(at("/library?of=later"));
const later = await textsOf(first.page, ".card h2");
const again = await open(first.page);
shots.push(...(await takeShots(first.page, options.shots, { later: at("/library?of=later") })));

const problems = [first, second].flatMap(({ seen }) => [seen.httpErrors, seen.consoleErrors, seen.pageErrors, seen.cspViolations].flat());
await finish({ visitor, title, there, left, stayed, later, again, shots, problems });
