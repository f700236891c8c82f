// A video element with the Shaka player: loading, states and errors. The buttons are in other files.

import type shaka from "shaka-player/dist/shaka-player.dash-es2021.js";
import { word } from "../words";
import { qualityChooser } from "./bandwidth";
import { breathe, pause } from "./breath";
import { type Shaka, loadShaka } from "./script";
import { type Appended, ahead, isDiscarded, watchStalls } from "./stall";
import { hasFallback, needsNativeHls, noteSlowNode, playableUrl } from "./transcode";

/** Long timeouts, because the node may first have to copy a segment from another node, which can take a minute. */
const PATIENCE = { maxAttempts: 4, baseDelay: 1_000, backoffFactor: 2, timeout: 120_000, connectionTimeout: 70_000, stallTimeout: 30_000 };
const AGAIN_S = 5;

export type State = "loading" | "ready" | "playing" | "paused" | "ended" | "error";

export class Player {
  readonly section: HTMLElement;
  readonly video: HTMLVideoElement;
  readonly audioOnly: boolean;
  readonly live: boolean;
  /** Addresses of the loaded manifest and of the newest one. */
  mpd = "";
  newest = "";
  /** Undefined until its script is loaded, and if the browser has no Media Source. */
  shaka: shaka.Player | undefined;
  /** The height that the viewer selected. 0 means automatic. */
  quality = 0;
  private script: Shaka | undefined;
  private isStarting = false;
  private readonly known: number;
  private level = 1;
  /** Factor that makes loud videos as quiet as others, from 0 to 1. */
  private gain = 1;
  private failedAt = 0;
  /** Whether the device could not play the original. */
  private hasFailed = false;
  private isFallingBack = false;
  /** Number of the latest load. The results of earlier ones do not count. */
  private loads = 0;
  private latest = Promise.resolve();
  /** Whether playback was started and not paused. Browsers also pause after an error. */
  private isStarted = false;
  /** The position that the viewer selected before the video was loaded. */
  private wanted: number | undefined;

  constructor(section: HTMLElement, video: HTMLVideoElement) {
    this.section = section;
    this.video = video;
    this.live = section.dataset["live"] === "true";
    this.audioOnly = section.dataset["audio"] === "true";
    this.known = Number(section.dataset["duration"]) || 0;
    this.follow();
  }

  /** Loads a manifest and seeks to `at` seconds. If another load replaces this one, waits for that. */
  load(mpd: string, at: number): Promise<void> {
    const number = ++this.loads;
    this.latest = this.attempt(mpd, at, number).then(() => (number === this.loads ? undefined : this.latest));
    return this.latest;
  }

  private async attempt(mpd: string, at: number, number: number): Promise<void> {
    this.state = "loading";
    this.isStarted = false;
    this.mpd = mpd;
    this.failedAt = at;
    if (this.newest === "") this.newest = mpd;
    const trouble = this.find("trouble");
    if (trouble) trouble.hidden = true;
    try {
      // Shaka tries relative addresses as complete ones first, and each exception takes time.
      const url = playableUrl(mpd, this.video, this.hasFailed);
      if (needsNativeHls(this.video)) this.loadNatively(url, at);
      else await this.loadWithShaka(url, at);
      await pause();
      if (number !== this.loads) return;
      if (this.wanted !== undefined) this.video.currentTime = this.wanted;
      this.wanted = undefined;
      // The poster and the state "ready" stay until the viewer starts the video.
      if (this.state === "loading") this.state = this.video.paused ? "ready" : "playing";
      this.section.dispatchEvent(new CustomEvent("loaded"));
    } catch (error) {
      if (number === this.loads) this.fail(error);
    }
  }

  /** iPhones load nothing before the viewer starts the video, so this does not wait. */
  private loadNatively(url: string, at: number): void {
    this.video.src = url;
    this.video.onloadedmetadata = () => {
      if (this.failedAt > 0) this.video.currentTime = this.failedAt;
    };
    this.video.onerror = () => this.fail(this.video.error);
    this.failedAt = this.wanted ?? at;
  }

  private async loadWithShaka(url: string, at: number): Promise<void> {
    const player = this.shaka ?? (await this.createShaka());
    // After a decoder error, Shaka would load the same data again.
    player.configure({ streaming: { allowMediaSourceRecoveries: !this.canFallBack } });
    await breathe();
    await player.load(url, this.wanted ?? at);
  }

