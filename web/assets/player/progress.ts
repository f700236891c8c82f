// The viewer's playback positions and the list "Watch later". Positions belong to the account. Without one, the browser keeps
// them until the next login. A position that an account could not receive waits in the browser for that account only.

import { PAGE_HEADERS } from "../words";

const REPORT_MS = 5_000;
/** Positions before this one count as the beginning. In short videos it is a twentieth of the duration. */
const BEGUN_S = 15;
/** Longest time between leaving a page and opening the next one. */
const RELOAD_MS = 10_000;
/** The owner of positions that belong to no account. */
const VISITOR = "";
/** The account for which this page was made. Another tab can change the session while the page stays open. */
const OWNER = document.documentElement.dataset["account"] ?? VISITOR;
const JSON_TYPE = { "content-type": "application/json" };

/** A position that the browser keeps. `at` is the time of the change, or 0 in entries of earlier versions. */
interface Kept {
  position: number;
  duration: number;
  at?: number | undefined;
}

/**
 * Saves the position of `video` from now on, and returns the second at which playback begins: 0 for new and finished videos.
 * Call it once, before the video is loaded.
 */
export function progress(video: HTMLVideoElement, id: string, duration: () => number): number {
  const { kept, left, at } = { ...video.closest<HTMLElement>("[data-kept]")?.dataset };
  let place = kept;
  let played = false;
  let savedAt = -REPORT_MS;
  let saved = -1;
  // Opening a page changes nothing, only playing does. A paused tab must not overwrite the position of another device.
  const isMoved = (): boolean => played && video.readyState > 0 && Math.abs(video.currentTime - saved) > 0.1;
  const save = (): void => {
    if (!isMoved()) return;
    savedAt = performance.now();
    saved = video.currentTime;
    const now = { position: video.currentTime, duration: duration(), at: Date.now() };
    if (place !== "account") return keep(place, id, now);
    // The node sets the time of this change, because the clocks of devices differ.
    void send(id, { ...now, at: undefined }).then((status) => {
      // While the history is paused, the position stays in this tab. After any other failure it is saved on the owner's next page.
      if (status === 409) place = "tab";
      if (status !== 200) keep(place === "tab" ? "tab" : "browser", id, now);
    });
  };
  video.addEventListener("playing", () => (played = true));
  video.addEventListener("timeupdate", () => {
    if (!video.paused && performance.now() - savedAt >= REPORT_MS) save();
  });
  video.addEventListener("pause", save);
  // The next page may be requested before the account has the position.
  const leave = (): void => {
    if (isMoved()) keep("tab", id, { position: video.currentTime, duration: duration(), at: Date.now() });
    save();
  };
  addEventListener("pagehide", leave);
  // Phones may end a hidden page without any other event.
  document.addEventListener("visibilitychange", () => (document.hidden ? save() : undefined));

  // The account may have received a later position from another device since.
  const recent = read("tab", id);
  const stored = newer(read(place, id), read(place, id, VISITOR));
  const here = newer(stored, recent && Date.now() - (recent.at ?? 0) < RELOAD_MS ? recent : undefined);
  if (place !== "account") return here ? resume(here, duration()) : 0;
  if (!here) return Number(left) || 0;
  void send(id, here).then((status) => (status === 200 ? forget(id) : undefined));
  return (here.at ?? 0) > Number(at) ? resume(here, duration()) : Number(left) || 0;
}

function newer(one: Kept | undefined, other: Kept | undefined): Kept | undefined {
  return (one?.at ?? -1) > (other?.at ?? -1) ? one : (other ?? one);
}

/** Moves positions of this browser to the account, and handles the buttons on cards without loading the page again. */
export function startOwn(): void {
  if (OWNER !== VISITOR) void takeOver();
  document.addEventListener("submit", (event) => {
    const { target: form, submitter: button } = event;
    if (!(form instanceof HTMLFormElement) || !(button instanceof HTMLButtonElement)) return;
    if (!form.matches(".card :is(.later, .rewind)")) return;
    // After an error the form is sent normally, so that the browser shows the error page.
    if (form.dataset["failed"]) return;
    const submitNormally = (): void => {
      form.dataset["failed"] = "yes";
      form.requestSubmit(button);
    };
    event.preventDefault();
    const body = new URLSearchParams({ video: form.querySelector("input")?.value ?? "", do: button.value });
    fetch(form.action, { method: "POST", body, headers: PAGE_HEADERS, redirect: "manual" }).then((answer) => {
      if (answer.type !== "opaqueredirect") return submitNormally();
      if (form.matches(".rewind")) form.closest(".card")?.remove();
      else press(button);
      document.dispatchEvent(new CustomEvent("horahora:stale"));
    }, submitNormally);
  });
}

