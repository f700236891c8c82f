//! The record of what each user handed in, and whom they allowed to see it. It follows from the steps alone: no node is asked.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use horahora_protocol::Cid;

/// The bytes of one file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Clip {
    /// The number in the file's name and in its video stream. It stays when the file is tagged.
    pub(super) number: usize,
    /// Each file is a single chunk.
    pub(super) chunk: Cid,
    pub(super) bytes: u64,
    pub(super) is_personal: bool,
}

/// The audiences, narrowest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Audience {
    OnlyMe,
    Household,
    Group,
}

/// A clip that a user has imported. Where the manual allows several results, the two audiences differ.
#[derive(Debug, Clone, Copy)]
pub(super) struct Entry {
    /// The audience that must get the clip.
    pub(super) required: Audience,
    /// The widest audience that may get it.
    pub(super) allowed: Audience,
    /// Whether the user chose to keep it from the group.
    is_marked: bool,
    /// Whether the node has to store it. That ends when the user changes the file in place, or loses the data folder.
    pub(super) is_stored: bool,
    pub(super) is_in_place: bool,
}

/// The limits that an imported folder sets for its new files.
#[derive(Debug, Clone, Copy)]
struct Folder {
    /// The audience of the last import that named one.
    named: Option<Audience>,
    /// A node may also apply its default, or the audience of a later import of a wider folder.
    narrowest: Audience,
}

/// The record of one user.
#[derive(Debug, Default)]
pub(super) struct Record {
    pub(super) is_member: bool,
    /// Whether the user set the node up or joined on a page, which makes Household the default.
    pub(super) has_default: bool,
    /// The files on the user's disk.
    pub(super) files: BTreeMap<PathBuf, Clip>,
    pub(super) entries: BTreeMap<Clip, Entry>,
    /// The clip that each path had at its last import.
    imported: BTreeMap<PathBuf, Clip>,
    folders: BTreeMap<PathBuf, Folder>,
}

impl Record {
    /// Adds, replaces or deletes a file.
    pub(super) fn set_file(&mut self, path: &Path, clip: Option<Clip>) {
        let old = match clip {
            Some(clip) => self.files.insert(path.to_owned(), clip),
            None => self.files.remove(path),
        };
        if let Some(entry) = old.and_then(|old| self.entries.get_mut(&old)) {
            entry.is_stored &= !entry.is_in_place;
            entry.is_in_place = false;
        }
    }

    pub(super) fn import(&mut self, folder: &Path, named: Option<Audience>, is_in_place: bool) {
        for (path, clip) in self.files.clone().into_iter().filter(|(path, _)| path.starts_with(folder)) {
            let new = self.new_entry(&path, folder, named);
            let previous = self.imported.insert(path, clip).and_then(|old| self.entries.get(&old));
            let entry = match (self.entries.get(&clip), previous) {
                (Some(known), _) => repeated(*known, new, named, clip),
                (None, Some(previous)) => changed(*previous, new, named),
                (None, None) => new,
            };
            self.entries.insert(clip, Entry { is_stored: true, is_in_place, ..entry });
        }
        let narrowest = self.new_entry(folder, folder, named).required;
        if named.is_none() {
            // A script on a node without a group chooses nothing for later files.
            let around = folder.ancestors().filter_map(|path| self.folders.get(path));
            let limit = around.map(|folder| folder.narrowest).fold(Audience::Group, Ord::min);
            let narrowest = if self.has_default || self.is_member { narrowest } else { limit };
            let known = self.folders.entry(folder.to_owned()).or_insert(Folder { named, narrowest });
            if known.named.is_none() {
                known.narrowest = known.narrowest.min(narrowest);
            }
            return;
        }
        self.folders.insert(folder.to_owned(), Folder { named, narrowest });
        for (_, inner) in self.folders.iter_mut().filter(|(path, _)| path.starts_with(folder)) {
            inner.narrowest = inner.narrowest.min(narrowest);
        }
    }

    /// Shares one clip, or takes it back.
    pub(super) fn set_audience(&mut self, clip: Clip, audience: Audience) {
        let is_marked = audience < Audience::Group;
        self.entries.entry(clip).and_modify(|entry| {
            *entry = Entry { required: audience, allowed: audience, is_marked, ..*entry }
        });
    }

    /// The user confirms that all videos of the household go to the group.
    pub(super) fn share_household(&mut self) {
        for entry in self.entries.values_mut().filter(|entry| entry.allowed >= Audience::Household) {
            entry.allowed = Audience::Group;
            entry.is_marked = false;
            if entry.is_stored && entry.required == Audience::Household {
                entry.required = Audience::Group;
            }
        }
    }

