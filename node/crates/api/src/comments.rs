//! Comments, danmaku, votes and views of a video.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    net::SocketAddr,
};

use axum::{
    Json,
    extract::{ConnectInfo, Path},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use horahora_protocol::{
    NodeKey,
    community::{Feature, Place, PostContent},
};
use horahora_storage::tables::PostRow;
use horahora_user_actions::{
    comments::{Community, destinations::Subject},
    services::visible_comments::VisibleComments,
    text_files::reply_files,
};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        comments::{Comments as CommentsService, post_id},
        media_files::MediaFiles,
        videos::Videos,
    },
    state::{
        auth::Caller,
        replies::{Replies as ReplyCache, read_replies},
        viewer::{CurrentViewer, PathVideo},
    },
};

use crate::types::{
    Id,
    bodies::{NewComment, NewDanmaku, NewVote, Reason},
    measures::{Replies, Reply},
    talk::{AllDanmaku, Comment, Comments, PostDestination, PostDestinations, Views, Voted, Votes},
};

const WHITE: u32 = 0xff_ffff;

pub(crate) async fn comments(
    comments: Service<CommentsService>,
    community: Service<Community>,
    key: Service<NodeKey>,
    visible_comments: Service<VisibleComments>,
    CurrentViewer(viewer): CurrentViewer,
    PathVideo(video): PathVideo,
) -> Result<Json<Comments>, ApiError> {
    let rows = visible_comments.comments(viewer, &video)?;
    let tally = visible_comments.tally(&video)?;
    let destination = |subject: Subject<'_>| {
        community.destinations().of(viewer, &video.id, subject).map(|found| found.map(PostDestination::from))
    };
    let (mut replies, mut items) = (BTreeMap::new(), Vec::new());
    for row in &rows {
        let reply_destination = match replies.entry(&row.groups) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(destination(Subject::Reply(&row.groups))?),
        };
        items.push(comment_for(&comments, row, reply_destination.clone()));
    }
    Ok(Json(Comments {
        items,
        destinations: PostDestinations {
            comments: destination(Subject::New(Feature::Comments))?,
            danmaku: destination(Subject::New(Feature::Danmaku))?,
            votes: destination(Subject::New(Feature::Votes))?,
            views: destination(Subject::New(Feature::Views))?,
        },
        count: visible_comments.count(viewer, &video, tally.comments, &rows)?,
        votes: Votes { up: tally.up, down: tally.down },
        views: Views { here: tally.viewed_on(&key.node_id()), everywhere: tally.viewed() },
        off: visible_comments.disabled_features(&video)?,
    }))
}

pub(crate) async fn comment(
    comments: Service<CommentsService>,
    PathVideo(video): PathVideo,
    caller: Caller,
    Json(new): Json<NewComment>,
) -> Result<(StatusCode, Json<Id>), ApiError> {
    let reply_to = new.reply_to.as_deref().map(post_id).transpose()?;
    let what = PostContent::Comment { text: new.text, reply_to };
    let said = comments.post(&caller, &video, what, new.destination.as_deref()).await?;
    Ok((StatusCode::CREATED, Json(Id { id: said.to_string() })))
}

/// Removes your own comment, or any as a moderator.
pub(crate) async fn remove_comment(
    comments: Service<CommentsService>,
    Path(id): Path<String>,
    caller: Caller,
    Json(removed): Json<Reason>,
) -> Result<Response, ApiError> {
    let done = comments.remove(&caller, &post_id(&id)?, &removed.reason).await?;
    Ok((StatusCode::NO_CONTENT, done.map(axum::Extension), ()).into_response())
}

pub(crate) async fn vote(
    comments: Service<CommentsService>,
    community: Service<Community>,
    PathVideo(video): PathVideo,
    caller: Caller,
    Json(new): Json<NewVote>,
) -> Result<Json<Voted>, ApiError> {
    comments.post(&caller, &video, PostContent::Vote(new.vote), new.destination.as_deref()).await?;
    let tally = community.tally(&video.id)?;
    Ok(Json(Voted { up: tally.up, down: tally.down, vote: new.vote.into() }))
}

/// Danmaku comments by users, in the form that players read.
pub(crate) async fn danmaku(
    comments: Service<CommentsService>,
    CurrentViewer(viewer): CurrentViewer,
    PathVideo(video): PathVideo,
) -> Result<Json<AllDanmaku>, ApiError> {
    let comments = comments.danmaku_for_players(viewer, &video)?;
    Ok(Json(AllDanmaku { form: "plain".to_owned(), comments }))
}

pub(crate) async fn add_danmaku(
    comments: Service<CommentsService>,
    PathVideo(video): PathVideo,
    caller: Caller,
    Json(new): Json<NewDanmaku>,
) -> Result<(StatusCode, Json<Id>), ApiError> {
    let (colour, place) = (new.colour.unwrap_or(WHITE).min(WHITE), new.place.unwrap_or(Place::Scroll));
    let what = PostContent::Danmaku { at_ms: new.at_ms, text: new.text, colour, place };
    let said = comments.post(&caller, &video, what, new.destination.as_deref()).await?;
    Ok((StatusCode::CREATED, Json(Id { id: said.to_string() })))
}

/// Counts a view.
pub(crate) async fn view(
    videos: Service<Videos>,
    ConnectInfo(from): ConnectInfo<SocketAddr>,
    PathVideo(video): PathVideo,
    caller: Caller,
) -> Result<StatusCode, ApiError> {
    videos.count_view(&video.id, from.ip(), &caller)?;
    Ok(StatusCode::NO_CONTENT)
}

fn comment_for(
    comments: &CommentsService,
    row: &PostRow,
    reply_destination: Option<PostDestination>,
) -> Comment {
    let (text, reply_to) = match &row.what {
        PostContent::Comment { text, reply_to } => (text.as_str(), reply_to.map(|to| to.to_string())),
        PostContent::Danmaku { text, .. } => (text.as_str(), None),
        PostContent::Vote(_) | PostContent::Erase { .. } => ("", None),
    };
    let gone = comments.why_hidden(row);
    Comment {
        id: row.id.to_string(),
        who: row.who.to_string(),
        name: row.name.clone(),
        node: row.home.to_string(),
        at: row.at.0,
        text: gone.is_none().then(|| text.to_owned()),
        reply_to,
        gone,
        reply_destination,
    }
}

/// Archived comments from the original site.
pub(crate) async fn replies(
    media: Service<MediaFiles>,
    cache: Service<ReplyCache>,
    PathVideo(video): PathVideo,
) -> Result<Json<Replies>, ApiError> {
    let site = video.id.site().to_owned();
    let Some(cid) = video.manifest else {
        return Ok(Json(Replies { items: Vec::new(), site }));
    };
    let (manifest, source) = (media.manifest(&cid.to_string()).await?, media.source(&cid.to_string())?);
    let mut infos = Vec::new();
    for file in reply_files(&manifest) {
        let info = media.read(file, source).await;
        infos.push(info.map_err(|error| match error.code {
            // If no node has the comments any more, report them as missing.
            "no-holder" => ApiError::not_found("unknown-blob", error.message),
            _ => error,
        })?);
    }
    let replies = read_replies(&cache, cid, infos).await?;
    let items = replies.iter().map(|reply| Reply {
        id: reply.id.clone(),
        parent: reply.parent.clone(),
        author: reply.author.clone(),
        text: reply.text.clone(),
        at: reply.at.map(|at| at.0),
        likes: reply.likes,
        by_creator: reply.by_creator,
    });
    Ok(Json(Replies { items: items.collect(), site }))
}
