//! The search index on disk, which uses tantivy.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{Bound, Range},
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_ledger::groups::Visibility;
use horahora_protocol::{NodeId, VideoId};
use horahora_system::{opaque::Opaque, text};
use parking_lot::Mutex;
use tantivy::{
    DocAddress, Index, IndexReader, IndexSettings, IndexWriter, Order, ReloadPolicy, Searcher,
    TantivyDocument, TantivyError, Term,
    collector::{
        Count, DocSetCollector, TopDocs,
        sort_key::{SortByStaticFastValue, SortByString},
    },
    indexer::{IndexWriterOptions, LogMergePolicy},
    query::{
        AllQuery, BooleanQuery, ConstScoreQuery, EmptyQuery, EnableScoring, Occur, Query as Clause,
        RangeQuery, TermSetQuery,
    },
    schema::{Field, Value as _},
    store::Compressor,
};

use super::{
    Deleted, Document, ListedFiles, Page, Query, SearchResults, Sort,
    any_of::AnyOf,
    clauses::{exact, in_field, maker_term, other_forms, weighted, whole_words},
    counts::{Counted, Counts},
    files::IndexFiles,
    keywords::Keyword,
    matches::{SentenceTokenizer, best_sentences},
    query::{In, Part, in_typographic_quotes},
    ranking::Ranking,
    related,
    schema::{
        ADDED, DURATION, Fields, HERE, KEY, NAME, NAMES, NameTokenizer, PRINT, PUBLISHED, RATING, SENTENCES,
        SITE_VIEWS, VIEWS, schema,
    },
    sorting::Sorting,
    tokens::{self, Source},
    top::Top,
    years,
};

/// Memory for collecting documents before a segment is written. This is the minimum that tantivy allows.
const ARENA_BYTES: usize = 15_000_000;
/// Size of the blocks of stored IDs. tantivy copies a whole block to read one ID.
const ID_BLOCK_BYTES: usize = 1024;
/// Weights of matches in titles and tags. Creator names have a weight of 1.
const TITLE_BOOST: f32 = 3.0;
const TAGS_BOOST: f32 = 1.5;
/// Weight of matches in texts. It is so small that even the weakest match in another field scores higher.
const TEXTS_BOOST: f32 = 1e-10;
/// Segments with fewer videos are merged with each other. tantivy's 10,000 would rewrite all their texts after a few changes.
const SMALL_SEGMENT_VIDEOS: u32 = 300;
/// Number of segments of similar size that are merged. Each segment makes every search slower.
const MERGED_SEGMENTS: usize = 4;
/// Share of replaced and deleted videos at which a segment is rewritten.
const MAX_DELETED_SHARE: f32 = 0.3;

/// Handle to the index. Cheap to clone.
#[derive(Clone)]
pub(super) struct SearchIndex {
    pub(super) fields: Fields,
    pub(super) reader: Opaque<IndexReader>,
    /// None after a failure, which may have ended the writer's threads. Otherwise the reader has the last commit.
    writer: Opaque<Mutex<Option<IndexWriter>>>,
    dir: PathBuf,
    /// For each visibility, a version of the index and its number of visible videos.
    visible: Arc<Mutex<VisibleCounts>>,
}

/// Videos with the numbers of their best sentences.
type BestSentences = Vec<(VideoId, Range<usize>)>;

type VisibleCounts = [Option<(u64, u64)>; Visibility::COUNT];

impl std::fmt::Debug for SearchIndex {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SearchIndex({} videos)", self.reader.searcher().num_docs())
    }
}

impl SearchIndex {
    /// Opens or creates the index in `dir`.
    pub(super) fn open(dir: &Path) -> Result<Self, TantivyError> {
        std::fs::create_dir_all(dir)?;
        let (schema, fields) = schema();
        let index =
            Index::builder().schema(schema).settings(settings()).open_or_create(IndexFiles::open(dir)?)?;
        index.tokenizers().register(SENTENCES, SentenceTokenizer);
        index.tokenizers().register(NAMES, NameTokenizer);
        let (writer, reader) = (new_writer(&index)?, new_reader(&index)?);
        let (reader, writer) = (Opaque::new(reader), Opaque::new(Mutex::new(Some(writer))));
        Ok(Self { fields, reader, writer, dir: dir.to_owned(), visible: Arc::default() })
    }

    /// Reads all files and compares their checksums, which searches never do.
    pub(super) fn validate(&self) -> Result<(), TantivyError> {
        // Without writes, and while the segments are referenced, tantivy deletes none of their files.
        let _writer = self.writer.lock();
        let _segments = self.reader.searcher().index().searchable_segment_metas()?;
        // A second handle finds the files as they are on the disk, and leaves none of them mapped into memory.
        let index = Index::open(IndexFiles::open(&self.dir)?)?;
        if let Some(file) = index.validate_checksum()?.into_iter().next() {
            return Err(TantivyError::InternalError(format!("{} has a wrong checksum", file.display())));
        }
        // The comparison skips missing files.
        new_reader(&index).map(drop)
    }

    /// Removes all documents without reading a file. The next write deletes the old files.
    pub(super) fn clear(&self) -> Result<(), TantivyError> {
        let mut writer = self.writer.lock();
        *writer = None;
        std::fs::create_dir_all(&self.dir)?;
        Index::create(IndexFiles::open(&self.dir)?, schema().0, settings())?;
        self.reader.reload()
    }

