//! Login with a password, logout, and what apps know about their user.

use std::net::SocketAddr;

use axum::{
    Extension, Json,
    extract::{ConnectInfo, Path},
    http::{HeaderMap, StatusCode},
};
use horahora_accounts::{AccountError, Accounts, UserRow};
use horahora_web_services::{
    Service,
    apps::{device::Device, ids::ItemId, query::Params, videos::unknown_item},
    auth::rights::{
        Need::{Anyone, Viewer},
        Routes, Subject,
    },
    error::ApiError,
};
use serde_json::{Value, json};

use crate::{
    asker::AppUser,
    body::Body,
    item::server_id,
    preferences::{preferences, set_preferences},
    sessions::{Sessions, token},
    system::Server,
    types::date,
};

/// Name of the user's settings among the preferences.
pub(super) const SETTINGS: &str = "configuration";

/// Rights of a user in apps (`UserPolicy`). Nobody is an administrator there, because the node's settings are in its web interface.
const POLICY: &str = r#"{
    "IsAdministrator": false, "IsHidden": true, "IsDisabled": false, "EnableCollectionManagement": false,
    "EnableSubtitleManagement": false, "EnableLyricManagement": false, "BlockedTags": [], "AllowedTags": [],
    "EnableUserPreferenceAccess": false, "AccessSchedules": [], "BlockUnratedItems": [],
    "EnableRemoteControlOfOtherUsers": false, "EnableSharedDeviceControl": false, "EnableRemoteAccess": true,
    "EnableLiveTvManagement": false, "EnableLiveTvAccess": false, "EnableMediaPlayback": true,
    "EnableAudioPlaybackTranscoding": true, "EnableVideoPlaybackTranscoding": true, "EnablePlaybackRemuxing": true,
    "ForceRemoteSourceTranscoding": false, "EnableContentDeletion": false, "EnableContentDeletionFromFolders": [],
    "EnableContentDownloading": true, "EnableSyncTranscoding": false, "EnableMediaConversion": false,
    "EnabledDevices": [], "EnableAllDevices": true, "EnabledChannels": [], "EnableAllChannels": false,
    "EnabledFolders": [], "EnableAllFolders": true, "InvalidLoginAttemptCount": 0, "LoginAttemptsBeforeLockout": -1,
    "MaxActiveSessions": 0, "EnablePublicSharing": true, "BlockedMediaFolders": [], "BlockedChannels": [],
    "RemoteClientBitrateLimit": 0, "SyncPlayAccess": "None",
    "AuthenticationProviderId": "Jellyfin.Server.Implementations.Users.DefaultAuthenticationProvider",
    "PasswordResetProviderId": "Jellyfin.Server.Implementations.Users.DefaultPasswordResetProvider"
}"#;

pub(super) fn routes() -> Routes {
    Routes::default()
        .post("/jellyfin/users/authenticatebyname", Anyone, log_in)
        .post("/jellyfin/sessions/logout", Viewer, log_out)
        .post("/jellyfin/users/forgotpassword", Anyone, forgotten)
        .get("/jellyfin/users/public", Anyone, public)
        .get("/jellyfin/users", Viewer, all)
        .get("/jellyfin/users/me", Viewer, me)
        .post("/jellyfin/users/configuration", Viewer, set)
        .get("/jellyfin/users/{user}", Viewer.of(Subject::Record), one)
        .post("/jellyfin/users/{user}/configuration", Viewer.of(Subject::Record), set)
}

