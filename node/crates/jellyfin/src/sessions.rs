//! The apps that are in use: their list, and remote control of one app by another. Users see and
//! control only their own apps.

use std::{collections::BTreeMap, num::NonZeroUsize, sync::Arc};

use axum::{
    Extension, Json,
    extract::Path,
    http::{HeaderMap, StatusCode, header},
};
use horahora_accounts::UserRow;
use horahora_protocol::{NodeId, NodeKey, Timestamp, VideoId};
use horahora_system::{clock, identity};
use horahora_web_services::{
    Service,
    apps::{device::Device, ids::ItemId, query::Params},
    auth::rights::{Need::Viewer, Routes, Subject},
    error::ApiError,
};
use lru::LruCache;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::mpsc;

use crate::{
    asker::AppUser,
    body::Body,
    item::server_id,
    types::{UserData, date},
};

/// Maximum number of apps.
const APPS: NonZeroUsize = NonZeroUsize::new(1_000).expect("it is not zero");
/// Maximum number of open connections of an app. A new one replaces the oldest.
const CONNECTIONS: usize = 8;
/// Time after which an app without a connection is no longer listed.
const ACTIVE_MS: u64 = 60 * 60_000;
/// Maximum number of messages that wait for an app.
const WAITING: usize = 32;

/// The apps in use. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct Sessions(Arc<Mutex<LruCache<ItemId, Session>>>);

impl Default for Sessions {
    fn default() -> Self {
        Self(Arc::new(Mutex::new(LruCache::new(APPS))))
    }
}

/// An app on a device of a user.
#[derive(Debug, Clone)]
pub(crate) struct Session {
    id: ItemId,
    person: NodeId,
    name: String,
    device: Device,
    /// Time of the last request by the system clock and by the steady clock.
    seen: (Timestamp, Timestamp),
    /// Abilities that the app reported.
    abilities: Body,
    /// Last video and position that the app reported.
    played: Option<(VideoId, u64)>,
    /// Connections to the app, newest last. A browser has one for each tab.
    connections: Vec<mpsc::Sender<String>>,
    /// Last time at which a connection to the app was known to work.
    pub(super) reached: Option<Timestamp>,
}

impl Session {
    fn is_listed(&self) -> bool {
        self.is_connected() || clock::steady().ms_since(self.seen.1) < ACTIVE_MS
    }

    fn is_connected(&self) -> bool {
        self.connections.iter().any(|one| !one.is_closed())
    }

    /// Whether other apps can control this one.
    fn is_controlled(&self) -> bool {
        self.is_connected() && self.abilities.flag("SupportsMediaControl").unwrap_or(false)
    }

    /// The session in the form of the API (`SessionInfoDto`).
    pub(super) fn info(&self, server: ItemId) -> Value {
        let abilities = &self.abilities;
        // Apps send names in any case and lists as one text, but other apps read only the exact names.
        let known = |field: &str, names: &[&'static str]| -> Vec<_> {
            let sent = abilities.list(field).into_iter().chain(abilities.text(field));
            sent.flat_map(|list| list.split(',')).filter_map(|name| spelling(names, name.trim())).collect()
        };
        let (media, commands) =
            (known("PlayableMediaTypes", &MEDIA_TYPES), known("SupportedCommands", &GENERAL));
        let controlled = self.is_controlled();
        json!({
            "Id": self.id, "UserId": ItemId::of_key(&self.person), "UserName": self.name, "ServerId": server,
            "Client": self.device.app, "DeviceName": self.device.name, "DeviceId": self.device.id,
            "ApplicationVersion": self.device.version, "LastActivityDate": date(self.seen.0),
            "LastPlaybackCheckIn": date(self.seen.0), "IsActive": true, "HasCustomDeviceName": false,
            "SupportsMediaControl": controlled, "SupportsRemoteControl": controlled,
            "PlayableMediaTypes": media, "SupportedCommands": commands, "AdditionalUsers": [], "NowPlayingQueue": [],
            "PlayState": {
                "CanSeek": false, "IsPaused": false, "IsMuted": false, "RepeatMode": "RepeatNone",
                "PlaybackOrder": "Default",
            },
            "Capabilities": {
                "PlayableMediaTypes": media, "SupportedCommands": commands, "SupportsMediaControl": controlled,
                "SupportsPersistentIdentifier": true,
            },
        })
    }
}

