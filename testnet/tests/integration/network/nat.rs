//! Two home nodes behind routers with address translation, and one node that is reachable for all. The test creates the
//! networks itself. Needs root, `ip` and `nft`, which are also needed to install the packages for the tests.

use std::{
    path::Path,
    process::Stdio,
    sync::atomic::{AtomicU32, Ordering},
};

use horahora_testnet::cluster::{Node, binary, fixture, shared_dir};
use serde_json::Value;
use tempfile::TempDir;
use tokio::{
    io::AsyncWriteExt,
    process::{Child, Command},
};

/// Maximum waiting time.
const TRIES: u32 = 600;
const PAUSE: std::time::Duration = std::time::Duration::from_millis(100);

/// Public addresses of the reachable node and of the two routers. They are real addresses, but nothing leaves the
/// namespaces.
const RELAY: &str = "9.9.77.1";
const ROUTERS: [&str; 2] = ["9.9.77.11", "9.9.77.12"];

/// Indexes in [`Internet`].
const MIDDLE: usize = 0;
const HOMES: [usize; 2] = [1, 2];

static MADE: AtomicU32 = AtomicU32::new(0);

/// A network with a public node and two homes, each with a router and a computer. Dropping this value deletes it.
struct Internet {
    /// The public node, the two computers, and their routers.
    names: [String; 5],
}

/// The connection between the two homes.
#[derive(Clone, Copy, PartialEq)]
enum Way {
    /// The usual rules of home routers: only answers come in.
    Usual,
    /// Packets of one router never reach the other.
    Shut,
}

impl Internet {
    async fn new(way: Way) -> Self {
        let id = format!("horahora-{}-{}", std::process::id(), MADE.fetch_add(1, Ordering::Relaxed));
        let net = Self { names: ["r", "a", "b", "ra", "rb"].map(|name| format!("{id}-{name}")) };
        for name in &net.names {
            ip(&format!("netns add {name}")).await;
            ip(&format!("-n {name} link set lo up")).await;
        }
        let middle = &net.names[MIDDLE];
        ip(&format!("-n {middle} link add public type bridge")).await;
        ip(&format!("-n {middle} addr add {RELAY}/24 dev public")).await;
        ip(&format!("-n {middle} link set public up")).await;
        for home in 0..2 {
            let (machine, router) = (&net.names[HOMES[home]], &net.names[HOMES[home] + 2]);
            let (public, other) = (ROUTERS[home], ROUTERS[1 - home]);
            for line in [
                format!("link add home{home} netns {middle} type veth peer name wan netns {router}"),
                format!("link add lan netns {router} type veth peer name eth netns {machine}"),
                format!("-n {middle} link set home{home} master public"),
                format!("-n {middle} link set home{home} up"),
                format!("-n {router} addr add {public}/24 dev wan"),
                // Both homes use the same private addresses, as is common.
                format!("-n {router} addr add 192.168.1.1/24 dev lan"),
                format!("-n {router} link set wan up"),
                format!("-n {router} link set lan up"),
                format!("-n {machine} addr add 192.168.1.5/24 dev eth"),
                format!("-n {machine} link set eth up"),
                format!("-n {machine} route add default via 192.168.1.1"),
            ] {
                ip(&line).await;
            }
            inside(router, "sh", &["-c", "echo 1 > /proc/sys/net/ipv4/ip_forward"], "").await;
            let shut = if way == Way::Shut {
                format!("ip daddr {other} drop; ip saddr {other} drop;")
            } else {
                String::new()
            };
            let rules = format!(
                "table ip home {{
                    chain out {{ type nat hook postrouting priority srcnat; oifname wan masquerade; }}
                    chain through {{
                        type filter hook forward priority filter; policy drop;
                        {shut} iifname lan accept; ct state established,related accept;
                    }}
                    chain in {{
                        type filter hook input priority filter;
                        iifname wan ct state established,related accept; iifname wan drop;
                    }}
                }}"
            );
            inside(router, "nft", &["-f", "-"], &rules).await;
        }
        net
    }

    fn command(&self, place: usize, data: &Path) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.names[place]]).arg(binary().unwrap());
        command.arg("--data-dir").arg(data);
        command
    }

    fn start(&self, place: usize, name: &str, data: &Path, peers: &[&str]) -> Child {
        let log = std::fs::File::create(data.join("log")).unwrap();
        let mut command = self.command(place, data);
        command.args(["run", "--http", "127.0.0.1:8080", "--name", name, "--tools-dir"]);
        command.arg(shared_dir().unwrap().join("tools")).stderr(log).stdout(Stdio::null());
        for peer in peers {
            command.args(["--peer", peer]);
        }
        command.kill_on_drop(true).spawn().unwrap()
    }

    /// Runs a command on a node and returns its output, or null if it fails.
    async fn cli_json(&self, place: usize, data: &Path, args: &[&str]) -> Value {
        let output = self.command(place, data).arg("--json").args(args).output().await.unwrap();
        serde_json::from_slice(&output.stdout).unwrap_or_default()
    }

    /// Waits until the output of a command contains what `wanted` searches for, and returns it.
    async fn until<T>(
        &self,
        place: usize,
        data: &Path,
        args: &[&str],
        wanted: impl Fn(&Value) -> Option<T>,
    ) -> T {
        let mut last = Value::Null;
        for _ in 0..TRIES {
            last = self.cli_json(place, data, args).await;
            if let Some(found) = wanted(&last) {
                return found;
            }
            tokio::time::sleep(PAUSE).await;
        }
        panic!("{args:?} never said it: {last:#}\n{}", log(data));
    }
}

