//! Links that the Add page receives from the search box, from bookmarks, and from the share menu of other apps.

use axum::http::HeaderMap;
use horahora_sources::sites::pasted_links;
use horahora_system::source_url::check_link;
use horahora_web::OtherApps;
use horahora_web_services::{auth::client::base, error::ApiError};
use serde::Deserialize;
use url::Url;

/// Port of the web interface, unless the page's address has another one.
const DEFAULT_PORT: u16 = 8080;

/// The parameters of the `share_target` in the web app manifest.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct SharedLink {
    url: String,
    text: String,
    title: String,
}

impl SharedLink {
    /// The text for the form, and the error if it has no link. Most apps send the link within `text`.
    pub(super) fn link(self) -> (String, Option<ApiError>) {
        let mut failed = None;
        for part in [self.url, self.text, self.title].into_iter().filter(|part| !part.trim().is_empty()) {
            let links = pasted_links(&part).and_then(|links| {
                links.iter().try_for_each(|link| check_link(link).map(drop))?;
                Ok(links)
            });
            match links.as_deref() {
                Ok([link]) => return (link.clone(), None),
                Ok(_) => return (part, None),
                Err(error) => _ = failed.get_or_insert((part, ApiError::from(error.clone()))),
            }
        }
        failed.map_or_else(Default::default, |(text, error)| (text.trim().to_owned(), Some(error)))
    }
}

/// Ways to send links to this page from other sites and apps.
pub(super) fn help(headers: &HeaderMap) -> OtherApps {
    let base = base(headers);
    let port = Url::parse(&base).ok().and_then(|url| url.port()).unwrap_or(DEFAULT_PORT);
    // Browsers decode the address of a bookmark before they run it.
    let page = base.replace('%', "%25");
    OtherApps {
        bookmarklet: format!("javascript:location.href='{page}/add?url='+encodeURIComponent(location.href)"),
        https: base.starts_with("https:"),
        local: format!("127.0.0.1:{port}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link(url: &str, text: &str, title: &str) -> (String, Option<&'static str>) {
        let shared = SharedLink { url: url.to_owned(), text: text.to_owned(), title: title.to_owned() };
        let (text, error) = shared.link();
        (text, error.map(|error| error.code))
    }

    #[test]
    fn apps_send_links_in_any_parameter() {
        let sm9 = ("https://www.nicovideo.jp/watch/sm9".to_owned(), None);
        assert_eq!(link(&sm9.0, "", "新・豪血寺一族"), sm9);
        assert_eq!(link("", &format!("新・豪血寺一族\n{} #sm9", sm9.0), "title"), sm9);
        assert_eq!(link("", "sm9", ""), sm9);
        assert_eq!(link("", "a title", &sm9.0), sm9);
        assert_eq!(
            link("nicovideo.jp/watch/sm9", "", ""),
            ("https://nicovideo.jp/watch/sm9".to_owned(), None)
        );
        let two = format!("{} https://youtu.be/dQw4w9WgXcQ", sm9.0);
        assert_eq!(link(&two, "", ""), (two, None));
    }

    #[test]
    fn texts_without_a_single_link_stay_in_the_form() {
        assert_eq!(link("", " only words ", "title"), ("only words".to_owned(), Some("not-a-url")));
        assert_eq!(link("javascript:alert(1)", "", "").1, Some("unsupported-scheme"));
        let several = "see https://nico.ms/sm9 and https://nico.ms/sm8";
        assert_eq!(link("", several, ""), (several.to_owned(), Some("several-links")));
        assert_eq!(link("", "", ""), (String::new(), None));
    }
}
