//! `GET /socket`: the connection on which an app receives commands, the user's marks and changes of the library.

use std::time::Duration;

use axum::{
    Extension,
    extract::ws::{Message, WebSocket, WebSocketUpgrade},
    http::HeaderMap,
    response::Response,
};
use horahora_protocol::Timestamp;
use horahora_system::clock;
use horahora_web_services::{
    apps::{device::Device, query::Params},
    auth::rights::{Need::Viewer, Routes},
    error::ApiError,
    state::{
        Stop,
        passes::{Revocations, revoked},
    },
};
use serde_json::{Value, json};

use crate::{
    asker::AppUser,
    found::View,
    item::user_data,
    library_changes::{ChangeReader, Library},
    sessions::{Sessions, marks_message, message_of, token},
};

/// Time without a message after which an app is asked for one. After twice this time, the connection is closed.
const KEEP_ALIVE: Duration = Duration::from_secs(60);
/// Maximum size of a message from an app in bytes.
const MAX_MESSAGE_BYTES: usize = 64 << 10;
/// Changes of this time before a connection are sent too, because the app may have missed them while the node restarted.
const OVERLAP_MS: u64 = 5 * 60_000;

horahora_web_services::services! {
    /// The sources of the messages to an app, and of the end of its connection.
    struct Updates {
        library: Library,
        revocations: Revocations,
    }
}

pub(super) fn routes() -> Routes {
    Routes::default().get("/jellyfin/socket", Viewer, connect)
}

async fn connect(
    updates: Updates,
    Extension(sessions): Extension<Sessions>,
    Extension(Stop(stop)): Extension<Stop>,
    user: AppUser,
    params: Params,
    headers: HeaderMap,
    upgrade: WebSocketUpgrade,
) -> Result<Response, ApiError> {
    let Updates { library, revocations } = updates;
    let token = token(&headers).to_owned();
    let session = sessions.seen(&user.person, &token, &Device::of(&headers, &params));
    let since = Timestamp(session.reached.unwrap_or_else(clock::now).0.saturating_sub(OVERLAP_MS));
    // An app loads the library after its login.
    let logged_in = library.accounts.tokens.find(&token)?.map(|row| row.made).unwrap_or_default();
    let changes = ChangeReader::new(&library.accounts, &user, since.max(logged_in))?;
    Ok(upgrade.max_message_size(MAX_MESSAGE_BYTES).on_upgrade(move |socket| async move {
        let ended = revoked(revocations, Some(user.owner));
        let mut connection = Connection { socket, library, sessions, user, token, changes };
        tokio::select! {
            // No message may be sent after the token has ended.
            biased;
            () = ended => {}
            () = stop.cancelled() => {}
            result = connection.run() => if let Err(error) = result {
                tracing::debug!("the connection to an app ended: {error}");
            }
        }
    }))
}

struct Connection {
    socket: WebSocket,
    library: Library,
    sessions: Sessions,
    user: AppUser,
    token: String,
    changes: ChangeReader,
}

impl Connection {
    /// Passes messages on until the app closes the connection or is silent for too long.
    async fn run(&mut self) -> Result<(), axum::Error> {
        let mut messages = self.sessions.connect(&self.token);
        let mut marked = self.library.accounts.positions.changes();
        let mut changed = self.library.search.change_log().subscribe();
        changed.mark_changed();
        let request_keep_alive = || message_of("ForceKeepAlive", &json!(KEEP_ALIVE.as_secs()));
        self.send(request_keep_alive()).await?;
        let (mut silence, mut is_silent) = (tokio::time::interval(KEEP_ALIVE), false);
        silence.reset();
        loop {
            tokio::select! {
                message = messages.recv() => match message {
                    Some(message) => self.send(message).await?,
                    None => return Ok(()),
                },
                Ok(()) = changed.changed() => self.send_changes().await?,
                Ok((user, video)) = marked.recv() => {
                    let row = self.library.visibility.video(self.user.viewer, &video).ok().flatten().filter(|_| user == *self.user.me());

                    if let Some(marks) = row.and_then(|row| user_data(&self.library.accounts, &self.user, &row).ok()) {
                        self.send(marks_message(&user, &marks)).await?;
                    }
                }
                _ = silence.tick() => {
                    if is_silent {
                        return Ok(());
                    }
                    // Jellyfin's SDK sends a message only when it is asked.
                    is_silent = true;
                    silence.reset();
                    self.send(request_keep_alive()).await?;
                }
                message = self.socket.recv() => {
                    let Some(message) = message.transpose()? else { return Ok(()) };
                    is_silent = false;
                    silence.reset();
                    self.sessions.received(&self.token);
                    let message: Value = message.to_text().ok().and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
                    if message["MessageType"] == "KeepAlive" {
                        self.send(message_of("KeepAlive", &Value::Null)).await?;
                    }
                }
            }
        }
    }

    async fn send_changes(&mut self) -> Result<(), axum::Error> {
        while let Some(changes) = self.changes.next(&self.library).map_err(axum::Error::new)? {
            if !changes.is_empty() {
                let data = json!({
                    "ItemsAdded": changes.added, "ItemsUpdated": changes.updated_with_creators(), "ItemsRemoved": changes.removed,
                    "FoldersAddedTo": [], "FoldersRemovedFrom": [], "CollectionFolders": [View::Videos.id()], "IsEmpty": false,
                });
                self.send(message_of("LibraryChanged", &data)).await?;
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    async fn send(&mut self, message: String) -> Result<(), axum::Error> {
        self.socket.send(Message::text(message)).await
    }
}
