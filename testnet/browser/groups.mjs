// Drives a real Chromium as the admins of two nodes. The first creates a private group and a ticket without JavaScript, and the second joins
// with it. Both see two members. Then the first removes the second. Prints the results as JSON.

import assert from "node:assert/strict";
import { join } from "node:path";

import { logIn } from "./archive.mjs";
import { LOOKS, begin } from "./session.mjs";

const NAME = "夜の音MAD";
const { options, at, person, finish } = await begin(["login", "other"]);
const report = { shots: [] };

const { page } = await person({ javaScriptEnabled: false });
await logIn(page, options.login);
await page.goto(at("/friends"));
await shoot(page, "nodes-empty");

await page.getByRole("link", { name: "Create a group" }).click();
await page.fill("#make-name", NAME);
assert.equal(await page.locator("input[name=private]:checked").count(), 0, "the kind of group is not preselected");
await page.getByRole("radio", { name: "Private group" }).check();
await page.getByRole("button", { name: "Create", exact: true }).click();
await page.getByRole("heading", { name: NAME }).waitFor();
const groupPage = page.url();
const group = page.locator("section[id^=group-]");
report.made = oneLine(await group.locator(".sect-h").innerText());
report.footer = oneLine(await page.locator("footer").innerText());

await group.getByRole("link", { name: "Invite to this group" }).click();
report.offered = await page.locator("#invite-group").innerText();
await page.getByRole("button", { name: "Create ticket" }).click();
// The size of the QR code comes from the style sheet.
await page.waitForLoadState();
const ticket = await page.locator("#ticket-made").innerText();
report.ticket = { length: ticket.length, said: oneLine(await page.locator("#ticket p").first().innerText()) };
const qr = page.locator("#ticket svg.qr");
report.qr = { size: await qr.boundingBox(), path: (await qr.locator("path").getAttribute("d")).length };
await shoot(page, "ticket");

const { page: other, seen } = await person();
await logIn(other, options.other);
await other.goto(new URL("/add", options.other).href);
await other.fill("#url", "hh1broken");
await other.press("#url", "Enter");
report.refused = { said: oneLine(await other.locator("#url-said", { hasText: "ticket" }).innerText()), kept: await other.inputValue("#url") };
// The expected refusal also appears as an error in the console.
seen.consoleErrors.length = 0;
await other.fill("#url", ticket);
await other.press("#url", "Enter");
await other.locator("#preview").getByRole("heading", { name: NAME }).waitFor();
await shoot(other, "preview");
await other.getByRole("button", { name: "Join", exact: true }).click();
// With JavaScript, the pages update automatically.
await other.locator(".friends tbody tr", { hasText: "Online" }).waitFor();
await shoot(other, "friends");
await other.locator(".friends").getByRole("link", { name: NAME }).click();
report.joined = await members(other, connected);
await shoot(other, "joined");

await other.goto(new URL("/add", options.other).href);
report.choices = await other.locator("#group option").allTextContents();
await shoot(other, "archive");
await other.goto(new URL("/friends", options.other).href);

// Without JavaScript, the change appears after reloading.
report.both = await members(page, connected, () => page.goto(groupPage));
const row = page.locator(".members tbody tr").nth(1);
await row.getByText("Change").click();
await row.getByText("Remove from the group").click();
await shoot(page, "remove");
await row.getByRole("button", { name: /^Remove / }).click();
report.left = await members(page, (rows) => rows.length === 1, () => page.goto(groupPage));

assert.deepEqual([seen.pageErrors, seen.consoleErrors, seen.cspViolations], [[], [], []]);
assert.deepEqual(report.shots.filter(({ overflow }) => overflow), []);
await finish(report);

function connected([, second]) {
  return /direct connection Online/.test(second);
}

/** Waits until the page shows the expected members, and returns them. */
async function members(page, expected, reload = () => undefined) {
  for (;;) {
    await reload();
    const rows = (await page.locator(".members tbody tr").allInnerTexts()).map(oneLine);
    if (expected(rows)) return rows;
    await page.waitForTimeout(200);
  }
}

function oneLine(text) {
  return text.replace(/\s+/g, " ").trim();
}

/** Reads the current page without reloading it, because the response to a form cannot be opened again. */
async function shoot(page, name) {
  await page.waitForLoadState();
  for (const [look, { viewport }] of Object.entries(LOOKS).reverse()) {
    await page.setViewportSize(viewport);
    if (options.shots) await page.screenshot({ path: join(options.shots, `${name}-${look}.png`), fullPage: true });
    report.shots.push({ name, look, overflow: await page.evaluate(() => document.documentElement.scrollWidth > window.innerWidth) });
  }
}