impl Sessions {
    /// Notes that an app is in use, and returns its session. `token` is the app's token.
    pub(super) fn seen(&self, user: &UserRow, token: &str, device: &Device) -> Session {
        let id = id(token);
        let seen = (clock::now(), clock::steady());
        let mut all = self.0.lock();
        let new = || Session {
            id,
            person: user.id,
            name: user.name.clone(),
            device: device.clone(),
            seen,
            abilities: Body::default(),
            played: None,
            connections: Vec::new(),
            reached: None,
        };
        let session = all.get_or_insert_mut(id, new);
        session.seen = seen;
        // Some apps open their connection without a description of the device, or only with its ID.
        if !device.name.is_empty() {
            session.device = device.clone();
        }
        session.clone()
    }

    /// Adds a connection to the session with a token, and returns the messages for it.
    pub(super) fn connect(&self, token: &str) -> mpsc::Receiver<String> {
        let (sender, messages) = mpsc::channel(WAITING);
        self.change(id(token), |session| {
            session.connections.retain(|one| !one.is_closed());
            let too_many = (session.connections.len() + 1).saturating_sub(CONNECTIONS);
            session.connections.drain(..too_many);
            session.connections.push(sender);
        });
        messages
    }

    /// Notes that a message arrived on a connection.
    pub(super) fn received(&self, token: &str) {
        self.change(id(token), |session| {
            session.seen = (clock::now(), clock::steady());
            session.reached = Some(session.seen.0);
        });
    }

    pub(super) fn end(&self, token: &str) {
        self.0.lock().pop(&id(token));
    }

    /// Ends the earlier sessions of a device that logs in again.
    pub(super) fn replace(&self, user: &NodeId, device: &Device) {
        let mut all = self.0.lock();
        let same = |one: &Session| {
            one.person == *user && (&one.device.app, &one.device.id) == (&device.app, &device.id)
        };
        let old: Vec<_> = all.iter().filter(|(_, one)| same(one)).map(|(id, _)| *id).collect();
        for id in old {
            all.pop(&id);
        }
    }

    pub(super) fn repeats(&self, headers: &HeaderMap, video: &VideoId, position_ms: u64) -> bool {
        let (mut repeats, played) = (false, Some((video.clone(), position_ms)));
        self.change(id(token(headers)), |session| {
            repeats = session.played == played;
            session.played = played;
        });
        repeats
    }

    fn change(&self, id: ItemId, change: impl FnOnce(&mut Session)) {
        if let Some(session) = self.0.lock().get_mut(&id) {
            change(session);
        }
    }

    /// The apps of a user, last used first.
    fn of(&self, user: &NodeId) -> Vec<Session> {
        let all = self.0.lock();
        all.iter()
            .map(|(_, session)| session)
            .filter(|one| one.person == *user && one.is_listed())
            .cloned()
            .collect()
    }

    /// Sends a message to another app of the user.
    fn send(&self, asker: &AppUser, to: &str, kind: &str, data: &Value) -> Result<StatusCode, ApiError> {
        let to = ItemId::parse(to);
        let session = self.of(asker.me()).into_iter().find(|session| Some(session.id) == to);
        let message = "This app is not open any more.";
        let unknown = || ApiError::not_found("unknown-session", message);
        let open = |session: Session| session.connections.into_iter().rfind(|one| !one.is_closed());
        let newest = session.and_then(open).ok_or_else(unknown)?;
        newest.try_send(message_of(kind, data)).map_err(|_| unknown())?;
        Ok(StatusCode::NO_CONTENT)
    }

    /// Sends the new marks or position of an item to all apps of a user.
    pub(super) fn marks_changed(&self, user: &NodeId, marks: &UserData) {
        let message = marks_message(user, marks);
        for one in self.of(user).iter().flat_map(|session| &session.connections) {
            // An app that does not read its messages sees the marks when it loads the item again.
            let _ = one.try_send(message.clone());
        }
    }

    /// Sends a command that is not for the player.
    fn command(
        &self,
        asker: &AppUser,
        to: &str,
        name: &str,
        arguments: &Value,
    ) -> Result<StatusCode, ApiError> {
        let from = ItemId::of_key(asker.me());
        // Apps read all arguments as texts, and reject null.
        let arguments = arguments.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null());
        let as_text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let arguments: BTreeMap<_, _> = arguments.map(|(name, value)| (name, as_text(value))).collect();
        let data =
            json!({ "Name": named(&GENERAL, name)?, "Arguments": arguments, "ControllingUserId": from });
        self.send(asker, to, "GeneralCommand", &data)
    }
}

