//! The description of the server, and answers for parts of Jellyfin that this node does not have. Apps ask for them when they
//! start, and expect empty lists instead of errors.

use std::net::SocketAddr;

use axum::{
    Json,
    extract::ConnectInfo,
    http::{HeaderMap, HeaderValue, Method, StatusCode, header},
    response::IntoResponse,
};
use horahora_protocol::NodeKey;
use horahora_system::clock;
use horahora_user_actions::config::Config;
use horahora_web_services::{
    Service,
    auth::{
        client::base,
        rights::{
            Need::{Anyone, Viewer},
            Routes, Subject,
        },
    },
    error::ApiError,
    outside::is_near,
    services::videos::Videos,
};
use serde_json::{Value, json};

use crate::{
    asker::AppUser,
    item::server_id,
    items::view_items,
    types::{Item, Page as Answer, date},
};

/// The version of Jellyfin whose API this is. Apps refuse servers older than the versions that they support.
const VERSION: &str = "12.0.0";
/// Apps refuse servers with another name.
const PRODUCT: &str = "Jellyfin Server";

horahora_web_services::services! {
    /// The name and the ID under which apps know this node.
    pub(super) struct Server {
        pub(super) config: Service<Config>,
        pub(super) key: Service<NodeKey>,
    }
}

pub(super) fn routes() -> Routes {
    let empty = async || Json([(); 0]);
    let no_items = async || Json(Answer::<Item>::all(Vec::new()));
    let nothing = async || Json(json!({}));
    // The responses are the same for every ID.
    let access = |path: &str| Viewer.of(if path.contains('{') { Subject::Name } else { Subject::None });
    let mut routes = Routes::default()
        .on(Method::OPTIONS, "/jellyfin/options", Anyone, may_ask)
        .get("/jellyfin/system/info/public", Anyone, public)
        .get("/jellyfin/system/info", Viewer, info)
        .get("/jellyfin/system/ping", Anyone, ping)
        .post("/jellyfin/system/ping", Anyone, ping)
        .get("/jellyfin/system/endpoint", Viewer, endpoint)
        .get("/jellyfin/getutctime", Viewer, time)
        .get("/jellyfin/branding/configuration", Anyone, branding)
        .get("/jellyfin/branding/css", Anyone, css)
        .get("/jellyfin/branding/css.css", Anyone, css)
        .get("/jellyfin/localization/options", Viewer, languages)
        .get("/jellyfin/library/mediafolders", Viewer, folders)
        .get("/jellyfin/livetv/info", Viewer, async || {
            Json(json!({ "Services": [], "IsEnabled": false, "EnabledUsers": [] }))
        })
        .post("/jellyfin/sessions/viewing", Viewer, async || StatusCode::NO_CONTENT)
        .get("/jellyfin/items/{item}/thememedia", Viewer.of(Subject::Record), themes)
        .get("/jellyfin/videos/{item}/additionalparts", Anyone.of(Subject::Name), no_items)
        .get("/jellyfin/system/configuration", Viewer, nothing)
        .get("/jellyfin/system/configuration/{name}", Viewer.of(Subject::Name), nothing);
    for path in [
        "localization/cultures",
        "localization/countries",
        "localization/parentalratings",
        "library/virtualfolders",
        "library/physicalpaths",
        "movies/recommendations",
        "plugins",
        "packages",
        "scheduledtasks",
        "syncplay/list",
        "fallbackfont/fonts",
        "web/configurationpages",
        "items/{item}/localtrailers",
        "items/{item}/specialfeatures",
        "users/{user}/items/{item}/localtrailers",
        "users/{user}/items/{item}/specialfeatures",
        "items/{item}/externalidinfos",
        "userviews/groupingoptions",
        "users/{user}/groupingoptions",
    ] {
        routes = routes.get(&format!("/jellyfin/{path}"), access(path), empty);
    }
    for path in [
        "shows/nextup",
        "shows/upcoming",
        "shows/{item}/seasons",
        "shows/{item}/episodes",
        "trailers",
        "channels",
        "livetv/channels",
        "livetv/programs",
        "livetv/programs/recommended",
        "livetv/recordings",
        "livetv/timers",
        "devices",
        "items/{item}/intros",
        "items/{item}/themesongs",
        "items/{item}/themevideos",
        "users/{user}/items/{item}/intros",
    ] {
        routes = routes.get(&format!("/jellyfin/{path}"), access(path), no_items);
    }
    routes
}

