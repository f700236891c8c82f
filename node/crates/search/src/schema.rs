//! The fields of the search index, and the documents in it.

use horahora_ledger::groups::Visibility;
use horahora_protocol::NodeId;
use horahora_system::text;
use tantivy::{
    TantivyDocument,
    query::{AllQuery, BooleanQuery, Occur, Query as Clause},
    schema::{
        FAST, Field, INDEXED, IndexRecordOption, STORED, STRING, Schema, TextFieldIndexing, TextOptions,
    },
    tokenizer::{PreTokenizedStream, PreTokenizedString, Token, Tokenizer},
};

use super::{
    Document,
    clauses::{exact, maker_term},
    links::mention_marks,
    mark_key,
    names::sort_name,
    tokens::{self, Source},
};

/// Names of fields that collectors use.
pub(super) const ID: &str = "id";
pub(super) const SITE: &str = "site";
pub(super) const DURATION: &str = "duration";
pub(super) const VIEWS: &str = "views";
pub(super) const SITE_VIEWS: &str = "site_views";
pub(super) const BYTES: &str = "bytes";
pub(super) const HERE: &str = "here";
pub(super) const RATING: &str = "rating";
pub(super) const KEY: &str = "key";
pub(super) const PRINT: &str = "print";
pub(super) const NAME: &str = "name";
pub(super) const ADDED: &str = "added";
pub(super) const PUBLISHED: &str = "published";
/// Name of the tokenizer for the texts of a video.
pub(super) const SENTENCES: &str = "sentences";
/// Name of the tokenizer for titles, tags and names. Stored indexes have tantivy's default name in their schema.
pub(super) const NAMES: &str = "default";

/// Splits titles, tags and names. tantivy would pass tokens that are made beforehand to its thread as JSON.
#[derive(Clone)]
pub(super) struct NameTokenizer;

impl Tokenizer for NameTokenizer {
    type TokenStream<'a> = PreTokenizedStream;

