//! Settings are changed on the Settings page, and apply immediately or after a restart. A mistake changes nothing.

use std::{fs, process::Stdio};

use horahora_testnet::{
    cluster::{Node, PRODUCT_DEFAULTS, binary},
    ports::free_port,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
    process::Command,
};

use crate::support::{client::Browser, html::ReadHtml};

/// Whether all changed settings apply. A restarting node does not answer for a moment.
async fn nothing_waits(node: &Node) -> bool {
    let response = node.get_as_admin("/api/v1/settings").await.unwrap_or_default();
    response["items"].as_array().is_some_and(|items| items.iter().all(|item| item["waiting"] == false))
}

#[tokio::test]
async fn saved_settings_apply_immediately_or_after_a_restart() {
    // The node restarts at the same address.
    let port = free_port().unwrap();
    let node = Node::start(&["--http", &format!("127.0.0.1:{port}")]).await.unwrap();
    let operator = Browser::admin(&node).await;
    let set = async |new: Value| {
        let response = operator.send(Method::POST, "/api/v1/settings", &new).await;
        (response.status().as_u16(), response.json::<Value>().await.unwrap())
    };
    let file = || fs::read_to_string(node.data().join("config.toml")).unwrap();
    let before = file();
    for (key, value) in [("name", "mine"), ("http", "1.2.3.4:5"), ("keep_free_mb", "much"), ("data_dir", "/")]
    {
        let (status, body) = set(json!({ key: value })).await;
        assert_eq!((status, &body["code"]), (400, &json!("bad-setting")), "{key}: {body}");
    }
    assert_eq!(file(), before, "a mistake changes nothing");
    assert_eq!(set(json!({ "av1": "false", "proxy": null })).await.1["changed"], false);
    let saved = set(json!({ "keep_free_mb": "7", "no_rechecks": "true" })).await.1;
    assert_eq!((&saved["changed"], &saved["waiting"]), (&json!(true), &json!(["no_rechecks"])));
    let free = async || node.get("/api/v1/node").await.unwrap()["disk"]["keep_free"].clone();
    assert_eq!(free().await, 7_000_000, "this setting applies immediately");
    assert!(file().contains("keep_free_mb = 7\nno_rechecks = true\n"), "{}", file());
    let mut page = String::new();
    for section in ["general", "storage", "advanced"] {
        page.push_str(&operator.get(&format!("/settings?section={section}")).await.html().await);
    }
    assert!(
        page.contains("Set when the node was started, so it cannot be changed here.")
            && page.contains("value=\"7\""),
        "{page}"
    );
    assert!(page.contains("name=\"name\" value=\"testnode\""), "what counts is shown: {page}");
    assert!(page.contains("name=\"no_mdns\" value=\"true\" disabled"), "and it is off: {page}");

    let pid = node.pid();
    // The form sends all of its fields, except for empty checkboxes.
    let typed = [("keep_free_mb", "9"), ("no_relay", "true"), ("hardware", "auto"), ("adopt", "trusted")];
    let saved = operator.form("/settings", &[[("do", "save")].as_slice(), &typed].concat()).await;
    let page = saved.html().await;
    assert!(page.contains("Restart now") && page.contains("Check archived videos"), "{page}");
    assert_eq!(free().await, 9_000_000);
    let told: Value = operator.get("/api/v1/settings").await.json().await.unwrap();
    let of = |key: &str| {
        told["items"].as_array().unwrap().iter().find(|item| item["key"] == key).unwrap()["value"].clone()
    };
    let items = told["items"].as_array().unwrap().iter();
    let waiting: Vec<_> = items.filter(|item| item["waiting"] == true).map(|item| &item["key"]).collect();
    assert_eq!(waiting, ["no_rechecks"], "unchanged settings are not listed");
    assert_eq!(
        (of("keep_free_mb"), of("no_rechecks"), of("no_relay")),
        (json!("9"), json!("true"), Value::Null)
    );
    let wrong = operator.form("/settings", &[("do", "save"), ("keep_free_mb", "lots")]).await;
    assert_eq!(wrong.status(), StatusCode::BAD_REQUEST);
    let page = wrong.html().await;
    assert!(
        page.contains("Enter a size with its unit, for example 500 GB") && page.contains("value=\"lots\""),
        "what was typed stays: {page}"
    );

    let again = operator.form("/settings", &[("do", "restart")]).await;
    assert!(again.html().await.contains("The node is restarting"));
    node.until("the saved settings apply", async || Ok(nothing_waits(&node).await)).await.unwrap();
    assert_eq!(node.pid(), pid, "it is the same process");
    let log: Value = operator.get("/api/v1/audit").await.json().await.unwrap();
    let words: Vec<_> = log["items"].as_array().unwrap().iter().map(|row| row["what"].clone()).collect();
    assert_eq!(words[0], "restarted the node", "the session is still open");
    assert_eq!(words[2], "changed the settings keep_free_mb, no_rechecks");
}

