// Sends the forms of the watch page in the background, so that the video keeps playing.

import { renew, send } from "../forms";

/** The parts whose forms lead back to the same video. Removing it or choosing another version must end playback. */
const PARTS = ".acts, #follow, #comments, #safe";
const CONFIRMATION_MS = 12_000;

export function startForms(): void {
  document.addEventListener("submit", (event) => {
    const { target: form, submitter } = event;
    if (!(form instanceof HTMLFormElement) || !(submitter instanceof HTMLButtonElement) || !form.closest(PARTS)) return;
    event.preventDefault();
    void submit(form, submitter);
  });
  document.addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest("#all-replies") : null;
    if (!link) return;
    event.preventDefault();
    update(link, withParameter("replies", "all"));
  });
}

/** Gives the page another address, and loads its parts for that address. */
export function update(control: Element, address = location.href): void {
  history.replaceState(history.state, "", address);
  document.dispatchEvent(new CustomEvent("horahora:stale", { detail: control }));
}

async function submit(form: HTMLFormElement, button: HTMLButtonElement): Promise<void> {
  const response = await send(form, button);
  if (!response) return;
  if (response.type === "opaqueredirect") return finish(form, button);
  if (response.ok && "confirms" in form.dataset) {
    showConfirmation(await parse(response));
    return finish(form, button);
  }
  // The response needs its own page. The repeat gets that page, and has no second effect.
  if (button.name) form.append(Object.assign(document.createElement("input"), { type: "hidden", name: button.name, value: button.value }));
  form.submit();
}

/** Shows the message of a response at the edge of the window, because its form closes. */
function showConfirmation(page: Document): void {
  const [title, message] = [".blank > h1", ".blank > h1 + p"].map((part) => page.querySelector(part)?.textContent ?? "");
  const note = Object.assign(document.createElement("p"), { id: "confirmation", className: "note ok", role: "status" });
  document.querySelector("#confirmation")?.remove();
  document.body.append(note);
  note.append(Object.assign(document.createElement("b"), { textContent: title }), " ", message ?? "");
  note.addEventListener("click", () => note.remove());
  setTimeout(() => note.remove(), CONFIRMATION_MS);
}

async function parse(response: Response): Promise<Document> {
  return new DOMParser().parseFromString(await response.text(), "text/html");
}

function finish(form: HTMLFormElement, button: HTMLButtonElement): void {
  renew(form);
  // The page keeps forms with text. The edited details are the new ones, so they stay.
  if (!form.closest("#details-edit")) form.reset();
  form.closest("details.reply")?.removeAttribute("open");
  if (!button.hasAttribute("aria-pressed")) form.closest("#more")?.removeAttribute("open");
  update(button);
}

export function withParameter(name: string, value: string): string {
  const url = new URL(location.href);
  url.searchParams.set(name, value);
  return url.href;
}