    fn token_stream<'a>(&'a mut self, text: &'a str) -> PreTokenizedStream {
        let mut tokens = tokens::all(&tokens::units(text), Source::Name);
        tokens.extend(tokens::mixed_words(text));
        tokens.sort_by_key(|token| token.place);
        for_index(tokens).into()
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Fields {
    pub(super) key: Field,
    pub(super) fingerprint: Field,
    pub(super) id: Field,
    pub(super) title: Field,
    pub(super) tags: Field,
    /// The names of the imported folders around a video.
    pub(super) folders: Field,
    pub(super) creator: Field,
    /// The symbols in titles, tags and the creator's name. Among the words, they would break phrases.
    pub(super) symbols: Field,
    pub(super) creator_symbols: Field,
    /// The sentences of the description, subtitles, danmaku and comments.
    pub(super) texts: Field,
    pub(super) tag: Field,
    pub(super) maker: Field,
    /// Keys of the tags and the creator. Apps for Jellyfin know them only by a hash.
    pub(super) marks: Field,
    /// The title in the form that names are sorted by.
    pub(super) name: Field,
    pub(super) site: Field,
    pub(super) published: Field,
    pub(super) added: Field,
    pub(super) duration: Field,
    pub(super) public: Field,
    /// Whether every user with an account sees the video.
    pub(super) accounts: Field,
    /// Whether every user who may see adult videos sees the video.
    pub(super) adults: Field,
    pub(super) shown: Field,
    pub(super) deleted: Field,
    pub(super) gone: Field,
    pub(super) views: Field,
    pub(super) site_views: Field,
    pub(super) bytes: Field,
    pub(super) here: Field,
    pub(super) rating: Field,
    pub(super) group: Field,
}

pub(super) fn schema() -> (Schema, Fields) {
    let mut schema = Schema::builder();
    let indexing = TextFieldIndexing::default().set_index_option(IndexRecordOption::WithFreqsAndPositions);
    let sentences = TextOptions::default().set_indexing_options(indexing.clone().set_tokenizer(SENTENCES));
    let text = TextOptions::default().set_indexing_options(indexing.set_tokenizer(NAMES));
    let fields = Fields {
        key: schema.add_u64_field(KEY, INDEXED | FAST),
        fingerprint: schema.add_u64_field(PRINT, FAST),
        id: schema.add_text_field(ID, TextOptions::from(STORED).set_fast("raw")),
        title: schema.add_text_field("title", text.clone()),
        tags: schema.add_text_field("tags", text.clone()),
        folders: schema.add_text_field("folders", text.clone()),
        creator: schema.add_text_field("creator", text.clone()),
        symbols: schema.add_text_field("symbols", text.clone()),
        creator_symbols: schema.add_text_field("creator_symbols", text),
        texts: schema.add_text_field("texts", sentences),
        tag: schema.add_text_field("tag", STRING),
        maker: schema.add_text_field("maker", STRING),
        marks: schema.add_u64_field("marks", INDEXED),
        name: schema.add_text_field(NAME, TextOptions::default().set_fast("raw")),
        site: schema.add_text_field(SITE, STRING | FAST),
        published: schema.add_u64_field(PUBLISHED, FAST),
        added: schema.add_u64_field(ADDED, FAST),
        duration: schema.add_u64_field(DURATION, FAST),
        public: schema.add_bool_field("public", INDEXED),
        accounts: schema.add_bool_field("accounts", INDEXED),
        adults: schema.add_bool_field("adults", INDEXED),
        shown: schema.add_bool_field("shown", INDEXED),
        deleted: schema.add_bool_field("deleted", INDEXED),
        gone: schema.add_bool_field("gone", INDEXED),
        views: schema.add_u64_field(VIEWS, FAST),
        site_views: schema.add_u64_field(SITE_VIEWS, FAST),
        bytes: schema.add_u64_field(BYTES, FAST),
        here: schema.add_u64_field(HERE, FAST),
        rating: schema.add_u64_field(RATING, FAST),
        group: schema.add_text_field("group", STRING),
    };
    (schema.build(), fields)
}

impl Fields {
    /// The videos that a viewer with this access sees, with those that are limited to `user`. `None` if that is all of them.
    pub(super) fn visible(&self, sees: Visibility, user: Option<&NodeId>) -> Option<Box<dyn Clause>> {
        let by_role = match sees {
            Visibility::Public => exact(tantivy::Term::from_field_bool(self.public, true)),
            Visibility::Accounts => exact(tantivy::Term::from_field_bool(self.accounts, true)),
            Visibility::Adults => exact(tantivy::Term::from_field_bool(self.adults, true)),
            Visibility::Trusted => Box::new(BooleanQuery::new(vec![
                (Occur::Must, Box::new(AllQuery)),
                (Occur::MustNot, exact(self.owner_term(None))),
            ])),
            Visibility::Owner => return None,
        };
        let Some(user) = user else { return Some(by_role) };
        Some(Box::new(BooleanQuery::union(vec![by_role, exact(self.owner_term(Some(user)))])))
    }

    /// The term of the videos that are limited to this user, or to any.
    pub(super) fn owner_term(&self, user: Option<&NodeId>) -> tantivy::Term {
        tantivy::Term::from_field_u64(self.marks, owner_mark(user))
    }

    /// The term of the videos that a group has only because of a mirror.
    pub(super) fn mirror_term(&self, group: &str) -> tantivy::Term {
        tantivy::Term::from_field_u64(self.marks, mark_key("mirror", group))
    }

    /// The term of the videos that were deleted on this node.
    pub(super) fn deleted_term(&self) -> tantivy::Term {
        tantivy::Term::from_field_bool(self.deleted, true)
    }

    /// The term of the files that wait for their import.
    pub(super) fn listed_term(&self) -> tantivy::Term {
        tantivy::Term::from_field_u64(self.marks, listed_mark())
    }

