// Reads the models of Jellyfin's API from the type declarations of the npm package @jellyfin/sdk.

import { readFileSync, readdirSync } from "node:fs";

const FOLDER = new URL("../../node_modules/@jellyfin/sdk/lib/generated-client/models/", import.meta.url);

/** Field names and their TypeScript types, by model. */
export const models = new Map();
/** Allowed values, by enum. */
export const enums = new Map();
/** The model of each socket message, by `MessageType`. */
export const messages = new Map();

const pairs = (text, pattern) => [...text.matchAll(pattern)].map(([, name, value]) => [name, value]);

for (const file of readdirSync(FOLDER).filter((name) => name.endsWith(".d.ts"))) {
  const text = readFileSync(new URL(file, FOLDER), "utf8").replace(/\/\*.*?\*\//gs, "");
  for (const [name, body] of pairs(text, /^export interface (\w+) \{(.*?)^\}/gms)) {
    // A map's type spans several lines, which are indented further.
    const fields = pairs(body.replace(/\n {5,}|\n {4}(?=\})/g, " "), /^ {4}'(\w+)'\??: (.*);$/gm);
    models.set(name, new Map(fields));
  }
  for (const [name, body] of pairs(text, /^export declare const (\w+): \{(.*?)^\}/gms)) {
    enums.set(name, pairs(body, /(\w+): "(.*)";/g).map(([, value]) => value));
  }
  if (file === "outbound-web-socket-message.d.ts") {
    for (const [type, model] of pairs(text, /MessageType: '(\w+)';\s*\} & (\w+)/g)) messages.set(type, model);
  }
}
