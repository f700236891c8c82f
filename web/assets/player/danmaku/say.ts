// The form that adds a danmaku comment at the current time.

import type { Player } from "../player";
import type { Comment } from "./comments";
import { PAGE_HEADERS, word } from "../../words";

interface Refusal {
  code?: string;
  message?: string;
}

export function startSaying(player: Player, form: HTMLFormElement, href: string, add: (said: Comment) => void): void {
  const text = form.querySelector<HTMLInputElement>("#dm-text");
  const place = form.querySelector<HTMLSelectElement>("#dm-place");
  const colour = form.querySelector<HTMLInputElement>("#dm-colour");
  const said = document.querySelector<HTMLElement>("#dm-said");
  if (!text || !place || !colour || !said) return;
  // Enter in the player goes to the text field.
  player.section.addEventListener("keydown", (event) => {
    if (event.key !== "Enter" || event.target !== player.section) return;
    event.preventDefault();
    form.closest("details")?.setAttribute("open", "");
    text.focus();
  });
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    if (form.ariaBusy) return;
    form.ariaBusy = "true";
    void send().finally(() => (form.ariaBusy = null));
  });

  async function send(): Promise<void> {
    if (!text || !place || !colour || !said) return;
    const words = text.value.trim();
    if (words === "") return;
    const comment: Comment = {
      t_ms: Math.floor(player.video.currentTime * 1000),
      text: words,
      colour: colour.value,
      place: place.value as Comment["place"],
      size: "medium",
      user: "",
      commands: [{ scroll: "naka", top: "ue", bottom: "shita" }[place.value] ?? "naka", colour.value],
    };
    const body = {
      at_ms: comment.t_ms,
      text: words,
      colour: parseInt(colour.value.slice(1), 16),
      place: comment.place,
      destination: form.dataset["destination"],
    };
    try {
      const answer = await fetch(href, {
        method: "POST",
        headers: { "content-type": "application/json", ...PAGE_HEADERS },
        body: JSON.stringify(body),
      });
      if (answer.ok) {
        text.value = "";
        said.textContent = "";
        add({ ...comment, id: ((await answer.json()) as { id: string }).id });
      } else {
        const refusal = (await answer.json()) as Refusal;
        const message = refusal.code === "destination-changed" ? form.dataset["changed"] : refusal.message;
        said.textContent = message ?? word("saidRefused");
      }
    } catch {
      said.textContent = word("saidNotSent");
    }
  }
}