impl Drop for Internet {
    fn drop(&mut self) {
        for name in &self.names {
            let _ = std::process::Command::new("ip").args(["netns", "del", name]).status();
        }
    }
}

async fn ip(line: &str) {
    let done = Command::new("ip").args(line.split(' ')).output().await.expect("iproute2 is installed");
    assert!(done.status.success(), "ip {line}: {}", String::from_utf8_lossy(&done.stderr));
}

async fn inside(place: &str, program: &str, args: &[&str], input: &str) {
    let mut command = Command::new("ip");
    command.args(["netns", "exec", place, program]).args(args);
    let mut child = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).await.unwrap();
    let done = child.wait_with_output().await.unwrap();
    assert!(done.status.success(), "{program} {args:?}: {}", String::from_utf8_lossy(&done.stderr));
}

fn log(data: &Path) -> String {
    std::fs::read_to_string(data.join("log")).unwrap_or_default()
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value["items"].as_array().into_iter().flatten()
}

/// A direct address of the node, with this transport.
fn direct(status: &Value, transport: &str) -> Option<String> {
    let addresses = status["node"]["addresses"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let mut usable = addresses.filter(|a| a.contains(RELAY) && !a.contains("/p2p-circuit"));
    usable.find(|a| a.contains(transport)).map(str::to_owned)
}

/// The node's address through the relay, which is the last one in its list.
fn circuit(status: &Value) -> Option<String> {
    let last = status["node"]["addresses"].as_array()?.last()?.as_str()?;
    (last.contains("/p2p-circuit/p2p/") && last.contains(RELAY)).then(|| last.to_owned())
}

/// Type of the connection between two nodes.
fn link(nodes: &Value, id: &str) -> Option<String> {
    let node = items(nodes).find(|node| node["node_id"] == id)?;
    node["link"].as_str().map(str::to_owned)
}

/// A home node archives a video, and a node in another home gets a copy. Both know only the public node, to which they
/// connect over `transport`. The connection between them must become `expected`.
async fn from_home_to_home(way: Way, transport: &str, expected: &str) {
    let (data_r, data_a, data_b) =
        (TempDir::new().unwrap(), TempDir::new().unwrap(), TempDir::new().unwrap());
    let fixture = fixture().await.unwrap();
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let options = ["--allow-private-sources", "--proxy", &proxy, &args];
    let mut maker = Node::start_in(data_a.path(), &options).await.unwrap();
    maker.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    maker.stop().await.unwrap();
    drop(maker);

    let net = Internet::new(way).await;
    let [a, b] = HOMES;
    let mut r = net.start(MIDDLE, "middle", data_r.path(), &[]);
    let relay = net.until(MIDDLE, data_r.path(), &["status"], |s| direct(s, transport)).await;
    let mut at_a = net.start(a, "attic", data_a.path(), &[&relay]);
    let circuit = net.until(a, data_a.path(), &["status"], circuit).await;
    let id_a = circuit.rsplit('/').next().unwrap().to_owned();

    let mut at_b = net.start(b, "cellar", data_b.path(), &[&relay]);
    net.until(b, data_b.path(), &["status"], |status| (status["node"]["connected"] == 1).then_some(())).await;
    net.cli_json(b, data_b.path(), &["nodes", "--add", &circuit]).await;
    net.until(b, data_b.path(), &["nodes"], |nodes| {
        (link(nodes, &id_a).as_deref() == Some(expected)).then_some(())
    })
    .await;
    net.until(b, data_b.path(), &["videos"], |videos| {
        items(videos).find(|video| video["id"] == "fixtube:fx1" && video["manifest"].is_string()).map(|_| ())
    })
    .await;
    let kept = net.command(b, data_b.path()).args(["keep", "fixtube:fx1", "--wait"]).output().await.unwrap();
    assert!(kept.status.success(), "{}\n{}", String::from_utf8_lossy(&kept.stderr), log(data_b.path()));
    let report = net.cli_json(b, data_b.path(), &["verify", "fixtube:fx1"]).await;
    assert!(report["problems"].as_array().unwrap().is_empty(), "{report}");
    assert!(report["blobs"].as_u64().unwrap() > 10, "{report}");

    let nodes = net.cli_json(b, data_b.path(), &["nodes"]).await;
    assert_eq!(link(&nodes, &id_a).as_deref(), Some(expected), "{nodes:#}\n{}", log(data_b.path()));
    let from_a = items(&nodes).find(|node| node["node_id"] == *id_a).unwrap();
    assert!(from_a["bytes_in"].as_u64().unwrap() > 100_000, "{from_a}");
    let id_b =
        net.cli_json(b, data_b.path(), &["status"]).await["node"]["node_id"].as_str().unwrap().to_owned();
    let nodes = net.cli_json(a, data_a.path(), &["nodes"]).await;
    assert_eq!(link(&nodes, &id_b).as_deref(), Some(expected), "{nodes:#}\n{}", log(data_a.path()));
    for data in [&data_r, &data_a, &data_b] {
        let log = log(data.path());
        assert!(!log.contains("panicked") && !log.contains("task crashed"), "{log}");
    }
    for node in [&mut r, &mut at_a, &mut at_b] {
        node.kill().await.unwrap();
    }
}

#[tokio::test]
async fn hole_punching_connects_two_nodes_over_tcp() {
    from_home_to_home(Way::Usual, "/tcp/", "direct").await;
}

#[tokio::test]
async fn hole_punching_connects_two_nodes_over_quic() {
    from_home_to_home(Way::Usual, "/quic-v1", "direct").await;
}

#[tokio::test]
async fn relay_carries_all_traffic_when_hole_punching_fails() {
    from_home_to_home(Way::Shut, "/tcp/", "relayed").await;
}

#[tokio::test]
async fn relay_reservation_is_renewed_after_a_restart_and_known_peers_reconnect() {
    let (data_r, data_a, data_b) =
        (TempDir::new().unwrap(), TempDir::new().unwrap(), TempDir::new().unwrap());
    let net = Internet::new(Way::Shut).await;
    let [a, b] = HOMES;
    let mut r = net.start(MIDDLE, "middle", data_r.path(), &[]);
    let relay = net.until(MIDDLE, data_r.path(), &["status"], |s| direct(s, "/tcp/")).await;
    let mut at_a = net.start(a, "attic", data_a.path(), &[&relay]);
    let to_a = net.until(a, data_a.path(), &["status"], circuit).await;
    let mut at_b = net.start(b, "cellar", data_b.path(), &[&relay]);
    net.until(b, data_b.path(), &["status"], circuit).await;
    net.cli_json(b, data_b.path(), &["nodes", "--add", &to_a]).await;
    let id_a = to_a.rsplit('/').next().unwrap().to_owned();
    let relayed = |nodes: &Value| (link(nodes, &id_a)? == "relayed").then_some(());
    net.until(b, data_b.path(), &["nodes"], relayed).await;

    r.kill().await.unwrap();
    let away = |nodes: &Value| link(nodes, &id_a).is_none().then_some(());
    net.until(b, data_b.path(), &["nodes"], away).await;
    net.until(a, data_a.path(), &["status"], |status| circuit(status).is_none().then_some(())).await;
    let mut r = net.start(MIDDLE, "middle", data_r.path(), &[]);
    let again = net.until(a, data_a.path(), &["status"], circuit).await;
    // Either TCP or QUIC can win, depending on which connects first.
    let through = |address: &str| address.split_once("/p2p/").map(|(_, nodes)| nodes.to_owned());
    assert_eq!(through(&again), through(&to_a));
    net.until(b, data_b.path(), &["nodes"], relayed).await;
    for node in [&mut r, &mut at_a, &mut at_b] {
        node.kill().await.unwrap();
    }
}
