//! HTTPS of the node, with certificates from files and from pebble, a certificate authority for tests.

use std::{
    fs,
    net::{SocketAddr, TcpListener, TcpStream},
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::Stdio,
    sync::Arc,
    time::Duration,
};

use horahora_testnet::{
    cluster::{Node, fixture},
    ports,
};
use reqwest::{Certificate, Client, Method, Response, redirect::Policy, tls::TlsInfo};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    process::{Child, Command},
    task::JoinSet,
    time::{interval, timeout},
};
use tokio_rustls::{
    TlsAcceptor,
    rustls::{
        ServerConfig,
        crypto::aws_lc_rs::default_provider,
        pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    },
};

use crate::support::browser::{login_link, run_browser_script};

/// Chromium resolves this name to the loopback address without DNS.
const NAME: &str = "videos.localhost";
/// The node accepts this name only because of its settings.
const OTHER_NAME: &str = "videos.test";
const DEADLINE: Duration = Duration::from_secs(120);

#[tokio::test]
async fn certificates_from_files_are_replaced_without_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let first = write_certificate(dir.path(), NAME);
    let taken = TcpListener::bind(loopback(free_port())).unwrap();
    let address = taken.local_addr().unwrap();
    // The public port differs from the local one.
    let options = offline(vec![
        format!("--https-host={NAME}"),
        format!("--https-listen={address}"),
        "--https-redirect=none".to_owned(),
        format!("--https-certificate={}", dir.path().join("certificate.pem").display()),
        format!("--https-key={}", dir.path().join("key.pem").display()),
    ]);
    let mut node = Node::start(&borrowed(&options)).await.unwrap();
    health(&node, "bad", "could not listen").await;
    drop(taken);
    node.restart().await.unwrap();
    health(&node, "ok", "is valid until").await;
    let url = format!("https://{NAME}:{}", address.port());
    let plain = node.http_request(Method::GET, "/").header("host", NAME).send().await.unwrap();
    assert_eq!(header(&plain, "location"), format!("https://{NAME}/"));

    write_certificate(dir.path(), OTHER_NAME);
    health(&node, "", "is not for").await;
    served(&client(&first), &url).await.expect("the previous certificate stays in use");
    let second = write_certificate(dir.path(), NAME);
    health(&node, "ok", "is valid until").await;
    served(&client(&second), &url).await.expect("the new certificate is in use");
}

/// A certificate authority and its DNS server, which resolves every name to 127.0.0.1.
struct Pebble {
    authority: Child,
    _dns: Child,
    dir: TempDir,
    /// Certificate of its own ports.
    certificate: String,
    port: u16,
    management_port: u16,
    /// Ports at which it validates.
    http_port: u16,
    tls_port: u16,
}

