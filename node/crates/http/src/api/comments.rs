//! Comments, danmaku, votes and views of a video.

use std::net::SocketAddr;

use axum::{
    Json,
    extract::{ConnectInfo, Path, State},
    http::{HeaderMap, StatusCode},
    response::{IntoResponse, Response},
};
use horahora_accounts::{Rank, Shelf};
use horahora_app::comments::CommunityError;
use horahora_protocol::{
    Cid,
    community::{Place, Talk, Vote, What},
};
use horahora_storage::tables::{Gone, SaidRow, Tally, VideoRow};
use horahora_web::tr;
use serde::Deserialize;

use crate::{
    api::types::{
        Id,
        talk::{AllDanmaku, Comment, Comments, Danmaku, Views, Voted, Votes},
    },
    auth::{
        audit::{ActionText, why},
        client::client,
    },
    error::ApiError,
    state::{AppState, Shared, viewer::Viewer},
};

/// Maximum number of comments shown. Older ones are left out.
pub(crate) const SHOWN: usize = 2_000;
/// Number of comments that are read to find those that the viewer may see.
const LOOKED_AT: usize = 10_000;
/// Maximum number of danmaku comments sent to a player.
const DRAWN: usize = 20_000;
const WHITE: u32 = 0xff_ffff;

/// `GET /api/v1/videos/{video}/comments`
pub(crate) async fn comments(
    State(state): Shared,
    viewer: Viewer,
    Path(id): Path<String>,
) -> Result<Json<Comments>, ApiError> {
    let video = state.video_row(&id)?;
    let rows = state.comments_for(viewer, &video)?;
    let tally = state.tally(&video)?;
    Ok(Json(Comments {
        items: rows.iter().map(|row| state.comment_for(row)).collect(),
        count: state.count_for(viewer, &video, tally.comments, &rows)?,
        votes: Votes { up: tally.up, down: tally.down },
        views: Views { here: tally.viewed_on(&state.key.node_id()), everywhere: tally.viewed() },
        off: state.off(&video)?,
    }))
}

#[derive(Debug, Deserialize)]
pub(crate) struct NewComment {
    #[serde(default)]
    text: String,
    reply_to: Option<String>,
}

