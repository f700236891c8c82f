// Opens the Add dialog for its links, and for files that are dropped on any page. Its script is only loaded then.

type Dialog = typeof import("./add");

/** Time without a `dragover` event after which the files have left the window. */
const LEFT_MS = 300;

export function startAddButton(): void {
  const script = document.querySelector<HTMLElement>("#add-button")?.dataset["script"];
  if (!script) return;
  const load = () => import(script) as Promise<Dialog>;
  document.addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest<HTMLAnchorElement>("a[data-add]") : null;
    if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    load().then(({ open }) => open(link)).catch(() => location.assign(link.href));
  });
  let left = 0;
  document.addEventListener("dragover", (event) => {
    if (!bringsFiles(event)) return;
    event.preventDefault();
    document.documentElement.classList.add("dropping");
    window.clearTimeout(left);
    left = window.setTimeout(() => document.documentElement.classList.remove("dropping"), LEFT_MS);
  });
  document.addEventListener("drop", (event) => {
    if (!bringsFiles(event) || !event.dataTransfer) return;
    event.preventDefault();
    // The browser forgets the files after the event, so this comes before anything that waits.
    const files = [...event.dataTransfer.files];
    const entries = [...event.dataTransfer.items].map((item) => item.webkitGetAsEntry());
    void load().then(({ drop }) => drop(files, entries));
  });
}

/** Whether files from outside the browser are dragged, and not over a field that takes them itself. */
function bringsFiles(event: DragEvent): boolean {
  const types = event.dataTransfer?.types ?? [];
  const field = event.target instanceof Element ? event.target.closest("label, input[type=file]") : null;
  const own = field && !field.closest("#drop") && (field.matches("input") || field.querySelector("input[type=file]"));
  // Images of the page have a link, too.
  return types.includes("Files") && !types.includes("text/uri-list") && !own;
}