impl Pebble {
    async fn start(validity_s: u64) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let certificate = write_certificate(dir.path(), "127.0.0.1");
        let [port, management_port, http_port, tls_port, dns_port, dns_management_port] =
            [(); 6].map(|()| free_port());
        let config = json!({ "pebble": {
            "listenAddress": loopback(port), "managementListenAddress": loopback(management_port),
            "certificate": "certificate.pem", "privateKey": "key.pem",
            "httpPort": http_port, "tlsPort": tls_port, "certificateValidityPeriod": validity_s,
        }});
        fs::write(dir.path().join("pebble.json"), config.to_string()).unwrap();
        let dns = Command::new("pebble-challtestsrv")
            .args(["-dns01", &loopback(dns_port), "-management", &loopback(dns_management_port)])
            .args(["-http01", "", "-https01", "", "-tlsalpn01", "", "-defaultIPv6", ""])
            .stdout(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .expect("the package pebble is installed");
        let authority = Command::new("pebble")
            .args(["-config", "pebble.json", "-dnsserver", &loopback(dns_port)])
            .envs([("PEBBLE_VA_NOSLEEP", "1"), ("PEBBLE_WFE_NONCEREJECT", "0"), ("PEBBLE_AUTHZREUSE", "0")])
            .current_dir(dir.path())
            .stdout(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .expect("the package pebble is installed");
        let ports = [port, management_port, dns_management_port];
        let listening = async {
            let mut polls = interval(Duration::from_millis(20));
            while !ports.iter().all(|port| TcpStream::connect(loopback(*port)).is_ok()) {
                polls.tick().await;
            }
        };
        timeout(DEADLINE, listening).await.expect("pebble starts");
        Self { authority, _dns: dns, dir, certificate, port, management_port, http_port, tls_port }
    }

    /// Options of a node that uses this authority.
    fn options(&self, name: &str, redirect: &str) -> Vec<String> {
        vec![
            format!("--https-host={name}:{}", self.tls_port),
            format!("--https-listen={}", loopback(self.tls_port)),
            format!("--https-redirect={redirect}"),
            format!("--acme-directory=https://{}/dir", loopback(self.port)),
            format!("--acme-root={}", self.dir.path().join("certificate.pem").display()),
        ]
    }

    /// Serves pebble's directory with renewal information, which pebble lacks. Every window is in the past, as after a
    /// revocation. Returns the URL of the directory.
    async fn serve_past_windows(&self, servers: &mut JoinSet<()>) -> String {
        let listener = tokio::net::TcpListener::bind(loopback(0)).await.unwrap();
        let url = format!("https://{}", listener.local_addr().unwrap());
        let original = client(&self.certificate).get(format!("https://{}/dir", loopback(self.port)));
        let mut directory: Value = original.send().await.unwrap().json().await.unwrap();
        directory["renewalInfo"] = json!(format!("{url}/windows"));
        let window =
            json!({ "suggestedWindow": { "start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z" } });
        let chain = vec![CertificateDer::from_pem_slice(self.certificate.as_bytes()).unwrap()];
        let key = PrivateKeyDer::from_pem_file(self.dir.path().join("key.pem")).unwrap();
        let config = ServerConfig::builder_with_provider(Arc::new(default_provider()));
        let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let acceptor = TlsAcceptor::from(Arc::new(config.with_single_cert(chain, key).unwrap()));
        servers.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let Ok(stream) = acceptor.accept(stream).await else { continue };
                let (mut stream, mut head) = (BufReader::new(stream), String::new());
                while stream.read_line(&mut head).await.is_ok_and(|bytes| bytes > "\r\n".len()) {}
                let body = if head.starts_with("GET /windows/") { &window } else { &directory }.to_string();
                let fields =
                    format!("connection: close\r\nretry-after: 21600\r\ncontent-length: {}", body.len());
                let _ =
                    stream.write_all(format!("HTTP/1.1 200 OK\r\n{fields}\r\n\r\n{body}").as_bytes()).await;
                let _ = stream.shutdown().await;
            }
        });
        format!("{url}/dir")
    }

    /// The root of the certificates that it issues.
    async fn root(&self) -> String {
        let url = format!("https://{}/roots/0", loopback(self.management_port));
        client(&self.certificate).get(url).send().await.unwrap().text().await.unwrap()
    }
}

/// Waits until the health check of HTTPS contains a text, and has this state unless it is empty.
async fn health(node: &Node, state: &str, text: &str) {
    let is_reported = async || {
        let health: Value = node.get_as_admin("/api/v1/health").await?;
        let mut findings = health["findings"].as_array().into_iter().flatten();
        let Some(finding) = findings.find(|finding| finding["title"] == "HTTPS") else { return Ok(false) };
        let printed = finding.to_string();
        Ok((state.is_empty() || finding["state"] == state) && printed.contains(text))
    };
    node.until_within(DEADLINE, &format!("the health check shows {text}"), is_reported).await.unwrap();
}

/// A client that trusts only this root, and opens a new connection for each request.
fn client(root: &str) -> Client {
    let address = SocketAddr::from(([127, 0, 0, 1], 0));
    Client::builder()
        .no_proxy()
        .redirect(Policy::none())
        .pool_max_idle_per_host(0)
        .resolve(NAME, address)
        .resolve(OTHER_NAME, address)
        .tls_certs_only(Certificate::from_pem_bundle(root.as_bytes()).unwrap())
        .tls_info(true)
        .build()
        .unwrap()
}

