//! The OpenAPI 3.1 document of the API, and its web page. Its operations are declared in `routes`, and their descriptions
//! are in `web/locales/api`. A test compares the document with real answers.

use std::sync::LazyLock;

use axum::{
    http::{HeaderMap, header},
    response::{Html, IntoResponse, Response},
};
use horahora_web::{Lang, api_text, scope, tr};
use horahora_web_services::{
    error::Problem,
    state::{
        auth::COOKIE,
        frame::{Frames, page_frame},
    },
};
use utoipa::{
    PartialSchema, ToSchema,
    openapi::{
        ComponentsBuilder, InfoBuilder, LicenseBuilder, OpenApi, OpenApiBuilder, PathItem, PathsBuilder,
        RefOr, Schema, Server,
        security::{ApiKey, ApiKeyValue, HttpAuthScheme, HttpBuilder, SecurityScheme},
        tag::TagBuilder,
    },
};

use crate::{
    openapi::{
        operation::{SESSION, TOKEN},
        texts::Texts,
    },
    routes::{PARTS, Part},
    types::SOMETIMES,
};

pub(crate) mod operation;
mod page;
mod texts;

/// The introduction in the current language, in Markdown.
fn introduction() -> String {
    ["api-about", "api-about-errors", "api-about-access"].map(|key| tr(key).to_string()).join("\n\n")
}

/// Built once, in English. It does not depend on the node.
static TEXT: LazyLock<String> = LazyLock::new(|| {
    scope(Lang::En, || document(Texts(&api_text))).to_json().expect("the document only has texts and numbers")
});

pub(crate) async fn json() -> Response {
    ([(header::CONTENT_TYPE, "application/json")], TEXT.as_str()).into_response()
}

/// The document as a web page, in the viewer's language.
pub(crate) async fn page(frames: Frames, headers: HeaderMap) -> Html<String> {
    Html(horahora_web::api(&page::view(&document(Texts(&api_text)), page_frame(&frames, &headers))))
}

fn document(texts: Texts<'_>) -> OpenApi {
    let (mut paths, mut components) = (PathsBuilder::new(), ComponentsBuilder::new());
    let (mut asked, mut given) = (Vec::new(), vec![(Problem::name().into_owned(), Problem::schema())]);
    for Part { tag, operations, .. } in PARTS {
        for mut op in operations() {
            asked.append(&mut op.asked);
            given.append(&mut op.given);
            let path = op.path;
            let (method, operation) = op.build(tag);
            let operation = texts.operation(operation);
            paths = paths.path(path, PathItem::new(method, operation));
        }
    }
    for (name, schema) in asked {
        let schema = texts.schema(&name, schema);
        components = components.schema(name, schema);
    }
    for (name, schema) in given {
        let schema = texts.schema(&name, whole(&name, schema));
        components = components.schema(name, schema);
    }
    for (name, answer) in operation::shared() {
        components = components.response(name, texts.error(name, answer));
    }
    for (name, scheme) in schemes(texts) {
        components = components.security_scheme(name, scheme);
    }
    let tags = PARTS
        .map(|part| TagBuilder::new().name(part.tag).description(Some(tr(part.about).to_string())).build());
    let info = InfoBuilder::new()
        .title("Horahora")
        .version(env!("CARGO_PKG_VERSION"))
        .description(Some(introduction()))
        .license(Some(
            LicenseBuilder::new().name("MIT OR Apache-2.0").identifier(Some("MIT OR Apache-2.0")).build(),
        ));
    OpenApiBuilder::new()
        .info(info.build())
        .servers(Some([Server::new("/")]))
        .paths(paths.build())
        .components(Some(components.build()))
        .tags(Some(tags))
        .build()
}

/// Marks all properties as required, except those in `SOMETIMES`. Unknown values are null.
fn whole(name: &str, mut schema: RefOr<Schema>) -> RefOr<Schema> {
    if let RefOr::T(Schema::Object(object)) = &mut schema {
        let always = |property: &&String| !SOMETIMES.contains(&(name, property.as_str()));
        object.required = object.properties.keys().filter(always).cloned().collect();
    }
    schema
}

/// The two ways to authenticate.
fn schemes(texts: Texts<'_>) -> [(&'static str, SecurityScheme); 2] {
    let [session, token] = [SESSION, TOKEN].map(|name| texts.scheme(name));
    [
        (
            SESSION,
            SecurityScheme::ApiKey(ApiKey::Cookie(ApiKeyValue::with_description(COOKIE, session.as_str()))),
        ),
        (
            TOKEN,
            SecurityScheme::Http(
                HttpBuilder::new().scheme(HttpAuthScheme::Bearer).description(Some(token)).build(),
            ),
        ),
    ]
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use serde_json::Value;

    use super::*;

    fn value() -> Value {
        serde_json::from_str(&TEXT).unwrap()
    }

    #[test]
    fn schema_names_are_unique() {
        let mut known = BTreeMap::new();
        for op in PARTS.iter().flat_map(|part| (part.operations)()) {
            for (name, schema) in op.asked.into_iter().chain(op.given) {
                let schema = serde_json::to_value(&schema).unwrap();
                let before = known.insert(name.clone(), schema.clone());
                assert!(before.is_none_or(|before| before == schema), "{name}");
            }
        }
    }

    #[test]
    fn references_resolve_and_schemas_are_used() {
        let document = value();
        let text = TEXT.as_str();
        let mut named = BTreeSet::new();
        for (_, rest) in text.match_indices("\"$ref\":\"").map(|(at, found)| text.split_at(at + found.len()))
        {
            let place = rest.split('"').next().unwrap().strip_prefix('#').unwrap();
            assert!(document.pointer(place).is_some(), "{place}");
            named.insert(place.to_owned());
        }
        for kind in ["schemas", "responses"] {
            for name in document["components"][kind].as_object().unwrap().keys() {
                assert!(named.contains(&format!("/components/{kind}/{name}")), "{name} is used nowhere");
            }
        }
        for (shape, property) in SOMETIMES {
            assert!(
                document["components"]["schemas"][shape]["properties"].get(property).is_some(),
                "{shape} {property}"
            );
        }
    }
}