/// The ID of the session with a token. Each app on each device has its own token, and sends it with every request.
fn id(token: &str) -> ItemId {
    ItemId::of("session", &horahora_accounts::Sessions::id_of(token))
}

/// The token of a request. `paths` has moved it to this header.
pub(super) fn token(headers: &HeaderMap) -> &str {
    let sent = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
    sent.and_then(|value| value.strip_prefix("Bearer ")).unwrap_or_default()
}

pub(super) fn marks_message(user: &NodeId, marks: &UserData) -> String {
    message_of("UserDataChanged", &json!({ "UserId": ItemId::of_key(user), "UserDataList": [marks] }))
}

pub(super) fn message_of(kind: &str, data: &Value) -> String {
    json!({ "MessageType": kind, "MessageId": ItemId::of("message", &identity::token()), "Data": data })
        .to_string()
}

pub(super) fn routes() -> Routes {
    Routes::default()
        .get("/jellyfin/sessions", Viewer, list)
        .post("/jellyfin/sessions/capabilities", Viewer, describe)
        .post("/jellyfin/sessions/capabilities/full", Viewer, describe)
        .post("/jellyfin/sessions/{session}/playing", Viewer.of(Subject::Record), play)
        .post("/jellyfin/sessions/{session}/playing/{command}", Viewer.of(Subject::Record), control)
        .post("/jellyfin/sessions/{session}/command", Viewer.of(Subject::Record), command)
        .post("/jellyfin/sessions/{session}/command/{command}", Viewer.of(Subject::Record), short_command)
        .post("/jellyfin/sessions/{session}/system/{command}", Viewer.of(Subject::Record), short_command)
        .post("/jellyfin/sessions/{session}/message", Viewer.of(Subject::Record), show_message)
}

/// `GET /Sessions`
async fn list(
    key: Service<NodeKey>,
    Extension(sessions): Extension<Sessions>,
    asker: AppUser,
    params: Params,
    headers: HeaderMap,
) -> Json<Vec<Value>> {
    let device = Device::of(&headers, &params);
    if !device.id.is_empty() {
        sessions.seen(&asker.person, token(&headers), &device);
    }
    // Apps look for themselves, for one device, or for those that they can control.
    let (wanted, controlled) = (params.text("deviceId"), params.text("controllableByUserId").is_some());
    let found = sessions.of(asker.me()).into_iter();
    let found = found.filter(|session| wanted.is_none_or(|id| session.device.id == id));
    let found = found.filter(|session| !controlled || session.is_controlled());
    Json(found.map(|session| session.info(server_id(&key))).collect())
}

/// `POST /Sessions/Capabilities/Full`
async fn describe(
    Extension(sessions): Extension<Sessions>,
    asker: AppUser,
    params: Params,
    headers: HeaderMap,
    mut abilities: Body,
) -> StatusCode {
    if let Some(controlled) = params.flag("supportsMediaControl") {
        abilities = Body::of(&json!({
            "SupportsMediaControl": controlled,
            "PlayableMediaTypes": params.list("playableMediaTypes"),
            "SupportedCommands": params.list("supportedCommands"),
        }));
    }
    let session = sessions.seen(&asker.person, token(&headers), &Device::of(&headers, &params));
    // The profile of the device is large, and the app sends it again before it plays.
    let known = ["PlayableMediaTypes", "SupportedCommands", "SupportsMediaControl"];
    let known =
        known.iter().map(|name| ((*name).to_owned(), abilities.get(name).cloned().unwrap_or_default()));
    let known = Body::of(&Value::Object(known.collect()));
    sessions.change(session.id, |session| session.abilities = known);
    StatusCode::NO_CONTENT
}

/// `POST /Sessions/{session}/Playing`: lets another app play items.
async fn play(
    Extension(sessions): Extension<Sessions>,
    asker: AppUser,
    params: Params,
    Path(session): Path<String>,
) -> Result<StatusCode, ApiError> {
    let data = json!({
        "ItemIds": params.ids("itemIds"),
        "PlayCommand": named(&PLAY_COMMANDS, params.text("playCommand").unwrap_or("PlayNow"))?,
        "StartPositionTicks": params.number::<u64>("startPositionTicks"), "StartIndex": params.number::<u64>("startIndex"),
        "MediaSourceId": params.text("mediaSourceId"), "ControllingUserId": ItemId::of_key(asker.me()),
        "AudioStreamIndex": params.number::<i32>("audioStreamIndex"),
        "SubtitleStreamIndex": params.number::<i32>("subtitleStreamIndex"),
    });
    sessions.send(&asker, &session, "Play", &data)
}

