//! Converts values that users type in the web interface to the notation of `config.toml`.

use std::net::SocketAddr;

use horahora_net::Multiaddr;
use horahora_system::{
    settings::{
        Hours,
        written::{Written, gigabytes, kilobytes_per_second, megabytes, minutes},
    },
    source_url::host_of,
};
use toml_edit::Value;

use super::{AddressRange, PROXIES, is_url};

/// Notation of a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Notation {
    /// Any text.
    Text,
    /// Address of the web interface.
    Address,
    /// IP address, or a range of them.
    AddressRange,
    /// Ranges of hours.
    Hours,
    /// Whole number.
    Number,
    /// Time in minutes.
    Minutes,
    /// Size in MB.
    Megabytes,
    /// Size in GB.
    Gigabytes,
    /// Speed in kB per second.
    Speed,
    /// URL of a proxy.
    Proxy,
    /// Host name.
    Host,
    /// Address of a node.
    Multiaddr,
    /// Apprise URL.
    Apprise,
}

impl Notation {
    /// Name of the notation in the keys of the locale files.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::Address => "address",
            Self::AddressRange => "range",
            Self::Hours => "hours",
            Self::Number => "number",
            Self::Minutes => "minutes",
            Self::Megabytes | Self::Gigabytes => "size",
            Self::Speed => "speed",
            Self::Proxy => "proxy",
            Self::Host => "host",
            Self::Multiaddr => "multiaddr",
            Self::Apprise => "apprise",
        }
    }

    /// Parses a value.
    ///
    /// # Errors
    /// If the text is invalid. The message includes an example.
    pub(super) fn read(self, text: &str) -> Result<Value, String> {
        let text = text.trim();
        let url = |valid: bool, example: &str| {
            if valid { Ok(text.into()) } else { Err(format!("{text:?} is not a URL such as {example}")) }
        };
        match self {
            Self::Text => Ok(text.into()),
            Self::Address => SocketAddr::read(text).map(|address| address.to_string().into()),
            Self::AddressRange => AddressRange::read(text).map(|range| range.to_string().into()),
            Self::Hours => Hours::read(text).map(|hours| hours.to_string().into()),
            Self::Number => whole(u64::read(text)?, text),
            Self::Minutes => whole(minutes(text)?, text),
            Self::Megabytes => whole(megabytes(text)?, text),
            Self::Speed => whole(kilobytes_per_second(text)?, text),
            Self::Gigabytes => gigabytes(text).map(amount),
            Self::Proxy => url(is_url(text, &PROXIES), "socks5://127.0.0.1:1080"),
            Self::Apprise => url(text.contains("://"), "ntfy://TOPIC or mailto://NAME:PASSWORD@HOST"),
            Self::Host => match host_of(text) {
                Some(_) => Ok(text.into()),
                None => Err(format!("{text:?} is not a host name such as attic.local")),
            },
            Self::Multiaddr => Multiaddr::read(text).map(|address| address.to_string().into()),
        }
    }
}

fn whole(number: u64, text: &str) -> Result<Value, String> {
    let number = i64::try_from(number).map_err(|_| format!("{text:?} is too large"))?;
    Ok(number.into())
}

/// Writes a number without a fraction if it has none.
fn amount(number: f64) -> Value {
    if number.fract() == 0.0 && number < 1e15 { (number as i64).into() } else { number.into() }
}
