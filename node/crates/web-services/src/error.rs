//! HTTP errors: JSON with a code and a message for programs, and a translated text for pages. The description of `Problem` is
//! in `web/locales/api`.

use axum::{
    Extension, Json,
    body::to_bytes,
    extract::Request,
    http::{StatusCode, header},
    middleware::Next,
    response::{IntoResponse, Response},
};
use horahora_accounts::AccountError;
use horahora_archive::{deletion::DeleteError, gc::GarbageError, jobs::TakeError, requests::RequestError};
use horahora_ledger::feeds::{FeedsError, MembershipError};
use horahora_net::{AddressError, fetch::FetchError};
use horahora_protocol::limits;
use horahora_search::SearchError;
use horahora_sources::{CookiesError, SourceError};
use horahora_storage::{blobs::BlobError, db::StoreError, tables::Code};
use horahora_system::disk::is_full;
use horahora_user_actions::{
    comments::CommunityError,
    config::ConfigError,
    moderation::{MeasureError, ReportError},
    uploads::UploadError,
};
use horahora_web::{tr, tr_find, translate};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{
    format::{capital, duration, reason_text, translated},
    setting_names::page_error,
};

impl From<TakeError> for ApiError {
    fn from(error: TakeError) -> Self {
        let message = format!("{error}.");
        match error {
            TakeError::Car(_) | TakeError::Line(_) => Self::bad("bad-car", message),
            TakeError::Group => Self::new(StatusCode::FORBIDDEN, "not-a-member", message),
            TakeError::Room(_) | TakeError::Blobs(BlobError::Full(_)) => {
                Self::new(StatusCode::INSUFFICIENT_STORAGE, "disk-full", message)
            }
            TakeError::Blobs(_) | TakeError::Store(_) | TakeError::Disk(_) => Self::of_storage(error),
        }
    }
}

impl From<DeleteError> for ApiError {
    fn from(error: DeleteError) -> Self {
        let message = error.to_string();
        match error {
            DeleteError::Reason => Self::bad("reason-needed", message),
            DeleteError::Last(versions) => {
                let named = versions
                    .iter()
                    .map(|version| format!("{} ({})", version.id(), duration(version.duration_ms)));
                let named = named.collect::<Vec<_>>().join(", ");
                let message = format!(
                    "No other connected member has a complete copy of these versions: {named}. To delete them anyway, name them in `versions`."
                );
                Self::new(StatusCode::CONFLICT, "last-copy", message)
            }
            DeleteError::ChangedOnSite | DeleteError::Damaged | DeleteError::Interrupted => {
                Self::new(StatusCode::CONFLICT, "last-copy", message)
            }
            DeleteError::Wanted(_) => Self::new(StatusCode::CONFLICT, "video-wanted", message),
            DeleteError::Busy => Self::new(StatusCode::CONFLICT, "busy", message),
            DeleteError::Garbage(GarbageError::Stopped) => {
                Self::new(StatusCode::SERVICE_UNAVAILABLE, "stopping", message)
            }
            DeleteError::Garbage(GarbageError::Store(error)) | DeleteError::Store(error)
                if error.disk_is_full() =>
            {
                Self::too_full_to_delete()
            }
            DeleteError::Garbage(_) | DeleteError::Store(_) => Self::ours(message),
        }
    }
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Problem {
    #[schema(example = "login-needed")]
    pub code: String,
    pub message: String,
}

/// An error response, with one message for programs and one text for pages.
#[derive(Debug, Clone)]
pub struct ApiError {
    pub status: StatusCode,
    pub code: &'static str,
    /// English message for programs.
    pub message: String,
    /// Text for pages, where the text of the code does not fit.
    pub text: Option<String>,
}

/// The text for pages, which travels with an error response until it is known who reads it.
#[derive(Debug, Clone)]
pub struct PageError {
    pub code: &'static str,
    pub text: String,
}

impl ApiError {
    pub fn new(status: StatusCode, code: &'static str, message: impl Into<String>) -> Self {
        Self { status, code, message: message.into(), text: None }
    }