    pub(super) fn document(&self, key: u64, from: &Document) -> TantivyDocument {
        let mut doc = TantivyDocument::new();
        doc.add_u64(self.key, key);
        doc.add_u64(self.fingerprint, from.fingerprint());
        doc.add_text(self.id, from.id.as_str());
        doc.add_text(self.name, sort_name(&from.title));
        for title in std::iter::once(&from.title).chain(&from.earlier_titles) {
            doc.add_text(self.title, title);
            mention_marks(title).into_iter().for_each(|mark| doc.add_u64(self.marks, mark));
        }
        from.mentions.iter().chain(&from.files).for_each(|mark| doc.add_u64(self.marks, *mark));
        doc.add_text(self.creator, &from.creator);
        for text in [&from.title, &from.creator].into_iter().chain(&from.earlier_titles).chain(&from.tags) {
            add_symbols(&mut doc, self.symbols, text);
        }
        add_symbols(&mut doc, self.creator_symbols, &from.creator);
        doc.add_text(self.texts, &from.sentences);
        for tag in &from.tags {
            doc.add_text(self.tags, tag);
            let tag = text::fold(tag);
            doc.add_u64(self.marks, mark_key("tag", &tag));
            doc.add_text(self.tag, tag);
        }
        from.mirrors.iter().for_each(|group| doc.add_u64(self.marks, mark_key("mirror", group)));
        from.folders.keys.iter().for_each(|key| doc.add_u64(self.marks, *key));
        from.folders.names.iter().for_each(|name| doc.add_text(self.folders, name));
        if let Some(maker) = &from.creator_id {
            let maker = maker_term(from.id.site(), maker);
            doc.add_u64(self.marks, mark_key("creator", &maker));
            doc.add_text(self.maker, maker);
        }
        let is_provisional = horahora_ledger::listed_files::is_provisional(&from.id);
        doc.add_text(self.site, if is_provisional { "upload" } else { from.id.site() });
        if from.listed {
            doc.add_u64(self.marks, listed_mark());
        }
        if let Some(published) = from.published {
            doc.add_u64(self.published, published);
        }
        doc.add_u64(self.added, from.added);
        doc.add_u64(self.duration, from.duration_ms);
        doc.add_bool(self.public, from.visibility == Visibility::Public);
        doc.add_bool(self.accounts, from.visibility <= Visibility::Accounts);
        doc.add_bool(self.adults, from.visibility <= Visibility::Adults);
        if from.visibility == Visibility::Owner {
            for user in from.owners.iter().map(Some).chain([None]) {
                doc.add_u64(self.marks, owner_mark(user));
            }
        }
        doc.add_bool(self.shown, from.shown);
        doc.add_bool(self.deleted, from.deleted);
        doc.add_bool(self.gone, from.gone);
        doc.add_u64(self.views, from.views);
        doc.add_u64(self.site_views, from.site_views);
        doc.add_u64(self.bytes, from.bytes);
        doc.add_u64(self.here, from.here);
        doc.add_u64(self.rating, from.rating);
        for group in &from.groups {
            doc.add_text(self.group, group);
        }
        doc
    }
}

fn add_symbols(doc: &mut TantivyDocument, field: Field, text: &str) {
    let symbols = tokens::symbols(text);
    if !symbols.is_empty() {
        doc.add_pre_tokenized_text(field, for_index(symbols));
    }
}

fn for_index(tokens: Vec<tokens::Token>) -> PreTokenizedString {
    let tokens = tokens.into_iter().map(|token| Token {
        position: token.place,
        text: token.text,
        position_length: 1,
        ..Token::default()
    });
    PreTokenizedString { text: String::new(), tokens: tokens.collect() }
}

fn listed_mark() -> u64 {
    mark_key("listed", "")
}

fn owner_mark(user: Option<&NodeId>) -> u64 {
    mark_key("owner", &user.map(ToString::to_string).unwrap_or_default())
}
