// The parts of a request that both add-ons for Kodi send alike.

const SUBTITLE_FORMATS = ["srt", "ass", "sub", "ssa", "smi", "pgssub", "dvdsub", "pgs"];

/** Both add-ons write `Playstate`, where Jellyfin's enum has `PlayState`. */
export const COMMANDS = [
  "MoveUp",
  "Select",
  "GoHome",
  "DisplayMessage",
  "SetVolume",
  "PlayNext",
  "Play",
  "Playstate",
  "PlayMediaSource",
];

export const kodiProfile = (bitRate, directPlay, transcoding) => ({
  Name: "Kodi", MaxStaticBitrate: bitRate, MaxStreamingBitrate: bitRate, TimelineOffsetSeconds: 5,
  DirectPlayProfiles: [{ Type: "Video", ...directPlay }, { Type: "Audio" }, { Type: "Photo" }],
  TranscodingProfiles: [{ Type: "Video", ...transcoding }, { Type: "Audio" }, { Type: "Photo", Container: "jpeg" }],
  ResponseProfiles: [], ContainerProfiles: [], CodecProfiles: [],
  SubtitleProfiles: SUBTITLE_FORMATS.flatMap((Format) => [{ Format, Method: "External" }, { Format, Method: "Embed" }]),
});

/** Both add-ons save a subtitle with its codec as the extension. */
export const byCodec = (stream) => stream.Codec.replace("subrip", "srt");