    /// Fingerprints of all documents by key.
    pub(super) fn fingerprints(&self) -> Result<BTreeMap<u64, u64>, TantivyError> {
        let mut fingerprints = BTreeMap::new();
        for segment in self.reader.searcher().segment_readers() {
            let (keys, made) = (segment.fast_fields().u64(KEY)?, segment.fast_fields().u64(PRINT)?);
            for doc in segment.doc_ids_alive() {
                fingerprints.extend(keys.first(doc).zip(made.first(doc)));
            }
        }
        Ok(fingerprints)
    }

    /// Replaces or deletes documents by key. The changes are visible to searches when this returns.
    pub(super) fn put(&self, changes: &[(u64, Option<Document>)]) -> Result<(), TantivyError> {
        let mut kept = self.writer.lock();
        let restart = || self.reader.reload().and_then(|()| new_writer(self.reader.searcher().index()));
        let mut writer = kept.take().map_or_else(restart, Ok)?;
        self.write(&mut writer, changes)?;
        self.reader.reload()?;
        *kept = Some(writer);
        Ok(())
    }

    fn write(&self, writer: &mut IndexWriter, all: &[(u64, Option<Document>)]) -> Result<(), TantivyError> {
        let mut policy = LogMergePolicy::default();
        policy.set_min_layer_size(SMALL_SEGMENT_VIDEOS);
        policy.set_min_num_segments(MERGED_SEGMENTS);
        // The words of a video that was taken back must leave the files too.
        let mut removes = false;
        for (key, _) in all.iter().filter(|(_, document)| document.is_none()) {
            // Every import removes its listed files one by one.
            removes = removes || !self.is_listed(*key)?;
        }
        policy.set_del_docs_ratio_before_merge(if removes { f32::MIN_POSITIVE } else { MAX_DELETED_SHARE });
        writer.set_merge_policy(Box::new(policy));
        let (searcher, mut written) = (self.reader.searcher(), BTreeSet::new());
        for (key, document) in all {
            let term = Term::from_field_u64(self.fields.key, *key);
            let (is_indexed, is_repeated) = (searcher.doc_freq(&term)? > 0, !written.insert(*key));
            // The commit reads the same bytes in a thread whose panic ends the process, so damage must show here first.
            if is_indexed {
                searcher.search(&exact(term.clone()), &DocSetCollector)?;
            }
            // Each deletion takes over 1 kB until the running merges have ended, and is looked up in every segment.
            if is_indexed || is_repeated {
                writer.delete_term(term);
            }
            if let Some(document) = document {
                writer.add_document(self.fields.document(*key, document))?;
            }
        }
        drop(searcher);
        writer.commit().map(|_| ())
    }

    fn is_listed(&self, key: u64) -> Result<bool, TantivyError> {
        let terms = [Term::from_field_u64(self.fields.key, key), self.fields.listed_term()];
        Ok(self.reader.searcher().search(&BooleanQuery::intersection(terms.map(exact).into()), &Count)? > 0)
    }

    /// The number of all videos. Listed files are none.
    pub(super) fn videos(&self) -> Result<u64, TantivyError> {
        let searcher = self.reader.searcher();
        Ok(searcher.num_docs() - searcher.search(&exact(self.fields.listed_term()), &Count)? as u64)
    }

    /// The number of videos that a viewer with this access sees. It is counted once after each write.
    pub(super) fn visible(&self, sees: Visibility) -> Result<u64, TantivyError> {
        let searcher = self.reader.searcher();
        let version = searcher.generation().generation_id();
        let known = &mut self.visible.lock()[sees as usize];
        if let Some((_, count)) = known.filter(|(counted, _)| *counted == version) {
            return Ok(count);
        }
        let Some(visible) = self.fields.visible(sees, None) else { return self.videos() };
        let visible = BooleanQuery::new(vec![
            (Occur::Must, visible),
            (Occur::MustNot, exact(self.fields.listed_term())),
        ]);
        let count = searcher.search(&visible, &Count)? as u64;
        *known = Some((version, count));
        Ok(count)
    }

    /// The number of videos that are limited to a user.
    pub(super) fn owned_by(&self, user: &NodeId) -> Result<u64, TantivyError> {
        Ok(self.reader.searcher().search(&exact(self.fields.owner_term(Some(user))), &Count)? as u64)
    }

    /// Finds videos that have any of these tags or this creator. Those with the most and rarest matches come first.
    pub(super) fn near(
        &self,
        tags: &[String],
        creator: Option<&(String, String)>,
        sees: Visibility,
        limit: usize,
    ) -> Result<Vec<VideoId>, TantivyError> {
        let fields = &self.fields;
        let tags = tags.iter().map(|tag| Term::from_field_text(fields.tag, &text::fold(tag)));
        let by = creator.map(|(site, id)| Term::from_field_text(fields.maker, &maker_term(site, id)));
        let searcher = self.reader.searcher();
        let mut all = vec![(Occur::Must, related::sharing(&searcher, tags.chain(by).collect())?)];
        if let Some(visible) = fields.visible(sees, None) {
            all.push((Occur::Must, Box::new(ConstScoreQuery::new(visible, 0.0))));
        }
        all.push((Occur::MustNot, exact(fields.deleted_term())));
        all.push((Occur::MustNot, exact(fields.listed_term())));
        let top = TopDocs::with_limit(limit.max(1)).order_by_score();
        let docs = searcher.search(&BooleanQuery::new(all), &top)?;
        let ids = docs.into_iter().map(|(_, doc)| self.id(&searcher, doc)).collect::<Result<Vec<_>, _>>()?;
        Ok(ids.into_iter().flatten().collect())
    }

