//! The query for videos that share tags or the creator with another video.

use tantivy::{
    Searcher, TantivyError, Term,
    query::{BooleanQuery, Occur, Query as Clause},
};

use super::clauses::exact;

/// The rarest terms supply the candidates, until there are this many. A common tag is on a large part of the archive, and
/// scoring all of its videos would take most of the time of a watch page.
const CANDIDATES: u64 = 2_000;
/// With fewer candidates, the next term supplies more, however common it is.
const MIN_CANDIDATES: u64 = 20;

/// Matches videos with any of the rarer terms. The common terms only add to the score of these videos.
pub(super) fn sharing(searcher: &Searcher, terms: Vec<Term>) -> Result<Box<dyn Clause>, TantivyError> {
    let counted = terms.into_iter().map(|term| Ok((searcher.doc_freq(&term)?, term)));
    let mut counted = counted.collect::<Result<Vec<_>, TantivyError>>()?;
    counted.sort_unstable();
    let (mut rare, mut common, mut candidates) = (Vec::new(), Vec::new(), 0);
    for (videos, term) in counted {
        let is_needed = candidates < MIN_CANDIDATES || candidates + videos <= CANDIDATES;
        if is_needed { &mut rare } else { &mut common }.push(exact(term));
        candidates += videos;
    }
    // tantivy reads a union completely, but skips through a single term. So each common term gets a level of its own.
    let add = |query, term| -> Box<dyn Clause> {
        Box::new(BooleanQuery::new(vec![(Occur::Must, query), (Occur::Should, term)]))
    };
    Ok(common.into_iter().fold(Box::new(BooleanQuery::union(rare)), add))
}
