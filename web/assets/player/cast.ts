// Playback on another device, such as a television, if the browser offers that: the Remote Playback API (W3C) or AirPlay.
// The other device cannot read the player's buffer. A second video element has the HLS playlist, and is visible while the other device plays.

import type { Player } from "./player";

/** Safari's own interface. */
interface AirPlay {
  webkitShowPlaybackTargetPicker?: () => void;
  webkitCurrentPlaybackTargetIsWireless?: boolean;
}

export function startCast(player: Player): void {
  const { hls } = player.section.dataset;
  // Browsers search for devices only after they have loaded the playlist's first segments, which the node may have to encode.
  // So the search waits for the menu with the button.
  if (hls) player.find("quality")?.addEventListener("toggle", () => watchDevices(player, hls), { once: true });
}

function watchDevices(player: Player, playlist: string): void {
  const other = document.createElement("video") as HTMLVideoElement & AirPlay;
  const button = player.find<HTMLButtonElement>("cast");
  if (!button || other.canPlayType("application/vnd.apple.mpegurl") === "" || !(other.remote || other.webkitShowPlaybackTargetPicker)) return;
  button.hidden = false;
  button.addEventListener("click", () => button.closest("details")?.removeAttribute("open"));
  other.id = "elsewhere";
  other.controls = true;
  other.hidden = true;
  other.preload = "metadata";
  other.setAttribute("x-webkit-airplay", "allow");
  const show = (there: boolean): void => void (button.disabled = !there && other.hidden === true);

  const leave = (): void => {
    if (!other.hidden) return;
    const at = player.video.currentTime;
    player.video.pause();
    other.hidden = false;
    other.currentTime = at;
    void other.play().catch(() => undefined);
  };
  const comeBack = (): void => {
    if (other.hidden) return;
    other.pause();
    other.hidden = true;
    player.seek(other.currentTime);
    player.play();
  };
  other.addEventListener("error", comeBack);

  if (other.webkitShowPlaybackTargetPicker) {
    other.addEventListener("webkitplaybacktargetavailabilitychanged", (event) => show((event as Event & { availability?: string }).availability === "available"));
    other.addEventListener("webkitcurrentplaybacktargetiswirelesschanged", () => (other.webkitCurrentPlaybackTargetIsWireless ? leave() : comeBack()));
    button.addEventListener("click", () => other.webkitShowPlaybackTargetPicker?.());
  } else {
    other.remote.addEventListener("connect", leave);
    other.remote.addEventListener("disconnect", comeBack);
    // The promise is rejected if the viewer closes the list of devices.
    button.addEventListener("click", () => void other.remote.prompt().catch(() => undefined));
    // Browsers that do not search in the background reject this. They search when the button is pressed.
    other.remote.watchAvailability(show).catch(() => show(true));
  }
  other.src = playlist;
  player.find("stage")?.append(other);
}
