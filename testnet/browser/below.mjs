// Drives a real Chromium through a node that a reverse proxy serves below a path: every link, request, redirect and cookie must stay there.
// A second node has the same host name, and its login must not end the first one. Prints the results as JSON.

import { begin } from "./session.mjs";
import { watch } from "./watch.mjs";

const { options, person, finish } = await begin(["login", "other", "path"]);
const base = options.login.href.replace(/\/login\?.*$/, "");
const { page } = await person();
const context = page.context();
const astray = new Set();
const live = page.waitForResponse((answer) => answer.url() === `${base}/api/v1/events`);
page.on("request", (request) => {
  if (request.url().startsWith("http") && !request.url().startsWith(`${base}/`)) astray.add(request.url());
});

await page.goto(options.login.href);
const home = page.url();
for (const path of ["/", "/search", "/overview", "/downloads", "/friends", "/friends/connections", "/friends/encrypted", "/groups", "/groups/invite", "/account", "/library", "/upload", "/settings", "/people", "/downloads?filter=approval", "/lists", "/settings?section=sites", options.path]) {
  await page.goto(`${base}${path}`);
  for (const link of await page.evaluate(links, base)) astray.add(`${path}: ${link}`);
}
await live;
const watched = await watch(page, `${base}${options.path}`, options.deadlineMs);

// Tests a form that returns to its page, a shortcut, and the web app.
await Promise.all([page.waitForEvent("load"), page.click(".langs button[value=ja]")]);
const translated = [page.url(), await page.getAttribute("html", "lang")];
await page.keyboard.press("g");
await page.keyboard.press("a");
await page.waitForURL(`${base}/add`);
const bookmark = await page.getAttribute("#apps a[data-copy]", "href");
await page.keyboard.press("g");
await page.keyboard.press("h");
await page.waitForURL(`${base}/`);
const app = await page.evaluate(async () => (await fetch(document.querySelector("link[rel=manifest]").href)).json());

const other = await context.newPage();
await other.goto(options.other.href);
// Visitors without a login are redirected to another page.
const stays = async (page, url) => (await page.goto(url), page.url() === url);
const both = [await stays(page, `${base}/settings`), await stays(other, new URL("/settings", options.other).href)];
const cookies = (await context.cookies()).filter(({ name }) => name.startsWith("horahora")).map(({ path }) => path).sort();
await finish({ home, astray: [...astray], watched, translated, app, bookmark, both, cookies });

// Runs inside the page. Returns addresses of this host that are not below the path.
function links(base) {
  const names = ["href", "src", "poster", "action", "formaction"];
  const all = [...document.querySelectorAll(names.map((name) => `[${name}]`).join())];
  const found = all.flatMap((element) => names.map((name) => element.getAttribute(name)).filter(Boolean));
  const urls = found.map((address) => new URL(address, location.href));
  return urls.filter((url) => url.host === location.host && !url.href.startsWith(`${base}/`)).map((url) => url.href);
}
