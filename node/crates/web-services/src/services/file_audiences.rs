//! The audience of new files: the one that a user names, or the node's default. Pages, the shell and the API share it.

use std::{collections::BTreeMap, path::Path};

use horahora_archive::audience::{Audience, FileAudience, FileChoice};
use horahora_files::folders::{self, ImportedFolder};
use horahora_ledger::{
    catalogue::Catalogue,
    group_mirrors::{self, rows::Topic},
};
use horahora_plan::mirror::allowed_since;
use horahora_protocol::group::GroupId;
use horahora_system::{
    boxed,
    settings::{DefaultAudience, Publish},
};
use horahora_user_actions::config::Config;
use horahora_web::{Text, tr};

use crate::{
    error::ApiError,
    services::{
        memberships::{Memberships, ONLY_ME},
        settings::Settings,
    },
    state::NodeParts,
};

const SETTING: &str = "file_audience";

/// The default of an interface on a node that stores none. Released scripts rely on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fallback {
    /// The group that this node joined first.
    FirstGroup,
    /// That group, if it is private.
    FirstGroupIfPrivate,
    /// The setting `publish` decides.
    Publish,
}

/// Resolves and describes the audiences of imports and uploads.
#[derive(Debug, Clone)]
pub struct FileAudiences {
    audience: Audience,
    catalogue: Catalogue,
    config: Config,
    home: GroupId,
    memberships: Memberships,
    settings: Settings,
}

impl FileAudiences {
    pub fn new(parts: &NodeParts, memberships: &Memberships, settings: &Settings) -> Self {
        Self {
            audience: parts.audience.clone(),
            catalogue: parts.catalogue.clone(),
            config: parts.config.clone(),
            home: parts.feeds.home(),
            memberships: memberships.clone(),
            settings: settings.clone(),
        }
    }

    /// The audience that a field `group` names. An empty one names none.
    #[boxed]
    pub async fn choose(&self, named: &str, fallback: Fallback) -> Result<FileChoice, ApiError> {
        if let Some(group) = self.memberships.destination_of_files(named)? {
            let audience =
                if named == ONLY_ME { FileAudience::OnlyMe } else { self.audience.of_group(group) };
            return Ok(FileChoice { audience, is_named: true });
        }
        let joined = self.memberships.in_order_of_joining().await;
        let joined: Vec<_> = joined.iter().map(|view| self.audience.of_group(view.id)).collect();
        let audience =
            default_audience(self.config.settings.now().file_audience, fallback, &joined, self.home);
        Ok(FileChoice { audience: self.after_takeover(audience)?, is_named: false })
    }

    /// Replaces a default group that this node has taken over. The files of a private one reach only a successor whose mirror
    /// would have copied them.
    fn after_takeover(&self, default: FileAudience) -> Result<FileAudience, ApiError> {
        let Some(source) = default.group().filter(|group| *group != self.home) else { return Ok(default) };
        let Some(successor) = self.memberships.successor(&source) else { return Ok(default) };
        let topic = Topic::PersonalConsent(self.catalogue.me());
        let is_allowed = self.catalogue.groups().is_public(&source)
            || allowed_since(&group_mirrors::decisions(&self.catalogue, &source, topic, &successor)?)
                .is_some();
        Ok(if is_allowed { self.audience.of_group(successor) } else { FileAudience::Household })
    }

    /// The value of the field `group` that a form for files preselects. A folder's own audience narrows it.
    #[boxed]
    pub async fn preselected(&self, folder: Option<&Path>) -> Result<String, ApiError> {
        let settings = self.config.settings.now();
        let mut choice = self.choose("", Fallback::FirstGroup).await?;
        choice.audience = match (settings.file_audience, settings.publish, choice.audience) {
            (Some(_), _, audience) => audience,
            (None, Publish::Everything, FileAudience::Unchosen) => FileAudience::Everybody(self.home),
            (None, Publish::Everything, audience) => audience,
            // A file is sent as soon as it is chosen or dropped, so no group gets it unasked.
            (None, ..) => FileAudience::Household,
        };
        if let Some(folder) = folder {
            choice = self.audience.admissions().at_path(folder, choice)?;
        }
        Ok(match choice.audience {
            FileAudience::OnlyMe => ONLY_ME.to_owned(),
            FileAudience::Household | FileAudience::Unchosen => "private".to_owned(),
            FileAudience::Everybody(group) if group == self.home => "public".to_owned(),
            FileAudience::Friends(group) | FileAudience::Everybody(group) => group.to_string(),
        })
    }

    /// Makes the household the default, unless the admin has chosen one. Call it only when a person sets up or confirms.
    /// A read-only `config.toml` must not fail a join that has happened.
    pub fn default_to_household(&self) {
        let household = BTreeMap::from([(SETTING.to_owned(), "household".to_owned())]);
        if self.config.settings.now().file_audience.is_none()
            && let Err(error) = self.settings.set(&household)
        {
            tracing::warn!("could not make the household the default for new files: {}", error.said());
        }
    }

