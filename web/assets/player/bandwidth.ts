// Measures the speed at which segments arrive, for the automatic quality.

import type shaka from "shaka-player/dist/shaka-player.dash-es2021.js";
import type { Shaka } from "./script";

/** Shaka reports the progress of a request only after this time. Another report then follows at its end. */
const PROGRESS_MS = 100;

/**
 * The node first fetches or encodes a segment, and then sends all of it at once. Shaka would take the wait and the first few
 * bytes for a very slow line, and discard the segment. So the first report of a request is added to its second one.
 */
export function qualityChooser(script: Shaka): shaka.extern.AbrManager {
  const chooser = new script.abr.SimpleAbrManager();
  const report = chooser.segmentDownloaded.bind(chooser);
  const firstReports = new WeakMap<shaka.extern.Request, [ms: number, bytes: number]>();
  chooser.segmentDownloaded = (ms: number, bytes: number, maySwitch: boolean, request?: shaka.extern.Request, context?: shaka.extern.RequestContext): void => {
    if (request?.packetNumber === 1 && ms > PROGRESS_MS) {
      firstReports.set(request, [ms, bytes]);
      return;
    }
    const [firstMs, firstBytes] = (request?.packetNumber === 2 && firstReports.get(request)) || [0, 0];
    // Shaka updates the remaining bytes after this call. A switch before that would cancel a segment that is complete.
    queueMicrotask(() => report(firstMs + ms, firstBytes + bytes, maySwitch, request, context));
  };
  return chooser;
}
