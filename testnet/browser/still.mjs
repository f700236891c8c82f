// Points at controls of pages that change at that moment. The controls must stay until the pointer leaves, and the first click on
// them must count. Then the page must show the change. Prints the results.

import { logIn } from "./archive.mjs";
import { begin } from "./session.mjs";

const { options, at, person, finish } = await begin(["login", "source"]);
const { page } = await person();
const seen = { stayed: {} };
await logIn(page, options.login);

// Each page: a control, a change that would move, replace or remove it, and a sign that the page shows the change.
const first = await inGroup(await ask("fixtube/watch/fxremoved"));
const second = await inGroup(await ask("fixtube/user/u1", { follow: true, title: "no such title" }));
const video = await points("home", "/", ".card:nth-child(3) h3 a", archived, (href) => document.querySelector(`.card a[href="${href}"]`));
await points("archive", "/downloads", `#request-${first} h3 a`, () => ask("fixtube/watch/fxgeo"), (id) => document.querySelector(`#request-${id}`));
await points("request", `/archive/${second}`, "#live button[value=pause]", () => api("POST", `/api/v1/requests/${second}`, { stand: "paused" }),
  () => document.querySelector("#live button[value=resume]"));
await points("nodes", "/friends", "#connections", () => api("POST", "/api/v1/groups", { name: "YTPMV", private: false }), () => document.querySelector("#live").textContent.includes("YTPMV"));

// A change after the page was sent, but before it listens for events.
let held;
await page.route("**/api/v1/events", (route) => void (held = route), { times: 1 });
const listens = page.waitForRequest("**/api/v1/events");
await page.goto(at("/downloads"));
await listens;
const missed = await ask("fixtube/watch/fxbroken");
await held.continue();
await page.waitForSelector(`#request-${missed}`);

// Adds a video like a user: paste a link, send it, and click the new video immediately.
await page.goto(at("/downloads"));
await page.click(".acct [data-add]");
await page.fill("#url", options.source);
await page.press("#url", "Enter");
await page.waitForSelector("#add-result .state");
await page.click("#add-close");
const link = await page.locator(`#requests h3 a[href="${video}"]`).first().elementHandle();
await link.hover();
await page.mouse.down();
await change(() => ask("fixtube/watch/fxlogin"));
seen.pressed = await link.evaluate((element) => element.matches(":hover"));
await page.mouse.up();
await page.waitForURL(/\/watch\//);
seen.opened = new URL(page.url()).pathname;

await finish(seen);

/** Points at a control while the page changes, and leaves it afterwards. Returns the result of the change. */
async function points(name, path, selector, happens, shows) {
  await page.goto(at(path));
  const control = await page.locator(selector).first().elementHandle();
  await control.hover();
  const place = () => control.evaluate((element) => [element.isConnected, element.matches(":hover"), element.value, Object.values(element.getBoundingClientRect().toJSON())]);
  const before = await place();
  const made = await change(happens);
  const after = await place();
  seen.stayed[name] = JSON.stringify(before) === JSON.stringify(after) && before[1];
  if (!seen.stayed[name]) console.error(name, before, after);
  await page.mouse.move(1, 1);
  await page.waitForFunction(shows, made);
  return made;
}

/** Changes something on the node, and waits until the page has loaded the change. */
async function change(happens) {
  const made = await happens();
  const loaded = page.waitForResponse((answer) => answer.url().includes("fragment=live"));
  await page.evaluate(() => document.dispatchEvent(new CustomEvent("horahora:stale")));
  await (await loaded).finished();
  // The page changes in the next task after the response.
  await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => setTimeout(done))));
  return made;
}

/** Archives the new video, which then is the first one on the home page. */
async function archived() {
  const { id } = await api("POST", "/api/v1/requests", { url: options.source });
  for (;;) {
    const { videos } = await api("GET", `/api/v1/requests/${id}`);
    if (videos.length > 0) return `/watch/${encodeURIComponent(videos[0])}`;
    await page.waitForTimeout(200);
  }
}

/** Requests a link and returns the ID of the request. */
async function ask(path, wish) {
  return (await api("POST", "/api/v1/requests", { url: new URL(`/${path}`, options.source).href, options: wish })).id;
}

/** Waits until a request has moved into its default group, and returns its ID there. */
async function inGroup(earlier) {
  for (;;) {
    const { id } = await api("GET", `/api/v1/requests/${earlier}`);
    if (id !== earlier) return id;
    await page.waitForTimeout(200);
  }
}

async function api(method, path, body) {
  return page.evaluate(async ([method, path, body]) => {
    const answer = await fetch(path, { method, headers: { "content-type": "application/json" }, body: body && JSON.stringify(body) });
    if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${await answer.text()}`);
    return answer.status === 204 ? null : answer.json();
  }, [method, path, body]);
}