    /// A script adds the node's videos to the group. It cannot be asked, so only marked videos are sure to stay.
    pub(super) fn share_unmarked(&mut self) {
        for entry in self.entries.values_mut().filter(|entry| !entry.is_marked) {
            entry.allowed = Audience::Group;
        }
    }

    pub(super) fn lose_data_folder(&mut self) {
        self.entries.values_mut().for_each(|entry| entry.is_stored = false);
    }

    /// Whether the node can get a clip without the network.
    pub(super) fn has_at_hand(&self, clip: &Clip) -> bool {
        self.entries.get(clip).is_some_and(|entry| entry.is_stored || entry.is_in_place)
    }

    /// The entry for a file that the node has not seen before.
    fn new_entry(&self, path: &Path, imported: &Path, named: Option<Audience>) -> Entry {
        let is_scripted_member = self.is_member && !self.has_default;
        let audience =
            named.unwrap_or(if is_scripted_member { Audience::Group } else { Audience::Household });
        // A named audience replaces that of the folder itself, but not those of its subfolders.
        let around = path.ancestors().take_while(|folder| named.is_none() || *folder != imported);
        let limits: Vec<_> = around.filter_map(|folder| self.folders.get(folder)).collect();
        let nearest = limits.iter().find_map(|folder| folder.named);
        Entry {
            required: limits.iter().map(|folder| folder.narrowest).fold(audience, Ord::min),
            allowed: nearest.into_iter().fold(audience, Ord::min),
            is_marked: named.into_iter().chain(nearest).any(|audience| audience < Audience::Group),
            is_stored: true,
            is_in_place: false,
        }
    }
}

/// The entry of a clip after a further import. `new` is the entry that a new file would get.
fn repeated(known: Entry, new: Entry, named: Option<Audience>, clip: Clip) -> Entry {
    match named {
        Some(Audience::Group) if !(known.is_marked || (clip.is_personal && known.is_stored)) => {
            Entry { allowed: known.allowed.max(new.allowed), ..known }
        }
        None | Some(Audience::Group) => known,
        // An import takes nothing back.
        Some(_) if known.required == Audience::Group => known,
        Some(audience) => Entry {
            required: known.required.min(audience),
            is_marked: known.allowed < Audience::Group,
            ..known
        },
    }
}

/// The entry of a file that replaced another one.
fn changed(previous: Entry, new: Entry, named: Option<Audience>) -> Entry {
    let allowed = match named {
        None | Some(Audience::Group) if previous.allowed == Audience::Group => Audience::Group,
        Some(_) if !previous.is_marked => new.allowed,
        _ => new.allowed.min(previous.allowed),
    };
    let is_marked = allowed < Audience::Group && (new.is_marked || previous.is_marked);
    Entry { required: new.required.min(previous.required), allowed, is_marked, ..new }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::{Audience::*, *};

    /// Writes a file, imports `/all`, and returns the audiences of the file.
    fn import(record: &mut Record, path: &str, content: &str, named: Option<Audience>) -> [Audience; 2] {
        let clip =
            Clip { number: 1, chunk: Cid::of(Codec::Raw, content.as_bytes()), bytes: 1, is_personal: true };
        record.set_file(Path::new(path), Some(clip));
        record.import(Path::new("/all"), named, false);
        [record.entries[&clip].required, record.entries[&clip].allowed]
    }

    #[test]
    fn only_a_named_group_shares_and_only_new_files_outside_private_folders() {
        let record = &mut Record { is_member: true, has_default: true, ..Record::default() };
        record.import(Path::new("/all/private"), Some(OnlyMe), false);
        assert_eq!(import(record, "/all/a", "a", Some(Household)), [Household; 2]);
        assert_eq!(import(record, "/all/a", "a", Some(Group)), [Household; 2]);
        assert_eq!(import(record, "/all/a", "tagged", Some(Group)), [Household; 2]);
        assert_eq!(import(record, "/all/b", "b", Some(Group)), [Group; 2]);
        assert_eq!(import(record, "/all/c", "c", None), [Household; 2]);
        assert_eq!(import(record, "/all/private/d", "d", Some(Group)), [OnlyMe; 2]);
    }

    #[test]
    fn a_scripted_member_shares_only_new_files() {
        let record = &mut Record::default();
        assert_eq!(import(record, "/all/a", "a", None), [Household; 2]);
        record.is_member = true;
        assert_eq!(import(record, "/all/a", "a", None), [Household; 2]);
        assert_eq!(import(record, "/all/b", "b", None), [Group; 2]);
    }
}
