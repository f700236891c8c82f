// Updates the page of a running action. A reload would take the focus away from its button.

import { morph } from "./morph";

const INTERVAL_MS = 1_000;

async function update(): Promise<void> {
  const main = document.querySelector("main");
  // Only a request for HTML gets forms with their stamps.
  const html = await fetch(location.href, { headers: { accept: "text/html" } }).then((answer) => answer.text(), () => "");
  const fresh = new DOMParser().parseFromString(html, "text/html").querySelector("main");
  if (main && fresh) morph(main, fresh);
  if (document.querySelector("#running")) setTimeout(() => void update(), INTERVAL_MS);
}

setTimeout(() => void update(), INTERVAL_MS);
