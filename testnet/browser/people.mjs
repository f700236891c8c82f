// Drives a real Chromium as a user with an account: sign up, find a video, write a comment and a danmaku comment, vote, delete the comment and
// log out. Then checks the visible pages. Prints the results as one JSON object.

import { begin, sign, started, textOf } from "./session.mjs";
import { takeShots } from "./shots.mjs";

const { options, at, person, finish } = await begin(["login"]);
const { page, texts, seen } = await person();

// The node's admin creates their own account.
await page.goto(options.login.href);
await page.click("text=Sign up");
await page.fill("#name", "豆狸");
await page.fill("#password", "short");
await page.locator("#password").evaluate((field) => field.removeAttribute("minlength"));
await page.click("main button.go");
const refused = await textOf(page, "[role=alert]");
const kept = await page.inputValue("#name");
await sign(page, kept);
const account = await page.getAttribute(".acct a[href='/account']", "aria-label");

// Searches for a video from the search box of a page, and excludes a keyword.
await page.keyboard.press("/");
await page.keyboard.type("自動販売機");
await page.keyboard.press("Enter");
await page.waitForURL(/\/search\?q=/);
const found = await texts("#results h2");
await page.click("nav.seg a[href='/browse/tags']");
await page.click(".card h2 a:text-is('音MAD')");
await page.waitForURL(/q=tag/);
const tagged = { titles: await texts("#results h2"), chips: await texts(".chip .one") };
await page.selectOption("#sort", "oldest");
await page.waitForURL(/sort=oldest/);
await page.click(".chip a");
await page.waitForURL((url) => !url.search.includes("tag"));
const everything = (await texts("#results h2")).length;

await page.goto(at("/search?q=" + encodeURIComponent("自動販売機")));
await page.click("#results h2 a");
await page.waitForURL(/\/watch\//);
// The script of the page starts in steps. Before that, the forms would load another page.
await started(page);
await page.waitForSelector("#dm:not([hidden])", { state: "attached" });
await page.click("#write > summary");
await page.fill("#comment-text", " ");
await page.click("#say-it button.go");
await page.waitForSelector("#say-it .refusal");
const refusal = seen.httpErrors.pop();
if (refusal?.status !== 400 || !refusal.url.endsWith("/say")) throw new Error("the blank comment was not refused");
await page.fill("#comment-text", "0:02 ここ伝説\n<b>二行目</b>");
await page.click("#say-it button.go");
// The page stays, so that the video keeps playing.
await page.waitForSelector(".reply > summary");
const emptied = (await page.inputValue("#comment-text")) === "";
if (!emptied || page.url().includes("#c-")) throw new Error("the comment was not sent in the background");
await page.click(".reply > summary");
await page.fill(".reply textarea", "yes");
await page.click(".reply[open] button");
await page.waitForSelector(".cmt .cmt");
await page.click("button[aria-label^='Vote up']");
await page.waitForSelector("button[aria-label='Vote up, 1 vote'][aria-pressed=true]");
const said = await texts(".cmt p.text");
await page.click("#dm-fold > summary");
await page.fill("#dm-text", "8888");
await page.click("#dm-style > summary");
await page.selectOption("#dm-place", "top");
await page.click("#dm-say button");
await page.waitForFunction(() => document.querySelector("#danmaku-count")?.textContent.trim() === "1");
await page.click("a[data-seek]");
await page.waitForFunction(() => document.querySelector("video").currentTime >= 1.9);
const watch = page.url().split("#")[0];
// A user can keep typing while new comments arrive.
await page.fill("#comment-text", "half a sentence");
// Updates wait while the pointer is on a control that they would move.
await page.mouse.move(0, 0);
await page.evaluate(async (href) => {
  const say = (text) => fetch(href, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ text }) });
  await say("from elsewhere");
}, "/api/v1/videos/" + watch.split("/").pop() + "/comments");
await page.waitForFunction(() => document.querySelectorAll(".talk > .cmt").length === 2);
const typed = await page.inputValue("#comment-text");
page.once("dialog", (question) => question.accept());
await page.click(".talk > .cmt:last-of-type button[value=erase]");
await page.waitForFunction(() => document.querySelector(".talk")?.textContent.includes("Deleted by its author"));
const after = await texts(".talk .cmt p.text, .talk .cmt p.dim");

