// Updates must not move, replace or remove a control that somebody is about to click. While the pointer is on one, each update is
// first tried on an invisible copy. If the control would not stay, the update waits until the pointer leaves.

import { morph } from "./morph";

const CONTROLS = "a, button, summary, label, input, select, textarea";
/** After a touch, browsers send the click with a short delay. */
const CLICK_MS = 50;
/** Smaller differences in pixels are rounding. */
const LEAST = 1;

let pressed = false;
let waits = false;
/** The control that a waiting update would disturb. */
let kept: Element | undefined;
/** The control that somebody used last. The next update shows the result, so it need not wait. */
let used: Element | undefined;

/** Follows the pointer, and calls `refresh` as soon as an update that had to wait is possible. */
export function startStill(refresh: () => void): void {
  const go = (): void => {
    if (!waits || pressed || (kept && control() === kept)) return;
    waits = false;
    kept = undefined;
    refresh();
  };
  let timer = 0;
  const press = (down: boolean): void => {
    pressed = down;
    go();
  };
  const release = (): void => {
    timer = window.setTimeout(() => press(false), CLICK_MS);
  };
  const capture = { capture: true };
  addEventListener("pointerdown", () => {
    clearTimeout(timer);
    press(true);
  }, capture);
  addEventListener("pointerup", release, capture);
  addEventListener("pointercancel", release, capture);
  // Scrolling and layout changes cause this event too. Buttons can be released outside the window.
  addEventListener("pointerover", (event) => press(pressed && event.buttons > 0), capture);
  document.documentElement.addEventListener("pointerleave", () => setTimeout(go));
}

/** Whether a mouse button or finger is down. Nothing may change then: a click needs the same element at its start and end. */
export function isPressed(): boolean {
  waits ||= pressed;
  return pressed;
}

/** Lets the next update change a control that somebody has just used. */
export function expect(control: Element | undefined): void {
  used = control;
}

/** The control that the next update may change. */
export function expected(): Element | undefined {
  return used;
}

/**
 * Updates a part of the page. If that would disturb the control under the pointer, only rows that keep their height change.
 * Returns whether everything changed.
 */
export function change(place: HTMLElement, fresh: ParentNode & Node): boolean {
  const under = control();
  const rows = under && under !== used && !isBefore(under, place) ? disturbs(under, place, fresh) : undefined;
  if (!rows || !under) {
    morph(place, fresh);
    return true;
  }
  waits = true;
  kept = under;
  for (const id of rows) {
    const [row, next] = [document.getElementById(id), fresh.querySelector(`#${CSS.escape(id)}`)];
    if (row && next && !row.contains(under)) morph(row, next);
  }
  return false;
}

/** The control under the mouse. A finger has no position between touches, but browsers keep its last one as `:hover`. */
function control(): Element | undefined {
  if (!matchMedia("(hover: hover)").matches) return undefined;
  return [...document.querySelectorAll(":hover")].at(-1)?.closest(CONTROLS) ?? undefined;
}

/** Whether an element comes before a part of the page, which therefore cannot move it. */
function isBefore(element: Element, place: Element): boolean {
  return !place.contains(element) && (element.compareDocumentPosition(place) & Node.DOCUMENT_POSITION_FOLLOWING) !== 0;
}

/** If an update would disturb a control, returns the IDs of the rows that could change nevertheless. */
function disturbs(under: Element, place: HTMLElement, fresh: ParentNode & Node): string[] | undefined {
  const number = [...place.querySelectorAll(CONTROLS)].indexOf(under);
  // A control after the part moves if the part changes its size.
  const find = (copy: HTMLElement): Element => copy.querySelectorAll(CONTROLS)[number] ?? copy;
  const [now, next] = [copyOf(place), copyOf(place)];
  const [before, after] = [find(now), find(next)];
  morph(next, fresh);
  // A selected radio button in a copy would clear the original.
  for (const copy of [now, next]) for (const choice of copy.querySelectorAll("[type=radio]")) choice.removeAttribute("name");
  place.after(now, next);
  const stays = next.contains(after) && purpose(before) === purpose(after) && isSame(before, after);
  const rows = stays ? [] : [...now.querySelectorAll("li[id]")].filter((row) => {
    const other = next.querySelector(`#${CSS.escape(row.id)}`);
    return other && isSame(row, other, ["width", "height"]);
  });
  now.remove();
  next.remove();
  return stays ? undefined : rows.map((row) => row.id);
}

function copyOf(place: HTMLElement): HTMLElement {
  const copy = place.cloneNode(true) as HTMLElement;
  const width = `${place.getBoundingClientRect().width}px`;
  Object.assign(copy.style, { position: "fixed", top: "0", left: "0", margin: "0", visibility: "hidden", width });
  return copy;
}

function isSame(one: Element, other: Element, sides: ("top" | "left" | "width" | "height")[] = ["top", "left", "width", "height"]): boolean {
  const [a, b] = [one.getBoundingClientRect(), other.getBoundingClientRect()];
  return sides.every((side) => Math.abs(a[side] - b[side]) < LEAST);
}

/** The effect of a click. */
function purpose(control: Element): string {
  return ["href", "name", "value", "type"].map((name) => control.getAttribute(name)).join(" ");
}
