//! Tests Friends and the pages of groups.

use horahora_web::{
    DownloadsPage, FollowedRow, Frame, FriendProblem, FriendRow, FriendsPage, GroupForms, GroupMark,
    GroupPage, GroupView, InvitePage, JoinView, Link, MemberRow, NewGroupPage, RequestRow, RulesForm,
    StateView, TicketView, WatchPage, asset, downloads, friends, friends_live, group_live, invite, new_group,
    watch,
};

const EVIL: &str = "<script>alert(1)</script>\"'&";

fn member(number: usize) -> MemberRow {
    let (reach, role) = match number {
        0 => (Link::Here, "admin"),
        2 => (Link::Relayed, "follower"),
        3 => (Link::Lost, "member"),
        _ => (Link::Direct, "member"),
    };
    MemberRow {
        id: format!("12D3KooWGRUVh7Kp2xvQn5dR8sYbTz4LmEw9Jc3Fa6Hk1Pq7{number:03}"),
        name: format!("node-{number}"),
        role: role.into(),
        here: number == 0,
        reach,
        can_rule: number > 0,
        ..MemberRow::default()
    }
}

fn group(members: usize) -> GroupView {
    GroupView {
        id: "bafyg".into(),
        name: "Keepers".into(),
        private: true,
        role: "admin".into(),
        members: (0..members).map(member).collect(),
        may_invite: true,
        ..GroupView::default()
    }
}

fn frame(logged_in: bool) -> Frame {
    Frame { node_name: "node-0".into(), logged_in, asks: logged_in, decides: logged_in, ..Frame::default() }
}

fn page(logged_in: bool, group: GroupView) -> GroupPage {
    let (id, name) = (group.id.clone(), group.name.clone());
    GroupPage { frame: frame(logged_in), id, name, joined: Some(group), ..GroupPage::default() }
}

fn group_html(logged_in: bool, group: GroupView) -> String {
    horahora_web::group(&page(logged_in, group))
}

fn invite_html(forms: GroupForms) -> String {
    invite(&InvitePage { frame: frame(true), groups: vec![group(1)], forms, ..InvitePage::default() })
}

fn friends_page() -> FriendsPage {
    FriendsPage { frame: frame(true), ..FriendsPage::default() }
}

#[test]
fn only_admins_get_the_buttons_and_figures_of_friends() {
    let rows = vec![FriendRow { name: "barn".into(), mine: "16 videos".into(), ..FriendRow::default() }];
    let page = FriendsPage { rows, ..friends_page() };
    let html = friends(&page);
    assert!(html.contains("Invite a member") && html.contains("16 videos"));
    assert!(html.contains("href=\"/friends\" aria-current=\"page\""));
    assert_eq!(html.matches("Enter a code").count(), 1);
    assert!(html.contains("data-live=\"/friends?fragment=live\" data-events=\"tools node video\""));
    let part = friends_live(&page);
    let (_, rows) = part.split_once("</template>").unwrap();
    assert!(html.contains(rows.trim()) && !part.contains("/groups/invite") && !part.contains("<h1"));

    let html = friends(&FriendsPage { frame: frame(false), ..page });
    assert!(html.contains("barn") && html.contains("horahora login") && html.contains("href=\"/login\""));
    assert!(
        !html.contains("16 videos")
            && !html.contains("/groups/invite")
            && !html.contains("/friends/encrypted")
    );
}

#[test]
fn a_group_has_one_table_with_all_members() {
    for members in [1, 2, 40] {
        let html = group_html(true, group(members));
        assert_eq!(html.matches("<tr id=\"member-bafyg-").count(), members);
        assert_eq!(html.contains("No other members yet"), members == 1);
        assert_eq!(html.contains("follower, through a relay"), members > 2);
    }
}

#[test]
fn rules_are_folded_until_they_are_rejected() {
    let html = |rules| group_html(true, GroupView { rules, ..group(2) });
    assert!(html(None).contains("Only an admin of the group") && !html(None).contains("name=\"approve\""));
    let rules = RulesForm { approve: "always".into(), categories: EVIL.into(), ..RulesForm::default() };
    let stored = html(Some(rules.clone()));
    assert!(stored.contains("id=\"rules-bafyg\">") && stored.contains("value=\"always\" checked"));
    let rejected = html(Some(RulesForm { error: Some(EVIL.into()), ..rules }));
    assert!(rejected.contains("id=\"rules-bafyg\" open>") && !rejected.contains("<script>"));
}