/// Tells browsers that web clients at other addresses may send requests (CORS preflight).
async fn may_ask() -> impl IntoResponse {
    let allowed = "Accept, Authorization, Cache-Control, Content-Type, Range, X-Emby-Authorization, X-Emby-Token, X-MediaBrowser-Token, X-Requested-With";
    let headers = [
        (header::ACCESS_CONTROL_ALLOW_METHODS, HeaderValue::from_static("GET, HEAD, POST, DELETE")),
        (header::ACCESS_CONTROL_ALLOW_HEADERS, HeaderValue::from_static(allowed)),
        (header::ACCESS_CONTROL_MAX_AGE, HeaderValue::from_static("86400")),
    ];
    (StatusCode::NO_CONTENT, headers)
}

/// `GET /System/Info/Public`
async fn public(server: Server, headers: HeaderMap) -> Json<Value> {
    Json(described(&server, &headers))
}

/// `GET /System/Info`. Apps check their token with it.
async fn info(server: Server, _: AppUser, headers: HeaderMap) -> Json<Value> {
    let mut info = described(&server, &headers);
    let more = json!({
        "OperatingSystemDisplayName": "", "PackageName": "", "HasPendingRestart": false, "IsShuttingDown": false,
        "SupportsLibraryMonitor": false, "WebSocketPortNumber": 0, "CompletedInstallations": [], "CanSelfRestart": false,
        "CanLaunchWebBrowser": false, "ProgramDataPath": "", "WebPath": "", "ItemsByNamePath": "", "CachePath": "",
        "LogPath": "", "InternalMetadataPath": "", "TranscodingTempPath": "", "CastReceiverApplications": [],
        "HasUpdateAvailable": false, "EncoderLocation": "System", "SystemArchitecture": "X64",
    });
    if let (Some(info), Value::Object(more)) = (info.as_object_mut(), more) {
        info.extend(more);
    }
    Json(info)
}

async fn ping(config: Service<Config>) -> Json<String> {
    Json(config.name.clone())
}

/// `GET /System/Endpoint`
async fn endpoint(ConnectInfo(from): ConnectInfo<SocketAddr>) -> Json<Value> {
    let from = from.ip();
    Json(json!({ "IsLocal": from.is_loopback(), "IsInNetwork": is_near(from) }))
}

async fn time() -> Json<Value> {
    let now = date(clock::now());
    Json(json!({ "RequestReceptionTime": now, "ResponseTransmissionTime": now }))
}

async fn branding() -> Json<Value> {
    Json(json!({ "LoginDisclaimer": "", "CustomCss": "", "SplashscreenEnabled": false }))
}

async fn css() -> impl IntoResponse {
    ([(header::CONTENT_TYPE, HeaderValue::from_static("text/css"))], "")
}

async fn languages() -> Json<Value> {
    Json(json!([
        { "Name": "English", "Value": "en-US" }, { "Name": "日本語", "Value": "ja" }, { "Name": "中文", "Value": "zh-CN" },
    ]))
}

async fn folders(
    key: Service<NodeKey>,
    videos: Service<Videos>,
    asker: AppUser,
) -> Result<Json<Answer<Item>>, ApiError> {
    Ok(Json(Answer::all(view_items(&key, &videos, &asker)?)))
}

/// `GET /Items/{item}/ThemeMedia`
async fn themes() -> Json<Value> {
    let none = json!({ "Items": [], "TotalRecordCount": 0, "StartIndex": 0, "OwnerId": "00000000000000000000000000000000" });
    Json(json!({ "ThemeVideosResult": none, "ThemeSongsResult": none, "SoundtrackSongsResult": none }))
}

fn described(server: &Server, headers: &HeaderMap) -> Value {
    json!({
        "LocalAddress": base(headers), "ServerName": server.config.name, "Version": VERSION, "ProductName": PRODUCT,
        "OperatingSystem": "", "Id": server_id(&server.key), "StartupWizardCompleted": true,
    })
}
