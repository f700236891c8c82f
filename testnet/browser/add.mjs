// Drives a real Chromium through the Add dialog: a folder, a dead link, a damaged ticket, and a file with subtitles.
// `--path` is the node's data folder. Prints the results as JSON.

import assert from "node:assert/strict";
import { join } from "node:path";

import { logIn } from "./archive.mjs";
import { begin, textOf } from "./session.mjs";

const { options, at, person, finish } = await begin(["login", "source", "folder", "path"]);
const { page } = await person();
await logIn(page, options.login);
await page.goto(at("/"));
const loaded = await page.evaluate(() => performance.getEntriesByType("resource").map(({ name }) => name).join());
assert.doesNotMatch(loaded, /assets\/(add|upload)\./);

async function enter(field, text) {
  await page.fill(field, text);
  await page.press(field, "Enter");
}

await page.click("text=Import a folder");
await enter("#dir", options.path);
assert.match(await textOf(page, "dialog [role=alert]"), /own data/);
await enter("#dir", options.folder);
await page.click("#folders a:has-text('夏 & <b>')");
const start = await page.waitForSelector("#import button:has-text('夏 & <b>')");
const opened = await page.inputValue("#dir");
await page.fill("#dir", options.folder);
assert.equal(await start.isVisible(), false, "the button must not import another folder than the typed one");
await page.fill("#dir", opened);
await page.check("#import [value=in-place]");
await start.click();
await page.waitForSelector("#add-result .state.ok");
await page.keyboard.press("Escape");
await page.waitForSelector("dialog", { state: "hidden" });

await page.click("#add-button");
await enter("#url", options.source);
await page.waitForSelector("#add-result .state.bad");
await enter("#url", "hh1damaged");
assert.match(await textOf(page, "dialog [role=alert]"), /ticket/);
assert.equal(await page.inputValue("#url"), "hh1damaged");

await page.click("dialog a[href$='kind=files']");
await page.setInputFiles("#drop input", ["Song.ja.srt", "Song.m4a"].map((name) => join(options.folder, name)));
await page.waitForSelector("#sending .state.ok");
assert.equal(await page.locator("#sending > li").count(), 1);
assert.equal(page.url(), at("/"));
assert.equal(await textOf(page, "#uploading-sum [role=status]"), "Files uploaded: 2 of 2.");
const uploaded = await page.getAttribute("#sending h3 a", "href");

// A file that is dropped on the page never gets a wide audience from the closed dialog.
for (const [chosen, expected] of [["public", "default:private"], ["me", "me"]]) {
  await page.selectOption("#upload-group", chosen);
  await page.click("#add-close");
  const dataTransfer = await page.evaluateHandle((name) => {
    const data = new DataTransfer();
    data.items.add(new File(["no video"], name));
    return data;
  }, `${chosen}.txt`);
  const sent = page.waitForRequest("**/api/v1/uploads");
  await page.dispatchEvent("main", "drop", { dataTransfer });
  assert.ok((await sent).headers()["upload-metadata"].includes(`group ${btoa(expected)}`), chosen);
}
await finish({ uploaded });
