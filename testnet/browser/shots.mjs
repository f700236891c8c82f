// Checks pages in two sizes and colour schemes: nothing may scroll sideways, and axe may find no problems. With a folder as an
// option, it also saves screenshots there.

import { join } from "node:path";

import axe from "axe-core";

const DESKTOP = { width: 1440, height: 900 };
const PHONE = { width: 390, height: 844 };
// Each page is checked in both sizes and both schemes, but not in all four combinations. This halves the time.
const LOOKS = [
  [[DESKTOP, "light"], [PHONE, "dark"]],
  [[DESKTOP, "dark"], [PHONE, "light"]],
];

/** Opens and checks each page. Afterwards the window has its earlier size and colours. */
export async function takeShots(page, dir, pages) {
  const before = page.viewportSize();
  const shots = [];
  for (const [n, [name, url]] of Object.entries(pages).entries()) {
    for (const [size, colorScheme] of LOOKS[n % 2]) {
      // On an open page, the colours would change slowly to the other scheme, with low contrast in between.
      await page.emulateMedia({ colorScheme, reducedMotion: size === DESKTOP ? null : "reduce" });
      await page.setViewportSize(size);
      if (size === DESKTOP) {
        await page.goto(url);
        await page.evaluate(settled);
        await page.waitForFunction(() => !document.querySelector("section.player[data-state=loading]"));
      }
      shots.push(await shoot(page, dir, `${name}-${size.width}-${colorScheme}`));
    }
  }
  await page.setViewportSize(before);
  await page.emulateMedia({ colorScheme: null, reducedMotion: null });
  return shots;
}

/** Checks the current state of a page. */
export async function shoot(page, dir, name) {
  // After a click, the wanted element can exist before the style sheet is applied.
  await page.waitForLoadState();
  if (dir) await page.screenshot({ path: join(dir, `${name}.png`), fullPage: true });
  const overflow = await page.evaluate(scrollsSideways);
  return { name, overflow, axe: await faults(page) };
}

/** Serious accessibility problems that axe finds (WCAG 2.2 AA): the rules, and the elements that violate them. */
async function faults(page) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const found = await page.evaluate(look);
  return found.filter(({ impact }) => ["serious", "critical"].includes(impact));
}

// The functions below run inside the page.

/** Phones show no scroll bars, so nobody finds what lies beside the visible part. */
function scrollsSideways() {
  const scrolls = (part) => part.scrollWidth > part.clientWidth + 1 && ["auto", "scroll"].includes(getComputedStyle(part).overflowX);
  return document.documentElement.scrollWidth > window.innerWidth || [...document.querySelectorAll("body :not(input, textarea, select)")].some(scrolls);
}

async function look() {
  const tags = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"];
  const { violations } = await window.axe.run(document, { runOnly: tags, resultTypes: ["violations"] });
  return violations.map(({ id, impact, nodes }) => ({ id, impact, where: nodes.slice(0, 3).map((node) => node.html.slice(0, 200)) }));
}

async function settled() {
  // The video is not needed, and decoding it takes much time.
  const video = document.querySelector("section.player video");
  video?.addEventListener("playing", () => video.pause());
  video?.pause();
  await document.fonts.ready;
  const images = [...document.images].filter((image) => image.loading !== "lazy");
  await Promise.all(images.map((image) => image.decode().catch(() => {})));
}
