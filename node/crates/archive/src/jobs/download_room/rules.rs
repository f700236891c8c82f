//! The rules for the space of a download, as functions of plain facts.

/// Size that is assumed until a group has its first video.
const UNKNOWN_BYTES: u64 = 100_000_000;
/// A download reserves this multiple of the mean size, because its own size is unknown.
const MARGIN: u64 = 2;
/// Maximum reservation. A few large films must not stop all downloads.
const MAX_RESERVED_BYTES: u64 = 1 << 30;
/// The downloaded file and its segments are on the disk at the same time.
pub(super) const WORK_FACTOR: u64 = 2;

/// The reason for a download. Later variants get more space.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Purpose {
    /// The group mirrors the video.
    Mirror,
    /// Only other members have requested the video.
    Others,
    /// This node has requested the video.
    Own,
}

/// The space of this node for the downloads of one group, in bytes.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Rooms {
    /// Whether the group has other members.
    pub(super) is_shared: bool,
    /// Free space of the data folder.
    pub(super) writable: u64,
    /// The unused part of the group's budget, if there is one.
    pub(super) budget_left: Option<u64>,
    /// Space under the budget and all limits of the node.
    pub(super) room: u64,
    pub(super) mirror_room: u64,
    /// Size of the copies that this node still has to make. They come before new videos.
    pub(super) owed: u64,
    /// Mean size of the group's videos, or 0.
    pub(super) video_bytes: u64,
}

impl Rooms {
    /// The space that the budget and `mirror_gb` leave.
    pub(super) fn allowed(self, purpose: Purpose) -> u64 {
        match purpose {
            Purpose::Mirror => self.mirror_room,
            Purpose::Others => self.room,
            Purpose::Own => self.budget_left.unwrap_or(u64::MAX),
        }
    }

    fn free(self, purpose: Purpose) -> u64 {
        let on_disk = self.writable / WORK_FACTOR;
        match (purpose, self.budget_left) {
            // No other member could do the download, so it starts whenever the disk has any space.
            (Purpose::Own, None) if !self.is_shared => u64::MAX,
            (Purpose::Own, None) => on_disk,
            _ => self.allowed(purpose).saturating_sub(self.owed).min(on_disk),
        }
    }

    /// The space that one download of unknown size reserves.
    pub(crate) fn reservation(self) -> u64 {
        self.video_bytes.saturating_mul(MARGIN).min(MAX_RESERVED_BYTES)
    }

    /// Whether a download may start. `bytes` is its size, if that is known.
    pub(crate) fn fits(self, purpose: Purpose, bytes: Option<u64>) -> bool {
        self.free(purpose) >= bytes.unwrap_or(0).max(self.reservation()).max(1)
    }

    /// Number of downloads that may run at the same time.
    pub(crate) fn slots(self, purpose: Purpose) -> usize {
        let free = self.free(purpose);
        let slots = free.checked_div(self.reservation()).unwrap_or_else(|| free.div_ceil(UNKNOWN_BYTES));
        usize::try_from(slots).unwrap_or(usize::MAX)
    }
}

/// The copies that other members' downloads are about to need. Without space for them, a group would fill up with single copies.
#[derive(Debug, Clone, Copy)]
pub(super) struct UpcomingCopies {
    pub(super) videos: u64,
    /// Number of copies of each video besides the first.
    pub(super) extra_copies: u64,
    /// Number of members that share these copies.
    pub(super) takers: u64,
}

impl UpcomingCopies {
    /// This node's share of them, and the space that its last copy needs while it is fetched.
    pub(super) fn bytes(self, video_bytes: u64) -> u64 {
        let copies = self.extra_copies.min(self.takers);
        if copies == 0 {
            return 0;
        }
        let share = (self.videos * copies).div_ceil(self.takers);
        video_bytes.min(MAX_RESERVED_BYTES).saturating_mul(share + WORK_FACTOR)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_reserves_its_share_of_the_upcoming_copies() {
        for (videos, extra_copies, takers, expected) in
            [(4, 0, 1, 0), (4, 1, 0, 0), (0, 1, 1, 20), (4, 1, 1, 60), (4, 3, 1, 60), (60, 1, 29, 50)]
        {
            assert_eq!(UpcomingCopies { videos, extra_copies, takers }.bytes(10), expected);
        }
    }

    #[test]
    fn each_purpose_has_its_own_limit() {
        let roomy = Rooms {
            is_shared: true,
            writable: 200,
            room: 80,
            mirror_room: 20,
            video_bytes: 10,
            ..Rooms::default()
        };
        for (rooms, expected) in [
            (roomy, [1, 4, 5]),
            (Rooms { room: 0, mirror_room: 0, ..roomy }, [0, 0, 5]),
            (Rooms { owed: 70, ..roomy }, [0, 0, 5]),
            (Rooms { budget_left: Some(80), owed: 30, ..roomy }, [0, 2, 2]),
            (Rooms { writable: 39, ..roomy }, [0, 0, 0]),
            (Rooms { video_bytes: 0, mirror_room: 0, ..roomy }, [0, 1, 1]),
        ] {
            let purposes = [Purpose::Mirror, Purpose::Others, Purpose::Own];
            assert_eq!(purposes.map(|purpose| rooms.slots(purpose)), expected, "{rooms:?}");
            assert_eq!(purposes.map(|purpose| rooms.fits(purpose, None)), expected.map(|slots| slots > 0));
        }
        assert_eq!([80, 81].map(|bytes| roomy.fits(Purpose::Others, Some(bytes))), [true, false]);
    }

    #[test]
    fn a_node_on_its_own_is_limited_only_by_a_budget() {
        let alone = Rooms { video_bytes: 10, ..Rooms::default() };
        assert!(alone.fits(Purpose::Own, None));
        assert!(!Rooms { budget_left: Some(19), writable: 200, ..alone }.fits(Purpose::Own, None));
    }
}
