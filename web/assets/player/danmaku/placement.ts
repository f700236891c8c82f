// Hands comments to Niconico's renderer shortly before they appear. Placing all of them at the start blocks a phone for seconds.

import type NiconiComments from "@xpadev-net/niconicomments";

import { lineAt } from "../timed-list";
import type { Comment } from "./comments";

/** An ordinary comment is visible at most this long before and after its time. */
const BEFORE_S = 3;
const AFTER_S = 5;
/** Longest work in one frame. */
const WORK_MS = 4;
/** Commands by which the renderer recognises comment art, and those that set a duration. */
const SPECIAL_COMMAND = /^(ca|patissier|ender|full|[@＠].*)$/;
/** Several lines, or a script. */
const SPECIAL_TEXT = /[\r\n]|^[@＠]/;

type Formatted = Parameters<NiconiComments["addComments"]>[0];

/** Private parts of the renderer. */
interface Internals {
  timeline: Record<number, { owner: boolean }[] | undefined>;
  sortTimelineComment(): void;
}

export class Placement {
  /** The comments that the renderer needs at its start. It finds comment art by comparing all comments of a user. */
  readonly first: Formatted[];
  private readonly later: Comment[];
  private readonly placed = new Set<Comment>();
  private readonly users = new Map<string, number>();
  private count = 0;

  constructor(scripts: Comment[], comments: Comment[]) {
    const artists = new Set(comments.filter(isSpecial).map(({ user }) => user));
    // The renderer applies a script to the comments that it reads afterwards, so it must read all of them in order.
    const isFirst = ({ user }: Comment): boolean => scripts.length > 0 || artists.has(user);
    this.first = [...scripts, ...comments.filter(isFirst)].map((comment) => this.format(comment));
    this.later = comments.filter((comment) => !isFirst(comment));
  }

  /** Places the comments near a time and draws the frame. Returns false if some must wait for the next frame. */
  draw(renderer: NiconiComments, seconds: number): boolean {
    const internals = renderer as unknown as Internals;
    // Each added comment would sort every frame of the video, to put the owner's comments on top. Only the drawn frame needs that.
    internals.sortTimelineComment = () => undefined;
    const near = this.later.slice(lineAt(this.later, seconds - AFTER_S) + 1, lineAt(this.later, seconds + BEFORE_S) + 1);
    const due = near.filter((comment) => !this.placed.has(comment));
    const deadline = performance.now() + WORK_MS;
    for (const comment of due) {
      renderer.addComments(this.format(comment));
      this.placed.add(comment);
      if (performance.now() > deadline) break;
    }
    const position = Math.floor(seconds * 100);
    internals.timeline[position]?.sort((a, b) => Number(a.owner) - Number(b.owner));
    renderer.drawCanvas(position, due.length > 0);
    return due.every((comment) => this.placed.has(comment));
  }

  private format({ t_ms, text, sent_at, owner = false, commands = [], colour, user }: Comment): Formatted {
    const id = this.count++;
    const user_id = this.users.get(user) ?? this.users.size + 1;
    this.users.set(user, user_id);
    return {
      id,
      vpos: Math.floor(t_ms / 10),
      content: text,
      // The renderer uses the layout of the old player for comments from before July 2017.
      date: Math.floor((sent_at ?? Date.now()) / 1000),
      date_usec: id,
      owner,
      premium: true,
      // The renderer does not know all colour names.
      mail: colour === "#ffffff" ? commands : [...commands, colour],
      user_id,
      layer: -1,
      is_my_post: false,
    };
  }
}

function isSpecial({ text, commands = [] }: Comment): boolean {
  return SPECIAL_TEXT.test(text) || commands.some((command) => SPECIAL_COMMAND.test(command));
}
