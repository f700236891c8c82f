// The page of a file that waits for its import. Opening it moves the file to the front, and the page goes on to its video.

export function startListed(): void {
  const form = document.querySelector<HTMLFormElement>("#import-next");
  if (!form) return;
  // After an error, the file is still imported in its turn.
  fetch(form.action, { method: "POST", body: new URLSearchParams(), redirect: "manual" }).catch(() => undefined);
  document.addEventListener("horahora:live", () => {
    const video = document.querySelector<HTMLAnchorElement>("#listed-video");
    if (video) location.replace(video.href + location.search);
  });
}
