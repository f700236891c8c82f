// Streamyfin 0.28.0, as of June 2025. Its player and its downloads have the token in the address.

import assert from "node:assert/strict";
import { it } from "node:test";

import { Client, ITEM, address, mediaBrowser } from "../client.mjs";
import {
  byExtension, image, loaded, reportPlayback, resumable, sameItems, subtitleFiles, until, videoFile, viewOf,
} from "../expect.mjs";

const DEVICE_ID = "2a3b4c";
const profile = (bitRate, Container) => ({
  Name: "1. Vlc Player",
  MaxStaticBitrate: bitRate,
  MaxStreamingBitrate: bitRate,
  CodecProfiles: [
    { Type: "Video", Codec: "h264,mpeg4,vp8,vp9,av1" },
    { Type: "Audio", Codec: "aac,mp3,flac,opus,vorbis" },
  ],
  DirectPlayProfiles: [
    {
      Type: "Video",
      Container: "mp4,mkv,avi,mov,ts,webm,hls",
      VideoCodec: "h264,hevc,mpeg4,vp9,av1",
      AudioCodec: "aac,mp3,flac,opus",
    },
  ],
  // The space is in the app's source.
  TranscodingProfiles: [
    { Type: "Video", Context: "Streaming", Protocol: "hls", Container, VideoCodec: "h264, hevc", AudioCodec: "aac,mp3,ac3" },
  ],
  SubtitleProfiles: ["vtt", "webvtt", "srt", "subrip", "ttml", "ass", "ssa"].flatMap((Format) => [
    { Format, Method: "Embed" },
    { Format, Method: "External" },
  ]),
});
const PLAYBACK = profile(999_999_999, "mp4");
const DOWNLOAD = profile(20_000_000, "ts");

export default function replay({ base, name, password, videos }) {
  const device = { Client: "Streamyfin", Device: "Pixel", DeviceId: DEVICE_ID, Version: "0.28.0" };
  const app = new Client(base, (token) => ({ authorization: `${mediaBrowser(device)}, Token="${token ?? ""}"` }));
  const id = videos.mp4.Id;
  const list = (params) => app.items("/Items", { userId: app.userId, recursive: true, includeItemTypes: "Movie", ...params });
  const library = async () => viewOf(await app.items("/UserViews", { userId: app.userId }), "movies").Id;
  const grid = async (filters) =>
    list({
      parentId: await library(),
      limit: 36,
      startIndex: 0,
      sortBy: ["SortName", "SortName", "ProductionYear"],
      sortOrder: "Ascending",
      enableImageTypes: ["Primary", "Backdrop", "Banner", "Thumb"],
      imageTypeLimit: 1,
      fields: ["PrimaryImageAspectRatio", "SortName"],
      ...filters,
    });
  // The app writes these names in camel case.
  const playbackInfo = (deviceProfile, maxStreamingBitrate) => app.playbackInfo(id, {
    userId: app.userId, deviceProfile, startTimeTicks: 0, isPlayback: true, autoOpenLiveStream: true, maxStreamingBitrate,
    audioStreamIndex: 1, subtitleStreamIndex: -1, mediaSourceId: id,
  });
  const stream = (source, params) => address(`/Videos/${id}/stream`, {
    static: true, container: "mp4", mediaSourceId: source.Id, subtitleStreamIndex: -1, audioStreamIndex: 1, deviceId: DEVICE_ID,
    api_key: app.token, startTimeTicks: 0, maxStreamingBitrate: "", userId: app.userId, ...params,
  });

  it("logs in", async () => {
    await app.get("PublicSystemInfo", "/System/Info/Public");
    await app.logIn({ Username: name, Pw: password });
    await app.get("UserDto", "/Users/Me");
    const received = await app.connect({ api_key: app.token, deviceId: DEVICE_ID }, {});
    await until("ForceKeepAlive arrives", () => received("ForceKeepAlive")[0]);
  });

  it("lists all videos with their images", async () => {
    const items = await grid();
    sameItems(items, videos.all);
    await image(
      app,
      address(`/Items/${items[0].Id}/Images/Primary`, { fillWidth: 400, quality: 80, tag: items[0].ImageTags.Primary }),
    );
  });

  it("filters by genre and year", async () => {
    const filters = await app.get("QueryFiltersLegacy", "/Items/Filters", { userId: app.userId, parentId: await library() });
    assert.ok(filters.Genres.includes("アニメ") && filters.Years.includes(2023), JSON.stringify(filters));
    sameItems(await grid({ genres: "アニメ" }), videos.archived);
    sameItems(await grid({ years: 2023 }), videos.archived);
  });

  it("searches", async () => {
    sameItems(await list({ searchTerm: "うさぎ", limit: 10 }), videos.archived);
  });

  it("plays with subtitles", async () => {
    await app.get(ITEM, `/Items/${id}`, { userId: app.userId });
    const { source } = await playbackInfo(PLAYBACK);
    assert.ok(!source.TranscodingUrl);
    await videoFile(app, stream(source), source);
    await subtitleFiles(app, source, byExtension);
  });

  it("resumes", async () => {
    const { source, session } = await playbackInfo(PLAYBACK);
    await reportPlayback(app, { ItemId: id, MediaSourceId: source.Id, PlaySessionId: session, PlayMethod: "DirectStream" });
    resumable(
      await app.items("/UserItems/Resume", { userId: app.userId, includeItemTypes: ["Movie", "Series", "Episode"] }),
      videos.mp4,
    );
  });

  it("downloads the original", async () => {
    const { source, session } = await playbackInfo(DOWNLOAD);
    const remux = { static: false, container: "ts", subtitleMethod: "Embed", allowVideoStreamCopy: true, playSessionId: session };
    await videoFile(app, stream(source, remux), source);
  });

  it("downloads one file at a low bit rate", async () => {
    const { source } = await playbackInfo(DOWNLOAD, 250_000);
    const { type, bytes } = await loaded(app, source.TranscodingUrl.replace("master.m3u8", "stream"));
    assert.ok(type.startsWith("video/") && bytes.length > 10_000, type);
  });
}
