// The Add dialog. It shows the Add page, and sends that page's forms without leaving the current one.

import { type Chosen, dropped, pair } from "./chosen-files";
import { renew } from "./forms";
import { startLinkHint } from "./link-hint";
import { morph } from "./morph";
import { word } from "./words";

/** Pauses between two updates of the result. They grow, because an import can take days. */
const MIN_REFRESH_MS = 500;
const MAX_REFRESH_MS = 5_000;
const FILES = "/add?kind=files";
const headers = { accept: "text/html" };

/** Number of the newest request. Responses to older ones are dropped. */
let newest = 0;

export async function open(link: HTMLAnchorElement): Promise<void> {
  const returnsToUploads = link.id === "add-button" && document.documentElement.hasAttribute("data-uploading");
  await load(returnsToUploads ? FILES : link.href);
  // A focused field would open a phone's keyboard at every folder.
  (find("#url") ?? find("#folders a") ?? find("[aria-current]"))?.focus();
}

export async function drop(files: File[], entries: (FileSystemEntry | null)[]): Promise<void> {
  // A choice that is out of sight must not send new files to other nodes.
  const audience = find<HTMLSelectElement>("#upload-group");
  if (audience && !audience.offsetParent && audience.selectedOptions[0]?.defaultSelected === false && audience.value !== "me") {
    audience.value = audience.querySelector('[value="default:private"]') ? "default:private" : "private";
  }
  await load(FILES);
  await upload(await dropped(files, entries));
}

async function upload(files: Chosen[]): Promise<void> {
  const panel = find("#uploading");
  const script = panel?.dataset["script"];
  if (panel && script) ((await import(script)) as typeof import("./upload")).add(panel, files);
}

async function load(address: string, request: RequestInit = {}): Promise<void> {
  const number = ++newest;
  say(word("addWaiting"));
  const response = await fetch(address, { ...request, headers }).catch(() => null);
  const page = parse((await response?.text().catch(() => "")) ?? "");
  if (number !== newest) return;
  const [main, part, result] = [page.querySelector("main"), page.querySelector("#add-part"), find("#add-result")];
  if (part) {
    find("#add-files")?.toggleAttribute("hidden", page.querySelector("#add-files[hidden]") !== null);
    if (find("#add-part")) find("#add-part")?.replaceWith(part);
    else await createDialog(page);
    startLinkHint();
    void refresh(number);
  } else if (response?.redirected || !result) {
    return location.assign(response?.url ?? address);
  } else if (main) {
    // The group of a ticket or follow link, with the button that joins it, or an error page.
    say("");
    result.replaceChildren(...main.querySelectorAll(":scope > :not(.notice)"));
  } else {
    say(word("addNotSent"), true);
  }
  document.querySelector<HTMLDialogElement>("#add-dialog:not([open])")?.showModal();
}

async function createDialog(page: Document): Promise<void> {
  const dialog = Object.assign(document.createElement("dialog"), { id: "add-dialog" });
  const style = Object.assign(document.createElement("link"), { rel: "stylesheet", href: page.querySelector("#add-style")?.getAttribute("href") });
  dialog.setAttribute("aria-labelledby", "add-title");
  dialog.append(...page.querySelectorAll("#add"));
  dialog.querySelector("#add-close")?.addEventListener("click", () => dialog.close());
  dialog.addEventListener("close", () => document.dispatchEvent(new CustomEvent("horahora:stale")));
  // Keys must not control the player behind the dialog.
  dialog.addEventListener("keydown", (event) => event.stopPropagation());
  document.body.append(style, dialog);
  listen();
  await new Promise((done) => (style.onload = style.onerror = done));
}

function listen(): void {
  const root = document.querySelector<HTMLElement>("#add");
  root?.addEventListener("submit", (event) => {
    if (!(event.target instanceof HTMLFormElement) || !event.target.matches("[data-add-form]")) return;
    event.preventDefault();
    void submit(event.target, event.submitter);
  });
  // The form below the field imports the folder that was opened, not the typed one.
  root?.addEventListener("input", ({ target }) => {
    if (target instanceof HTMLInputElement && target.id === "dir") find("#import")?.toggleAttribute("hidden", target.value !== target.defaultValue);
  });
  // Browsers cannot show an error in closed options.
  root?.addEventListener("invalid", ({ target }) => target instanceof Element && target.closest("details")?.setAttribute("open", ""), true);
  const field = find<HTMLInputElement>("#drop input");
  field?.addEventListener("change", () => {
    void upload(pair([...(field.files ?? [])]));
    // The same file can then be chosen again.
    field.value = "";
  });
}

async function submit(form: HTMLFormElement, button: HTMLElement | null): Promise<void> {
  if (form.ariaBusy) return;
  form.ariaBusy = "true";
  const body = new URLSearchParams([...new FormData(form, button)].map(([name, value]) => [name, String(value)]));
  await (form.method === "post" ? load(form.action, { method: "POST", body }) : load(`${form.action}?${body}`));
  form.ariaBusy = null;
  // After a failure, the same value keeps a second try from taking effect twice.
  if (!form.classList.contains("err")) renew(form);
  (find(".err .paste input") ?? find("#filter-preview") ?? find("#url") ?? find("#folders a, #add-steps a"))?.focus();
}

/** Updates the result until it is final, replaced or closed. */
async function refresh(number: number): Promise<void> {
  let wasOffline = false;
  for (let pause = MIN_REFRESH_MS; ; pause = Math.min(pause * 1.2, MAX_REFRESH_MS)) {
    await new Promise((done) => setTimeout(done, pause));
    const [link, result] = [find<HTMLAnchorElement>("#add-refresh"), find("#add-result")];
    if (!link || !result || result.closest("dialog:not([open])")) return;
    if (document.hidden) continue;
    const response = await fetch(`${link.href}&fragment=result`, { headers, redirect: "error" }).catch(() => null);
    const html = response?.ok ? await response.text().catch(() => null) : null;
    if (number !== newest) return;
    if (html !== null) morph(result, parse(html).body);
    if (wasOffline !== (html === null)) say(wasOffline ? "" : word("addOffline"));
    wasOffline = html === null;
  }
}

function say(text: string, isError = false): void {
  const hint = find(".said");
  hint?.replaceChildren(text);
  hint?.closest("form")?.classList.toggle("err", isError);
}

function parse(html: string): Document {
  return new DOMParser().parseFromString(html, "text/html");
}

function find<E extends HTMLElement>(selector: string): E | null {
  return document.querySelector("#add")?.querySelector<E>(selector) ?? null;
}

// On the Add page itself, the forms exist already.
listen();
startLinkHint();
void refresh(newest);
