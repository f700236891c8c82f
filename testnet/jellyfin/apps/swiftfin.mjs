// Swiftfin 1.6, with its default player (VLC) and with the native player. The players and the image loader send no token.

import assert from "node:assert/strict";
import { it } from "node:test";

import { Client, ITEM, address, mediaBrowser } from "../client.mjs";
import {
  JAPANESE_CUE, byExtension, hlsStream, image, notFound, reportPlayback, resumable, sameItems, subtitleFiles, videoFile, viewOf,
} from "../expect.mjs";

const BIT_RATE = 360_000_000;
const subtitles = (Method, formats) => formats.map((Format) => ({ Format, Method }));
const condition = (Property, Condition, Value) => ({ Property, Condition, Value, IsRequired: false });
const HLS = { Type: "Video", Container: "mp4", Protocol: "hls", Context: "Streaming", MaxAudioChannels: "8", MinSegments: 2 };
const COMMON = {
  MaxStaticBitrate: BIT_RATE, MaxStreamingBitrate: BIT_RATE,
  CodecProfiles: [{
    Type: "Video", Codec: "h264",
    Conditions: [
      condition("IsAnamorphic", "NotEquals", "true"),
      condition("VideoProfile", "EqualsAny", "high|main|baseline|constrained baseline"),
      { ...condition("VideoRangeType", "EqualsAny", "SDR|DOVIWithSDR"), IsRequired: true },
    ],
  }],
};
const VLC_CODECS = { VideoCodec: "h264,hevc,mpeg4,vp9", AudioCodec: "aac,ac3,alac,eac3,flac,mp3,opus,vorbis" };
const VLC = {
  ...COMMON,
  DirectPlayProfiles: [{ Type: "Video", ...VLC_CODECS }],
  TranscodingProfiles: [{ ...HLS, ...VLC_CODECS }],
  SubtitleProfiles: [
    ...subtitles("Embed", ["ass", "ssa", "subrip", "ttml", "vtt"]),
    ...subtitles("External", ["subrip", "ass", "ssa", "ttml"]),
    ...subtitles("Encode", ["pgssub", "vtt"]),
  ],
};
const NATIVE_CODECS = { VideoCodec: "hevc,h264,mpeg4", AudioCodec: "aac,ac3,alac,eac3,flac" };
const NATIVE = {
  ...COMMON,
  DirectPlayProfiles: [{ Type: "Video", Container: "mp4,m4v", ...NATIVE_CODECS }],
  TranscodingProfiles: [{ ...HLS, ...NATIVE_CODECS, EnableSubtitlesInManifest: true }],
  SubtitleProfiles: [...subtitles("Embed", ["cc_dec", "ttml"]), ...subtitles("Encode", ["pgssub"]), ...subtitles("Hls", ["vtt"])],
};

export default function replay({ base, name, password, videos }) {
  const device = { DeviceId: "iOS_9D0E1F", Device: "iPhone", Client: "Swiftfin iOS", Version: "1.6" };
  const app = new Client(base, (Token) => ({ authorization: mediaBrowser({ ...device, Token }, "") }));
  const id = videos.mp4.Id;
  const page = () => ({
    userId: app.userId,
    enableUserData: true,
    fields: ["MediaSources", "ParentId"],
    startIndex: 0,
    limit: 50,
  });
  const library = async () => viewOf(await app.items("/UserViews", { userId: app.userId }), "movies").Id;
  const details = (video) => app.get(ITEM, `/Items/${video}`, { userId: app.userId });

  /** Returns the address that the app passes to its player. */
  async function play(video, DeviceProfile) {
    const item = await details(video);
    const { source, session } = await app.playbackInfo(video, {
      UserId: app.userId,
      MediaSourceId: item.MediaSources[0].Id,
      DeviceProfile,
      MaxStreamingBitrate: BIT_RATE,
      AutoOpenLiveStream: true,
    });
    const params = { static: true, tag: source.ETag ?? item.Etag, playSessionId: session, mediaSourceId: source.Id };
    return { source, session, url: source.TranscodingUrl ?? address(`/Videos/${video}/stream`, params) };
  }

  it("logs in", async () => {
    await app.get("PublicSystemInfo", "/System/Info/Public");
    await app.get("Array<UserDto>", "/Users/Public");
    await app.get("BrandingOptionsDto", "/Branding/Configuration");
    await app.logIn({ Username: name, Pw: password });
    await app.get("UserDto", "/Users/Me");
  });

  it("lists and searches", async () => {
    const list = { ...page(), recursive: true, includeItemTypes: "Movie", sortBy: "SortName", sortOrder: "Ascending" };
    sameItems(await app.items("/Items", { ...list, parentId: await library() }), videos.all);
    sameItems(await app.items("/Items", { ...list, searchTerm: "うさぎ" }), videos.archived);
    await app.items("/Persons", { searchTerm: "うさぎ", limit: 20 });
  });

  it("fills the filters", async () => {
    const params = { userId: app.userId, parentId: await library(), includeItemTypes: "Movie" };
    assert.ok(
      (await app.get("QueryFilters", "/Items/Filters2", { ...params, recursive: true })).Genres.some(
        ({ Name }) => Name === "アニメ",
      ),
    );
    assert.ok((await app.get("QueryFiltersLegacy", "/Items/Filters", params)).Years.includes(2023));
  });

  it("gets a thumbnail, and no logo that would replace the title", async () => {
    const tag = (await details(id)).ImageTags.Primary;
    await image(app, address(`/Items/${id}/Images/Primary`, { maxWidth: 900, tag }));
    const logo = address(`/Items/${id}/Images/Logo`, { maxHeight: 210, format: "Png" });
    await notFound(app, logo);
    // With a token the node knows the user, as it would with `visitors` on.
    await notFound(app, logo, { headers: app.headers() });
  });

  it("plays with subtitles in VLC", async () => {
    const { source, url } = await play(id, VLC);
    await videoFile(app, url, source);
    assert.ok((await subtitleFiles(app, source, byExtension)).includes("\\move("));
  });

  it("gets subtitles through HLS in the native player", async () => {
    const { source, url } = await play(id, NATIVE);
    assert.ok(source.TranscodingUrl, "direct play has no subtitles");
    const { playlist, subtitles: text } = await hlsStream(app, url);
    assert.match(playlist, /CODECS="avc1[^"]*mp4a/);
    assert.ok(text.includes(JAPANESE_CUE), playlist);
  });

  it("gets the original in the native player if there are no subtitles", async () => {
    const { source, url } = await play(videos.upload.Id, NATIVE);
    await videoFile(app, url, source);
  });

  it("gets H.264 and AAC in the native player for a VP9 original", async () => {
    const { playlist } = await hlsStream(app, (await play(videos.vp9.Id, NATIVE)).url);
    assert.match(playlist, /CODECS="avc1[^"]*mp4a/);
  });

  it("resumes", async () => {
    const { source, session } = await play(id, VLC);
    await reportPlayback(app, { ItemId: id, MediaSourceId: source.Id, PlaySessionId: session, SessionId: session });
    resumable(await app.items("/UserItems/Resume", { ...page(), mediaTypes: "Video" }), videos.mp4);
  });

  it("downloads", async () => {
    await videoFile(app, `/Items/${id}/Download`, (await details(id)).MediaSources[0], app.headers());
    await notFound(app, `/Items/${id}/Download`);
  });
}
