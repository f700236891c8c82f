// The script of the watch page. It starts the player, and notices when the video or better qualities become available.

import { isWritten } from "./morph";
import { autoplay } from "./player/autoplay";
import { pause } from "./player/breath";
import { startCast } from "./player/cast";
import { isChosen, startChoices } from "./player/choices";
import { startControls } from "./player/controls";
import { startDownload } from "./player/download";
import { afterFirstFrame } from "./player/first-frame";
import { startExtras } from "./player/extras";
import { startFocus } from "./player/focus";
import { startForms } from "./player/forms";
import { startKeys } from "./player/keys";
import { startList } from "./player/list";
import { startMenus } from "./player/menus";
import { startNext } from "./player/next";
import { Player } from "./player/player";
import { progress } from "./player/progress";
import { hurry } from "./player/script";
import { startSeek } from "./player/seek";
import { startSession } from "./player/session";
import { PAGE_HEADERS } from "./words";

const VIEW_S = 10;

hurry();

// The script is loaded as early as possible, maybe before the page is complete. `DOMContentLoaded` would also wait for styles and other scripts.
if (document.readyState === "loading") document.addEventListener("readystatechange", () => void pause().then(start), { once: true });
else start();

function start(): void {
  const section = document.querySelector<HTMLElement>("#player");
  const video = document.querySelector<HTMLVideoElement>("#video");
  afterFirstFrame(() => document.querySelector("#related")?.classList.remove("waits"));
  if (section && video) {
    play(section, video);
  } else {
    document.addEventListener("horahora:live", begin);
    begin();
  }
  startChoices();
  startDownload();
  startFocus();
}

function play(section: HTMLElement, video: HTMLVideoElement): void {
  const player = new Player(section, video);
  const asked = new URLSearchParams(location.search);
  // Loading comes first, because the rest can be done while the segments arrive.
  const left = progress(video, section.dataset["id"] ?? "", () => player.duration);
  const loaded = player.load(section.dataset["mpd"] ?? "", Math.max(0, Number(asked.get("t")) || (player.live || isRepeated(asked) ? 0 : left)));
  // Another page that embeds the player decides whether it starts.
  const here = window.parent === window;
  if (asked.has("play") || (here && isChosen("start"))) void autoplay(player, loaded, asked.has("play"));
  startControls(player);
  startMenus(player);
  startForms();
  void startOthers(player, here);
}

/** Starts the rest in steps, so that the script of the player need not wait. */
async function startOthers(player: Player, here: boolean): Promise<void> {
  const steps = [
    startSeek,
    startKeys,
    startExtras,
    startMoments,
    () => startViews(player, player.section.dataset["view"]),
    startList,
    () => (here ? startNext(player) : undefined),
    startSession,
    startCast,
  ];
  for (const step of steps) {
    await pause();
    step(player);
  }
  document.addEventListener("horahora:live", () => compare(player));
}

/** A time in a comment seeks the player, without loading the page again. */
function startMoments(player: Player): void {
  document.addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest<HTMLElement>("a[data-seek]") : null;
    if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    player.seek(Number(link.dataset["seek"]));
    player.play();
    player.section.scrollIntoView({ block: "nearest" });
  });
}

/** Counts a view after ten seconds, or after a third of a shorter video. */
function startViews(player: Player, href: string | undefined): void {
  if (!href) return;
  let watched = 0;
  let last = -1;
  const count = (): void => {
    const now = player.video.currentTime;
    const step = now - last;
    if (last >= 0 && step > 0 && step < 2) watched += step;
    last = now;
    if (watched < Math.min(VIEW_S, player.duration / 3)) return;
    player.video.removeEventListener("timeupdate", count);
    // An error here does not matter to the viewer.
    fetch(href, { method: "POST", headers: { "content-type": "application/json", ...PAGE_HEADERS }, body: "{}" }).catch(() => undefined);
  };
  player.video.addEventListener("timeupdate", count);
}

/** Reloads a page without a player as soon as the video is playable. */
function begin(): void {
  const found = playable();
  if (!found) return;
  if (isWritten(document)) return;
  const key = `horahora:began:${location.pathname}`;
  // Only once for each manifest, so that a page without a player does not reload for ever.
  if (sessionStorage.getItem(key) === found.mpd) return;
  sessionStorage.setItem(key, found.mpd);
  location.reload();
}

/** Offers new video qualities. Not while the video is still being archived, because the player then loads new parts anyway. */
function compare(player: Player): void {
  const found = playable();
  const note = document.querySelector<HTMLElement>("#better");
  if (!found) return;
  player.newest = found.mpd;
  if (!note || player.live || found.live || found.mpd === player.mpd || !note.hidden) return;
  note.hidden = false;
  document.querySelector("#better-go")?.addEventListener(
    "click",
    () => {
      note.hidden = true;
      void player.reload();
    },
    { once: true },
  );
}

function playable(): { mpd: string; live: boolean } | undefined {
  const data = document.querySelector<HTMLElement>("#playable")?.dataset;
  const mpd = data?.["mpd"];
  return mpd ? { mpd, live: data["live"] === "true" } : undefined;
}

/** A repeating list plays each video from its start, also one that was skipped in an earlier round. A reload continues it. */
function isRepeated(asked: URLSearchParams): boolean {
  const [visit] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  return asked.has("repeat") && visit?.type === "navigate";
}
