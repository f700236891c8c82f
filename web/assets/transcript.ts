// The transcript beside the player. It is a file of its own, as only videos with subtitles need it.

import { comparable } from "./player/comparable";
import { readLines } from "./player/cues";
import type { Player } from "./player/player";
import { type Line, TimedList, lineAt } from "./player/timed-list";

export async function start(player: Player): Promise<void> {
  const section = document.querySelector<HTMLElement>("#transcript");
  const rows = section?.querySelector("ol");
  const status = section?.querySelector("[role=status]");
  const tracks = section?.querySelector("select");
  const filter = section?.querySelector<HTMLInputElement>("#transcript-filter");
  const follow = section?.querySelector<HTMLInputElement>("#transcript-follow");
  if (!section || !rows || !status || !tracks || !filter || !follow) return;

  let all: Line[] = [];
  /** The texts of `all` for the filter. They are made on its first use. */
  let texts: string[] | undefined;
  /** The name of the message that explains an empty transcript. */
  let state: "loading" | "failed" | "empty" = "loading";
  /** The time in the address, until the viewer chooses a line. */
  let linked = Number(new URLSearchParams(location.search).get("t") || NaN);
  rows.addEventListener("click", () => (linked = NaN));

  const list = new TimedList(player, rows, follow, (shown) => {
    const now = player.video.currentTime || (player.video.readyState === HTMLMediaElement.HAVE_NOTHING && linked) || 0;
    // Links have whole seconds, so the linked line can begin a moment later.
    const next = all[lineAt(all, linked - 0.01) + 1];
    const isEarly = next && now > linked - 0.01 && now * 1000 < next.t_ms && next.t_ms < (linked + 1) * 1000;
    const line = isEarly ? next : all[lineAt(all, now)];
    if (!line) return -1;
    // With a filter, the current line may not be in the list.
    return shown === all ? lineAt(all, line.t_ms / 1000) : shown.indexOf(line);
  });

  const show = (): void => {
    const wanted = comparable(filter.value);
    if (wanted !== "") texts ??= all.map(({ text }) => comparable(text));
    const shown = wanted === "" ? all : all.filter((_, at) => texts?.[at]?.includes(wanted));
    status.textContent = shown.length > 0 ? "" : (section.dataset[all.length > 0 ? "noMatch" : state] ?? "");
    follow.checked = wanted === "";
    list.show(shown, wanted === "" ? undefined : 0);
  };

  let turns = 0;
  const load = async (): Promise<void> => {
    const turn = ++turns;
    [all, texts, state] = [[], undefined, "loading"];
    show();
    const track = player.video.querySelectorAll<HTMLTrackElement>("track[kind=subtitles]")[tracks.selectedIndex];
    const lines = await fetchLines(track?.src ?? "");
    // The viewer may have chosen another track in the meantime.
    if (turn !== turns) return;
    [all, texts, state] = [lines ?? [], undefined, lines ? "empty" : "failed"];
    rows.lang = track?.srclang ?? "";
    show();
  };

  const language = (tag: string) => tag.split("-")[0];
  const own = [...tracks.options].find((option) => language(option.lang) === language(document.documentElement.lang));
  if (own && tracks.selectedIndex === 0) own.selected = true;
  filter.addEventListener("input", show);
  tracks.addEventListener("change", () => void load());
  await load();
}

async function fetchLines(href: string): Promise<Line[] | undefined> {
  try {
    const response = await fetch(href, { priority: "low" });
    return response.ok ? await readLines(await response.text()) : undefined;
  } catch {
    return undefined;
  }
}
