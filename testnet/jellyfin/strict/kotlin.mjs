// Facts about the Kotlin SDK that the TypeScript declarations lack. Where its versions 1.7.1, 1.8.12 and 1.9.0-beta.3 differ, the
// strictest one counts. The tables cover the models that a node sends.

const words = (text) => text.trim().split(/\s+/);

/** Kotlin requires every field that TypeScript declares without `null`, except these. */
export const OPTIONAL = {
  AuthenticationResult: words("User SessionInfo"),
  BaseItemDto: words(`Audio ChannelType CollectionType CurrentProgram ExtraType ImageBlurHashes ImageOrientation IsoType
    LocationType MediaType PlayAccess UserData Video3DFormat VideoType`),
  BaseItemPerson: words("Type ImageBlurHashes"),
  ClientCapabilitiesDto: words("DeviceProfile"),
  MediaSegmentDto: words("Type"),
  MediaSourceInfo: words("EncoderProtocol IsoType Timestamp UseMostCompatibleTranscodingProfile Video3DFormat VideoType"),
  MediaStream: words("AudioSpatialFormat DeliveryMethod VideoRange VideoRangeType"),
  PlaybackInfoResponse: words("ErrorCode"),
  PlayerStateInfo: words("PlayMethod"),
  SessionInfoDto: words("Capabilities NowPlayingItem NowViewingItem PlayState TranscodingInfo"),
  SystemInfo: words("CanLaunchWebBrowser CanSelfRestart HasUpdateAvailable"),
  UserDto: words("Configuration Policy"),
  UserPolicy: words("EnableCollectionManagement EnableLyricManagement EnableSubtitleManagement"),
};

/** Required although TypeScript allows `null`. */
export const REQUIRED = { UserDto: words("HasPassword HasConfiguredPassword HasConfiguredEasyPassword") };

/** Strings that Kotlin parses as UUIDs. */
export const UUIDS = {
  BaseItemDto: words(`Id AlbumId ChannelId ParentArtItemId ParentBackdropItemId ParentId ParentLogoItemId ParentPrimaryImageItemId
    ParentThumbItemId SeasonId SeriesId`),
  BaseItemPerson: words("Id"),
  DeviceProfile: words("Id"),
  GeneralCommand: words("ControllingUserId"),
  MediaSegmentDto: words("Id ItemId"),
  NameGuidPair: words("Id"),
  QueueItem: words("Id"),
  SessionInfoDto: words("UserId"),
  SessionUserInfo: words("UserId"),
  UserConfiguration: words("GroupedFolders LatestItemsExcludes MyMediaExcludes OrderedViews"),
  UserDataChangeInfo: words("UserId"),
  UserDto: words("Id"),
  UserItemDataDto: words("ItemId"),
  UserPolicy: words("BlockedChannels BlockedMediaFolders EnabledChannels EnabledFolders"),
};

/** Strings that Kotlin parses as dates, in every model. */
export const DATES = words(`DateAdded DateCreated DateLastMediaAdded EndDate ImageDateModified LastActivityDate LastLoginDate
  LastPausedDate LastPlaybackCheckIn LastPlayedDate PremiereDate StartDate`);

/** Numbers have 32 bits and no fraction, except these. */
export const LONGS = /Ticks$|^Size$/;
export const FLOATS = words(`AlbumNormalizationGain Altitude Aperture AverageFrameRate CommunityRating CompletionPercentage
  CriticRating ExposureTime FocalLength Framerate Latitude Level Longitude NormalizationGain PlayedPercentage
  PrimaryImageAspectRatio Rating RealFrameRate ReferenceFrameRate ShutterSpeed`);

/** Maps whose keys are values of an enum. */
export const MAP_KEYS = { ImageTags: "ImageType", ImageBlurHashes: "ImageType" };

/** Maps without `null` values, although TypeScript allows them. */
export const MAPS_WITHOUT_NULL = words("Arguments ImageBlurHashes ImageTags Trickplay");

/** Enum values that 1.7.1 does not know yet. */
export const NEWER_VALUES = {
  PersonKind: words("Narrator"),
  TranscodeReason: words("StreamCountExceedsLimit VideoRotationNotSupported"),
  VideoRangeType: words("DOVIInvalid DOVIWithEL DOVIWithELHDR10Plus DOVIWithHDR10Plus"),
};
