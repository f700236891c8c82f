//! The item that the path of a route names. The gate finds that item, and checks who may see it.

/// The kind of item that a route is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Subject {
    /// The path has no parameter. A handler of a list filters its items.
    None,
    /// `{video}`: a video of this node.
    Video,
    /// `{video}`: a video that this node need not have, because the route looks for it on other nodes, blocks it, or
    /// also serves listed files.
    AnyVideo,
    /// `{manifest}`: a revision of a capture.
    Manifest,
    /// `{capture}`: a capture that may be unfinished.
    Capture,
    /// `{cid}`: any data of a capture.
    Blob,
    /// `{request}`
    Request,
    /// `{group}`
    Group,
    /// An item that the handler gets from a service, with the caller, a pass or the key of a share link. Examples are lists,
    /// uploads, and the items of Jellyfin apps.
    Record,
    /// A name that leads to no video, such as that of an asset or a site. The role is enough.
    Name,
}

impl Subject {
    /// The position of the item's ID among the parts of a path, if the gate checks the item.
    ///
    /// # Panics
    /// If the subject does not fit the parameters of the pattern.
    pub(super) fn position_in(self, pattern: &str) -> Option<usize> {
        assert!(
            (self == Self::None) != pattern.contains('{'),
            "the route {pattern} has the subject {self:?}. Exactly the routes with a parameter need one: use `Need::of`"
        );
        let parameter = match self {
            Self::Video | Self::AnyVideo => "{video}",
            Self::Manifest => "{manifest}",
            Self::Capture => "{capture}",
            Self::Blob => "{cid}",
            Self::Request => "{request}",
            Self::Group => "{group}",
            Self::None | Self::Record | Self::Name => return None,
        };
        let position = pattern.split('/').position(|part| part == parameter);
        assert!(position.is_some(), "the route {pattern} lacks the parameter {parameter} of its subject");
        position
    }

    /// Whether the route returns the data of a video, and not its details.
    pub(super) fn is_data(self) -> bool {
        matches!(self, Self::Manifest | Self::Capture | Self::Blob)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_subject_finds_its_parameter() {
        assert_eq!(Subject::Manifest.position_in("/media/{manifest}/{rendition}/{file}"), Some(2));
        assert_eq!(Subject::Record.position_in("/lists/{list}"), None);
        assert_eq!(Subject::None.position_in("/lists"), None);
    }

    #[test]
    #[should_panic(expected = "Exactly the routes with a parameter need one")]
    fn a_route_with_a_parameter_needs_a_subject() {
        Subject::None.position_in("/clips/{clip}");
    }

    #[test]
    #[should_panic(expected = "lacks the parameter {video}")]
    fn a_subject_needs_its_parameter() {
        Subject::Video.position_in("/clips/{clip}");
    }
}