/// `POST /Users/AuthenticateByName` `{"Username", "Pw"}`
async fn log_in(
    accounts: Service<Accounts>,
    server: Server,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    Extension(sessions): Extension<Sessions>,
    params: Params,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<Value>, ApiError> {
    let (name, password) = (body.text("Username").unwrap_or_default(), body.text("Pw").unwrap_or_default());
    let user = accounts.log_in(name, password, from.ip()).await?;
    logged_in(&accounts, &server, &sessions, &user, &Device::of(&headers, &params)).await
}

/// `POST /Users/ForgotPassword`: an admin sets a new one in the web interface.
async fn forgotten() -> Json<Value> {
    Json(json!({ "Action": "ContactAdmin" }))
}

/// `POST /Sessions/Logout`
async fn log_out(
    accounts: Service<Accounts>,
    Extension(sessions): Extension<Sessions>,
    asker: AppUser,
    headers: HeaderMap,
) -> Result<StatusCode, ApiError> {
    let secret = token(&headers);
    match accounts.tokens.revoke(asker.me(), &horahora_accounts::Sessions::id_of(secret)).await {
        // Another request may have ended it.
        Ok(()) | Err(AccountError::UnknownToken) => {}
        Err(error) => return Err(error.into()),
    }
    sessions.end(secret);
    Ok(StatusCode::NO_CONTENT)
}

/// `GET /Users/Public`: empty, because names of accounts are not public. Apps then ask for the name.
async fn public() -> Json<[Value; 0]> {
    Json([])
}

async fn all(
    accounts: Service<Accounts>,
    server: Server,
    asker: AppUser,
) -> Result<Json<[Value; 1]>, ApiError> {
    Ok(Json([user(&accounts, &server, &asker.person)?]))
}

async fn me(accounts: Service<Accounts>, server: Server, asker: AppUser) -> Result<Json<Value>, ApiError> {
    Ok(Json(user(&accounts, &server, &asker.person)?))
}

async fn one(
    accounts: Service<Accounts>,
    server: Server,
    asker: AppUser,
    Path(user): Path<String>,
) -> Result<Json<Value>, ApiError> {
    if ItemId::parse(&user) != Some(ItemId::of_key(asker.me())) {
        return Err(unknown_item());
    }
    me(accounts, server, asker).await
}

/// `POST /Users/Configuration`: settings of the user for all apps.
async fn set(accounts: Service<Accounts>, asker: AppUser, body: Body) -> Result<StatusCode, ApiError> {
    set_preferences(&accounts, asker.me(), SETTINGS, &body.into())
}

/// The answer to a login. It contains a new token, which the user can end on the account page.
pub(super) async fn logged_in(
    accounts: &Accounts,
    server: &Server,
    sessions: &Sessions,
    person: &UserRow,
    device: &Device,
) -> Result<Json<Value>, ApiError> {
    let mark = format!("{}\0{}", device.app, device.id);
    let token = accounts.tokens.create_for_app(person, &device.to_string(), &mark).await?;
    sessions.replace(&person.id, device);
    Ok(Json(json!({
        "User": user(accounts, server, person)?,
        "SessionInfo": sessions.seen(person, &token, device).info(server_id(&server.key)),
        "AccessToken": token,
        "ServerId": server_id(&server.key),
    })))
}

/// The user (`UserDto`).
fn user(accounts: &Accounts, server: &Server, user: &UserRow) -> Result<Value, ApiError> {
    let mut settings = json!({
        "PlayDefaultAudioTrack": true, "SubtitleLanguagePreference": "", "DisplayMissingEpisodes": false,
        "GroupedFolders": [], "SubtitleMode": "Default", "DisplayCollectionsView": false, "EnableLocalPassword": false,
        "OrderedViews": [], "LatestItemsExcludes": [], "MyMediaExcludes": [], "HidePlayedInLatest": false,
        "RememberAudioSelections": true, "RememberSubtitleSelections": true, "EnableNextEpisodeAutoPlay": true,
    });
    if let (Some(settings), Some(Value::Object(own))) =
        (settings.as_object_mut(), preferences(accounts, &user.id, SETTINGS)?)
    {
        for (name, value) in settings.iter_mut() {
            if let Some(own) = own.get(&name.to_ascii_lowercase()) {
                value.clone_from(own);
            }
        }
    }
    let policy: Value = serde_json::from_str(POLICY).expect("the text is valid JSON");
    Ok(json!({
        "Name": user.name, "ServerId": server_id(&server.key), "ServerName": server.config.name,
        "Id": ItemId::of_key(&user.id), "HasPassword": true, "HasConfiguredPassword": true,
        "HasConfiguredEasyPassword": false, "EnableAutoLogin": false, "LastLoginDate": date(user.since),
        "Configuration": settings,
        "Policy": policy,
    }))
}
