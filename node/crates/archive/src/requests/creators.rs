//! Requests for all videos of a creator.

use horahora_ledger::apply::requests::{canonical, source};
use horahora_protocol::{group::GroupId, request::RequestStatus};
use horahora_storage::{
    db::{Store, StoreError},
    tables::{Block, REQUEST_KEYS, REQUESTS, RequestRow},
};

/// Addresses of a creator's uploads on the original site. New requests use the first one; requests may exist for the
/// others. `pages` are the known addresses of the creator's page.
pub fn uploads_of<'a>(site: &str, id: &str, pages: impl Iterator<Item = &'a str>) -> Vec<String> {
    let number = !id.is_empty() && id.bytes().all(|digit| digit.is_ascii_digit());
    let mut lists: Vec<String> = match site {
        "youtube" if id.starts_with("UC") => {
            let channel = format!("https://www.youtube.com/channel/{id}");
            vec![channel.clone(), channel + "/videos"]
        }
        "niconico" if number => {
            let user = format!("https://www.nicovideo.jp/user/{id}");
            vec![format!("{user}/video"), user]
        }
        "niconico" if id.starts_with("ch") => vec![format!("https://ch.nicovideo.jp/{id}/video")],
        "bilibili" if number => {
            let space = format!("https://space.bilibili.com/{id}");
            vec![format!("{space}/video"), space]
        }
        _ => Vec::new(),
    };
    for page in pages.filter(|page| page.starts_with("http")) {
        let page = page.trim_end_matches('/').to_owned();
        if site == "youtube" {
            lists.push(format!("{page}/videos"));
        }
        lists.push(page);
    }
    lists
}

/// Returns the request for one of these sources in these groups. One that archives new videos comes first.
pub(super) fn request_for_any(
    store: &Store,
    sources: &[String],
    groups: &[GroupId],
) -> Result<Option<RequestRow>, StoreError> {
    let mut found: Option<RequestRow> = None;
    for url in sources.iter().filter_map(|text| source(text)) {
        for group in groups {
            let known: Option<Block> = store.get(&REQUEST_KEYS, canonical(&url, group).as_bytes())?;
            let Some(Block(key)) = known else { continue };
            let row: Option<RequestRow> = store.get(&REQUESTS, &key)?;
            let Some(row) = row.filter(|row| row.stand != RequestStatus::Removed) else { continue };
            if super::archives_new(&row) {
                return Ok(Some(row));
            }
            found.get_or_insert(row);
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_uploads_of_a_creator_have_an_address_on_each_site() {
        let first =
            |site: &str, id: &str, page: &str| uploads_of(site, id, [page].into_iter()).first().cloned();
        for (site, id, page, list) in [
            ("youtube", "UCx", "https://www.youtube.com/@x", "https://www.youtube.com/channel/UCx"),
            ("niconico", "4", "", "https://www.nicovideo.jp/user/4/video"),
            ("niconico", "ch7", "", "https://ch.nicovideo.jp/ch7/video"),
            ("bilibili", "2", "", "https://space.bilibili.com/2/video"),
            ("vimeo", "x", "https://vimeo.com/x/", "https://vimeo.com/x"),
        ] {
            assert_eq!(first(site, id, page).as_deref(), Some(list));
        }
        assert_eq!(first("vimeo", "x", "javascript:x"), None);
        let known = uploads_of("youtube", "UCx", ["https://www.youtube.com/@x"].into_iter());
        assert!(known.contains(&"https://www.youtube.com/@x".to_owned()), "{known:?}");
    }
}