    /// Searches for videos.
    pub(super) fn find(&self, query: &Query, page: Page) -> Result<SearchResults, TantivyError> {
        Ok(self.page(&self.reader.searcher(), query, page, &query.keywords())?.0)
    }

    /// Searches for videos, and for the best sentences of those that have the query's `keywords` in their texts.
    pub(super) fn find_with_sentences(
        &self,
        query: &Query,
        page: Page,
        keywords: &[Keyword],
    ) -> Result<(SearchResults, BestSentences), TantivyError> {
        let searcher = self.reader.searcher();
        let (found, docs) = self.page(&searcher, query, page, keywords)?;
        let mut best = best_sentences(&searcher, self.fields.texts, keywords, &docs)?;
        let sentences = found
            .ids
            .iter()
            .zip(docs)
            .filter_map(|(id, doc)| Some((id.clone(), best.remove(&doc)?)))
            .collect();
        Ok((found, sentences))
    }

    /// The results with their documents.
    fn page(
        &self,
        searcher: &Searcher,
        query: &Query,
        page: Page,
        keywords: &[Keyword],
    ) -> Result<(SearchResults, Vec<DocAddress>), TantivyError> {
        let (clause, counts) =
            (self.clause(searcher, query, keywords), Counts { only_total: query.only_total });
        // tantivy reserves memory for the page and all results before it.
        let all = usize::try_from(searcher.num_docs()).unwrap_or(usize::MAX);
        let page = Page { skip: page.skip.min(all), limit: page.limit.min(all.saturating_sub(page.skip)) };
        let sorted = |field| searcher.search(&clause, &(Sorting { field, top: Top::new(page) }, counts));
        let by = |field, order| sorted(Some((field, order)));
        let relevant = query.parts.iter().any(|part| !part.not && part.field != In::Site);
        let (docs, counts): (Vec<DocAddress>, Counted) = match query.sort {
            Sort::Relevance if !keywords.is_empty() => {
                let names = keywords.iter().filter_map(|one| {
                    let own = self.words(searcher, &one.text, Some(one), (query.sees, false))?;
                    Some(query.expansion.widen(&self.fields, (In::Anything, &one.text), own))
                });
                let named = BooleanQuery::intersection(names.collect());
                let named = named.weight(EnableScoring::disabled_from_searcher(searcher))?;
                let ranking = Ranking { fields: self.fields, keywords, named, top: Top::new(page) };
                searcher.search(&clause, &(ranking, counts))?
            }
            Sort::Relevance if relevant => sorted(None)?,
            Sort::Relevance | Sort::Added => by(ADDED, Order::Desc)?,
            Sort::Newest => by(PUBLISHED, Order::Desc)?,
            Sort::Oldest => by(PUBLISHED, Order::Asc)?,
            Sort::Longest => by(DURATION, Order::Desc)?,
            Sort::Shortest => by(DURATION, Order::Asc)?,
            Sort::Views => by(VIEWS, Order::Desc)?,
            Sort::ViewsHere => by(HERE, Order::Desc)?,
            Sort::SiteViews => by(SITE_VIEWS, Order::Desc)?,
            Sort::Rating => by(RATING, Order::Desc)?,
            Sort::Earliest => by(ADDED, Order::Asc)?,
            // The keys are hashes.
            Sort::Random => by(KEY, Order::Asc)?,
            Sort::Name | Sort::NameBackwards => {
                let order = if query.sort == Sort::Name { Order::Asc } else { Order::Desc };
                // The key keeps equal titles in one order.
                let key = (SortByStaticFastValue::<u64>::for_field(KEY), order);
                let top = TopDocs::with_limit(page.limit.max(1)).and_offset(page.skip);
                let by_name = top.order_by(((SortByString::for_field(NAME), order), key));
                let (docs, counts) = searcher.search(&clause, &(by_name, counts))?;
                (docs.into_iter().map(|(_, doc)| doc).collect(), counts)
            }
        };
        let mut results = Vec::new();
        for doc in docs {
            results.extend(self.id(searcher, doc)?.map(|id| (id, doc)));
        }
        let (ids, docs) = results.into_iter().unzip();
        let Counted { total, sites, lengths } = counts;
        Ok((SearchResults { ids, total, sites, lengths, ..SearchResults::default() }, docs))
    }

    /// Finds a video by its key.
    pub(super) fn by_key(&self, key: u64) -> Result<Option<VideoId>, TantivyError> {
        let (searcher, clause) = (self.reader.searcher(), exact(Term::from_field_u64(self.fields.key, key)));
        let docs = searcher.search(&clause, &TopDocs::with_limit(1).order_by_score())?;
        docs.first().map_or(Ok(None), |(_, doc)| self.id(&searcher, *doc))
    }

    pub(super) fn id(&self, searcher: &Searcher, doc: DocAddress) -> Result<Option<VideoId>, TantivyError> {
        let doc: TantivyDocument = searcher.doc(doc)?;
        Ok(doc.get_first(self.fields.id).and_then(|id| id.as_str()).and_then(|id| id.parse().ok()))
    }

