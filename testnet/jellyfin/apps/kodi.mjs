// Jellyfin for Kodi 2.1.0. It copies the library into Kodi's database, and follows changes. The add-on has no downloads, and Kodi
// searches its own copy.

import assert from "node:assert/strict";
import { it } from "node:test";

import { Client, ITEM, ITEMS, address, mediaBrowser } from "../client.mjs";
import {
  POSITION, ids, image, reportPlayback, sameItems, subtitleFiles, subtitlesOf, until, videoFile, viewOf,
} from "../expect.mjs";
import { COMMANDS, byCodec, kodiProfile } from "./kodi-profile.mjs";

const FIELDS =
  "Path,Genres,SortName,Studios,Writer,Taglines,LocalTrailerCount,OfficialRating,CumulativeRunTimeTicks,ItemCounts," +
  "Metascore,AirTime,DateCreated,People,Overview,Etag,ShortOverview,ProductionLocations,Tags,ProviderIds,ParentId," +
  "RemoteTrailers,SpecialEpisodeNumbers,MediaSources,VoteCount,RecursiveItemCount,PrimaryImageAspectRatio";
const SYNC = {
  SortBy: "SortName", SortOrder: "Ascending", Fields: FIELDS, CollapseBoxSetItems: "False", IsVirtualUnaired: "False",
  LocationTypes: "FileSystem,Remote,Offline", IsMissing: "False", Recursive: "True",
};
const PROFILE = kodiProfile(
  2_147_483_000,
  { VideoCodec: "h264,hevc,mpeg4,mpeg2video,vc1,vp9,av1" },
  {
    Container: "m3u8",
    VideoCodec: "h264,hevc,mpeg4,mpeg2video,vc1,av1",
    AudioCodec: "aac,mp3,ac3,opus,flac,vorbis",
    MaxAudioChannels: "6",
  },
);
const QUEUE = "/Jellyfin.Plugin.KodiSyncQueue";
const OVERLAP_MS = 120_000;

