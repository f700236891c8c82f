// Drives a real Chromium through the first day of a new user and a friend: set up a node, archive a video, create a group with it,
// invite the friend, and watch the video on the friend's node. Uses only links and buttons on the pages. Prints the results as JSON.

import { logIn } from "./archive.mjs";
import { PASSWORD, SOUND, begin, sign } from "./session.mjs";
import { shoot } from "./shots.mjs";

const { options, person, finish } = await begin(["login", "other", "source"], SOUND);
const shots = [];

const look = async (page, name) => shots.push(await shoot(page, options.shots, name));

/** Fills in the set-up form. The first page has a link to it. */
async function setUp(page, name) {
  await page.getByRole("link", { name: "Set up" }).first().click();
  await page.getByLabel("Your name").fill(name);
  await page.getByLabel("Password").fill(PASSWORD);
  await look(page, `setup-${name}`);
  await page.locator("main form[action='/setup'] button.go").click();
  await page.waitForURL((url) => url.pathname === "/");
}

const ada = await person({ reducedMotion: "reduce" });
await logIn(ada.page, options.login);
await setUp(ada.page, "Ada");

await ada.page.getByRole("link", { name: "Paste a link" }).click();
await ada.page.locator("#url").fill(options.source);
await ada.page.locator("#add-form button.go").click();
await ada.page.locator("#add-result .state.ok").waitFor();
const title = (await ada.page.locator("#add-result h2").innerText()).trim();
await look(ada.page, "archived");
await ada.page.keyboard.press("Escape");

await ada.page.getByRole("link", { name: "Manage", exact: true }).click();
await ada.page.getByRole("navigation", { name: "Manage" }).getByRole("link", { name: "Groups" }).click();
await ada.page.getByRole("link", { name: "Invite a member" }).click();
const offered = await ada.page.locator("#invite input[name=videos]").isChecked();
await ada.page.locator("#invite input[name=videos]").check();
await look(ada.page, "invite");
await ada.page.getByRole("button", { name: "Create ticket" }).click();
await ada.page.getByText("Adding 1 video of this node").waitFor();
const ticket = await ada.page.locator("#ticket-made").innerText();
await look(ada.page, "ticket");

// The friend joins after the set-up, with a phone.
const bob = await person({ viewport: { width: 390, height: 844 }, reducedMotion: "reduce" });
await logIn(bob.page, options.other);
await setUp(bob.page, "Bob");
await bob.page.locator("#add-button").click();
await bob.page.locator("#url").fill(ticket);
await bob.page.locator("#add-form button.go").click();
await bob.page.locator("#preview").getByRole("button", { name: "Join", exact: true }).click();
await bob.page.waitForURL((url) => url.pathname === "/friends");
await bob.page.getByRole("link", { name: "Horahora, home page" }).click();
const video = bob.page.getByRole("link", { name: title }).first();
await video.waitFor();
await look(bob.page, "home-friend");
await video.click();
await bob.page.waitForFunction(() => document.querySelector("section.player video")?.currentTime > 1, null);
await look(bob.page, "watch-friend");

// Another friend has no node. They get a link from Friends, and watch on the first node.
await ada.page.getByRole("link", { name: "Done", exact: true }).click();
await ada.page.locator(".friends tbody tr").waitFor();
await look(ada.page, "friends");
await ada.page.getByRole("link", { name: "invite a person" }).click();
await ada.page.getByRole("button", { name: "Create invitation" }).click();
const invited = await ada.page.locator("#invited").innerText();
await look(ada.page, "invited");
const eve = await person({ viewport: { width: 390, height: 844 } });
await eve.page.goto(/http\S+/.exec(invited)[0]);
await sign(eve.page, "Eve");
await eve.page.getByRole("link", { name: title }).first().click();
await eve.page.waitForFunction(() => document.querySelector("section.player video")?.currentTime > 1, null);

// An empty group explains what to do.
await ada.page.goto(new URL("/friends", options.login).href);
await ada.page.getByText("Create a group").click();
await ada.page.getByRole("radio", { name: "Private group" }).check();
await ada.page.getByLabel("Group name").fill("Later");
await ada.page.getByRole("button", { name: "Create", exact: true }).click();
await ada.page.getByRole("heading", { name: "Later", exact: true }).waitFor();
const later = ada.page.locator("section[id^=group-]");
const empty = (await later.locator(".note").first().innerText()).replace(/\s+/g, " ").trim();
await look(ada.page, "group-empty");
await later.getByText("Add existing videos").click();
await later.getByRole("button", { name: "Add them to Later" }).click();
await ada.page.getByText("Adding 1 video of this node to Later.").waitFor();
// Updates wait while the pointer is on a control that they would move.
await ada.page.mouse.move(0, 0);
await later.getByText("1 video", { exact: true }).first().waitFor();

await finish({ title, offered, empty, invited, shots });