function press(button: HTMLButtonElement): void {
  const on = button.value === "later";
  button.value = on ? "not-later" : "later";
  button.ariaPressed = String(on);
  button.classList.toggle("on", on);
  const use = button.querySelector("use");
  if (use) use.href.baseVal = use.href.baseVal.replace(/#.*/, on ? "#check" : "#plus");
}

/** Sends the positions that the browser kept for this account, or before the login. They are deleted here once the account has them. */
async function takeOver(): Promise<void> {
  try {
    const idsOf = (prefix: string): string[] => Object.keys(localStorage).flatMap((key) => (key.startsWith(prefix) ? decodeURIComponent(key.slice(prefix.length)) : []));
    const ids = [...new Set([...idsOf(keyOf("")), ...idsOf(keyOf("", VISITOR))])];
    const items = ids.flatMap((id) => {
      const kept = newer(read("browser", id), read("browser", id, VISITOR));
      return kept ? { video: id, ...report(kept) } : [];
    });
    if (items.length === 0) return;
    const answer = await fetch("/api/v1/account/progress", { method: "PUT", headers: JSON_TYPE, body: JSON.stringify({ items, user: OWNER }) });
    if (!answer.ok) return;
    // The player of this page reads its own position, maybe later than this.
    for (const id of ids) if (!location.pathname.endsWith(encodeURIComponent(id))) forget(id, ["browser"]);
    document.dispatchEvent(new CustomEvent("horahora:stale"));
  } catch {
    // Storage is turned off, or there is no connection. The next page tries it again.
  }
}

/** Saves a position in the account, also while the page is being closed. Returns the status, or 0 without a connection. */
function send(id: string, kept: Kept): Promise<number> {
  const path = `/api/v1/account/progress/${encodeURIComponent(id)}`;
  const body = JSON.stringify({ ...report(kept), user: OWNER });
  return fetch(path, { method: "PUT", headers: JSON_TYPE, body, keepalive: true }).then(
    (answer) => answer.status,
    () => 0,
  );
}

function report({ position, duration, at }: Kept): object {
  const ms = (seconds: number): number => Math.round(seconds * 1_000);
  return { position_ms: ms(position), duration_ms: duration > 0 ? ms(duration) : undefined, at };
}

/** The same rules as in the account: a finished video restarts from the beginning. */
function resume({ position }: Kept, duration: number): number {
  return position >= Math.min(BEGUN_S, duration / 20) && position <= duration * 0.9 ? position : 0;
}

function keyOf(id: string, owner = OWNER): string {
  return `left:${owner}/watch/${encodeURIComponent(id)}`;
}

// The browser may have storage turned off. Each access then throws an error, and videos begin at their start.

function keep(place: string | undefined, id: string, { position, duration, at }: Kept): void {
  try {
    storage(place).setItem(keyOf(id), [Math.floor(position), Math.floor(duration), at ?? 0].join(" "));
  } catch {
    return;
  }
}

function read(place: string | undefined, id: string, owner = OWNER): Kept | undefined {
  try {
    const text = storage(place).getItem(keyOf(id, owner));
    if (text === null) return undefined;
    const [position = 0, duration = 0, at = 0] = text.split(" ").map((part) => Number(part) || 0);
    return { position, duration, at };
  } catch {
    return undefined;
  }
}

function forget(id: string, places = ["browser", "tab"]): void {
  try {
    for (const place of places) for (const owner of [OWNER, VISITOR]) storage(place).removeItem(keyOf(id, owner));
  } catch {
    return;
  }
}

function storage(place: string | undefined): Storage {
  return place === "tab" ? sessionStorage : localStorage;
}
