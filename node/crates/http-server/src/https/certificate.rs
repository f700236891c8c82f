//! A certificate with its key, and the times at which it needs attention.

use std::sync::Arc;

use anyhow::{Context as _, Result, anyhow};
use horahora_protocol::Timestamp;
use horahora_system::clock::DAY_MS;
use instant_acme::CertificateIdentifier;
use tokio_rustls::rustls::{
    client::verify_server_name,
    crypto::aws_lc_rs::default_provider,
    pki_types::{CertificateDer, Der, PrivateKeyDer, ServerName, pem::PemObject as _},
    server::ParsedCertificate,
    sign::CertifiedKey,
};
use x509_parser::extensions::ParsedExtension;

/// Remaining time at which a certificate needs attention. Programs that renew certificates of 90 days do so earlier.
const SOON_MS: u64 = 21 * DAY_MS;
/// Remaining time at which the expiry is urgent.
const IMMINENT_MS: u64 = 7 * DAY_MS;
/// Lifetime below which Let's Encrypt recommends an earlier renewal.
const SHORT_LIFETIME_MS: u64 = 10 * DAY_MS;

/// The period in which a certificate is valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Validity {
    pub from: Timestamp,
    pub until: Timestamp,
}

/// The distance to the end of a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expiry {
    Distant,
    Soon,
    Imminent,
    Expired,
}

impl Validity {
    /// The distance to the end. The limits are shorter for a short-lived certificate.
    #[must_use]
    pub fn expiry(self, now: Timestamp) -> Expiry {
        match self.until.ms_since(now) {
            0 => Expiry::Expired,
            left if left < IMMINENT_MS.min(self.lifetime_ms() / 10) => Expiry::Imminent,
            left if left < SOON_MS.min(self.lifetime_ms() / 4) => Expiry::Soon,
            _ => Expiry::Distant,
        }
    }

    /// The time for a new order, which leaves a third of the lifetime for retries, or half of a short one.
    pub(super) fn renew_at(self) -> Timestamp {
        let lifetime_ms = self.lifetime_ms();
        self.from.plus_ms(if lifetime_ms < SHORT_LIFETIME_MS { lifetime_ms / 2 } else { lifetime_ms / 3 * 2 })
    }

    pub(super) fn lifetime_ms(self) -> u64 {
        self.until.ms_since(self.from)
    }
}

/// A certificate chain for the node's host name, with the matching key.
#[derive(Debug)]
pub(super) struct Certificate {
    pub(super) key: Arc<CertifiedKey>,
    pub(super) validity: Validity,
}

impl Certificate {
    /// Reads a chain and a key in PEM format.
    pub(super) fn parse(chain: &[u8], key: &[u8], host: &str) -> Result<Self> {
        let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(chain).collect();
        let chain = chain.context("the certificate is not in PEM format")?;
        let leaf = chain.first().context("there is no certificate in PEM format")?;
        let parsed = ParsedCertificate::try_from(leaf).context("the certificate is invalid")?;
        verify_server_name(&parsed, &ServerName::try_from(host)?)
            .with_context(|| format!("the certificate is not for {host}"))?;
        let validity = validity_of(leaf)?;
        let key = PrivateKeyDer::from_pem_slice(key).context("there is no unencrypted key in PEM format")?;
        let key = CertifiedKey::from_der(chain, key, &default_provider())
            .context("the key does not fit the certificate")?;
        Ok(Self { key: Arc::new(key), validity })
    }
}

/// The name under which an authority knows the first certificate of a chain in PEM format.
pub(super) fn identifier(chain: &[u8]) -> Result<CertificateIdentifier<'static>> {
    let der = CertificateDer::from_pem_slice(chain)?;
    let (_, certificate) = x509_parser::parse_x509_certificate(&der)
        .map_err(|error| anyhow!("the certificate is invalid: {error}"))?;
    let issuer = certificate.iter_extensions().find_map(|extension| match extension.parsed_extension() {
        ParsedExtension::AuthorityKeyIdentifier(issuer) => issuer.key_identifier.as_ref(),
        _ => None,
    });
    let issuer = issuer.context("the certificate does not name the key of its issuer")?;
    Ok(CertificateIdentifier::new(Der::from_slice(issuer.0), Der::from_slice(certificate.raw_serial())))
}

pub(super) fn timestamp(unix_s: i64) -> Timestamp {
    Timestamp(u64::try_from(unix_s).unwrap_or(0).saturating_mul(1000))
}

fn validity_of(der: &[u8]) -> Result<Validity> {
    let (_, certificate) = x509_parser::parse_x509_certificate(der)
        .map_err(|error| anyhow!("the certificate is invalid: {error}"))?;
    let validity = certificate.validity();
    Ok(Validity {
        from: timestamp(validity.not_before.timestamp()),
        until: timestamp(validity.not_after.timestamp()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn renewal_comes_before_the_warnings() {
        let day = |number: u64| Timestamp(number * DAY_MS);
        let validity = Validity { from: day(0), until: day(90) };
        assert_eq!(validity.renew_at(), day(60));
        let expiries = [61, 70, 84, 90].map(|number| validity.expiry(day(number)));
        assert_eq!(expiries, [Expiry::Distant, Expiry::Soon, Expiry::Imminent, Expiry::Expired]);
        let short = Validity { from: day(0), until: day(6) };
        assert_eq!(short.renew_at(), day(3));
        assert_eq!(short.expiry(short.renew_at()), Expiry::Distant);
    }

    #[test]
    fn the_name_and_the_key_must_fit() {
        let create = || rcgen::generate_simple_self_signed(["a.example".to_owned()]).unwrap();
        let (own, other) = (create(), create());
        let (chain, key) = (own.cert.pem(), own.signing_key.serialize_pem());
        let parse = |key: &str, host: &str| Certificate::parse(chain.as_bytes(), key.as_bytes(), host);
        assert!(parse(&key, "a.example").is_ok());
        assert!(parse(&key, "b.example").unwrap_err().to_string().contains("not for b.example"));
        let error = parse(&other.signing_key.serialize_pem(), "a.example").unwrap_err();
        assert!(error.to_string().contains("does not fit"), "{error}");
    }
}
