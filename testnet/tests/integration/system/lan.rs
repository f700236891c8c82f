//! Nodes in test networks: namespaces that are connected by a bridge, so that multicast does not leave them. Needs `ip`, and
//! root, which is also needed to install the packages for the tests.

use std::process::Output;

use horahora_testnet::cluster::{binary, shared_dir};
use serde_json::Value;
use tempfile::TempDir;
use tokio::process::{Child, Command};

/// Maximum waiting time.
const TRIES: u32 = 600;
const PAUSE: std::time::Duration = std::time::Duration::from_millis(100);

/// Two namespaces with one address each, connected directly. Dropping this value deletes them.
struct Lan {
    names: [String; 2],
}

impl Lan {
    async fn new(name: &str) -> Self {
        let id = format!("horahora-{}-{name}", std::process::id());
        let lan = Self { names: [format!("{id}-a"), format!("{id}-b")] };
        let [a, b] = &lan.names;
        for line in [
            format!("netns add {a}"),
            format!("netns add {b}"),
            // Both ends are created inside the namespaces, so that two tests at the same time do not conflict.
            format!("-n {a} link add va type veth peer name vb netns {b}"),
            format!("-n {a} addr add 10.77.0.1/24 dev va"),
            format!("-n {b} addr add 10.77.0.2/24 dev vb"),
            format!("-n {a} link set va up"),
            format!("-n {b} link set vb up"),
            format!("-n {a} link set lo up"),
            format!("-n {b} link set lo up"),
            // Multicast needs a route.
            format!("-n {a} route add default dev va"),
            format!("-n {b} route add default dev vb"),
        ] {
            let done =
                Command::new("ip").args(line.split(' ')).output().await.expect("iproute2 is installed");
            assert!(done.status.success(), "ip {line}: {}", String::from_utf8_lossy(&done.stderr));
        }
        lan
    }

    fn inside(&self, side: usize, data: &TempDir) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.names[side]]).arg(binary().unwrap());
        command.arg("--data-dir").arg(data.path());
        command
    }

    /// A node without the address of another node. It publishes, so that its group has its name.
    fn start(&self, side: usize, name: &str, data: &TempDir) -> Child {
        let log = std::fs::File::create(data.path().join("log")).unwrap();
        let mut command = self.inside(side, data);
        command.envs(horahora_testnet::cluster::NO_ROUTER_OR_STUN);
        command.args(["run", "--publish=public-videos", "--name", name, "--failure-domain", name]);
        command.arg("--tools-dir");
        command.arg(shared_dir().unwrap().join("tools")).stderr(log).stdout(std::process::Stdio::null());
        command.kill_on_drop(true).spawn().unwrap()
    }

    /// Requests a page as the admin until it contains `wanted`. A request with a form is sent only once.
    async fn until_page(&self, side: usize, data: &TempDir, url: &str, form: &str, wanted: &str) {
        let script = "import sys, urllib.request as web; _, url, token, form = sys.argv; \
            request = web.Request(url, form.encode() or None, {'Authorization': 'Bearer ' + token}); \
            print(web.build_opener(web.ProxyHandler({})).open(request).read().decode())";
        let mut last = String::new();
        for _ in 0..if form.is_empty() { TRIES } else { 1 } {
            let token = std::fs::read_to_string(data.path().join("api-token")).unwrap_or_default();
            let mut command = Command::new("ip");
            command.args([
                "netns",
                "exec",
                &self.names[side],
                "python3",
                "-c",
                script,
                url,
                token.trim(),
                form,
            ]);
            let output = command.output().await.unwrap();
            last = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
            if last.contains(wanted) {
                return;
            }
            tokio::time::sleep(PAUSE).await;
        }
        panic!("{url} lacks {wanted:?}: {last}");
    }

    /// Waits until the output of a command contains what `wanted` searches for.
    async fn until(
        &self,
        side: usize,
        data: &TempDir,
        args: &[&str],
        wanted: impl Fn(&Value) -> bool,
    ) -> Value {
        let mut last = None;
        for _ in 0..TRIES {
            let output: Output = self.inside(side, data).arg("--json").args(args).output().await.unwrap();
            if let Ok(value) = serde_json::from_slice::<Value>(&output.stdout) {
                if wanted(&value) {
                    return value;
                }
                last = Some(value);
            }
            tokio::time::sleep(PAUSE).await;
        }
        panic!(
            "{args:?} never said it: {last:?}\n{}",
            std::fs::read_to_string(data.path().join("log")).unwrap()
        );
    }
}

impl Drop for Lan {
    fn drop(&mut self) {
        for name in &self.names {
            let _ = std::process::Command::new("ip").args(["netns", "del", name]).status();
        }
    }
}

fn follows(name: &'static str) -> impl Fn(&Value) -> bool {
    move |status| {
        let groups = status["node"]["groups"].as_array().cloned().unwrap_or_default();
        groups.iter().any(|group| group["name"] == name && group["role"] == "follower")
    }
}

#[tokio::test]
async fn nodes_on_one_network_connect_but_follow_only_an_added_node() {
    let lan = Lan::new("whole").await;
    let (data_a, data_b) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let mut a = lan.start(0, "attic", &data_a);
    let mut b = lan.start(1, "cellar", &data_b);
    let is_connected = |nodes: &Value| nodes["items"][0]["connected"] == true;
    let cellar = lan.until(0, &data_a, &["nodes"], is_connected).await["items"][0].take();
    assert_eq!(cellar["followed"], false, "{cellar}");

    let address = format!("/ip4/10.77.0.2/tcp/4150/p2p/{}", cellar["node_id"].as_str().unwrap());
    lan.until(0, &data_a, &["nodes", "--add", &address], |added| added["node_id"].is_string()).await;
    lan.until(0, &data_a, &["status"], follows("cellar")).await;
    let attic = lan.until(1, &data_b, &["nodes"], is_connected).await["items"][0].take();
    assert_eq!(attic["followed"], false, "{attic}");
    a.kill().await.unwrap();
    b.kill().await.unwrap();
}

#[tokio::test]
async fn set_up_opens_the_node_to_the_home_network_and_shows_its_address() {
    let (lan, data) = (Lan::new("home").await, TempDir::new().unwrap());
    let mut node = lan.start(0, "attic", &data);
    let (setup, home) = ("http://127.0.0.1:8080/setup", "http://10.77.0.1:8080");
    lan.until_page(0, &data, setup, "", "Open this node to my home network").await;
    lan.until_page(1, &data, home, "", "Connection refused").await;
    let form = "person=ada&password=correct+horse&home_network=yes";
    lan.until_page(0, &data, setup, form, "/setup?opened=yes").await;
    lan.until_page(0, &data, &format!("{setup}?opened=yes"), "", &format!("open {home} and")).await;
    lan.until_page(1, &data, home, "", "attic").await;
    node.kill().await.unwrap();
}
