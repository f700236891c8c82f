// Drives a real Chromium through the ways in which other apps and sites send a link to the Add page: the share menu of a phone,
// as described in the web app manifest, and the bookmark. Prints the results as JSON.

import { logIn } from "./archive.mjs";
import { LOOKS, PASSWORD, begin } from "./session.mjs";
import { shoot } from "./shots.mjs";

const LINK = "https://www.nicovideo.jp/watch/sm9";
const { options, at, person, finish } = await begin(["login", "source"]);
const shots = [];

/** Opens the instructions on the Add page, and returns their text. */
async function help(page, name) {
  await page.goto(at("/add"));
  await page.click("#apps > summary");
  for (const [look, { viewport }] of Object.entries(LOOKS)) {
    await page.setViewportSize(viewport);
    shots.push(await shoot(page, options.shots, `${name}-${look}`));
  }
  return page.innerText("#apps");
}

const admin = await person();
await logIn(admin.page, options.login);
const plain = await help(admin.page, "http");
await admin.page.click("#apps a[data-copy]");
await admin.page.waitForFunction(() => document.querySelector("#say").textContent !== "");
const bookmark = await admin.page.getAttribute("#apps a[data-copy]", "href");

// Browsers run the address of a bookmark in the page that is open.
await admin.page.goto(options.source);
const code = decodeURIComponent(bookmark.replace(/^javascript:/, ""));
await Promise.all([admin.page.waitForURL((url) => url.pathname === "/add"), admin.page.evaluate(code)]);
const bookmarked = await admin.page.inputValue("#url");

// The same headers as behind a reverse proxy with HTTPS.
await admin.page.setExtraHTTPHeaders({ "x-forwarded-proto": "https" });
const secure = await help(admin.page, "https");
await admin.page.setExtraHTTPHeaders({});

// The phone opens the address that the manifest names.
const devtools = await admin.page.context().newCDPSession(admin.page);
const { data, manifest, errors } = await devtools.send("Page.getAppManifest");
const { installabilityErrors } = await devtools.send("Page.getInstallabilityErrors");
const { action } = manifest.shareTarget;
const { params } = JSON.parse(data).share_target;
const share = (text) => `${action}?${new URLSearchParams({ [params.title]: "新・豪血寺一族", [params.text]: text })}`;
await admin.page.goto(share(`新・豪血寺一族 ${LINK} #ニコニコ動画`));
await admin.page.waitForFunction(() => document.querySelector("#url-said").textContent !== "");
const shared = [await admin.page.inputValue("#url"), await admin.page.innerText("#url-said")];
await admin.page.goto(share("no link"));
const refused = [await admin.page.inputValue("#url"), await admin.page.innerText("#url-said")];

// After a login, the link is still in the field.
const visitor = await person(LOOKS.phone);
await visitor.page.goto(share(LINK));
await visitor.page.click("main .note a[href^='/login']");
await visitor.page.fill("#name", "ada");
await visitor.page.fill("#password", PASSWORD);
await visitor.page.click("main button.go");
await visitor.page.waitForURL((url) => url.pathname === "/add");
const kept = await visitor.page.inputValue("#url");

await finish({ plain, secure, bookmarked, errors, installabilityErrors, shared, refused, kept, shots });
