//! Generates the tables in docs/reference from the code, and compares them with the files. `HORAHORA_WRITE_GOLDEN=1` writes them.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
};

use horahora_testnet::cluster::{Node, fixture};
use reqwest::StatusCode;
use serde_json::Value;

use crate::support::repository::{read, root, tracked};

const ERRORS: &str = "docs/reference/ERRORS.md";
const END: &str = "<!-- End of the generated part -->";

#[test]
fn the_reference_has_the_declared_settings() {
    compare("docs/reference/CONFIGURATION.md", &horahora_user_actions::config::reference());
}

#[tokio::test]
async fn the_reference_has_the_declared_routes_and_errors() {
    let fixture = fixture().await.unwrap();
    let openapi = Node::at(&fixture).await.unwrap().get("/api/v1/openapi.json").await.unwrap();
    compare("docs/reference/API.md", &api_routes(&openapi));
    compare(ERRORS, &errors(&openapi));
    assert!(!read(ERRORS).contains("| ? |"), "{ERRORS}: replace each ? with the meaning of its code");
}

#[test]
fn the_reference_has_the_declared_failure_codes() {
    let source = read("node/crates/storage/src/tables/failure.rs");
    let variants =
        source.lines().skip_while(|line| *line != "pub enum Code {").take_while(|line| *line != "}");
    let variants = variants.map(str::trim).filter(|line| line.starts_with(char::is_uppercase));
    let declared: BTreeSet<_> = variants.map(|line| line.trim_end_matches(',').to_lowercase()).collect();
    let text = read(ERRORS);
    let rows = text.split_once("## Failure codes").unwrap().1.lines();
    let listed = rows.filter_map(|row| Some(row.strip_prefix("| `")?.split_once('`')?.0.replace('_', "")));
    assert_eq!(declared, listed.collect::<BTreeSet<_>>(), "{ERRORS} must explain each failure code");
}

fn compare(file: &str, generated: &str) {
    let text = read(file);
    let head = text.split_inclusive(" -->\n\n").next().unwrap();
    let wanted = format!("{head}{generated}{}", &text[text.find(END).unwrap()..]);
    if std::env::var_os("HORAHORA_WRITE_GOLDEN").is_some() {
        fs::write(root().join(file), wanted).unwrap();
    } else {
        assert!(text == wanted, "{file} is outdated; run this test with HORAHORA_WRITE_GOLDEN=1");
    }
}

/// The operations by path and method.
fn operations(openapi: &Value) -> BTreeMap<(&str, String), &Value> {
    let mut all = BTreeMap::new();
    for (path, methods) in openapi["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            all.insert((path.as_str(), method.to_uppercase()), operation);
        }
    }
    all
}

fn api_routes(openapi: &Value) -> String {
    let mut text = "| Route | Access | Purpose |\n|---|---|---|\n".to_owned();
    for ((path, method), operation) in operations(openapi) {
        let security = &operation["security"][0];
        let access = match security["session"][0].as_str() {
            Some(role) => role,
            None if security.is_null() => "anyone",
            None => "watching",
        };
        text += &format!("| `{method} {path}` | {access} | {} |\n", operation["summary"].as_str().unwrap());
    }
    text + "\n"
}

/// Codes and statuses come from the code. A meaning stays as it is in the file, and starts as the text that pages show.
fn errors(openapi: &Value) -> String {
    let mut codes = BTreeMap::<String, BTreeSet<u16>>::new();
    for (name, status) in errors_in_sources().into_iter().chain(declared_errors(openapi)) {
        codes.entry(name).or_default().insert(status);
    }
    let (file, locale) = (read(ERRORS), read("web/locales/en.ftl"));
    let table = file.split_once(END).unwrap().0;
    let mut text = "| Code | Status | Meaning |\n|---|---|---|\n".to_owned();
    for (name, statuses) in codes {
        let (row, key) = (format!("| `{name}` |"), format!("error-{name} = "));
        let written = table.lines().find_map(|line| line.strip_prefix(&row)?.split('|').nth(1));
        let shown =
            || locale.lines().find_map(|line| line.strip_prefix(&key)).filter(|text| !text.contains('{'));
        let statuses: Vec<_> = statuses.iter().map(u16::to_string).collect();
        text +=
            &format!("{row} {} | {} |\n", statuses.join(", "), written.or_else(shown).unwrap_or("?").trim());
    }
    text + "\n"
}

fn declared_errors(openapi: &Value) -> Vec<(String, u16)> {
    let mut all = Vec::new();
    for operation in operations(openapi).into_values() {
        let responses = operation["responses"].as_object().unwrap();
        for (status, response) in responses.iter().filter(|(_, response)| response["$ref"].is_string()) {
            let names = response["description"].as_str().unwrap().split('`').skip(1).step_by(2);
            all.extend(names.map(|name| (name.to_owned(), status.parse().unwrap())));
        }
    }
    all
}

/// Media routes and the guard have errors that no operation declares.
fn errors_in_sources() -> Vec<(String, u16)> {
    let mut files = tracked();
    files.retain(|file| {
        file.starts_with("node/crates/web-services/src/") || file.starts_with("node/crates/api/src/")
    });
    let source: String = files.iter().map(|file| code(file)).collect();
    let named = (400..600).filter_map(|status| {
        let reason = StatusCode::from_u16(status).ok()?.canonical_reason()?;
        Some((format!("StatusCode::{},\"", reason.to_uppercase().replace(' ', "_")), status))
    });
    let mut all = Vec::new();
    for (call, status) in named.chain([("::bad(\"".to_owned(), 400), ("::not_found(\"".to_owned(), 404)]) {
        let names = source.split(&call).skip(1).filter_map(|rest| rest.split('"').next());
        let names =
            names.filter(|name| name.chars().all(|letter| letter.is_ascii_lowercase() || letter == '-'));
        all.extend(names.map(|name| (name.to_owned(), status)));
    }
    all
}

/// A source file without its tests and without white space.
fn code(file: &str) -> String {
    read(file).split("#[cfg(test)]\nmod tests {").next().unwrap().split_whitespace().collect()
}
