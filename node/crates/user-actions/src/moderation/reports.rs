//! Reports by users and visitors about videos and comments, and the answers of this node's moderators.

use std::net::IpAddr;

use data_encoding::HEXLOWER;
use horahora_protocol::{Cid, NodeId, VideoId};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{AnswerRow, REPORTS, ReportRow},
};
use horahora_system::{boxed, clock};
use thiserror::Error;

use super::{Moderation, cut};

mod visitors;

pub(super) use visitors::Visitors;

/// Types of reports with their descriptions.
pub const KINDS: [(&str, &str); 7] = [
    ("broken", "It does not play, or is the wrong video"),
    ("rights", "I own the rights and do not want it here"),
    ("harm", "It harms or threatens someone"),
    ("unlawful", "It is illegal"),
    ("adult", "It is for adults only"),
    ("spam", "It is advertising"),
    ("other", "Something else"),
];
/// Maximum number of open reports per user.
const OPEN: usize = 50;
/// Number of answered reports that are kept.
const ANSWERED: usize = 5_000;

/// An error of a report.
#[derive(Debug, Error)]
pub enum ReportError {
    /// The type is unknown.
    #[error("Choose a reason for the report.")]
    Kind,
    /// The text is empty.
    #[error("Describe the problem in a few words.")]
    Text,
    /// The user has too many open reports.
    #[error("You have {OPEN} open reports, which is the limit. Wait until a moderator has answered them.")]
    Many,
    /// A visitor reports too often.
    #[error(
        "Your address has sent {} reports within an hour, which is the limit. Try again in an hour, or log in.",
        visitors::PER_HOUR
    )]
    TooFast,
    /// Too many open reports come from a visitor's network.
    #[error(
        "Too many reports from your network are still open. Try again when a moderator has closed them, or log in."
    )]
    ManyFromNetwork,
    /// Visitors have too many open reports together.
    #[error(
        "Too many reports of visitors are still open. Try again when a moderator has closed some, or log in."
    )]
    ManyFromVisitors,
    /// The report does not exist.
    #[error("This report does not exist.")]
    Unknown,
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// The subject of a report.
#[derive(Debug, Clone)]
pub struct About {
    /// The video. For a comment, the video below which it was posted.
    pub video: VideoId,
    /// The comment, if the report is about one.
    pub comment: Option<Cid>,
}

/// The sender of a report.
#[derive(Debug, Clone)]
pub enum Reporter {
    User {
        id: NodeId,
        name: String,
    },
    /// Somebody without an account, with the address of their client.
    Visitor(IpAddr),
}

impl Moderation {
    /// Stores a report and returns its ID. Each user has one report per subject. Reporting it again reopens the report.
    ///
    /// # Errors
    /// If the text is missing, or the sender has reached a limit.
    #[boxed]
    pub async fn report(
        &self,
        by: &Reporter,
        about: About,
        kind: &str,
        text: &str,
    ) -> Result<String, ReportError> {
        if !KINDS.iter().any(|(known, _)| *known == kind) {
            return Err(ReportError::Kind);
        }
        let text = cut(text);
        if text.is_empty() && kind == "other" {
            return Err(ReportError::Text);
        }
        let (key, user, by_name) = match by {
            Reporter::User { id, name } => (key_of(id, &about), Some(*id), name.clone()),
            Reporter::Visitor(client) => {
                (self.visitors.admit(*client, &format!("{about:?} {kind} {text}"))?, None, String::new())
            }
        };
        {
            let _changing = self.store.changing();
            let all = self.reports()?;
            let open = all.iter().filter(|(_, row)| row.by == user && row.answer.is_none());
            let open: Vec<_> = open.map(|(id, _)| id.as_str()).collect();
            match (user, open.contains(&key.as_str())) {
                (None, true) => return Ok(key),
                (None, false) => visitors::check_space(&key, &open)?,
                (Some(_), false) if open.len() >= OPEN => return Err(ReportError::Many),
                (Some(_), _) => {}
            }
            let mut batch = Batch::default();
            for (id, _) in all.iter().filter(|(_, row)| row.answer.is_some()).skip(ANSWERED) {
                batch.remove(&REPORTS, id.as_bytes());
            }
            let row = ReportRow {
                at: clock::now(),
                by: user,
                by_name,
                video: about.video,
                comment: about.comment,
                kind: kind.to_owned(),
                text,
                answer: None,
            };
            batch.put(&REPORTS, key.as_bytes(), &row);
            self.store.write(batch)?;
        }
        self.store.durable().await?;
        Ok(key)
    }