/// The certificate that the node presents.
async fn served(client: &Client, url: &str) -> reqwest::Result<Vec<u8>> {
    let response = client.get(format!("{url}/healthz")).send().await?;
    Ok(response.extensions().get::<TlsInfo>().and_then(TlsInfo::peer_certificate).unwrap().to_vec())
}

/// Writes a self-signed certificate and its key. Returns the certificate.
fn write_certificate(dir: &Path, name: &str) -> String {
    let created = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
    fs::write(dir.join("certificate.pem"), created.cert.pem()).unwrap();
    fs::write(dir.join("key.pem"), created.signing_key.serialize_pem()).unwrap();
    created.cert.pem()
}

/// Adds an unused port as the proxy, so that the node reaches no site.
fn offline(mut options: Vec<String>) -> Vec<String> {
    options.push(format!("--proxy=http://{}", loopback(free_port())));
    options
}

fn borrowed(options: &[String]) -> Vec<&str> {
    options.iter().map(String::as_str).collect()
}

fn header<'a>(response: &'a Response, name: &str) -> &'a str {
    response.headers()[name].to_str().unwrap()
}

fn loopback(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

fn free_port() -> u16 {
    ports::free_port().unwrap()
}

mod clients {
    use super::*;

    #[tokio::test]
    async fn a_host_name_is_enough_to_watch_over_https() {
        let (fixture, pebble) = (fixture().await.unwrap(), Pebble::start(90 * 86_400).await);
        let options = pebble.options(NAME, &loopback(pebble.http_port));
        let mut node = Node::at_youtube_with(&fixture, "", &borrowed(&options)).await.unwrap();
        let videos = node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
        health(&node, "ok", "is valid until").await;
        assert!(node.log().contains("terms of service"));
        assert_eq!(fs::metadata(node.data().join("acme.json")).unwrap().permissions().mode() & 0o777, 0o600);
        let (client, url) = (client(&pebble.root().await), format!("https://{NAME}:{}", pebble.tls_port));

        // Both ports without TLS redirect the name. A reverse proxy is not redirected.
        let public = client.get(format!("http://{NAME}:{}/search?q=a", pebble.http_port));
        let usual = || node.http_request(Method::GET, "/search?q=a").header("host", NAME);
        for request in [public, usual()] {
            assert_eq!(header(&request.send().await.unwrap(), "location"), format!("{url}/search?q=a"));
        }
        assert_eq!(usual().header("x-forwarded-proto", "https").send().await.unwrap().status(), 200);

        // A client over TLS needs a login, and cannot create the first account.
        node.admit_visitors(false).await.unwrap();
        let rendition = videos[0]["renditions"][0]["id"].as_str().unwrap();
        let path = format!("/media/{}/{rendition}/1.m4s", videos[0]["manifest"].as_str().unwrap());
        assert_eq!(client.get(format!("{url}/metrics")).send().await.unwrap().status(), 401);
        assert!(client.get(format!("{url}{path}")).send().await.unwrap().status().is_client_error());
        let stranger = json!({ "name": "stranger", "password": "a long enough password" });
        let signed_up = client.post(format!("{url}/api/v1/people")).json(&stranger).send().await.unwrap();
        assert!(signed_up.status().is_client_error());

        let link = login_link(&node).await.replace(&node.url(""), &url);
        let logged_in = client.get(link).send().await.unwrap();
        let cookie = header(&logged_in, "set-cookie");
        assert!(cookie.contains("; Secure"), "{cookie}");
        let session = cookie.split(';').next().unwrap();
        node.admit_visitors(true).await.unwrap();
        let segment = node.bytes(&path).await.unwrap();
        node.admit_visitors(false).await.unwrap();
        let get = || client.get(format!("{url}{path}")).header("cookie", session);
        assert_eq!(get().send().await.unwrap().bytes().await.unwrap(), segment);
        let part = get().header("range", "bytes=10-99").send().await.unwrap();
        assert_eq!(part.status(), 206);
        assert_eq!(part.bytes().await.unwrap(), segment.slice(10..100));
        let logout = client.post(format!("{url}/logout")).header("cookie", session);
        assert_eq!(
            logout.header("origin", url.replace("https:", "http:")).send().await.unwrap().status(),
            403
        );

        let link = login_link(&node).await.replace(&node.url(""), &url);
        let args = ["--login", &link, "--path", "/watch/fixtube%3Afx1", "--deadline", "300"];
        let seen = run_browser_script("first-frame.mjs", &args, "https", &[&node]).await;
        assert!(seen["shown"].is_number(), "{seen}");

        // A restart keeps the certificate, and a new name gets a new one.
        let before = served(&client, &url).await.unwrap();
        node.restart().await.unwrap();
        assert_eq!(served(&client, &url).await.unwrap(), before);
        node.set_options(&borrowed(&offline(pebble.options(OTHER_NAME, &loopback(pebble.http_port)))));
        node.restart().await.unwrap();
        health(&node, "ok", OTHER_NAME).await;
        let page = client.get(format!("https://{OTHER_NAME}:{}/login", pebble.tls_port));
        assert_eq!(page.send().await.unwrap().status(), 200);
    }

    #[tokio::test]
    async fn certificates_are_renewed_and_failures_are_reported() {
        let mut pebble = Pebble::start(15).await;
        // The authority reaches neither port.
        let mut unreachable = offline(pebble.options(NAME, "none"));
        unreachable.retain(|option| !option.starts_with("--https-listen"));
        unreachable.push(format!("--https-listen={}", loopback(free_port())));
        let mut node = Node::start(&borrowed(&unreachable)).await.unwrap();
        health(&node, "bad", "forward port 443 or 80").await;

        // The port for TLS alone is enough.
        node.set_options(&borrowed(&offline(pebble.options(NAME, "none"))));
        node.restart().await.unwrap();
        let (root, url) = (pebble.root().await, format!("https://{NAME}:{}", pebble.tls_port));
        let mut first = None;
        let is_renewed = async || {
            // A client that resumes its session would report the old certificate.
            let Ok(current) = served(&client(&root), &url).await else { return Ok(false) };
            Ok(*first.get_or_insert_with(|| current.clone()) != current)
        };
        node.until_within(DEADLINE, "the certificate is renewed", is_renewed).await.unwrap();

        pebble.authority.kill().await.unwrap();
        health(&node, "", "Could not get a certificate").await;
        let doctor = String::from_utf8(node.cli(&["doctor"]).await.unwrap().stdout).unwrap();
        assert!(
            doctor.contains("Could not get a certificate") && doctor.contains("next attempt"),
            "{doctor}"
        );
        assert!(node.log().contains("check the internet connection"));
    }

    #[tokio::test]
    async fn a_revoked_certificate_is_replaced() {
        let pebble = Pebble::start(90 * 86_400).await;
        let mut options = offline(pebble.options(NAME, "none"));
        options.retain(|option| !option.starts_with("--acme-directory"));
        let mut servers = JoinSet::new();
        options.push(format!("--acme-directory={}", pebble.serve_past_windows(&mut servers).await));
        let mut node = Node::start(&borrowed(&options)).await.unwrap();
        let stored = |node: &Node| -> Option<String> {
            let saved: Value = serde_json::from_slice(&fs::read(node.data().join("acme.json")).ok()?).ok()?;
            saved["issued"]["chain"].as_str().map(str::to_owned)
        };
        node.until_within(DEADLINE, "a certificate is stored", async || Ok(stored(&node).is_some()))
            .await
            .unwrap();
        let revoked = stored(&node);

        // A start requests the window at once.
        node.restart().await.unwrap();
        let is_replaced = async || Ok(stored(&node).is_some_and(|chain| Some(chain) != revoked));
        node.until_within(DEADLINE, "the certificate is replaced", is_replaced).await.unwrap();
    }
}