  private async createShaka(): Promise<shaka.Player> {
    const shaka = await loadShaka(this.video.poster);
    this.script = shaka;
    if (!shaka.Player.isBrowserSupported()) throw new Unsupported();
    const player = new shaka.Player();
    this.shaka = player;
    player.addEventListener("error", (event) => {
      // One failure of the original can cause several errors.
      if (!this.isFallingBack) this.fail((event as unknown as { detail: unknown }).detail);
    });
    player.addEventListener("buffering", (event) => {
      const { buffering } = event as unknown as { buffering: boolean };
      this.section.toggleAttribute("data-buffering", buffering);
    });
    player.addEventListener("segmentappended", (event) => {
      if (isDiscarded(event as unknown as Appended, player.getBufferedInfo().video)) this.fallBack();
    });
    player.configure({
      // A video can have several codecs, and one of them may lack some resolutions.
      // Shaka counts a slow jump as a stall, and moves on a little. Browsers then begin the jump again.
      // A seek aborts a prefetched init segment, and Shaka would never request it again.
      streaming: { segmentPrefetchLimit: 0, rebufferingGoal: 1, bufferingGoal: 30, bufferBehind: 60, stallThreshold: 5, dontChooseCodecs: true, retryParameters: PATIENCE },
      manifest: { retryParameters: PATIENCE },
      abrFactory: () => qualityChooser(shaka),
      // After dropped frames, Shaka would ban even the lowest quality, and return to one that is too large for the line.
      abr: { clearBufferSwitch: false, droppedFrames: false, switchInterval: 4, ...this.firstQuality() },
    });
    player.getNetworkingEngine()?.registerResponseFilter((_, response) => {
      if (response.headers["x-horahora-transcode"] === "too-slow") noteSlowNode(this.section);
      // Parsing the response is long work of its own.
      return pause();
    });
    await player.attach(this.video);
    this.video.addEventListener("loadeddata", () => this.adapt());
    return player;
  }

  private get canFallBack(): boolean {
    return !this.hasFailed && hasFallback(this.mpd);
  }

  /** Continues at the same position with the stream that the node encodes. Returns false if there is none, or it is in use. */
  private fallBack(): boolean {
    if (!this.canFallBack) return false;
    this.hasFailed = this.isFallingBack = true;
    const wasPlaying = this.isStarted && !this.video.ended;
    const rate = this.shaka?.getPlaybackRate() || this.video.playbackRate || 1;
    const sound = this.shaka?.getAudioTracks().findIndex((track) => track.active) ?? 0;
    void this.load(this.mpd, this.failedAt).then(() => {
      this.isFallingBack = false;
      if (this.state === "error") return;
      const track = this.shaka?.getAudioTracks()[sound];
      if (track && !track.active) this.shaka?.selectAudioTrack(track);
      this.video.playbackRate = rate;
      if (wasPlaying) this.play();
    });
    return true;
  }

  /** Loads the newest manifest at the same position, and continues if the video was playing. */
  async reload(): Promise<void> {
    const played = this.state === "playing" || this.state === "error";
    const at = this.state === "error" ? this.failedAt : this.video.currentTime;
    const rate = this.video.playbackRate;
    await this.load(this.newest || this.mpd, at);
    this.video.playbackRate = rate;
    if (played && at > 0) this.play();
  }

  /** The rate with which Shaka chooses the segments that the page has already loaded. It does not switch before the first frame. */
  private firstQuality(): object {
    const rate = Number(this.section.dataset["rate"]);
    return rate > 0 ? { enabled: false, useNetworkInformation: false, defaultBandwidthEstimate: rate } : {};
  }

  /** Lets Shaka choose the quality, unless the viewer selected one. */
  adapt(): void {
    this.shaka?.configure({ abr: { enabled: this.quality === 0 } });
  }

  /** Whether autoplay is about to start the video. The play button is hidden in the meantime. */
  get starting(): boolean {
    return this.isStarting;
  }

  set starting(next: boolean) {
    this.isStarting = next;
    this.section.dispatchEvent(new CustomEvent("state"));
  }

  get state(): State {
    return (this.section.dataset["state"] ?? "loading") as State;
  }

  private set state(next: State) {
    if (this.section.dataset["state"] === next) return;
    this.section.dataset["state"] = next;
    this.section.dispatchEvent(new CustomEvent("state"));
  }

  /** The full duration, even if only part of the video is available yet. */
  get duration(): number {
    const measured = this.video.duration;
    if (!this.live && Number.isFinite(measured) && measured > 0) return measured;
    return this.known || this.available;
  }

  /** Length of the part that can be played already, in seconds. */
  get available(): number {
    const { seekable } = this.video;
    const end = this.shaka?.seekRange().end ?? (seekable.length > 0 ? seekable.end(seekable.length - 1) : 0);
    // While a video is being archived, Shaka's end moves on with the clock and can be later than the end of the video.
    return Number.isFinite(end) && end < 1e9 ? Math.min(end, this.known || end) : 0;
  }

