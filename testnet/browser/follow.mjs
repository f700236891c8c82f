// Drives a real Chromium through the follow button on the watch page: opens its options, follows with one click, and unfollows.
// Prints the results as one JSON object.

import { begin, sign, started } from "./session.mjs";
import { shoot } from "./shots.mjs";

const { options, at, person, finish } = await begin(["login", "path"]);
const { page } = await person();

await page.goto(options.login.href);
await page.click("text=Sign up");
await sign(page, "豆狸");

// The open form must fit into the window, in both sizes.
const shots = [];
for (const [width, height] of [[1440, 900], [390, 844]]) {
  await page.setViewportSize({ width, height });
  await page.goto(at(options.path));
  // Before the script of the page has started, the form would load another page.
  await started(page);
  await page.click("#follow summary");
  // The script places the menu in the `toggle` event, which comes later than the click.
  await page.locator("#follow .pop[style]").evaluate((pop) => pop.scrollIntoView({ block: "center" }));
  const box = await page.locator("#follow .pop").boundingBox();
  const inside = box.x >= 0 && box.y >= 0 && box.x + box.width <= width && box.y + box.height <= height;
  shots.push({ inside, ...(await shoot(page, options.shots, `follow-${width}`)) });
}
const offered = await page.innerText("#follow .pop");
await page.keyboard.press("Escape");
await page.evaluate(() => (window.samePage = true));
await page.click("button#follow-main");
await page.click("#follow summary.on");
const archived = await page.innerText("#follow .pop");
const other = await page.context().newPage();
await other.goto(at("/subscriptions"));
const following = await other.innerText("main");
await other.close();
await page.click("#follow button[value=unfollow]");
await page.waitForSelector("button#follow-main");
const reloaded = await page.evaluate(() => !window.samePage);

await finish({ shots, offered, archived, following, reloaded });
