//! The language of answers: from the cookie, then from the browser, then English. The JSON API always uses English, because
//! programs read it. Scripts of the web interface name their language in a header.

use axum::{
    Form,
    extract::Request,
    http::{HeaderMap, HeaderValue, Uri, header},
    middleware::Next,
    response::{IntoResponse, Redirect, Response},
};
use horahora_web::Lang;
use serde::Deserialize;

use crate::{auth::client, state::auth};

const COOKIE: &str = "lang";
/// One year.
const COOKIE_S: u32 = 31_536_000;
/// Language header for scripts of the web interface. Browsers set `Accept-Language` themselves, so scripts cannot use it.
pub(crate) const SHOWN: &str = "x-horahora-language";

/// Sets the language for everything that handles the request.
pub async fn set_language(request: Request, next: Next) -> Response {
    let lang = language(request.uri().path(), request.headers());
    let mut response = horahora_web::scoped(lang, next.run(request)).await;
    let headers = response.headers_mut();
    let kind = headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    if kind.starts_with("text/html") {
        headers.insert(header::CONTENT_LANGUAGE, HeaderValue::from_static(lang.tag()));
        headers.append(header::VARY, HeaderValue::from_static("accept-language, cookie"));
    }
    response
}

fn language(path: &str, headers: &HeaderMap) -> Lang {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    if path.starts_with("/api/") {
        return text(SHOWN).and_then(|tag| Lang::of(&tag[..tag.len().min(2)])).unwrap_or_default();
    }
    let chosen = auth::cookie(headers, COOKIE).and_then(Lang::of);
    chosen.unwrap_or_else(|| Lang::negotiate(text("accept-language").unwrap_or_default()))
}

#[derive(Debug, Deserialize)]
pub(crate) struct LanguageForm {
    lang: String,
}

/// `POST /language`: saves the choice in a cookie and returns to the same page.
pub(crate) async fn choose(headers: HeaderMap, Form(wanted): Form<LanguageForm>) -> Response {
    // Uses only the path of the page, so that the redirect stays on this node.
    let from = headers.get(header::REFERER).and_then(|from| from.to_str().ok()?.parse::<Uri>().ok());
    let path = from.as_ref().and_then(Uri::path_and_query).map(|path| path.as_str());
    let back = Redirect::to(client::local(path));
    match Lang::of(&wanted.lang) {
        Some(lang) => {
            let cookie = format!("{COOKIE}={}; Path=/; SameSite=Lax; Max-Age={COOKIE_S}", lang.code());
            ([(header::SET_COOKIE, cookie)], back).into_response()
        }
        None => back.into_response(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cookies_override_the_browser_and_programs_get_english() {
        let mut headers = HeaderMap::new();
        headers.insert("accept-language", HeaderValue::from_static("zh-CN,zh;q=0.9,en;q=0.8"));
        assert_eq!(language("/", &headers), Lang::Zh);
        assert_eq!(language("/api/v1/jobs", &headers), Lang::En);
        headers.insert("cookie", HeaderValue::from_static("theme=dark; lang=ja"));
        assert_eq!(language("/", &headers), Lang::Ja);
        headers.insert("cookie", HeaderValue::from_static("lang=tlh"));
        assert_eq!(language("/", &headers), Lang::Zh);
        for (shown, lang) in [("zh-Hans", Lang::Zh), ("ja", Lang::Ja), ("x", Lang::En), ("", Lang::En)] {
            headers.insert(SHOWN, HeaderValue::from_static(shown));
            assert_eq!(language("/api/v1/inspect", &headers), lang);
        }
    }
}