  /** The volume that the viewer selected, from 0 to 1. */
  get volume(): number {
    return this.level;
  }

  set volume(level: number) {
    this.level = level;
    this.video.volume = level * this.gain;
  }

  even(gain: number): void {
    this.gain = Math.min(1, gain);
    this.volume = this.level;
  }

  play(): void {
    // Browsers block this until the viewer has clicked on the page. The play button is then still visible.
    this.video.play().catch(() => undefined);
  }

  toggle(): void {
    if (this.video.paused || this.video.ended) this.play();
    else this.video.pause();
  }

  seek(to: number): void {
    const end = this.available || this.duration;
    const at = Math.min(Math.max(0, to), Math.max(0, end - 0.05));
    // An ended video is paused. Playback continues after the viewer seeks back, as on other sites.
    const goesOn = this.video.ended && at < this.video.currentTime - 0.1;
    this.video.currentTime = at;
    if (goesOn) this.play();
    if (this.state === "loading") this.wanted = at;
    else this.failedAt = at;
  }

  find<T extends HTMLElement>(id: string): T | null {
    return this.section.querySelector<T>(`#${id}`);
  }

  private follow(): void {
    const { video } = this;
    const to = (state: State) => () => {
      if (this.state !== "loading" && this.state !== "error") this.state = state;
    };
    video.addEventListener("playing", to("playing"));
    video.addEventListener("pause", () => (video.ended ? undefined : to("paused")()));
    video.addEventListener("play", () => (this.isStarted = true));
    video.addEventListener("pause", () => (this.isStarted &&= video.error !== null));
    video.addEventListener("ended", to("ended"));
    video.addEventListener("seeked", () => (this.state === "ended" && !video.ended ? to("paused")() : undefined));
    video.addEventListener("timeupdate", () => {
      if (video.currentTime > 0) this.failedAt = video.currentTime;
    });
    video.addEventListener("seeking", () => {
      if (this.state !== "loading") this.failedAt = video.currentTime;
    });
    watchStalls(video, () => this.fallBack());
  }

  private fail(error: unknown): void {
    const kind = this.script?.util.Error;
    if (kind && error instanceof kind) {
      // A load that was interrupted by the next one is not an error.
      if (error.code === kind.Code.LOAD_INTERRUPTED || error.severity === kind.Severity.RECOVERABLE) return;
      const isDecoder = error.category === kind.Category.MEDIA || error.code === kind.Code.CONTENT_UNSUPPORTED_BY_BROWSER;
      if (isDecoder && this.fallBack()) return;
      // The connection may recover while the buffered part plays.
      if (error.category === kind.Category.NETWORK && ahead(this.video) > 1 && this.shaka?.retryStreaming(AGAIN_S)) return;
    }
    if (error instanceof MediaError && error.code !== MediaError.MEDIA_ERR_NETWORK && this.fallBack()) return;
    const [what, advice] = describe(error, this.script);
    this.video.pause();
    this.state = "error";
    const set = (id: string, text: string) => {
      const place = this.find(id);
      if (place) place.textContent = text;
    };
    set("trouble-what", what);
    set("trouble-do", advice);
    const trouble = this.find("trouble");
    if (trouble) trouble.hidden = false;
  }
}

class Unsupported extends Error {}

/** The message of an error, and what the viewer can do. */
function describe(error: unknown, shaka: Shaka | undefined): [string, string] {
  if (error instanceof Unsupported) {
    return [word("noStreams"), word("noStreamsDo")];
  }
  if (error instanceof MediaError) {
    const code = `(${error.code})`;
    return error.code === MediaError.MEDIA_ERR_DECODE ? [word("noDecode"), word("noDecodeDo", { code })] : [word("noVideo"), word("noVideoDo", { code })];
  }
  // The player's script could not be loaded.
  if (!shaka) return [word("noVideo"), word("noVideoDo", { code: "" })];
  if (!(error instanceof shaka.util.Error)) {
    return [word("stopped"), word("ourFault")];
  }
  const code = `(${error.code})`;
  const category = shaka.util.Error.Category;
  switch (error.category) {
    case category.NETWORK:
      return [word("noVideo"), word("noVideoDo", { code })];
    case category.MANIFEST:
      return [word("noList"), word("noListDo", { code })];
    case category.MEDIA:
      return [word("noDecode"), word("noDecodeDo", { code })];
    default:
      return [word("stopped"), word("tryAgain", { code })];
  }
}
