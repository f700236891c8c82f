//! The part of the settings that lists the imported folders, and takes the admin's decisions about them.

use std::path::PathBuf;

use axum::Form;
use horahora_archive::safety::Safety;
use horahora_files::folders::{FolderStatus, LaterFiles, Reports, exposed::ExposedVideo, rules::Hold};
use horahora_import::folders::{Displaced, Folders};
use horahora_sources::to_text;
use horahora_system::{disk::size, read_text};
use horahora_web::{FolderQuestion, ImportedFolderRow, Text, tr};
use horahora_web_services::{
    Service,
    auth::audit::ActionText,
    error::ApiError,
    format::{ago, translated},
    services::{file_audiences::FileAudiences, folders},
};
use serde::Deserialize;

use crate::{PageResult, redirect_audited};

pub(crate) const ADDRESS: &str = "/settings?section=storage#imported-folders";
/// More names would make the page slow.
const MAX_NAMED_FILES: usize = 200;

#[derive(Debug, Deserialize)]
pub(crate) struct FolderForm {
    r#do: String,
    dir: Option<String>,
}

/// `POST /settings/folders`
pub(crate) async fn change(folders: Service<Folders>, Form(form): Form<FolderForm>) -> PageResult {
    folders::change(&folders, &form.r#do, form.dir).await?;
    let action = || if form.r#do == "scan" { tr("did-folder-scan") } else { tr("did-folder") };
    redirect_audited(ActionText::new(action), ADDRESS)
}

/// The folders that need a decision come first.
pub(crate) fn rows(
    file_audiences: &FileAudiences,
    folders: &Folders,
    safety: &Safety,
) -> Result<Vec<ImportedFolderRow>, ApiError> {
    let (mut displaced, summary) = (folders.refills.displaced(), safety.quick_summary()?);
    let row = |folder: FolderStatus| {
        row(
            file_audiences,
            displaced.remove(&folder.path).unwrap_or_default(),
            summary.deleted_in(&folder),
            folder,
        )
    };
    let mut rows: Vec<_> = folders.all()?.into_iter().map(row).collect();
    rows.sort_by_key(|row| row.questions.is_empty());
    Ok(rows)
}

fn row(
    file_audiences: &FileAudiences,
    displaced: Displaced,
    deleted: usize,
    folder: FolderStatus,
) -> ImportedFolderRow {
    let audience = String::from(file_audiences.label(folder.audience));
    let mut facts = vec![
        if folder.is_in_place { tr("folders-in-place") } else { tr("folders-copied") }
            .with("n", folder.videos - deleted),
    ];
    facts.extend((deleted > 0).then(|| tr("count-deleted").with("n", deleted)));
    facts.extend(folder.scanned_at.map(|at| tr("folders-scanned").with("when", ago(at.0))));
    let is_watched = matches!(folder.later_files, LaterFiles::Imported(_));
    facts.push(later_files_text(&folder).with("audience", &audience));
    facts.extend(match folder.reports {
        _ if folder.is_missing && (folder.is_in_place || folder.in_question > 0) => {
            Some(tr("folders-missing"))
        }
        _ if folder.is_missing => Some(tr("folders-away")),
        Reports::Remote if is_watched => Some(tr("folders-remote")),
        Reports::Limited if is_watched => Some(tr("folders-limited")),
        _ => None,
    });
    facts.extend((folder.waiting > 0).then(|| tr("folders-waiting").with("n", folder.waiting)));
    facts.extend((folder.delayed > 0).then(|| tr("folders-delayed").with("n", folder.delayed)));
    facts.extend((folder.left > 0).then(|| tr("folders-left").with("n", folder.left)));
    facts.extend((folder.left_out > 0).then(|| tr("left-out-on-purpose").with("n", folder.left_out)));
    let mut actions = vec![("scan", tr("folders-scan").into())];
    match folder.later_files {
        LaterFiles::Imported(_) => actions.push(("ignore", tr("folders-ignore").into())),
        LaterFiles::Ignored => actions.push(("watch", tr("folders-watch").into())),
        LaterFiles::Undecided => {}
    }
    // With held files, their question has this button.
    if is_watched && folder.is_unconfirmed && folder.held == 0 {
        actions.push(("share", tr("folders-share").with("audience", &audience).into()));
    }
    let is_returning = displaced.returning > 0;
    if is_returning {
        facts.push(tr("folders-returning").with("n", displaced.returning));
        facts.extend(displaced.problem.map(|why| tr("folders-return-failed").with("why", translated(&why))));
    } else if displaced.videos > 0 {
        facts.push(tr("folders-displaced").with("n", displaced.videos).with("size", size(displaced.bytes)));
    }
    if folder.is_in_place
        && !is_returning
        && (displaced.videos > 0 || folder.in_question > 0 || folder.is_missing)
    {
        actions.push(("restore", tr("folders-restore").into()));
    }
    actions.extend(folder.is_missing.then(|| ("forget", tr("folders-forget").into())));
    ImportedFolderRow {
        name: read_text::path(&folder.path),
        text: sentences(facts),
        questions: questions(&folder, &audience),
        actions,
        dir: to_text(folder.path),
    }
}

fn later_files_text(folder: &FolderStatus) -> Text {
    match folder.later_files {
        LaterFiles::Imported(_) if folder.is_unconfirmed => tr("folders-watched-unconfirmed"),
        LaterFiles::Imported(_) => tr("folders-watched"),
        LaterFiles::Ignored | LaterFiles::Undecided => tr("folders-ignored"),
    }
}

fn questions(folder: &FolderStatus, audience: &str) -> Vec<FolderQuestion> {
    let mut all = Vec::new();
    if folder.held > 0 {
        let mut texts = vec![tr("folders-held").with("n", folder.held)];
        texts.extend(folder.holds.iter().map(|hold| match hold {
            Hold::ManyFiles => tr("folders-held-many"),
            Hold::Link => tr("folders-held-link"),
            Hold::OtherDisk => tr("folders-held-disk"),
            Hold::MissingSubfolder => tr("folders-held-subfolder"),
            Hold::Restored => tr("folders-held-restored"),
            Hold::Hidden => tr("folders-held-hidden"),
            Hold::Unconfirmed => tr("folders-held-unconfirmed"),
        }));
        let files = names(folder, &folder.held_files, folder.held);
        let share = ("share", tr("folders-share").with("audience", audience).into());
        let actions = vec![("keep-in-household", tr("folders-keep").into()), share];
        all.push(FolderQuestion { text: sentences(texts), files, actions });
    }
    if !folder.exposed.is_empty() {
        let files: Vec<_> = folder.exposed.iter().map(ExposedVideo::file).collect();
        all.push(FolderQuestion {
            text: tr("folders-exposed").with("n", files.len()).into(),
            files: names(folder, &files, files.len()),
            actions: vec![
                ("take-back", tr("folders-take-back").into()),
                ("keep-shared", tr("folders-keep-shared").into()),
            ],
        });
    }
    if folder.skipped > 0 {
        let describe = |(name, why): &(String, String)| {
            format!("{name} ({})", horahora_web_services::format::translated(why))
        };
        all.push(FolderQuestion {
            text: tr("folders-skipped").with("n", folder.skipped).into(),
            files: folder.skipped_files.iter().map(describe).collect(),
            actions: vec![("leave-out", tr("folders-leave-out").into())],
        });
    }
    if folder.in_question > 0 {
        let text = tr("folders-changed").with("n", folder.in_question).into();
        all.push(FolderQuestion {
            text,
            files: Vec::new(),
            actions: vec![("accept-changes", tr("folders-accept").into())],
        });
    }
    if folder.later_files == LaterFiles::Undecided {
        let actions = vec![("watch", tr("folders-watch").into()), ("ignore", tr("folders-ignore").into())];
        all.push(FolderQuestion {
            text: tr("folders-undecided").with("audience", audience).into(),
            files: Vec::new(),
            actions,
        });
    }
    all
}

/// The paths within a folder of the first of `count` files.
fn names(folder: &FolderStatus, files: &[PathBuf], count: usize) -> Vec<String> {
    let named = files.iter().take(MAX_NAMED_FILES);
    let name_of = |file: &PathBuf| {
        // A file that was imported alone is its own folder.
        let inner = file.strip_prefix(&folder.path).ok().filter(|_| *file != folder.path);
        read_text::path(inner.unwrap_or(file))
    };
    let mut names: Vec<_> = named.map(name_of).collect();
    names.extend((count > names.len()).then(|| "…".to_owned()));
    names
}

fn sentences(texts: Vec<Text>) -> String {
    texts.into_iter().map(String::from).collect::<Vec<_>>().join(" ")
}
