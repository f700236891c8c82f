//! Texts about a search: its terms and the number of results.

use horahora_http::{queries::search::SearchQuery, state::AppState};
use horahora_ledger::catalogue::NameRow;
use horahora_search::{
    Found,
    query::{self, In, Part},
};
use horahora_web::{Lede, StateView, Term, tr};

/// The first sentence of the page: "1,284 videos match 音MAD and piano, without 実況."
pub(super) fn lede(query: &SearchQuery, found: &Found, took_ms: u64) -> Lede {
    let parts = query::parse(&query.text);
    let said = |not: bool| {
        let words: Vec<_> = parts.iter().filter(|part| part.not == not).map(term).collect();
        match words.split_last() {
            Some((last, [])) => last.clone(),
            Some((last, first)) => tr("search-and").with("first", first.join(", ")).with("last", last).into(),
            None => String::new(),
        }
    };
    let (with, without) = (said(false), said(true));
    let rest: String = match (with.is_empty(), without.is_empty(), query.filters()) {
        (true, true, 0) => tr("search-can"),
        (true, true, _) => tr("search-fits").with("n", found.total),
        (false, true, _) => tr("search-match").with("n", found.total).with("with", with),
        (true, false, _) => tr("search-only-without").with("without", without),
        (false, false, _) => {
            tr("search-match-without").with("n", found.total).with("with", with).with("without", without)
        }
    }
    .into();
    let searched = match found.total {
        _ if parts.is_empty() => String::new(),
        0 => format!(" {}", tr("search-looked")),
        _ => format!(" {}", tr("search-found").with("ms", took_ms)),
    };
    let lead = match found.total {
        0 => tr("search-no-video").into(),
        total => tr("videos").with("n", total).into(),
    };
    Lede { state: StateView::default(), lead, rest: rest + &searched }
}

fn term(part: &Part) -> String {
    let name = match part.field {
        In::Anything => return part.text.clone(),
        In::Tag => "term-tag",
        In::Creator => "term-by",
        In::Site => "term-site",
    };
    tr(name).with("text", &part.text).into()
}

pub(super) fn terms(query: &SearchQuery, creator: Option<&[NameRow]>) -> Vec<Term> {
    let parts = query::parse(&query.text);
    let one = |at: usize| {
        let mut rest = parts.clone();
        let part = rest.remove(at);
        let without = SearchQuery { text: query::write(&rest), page: 1, ..query.clone() };
        Term { not: part.not, text: term(&part), without: without.href() }
    };
    let by = query.by.as_ref().map(|(site, id)| Term {
        not: false,
        text: tr("term-creator")
            .with("name", creator.and_then(<[_]>::first).map_or(id, |row| &row.name))
            .with("site", site)
            .into(),
        without: SearchQuery { by: None, page: 1, ..query.clone() }.href(),
    });
    (0..parts.len()).map(one).chain(by).collect()
}

/// The search term of the selected group.
pub(super) fn group_term(state: &AppState, query: &SearchQuery) -> Option<Term> {
    let id = query.group.as_ref()?;
    let view = id.parse().ok().and_then(|group| state.groups.get(&group));
    let name = view.map_or_else(|| id.clone(), |view| view.name.clone());
    let without = SearchQuery { group: None, page: 1, ..query.clone() }.href();
    Some(Term { not: false, text: tr("term-group").with("name", name).into(), without })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_term_links_to_the_search_without_it() {
        let query = SearchQuery::read(Some("q=%E9%9F%B3MAD+-piano&site=niconico&page=3")).unwrap();
        assert_eq!(terms(&query, None)[0].without, "/search?q=-piano&site=niconico");
    }

    #[test]
    fn the_first_sentence_has_the_number_of_results() {
        let said = |text: &str, total| {
            let query = SearchQuery { text: text.to_owned(), ..SearchQuery::default() };
            let lede = lede(&query, &Found { total, ..Found::default() }, 4);
            format!("{} {}", lede.lead, lede.rest)
        };
        assert_eq!(
            said("音MAD piano -実況", 1284),
            "1,284 videos match 音MAD and piano, without 実況. Found in titles, tags and creators in 4 ms."
        );
        assert_eq!(said("tag:x", 1), "1 video matches tag: x. Found in titles, tags and creators in 4 ms.");
        assert_eq!(said("", 3), "3 videos available on this node and known nodes.");
    }
}
