//! Tests the page on which moderators approve videos.

use horahora_web::{
    Approvals, Choice, DownloadFilter, DownloadsPage, Frame, StandingRow, WaitingRow, downloads,
};

const EVIL: &str = "<script>alert(1)</script>\"'&";

fn page(logged_in: bool) -> DownloadsPage {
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
    let approvals = Approvals {
        lead: Some("1 video needs approval".into()),
        categories: vec![choice.clone()],
        creators: vec![choice.clone()],
        tags: vec![choice],
        videos: vec![waiting],
        decisions: vec![standing],
        ..Approvals::default()
    };
    DownloadsPage {
        frame: Frame { logged_in, asks: logged_in, decides: logged_in, ..Frame::default() },
        filter: DownloadFilter::Approval,
        approvals: logged_in.then_some(approvals),
        ..DownloadsPage::default()
    }
}

#[test]
fn text_of_strangers_is_escaped() {
    let html = downloads(&page(true));
    assert!(!html.contains("<script>alert") && !html.contains("javascript:"));
    assert!(html.contains("&#60;script&#62;") && html.contains("音MAD"));
}

#[test]
fn visitors_see_no_waiting_videos() {
    let html = downloads(&page(false));
    assert!(!html.contains("1 video needs") && !html.contains("<form class=\"stack\""));
    assert!(html.contains("Use the login link"));
}
