//! Requests this node's public IPv4 address from STUN servers (RFC 8489). A request contains only a random number.

use std::{
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};

use futures::{StreamExt, stream::FuturesUnordered};
use horahora_system::clock;
use stun_types::{
    attribute::XorMappedAddress,
    message::{BINDING, Message, MessageClass, MessageType, MessageWrite, MessageWriteVec, TransactionId},
};
use tokio::{
    net::{UdpSocket, lookup_host},
    time::{sleep, timeout},
};

use super::address::is_public_ip;

const DEFAULT_SERVERS: [&str; 3] =
    ["stun.cloudflare.com:3478", "stun.sipgate.net:3478", "stun.l.google.com:19302"];
/// Delay before a request is repeated and the next server is tried. Usually only the first server sees the node.
const STEP: Duration = Duration::from_millis(500);
const ATTEMPTS: usize = 3;
/// Time limit for all servers, including the lookup of their names.
const LIMIT: Duration = Duration::from_secs(4);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Response {
    pub(super) ip: Ipv4Addr,
    /// Whether the server saw another port than the local one.
    pub(super) changes_ports: bool,
}

/// The servers for the setting `stun_servers`. With a proxy there are no default servers, because they would see the
/// address that the proxy hides.
///
/// # Errors
/// If an entry is neither `HOST:PORT` nor a single `none`.
pub fn stun_servers(given: &[String], has_proxy: bool) -> Result<Vec<String>, String> {
    let given: Vec<&str> =
        given.iter().map(|server| server.trim()).filter(|server| !server.is_empty()).collect();
    let check = |server: &str| match server.rsplit_once(':') {
        Some((host, port))
            if !host.is_empty() && !host.contains([':', '/']) && port.parse::<u16>().is_ok() =>
        {
            Ok(server.to_owned())
        }
        _ => Err(format!("{server:?} is not a server such as stun.example:3478, or none")),
    };
    match given[..] {
        [] if !has_proxy => Ok(DEFAULT_SERVERS.map(str::to_owned).to_vec()),
        ["none"] => Ok(Vec::new()),
        _ => given.iter().copied().map(check).collect(),
    }
}

/// The first response with a public address.
pub(super) async fn request(servers: &[String]) -> Option<Response> {
    let mut requests = FuturesUnordered::new();
    for (server, position) in servers.iter().zip(0..) {
        requests.push(request_from(server.clone(), STEP * position));
    }
    let first = async {
        while let Some(response) = requests.next().await {
            if response.is_some() {
                return response;
            }
        }
        None
    };
    timeout(LIMIT, first).await.ok().flatten()
}

async fn request_from(server: String, delay: Duration) -> Option<Response> {
    sleep(delay).await;
    let address = lookup_host(server).await.ok()?.find(SocketAddr::is_ipv4)?;
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).await.ok()?;
    socket.connect(address).await.ok()?;
    let port = socket.local_addr().ok()?.port();
    let id = TransactionId::from(u128::from_be_bytes(clock::random()));
    let kind = MessageType::from_class_method(MessageClass::Request, BINDING);
    let request: Vec<u8> = Message::builder(kind, id, MessageWriteVec::new()).finish();
    let mut buffer = [0; 1024];
    for _ in 0..ATTEMPTS {
        socket.send(&request).await.ok()?;
        if let Ok(received) = timeout(STEP, socket.recv(&mut buffer)).await {
            return parse(&buffer[..received.ok()?], id, port);
        }
    }
    None
}

fn parse(bytes: &[u8], id: TransactionId, local_port: u16) -> Option<Response> {
    let message = Message::from_bytes(bytes).ok()?;
    if message.transaction_id() != id || !message.has_class(MessageClass::Success) {
        return None;
    }
    let SocketAddr::V4(seen) = message.attribute::<XorMappedAddress>().ok()?.addr(id) else { return None };
    let ip = *seen.ip();
    is_public_ip(ip.into()).then_some(Response { ip, changes_ports: seen.port() != local_port })
}

#[cfg(test)]
mod tests {
    use stun_types::message::MessageWriteExt;

    use super::*;

    #[test]
    fn a_proxy_turns_off_only_the_default_servers() {
        let of = |server: &str, has_proxy: bool| {
            stun_servers(&[server.to_owned()], has_proxy).map(|all| all.len())
        };
        assert_eq!(
            [of("", false), of("", true), of("none", false), of("a:1", true)],
            [Ok(3), Ok(0), Ok(0), Ok(1)]
        );
        assert!(of("stun.example", false).is_err());
    }

    #[tokio::test]
    async fn a_server_reports_the_address_and_a_changed_port() {
        let server = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let servers = [server.local_addr().unwrap().to_string()];
        let ip = Ipv4Addr::new(203, 0, 113, 5);
        let serve = async {
            let mut buffer = [0; 100];
            let (length, from) = server.recv_from(&mut buffer).await.unwrap();
            let message = Message::from_bytes(&buffer[..length]).unwrap();
            let mut response = Message::builder_success(&message, MessageWriteVec::new());
            response.add_attribute(&XorMappedAddress::new((ip, 1).into(), message.transaction_id())).unwrap();
            server.send_to(&response.finish(), from).await.unwrap();
        };
        let (response, ()) = tokio::join!(request(&servers), serve);
        assert_eq!(response, Some(Response { ip, changes_ports: true }));
    }
}
