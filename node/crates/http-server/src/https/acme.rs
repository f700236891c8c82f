//! Orders a certificate from a certificate authority (ACME, RFC 8555).

use std::{
    ops::Range,
    path::PathBuf,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use anyhow::{Context as _, Result};
use axum::{
    body::{Body, to_bytes},
    http::{Request, Response, header},
};
use bytes::Bytes;
use horahora_protocol::Timestamp;
use instant_acme::{
    Account, AuthorizationStatus, BodyWrapper, BytesResponse, ChallengeType, Error, HttpClient, Identifier,
    Key, KeyAuthorization, NewOrder, Order, OrderStatus, RetryPolicy,
};
use rcgen::{CertificateParams, CustomExtension, DistinguishedName, KeyPair, PKCS_ECDSA_P256_SHA256};
use serde::{Deserialize, Serialize};
use tokio_rustls::rustls::{
    crypto::aws_lc_rs::default_provider,
    pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer, pem::PemObject as _},
    sign::CertifiedKey,
};

use super::{Cause, Problem, Site, certificate, files};

/// Time limit for one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum size of a message. The largest is a certificate chain of a few kB.
const MAX_BYTES: usize = 1 << 20;
/// Waiting for a validation or a certificate. A validation at a blocked port ends only with the authority's own time limit.
const POLLING: RetryPolicy = RetryPolicy::new().backoff(1.5).timeout(Duration::from_secs(180));

/// The settings of a certificate authority.
#[derive(Debug)]
pub(super) struct Authority {
    pub(super) directory: String,
    pub(super) root: Option<PathBuf>,
}

/// A certificate chain and its key, in PEM format.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Issued {
    pub(super) chain: String,
    pub(super) key: String,
}

/// The response to a challenge, in the forms for HTTP-01 and for TLS-ALPN-01.
#[derive(Debug)]
pub(super) struct Proof {
    pub(super) token: String,
    pub(super) text: String,
    pub(super) certificate: Arc<CertifiedKey>,
}

impl Authority {
    /// Finds or creates the account that has this key. `retry_after_s` receives the pause that the authority demands.
    pub(super) async fn log_in(&self, key: &str, retry_after_s: Arc<AtomicU64>) -> Result<Account> {
        let client = self.client(retry_after_s).await?;
        let request = Request::get(self.directory.as_str()).header(header::USER_AGENT, "horahora");
        let directory = client.clone().send(request.body(Body::empty())?).await?;
        let directory: serde_json::Value = serde_json::from_slice(directory.body())
            .with_context(|| format!("{} is not an ACME directory", self.directory))?;
        if let Some(terms) = directory["meta"]["termsOfService"].as_str() {
            tracing::info!("ordering an HTTPS certificate under the terms of service at {terms:?}");
        }
        let der = PrivatePkcs8KeyDer::from_pem_slice(key.as_bytes())?;
        let key = (Key::from_pkcs8_der(der.clone_key())?, PrivateKeyDer::Pkcs8(der));
        let builder = Account::builder_with_http(Box::new(client));
        Ok(builder.create_from_key(key, self.directory.clone()).await?.0)
    }

    /// The period in which the authority wants a certificate renewed (RFC 9773), and the pause before the next request.
    /// None if the authority does not offer this information.
    pub(super) async fn renewal_window(
        &self,
        key: &str,
        issued: &Issued,
    ) -> Result<Option<(Range<Timestamp>, Duration)>> {
        let certificate = certificate::identifier(issued.chain.as_bytes())?;
        let builder = Account::builder_with_http(Box::new(self.client(Arc::default()).await?));
        // The request is not signed, so the account needs no ID.
        let key = PrivatePkcs8KeyDer::from_pem_slice(key.as_bytes())?;
        let account = builder.from_parts(String::new(), key, self.directory.clone()).await?;
        let (info, pause) = match account.renewal_info(&certificate).await {
            Err(Error::Unsupported(_)) => return Ok(None),
            response => response?,
        };
        let [start, end] = [info.suggested_window.start, info.suggested_window.end]
            .map(|time| certificate::timestamp(time.unix_timestamp()));
        Ok(Some((start..end, pause)))
    }

    async fn client(&self, retry_after_s: Arc<AtomicU64>) -> Result<Client> {
        // The setting `proxy` is only for video sites.
        let mut builder = reqwest::Client::builder().no_proxy().https_only(true).timeout(REQUEST_TIMEOUT);
        if let Some(root) = &self.root {
            let pem = files::read(root).await?;
            builder = builder.tls_certs_only(reqwest::Certificate::from_pem_bundle(&pem)?);
        }
        Ok(Client { http: builder.build()?, retry_after_s })
    }
}

/// Orders a certificate with one kind of challenge.
pub(super) async fn order(site: &Site, account: &Account, kind: ChallengeType) -> Result<Issued, Problem> {
    let identifiers = [Identifier::Dns(site.options.host.clone())];
    let mut order = account.new_order(&NewOrder::new(&identifiers)).await.map_err(problem)?;
    let validated = validate(site, &mut order, kind).await;
    site.state.lock().proof = None;
    validated?;
    finish(&site.options.host, &mut order).await.map_err(problem)
}

