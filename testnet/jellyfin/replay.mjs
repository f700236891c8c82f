// Replays the requests of seven apps against a node that has archived the videos fx1 and fxvp9 of the made-up site. Each file in
// apps/ names the version whose source it follows. Profiles are shortened to the containers and codecs that a node can deliver.
//
// Arguments: address of the node, its API token, path of a small MP4 file.

import assert from "node:assert/strict";
import { describe } from "node:test";

import { Admin, PASSWORD } from "./admin.mjs";
import androidTv from "./apps/android-tv.mjs";
import findroid from "./apps/findroid.mjs";
import jellycon from "./apps/jellycon.mjs";
import kodi from "./apps/kodi.mjs";
import roku from "./apps/roku.mjs";
import streamyfin from "./apps/streamyfin.mjs";
import swiftfin from "./apps/swiftfin.mjs";
import { Client, kotlinHeaders } from "./client.mjs";

const [base, token, sample] = process.argv.slice(2);
const admin = new Admin(base, token, sample);
assert.equal(await admin.allowsVisitors(), false);
await admin.upload("Snow");

// Each app has its own account, so that it cannot resume from another app's position.
const apps = { findroid, jellycon, androidTv, swiftfin, streamyfin, roku, kodi };
for (const name of Object.keys(apps)) await admin.createAccount(name);

// Only IDs are passed on: an app must get its own tags and passes.
const client = new Client(base, kotlinHeaders("testnet", "1.0.0"));
await client.logIn({ Username: "uploader", Pw: PASSWORD });
const listed = await client.items("/Items", { recursive: true, includeItemTypes: "Movie" });
const [mp4, vp9, upload] = [" fx1 ", " fxvp9 ", "Snow"].map((word) => ({
  Id: listed.find(({ Name }) => Name.includes(word)).Id,
}));
const videos = { mp4, vp9, upload, all: [mp4, vp9, upload], archived: [mp4, vp9] };

await import("./strict/decode.test.mjs");
// Kodi is last, because it changes the library.
for (const [name, replay] of Object.entries(apps))
  describe(name, () => replay({ base, name, password: PASSWORD, videos, admin }));
