// Jellyfin for Android TV 0.19.10. Its player and its image loader send no token. The app has no downloads.

import assert from "node:assert/strict";
import { it } from "node:test";

import { Client, ITEM, address, kotlinHeaders, uuid } from "../client.mjs";
import {
  byExtension, hlsStream, image, notFound, reportPlayback, resumable, sameItems, subtitleFiles, subtitlesOf, until, videoFile, viewOf,
} from "../expect.mjs";

const BROWSE_FIELDS = ["CanDelete", "ChildCount", "DateCreated", "Genres", "Overview", "PrimaryImageAspectRatio"];
const ITEM_FIELDS = [
  ...BROWSE_FIELDS, "ChannelInfo", "Chapters", "CumulativeRunTimeTicks", "DisplayPreferencesId", "ItemCounts", "MediaSourceCount",
  "MediaSources", "MediaStreams", "Path", "Taglines", "Trickplay",
];
const AUDIO = "aac,ac3,eac3,flac,mp3,opus,vorbis";
const subtitles = (formats, methods) => formats.flatMap((Format) => methods.map((Method) => ({ Format, Method })));
const PROFILE = {
  Name: "AndroidTV-Default",
  MaxStaticBitrate: 100_000_000,
  MaxStreamingBitrate: 100_000_000,
  ContainerProfiles: [],
  DirectPlayProfiles: [
    { Type: "Video", Container: "hls,m4v,mkv,mov,mp4,ts,webm", VideoCodec: "av1,h264,hevc,vp8,vp9", AudioCodec: AUDIO },
  ],
  TranscodingProfiles: [
    {
      Type: "Video",
      Context: "Streaming",
      Container: "ts",
      Protocol: "hls",
      VideoCodec: "hevc,h264",
      AudioCodec: AUDIO,
      EnableSubtitlesInManifest: true,
    },
  ],
  CodecProfiles: [
    {
      Type: "VideoAudio",
      ApplyConditions: [],
      Conditions: [{ Condition: "LessThanEqual", Property: "AudioChannels", Value: "8", IsRequired: false }],
    },
  ],
  SubtitleProfiles: [
    ...subtitles(["vtt", "webvtt"], ["Embed", "External", "Hls"]),
    ...subtitles(["srt", "subrip", "ttml"], ["Embed", "External"]),
    ...subtitles(["ass", "ssa"], ["Encode"]),
  ],
};

