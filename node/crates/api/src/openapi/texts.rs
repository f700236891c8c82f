//! Adds the descriptions of `web/locales/api` to the parts of the OpenAPI document. The head of `en.ftl` explains the keys.

use utoipa::openapi::{
    RefOr, Response, Schema,
    path::{Operation, ParameterIn},
};

/// Finds the text of a message, or of one of its attributes.
type Lookup<'a> = &'a dyn Fn(&str, Option<&str>) -> Option<String>;

/// The source of the descriptions.
#[derive(Clone, Copy)]
pub(super) struct Texts<'a>(pub(super) Lookup<'a>);

impl Texts<'_> {
    /// Describes an operation with its parameters and answers. Errors are references, and only list their codes.
    pub(super) fn operation(self, mut operation: Operation) -> Operation {
        let id = operation.operation_id.clone().unwrap_or_default();
        let part = |name: String| self.0(&id, Some(&name)).or_else(|| self.0(&name, None));
        operation.summary = self.0(&id, None);
        operation.description = self.0(&id, Some("note"));
        for parameter in operation.parameters.iter_mut().flatten().filter_map(inline) {
            let place = match parameter.parameter_in {
                ParameterIn::Path => "path",
                ParameterIn::Header => "header",
                ParameterIn::Cookie => "cookie",
                ParameterIn::Query | ParameterIn::QueryString => "query",
            };
            parameter.description = part(format!("{place}-{}", parameter.name));
        }
        for (status, answer) in &mut operation.responses.responses {
            let Some(answer) = inline(answer) else { continue };
            answer.description = part(format!("answer-{status}")).unwrap_or_default();
            for (name, header) in &mut answer.headers {
                let Some(header) = inline(header) else { continue };
                header.description = part(format!("answer-header-{name}"));
            }
        }
        operation
    }

    /// Describes a type with its fields.
    pub(super) fn schema(self, name: &str, mut schema: RefOr<Schema>) -> RefOr<Schema> {
        let key = format!("type-{name}");
        describe(&mut schema, self.0(&key, None));
        if let RefOr::T(Schema::Object(object)) = &mut schema {
            for (field, schema) in &mut object.properties {
                describe(schema, self.0(&key, Some(field)));
            }
        }
        schema
    }

    /// Describes an error that several operations share.
    pub(super) fn error(self, name: &str, mut answer: Response) -> Response {
        answer.description = self.0(&format!("error-{name}"), None).unwrap_or_default();
        answer
    }

    /// The description of a way to authenticate.
    pub(super) fn scheme(self, name: &str) -> String {
        self.0(&format!("scheme-{name}"), None).unwrap_or_default()
    }
}

/// Sets the description of a schema. For a named type or null, it stands beside that name.
fn describe(schema: &mut RefOr<Schema>, text: Option<String>) {
    match schema {
        RefOr::Ref(named) => named.description = text.unwrap_or_default(),
        RefOr::T(Schema::Object(object)) => object.description = text,
        RefOr::T(Schema::Array(array)) => array.description = text,
        RefOr::T(Schema::AllOf(all)) => all.description = text,
        RefOr::T(Schema::AnyOf(any)) => any.description = text,
        RefOr::T(Schema::OneOf(choice)) => {
            match choice.items.iter_mut().find(|item| matches!(item, RefOr::Ref(_))) {
                Some(named) => describe(named, text),
                None => choice.description = text,
            }
        }
        RefOr::T(_) => {}
    }
}

/// The part itself, unless it is a reference.
fn inline<T>(part: &mut RefOr<T>) -> Option<&mut T> {
    match part {
        RefOr::T(part) => Some(part),
        RefOr::Ref(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use std::{cell::RefCell, collections::BTreeSet};

    use horahora_web::{Lang, api_text, scope};

    use super::*;
    use crate::{openapi::document, routes::PARTS};

    const ENGLISH: &str = include_str!("../../../../../web/locales/api/en.ftl");

    /// The keys that the document looks up, as `message` or `message.attribute`, each with whether it has a text.
    fn lookups() -> Vec<(String, bool)> {
        let all = RefCell::new(vec![]);
        document(Texts(&|key, attribute| {
            let text = api_text(key, attribute);
            let key = attribute.map_or_else(|| key.to_owned(), |name| format!("{key}.{name}"));
            all.borrow_mut().push((key, text.is_some()));
            text
        }));
        all.into_inner()
    }

    #[test]
    fn every_part_of_the_document_has_a_text() {
        for lang in Lang::ALL {
            let lookups = scope(lang, lookups);
            let found: BTreeSet<&str> =
                lookups.iter().filter(|(_, found)| *found).map(|(key, _)| key.as_str()).collect();
            let is_missing = |key: &&str| match key.split_once('.') {
                _ if found.contains(key) => false,
                // The fields that have these types describe them.
                None => !["type-Lock", "type-Since"].contains(key),
                // The description of a list or page covers its fields.
                Some((name, field)) if name.starts_with("type-") => {
                    !(["items", "next"].contains(&field)
                        && (name.ends_with("List") || name.ends_with("Page")))
                }
                Some((_, part)) => part != "note" && !found.contains(part),
            };
            let missing: BTreeSet<_> =
                lookups.iter().map(|(key, _)| key.as_str()).filter(is_missing).collect();
            assert!(missing.is_empty(), "add to web/locales/api/{}.ftl: {missing:#?}", lang.code());
        }
    }

    #[test]
    fn every_text_is_used() {
        let used: BTreeSet<String> = lookups().into_iter().map(|(key, _)| key).collect();
        let (mut message, mut keys) = ("", BTreeSet::new());
        for (name, _) in ENGLISH.lines().filter_map(|line| line.split_once(" =")) {
            let key = if let Some(attribute) = name.strip_prefix("    .") {
                format!("{message}.{attribute}")
            } else if name.starts_with([' ', '#']) {
                continue;
            } else {
                message = name;
                name.to_owned()
            };
            assert!(keys.insert(key), "{name} occurs twice in {message}");
        }
        keys.retain(|key| !used.contains(key) && !ENGLISH.contains(&format!("= {{ {key} }}")));
        assert!(keys.is_empty(), "not used: {keys:#?}");
    }

    #[test]
    fn the_code_has_no_descriptions() {
        let operations = PARTS.iter().flat_map(|part| (part.operations)());
        for (name, schema) in operations.flat_map(|op| op.asked.into_iter().chain(op.given)) {
            let schema = serde_json::to_string(&schema).unwrap();
            assert!(
                !schema.contains("\"description\":\""),
                "move the doc comments of {name} to web/locales/api"
            );
        }
    }
}
