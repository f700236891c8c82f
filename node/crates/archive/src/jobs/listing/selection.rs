//! Selects the videos on a page of a list that a request wants, under the ids that the archive has for them.

use horahora_ledger::apply::requests::options_of;
use horahora_protocol::request::Options;
use horahora_sources::{Item, Lister};
use horahora_storage::{
    db::{Batch, Table},
    tables::{Code, Failure, RequestRow},
};
use serde::{Deserialize, Serialize};

use super::episodes::Episodes;
use crate::jobs::{Inner, disk};

/// Titles that were looked up for a title filter, so that each video costs only one request. The key is the video's id.
const OWN_TITLES: Table<OwnTitle> = Table::named("own_titles");

#[derive(Debug, Serialize, Deserialize)]
struct OwnTitle {
    /// The title in the list. If it changes, the video was renamed or published.
    listed: String,
    /// `None` if the site does not show the video.
    own: Option<String>,
}

/// The selection of one request.
pub(in crate::jobs) struct Selection<'a> {
    jobs: &'a Inner,
    request: &'a RequestRow,
    options: Options,
}

impl<'a> Selection<'a> {
    pub(in crate::jobs) fn of(jobs: &'a Inner, request: &'a RequestRow) -> Self {
        Self { jobs, request, options: options_of(request) }
    }

    /// Replaces the ids of videos that the archive has under other ids.
    pub(in crate::jobs) fn identify(
        &self,
        page: &mut [Item],
        lister: &mut Lister<'_>,
    ) -> Result<(), Failure> {
        let listed: Vec<_> = page.iter().map(|item| item.id.clone()).collect();
        for item in page.iter_mut() {
            self.jobs.keep_known_name(item).map_err(disk)?;
        }
        Episodes { jobs: self.jobs, request: self.request }.identify(page, lister).map_err(disk)?;
        listed.iter().zip(page).for_each(|(listed, item)| lister.note_other_id(listed, &item.id));
        Ok(())
    }

    /// Returns the videos that match the title filter and the earliest date.
    pub(in crate::jobs) async fn wanted(
        &self,
        page: Vec<Item>,
        lister: &mut Lister<'_>,
    ) -> Result<Vec<Item>, Failure> {
        let mut wanted = Vec::new();
        for mut item in page.into_iter().filter(|item| self.options.wants(None, item.published)) {
            // YouTube's lists show titles translated into English.
            let may_be_translated = item.id.site() == "youtube" && lister.list && lister.has_listed(&item.id);
            if may_be_translated
                && !self.options.wants(item.title.as_deref(), None)
                && let Some(own) = self.own_title(&item, lister).await?
            {
                item.title = Some(own);
            }
            if self.options.wants(item.title.as_deref(), None) {
                wanted.push(item);
            }
        }
        Ok(wanted)
    }

    async fn own_title(&self, item: &Item, lister: &mut Lister<'_>) -> Result<Option<String>, Failure> {
        let (deps, key) = (&self.jobs.deps, item.id.as_str().as_bytes());
        let listed = item.title.clone().unwrap_or_default();
        let known = deps.store.get(&OWN_TITLES, key).map_err(disk)?;
        if let Some(known) = known.filter(|known| known.listed == listed) {
            return Ok(known.own);
        }
        let mut lookup = lister.look_up_title(&item.url).await?;
        let own = match deps.ingest.next(&mut lookup, |_| false).await {
            Ok(found) => found.into_iter().find(|found| found.id == item.id).and_then(|found| found.title),
            Err(failure) if matches!(failure.code, Code::Gone | Code::Legal | Code::Geo | Code::Login) => {
                None
            }
            Err(failure) => return Err(failure),
        };
        let mut batch = Batch::default();
        batch.put(&OWN_TITLES, key, &OwnTitle { listed, own: own.clone() });
        deps.store.write(batch).map_err(disk)?;
        Ok(own)
    }
}
