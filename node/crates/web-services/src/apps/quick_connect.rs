//! The codes of Quick Connect. An app shows a code, and the user enters it on the account page.

use std::{net::IpAddr, sync::Arc};

use horahora_accounts::{AccountError, Throttle, network_of};
use horahora_protocol::{NodeId, Timestamp};
use horahora_system::{clock, identity};
use parking_lot::{Mutex, MutexGuard};

use crate::{apps::device::Device, error::ApiError};

/// Time until a code expires.
const VALID_MS: u64 = 10 * 60_000;
/// Maximum number of codes, so that nobody can fill the memory.
const CODES: usize = 1_000;
/// Maximum number of codes per address within the time above.
const CODES_EACH: u32 = 30;
const DIGITS: u32 = 6;

/// Codes that wait for their users. They are lost when the node restarts; the app then shows a new one.
#[derive(Debug, Clone, Default)]
pub struct QuickConnect(Arc<Mutex<Vec<Request>>>, Arc<Throttle>);

#[derive(Debug, Clone)]
pub struct Request {
    /// Only the app knows it.
    pub secret: String,
    pub code: String,
    pub device: Device,
    pub at: Timestamp,
    began: Timestamp,
    /// The user who entered the code.
    pub by: Option<NodeId>,
}

impl QuickConnect {
    /// Counts a request for a code. Returns an error if the client has requested too many.
    pub fn check_rate_limit(&self, client: IpAddr) -> Result<(), AccountError> {
        if self.1.allow(&network_of(client), CODES_EACH, VALID_MS) {
            Ok(())
        } else {
            Err(AccountError::TooMany(VALID_MS))
        }
    }

    pub fn begin(&self, device: Device) -> Request {
        let (secret, at, began) = (identity::token(), clock::now(), clock::steady());
        let mut waiting = self.waiting();
        let code = loop {
            let code = u64::from_le_bytes(clock::random()) % 10_u64.pow(DIGITS);
            let code = format!("{code:0width$}", width = DIGITS as usize);
            if !waiting.iter().any(|request| request.code == code) {
                break code;
            }
        };
        let request = Request { secret, code, device, at, began, by: None };
        if waiting.len() >= CODES {
            waiting.remove(0);
        }
        waiting.push(request.clone());
        request
    }

    /// Logs the user in on the device that shows this code. Returns the names of the app and the device.
    pub fn allow(&self, code: &str, user: &NodeId) -> Option<String> {
        let code: String = code.chars().filter(char::is_ascii_digit).collect();
        let mut waiting = self.waiting();
        let request = waiting.iter_mut().find(|request| request.code == code && request.by.is_none())?;
        request.by = Some(*user);
        Some(request.device.to_string())
    }

    pub fn find(&self, secret: &str) -> Option<Request> {
        self.waiting().iter().find(|request| request.secret == secret).cloned()
    }

    /// Ends a request that was allowed, so that it works only once.
    pub fn take(&self, secret: &str) -> Option<(NodeId, Device)> {
        let mut waiting = self.waiting();
        let at = waiting.iter().position(|request| request.secret == secret && request.by.is_some())?;
        let request = waiting.remove(at);
        Some((request.by?, request.device))
    }

    fn waiting(&self) -> MutexGuard<'_, Vec<Request>> {
        let mut waiting = self.0.lock();
        waiting.retain(|request| clock::steady().ms_since(request.began) < VALID_MS);
        waiting
    }
}

/// The error for a code or secret that does not exist any more.
pub fn expired() -> ApiError {
    ApiError::not_found("unknown-code", "This code is wrong or has expired. Check it in the app.")
}

#[cfg(test)]
mod tests {
    use horahora_protocol::NodeKey;

    use super::*;
    use crate::apps::query::Params;
    use axum::http::HeaderMap;

    #[test]
    fn a_code_works_once_for_one_user() {
        let (quick, ada) = (QuickConnect::default(), NodeKey::from_secret(&[1; 32]).node_id());
        let device = Device::of(&HeaderMap::new(), &Params::default());
        let request = quick.begin(device.clone());
        assert!(quick.take(&request.secret).is_none(), "the code was not entered");
        assert!(quick.allow("", &ada).is_none() && quick.allow("12", &ada).is_none());
        let typed = format!("{} {}", &request.code[..3], &request.code[3..]);
        assert_eq!(quick.allow(&typed, &ada), Some("Jellyfin app".to_owned()));
        assert!(quick.allow(&request.code, &ada).is_none(), "it was already entered");
        assert_eq!(quick.find(&request.secret).unwrap().by, Some(ada));
        assert_eq!(quick.take(&request.secret), Some((ada, device.clone())));
        assert!(quick.take(&request.secret).is_none() && quick.find(&request.secret).is_none());
        for _ in 0..=CODES {
            quick.begin(device.clone());
        }
        assert_eq!(quick.waiting().len(), CODES);
    }
}
