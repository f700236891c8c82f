//! Reads the declared settings from the command line, the environment and `config.toml`.

use std::{fmt, net::SocketAddr, path::PathBuf};

use clap::{
    Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches, ValueEnum,
    builder::{EnumValueParser, FalseyValueParser, ValueParser},
};
use horahora_net::Multiaddr;
use horahora_system::{
    settings::{Adopt, DefaultAudience, Hours, Publish, Transcode, written},
    tools::hardware::Choice,
};
use serde::{
    Deserialize, Deserializer,
    de::{DeserializeSeed, Error, MapAccess, Visitor},
};

use super::{
    AddressRange, ConfigError, RunOptions,
    declaration::{self, Declaration, variable},
};

type Parser<T> = fn(&str) -> Result<T, String>;

/// The type of a setting: a switch, one value, or a list.
pub(super) trait Input: Sized {
    type Item;

    fn option(arg: Arg, parser: Parser<Self::Item>) -> Arg;
    fn from_command_line(matches: &ArgMatches, name: &str) -> Self;
    fn from_file<'de, D: Deserializer<'de>>(value: D, parser: Parser<Self::Item>) -> Result<Self, D::Error>;
    /// None if the setting is not set. Lists have one entry per line.
    fn text(&self) -> Option<String>;
}

impl Input for bool {
    type Item = bool;

    fn option(arg: Arg, _: Parser<bool>) -> Arg {
        arg.action(ArgAction::SetTrue).value_parser(FalseyValueParser::new())
    }

    fn from_command_line(matches: &ArgMatches, name: &str) -> Self {
        matches.get_flag(name)
    }

    fn from_file<'de, D: Deserializer<'de>>(value: D, parser: Parser<bool>) -> Result<Self, D::Error> {
        written::one_by(value, parser).map(Option::unwrap_or_default)
    }

    fn text(&self) -> Option<String> {
        self.then(|| "true".to_owned())
    }
}

impl<T: Item> Input for Option<T> {
    type Item = T;

    fn option(arg: Arg, parser: Parser<T>) -> Arg {
        arg.action(ArgAction::Set).value_parser(T::for_clap(parser))
    }

    fn from_command_line(matches: &ArgMatches, name: &str) -> Self {
        matches.get_one(name).cloned()
    }

    fn from_file<'de, D: Deserializer<'de>>(value: D, parser: Parser<T>) -> Result<Self, D::Error> {
        written::one_by(value, parser)
    }

    fn text(&self) -> Option<String> {
        self.as_ref().map(T::written)
    }
}

impl<T: Item> Input for Vec<T> {
    type Item = T;

    fn option(arg: Arg, parser: Parser<T>) -> Arg {
        arg.action(ArgAction::Append).value_delimiter(',').value_parser(T::for_clap(parser))
    }

    fn from_command_line(matches: &ArgMatches, name: &str) -> Self {
        matches.get_many(name).into_iter().flatten().cloned().collect()
    }

    fn from_file<'de, D: Deserializer<'de>>(value: D, parser: Parser<T>) -> Result<Self, D::Error> {
        written::several(value, parser)
    }

    fn text(&self) -> Option<String> {
        (!self.is_empty()).then(|| self.iter().map(T::written).collect::<Vec<_>>().join("\n"))
    }
}

/// A single value of a setting.
pub(super) trait Item: Clone + Send + Sync + 'static {
    fn written(&self) -> String;

    fn for_clap(parser: Parser<Self>) -> ValueParser {
        parser.into()
    }
}

impl Item for PathBuf {
    fn written(&self) -> String {
        self.display().to_string()
    }

    /// A path does not have to be valid Unicode.
    fn for_clap(_: Parser<Self>) -> ValueParser {
        written::path().into()
    }
}

macro_rules! items {
    (plain: $($plain:ty),+; choices: $($choice:ty),+) => {
        $(impl Item for $plain {
            fn written(&self) -> String {
                self.to_string()
            }
        })+
        $(impl Item for $choice {
            fn written(&self) -> String {
                self.to_possible_value().map(|choice| choice.get_name().to_owned()).unwrap_or_default()
            }

            fn for_clap(_: Parser<Self>) -> ValueParser {
                EnumValueParser::<Self>::new().into()
            }
        })+
    };
}
items!(plain: bool, String, u64, usize, f64, SocketAddr, Multiaddr, Hours, AddressRange; choices: Adopt, DefaultAudience, Transcode, Publish, Choice);

impl RunOptions {
    /// Ignoring the earlier name of a variable would silently drop its setting, such as the failure domain.
    ///
    /// # Errors
    /// If such a variable has a value.
    pub fn refuse_removed_variables() -> Result<(), ConfigError> {
        for setting in declaration::all() {
            if let Some(earlier) = setting.earlier.map(variable)
                && std::env::var_os(&earlier).is_some_and(|value| !value.is_empty())
            {
                let name = variable(setting.name);
                return Err(ConfigError::Key(format!(
                    "the variable {earlier} no longer exists; rename it to {name}"
                )));
            }
        }
        Ok(())
    }
}

impl Args for RunOptions {
    fn augment_args(command: Command) -> Command {
        command.args(declaration::all().map(Declaration::option))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for RunOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self::from_command_line(matches))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_command_line(matches).or(std::mem::take(self));
        Ok(())
    }
}

impl<'de> Deserialize<'de> for RunOptions {
    fn deserialize<D: Deserializer<'de>>(file: D) -> Result<Self, D::Error> {
        file.deserialize_map(Self::default())
    }
}

impl<'de> Visitor<'de> for RunOptions {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("settings")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut file: A) -> Result<Self, A::Error> {
        while let Some(Name(name)) = file.next_key()? {
            file.next_value_seed(Field { options: &mut self, name })?;
        }
        Ok(self)
    }
}

/// The name of a setting. An unknown key fails while it is read, so that the error has its line.
struct Name(&'static str);

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(key: D) -> Result<Self, D::Error> {
        let key = String::deserialize(key)?;
        match declaration::all().find(|setting| setting.name == key) {
            Some(setting) => Ok(Self(setting.name)),
            None if key == "sites" => Ok(Self("sites")),
            None => Err(D::Error::unknown_field(&key, &[])),
        }
    }
}

struct Field<'a> {
    options: &'a mut RunOptions,
    name: &'static str,
}

impl<'de> DeserializeSeed<'de> for Field<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, value: D) -> Result<(), D::Error> {
        self.options.read_key(self.name, value)
    }
}
