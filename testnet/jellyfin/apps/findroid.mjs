// Findroid 1.1.0. Its player, its downloads and its image loader send no token.

import assert from "node:assert/strict";
import { it } from "node:test";

import { Client, ITEM, address, kotlinHeaders, uuid } from "../client.mjs";
import { ids, image, notFound, reportPlayback, resumable, sameItems, subtitleFiles, videoFile, viewOf } from "../expect.mjs";

const BIT_RATE = 1_000_000_000;
const PROFILE = {
  Name: "Direct play all", MaxStaticBitrate: BIT_RATE, MaxStreamingBitrate: BIT_RATE,
  DirectPlayProfiles: [], TranscodingProfiles: [], ContainerProfiles: [], CodecProfiles: [],
  SubtitleProfiles: [{ Format: "srt", Method: "External" }, { Format: "ass", Method: "External" }],
};
/** The app chooses the parser by the codec alone, and reads `webvtt` as SRT. */
const PARSERS = { subrip: "srt", webvtt: "srt", ass: "ass" };

export default function replay({ base, name, password, videos }) {
  const app = new Client(base, kotlinHeaders("Findroid", "1.1.0"));
  const id = uuid(videos.mp4.Id);
  const user = () => ({ userId: uuid(app.userId) });
  const list = (params) => app.items("/Items", { ...user(), ...params });
  const sorted = { recursive: true, sortBy: "SortName", sortOrder: "Ascending" };
  const library = async (type) => uuid(viewOf(await list(), type).Id);
  const playbackInfo = () =>
    app.playbackInfo(id, { UserId: uuid(app.userId), MaxStreamingBitrate: BIT_RATE, DeviceProfile: PROFILE });

  it("logs in", async () => {
    assert.equal((await app.get("PublicSystemInfo", "/System/Info/Public")).ProductName, "Jellyfin Server");
    await app.get("Array<UserDto>", "/Users/Public");
    await app.get("BrandingOptionsDto", "/Branding/Configuration");
    assert.equal(await app.get("boolean", "/QuickConnect/Enabled"), true);
    const { Secret: secret } = await app.send("POST", "/QuickConnect/Initiate", {}, undefined, "QuickConnectResult");
    assert.equal((await app.get("QuickConnectResult", "/QuickConnect/Connect", { secret })).Authenticated, false);
    await app.logIn({ Username: name, Pw: password });
    const supportedCommands = ["VolumeUp", "DisplayMessage", "Play", "PlayState", "PlayNext", "PlayMediaSource"];
    await app.post("/Sessions/Capabilities", undefined, {
      playableMediaTypes: "Video",
      supportedCommands,
      supportsMediaControl: true,
    });
    assert.ok((await app.get("UserDto", "/Users/Me")).Configuration);
  });

  it("fills the home screen", async () => {
    const parentId = uuid(viewOf(await app.items("/UserViews", user()), "movies").Id);
    sameItems(await app.get(`Array<${ITEM}>`, "/Items/Latest", { ...user(), parentId, limit: 16 }), videos.all);
    await app.items("/Items/Suggestions", { ...user(), limit: 6, type: ["Movie", "Series"] });
    assert.deepEqual(await app.items("/Shows/NextUp", { ...user(), limit: 24, enableResumable: false }), []);
  });

  it("lists all videos with their images", async () => {
    const items = await list({
      parentId: await library("movies"),
      includeItemTypes: "Movie",
      ...sorted,
      startIndex: 0,
      limit: 30,
    });
    sameItems(items, videos.all);
    for (const item of items)
      await image(app, address(`/items/${uuid(item.Id)}/Images/Primary`, { tag: item.ImageTags.Primary }));
  });

  it("lists creators and favourites without a limit", async () => {
    const creators = await list({
      parentId: await library("boxsets"),
      includeItemTypes: "BoxSet",
      ...sorted,
      startIndex: 0,
      limit: 30,
    });
    const lists = await Promise.all(creators.map((creator) => list({ ...sorted, parentId: uuid(creator.Id), recursive: false })));
    sameItems(lists.flat(), videos.all);
    assert.ok((await app.send("POST", `/UserFavoriteItems/${id}`, {}, undefined, "UserItemDataDto")).IsFavorite);
    sameItems(await list({ filters: "IsFavorite", includeItemTypes: ["Movie", "Series", "Episode"], recursive: true }), [
      videos.mp4,
    ]);
  });

  it("searches", async () => {
    sameItems(await list({ searchTerm: "うさぎ", includeItemTypes: ["Movie", "Series"], recursive: true }), videos.archived);
  });

  it("plays and downloads the source of the details", async () => {
    const item = await app.get(ITEM, `/Items/${id}`, user());
    assert.ok(item.CanDownload && item.PlayAccess !== "None");
    const { source } = await playbackInfo();
    assert.equal(source.Id, item.MediaSources[0].Id);
    // For the protocol File, the app builds an address with nothing but IDs.
    assert.equal(source.Protocol, "Http");
    await videoFile(app, new URL(source.Path), source);
    await notFound(app, address(`/Videos/${id}/stream`, { static: true, mediaSourceId: source.Id }));
    await app.get("MediaSegmentDtoQueryResult", `/MediaSegments/${id}`);
  });

  it("reads subtitles by their codec", async () => {
    const danmaku = await subtitleFiles(app, (await playbackInfo()).source, (stream) => PARSERS[stream.Codec]);
    assert.ok(danmaku.includes("\\move("));
  });

  it("resumes", async () => {
    const state = { CanSeek: true, IsPaused: false, IsMuted: false, RepeatMode: "RepeatNone", PlaybackOrder: "Default" };
    await reportPlayback(app, { ItemId: id, PlayMethod: "DirectPlay", ...state }, { ItemId: id, Failed: false });
    resumable(await app.items("/UserItems/Resume", { ...user(), limit: 12, includeItemTypes: ["Movie", "Episode"] }), videos.mp4);
  });

  it("sorts the whole library by the date played", async () => {
    const order = { sortBy: "DatePlayed", sortOrder: "Descending", startIndex: 0, limit: 30 };
    const items = await list({ parentId: await library("movies"), includeItemTypes: "Movie", recursive: true, ...order });
    sameItems(items, videos.all);
    assert.equal(ids(items)[0], videos.mp4.Id);
  });
}
