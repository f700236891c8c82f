//! Reads the tags and texts of HTML and XML of any size.

use std::{
    cell::Cell,
    io::{self, Read},
};

use horahora_system::read_text::TextStream;
use html5gum::{IoReader, Token, Tokenizer};

use super::FileError;

/// Maximum length of a tag or a text. Saved pages contain whole images and scripts.
const MAX_TOKEN_BYTES: usize = 8 << 20;
const BLOCK_BYTES: usize = 64 << 10;

/// Calls `visit` with each token and the number of the line on which it ends.
pub(super) fn each_token(
    stream: &mut TextStream<'_>,
    mut visit: impl FnMut(Token, usize) -> Result<(), FileError>,
) -> Result<(), FileError> {
    let (line, token_bytes) = (Cell::new(0), Cell::new(0));
    let lines = Lines {
        stream,
        block: String::new(),
        at: 0,
        starts_line: true,
        line: &line,
        token_bytes: &token_bytes,
    };
    for token in Tokenizer::new(IoReader::new(lines)) {
        let token = token.map_err(|error| match token_bytes.get() {
            0..=MAX_TOKEN_BYTES => FileError::from(error),
            _ => FileError::TokenTooLong { limit_mb: MAX_TOKEN_BYTES >> 20 },
        })?;
        if !matches!(token, Token::Error(_)) {
            token_bytes.set(0);
        }
        visit(token, line.get())?;
    }
    Ok(())
}

/// Gives the tokenizer at most one line at a time, so that the number of its current line is known.
struct Lines<'a, 'b> {
    stream: &'a mut TextStream<'b>,
    block: String,
    at: usize,
    starts_line: bool,
    line: &'a Cell<usize>,
    /// Number of bytes that were read since the last token.
    token_bytes: &'a Cell<usize>,
}

impl Read for Lines<'_, '_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.token_bytes.get() > MAX_TOKEN_BYTES {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        if self.at == self.block.len() {
            self.stream.peek(BLOCK_BYTES)?.0.clone_into(&mut self.block);
            self.stream.replace_start(self.block.len(), "");
            self.at = 0;
        }
        let rest = &self.block.as_bytes()[self.at..self.block.len().min(self.at + into.len())];
        let length = io::BufRead::skip_until(&mut &*rest, b'\n')?;
        into[..length].copy_from_slice(&rest[..length]);
        self.at += length;
        self.token_bytes.set(self.token_bytes.get() + length);
        self.line.set(self.line.get() + usize::from(self.starts_line));
        self.starts_line = into[..length].ends_with(b"\n");
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_past_the_limit_is_not_called_damage() {
        let page = format!("<html><img src=\"{}\"></html>", "a".repeat(MAX_TOKEN_BYTES + 2 * BLOCK_BYTES));
        let mut bytes = page.as_bytes();
        let read = each_token(&mut TextStream::new(&mut bytes).unwrap(), |_, _| Ok(()));
        assert!(matches!(read, Err(FileError::TokenTooLong { limit_mb: 8 })), "{read:?}");
    }
}
