//! Languages of the web interface: how the language is chosen, and that texts of users are never interpreted.

use horahora_testnet::cluster::Node;
use reqwest::{Method, Response, StatusCode, header};

use crate::support::{
    client::Browser,
    html::{Html, ReadHtml},
    imports::{import_folder, write_audio_folder},
};

async fn asked(node: &Node, path: &str, accepted: &str, cookie: &str) -> Response {
    let request = node.http_request(Method::GET, path).header(header::ACCEPT_LANGUAGE, accepted);
    request.header(header::COOKIE, cookie).send().await.unwrap()
}

async fn page(node: &Node, path: &str, accepted: &str, cookie: &str) -> Html {
    asked(node, path, accepted, cookie).await.html().await
}

#[tokio::test]
async fn pages_use_the_language_of_the_browser() {
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let response = asked(&node, "/", "ja,en;q=0.5", "").await;
    assert_eq!(response.headers()[header::CONTENT_LANGUAGE], "ja");
    let varies =
        response.headers().get_all(header::VARY).iter().map(|value| value.to_str().unwrap().to_owned());
    let varies = varies.collect::<Vec<_>>().join(", ");
    assert!(varies.contains("accept-language") && varies.contains("cookie"), "{varies}");
    let html = response.html().await;
    assert!(html.contains("<html lang=\"ja\"") && html.contains(">ホーム<"), "{html}");
    for (accepted, cookie, lang, word) in [
        ("ja", "lang=zh", "zh-Hans", "首页"),
        ("ja", "lang=en", "en", "Home"),
        ("ja", "lang=tlh; theme=dark", "ja", "ホーム"),
        ("tlh, de;q=0.4", "", "en", "Home"),
        ("", "", "en", "Home"),
    ] {
        let html = page(&node, "/", accepted, cookie).await;
        let fits = html.contains(&format!("<html lang=\"{lang}\"")) && html.contains(&format!(">{word}<"));
        assert!(fits, "{accepted} {cookie}: {html}");
    }
    // A part that updates automatically also has the viewer's language.
    assert!(page(&node, "/?fragment=live", "en", "lang=ja").await.contains("ログインして視聴"));
    // Programs get English. The scripts of a page get the language of the page.
    let refused = async |shown: &str| {
        let request = node
            .http_request(Method::GET, "/api/v1/videos/niconico%3Asm9")
            .header("x-horahora-language", shown);
        let response = request.header(header::ACCEPT_LANGUAGE, "ja").send().await.unwrap();
        response.json::<serde_json::Value>().await.unwrap()["message"].as_str().unwrap().to_owned()
    };
    assert_eq!(refused("").await, "This node does not have this video.");
    assert_eq!(refused("ja").await, "この動画はこのノードにありません。");
}

#[tokio::test]
async fn language_switch_redirects_only_within_the_node() {
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let choose = async |from: Option<&str>, lang: &str| {
        let mut request = Browser::visitor(&node).request(Method::POST, "/language");
        if let Some(from) = from {
            request = request.header(header::REFERER, from);
        }
        let typed = request.header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
        typed.body(format!("lang={lang}")).send().await.unwrap()
    };
    let here = node.url("/search?q=a");
    let response = choose(Some(&here), "ja").await;
    assert_eq!(response.status(), StatusCode::SEE_OTHER);
    assert_eq!(response.headers()[header::LOCATION], "/search?q=a");
    let cookie = response.headers()[header::SET_COOKIE].to_str().unwrap();
    assert_eq!(cookie, "lang=ja; Path=/; SameSite=Lax; Max-Age=31536000");
    assert!(page(&node, "/", "en", cookie.split(';').next().unwrap()).await.contains("lang=\"ja\""));
    for from in [
        None,
        Some("https://evil.example"),
        Some("//evil.example/a"),
        Some("https://a.example//evil.example/a"),
        Some("https://a.example/\\evil.example"),
        Some("javascript:alert(1)"),
    ] {
        let response = choose(from, "zh").await;
        assert_eq!(response.headers()[header::LOCATION], "/", "{from:?}");
    }
    let response = choose(None, "zh%0d%0aSet-Cookie:%20a=b").await;
    assert!(!response.headers().contains_key(header::SET_COOKIE), "{response:?}");
}

#[tokio::test]
async fn user_text_is_escaped_in_every_language() {
    horahora_testnet::cluster::fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(
        dir.path(),
        &[("sm1", "<script>alert(1)</script> { $name } {\"x\"}", &["{ $n }", "<b>"])],
    )
    .await;
    import_folder(&node, dir.path(), None).await;
    let operator = Browser::admin(&node).await;
    for lang in ["en", "ja", "zh"] {
        for path in
            ["/", "/search?q=%3Cscript%3E%20%7B%20%24name%20%7D", "/watch/niconico%3Asm1", "/downloads"]
        {
            let html = page(&node, path, "", &format!("{}; lang={lang}", operator.cookie)).await;
            assert!(!html.contains("<script>alert") && !html.contains("<b></"), "{lang} {path}: {html}");
            assert!(html.contains("{ $name }"), "{lang} {path}: {html}");
        }
    }
}
