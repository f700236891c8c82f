//! The host names that open the node. A page of another site must not reach it through a name of its own (DNS rebinding).

use std::net::IpAddr;

/// Domains in which nobody on the internet can register a name: reserved ones, and the defaults of routers.
const HOME_DOMAINS: [&str; 8] =
    [".local", ".home.arpa", ".internal", ".lan", ".home", ".localdomain", ".fritz.box", ".speedport.ip"];

/// Whether the value of a `Host` header is an IP address, localhost, a name of the home network or a configured name.
pub(crate) fn is_known(host: &str, configured: &[String]) -> bool {
    let name = without_port(host);
    if name.parse::<IpAddr>().is_ok() {
        return true;
    }
    // With a final dot, a single label is a top-level domain.
    let is_single_label = !name.is_empty() && !name.contains('.');
    let name = name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase();
    let is_valid = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    name == "localhost"
        || name.ends_with(".localhost")
        || configured.iter().any(|known| known.eq_ignore_ascii_case(&name))
        || (is_valid && (is_single_label || HOME_DOMAINS.iter().any(|domain| name.ends_with(domain))))
}

/// A host name without its port, and without the brackets of IPv6.
pub fn without_port(host: &str) -> &str {
    match host.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((inside, _)) => inside,
        None => host.split(':').next().unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_strangers_can_register_are_unknown() {
        let configured = ["videos.example".to_owned(), "attic.local".to_owned()];
        for (expected, hosts) in [
            (true, "192.0.2.1:80 [::1]:80 localhost a.localhost Videos.Example:8 attic.local"),
            (true, "nas NAS:8150 nas.local nas.local.:80 nas.home.arpa nas.fritz.box my_nas.lan"),
            (false, ":80 ai. nas.box notfritz.box nas.local.example a.videos.example a.example/.lan"),
        ] {
            for host in hosts.split(' ') {
                assert_eq!(is_known(host, &configured), expected, "{host}");
            }
        }
    }
}