#[tokio::test]
async fn common_notations_are_accepted_and_errors_appear_at_their_field() {
    let dir = tempfile::tempdir().unwrap();
    let config = dir.path().join("config.toml");
    let show = async |args: &[&str], variables: &[(&str, &str)]| {
        let mut program = Command::new(binary().unwrap());
        program.arg("--data-dir").arg(dir.path()).args(args).args(["config", "show"]);
        let done = program.envs(variables.iter().copied()).output().await.unwrap();
        String::from_utf8([done.stdout, done.stderr].concat()).unwrap()
    };
    let all = "total_gb = 1500\nkeep_free_mb = 500000\nquiet_hours = 18:00-23:00\n";
    let given = ["--quiet-hours", "6 PM – 11 PM", "--total-gb", "1.5TB", "--keep-free-mb", "500 GB"];
    assert_eq!(show(&given, &[]).await, all);
    let variables = [
        ("HORAHORA_QUIET_HOURS", "18-23"),
        ("HORAHORA_TOTAL_GB", "1,500"),
        ("HORAHORA_KEEP_FREE_MB", "500,000"),
    ];
    assert_eq!(show(&[], &variables).await, all);
    fs::write(&config, "quiet_hours = 6pm-11pm\ntotal_gb = 1.5 TB # all\nkeep_free_mb = \"500 GB\"\n")
        .unwrap();
    assert_eq!(show(&[], &[]).await, all);
    fs::write(&config, "").unwrap();
    let wrong = show(&["--quiet-hours", "evening"], &[]).await;
    assert!(wrong.contains("18:00-23:00 or 6pm-11pm"), "{wrong}");

    let node = Node::start(&[PRODUCT_DEFAULTS]).await.unwrap();
    let operator = Browser::admin(&node).await;
    let file = || fs::read_to_string(node.data().join("config.toml")).unwrap();
    let before = file();
    let typed =
        [("do", "save"), ("quiet_hours", "evening"), ("total_gb", "1.5 TB"), ("failure_domain", "attic")];
    let refused = operator.form("/settings", &typed).await;
    assert_eq!(refused.status(), StatusCode::BAD_REQUEST);
    let page = refused.html().await;
    for part in [
        "Nothing was saved. Correct the marked setting below.",
        "id=\"err-quiet_hours\" role=\"alert\">Enter one or more time ranges, for example 18:00-23:00 or 6pm-11pm.",
        "value=\"evening\"",
        "value=\"1.5 TB\"",
        "value=\"attic\"",
    ] {
        assert!(page.contains(part), "{part}: {page}");
    }
    assert!(!page.contains("<b>Saved") && !page.contains("id=\"err-total_gb\""), "{page}");
    assert_eq!(file(), before);
    let typed = [("do", "save"), ("quiet_hours", "6pm-11pm"), ("total_gb", "1.5 TB"), ("failure_domain", "")];
    let page = operator.form("/settings", &typed).await.html().await;
    assert!(page.contains("<b>Saved") && page.contains("value=\"18:00-23:00\""), "{page}");
    let before = file();
    let typed = [("do", "save"), ("section", "storage"), ("total_gb", "1500")];
    assert_eq!(operator.form("/settings", &typed).await.status(), StatusCode::OK);
    assert_eq!(file(), before, "a section does not change the settings of the others");
    assert!(
        file().contains("quiet_hours = \"18:00-23:00\"\n") && file().contains("total_gb = 1500\n"),
        "{}",
        file()
    );
}