    pub fn not_found(code: &'static str, message: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, code, message)
    }

    pub fn bad(code: &'static str, message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, code, message)
    }

    /// Sets the text for pages, in the language of the current request.
    #[must_use]
    pub fn with_text(self, text: impl Into<String>) -> Self {
        Self { text: Some(text.into()), ..self }
    }

    /// The text for pages: its own text, the translated message, or the text `error-CODE` of the locale files. Errors that only
    /// programs cause have none of these, so pages show their message.
    pub fn page_text(&self) -> String {
        let of_code = || tr_find(&format!("error-{}", self.code));
        let text = self.text.clone().or_else(|| translate(&self.message)).or_else(of_code);
        text.unwrap_or_else(|| tr("error-other").with("why", &self.message).into())
    }

    pub(crate) fn stopping() -> Self {
        let message = "The node is stopping. Try again when it is running again.";
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "stopping", message)
    }

    pub(crate) fn too_full_to_delete() -> Self {
        let message = "The disk is too full to record a deletion. Free 64 MB outside Horahora, then delete the videos again.";
        Self::new(StatusCode::INSUFFICIENT_STORAGE, "disk-full", message)
    }

    /// An error of the database or of a file, which may only mean that the disk is full.
    fn of_storage(error: impl std::error::Error + 'static) -> Self {
        if is_full(&error) {
            let message =
                "The node's disk is full. Free some disk space; the node will continue automatically.";
            return Self::new(StatusCode::INSUFFICIENT_STORAGE, "disk-full", message);
        }
        Self::ours(error)
    }

    /// An internal error. It is logged here, because no caller handles it.
    pub fn ours(error: impl std::fmt::Display) -> Self {
        tracing::error!("request failed: {error}");
        let message = format!("The node failed: {error}");
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "node-failed", message)
            .with_text(tr("error-node-failed").with("why", translated(&error.to_string())))
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let for_pages = PageError { code: self.code, text: self.page_text() };
        let problem = Problem { code: self.code.to_owned(), message: self.message };
        (self.status, Extension(for_pages), Json(problem)).into_response()
    }
}

impl From<StoreError> for ApiError {
    fn from(error: StoreError) -> Self {
        Self::of_storage(error)
    }
}

impl From<BlobError> for ApiError {
    fn from(error: BlobError) -> Self {
        match error {
            BlobError::Missing(_) => Self::not_found("unknown-blob", format!("{error}.")),
            BlobError::Unmounted => {
                Self::new(StatusCode::SERVICE_UNAVAILABLE, "disk-not-mounted", format!("{error}."))
            }
            BlobError::Bucket { .. } => {
                Self::new(StatusCode::SERVICE_UNAVAILABLE, "bucket-away", format!("{error}."))
            }
            BlobError::Full(_) => {
                Self::new(StatusCode::INSUFFICIENT_STORAGE, "disk-full", format!("{error}."))
            }
            BlobError::Damaged(_)
            | BlobError::Io(_)
            | BlobError::Unread { .. }
            | BlobError::Elsewhere { .. } => Self::ours(error),
        }
    }
}

impl From<FetchError> for ApiError {
    fn from(error: FetchError) -> Self {
        let message = format!("{error}.");
        match error {
            FetchError::Unknown => Self::not_found("unknown-blob", "This node does not have this data."),
            FetchError::BadManifest(_) => {
                Self::not_found("not-a-manifest", "The data with this CID is not a manifest.")
            }
            FetchError::NoHolder { .. } => Self::new(StatusCode::SERVICE_UNAVAILABLE, "no-holder", message),
            FetchError::Late => Self::new(StatusCode::GATEWAY_TIMEOUT, "holders-too-slow", message),
            FetchError::Full => Self::new(StatusCode::INSUFFICIENT_STORAGE, "disk-full", message),
            FetchError::Disk(_) => Self::ours(error),
        }
    }
}

