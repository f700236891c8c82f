// The danmaku comments of a video, and the settings that filter them.

import { comparable } from "../comparable";

export interface Comment {
  /** Only the comments of users have an ID. */
  id?: string;
  t_ms: number;
  text: string;
  /** `#rrggbb` */
  colour: string;
  place: "scroll" | "top" | "bottom";
  size: "small" | "medium" | "big";
  user: string;
  /** Milliseconds since 1970, if the site reports the time. */
  sent_at?: number | null;
  /** Niconico's commands for position, size and colour. */
  commands?: string[];
  /** Whether the owner of the video on Niconico wrote it. */
  owner?: boolean;
}

export interface Danmaku {
  /** `niconico` if all comments are from Niconico and need its renderer. */
  form: "niconico" | "plain";
  /** Ordered by time. */
  comments: Comment[];
  /** Commands of the owner for Niconico's player. They change other comments and are not visible themselves. */
  scripts?: Comment[];
  /** Names of files whose comments are missing. */
  not_shown?: string[];
  /** Number of comments that are missing because the video has too many. */
  left_out?: number;
}

export interface Settings {
  show: boolean;
  /** Opacity, text size, number of comments and share of the video's height, each in percent. */
  opacity: number;
  size: number;
  density: number;
  area: number;
  /** Whether repeated comments are merged. Not named `fold`: browsers have stored `fold: true` without the viewer's choice. */
  merge: boolean;
  /** Comments with one of these words are hidden. One word or phrase per line. */
  words: string;
}

/** Equal comments within this time are merged. */
const TOGETHER_MS = 10_000;
const KEY = "danmaku";

export function loadSettings(): Settings {
  const usual: Settings = {
    // People who prefer reduced motion can read the list.
    show: !matchMedia("(prefers-reduced-motion: reduce)").matches,
    opacity: 85,
    size: 100,
    density: 100,
    area: 100,
    merge: false,
    words: "",
  };
  try {
    return { ...usual, ...(JSON.parse(localStorage.getItem(KEY) ?? "{}") as Partial<Settings>) };
  } catch {
    return usual;
  }
}

export function saveSettings(settings: Settings): void {
  try {
    localStorage.setItem(KEY, JSON.stringify(settings));
  } catch {
    // The browser may have storage turned off.
  }
}

/** The comments that contain none of the words. */
export function withoutWords(comments: Comment[], { words }: Settings): Comment[] {
  const hidden = words.split("\n").map(comparable).filter((word) => word !== "");
  if (hidden.length === 0) return comments;
  return comments.filter((comment) => {
    const text = comparable(comment.text);
    return !hidden.some((word) => text.includes(word));
  });
}

/** The comments to draw after thinning and merging. */
export function drawn(comments: Comment[], { density, merge }: Settings): Comment[] {
  const kept = density >= 100 ? comments : comments.filter((_, at) => (at * 61) % 100 < density);
  if (!merge) return kept;
  const open = new Map<string, { comment: Comment; times: number }>();
  const folded: { comment: Comment; times: number }[] = [];
  for (const comment of kept) {
    // 888 and 88888 both mean applause, so they count as equal.
    const words = `${comment.place} ${comment.text.trim().replace(/(.)\1{2,}/gu, "$1$1$1")}`;
    const first = open.get(words);
    if (first && comment.t_ms - first.comment.t_ms < TOGETHER_MS) {
      first.times += 1;
    } else {
      const one = { comment, times: 1 };
      open.set(words, one);
      folded.push(one);
    }
  }
  return folded.map(({ comment, times }) => (times > 1 ? { ...comment, text: `${comment.text} ×${times}` } : comment));
}
