//! Builder for one route of the API and its operation in the OpenAPI document. It adds everything that follows from method, path
//! and role: access rights, path parameters and common errors. `texts` adds the descriptions.

use std::{collections::BTreeMap, sync::Arc};

use axum::{handler::Handler, http::Method};
use horahora_web_services::{
    auth::rights::{Access, BoxedHandler, Need, Routes},
    error::Problem,
    state::AppState,
};
use utoipa::{
    PartialSchema, ToSchema,
    openapi::{
        Content, HttpMethod, Ref, RefOr, Required, Response, ResponseBuilder, Schema,
        header::HeaderBuilder,
        path::{Operation, OperationBuilder, ParameterBuilder, ParameterIn},
        request_body::RequestBodyBuilder,
        security::SecurityRequirement,
    },
};

use crate::types::Nothing;

pub(super) const SESSION: &str = "session";
pub(super) const TOKEN: &str = "token";
pub(super) const JSON: &str = "application/json";
/// Errors that several operations share: status and name.
pub(super) const SHARED: [(u16, &str); 18] = [
    (400, "BadRequest"),
    (401, "LoginNeeded"),
    (403, "NotAllowed"),
    (404, "NotFound"),
    (409, "Conflict"),
    (412, "OtherVersion"),
    (413, "TooLarge"),
    (415, "OtherType"),
    (421, "UnknownHost"),
    (422, "Unreadable"),
    (423, "Busy"),
    (429, "TooMuch"),
    (451, "TakenDown"),
    (500, "NodeFailed"),
    (501, "JsonOnly"),
    (502, "SiteFailed"),
    (503, "NotReady"),
    (507, "DiskFull"),
];

/// Path parameters that name an item, which may be unknown.
const ITEMS: [&str; 8] = ["video", "group", "request", "upload", "list", "person", "report", "token"];

/// Schemas by name.
pub(super) type Shapes = Vec<(String, RefOr<Schema>)>;

/// Builder for an operation.
pub(crate) struct Op {
    pub(crate) route: Routes,
    method: Method,
    pub(super) path: &'static str,
    operation: OperationBuilder,
    body: Option<RequestBodyBuilder>,
    answers: BTreeMap<u16, RefOr<Response>>,
    /// Schemas of the request body.
    pub(super) asked: Shapes,
    /// Schemas of the answers.
    pub(super) given: Shapes,
}

pub(crate) fn get<T: 'static>(
    path: &'static str,
    access: impl Into<Access>,
    handler: impl Handler<T, Arc<AppState>>,
) -> Op {
    Op::new(Method::GET, path, access, handler)
}

pub(crate) fn post<T: 'static>(
    path: &'static str,
    access: impl Into<Access>,
    handler: impl Handler<T, Arc<AppState>>,
) -> Op {
    Op::new(Method::POST, path, access, handler)
}

pub(crate) fn put<T: 'static>(
    path: &'static str,
    access: impl Into<Access>,
    handler: impl Handler<T, Arc<AppState>>,
) -> Op {
    Op::new(Method::PUT, path, access, handler)
}

pub(crate) fn delete<T: 'static>(
    path: &'static str,
    access: impl Into<Access>,
    handler: impl Handler<T, Arc<AppState>>,
) -> Op {
    Op::new(Method::DELETE, path, access, handler)
}

