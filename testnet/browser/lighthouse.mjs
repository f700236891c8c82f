// Prints Lighthouse's scores for pages on a simulated phone and a desktop, and the failed checks, as a JSON list.
// With --runs N it measures the speed of the pages instead, as the median of N runs. This needs a computer without other work.

import { createServer } from "node:net";

import lighthouse, { desktopConfig } from "lighthouse";
import { chromium } from "playwright-core";

import { readOptions } from "./options.mjs";

const options = readOptions(process.argv.slice(2), ["login", "path"]);
setTimeout(() => {
  console.error("the deadline is over");
  process.exit(1);
}, options.deadlineMs).unref();

// Tests do not measure speed, because it takes most of Lighthouse's time and depends on the computer.
const onlyCategories = options.runs > 0 ? ["performance"] : ["accessibility", "best-practices", "seo"];
const flags = { output: "json", logLevel: "error", onlyCategories, onlyAudits: ["network-requests"] };

const port = await freePort();
const browser = await chromium.launch({
  executablePath: options.chromium,
  // Without a graphics card Chromium would emulate one, which takes the processor from the page.
  args: ["--no-sandbox", "--disable-gpu", `--remote-debugging-port=${port}`],
});
const MAX_LOST = 8;
let lost = 0;
const seen = [];
for (const path of ["/", options.path]) {
  for (const config of [undefined, desktopConfig]) {
    const url = new URL(path, options.login).href;
    const runs = [];
    do {
      const { lhr } = await lighthouse(url, { ...flags, port }, config);
      // Lighthouse can lose its trace on a busy computer. That says nothing about the page.
      if (!lhr.runtimeError) runs.push(lhr);
      else if (lhr.runtimeError.code.endsWith("DOCUMENT_REQUEST") || ++lost > MAX_LOST) throw new Error(`${url}: ${lhr.runtimeError.message}`);
    } while (runs.length < Math.max(1, options.runs));
    const score = (run) => run.categories.performance?.score ?? 0;
    const lhr = runs.sort((a, b) => score(a) - score(b))[Math.floor(runs.length / 2)];
    const scores = Object.fromEntries(Object.values(lhr.categories).map(({ id, score }) => [id, Math.round(score * 100)]));
    const weighed = Object.values(lhr.categories).flatMap(({ auditRefs }) => auditRefs.filter(({ weight }) => weight > 0));
    const lacking = weighed.map(({ id }) => lhr.audits[id]).filter(({ score }) => score !== null && score < 0.9);
    const requests = lhr.audits["network-requests"]?.details?.items ?? [];
    const bytes = requests.filter(({ resourceType }) => ["Document", "Script", "Stylesheet"].includes(resourceType));
    seen.push({
      path,
      form: config ? "desktop" : "phone",
      scores,
      kb: Math.round(bytes.reduce((sum, { transferSize }) => sum + transferSize, 0) / 1024),
      lacking: lacking.map(({ id, displayValue }) => [id, displayValue ?? ""].join(" ").trim()),
    });
  }
}
console.log(JSON.stringify(seen));
await browser.close();

function freePort() {
  return new Promise((resolve) => {
    const server = createServer().listen(0, "127.0.0.1", () => {
      const { port } = server.address();
      server.close(() => resolve(port));
    });
  });
}
