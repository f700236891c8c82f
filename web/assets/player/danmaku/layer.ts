// Draws danmaku over the video. Comments from Niconico use Niconico's own renderer.

import Flying from "danmaku";
import type NiconiComments from "@xpadev-net/niconicomments";

import { pause } from "../breath";
import { type Comment, type Danmaku, type Settings, drawn } from "./comments";
import { Placement } from "./placement";

/** Time that a comment needs to cross the video, in seconds. */
const CROSSING_S = 6;
/** The width for which Niconico's renderer places comments. */
const NICONICO_WIDTH = 1920;
/** Height of a medium comment, as a share of the video's height. */
const LINE = 1 / 18;
const SIZES = { small: 0.7, medium: 1, big: 1.4 } as const;

interface Drawer {
  resize(): void;
  destroy(): void;
}

export class Layer {
  private drawer: Drawer | undefined;
  private wanted = 0;

  constructor(
    private readonly place: HTMLElement,
    private readonly video: HTMLVideoElement,
    private readonly danmaku: Pick<Danmaku, "form" | "scripts">,
    private readonly niconico: string,
  ) {
    new ResizeObserver(() => this.drawer?.resize()).observe(place);
  }

  /** Draws the comments again with new settings. */
  async apply(visible: Comment[], settings: Settings): Promise<void> {
    const turn = ++this.wanted;
    this.drawer?.destroy();
    this.drawer = undefined;
    this.place.hidden = !settings.show;
    if (!settings.show) return;
    this.place.style.opacity = String(settings.opacity / 100);
    const comments = drawn(visible, settings);
    if (this.danmaku.form === "plain") {
      this.drawer = flying(this.place, this.video, comments, settings);
      return;
    }
    const { default: Renderer } = (await import(this.niconico)) as { default: typeof NiconiComments };
    await pause();
    // The settings may have changed again in the meantime.
    if (turn !== this.wanted) return;
    this.drawer = likeNiconico(Renderer, this.place, this.video, this.danmaku.scripts ?? [], comments, settings);
  }
}

function flying(place: HTMLElement, video: HTMLVideoElement, comments: Comment[], settings: Settings): Drawer {
  const box = document.createElement("div");
  box.style.height = `${settings.area}%`;
  place.append(box);
  const modes = { scroll: "rtl", top: "top", bottom: "bottom" } as const;
  const line = () => Math.max(12, place.clientHeight * LINE * (settings.size / 100));
  const build = () => {
    const built = new Flying({
      container: box,
      media: video,
      speed: place.clientWidth / CROSSING_S,
      comments: comments.map((comment) => ({
        text: comment.text,
        mode: modes[comment.place],
        time: comment.t_ms / 1000,
        style: { color: comment.colour, fontSize: `${Math.round(line() * SIZES[comment.size])}px`, whiteSpace: "pre" },
      })),
    });
    // The library has no option to draw comments that began before it started, as the first ones of a video do.
    (built as unknown as { _: { position: number } })._.position = 0;
    return built;
  };
  let engine = build();
  // The box is shorter while subtitles are on.
  const observer = new ResizeObserver(() => engine.resize());
  observer.observe(box);
  let height = place.clientHeight;
  return {
    resize() {
      if (place.clientHeight === height && place.clientHeight > 0) return engine.resize();
      height = place.clientHeight;
      engine.destroy();
      engine = build();
    },
    destroy() {
      observer.disconnect();
      engine.destroy();
      box.remove();
    },
  };
}

function likeNiconico(
  Renderer: typeof NiconiComments,
  place: HTMLElement,
  video: HTMLVideoElement,
  scripts: Comment[],
  comments: Comment[],
  settings: Settings,
): Drawer {
  const build = () => {
    const canvas = document.createElement("canvas");
    // Large canvases are slow, especially on phones.
    canvas.width = Math.min(NICONICO_WIDTH, Math.max(480, Math.round(place.clientWidth * devicePixelRatio)));
    canvas.height = Math.round((canvas.width * 9) / 16);
    canvas.style.clipPath = `inset(0 0 ${100 - settings.area}% 0)`;
    place.append(canvas);
    // WebGL, which is the default, takes longer to start and blocks pages on computers without a graphics card.
    const { CanvasRenderer } = Renderer.internal.renderer;
    const placement = new Placement(scripts, comments);
    const options = { format: "formatted", scale: settings.size / 100, keepCA: true } as const;
    return { canvas, placement, renderer: new Renderer(new CanvasRenderer(canvas), placement.first, options) };
  };
  let { canvas, placement, renderer } = build();
  let frame = 0;
  const follow = () => {
    const isComplete = placement.draw(renderer, video.currentTime);
    frame = isComplete && (video.paused || video.ended) ? 0 : requestAnimationFrame(follow);
  };
  const stir = () => {
    if (frame === 0) frame = requestAnimationFrame(follow);
  };
  const events = ["playing", "seeked", "loadeddata"] as const;
  for (const event of events) video.addEventListener(event, stir);
  stir();
  return {
    resize() {
      // In full screen, a small canvas would be blurred.
      if (canvas.width >= NICONICO_WIDTH || place.clientWidth * devicePixelRatio < canvas.width * 1.2) return;
      renderer.destroy();
      canvas.remove();
      ({ canvas, placement, renderer } = build());
      stir();
    },
    destroy() {
      for (const event of events) video.removeEventListener(event, stir);
      cancelAnimationFrame(frame);
      renderer.destroy();
      canvas.remove();
    },
  };
}