impl Op {
    pub(crate) fn new<T: 'static>(
        method: Method,
        path: &'static str,
        access: impl Into<Access>,
        handler: impl Handler<T, Arc<AppState>>,
    ) -> Self {
        Self::with_handler(method, path, access.into(), BoxedHandler::new(handler))
    }

    fn with_handler(method: Method, path: &'static str, access: Access, handler: BoxedHandler) -> Self {
        let need = access.need;
        let operation =
            OperationBuilder::new().operation_id(Some(id(&method, path))).securities(Some(security(need)));
        let mut op = Self {
            route: Routes::default().add(method.clone(), path, access, handler),
            method,
            path,
            operation,
            body: None,
            answers: BTreeMap::new(),
            asked: Shapes::new(),
            given: Shapes::new(),
        };
        op = op.fails(421, "unknown-host").fails(500, "node-failed").fails(507, "disk-full");
        if need != Need::Anyone {
            op = op.fails(401, "login-needed").fails(403, "rank-needed, locked");
        }
        if path.starts_with("/api/v1/videos/{video}") {
            op = op.fails(403, "hidden").fails(451, "taken-down");
        }
        for name in path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}')) {
            op = op.parameter(name, ParameterIn::Path, Required::True, text()).fails(400, "bad-request");
            if ITEMS.contains(&name) {
                op = op.fails(404, &format!("unknown-{name}"));
            }
        }
        if !op.method.is_safe() {
            op = op.fails(403, "rank-needed, locked, other-origin, token-reads");
            if !path.starts_with("/api/v1/uploads") && path != "/api/v1/archive.car" {
                // The guard needs a JSON content type even without content, so the default body is an empty object.
                op = op.json::<Nothing>().fails(415, "json-needed");
            }
        }
        if path.starts_with("/api/v1/account") && path != "/api/v1/account/session" {
            op = op.fails(403, "account-needed");
        }
        op
    }

    /// Adds a body that the handler reads with `axum::Json`. Wrong fields are answered with 422.
    pub(crate) fn takes<T: ToSchema>(self) -> Self {
        self.checks::<T>().fails(422, "bad-body")
    }

    /// Adds a body that the handler reads with [`crate::body::Body`].
    pub(crate) fn checks<T: ToSchema>(self) -> Self {
        self.json::<T>().fails(400, "invalid-json").fails(413, "too-large")
    }

    fn json<T: ToSchema>(mut self) -> Self {
        let (name, all) = shapes::<T>();
        self.asked = all;
        self.without_body().body(JSON, Ref::from_schema_name(name).into())
    }

    pub(crate) fn without_body(self) -> Self {
        Self { body: None, ..self }
    }

    /// Adds a required body with this media type.
    pub(crate) fn body(mut self, kind: &str, schema: RefOr<Schema>) -> Self {
        let body =
            self.body.take().unwrap_or_else(|| RequestBodyBuilder::new().required(Some(Required::True)));
        self.body = Some(body.content(kind, Content::new(Some(schema))));
        self
    }

    /// Adds an optional body with this media type.
    pub(crate) fn may_take(mut self, kind: &str, schema: RefOr<Schema>) -> Self {
        let body = RequestBodyBuilder::new().required(Some(Required::False));
        self.body = Some(body.content(kind, Content::new(Some(schema))));
        self
    }

    /// Adds an optional query parameter.
    pub(crate) fn query(self, name: &str, schema: RefOr<Schema>) -> Self {
        self.parameter(name, ParameterIn::Query, Required::False, schema)
    }

    /// Adds a required query parameter.
    pub(crate) fn asks(self, name: &str, schema: RefOr<Schema>) -> Self {
        self.parameter(name, ParameterIn::Query, Required::True, schema)
    }

    /// Adds an optional header.
    pub(crate) fn reads(self, name: &str, schema: RefOr<Schema>) -> Self {
        self.parameter(name, ParameterIn::Header, Required::False, schema)
    }

    /// Adds a required header.
    pub(crate) fn needs(self, name: &str, schema: RefOr<Schema>) -> Self {
        self.parameter(name, ParameterIn::Header, Required::True, schema)
    }

    /// Adds the parameters for paging.
    pub(crate) fn paged(self) -> Self {
        let size = number(1, Some(200));
        self.query("after", text()).query("limit", size).fails(400, "bad-cursor, bad-request")
    }

    /// Adds the parameter for paging by position.
    pub(crate) fn paged_by_offset(self) -> Self {
        self.query("from", number(0, None)).fails(400, "bad-request")
    }

    /// Adds a JSON answer.
    pub(crate) fn gives<T: ToSchema>(self, status: u16) -> Self {
        self.gives_shapes(status, shapes::<T>())
    }

    fn gives_shapes(mut self, status: u16, (name, all): (String, Shapes)) -> Self {
        self.given.extend(all);
        self.gives_a(status, JSON, Ref::from_schema_name(name).into())
    }

    /// Adds an answer with a JSON array.
    pub(crate) fn gives_list<T: ToSchema>(mut self) -> Self {
        let (name, all) = shapes::<T>();
        self.given.extend(all);
        let list = utoipa::openapi::ArrayBuilder::new().items(Ref::from_schema_name(name)).build();
        self.gives_a(200, JSON, Schema::Array(list).into())
    }

    /// Adds an answer with this media type.
    pub(crate) fn gives_a(self, status: u16, kind: &str, schema: RefOr<Schema>) -> Self {
        let response = ResponseBuilder::new().content(kind, Content::new(Some(schema)));
        self.answers_with(status, response.build())
    }

    /// Adds an answer without content.
    pub(crate) fn done(self) -> Self {
        self.answers_with(204, Response::default())
    }

    /// Adds an answer with headers.
    pub(crate) fn tells(self, status: u16, headers: &[(&str, RefOr<Schema>)]) -> Self {
        let told = headers.iter().fold(ResponseBuilder::new(), |response, (name, schema)| {
            let header = HeaderBuilder::new().schema(Some(schema.clone()));
            response.header(*name, header.build())
        });
        self.answers_with(status, told.build())
    }

    pub(crate) fn answers_with(mut self, status: u16, response: Response) -> Self {
        self.answers.insert(status, response.into());
        self
    }

    /// Adds an error with these codes. Several calls with the same status add up.
    pub(crate) fn fails(mut self, status: u16, codes: &str) -> Self {
        let name = SHARED.iter().find(|(known, _)| *known == status).map_or("Problem", |(_, name)| name);
        let mut all: Vec<String> = match self.answers.get(&status) {
            Some(RefOr::Ref(known)) => known.description.split(", ").map(str::to_owned).collect(),
            _ => Vec::new(),
        };
        for code in codes.split(", ").map(|code| format!("`{code}`")) {
            if !all.contains(&code) {
                all.push(code);
            }
        }
        let mut answer = Ref::from_response_name(name);
        answer.description = all.join(", ");
        self.answers.insert(status, answer.into());
        self
    }

    fn parameter(mut self, name: &str, place: ParameterIn, needed: Required, schema: RefOr<Schema>) -> Self {
        let parameter = ParameterBuilder::new().name(name).parameter_in(place).required(needed);
        self.operation = self.operation.parameter(parameter.schema(Some(schema)).build());
        self
    }

    /// Builds the operation under a tag.
    pub(super) fn build(self, tag: &str) -> (HttpMethod, Operation) {
        let method = match self.method {
            Method::POST => HttpMethod::Post,
            Method::PUT => HttpMethod::Put,
            Method::DELETE => HttpMethod::Delete,
            Method::PATCH => HttpMethod::Patch,
            Method::HEAD => HttpMethod::Head,
            Method::OPTIONS => HttpMethod::Options,
            _ => HttpMethod::Get,
        };
        let operation = self.operation.tag(tag).request_body(self.body.map(RequestBodyBuilder::build));
        let answers = self.answers.into_iter();
        let operation = answers
            .fold(operation, |operation, (status, answer)| operation.response(status.to_string(), answer));
        (method, operation.build())
    }
}

