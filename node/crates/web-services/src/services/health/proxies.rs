//! Warns of reverse proxies that are not trusted, because all their clients count as one.

use horahora_web::{Finding, Severity::Warning, tr};

use super::finding;
use crate::auth::proxies::UntrustedProxies;

pub(super) fn check(proxies: &UntrustedProxies) -> Option<Finding> {
    let addresses: Vec<_> = proxies.recent().iter().map(ToString::to_string).collect();
    let message = tr("health-proxy-said").with("addresses", addresses.join(", "));
    (!addresses.is_empty()).then(|| finding(Warning, "health-proxy", message, Some(tr("health-proxy-do"))))
}
