//! The default gateways of this computer, from the kernel's routing tables.

use std::{
    fs,
    net::{Ipv4Addr, Ipv6Addr},
};

/// The IPv4 address of the router, if there is a default route through one.
#[must_use]
pub fn gateway_v4() -> Option<Ipv4Addr> {
    parse_v4(&fs::read_to_string("/proc/net/route").ok()?)
}

/// The IPv6 address of the router and the index of its interface, which a link-local address needs.
#[must_use]
pub fn gateway_v6() -> Option<(Ipv6Addr, u32)> {
    let routes = fs::read_to_string("/proc/net/ipv6_route").ok()?;
    parse_v6(&routes, &fs::read_to_string("/proc/net/if_inet6").ok()?)
}

fn parse_v4(routes: &str) -> Option<Ipv4Addr> {
    let defaults = routes.lines().filter_map(|line| {
        let fields: Vec<_> = line.split_whitespace().collect();
        let [_, "00000000", gateway, _, _, _, metric, "00000000", ..] = fields[..] else { return None };
        // The kernel prints the four bytes as a number in the byte order of this computer.
        let gateway = Ipv4Addr::from(u32::from_str_radix(gateway, 16).ok()?.to_ne_bytes());
        Some((metric.parse::<u32>().ok()?, gateway))
    });
    defaults.min().map(|(_, gateway)| gateway).filter(|gateway| !gateway.is_unspecified())
}

fn parse_v6(routes: &str, interfaces: &str) -> Option<(Ipv6Addr, u32)> {
    let defaults = routes.lines().filter_map(|line| {
        let fields: Vec<_> = line.split_whitespace().collect();
        let [_, "00", _, _, gateway, metric, _, _, _, name] = fields[..] else { return None };
        let gateway = Ipv6Addr::from(u128::from_str_radix(gateway, 16).ok()?);
        Some((u32::from_str_radix(metric, 16).ok()?, gateway, name))
    });
    let (_, gateway, name) = defaults.min().filter(|(_, gateway, _)| !gateway.is_unspecified())?;
    let interface = interfaces.lines().find(|line| line.split_whitespace().last() == Some(name))?;
    Some((gateway, u32::from_str_radix(interface.split_whitespace().nth(1)?, 16).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_route_with_the_lowest_metric_wins() {
        let route = |gateway: [u8; 4], metric: u32| {
            format!(
                "eth\t00000000\t{:08X}\t0003\t0\t0\t{metric}\t00000000\t0\t0\t0\n",
                u32::from_ne_bytes(gateway)
            )
        };
        let routes = [route([10, 0, 0, 1], 600), route([192, 168, 1, 1], 100)].concat();
        assert_eq!(parse_v4(&routes), Some(Ipv4Addr::new(192, 168, 1, 1)));
        assert_eq!(parse_v4(&[routes, route([0; 4], 50)].concat()), None, "a tunnel has no router");
    }

    #[test]
    fn an_ipv6_router_has_the_index_of_its_interface() {
        let (any, router) = ("0".repeat(32), "fe800000000000000000000000000001");
        let routes = format!(
            "{any} 00 {any} 00 {router} 00000400 00000001 00000000 00000003 eth\n\
             {any} 00 {any} 00 {any} ffffffff 00000001 00000000 00200200 lo\n"
        );
        let interfaces = "fe800000000000000000000000000005 1a 40 20 80 eth\n";
        assert_eq!(parse_v6(&routes, interfaces), Some(("fe80::1".parse().unwrap(), 26)));
    }
}
