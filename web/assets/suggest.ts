// Suggestions below the search field, as a combobox (WAI-ARIA Authoring Practices). The script starts when it is imported.

/** Keys that are pressed within this time cause one request. */
const DELAY_MS = 80;

interface Suggestion {
  kind: string;
  text: string;
  path: string;
}

const field = document.querySelector<HTMLInputElement>(".find input[name=q]");
const list = document.querySelector<HTMLElement>("#suggestions");
if (field?.form && list) start(field, field.form, list);

function start(field: HTMLInputElement, form: HTMLFormElement, list: HTMLElement): void {
  let request: AbortController | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let active = -1;
  const options = () => [...list.querySelectorAll("a")];
  // The form's address includes the path of a reverse proxy.
  const address = (path: string) => new URL(path, form.action).href;

  const select = (index: number) => {
    active = index;
    options().forEach((option, at) => option.setAttribute("aria-selected", String(at === index)));
    const option = options()[index];
    if (option) field.setAttribute("aria-activedescendant", option.id);
    else field.removeAttribute("aria-activedescendant");
    option?.scrollIntoView({ block: "nearest" });
  };

  const create = ({ kind, text, path }: Suggestion, index: number) => {
    const option = Object.assign(document.createElement("a"), { id: `suggestion-${index}`, className: "opt", href: address(`.${path}`), tabIndex: -1 });
    option.setAttribute("role", "option");
    option.append(
      Object.assign(document.createElement("span"), { textContent: text, dir: "auto" }),
      Object.assign(document.createElement("small"), { textContent: list.dataset[kind] ?? "" }),
    );
    return option;
  };

  const show = (items: Suggestion[]) => {
    list.replaceChildren(...items.map(create));
    list.hidden = items.length === 0;
    field.setAttribute("aria-expanded", String(!list.hidden));
    select(-1);
  };

  const cancel = () => {
    clearTimeout(timer);
    request?.abort();
  };

  const close = () => {
    cancel();
    show([]);
  };

  const load = async () => {
    cancel();
    const { signal } = (request = new AbortController());
    const items = await fetch(address(`api/v1/search/suggestions?${new URLSearchParams({ q: field.value })}`), { signal })
      .then((response) => response.json() as Promise<{ items?: Suggestion[] }>)
      // The search works without suggestions.
      .then((body) => body.items ?? [], () => []);
    if (!signal.aborted) show(items);
  };

  const update = () => {
    if (!field.value.trim()) return close();
    cancel();
    select(-1);
    timer = setTimeout(() => void load(), DELAY_MS);
  };

  field.addEventListener("keydown", (event) => {
    // These keys belong to the input method. Safari ends the composition before it sends Enter, with the code 229.
    if (event.isComposing || event.keyCode === 229) return;
    const all = options();
    if (event.key === "ArrowDown" || event.key === "ArrowUp") {
      // The field itself is one of the stops.
      const stops = all.length + 1;
      if (list.hidden) update();
      else select(((active + 1 + (event.key === "ArrowDown" ? 1 : -1) + stops) % stops) - 1);
    } else if (event.key === "Enter" && active >= 0) all[active]?.click();
    else if (event.key === "Escape" && !list.hidden) close();
    else return;
    event.preventDefault();
  });
  field.addEventListener("input", update);
  field.addEventListener("blur", close);
  form.addEventListener("submit", close);
  // The field keeps the focus, or the list would close before the click.
  list.addEventListener("mousedown", (event) => event.preventDefault());

  field.setAttribute("role", "combobox");
  field.setAttribute("aria-autocomplete", "list");
  field.setAttribute("aria-controls", list.id);
  show([]);
  // The user can type while this script loads.
  if (document.activeElement === field && field.value !== field.defaultValue) update();
}
