//! One type for all handlers. axum otherwise compiles its stack of services for each of several hundred routes.

use std::{fmt, sync::Arc};

use axum::{extract::Request, handler::Handler, response::Response};
use futures::future::BoxFuture;

use crate::state::AppState;

type Call = dyn Fn(Request, Arc<AppState>) -> BoxFuture<'static, Response> + Send + Sync;

#[derive(Clone)]
pub struct BoxedHandler(Arc<Call>);

impl BoxedHandler {
    pub fn new<T: 'static>(handler: impl Handler<T, Arc<AppState>>) -> Self {
        Self(Arc::new(move |request, state| Box::pin(handler.clone().call(request, state))))
    }
}

impl Handler<(), Arc<AppState>> for BoxedHandler {
    type Future = BoxFuture<'static, Response>;

    fn call(self, request: Request, state: Arc<AppState>) -> Self::Future {
        self.0(request, state)
    }
}

impl fmt::Debug for BoxedHandler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("BoxedHandler")
    }
}
