//! Languages of the web interface, with the texts of `locales/*.ftl`.
//!
//! [`scope`] and [`scoped`] set the language for a piece of code, so functions that create text need no parameter for it. Text
//! that users wrote is only inserted as an argument. It is never parsed as Fluent or HTML.

use std::{cell::Cell, fmt, future::Future, pin::pin, sync::OnceLock};

use fluent_bundle::{FluentArgs, FluentResource, FluentValue, concurrent::FluentBundle};
use unic_langid::LanguageIdentifier;

use crate::text;

/// A language of the web interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Lang {
    #[default]
    En,
    Ja,
    Zh,
}

thread_local! {
    static NOW: Cell<Lang> = const { Cell::new(Lang::En) };
}

impl Lang {
    /// All languages, in the order of the menu.
    pub const ALL: [Lang; 3] = [Lang::En, Lang::Ja, Lang::Zh];

    /// The language of the current scope.
    pub fn now() -> Lang {
        NOW.get()
    }

    /// The code in the cookie and in the name of the locale file.
    pub fn code(self) -> &'static str {
        match self {
            Lang::En => "en",
            Lang::Ja => "ja",
            Lang::Zh => "zh",
        }
    }

    /// The language tag for HTML and headers (BCP 47).
    pub fn tag(self) -> &'static str {
        match self {
            Lang::Zh => "zh-Hans",
            other => other.code(),
        }
    }

    /// The name of the language in that language.
    pub fn name(self) -> &'static str {
        match self {
            Lang::En => "English",
            Lang::Ja => "日本語",
            Lang::Zh => "简体中文",
        }
    }

    /// The language of a code. None for unknown codes, which a cookie can contain.
    pub fn of(code: &str) -> Option<Lang> {
        Lang::ALL.into_iter().find(|lang| lang.code() == code)
    }

    /// The best language for an `Accept-Language` header (RFC 9110, section 12.5.4). English if none matches.
    pub fn negotiate(accepted: &str) -> Lang {
        let mut best = (0.0, Lang::En);
        for range in accepted.split(',').take(32) {
            let mut parts = range.split(';').map(str::trim);
            let first = parts.next().unwrap_or_default().split('-').next().unwrap_or_default();
            let quality = parts.find_map(|part| part.strip_prefix("q=")).map_or(Ok(1.0), str::parse::<f32>);
            if let (Some(lang), Ok(quality)) = (Lang::of(&first.to_ascii_lowercase()), quality)
                && quality > best.0
            {
                best = (quality, lang);
            }
        }
        best.1
    }

    fn source(self) -> &'static str {
        match self {
            Lang::En => include_str!("../locales/en.ftl"),
            Lang::Ja => include_str!("../locales/ja.ftl"),
            Lang::Zh => include_str!("../locales/zh.ftl"),
        }
    }

    /// The texts of the language. The file is parsed only once.
    fn words(self) -> &'static FluentBundle<FluentResource> {
        static BUNDLES: [OnceLock<FluentBundle<FluentResource>>; 3] = [const { OnceLock::new() }; 3];
        BUNDLES[self as usize].get_or_init(|| self.bundle(self.source()))
    }

    fn bundle(self, source: &str) -> FluentBundle<FluentResource> {
        let id: LanguageIdentifier = self.tag().parse().expect("the tags above are language tags");
        let mut bundle = FluentBundle::new_concurrent(vec![id]);
        // No isolation marks: text of users has its own element with `dir="auto"`, and the marks would break searches in the page.
        bundle.set_use_isolating(false);
        bundle.set_formatter(Some(|value, _| match value {
            FluentValue::Number(number) if number.value >= 0.0 && number.value.fract() == 0.0 => {
                Some(text::count(number.value as u64))
            }
            _ => None,
        }));
        let file = FluentResource::try_new(source.to_owned()).expect("a test parses every file");
        bundle.add_resource(file).expect("a test checks that no key occurs twice");
        bundle
    }
}

/// Runs a function in a language.
pub fn scope<T>(lang: Lang, run: impl FnOnce() -> T) -> T {
    struct Back(Lang);
    impl Drop for Back {
        fn drop(&mut self) {
            NOW.set(self.0);
        }
    }
    let _back = Back(NOW.replace(lang));
    run()
}

