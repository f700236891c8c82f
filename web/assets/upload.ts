// Uploads files in parts, so that each continues after a lost connection. Several files are sent at once, and a refused one does
// not stop the others. The node renders the rows of complete uploads.

import { type DetailedError, Upload } from "tus-js-client";

import type { Chosen } from "./chosen-files";
import { chosenPicture, offerFrames } from "./frames";
import { change } from "./still";
import { PAGE_HEADERS, word } from "./words";

const PIECE_BYTES = 8 << 20;
/** The node's limit. It would close the connection of a much larger request, and the browser would miss the reason. */
const SUBTITLES_BYTES = 32 << 20;
const AT_ONCE = 2;
const RETRIES_MS = [0, 1_000, 3_000, 5_000];
/** Pause before the next attempt while the node does not answer. */
const AGAIN_MS = 5_000;
/** Pause between two looks at files that the node is still processing. */
const LOOK_MS = 2_000;

type Stand = "waits" | "runs" | "done" | "refused";

/** All files of this page, also complete and refused ones. */
const files: Sending[] = [];
let paused = false;

/** Adds files to the upload, and shows them in this panel. */
export function add(panel: HTMLElement, chosen: Chosen[]): void {
  const list = panel.querySelector<HTMLElement>("#sending");
  if (!list) return;
  const audience = panel.querySelector<HTMLSelectElement>("#upload-group")?.selectedOptions[0];
  const group = audience?.value ?? "";
  for (const { file, subtitles } of chosen) {
    const same = (one: Sending): boolean => one.file.name === file.name && one.file.size === file.size && one.file.lastModified === file.lastModified;
    // An upload gets its audience when it begins, so another choice needs a new upload.
    for (const one of files.filter((one) => same(one) && one.group !== group && one.stand !== "done")) one.cancel();
    // The same video can come again with the subtitles that were forgotten.
    if (subtitles.length === 0 && files.some((one) => one.stand !== "refused" && same(one) && one.group === group)) continue;
    const row = newRow();
    if (!row) return;
    if (audience) row.querySelector("[data-audience]")?.append(word("visibleTo", { audience: audience.text }));
    const sending = new Sending(file, subtitles, group, row);
    files.push(sending);
    list.append(row);
  }
  list.hidden = false;
  next();
}

function newRow(): HTMLElement | undefined {
  return document.querySelector<HTMLTemplateElement>("#sending-row")?.content.firstElementChild?.cloneNode(true) as HTMLElement | undefined;
}

/** Starts waiting files, and shows the sum. */
function next(): void {
  if (!paused) {
    const running = files.filter((one) => one.stand === "runs").length;
    for (const one of files.filter((one) => one.stand === "waits").slice(0, Math.max(0, AT_ONCE - running))) one.start();
  }
  show();
}

function show(): void {
  document.documentElement.toggleAttribute("data-uploading", isBusy());
  const sum = document.querySelector<HTMLElement>("#uploading-sum");
  const [bar, count, bytes] = [sum?.querySelector("progress"), sum?.querySelector("b"), sum?.querySelector(".dim")];
  const hold = sum?.querySelector<HTMLButtonElement>("button");
  if (!sum || !bar || !count || !bytes || !hold) return;
  const sent = files.filter((one) => one.stand !== "refused");
  const [here, total] = [sent.reduce((all, one) => all + one.sent, 0), sent.reduce((all, one) => all + one.file.size, 0)];
  const fileCount = (some: Sending[]): number => some.reduce((all, one) => all + one.fileCount, 0);
  const refused = fileCount(files) - fileCount(sent);
  const done = word("filesDone", { done: fileCount(sent.filter((one) => one.stand === "done")), all: fileCount(files) });
  const said = refused > 0 ? `${done} ${word("filesRefused", { n: refused })}` : done;
  sum.hidden = files.length === 0;
  bar.value = total > 0 ? here / total : 1;
  // Screen readers announce each change of this text.
  if (count.textContent !== said) count.textContent = said;
  bytes.textContent = word("someHere", { sent: size(here), total: size(total) });
  hold.hidden = !isBusy();
  hold.textContent = word(paused ? "goOn" : "hold");
  hold.onclick = () => {
    paused = !paused;
    for (const one of files) if (paused) one.pause();
    next();
  };
}

function isBusy(): boolean {
  return files.some((one) => one.stand === "waits" || one.stand === "runs");
}

class Sending {
  stand: Stand = "waits";
  sent = 0;
  private sentSubtitles = 0;
  private upload: Upload | undefined;
  private again: ReturnType<typeof setTimeout> | undefined;

