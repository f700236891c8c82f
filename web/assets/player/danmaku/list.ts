// The danmaku as a list next to the player, and as a graph above the seek bar that shows where there are many.

import type { Player } from "../player";
import { TimedList } from "../timed-list";
import { actionsLink } from "./actions";
import type { Comment } from "./comments";
import { word } from "../../words";

const BARS = 100;
/** Bottom and height of the graph, in units of the seek bar's image. */
const FOOT = 22;
const HEIGHT = 20;

/** Returns the function that shows comments in the list. `note` follows their number. */
export function startList(player: Player): (comments: Comment[], note: string) => void {
  const rows = document.querySelector<HTMLElement>("#danmaku ol");
  const follow = document.querySelector<HTMLInputElement>("#danmaku-follow");
  const list = rows && follow ? new TimedList(player, rows, follow, undefined, actionsLink) : undefined;
  return (comments, note) => {
    document.querySelector("#danmaku-count")?.replaceChildren(grouped(comments.length) + (note && ` · ${note}`));
    list?.show(comments);
  };
}

/** Lists the files whose comments cannot be shown. */
export function showMissing(files: string[], leftOut: number): void {
  const show = (text: string): void => {
    const note = document.createElement("p");
    note.className = "small dim";
    note.textContent = text;
    document.querySelector("#danmaku header")?.after(note);
  };
  if (leftOut > 0) show(word("danmakuLeftOut", { n: grouped(leftOut) }));
  if (files.length > 0) show(word("danmakuNotShown", { files: files.join(", ") }));
}

/** `12,345`. The browser's own function takes 20 ms the first time. */
export function grouped(number: number): string {
  return String(number).replace(/\B(?=(\d{3})+$)/g, ",");
}

export function drawCrest(player: Player, comments: Comment[]): void {
  const wave = player.section.querySelector("#wave");
  const duration = player.duration * 1000;
  if (!wave || duration <= 0) return;
  if (comments.length < 2) return wave.setAttribute("d", "");
  const bars = new Array<number>(BARS + 1).fill(0);
  for (const { t_ms } of comments) {
    const bar = Math.min(BARS, Math.floor((t_ms / duration) * BARS));
    // A comment stays visible for longer than one bar, so it also counts for the neighbours.
    for (const [by, part] of [[-1, 0.25], [0, 0.5], [1, 0.25]] as const) {
      const near = Math.min(BARS, Math.max(0, bar + by));
      bars[near] = (bars[near] ?? 0) + part;
    }
  }
  const most = Math.max(...bars);
  const points = bars.map((bar, at) => `L${(at * 1000) / BARS} ${(FOOT - (bar / most) * HEIGHT).toFixed(1)}`);
  wave.setAttribute("d", `M0 ${FOOT}${points.join("")}L1000 ${FOOT}z`);
}
