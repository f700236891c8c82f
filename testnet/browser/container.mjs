// Sets up a node in a container, or visits it if --login is its home page. With --source, adds that link and waits until five videos are safe. Without it, plays every video
// of the home page. Prints the results as JSON.

import { logIn } from "./archive.mjs";
import { PASSWORD, SOUND, begin } from "./session.mjs";

const { options, at, person, finish } = await begin(["login"], SOUND);
const { page } = await person();
const played = [];

if (new URL(options.login).pathname === "/") {
  await page.goto(options.login);
} else {
  await logIn(page, options.login);
  await page.getByRole("link", { name: "Set up" }).first().click();
  await page.getByLabel("Your name").fill("Aoi");
  await page.getByLabel("Password").fill(PASSWORD);
  await page.getByRole("button", { name: "Finish set-up" }).click();
  await page.waitForURL((url) => url.pathname === "/");
}

if (options.source) {
  await page.locator("#add-button").click();
  await page.locator("#url").fill(options.source);
  await page.locator("#add-form button.go").click();
  await page.locator("#add-result h2").waitFor();
  await page.keyboard.press("Escape");
  await page.getByRole("link", { name: "Manage", exact: true }).click();
  await page.getByText("All 5 videos have enough copies").first().waitFor({ timeout: options.deadlineMs });
} else {
  const paths = await page.locator('main a[href^="/watch/"]').evaluateAll((links) => links.map((link) => link.pathname));
  for (const path of new Set(paths)) {
    await page.goto(at(path));
    await page.waitForFunction(() => document.querySelector("section.player video")?.currentTime > 0.5);
    played.push(path);
  }
}
await finish({ played });
