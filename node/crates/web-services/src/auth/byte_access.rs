//! The access check for file data.

use axum::{
    extract::{Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
};

use crate::auth::{
    gate::gate,
    guard::{GuardState, check, with_security_headers},
};

/// Guard and gate in one middleware.
pub async fn check_byte_access(State((state, rights)): GuardState, request: Request, next: Next) -> Response {
    let need = rights.need(&request);
    with_security_headers(
        match check(&state, need, request.method(), request.uri().path(), request.headers()) {
            Ok(()) => gate(State((state, rights)), request, next).await,
            Err(error) => error.into_response(),
        },
    )
}