/// Runs a future in a language. The language is set only while the future is polled, as other tasks share the thread.
pub async fn scoped<F: Future>(lang: Lang, future: F) -> F::Output {
    let mut future = pin!(future);
    std::future::poll_fn(|context| scope(lang, || future.as_mut().poll(context))).await
}

/// A text of the locale files. Templates escape it.
pub fn tr(key: &'static str) -> Text {
    Text { key, args: None }
}

/// A text of the locale files that contains HTML. Only its arguments are escaped.
pub fn tr_html(key: &'static str) -> Html {
    Html(tr(key))
}

/// The text of a key that is made at run time, such as from an error code. `None` if the key does not exist or its text needs
/// arguments.
pub fn find(key: &str) -> Option<String> {
    let bundle = Lang::now().words();
    let pattern = bundle.get_message(key)?.value()?;
    let mut errors = Vec::new();
    let text = bundle.format_pattern(pattern, None, &mut errors).into_owned();
    errors.is_empty().then_some(text)
}

/// A text with its arguments.
#[derive(Debug)]
pub struct Text {
    key: &'static str,
    args: Option<FluentArgs<'static>>,
}

impl Text {
    /// Sets the argument `{ $name }`.
    #[must_use]
    pub fn with(mut self, name: &'static str, value: impl Arg) -> Text {
        self.args.get_or_insert_default().set(name, value.value());
        self
    }
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bundle = Lang::now().words();
        // Shows the key if it does not exist. A test checks that this never happens.
        let Some(pattern) = bundle.get_message(self.key).and_then(|message| message.value()) else {
            return f.write_str(self.key);
        };
        f.write_str(&bundle.format_pattern(pattern, self.args.as_ref(), &mut Vec::new()))
    }
}

impl From<Text> for String {
    fn from(text: Text) -> String {
        text.to_string()
    }
}

/// A text that contains HTML.
#[derive(Debug)]
pub struct Html(Text);

impl Html {
    /// Sets the argument `{ $name }` and escapes it.
    #[must_use]
    pub fn with(self, name: &'static str, value: impl Arg) -> Html {
        let value = match value.value() {
            FluentValue::String(text) => FluentValue::from(escaped(&text)),
            other => other,
        };
        Html(self.0.with(name, value))
    }

    /// Sets an argument that a user wrote, in an element with the language of that text.
    #[must_use]
    pub fn said(self, name: &'static str, said: &str) -> Html {
        let lang = text::lang_of(said).map(|lang| format!(" lang=\"{lang}\"")).unwrap_or_default();
        let marked = format!("<span{lang} dir=\"auto\">{}</span>", escaped(said));
        Html(self.0.with(name, FluentValue::from(marked)))
    }
}

impl fmt::Display for Html {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl askama::filters::HtmlSafe for Html {}

fn escaped(text: &str) -> String {
    askama::filters::escape(text, askama::filters::Html).map(|text| text.0.to_string()).unwrap_or_default()
}

/// A value that can be an argument of a text.
pub trait Arg {
    fn value(&self) -> FluentValue<'static>;
}

impl<T: Arg + ?Sized> Arg for &T {
    fn value(&self) -> FluentValue<'static> {
        (**self).value()
    }
}

impl Arg for str {
    fn value(&self) -> FluentValue<'static> {
        FluentValue::from(self.to_owned())
    }
}

impl Arg for String {
    fn value(&self) -> FluentValue<'static> {
        self.as_str().value()
    }
}

impl Arg for Text {
    fn value(&self) -> FluentValue<'static> {
        FluentValue::from(self.to_string())
    }
}

impl Arg for u64 {
    fn value(&self) -> FluentValue<'static> {
        FluentValue::from(*self)
    }
}

impl Arg for u32 {
    fn value(&self) -> FluentValue<'static> {
        FluentValue::from(*self)
    }
}

impl Arg for usize {
    fn value(&self) -> FluentValue<'static> {
        FluentValue::from(*self)
    }
}

impl Arg for FluentValue<'static> {
    fn value(&self) -> FluentValue<'static> {
        self.clone()
    }
}

pub(crate) mod api;
pub(crate) mod messages;
#[cfg(test)]
mod tests;
