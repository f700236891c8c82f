// Logs in, requests a link on the Add page, and waits until the result names a video.

export async function logIn(page, login) {
  await page.goto(login.href);
  // Chat programs open links to preview them, so the page may require a click before it uses the login token.
  const confirm = page.locator("main form button").first();
  if (new URL(page.url()).pathname === login.pathname && (await confirm.count())) {
    await Promise.all([page.waitForURL((url) => url.pathname !== login.pathname), confirm.click()]);
  }
}

export async function archive(page, origin, source, timeout) {
  await page.goto(new URL("/add", origin).href);
  const field = page.locator("#url");
  await field.waitFor({ timeout }).catch(() => {
    throw new Error(`the Add page has no #url (now at ${page.url()}): is the login link used up?`);
  });
  await field.fill(source);
  await field.press("Enter");
  const link = page.locator('#add-result a[href*="/watch/"]');
  await link.waitFor({ timeout }).catch(async () => {
    throw new Error(`the result names no video to watch: ${await page.innerText("#add-part")}`);
  });
  return link.evaluate(({ href }) => href);
}