export default function replay({ base, name, password, videos }) {
  const app = new Client(base, kotlinHeaders("Jellyfin Android TV", "0.19.10"));
  const id = uuid(videos.mp4.Id);
  const library = async () => uuid(viewOf(await app.items("/UserViews"), "movies").Id);
  const grid = async (sortBy, sortOrder) =>
    app.items("/Items", {
      parentId: await library(),
      fields: ITEM_FIELDS,
      includeItemTypes: "Movie",
      recursive: true,
      sortBy,
      sortOrder,
      startIndex: 0,
      limit: 100,
    });
  const playbackInfo = (direct = true) => app.playbackInfo(id, {
    MediaSourceId: videos.mp4.Id, StartTimeTicks: 0, DeviceProfile: PROFILE, EnableDirectPlay: direct, EnableDirectStream: direct,
    AllowVideoStreamCopy: true, AllowAudioStreamCopy: true, AutoOpenLiveStream: true,
  });
  let received;

  it("logs in", async () => {
    await app.get("PublicSystemInfo", "/System/Info/Public");
    await app.get("BrandingOptionsDto", "/Branding/Configuration");
    await app.get("Array<UserDto>", "/Users/Public");
    await app.logIn({ Username: name, Pw: password });
    await app.get("UserDto", "/Users/Me");
    const preferences = await app.get("DisplayPreferencesDto", "/DisplayPreferences/usersettings", { client: "emby" });
    await app.post("/DisplayPreferences/usersettings", preferences, { client: "emby" });
    const supportedCommands = ["DisplayContent", "SetSubtitleStreamIndex", "SetAudioStreamIndex", "DisplayMessage", "SendString"];
    const capabilities = { playableMediaTypes: ["Video", "Audio"], supportedCommands, supportsMediaControl: true };
    await app.post("/Sessions/Capabilities", undefined, capabilities);
    received = await app.connect();
    await until("ForceKeepAlive arrives", () => received("ForceKeepAlive")[0]);
  });

  it("lists all videos with their images", async () => {
    const latest = { parentId: await library(), fields: BROWSE_FIELDS, imageTypeLimit: 1, groupItems: true, limit: 50 };
    sameItems(await app.get(`Array<${ITEM}>`, "/Items/Latest", latest), videos.all);
    const items = await grid("SortName", "Ascending");
    sameItems(items, videos.all);
    await image(app, address(`/Items/${uuid(items[0].Id)}/Images/Primary`, { tag: items[0].ImageTags.Primary, maxHeight: 300 }));
  });

  it("searches without showing a video twice", async () => {
    const search = {
      searchTerm: "うさぎ",
      limit: 25,
      imageTypeLimit: 1,
      fields: ITEM_FIELDS,
      recursive: true,
      enableTotalRecordCount: false,
    };
    sameItems(await app.items("/Items", { ...search, includeItemTypes: "Movie" }), videos.archived);
    assert.deepEqual(
      await app.items("/Items", { ...search, mediaTypes: "Video", excludeItemTypes: ["Movie", "Episode", "TvChannel"] }),
      [],
    );
  });

  it("opens the details", async () => {
    assert.match((await app.get(ITEM, `/Items/${id}`)).Overview, /fx1 の説明文/);
    for (const part of ["SpecialFeatures", "LocalTrailers"]) await app.get(`Array<${ITEM}>`, `/Items/${id}/${part}`);
    for (const path of [`/Items/${id}/Similar`, `/Items/${id}/Intros`, `/Videos/${id}/AdditionalParts`]) await app.items(path);
    await app.get("MediaSegmentDtoQueryResult", `/MediaSegments/${id}`);
  });

  it("plays with subtitles, and danmaku as plain lines", async () => {
    const { source } = await playbackInfo();
    assert.ok(source.SupportsDirectPlay && !source.IsRemote);
    const params = { container: source.Container, static: true, mediaSourceId: source.Id, tag: source.ETag };
    await videoFile(app, address(`/Videos/${id}/stream`, params), source);
    assert.ok(!(await subtitleFiles(app, source, byExtension)).includes("\\move("));
  });

  it("falls back to HLS", async () => {
    const { source } = await playbackInfo(false);
    assert.ok(source.SupportsTranscoding);
    await hlsStream(app, source.TranscodingUrl);
  });

  it("gets nothing for an external player, which has only IDs", async () => {
    const [source] = (await app.get(ITEM, `/Items/${id}`)).MediaSources;
    await notFound(app, address(`/Videos/${id}/stream`, { static: true, mediaSourceId: source.Id }));
    const subtitle = `/Videos/${id}/${source.Id}/Subtitles/${subtitlesOf(source)[0].Index}/Stream.srt`;
    await notFound(app, subtitle);
    assert.equal((await app.open(subtitle, { headers: app.headers() })).status, 200);
  });

  it("resumes", async () => {
    const { source, session } = await playbackInfo();
    const report = { ItemId: id, MediaSourceId: source.Id, PlaySessionId: session };
    await reportPlayback(
      app,
      { ...report, PlayMethod: "DirectPlay", CanSeek: true, IsPaused: false },
      { ...report, Failed: false },
    );
    const row = {
      limit: 50,
      fields: BROWSE_FIELDS,
      enableTotalRecordCount: false,
      mediaTypes: "Video",
      excludeItemTypes: "AudioBook",
    };
    resumable(await app.items("/UserItems/Resume", row), videos.mp4);
    await until("UserDataChanged arrives", () => received("UserDataChanged")[0]);
  });

  it("sorts the whole library by the date played", async () => {
    const items = await grid(["DatePlayed", "SortName"], "Descending");
    sameItems(items, videos.all);
    assert.equal(items[0].Id, videos.mp4.Id);
  });
}
