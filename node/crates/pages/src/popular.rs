//! The home page's lists of popular videos and of videos that their site has deleted.

use horahora_app::{comments::Community, services::visibility::Viewer};
use horahora_http::{
    Service, error::ApiError, format::count, services::videos::Videos, state::popular::Popular,
};
use horahora_protocol::NodeKey;
use horahora_search::{Found, Page, Query, Search, Sort};
use horahora_web::Card;

use crate::{Cards, card};

/// Number of videos per list.
const SHOWN: usize = 6;
/// Number of videos that are looked up for a ranking, as some of them are in another list.
const FOUND: usize = 2 * SHOWN;

/// Lists that are shown before the newest videos. Each video is in only one of them.
#[derive(Debug, Default)]
pub(super) struct Rows {
    /// Videos that the viewer can continue.
    pub(super) unfinished: Vec<Card>,
    /// Most watched on this node.
    pub(super) here: Vec<Card>,
    /// Most watched on all nodes.
    pub(super) everywhere: Vec<Card>,
    /// No longer on their original site, and saved here.
    pub(super) rescued: Vec<Card>,
}

impl Rows {
    /// Whether a video is in one of the lists.
    pub(super) fn has(&self, video: &Card) -> bool {
        let rows = [&self.unfinished, &self.here, &self.everywhere, &self.rescued];
        rows.into_iter().flatten().any(|card| card.id == video.id)
    }

    /// The first videos that are not in another list yet.
    fn others(&self, mut cards: Vec<Card>) -> Vec<Card> {
        cards.retain(|card| !self.has(card));
        cards.truncate(SHOWN);
        cards
    }
}

/// Adds the rankings for this viewer. One that would not fill a row is left out.
pub(super) async fn add_rankings(
    popular_videos: &PopularVideos,
    viewer: Viewer,
    rows: &mut Rows,
) -> Result<(), ApiError> {
    let (here, everywhere) =
        (popular(popular_videos, viewer, true).await?, popular(popular_videos, viewer, false).await?);
    // If no video was watched on other nodes, both rankings are the same.
    let same = |(one, other): (&Card, &Card)| one.id == other.id && one.views == other.views;
    let differ = here.len() != everywhere.len() || !here.iter().zip(&everywhere).all(same);
    let full = |cards: Vec<Card>| if cards.len() < SHOWN { Vec::new() } else { cards };
    rows.here = full(rows.others(here));
    if differ {
        rows.everywhere = full(rows.others(everywhere));
    }
    Ok(())
}

/// Adds the videos that were saved from deletion, however small the archive is.
pub(super) async fn add_rescued(
    search: &Search,
    videos: &Videos,
    cards: &Cards,
    viewer: Viewer,
    rows: &mut Rows,
) -> Result<(), ApiError> {
    let query = Query { gone: true, sees: viewer.sees(), ..Query::default() };
    let found = videos.found_rows(viewer, &search.find(query, Page { skip: 0, limit: FOUND }).await?)?;
    let found = found.iter().filter(|video| cards.is_featured(video));
    rows.rescued = rows.others(found.map(|video| card(cards, video)).filter(|card| card.rescued).collect());
    Ok(())
}

horahora_http::services! {
    /// Finds the popular videos.
    pub(crate) struct PopularVideos {
        community: Service<Community>,
        key: Service<NodeKey>,
        popular: Service<Popular>,
        search: Service<Search>,
        videos: Service<Videos>,
        cards: Cards,
    }
}

/// The most watched videos that this viewer may see, by views on this node or on all nodes.
async fn popular(services: &PopularVideos, viewer: Viewer, here: bool) -> Result<Vec<Card>, ApiError> {
    let (sort, recent) = match here {
        true => (Sort::ViewsHere, &services.popular.here),
        false => (Sort::Views, &services.popular.watched),
    };
    let find = async || {
        let query = Query { sort, sees: viewer.sees(), ..Query::default() };
        Ok(services.search.find(query, Page { skip: 0, limit: FOUND }).await?.ids)
    };
    let ids = recent.get(viewer, find).await?;
    let mut cards = Vec::new();
    for row in services.videos.found_rows(viewer, &Found { ids, ..Found::default() })? {
        let tally = services.community.tally(&row.id)?;
        let views = if here { tally.viewed_on(&services.key.node_id()) } else { tally.viewed() };
        if views > 0 && services.cards.is_featured(&row) {
            let views = count(usize::try_from(views).unwrap_or(usize::MAX), "count-views");
            cards.push(Card { views: Some(views), ..card(&services.cards, &row) });
        }
    }
    Ok(cards)
}
