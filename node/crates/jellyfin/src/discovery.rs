//! Lets apps find this node on the local network. They send a question to all addresses, on the port that Jellyfin uses.

use std::{
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};

use horahora_net::FeedSync;
use horahora_protocol::NodeKey;
use horahora_user_actions::config::Config;
use horahora_web_services::outside::is_near;
use serde_json::json;
use tokio::net::{TcpListener, UdpSocket};

use crate::item::server_id;

const PORT: u16 = 7359;
const QUESTION: &str = "who is jellyfinserver?";
/// Maximum size of a question in bytes.
const MAX_REQUEST_BYTES: usize = 256;
/// Pause after a failure.
const PAUSE: Duration = Duration::from_secs(5);

/// Answers apps until the node stops. `listener` is the one of the web interface.
pub fn answer_apps(config: &Config, key: &NodeKey, sync: &FeedSync, listener: &TcpListener) {
    let Ok(page) = listener.local_addr() else { return };
    if !config.mdns {
        return;
    }
    let (id, name) = (server_id(key), config.name.clone());
    sync.tasks().spawn("discovery", async move {
        let socket = match UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PORT)).await {
            Ok(socket) => socket,
            Err(error) => {
                tracing::info!("apps for Jellyfin cannot find this node automatically, because UDP port {PORT} is unavailable: {error}");
                return;
            }
        };
        let mut question = [0; MAX_REQUEST_BYTES];
        loop {
            let answered = async {
                let (length, from) = socket.recv_from(&mut question).await?;
                let asks = String::from_utf8_lossy(&question[..length]).to_lowercase().contains(QUESTION);
                if let Some(address) = reached_at(page, from).await.filter(|_| asks && is_near(from.ip())) {
                    let address = format!("http://{address}");
                    let response = json!({ "Address": address, "Id": id, "Name": name, "EndpointAddress": null });
                    socket.send_to(response.to_string().as_bytes(), from).await?;
                }
                Ok::<_, std::io::Error>(())
            };
            if let Err(error) = answered.await {
                tracing::debug!("could not answer an app that looks for servers: {error}");
                tokio::time::sleep(PAUSE).await;
            }
        }
    });
}

/// The address at which an app can open the web interface. None if only this computer can.
async fn reached_at(page: SocketAddr, app: SocketAddr) -> Option<SocketAddr> {
    if !page.ip().is_unspecified() {
        return Some(page).filter(|page| !page.ip().is_loopback() || app.ip().is_loopback());
    }
    // Connecting a UDP socket sends nothing, but shows which address of this computer the app can reach.
    let towards = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).await.ok()?;
    towards.connect(app).await.ok()?;
    Some(SocketAddr::new(towards.local_addr().ok()?.ip(), page.port()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn apps_get_an_address_that_they_can_open() {
        let at = async |page: &str, app: &str| {
            let found = reached_at(page.parse().unwrap(), app.parse().unwrap()).await;
            found.map(|address| address.to_string()).unwrap_or_default()
        };
        assert_eq!(at("127.0.0.1:8080", "127.0.0.1:9").await, "127.0.0.1:8080");
        assert_eq!(at("127.0.0.1:8080", "192.168.1.7:9").await, "", "only this computer can open the page");
        assert_eq!(at("192.168.1.2:8080", "192.168.1.7:9").await, "192.168.1.2:8080");
        assert_eq!(at("0.0.0.0:8080", "127.0.0.1:9").await, "127.0.0.1:8080");
    }
}
