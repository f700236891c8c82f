//! The choice whether a group may use this node's cookies.

use axum::http::StatusCode;
use horahora_ledger::{catalogue::Catalogue, events::Event, groups::View, lending};
use horahora_sources::Ingest;
use horahora_storage::db::Batch;
use horahora_system::boxed;
use horahora_web::tr;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{error::ApiError, state::NodeParts};

#[derive(Debug, Clone, Copy, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct GroupCookies {
    pub lent: bool,
}

/// Shows and changes the choice for each group.
#[derive(Debug, Clone)]
pub struct Lending {
    catalogue: Catalogue,
    ingest: Ingest,
}

impl Lending {
    pub fn new(parts: &NodeParts) -> Self {
        Self { catalogue: parts.catalogue.clone(), ingest: parts.requests.ingest().clone() }
    }

    pub fn get(&self, view: &View) -> Result<GroupCookies, ApiError> {
        Ok(GroupCookies { lent: lending::is_lent(&self.catalogue, &view.id)? })
    }

    #[boxed]
    pub async fn set(&self, view: &View, choice: GroupCookies) -> Result<(), ApiError> {
        if !self.catalogue.groups().takes_part(view) {
            let text = || tr("group-cookies-no-member");
            return Err(ApiError::new(StatusCode::FORBIDDEN, "not-a-member", text()).with_text(text()));
        }
        let mut batch = Batch::default();
        lending::set(&view.id, choice.lent, &mut batch);
        self.catalogue.store.write(batch)?;
        self.catalogue.store.durable().await?;
        self.ingest.cookie_changes().notify_one();
        self.catalogue.events.emit(Event::Nodes);
        Ok(())
    }
}
