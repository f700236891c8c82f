//! A switch that is on until it is set to false.

use clap::{Arg, ArgAction, ArgMatches};
use horahora_system::settings::written;
use serde::Deserializer;

use super::input::Input;

type Parser = fn(&str) -> Result<bool, String>;

/// Its option needs no value to turn it on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OnByDefault(Option<bool>);

impl OnByDefault {
    pub(super) fn is_on(self) -> bool {
        self.0.unwrap_or(true)
    }

    /// An empty text is no choice. Compose passes one for a variable that is not set.
    fn read(text: &str, parser: Parser) -> Result<Self, String> {
        Ok(Self((!text.trim().is_empty()).then(|| parser(text)).transpose()?))
    }
}

impl Input for OnByDefault {
    type Item = bool;

    fn option(arg: Arg, parser: Parser) -> Arg {
        arg.action(ArgAction::Set)
            .value_name("BOOL")
            .num_args(0..=1)
            .require_equals(true)
            .default_missing_value("true")
            .value_parser(move |text: &str| Self::read(text, parser))
    }

    fn from_command_line(matches: &ArgMatches, name: &str) -> Self {
        matches.get_one(name).copied().unwrap_or_default()
    }

    fn from_file<'de, D: Deserializer<'de>>(value: D, parser: Parser) -> Result<Self, D::Error> {
        written::one_by(value, |text| Self::read(text, parser)).map(Option::unwrap_or_default)
    }

    fn text(&self) -> Option<String> {
        self.0.map(|is_on| is_on.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_explicit_no_turns_it_off() {
        let is_on = |text| OnByDefault::read(text, written::read).map(OnByDefault::is_on).ok();
        assert_eq!(["", "yes", "false", "maybe"].map(is_on), [Some(true), Some(true), Some(false), None]);
    }
}
