//! The page that documents the API: all operations by section, and the types that they use.

use askama::Template;

use crate::Frame;

#[derive(Debug, Clone, Default)]
pub struct ApiPage {
    pub frame: Frame,
    /// Introduction in Markdown.
    pub about: String,
    pub parts: Vec<ApiPart>,
    pub shapes: Vec<ApiShape>,
}

/// A section of the API.
#[derive(Debug, Clone, Default)]
pub struct ApiPart {
    /// Target of links to the section. The same in all languages.
    pub id: String,
    pub name: String,
    pub about: String,
    pub operations: Vec<ApiOperation>,
}

/// An operation: a method of a path.
#[derive(Debug, Clone, Default)]
pub struct ApiOperation {
    pub id: String,
    pub method: String,
    pub path: String,
    pub summary: String,
    pub text: Option<String>,
    /// The people who can call it, such as `moderators`.
    pub who: String,
    pub parameters: Vec<ApiField>,
    pub bodies: Vec<ApiKind>,
    pub answers: Vec<ApiAnswer>,
}

/// The type of a value, with a link to its description.
#[derive(Debug, Clone, Default)]
pub struct ApiKind {
    /// The media type of a body that is not JSON.
    pub media: Option<String>,
    /// Text before the name, such as `list of`.
    pub before: String,
    pub shape: Option<String>,
    /// Text after the name, such as ` or null`.
    pub after: String,
}

/// A parameter of an operation, or a property of a type.
#[derive(Debug, Clone, Default)]
pub struct ApiField {
    pub name: String,
    /// The part of the request that contains a parameter, such as `query`. Empty for a property.
    pub place: String,
    pub kind: ApiKind,
    /// Whether a parameter is required, or a property is always present.
    pub needed: bool,
    pub text: String,
}

/// A response of an operation.
#[derive(Debug, Clone, Default)]
pub struct ApiAnswer {
    pub status: String,
    pub kind: Option<ApiKind>,
    pub text: String,
}

/// A type with its properties or its allowed values.
#[derive(Debug, Clone, Default)]
pub struct ApiShape {
    pub name: String,
    pub text: String,
    pub fields: Vec<ApiField>,
    /// The type itself, if it has no properties.
    pub kind: Option<ApiKind>,
}

impl ApiOperation {
    /// `GET /api/v1/jobs`
    pub(crate) fn name(&self) -> String {
        format!("{} {}", self.method, self.path)
    }
}

/// Converts a line of Markdown to HTML, without a paragraph around it.
pub(crate) fn line(text: &str) -> String {
    let html = crate::house::prose(text);
    let one = html.trim().strip_prefix("<p>").and_then(|rest| rest.strip_suffix("</p>"));
    one.map_or_else(|| html.clone(), str::to_owned)
}

#[derive(Template)]
#[template(path = "api.html")]
struct Full<'a> {
    page: &'a ApiPage,
    here: &'static str,
}

pub fn api(page: &ApiPage) -> String {
    crate::render(&Full { page, here: "" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn descriptions_cannot_contain_html() {
        let field = ApiField {
            name: "<b>".to_owned(),
            text: "a `code` <script>alert(1)</script>".to_owned(),
            kind: ApiKind {
                shape: Some("Video".to_owned()),
                before: "list of".to_owned(),
                ..ApiKind::default()
            },
            ..ApiField::default()
        };
        let shape = ApiShape { name: "Video".to_owned(), fields: vec![field], ..ApiShape::default() };
        let html = api(&ApiPage { shapes: vec![shape], ..ApiPage::default() });
        assert!(html.contains("list of <a href=\"#shape-Video\">Video</a>"), "{html}");
        assert!(html.contains("<section class=\"panel sect\" id=\"shape-Video\">"), "{html}");
        assert!(html.contains("a <code>code</code> &lt;script") && html.contains("&#60;b&#62;"), "{html}");
        assert!(!html.contains("<script>alert"));
    }
}
