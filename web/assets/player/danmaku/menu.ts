// Loads the danmaku of a video, and handles the menu with their settings.

import type { Player } from "../player";
import { pause } from "../breath";
import { onRemoval } from "./actions";
import { type Danmaku, type Settings, loadSettings, saveSettings, withoutWords } from "./comments";
import { Layer } from "./layer";
import { drawCrest, grouped, showMissing, startList } from "./list";
import { startSaying } from "./say";
import { word } from "../../words";

const SLIDERS = ["opacity", "size", "density", "area"] as const;
const SWITCHES = ["show", "merge"] as const;
/** Drawing all comments again is slow, so the word filter waits for a pause in typing. */
const TYPING_MS = 400;

export async function start(player: Player): Promise<void> {
  const { danmaku: archived, said } = player.section.dataset;
  const [there, here] = await Promise.all([fetchAll(archived), fetchAll(said)]);
  const danmaku: Danmaku = {
    form: there?.form ?? "plain",
    comments: [...(there?.comments ?? []), ...(here?.comments ?? [])].sort((a, b) => a.t_ms - b.t_ms),
    scripts: there?.scripts ?? [],
  };
  showMissing(there?.not_shown ?? [], there?.left_out ?? 0);
  const place = player.find("dm-layer");
  const menu = player.find("dm");
  const say = said ? document.querySelector<HTMLFormElement>("#dm-say") : null;
  if (danmaku.comments.length === 0 && !say) {
    if (!there?.not_shown?.length) document.querySelector("#danmaku")?.remove();
    return;
  }
  if (!place || !menu) return;
  await pause();
  const settings = loadSettings();
  const layer = new Layer(place, player.video, danmaku, player.section.dataset["niconico"] ?? "");
  const showList = startList(player);
  let visible = danmaku.comments;
  const filter = () => {
    visible = withoutWords(danmaku.comments, settings);
    const hidden = danmaku.comments.length - visible.length;
    const note = word("danmakuHidden", { count: grouped(hidden) });
    showList(visible, hidden > 0 ? note : "");
    drawCrest(player, visible);
    player.find("dm-count")?.replaceChildren(grouped(visible.length));
    player.find("dm-hidden")?.replaceChildren(settings.words.trim() === "" ? "" : note);
  };
  filter();
  await pause();
  player.section.addEventListener("loaded", () => drawCrest(player, visible));
  menu.hidden = false;

  const apply = () => {
    showSettings(player, settings);
    saveSettings(settings);
    // If the renderer fails, the comments are still in the list.
    layer.apply(visible, settings).catch((error: unknown) => console.warn("danmaku could not be drawn", error));
  };
  for (const name of SWITCHES) {
    const box = player.find<HTMLInputElement>(`dm-${name}`);
    box?.addEventListener("change", () => {
      settings[name] = box.checked;
      apply();
    });
  }
  for (const name of SLIDERS) {
    const slider = player.find<HTMLInputElement>(`dm-${name}`);
    slider?.addEventListener("input", () => showNumber(player, name, Number(slider.value)));
    slider?.addEventListener("change", () => {
      settings[name] = Number(slider.value);
      apply();
    });
  }
  const words = player.find<HTMLTextAreaElement>("dm-words");
  if (words) words.value = settings.words;
  let typing = 0;
  words?.addEventListener("input", () => {
    settings.words = words.value;
    saveSettings(settings);
    clearTimeout(typing);
    typing = window.setTimeout(() => {
      filter();
      apply();
    }, TYPING_MS);
  });
  if (say && said) {
    startSaying(player, say, said, (comment) => {
      const after = danmaku.comments.findIndex(({ t_ms }) => t_ms > comment.t_ms);
      danmaku.comments.splice(after < 0 ? danmaku.comments.length : after, 0, comment);
      filter();
      apply();
    });
  }
  onRemoval((id) => {
    const at = danmaku.comments.findIndex((comment) => comment.id === id);
    if (at < 0) return;
    danmaku.comments.splice(at, 1);
    filter();
    apply();
  });
  player.section.addEventListener("danmaku", () => {
    settings.show = !settings.show;
    apply();
  });
  apply();
}

async function fetchAll(href: string | undefined): Promise<Danmaku | undefined> {
  if (!href) return undefined;
  try {
    const answer = await fetch(href);
    return answer.ok ? ((await answer.json()) as Danmaku) : undefined;
  } catch {
    // The video also plays without danmaku.
    return undefined;
  }
}

function showSettings(player: Player, settings: Settings): void {
  for (const name of SWITCHES) {
    const box = player.find<HTMLInputElement>(`dm-${name}`);
    if (box) box.checked = settings[name];
  }
  for (const name of SLIDERS) {
    const slider = player.find<HTMLInputElement>(`dm-${name}`);
    if (slider) slider.value = String(settings[name]);
    showNumber(player, name, settings[name]);
  }
  const now = player.find("dm-now");
  if (now) now.textContent = word(settings.show ? "on" : "off");
}

function showNumber(player: Player, name: string, value: number): void {
  const output = player.find(`dm-${name}-now`);
  if (output) output.textContent = `${value} %`;
}
