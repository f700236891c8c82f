//! Chooses the form in which a video is stored, as a function of plain facts.

/// The place of a node's blobs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Storage {
    Folder,
    Bucket,
    /// Another node uses the same place, and would not find the blobs of a new pack.
    SharedFolder,
    SharedBucket,
}

/// The media of a pack.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// A file that the node wrote.
    Own,
    /// A file of the user.
    InPlace,
    /// The chunks of the originals, in a bucket.
    Chunks,
}

/// The originals of a video, as they are stored now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Current {
    /// They have no pack, and chunks are missing.
    Absent,
    Loose,
    Intact(Form),
    Damaged(Form),
    /// The disk of a file in place is missing.
    Unmounted,
}

/// The use that may be made of a verified file with the originals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Offer {
    /// There is no such file.
    None,
    /// It may be gone afterwards.
    Copy,
    InPlace,
    /// It stays in place, and may replace a copy that was made from it, or that came from members who still have the video.
    Replacement,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Leave,
    /// The pack stays, and gets the renditions and side files that it lacks.
    Extend,
    /// The pack becomes loose blobs, whose form is then chosen again.
    Unpack,
    /// A new pack replaces any earlier one.
    Write(Form),
}

pub(super) fn choose(storage: Storage, current: Current, offer: Offer) -> Action {
    use Current::{Damaged, Intact, Loose, Unmounted};
    use Storage::{Bucket, Folder, SharedBucket, SharedFolder};
    match (storage, current, offer) {
        (_, Unmounted, Offer::None) => Action::Leave,
        // A bucket was set or removed since the pack was written.
        (Bucket | SharedBucket, Intact(Form::Own) | Damaged(Form::Own), _)
        | (Folder | SharedFolder, Intact(Form::Chunks) | Damaged(Form::Chunks), _) => Action::Unpack,
        // After an import as a copy, users delete their files.
        (Folder, Intact(Form::InPlace), Offer::Copy) => Action::Write(Form::Own),
        (_, Intact(Form::InPlace), Offer::Copy) => Action::Unpack,
        (SharedFolder | SharedBucket, ..) => Action::Leave,
        (Folder, Intact(Form::Own), Offer::Replacement) => Action::Write(Form::InPlace),
        (_, Intact(_), _) => Action::Extend,
        (Bucket, ..) => Action::Write(Form::Chunks),
        // The node does not give up a copy of its own for a file that it does not control.
        (Folder, Loose | Damaged(Form::Own), Offer::InPlace) | (Folder, _, Offer::None | Offer::Copy) => {
            Action::Write(Form::Own)
        }
        (Folder, _, Offer::InPlace | Offer::Replacement) => Action::Write(Form::InPlace),
    }
}

#[cfg(test)]
mod tests {
    use super::{Current::*, Form::*, *};

    /// The columns are a folder, a bucket, a shared folder and a shared bucket. Each has one letter for no file, a file to
    /// copy, a file in place and a replacement: leave (`-`), extend, unpack, or write the form own, in place or chunks.
    const TABLE: [(Current, &str); 9] = [
        (Absent, "OOII CCCC ---- ----"),
        (Loose, "OOOI CCCC ---- ----"),
        (Intact(Own), "eeeI uuuu ---- uuuu"),
        (Damaged(Own), "OOOI uuuu ---- uuuu"),
        (Intact(InPlace), "eOee euee -u-- -u--"),
        (Damaged(InPlace), "OOII CCCC ---- ----"),
        (Unmounted, "-OII -CCC ---- ----"),
        (Intact(Chunks), "uuuu eeee uuuu ----"),
        (Damaged(Chunks), "uuuu CCCC uuuu ----"),
    ];

    #[test]
    fn every_combination_of_facts_has_its_form() {
        let letter = |action| match action {
            Action::Leave => '-',
            Action::Extend => 'e',
            Action::Unpack => 'u',
            Action::Write(Own) => 'O',
            Action::Write(InPlace) => 'I',
            Action::Write(Chunks) => 'C',
        };
        let storages = [Storage::Folder, Storage::Bucket, Storage::SharedFolder, Storage::SharedBucket];
        let offers = [Offer::None, Offer::Copy, Offer::InPlace, Offer::Replacement];
        for (current, expected) in TABLE {
            let column =
                |storage| String::from_iter(offers.map(|offer| letter(choose(storage, current, offer))));
            assert_eq!(storages.map(column).join(" "), expected, "{current:?}");
        }
    }
}