    fn clause(&self, searcher: &Searcher, query: &Query, keywords: &[Keyword]) -> BooleanQuery {
        // A search can consist of exclusions only. tantivy drops this clause if there is another.
        let mut all: Vec<(Occur, Box<dyn Clause>)> = vec![(Occur::Must, Box::new(AllQuery))];
        let mut must =
            |clause: Box<dyn Clause>| all.push((Occur::Must, Box::new(ConstScoreQuery::new(clause, 0.0))));
        if let Some(visible) = self.fields.visible(query.sees, query.user.as_ref()) {
            must(visible);
        }
        if query.shown {
            let shown = [Term::from_field_bool(self.fields.shown, true), self.fields.listed_term()];
            must(Box::new(BooleanQuery::union(shown.map(exact).into())));
        }
        if query.listed == ListedFiles::Only {
            must(exact(self.fields.listed_term()));
        }
        if query.gone {
            must(exact(Term::from_field_bool(self.fields.gone, true)));
        }
        for marks in &query.marks {
            let marks = marks.iter().map(|mark| exact(Term::from_field_u64(self.fields.marks, *mark)));
            must(Box::new(BooleanQuery::union(marks.collect())));
        }
        if query.names != (None, None) {
            let term = |name: &String| Term::from_field_text(self.fields.name, name);
            let from = query.names.0.as_ref().map(term);
            let to = query.names.1.as_ref().map(term);
            let from = from.map_or(Bound::Unbounded, Bound::Included);
            must(Box::new(RangeQuery::new(from, to.map_or(Bound::Unbounded, Bound::Excluded))));
        }
        let keys = |keys: &[u64]| {
            any_term(keys.iter().map(|key| Term::from_field_u64(self.fields.key, *key)).collect())
        };
        if let Some(only) = &query.only {
            must(keys(only));
        }
        if let Some((site, id)) = &query.creator {
            let own = exact(Term::from_field_text(self.fields.maker, &maker_term(site, id)));
            must(query.expansion.widen_creator(&self.fields, own));
        }
        if let Some(group) = &query.group {
            must(exact(Term::from_field_text(self.fields.group, group)));
        }
        if !query.sites.is_empty() {
            let sites = query.sites.iter().map(|site| exact(Term::from_field_text(self.fields.site, site)));
            must(Box::new(BooleanQuery::union(sites.collect())));
        }
        if let Some(length) = query.length {
            must(self.between(self.fields.duration, length.bounds_ms()));
        }
        if query.published != (None, None) {
            must(self.between(self.fields.published, query.published));
        }
        if !query.years.is_empty() {
            let year = |year: &i16| {
                let bounds = (Some(years::start_ms(*year)), Some(years::start_ms(year.saturating_add(1))));
                self.between(self.fields.published, bounds)
            };
            must(Box::new(BooleanQuery::union(query.years.iter().map(year).collect())));
        }
        if query.deleted == Deleted::Only {
            must(exact(self.fields.deleted_term()));
        }
        if query.deleted == Deleted::Excluded {
            all.push((Occur::MustNot, exact(self.fields.deleted_term())));
        }
        if query.listed == ListedFiles::Excluded {
            all.push((Occur::MustNot, exact(self.fields.listed_term())));
        }
        if let (Some(group), Some(is_mirrored)) = (&query.group, query.mirrored) {
            let mirrored = Box::new(ConstScoreQuery::new(exact(self.fields.mirror_term(group)), 0.0));
            all.push((if is_mirrored { Occur::Must } else { Occur::MustNot }, mirrored));
        }
        if !query.except.is_empty() {
            all.push((Occur::MustNot, keys(&query.except)));
        }
        let has_keyword = query.parts.iter().any(|part| part.is_keyword() && !part.is_separator());
        for part in query.parts.iter().filter(|part| !(has_keyword && part.is_separator())) {
            match self.part(searcher, part, keywords, query) {
                Some(clause) => all.push((if part.not { Occur::MustNot } else { Occur::Must }, clause)),
                // Leaving the part out would widen the results, which a user may then delete.
                None => all.push((Occur::Must, Box::new(EmptyQuery))),
            }
        }
        BooleanQuery::new(all)
    }

    /// Matches values from `from` until before `to`.
    fn between(&self, field: Field, (from, to): (Option<u64>, Option<u64>)) -> Box<dyn Clause> {
        let term = |value| Term::from_field_u64(field, value);
        let from = Bound::Included(term(from.unwrap_or(0)));
        Box::new(RangeQuery::new(from, to.map_or(Bound::Unbounded, |to| Bound::Excluded(term(to)))))
    }

    /// The query for a part of the search. None if the part has no searchable character.
    fn part(
        &self,
        searcher: &Searcher,
        part: &Part,
        keywords: &[Keyword],
        query: &Query,
    ) -> Option<Box<dyn Clause>> {
        let fields = &self.fields;
        let has_words = !tokens::units(&part.text).is_empty();
        let own: Option<Box<dyn Clause>> = match part.field {
            In::Creator if !has_words => whole_words(fields.creator_symbols, &tokens::symbols(&part.text)),
            In::Anything if !has_words => whole_words(fields.symbols, &tokens::symbols(&part.text)),
            In::Tag => {
                let tag = |tag: &str| exact(Term::from_field_text(fields.tag, &text::fold(tag)));
                match in_typographic_quotes(&part.text) {
                    Some((quoted, "")) => Some(Box::new(AnyOf(vec![tag(&part.text), tag(quoted)]))),
                    _ => Some(tag(&part.text)),
                }
            }
            In::Site => Some(exact(Term::from_field_text(fields.site, &part.text.to_lowercase()))),
            In::Creator => in_field(fields.creator, &part.text),
            // Exclusions ignore the texts, or a single comment could remove a video from the results.
            In::Anything if part.not => self.words(searcher, &part.text, None, (query.sees, false)),
            In::Anything => {
                let keyword = keywords.iter().find(|keyword| keyword.text == part.text);
                self.words(searcher, &part.text, keyword, (query.sees, query.texts))
            }
        };
        Some(query.expansion.widen(fields, (part.field, &part.text), own?))
    }

