//! The names under which requests and links are shown. Sites often title a creator's list with a number, or not at all.

use horahora_storage::{
    db::{Store, StoreError},
    tables::RequestRow,
};
use url::Url;

use super::CreatorIndex;

/// The name of a request: the creator's name if it lists a creator's uploads, or else its title.
pub fn of_request(store: &Store, request: &RequestRow) -> Result<Option<String>, StoreError> {
    of_link(store, &request.url, request.title.as_deref())
}

/// The name of a link that has this title on its site.
pub fn of_link(store: &Store, link: &str, title: Option<&str>) -> Result<Option<String>, StoreError> {
    let Some((site, id)) = creator_of(link) else { return Ok(title.map(str::to_owned)) };
    let name = CreatorIndex { store: store.clone() }.name(site, &id)?;
    let title = title.filter(|title| !title.is_empty() && *title != id).map(str::to_owned);
    // Before the first video is archived, the address at least shows which site the number belongs to.
    Ok(name.or(title).or_else(|| short_address(link)))
}

/// Site and ID of the creator whose uploads a link lists, on the sites whose links contain the ID.
#[must_use]
pub fn creator_of(link: &str) -> Option<(&'static str, String)> {
    let address = short_address(link)?;
    let is_number = |id: &str| !id.is_empty() && id.bytes().all(|digit| digit.is_ascii_digit());
    let parts: Vec<&str> = address.split('/').collect();
    let (site, id) = match parts[..] {
        ["nicovideo.jp", "user", id] if is_number(id) => ("niconico", id),
        ["ch.nicovideo.jp", id] if id.strip_prefix("ch").is_some_and(is_number) => ("niconico", id),
        ["space.bilibili.com", id] | ["space.bilibili.com", id, "upload"] if is_number(id) => {
            ("bilibili", id)
        }
        ["youtube.com", "channel", id] => ("youtube", id),
        ["youtube.com", id] if id.starts_with('@') => ("youtube", id),
        _ => return None,
    };
    Some((site, id.to_owned()))
}

/// A text that is equal for the different links to one list.
#[must_use]
pub fn source_key(link: &str) -> String {
    if let Some((site, id)) = creator_of(link) {
        return format!("{site}/{id}");
    }
    let query = Url::parse(link).ok().and_then(|url| url.query().map(str::to_owned)).unwrap_or_default();
    short_address(link).map_or_else(|| link.to_owned(), |address| format!("{address}?{query}"))
}

/// Host and path of a link, without the parts that vary between links to the same list.
fn short_address(link: &str) -> Option<String> {
    let link = link.trim();
    let url = Url::parse(link).or_else(|_| Url::parse(&format!("https://{link}"))).ok()?;
    let (host, path) = (url.host_str()?, url.path().trim_end_matches('/'));
    let host = ["www.", "sp.", "m."].into_iter().find_map(|start| host.strip_prefix(start)).unwrap_or(host);
    let path = ["/videos", "/video"].into_iter().find_map(|end| path.strip_suffix(end)).unwrap_or(path);
    Some(format!("{host}{path}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_to_the_uploads_of_one_creator_have_one_key() {
        for (link, key) in [
            ("https://www.nicovideo.jp/user/101", "niconico/101"),
            ("https://sp.nicovideo.jp/user/101/video?ref=a", "niconico/101"),
            ("https://space.bilibili.com/2/upload/video", "bilibili/2"),
            ("https://m.youtube.com/@fox/videos", "youtube/@fox"),
            ("https://www.nicovideo.jp/user/101/series/2", "nicovideo.jp/user/101/series/2?"),
            ("https://www.youtube.com/playlist?list=a", "youtube.com/playlist?list=a"),
        ] {
            assert_eq!(source_key(link), key);
        }
    }

    #[test]
    fn a_creator_without_a_known_name_is_not_shown_as_a_number() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let name = |link: &str| of_link(&store, link, Some("101")).unwrap().unwrap();
        assert_eq!(name("https://www.nicovideo.jp/user/101/video"), "nicovideo.jp/user/101");
        assert_eq!(name("https://www.nicovideo.jp/tag/101"), "101");
    }
}
