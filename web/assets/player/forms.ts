// Sends the forms of the watch page in the background, so that the video keeps playing.

/** The parts whose forms lead back to the same video. Removing it or choosing another version must end playback. */
const PARTS = ".acts, #follow, #comments, #safe";

export function startForms(): void {
  document.addEventListener("submit", (event) => {
    const { target: form, submitter } = event;
    if (!(form instanceof HTMLFormElement) || !(submitter instanceof HTMLButtonElement) || !form.closest(PARTS)) return;
    event.preventDefault();
    const body = new URLSearchParams();
    for (const [name, value] of new FormData(form, submitter)) if (typeof value === "string") body.append(name, value);
    // After a question or a failure the form is sent normally, so that the browser shows that page.
    const submitNormally = (): void => {
      if (submitter.name) form.append(Object.assign(document.createElement("input"), { type: "hidden", name: submitter.name, value: submitter.value }));
      form.submit();
    };
    form.querySelector(".refusal")?.remove();
    fetch(form.action, { method: "POST", body, redirect: "manual" }).then(async (response) => {
      if (response.type === "opaqueredirect") finish(form, submitter);
      else if (!(await showRefusal(form, response))) submitNormally();
    }, submitNormally);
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

/** Shows why the input was refused below its form. Returns false if the response needs its own page. */
async function showRefusal(form: HTMLFormElement, response: Response): Promise<boolean> {
  if (![400, 429].includes(response.status)) return false;
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  const textContent = page.querySelector("#say-it [role=alert], .blank > h1 + p")?.textContent;
  if (!textContent) return false;
  form.append(Object.assign(document.createElement("p"), { className: "refusal bad", role: "alert", textContent }));
  return true;
}

function finish(form: HTMLFormElement, button: HTMLButtonElement): void {
  // The page keeps forms with text. The edited details are the new ones, so they stay.
  if (!form.closest("#details-edit")) form.reset();
  form.closest("details.reply")?.removeAttribute("open");
  if (!button.hasAttribute("aria-pressed")) form.closest("#more")?.removeAttribute("open");
  update(button, form.action.endsWith("/report") ? withParameter("reported", "1") : undefined);
}

function withParameter(name: string, value: string): string {
  const url = new URL(location.href);
  url.searchParams.set(name, value);
  return url.href;
}
