// Changes the node under test through its own API, as its admin and as a user who uploads.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

import { until } from "./expect.mjs";

export const PASSWORD = "seven apps, one password";

export class Admin {
  #uploader;

  /** `sample` is the path of a small MP4 file. */
  constructor(base, token, sample) {
    Object.assign(this, { base, token, sample });
  }

  async #send(method, path, headers, body) {
    const response = await fetch(new URL(path, this.base), { method, headers: { origin: this.base, ...headers }, body });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
    return { headers: response.headers, json: text && JSON.parse(text) };
  }

  #api(method, path, body, login = { authorization: `Bearer ${this.token}` }) {
    return this.#send(method, path, { ...login, "content-type": "application/json" }, body && JSON.stringify(body));
  }

  async allowsVisitors() {
    return (await this.#api("GET", "/api/v1/house")).json.visitors;
  }

  /** Creates an account, and returns the header of its browser. */
  async createAccount(name, rank = "viewer") {
    const { code } = (await this.#api("POST", "/api/v1/invitations", { rank })).json;
    const { headers } = await this.#api("POST", "/api/v1/people", { name, password: PASSWORD, code }, {});
    return { cookie: headers.get("set-cookie").split(";")[0] };
  }

  /** Adds a video without subtitles, and waits until it is archived. */
  async upload(title) {
    this.#uploader ??= await this.createAccount("uploader", "trusted");
    // An upload's ID is its hash. A box that players skip makes each file different.
    const box = Buffer.from(`\0\0\0\0free${title}`);
    box.writeUInt32BE(box.length);
    const file = Buffer.concat([readFileSync(this.sample), box]);
    const tus = { ...this.#uploader, "tus-resumable": "1.0.0" };
    const start = { ...tus, "upload-length": file.length, "upload-metadata": `filename ${btoa("video.mp4")}` };
    const path = (await this.#send("POST", "/api/v1/uploads", start)).headers.get("location");
    await this.#send("PATCH", path, { ...tus, "upload-offset": 0, "content-type": "application/offset+octet-stream" }, file);
    await this.rename({ path }, title);
    const id = await until(`${title} is accepted`, async () => {
      const { json } = await this.#api("GET", path, undefined, this.#uploader);
      return json.state === "taken" && json.video;
    });
    const video = `/api/v1/videos/${encodeURIComponent(id)}`;
    await until(`${title} is archived`, async () => (await this.#api("GET", video).catch(() => {}))?.json.manifest);
    return { path, video };
  }

  rename(upload, title) {
    return this.#api("POST", upload.path, { title, tags: ["home"] }, this.#uploader);
  }

  hide(upload) {
    return this.#api("POST", `${upload.video}/hidden`, { reason: "test" });
  }
}