#[tokio::test]
async fn admins_edit_the_info_pages_and_their_html_is_escaped() {
    let node = Node::start(&[]).await.unwrap();
    let admin = Browser::invited(&node, "ada", "admin").await;
    let stranger = Browser::visitor(&node);
    let default = stranger.get("/pages/privacy").await.html().await;
    assert!(
        default.contains("Data that this node stores about you") && !default.contains("Edit this page"),
        "{default}"
    );
    let text = "# 規約\n\n<script>alert(1)</script>\n\n[x](javascript:alert(1)) **be kind**";
    let written = admin.form("/pages/terms", &[("text", text)]).await;
    assert_eq!(written.status(), StatusCode::SEE_OTHER);
    let page = stranger.get("/pages/terms").await.html().await;
    assert!(page.contains("<h1>規約</h1>") && page.contains("<strong>be kind</strong>"), "{page}");
    assert!(!page.contains("<script>alert") && !page.contains("javascript:alert(1)\""), "{page}");
    let refused = stranger.send(Method::PUT, "/api/v1/pages/terms", &json!({ "text": "x" })).await;
    assert_eq!(refused.status(), StatusCode::UNAUTHORIZED);
    let back = admin.send(Method::PUT, "/api/v1/pages/terms", &json!({ "text": "" })).await;
    assert_eq!(back.status(), StatusCode::NO_CONTENT);
    let response: Value = stranger.get("/api/v1/pages/terms").await.json().await.unwrap();
    assert_eq!(response["usual"], true);
    assert_eq!(stranger.get("/pages/else").await.status(), StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn port_in_use_is_reported() {
    let other = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = other.local_addr().unwrap().port();
    let address = format!("127.0.0.1:{port}");
    for (option, value) in [("--http", address.clone()), ("--listen", format!("/ip4/127.0.0.1/tcp/{port}"))] {
        let error = Node::start(&[option, &value]).await.unwrap_err().to_string();
        let help = format!("choose another port with {option}");
        assert!(error.contains(&address) && error.contains(&help), "{error}");
        assert_eq!(error.matches("in use").count(), 1, "{error}");
    }
}

#[tokio::test]
async fn a_new_node_is_set_up_in_the_browser() {
    let port = free_port().unwrap();
    let node = Node::start(&["--http", &format!("127.0.0.1:{port}")]).await.unwrap();
    let operator = Browser::admin(&node).await;
    assert!(operator.get("/").await.html().await.contains("Welcome to your new node."));
    assert!(!Browser::visitor(&node).get("/").await.html().await.contains("Welcome to your new node."));
    let mut form = vec![("person", "豆狸"), ("password", "short"), ("total", "")];
    let refused = operator.form("/setup", &form).await;
    assert_eq!(refused.status(), StatusCode::BAD_REQUEST);
    let page = refused.html().await;
    assert!(page.contains("A password must have 8 to 256 characters") && page.contains("豆狸"), "{page}");
    (form[1].1, form[2].1) = ("correct horse battery", "much");
    assert_eq!(operator.form("/setup", &form).await.status(), StatusCode::BAD_REQUEST);
    form[2].1 = "0,5";
    let done = operator.form("/setup", &form).await;
    assert_eq!(done.status(), StatusCode::SEE_OTHER);
    let cookie = done.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap().to_owned();
    let config = fs::read_to_string(node.data().join("config.toml")).unwrap();
    assert!(config.contains("total_gb = 0.5\n"), "{config}");
    let me: Value = Browser::with(&node, cookie).get("/api/v1/account").await.json().await.unwrap();
    assert_eq!((&me["name"], &me["rank"]), (&json!("豆狸"), &json!("admin")));
    let again = Browser::admin(&node).await.get("/setup").await;
    assert_eq!(again.headers()["location"], "/settings", "it is done once");
}

#[tokio::test]
async fn a_restart_answers_an_open_change_and_a_command_waits_for_it() {
    let node = Node::start(&["--http", &format!("127.0.0.1:{}", free_port().unwrap())]).await.unwrap();
    let admin = Browser::admin(&node).await;
    let mut unfinished = begin_change(&node).await;
    admin.form("/settings", &[("do", "restart")]).await;
    node.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    let mut response = String::new();
    unfinished.read_to_string(&mut response).await.unwrap();
    assert!(response.contains(r#""code":"stopping""#) && !response.contains("retry-after"), "{response}");
    let groups = node.get_as_admin("/api/v1/groups").await.unwrap();
    assert_eq!(groups.as_array().unwrap().iter().filter(|group| group["name"] == "Family").count(), 1);
}

#[tokio::test]
async fn a_signal_stops_a_node_that_is_about_to_restart() {
    let mut node = Node::start(&[]).await.unwrap();
    let _unfinished = begin_change(&node).await;
    Browser::admin(&node).await.form("/settings", &[("do", "restart")]).await;
    node.stop().await.unwrap();
    assert!(!node.data().join("restarting").exists());
}

#[tokio::test]
async fn a_command_shows_that_it_waits_for_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("api-address"), format!("http://127.0.0.1:{}", free_port().unwrap())).unwrap();
    fs::write(dir.path().join("restarting"), "").unwrap();
    let mut command = Command::new(binary().unwrap());
    command.arg("--data-dir").arg(dir.path()).arg("status").stderr(Stdio::piped()).kill_on_drop(true);
    let mut status = command.spawn().unwrap();
    let mut lines = BufReader::new(status.stderr.take().unwrap()).lines();
    assert_eq!(lines.next_line().await.unwrap().unwrap(), "Waiting up to 120 s for the node to restart.");
    fs::remove_file(dir.path().join("restarting")).unwrap();
    let error = lines.next_line().await.unwrap().unwrap();
    assert!(error.contains("no node responds"), "{error}");
}

/// Sends a change without its body.
async fn begin_change(node: &Node) -> TcpStream {
    let address = node.url("").replace("http://", "");
    let head = format!(
        "POST /api/v1/settings HTTP/1.1\r\nHost: {address}\r\nAuthorization: Bearer {}\r\n\
         Content-Type: application/json\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n",
        node.token()
    );
    let mut unfinished = TcpStream::connect(&address).await.unwrap();
    unfinished.write_all(head.as_bytes()).await.unwrap();
    // The node asks for the body once the change has begun.
    unfinished.read_u8().await.unwrap();
    unfinished
}
