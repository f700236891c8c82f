//! Gives imported and uploaded files their audience. A new video gets the audience of its import, within that of its folder
//! and of the file that it replaces. A stored video keeps its own, unless the user names a wider one that covers it.

use std::path::Path;

use horahora_files::folders;
use horahora_ledger::{
    audiences::{self, Action, Choice},
    catalogue::Transaction,
    keeping, sole_viewers,
};
use horahora_protocol::{VideoId, group::GroupId};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::RequestRow,
};
use horahora_system::settings::{DefaultAudience, Publish};

use super::{Audience, Consent, FileAudience, FileChoice, Protection, Target, has_public_original};

/// A file that a user hands in.
#[derive(Debug, Clone, Copy)]
pub struct NewFile<'a> {
    pub video: &'a VideoId,
    /// The link to its original, if it has one.
    pub url: &'a str,
    pub choice: FileChoice,
    /// Whether the user named this file, and not a folder or archive with it.
    pub is_single: bool,
    /// Whether no capture of this node has its content.
    pub has_new_content: bool,
}

impl NewFile<'_> {
    fn consent(&self) -> Option<Consent> {
        self.choice.is_named.then_some(if self.is_single { Consent::Named } else { Consent::List })
    }
}

/// The result for one file.
#[derive(Debug, Clone, Copy)]
pub struct Admission {
    /// The group of a new capture.
    pub group: GroupId,
    /// The group that also gets a stored private capture of the file.
    pub chosen: Option<GroupId>,
}

/// The audiences of all files.
#[derive(Debug, Clone, Copy)]
pub struct Admissions<'a>(pub(super) &'a Audience);

