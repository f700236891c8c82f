//! Routes with the access that they need, and their subjects. A route cannot be declared without them.

use std::{collections::HashMap, sync::Arc};

use axum::{
    Extension, Router,
    extract::{MatchedPath, Request},
    handler::Handler,
    http::Method,
    routing::{MethodFilter, on},
};
use horahora_accounts::Rank;

use crate::{apps::paths::is_app_path, state::AppState};

mod handler;

pub use handler::BoxedHandler;

pub use super::subject::Subject;

/// Access that a request needs, from the least to the most strict. Each role includes the lower ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// No permission. For login, sign-up, and files that every page needs.
    Anyone,
    /// Permission to watch: with an account, or for everyone if the node allows it.
    Watching,
    Viewer,
    Trusted,
    Moderator,
    Admin,
}

/// The role that a route needs, and the item that it is about.
#[derive(Debug, Clone, Copy)]
pub struct Access {
    pub need: Need,
    subject: Subject,
}

impl From<Need> for Access {
    fn from(need: Need) -> Self {
        need.of(Subject::None)
    }
}

impl Need {
    /// The access of a route with a parameter in its path.
    pub fn of(self, subject: Subject) -> Access {
        Access { need: self, subject }
    }

    /// The minimum role, if one is needed.
    pub fn role(self) -> Option<Rank> {
        match self {
            Self::Anyone | Self::Watching => None,
            Self::Viewer => Some(Rank::Viewer),
            Self::Trusted => Some(Rank::Trusted),
            Self::Moderator => Some(Rank::Moderator),
            Self::Admin => Some(Rank::Admin),
        }
    }
}

#[derive(Debug)]
struct Rule {
    method: Method,
    pattern: String,
    need: Need,
    /// The subject that the gate checks, and the position of its ID in the path.
    item: Option<(Subject, usize)>,
}

impl Rule {
    /// How closely the pattern fits a path: the number of equal parts, and whether it names all parts.
    fn fit(&self, path: &str) -> Option<(usize, bool)> {
        let (mut parts, mut equal) = (path.trim_matches('/').split('/'), 0);
        for expected in self.pattern.trim_matches('/').split('/') {
            match (expected, parts.next()) {
                ("..", _) => return Some((equal, false)),
                (_, Some(_)) if expected.starts_with('{') => {}
                (_, Some(part)) if part == expected => equal += 1,
                _ => return None,
            }
        }
        parts.next().is_none().then_some((equal, true))
    }
}

/// Declares routes. Only [`Rights::register`] makes a router of them.
#[derive(Debug, Default)]
#[must_use]
pub struct Routes {
    router: Router<Arc<AppState>>,
    routed: Vec<Rule>,
    unrouted: Vec<Rule>,
}

impl Routes {
    /// # Panics
    /// If apps for Jellyfin use the path, or if the subject does not fit its parameters.
    pub fn add(mut self, method: Method, path: &str, access: Access, handler: BoxedHandler) -> Self {
        let filter = MethodFilter::try_from(method.clone()).expect("routes have standard methods");
        assert!(
            path.starts_with("/jellyfin/") || !is_app_path(path),
            "requests for {path} go to the API for Jellyfin apps, so this route cannot be reached"
        );
        self.router = self.router.route(path, on(filter, handler));
        let Access { need, subject } = access;
        let item = subject.position_in(path).map(|position| (subject, position));
        self.routed.push(Rule { method, pattern: path.to_owned(), need, item });
        self
    }

    pub fn on<T: 'static>(
        self,
        method: Method,
        path: &str,
        access: impl Into<Access>,
        handler: impl Handler<T, Arc<AppState>>,
    ) -> Self {
        self.add(method, path, access.into(), BoxedHandler::new(handler))
    }

    pub fn get<T: 'static>(
        self,
        path: &str,
        access: impl Into<Access>,
        handler: impl Handler<T, Arc<AppState>>,
    ) -> Self {
        self.on(Method::GET, path, access, handler)
    }

    pub fn post<T: 'static>(
        self,
        path: &str,
        access: impl Into<Access>,
        handler: impl Handler<T, Arc<AppState>>,
    ) -> Self {
        self.on(Method::POST, path, access, handler)
    }

    pub fn delete<T: 'static>(
        self,
        path: &str,
        access: impl Into<Access>,
        handler: impl Handler<T, Arc<AppState>>,
    ) -> Self {
        self.on(Method::DELETE, path, access, handler)
    }

    /// Sets who gets 404 or 405 instead of a refusal, for requests to these paths that have no handler. This never opens a
    /// route. A pattern that ends with `..` includes all paths below it.
    pub fn unrouted(mut self, patterns: &[&str], read: Need, write: Need) -> Self {
        for pattern in patterns {
            let rule = |method, need| Rule { method, pattern: (*pattern).to_owned(), need, item: None };
            self.unrouted.extend([rule(Method::GET, read), rule(Method::POST, write)]);
        }
        self
    }

    pub fn merge(mut self, other: Self) -> Self {
        self.router = self.router.merge(other.router);
        self.routed.extend(other.routed);
        self.unrouted.extend(other.unrouted);
        self
    }

    /// Shares a value between the handlers that were declared so far.
    pub fn extension(self, value: impl Clone + Send + Sync + 'static) -> Self {
        Self { router: self.router.layer(Extension(value)), ..self }
    }
}

/// The router chose a route that did not pass [`Rights::register`].
pub(super) struct Unregistered;

/// The access that the routes of a router need.
#[derive(Debug, Default)]
pub struct Rights {
    routed: HashMap<String, Vec<Rule>>,
    unrouted: Vec<Rule>,
}

impl Rights {
    pub fn register(&mut self, routes: Routes) -> Router<Arc<AppState>> {
        for rule in routes.routed {
            self.routed.entry(rule.pattern.clone()).or_default().push(rule);
        }
        self.unrouted.extend(routes.unrouted);
        routes.router
    }

    /// The access that was declared with the route that the router chose. A route that was not registered is for admins.
    pub fn need(&self, request: &Request) -> Need {
        match self.rule(request) {
            Ok(Some(rule)) => rule.need,
            Ok(None) => self.need_without_handler(request.method().is_safe(), request.uri().path()),
            Err(Unregistered) => Need::Admin,
        }
    }

    /// The subject of the chosen route and the position of its ID in the path, if the gate must check an item.
    pub(super) fn item(&self, request: &Request) -> Result<Option<(Subject, usize)>, Unregistered> {
        Ok(self.rule(request)?.and_then(|rule| rule.item))
    }

    /// `None` if no handler gets the request.
    fn rule(&self, request: &Request) -> Result<Option<&Rule>, Unregistered> {
        let Some(route) = request.extensions().get::<MatchedPath>() else { return Ok(None) };
        let rules = self.routed.get(route.as_str()).ok_or(Unregistered)?;
        let rule = |method: &Method| rules.iter().find(|rule| rule.method == *method);
        let get = || rule(&Method::GET).filter(|_| request.method() == Method::HEAD);
        Ok(rule(request.method()).or_else(get))
    }

    /// The closest pattern decides, so that refusals do not reveal which routes exist.
    fn need_without_handler(&self, reads: bool, path: &str) -> Need {
        let rules = self.routed.values().flatten().chain(&self.unrouted);
        let rules = rules.filter(|rule| rule.method.is_safe() == reads);
        let closest = rules.filter_map(|rule| Some((rule.fit(path)?, rule.need))).max();
        closest.map_or(if reads { Need::Watching } else { Need::Admin }, |(_, need)| need)
    }
}
