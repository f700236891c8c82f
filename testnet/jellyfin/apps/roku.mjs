// Jellyfin for Roku 3.2.3. Its player sends the token, but its images have none. The app has no downloads.

import assert from "node:assert/strict";
import { it } from "node:test";

import { Client, ITEM, address, mediaBrowser } from "../client.mjs";
import {
  byExtension, image, notFound, reportPlayback, resumable, sameItems, subtitleFiles, subtitlesOf, videoFile, viewOf,
} from "../expect.mjs";

const CODECS = { VideoCodec: "h264,mpeg4 avc,vp8,vp9,hevc,h265", AudioCodec: "mp3,flac,alac,aac,opus,vorbis" };
const PROFILE = {
  Name: "Official Roku Client",
  Id: "5d6e7f80-1234-5678-9abc-def012345678",
  MaxStreamingBitrate: 120_000_000,
  MaxStaticBitrate: 100_000_000,
  DirectPlayProfiles: ["mp4,mov,m4v", "mkv,webm", "hls", "ts"].map((Container) => ({ Type: "Video", Container, ...CODECS })),
  TranscodingProfiles: ["ts", "mp4"].map((Container) => ({
    Type: "Video",
    Container,
    Context: "Streaming",
    Protocol: "hls",
    VideoCodec: "h264",
    AudioCodec: "aac",
    MaxAudioChannels: "2",
    MinSegments: 1,
    SegmentLength: 6,
    BreakOnNonKeyFrames: false,
  })),
  SubtitleProfiles: ["vtt", "srt", "ttml", "sub"].map((Format) => ({ Format, Method: "External" })),
};

export default function replay({ base, name, password, videos }) {
  const app = new Client(base, (Token, UserId) => ({
    authorization: mediaBrowser({
      Client: "Jellyfin Roku",
      Device: "Roku Ultra (4800X)",
      Version: "3.2.3",
      UserId,
      DeviceId: "5d6e7f",
      Token,
    }),
  }));
  const id = videos.mp4.Id;
  const library = async () => viewOf(await app.items("/UserViews", { userId: app.userId }), "movies").Id;
  const grid = async (path, params) =>
    app.items(path, {
      userid: app.userId,
      parentid: await library(),
      limit: 100,
      startindex: 0,
      sortby: "SortName",
      sortorder: "Ascending",
      recursive: true,
      fields: "Overview, RecursiveItemCount",
      studioids: "",
      genreids: "",
      includeitemtypes: "Movie",
      ...params,
    });
  const playbackInfo = () => app.playbackInfo(id, { DeviceProfile: PROFILE, AlwaysBurnInSubtitleWhenTranscoding: true }, {
    UserId: app.userId, StartTimeTicks: 0, IsPlayback: true, AutoOpenLiveStream: true, MaxStreamingBitrate: 140_000_000,
    MaxStaticBitrate: 140_000_000, mediasourceid: id, audiostreamindex: 1,
  });

  it("logs in", async () => {
    await app.get("PublicSystemInfo", "/System/Info/Public");
    await app.get("Array<UserDto>", "/Users/Public");
    await app.logIn({ Username: name, Pw: password }, { format: "json" });
    await app.get("UserDto", `/Users/${app.userId}`);
    await app.get("DisplayPreferencesDto", "/DisplayPreferences/usersettings", { userId: app.userId, client: "emby" });
    const capabilities = { PlayableMediaTypes: ["Audio", "Video", "Photo"], SupportedCommands: [], SupportsMediaControl: false };
    await app.post("/Sessions/Capabilities/Full", {
      ...capabilities,
      SupportsPersistentIdentifier: true,
      DeviceProfile: PROFILE,
    });
  });

  it("gets genres as strings, because objects crash it", async () => {
    const filters = await app.get("QueryFiltersLegacy", "/items/filters", { userid: app.userId, parentid: await library() });
    assert.ok(filters.Genres.includes("アニメ"));
  });

  it("lists all videos with descriptions and images", async () => {
    const items = await grid("/Items");
    sameItems(items, videos.all);
    const item = items.find(({ Id }) => Id === id);
    assert.match(item.Overview ?? "", /fx1 の説明文/);
    await image(
      app,
      address(`/Items/${id}/Images/Primary`, { maxHeight: 440, maxWidth: 295, quality: 90, Tag: item.ImageTags.Primary }),
    );
  });

  it("lists a genre, but gets no thumbnails by ID alone", async () => {
    const genre = (await grid("/Genres")).find(({ Name }) => Name === "アニメ");
    sameItems(await grid("/Items", { genreids: genre.Id }), videos.archived);
    await notFound(app, `/items/${id}/images/primary/0`);
  });

  it("searches", async () => {
    const search = {
      userid: app.userId,
      searchTerm: "Snow",
      EnableTotalRecordCount: false,
      ImageTypeLimit: 1,
      Recursive: true,
      limit: 100,
    };
    const types = "LiveTvChannel,Movie,BoxSet,Series,Episode,Video,Audio,MusicAlbum,MusicArtist,Playlist";
    const fields = "ChildCount, ItemCounts, Genres, RecursiveItemCount";
    sameItems(await app.items("/Items", { ...search, IncludeItemTypes: types, fields }), [videos.upload]);
    // The app appends these results.
    assert.deepEqual(await app.items("/Persons", search), []);
    assert.deepEqual(await app.items("/Items", { ...search, IncludeItemTypes: "LiveTvProgram", IsMovie: false }), []);
  });

  // For each listed image the app builds an address without a tag, and prefers it to the address with a tag.
  it("gets an empty list of images, and no image by ID alone", async () => {
    assert.deepEqual(await app.get("Array<ImageInfo>", `/items/${id}/images`), []);
    await notFound(app, address(`/Items/${id}/Images/Primary`, { maxHeight: 384, maxWidth: 196, quality: 90 }));
  });

  it("plays with subtitles, and without a logo", async () => {
    await app.get(ITEM, `/Items/${id}`, { userid: app.userId, fields: "Chapters,Trickplay" });
    await notFound(app, `/items/${id}/images/logo/0`, { method: "HEAD", headers: app.headers() });
    await app.items(`/videos/${id}/additionalparts`);
    const { source, session } = await playbackInfo();
    assert.ok(source.SupportsDirectPlay && source.Protocol === "File");
    const params = {
      Static: true,
      Container: source.Container,
      PlaySessionId: session,
      AudioStreamIndex: 1,
      mediasourceid: source.Id,
    };
    await videoFile(app, address(`/Videos/${id}/stream`, params), source, app.headers());
    await subtitleFiles(app, source, byExtension);
  });

  it("loads subtitles with the setting Custom Subtitles, which drops the query", async () => {
    const { source } = await playbackInfo();
    for (const stream of subtitlesOf(source)) stream.DeliveryUrl = stream.DeliveryUrl.replace(/(?<=\.vtt).*/, "");
    await subtitleFiles(app, source, () => "vtt");
  });

  it("resumes", async () => {
    const { session } = await playbackInfo();
    await reportPlayback(app, { ItemId: id, PlaySessionId: session, IsPaused: false });
    const row = { recursive: true, sortby: "DatePlayed", sortorder: "Descending", filters: "IsResumable", mediatypes: "video" };
    resumable(
      await app.items("/UserItems/Resume", { ...row, excludeitemtypes: "book", enabletotalrecordcount: false }),
      videos.mp4,
    );
  });
}
