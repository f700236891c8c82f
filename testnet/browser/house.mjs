// Drives a real Chromium as the node's admin: check the health page, approve a video, change several videos at once, and delete one. Then moves
// an account to another node. Prints the results as JSON.

import { PASSWORD, begin, sign } from "./session.mjs";
import { takeShots } from "./shots.mjs";

const { options, at, person, finish } = await begin(["login", "other", "group"]);
const { page, texts } = await person();

await page.goto(options.login.href);
await page.goto(at("/overview#checks"));
const findings = await texts(".find-row h3");
const curves = await page.locator(".chart path").count();

// Moves an account.
await page.goto(at("/sign-up"));
await sign(page, "豆狸");
await page.goto(at("/watch/niconico%3Asm1"));
await page.click(".acts form[action='/library'] button");
await page.waitForSelector(".acts form[action='/library'] button.on");
const [exported] = await Promise.all([page.waitForEvent("download"), page.goto(at("/account")).then(() => page.click("a[download]"))]);
const { page: there } = await person({ viewport: { width: 390, height: 844 } });
await there.goto(new URL("/sign-up", options.other).href);
await there.click("#moving > summary");
await there.setInputFiles("#account", await exported.path());
await there.fill("#moving-name", "豆狸");
await there.fill("#moving-password", PASSWORD);
await there.press("#moving-password", "Enter");
await there.waitForURL(new URL("/", options.other).href);
await there.goto(new URL("/library", options.other).href);
const moved = await there.locator("main h2, main h3").allTextContents();

// Approves a video that is not shown yet, on its own page.
await page.goto(at(`/downloads?filter=approval&step=show&group=${options.group}`));
const waits = await texts(".mod h3");
const pages = {
  health: at("/overview#checks"),
  show: at(`/downloads?filter=approval&step=show&group=${options.group}`),
  unseen: at("/watch/niconico%3Asm3"),
  moving: at("/sign-up"),
  several: at("/search?q=Kettle"),
};
const shots = await takeShots(page, options.shots, pages);
await page.goto(at("/watch/niconico%3Asm3"));
await page.click("#unseen button.go");
await page.waitForURL(/\/downloads/);
await page.goto(at("/watch/niconico%3Asm3"));
const approved = (await page.locator("#unseen").count()) === 0;

// Changes several videos at once.
await page.goto(at("/search?q=Kettle"));
await page.click("#several > summary");
await page.check("#chosen [data-all]");
await page.click("#chosen button[value=tag]");
await page.fill("#confirm input[name=add]", "やかん");
await page.click("#confirm button[value=start]");
await page.click("#ended a.btn");
await page.waitForURL(at("/search?q=Kettle"));
await page.goto(at("/watch/niconico%3Asm1"));
const tags = await texts(".top-tags .tag");

// An open menu must fit into the window, wherever its button is.
const outside = [];
for (const width of [360, 600, 768, 1100, 1200, 1440]) {
  await page.setViewportSize({ width, height: 900 });
  outside.push(...(await page.evaluate(openMenus)));
}

await finish({ findings, curves, moved, waits, approved, tags, outside, shots });

/** Runs inside the page. Opens all menus in turn, and returns those that do not fit into the window. */
async function openMenus() {
  const outside = [];
  for (const menu of document.querySelectorAll(".acts details.menu")) {
    const opened = new Promise((resolve) => menu.addEventListener("toggle", resolve, { once: true }));
    menu.querySelector("summary").click();
    await opened;
    const { left, right, width } = menu.querySelector(".pop").getBoundingClientRect();
    if (width === 0 || left < 0 || right > innerWidth) outside.push({ innerWidth, menu: menu.id, left, right });
    menu.open = false;
  }
  return outside;
}