    /// Matches a text, or another form of its `keyword`, in any field. None if the text has no words.
    fn words(
        &self,
        searcher: &Searcher,
        text: &str,
        keyword: Option<&Keyword>,
        (sees, texts): (Visibility, bool),
    ) -> Option<Box<dyn Clause>> {
        let (fields, mut clauses) = (&self.fields, Vec::new());
        let mut add = |field, source, boost, typed| {
            let others =
                keyword.into_iter().flat_map(|keyword| other_forms(searcher, field, source, keyword));
            clauses.extend(others.chain([typed]).map(|clause| weighted(clause, boost)));
        };
        for (field, boost) in [(fields.title, TITLE_BOOST), (fields.tags, TAGS_BOOST), (fields.creator, 1.0)]
        {
            add(field, Source::Name, boost, in_field(field, text)?);
        }
        // Visitors could guess the names of folders by searching for them.
        if sees > Visibility::Public {
            add(fields.folders, Source::Name, TAGS_BOOST, in_field(fields.folders, text)?);
        }
        if texts {
            add(
                fields.texts,
                Source::Text,
                TEXTS_BOOST,
                whole_words(fields.texts, &tokens::sparse_phrase(text))?,
            );
        }
        Some(Box::new(AnyOf(clauses)))
    }
}

fn settings() -> IndexSettings {
    // Only IDs are stored. With compression, each result would decompress a block of a thousand IDs.
    IndexSettings {
        docstore_compression: Compressor::None,
        docstore_blocksize: ID_BLOCK_BYTES,
        ..IndexSettings::default()
    }
}

fn new_writer(index: &Index) -> Result<IndexWriter, TantivyError> {
    // Each further thread would keep the memory of its last merge.
    let options = IndexWriterOptions::builder().num_worker_threads(1).num_merge_threads(1);
    index.writer_with_options(options.memory_budget_per_thread(ARENA_BYTES).build())
}

fn any_term(terms: Vec<Term>) -> Box<dyn Clause> {
    /// Even a set of one term takes longer to build than this many terms take to look up.
    const MAX_SINGLE_TERMS: usize = 32;
    if terms.len() <= MAX_SINGLE_TERMS {
        Box::new(BooleanQuery::union(terms.into_iter().map(exact).collect()))
    } else {
        Box::new(TermSetQuery::new(terms))
    }
}

