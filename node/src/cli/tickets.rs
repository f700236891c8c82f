//! Prints a new ticket as text, link or QR code.

use qrcode::{EcLevel, QrCode, render::unicode::Dense1x2};
use serde_json::Value;

use super::{print, show::text};

/// Standard output has only the ticket, so that scripts can pass it on.
pub(super) fn print_ticket(response: &Value, as_link: bool, as_qr: bool) {
    if as_qr {
        print_qr(text(&response["link"]));
    }
    print(text(&response[if as_link || as_qr { "link" } else { "ticket" }]));
    for key in ["notes", "warnings"] {
        for sentence in response[key].as_array().into_iter().flatten() {
            eprintln!("{}", text(sentence));
        }
    }
}

fn print_qr(link: &str) {
    let Ok(code) = QrCode::with_error_correction_level(link, EcLevel::L) else {
        eprintln!("The ticket is too long for a QR code. Send the link instead.");
        return;
    };
    // Scanners need dark modules on a light background, whatever the colours of the terminal.
    for line in code.render::<Dense1x2>().build().lines() {
        print(format_args!("\x1b[30;107m{line}\x1b[0m"));
    }
}
