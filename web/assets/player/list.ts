// The list next to the player. Shuffling or repeating it changes the address, without loading the page again.

import { update } from "./forms";

export function startList(): void {
  let shown = -1;
  // Scrolls the list to the current video whenever its place changes, without scrolling the page.
  const scroll = (): void => {
    const at = document.querySelector<HTMLElement>("#list [aria-current]");
    const list = at?.parentElement;
    if (!list || shown === [...list.children].indexOf(at)) return;
    shown = [...list.children].indexOf(at);
    list.scrollTop = at.offsetTop - list.offsetTop;
  };
  scroll();
  document.addEventListener("horahora:live", scroll);
  const toggle = (event: Event): void => {
    const link = event.target instanceof Element ? event.target.closest<HTMLAnchorElement>("a[data-stay]") : null;
    if (!link) return;
    event.preventDefault();
    update(link, link.href);
  };
  document.addEventListener("click", toggle);
  document.addEventListener("keydown", (event) => (event.key === " " ? toggle(event) : undefined));
}

/** Address of the video before the current one. */
export function previousVideo(): string | undefined {
  return document.querySelector("#list [aria-current]")?.previousElementSibling?.querySelector<HTMLAnchorElement>("h3 a")?.href;
}
