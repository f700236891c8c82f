//! Compares the API with its description: access rights, and the answers to requests that schemathesis generates.

use std::{collections::BTreeSet, fs, path::Path};

use horahora_testnet::cluster::{Node, fixture};
use reqwest::{Method, StatusCode, header};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::{
    client::Browser,
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
    python::python_environment,
    routes::{minimum_role, routes},
};

/// Operations that are not tested, each with its reason.
const LEFT_OUT: [(&str, &str); 5] = [
    ("/api/v1/sites/{site}/test", "repeated tests wait for the request limit of the site"),
    ("/api/v1/restart", "the node would begin again in the middle of the test"),
    ("/api/v1/events", "it has no end"),
    ("/api/v1/imports", "a path that was made up may be a large folder of this machine"),
    ("/api/v1/account/session", "it ends the session that the test is logged in with"),
];

/// Number of generated requests per operation, in addition to those for its limits.
const EXAMPLES: u32 = 4;
/// Minimum number of operations (of 107) that succeed at least once. With fewer, the test would mostly check refused
/// requests.
const REACHED: usize = 80;

#[tokio::test]
async fn openapi_document_states_the_role_of_each_operation() {
    let node = Node::start(&[]).await.unwrap();
    let document = node.get("/api/v1/openapi.json").await.unwrap();
    assert_eq!(document["openapi"], "3.1.0");
    let mut told = BTreeSet::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        for (method, operation) in item.as_object().unwrap() {
            let route = format!("{} {path}", method.to_uppercase());
            let lines: Vec<_> = operation["security"].as_array().into_iter().flatten().collect();
            let open = lines.iter().any(|line| line.as_object().unwrap().is_empty()) || lines.is_empty();
            let role = lines.iter().find_map(|line| line["token"][0].as_str());
            // Without contacting the site, everyone who can watch may use this operation. The document explains this in its
            // text.
            if path != "/api/v1/inspect" {
                assert_eq!(if open { "nobody" } else { role.unwrap() }, minimum_role(&route), "{route}");
            }
            told.insert(route);
        }
    }
    let routed = routes().into_iter().filter(|route| route.contains(" /api/v1/"));
    assert_eq!(routed.filter(|route| !told.contains(route)).collect::<Vec<_>>(), Vec::<String>::new());
}

#[tokio::test]
async fn all_errors_have_the_same_json_format() {
    let node = Node::start(&[]).await.unwrap();
    let code = async |request: reqwest::RequestBuilder| {
        let response = request.send().await.unwrap();
        let status = response.status().as_u16();
        (status, response.json::<Value>().await.unwrap()["code"].as_str().unwrap().to_owned())
    };
    let get = |path: &str| node.http_request(Method::GET, path);
    let post = |path: &str, body: &'static str| {
        let request = node.http_request(Method::POST, path).bearer_auth(node.token()).body(body);
        request.header(header::CONTENT_TYPE, "application/json")
    };
    assert_eq!(code(get("/api/v1/videos?limit=many")).await, (400, "bad-request".to_owned()));
    assert_eq!(code(get("/api/v1/videos/%ff")).await, (400, "bad-request".to_owned()));
    assert_eq!(code(get("/oembed")).await, (400, "bad-request".to_owned()));
    assert_eq!(code(post("/api/v1/house", "{")).await, (400, "invalid-json".to_owned()));
    assert_eq!(code(post("/api/v1/house", "{\"visitors\": 1}")).await, (422, "bad-body".to_owned()));
    // One byte above the limit. The node would close the connection while the client still sends a longer body.
    let large = Box::leak(" ".repeat((2 << 20) + 1).into_boxed_str());
    assert_eq!(code(post("/api/v1/house", large)).await, (413, "too-large".to_owned()));
    assert_eq!(
        code(node.http_request(Method::TRACE, "/api/v1/node")).await,
        (405, "unknown-method".to_owned())
    );
}