  constructor(
    readonly file: File,
    private readonly subtitles: Chosen["subtitles"],
    readonly group: string,
    public row: HTMLElement,
  ) {
    const button = this.part("button");
    this.part("h3").textContent = file.name;
    this.say(word("fileWaits"));
    button.setAttribute("aria-label", word("fileCancel", { file: file.name }));
    button.addEventListener("click", () => this.cancel());
    this.part("progress").setAttribute("aria-label", file.name);
  }

  /** The video and its subtitles, except rejected ones, which have their own rows. */
  get fileCount(): number {
    return 1 + this.subtitles.length + this.sentSubtitles;
  }

  get id(): string {
    return this.upload?.url?.split("/").pop() ?? "";
  }

  start(): void {
    this.stand = "runs";
    clearTimeout(this.again);
    if (this.upload) {
      this.upload.start();
      return;
    }
    const upload = new Upload(this.file, {
      endpoint: "/api/v1/uploads",
      chunkSize: PIECE_BYTES,
      retryDelays: RETRIES_MS,
      headers: PAGE_HEADERS,
      // The node takes the title from the file.
      metadata: { filename: this.file.name, details: "file", group: this.group },
      removeFingerprintOnSuccess: true,
      // The node archives a video with its last byte, so the subtitles go first.
      onBeforeRequest: (request) => (request.getMethod() === "PATCH" ? this.sendSubtitles() : undefined),
      onShouldRetry: (error) => isPassing(error),
      onProgress: (sent, total) => {
        this.sent = sent;
        this.part<HTMLProgressElement>("progress").value = total ? sent / total : 1;
        this.say(word("someHere", { sent: size(sent), total: size(total) }));
        show();
      },
      onSuccess: () => {
        [this.stand, this.sent] = ["done", this.file.size];
        this.say(word("allHere"));
        next();
        void look();
      },
      onError: (error) => this.fail(error),
    });
    this.upload = upload;
    void upload.findPreviousUploads().then((earlier) => {
      const resumable = earlier.find((one) => one.metadata["group"] === this.group);
      if (resumable) upload.resumeFromPreviousUpload(resumable);
      if (this.stand === "runs") upload.start();
    });
  }

  pause(): void {
    if (this.stand !== "runs") return;
    this.stand = "waits";
    clearTimeout(this.again);
    void this.upload?.abort();
  }

  /** Throws only if another attempt can help. Rejected subtitles get a row, and their video continues. */
  private async sendSubtitles(): Promise<void> {
    for (const { file, suffix } of [...this.subtitles]) {
      const address = `/upload/${this.id}/subtitles?suffix=${encodeURIComponent(suffix)}`;
      const response = await fetch(address, { method: "POST", headers: PAGE_HEADERS, body: file.slice(0, SUBTITLES_BYTES + 1) });
      if (isTemporary(response.status)) throw new Error(response.statusText);
      this.subtitles.shift();
      if (response.ok) this.sentSubtitles++;
      const row = response.ok ? undefined : newRow();
      if (!row) continue;
      const rejected = new Sending(file, [], "", row);
      const reason = message(await response.text()) ?? word("noReason", { status: response.status });
      files.push(rejected);
      this.row.after(row);
      rejected.refuse(reason);
    }
  }

  private fail(error: Error | DetailedError): void {
    if (isPassing(error)) {
      this.say(word("noNode"));
      this.again = setTimeout(() => this.start(), AGAIN_MS);
      return;
    }
    this.refuse(told(error));
  }

  private refuse(reason: string): void {
    this.stand = "refused";
    this.say(reason);
    this.row.classList.add("err");
    this.part("progress").remove();
    this.part("[data-audience]").remove();
    const state = document.createElement("span");
    state.className = "state bad";
    state.textContent = word("fileRefused");
    this.row.append(state);
    next();
  }

  cancel(): void {
    clearTimeout(this.again);
    // This also deletes what the node has received.
    if (this.stand !== "refused") void this.upload?.abort(true).catch(() => undefined);
    files.splice(files.indexOf(this), 1);
    this.row.remove();
    next();
  }

  private say(text: string): void {
    this.part("p").textContent = text;
  }

  private part<E extends HTMLElement>(name: string): E {
    const found = this.row.querySelector<E>(name);
    if (!found) throw new Error(`the row lacks ${name}`);
    return found;
  }
}

/** Whether the same request can work later: the node did not answer, or is busy. */
function isPassing(error: Error | DetailedError): boolean {
  return isTemporary(("originalResponse" in error && error.originalResponse?.getStatus()) || 0);
}