// Adds the video to the favourites, finds it there, and removes it.
await page.click("button[name=do][value=add]");
await page.waitForSelector("button[value=drop][aria-pressed=true]");
await page.click(".nav a[href='/library']");
await page.waitForURL(at("/library"));
const keptHere = await texts(".card h2");
const shelf = await takeShots(page, options.shots, {
  favourites: at("/library"),
  watched: at("/library?of=history"),
});
await page.goto(at("/library"));
await page.click(".card button[value=drop]");
await page.waitForSelector("text=No videos yet");

// Subscribes to a tag, opens its new videos, and unsubscribes.
await page.goto(at("/search?q=" + encodeURIComponent("tag:音MAD") + "&sort=added"));
await page.click("button[value=follow]");
await page.waitForSelector("button[value=unfollow][aria-pressed=true]");
await page.goto(at("/subscriptions"));
const followed = { fresh: await texts(".card h3"), words: await texts(".rows h3") };
shelf.push(...(await takeShots(page, options.shots, { following: at("/subscriptions") })));
await page.goto(at("/subscriptions"));
await page.click("button[value=unfollow]");
await page.waitForSelector("text=No subscriptions yet");

// Opens a suggestion of the search box with the keyboard.
await page.goto(at("/search"));
await page.fill(".find input[name=q]", "Kettle Sym");
await page.waitForSelector("#suggestions [role=option]");
const suggested = { texts: await texts("#suggestions [role=option] span") };
await page.keyboard.press("ArrowDown");
await page.keyboard.press("Enter");
await page.waitForURL(/\/watch\//);
suggested.path = new URL(page.url()).pathname;

// Finds the danmaku comment once it is indexed, and opens the video at its time.
do await page.goto(at("/search?q=8888"));
while (!(await page.locator(".matched").count()));
const [opened] = await Promise.all([page.waitForRequest((request) => request.isNavigationRequest()), page.click(".matched")]);
await page.waitForURL(/\/watch\//);
const matched = opened.url();

// Hides the video as a moderator, and shows it again.
await page.goto(watch);
await page.click("#more > summary");
await page.click("#open-remove");
await page.click("#hide > summary");
await page.fill("#hide input[name=reason]", "its author asked");
await page.click("#hide button[value=hide]");
await page.waitForSelector("text=Blocked by 豆狸.");
shelf.push(...(await takeShots(page, options.shots, { hidden: watch, log: at("/moderate/log"), measures: at("/people#blocks") })));
await page.goto(watch);
await page.click("button[value=show]");
await page.waitForSelector("#hide", { state: "attached" });

const shots = await takeShots(page, options.shots, {
  browse: at("/search"),
  search: at("/search?q=" + encodeURIComponent("自動販売機 -実況")),
  nothing: at("/search?q=nothing+at+all"),
  talk: watch,
  account: at("/account"),
  people: at("/people"),
  settings: at("/settings"),
  lines: at("/settings?section=logs"),
  home: at("/"),
  overview: at("/overview"),
  downloads: at("/downloads"),
  nodes: at("/friends"),
  sites: at("/settings?section=sites"),
  creator: at("/creators/niconico/12"),
  privacy: at("/pages/privacy"),
  write: at("/pages/about?edit=1"),
});
await page.goto(at("/account"));
await page.click("text=Log out");
await page.waitForURL(at("/"));
const out = await texts(".acct a");
shots.push(...shelf, ...(await takeShots(page, options.shots, { login: at("/login"), "sign-up": at("/sign-up") })));
// Only the page after the wrong password may return an error.
seen.httpErrors = seen.httpErrors.filter(({ url }) => !url.endsWith("/sign-up"));
seen.consoleErrors = seen.consoleErrors.filter(({ text }) => !text.includes("status of 400"));
await finish({ keptHere, followed, refused, kept, account, found, suggested, matched, tagged, everything, said, typed, after, out, shots });
