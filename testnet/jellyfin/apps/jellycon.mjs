// JellyCon 1.0.1. Kodi opens videos, subtitles and images without a token. The add-on has no downloads.

import assert from "node:assert/strict";
import { it } from "node:test";

import { Client, ITEM, address, mediaBrowser } from "../client.mjs";
import {
  image, notFound, reportPlayback, resumable, sameItems, subtitleFiles, subtitlesOf, until, videoFile, viewOf,
} from "../expect.mjs";
import { COMMANDS, byCodec, kodiProfile } from "./kodi-profile.mjs";

const FIELDS =
  "DateCreated,EpisodeCount,SeasonCount,Path,Genres,Studios,Etag,Taglines,SortName,RecursiveItemCount,ChildCount," +
  "ProductionLocations,CriticRating,OfficialRating,CommunityRating,PremiereDate,ProductionYear,AirTime,Status,Tags," +
  "MediaStreams,Overview";
const MOVIES = {
  IncludeItemTypes: "Movie",
  CollapseBoxSetItems: "False",
  GroupItemsIntoCollections: "False",
  Recursive: "True",
  IsMissing: "False",
};
const BIT_RATE = 100_000_000;
const PROFILE = kodiProfile(
  BIT_RATE,
  {},
  { Container: "ts", Protocol: "hls", VideoCodec: "h264", AudioCodec: "ac3", MaxAudioChannels: "8" },
);

export default function replay({ base, name, password, videos }) {
  const described = mediaBrowser({ Client: "Kodi JellyCon", Device: "JellyCon", DeviceId: "3d4e5f", Version: "1.0.1" });
  // Only the token has no quotes.
  const app = new Client(base, (token) => ({ authorization: token ? `${described}, Token=${token}` : described }));
  const id = videos.mp4.Id;
  const list = (params) => app.items(`/Users/${app.userId}/Items`, { ...MOVIES, Fields: FIELDS, ImageTypeLimit: 1, ...params });
  const library = async () => viewOf(await app.items(`/Users/${app.userId}/Views`), "movies").Id;
  const menu = async (path) => app.items(path, {
    ...MOVIES, UserId: app.userId, ParentId: await library(), SortBy: "SortName", SortOrder: "Ascending",
    EnableTotalRecordCount: "False", EnableUserData: "False",
  });
  const playbackInfo = () =>
    app.playbackInfo(
      id,
      { UserId: app.userId, DeviceProfile: PROFILE, AutoOpenLiveStream: true },
      { MaxStreamingBitrate: BIT_RATE },
    );

  it("logs in", async () => {
    await app.get("PublicSystemInfo", "/System/Info/Public");
    await app.get("Array<UserDto>", "/Users/Public");
    await app.logIn({ username: name, pw: password });
  });

  it("shows all videos with descriptions, streams and images", async () => {
    const items = await list({ ParentId: await library() });
    sameItems(items, videos.all);
    const item = items.find(({ Id }) => Id === id);
    assert.match(item.Overview ?? "", /fx1 の説明文/);
    assert.deepEqual(
      item.MediaStreams.filter(({ Type }) => Type === "Video").map(({ Codec, Width }) => [Codec, Width]),
      [["h264", 640]],
    );
    await image(app, address(`/Items/${id}/Images/Primary/0`, { Format: "original", Tag: item.ImageTags.Primary }));
  });

  it("fills the menus Years and Decades", async () => {
    assert.ok((await menu("/Years")).some(({ Name }) => Name === "2023"));
    sameItems(await list({ Years: "2023", SortBy: "Name" }), videos.archived);
    assert.deepEqual(await list({ Years: "1990,1991,1992,1993,1994,1995,1996,1997,1998,1999", SortBy: "Name" }), []);
  });

  it("fills the menu Tags", async () => {
    const tag = (await menu("/Tags")).find(({ Name }) => Name === "アニメ");
    sameItems(await list({ TagIds: tag.Id, SortBy: "Name" }), videos.archived);
  });

  it("searches", async () => {
    const search = { searchTerm: "うさぎ", IncludeItemTypes: "movie", IncludeMedia: "True", Limit: 16 };
    sameItems(await list(search), videos.archived);
  });

  it("plays with the session's ID as its only credential", async () => {
    await app.get(ITEM, `/Users/${app.userId}/Items/${id}`, { format: "json" });
    const { source, session } = await playbackInfo();
    assert.ok(source.SupportsDirectPlay || source.SupportsDirectStream);
    const stream = (video, PlaySessionId) =>
      address(`/Videos/${video}/stream`, { static: "True", PlaySessionId, MediaSourceId: video });
    await videoFile(app, stream(source.Id, session), source);
    await notFound(app, stream(source.Id, source.Id));
    await notFound(app, stream(videos.vp9.Id, session));
    await app.get("MediaSegmentDtoQueryResult", `/MediaSegments/${id}`);
  });

  it("loads subtitles and scrolling danmaku", async () => {
    const { source } = await playbackInfo();
    assert.ok(subtitlesOf(source).every((stream) => stream.IsTextSubtitleStream && stream.SupportsExternalStream));
    assert.ok((await subtitleFiles(app, source, byCodec)).includes("\\move("));
  });

  it("resumes", async () => {
    const { source, session } = await playbackInfo();
    await reportPlayback(app, {
      ItemId: id,
      MediaSourceId: source.Id,
      PlaySessionId: session,
      PlayMethod: "DirectStream",
      CanSeek: true,
    });
    resumable(await list({ ParentId: await library(), Filters: "IsResumable", SortBy: "DatePlayed", Limit: 20 }), videos.mp4);
  });

  it("has a session that Kotlin apps can decode and send a message to", async () => {
    const received = await app.connect();
    const capabilities = { SupportsMediaControl: true, PlayableMediaTypes: ["Video", "Audio"], SupportedCommands: COMMANDS };
    await app.post("/Sessions/Capabilities/Full", capabilities);
    const [session] = await app.get("Array<SessionInfoDto>", "/Sessions");
    assert.ok(session.SupportedCommands.includes("PlayState"));
    await app.post(`/Sessions/${session.Id}/Message`, { Header: "Dinner", Text: "It is ready" });
    const command = await until("the message arrives", () => received("GeneralCommand")[0]);
    assert.deepEqual([command.Name, command.Arguments.Text], ["DisplayMessage", "It is ready"]);
  });
}
