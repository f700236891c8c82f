// Drives a real Chromium as users and a moderator: upload a video, play a list, report a video, delete a danmaku comment, answer the report, and review the upload of
// a new user. Prints the results as JSON.

import { SOUND, begin, openWithScript, sign, started, textOf } from "./session.mjs";
import { takeShots } from "./shots.mjs";

const { options, at, person, finish } = await begin(["login", "film", "code"], SOUND);
const { page, texts } = await person();
await page.goto(options.login.href);
await page.click("text=Sign up");
await sign(page, "豆狸");

// Uploads a video, then sets its title and chooses a thumbnail.
await openWithScript(page, at("/upload"));
await page.click("main a[data-add]");
await page.setInputFiles("#uploading input[type=file]", options.film);
await page.click("#add-close");
await page.waitForFunction(() => document.querySelector("#live .state.ok"));
const guessed = await textOf(page, "#live .rows h3");
await page.click("#live .rows summary");
await page.waitForFunction(() => document.querySelectorAll("#live .frames canvas").length === 5);
await page.fill("#live .describe input[name=title]", "夏祭りの自動販売機");
await page.fill("#live .describe input[name=tags]", "夏、home");
await page.check("#live .frames input >> nth=3");
const shots = [];
await page.click("#live .describe button.go");
await page.waitForSelector("#live h3:has-text('夏祭りの自動販売機')");
await page.click("#live .rows h3 a");
await page.waitForURL(/\/watch\/upload/);
await started(page);
const uploaded = { title: await textOf(page, "h1.title"), tags: await texts(".top-tags .tag"), by: await textOf(page, "#about b") };

// Adds two videos to a list from their own pages. The list plays them one after the other.
await page.click("#lists > summary");
await page.fill("#lists input[name=name]", "夜の組曲");
await page.evaluate(() => (window.samePage = true));
await page.click("#lists button[value=make]");
await page.waitForSelector("#lists button[value=drop]", { state: "attached" });
await expectSamePage("a new list");
await page.goto(at("/search?q=Kettle"));
await page.click("#results h2 a");
await page.waitForURL(/\/watch\//);
await page.click("#lists > summary");
await page.click("#lists button[value=add]");
await page.waitForSelector("#lists button[value=drop]", { state: "attached" });
await page.goto(at("/lists"));
await page.click(".rows h3 a");
await page.waitForURL(/\/lists\/./);
const listed = await texts(".in-list h2");
const list = page.url();
await page.click("text=Edit list");
await page.fill("#edit textarea", "Zwei Stücke für die Nacht.");
await page.check("#edit input[name=public]");
await page.click("#edit button[value=edit]");
await page.waitForSelector("text=by 豆狸");
await page.click("text=Play all");
await started(page);
const place = await textOf(page, "#list .sect-h p");
shots.push(...(await takeShots(page, options.shots, { watch: page.url(), list, lists: at("/lists") })));
await page.goto(list);
await page.click("text=Play all");
await started(page);
await page.evaluate(() => {
  window.samePage = true;
  document.querySelector("video").pause();
});
await page.uncheck("#go-on");
for (const option of ["#shuffle", "#repeat"]) {
  await page.click(option);
  await page.waitForSelector(`${option}[aria-checked=true]`);
}
await page.keyboard.press("?");
await page.waitForSelector("#keys");
await page.keyboard.press("Escape");
await expectSamePage("shuffling the list");
await page.check("#go-on");
// On a busy computer, the video may have ended already. Seeking alone does not start it again.
await page.evaluate(() => {
  const video = document.querySelector("video");
  video.currentTime = video.duration - 0.4;
  // The next page may interrupt it.
  video.play().catch(() => undefined);
});
await page.waitForURL(/shuffle=\w+&repeat=1&play=1/);
const next = await textOf(page, "#list .sect-h p");
await page.uncheck("#go-on");

// Reports the video, and answers as a moderator.
await page.click("#more > summary");
await page.click("#report > summary");
await page.selectOption("#report select", "broken");
await page.fill("#report textarea", "The sound is of another song.");
await page.click("#report button");
await page.waitForSelector("#confirmation:has-text('Thank you for your report')");

// Sends a danmaku comment, and deletes it.
await page.click("#dm-fold > summary");
await page.fill("#dm-text", "8888");
await page.press("#dm-text", "Enter");
await page.click("#danmaku li a");
await page.waitForSelector("#comments .cmt.panel");
shots.push(...(await takeShots(page, options.shots, { danmaku: page.url() })));
page.once("dialog", (question) => question.accept());
await page.click("#comments .cmt.panel button[value=erase]");
await page.waitForSelector("#danmaku li", { state: "detached" });

// A new user uploads a file, which waits for a moderator.
const kitsune = await person();
await kitsune.page.goto(at(`/sign-up?code=${options.code}`));
await sign(kitsune.page, "kitsune");
await openWithScript(kitsune.page, at("/upload"));
await kitsune.page.click("main a[data-add]");
await kitsune.page.setInputFiles("#uploading input[type=file]", { name: "my_song.mp4", mimeType: "video/mp4", buffer: Buffer.from("no film at all") });
await kitsune.page.waitForFunction(() => document.querySelector("#live .state")?.textContent.trim() === "Waiting");
const waits = await kitsune.texts("#live .state");
shots.push(...(await takeShots(kitsune.page, options.shots, { upload: at("/upload") })));

await page.goto(at("/overview"));
const todos = await texts(".todo:has(a[href$=approval], a[href$=reports]) h3");
shots.push(...(await takeShots(page, options.shots, { reports: at("/moderate/reports"), uploads: at("/downloads?filter=approval") })));
await page.goto(at("/people"));
await page.fill("#reports input[name=text]", "It was captured again.");
await page.click("#reports button.go");
await page.waitForSelector("text=No open reports");
await page.goto(at("/downloads?filter=approval"));
await page.fill("input[name=reason]", "It is no film.");
await page.click("button[value=refuse]");
await page.click("#question button.bad");
await page.waitForSelector("#uploads", { state: "detached" });
await kitsune.page.waitForSelector("text=It is no film.");
shots.push(...(await takeShots(page, options.shots, { account: at("/account"), queue: at("/downloads?filter=approval") })));

await finish({ guessed, uploaded, listed, place, next, waits, todos, shots });

async function expectSamePage(action) {
  if (!(await page.evaluate(() => window.samePage))) throw new Error(`${action} loaded the page again`);
}
