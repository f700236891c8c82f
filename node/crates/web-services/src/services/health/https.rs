//! Health check of HTTPS: its ports and its certificate.

use horahora_http_server::https::{Cause, Expiry, Https, Problem};
use horahora_protocol::Timestamp;
use horahora_system::{clock, https::CertificateSource};
use horahora_web::{
    Finding,
    Severity::{Bad, Good, Warning},
    Text, tr,
};

use crate::{format::date, services::health::finding};

/// Reports the state of HTTPS, if it is set up.
pub(super) fn check(https: &Https) -> Option<Finding> {
    let ((options, status), now) = (https.status()?, clock::now());
    let expiry = status.validity.map(|validity| validity.expiry(now));
    let problem = status.problem.as_ref().or(status.redirect_problem.as_ref());
    let severity = match expiry {
        None if status.problem.is_none() => Warning,
        None | Some(Expiry::Imminent | Expiry::Expired) => Bad,
        Some(Expiry::Distant) if problem.is_none() => Good,
        Some(Expiry::Distant | Expiry::Soon) => Warning,
    };
    let message = match status.validity {
        None if status.problem.is_none() => tr("health-https-pending"),
        None => tr("health-https-off"),
        Some(validity) if validity.until <= now => {
            tr("health-https-expired").with("date", date(validity.until.0))
        }
        Some(validity) => tr("health-https-valid").with("date", date(validity.until.0)),
    };
    let is_due = expiry.is_some_and(|expiry| expiry != Expiry::Distant);
    let todo = match (&status.problem, &status.redirect_problem) {
        (Some(problem), _) => Some(with_retry(advice(problem), status.retry_at, now)),
        _ if is_due && matches!(options.source, CertificateSource::Files { .. }) => {
            Some(tr("health-https-replace"))
        }
        _ if is_due => Some(tr("health-https-late")),
        (None, Some(problem)) => Some(tr("health-https-redirect").with("advice", advice(problem))),
        (None, None) => None,
    };
    Some(finding(severity, "health-https", message.with("url", options.url()), todo))
}

fn advice(problem: &Problem) -> Text {
    let text = match problem.cause {
        Cause::PortForbidden => tr("health-https-forbidden"),
        Cause::PortUnavailable => tr("health-https-port"),
        Cause::Files => tr("health-https-files"),
        Cause::Authority => tr("health-https-authority"),
        Cause::Validation => tr("health-https-validation"),
        Cause::RateLimit => tr("health-https-limit"),
        Cause::Storage => tr("health-https-storage"),
    };
    text.with("why", &problem.detail)
}

fn with_retry(advice: Text, retry_at: Option<Timestamp>, now: Timestamp) -> Text {
    let Some(at) = retry_at else { return advice };
    tr("health-https-retry").with("advice", advice).with("n", at.ms_since(now).div_ceil(60_000).max(1))
}
