//! Describes whether other nodes can connect to this one, for Health, the Friends page and new tickets.

use horahora_net::{Diagnosis, Net, PORT, Reach, Situation, is_public};
use horahora_web::{Severity, Text, tr};

/// The situation of this node in plain words.
#[derive(Debug)]
pub struct Description {
    pub severity: Severity,
    pub message: String,
    pub next_step: Option<String>,
}

pub fn describe(net: &Net) -> Description {
    let (reach, found) = (net.reach(), net.diagnosis());
    let is_reachable = found.situation == Situation::Reachable;
    let is_untestable = reach.tests_fail && reach.is_open.is_none();
    let cause = match (found.situation, found.mapped_port) {
        (Situation::Reachable, _) if reach.is_confirmed => tr("health-reach-open"),
        (Situation::Reachable, _) => tr("health-reach-public"),
        (Situation::BehindRouter | Situation::Unknown, _) if is_untestable => tr("health-reach-tests-fail"),
        (Situation::LocalOnly, _) => tr("health-reach-local"),
        (Situation::BehindCarrierNat, _) => tr("health-reach-carrier"),
        (Situation::BehindRouter, Some(port)) if reach.is_open.is_none() => {
            tr("health-reach-mapped").with("port", port.to_string())
        }
        (Situation::BehindRouter, _) if reach.is_open.is_some() => tr("health-reach-closed"),
        (Situation::BehindRouter, _) => tr("health-reach-router"),
        (Situation::Unknown, _) => tr("health-reach-unknown"),
    };
    let sentences = [
        Some(cause),
        found
            .mapped_port
            .filter(|_| is_reachable)
            .map(|port| tr("ticket-port-open").with("port", port.to_string())),
        (!is_reachable && found.changes_ports).then(|| tr("health-reach-random")),
        (!is_reachable && found.has_pinhole).then(|| tr("health-reach-pinhole")),
        (!is_reachable && reach.relays > 0).then(|| tr("health-reach-through").with("n", reach.relays)),
    ];
    let is_refused =
        found.situation == Situation::BehindRouter && found.asks_router && found.mapped_port.is_none();
    let is_closed =
        reach.is_open == Some(false) || is_refused || found.situation == Situation::BehindCarrierNat;
    let is_warning = if is_reachable {
        port_changes(reach, found)
    } else {
        (is_closed || is_untestable) && reach.relays == 0
    };
    Description {
        severity: if is_warning { Severity::Warning } else { Severity::Good },
        message: sentences.into_iter().flatten().map(String::from).collect::<Vec<_>>().join(" "),
        next_step: next_step(reach, found).map(Into::into),
    }
}

/// Reasons why a ticket with these addresses may not work, and the next steps. `has_helper` means that it also names a
/// member that this node has reached over the internet.
pub(crate) fn ticket_warnings(net: &Net, addresses: &[String], has_helper: bool) -> Vec<String> {
    let (reach, found) = (net.reach(), net.diagnosis());
    let is_prepared = found.is_address_set || found.mapped_port.is_some();
    let warning = match found.situation {
        Situation::Reachable => return Vec::new(),
        _ if has_helper || reach.relays > 0 => return Vec::new(),
        Situation::LocalOnly => tr("ticket-local"),
        Situation::BehindCarrierNat if !found.is_address_set => tr("ticket-carrier"),
        _ if !addresses.iter().any(|address| is_public(address)) => tr("ticket-no-address"),
        _ if is_prepared && reach.is_open.is_none() => return Vec::new(),
        _ => tr("ticket-closed"),
    };
    let reply = match found.situation {
        Situation::LocalOnly => None,
        _ if found.changes_ports => Some(tr("ticket-reply-random")),
        _ => Some(tr("ticket-reply")),
    };
    [Some(warning), reply, next_step(reach, found)].into_iter().flatten().map(Into::into).collect()
}

/// The sentence that informs the user about a port that the router has opened.
pub(crate) fn open_port_note(net: &Net) -> Option<String> {
    let found = net.diagnosis();
    let port = found.mapped_port.or(net.reach().port.filter(|_| found.has_pinhole))?;
    Some(tr("ticket-port-open").with("port", port.to_string()).into())
}

fn next_step(reach: Reach, found: Diagnosis) -> Option<Text> {
    let port = reach.port.unwrap_or(PORT).to_string();
    Some(match found.situation {
        Situation::LocalOnly => tr("health-reach-local-do"),
        Situation::BehindCarrierNat => tr("health-reach-carrier-do"),
        _ if port_changes(reach, found) => {
            tr("health-reach-port").with("port", PORT.to_string()).with("other", port)
        }
        Situation::Reachable => return None,
        _ if found.mapped_port.is_some() => tr("health-reach-mapped-do").with("port", port),
        _ if found.asks_router => tr("health-reach-router-do").with("port", port),
        _ if found.may_map && reach.is_open.is_none() => tr("health-reach-invite-do").with("port", port),
        _ => tr("health-reach-do").with("port", port),
    })
}

/// Whether other nodes need a new port after each start. A mapping keeps its external port.
fn port_changes(reach: Reach, found: Diagnosis) -> bool {
    reach.port_changes && found.mapped_port.is_none()
}
