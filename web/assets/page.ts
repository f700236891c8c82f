// Theme, menus, copy buttons and other small functions of all pages.

import { word } from "./words";

const COPIED_MS = 1_500;
const AGAIN_MS = 300;
const GONE_MS = 8_000;
/** Pixels between a menu and the edge of the window. */
const EDGE = 8;
const ORDER = ["auto", "light", "dark"] as const;

/** The theme button. The server reads the cookie, so the next page has the right colours from the start. */
export function startTheme(): void {
  const button = document.querySelector<HTMLButtonElement>("#theme");
  if (!button) return;
  const root = document.documentElement;
  button.addEventListener("click", () => {
    const now = ORDER.findIndex((name) => name === root.dataset["theme"]);
    const next = ORDER[(now + 1) % ORDER.length] ?? "auto";
    root.dataset["theme"] = next;
    document.cookie = `theme=${next}; path=/; max-age=31536000; samesite=lax`;
    button.setAttribute("aria-label", word("theme", { word: word(next) }));
  });
}

/** Removes images that cannot be loaded, so that no broken image icon appears. */
export function startPictures(): void {
  const drop = (picture: unknown) => {
    if (picture instanceof HTMLImageElement) picture.remove();
  };
  document.addEventListener("error", (event) => drop(event.target), true);
  for (const picture of [...document.images]) if (picture.complete && picture.naturalWidth === 0) drop(picture);
}

/** Scrolls rows of tabs that are wider than the window to the current tab. */
export function startTabs(): void {
  for (const tab of document.querySelectorAll<HTMLElement>(".seg [aria-current]")) {
    const row = tab.closest<HTMLElement>(".seg");
    if (!row) continue;
    const [at, all] = [tab.getBoundingClientRect(), row.getBoundingClientRect()];
    row.scrollLeft += at.left - all.left - (all.width - at.width) / 2;
  }
}

/** Menus are <details>, so they also open without JavaScript. This keeps only one open at a time, and closes it with Escape. */
export function startMenus(): void {
  const open = () => document.querySelectorAll<HTMLDetailsElement>("details.menu[open]");
  document.addEventListener("click", (event) => {
    const here = event.target instanceof Element ? event.target.closest("details.menu") : null;
    for (const menu of open()) if (menu !== here) menu.open = false;
  });
  document.addEventListener("keydown", (event) => {
    if (event.key !== "Escape") return;
    for (const menu of open()) {
      const inside = menu.contains(document.activeElement);
      menu.open = false;
      if (inside) menu.querySelector("summary")?.focus();
    }
  });
  const show = (event: Event) => {
    if (event.target instanceof Element && event.target.matches("details.menu[open]")) moveInside(event.target);
  };
  document.addEventListener("toggle", show, true);
  if (matchMedia("(max-width: 52rem)").matches) {
    for (const panel of document.querySelectorAll<HTMLDetailsElement>("details.safe")) panel.open = false;
  }
}

/** Menus are aligned to the right edge of their button. This moves a menu that would not fit into the window. */
function moveInside(menu: Element): void {
  const pop = menu.querySelector<HTMLElement>(".pop");
  if (!pop) return;
  pop.style.translate = "none";
  pop.removeAttribute("data-up");
  const { left, right, bottom, height } = pop.getBoundingClientRect();
  pop.toggleAttribute("data-up", bottom > innerHeight && menu.getBoundingClientRect().top > height);
  const width = document.documentElement.clientWidth;
  if (left < 0) pop.style.translate = `${EDGE - left}px`;
  else if (right > width) pop.style.translate = `${width - EDGE - right}px`;
}

/** Opens a closed <details> when the address or a link names it, or an element inside it. */
export function startAnchors(): void {
  const reveal = (hash: string): void => {
    const target = document.getElementById(hash.slice(1));
    if (!target?.closest("details:not([open])")) return;
    let place: HTMLDetailsElement | null;
    while ((place = target.closest<HTMLDetailsElement>("details:not([open])"))) place.open = true;
    target.scrollIntoView();
  };
  reveal(location.hash);
  addEventListener("hashchange", () => reveal(location.hash));
  // A second click on the same link changes no address.
  document.addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest<HTMLAnchorElement>('a[href^="#"]') : null;
    if (link) reveal(link.hash);
  });
}

/** Copy buttons. Screen readers announce the result. */
export function startCopy(): void {
  document.addEventListener("click", (event) => {
    const button = event.target instanceof Element ? event.target.closest<HTMLElement>("[data-copy]") : null;
    if (!button) return;
    // The link of a bookmark is for other pages.
    if (button instanceof HTMLAnchorElement) event.preventDefault();
    void copy(wanted(button)).then((done) => {
      const region = document.querySelector("#say");
      if (region) region.textContent = word(done ? "copied" : "notCopied");
      if (!done) return;
      show(button, "copy", "check");
      setTimeout(() => show(button, "check", "copy"), COPIED_MS);
    });
  });
}

/** The text to copy. Some buttons add the current time of the video. */
function wanted(button: HTMLElement): string {
  const text = button.dataset["copy"] ?? "";
  const now = Math.floor(document.querySelector("video")?.currentTime ?? 0);
  return "copyNow" in button.dataset && now > 0 ? `${text}?t=${now}` : text;
}

function show(button: Element, from: string, to: string): void {
  button.classList.toggle("on", to === "check");
  const use = button.querySelector("use");
  use?.setAttribute("href", (use.getAttribute("href") ?? "").replace(`#${from}`, `#${to}`));
}

/** Copies a text. Browsers allow the clipboard API only over HTTPS and on localhost, so other pages use the old command. */
async function copy(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    const focused = document.activeElement;
    const field = document.createElement("textarea");
    field.className = "vh";
    field.value = text;
    document.body.append(field);
    field.select();
    const done = document.execCommand("copy");
    field.remove();
    if (focused instanceof HTMLElement) focused.focus({ preventScroll: true });
    return done;
  }
}

/** Applies a new sort order immediately. On narrow screens the filters start closed, so that the results are visible. */
export function startFilters(): void {
  for (const select of document.querySelectorAll<HTMLSelectElement>("select[data-submit]")) {
    select.addEventListener("change", () => select.form?.requestSubmit());
  }
  const box = document.querySelector<HTMLDetailsElement>("#filter-box[data-fold]");
  if (box && matchMedia("(max-width: 52rem)").matches) box.open = false;
}

/** Waits for a restarting node, then opens the next page. Each start has a new ID, and after some seconds any answer counts. */
export function startAgain(): void {
  const href = document.querySelector<HTMLElement>("[data-again]")?.dataset["again"];
  if (!href) return;
  const life = (): Promise<string | null> =>
    fetch("/healthz", { cache: "no-store" }).then((answer) => answer.headers.get("x-horahora-life"), () => null);
  const before = life();
  const begun = performance.now();
  const look = async (): Promise<void> => {
    const [old, now] = await Promise.all([before, life()]);
    if (now && (now !== old || performance.now() - begun > GONE_MS)) location.assign(href);
    else setTimeout(() => void look(), AGAIN_MS);
  };
  void look();
}

/** Whether the focused element accepts text, so that shortcuts must not run. */
export function isTyping(target: EventTarget | null): boolean {
  return target instanceof Element && target.closest("input, textarea, select, [contenteditable]") !== null;
}
