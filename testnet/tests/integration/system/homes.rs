//! Two homes form a group without a server: by port mapping, by a reply code and by rendezvous. Strangers meet in the
//! open network, and a friend's desktop computer sleeps at night. Needs root.

use std::time::Duration;

use horahora_system::clock;
use horahora_testnet::{
    chaos::clock as own_clock,
    cluster::{binary, deadline, shared_dir},
    homes::{GROUP, Home, HomeNode, Internet, Joining, Kind, create_group, invite},
};
use serde_json::{Value, json};

use crate::support::{containers::read_compose, imports::write_audio_folder};

/// The time within which two homes must connect.
const LIMIT: Duration = Duration::from_secs(60);
/// The time within which they must connect again after a change of address.
const CHANGE_LIMIT: Duration = Duration::from_secs(300);
/// The time within which a node must notice that the router has lost its mappings.
const RENEWAL_LIMIT: Duration = Duration::from_secs(90);
/// The time within which a node must notice a broken connection, which takes up to 70 s, and act on it.
const SILENCE_LIMIT: Duration = Duration::from_secs(180);
/// A longer step of the clock would look like a suspended computer.
const CLOCK_STEP_S: i64 = 50 * 60;
const STEPS_PER_NIGHT: i64 = 10;
/// The node's port, mapped for TCP and for UDP. The web interface has another port.
const NODE_PORTS: [u16; 2] = [4150, 4150];

async fn home_with_node(
    internet: &mut Internet,
    kind: Kind,
    name: &str,
    options: &[&str],
) -> (Home, HomeNode) {
    let home = internet.add_home(kind).await.unwrap();
    let node = HomeNode::start(&home, name, options).await.unwrap();
    (home, node)
}

async fn first_ticket(node: &HomeNode) -> String {
    create_group(node).await.unwrap();
    invite(node).await.unwrap()
}

