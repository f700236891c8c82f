// Drives a real Chromium through uploads: many files at once from the Add page, over a connection that breaks, another file
// dropped on the home page, new details afterwards, and a folder. Prints the results as JSON.

import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { logIn } from "./archive.mjs";
import { begin, openWithScript, textOf, textsOf } from "./session.mjs";
import { takeShots } from "./shots.mjs";

/** The script sends this many bytes at once. */
const PIECE = 8 << 20;

const { options, at, person, finish } = await begin(["login", "film", "folder"]);
const { page } = await person();
await logIn(page, options.login);

// The connection breaks in the middle of the large file.
const offsets = [];
await page.route("**/api/v1/uploads/*", async (route) => {
  const offset = Number(route.request().headers()["upload-offset"]);
  if (route.request().method() !== "PATCH" || offset < PIECE) return route.continue();
  offsets.push(offset);
  return offsets.length === 1 ? route.abort("connectionreset") : route.continue();
});
const names = (await readdir(options.film)).sort();
await openWithScript(page, at("/add?kind=files"));
await page.setInputFiles("#uploading input[type=file]", names.map((name) => join(options.film, name)));
const rows = page.locator("#sending > li");
const complete = (count) => document.querySelectorAll("#sending li[id^=u-] > .state.ok").length === count;
await page.waitForFunction(complete, names.length - 1);
const sum = await textOf(page, "#uploading-sum [role=status]");
const texts = (await rows.allInnerTexts()).map((text) => text.replace(/\s+/g, " ").trim());
const titles = await textsOf(rows, "h3");

// Drops a file on the home page.
await openWithScript(page, at("/"));
const song = (await readFile(join(options.film, names[0]))).toString("base64");
const data = await page.evaluateHandle((song) => {
  const data = new DataTransfer();
  const bytes = Uint8Array.from(atob(song), (letter) => letter.charCodeAt(0));
  data.items.add(new File([bytes, new Uint8Array([0, 0, 0, 9, 102, 114, 101, 101, 7])], "Dropped_song.m4a", { type: "audio/mp4" }));
  return data;
}, song);
await page.dispatchEvent("main", "dragover", { dataTransfer: data });
await page.dispatchEvent("main", "drop", { dataTransfer: data });
await page.waitForFunction(complete, 1);
const dropped = await textOf(page, "dialog #sending h3");
await page.click("dialog #sending summary");
await page.fill("dialog .describe input[name=title]", "夏祭りの歌");
await page.fill("dialog .describe input[name=tags]", "夏、home");
await page.click("dialog .describe button.go");
await page.click("dialog #sending h3 a:text('夏祭りの歌')");
await page.waitForURL(/\/watch\/upload/);
const renamed = { title: await textOf(page, "h1"), tags: await textsOf(page, ".top-tags .tag") };

// Only the browser's own protocol can drop a folder.
await openWithScript(page, at("/add?kind=files"));
const browser = await page.context().newCDPSession(page);
const folder = { items: [], files: [options.folder], dragOperationsMask: 1 };
for (const type of ["dragEnter", "dragOver", "drop"]) await browser.send("Input.dispatchDragEvent", { type, x: 200, y: 300, data: folder });
await page.waitForFunction(complete, 1);
await page.waitForSelector("#sending li.err");
const inside = (await rows.allInnerTexts()).map((text) => text.replace(/\s+/g, " ").trim());

// An interrupted upload is repeated for another audience.
const diary = join(options.folder, "diary.m4a");
await writeFile(diary, Buffer.concat([Buffer.from(song, "base64"), Buffer.from([0, 0, 0, 9, 102, 114, 101, 101, 8])]));
const interrupt = (route) => (route.request().method() === "PATCH" ? route.abort("connectionreset") : route.continue());
await page.route("**/api/v1/uploads/*", interrupt);
await openWithScript(page, at("/add?kind=files"));
await Promise.all([page.waitForRequest((request) => request.method() === "PATCH"), page.setInputFiles("#uploading input[type=file]", diary)]);
await page.selectOption("#upload-group", "me");
const audiences = [await textOf(page, "#sending [data-audience]")];
await openWithScript(page, at("/add?kind=files"));
await page.unroute("**/api/v1/uploads/*", interrupt);
await page.selectOption("#upload-group", "me");
await page.setInputFiles("#uploading input[type=file]", diary);
await page.waitForFunction(complete, 1);
audiences.push(await textOf(page, "#sending [data-audience]"));
const repeated = (await page.getAttribute("#sending h3 a", "href")).split("/").pop();

const shots = await takeShots(page, options.shots, { add: at("/add?kind=files"), upload: at("/upload") });
await finish({ sum, texts, titles, offsets, dropped, renamed, inside, repeated, audiences, shots });
