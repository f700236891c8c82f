// The next video: offered at the end of the current one, and opened after a short countdown.

import { isWritten } from "../morph";
import { word } from "../words";
import { isChosen } from "./choices";
import type { Player } from "./player";

const COUNTDOWN_S = 5;
/** Videos that were played in this tab. They are not offered again, so that playback does not go round in circles. */
const PLAYED = "played";
const MOST_PLAYED = 200;

export function startNext(player: Player): void {
  const place = player.find("up-next");
  remember(player.section.dataset["id"] ?? "");
  if (!place) return;
  // The next video changes when the viewer shuffles the list.
  const offer = (): HTMLAnchorElement | undefined => {
    const video = nextVideo(place);
    if (video) video.hidden = false;
    return video;
  };
  document.addEventListener("horahora:live", offer);
  const count = player.find("next-in");
  let timer: ReturnType<typeof setInterval> | undefined;
  const stop = (): void => {
    clearInterval(timer);
    if (place.contains(document.activeElement)) player.find("play")?.focus({ preventScroll: true });
    place.hidden = true;
  };
  player.video.addEventListener("ended", () => {
    const video = offer();
    if (!video || !isChosen("next")) return;
    let left = COUNTDOWN_S;
    const show = () => count && (count.textContent = word("nextIn", { n: left }));
    show();
    place.hidden = false;
    const said = document.querySelector("#say");
    if (said) said.textContent = `${word("nextIn", { n: left })}: ${video.textContent?.trim() ?? ""}`;
    clearInterval(timer);
    timer = setInterval(() => {
      // The countdown waits while files are uploaded, and while the viewer writes a comment or has a menu open.
      if (isBusy()) return;
      left -= 1;
      show();
      if (left <= 0) {
        clearInterval(timer);
        const next = offer();
        if (next) location.assign(next.href);
        else stop();
      }
    }, 1_000);
  });
  player.find("next-stop")?.addEventListener("click", stop);
  player.section.addEventListener("state", () => (player.state === "ended" ? undefined : stop()));
  document.addEventListener("keydown", (event) => {
    if (event.key === "Escape" && !place.hidden) stop();
  });
}

/** The next video of the list, or the first of the others that was not played in this tab. */
export function nextVideo(place: HTMLElement | null): HTMLAnchorElement | undefined {
  const videos = [...(place?.querySelectorAll<HTMLAnchorElement>("a[data-video]") ?? [])];
  const known = played();
  return videos.find((video) => /[?&](list|folder|tag)\b/.test(video.search) || !known.includes(video.dataset["video"] ?? ""));
}

function isBusy(): boolean {
  const field = document.activeElement;
  // A field keeps the focus after its text was sent.
  const isWriting = field instanceof HTMLInputElement && !field.matches("[type=range], [type=checkbox], [type=radio]") && field.value !== "";
  return document.documentElement.hasAttribute("data-uploading") || [...document.forms].some((form) => !form.closest("#details-edit") && isWritten(form)) || isWriting || document.querySelector("details.menu[open], dialog[open]") !== null || [...document.querySelectorAll<HTMLElement>(".sheet")].some((sheet) => sheet.offsetHeight > 0);
}

function played(): string[] {
  try {
    return JSON.parse(sessionStorage.getItem(PLAYED) ?? "[]") as string[];
  } catch {
    return []; // The browser may have storage turned off.
  }
}

function remember(id: string): void {
  try {
    const others = played().filter((known) => known !== id);
    sessionStorage.setItem(PLAYED, JSON.stringify([...others, id].slice(-MOST_PLAYED)));
  } catch {
    // Without storage a video can be offered again.
  }
}
