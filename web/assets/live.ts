// Keeps `#live` up to date. An event from the server loads the fragment again, at most twice per second, and the page is
// changed in place, without moving the control under the pointer.

import { hasNewText } from "./forms";
import { change, expect, expected, isPressed, startStill } from "./still";

const GAP_MS = 500;
/** A fragment of a large archive takes long. Longer pauses then leave the node time for its other work. */
const GAP_FACTOR = 4;
const MAX_GAP_MS = 5_000;
/** Each job reports its progress several times per second. The page updates less often. */
const PROGRESS_MS = 4_000;
const RETRY_MS = 5_000;
const SPEAK_MS = 10_000;
/** Events that most pages need. Others list theirs in `data-events`. */
const EVENTS = "tools request job video";

export function startLive(): void {
  const live = document.querySelector<HTMLElement>("#live");
  const address = live?.dataset["live"];
  if (!live || !address) return;
  const refresh = throttled(() => update(live, address));
  document.addEventListener("horahora:stale", (event) => {
    const { detail } = event as CustomEvent<Element | null>;
    if (detail) expect(detail);
    refresh();
  });
  startStill(refresh);
  listen((live.dataset["events"] ?? EVENTS).split(" "), refresh);
}

/** Loads a page again while its task runs. Unlike `<meta http-equiv>`, it waits for an open dialog and for uploads. */
export function startReload(): void {
  const address = document.querySelector<HTMLMetaElement>("meta[name=reload]")?.content;
  if (address === undefined) return;
  setTimeout(() => {
    if (document.querySelector("dialog[open], [data-uploading]")) startReload();
    else location.replace(address);
  }, RETRY_MS);
}

/** Runs one call at a time, with a pause of at least `GAP_MS`. A call during a run causes one more run afterwards. */
function throttled(run: () => Promise<void>): () => void {
  let wanted = false;
  let busy = false;
  const turn = async (): Promise<void> => {
    if (busy) return;
    busy = true;
    while (wanted) {
      wanted = false;
      const begun = performance.now();
      await run();
      const gap = Math.min(MAX_GAP_MS, (performance.now() - begun) * GAP_FACTOR);
      await new Promise((done) => setTimeout(done, Math.max(GAP_MS, gap)));
    }
    busy = false;
  };
  return () => {
    wanted = true;
    void turn();
  };
}

/** Listens for events. A hidden page closes its connection, because browsers allow only six per host and there may be many tabs. */
function listen(events: string[], refresh: () => void): void {
  let source: EventSource | undefined;
  let retry: ReturnType<typeof setTimeout> | undefined;
  let known = true;
  let soon: ReturnType<typeof setTimeout> | undefined;
  const later = (): void => {
    soon ??= setTimeout(() => {
      soon = undefined;
      refresh();
    }, PROGRESS_MS);
  };
  const missed = ({ data }: MessageEvent<string>): void => {
    const ages = JSON.parse(data) as Record<string, number>;
    if (events.some((name) => name !== "job" && (ages[name] ?? Infinity) < performance.now())) refresh();
  };
  const open = (): void => {
    source?.close();
    clearTimeout(retry);
    source = new EventSource("/api/v1/events");
    // The first connection needs no refresh, as the page is new. Later ones do, because events were missed in between.
    source.onopen = () => {
      if (!known) refresh();
      known = true;
    };
    for (const name of events) source.addEventListener(name, name === "job" ? later : refresh);
    // Something may have changed between the page and its first connection.
    if (known) source.addEventListener("recent", missed, { once: true });
    source.onerror = () => {
      known = false;
      if (source?.readyState === EventSource.CLOSED) retry = setTimeout(open, RETRY_MS);
    };
  };
  const close = (): void => {
    source?.close();
    clearTimeout(retry);
    known = false;
  };
  document.addEventListener("visibilitychange", () => (document.hidden ? close() : open()));
  addEventListener("pagehide", close);
  addEventListener("pageshow", (event) => {
    if (event.persisted && !document.hidden) open();
  });
  if (!document.hidden) open();
  else known = false;
}

async function update(live: HTMLElement, address: string): Promise<void> {
  const url = new URL(address, location.href);
  // Keep parameters such as the position in a list.
  for (const [name, value] of new URLSearchParams(location.search)) {
    if (!url.searchParams.has(name)) url.searchParams.set(name, value);
  }
  const used = expected();
  let html: string;
  try {
    const answer = await fetch(url, { headers: { accept: "text/html" } });
    // A redirect leads to the login page.
    if (!answer.ok || answer.redirected) return;
    html = await answer.text();
  } catch {
    return; // The event source also notices this, and refreshes when the node is back.
  }
  // The end of the click loads the page again.
  if (isPressed()) return;
  const fresh = new DOMParser().parseFromString(`<body>${html}</body>`, "text/html").body;
  for (const part of fresh.querySelectorAll<HTMLTemplateElement>("template[data-for]")) {
    part.remove();
    const place = document.getElementById(part.dataset["for"] ?? "");
    if (place && keepsText(place, part.content)) change(place, part.content);
  }
  if (keepsText(live, fresh)) change(live, fresh);
  // A fragment that was requested before a click does not show its result. The next one does.
  if (expected() === used) expect(undefined);
  speak();
  document.dispatchEvent(new CustomEvent("horahora:live"));
}

/** After the end of a login, a part comes as for a visitor: without the form in which the user is writing. */
function keepsText(place: Element, fresh: ParentNode): boolean {
  return [...place.querySelectorAll("form[id]")].filter(hasNewText).every((form) => fresh.querySelector(`#${CSS.escape(form.id)}`));
}

let spoken = sayable()?.dataset["say"];
let spokenAt = -SPEAK_MS;
let waiting: ReturnType<typeof setTimeout> | undefined;

/** Announces the page's first sentence to screen readers when the state changes, but not when only a number changes. */
function speak(): void {
  if (sayable()?.dataset["say"] === spoken || waiting !== undefined) return;
  waiting = setTimeout(() => {
    waiting = undefined;
    const now = sayable();
    const region = document.querySelector("#say");
    if (!now || !region || now.dataset["say"] === spoken) return;
    spoken = now.dataset["say"];
    spokenAt = performance.now();
    region.textContent = now.textContent;
  }, Math.max(0, spokenAt + SPEAK_MS - performance.now()));
}

function sayable(): HTMLElement | null {
  return document.querySelector<HTMLElement>("[data-say]");
}
