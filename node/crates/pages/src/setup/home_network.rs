//! Decides whether set-up offers to open the web interface to the home network.

use std::net::{Ipv4Addr, SocketAddr};

use horahora_net::{Net, is_public};
use horahora_user_actions::config::Config;

/// The value of `http` that opens the web interface to the home network. `None` if set-up must not offer that.
pub(super) fn offer(config: &Config, net: &Net) -> Option<SocketAddr> {
    // A node that listens on chosen addresses does not learn the computer's other ones.
    let knows_addresses = config.listen.is_empty();
    (knows_addresses && !config.set.sets("http") && is_only_at_home(&net.addresses()))
        .then(|| SocketAddr::from((Ipv4Addr::UNSPECIFIED, config.http.port())))
}

/// Whether a node with these addresses is in a local network, and in no public one. IPv6 does not count, because the web
/// interface then listens only on IPv4.
fn is_only_at_home(addresses: &[String]) -> bool {
    let direct = || {
        addresses.iter().filter(|address| address.starts_with("/ip4/") && !address.contains("/p2p-circuit"))
    };
    direct().any(|address| !address.starts_with("/ip4/127.")) && !direct().any(|address| is_public(address))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_computer_without_a_public_address_is_at_home() {
        let (local, home, public) =
            ("/ip4/127.0.0.1/tcp/1", "/ip4/192.168.1.5/tcp/1", "/ip4/9.9.77.11/tcp/1");
        for (other, expected) in [
            (&[][..], false),
            (&[home], true),
            (&[public], false),
            (&[home, public], false),
            (&[home, "/ip6/2001:db8::1/tcp/1"], true),
            (&[home, "/ip4/9.9.77.11/tcp/1/p2p-circuit"], true),
        ] {
            let addresses: Vec<_> = other.iter().copied().chain([local]).map(str::to_owned).collect();
            assert_eq!(is_only_at_home(&addresses), expected, "{other:?}");
        }
    }
}