fn new_reader(index: &Index) -> Result<IndexReader, TantivyError> {
    index.reader_builder().reload_policy(ReloadPolicy::Manual).try_into()
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::{Length, mark_key, number, query};

    pub(crate) fn document(id: &str, title: &str, tags: &[&str], minutes: u64) -> Document {
        Document {
            folders: crate::Folders::default(),
            id: id.parse().unwrap(),
            title: title.to_owned(),
            earlier_titles: std::collections::BTreeSet::new(),
            creator: if id.ends_with('1') { "teapotpourri" } else { "豆腐工場P" }.to_owned(),
            creator_id: Some("12".to_owned()),
            tags: tags.iter().map(|tag| (*tag).to_owned()).collect(),
            published: Some(minutes * 1_000),
            added: minutes,
            duration_ms: minutes * 60_000,
            owners: Vec::new(),
            visibility: if title.contains("private") { Visibility::Trusted } else { Visibility::Public },
            shown: !title.contains("hidden"),
            listed: false,
            deleted: title.contains("deleted"),
            gone: false,
            views: minutes * 10,
            site_views: 100 - minutes,
            bytes: minutes,
            texts: None,
            sentences: String::new(),
            files: None,
            mentions: std::collections::BTreeSet::new(),
            here: 100 - minutes,
            groups: vec![if id.starts_with("niconico") { "a" } else { "b" }.to_owned()],
            mirrors: Vec::from_iter(id.starts_with("youtube").then(|| "b".to_owned())),
            rating: 100 - minutes,
        }
    }

    fn put(index: &SearchIndex, document: Document) {
        index.put(&[(number(document.id.as_str().as_bytes()), Some(document))]).unwrap();
    }

    fn index(dir: &Path) -> SearchIndex {
        let index = SearchIndex::open(dir).unwrap();
        put(
            &index,
            document(
                "niconico:sm1",
                "【音MAD】真夜中の自動販売機だけで「夜想曲」",
                &["音MAD", "才能の無駄遣い"],
                3,
            ),
        );
        put(&index, document("niconico:sm2", "8ビット盆踊り 2011 全景", &["盆踊り", "音MAD 実況"], 9));
        put(&index, document("youtube:a1", "Kettle Symphony for two pianos", &["YTPMV", "collab entry"], 5));
        put(&index, document("bilibili:BV2", "老式打字机演奏《雨季》", &["音MAD"], 25));
        put(&index, document("niconico:sm3", "private piano", &[], 1));
        index
    }

    fn found(index: &SearchIndex, query: &Query) -> String {
        let found = index.find(query, Page { skip: 0, limit: 9 }).unwrap();
        assert_eq!(found.total, found.ids.len() as u64);
        assert_eq!(found.total, found.sites.values().sum::<u64>());
        assert_eq!(found.total, found.lengths.iter().sum::<u64>());
        found
            .ids
            .iter()
            .map(|id| id.as_str().rsplit(':').next().unwrap_or_default())
            .collect::<Vec<_>>()
            .join(" ")
    }

    #[test]
    fn an_update_does_not_change_the_cover_of_a_tag() {
        let dir = tempfile::tempdir().unwrap();
        let index = SearchIndex::open(dir.path()).unwrap();
        for (id, title) in [
            ("niconico:sm2", "open"),
            ("niconico:sm1", "private"),
            ("niconico:sm3", "open"),
            ("niconico:sm2", "renamed"),
            ("niconico:sm4", "open"),
        ] {
            put(&index, document(id, title, &["tag"], 1));
            assert_eq!(index.directory(&[]).unwrap().tags[0].video.as_str(), "niconico:sm2");
        }
    }

    fn of(text: &str) -> Query {
        Query { parts: query::parse(text), ..Query::default() }
    }

    #[test]
    fn keywords_in_all_scripts_are_found() {
        let dir = tempfile::tempdir().unwrap();
        let index = index(dir.path());
        let sorted = |text: &str| Query { sort: Sort::Oldest, ..of(text) };
        for (text, ids) in [
            ("自動販売機", "sm1"),
            ("夜", "sm1"),
            ("販売 夜想曲", "sm1"),
            ("機販", ""),
            ("音mad", "sm1 sm2 BV2"),
            ("音MAD -実況", "sm1 BV2"),
            ("tag:音MAD", "sm1 BV2"),
            ("tag:\"音MAD 実況\"", "sm2"),
            ("ビット盆踊", "sm2"),
            ("ﾋﾞｯﾄ", "sm2"),
            ("雨季", "BV2"),
            ("piano", "a1"),
            ("\"two pianos\" KETTLE", "a1"),
            ("\"pianos two\"", ""),
            ("by:teapot", "sm1 a1"),
            ("site:youtube", "a1"),
            ("-site:niconico", "a1 BV2"),
            ("--- !!", ""),
            (".* [", ""),
        ] {
            assert_eq!(found(&index, &sorted(text)), ids, "{text}");
        }
        assert_eq!(
            found(&index, &Query { sees: Visibility::Trusted, ..of("piano") }),
            "sm3 a1",
            "exact matches come first"
        );
    }

    #[test]
    fn texts_are_found_with_their_sentence_and_rank_last() {
        let dir = tempfile::tempdir().unwrap();
        let index = index(dir.path());
        let sentences =
            "kettle kettle kettle\nA kettle on a PC-98\nslow\ntransfer\n深夜の自動販 売機\nฉันรักแมวมาก";
        put(&index, Document { sentences: sentences.to_owned(), ..document("youtube:t2", "Talk", &[], 7) });
        for (text, ids, sentence) in [
            ("kettle", "a1 t2", Some(0)),
            ("kettle PC98", "t2", Some(1)),
            ("自動販売機", "sm1 t2", Some(4)),
            ("แมว", "t2", Some(5)),
            ("talk -slow", "t2", None),
            ("\"slow transfer\"", "", None),
        ] {
            let query = Query { texts: true, ..of(text) };
            assert_eq!(found(&index, &query), ids, "{text}");
            let page = Page { skip: 0, limit: 9 };
            let (_, best) = index.find_with_sentences(&query, page, &query.keywords()).unwrap();
            assert_eq!(best.first().map(|(_, numbers)| numbers.start), sentence, "{text}");
        }
        assert_eq!(found(&index, &of("kettle")), "a1");
    }

    #[test]
    fn words_with_digits_are_found_by_their_beginning() {
        let dir = tempfile::tempdir().unwrap();
        let index = index(dir.path());
        put(&index, document("youtube:t2", "PC98で3DCG", &[], 7));
        for text in ["pc9", "3dc", "pc-98", "\"pc98で3dcg\""] {
            assert_eq!(found(&index, &of(text)), "t2", "{text}");
        }
    }

    #[test]
    fn results_are_filtered_and_sorted() {
        let dir = tempfile::tempdir().unwrap();
        let index = index(dir.path());
        let all = Query::default();
        for (query, ids) in [
            (Query { group: Some("b".to_owned()), mirrored: Some(true), ..all.clone() }, "a1"),
            (Query { group: Some("b".to_owned()), mirrored: Some(false), ..all.clone() }, "BV2"),
            (Query { sort: Sort::Longest, ..all.clone() }, "BV2 sm2 a1 sm1"),
            (Query { sort: Sort::Newest, ..all.clone() }, "BV2 sm2 a1 sm1"),
            (all.clone(), "BV2 sm2 a1 sm1"),
            (Query { sort: Sort::Views, ..all.clone() }, "BV2 sm2 a1 sm1"),
            (Query { sort: Sort::Rating, ..all.clone() }, "sm1 a1 sm2 BV2"),
            (Query { sites: vec!["niconico".into(), "bilibili".into()], ..all.clone() }, "BV2 sm2 sm1"),
            (Query { length: Some(Length::Middle), ..all.clone() }, "sm2 a1"),
            (Query { published: (Some(5_000), Some(25_000)), ..all.clone() }, "sm2 a1"),
            (Query { creator: Some(("youtube".into(), "12".into())), ..all.clone() }, "a1"),
            (Query { gone: true, ..all.clone() }, ""),
            (Query { group: Some("b".into()), ..all.clone() }, "BV2 a1"),
            (Query { sort: Sort::ViewsHere, ..all.clone() }, "sm1 a1 sm2 BV2"),
            (Query { sort: Sort::Name, ..all.clone() }, "sm2 a1 BV2 sm1"),
            (
                Query { sort: Sort::NameBackwards, names: (Some("k".into()), None), ..all.clone() },
                "sm1 BV2 a1",
            ),
            (Query { sort: Sort::Earliest, names: (None, Some("l".into())), ..all.clone() }, "a1 sm2"),
            (
                Query {
                    marks: vec![vec![mark_key("tag", "ytpmv"), mark_key("tag", "盆踊り")]],
                    ..all.clone()
                },
                "sm2 a1",
            ),
            (
                Query { marks: vec![vec![mark_key("creator", "bilibili/12")]], shown: true, ..all.clone() },
                "BV2",
            ),
        ] {
            assert_eq!(found(&index, &query), ids, "{query:?}");
        }
        let id = "youtube:a1".parse().unwrap();
        assert_eq!(index.by_key(number(b"youtube:a1")).unwrap(), Some(id));
        assert_eq!(index.by_key(9).unwrap(), None);
        let directory = index.directory(&[]).unwrap();
        let page = |sees, sort, skip| {
            let ids = directory.videos.page(sees, sort, Page { skip, limit: 2 });
            ids.iter()
                .map(|id| id.as_str().rsplit(':').next().unwrap().to_owned())
                .collect::<Vec<_>>()
                .join(" ")
        };
        assert_eq!(
            [
                page(Visibility::Public, Sort::Name, 0),
                page(Visibility::Public, Sort::NameBackwards, 0),
                page(Visibility::Public, Sort::Name, 3)
            ],
            ["sm2 a1", "sm1 BV2", "sm1"]
        );
        assert_eq!(
            [page(Visibility::Trusted, Sort::Name, 2), page(Visibility::Trusted, Sort::Name, 9)],
            ["sm3 BV2", ""]
        );
        for (_, sort) in Sort::ALL.into_iter().chain([("", Sort::Earliest), ("", Sort::Random)]) {
            for sees in [Visibility::Public, Visibility::Trusted] {
                let sorted = Query { sort, sees, ..all.clone() };
                let whole = Page { skip: 0, limit: 9 };
                let kept = directory.videos.page(sees, sort, whole);
                assert_eq!(kept, index.find(&sorted, whole).unwrap().ids, "{sort:?}");
            }
        }
        let tags: Vec<_> = directory
            .tags
            .iter()
            .map(|tag| (tag.term.as_str(), tag.visible[Visibility::Trusted as usize]))
            .collect();
        assert!(tags.contains(&("音mad", 2)) && tags[0].1 == 2, "{tags:?}");
        assert_eq!((directory.creators.len(), directory.creators[0].bytes), (3, [12, 12, 12, 13, 13]));
        let second = index.find(&all, Page { skip: 3, limit: 2 }).unwrap();
        assert_eq!((second.ids.len(), second.total), (1, 4));
    }

    #[test]
    fn pages_of_equal_results_list_each_video_once_while_videos_are_written_again() {
        let dir = tempfile::tempdir().unwrap();
        let index = index(dir.path());
        let twin = |id: &str| document(id, "Twins", &["pair"], 7);
        let ids: Vec<_> = (10..22).map(|number| format!("youtube:t{number}x")).collect();
        let twins: Vec<_> = ids.iter().rev().map(|id| (number(id.as_bytes()), Some(twin(id)))).collect();
        let sorts = [Sort::Relevance, Sort::Added, Sort::Oldest, Sort::Name];
        for query in sorts.map(|sort| Query { sort, ..of("twins") }).into_iter().chain([of("tag:pair")]) {
            index.put(&twins).unwrap();
            let mut listed = Vec::new();
            for skip in (0..ids.len()).step_by(3) {
                let page = index.find(&query, Page { skip, limit: 3 }).unwrap().ids;
                put(&index, twin(page[0].as_str()));
                listed.extend(page.iter().map(ToString::to_string));
            }
            if query.sort == Sort::Name {
                listed.sort();
            }
            assert_eq!(listed, ids, "{query:?}");
        }
    }

    #[test]
    fn videos_without_a_date_are_last_in_both_directions() {
        let dir = tempfile::tempdir().unwrap();
        let index = index(dir.path());
        for (id, published) in [("youtube:t2", None), ("youtube:t3", Some(0)), ("youtube:t4", Some(9))] {
            put(&index, Document { published, ..document(id, "Twins", &[], 7) });
        }
        let sorted = |sort| found(&index, &Query { sort, ..of("twins") });
        assert_eq!([Sort::Oldest, Sort::Newest].map(sorted), ["t3 t4 t2", "t4 t3 t2"]);
    }

    #[test]
    fn deleted_videos_are_listed_only_on_request() {
        let dir = tempfile::tempdir().unwrap();
        let index = index(dir.path());
        put(&index, document("youtube:d9", "deleted piano", &["YTPMV"], 30));
        let with = |deleted| found(&index, &Query { deleted, sort: Sort::Added, ..of("piano") });
        assert_eq!([Deleted::Excluded, Deleted::Included, Deleted::Only].map(with), ["a1", "d9 a1", "d9"]);
        assert_eq!(index.near(&["YTPMV".to_owned()], None, Visibility::Public, 9).unwrap().len(), 1);
        let directory = index.directory(&[]).unwrap();
        assert_eq!(directory.videos.total(Visibility::Public), 5, "apps list deleted videos");
        assert!(directory.playable_tags().iter().any(|tag| tag.term == "ytpmv" && tag.visible[0] == 1));
    }

    #[test]
    fn related_videos_share_rare_tags_or_the_creator() {
        let dir = tempfile::tempdir().unwrap();
        let index = index(dir.path());
        let near = |tags: &[&str], creator: Option<(&str, &str)>| -> String {
            let tags: Vec<_> = tags.iter().map(|tag| (*tag).to_owned()).collect();
            let creator = creator.map(|(site, id)| (site.to_owned(), id.to_owned()));
            let ids = index.near(&tags, creator.as_ref(), Visibility::Public, 9).unwrap();
            ids.iter()
                .map(|id| id.as_str().rsplit(':').next().unwrap_or_default())
                .collect::<Vec<_>>()
                .join(" ")
        };
        assert_eq!(near(&["才能の無駄遣い", "音MAD"], None), "sm1 BV2");
        assert_eq!(near(&["none"], Some(("youtube", "12"))), "a1");
        assert_eq!(near(&[], None), "");
    }

    #[test]
    fn changed_documents_replace_old_ones_and_survive_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        let index = index(dir.path());
        put(&index, document("youtube:a1", "Teapot", &[], 5));
        assert_eq!([found(&index, &of("kettle")), found(&index, &of("teapot"))], ["", "a1 sm1"]);
        let fingerprints = index.fingerprints().unwrap();
        assert_eq!(fingerprints.len(), 5);
        index.put(&[(number(b"youtube:a1"), None)]).unwrap();
        drop(index);
        let again = SearchIndex::open(dir.path()).unwrap();
        assert_eq!(
            (found(&again, &of("teapot")), again.fingerprints().unwrap().len()),
            ("sm1".to_owned(), 4)
        );
    }

    #[test]
    fn a_document_that_the_reader_lacks_is_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let index = SearchIndex::open(dir.path()).unwrap();
        let change = |title: &str| (number(b"youtube:t2"), Some(document("youtube:t2", title, &[], 1)));
        // A write that fails after its commit leaves no writer and an old reader.
        let mut writer = index.writer.lock().take().unwrap();
        index.write(&mut writer, &[change("Kettle"), change("Piano")]).unwrap();
        drop(writer);
        let other = new_reader(index.reader.searcher().index()).unwrap();
        assert_eq!(other.searcher().num_docs(), 1);
        index.put(&[change("Organ")]).unwrap();
        assert_eq!([found(&index, &of("piano")), found(&index, &of("organ"))], ["", "t2"]);
    }

    #[test]
    fn damage_to_each_kind_of_file_is_noticed_and_the_cleared_index_works() {
        for kind in ["idx", "term", "pos", "store", "fast", "fieldnorm", "del", "json"] {
            let dir = tempfile::tempdir().unwrap();
            let index = SearchIndex::open(dir.path()).unwrap();
            let ids = (2..10).map(|number| format!("youtube:t{number}"));
            let all: Vec<_> =
                ids.map(|id| (number(id.as_bytes()), Some(document(&id, "Kettle", &["tag"], 1)))).collect();
            index.put(&all).unwrap();
            index.put(&all[..1]).unwrap();
            index.validate().unwrap();
            let files = horahora_system::disk::entries(dir.path());
            for path in files.filter(|path| path.extension().is_some_and(|extension| extension == kind)) {
                let file = std::fs::File::options().write(true).open(path).unwrap();
                let zeros = vec![0; file.metadata().unwrap().len() as usize / 2];
                std::os::unix::fs::FileExt::write_all_at(&file, &zeros, 0).unwrap();
            }
            assert!(index.validate().is_err(), "{kind}");
            index.clear().unwrap();
            assert_eq!(found(&index, &of("kettle")), "", "{kind}");
            index.put(&all[..1]).unwrap();
            assert_eq!(found(&index, &of("kettle")), "t2", "{kind}");
            index.validate().unwrap();
        }
    }

    #[test]
    fn symbols_find_only_the_videos_that_have_them() {
        let dir = tempfile::tempdir().unwrap();
        let index = index(dir.path());
        put(&index, document("youtube:star", "Lucky★Star ♪ piano ♪", &["🎄", "❤\u{fe0f}"], 30));
        let notes = document("youtube:notes", "What!?", &["say \"hi\" now"], 31);
        put(&index, Document { creator: "♪♪".to_owned(), ..notes });
        for (text, ids) in [
            ("★", "star"),
            ("🎄", "star"),
            ("❤", "star"),
            ("☆", ""),
            ("♪", "star notes"),
            ("♪♪", "notes"),
            ("by:♪♪", "notes"),
            ("by:★", ""),
            ("！？", "notes"),
            ("site:youtube !?", "notes"),
            ("piano ★", "star"),
            ("piano -★", "a1"),
            ("\"lucky star\"", "star"),
            ("kettle - symphony", "a1"),
            ("\u{fe0f}", ""),
            ("-\u{fe0f}", ""),
            ("\"\"", ""),
            ("tag:\"\"", ""),
            (r#"tag:"say ""hi"" now""#, "notes"),
        ] {
            assert_eq!(found(&index, &Query { sort: Sort::Oldest, ..of(text) }), ids, "{text}");
        }
    }
}
