//! Tests the page on which moderators approve videos.

use horahora_web::{Choice, Frame, ModeratePage, RulesForm, StandingRow, WaitingRow, moderate};

const EVIL: &str = "<script>alert(1)</script>\"'&";

fn page(logged_in: bool) -> ModeratePage {
    let waiting = WaitingRow {
        id: EVIL.into(),
        title: EVIL.into(),
        origin: "javascript:alert(1)".into(),
        creator: Some(EVIL.into()),
        creator_value: Some(EVIL.into()),
        category: EVIL.into(),
        tags: vec![EVIL.into(), "音MAD".into()],
        ..WaitingRow::default()
    };
    let standing =
        StandingRow { name: "tag".into(), value: EVIL.into(), what: EVIL.into(), ..StandingRow::default() };
    let choice = Choice { value: EVIL.into(), label: EVIL.into(), chosen: true };
    ModeratePage {
        frame: Frame { logged_in, asks: logged_in, decides: logged_in, ..Frame::default() },
        lead: "1 video needs approval".into(),
        categories: vec![choice.clone()],
        creators: vec![choice.clone()],
        tags: vec![choice],
        videos: vec![waiting],
        decisions: vec![standing],
        rules: RulesForm {
            may: true,
            approve: "always".into(),
            categories: EVIL.into(),
            ..RulesForm::default()
        },
        ..ModeratePage::default()
    }
}

#[test]
fn text_of_strangers_is_escaped() {
    let html = moderate(&page(true));
    assert!(!html.contains("<script>alert") && !html.contains("javascript:"));
    assert!(html.contains("&#60;script&#62;") && html.contains("音MAD"));
    assert!(html.contains("value=\"always\" checked"));
}

#[test]
fn visitors_see_no_waiting_videos() {
    let html = moderate(&page(false));
    assert!(!html.contains("1 video needs") && !html.contains("<form class=\"stack\""));
    assert!(html.contains("Use the login link"));
}

#[test]
fn the_page_tells_who_can_change_the_rules() {
    let rules = RulesForm { may: false, ..RulesForm::default() };
    let html = moderate(&ModeratePage { rules, ..page(true) });
    assert!(
        html.contains("Only an admin of the group can change them") && !html.contains("name=\"approve\"")
    );
}