function isTemporary(status: number): boolean {
  // 507: the node's disk is full.
  return status === 0 || status === 409 || status === 423 || (status >= 500 && status !== 507);
}

/** The error message of the node. An answer without one comes from a reverse proxy. */
function told(error: Error | DetailedError): string {
  const answer = "originalResponse" in error ? error.originalResponse : null;
  return message(answer?.getBody()) ?? word("noReason", { status: String(answer?.getStatus() ?? 0) });
}

function message(body: string | undefined): string | undefined {
  try {
    const read: unknown = JSON.parse(body ?? "");
    if (read && typeof read === "object" && "message" in read) return String(read.message);
  } catch {
    // A proxy may have answered instead of the node.
  }
  return undefined;
}

let looking: ReturnType<typeof setTimeout> | undefined;

/** Replaces the rows of complete files by those of the node, until it has archived them. */
async function look(): Promise<void> {
  clearTimeout(looking);
  const answer = await fetch("/upload?fragment=live", { headers: { accept: "text/html" } }).catch(() => null);
  const rows = new DOMParser().parseFromString((await answer?.text()) ?? "", "text/html");
  let moves = !answer?.ok;
  for (const one of files.filter((one) => one.stand === "done" && one.row.isConnected)) {
    const fresh = rows.getElementById(`u-${one.id}`);
    if (fresh && !one.row.querySelector("details[open]")) moves = !replace(one, fresh) || moves;
    moves ||= !fresh || fresh.hasAttribute("data-moves");
  }
  if (moves) looking = setTimeout(() => void look(), LOOK_MS);
}

/** Replaces the row of a file by that of the node. Returns false if a control under the pointer would move. */
function replace(one: Sending, fresh: HTMLElement): boolean {
  const list = one.row.parentElement;
  if (!list) return true;
  one.row.id = fresh.id;
  const next = list.cloneNode(true) as HTMLElement;
  next.querySelector(`#${CSS.escape(fresh.id)}`)?.replaceWith(fresh.cloneNode(true));
  const done = change(list, next);
  one.row = list.querySelector<HTMLElement>(`#${CSS.escape(fresh.id)}`) ?? one.row;
  return done;
}

async function describe(form: HTMLFormElement): Promise<void> {
  const address = `/api/v1/uploads/${form.dataset["upload"]}`;
  const said = form.querySelector<HTMLElement>("[role=status]");
  const fields = new FormData(form);
  const text = (name: string): string => String(fields.get(name) ?? "");
  const words = { title: text("title"), description: text("description"), tags: text("tags").split(/[,、，\n]/) };
  try {
    const picture = await chosenPicture(form);
    if (picture) await send(`${address}/thumbnail`, "PUT", picture.type, picture);
    await send(address, "POST", "application/json", JSON.stringify(words));
    form.closest("details")?.removeAttribute("open");
    document.dispatchEvent(new CustomEvent("horahora:stale"));
    await look();
  } catch (error) {
    if (said) said.textContent = error instanceof Error ? error.message : String(error);
  }
}

async function send(address: string, method: string, type: string, body: BodyInit): Promise<void> {
  const answer = await fetch(address, { method, headers: { "content-type": type, ...PAGE_HEADERS }, body }).catch(() => null);
  if (!answer) throw new Error(word("addNotSent"));
  if (!answer.ok) throw new Error(message(await answer.text()) ?? answer.statusText);
}

document.addEventListener("submit", (event) => {
  if (!(event.target instanceof HTMLFormElement) || !event.target.matches(".describe")) return;
  event.preventDefault();
  void describe(event.target);
});
// `toggle` does not bubble.
document.addEventListener("toggle", (event) => {
  const form = event.target instanceof Element ? event.target.querySelector<HTMLFormElement>("form.describe") : null;
  const file = files.find((one) => one.id === form?.dataset["upload"])?.file;
  const box = form?.querySelector<HTMLElement>(".frames");
  if (file && box?.hidden) void offerFrames(file, box);
}, true);
addEventListener("online", () => {
  for (const one of files) if (one.stand === "runs") one.start();
});
addEventListener("beforeunload", (event) => {
  if (isBusy()) event.preventDefault();
});

function size(bytes: number): string {
  const steps: [number, string, number][] = [
    [1e9, "GB", 2],
    [1e6, "MB", 1],
    [1e3, "kB", 0],
  ];
  const [unit, name, digits] = steps.find(([unit]) => bytes >= unit) ?? [1, "B", 0];
  return `${(bytes / unit).toFixed(digits)} ${name}`;
}
