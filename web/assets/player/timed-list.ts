// A list of texts with times that follows the video. Only the rows near the visible ones exist in the page, so long lists stay quick.

import type { Player } from "./player";
import { clock } from "./time";

export interface Line {
  t_ms: number;
  text: string;
}

/** Number of rows that are added at once, and of those before and after the current one. They fill the tallest list twice. */
const AROUND = 30;
/** Distance from an end of the list at which more rows are added. */
const NEAR_END_PX = 100;
/** After a seek, browsers can report a slightly earlier time. */
const ROUNDING_MS = 5;

export class TimedList<L extends Line = Line> {
  private lines: L[] = [];
  /** The range of the lines that have rows. */
  private from = 0;
  private to = 0;
  /** The scroll position that this class set last. Any other position comes from the viewer. */
  private top = 0;

  /** `current` returns the index of the line to mark, or -1. `extra` returns an element for the end of a row. */
  constructor(
    private readonly player: Player,
    private readonly list: HTMLElement,
    private readonly follow: HTMLInputElement,
    private readonly current: (lines: Line[]) => number = (lines) => lineAt(lines, player.video.currentTime),
    private readonly extra?: (line: L) => HTMLElement | undefined,
  ) {
    for (const event of ["timeupdate", "seeking"]) player.video.addEventListener(event, () => this.mark());
    follow.addEventListener("change", () => this.mark());
    new ResizeObserver(() => this.mark()).observe(list);
    list.addEventListener("scroll", () => this.scrolled());
    list.addEventListener("click", (event) => this.seek(event));
    list.addEventListener("keydown", (event) => this.move(event));
  }

  /** Replaces the lines, which are ordered by time. The list starts at the line `first`, or at the current one. */
  show(lines: L[], first = this.current(lines)): void {
    this.lines = lines;
    this.fill(first);
    this.reveal(this.row(Math.max(0, first)));
    this.mark();
  }

  private mark(): void {
    const at = this.current(this.lines);
    const wanted = Math.max(0, at);
    // A filtered list stays in place between its lines.
    const follows = this.follow.checked && (at >= 0 || lineAt(this.lines, this.player.video.currentTime) < 0);
    if (follows && (wanted < this.from || wanted >= this.to)) this.fill(at);
    const [old, row] = [this.list.querySelector(".now"), this.row(at)];
    if (old !== row) {
      old?.classList.remove("now");
      old?.removeAttribute("aria-current");
      row?.classList.add("now");
      row?.setAttribute("aria-current", "true");
    }
    // The viewer may have scrolled just now, before the event arrives.
    if (follows && !this.hasMoved()) this.reveal(this.row(wanted));
  }

  private fill(at: number): void {
    const hadFocus = this.list.contains(document.activeElement);
    [this.from, this.to] = [Math.max(0, at - AROUND), Math.min(this.lines.length, at + AROUND)];
    this.list.replaceChildren(...this.rows(this.from, this.to));
    this.scrollTo(0);
    if (hadFocus) this.list.focus({ preventScroll: true });
  }

  /** Scrolls only the list. `scrollIntoView` would also scroll the page. */
  private reveal(row: HTMLElement | undefined): void {
    if (!row) return;
    const { scrollTop, clientHeight } = this.list;
    const isVisible = row.offsetTop >= scrollTop && row.offsetTop + row.offsetHeight <= scrollTop + clientHeight;
    if (!isVisible) this.scrollTo(row.offsetTop - clientHeight / 4);
  }

  private scrollTo(top: number): void {
    this.list.scrollTop = top;
    this.top = this.list.scrollTop;
  }

  private hasMoved(): boolean {
    const { scrollTop, scrollHeight, clientHeight } = this.list;
    // In a wider window the rows need less space, and the browser moves the end of the list.
    return Math.abs(scrollTop - Math.min(this.top, scrollHeight - clientHeight)) > 2;
  }

  private scrolled(): void {
    const { list } = this;
    if (this.hasMoved()) this.follow.checked = false;
    this.top = list.scrollTop;
    if (list.scrollTop + list.clientHeight > list.scrollHeight - NEAR_END_PX && this.to < this.lines.length) {
      const last = Math.min(this.lines.length, this.to + AROUND);
      list.append(...this.rows(this.to, last));
      this.to = last;
    } else if (list.scrollTop < NEAR_END_PX && this.from > 0) {
      const first = Math.max(0, this.from - AROUND);
      const height = list.scrollHeight;
      list.prepend(...this.rows(first, this.from));
      this.from = first;
      this.scrollTo(list.scrollTop + list.scrollHeight - height);
    }
  }

  private seek({ target }: Event): void {
    const row = target instanceof Element ? target.closest("li") : null;
    const line = row && this.lines[this.from + [...this.list.children].indexOf(row)];
    const selection = getSelection();
    // Selecting text ends with a click too.
    if (!line || (selection?.type === "Range" && row.contains(selection.anchorNode))) return;
    this.player.seek(line.t_ms / 1000);
    this.follow.checked = true;
    this.top = this.list.scrollTop;
    this.mark();
  }

  /** The list is one stop of the Tab key. Arrow keys move between the rows. */
  private move(event: KeyboardEvent): void {
    if (event.key !== "ArrowDown" && event.key !== "ArrowUp") return;
    event.preventDefault();
    event.stopPropagation();
    const focused = document.activeElement?.closest("li");
    const neighbour = event.key === "ArrowDown" ? focused?.nextElementSibling : focused?.previousElementSibling;
    const row = focused ? neighbour : (this.list.querySelector(".now") ?? this.list.firstElementChild);
    row?.querySelector("button")?.focus();
  }

  private row(at: number): HTMLElement | undefined {
    return this.list.children[at - this.from] as HTMLElement | undefined;
  }

  private rows(first: number, last: number): HTMLLIElement[] {
    return this.lines.slice(first, last).map((line) => {
      const row = document.createElement("li");
      const time = Object.assign(document.createElement("button"), { type: "button", tabIndex: -1, textContent: clock(line.t_ms / 1000) });
      row.append(time, Object.assign(document.createElement("span"), { dir: "auto", textContent: line.text }));
      const extra = this.extra?.(line);
      if (extra) row.append(extra);
      return row;
    });
  }
}

/** Index of the last line that has begun at a time. -1 if all are later. */
export function lineAt(lines: Line[], seconds: number): number {
  let [low, high] = [0, lines.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((lines[middle]?.t_ms ?? Infinity) <= seconds * 1000 + ROUNDING_MS) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