/// Waits for a condition. A failure shows the text of `logs`.
async fn until(limit: Duration, logs: impl Fn() -> String, condition: impl AsyncFn() -> bool) {
    let start = clock::steady();
    while !condition().await {
        assert!(
            Duration::from_millis(clock::steady().ms_since(start)) < limit,
            "after {limit:?}: {}",
            logs()
        );
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

async fn until_mapped(limit: Duration, home: &Home, node: &HomeNode) {
    let logs = || format!("the port is not mapped\n{}{}", node.log_tail(), home.router_log());
    until(limit, logs, async || home.mapped_ports().await.unwrap() == NODE_PORTS).await;
}

/// Waits until `guest` is a member, and returns its direct connection to `inviter`.
async fn until_joined(inviter: &HomeNode, guest: &HomeNode, joining: &Joining) -> Value {
    let logs = || format!("not joined: {}\n{}{}", joining.output(), inviter.log_tail(), guest.log_tail());
    until(LIMIT, logs, async || Joining::has_succeeded(&guest.get("groups").await.unwrap())).await;
    let connection =
        guest.until(LIMIT, "nodes", |nodes| inviter.connection_in(nodes).cloned()).await.unwrap();
    assert_eq!(connection["link"], "direct", "{connection}");
    connection
}

async fn join(inviter: &HomeNode, guest: &HomeNode, ticket: &str) -> Value {
    until_joined(inviter, guest, &Joining::start(guest, ticket).unwrap()).await
}

async fn until_situation(node: &HomeNode, situation: &str) {
    node.until(LIMIT, "node", |node| (node["situation"] == situation).then_some(())).await.unwrap();
}

fn has_relay(node: &Value) -> bool {
    node["addresses"].to_string().contains("/p2p-circuit")
}

/// The guest has random ports, so only the mapping can connect the two.
async fn port_is_mapped_from_the_first_ticket_until_exit(kind: Kind) {
    let mut internet = Internet::new().await.unwrap();
    let (home, mut inviter) = home_with_node(&mut internet, kind, "attic", &["--http", "0.0.0.0:8080"]).await;
    let (_other, guest) = home_with_node(&mut internet, Kind::Random, "barn", &[]).await;
    create_group(&inviter).await.unwrap();
    assert!(home.mapped_ports().await.unwrap().is_empty(), "{}", home.router_log());

    let ticket = invite(&inviter).await.unwrap();
    until_mapped(LIMIT, &home, &inviter).await;
    join(&inviter, &guest, &ticket).await;
    until_situation(&inviter, "reachable").await;
    assert_eq!(home.mapped_ports().await.unwrap(), NODE_PORTS);

    inviter.stop().await.unwrap();
    assert!(home.mapped_ports().await.unwrap().is_empty(), "{}{}", inviter.log_tail(), home.router_log());
    inviter.restart().await.unwrap();
    until_mapped(LIMIT, &home, &inviter).await;
}

/// Gives the computer a hundred networks as for containers. Each has a private and a link-local address.
fn add_container_networks(home: &Home) {
    let network = |n| {
        format!(
            "link add bridge{n} type veth peer name container{n}\naddr add 172.17.{n}.1/24 dev bridge{n}\n\
             link set bridge{n} up\nlink set container{n} up\n"
        )
    };
    let script = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&script, (0..100).map(network).collect::<String>()).unwrap();
    assert!(home.command("ip").arg("-batch").arg(script.path()).status().unwrap().success());
}

#[tokio::test]
async fn a_computer_with_a_hundred_networks_admits_a_friend() {
    let mut internet = Internet::new().await.unwrap();
    let home = internet.add_home(Kind::Upnp).await.unwrap();
    add_container_networks(&home);
    let inviter = HomeNode::start(&home, "attic", &[]).await.unwrap();
    let is_in_lan = |address: &&str| address.starts_with("/ip4/192.168.1.5/");
    let is_container = |address: &&str| address.starts_with("/ip4/172.17.");
    let has_all = |node: &Value| {
        let all: Vec<_> = node["addresses"].as_array()?.iter().filter_map(Value::as_str).collect();
        let is_complete = all.iter().copied().filter(is_container).count() == 200
            && all.iter().copied().filter(is_in_lan).count() == 2;
        is_complete.then(|| is_in_lan(&all[0]))
    };
    assert!(inviter.until(LIMIT, "node", has_all).await.unwrap(), "tickets take the first addresses");

    let (_other, guest) = home_with_node(&mut internet, Kind::Random, "barn", &[]).await;
    let ticket = first_ticket(&inviter).await;
    until_mapped(LIMIT, &home, &inviter).await;
    join(&inviter, &guest, &ticket).await;
    until_situation(&inviter, "reachable").await;
}

#[tokio::test]
#[ignore = "waits minutes for four reachability tests"]
async fn a_server_with_a_hundred_networks_notices_its_firewall() {
    const FIREWALL: &str = "add table inet firewall; \
        add chain inet firewall input { type filter hook input priority 0; }; \
        add rule inet firewall input iifname wan meta l4proto { tcp, udp } ct state new drop";
    let mut internet = Internet::new().await.unwrap();
    let (_open, inviter) = home_with_node(&mut internet, Kind::Server, "attic", &[]).await;
    let closed = internet.add_home(Kind::Server).await.unwrap();
    add_container_networks(&closed);
    assert!(closed.command("nft").arg(FIREWALL).status().unwrap().success());
    let guest = HomeNode::start(&closed, "barn", &[]).await.unwrap();
    join(&inviter, &guest, &first_ticket(&inviter).await).await;
    let message = async || guest.get("health").await.unwrap().to_string();
    assert!(message().await.contains("No connection from the internet has confirmed"));
    guest.until(2 * CHANGE_LIMIT, "node", |node| has_relay(node).then_some(())).await.unwrap();
    assert!(message().await.contains("behind a router or firewall"));
}

#[tokio::test]
async fn upnp_maps_the_port_from_the_first_ticket_until_exit() {
    port_is_mapped_from_the_first_ticket_until_exit(Kind::UpnpOnly).await;
}

#[tokio::test]
async fn pcp_maps_the_port_from_the_first_ticket_until_exit() {
    port_is_mapped_from_the_first_ticket_until_exit(Kind::PcpOnly).await;
}

#[tokio::test]
async fn mappings_return_after_the_router_has_lost_them() {
    let mut internet = Internet::new().await.unwrap();
    let mut homes = Vec::new();
    for kind in [Kind::UpnpOnly, Kind::PcpOnly] {
        let (mut home, node) = home_with_node(&mut internet, kind, "attic", &[]).await;
        first_ticket(&node).await;
        until_mapped(LIMIT, &home, &node).await;
        home.restart_port_mapper().await.unwrap();
        homes.push((home, node));
    }
    for (home, node) in &homes {
        until_mapped(RENEWAL_LIMIT, home, node).await;
    }
}

#[tokio::test]
async fn router_gets_no_request_with_mapping_off_or_from_a_loopback_node() {
    let mut internet = Internet::new().await.unwrap();
    let cases: [(&[&str], &str); 2] =
        [(&["--no-port-mapping"], "behind-router"), (&["--listen", "/ip4/127.0.0.1/tcp/4150"], "local-only")];
    for (options, situation) in cases {
        let (home, node) = home_with_node(&mut internet, Kind::Upnp, "attic", options).await;
        first_ticket(&node).await;
        until_situation(&node, situation).await;
        assert!(home.mapped_ports().await.unwrap().is_empty(), "{options:?}");
        assert!(!home.router_log().contains("192.168.1.5"), "{options:?}: {}", home.router_log());
    }
}

/// With a private outer address, miniupnpd reports an empty address by UPnP, and a network failure by NAT-PMP.
#[tokio::test]
async fn node_distinguishes_a_router_from_a_carriers_nat() {
    let mut internet = Internet::new().await.unwrap();
    for (kind, situation) in [(Kind::Plain, "behind-router"), (Kind::Double, "behind-carrier-nat")] {
        let (home, node) = home_with_node(&mut internet, kind, "attic", &[]).await;
        first_ticket(&node).await;
        until_situation(&node, situation).await;
        let addresses = node.get("node").await.unwrap()["addresses"].to_string();
        assert!(addresses.contains(&format!("/ip4/{}/", home.public_ip())), "{addresses}");
    }
}

#[tokio::test]
async fn mapped_home_relays_only_for_members() {
    let mut internet = Internet::new().await.unwrap();
    let (home, relay) = home_with_node(&mut internet, Kind::Upnp, "attic", &[]).await;
    let (_second, mut member) = home_with_node(&mut internet, Kind::Random, "barn", &[]).await;
    join(&relay, &member, &first_ticket(&relay).await).await;
    member.until(LIMIT, "node", |node| has_relay(node).then_some(())).await.unwrap();

    // The member may have come over UDP, before the port for TCP was mapped.
    until_mapped(LIMIT, &home, &relay).await;
    let address = format!("/ip4/{}/tcp/4150/p2p/{}", home.public_ip(), relay.id());
    let (_third, stranger) =
        home_with_node(&mut internet, Kind::Random, "cellar", &["--peer", &address]).await;
    stranger.until(LIMIT, "nodes", |nodes| relay.connection_in(nodes).map(drop)).await.unwrap();
    // The member now connects later than the stranger, so the stranger has had enough time for a reservation.
    member.restart().await.unwrap();
    member.until(LIMIT, "node", |node| has_relay(node).then_some(())).await.unwrap();
    let node = stranger.get("node").await.unwrap();
    assert!(!has_relay(&node), "{node}");
}

/// Returns the address at which the guest is connected to the inviter.
async fn join_with_reply_code(kind: Kind) -> String {
    let mut internet = Internet::new().await.unwrap();
    let (_first, inviter) = home_with_node(&mut internet, kind, "attic", &[]).await;
    let (_second, guest) = home_with_node(&mut internet, kind, "barn", &[]).await;
    connect_with_reply_code(&inviter, &guest).await
}

async fn connect_with_reply_code(inviter: &HomeNode, guest: &HomeNode) -> String {
    let joining = Joining::start(guest, &first_ticket(inviter).await).unwrap();
    let logs = || format!("no reply code: {}\n{}", joining.output(), guest.log_tail());
    until(LIMIT, logs, async || joining.reply_code().is_some()).await;
    assert!(!Joining::has_succeeded(&guest.get("groups").await.unwrap()));
    inviter.cli(&["group", "reply", &joining.reply_code().unwrap()]).await.unwrap();
    let connection = until_joined(inviter, guest, &joining).await;
    connection["address"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn reply_code_connects_two_homes_through_plain_nat() {
    join_with_reply_code(Kind::Plain).await;
}

#[tokio::test]
async fn reply_code_connects_two_homes_through_ipv6_firewalls() {
    let address = join_with_reply_code(Kind::Ipv6).await;
    assert!(address.starts_with("/ip6/"), "{address}");
}

#[tokio::test]
#[ignore = "takes minutes; test.sh --long runs it"]
async fn new_reply_codes_reconnect_members_after_both_addresses_change() {
    let mut internet = Internet::new().await.unwrap();
    let (mut first, inviter) = home_with_node(&mut internet, Kind::Plain, "attic", &[]).await;
    let (mut second, guest) = home_with_node(&mut internet, Kind::Plain, "barn", &[]).await;
    connect_with_reply_code(&inviter, &guest).await;
    first.change_address().await.unwrap();
    second.change_address().await.unwrap();
    let code_of = async |node: &HomeNode| {
        let advises = |health: &Value| health.to_string().contains("Exchange reply codes").then_some(());
        node.until(CHANGE_LIMIT, "health", advises).await.unwrap();
        let shown: Value = serde_json::from_str(&node.cli(&["group", "reply"]).await.unwrap()).unwrap();
        shown["reply_code"].as_str().unwrap().to_owned()
    };
    let (of_inviter, of_guest) = (code_of(&inviter).await, code_of(&guest).await);
    // The command fails unless the nodes connect.
    let paste = async |node: &HomeNode, code: &str| node.cli(&["group", "reply", code]).await;
    tokio::try_join!(paste(&inviter, &of_guest), paste(&guest, &of_inviter)).unwrap();
}

/// Two members behind plain NAT, which have joined without a reply code.
async fn join_by_rendezvous() -> (Internet, [Home; 2], [HomeNode; 2]) {
    let mut internet = Internet::new().await.unwrap();
    internet.start_dht().await.unwrap();
    let (first, inviter) = home_with_node(&mut internet, Kind::Plain, "attic", &["--rendezvous"]).await;
    let (second, guest) = home_with_node(&mut internet, Kind::Plain, "barn", &["--rendezvous"]).await;
    join(&inviter, &guest, &first_ticket(&inviter).await).await;
    (internet, [first, second], [inviter, guest])
}

#[tokio::test]
async fn rendezvous_connects_two_homes_without_a_reply_code() {
    join_by_rendezvous().await;
}

#[tokio::test]
#[ignore = "takes minutes; test.sh --long runs it"]
async fn rendezvous_reconnects_members_after_both_addresses_change() {
    let (_internet, mut homes, [inviter, guest]) = join_by_rendezvous().await;
    for home in &mut homes {
        home.change_address().await.unwrap();
    }
    let new_ip = format!("/ip4/{}/", homes[0].public_ip());
    let logs = || format!("not connected again\n{}{}", inviter.log_tail(), guest.log_tail());
    until(CHANGE_LIMIT, logs, async || {
        let nodes = guest.get("nodes").await.unwrap();
        inviter.connection_in(&nodes).is_some_and(|node| node["address"].to_string().contains(&new_ip))
    })
    .await;
}

async fn import_video(node: &HomeNode, id: &str, options: &[&str]) {
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[(id, id, &[])]).await;
    node.cli(&[&["import", dir.path().to_str().unwrap()], options].concat()).await.unwrap();
    let is_done = |video: &Value| (video["state"] == "done").then_some(());
    node.until(deadline(), &format!("videos/niconico%3A{id}"), is_done).await.unwrap();
}

async fn look_up(node: &HomeNode, id: &str) -> Value {
    node.submit(&format!("find/niconico%3A{id}"), "").await.unwrap();
    node.get(&format!("videos/niconico%3A{id}/lookup")).await.unwrap()
}

#[tokio::test]
async fn strangers_find_public_videos_in_the_open_network() {
    let mut internet = Internet::new().await.unwrap();
    internet.start_dht().await.unwrap();
    let tools = shared_dir().unwrap().join("tools");
    horahora_testnet::cluster::tools().await.unwrap();
    let options = ["--tools-dir", tools.to_str().unwrap()];
    let (first, attic) = home_with_node(&mut internet, Kind::Upnp, "attic", &options).await;
    let (_second, barn) = home_with_node(&mut internet, Kind::Upnp, "barn", &options).await;
    tokio::join!(
        import_video(&attic, "sm1", &["--public"]),
        import_video(&barn, "sm2", &["--public"]),
        import_video(&attic, "sm3", &["--household"])
    );
    assert_eq!(look_up(&barn, "sm1").await["asked_everyone"], false);
    assert!(first.mapped_ports().await.unwrap().is_empty());

    let start = clock::steady();
    attic.submit("setup", "person=anna&password=a+long+password&open_network=yes").await.unwrap();
    barn.submit("find/niconico%3Asm1/open-network", "").await.unwrap();
    let logs = || format!("{}{}", attic.log_tail(), barn.log_tail());
    let finds = async |node: &HomeNode, id: &str| look_up(node, id).await["copies"][0]["unverified"] == true;
    until(LIMIT, logs, async || finds(&barn, "sm1").await && finds(&attic, "sm2").await).await;
    println!("both videos were found after {} ms", clock::steady().ms_since(start));
    assert!(look_up(&barn, "sm3").await["copies"][0].is_null());

    // A friend that has not joined meets no stranger.
    let (_third, friend) = home_with_node(&mut internet, Kind::Plain, "cellar", &[]).await;
    join(&attic, &friend, &first_ticket(&attic).await).await;
    until(LIMIT, logs, async || finds(&barn, "sm1").await).await;
    assert!(!finds(&friend, "sm2").await);
    assert!(barn.connection_in(&friend.get("nodes").await.unwrap()).is_none());
    assert!(barn.get("videos/niconico%3Asm1").await.is_err(), "strangers are not followed");

    // In a small DHT, each node serves its own announcements, so they end when it leaves.
    let is_alone =
        async || barn.page("find/niconico%3Asm1").await.unwrap().contains("not found another node");
    until(LIMIT, logs, async || !is_alone().await).await;
    attic.set(&json!({ "open_network": "false" })).await.unwrap();
    until(LIMIT, logs, async || !finds(&barn, "sm4").await && is_alone().await).await;
    assert!(!finds(&attic, "sm2").await, "a node that left asks no stranger");
    // The same lookup succeeds once the stranger has used the node's address, so the assertion above can fail.
    let ticket = invite(&attic).await.unwrap();
    let is_asked_again = async || {
        barn.cli(&["join", &ticket, "--dry-run"]).await.unwrap();
        finds(&attic, "sm2").await
    };
    until(LIMIT, logs, is_asked_again).await;
}

/// Starts a node with its own clock, the shared tools and these environment variables.
async fn node_with_own_clock(home: &Home, name: &str, variables: Value) -> HomeNode {
    horahora_testnet::cluster::tools().await.unwrap();
    let tools_dir = shared_dir().unwrap().join("tools");
    let options = ["--tools-dir", tools_dir.to_str().unwrap()];
    let mut node = HomeNode::new(&binary().unwrap(), home, name, &options).unwrap();
    node.set_variables(serde_json::from_value(variables).unwrap());
    node.use_own_clock().await.unwrap();
    node.restart().await.unwrap();
    node
}

async fn video(node: &HomeNode, id: &str) -> Value {
    node.get(&format!("videos/niconico%3A{id}")).await.unwrap()
}

/// Waits until both nodes call a video safe. The owner must not do so before the friend has the copy.
async fn until_safe(owner: &HomeNode, friend: &HomeNode, id: &str) {
    let logs = || format!("{id} is not safe\n{}{}", owner.log_tail(), friend.log_tail());
    until(SILENCE_LIMIT, logs, async || video(owner, id).await["safety"] == "safe").await;
    assert_eq!(video(friend, id).await["held"], "whole", "{}", logs());
    // A job can still add a revision to a safe video.
    let is_settled = async || {
        let is_idle = owner.get("jobs").await.unwrap()["items"] == json!([]);
        let original = video(owner, id).await;
        let copy = video(friend, id).await;
        let is_copied = copy["manifest"] == original["manifest"] && copy["held"] == "whole";
        is_idle && is_copied && original["safety"] == "safe" && copy["safety"] == "safe"
    };
    until(LIMIT, logs, is_settled).await;
}

/// The closest that Linux gets to Docker Desktop on a computer that sleeps at night.
#[tokio::test]
async fn friend_behind_two_nats_catches_up_after_each_night() {
    let variables = read_compose("docs/examples/desktop.yml")["services"]["horahora"]["environment"].take();
    let mut internet = Internet::new().await.unwrap();
    let attic = internet.add_home(Kind::Upnp).await.unwrap();
    let desktop = internet.add_home(Kind::Desktop).await.unwrap();
    let owner = node_with_own_clock(&attic, "attic", json!({})).await;
    let mut friend = node_with_own_clock(&desktop, "friend", variables).await;
    let ticket = first_ticket(&owner).await;
    until_mapped(LIMIT, &attic, &owner).await;
    join(&owner, &friend, &ticket).await;
    // A node that publishes nothing gives its name only inside the group.
    let is_named = |nodes: &Value| (friend.connection_in(nodes)?["name"] == "desktop").then_some(());
    owner.until(LIMIT, "nodes", is_named).await.unwrap();
    friend.until(LIMIT, "node", |node| has_relay(node).then_some(())).await.unwrap();
    let into_group = ["--once", "--group", GROUP];
    import_video(&owner, "sm1", &into_group).await;
    until_safe(&owner, &friend, "sm1").await;
    // The owner probes the friend's addresses at each connection, and by now knows the one through its own relay.
    friend.restart().await.unwrap();
    friend.until(LIMIT, "node", |node| has_relay(node).then_some(())).await.unwrap();
    until_safe(&owner, &friend, "sm1").await;
    // That relay is lost with the owner, so a new node could not reach this friend with the phrase alone.
    owner
        .until(LIMIT, "safety", |safety: &Value| (safety["needs_backup_file"] == true).then_some(()))
        .await
        .unwrap();
    owner.cli(&["safety", "--check"]).await.unwrap_err();
    let backups = tempfile::tempdir().unwrap();
    owner.cli(&["backup", backups.path().join("attic").to_str().unwrap()]).await.unwrap();

    let mut elapsed_s = 0;
    // The first night takes seconds, so the friend wakes with a dead connection that it still trusts, as when its timers
    // stand still. In the second night the connection times out on both sides.
    for (id, times_out) in [("sm2", false), ("sm3", true)] {
        friend.suspend().await.unwrap();
        desktop.forget_connections().await.unwrap();
        import_video(&owner, id, &into_group).await;
        if times_out {
            let is_offline = |nodes: &Value| friend.connection_in(nodes).is_none().then_some(());
            owner.until(SILENCE_LIMIT, "nodes", is_offline).await.unwrap();
        }
        for _ in 0..STEPS_PER_NIGHT {
            elapsed_s += CLOCK_STEP_S;
            own_clock::set(owner.data(), elapsed_s).unwrap();
            // The metrics include the check for absent members, which reads the clock.
            owner.page("metrics").await.unwrap();
        }
        assert_eq!(video(&owner, "sm1").await["safety"], "safe", "a sleeping friend's copy counts");
        assert_eq!(video(&owner, id).await["safety"], "too-few");
        owner.cli(&["safety", "--check"]).await.unwrap_err();

        desktop.forget_connections().await.unwrap();
        own_clock::set(friend.data(), elapsed_s).unwrap();
        friend.resume().await.unwrap();
        until_safe(&owner, &friend, id).await;
        owner.cli(&["safety", "--check"]).await.unwrap();
    }
}
