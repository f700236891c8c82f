// Sends requests as one app does, and decodes every JSON response and socket message strictly.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after } from "node:test";

import WebSocket from "ws";

import { decode, decodeMessage } from "./strict/decode.mjs";

export const ITEM = "BaseItemDto";
export const ITEMS = "BaseItemDtoQueryResult";

/** Kotlin writes every UUID with hyphens, although the node sends none. */
export const uuid = (id) => id.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, "$1-$2-$3-$4-$5");

/** The SDKs repeat a parameter for each value of a list. Apps without an SDK pass lists as text with commas. */
export function address(path, params = {}) {
  const pairs = Object.entries(params).flatMap(([name, value]) => [value ?? []].flat().map((one) => [name, one]));
  return pairs.length > 0 ? `${path}?${new URLSearchParams(pairs)}` : path;
}

/** The `Authorization` header, with a token after the login. */
export function mediaBrowser(fields, quote = '"') {
  const given = Object.entries(fields).filter(([, value]) => value);
  return `MediaBrowser ${given.map(([name, value]) => `${name}=${quote}${value}${quote}`).join(", ")}`;
}

/** The headers of apps that use the Kotlin SDK. */
export const kotlinHeaders = (name, version) => (Token) => ({
  accept: "application/json, application/octet-stream;q=0.9, */*;q=0.8",
  authorization: mediaBrowser({
    Client: encodeURIComponent(name),
    Version: version,
    DeviceId: "0a1b2c",
    Device: "Test%20device",
    Token,
  }),
});

export class Client {
  #sockets = [];

  /** `headers` makes the app's headers from its token and user ID. Create clients in a `describe`, which closes their sockets. */
  constructor(base, headers) {
    this.base = base;
    this.headers = () => headers(this.token, this.userId);
    after(() => this.#sockets.forEach((socket) => socket.terminate()));
  }

  /** A request of a player, an image loader or a download manager: without the app's headers, unless they are given. */
  async open(path, init = {}) {
    const url = new URL(path, this.base);
    assert.equal(url.origin, this.base, `${url} is not on the node`);
    const response = await fetch(url, { redirect: "manual", ...init });
    const bytes = Buffer.from(await response.arrayBuffer());
    const { status, headers } = response;
    return { url, status, headers, bytes, text: bytes.toString(), type: headers.get("content-type") ?? "" };
  }

  /** `type` is the response's model. Without it the response must be empty. `JSON` is for responses that no SDK describes. */
  async send(method, path, params, body, type) {
    const headers = { ...this.headers(), ...(body && { "content-type": "application/json" }) };
    const response = await this.open(address(path, params), { method, headers, body: body && JSON.stringify(body) });
    assert.equal(response.status, type ? 200 : 204, `${method} ${response.url}: ${response.status} ${response.text}`);
    this.serverDate = response.headers.get("date");
    if (!type) return undefined;
    assert.match(response.type, /^application\/json/, `${method} ${response.url}`);
    return type === JSON ? JSON.parse(response.text) : decode(response.text, type);
  }

  get(type, path, params) {
    return this.send("GET", path, params, undefined, type);
  }

  post(path, body, params) {
    return this.send("POST", path, params, body);
  }

  async items(path, params) {
    return (await this.get(ITEMS, path, params)).Items;
  }

  async logIn(body, params) {
    const result = await this.send("POST", "/Users/AuthenticateByName", params, body, "AuthenticationResult");
    assert.ok(result.AccessToken && result.ServerId && result.User.Configuration && result.User.Policy.EnableMediaPlayback);
    [this.token, this.userId] = [result.AccessToken, result.User.Id];
    return result;
  }

  async playbackInfo(id, body, params) {
    const info = await this.send("POST", `/Items/${id}/PlaybackInfo`, params, body, "PlaybackInfoResponse");
    assert.ok(!info.ErrorCode && info.PlaySessionId && info.MediaSources.length > 0, JSON.stringify(info));
    return { source: info.MediaSources[0], session: info.PlaySessionId };
  }

  /** Opens the socket. Returns a function that lists the messages of one type that have arrived. */
  async connect(params, headers = this.headers()) {
    const socket = new WebSocket(this.base.replace("http", "ws") + address("/socket", params), { headers });
    const received = [];
    this.#sockets.push(socket.on("message", (data) => received.push(String(data))));
    await once(socket, "open");
    return (type) => received.map(decodeMessage).filter((message) => message.MessageType === type).map(({ Data }) => Data);
  }
}
