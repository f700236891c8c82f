// Bundles the scripts and styles with esbuild: node build.mjs --outdir=DIR

import { join } from "node:path";

import { build } from "esbuild";

const outdir = process.argv.find((arg) => arg.startsWith("--outdir="))?.slice("--outdir=".length);
if (!outdir) throw new Error("--outdir=DIR is missing");

const options = { minify: true, target: "es2022", charset: "utf8", legalComments: "eof", logLevel: "warning" };

await build({
  ...options,
  entryPoints: ["app.ts", "watch.ts", "add.ts", "add.css", "upload.ts", "suggest.ts", "queue.ts", "niconico.ts", "danmaku.ts", "transcript.ts", "progress.ts", "style.css", "manage.css"].map((name) => `assets/${name}`),
  bundle: true,
  format: "esm",
  outdir,
});
// In a bundle Shaka Player would be inside a function, and browsers then parse it twice.
// With the banner, Chromium compiles it on another thread while it arrives, instead of function by function before the first frame.
const banner = { js: "//# allFunctionsCalledOnLoad" };
await build({ ...options, entryPoints: ["node_modules/shaka-player/dist/shaka-player.dash-es2021.js"], banner, outfile: join(outdir, "shaka.js") });
