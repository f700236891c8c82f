//! The description of a setting, and the macro that makes `RunOptions` from a list of them.

use clap::Arg;

use super::{RunOptions, settings::Kind};

/// Settings under one heading.
#[derive(Debug)]
pub struct Section {
    pub title: &'static str,
    pub(super) settings: &'static [Declaration],
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Declaration {
    pub(super) name: &'static str,
    pub(super) help: &'static str,
    /// The placeholder in the help. Switches have none.
    pub(super) value_name: Option<&'static str>,
    /// A value in the notation of `config.toml`.
    pub(super) example: &'static str,
    pub(super) default: Option<&'static str>,
    pub(super) earlier: Option<&'static str>,
    pub(super) is_live: bool,
    pub(super) form: Option<(&'static str, Kind)>,
    pub(super) details: Option<&'static str>,
    pub(super) allows_hyphens: bool,
    /// Adds the parser of the value to an option.
    pub(super) parser: fn(Arg) -> Arg,
    pub(super) text: fn(&RunOptions) -> Option<String>,
}

pub(super) const fn switch() -> Declaration {
    Declaration {
        name: "",
        help: "",
        value_name: None,
        example: "false",
        default: None,
        earlier: None,
        is_live: false,
        form: None,
        details: None,
        allows_hyphens: false,
        parser: |arg| arg,
        text: |_| None,
    }
}

pub(super) const fn value(name: &'static str, example: &'static str) -> Declaration {
    Declaration { value_name: Some(name), example, ..switch() }
}

impl Declaration {
    /// Describes the default.
    pub(super) const fn by_default(self, text: &'static str) -> Self {
        Self { default: Some(text), ..self }
    }

    /// The key that earlier releases wrote. Their files and backups still have it.
    pub(super) const fn earlier(self, name: &'static str) -> Self {
        Self { earlier: Some(name), ..self }
    }

    /// The setting applies without a restart: `Config::reload` passes it on.
    pub(super) const fn live(self) -> Self {
        Self { is_live: true, ..self }
    }

    /// Shows the setting in the web interface.
    pub(super) const fn form(self, label: &'static str, kind: Kind) -> Self {
        Self { form: Some((label, kind)), ..self }
    }

    /// Markdown that follows the help text in the reference.
    pub(super) const fn details(self, text: &'static str) -> Self {
        Self { details: Some(text), ..self }
    }

    /// The value may look like an option.
    pub(super) const fn with_hyphens(self) -> Self {
        Self { allows_hyphens: true, ..self }
    }

    pub(super) fn option(&self) -> Arg {
        let default = self.default.map(|text| format!(" [default: {text}]")).unwrap_or_default();
        let arg = Arg::new(self.name)
            .long(flag(self.name))
            .env(variable(self.name))
            .value_names(self.value_name)
            .allow_hyphen_values(self.allows_hyphens)
            .help(format!("{}{default}", self.help));
        (self.parser)(arg)
    }

    /// The help text, with the possible values of a choice.
    pub(super) fn meaning(&self) -> String {
        match self.form {
            Some((_, Kind::OneOf(choices))) => {
                let names: Vec<_> =
                    choices.iter().map(|(name, _)| *name).filter(|name| !name.is_empty()).collect();
                format!("{}: {}", self.help, names.join(", "))
            }
            _ => self.help.to_owned(),
        }
    }
}

pub(super) fn flag(name: &str) -> String {
    name.replace('_', "-")
}

pub(super) fn variable(name: &str) -> String {
    format!("HORAHORA_{}", name.to_uppercase())
}

pub(super) fn all() -> impl Iterator<Item = &'static Declaration> {
    super::SECTIONS.iter().flat_map(|section| section.settings)
}

/// The setting that had this name in an earlier release.
pub(super) fn renamed(earlier: &str) -> Option<&'static Declaration> {
    all().find(|setting| setting.earlier == Some(earlier))
}

macro_rules! declare_settings {
    ($($title:literal { $($(#[doc = $help:literal])+ $name:ident: $type:ty = $parser:expr, $declared:expr;)+ })+) => {
        use super::{declaration::{Declaration, Section}, input::Input};

        /// Options of `horahora run`. Each one is also a key of `config.toml`, with `_` instead of `-`.
        #[derive(Debug, Clone, Default)]
        pub struct RunOptions {
            $($($(#[doc = $help])+ pub $name: $type,)+)+
            /// Options for single sites. They exist only in `config.toml`.
            pub sites: std::collections::BTreeMap<String, horahora_system::settings::SiteOptions>,
        }

        pub static SECTIONS: &[Section] = &[$(Section {
            title: $title,
            settings: &[$(Declaration {
                name: stringify!($name),
                help: concat!($($help),+).trim_ascii(),
                parser: |arg| <$type>::option(arg, $parser),
                text: |options| options.$name.text(),
                ..$declared
            }),+],
        }),+];

        impl RunOptions {
            /// These options, with missing ones taken from `other`.
            #[must_use]
            pub fn or(self, other: Self) -> Self {
                Self {
                    $($($name: if self.$name.text().is_some() { self.$name } else { other.$name },)+)+
                    sites: if self.sites.is_empty() { other.sites } else { self.sites },
                }
            }

            pub(super) fn from_command_line(matches: &clap::ArgMatches) -> Self {
                Self { $($($name: Input::from_command_line(matches, stringify!($name)),)+)+ ..Self::default() }
            }

            pub(super) fn read_key<'de, D: serde::Deserializer<'de>>(&mut self, name: &str, value: D) -> Result<(), D::Error> {
                match name {
                    $($(stringify!($name) => self.$name = <$type>::from_file(value, $parser)?,)+)+
                    _ => self.sites = serde::Deserialize::deserialize(value)?,
                }
                Ok(())
            }
        }
    };
}
pub(super) use declare_settings;
