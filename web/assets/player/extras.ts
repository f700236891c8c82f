// Loads the scripts for danmaku and the transcript: only on pages that have them, and not before the first frame.

import { afterFirstFrame } from "./first-frame";
import type { Player } from "./player";

export function startExtras(player: Player): void {
  const { danmaku, said, commentsScript } = player.section.dataset;
  if (commentsScript && (danmaku || said)) {
    // The video also plays without danmaku.
    const start = (): void => void run(commentsScript, player).catch((error: unknown) => console.warn("danmaku could not be loaded", error));
    if (player.video.readyState >= HTMLMediaElement.HAVE_CURRENT_DATA) start();
    else player.video.addEventListener("loadeddata", start, { once: true });
  }
  const transcript = document.querySelector<HTMLElement>("#transcript");
  const script = transcript?.dataset["script"];
  if (!transcript || !script) return;
  // The transcript is also useful if the video does not load.
  afterFirstFrame(() => {
    run(script, player).catch(() => transcript.querySelector("[role=status]")?.replaceChildren(transcript.dataset["failed"] ?? ""));
  });
}

async function run(script: string, player: Player): Promise<void> {
  const { start } = (await import(script)) as { start: (player: Player) => Promise<void> };
  await start(player);
}
