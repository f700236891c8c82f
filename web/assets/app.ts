// The script of every page: theme, menus, shortcuts, the Add button, and parts that update automatically.

import { startAddButton } from "./add-button";
import { startForms } from "./forms";
import { startListed } from "./listed";
import { startLive, startReload } from "./live";
import { startOwn } from "./player/progress";
import { isTyping, startAgain, startAnchors, startCopy, startFilters, startMenus, startPictures, startTabs, startTheme } from "./page";

document.documentElement.classList.add("script");
startAddButton();
startTheme();
startMenus();
startTabs();
startPictures();
startCopy();
startAnchors();
startFilters();
startForms();

const search = document.querySelector<HTMLInputElement>(".find input[name=q]");
search?.addEventListener("focus", () => void import(search.dataset["script"] ?? ""), { once: true });

// Shortcuts: `g` and then `h`, `b`, `s`, `l`, `a`, `n` or `m` opens a page, `/` goes to the search box.
let afterG = 0;
document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || isTyping(event.target)) return;
  if (event.key === "/") {
    event.preventDefault();
    search?.focus();
    return;
  }
  // A reverse proxy can serve the node below a path. The logo leads home.
  const home = document.querySelector<HTMLAnchorElement>(".logo")?.href ?? "/";
  const pages: Record<string, string> = { h: home, b: "/search", s: "/subscriptions", l: "/library", a: "/add", n: "/friends", m: "/downloads?filter=approval" };
  const target = pages[event.key];
  if (target && performance.now() - afterG < 1500) {
    // The letter must not also trigger a shortcut of the current page.
    event.stopImmediatePropagation();
    location.assign(target);
  }
  afterG = event.key === "g" ? performance.now() : 0;
});

// The rest starts in steps, so that the script of the player need not wait.
for (const start of [startListed, startLive, startReload, startAgain, startOwn]) setTimeout(start);