    /// Creates a group. If a person has answered whether it takes links, it does not become the audience of later imports either.
    #[boxed]
    pub async fn create_group(
        &self,
        name: &str,
        is_private: bool,
        copies: u32,
        takes_links: Option<bool>,
    ) -> Result<GroupId, ApiError> {
        let group = self.memberships.create(name, is_private, copies, takes_links).await?;
        if takes_links.is_some() {
            self.default_to_household();
        }
        Ok(group)
    }

    /// The default audience of links.
    pub fn of_links(&self) -> Result<FileAudience, ApiError> {
        let links = self.audience.link_default();
        Ok(links.audience_of(links.group()?))
    }

    /// The folders and files below a folder whose audience is narrower than this one.
    pub fn narrower_inside(
        &self,
        folder: &Path,
        audience: FileAudience,
    ) -> Result<Vec<ImportedFolder>, ApiError> {
        let mut inner = folders::inside(&self.catalogue.store, folder)?;
        inner.iter_mut().for_each(|folder| folder.audience = audience.within(folder.audience));
        inner.retain(|folder| folder.audience != audience);
        Ok(inner)
    }

    /// The name of an audience in the API, and that of its group.
    pub fn names(&self, audience: FileAudience) -> (&'static str, Option<String>) {
        let group = audience.group().filter(|group| *group != self.home);
        let name = group.and_then(|group| self.catalogue.groups().get(&group)).map(|view| view.name.clone());
        let visibility = match (audience, self.audience.publishes()) {
            (FileAudience::OnlyMe, _) => ONLY_ME,
            (FileAudience::Household, _) | (FileAudience::Unchosen, Publish::Nothing) => "private",
            (FileAudience::Friends(_), _) => "group",
            (FileAudience::Everybody(_), _) | (FileAudience::Unchosen, Publish::Everything) => "public",
            (FileAudience::Unchosen, Publish::PublicVideos) => "public-videos",
        };
        (visibility, name)
    }

    /// The name of an audience on pages.
    pub fn label(&self, audience: FileAudience) -> Text {
        match self.names(audience) {
            (ONLY_ME, _) => tr("audience-only-me"),
            ("private", _) => tr("audience-only-node"),
            ("group", name) => tr("audience-private-group").with("name", name.unwrap_or_default()),
            ("public", Some(name)) => tr("audience-public-group").with("name", name),
            ("public", None) => tr("audience-everybody"),
            _ => tr("audience-if-public"),
        }
    }
}

/// `joined` are the node's groups in the order in which it joined them.
fn default_audience(
    stored: Option<DefaultAudience>,
    fallback: Fallback,
    joined: &[FileAudience],
    home: GroupId,
) -> FileAudience {
    let is_private = |group: &FileAudience| matches!(group, FileAudience::Friends(_));
    let mut joined = joined.iter().copied();
    match (stored, fallback) {
        (Some(DefaultAudience::OnlyMe), _) => FileAudience::OnlyMe,
        (Some(DefaultAudience::Household), _) => FileAudience::Household,
        (Some(DefaultAudience::Friends), _) => joined.find(is_private).unwrap_or(FileAudience::Household),
        (Some(DefaultAudience::Everybody), _) => {
            joined.find(|group| !is_private(group)).unwrap_or(FileAudience::Everybody(home))
        }
        (None, Fallback::FirstGroup) => joined.next().unwrap_or(FileAudience::Unchosen),
        (None, Fallback::FirstGroupIfPrivate) => {
            joined.next().filter(is_private).unwrap_or(FileAudience::Unchosen)
        }
        (None, Fallback::Publish) => FileAudience::Unchosen,
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec};

    use super::{FileAudience::*, *};

    #[test]
    fn a_stored_default_is_the_same_for_every_interface() {
        let [home, club, family] = [b"a", b"b", b"c"].map(|name| Cid::of(Codec::DagCbor, name));
        let joined = [Everybody(club), Friends(family)];
        let fallbacks = [Fallback::FirstGroup, Fallback::FirstGroupIfPrivate, Fallback::Publish];
        let defaults = |stored, joined: &[FileAudience]| {
            fallbacks.map(|fallback| default_audience(stored, fallback, joined, home))
        };
        for (stored, alone, in_groups) in [
            (DefaultAudience::OnlyMe, OnlyMe, OnlyMe),
            (DefaultAudience::Household, Household, Household),
            (DefaultAudience::Friends, Household, Friends(family)),
            (DefaultAudience::Everybody, Everybody(home), Everybody(club)),
        ] {
            assert_eq!(defaults(Some(stored), &[]), [alone; 3]);
            assert_eq!(defaults(Some(stored), &joined), [in_groups; 3]);
        }
        assert_eq!(defaults(None, &[]), [Unchosen; 3]);
        assert_eq!(defaults(None, &joined), [Everybody(club), Unchosen, Unchosen]);
        assert_eq!(defaults(None, &joined[1..]), [Friends(family), Friends(family), Unchosen]);
    }
}