#[tokio::test]
async fn api_page_lists_every_operation_without_external_resources() {
    let node = Node::start(&[]).await.unwrap();
    let response = node.http_request(Method::GET, "/api").send().await.unwrap();
    assert_eq!(response.status(), StatusCode::OK);
    assert!(
        response.headers()[header::CONTENT_SECURITY_POLICY].to_str().unwrap().contains("script-src 'self'")
    );
    let page = response.html().await;
    let document = node.get("/api/v1/openapi.json").await.unwrap();
    for (path, item) in document["paths"].as_object().unwrap() {
        for method in item.as_object().unwrap().keys() {
            let line = format!("<b>{}</b> {path}</code>", method.to_uppercase());
            assert!(page.contains(&line), "{line}");
        }
    }
    for place in page.split("href=\"#").skip(1).map(|rest| rest.split('"').next().unwrap()) {
        assert!(page.contains(&format!("id=\"{place}\"")), "#{place}");
    }
    for part in ["src=\"http", "href=\"http", "style=\"", "<script>"] {
        assert!(!page.contains(part), "{part}");
    }
    node.admit_visitors(false).await.unwrap();
    let refused = node.http_request(Method::GET, "/api/v1/openapi.json");
    assert_eq!(refused.send().await.unwrap().status(), StatusCode::UNAUTHORIZED, "it is for who may watch");
}

#[tokio::test]
async fn api_page_is_translated_and_the_openapi_document_stays_english() {
    let node = Node::start(&[]).await.unwrap();
    let read = async |path: &str, language: &str| {
        let request = node.http_request(Method::GET, path).header(header::ACCEPT_LANGUAGE, language);
        request.send().await.unwrap().html().await
    };
    for (language, summary) in [("ja", "動画を検索"), ("zh", "搜索视频")] {
        let page = read("/api", language).await;
        assert!(page.contains(summary) && !page.contains("Search videos"), "{language}");
        let document = read("/api/v1/openapi.json", language).await;
        assert!(document.contains("Search videos") && !document.contains(summary), "{language}");
    }
    let page = read("/api", "en").await;
    assert!(page.contains("Search videos"));
    assert!(page.contains("Role of the invited users. Default:"), "a named type or null has its description");
}

/// An access token of a user.
async fn token(user: &Browser<'_>, may: &str) -> String {
    let made =
        user.send(Method::POST, "/api/v1/account/tokens", &json!({ "name": "test", "may": may })).await;
    made.json::<Value>().await.unwrap()["token"].as_str().unwrap().to_owned()
}

/// Tests a node according to its document, with the login in `auth`. Returns the problems, and adds the operations that
/// succeeded.
async fn ask(
    node: &Node,
    dir: &Path,
    ids: &Value,
    auth: &str,
    checks: &str,
    reached: &mut BTreeSet<String>,
) -> Option<String> {
    let left_out = LEFT_OUT.map(|(path, _)| format!("\"{path}\"")).join(", ");
    // The specification of oEmbed requires status 501 for this error.
    let config = format!(
        "request-timeout = 30\ncontinue-on-failure = true\nwarnings = false\n\
         [generation]\nmax-examples = {EXAMPLES}\ndeterministic = true\n\
         [phases.stateful]\nenabled = false\n{auth}\n\
         [[operations]]\ninclude-path = [{left_out}]\nenabled = false\n\
         [[operations]]\ninclude-path = \"/oembed\"\nchecks.not_a_server_error.expected-statuses = [\"2xx\", \"4xx\", 501]\n"
    );
    fs::write(dir.join("schemathesis.toml"), config).unwrap();
    let mut command =
        Command::new(python_environment("schemathesis", "testnet/schemathesis.txt").join("schemathesis"));
    command.current_dir(dir).args([
        "--no-color",
        "run",
        &node.url("/api/v1/openapi.json"),
        "--checks",
        checks,
    ]);
    command
        .env("SCHEMATHESIS_HOOKS", "api_hooks")
        .env("PYTHONPATH", concat!(env!("CARGO_MANIFEST_DIR"), "/tests"));
    command.env("PYTHONDONTWRITEBYTECODE", "1").env("HORAHORA_IDS", ids.to_string()).env("NO_PROXY", "*");
    command.args(["--report", "ndjson", "--report-ndjson-path", "asked.ndjson"]);
    let output = command.kill_on_drop(true).output().await.unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(text.contains("generated,"), "it ran: {text}{}", String::from_utf8_lossy(&output.stderr));
    let asked = fs::read_to_string(dir.join("asked.ndjson")).unwrap();
    for event in asked.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()) {
        let told = &event["ScenarioFinished"]["recorder"];
        let statuses = told["interactions"].as_object().into_iter().flat_map(|all| all.values());
        let mut statuses = statuses.filter_map(|one| one["response"]["status_code"].as_u64());
        if statuses.any(|status| (200..300).contains(&status)) {
            reached.insert(told["label"].as_str().unwrap().to_owned());
        }
    }
    (!output.status.success()).then_some(text)
}

