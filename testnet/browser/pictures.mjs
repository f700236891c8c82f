// Takes the pictures of the README and the manual on the first node of a new `testnet up`. It first imports made-up videos, cut from the film.

import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

import { begin, sign, SOUND, started } from "./session.mjs";

/** The group of the first node. */
const GROUP = "Forest";
const ABOUT = {
  description: "We keep short animations and the stories of their making, also when their sites delete them.",
  contact: "forest@example.org",
};
const CREATORS = ["Meadow Studio", "Attic Archive", "Cedar Lab", "Pixel Works"];
/** Title, sentence, and the part of the film's frame: width, left and top as fractions. */
const VIDEOS = [
  ["A rabbit wakes up", "He steps out into the morning light.", 1, 0, 0],
  ["Painting a pink sky", "Morning light is warmer near the horizon.", 0.45, 0.55, 0],
  ["Fur, step by step", "Each hair catches the morning light.", 0.45, 0.12, 0.08],
  ["Rocks for beginners", "In morning light, every crack shows.", 0.4, 0.6, 0.3],
  ["A million blades of grass", "The morning light shines through them.", 0.4, 0.55, 0.6],
  ["Inside the burrow", "No morning light reaches this far.", 0.6, 0, 0.25],
  ["Roots and moss", "Moss looks best in morning light.", 0.3, 0, 0],
  ["Animating a yawn", "He blinks at the morning light.", 0.6, 0.08, 0],
  ["The meadow, revisited", "We waited a week for this morning light.", 0.6, 0.4, 0.2],
  ["Soft shadows, explained", "Morning light makes long shadows.", 0.5, 0.05, 0.5],
  ["Distant trees", "Haze scatters the morning light.", 0.3, 0.5, 0.05],
  ["The opening scene", "It all begins with the morning light.", 0.8, 0.1, 0.05],
];

const { options, at, person, finish } = await begin(["login", "film", "folder", "shots"], SOUND);
mkdirSync(options.folder, { recursive: true });
VIDEOS.forEach(writeVideo);

const { page } = await person({ locale: "en-GB" });
await page.goto(options.login.href);
await page.goto(at("/sign-up"));
await sign(page, "mika");
const group = (await get("/api/v1/groups")).find(({ name }) => name === GROUP).id;
await post(`/api/v1/groups/${group}/about`, ABOUT);
await post("/api/v1/imports", { dir: resolve(options.folder), group });

do {
  await page.waitForTimeout(2000);
  await page.goto(at("/search?q=morning+light"));
} while ((await page.locator("#results .card:has(img)", { hasNotText: "Running" }).count()) < VIDEOS.length);
await save(page, "search", 740);

await page.goto(at("/watch/niconico%3Asm9"));
await started(page);
await page.waitForFunction(() => {
  const video = document.querySelector("section.player video");
  if (video.currentTime > 2.15) video.pause();
  return video.paused;
});
await save(page, "watch", 900);

while ((await get("/api/v1/safety")).states.some(({ state, videos }) => state !== "safe" && videos > 0)) {
  await page.waitForTimeout(2000);
}
await page.goto(at(`/groups/${group}`));
await save(page, "group", 900);

const visitor = (await person({ locale: "en-GB" })).page;
await visitor.goto(at("/"));
// A node whose group mirrors another one lists both archives first.
const archive = visitor.locator("#archives").getByRole("link", { name: GROUP });
if (await archive.count()) await visitor.goto(at(await archive.getAttribute("href")));
await save(visitor, "archive", 900);
await finish({});

async function get(path) {
  return (await page.request.get(at(path), { failOnStatusCode: true })).json();
}

function post(path, data) {
  return page.request.post(at(path), { data, headers: { origin: options.login.origin }, failOnStatusCode: true });
}

async function save(shown, name, height) {
  await shown.waitForFunction(() =>
    [...document.images].every((image) => image.complete || !image.checkVisibility() || image.getBoundingClientRect().top > innerHeight),
  );
  await shown.screenshot({ path: join(options.shots, `${name}.jpg`), quality: 85, clip: { x: 0, y: 0, width: 1440, height } });
}

/** Writes a video with its metadata and subtitles, as yt-dlp does. */
function writeVideo([title, sentence, size, left, top], n) {
  const id = `sample${String(n).padStart(5, "0")}`;
  const path = join(options.folder, id);
  const filter = `fps=2,crop=iw*${size}:ih*${size}:iw*${left}:ih*${top},scale=426:240,setpts=${4 + n}*PTS`;
  execFileSync("ffmpeg", ["-v", "error", "-y", "-i", options.film, "-an", "-vf", filter, "-r", "1", "-g", "2", `${path}.mp4`]);
  writeFileSync(`${path}.en.vtt`, `WEBVTT\n\n00:${10 + 2 * n}.000 --> 00:${13 + 2 * n}.000\n${sentence}\n`);
  const metadata = {
    id,
    title,
    extractor: "youtube",
    extractor_key: "Youtube",
    webpage_url: `https://www.youtube.com/watch?v=${id}`,
    uploader: CREATORS[n % CREATORS.length],
    uploader_id: `creator${n % CREATORS.length}`,
    upload_date: `${2010 + n}0412`,
    view_count: 730 * (n + 1) ** 2,
  };
  writeFileSync(`${path}.info.json`, JSON.stringify(metadata));
}
