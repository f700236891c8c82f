//! The frame around every page, and pages with a single message.

use axum::{
    http::{HeaderMap, StatusCode},
    response::{Html, IntoResponse, Response},
};
use horahora_accounts::{Accounts, Rank};
use horahora_ledger::{feeds::Feeds, groups::Groups};
use horahora_system::tools::Tools;
use horahora_user_actions::{
    config::Config,
    services::visibility::{Viewer, VisibilityRules},
};
use horahora_web::{Frame, Me, MessagePage, StateView, ToolRow, tr};

use crate::{
    Service,
    format::translated,
    services::{memberships::Memberships, public_archives::PublicArchives, wanted::Wanted},
    state::auth::{self, Auth},
};

crate::services! {
    /// Fills the frame of a page.
    pub struct Frames {
        accounts: Service<Accounts>,
        auth: Service<Auth>,
        config: Service<Config>,
        feeds: Service<Feeds>,
        groups: Service<Groups>,
        memberships: Service<Memberships>,
        public_archives: Service<PublicArchives>,
        tools: Service<Tools>,
        visibility: Service<VisibilityRules>,
        wanted: Service<Wanted>,
    }
}

/// A page with a single message.
pub fn message_page(
    frames: &Frames,
    headers: &HeaderMap,
    status: StatusCode,
    title: &str,
    message: &str,
    mark: &str,
) -> Response {
    let page = MessagePage {
        frame: page_frame(frames, headers),
        title: title.to_owned(),
        message: message.to_owned(),
        action: Some((tr("message-all").into(), "/".to_owned())),
        state: StateView::of(mark),
        again: None,
    };
    (status, Html(horahora_web::message(&page))).into_response()
}

/// Page for an unknown video. Videos that the viewer may not see get the same page, so that it does not reveal them.
pub fn no_such_video(frames: &Frames, headers: &HeaderMap) -> Response {
    let (title, message) = (tr("message-no-video").to_string(), tr("message-no-video-do").to_string());
    message_page(frames, headers, StatusCode::NOT_FOUND, &title, &message, "gone")
}

pub fn page_frame(frames: &Frames, headers: &HeaderMap) -> Frame {
    let who = frames.auth.who(headers);
    let theme = auth::cookie(headers, "theme").filter(|theme| matches!(*theme, "light" | "dark"));
    let status = frames.tools.status().borrow().clone();
    let tools = status.iter().map(|tool| ToolRow {
        name: tool.name.to_owned(),
        state: tool.state.name().to_owned(),
        progress: tool.progress,
        message: translated(&tool.message),
    });
    let has_visitors = frames.accounts.access_policy().is_ok_and(|policy| policy.visitors);
    Frame {
        node_name: frames.config.name.clone(),
        archive_name: (who.rank.is_none() && has_visitors).then(|| archive_name(frames)).flatten(),
        needs_login: who.rank.is_none() && !has_visitors,
        group_name: group_name(frames, frames.auth.viewer(headers)),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        theme: theme.unwrap_or("auto").to_owned(),
        me: who.person.as_ref().map(|user| Me {
            id: user.id.to_string(),
            name: user.name.clone(),
            rank: user.rank.name().to_owned(),
        }),
        logged_in: who.rank >= Some(Rank::Admin),
        asks: who.rank >= Some(Rank::Trusted),
        decides: who.rank >= Some(Rank::Moderator),
        blocks_in_groups: who.rank >= Some(Rank::Admin) && administers_a_group(frames),
        known: who.rank.is_some(),
        may_need_password: who.rank.is_some()
            && who.person.is_none()
            && frames.accounts.all().is_ok_and(|all| all.iter().any(|user| user.rank == Rank::Admin)),
        has_wanted_news: frames.wanted.news(&who).is_ok_and(|news| !news.is_empty()),
        has_visitors: who.rank >= Some(Rank::Admin) && has_visitors,
        hides_adult: !frames.config.settings.now().shows_adult,
        query: String::new(),
        tools: if frames.tools.now().is_some() { vec![] } else { tools.collect() },
    }
}

fn archive_name(frames: &Frames) -> Option<String> {
    let mut archives = frames.public_archives.all().ok()?;
    archives.pop().filter(|_| archives.is_empty()).map(|archive| archive.name)
}

fn administers_a_group(frames: &Frames) -> bool {
    let (own, me) = ([frames.feeds.home(), frames.groups.local()], frames.groups.me());
    frames.groups.any(|view| !own.contains(&view.id) && view.admins().any(|admin| *admin == me))
}

/// Name of the group in the footer: the one joined first. Empty if the node joined none.
fn group_name(frames: &Frames, viewer: Viewer) -> String {
    let home = frames.feeds.home();
    let mut joined = frames.visibility.groups_for(viewer);
    joined.retain(|view| view.id != home && frames.groups.role(&view.id).is_some());
    let first = joined.iter().min_by_key(|view| frames.memberships.joined_at(&view.id));
    match (first, joined.len()) {
        (None, _) => String::new(),
        (Some(first), 1) => first.name.clone(),
        (Some(first), all) => tr("group-and-more").with("name", &first.name).with("n", all - 1).into(),
    }
}
