// Opens a user's danmaku comment below the video, where it has the author and the actions of a comment.

import { update, withParameter } from "../forms";
import type { Comment } from "./comments";

/** The link in a row of the list. Archived danmaku have none, and visitors get none. */
export function actionsLink({ id }: Comment): HTMLElement | undefined {
  const label = document.querySelector<HTMLElement>("#danmaku")?.dataset["actions"];
  if (!id || !label) return undefined;
  const link = Object.assign(document.createElement("a"), { href: withParameter("danmaku", id), title: label, ariaLabel: label, textContent: "⋯" });
  link.addEventListener("click", (event) => {
    event.preventDefault();
    // A click elsewhere in the row seeks.
    event.stopPropagation();
    const reveal = (): void => {
      const chosen = document.getElementById(`c-${id}`);
      if (!chosen) return;
      document.removeEventListener("horahora:live", reveal);
      chosen.scrollIntoView({ block: "center" });
      chosen.focus({ preventScroll: true });
    };
    document.addEventListener("horahora:live", reveal);
    update(link, withParameter("danmaku", id));
  });
  return link;
}

/** Calls `remove` with the ID of the opened danmaku comment once it is deleted or hidden. */
export function onRemoval(remove: (id: string) => void): void {
  document.addEventListener("horahora:live", () => {
    const id = document.querySelector<HTMLElement>("#comments [data-removed]")?.dataset["removed"];
    if (id) remove(id);
  });
}
