// The form for links. Without JavaScript it is a normal form. With it, the result appears next to the field.

import { startDrop } from "./drop";
import { LANGUAGE, word } from "./words";

/** Pause after the last key press before the link is checked. */
const PAUSE_MS = 250;
const FOLLOW_LINK = /hhfollow1/;

interface Inspected {
  kind: string;
  says: string;
  /** Always set for an archived video. */
  id: string;
  archived: boolean;
}

interface Refusal {
  code?: string;
  message?: string;
}

export function startPaste(): void {
  startDrop();
  for (const form of document.querySelectorAll<HTMLFormElement>("form[data-paste]")) {
    const field = form.querySelector<HTMLInputElement>("input[name=url]");
    const button = form.querySelector<HTMLButtonElement>("button");
    const said = form.querySelector<HTMLElement>(".said");
    if (!field || !button || !said) continue;
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      void send(form, field, button, said);
    });
    // Browsers cannot show an error in closed options.
    form.addEventListener("invalid", ({ target }) => target instanceof Element && target.closest("details")?.setAttribute("open", ""), true);
    let timer = 0;
    field.addEventListener("input", () => {
      say(form, field, said, "");
      clearTimeout(timer);
      timer = window.setTimeout(() => void look(form, field, said), PAUSE_MS);
    });
    // Another site can open this page with any link, so the node does not contact the link's site yet.
    void look(form, field, said, ["&offline=true"]);
  }
}

/** Shows what the link leads to: first a guess from the link itself, then the information from the site. */
async function look(form: HTMLFormElement, field: HTMLInputElement, said: HTMLElement, steps = ["&offline=true", ""]): Promise<void> {
  const url = field.value.trim();
  // The node also finds links in a longer text, links without https://, and IDs.
  if (!/:\/\/.|\w\.\w+\/.|^\S+\d/.test(url) || FOLLOW_LINK.test(url)) return;
  try {
    for (const asked of steps) {
      const answer = await fetch(`/api/v1/inspect?url=${encodeURIComponent(url)}${asked}`, { headers: LANGUAGE });
      if (!answer.ok || field.value.trim() !== url || form.classList.contains("err")) return;
      const found = (await answer.json()) as Inspected;
      say(form, field, said, found.says);
      if (found.archived) {
        const link = document.createElement("a");
        link.href = `/watch/${encodeURIComponent(found.id)}`;
        link.textContent = found.says;
        said.replaceChildren(link);
      }
      // Only a list needs information from the site.
      if (found.kind !== "playlist") return;
    }
  } catch {
    // The error appears when the link is sent.
  }
}

async function send(form: HTMLFormElement, field: HTMLInputElement, button: HTMLButtonElement, said: HTMLElement): Promise<void> {
  const url = field.value.trim();
  if (!url || button.ariaBusy) return;
  // The node responds with the page of the group.
  if (FOLLOW_LINK.test(url)) return form.submit();
  button.ariaBusy = "true";
  try {
    const answer = await fetch("/api/v1/requests", {
      method: "POST",
      headers: { "content-type": "application/json", accept: "application/json", ...LANGUAGE },
      body: JSON.stringify({ url, group: form.querySelector<HTMLSelectElement>("select[name=group]")?.value, options: isChosen(form) ? wish(form) : undefined }),
    });
    if (answer.ok) {
      field.value = "";
      say(form, field, said, word("requested"));
      document.dispatchEvent(new CustomEvent("horahora:stale"));
    } else {
      say(form, field, said, await reason(answer), true);
    }
  } catch {
    say(form, field, said, word("linkNotSent"), true);
  } finally {
    button.ariaBusy = null;
  }
}

/** Whether the options were changed. Otherwise an earlier request for the same link keeps its options. */
function isChosen(form: HTMLFormElement): boolean {
  const fields = form.querySelectorAll<HTMLInputElement | HTMLSelectElement>("#options input, #options select");
  return [...fields].some((field) => {
    if (field instanceof HTMLSelectElement) return field.selectedIndex !== Math.max(0, [...field.options].findIndex((one) => one.defaultSelected));
    return field.type === "checkbox" ? field.checked !== field.defaultChecked : field.value !== field.defaultValue;
  });
}

/** The options in the format of the API. An invalid number is sent unchanged, so that the node reports the error. */
function wish(form: HTMLFormElement): Record<string, unknown> {
  const said = new FormData(form);
  const text = (name: string): string => String(said.get(name) ?? "").trim();
  const number = (name: string, times = 1): number | string | null => {
    const typed = text(name);
    return typed === "" ? null : /^\d+$/.test(typed) ? Number(typed) * times : typed;
  };
  return {
    follow: said.has("follow"),
    comments: said.has("comments"),
    media: !said.has("words"),
    priority: said.get("priority") ?? "usual",
    newest: number("newest"),
    since: text("since") || null,
    title: text("title") || null,
    max_height: number("max_height"),
    max_bytes: number("max_size", 1_000_000),
  };
}

async function reason(answer: Response): Promise<string> {
  if (answer.status === 401) return word("linkLogin");
  try {
    const body = (await answer.json()) as Refusal;
    if (body.message) return body.message;
  } catch {
    // The response is not from the API, for example if a proxy sent it.
  }
  return word("linkRefused", { status: answer.status });
}

function say(form: HTMLFormElement, field: HTMLInputElement, said: HTMLElement, text: string, wrong = false): void {
  form.classList.toggle("err", wrong);
  field.ariaInvalid = wrong ? "true" : null;
  if (said.textContent !== text) said.textContent = text;
}
