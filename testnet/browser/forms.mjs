// Drives a real Chromium as a user who comments: without a connection, with a double click, and after the end of the login.

import { begin, sign, SOUND, started } from "./session.mjs";

const { options, at, person, finish } = await begin(["login", "path"], SOUND);
const { page } = await person();
await page.goto(options.login.href);
await page.goto(at("/sign-up"));
await sign(page, "ada");
await page.goto(at(options.path));
// The script of the page starts in steps. Before that, the forms would load another page.
await started(page);
await page.waitForSelector("#dm:not([hidden])", { state: "attached" });
let loads = 0;
page.on("domcontentloaded", () => loads++);
const kept = [];

await page.route("**/say", (route) => route.abort());
await page.click("#write > summary");
await page.fill("#comment-text", "first");
await page.click("#say-it button.go");
await page.waitForSelector("#say-it .refusal");
kept.push(await page.inputValue("#comment-text"));
await page.unroute("**/say");

// The first click gets no response before the second.
const clicked = Promise.withResolvers();
let sent = 0;
await page.route("**/say", async (route) => {
  sent++;
  await clicked.promise;
  await route.continue();
});
await page.dblclick("#say-it button.go");
clicked.resolve();
await page.waitForSelector(".cmt p.text");
await page.waitForFunction(() => document.querySelector("#comment-text").value === "");
await page.unroute("**/say");

await page.fill("#comment-text", "second");
await page.context().clearCookies();
await page.click("#say-it button.go");
await page.waitForSelector("#say-it .refusal a[href='/login']");
kept.push(await page.inputValue("#comment-text"));
await finish({ kept, sent, loads });
