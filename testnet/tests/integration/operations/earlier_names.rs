//! Earlier names of settings open in stored files, and are refused everywhere else. Commands notice a node of another version.

use std::{fs, path::Path};

use horahora_testnet::cluster::{Node, binary};
use reqwest::{Method, StatusCode, header};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::TcpListener,
    process::Command,
};

/// Returns the exit status, and all that the program printed.
async fn run(data: &Path, args: &[&str], variables: &[(&str, &str)]) -> (Option<i32>, String) {
    let mut program = Command::new(binary().unwrap());
    program.arg("--data-dir").arg(data).args(args).envs(variables.iter().copied());
    let output = program.kill_on_drop(true).output().await.unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[tokio::test]
async fn earlier_keys_open_and_are_written_with_their_present_names() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("config.toml");
    fs::write(&file, "domain = \"attic\" # mine\nno_looks = true\nrest_hours = \"18:00-23:00\"\n").unwrap();
    let (_, shown) = run(dir.path(), &["config", "show"], &[]).await;
    assert_eq!(shown, "failure_domain = attic\nno_rechecks = true\nquiet_hours = 18:00-23:00\n");

    let (status, output) = run(dir.path(), &["config", "set", "quiet_hours", "1-2"], &[]).await;
    assert_eq!(status, Some(0), "{output}");
    assert_eq!(
        fs::read_to_string(&file).unwrap(),
        "failure_domain = \"attic\" # mine\nno_rechecks = true\nquiet_hours = \"01:00-02:00\"\n"
    );
}

#[tokio::test]
async fn a_removed_variable_stops_the_node_and_names_its_successor() {
    let dir = tempfile::tempdir().unwrap();
    // With this file, a node that ignored the variable would end too, before it opens any port.
    fs::write(dir.path().join("config.toml"), "no_such_key = 1").unwrap();
    for (removed, present) in [
        ("HORAHORA_DOMAIN", "HORAHORA_FAILURE_DOMAIN"),
        ("HORAHORA_REST_HOURS", "HORAHORA_QUIET_HOURS"),
        ("HORAHORA_NO_LOOKS", "HORAHORA_NO_RECHECKS"),
    ] {
        let (status, output) = run(dir.path(), &["run"], &[(removed, "1")]).await;
        assert!(status == Some(78) && output.contains(removed) && output.contains(present), "{output}");
        let (_, output) = run(dir.path(), &["run"], &[(removed, "")]).await;
        assert!(!output.contains(present), "an empty variable sets nothing: {output}");
    }
}

#[tokio::test]
async fn a_refusal_by_a_node_of_another_version_names_both_versions() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let mut node = tokio::task::JoinSet::new();
    node.spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut lines = BufReader::new(&mut stream).lines();
            let (status, body) = match lines.next_line().await.unwrap().unwrap().as_str() {
                "GET /api/v1/node HTTP/1.1" => ("200 OK", r#"{"version":"0.1.0"}"#),
                _ => ("404 Not Found", r#"{"code":"not-found","message":"There is no such route."}"#),
            };
            while !lines.next_line().await.unwrap().unwrap().is_empty() {}
            let head = format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}", body.len());
            stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await.unwrap();
        }
    });
    let dir = tempfile::tempdir().unwrap();
    let (status, output) = run(dir.path(), &["--api", &url, "storage"], &[]).await;
    node.abort_all();
    assert_eq!(status, Some(1), "{output}");
    for part in ["no such route", "0.1.0", env!("CARGO_PKG_VERSION"), "restart the node"] {
        assert!(output.contains(part), "{output}");
    }
}

#[tokio::test]
async fn a_browser_that_opens_the_address_of_a_form_gets_the_home_page() {
    let node = Node::start(&[]).await.unwrap();
    let request = || node.http_request(Method::GET, "/moderate").bearer_auth(node.token());
    assert_eq!(request().send().await.unwrap().status(), StatusCode::METHOD_NOT_ALLOWED);
    let response = request().header(header::ACCEPT, "text/html").send().await.unwrap();
    let target = response.headers().get(header::LOCATION).map(|target| target.to_str().unwrap());
    assert_eq!(target.unwrap_or(response.url().path()), "/");
}
