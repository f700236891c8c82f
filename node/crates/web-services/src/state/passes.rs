//! Passes: credentials in the addresses of images and streams, for players and apps that send no token.
//!
//! A pass names a video, its owner and its last day, and is signed with a key of the node. Nothing is stored. It ends with its
//! owner's session or token, because each check looks that up.

use std::time::Duration;

use data_encoding::HEXLOWER;
use horahora_accounts::LoginId;
use horahora_protocol::{NodeKey, VideoId};
use horahora_system::clock;
use subtle::ConstantTimeEq as _;

use crate::{
    Service,
    state::{
        PrivateCatalogue,
        auth::{Auth, Caller, Owner},
    },
};

/// Days after which a pass for playback expires. Phones start a download only when they have Wi-Fi.
const PLAYBACK_DAYS: u64 = 7;
/// Time after which an open connection checks whether its token has expired.
const EXPIRY_CHECK_INTERVAL: Duration = Duration::from_secs(60);
const SIGNATURE_BYTES: usize = 16;
/// Bytes of the video's key, the owner's ID, the last day and the signature.
const PASS_BYTES: usize = 8 + 8 + 4 + SIGNATURE_BYTES;

/// The files that a pass opens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// The thumbnail. This pass lasts as long as its owner, because Kodi stores the address in its library.
    Image,
    /// Streams, downloads, subtitles and preview images.
    Playback,
}

/// The claims of a pass, before its signature is checked.
#[derive(Debug, Clone, Copy)]
pub struct Pass {
    /// Key of the video in the search index.
    pub video_key: u64,
    login: LoginId,
    /// In days since 1970.
    last_day: u32,
    signature: [u8; SIGNATURE_BYTES],
}

impl Pass {
    /// Reads the pass at the start of a text.
    pub fn parse(text: &str) -> Option<Self> {
        let bytes = HEXLOWER.decode(text.as_bytes().get(..2 * PASS_BYTES)?).ok()?;
        let (video_key, rest) = bytes.split_first_chunk()?;
        let (login, rest) = rest.split_first_chunk()?;
        let (last_day, signature) = rest.split_first_chunk()?;
        Some(Self {
            video_key: u64::from_be_bytes(*video_key),
            login: LoginId(*login),
            last_day: u32::from_be_bytes(*last_day),
            signature: signature.try_into().ok()?,
        })
    }
}

impl std::fmt::Display for Pass {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (login, signature) = (HEXLOWER.encode(&self.login.0), HEXLOWER.encode(&self.signature));
        write!(f, "{:016x}{login}{:08x}{signature}", self.video_key, self.last_day)
    }
}

/// Issues and checks passes.
pub struct Passes([u8; 32]);

impl std::fmt::Debug for Passes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Passes")
    }
}

impl Passes {
    pub fn new(key: &NodeKey) -> Self {
        Self(blake3::derive_key("horahora 2026-12 passes in addresses", &key.secret()))
    }

    pub fn issue(&self, owner: Owner, purpose: Purpose, video: &VideoId) -> Pass {
        let last_day = match purpose {
            Purpose::Image => u32::MAX,
            Purpose::Playback => day_after(PLAYBACK_DAYS),
        };
        self.sign(owner, purpose, video, last_day)
    }

    /// The owner's current rights, if the pass is valid for this purpose and video.
    pub fn check(&self, auth: &Auth, pass: Pass, purpose: Purpose, video: &VideoId) -> Option<Caller> {
        let who = auth.who_has(pass.login);
        let expected = self.sign(who.owner()?, purpose, video, pass.last_day);
        let is_genuine = bool::from(expected.signature.ct_eq(&pass.signature));
        (is_genuine && day_after(0) <= pass.last_day).then_some(who)
    }

    fn sign(&self, owner: Owner, purpose: Purpose, video: &VideoId, last_day: u32) -> Pass {
        let id = video.as_str().as_bytes();
        let mut signature = [0; SIGNATURE_BYTES];
        let mut hasher = blake3::Hasher::new_keyed(&self.0);
        hasher
            .update(&[purpose as u8, owner.role as u8])
            .update(&owner.login.0)
            .update(&last_day.to_be_bytes());
        hasher.update(id).finalize_xof().fill(&mut signature);
        Pass { video_key: horahora_search::number(id), login: owner.login, last_day, signature }
    }
}

fn day_after(days: u64) -> u32 {
    u32::try_from(clock::now().0 / clock::DAY_MS + days).unwrap_or(u32::MAX)
}

crate::services! {
    /// Notices the end of a session or a token.
    pub struct Revocations {
        auth: Service<Auth>,
        catalogue: Service<PrivateCatalogue>,
    }
}

/// Waits until an owner is no longer valid. Answers that stay open must end then. Without an owner, it waits for ever.
pub async fn revoked(revocations: Revocations, owner: Option<Owner>) {
    let Some(owner) = owner else { return std::future::pending().await };
    let mut changes = revocations.catalogue.store.changed_access();
    while revocations.auth.who_has(owner.login).owner() == Some(owner) {
        // The sender lives as long as the node, so this ends only with a change or the timeout.
        let _ = tokio::time::timeout(EXPIRY_CHECK_INTERVAL, changes.changed()).await;
    }
}

#[cfg(test)]
mod tests {
    use horahora_accounts::Accounts;
    use horahora_storage::db::Store;

    use super::*;

    #[test]
    fn a_pass_opens_one_video_for_one_purpose_until_its_last_day() {
        let dir = tempfile::tempdir().unwrap();
        let auth =
            Auth::new("secret".to_owned(), Vec::new(), Accounts::new(Store::open(dir.path()).unwrap()));
        let passes = Passes::new(&NodeKey::from_secret(&[1; 32]));
        let owner = auth.who_has(LoginId::of("secret")).owner().unwrap();
        let [video, other]: [VideoId; 2] = ["a:1", "a:2"].map(|id| id.parse().unwrap());
        let opens = |pass: Pass, purpose, video| {
            passes.check(&auth, Pass::parse(&pass.to_string()).unwrap(), purpose, video).is_some()
        };

        let pass = passes.issue(owner, Purpose::Playback, &video);
        assert!(opens(pass, Purpose::Playback, &video));
        assert!(!opens(pass, Purpose::Playback, &other));
        assert!(!opens(passes.issue(owner, Purpose::Image, &video), Purpose::Playback, &video));
        let expired = passes.sign(owner, Purpose::Playback, &video, day_after(0) - 1);
        assert!(!opens(expired, Purpose::Playback, &video));
        assert!(!opens(Pass { last_day: pass.last_day, ..expired }, Purpose::Playback, &video));
        for text in ["", "00", &"é".repeat(PASS_BYTES), &"0".repeat(48)] {
            assert!(Pass::parse(text).is_none(), "{text}");
        }
    }
}
