//! Reasons why HTTPS does not work, each with the next step.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Maximum length of a detail, which can come from the certificate authority and end with a long link.
const MAX_DETAIL_CHARS: usize = 1_000;
/// Part of the link with which Let's Encrypt resumes orders after many failed validations. Waiting does not end that pause.
const UNPAUSE_PATH: &str = "/unpause?";

/// The kind of a problem. It determines the next step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// The process has no permission for a low port.
    PortForbidden,
    /// The port is in use, or this computer does not have the address.
    PortUnavailable,
    /// The files of the certificate are missing or invalid.
    Files,
    /// The certificate authority is unreachable, or refuses the order.
    Authority,
    /// The certificate authority could not reach this node by its host name.
    Validation,
    /// The certificate authority limits orders.
    RateLimit,
    /// The keys could not be saved.
    Storage,
}

/// A failure and its cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    pub cause: Cause,
    /// Message of the system or of the certificate authority.
    pub detail: String,
}

impl Problem {
    pub(super) fn new(cause: Cause, detail: impl fmt::Display) -> Self {
        // The alternate form includes the causes of an error.
        let detail = format!("{detail:#}").replace(char::is_control, " ");
        Self { cause, detail: detail.chars().take(MAX_DETAIL_CHARS).collect() }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let step = match self.cause {
            Cause::PortForbidden => {
                "give the program CAP_NET_BIND_SERVICE, or choose ports above 1023 with --https-listen and --https-redirect"
            }
            Cause::PortUnavailable => {
                "stop the program that uses the port, or choose other addresses with --https-listen and --https-redirect"
            }
            Cause::Files => "check the files in --https-certificate and --https-key",
            Cause::Authority => {
                "check the internet connection, the host name, --acme-directory and --acme-root"
            }
            Cause::Validation => {
                "point the host name to this node's public address, and forward port 443 or 80 to this node"
            }
            Cause::RateLimit if self.detail.contains(UNPAUSE_PATH) => {
                "check the host name and the forwarded ports, open this link, then restart the node"
            }
            Cause::RateLimit => "wait for the next attempt",
            Cause::Storage => "check the free space and the permissions of the data folder",
        };
        write!(formatter, "{}; {step}", self.detail)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_paused_account_needs_its_link_instead_of_waiting() {
        let link = format!("https://portal.example/sfe/v1/unpause?jwt={}", "a".repeat(600));
        let message = Problem::new(Cause::RateLimit, &link).to_string();
        assert!(message.contains(&link) && message.contains("open this link"), "{message}");
        assert!(Problem::new(Cause::RateLimit, "too many orders").to_string().contains("wait"));
    }
}
