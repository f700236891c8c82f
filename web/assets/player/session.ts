// Title, image and controls on the lock screen, and the media keys (W3C Media Session).

import { previousVideo } from "./list";
import { nextVideo } from "./next";
import type { Player } from "./player";

const SEEK_S = 10;

export function startSession(player: Player): void {
  if (!("mediaSession" in navigator)) return;
  const { mediaSession } = navigator;
  const { section, video } = player;
  const { title = "", creator = "", album = "", image } = section.dataset;
  const artwork = image ? [{ src: new URL(image, location.href).href, type: "image/jpeg" }] : [];
  mediaSession.metadata = new MediaMetadata({ title, artist: creator, album, artwork });

  // The neighbours change when the viewer shuffles or repeats the list.
  const next = () => nextVideo(player.find("up-next"))?.href;
  const open = (href: string | undefined): void => (href ? location.assign(href) : undefined);
  const actions: [MediaSessionAction, MediaSessionActionHandler | null][] = [
    ["play", () => player.play()],
    ["pause", () => video.pause()],
    ["stop", () => video.pause()],
    ["seekbackward", ({ seekOffset }) => player.seek(video.currentTime - (seekOffset ?? SEEK_S))],
    ["seekforward", ({ seekOffset }) => player.seek(video.currentTime + (seekOffset ?? SEEK_S))],
    ["seekto", ({ seekTime }) => player.seek(seekTime ?? 0)],
    ["previoustrack", () => (previousVideo() ? open(previousVideo()) : player.seek(0))],
    ["nexttrack", player.find("up-next") ? () => open(next()) : null],
  ];
  for (const [action, run] of actions) {
    try {
      mediaSession.setActionHandler(action, run);
    } catch {
      // Older browsers do not know every action.
    }
  }

  const show = (): void => {
    const { duration } = player;
    if (duration <= 0) return;
    mediaSession.setPositionState({ duration, playbackRate: video.playbackRate || 1, position: Math.min(video.currentTime, duration) });
  };
  for (const event of ["loadedmetadata", "seeked", "ratechange", "playing", "durationchange"]) video.addEventListener(event, show);
  section.addEventListener("state", () => (mediaSession.playbackState = player.state === "playing" ? "playing" : "paused"));
}