/// `POST /api/v1/videos/{video}/comments`
pub(crate) async fn comment(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
    Json(new): Json<NewComment>,
) -> Result<(StatusCode, Json<Id>), ApiError> {
    let video = state.video_row(&id)?;
    let reply_to = new.reply_to.as_deref().map(act).transpose()?;
    let said = state.publish_act(&headers, &video, What::Comment { text: new.text, reply_to }).await?;
    Ok((StatusCode::CREATED, Json(Id { id: said.to_string() })))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Removed {
    reason: String,
}

/// `DELETE /api/v1/comments/{act}`: removes your own comment, or any as a moderator.
pub(crate) async fn remove_comment(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
    Json(removed): Json<Removed>,
) -> Result<Response, ApiError> {
    let done = state.remove_comment(&headers, &act(&id)?, &removed.reason).await?;
    Ok((StatusCode::NO_CONTENT, done.map(axum::Extension), ()).into_response())
}

#[derive(Debug, Deserialize)]
pub(crate) struct NewVote {
    vote: Vote,
}

/// `POST /api/v1/videos/{video}/vote`
pub(crate) async fn vote(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
    Json(new): Json<NewVote>,
) -> Result<Json<Voted>, ApiError> {
    let video = state.video_row(&id)?;
    state.publish_act(&headers, &video, What::Vote(new.vote)).await?;
    let tally = state.community.tally(&video.id)?;
    Ok(Json(Voted { up: tally.up, down: tally.down, vote: new.vote.into() }))
}

/// `GET /api/v1/videos/{video}/danmaku`: danmaku comments by users, in the form that players read.
pub(crate) async fn danmaku(
    State(state): Shared,
    viewer: Viewer,
    Path(id): Path<String>,
) -> Result<Json<AllDanmaku>, ApiError> {
    let video = state.video_row(&id)?;
    let rows = state.community.danmaku(&video.id, 2 * DRAWN)?;
    let shown = rows.iter().filter(|row| state.shows_said(viewer, row));
    let comments = shown.filter_map(for_player).take(DRAWN).collect();
    Ok(Json(AllDanmaku { form: "plain".to_owned(), comments }))
}

#[derive(Debug, Deserialize)]
pub(crate) struct NewDanmaku {
    at_ms: u64,
    #[serde(default)]
    text: String,
    colour: Option<u32>,
    place: Option<Place>,
}

/// `POST /api/v1/videos/{video}/danmaku`
pub(crate) async fn add_danmaku(
    State(state): Shared,
    Path(id): Path<String>,
    headers: HeaderMap,
    Json(new): Json<NewDanmaku>,
) -> Result<(StatusCode, Json<Id>), ApiError> {
    let video = state.video_row(&id)?;
    let (colour, place) = (new.colour.unwrap_or(WHITE).min(WHITE), new.place.unwrap_or(Place::Scroll));
    let what = What::Danmaku { at_ms: new.at_ms, text: new.text, colour, place };
    let said = state.publish_act(&headers, &video, what).await?;
    Ok((StatusCode::CREATED, Json(Id { id: said.to_string() })))
}

/// `POST /api/v1/videos/{video}/view`: counts a view.
pub(crate) async fn view(
    State(state): Shared,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<StatusCode, ApiError> {
    let video = state.video_row(&id)?;
    state.community.viewed(&video.id, &client(from.ip(), &headers).to_string())?;
    if let Some(person) = state.auth.who(&headers).person {
        state.people.put_on(&person.id, Shelf::History, &video.id)?;
    }
    Ok(StatusCode::NO_CONTENT)
}

pub(crate) fn act(text: &str) -> Result<Cid, ApiError> {
    text.parse().map_err(|_| CommunityError::Unknown.into())
}

fn for_player(row: &SaidRow) -> Option<Danmaku> {
    let What::Danmaku { at_ms, text, colour, place } = &row.what else { return None };
    let colour = format!("#{colour:06x}");
    // Niconico's commands for the position, for players that use its renderer.
    let command = match place {
        Place::Scroll => "naka",
        Place::Top => "ue",
        Place::Bottom => "shita",
    };
    Some(Danmaku {
        t_ms: *at_ms,
        text: text.clone(),
        commands: vec![command.to_owned(), colour.clone()],
        colour,
        place: (*place).into(),
        size: "medium".to_owned(),
        user: row.who.to_string(),
        sent_at: row.at.0,
        id: row.id.to_string(),
        name: row.name.clone(),
    })
}

impl AppState {
    pub(crate) async fn publish_act(
        &self,
        headers: &HeaderMap,
        video: &VideoRow,
        what: What,
    ) -> Result<Cid, ApiError> {
        Ok(self.community.say(&self.me(headers)?, video, what).await?)
    }

    /// Removes a comment. If a moderator did it, returns the entry for the moderation log.
    pub(crate) async fn remove_comment(
        &self,
        headers: &HeaderMap,
        target: &Cid,
        reason: &str,
    ) -> Result<Option<ActionText>, ApiError> {
        let who = self.auth.who(headers);
        let row = self.community.said(target)?.ok_or(CommunityError::Unknown)?;
        let video = self.video_row(row.video.as_str())?;
        let mine = who.person.as_ref().is_some_and(|person| person.id == row.who);
        if !mine && who.rank >= Some(Rank::Moderator) {
            self.community.remove(target, reason).await?;
            let words = || tr("did-hide-said").with("name", &row.name).with("title", &video.title);
            return Ok(Some(ActionText::new(|| words().with("why", why(reason)))));
        }
        self.publish_act(headers, &video, What::Erase { target: *target }).await?;
        Ok(None)
    }

    fn shows_said(&self, viewer: Viewer, row: &SaidRow) -> bool {
        row.gone.is_none() && self.catalogue.standings().of_said(row).is_none() && self.may_see(viewer, row)
    }

    /// Whether the viewer sees a group with this entry, and the group has not switched off entries of this type.
    fn may_see(&self, viewer: Viewer, row: &SaidRow) -> bool {
        let lets = |group| row.what.talk().is_none_or(|talk| self.groups.lets_talk(group, talk));
        row.groups.iter().any(|group| self.shows_group(viewer, group) && lets(group))
    }

    /// The functions that are switched off for a video.
    pub(crate) fn off(&self, video: &VideoRow) -> Result<Vec<Talk>, ApiError> {
        let mut off = Vec::new();
        for talk in Talk::ALL {
            if !self.community.lets(video, talk)? {
                off.push(talk);
            }
        }
        Ok(off)
    }

    /// Votes, views and numbers of comments, without those that are switched off.
    pub(crate) fn tally(&self, video: &VideoRow) -> Result<Tally, ApiError> {
        let mut tally = self.community.tally(&video.id)?;
        for talk in self.off(video)? {
            match talk {
                Talk::Comments => tally.comments = 0,
                Talk::Danmaku => tally.danmaku = 0,
                Talk::Votes => (tally.up, tally.down) = (0, 0),
                Talk::Views => tally.views.clear(),
            }
        }
        Ok(tally)
    }

    pub(crate) fn comments_for(&self, viewer: Viewer, video: &VideoRow) -> Result<Vec<SaidRow>, ApiError> {
        // Filter first, so that hidden comments do not take the place of visible ones.
        let mut rows = self.community.comments(&video.id, LOOKED_AT)?;
        rows.retain(|row| self.may_see(viewer, row));
        rows.truncate(SHOWN);
        Ok(rows)
    }

    /// The number of comments. If the video is also in private groups, counts only comments that the viewer can see.
    pub(crate) fn count_for(
        &self,
        viewer: Viewer,
        video: &VideoRow,
        all: u64,
        rows: &[SaidRow],
    ) -> Result<u64, ApiError> {
        let groups = self.catalogue.groups_of_video(video)?;
        if groups.iter().all(|group| self.shows_group(viewer, group)) {
            return Ok(all);
        }
        Ok(rows.iter().filter(|row| row.gone.is_none()).count() as u64)
    }

    fn comment_for(&self, row: &SaidRow) -> Comment {
        let (text, reply_to) = match &row.what {
            What::Comment { text, reply_to } => (text.as_str(), reply_to.map(|to| to.to_string())),
            What::Danmaku { text, .. } => (text.as_str(), None),
            What::Vote(_) | What::Erase { .. } => ("", None),
        };
        let gone = self.gone(row);
        Comment {
            id: row.id.to_string(),
            who: row.who.to_string(),
            name: row.name.clone(),
            node: row.home.to_string(),
            at: row.at.0,
            text: gone.is_none().then(|| text.to_owned()),
            reply_to,
            gone,
        }
    }

    /// The reason why a comment is hidden, if it is.
    pub(crate) fn gone(&self, row: &SaidRow) -> Option<String> {
        let hidden = || self.catalogue.standings().of_said(row);
        row.gone.as_ref().map(why_gone).or_else(|| hidden().map(|standing| self.why_hidden(&standing)))
    }
}

pub(crate) fn why_gone(gone: &Gone) -> String {
    match gone {
        Gone::Erased => tr("talk-taken-back").into(),
        Gone::Removed(reason) if reason.is_empty() => tr("talk-removed").into(),
        Gone::Removed(reason) => tr("talk-removed-why").with("reason", reason).into(),
    }
}