    /// All reports with their IDs: open ones first, then answered ones, each newest first.
    pub fn reports(&self) -> Result<Vec<(String, ReportRow)>, StoreError> {
        let rows = self.store.scan(&REPORTS, b"", None, usize::MAX)?;
        let mut all: Vec<_> =
            rows.into_iter().filter_map(|(key, row)| Some((String::from_utf8(key).ok()?, row))).collect();
        all.sort_by_key(|(_, row)| (row.answer.is_some(), std::cmp::Reverse(row.at)));
        Ok(all)
    }

    /// Answers a report. That of a visitor needs no text, because the visitor cannot read it.
    ///
    /// # Errors
    /// If the report does not exist, or the text is empty.
    #[boxed]
    pub async fn answer(&self, id: &str, by: &str, text: &str) -> Result<ReportRow, ReportError> {
        let text = cut(text);
        let row = {
            let _changing = self.store.changing();
            let mut row = self.store.get(&REPORTS, id.as_bytes())?.ok_or(ReportError::Unknown)?;
            if text.is_empty() && row.by.is_some() {
                return Err(ReportError::Text);
            }
            row.answer = Some(AnswerRow { at: clock::now(), by: by.to_owned(), text });
            self.store.put(&REPORTS, id.as_bytes(), &row)?;
            row
        };
        self.store.durable().await?;
        Ok(row)
    }
}

fn key_of(by: &NodeId, about: &About) -> String {
    let what = about.comment.map_or_else(|| about.video.to_string(), |comment| comment.to_string());
    HEXLOWER.encode(&blake3::hash(format!("{by} {what}").as_bytes()).as_bytes()[..16])
}

#[cfg(test)]
mod tests {
    use horahora_accounts::{Accounts, Rank};
    use horahora_storage::db::Store;

    use super::*;

    #[tokio::test]
    async fn each_user_has_one_report_per_video_until_it_is_answered() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let accounts = Accounts::new(store.clone());
        let book = Moderation::new(store);
        let ada = accounts.make("ada", "correct horse", Rank::Viewer).await.unwrap();
        let ada = Reporter::User { id: ada.id, name: ada.name };
        let about =
            |number: usize| About { video: format!("niconico:sm{number}").parse().unwrap(), comment: None };
        assert!(matches!(book.report(&ada, about(9), "nothing", "").await, Err(ReportError::Kind)));
        assert!(matches!(book.report(&ada, about(9), "other", " ").await, Err(ReportError::Text)));
        let id = book.report(&ada, about(9), "broken", "no sound").await.unwrap();
        assert_eq!(book.report(&ada, about(9), "rights", "").await.unwrap(), id);
        assert_eq!(book.reports().unwrap().len(), 1);
        assert!(matches!(book.answer(&id, "bob", " ").await, Err(ReportError::Text)));
        assert!(matches!(book.answer("x", "bob", "no").await, Err(ReportError::Unknown)));
        book.answer(&id, "bob", "It was archived again.").await.unwrap();
        for number in 10..10 + OPEN {
            book.report(&ada, about(number), "spam", "").await.unwrap();
        }
        assert!(matches!(book.report(&ada, about(9), "spam", "").await, Err(ReportError::Many)));
        let all = book.reports().unwrap();
        assert_eq!(all.last().unwrap().1.answer.as_ref().unwrap().text, "It was archived again.");
    }
}
