//! The audience of new files: the one that a user names, or the node's default. Pages, the shell and the API share it.

use std::path::Path;

use horahora_archive::audience::{Audience, FileAudience, FileChoice};
use horahora_files::folders::{self, ImportedFolder, LaterFiles, exposed};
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
    services::memberships::{Memberships, ONLY_ME},
    state::NodeParts,
};

/// Precedes `private` or `me` in the field `group` if a form has preselected that audience. Archived videos then keep theirs.
const DEFAULT_PREFIX: &str = "default:";

/// The choices that the form for a folder preselects. Sending them changes nothing that is archived.
#[derive(Debug)]
pub struct FolderDefaults {
    pub audience: FileAudience,
    pub is_in_place: bool,
    /// Whether the closest imported folder imports its later files. `None` if there is no such folder.
    pub is_watched: Option<bool>,
}

/// Resolves and describes the audiences of imports and uploads.
#[derive(Debug, Clone)]
pub struct FileAudiences {
    audience: Audience,
    catalogue: Catalogue,
    config: Config,
    home: GroupId,
    memberships: Memberships,
}

impl FileAudiences {
    pub fn new(parts: &NodeParts, memberships: &Memberships) -> Self {
        Self {
            audience: parts.audience.clone(),
            catalogue: parts.catalogue.clone(),
            config: parts.config.clone(),
            home: parts.feeds.home(),
            memberships: memberships.clone(),
        }
    }

    /// The audience that a field `group` names. An empty one names none.
    #[boxed]
    pub async fn choose(&self, named: &str) -> Result<FileChoice, ApiError> {
        let default = named.strip_prefix(DEFAULT_PREFIX).filter(|rest| ["private", ONLY_ME].contains(rest));
        let named = default.unwrap_or(named);
        if let Some(group) = self.memberships.destination_of_files(named)? {
            let audience =
                if named == ONLY_ME { FileAudience::OnlyMe } else { self.audience.of_group(group) };
            return Ok(FileChoice { audience, is_named: default.is_none() });
        }
        let joined = self.memberships.in_order_of_joining().await;
        let joined: Vec<_> = joined.iter().map(|view| self.audience.of_group(view.id)).collect();
        let audience = default_audience(self.config.settings.now().file_audience, &joined, self.home);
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

    /// An imported folder and its subfolders keep their choices. A folder around it gets the default audience, because nobody
    /// has chosen to share its other files.
    #[boxed]
    pub async fn folder_defaults(&self, folder: &Path) -> Result<FolderDefaults, ApiError> {
        let (store, admissions) = (&self.catalogue.store, self.audience.admissions());
        let joined = self.memberships.joined_groups().await;
        let default = self.choose("").await?.audience;
        let closest = folders::all(store)?.into_iter().rfind(|known| folder.starts_with(&known.path));
        let later = closest.as_ref().map(|known| folders::later_files_in_force(store, &known.path));
        let later = later.transpose()?.flatten();
        let limit = folders::audience_at(store, folder)?;
        let mut audience = if let Some(LaterFiles::Imported(audience)) = later { audience } else { limit };
        if audience == FileAudience::Unchosen || admissions.is_unconfirmed(folder, audience)? {
            audience = default;
        }
        audience = audience.within(limit);
        let is_former = |group: GroupId| group != self.home && joined.iter().all(|view| view.id != group);
        if audience.group().is_some_and(is_former) {
            audience = FileAudience::Household;
        }
        let inner = folders::inside(store, folder)?;
        Ok(FolderDefaults {
            audience,
            // Users delete the files of a folder that they have copied.
            is_in_place: closest
                .map_or_else(|| inner.iter().all(|known| known.is_in_place), |known| known.is_in_place),
            is_watched: later.map(|later| matches!(later, LaterFiles::Imported(_))),
        })
    }

    /// The value of the field `group` that names an audience.
    #[must_use]
    pub fn field_value(&self, audience: FileAudience) -> String {
        match audience {
            FileAudience::OnlyMe => ONLY_ME.to_owned(),
            FileAudience::Household | FileAudience::Unchosen => "private".to_owned(),
            FileAudience::Everybody(group) if group == self.home => "public".to_owned(),
            FileAudience::Friends(group) | FileAudience::Everybody(group) => group.to_string(),
        }
    }

    /// The value of the field `group` that a form preselects. With a private audience, it applies only to new videos.
    #[must_use]
    pub fn default_value(&self, audience: FileAudience) -> String {
        let value = self.field_value(audience);
        if audience.is_private() { format!("{DEFAULT_PREFIX}{value}") } else { value }
    }

    /// Number of the shared videos at a path that wait for an answer about their take-back.
    pub fn count_exposed(&self, path: &Path) -> Result<usize, ApiError> {
        Ok(exposed::all(&self.catalogue.store)?.iter().filter(|one| one.file().starts_with(path)).count())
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
            ("private", _) => self.memberships.household_label(),
            ("group", Some(name)) => tr("audience-private-group").with("name", name),
            ("group", None) => tr("audience-removed-group"),
            ("public", Some(name)) => tr("audience-public-group").with("name", name),
            ("public", None) => tr("audience-everybody"),
            _ => tr("audience-if-public"),
        }
    }
}

/// `joined` are the node's groups in the order in which it joined them.
fn default_audience(stored: DefaultAudience, joined: &[FileAudience], home: GroupId) -> FileAudience {
    let is_private = |group: &FileAudience| matches!(group, FileAudience::Friends(_));
    let mut joined = joined.iter().copied();
    match stored {
        DefaultAudience::OnlyMe => FileAudience::OnlyMe,
        DefaultAudience::Household => FileAudience::Household,
        DefaultAudience::Friends => joined.find(is_private).unwrap_or(FileAudience::Household),
        DefaultAudience::Everybody => {
            joined.find(|group| !is_private(group)).unwrap_or(FileAudience::Everybody(home))
        }
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec};

    use super::{FileAudience::*, *};

    #[test]
    fn only_the_setting_gives_files_to_a_group() {
        let [home, club, family] = [b"a", b"b", b"c"].map(|name| Cid::of(Codec::DagCbor, name));
        let joined = [Everybody(club), Friends(family)];
        for (stored, alone, in_groups) in [
            (DefaultAudience::OnlyMe, OnlyMe, OnlyMe),
            (DefaultAudience::default(), Household, Household),
            (DefaultAudience::Friends, Household, Friends(family)),
            (DefaultAudience::Everybody, Everybody(home), Everybody(club)),
        ] {
            assert_eq!(default_audience(stored, &[], home), alone);
            assert_eq!(default_audience(stored, &joined, home), in_groups);
        }
    }
}