#[test]
fn only_logged_in_admins_can_change_members() {
    let html = group_html(true, group(3));
    assert_eq!(html.matches("action=\"/groups/bafyg/remove\"").count(), 2);
    assert!(
        html.contains("name=\"role\" value=\"follower\">")
            && html.contains(">Make it a follower<")
            && html.contains("Make it an admin")
    );
    assert!(
        html.contains("action=\"/groups/bafyg/leave\"") && html.contains("action=\"/groups/bafyg/policy\"")
    );
    let html = group_html(true, GroupView { role: "member".into(), ..group(3) });
    assert!(!html.contains("/groups/bafyg/remove") && !html.contains("/groups/bafyg/policy"));
    assert!(html.contains("action=\"/groups/bafyg/leave\""));
    let html = group_html(true, GroupView { own: true, ..group(3) });
    assert!(!html.contains("/groups/bafyg/leave"), "a node cannot leave its own group");
    let html = group_html(false, group(3)).replace("action=\"/language\" method=\"post\"", "");
    assert!(!html.contains("method=\"post\""));
}

#[test]
fn a_fork_is_marked_and_explained() {
    let mut kept = group(3);
    assert!(!group_html(true, kept.clone()).contains("conflicting history"));
    kept.members[1].forked = true;
    let html = group_html(true, kept);
    assert!(
        html.contains("Conflicting history</a>") && html.contains("<b>node-1 has a conflicting history.</b>")
    );
}

#[test]
fn a_ticket_has_a_text_and_a_qr_code_on_a_page_without_updates() {
    let ticket = |text: String| {
        let ticket = TicketView {
            link: format!("http://attic/groups/ticket#{text}"),
            text,
            group: "Keepers".into(),
            what: "The ticket admits one member.".into(),
            ..TicketView::default()
        };
        invite_html(GroupForms { ticket: Some(ticket), ..GroupForms::default() })
    };
    let html = ticket("hh1abc".into());
    assert!(
        html.contains("class=\"qr\"") && html.contains("data-copy=\"hh1abc\"") && html.contains(">hh1abc<")
    );
    assert!(!html.contains("data-live"));
    let html = ticket("a".repeat(3_000));
    assert!(!html.contains("class=\"qr\"") && html.contains("Copy ticket"), "too long for a QR code");
}

#[test]
fn the_first_invitation_creates_a_private_group_and_names_the_audience_of_links() {
    let html = invite(&InvitePage { links_audience: "Household".into(), ..InvitePage::default() });
    assert!(html.contains("a new private group") && html.contains("their present audience: Household."));
}

#[test]
fn a_new_group_begins_with_an_open_choice_of_its_kind() {
    let html = new_group(&NewGroupPage { frame: frame(true), forms: GroupForms::default() });
    let (before_name, _) = html.split_once("id=\"make-name\"").unwrap();
    let (_, choice) = before_name.split_once("<fieldset>").unwrap();
    assert!(choice.contains("Public archive") && choice.contains("Private group"), "{choice}");
    assert!(!choice.contains("checked"), "{choice}");
}

#[test]
fn an_error_ticks_no_box_again_and_keeps_the_terms_of_a_ticket() {
    let forms = GroupForms {
        invite_follower: true,
        invite_days: Some(1),
        ..GroupForms::refused(&[("links", false)])
    };
    let html = invite(&InvitePage { forms, ..InvitePage::default() });
    assert!(html.contains("name=\"links\"") && !html.contains("\"yes\" checked"), "{html}");
    assert!(html.contains("\"follower\" selected") && html.contains("\"1\" selected"), "{html}");
}

#[test]
fn forms_keep_their_input_after_an_error() {
    let forms = GroupForms {
        invite_group: "bafyg".into(),
        invite_error: Some("Bad number.".into()),
        done: Some("Videos added.".into()),
        problem: Some("Not allowed.".into()),
        ..GroupForms::default()
    };
    let html = invite_html(forms.clone());
    assert!(html.contains("the private group Keepers") && html.contains("Bad number."));
    let page = GroupPage { forms, ..page(true, group(1)) };
    for message in ["Videos added.", "Not allowed."] {
        assert!(
            horahora_web::group(&page).contains(message) && !group_live(&page).contains(message),
            "{message}"
        );
    }
}

