import assert from "node:assert/strict";
import { test } from "node:test";

import { qualityChooser } from "../assets/player/bandwidth";

/** Sends the progress reports of one request, and returns the list in which Shaka's estimator collects its samples. */
function samplesOf(...reports) {
  const samples = [];
  class SimpleAbrManager {
    segmentDownloaded(ms, bytes) {
      samples.push([ms, bytes]);
    }
  }
  const chooser = qualityChooser({ abr: { SimpleAbrManager } });
  const request = { packetNumber: 0 };
  for (const [ms, bytes] of reports) {
    request.packetNumber += 1;
    chooser.segmentDownloaded(ms, bytes, true, request);
  }
  return samples;
}

test("the wait for the node counts together with the bytes that follow it", async () => {
  assert.deepEqual(await samplesOf([3_000, 100], [5, 900_000], [7, 50]), [[3_005, 900_100], [7, 50]]);
});

test("a quick segment counts with its only report, after Shaka has seen that it is complete", async () => {
  const samples = samplesOf([20, 500_000]);
  assert.deepEqual(samples, []);
  assert.deepEqual(await samples, [[20, 500_000]]);
});