impl From<AccountError> for ApiError {
    fn from(error: AccountError) -> Self {
        let message = error.to_string();
        match error {
            AccountError::Name => Self::bad("bad-person-name", message),
            AccountError::Password => Self::bad("bad-password", message),
            AccountError::NotAnExport => Self::bad("bad-account", message),
            AccountError::Here => Self::new(StatusCode::CONFLICT, "account-here", message),
            AccountError::Taken => Self::new(StatusCode::CONFLICT, "name-taken", message),
            AccountError::Wrong => Self::new(StatusCode::UNAUTHORIZED, "wrong-password", message),
            AccountError::TooMany(ms) => Self::new(StatusCode::TOO_MANY_REQUESTS, "too-many-tries", message)
                .with_text(tr("error-too-many-tries").with("n", ms.div_ceil(60_000))),
            AccountError::Banned(reason) => Self::new(StatusCode::FORBIDDEN, "locked", message)
                .with_text(tr("error-locked").with("reason", reason)),
            AccountError::SignUpRefused(_) => Self::new(StatusCode::FORBIDDEN, "not-taken-in", message),
            AccountError::Unknown => Self::not_found("unknown-person", message),
            AccountError::LastAdmin => Self::new(StatusCode::CONFLICT, "last-admin", message),
            AccountError::UnknownList => Self::not_found("unknown-list", message),
            AccountError::UnknownToken => Self::not_found("unknown-token", message),
            AccountError::ListName => Self::bad("bad-list-name", message),
            AccountError::Token => Self::bad("bad-token", message),
            AccountError::Full(_)
            | AccountError::FollowsMany(_)
            | AccountError::ManyLists(_)
            | AccountError::ManyTokens(_) => Self::new(StatusCode::CONFLICT, "shelf-full", message),
            AccountError::Store(_) | AccountError::Hash => Self::of_storage(error),
        }
    }
}

impl From<CommunityError> for ApiError {
    fn from(error: CommunityError) -> Self {
        let message = error.to_string();
        match error {
            CommunityError::Text(_) => Self::bad("bad-text", message),
            CommunityError::TooMuch => Self::new(StatusCode::TOO_MANY_REQUESTS, "too-much", message),
            CommunityError::Unknown => Self::not_found("unknown-act", message),
            CommunityError::Silenced(reason) => Self::new(StatusCode::FORBIDDEN, "silenced", message)
                .with_text(tr("error-silenced").with("reason", reason)),
            CommunityError::Off(_) => Self::new(StatusCode::FORBIDDEN, "talk-off", message),
            CommunityError::DestinationChanged => {
                Self::new(StatusCode::CONFLICT, "destination-changed", message)
            }
            CommunityError::Feeds(FeedsError::NotAMember) => {
                Self::new(StatusCode::FORBIDDEN, "not-a-member", capital(&format!("{message}.")))
            }
            CommunityError::Key | CommunityError::Feeds(_) | CommunityError::Store(_) => {
                Self::of_storage(error)
            }
        }
    }
}

impl From<ReportError> for ApiError {
    fn from(error: ReportError) -> Self {
        let message = error.to_string();
        let too_much =
            |text| Self::new(StatusCode::TOO_MANY_REQUESTS, "too-much", message.clone()).with_text(text);
        match error {
            ReportError::Kind | ReportError::Text => Self::bad("bad-report", message),
            ReportError::Many => too_much(tr("error-many-reports")),
            ReportError::TooFast => too_much(tr("error-reports-too-fast")),
            ReportError::ManyFromNetwork => too_much(tr("error-many-reports-network")),
            ReportError::ManyFromVisitors => too_much(tr("error-many-reports-visitors")),
            ReportError::Unknown => Self::not_found("unknown-report", message),
            ReportError::Store(error) => error.into(),
        }
    }
}

impl From<MeasureError> for ApiError {
    fn from(error: MeasureError) -> Self {
        let message = error.to_string();
        match error {
            MeasureError::Reason(_) => Self::bad("reason-needed", message),
            MeasureError::Myself => Self::new(StatusCode::CONFLICT, "myself", message),
            MeasureError::Number => Self::bad("bad-weight", message),
            MeasureError::Feeds(FeedsError::NotAMember) => {
                Self::new(StatusCode::FORBIDDEN, "not-a-member", capital(&format!("{message}.")))
            }
            MeasureError::Feeds(_) | MeasureError::Store(_) => Self::of_storage(error),
        }
    }
}