/// The name of a schema, and the schema with all schemas that it uses.
fn shapes<T: ToSchema>() -> (String, Shapes) {
    let name = T::name().into_owned();
    let mut all = vec![(name.clone(), T::schema())];
    T::schemas(&mut all);
    (name, all)
}

/// The shared error answers by name.
pub(super) fn shared() -> Vec<(&'static str, Response)> {
    let problem = || Content::new(Some(Ref::from_schema_name(Problem::name())));
    let one =
        |(_, name): (u16, &'static str)| (name, ResponseBuilder::new().content(JSON, problem()).build());
    SHARED.into_iter().map(one).collect()
}

pub(crate) fn text() -> RefOr<Schema> {
    String::schema()
}

/// Schema for one of these strings.
pub(crate) fn one_of(words: &[&str]) -> RefOr<Schema> {
    let words: Vec<_> = words.iter().map(|word| serde_json::json!(word)).collect();
    let object = utoipa::openapi::ObjectBuilder::new().schema_type(utoipa::openapi::Type::String);
    Schema::Object(object.enum_values(Some(words)).build()).into()
}

/// Schema for a whole number with a minimum and maximum.
pub(crate) fn number(least: u32, most: Option<u32>) -> RefOr<Schema> {
    let object = utoipa::openapi::ObjectBuilder::new().schema_type(utoipa::openapi::Type::Integer);
    Schema::Object(object.minimum(Some(least)).maximum(most).build()).into()
}

pub(crate) fn switch() -> RefOr<Schema> {
    bool::schema()
}

/// Schema for binary data.
pub(crate) fn bytes() -> RefOr<Schema> {
    let object = utoipa::openapi::ObjectBuilder::new().schema_type(utoipa::openapi::Type::String);
    let format = utoipa::openapi::SchemaFormat::KnownFormat(utoipa::openapi::KnownFormat::Binary);
    Schema::Object(object.format(Some(format)).build()).into()
}

/// The operation id: `GET /api/v1/videos/{video}/who` becomes `get-videos-video-who`.
fn id(method: &Method, path: &str) -> String {
    let path = path.strip_prefix("/api/v1").unwrap_or(path);
    let parts = path.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|part| !part.is_empty());
    let parts: Vec<_> = parts.collect();
    format!("{}-{}", method.as_str().to_ascii_lowercase(), parts.join("-"))
}

/// One requirement for each way to authenticate; any of them is enough. Its scope is the minimum role.
fn security(need: Need) -> Vec<SecurityRequirement> {
    let with =
        |roles: &[&str]| [SESSION, TOKEN].map(|scheme| SecurityRequirement::new(scheme, roles.to_vec()));
    match need.role() {
        Some(role) => with(&[role.name()]).into(),
        None if need == Need::Anyone => Vec::new(),
        None => [SecurityRequirement::default()].into_iter().chain(with(&[])).collect(),
    }
}