/// Existing IDs, and one that does not exist, for each parameter in a path.
async fn ids(node: &Node, viewer: &Browser<'_>, other: &Browser<'_>) -> Value {
    let video = "/api/v1/videos/niconico%3Asm1";
    let made = async |path: &str, body: Value| {
        let response = viewer.send(Method::POST, path, &body).await;
        assert_eq!(response.status(), StatusCode::CREATED, "{path}");
        response.json::<Value>().await.unwrap()["id"].clone()
    };
    node.until("the video is there", async || {
        Ok(node.get(video).await.is_ok_and(|it| it["state"] == "done"))
    })
    .await
    .unwrap();
    let begun = viewer.request(Method::POST, "/api/v1/uploads").header("upload-length", "100");
    let begun = begun.header("upload-metadata", "filename YS5tcDQ=").send().await.unwrap();
    let upload = begun.headers()[header::LOCATION].to_str().unwrap().rsplit('/').next().unwrap().to_owned();
    let user: Value = other.get("/api/v1/account").await.json().await.unwrap();
    let (requests, about) = (
        node.get_as_admin("/api/v1/requests").await.unwrap(),
        node.get_as_admin("/api/v1/node").await.unwrap(),
    );
    json!({
        "video": ["niconico:sm1", "x"],
        "request": [requests["items"][0]["id"], "x"],
        "act": [made(&format!("{video}/comments"), json!({ "text": "夏" })).await, "x"],
        "report": [made(&format!("{video}/reports"), json!({ "kind": "broken" })).await, "x"],
        "list": [made("/api/v1/account/lists", json!({ "name": "a", "public": true, "videos": ["niconico:sm1"] })).await, "x"],
        "upload": [upload, "x"],
        "person": [user["id"], "x"],
        "group": [about["groups"][0]["id"], "x"],
        "node": [about["node_id"], "x"],
        "site": ["niconico", "example.org"],
        "id": ["12", "x"],
        "page": ["about", "x"],
    })
}

mod clients {
    use super::*;

    #[tokio::test]
    #[ignore = "sends thousands of requests; `testnet/test.sh --long` runs it"]
    async fn generated_requests_get_the_documented_responses() {
        let fixture = fixture().await.unwrap();
        // At the site's request limit, a generated `inspect` would wait for the next minute.
        let no_limit = "[sites.\"nicovideo.jp\"]\nrequests_per_minute = 0";
        let node = Node::at_youtube_with(&fixture, no_limit, &[]).await.unwrap();
        let dir = tempfile::tempdir().unwrap();
        write_audio_folder(dir.path(), &[("sm1", "真夜中の自動販売機", &["音MAD"])]).await;
        import_folder(&node, dir.path(), None).await;
        let [viewer, admin, other] = [("ada", "viewer"), ("bob", "admin"), ("eve", "viewer")]
            .map(|(name, role)| Browser::invited(&node, name, role));
        let (viewer, admin, other) = (viewer.await, admin.await, other.await);
        let ids = ids(&node, &viewer, &other).await;
        let checks = "not_a_server_error,status_code_conformance,content_type_conformance,response_headers_conformance,\
                  response_schema_conformance,allow_header_conformance,ignored_auth";
        let bearer = |token: String| format!("[auth.openapi.token]\nbearer = \"{token}\"");
        let session = viewer.cookie.split_once('=').unwrap().1;
        let by_cookie = format!(
            "[auth.openapi.session]\napi_key = \"{session}\"\n[headers]\nOrigin = \"{}\"",
            node.url("")
        );
        let (mut wrong, mut reached) = (Vec::new(), BTreeSet::new());
        // Checking each limit of each field and each method takes most of the time, so only an admin does this, who can use all
        // operations.
        let few = "[phases.coverage]\nenabled = false\n";
        for (who, auth, checks) in [
            ("nobody", few.to_owned(), checks.to_owned()),
            ("a viewer with their cookie", format!("{few}{by_cookie}"), checks.to_owned()),
            (
                "an admin with a token",
                bearer(token(&admin, "admin").await),
                format!("{checks},unsupported_method"),
            ),
        ] {
            let found = ask(&node, dir.path(), &ids, &auth, &checks, &mut reached).await;
            wrong.extend(found.map(|found| format!("as {who}:\n{found}")));
        }
        let log = node.log();
        let panics: Vec<_> = log.lines().filter(|line| line.contains("panicked")).collect();
        assert!(wrong.is_empty() && panics.is_empty(), "{}\n{}", wrong.join("\n"), panics.join("\n"));
        assert!(
            reached.len() >= REACHED,
            "{} operations were answered with a success: {reached:?}",
            reached.len()
        );
    }
}
