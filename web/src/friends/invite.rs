//! The page that invites a friend, and shows the new ticket.

use askama::Template;

use crate::{EncryptedView, Frame, GroupForms, GroupView};

#[derive(Debug, Clone, Default)]
pub struct InvitePage {
    pub frame: Frame,
    /// The groups of this node.
    pub groups: Vec<GroupView>,
    /// The question about encrypted copies.
    pub encrypted: EncryptedView,
    /// The name of the audience that new links have at present.
    pub links_audience: String,
    pub forms: GroupForms,
}

impl InvitePage {
    /// The group of the next ticket. None if the ticket creates a private group. Only a private group exchanges encrypted
    /// copies, so a public one must be chosen.
    fn ticket_group(&self) -> Option<&GroupView> {
        let groups = || self.groups.iter().filter(|group| group.may_invite);
        groups()
            .find(|group| group.id == self.forms.invite_group)
            .or_else(|| groups().find(|group| group.private))
    }

    /// Whether the form for tickets offers to add existing videos to the group, and whether this is preselected. Without
    /// them, new members see an empty archive. Publishing is never preselected.
    fn offers_videos(&self) -> Option<bool> {
        let offer = match self.ticket_group() {
            Some(group) => (!group.own && group.others > 0).then_some(false),
            None => self.forms.make_videos,
        };
        offer.map(|by_default| self.forms.is_ticked("videos", by_default))
    }

    fn ticks_encrypted_copies(&self) -> bool {
        self.forms.is_ticked("encrypted_copies", self.encrypted.choice.is_none())
    }

    /// The question about encrypted copies, if the next ticket is for a private group.
    fn offers_encrypted_copies(&self) -> Option<&EncryptedView> {
        self.ticket_group().is_none_or(|group| group.private).then_some(&self.encrypted)
    }
}

#[derive(Template)]
#[template(path = "invite.html")]
struct Full<'a> {
    page: &'a InvitePage,
    here: &'static str,
}

pub fn invite(page: &InvitePage) -> String {
    crate::render(&Full { page, here: "friends" })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(id: &str) -> GroupView {
        let (own, private) = (id == "own", id == "private");
        GroupView { id: id.into(), own, private, may_invite: true, others: 3, ..GroupView::default() }
    }

    #[test]
    fn tickets_default_to_a_private_group_and_never_preselect_publishing() {
        for (groups, chosen, expected, videos) in [
            ("own", "", None, Some(true)),
            ("own", "own", Some("own"), None),
            ("public own", "", None, Some(true)),
            ("public private own", "", Some("private"), Some(false)),
            ("public private own", "public", Some("public"), Some(false)),
        ] {
            let forms =
                GroupForms { invite_group: chosen.into(), make_videos: Some(true), ..GroupForms::default() };
            let page =
                InvitePage { groups: groups.split(' ').map(group).collect(), forms, ..InvitePage::default() };
            assert_eq!(page.ticket_group().map(|group| group.id.as_str()), expected, "{groups}");
            assert_eq!(page.offers_videos(), videos, "{groups}");
        }
    }
}
