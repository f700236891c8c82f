//! Links that users suggest, and the moderators' decisions about them. Nothing is fetched before an approval.

use axum::http::StatusCode;
use horahora_accounts::{Accounts, SuggestionRow, SuggestionState};
use horahora_protocol::{Cid, NodeId};
use horahora_sources::{check_link, sites::pasted_links, standard_link};
use horahora_system::{boxed, secrets};
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules};
use horahora_web::tr;

use crate::{
    auth::audit::ActionText,
    error::ApiError,
    services::{
        archiving::Archiving,
        link_destinations::{LinkDestination, has_history_page},
    },
    state::NodeParts,
};

/// A suggestion as its user or a moderator sees it.
#[derive(Debug)]
pub struct SuggestionInfo {
    pub row: SuggestionRow,
    pub user_name: String,
    /// Whether the link is a watch history, or has a secret that `row` may not show.
    pub is_personal: bool,
    /// The request of an approved link, if the reader may see it.
    pub request: Option<Cid>,
    /// The moderator's reason for declining the link.
    pub reason: Option<String>,
}

/// Stores suggested links, and turns approved ones into requests.
#[derive(Debug, Clone)]
pub struct LinkSuggestions {
    accounts: Accounts,
    archiving: Archiving,
    visibility: VisibilityRules,
}

impl LinkSuggestions {
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        Self {
            accounts: parts.accounts.clone(),
            archiving: Archiving::new(parts, visibility),
            visibility: visibility.clone(),
        }
    }

    /// Suggests the link or video ID in a text.
    #[boxed]
    pub async fn suggest(&self, user: &NodeId, text: &str, note: &str) -> Result<SuggestionInfo, ApiError> {
        let links = pasted_links(text)?;
        let [link] = links.as_slice() else {
            let error = ApiError::bad("several-links", "Suggest one link at a time.");
            return Err(error.with_text(tr("suggested-one-link")));
        };
        let url = check_link(&standard_link(link))?;
        let row = self.accounts.suggested_links.add(user, url.as_str(), note, SuggestionState::Waiting)?;
        let row = row.ok_or_else(|| {
            let message = "Too many suggested links are waiting. Try again after a moderator has decided.";
            ApiError::new(StatusCode::CONFLICT, "many-suggested-links", message)
        })?;
        self.visibility.catalogue.store.durable().await?;
        self.describe(Viewer::VISITOR, row)
    }

    /// The suggestions of a user, newest first.
    pub fn own(&self, viewer: Viewer, user: &NodeId) -> Result<Vec<SuggestionInfo>, ApiError> {
        let rows = self.accounts.suggested_links.owned_by(user)?;
        rows.into_iter().map(|row| self.describe(viewer, row)).collect()
    }

    /// The suggestions that wait for a moderator, oldest first, without the secrets in their links.
    pub fn waiting(&self) -> Result<Vec<SuggestionInfo>, ApiError> {
        let rows = self.accounts.suggested_links.waiting()?;
        let hide = |mut info: SuggestionInfo| {
            info.row.url = secrets::hide(&info.row.url).into_owned();
            info
        };
        rows.into_iter().map(|row| self.describe(Viewer::VISITOR, row).map(hide)).collect()
    }

    /// Requests the link in a group, in the moderator's name. If the request fails, the suggestion still waits.
    #[boxed]
    pub async fn approve(
        &self,
        moderator: Option<NodeId>,
        id: &str,
        destination: LinkDestination,
    ) -> Result<ActionText, ApiError> {
        let row = self.accounts.suggested_links.get_waiting(id)?.ok_or_else(unknown_suggestion)?;
        let request =
            self.archiving.by(moderator).request_pasted(&row.url, destination.of(&row.url), Ok).await?;
        self.decide(id, SuggestionState::Approved(Some(request)), "did-suggested-approve").await
    }

    #[boxed]
    pub async fn decline(&self, id: &str, reason: &str) -> Result<ActionText, ApiError> {
        self.decide(id, SuggestionState::declined(reason), "did-suggested-decline").await
    }

    async fn decide(
        &self,
        id: &str,
        state: SuggestionState,
        key: &'static str,
    ) -> Result<ActionText, ApiError> {
        let row = self.accounts.suggested_links.decide(id, state)?.ok_or_else(unknown_suggestion)?;
        self.visibility.catalogue.store.durable().await?;
        let link = secrets::hide(&row.url).into_owned();
        Ok(ActionText::new(|| tr(key).with("link", &link)))
    }

    fn describe(&self, viewer: Viewer, row: SuggestionRow) -> Result<SuggestionInfo, ApiError> {
        let (request, reason) = match &row.state {
            SuggestionState::Approved(Some(id)) => {
                let is_visible = self.visibility.shows_request(viewer, id)?;
                (is_visible.then_some(*id), None)
            }
            SuggestionState::Declined(reason) if !reason.is_empty() => (None, Some(reason.clone())),
            _ => (None, None),
        };
        let user_name = self.accounts.get(&row.by)?.map(|user| user.name).unwrap_or_default();
        let is_personal = secrets::has_secret(&row.url) || has_history_page(&row.url);
        Ok(SuggestionInfo { row, user_name, is_personal, request, reason })
    }
}

fn unknown_suggestion() -> ApiError {
    ApiError::not_found("unknown-suggested-link", "This suggested link no longer waits for a decision.")
}
