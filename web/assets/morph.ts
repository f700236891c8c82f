// Updates a part of the page to a new version and leaves unchanged elements alone. This keeps the focus, the selection, open
// <details>, images and animations.

export function morph(place: Element, fresh: ParentNode & Node): void {
  const focused = document.activeElement;
  children(place, fresh);
  // An element that moves loses the focus.
  if (focused?.id && focused !== document.activeElement) {
    const again = document.getElementById(focused.id);
    if (again && place.contains(again)) again.focus({ preventScroll: true });
  }
}

function children(place: Node, fresh: Node): void {
  const wanted = new Set<string>();
  for (const node of fresh.childNodes) if (id(node)) wanted.add(id(node));
  const known = new Map<string, ChildNode>();
  for (const node of Array.from(place.childNodes)) {
    const name = id(node);
    if (name === "") continue;
    if (wanted.has(name)) known.set(name, node);
    else node.remove();
  }
  let at: ChildNode | null = place.firstChild;
  for (const next of Array.from(fresh.childNodes)) {
    const old = known.get(id(next));
    if (old && old.nodeName === next.nodeName) {
      // Remove elements without an ID instead of moving this one, because an element that moves loses the focus.
      while (at && at !== old && id(at) === "") {
        const rest: ChildNode | null = at.nextSibling;
        at.remove();
        at = rest;
      }
      if (old === at) at = at.nextSibling;
      else place.insertBefore(old, at);
      patch(old, next);
    } else if (at && id(at) === "" && id(next) === "" && at.nodeName === next.nodeName) {
      const here = at;
      at = at.nextSibling;
      patch(here, next);
    } else {
      place.insertBefore(document.importNode(next, true), at);
    }
  }
  while (at) {
    const rest: ChildNode | null = at.nextSibling;
    at.remove();
    at = rest;
  }
}

function patch(old: Node, next: Node): void {
  if (old instanceof Element && next instanceof Element) {
    // Keep a form that is being written or sent, a refused one with its reason, and parts that a script fills.
    if (old.isEqualNode(next) || old.matches("[data-script-fills], [data-refused], form[aria-busy]") || (old instanceof HTMLFormElement && isWritten(old))) return;
    attributes(old, next);
    children(old, next);
  } else if (old.nodeValue !== next.nodeValue) {
    old.nodeValue = next.nodeValue;
  }
}

/** Whether one of the text areas in an element has text. */
export function isWritten(place: ParentNode): boolean {
  return [...place.querySelectorAll("textarea")].some((field) => field.value.trim() !== "");
}

function attributes(old: Element, next: Element): void {
  // The reader opens <details>, and scripts place menus. The server's version must not overwrite them. Browsers keep typed values
  // themselves. With a new `_once`, the second click of a double click would count as another form.
  const isOnce = [old, next].every((field) => field.matches("[name=_once]"));
  const kept = (name: string): boolean => name === "style" || name === "data-up" || (name === "open" && old.nodeName === "DETAILS") || (name === "value" && isOnce);
  for (const { name } of Array.from(old.attributes)) {
    if (!next.hasAttribute(name) && !kept(name)) old.removeAttribute(name);
  }
  for (const { name, value } of Array.from(next.attributes)) {
    if (old.getAttribute(name) !== value && !kept(name)) old.setAttribute(name, value);
  }
}

function id(node: Node): string {
  return node instanceof Element ? node.id : "";
}