impl Admissions<'_> {
    /// The audience that the request of an import has.
    pub fn of_import(self, request: &RequestRow) -> Result<FileAudience, StoreError> {
        let only_me = sole_viewers::has_import(&self.0.catalogue.store, &request.id)?;
        Ok(self.0.placement_of(request)?.for_files(self.0, only_me))
    }

    /// The choice for the files at a path, within the audience of the folder around them.
    pub fn at_path(self, path: &Path, choice: FileChoice) -> Result<FileChoice, StoreError> {
        let choice = choice.within(folders::audience_at(&self.0.catalogue.store, path)?);
        let groups = self.0.catalogue.groups();
        // A group that this node has left cannot take the files of its folder.
        let is_former =
            |group| !choice.is_named && group != self.0.feeds.home() && !groups.joined().contains(&group);
        Ok(if choice.audience.group().is_some_and(is_former) {
            choice.within(FileAudience::Household)
        } else {
            choice
        })
    }

    /// Whether a folder shares nothing new until the admin confirms its group.
    pub fn is_unconfirmed(self, folder: &Path, audience: FileAudience) -> Result<bool, StoreError> {
        let is_by_setting = matches!(
            (self.0.settings.now().file_audience, audience),
            (DefaultAudience::Friends, FileAudience::Friends(_))
                | (DefaultAudience::Everybody, FileAudience::Everybody(_))
        );
        Ok(audience.group().is_some()
            && !is_by_setting
            && !folders::is_audience_chosen(&self.0.catalogue.store, folder)?)
    }

    /// Whether these groups have other readers than the private group of a file.
    pub fn is_wider(self, groups: &[GroupId], audience: FileAudience) -> bool {
        let FileAudience::Friends(own) = audience else { return false };
        groups.iter().any(|group| ![own, self.0.local()].contains(group))
    }

    /// The choice for a file that replaces the video `earlier` at its path.
    pub fn replacing(self, earlier: &VideoId, file: NewFile<'_>) -> Result<FileChoice, StoreError> {
        if earlier == file.video || file.consent() == Some(Consent::Named) || !self.is_new(file.video)? {
            return Ok(file.choice);
        }
        let is_kept_out = match self.group_for(file) {
            Some(group) => !self.may_enter(earlier, &group, file.consent())?,
            None => false,
        };
        // The file may be an edit of a film that the user wanted nobody to see.
        let is_deleted = keeping::is_deleted(&self.0.catalogue.store, earlier)?;
        Ok(match self.0.records().protection(earlier)? {
            Protection::OnlyMe => file.choice.within(FileAudience::OnlyMe),
            Protection::MarkedPrivate => file.choice.within(FileAudience::Household),
            _ if is_kept_out || is_deleted => file.choice.within(FileAudience::Household),
            _ => file.choice,
        })
    }

    /// Whether the video of a file becomes visible only to the admins. A video that has owners keeps them.
    pub fn limits_to_admins(self, file: NewFile<'_>) -> Result<bool, StoreError> {
        Ok(file.choice.audience == FileAudience::OnlyMe
            && sole_viewers::of(&self.0.catalogue.store, file.video)?.is_none()
            && self.can_narrow(file)?)
    }

    /// Whether a group gets the file.
    pub fn would_share(self, file: NewFile<'_>) -> Result<bool, StoreError> {
        self.group_for(file).map_or(Ok(false), |group| self.may_enter(file.video, &group, file.consent()))
    }

    /// Records the audience of a file's video.
    pub fn admit(self, file: NewFile<'_>, tx: &mut Transaction) -> Result<Admission, StoreError> {
        let records = self.0.records();
        let is_new = self.is_new(file.video)?;
        // The folder limits a new version, but does not mark the video that a user has shared.
        let is_version = self.0.catalogue.captures.file_versions().pending(file.video)?.is_some();
        if file.choice.audience.is_private()
            && (file.choice.is_named || !is_version)
            && self.can_narrow(file)?
        {
            // Groups can get a video of a site from elsewhere, and a default does not decide about that.
            if !file.choice.is_named
                && file.choice.audience == FileAudience::Household
                && has_public_original(file.video, file.url)
            {
                records.mark_files_private(file.video, tx)?;
            } else {
                records.mark_private(file.video, tx)?;
            }
        } else if is_new {
            // From now on, only sharing widens its audience.
            records.begin(file.video, tx)?;
        }
        let stays_here = Admission { group: self.0.local(), chosen: None };
        let Some(group) = self.group_for(file) else { return Ok(stays_here) };
        // Another file of this import may just have marked the video.
        if file.consent() != Some(Consent::Named)
            && records.facts_after(tx, file.video)?.choice == Choice::Private
        {
            return Ok(stays_here);
        }
        if let Some(consent) = file.consent()
            && records.widen(file.video, &group, (Action::Import, consent), tx)?
        {
            return Ok(Admission { group, chosen: Some(group) });
        }
        if !self.may_enter(file.video, &group, file.consent())? {
            return Ok(stays_here);
        }
        if is_new && file.choice.audience != FileAudience::Unchosen {
            records.widen(file.video, &group, (Action::Import, Consent::Named), tx)?;
        }
        Ok(Admission { group, chosen: None })
    }

    /// Admits a stored file whose folder only a default has kept in the household, and which the user now imports for a group.
    /// Home videos stay, because only the files of a site's videos get the mark that this ends.
    pub fn admit_kept(self, file: NewFile<'_>, tx: &mut Transaction) -> Result<Admission, StoreError> {
        let records = self.0.records();
        if let Some(group) = file.choice.audience.group().filter(|_| file.choice.is_named)
            && records.facts_after(tx, file.video)?.marks_only_files
            && records.protection(file.video)? == Protection::MarkedPrivate
            && !self.0.withdrawn(&group).has_video(file.video)?
            && records.widen(file.video, &group, (Action::Import, Consent::Named), tx)?
        {
            return Ok(Admission { group, chosen: Some(group) });
        }
        self.admit(file, tx)
    }

    /// Whether a private audience of a file applies to its video. Sharing a video would also share a further file of it.
    fn can_narrow(self, file: NewFile<'_>) -> Result<bool, StoreError> {
        Ok(file.choice.is_named
            || self.is_new(file.video)?
            || (file.has_new_content && self.has_capture(file.video)?))
    }

    pub fn group_for(self, file: NewFile<'_>) -> Option<GroupId> {
        let is_published = match self.0.publishes() {
            Publish::Nothing => false,
            Publish::PublicVideos => has_public_original(file.video, file.url),
            Publish::Everything => true,
        };
        let is_default = file.choice.audience == FileAudience::Unchosen;
        file.choice.audience.group().or((is_default && is_published).then(|| self.0.feeds.home()))
    }

    fn may_enter(
        self,
        video: &VideoId,
        group: &GroupId,
        consent: Option<Consent>,
    ) -> Result<bool, StoreError> {
        let records = self.0.records();
        if consent.map(|consent| records.may_widen(video, group, consent)).transpose()? == Some(true) {
            return Ok(true);
        }
        if self.0.withdrawn(group).has_video(video)?
            || records.protection(video)? >= Protection::MarkedPrivate
        {
            return Ok(false);
        }
        let groups = self.0.catalogue.video(video)?.map(|row| records.own_groups(&row)).transpose()?;
        let groups = groups.unwrap_or_default();
        // A video that was shared, and that this node has lost, is handed in again.
        let was_shared = groups.is_empty()
            && records.facts(video)?.choice == Choice::Shared
            && (consent.is_some() || self.0.target(group) == Target::Private);
        Ok(self.is_new(video)? || was_shared || groups.contains(group))
    }

    /// Whether this node has never had a video. The record also outlasts a restore that loses the video.
    fn is_new(self, video: &VideoId) -> Result<bool, StoreError> {
        Ok(audiences::get(&self.0.catalogue.store, &Batch::default(), video)?.is_none()
            && !self.has_capture(video)?)
    }

    fn has_capture(self, video: &VideoId) -> Result<bool, StoreError> {
        let catalogue = &self.0.catalogue;
        catalogue.video(video)?.map_or(Ok(false), |row| Ok(!catalogue.captures.authored(&row)?.is_empty()))
    }
}