/// Classifies an error outside a validation.
pub(super) fn problem(error: impl Into<anyhow::Error>) -> Problem {
    let error: anyhow::Error = error.into();
    let is_limit = matches!(
        error.downcast_ref::<Error>(),
        Some(Error::Api(problem)) if problem.r#type.as_deref() == Some("urn:ietf:params:acme:error:rateLimited")
    );
    Problem::new(if is_limit { Cause::RateLimit } else { Cause::Authority }, error)
}

/// Proves that this node serves the host name.
async fn validate(site: &Site, order: &mut Order, kind: ChallengeType) -> Result<(), Problem> {
    let mut authorizations = order.authorizations();
    while let Some(authorization) = authorizations.next().await {
        let mut authorization = authorization.map_err(problem)?;
        if matches!(authorization.status, AuthorizationStatus::Valid) {
            continue;
        }
        let Some(mut challenge) = authorization.challenge(kind.clone()) else {
            return Err(Problem::new(Cause::Validation, format!("the challenge {kind:?} is not offered")));
        };
        let proof = proof(&site.options.host, &challenge.token, &challenge.key_authorization());
        site.state.lock().proof = Some(proof.map_err(problem)?);
        challenge.set_ready().await.map_err(failed_validation)?;
    }
    if matches!(order.poll_ready(&POLLING).await.map_err(failed_validation)?, OrderStatus::Ready) {
        return Ok(());
    }
    // Some authorities give the reason only in the challenge.
    let mut reason = "the validation failed".to_owned();
    let mut authorizations = order.authorizations();
    while let Some(authorization) = authorizations.next().await {
        let mut authorization = authorization.map_err(problem)?;
        let state = authorization.refresh().await.map_err(problem)?;
        let detail = state.challenges.iter().find_map(|challenge| challenge.error.as_ref()?.detail.clone());
        reason = detail.unwrap_or(reason);
    }
    Err(Problem::new(Cause::Validation, reason))
}

fn failed_validation(error: Error) -> Problem {
    match error {
        Error::Api(refusal) if refusal.status.is_none_or(|status| status < 429) => {
            Problem::new(Cause::Validation, refusal.detail.unwrap_or_default())
        }
        error => problem(error),
    }
}

/// `instant_acme` takes only P-256 for an account, and every client accepts it in a certificate.
pub(super) fn new_key() -> Result<KeyPair> {
    Ok(KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?)
}

fn proof(host: &str, token: &str, authorization: &KeyAuthorization) -> Result<Proof> {
    let key = new_key()?;
    let mut params = CertificateParams::new([host.to_owned()])?;
    params.custom_extensions = vec![CustomExtension::new_acme_identifier(authorization.digest().as_ref())];
    let chain = vec![params.self_signed(&key)?.der().clone()];
    // `CertifiedKey::from_der` would refuse the critical extension.
    let key = PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(key.serialize_der()));
    let certificate =
        Arc::new(CertifiedKey::new(chain, default_provider().key_provider.load_private_key(key)?));
    Ok(Proof { token: token.to_owned(), text: authorization.as_str().to_owned(), certificate })
}

async fn finish(host: &str, order: &mut Order) -> Result<Issued> {
    let (request, key) = signing_request(host)?;
    order.finalize_csr(&request).await?;
    Ok(Issued { chain: order.poll_certificate(&POLLING).await?, key })
}

/// A certificate signing request in DER format, and its new key in PEM format.
fn signing_request(host: &str) -> Result<(Vec<u8>, String)> {
    let key = new_key()?;
    let mut params = CertificateParams::new([host.to_owned()])?;
    params.distinguished_name = DistinguishedName::new();
    let request = params.serialize_request(&key)?;
    Ok((request.der().to_vec(), key.serialize_pem()))
}

/// Sends the requests of `instant_acme`.
#[derive(Clone)]
struct Client {
    http: reqwest::Client,
    retry_after_s: Arc<AtomicU64>,
}

impl Client {
    async fn send(self, request: Request<Body>) -> Result<Response<Bytes>> {
        let (head, body) = request.into_parts();
        let body = to_bytes(body, MAX_BYTES).await?;
        let response =
            self.http.execute(reqwest::Request::try_from(Request::from_parts(head, body))?).await?;
        let (head, body) = Response::<reqwest::Body>::from(response).into_parts();
        let pause_s =
            head.headers.get(header::RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
        if let Some(pause_s) = pause_s.filter(|_| !head.status.is_success()) {
            self.retry_after_s.store(pause_s, Ordering::Relaxed);
        }
        let body = to_bytes(Body::new(body), MAX_BYTES).await?;
        Ok(Response::from_parts(head, body))
    }
}

impl HttpClient for Client {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        let response = self.clone().send(request.map(Body::new));
        Box::pin(async move {
            match response.await {
                Ok(response) => {
                    let (parts, body) = response.into_parts();
                    Ok(BytesResponse { parts, body: Box::new(body) })
                }
                Err(error) => Err(Error::Other(format!("{error:#}").into())),
            }
        })
    }
}
