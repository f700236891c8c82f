// The script of pages on which several videos are selected: grids and the approval queue. It adds ranges, a checkbox for all, a
// count and shortcuts.

import { isTyping } from "./page";

const CLICKS: Record<string, string> = { a: "approved", r: "refused" };

const queue = document.querySelector<HTMLFormElement>("form[data-queue]");
if (queue) start(queue);

function start(form: HTMLFormElement): void {
  const bar = form.closest("details");
  const all = form.querySelector<HTMLInputElement>("[data-all]");
  const results = form.querySelector<HTMLInputElement>("[data-total]");
  const count = form.querySelector("[data-count]");
  // The checkboxes can be outside the form. They then belong to it by its ID.
  const boxes = (): HTMLInputElement[] =>
    [...form.elements].filter((box): box is HTMLInputElement => box instanceof HTMLInputElement && box.name === "video");
  // Updates of the page reuse a checkbox for another video, so the IDs are the selection.
  const chosen = new Set<string>();
  let last: string | undefined;

  const show = (): void => {
    const shown = boxes();
    for (const box of shown) box.checked = results?.checked === true || chosen.has(box.value);
    if (all) all.checked = shown.length > 0 && shown.every((box) => box.checked);
    if (!count) return;
    const number = results?.checked ? Math.min(Number(results.dataset["total"]), Number(results.dataset["limit"])) : chosen.size;
    const text = number.toLocaleString("en");
    if (count.textContent !== text) count.textContent = text;
    for (const button of form.querySelectorAll<HTMLButtonElement>("button[name=do]")) button.disabled = number === 0;
  };
  const set = (some: HTMLInputElement[], on: boolean): void => {
    // All results but one cannot be sent, so the selection becomes the videos on this page.
    if (results?.checked) {
      results.checked = false;
      for (const box of boxes()) chosen.add(box.value);
    }
    for (const box of some) chosen[on ? "add" : "delete"](box.value);
    show();
  };
  const pick = (box: HTMLInputElement, on: boolean, isRange: boolean): void => {
    const shown = boxes();
    const to = shown.indexOf(box);
    const from = isRange ? shown.findIndex((other) => other.value === last) : -1;
    last = box.value;
    set(from < 0 ? [box] : shown.slice(Math.min(from, to), Math.max(from, to) + 1), on);
  };
  // Browsers restore ticked boxes after "Back".
  const restore = (): void => {
    if (!results?.checked) for (const box of boxes()) if (box.checked) chosen.add(box.value);
    if (bar && (chosen.size > 0 || results?.checked)) bar.open = true;
    show();
  };
  restore();
  addEventListener("pageshow", () => setTimeout(restore));
  if (bar) new MutationObserver(show).observe(document.body, { subtree: true, childList: true, attributeFilter: ["value"] });

  all?.addEventListener("change", () => set(boxes(), all.checked));
  results?.addEventListener("change", show);
  form.addEventListener("formdata", ({ formData }) => {
    formData.delete("video");
    for (const id of chosen) formData.append("video", id);
  });
  form.addEventListener("reset", () => {
    chosen.clear();
    setTimeout(show);
    if (!bar) return;
    bar.open = false;
    bar.querySelector("summary")?.focus({ preventScroll: true });
  });
  document.addEventListener("click", (event) => {
    const { target, shiftKey } = event;
    if (target instanceof HTMLInputElement && boxes().includes(target)) return pick(target, target.checked, shiftKey);
    if (!bar?.open || event.ctrlKey || event.metaKey || !(target instanceof Element)) return;
    // The link of the title covers the whole card.
    const box = target.closest(":is(h2, h3) a")?.closest(".card")?.querySelector<HTMLInputElement>(".choose");
    if (!box) return;
    event.preventDefault();
    pick(box, !box.checked, shiftKey);
  });
  document.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || isText(event.target) || bar?.open === false) return;
    const shown = boxes();
    const at = shown.findIndex((box) => box === document.activeElement);
    const [box, word] = [shown[at], CLICKS[event.key]];
    if (event.key === "j" || event.key === "k") {
      shown[Math.min(Math.max(at + (event.key === "j" ? 1 : -1), 0), shown.length - 1)]?.focus();
    } else if (box && event.key.toLowerCase() === "x") {
      pick(box, !box.checked, event.shiftKey);
    } else if (bar && event.key === "Escape") {
      form.reset();
    } else if (word && chosen.size > 0) {
      form.querySelector<HTMLButtonElement>(`button[value=${word}]`)?.click();
    }
  });
}

/** Whether letters are text for the focused element. They are not for a checkbox. */
function isText(target: EventTarget | null): boolean {
  return isTyping(target) && !(target instanceof HTMLInputElement && target.type === "checkbox");
}
