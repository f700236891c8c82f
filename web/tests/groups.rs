//! Tests the groups on the Friends page.

use horahora_web::{
    DownloadsPage, FollowedRow, Frame, FriendsPage, GroupForms, GroupMark, GroupView, JoinView, Link,
    MemberRow, RequestRow, RulesForm, StateView, TicketView, WatchPage, asset, downloads, friends,
    friends_live, watch,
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

fn page(logged_in: bool, groups: Vec<GroupView>) -> FriendsPage {
    let frame = Frame {
        node_name: "node-0".into(),
        logged_in,
        asks: logged_in,
        decides: logged_in,
        ..Frame::default()
    };
    FriendsPage { frame, groups, ..FriendsPage::default() }
}

#[test]
fn a_group_has_one_table_with_all_members() {
    for members in [1, 2, 40] {
        let html = friends(&page(true, vec![group(members)]));
        assert_eq!(html.matches("<tr id=\"member-bafyg-").count(), members);
        assert_eq!(html.contains("No other members yet"), members == 1);
        assert_eq!(html.contains("follower, through a relay"), members > 2);
    }
}

#[test]
fn rules_are_folded_until_they_are_rejected() {
    let html = |rules| friends(&page(true, vec![GroupView { rules, ..group(2) }]));
    assert!(html(None).contains("Only an admin of the group") && !html(None).contains("name=\"approve\""));
    let rules = RulesForm { approve: "always".into(), categories: EVIL.into(), ..RulesForm::default() };
    let stored = html(Some(rules.clone()));
    assert!(stored.contains("id=\"rules-bafyg\">") && stored.contains("value=\"always\" checked"));
    let rejected = html(Some(RulesForm { error: Some(EVIL.into()), ..rules }));
    assert!(rejected.contains("id=\"rules-bafyg\" open>") && !rejected.contains("<script>"));
}

#[test]
fn only_logged_in_admins_can_change_members() {
    let html = friends(&page(true, vec![group(3)]));
    assert_eq!(html.matches("action=\"/groups/bafyg/remove\"").count(), 2);
    assert!(html.contains("value=\"follower\">Make it a follower<") && html.contains("Make it an admin"));
    assert!(
        html.contains("action=\"/groups/bafyg/leave\"") && html.contains("action=\"/groups/bafyg/policy\"")
    );
    let html = friends(&page(true, vec![GroupView { role: "member".into(), ..group(3) }]));
    assert!(!html.contains("/groups/bafyg/remove") && !html.contains("/groups/bafyg/policy"));
    assert!(html.contains("action=\"/groups/bafyg/leave\""));
    let html = friends(&page(true, vec![GroupView { own: true, ..group(3) }]));
    assert!(!html.contains("/groups/bafyg/leave"), "a node cannot leave its own group");
    let html = friends(&page(false, vec![group(3)])).replace("action=\"/language\" method=\"post\"", "");
    assert!(!html.contains("method=\"post\""));
}

#[test]
fn a_fork_is_marked_and_explained() {
    let mut kept = group(3);
    assert!(!friends(&page(true, vec![kept.clone()])).contains("conflicting history"));
    kept.members[1].forked = true;
    let html = friends(&page(true, vec![kept]));
    assert!(
        html.contains("Conflicting history</a>") && html.contains("<b>node-1 has a conflicting history.</b>")
    );
}

#[test]
fn a_ticket_has_a_text_and_a_qr_code_but_is_not_in_the_updated_part() {
    let ticket = |text: String| FriendsPage {
        ticket: Some(TicketView {
            link: format!("http://attic/groups/ticket#{text}"),
            text,
            group: "Keepers".into(),
            what: "The ticket admits one member.".into(),
            ..TicketView::default()
        }),
        ..page(true, vec![group(1)])
    };
    let page = ticket("hh1abc".into());
    let html = friends(&page);
    assert!(
        html.contains("class=\"qr\"") && html.contains("data-copy=\"hh1abc\"") && html.contains(">hh1abc<")
    );
    assert!(!friends_live(&page).contains("hh1abc"));
    let html = friends(&ticket("a".repeat(3_000)));
    assert!(!html.contains("class=\"qr\"") && html.contains("Copy ticket"), "too long for a QR code");
}

#[test]
fn forms_keep_their_input_after_an_error() {
    let forms = GroupForms {
        make_copies: None,
        make_name: "夜の音MAD".into(),
        make_public: false,
        kept: Vec::new(),
        make_videos: Some(true),
        make_error: Some("Bad name.".into()),
        invite_group: "bafyg".into(),
        invite_error: Some("Bad number.".into()),
        done: Some("Videos added.".into()),
        problem: Some("Not allowed.".into()),
    };
    let html = friends(&FriendsPage { forms, ..page(true, vec![group(1)]) });
    assert!(html.contains("value=\"夜の音MAD\"") && html.contains("value=\"yes\" checked"));
    assert!(html.contains("id=\"invite\" open") && html.contains("the private group Keepers"));
    for message in ["Bad name.", "Bad number.", "Videos added.", "Not allowed."] {
        assert!(html.contains(message), "{message}");
    }
}

#[test]
fn pending_and_followed_groups_can_be_removed() {
    let joins =
        vec![JoinView { id: "bafyj".into(), reason: "No node answers.".into(), ..JoinView::default() }];
    let followed = vec![FollowedRow {
        id: "bafyf".into(),
        name: "Logs".into(),
        what: "Public.".into(),
        ..FollowedRow::default()
    }];
    let own = GroupView { own: true, ..group(1) };
    let html = friends(&FriendsPage { joins, followed, ..page(true, vec![own]) });
    assert!(html.contains("No node answers.") && html.contains("name=\"join\" value=\"bafyj\""));
    assert!(
        html.contains("action=\"/groups/bafyf/forget\"")
            && html.contains("It has no other members, but other nodes can follow it")
    );
    assert!(!html.contains("class=\"members\""), "the own group has no table without other members");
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
    let row = MemberRow { holds: Some((1, text())), free: Some(text()), state: StateView::of(EVIL), ..row };
    let evil = GroupView { id: text(), name: text(), members: vec![member(0), row], ..group(2) };
    let html = friends(&FriendsPage {
        joins: vec![JoinView { id: text(), group: text(), since: text(), reason: text(), ended: false }],
        followed: vec![FollowedRow {
            id: text(),
            name: text(),
            what: text(),
            warning: Some(text()),
            offer: None,
        }],
        ticket: Some(TicketView { text: text(), group: text(), what: text(), ..TicketView::default() }),
        forms: GroupForms { make_name: text(), problem: Some(text()), ..GroupForms::default() },
        ..page(true, vec![evil])
    });
    assert!(!html.contains("<script>") && !html.contains("\"'&"), "{html}");
}

#[test]
fn every_icon_exists() {
    let icons = std::str::from_utf8(asset("icons.svg").unwrap().bytes).unwrap();
    let ticket = Some(TicketView { text: "hh1".into(), ..TicketView::default() });
    let html =
        friends(&FriendsPage { ticket, joins: vec![JoinView::default()], ..page(true, vec![group(1)]) });
    for piece in html.split("/assets/icons.").skip(1) {
        let id = piece.split('"').next().unwrap().split('#').nth(1).unwrap();
        assert!(icons.contains(&format!("id=\"{id}\"")), "{id}");
    }
}

#[test]
fn single_copies_are_unknown_before_the_first_count() {
    let html = |is_counting| friends(&page(true, vec![GroupView { is_counting, ..group(2) }]));
    assert!(html(false).contains(">Nothing<") && !html(true).contains(">Nothing<"));
}
