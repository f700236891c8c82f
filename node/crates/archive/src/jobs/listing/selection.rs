//! Selects the videos on a page of a list that a request wants, under the ids that the archive has for them.

use std::sync::Arc;

use horahora_protocol::request::Options;
use horahora_sources::{Item, Lister};
use horahora_storage::{
    db::Table,
    tables::{Code, Failure, RequestRow},
};
use serde::{Deserialize, Serialize};

use crate::jobs::{Deps, anthologies::Anthologies, episodes::Episodes, known_ids::KnownIds, queue::Queue};

/// Titles that were looked up for a title filter, so that each video costs only one request. The key is the video's id.
const OWN_TITLES: Table<OwnTitle> = Table::named("own_titles");

#[derive(Debug, Serialize, Deserialize)]
struct OwnTitle {
    /// The title in the list. If it changes, the video was renamed or published.
    listed: String,
    /// `None` if the site does not show the video.
    own: Option<String>,
}

/// Selects the videos that a request wants.
#[derive(Debug)]
pub(in crate::jobs) struct Selection {
    deps: Arc<Deps>,
    known_ids: Arc<KnownIds>,
    anthologies: Arc<Anthologies>,
    episodes: Episodes,
}

impl Selection {
    pub(in crate::jobs) fn new(
        deps: &Arc<Deps>,
        queue: &Arc<Queue>,
        known_ids: &Arc<KnownIds>,
        anthologies: &Arc<Anthologies>,
    ) -> Self {
        let episodes = Episodes::new(deps, queue);
        Self { deps: deps.clone(), known_ids: known_ids.clone(), anthologies: anthologies.clone(), episodes }
    }

    /// Replaces the ids of videos that the archive has under other ids.
    pub(in crate::jobs) async fn identify(
        &self,
        request: &RequestRow,
        page: &mut [Item],
        lister: &mut Lister<'_>,
    ) -> Result<(), Failure> {
        let listed: Vec<_> = page.iter().map(|item| item.id.clone()).collect();
        if let Some(anthology) = &lister.anthology {
            self.anthologies.identify(anthology, page).await?;
        }
        let group = request.group.unwrap_or_else(|| self.deps.feeds.home());
        for item in page.iter_mut() {
            self.known_ids.use_known_id(item, &group)?;
        }
        self.episodes.identify(request, page, lister)?;
        listed.iter().zip(page).for_each(|(listed, item)| lister.note_other_id(listed, &item.id));
        Ok(())
    }

    /// Returns the videos that match the title filter and the earliest date.
    pub(in crate::jobs) async fn wanted(
        &self,
        options: &Options,
        page: Vec<Item>,
        lister: &mut Lister<'_>,
    ) -> Result<Vec<Item>, Failure> {
        let mut wanted = Vec::new();
        for mut item in page.into_iter().filter(|item| options.wants(None, item.published)) {
            // YouTube's lists show titles translated into English.
            let may_be_translated = item.id.site() == "youtube" && lister.list && lister.has_listed(&item.id);
            if may_be_translated
                && !options.wants(item.title.as_deref(), None)
                && let Some(own) = self.own_title(&item, lister).await?
            {
                item.title = Some(own);
            }
            if options.wants(item.title.as_deref(), None) {
                wanted.push(item);
            }
        }
        Ok(wanted)
    }

    async fn own_title(&self, item: &Item, lister: &mut Lister<'_>) -> Result<Option<String>, Failure> {
        let key = item.id.as_str().as_bytes();
        let listed = item.title.clone().unwrap_or_default();
        let known = self.deps.store.get(&OWN_TITLES, key)?;
        if let Some(known) = known.filter(|known| known.listed == listed) {
            return Ok(known.own);
        }
        let mut lookup = lister.look_up_title(&item.url).await?;
        let own = match self.deps.ingest.next(&mut lookup, |_| false).await {
            Ok(found) => found.into_iter().find(|found| found.id == item.id).and_then(|found| found.title),
            Err(failure) if matches!(failure.code, Code::Gone | Code::Legal | Code::Geo | Code::Login) => {
                None
            }
            Err(failure) => return Err(failure),
        };
        self.deps.store.put(&OWN_TITLES, key, &OwnTitle { listed, own: own.clone() })?;
        Ok(own)
    }
}