/// Commands for a player. Paths are in lower case here, but apps expect these names.
const PLAYER: [&str; 9] =
    ["Stop", "Pause", "Unpause", "NextTrack", "PreviousTrack", "Seek", "Rewind", "FastForward", "PlayPause"];
/// All other commands (`GeneralCommandType`).
const GENERAL: [&str; 43] = [
    "Back",
    "ChannelDown",
    "ChannelUp",
    "DisplayContent",
    "DisplayMessage",
    "GoHome",
    "GoToSearch",
    "GoToSettings",
    "Guide",
    "MoveDown",
    "MoveLeft",
    "MoveRight",
    "MoveUp",
    "Mute",
    "NextLetter",
    "PageDown",
    "PageUp",
    "Play",
    "PlayMediaSource",
    "PlayNext",
    "PlayState",
    "PlayTrailers",
    "PreviousLetter",
    "Select",
    "SendKey",
    "SendString",
    "SetAudioStreamIndex",
    "SetMaxStreamingBitrate",
    "SetPlaybackOrder",
    "SetRepeatMode",
    "SetShuffleQueue",
    "SetSubtitleStreamIndex",
    "SetVolume",
    "TakeScreenshot",
    "ToggleContextMenu",
    "ToggleFullscreen",
    "ToggleMute",
    "ToggleOsd",
    "ToggleOsdMenu",
    "ToggleStats",
    "Unmute",
    "VolumeDown",
    "VolumeUp",
];
const MEDIA_TYPES: [&str; 5] = ["Unknown", "Video", "Audio", "Photo", "Book"];
const PLAY_COMMANDS: [&str; 5] = ["PlayNow", "PlayNext", "PlayLast", "PlayInstantMix", "PlayShuffle"];

/// `POST /Sessions/{session}/Playing/{command}`
async fn control(
    Extension(sessions): Extension<Sessions>,
    asker: AppUser,
    params: Params,
    Path((session, command)): Path<(String, String)>,
) -> Result<StatusCode, ApiError> {
    let data = json!({
        "Command": named(&PLAYER, &command)?, "SeekPositionTicks": params.number::<u64>("seekPositionTicks"),
        "ControllingUserId": ItemId::of_key(asker.me()),
    });
    sessions.send(&asker, &session, "Playstate", &data)
}

/// `POST /Sessions/{session}/Command` `{"Name", "Arguments"}`
async fn command(
    Extension(sessions): Extension<Sessions>,
    asker: AppUser,
    Path(session): Path<String>,
    body: Body,
) -> Result<StatusCode, ApiError> {
    let arguments = body.get("Arguments").cloned().unwrap_or_else(|| json!({}));
    sessions.command(&asker, &session, body.text("Name").unwrap_or_default(), &arguments)
}

/// `POST /Sessions/{session}/Command/{command}`
async fn short_command(
    Extension(sessions): Extension<Sessions>,
    asker: AppUser,
    Path((session, command)): Path<(String, String)>,
) -> Result<StatusCode, ApiError> {
    sessions.command(&asker, &session, &command, &json!({}))
}

/// `POST /Sessions/{session}/Message` `{"Header", "Text", "TimeoutMs"}`
async fn show_message(
    Extension(sessions): Extension<Sessions>,
    asker: AppUser,
    Path(session): Path<String>,
    body: Body,
) -> Result<StatusCode, ApiError> {
    let text = |name| body.text(name).unwrap_or_default();

    let arguments =
        json!({ "Header": text("Header"), "Text": text("Text"), "TimeoutMs": body.number("TimeoutMs") });
    sessions.command(&asker, &session, "DisplayMessage", &arguments)
}

fn named(known: &[&'static str], command: &str) -> Result<&'static str, ApiError> {
    spelling(known, command).ok_or_else(|| ApiError::bad("bad-command", "Apps do not know this command."))
}

fn spelling(known: &[&'static str], name: &str) -> Option<&'static str> {
    known.iter().copied().find(|known| known.eq_ignore_ascii_case(name))
}
