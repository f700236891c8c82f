// Loads the script of Shaka Player. On phones it runs after the browser has drawn the page with the thumbnail, because it would delay that.

import "./webview";
import type shaka from "shaka-player/dist/shaka-player.dash-es2021.js";
import { breathe, pause } from "./breath";

export type Shaka = typeof shaka;

const PHONE = "(max-width: 52rem)";
/** The video does not wait longer for the page. */
const PATIENCE_MS = 1_500;

let loading: Promise<Shaka> | undefined;

/** Starts the first segments on phones, and the script on faster devices. Errors appear later, when the player needs them. */
export function hurry(): void {
  if (matchMedia(PHONE).matches) void preloadSegments();
  else if (address()) loadShaka().catch(() => undefined);
}

/** Loads the script once, and again after an error. */
export function loadShaka(poster = ""): Promise<Shaka> {
  return (loading ??= load(poster).catch((error: unknown) => {
    loading = undefined;
    throw error;
  }));
}

async function load(poster: string): Promise<Shaka> {
  // Browsers draw nothing in hidden tabs.
  if (matchMedia(PHONE).matches && !document.hidden) {
    await Promise.race([Promise.all([drawn(), arrived(poster)]), new Promise((resolve) => setTimeout(resolve, PATIENCE_MS))]);
  }
  const shaka = await run(address());
  await pause();
  shaka.polyfill.installAll();
  checkQuickly();
  await pause();
  return shaka;
}

/** After the thumbnail, the page needs nothing more from the connection. */
async function preloadSegments(): Promise<void> {
  await arrived(document.querySelector<HTMLLinkElement>("link[rel=preload][as=image]")?.href ?? "");
  // With its script, the player may have requested them already.
  if ("shaka" in window) return;
  for (const link of document.querySelectorAll<HTMLLinkElement>("link[rel=preload][media]")) link.media = "all";
}

/** The browser already loads the file, because the head of the page names it. */
function address(): string {
  return document.querySelector<HTMLLinkElement>("link[rel=preload][as=script]")?.href ?? "";
}

/** Resolves when text or images of the page are visible. */
function drawn(): Promise<void> {
  return new Promise((resolve) => {
    const observer = new PerformanceObserver((list) => {
      if (list.getEntriesByName("first-contentful-paint").length === 0) return;
      observer.disconnect();
      resolve();
    });
    observer.observe({ type: "paint", buffered: true });
  });
}

function arrived(image: string): Promise<void> {
  if (!image) return Promise.resolve();
  return new Promise((resolve) => {
    const copy = new Image();
    copy.onload = copy.onerror = () => resolve();
    copy.src = image;
  });
}

function run(src: string): Promise<Shaka> {
  return new Promise((resolve, reject) => {
    const script = document.createElement("script");
    script.onload = () => resolve((window as unknown as { shaka: Shaka }).shaka);
    script.onerror = () => {
      script.remove();
      reject(new Error(`${src} could not be loaded`));
    };
    script.src = src;
    document.head.append(script);
  });
}

/**
 * Shaka asks the browser about every combination of tracks, one after the other, and each answer takes several milliseconds. For
 * videos without DRM, Media Source Extensions have the same answer at once.
 */
function checkQuickly(): void {
  const { mediaCapabilities } = navigator;
  if (!mediaCapabilities || !("MediaSource" in window)) return;
  const plays = (track?: { contentType: string }): boolean => !track || MediaSource.isTypeSupported(track.contentType);
  mediaCapabilities.decodingInfo = async (configuration: MediaDecodingConfiguration) => {
    await breathe();
    const supported = plays(configuration.video) && plays(configuration.audio);
    return { supported, smooth: supported, powerEfficient: supported, keySystemAccess: null, configuration };
  };
}