impl From<UploadError> for ApiError {
    fn from(error: UploadError) -> Self {
        let message = error.to_string();
        let (status, code) = match error {
            UploadError::Closed(_) => (StatusCode::FORBIDDEN, "uploads-closed"),
            UploadError::Kind => (StatusCode::BAD_REQUEST, "bad-file"),
            UploadError::Beside | UploadError::Subtitles => (StatusCode::BAD_REQUEST, "file-beside-video"),
            UploadError::Empty => (StatusCode::BAD_REQUEST, "empty-file"),
            UploadError::Large => (StatusCode::PAYLOAD_TOO_LARGE, "too-large"),
            // Clients retry after 409, and a retry would not help here.
            UploadError::Many => (StatusCode::FORBIDDEN, "too-many-uploads"),
            UploadError::Full(full) => {
                let advice = "Upload the file again when the node has disk space.";
                let message = [full.cause().as_str(), advice].join(" ");
                return Self::new(StatusCode::INSUFFICIENT_STORAGE, "disk-full", message);
            }
            UploadError::Unknown => (StatusCode::NOT_FOUND, "unknown-upload"),
            UploadError::Offset(_) => (StatusCode::CONFLICT, "wrong-offset"),
            UploadError::Busy => (StatusCode::LOCKED, "upload-busy"),
            UploadError::Cut(_) => (StatusCode::CONFLICT, "upload-cut"),
            UploadError::InvalidMetadata(_) => (StatusCode::BAD_REQUEST, "bad-words"),
            UploadError::Picture => (StatusCode::BAD_REQUEST, "bad-picture"),
            UploadError::Settled => (StatusCode::CONFLICT, "upload-settled"),
            UploadError::Store(_) | UploadError::Io(_) => return Self::of_storage(error),
        };
        Self::new(status, code, message)
    }
}

impl From<SearchError> for ApiError {
    fn from(error: SearchError) -> Self {
        Self::ours(error)
    }
}

impl From<SourceError> for ApiError {
    fn from(error: SourceError) -> Self {
        Self::bad(error.code(), error.to_string())
    }
}

impl From<RequestError> for ApiError {
    fn from(error: RequestError) -> Self {
        match error {
            RequestError::Source(error) => error.into(),
            RequestError::Feeds(error @ FeedsError::NotAMember) => {
                Self::new(StatusCode::FORBIDDEN, "not-a-member", capital(&format!("{error}.")))
            }
            RequestError::Feeds(error) => Self::of_storage(error),
            RequestError::Store(error) => Self::of_storage(error),
            RequestError::Unknown => {
                Self::not_found("unknown-request", "There is no request with this ID on this node.")
            }
            RequestError::NotOwn => Self::new(StatusCode::FORBIDDEN, "not-allowed", error.to_string())
                .with_text(tr("request-not-own")),
            RequestError::AdminsOnly => Self::new(StatusCode::FORBIDDEN, "not-allowed", error.to_string())
                .with_text(tr("verdict-admins-only")),
            RequestError::InPlace => Self::bad("not-in-place", error.to_string()),
            RequestError::Folder(_) => Self::bad("no-such-folder", error.to_string()),
            RequestError::Verdict => Self::bad("bad-verdict", error.to_string()),
            RequestError::TooLong | RequestError::FilteredImport => {
                Self::bad("bad-option", error.to_string())
            }
            RequestError::NotListed(_) => Self::bad("not-listed", error.to_string()),
            RequestError::Site(failure) => {
                // The usual texts of these failures announce a retry, which only jobs get.
                let text: String = match failure.code {
                    Code::NotYet => tr("site-not-yet").into(),
                    Code::RateLimited => tr("site-limiting").into(),
                    Code::Transient | Code::Outage => tr("site-unreachable").into(),
                    code => reason_text(Some(code), Some(&failure.reason)).unwrap_or_default(),
                };
                Self::new(StatusCode::BAD_GATEWAY, "site-failed", failure.reason).with_text(text)
            }
        }
    }
}

