// The script's part of all forms. The server does the rest, also for browsers without scripts.

import { PAGE_HEADERS, word } from "./words";

/** Guards the forms that lead to another page. */
export function startForms(): void {
  // The server cannot recognise the repeat of a form with large files.
  document.addEventListener("click", (event) => {
    const button = event.target instanceof Element ? event.target.closest("button") : null;
    if (event.detail > 1 && button?.type === "submit" && button.form?.enctype === "multipart/form-data") event.preventDefault();
  });
  // After Back, the user means to send a form again.
  addEventListener("pageshow", (event) => {
    if (event.persisted) renewAll();
  });
  let checked: HTMLFormElement | undefined;
  // Listeners of the window run after those that send a form in the background.
  addEventListener("submit", (event) => {
    const { target: form, submitter } = event;
    if (event.defaultPrevented || !(form instanceof HTMLFormElement) || form.method !== "post" || form === checked) return;
    if (navigator.onLine && !hasNewText(form)) return;
    // The browser's error page would replace the input. A node on the same computer also answers while the browser is offline.
    event.preventDefault();
    fetch("/healthz", { cache: "no-store" }).then(() => {
      checked = form;
      form.requestSubmit(submitter?.isConnected ? submitter : null);
      checked = undefined;
    }, () => refuse(form, word("formNotSent")));
  });
}

/** Sends a form without leaving the page. Returns nothing if the user has cancelled, or if the form shows a refusal. */
export async function send(form: HTMLFormElement, button: HTMLButtonElement): Promise<Response | undefined> {
  const question = button.dataset["question"];
  if (form.ariaBusy || (question !== undefined && !confirm(question))) return undefined;
  const body = new URLSearchParams([...new FormData(form, button)].map(([name, value]) => [name, String(value)]));
  if (question !== undefined) body.append("_confirmed", "yes");
  form.querySelector(".refusal")?.remove();
  form.ariaBusy = "true";
  try {
    const response = await fetch(form.action, { method: "POST", body, headers: { accept: "text/html", ...PAGE_HEADERS }, redirect: "manual" });
    const reason = response.status >= 400 ? await reasonOf(response) : undefined;
    if (!reason) return response;
    refuse(form, reason, response.status === 401);
  } catch {
    refuse(form, word("formNotSent"));
  } finally {
    form.ariaBusy = null;
  }
  return undefined;
}

/** Lets a form that stays on the page take effect again with the same input. */
export function renew(form: HTMLFormElement): void {
  delete form.dataset["refused"];
  form.classList.remove("err");
  renewAll();
}

/** An update of the page can turn one form into another, so all need a new value. Forms whose result is unknown keep theirs. */
function renewAll(): void {
  const once = crypto.getRandomValues(new Uint32Array(4)).join("");
  for (const field of document.querySelectorAll("form:not([aria-busy], [data-refused], .err) [name=_once]")) field.setAttribute("value", once);
}

export function hasNewText(form: Element): boolean {
  return [...form.querySelectorAll("textarea")].some((field) => field.value !== field.defaultValue);
}

/** The reason in an error, or in a page. A page without one asks a question. */
async function reasonOf(response: Response): Promise<string | undefined> {
  const text = await response.text();
  if (response.headers.get("content-type")?.includes("json")) return (JSON.parse(text) as { message?: string }).message;
  const page = new DOMParser().parseFromString(text, "text/html");
  const reason = (page.querySelector("#say-it [role=alert], .blank > h1 + p") ?? page.querySelector("main [role=alert]"))?.textContent;
  if (response.status >= 502 && response.status <= 504) return reason ?? word("formNotSent");
  return response.status === 409 || response.status === 507 ? undefined : (reason ?? undefined);
}

function refuse(form: HTMLFormElement, textContent: string, needsLogin = false): void {
  const refusal = Object.assign(document.createElement("p"), { className: "refusal note bad", role: "alert", textContent });
  // Another tab leaves the video and the input alone.
  if (needsLogin) refusal.append(" ", Object.assign(document.createElement("a"), { href: "/login", target: "_blank", textContent: word("formLogIn") }));
  form.querySelector(".refusal")?.remove();
  form.append(refusal);
  form.dataset["refused"] = "";
  refusal.scrollIntoView({ block: "center" });
}
