//! Converts keywords and phrases into queries for the index.

use std::ops::Bound;

use horahora_system::text;
use tantivy::{
    Term,
    query::{BoostQuery, PhraseQuery, Query as Clause, RangeQuery, TermQuery},
    schema::{Field, IndexRecordOption},
};

use super::any_of::AnyOf;

/// Weight of longer words that start with the keyword.
const BEGINNING: f32 = 0.3;
/// Minimum length of a keyword that also finds longer words. Shorter ones would match too many.
const MIN_PREFIX_CHARS: usize = 3;
/// Maximum length of a keyword that also finds longer words.
const MAX_PREFIX_CHARS: usize = 32;

/// The indexed term for a creator.
pub(super) fn maker_term(site: &str, id: &str) -> String {
    format!("{site}/{id}")
}

pub(super) fn exact(term: Term) -> Box<dyn Clause> {
    Box::new(TermQuery::new(term, IndexRecordOption::Basic))
}

pub(super) fn in_field(field: Field, phrase: &[text::Token]) -> Option<Box<dyn Clause>> {
    let term = |token: &text::Token| Term::from_field_text(field, &token.text);
    match phrase {
        [] => None,
        [only] => {
            let word = Box::new(TermQuery::new(term(only), IndexRecordOption::WithFreqs));
            Some(match beginning(field, &only.text) {
                Some(longer) => Box::new(AnyOf(vec![word, longer])),
                None => word,
            })
        }
        several => {
            let first = several[0].place;
            let places = several.iter().map(|token| (token.place - first, term(token)));
            Some(Box::new(PhraseQuery::new_with_offset(places.collect())))
        }
    }
}

/// Finds longer words that start with this one. They are next to each other in the index. A regular expression would give the
/// same result, but building its automaton takes longer than the search.
fn beginning(field: Field, word: &str) -> Option<Box<dyn Clause>> {
    let long = (MIN_PREFIX_CHARS..=MAX_PREFIX_CHARS).contains(&word.chars().count())
        && word.chars().all(char::is_alphanumeric);
    let bound = |text: &str| Bound::Excluded(Term::from_field_text(field, text));
    let clause = long.then(|| RangeQuery::new(bound(word), bound(&format!("{word}{}", char::MAX))))?;
    Some(Box::new(BoostQuery::new(Box::new(clause), BEGINNING)))
}