#[test]
fn pending_and_followed_groups_can_be_removed() {
    let joins =
        vec![JoinView { id: "bafyj".into(), reason: "No node answers.".into(), ..JoinView::default() }];
    let html = friends(&FriendsPage { joins, ..friends_page() });
    assert!(html.contains("No node answers.") && html.contains("name=\"join\" value=\"bafyj\""));
    let followed = Some(FollowedRow { id: "bafyf".into(), ..FollowedRow::default() });
    let html = horahora_web::group(&GroupPage { frame: frame(true), followed, ..GroupPage::default() });
    assert!(html.contains("action=\"/groups/bafyf/forget\""));
}

#[test]
fn the_own_group_has_no_table_without_other_members() {
    let html = group_html(true, GroupView { own: true, ..group(1) });
    assert!(html.contains("It has no other members, but other nodes can follow it"));
    assert!(!html.contains("class=\"members\""));
}

#[test]
fn requests_and_videos_show_their_group_unless_it_is_the_own_group() {
    let mark = || GroupMark { id: "bafyg".into(), name: "Keepers".into(), private: true };
    let frame = || Frame { logged_in: true, asks: true, decides: true, ..Frame::default() };
    let row = RequestRow { id: "bafyr".into(), retry: true, group: Some(mark()), ..RequestRow::default() };

    let html = downloads(&DownloadsPage { frame: frame(), requests: vec![row], ..DownloadsPage::default() });

    assert!(html.contains("action=\"/archive/bafyr\"") && html.contains("value=\"retry\""));
    assert!(html.contains("Keepers</a>"));

    let html = watch(&WatchPage { frame: frame(), groups: vec![mark()], ..WatchPage::default() });
    assert!(html.contains("Keepers</a>") && html.contains("</svg>private</span>"));
}

#[test]
fn text_of_other_nodes_is_escaped() {
    let text = || EVIL.to_owned();
    let row = MemberRow {
        id: text(),
        name: text(),
        role: text(),
        version: text(),
        since: text(),
        forked: true,
        ..member(1)
    };
    let row = MemberRow { holds: Some(text()), free: Some(text()), state: StateView::of(EVIL), ..row };
    let evil = GroupView { id: text(), name: text(), members: vec![member(0), row], ..group(2) };
    let ticket = Some(TicketView { text: text(), group: text(), what: text(), ..TicketView::default() });
    let forms = GroupForms { make_name: text(), problem: Some(text()), ticket, ..GroupForms::default() };
    let followed = FollowedRow {
        id: text(),
        name: text(),
        what: text(),
        warning: Some(text()),
        mirrored_by: Some(text()),
        ..FollowedRow::default()
    };
    let friend = FriendRow {
        anchor: text(),
        name: text(),
        href: Some(text()),
        detail: text(),
        groups: vec![GroupMark { id: text(), name: text(), private: true }],
        ..FriendRow::default()
    };
    let html = [
        friends(&FriendsPage {
            joins: vec![JoinView { id: text(), group: text(), since: text(), reason: text(), ended: false }],
            rows: vec![friend],
            problems: vec![FriendProblem { subject: text(), href: text(), text: text() }],
            ..friends_page()
        }),
        horahora_web::group(&GroupPage { followed: Some(followed), ..page(true, evil) }),
        new_group(&NewGroupPage { frame: frame(true), forms: forms.clone() }),
        invite_html(forms),
        invite(&InvitePage { links_audience: text(), ..InvitePage::default() }),
    ]
    .concat();
    assert!(!html.contains("<script>") && !html.contains("\"'&"), "{html}");
}

#[test]
fn every_icon_exists() {
    let icons = std::str::from_utf8(asset("icons.svg").unwrap().bytes).unwrap();
    let ticket = Some(TicketView { text: "hh1".into(), ..TicketView::default() });
    let html = [
        friends(&FriendsPage { joins: vec![JoinView::default()], ..friends_page() }),
        invite_html(GroupForms { ticket, ..GroupForms::default() }),
        group_html(true, group(1)),
    ]
    .concat();
    for piece in html.split("/assets/icons.").skip(1) {
        let id = piece.split('"').next().unwrap().split('#').nth(1).unwrap();
        assert!(icons.contains(&format!("id=\"{id}\"")), "{id}");
    }
}

#[test]
fn single_copies_are_unknown_before_the_first_count() {
    let html = |is_counting| group_html(true, GroupView { is_counting, ..group(2) });
    assert!(html(false).contains(">Nothing<") && !html(true).contains(">Nothing<"));
}
