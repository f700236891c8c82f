// The player's shortcuts. Single letters can be turned off in the menu, and do nothing in text fields.

import { isTyping } from "../page";
import { fullScreen, mute, pictureInPicture, theatre } from "./controls";
import { nextSubtitles, setSpeed } from "./menus";
import type { Player } from "./player";
import { turnChapter } from "./preview";

const FRAME_S = 1 / 25;

export function startKeys(player: Player): void {
  const letters = player.find<HTMLInputElement>("letters");
  try {
    if (letters) letters.checked = localStorage.getItem("letters") !== "0";
  } catch {
    // The browser may have storage turned off.
  }
  letters?.addEventListener("change", () => {
    try {
      localStorage.setItem("letters", letters.checked ? "1" : "0");
    } catch {
      // The browser may have storage turned off.
    }
  });
  // The shortcuts of all pages listen on the document, so they come first.
  addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented || (isTyping(event.target) && !takesNoLetters(event))) return;
    const inside = event.target instanceof Node && player.section.contains(event.target);
    const pressed = event.target instanceof Element && event.target.closest("a, button, summary") !== null;
    const action = event.key.length === 1 && event.key !== " " ? (letters?.checked ?? true ? letter(player, event.key) : undefined) : other(player, event.key, inside, pressed);
    if (!action) return;
    event.preventDefault();
    action();
  });
}

/** Whether the focused field does not need this key itself. A slider needs only the arrow keys, a checkbox only the space bar. */
function takesNoLetters({ target, key }: KeyboardEvent): boolean {
  if (!(target instanceof HTMLInputElement) || key.length !== 1) return false;
  return target.type === "range" || (key !== " " && /^(radio|checkbox)$/.test(target.type));
}

function letter(player: Player, key: string): (() => void) | undefined {
  const { video } = player;
  if (key >= "0" && key <= "9") return () => player.seek((player.duration * Number(key)) / 10);
  const actions: Record<string, () => void> = {
    k: () => player.toggle(),
    j: () => player.seek(video.currentTime - 10),
    l: () => player.seek(video.currentTime + 10),
    ",": () => frame(player, -FRAME_S),
    ".": () => frame(player, FRAME_S),
    "<": () => setSpeed(player, video.playbackRate - 0.25),
    ">": () => setSpeed(player, video.playbackRate + 0.25),
    m: () => mute(player),
    c: () => nextSubtitles(player),
    d: () => player.section.dispatchEvent(new CustomEvent("danmaku")),
    "[": () => turnChapter(player, -1),
    "]": () => turnChapter(player, 1),
    t: () => theatre(player),
    i: () => void pictureInPicture(player),
    f: () => void fullScreen(player),
    "?": () => void document.getElementById("keys")?.togglePopover(),
  };
  return actions[key] ?? actions[key.toLowerCase()];
}

/** Actions of the other keys. Space activates a focused button, and the up and down arrows scroll the page outside the player. */
function other(player: Player, key: string, inside: boolean, pressed: boolean): (() => void) | undefined {
  const { video } = player;
  const louder = (by: number) => () => {
    player.volume = Math.min(1, Math.max(0, player.volume + by));
    video.muted = player.volume === 0;
  };
  switch (key) {
    case " ":
      return pressed ? undefined : () => player.toggle();
    case "ArrowLeft":
      return () => player.seek(video.currentTime - 5);
    case "ArrowRight":
      return () => player.seek(video.currentTime + 5);
    case "ArrowUp":
      return inside ? louder(0.05) : undefined;
    case "ArrowDown":
      return inside ? louder(-0.05) : undefined;
    default:
      return undefined;
  }
}

function frame(player: Player, by: number): void {
  player.seek(player.video.currentTime + by);
  player.video.pause();
}
