// Notices that a browser does not play data that it has. Decoders can hang without an error.

const CHECK_MS = 1_000;
/** Checks without progress before a stall counts. A slow device needs seconds to seek far behind a key frame. */
const CHECKS = 8;
/** With less data, the browser may simply be waiting for more. */
const ENOUGH_S = 2;
/** Shaka answers a stall with jumps of 0.1 s, which are no progress. */
const PROGRESS_S = 0.5;

/** Length of the buffered part after the current time, in seconds. */
export function ahead({ buffered, currentTime }: HTMLVideoElement): number {
  for (let at = 0; at < buffered.length; at++) {
    if (buffered.start(at) <= currentTime + 0.1 && buffered.end(at) > currentTime) return buffered.end(at) - currentTime;
  }
  return 0;
}

/** Shaka's event for a segment that it has given to the browser. Times are in seconds. */
export interface Appended {
  contentType: string;
  start: number;
  end: number;
}

/** Whether the browser has dropped a whole video segment. Chromium does that with frames that follow no key frame that it accepts. */
export function isDiscarded({ contentType, start, end }: Appended, buffered: readonly { start: number; end: number }[]): boolean {
  return contentType === "video" && end - start > PROGRESS_S && !buffered.some((range) => range.start < end && range.end > start);
}

/** Calls `onStall` if neither the position nor the buffer moves, although the video should play or finish a seek. */
export function watchStalls(video: HTMLVideoElement, onStall: () => void): void {
  let last = { at: 0, end: 0 };
  let checks = 0;
  setInterval(() => {
    const now = { at: video.currentTime, end: video.currentTime + ahead(video) };
    const hasData = now.end - now.at >= ENOUGH_S || (now.end > now.at && now.end >= video.duration - PROGRESS_S);
    const hasMoved = Math.abs(now.at - last.at) > PROGRESS_S || Math.abs(now.end - last.end) > PROGRESS_S;
    // Browsers do not decode in hidden tabs.
    if (hasMoved || !hasData || document.hidden || (video.paused && !video.seeking)) {
      [last, checks] = [now, 0];
    } else if (++checks === CHECKS) {
      onStall();
    }
  }, CHECK_MS);
}
