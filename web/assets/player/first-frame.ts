// Lets work that can wait give way to the first frame of a video.

/** Nothing waits longer for the video, whose data may first have to come from another node. */
const PATIENCE_MS = 700;

/** Calls `then` after the video of the page has a frame, or at once on a page without a video. */
export function afterFirstFrame(then: () => void): void {
  const video = document.querySelector<HTMLVideoElement>("#video");
  if (!video || video.readyState >= HTMLMediaElement.HAVE_CURRENT_DATA) return then();
  new Promise((resolve) => {
    video.addEventListener("loadeddata", resolve, { once: true });
    setTimeout(resolve, PATIENCE_MS);
  }).then(then, then);
}
