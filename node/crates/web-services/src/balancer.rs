//! Requests from a load balancer, which spreads them over the members of a group.
//!
//! A balancer tries the next member after 404. It would count most other errors as a failure of the whole member.

use axum::{
    extract::Request,
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::Response,
};

use crate::{auth::rights::Need, error::ApiError};

/// Any client may send this header, because it changes only the status of that client's errors.
const HEADER: &str = "x-horahora-balanced";

/// Whether another member can answer if this one cannot.
pub fn has_other_members(headers: &HeaderMap) -> bool {
    headers.contains_key(HEADER)
}

/// Whether a request is for a file of a video, and another member can answer it.
pub fn is_shared_media(request: &Request) -> bool {
    request.uri().path().starts_with("/media/") && has_other_members(request.headers())
}

/// Turns an error that concerns only this member into 404: it deleted its copy, is busy, or cannot read or fetch the data.
pub fn pass_on(response: &mut Response) {
    if response.status() == StatusCode::GONE || response.status().is_server_error() {
        *response.status_mut() = StatusCode::NOT_FOUND;
        response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    }
}

/// Turns the refusal of a visitor into 404, because other members may let visitors watch. A new member does not, and neither does
/// one that was just restored. Players stop at the first 401.
pub(crate) fn pass_on_visitor(refusal: ApiError, need: Need, headers: &HeaderMap) -> ApiError {
    if need == Need::Watching && refusal.status == StatusCode::UNAUTHORIZED && has_other_members(headers) {
        return ApiError { status: StatusCode::NOT_FOUND, ..refusal };
    }
    refusal
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_and_takedowns_are_not_passed_on() {
        let own = [410, 500, 503, 504, 507].map(|status| (status, 404));
        for (status, wanted) in own.into_iter().chain([(401, 401), (403, 403), (451, 451)]) {
            let mut response = Response::default();
            *response.status_mut() = StatusCode::from_u16(status).unwrap();
            pass_on(&mut response);
            assert_eq!(response.status().as_u16(), wanted);
        }
    }
}