/// Maximum size of a text error that is converted to JSON, in bytes.
const TEXT_BYTES: usize = 64 * 1024;

/// Converts the plain text errors of axum's extractors to the JSON that programs get for every other error.
pub async fn in_one_form(request: Request, next: Next) -> Response {
    let path = request.uri().path();
    let for_programs = path.starts_with("/api/") || path == "/oembed";
    let response = next.run(request).await;
    let kind = response.headers().get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
    let is_text = kind.is_some_and(|kind| kind.starts_with("text/plain"));
    if !for_programs || !is_text || !response.status().is_client_error() {
        return response;
    }
    let status = response.status();
    let body = to_bytes(response.into_body(), TEXT_BYTES).await.unwrap_or_default();
    let body = String::from_utf8_lossy(&body);
    let code = match status {
        StatusCode::BAD_REQUEST if body.starts_with("Failed to parse the request body as JSON") => {
            "invalid-json"
        }
        StatusCode::PAYLOAD_TOO_LARGE => "too-large",
        StatusCode::UNSUPPORTED_MEDIA_TYPE => "json-needed",
        StatusCode::UNPROCESSABLE_ENTITY => "bad-body",
        _ => "bad-request",
    };
    ApiError::new(status, code, capital(&format!("{}.", body.trim_end_matches('.')))).into_response()
}

#[expect(clippy::unused_async, reason = "axum needs a future from a handler")]
pub async fn no_such_page() -> ApiError {
    ApiError::not_found("unknown-path", "There is no page at this address.")
}

#[expect(clippy::unused_async, reason = "axum needs a future from a handler")]
pub async fn no_such_method() -> ApiError {
    no_method()
}

pub(crate) fn no_method() -> ApiError {
    ApiError::new(
        StatusCode::METHOD_NOT_ALLOWED,
        "unknown-method",
        "This path does not support this method. See the API documentation.",
    )
}

impl From<MembershipError> for ApiError {
    fn from(error: MembershipError) -> Self {
        let message = capital(&format!("{error}."));
        match error {
            MembershipError::UnknownGroup => {
                Self::not_found("unknown-group", "There is no group with this ID on this node.")
            }
            MembershipError::NotAllowed(_) | MembershipError::Feeds(FeedsError::NotAMember) => {
                Self::new(StatusCode::FORBIDDEN, "not-allowed", message)
            }
            MembershipError::BadName => {
                Self::bad("bad-name", message).with_text(tr("error-bad-name").with("n", limits::NAME_BYTES))
            }
            MembershipError::TooMany => Self::bad("too-many-groups", message)
                .with_text(tr("error-too-many-groups").with("n", limits::GROUPS)),
            MembershipError::Ticket(_) => Self::bad("bad-ticket", message),
            MembershipError::Expired => Self::new(StatusCode::CONFLICT, "ticket-expired", message),
            MembershipError::Feeds(error) => Self::of_storage(error),
        }
    }
}

impl From<AddressError> for ApiError {
    fn from(error: AddressError) -> Self {
        let is_own = matches!(error, AddressError::Own);
        let error = Self::bad("bad-address", capital(&format!("{error}.")));
        if is_own { error.with_text(tr("error-own-address")) } else { error }
    }
}

impl From<ConfigError> for ApiError {
    fn from(error: ConfigError) -> Self {
        let bad = Self::bad("bad-setting", capital(&format!("{error}.")));
        match error {
            ConfigError::Read { .. } | ConfigError::Write { .. } => Self::of_storage(error),
            ConfigError::Value { label, .. } => Self { text: page_error(label), ..bad },
            _ => bad,
        }
    }
}

impl From<CookiesError> for ApiError {
    fn from(error: CookiesError) -> Self {
        match error {
            CookiesError::Site(_) => Self::bad("bad-site", error.to_string()),
            CookiesError::Form(_) | CookiesError::Others(_) => Self::bad("bad-cookies", error.to_string()),
            CookiesError::Disk(_) => Self::of_storage(error),
        }
    }
}
