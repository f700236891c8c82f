// H.264 and AAC that the node encodes during playback, for devices that cannot play the original.

import { PAGE_HEADERS } from "../words";

const NOTE_MS = 20_000;

/** The codecs that Apple's rules allow in HLS for every device. */
const HLS_CODECS = ["avc1", "hvc1", "mp4a"];

function mediaSource(): typeof MediaSource | undefined {
  return (window as { ManagedMediaSource?: typeof MediaSource }).ManagedMediaSource ?? window.MediaSource;
}

/** Whether the video element must load HLS itself, as on older iPhones. */
export function needsNativeHls(video: HTMLVideoElement): boolean {
  return !mediaSource() && video.canPlayType("application/vnd.apple.mpegurl") !== "";
}

/** Whether the node can encode this video. It cannot while the video is being archived, or for a copy that a lookup found. */
export function hasFallback(mpd: string): boolean {
  return new URL(mpd, location.href).searchParams.has("codecs");
}

/** The address to load. `hasFailed` is whether the device could not play the original although it claims to. */
export function playableUrl(mpd: string, video: HTMLVideoElement, hasFailed: boolean): string {
  const url = new URL(mpd, location.href);
  const isNative = needsNativeHls(video);
  if (isNative) url.pathname = url.pathname.replace(/manifest\.mpd$/, "playlist.m3u8");
  const codecs = url.searchParams.get("codecs")?.split(",");
  if (!codecs) return url.href;
  const family = (codec: string): string => codec.split(".")[0] ?? "";
  const plays = (codec: string): boolean => {
    const type = `video/mp4; codecs="${codec}"`;
    return isNative ? HLS_CODECS.includes(family(codec)) && video.canPlayType(type) !== "" : mediaSource()?.isTypeSupported(type) === true;
  };
  const without = codecs.filter((codec) => !plays(codec)).map(family);
  // Apple's players are reported to show rotated streams sideways.
  if (navigator.vendor.startsWith("Apple")) without.push("rotation");
  // Firefox, which names no vendor, applies the rotation of the first quality to all others.
  if (navigator.vendor === "") without.push("rotation-change");
  if (hasFailed) url.searchParams.set("transcode", "h264");
  else if (without.length > 0) url.searchParams.set("without", without.join(","));
  return url.href;
}

/** Says once that the node is too slow, and offers to prepare the video. */
export function noteSlowNode(section: HTMLElement): void {
  const note = section.querySelector<HTMLElement>("#slow");
  const text = section.querySelector<HTMLElement>("#slow-what");
  const button = section.querySelector<HTMLButtonElement>("#slow-go");
  if (!note || !text || note.dataset["shown"]) return;
  note.dataset["shown"] = "true";
  note.hidden = false;
  const hideLater = (): number => window.setTimeout(() => (note.hidden = true), NOTE_MS);
  const timer = hideLater();
  button?.addEventListener("click", async () => {
    clearTimeout(timer);
    const path = (section.dataset["view"] ?? "").replace(/view$/, "prepare");
    const response = await fetch(path, { method: "POST", headers: { ...PAGE_HEADERS, "content-type": "application/json" }, body: "{}" });
    const body = (await response.json()) as { message?: string };
    text.textContent = response.ok ? (button.dataset["done"] ?? "") : (body.message ?? text.textContent);
    button.hidden = true;
    hideLater();
  });
}