export default function replay({ base, name, password, videos, admin }) {
  const device = { Client: "Kodi", Device: "Living%20room", DeviceId: "6A7B8C", Version: "2.1.0" };
  const app = new Client(base, (Token) => ({ authorization: mediaBrowser({ ...device, Token }, "") }));
  const id = videos.mp4.Id;
  const userItems = () => `/Users/${app.userId}/Items`;
  const fetchItem = async (Ids) => (await app.items(userItems(), { Ids, Fields: FIELDS }))[0];
  const playbackInfo = () => app.playbackInfo(id, { UserId: app.userId, DeviceProfile: PROFILE, AutoOpenLiveStream: true });
  // `filter` names the kinds to leave out.
  const readQueue = (LastUpdateDT) =>
    app.get(JSON, `${QUEUE}/${app.userId}/GetItems`, { LastUpdateDT, filter: "tvshows,musicvideos,music" });
  let library, received, upload, added;

  /** The add-on counts first, and then loads pages up to that count. */
  async function sync(ParentId, IncludeItemTypes) {
    const params = { ParentId, IncludeItemTypes, ...SYNC };
    const { TotalRecordCount: count } = await app.get(ITEMS, userItems(), {
      ...params,
      EnableTotalRecordCount: "True",
      Limit: 1,
    });
    const items = await app.items(userItems(), { ...params, EnableTotalRecordCount: "False", StartIndex: 0, Limit: 15 });
    assert.equal(items.length, count);
    return items;
  }

  /** The add-on takes its time from the header Date, in whole seconds. Waits for a second without earlier changes. */
  async function nextSecond() {
    const now = async () => (await app.get("PublicSystemInfo", "/System/Info/Public")) && Date.parse(app.serverDate);
    const start = await now();
    await until("the next second starts", async () => (await now()) > start);
    return new Date(app.serverDate).toISOString().replace(".000", "");
  }

  /** Makes a change. Returns the IDs in these lists of the socket's message, and of the queue that Kodi reads at its start. */
  async function notified(lists, change) {
    const named = (update) => lists.flatMap((list) => update[list]);
    const LastUpdateDT = await nextSecond();
    const earlier = received("LibraryChanged").length;
    await change();
    const sent = named(
      await until("LibraryChanged arrives", () =>
        received("LibraryChanged")
          .slice(earlier)
          .find((one) => named(one)[0]),
      ),
    );
    const queue = await readQueue(LastUpdateDT);
    const all = [...queue.ItemsAdded, ...queue.ItemsUpdated, ...queue.ItemsRemoved];
    assert.ok(
      Array.isArray(queue.UserDataChanged) && !all.includes(videos.vp9.Id),
      `an unchanged video in ${JSON.stringify(queue)}`,
    );
    return { sent, queued: named(queue), queue };
  }

  it("logs in", async () => {
    await app.get("PublicSystemInfo", "/system/info/public");
    await app.logIn({ username: name, Pw: password });
    await app.get("SystemInfo", "/system/info");
    await app.get("UserDto", `/Users/${app.userId}`);
    await app.get(JSON, "/System/Configuration");
    received = await app.connect({}, { authorization: mediaBrowser({ ...device, Token: app.token }) });
    const capabilities = { PlayableMediaTypes: "Audio,Video", SupportsMediaControl: true, SupportedCommands: COMMANDS.join() };
    await app.post("/Sessions/Capabilities/Full", capabilities);
    const [session] = await app.get("Array<SessionInfoDto>", "/Sessions", { DeviceId: device.DeviceId });
    assert.equal(session.DeviceId, device.DeviceId);
  });

  it("imports all videos", async () => {
    library = viewOf([...(await app.items(userItems())), ...(await app.items(`/Users/${app.userId}/Views`))], "movies").Id;
    assert.equal((await app.get(ITEM, `${userItems()}/${library}`)).CollectionType, "movies");
    const items = await sync(library, "Movie");
    sameItems(items, videos.all);
    // The sync hangs without a slash in the path.
    for (const item of items) assert.ok(item.Path?.includes("/") && item.DateCreated && item.Etag, JSON.stringify(item));
    const item = items.find(({ Id }) => Id === id);
    assert.match(item.Overview ?? "", /fx1 の説明文/);
    assert.ok(item.MediaSources[0].MediaStreams.some(({ Type, Codec }) => Type === "Video" && Codec === "h264"));
    await image(app, address(`/Items/${id}/Images/Primary/0`, { Format: "original", Tag: item.ImageTags.Primary }));
    assert.ok((await app.get("Array<ImageInfo>", `/Items/${id}/Images`)).some(({ ImageType }) => ImageType === "Primary"));
  });

  it("imports creators as sets", async () => {
    const sets = await sync(library, "BoxSet");
    sameItems((await Promise.all(sets.map((set) => sync(set.Id, "Movie")))).flat(), videos.all);
  });

  it("plays with subtitles", async () => {
    await app.items(`${userItems()}/${id}/Intros`);
    const { source } = await playbackInfo();
    assert.ok(source.Protocol === "File" && source.SupportsDirectPlay && !source.RequiresClosing);
    await videoFile(app, address(`/Videos/${id}/stream`, { static: true, MediaSourceId: source.Id, ApiKey: app.token }), source);
    await app.get(JSON, "/System/Configuration/encoding");
    assert.ok(subtitlesOf(source).every((stream) => stream.SupportsExternalStream && /^\/videos/i.test(stream.DeliveryUrl)));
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
    assert.equal((await fetchItem(id)).UserData.PlaybackPositionTicks, POSITION);
    const isThisVideo = ({ ItemId }) => ItemId === id;
    await until("UserDataChanged arrives", () => received("UserDataChanged").some((data) => data.UserDataList.some(isThisVideo)));
  });

  it("finds the sync queue", async () => {
    assert.equal((await app.get(JSON, `${QUEUE}/GetPluginSettings`)).IsEnabled, true);
    assert.ok(Date.parse((await app.get(JSON, `${QUEUE}/GetServerDateTime`)).ServerDateTime));
  });

  // The add-on treats added and updated videos alike, and then deletes the removed ones.
  it("learns of a new video", async () => {
    const { sent, queued, queue } = await notified(
      ["ItemsAdded", "ItemsUpdated"],
      async () => (upload = await admin.upload("Rain")),
    );
    added = (await sync(library, "Movie")).find(({ Name }) => Name === "Rain").Id;
    assert.ok(
      sent.includes(added) && queued.includes(added) && !queue.ItemsRemoved.includes(added),
      JSON.stringify({ sent, queue }),
    );
    assert.match((await fetchItem(added)).Path, /\//);
    assert.ok(ids(await app.get(`Array<${ITEM}>`, `/Items/${added}/Ancestors`, { UserId: app.userId })).includes(library));
  });

  it("learns of a changed video", async () => {
    const { sent, queued, queue } = await notified(["ItemsAdded", "ItemsUpdated"], async () => {
      await admin.rename(upload, "Hail");
      await until("the title changes", async () => (await fetchItem(added)).Name === "Hail");
    });
    assert.ok(
      sent.includes(added) && queued.includes(added) && !queue.ItemsRemoved.includes(added),
      JSON.stringify({ sent, queue }),
    );
  });

  it("learns of a hidden video", async () => {
    const { sent, queued, queue } = await notified(["ItemsRemoved"], () => admin.hide(upload));
    assert.ok(sent.includes(added) && queued.includes(added), JSON.stringify({ sent, queue }));
    sameItems(await sync(library, "Movie"), videos.all);
  });

  it("gets only the last state of a video from the two minutes that it reads again", async () => {
    const LastUpdateDT = new Date(Date.parse(app.serverDate) - OVERLAP_MS).toISOString().replace(".000", "");
    const queue = await readQueue(LastUpdateDT);
    assert.deepEqual(queue.ItemsRemoved, [added]);
    assert.ok(![...queue.ItemsAdded, ...queue.ItemsUpdated].includes(added), JSON.stringify(queue));
  });
}
