// Shows under the field of the Add dialog what a link leads to, before it is sent.

import { PAGE_HEADERS } from "./words";

/** Pause after the last key press before the link is checked. */
const PAUSE_MS = 250;
/** Codes are secret, so they must not appear in an address. The node alone decides what a text is. */
const MAY_BE_CODE = /hh(r|follow)?1\w{9}|\/groups\/ticket#|^\/\w/;

interface Inspected {
  kind: string;
  says: string;
  /** Always set for an archived video. */
  id: string;
  archived: boolean;
}

export function startLinkHint(): void {
  const field = document.querySelector<HTMLInputElement>("#add [data-inspect]");
  const hint = document.querySelector<HTMLElement>("#url-said");
  if (!field || !hint) return;
  let timer = 0;
  field.addEventListener("input", () => {
    field.form?.classList.remove("err");
    field.ariaInvalid = null;
    hint.textContent = "";
    document.querySelector("#add-result:has(form)")?.replaceChildren();
    clearTimeout(timer);
    timer = window.setTimeout(() => void inspect(field, hint, ["&offline=true", ""]), PAUSE_MS);
  });
  // Another site can open this page with any link, so the node does not contact the link's site yet.
  void inspect(field, hint, ["&offline=true"]);
}

/** Shows first a guess from the link itself, then the information from the site. */
async function inspect(field: HTMLInputElement, hint: HTMLElement, steps: string[]): Promise<void> {
  const url = field.value.trim();
  // The node also finds links in a longer text, links without https://, and IDs.
  if (!field.isConnected || !/:\/\/.|\w\.\w+\/.|^\S+\d/.test(url) || MAY_BE_CODE.test(url)) return;
  try {
    for (const step of steps) {
      if (field.ariaInvalid) return;
      const response = await fetch(`/api/v1/inspect?url=${encodeURIComponent(url)}${step}`, { headers: PAGE_HEADERS });
      if (!response.ok || field.value.trim() !== url) return;
      const found = (await response.json()) as Inspected;
      const link = Object.assign(document.createElement("a"), { href: `/watch/${encodeURIComponent(found.id)}`, textContent: found.says });
      hint.replaceChildren(found.archived ? link : found.says);
      // Only a list needs information from the site.
      if (found.kind !== "playlist") return;
    }
  } catch {
    // The error appears when the link is sent.
  }
}
