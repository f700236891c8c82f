//! The mirrors of a group on the Friends page, and the questions before a mirror ends or takes over its source.

use axum::{Form, extract::Path};
use horahora_http::{
    Service,
    error::ApiError,
    format::date,
    services::{
        group_mirrors::{MirrorEnd, MirrorList, MirrorStatus, Mirroring, NewMirror, NewMirrorConsent},
        memberships::Memberships,
        takeovers::{NewTakeover, SilentSource, Takeovers},
    },
    state::frame::{Frames, page_frame},
};
use horahora_ledger::groups::View;
use horahora_web::{
    Action, ConsentRow, EndMirrorPage, MirrorRow, MirrorsView, StateView, TakeOverPage, Todo, Urgency, tr,
};
use serde::Deserialize;

use crate::{
    PageResult,
    extract::Visit,
    groups::{GroupResponse, respond},
    show,
};

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct StartForm {
    source: String,
    tag: String,
    creator: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct EndForm {
    source: String,
    /// Missing until the admin has seen the question.
    keep: Option<bool>,
    last_copies: u64,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct TakeOverForm {
    source: String,
    /// False until the admin has seen the size.
    confirmed: bool,
}

/// The offers of the Overview page to take over a silent source.
pub(super) fn todos(takeovers: &Takeovers) -> Result<Vec<Todo>, ApiError> {
    let offer = |silent: SilentSource| Todo {
        urgency: Urgency::Advice,
        title: tr("todo-takeover").with("name", silent.name).with("date", date(silent.since.0)).into(),
        text: tr("todo-takeover-why").into(),
        action: Action {
            label: tr("takeover").into(),
            href: format!("/groups/{}/take-over", silent.group),
            fields: vec![("source", silent.source.to_string())],
        },
    };
    Ok(takeovers.silent_sources()?.into_iter().map(offer).collect())
}

pub(super) fn mirrors_view(mirroring: &Mirroring, view: &View) -> Result<MirrorsView, ApiError> {
    Ok(rows(mirroring.list(view)?))
}

/// A group that has the consent and uses it gets one row.
fn rows(list: MirrorList) -> MirrorsView {
    let mut mirrors: Vec<_> =
        list.mirrors.into_iter().map(row).chain(list.reported.into_iter().map(reported_row)).collect();
    let mut consents = Vec::new();
    for consent in list.consents {
        let mirror = mirrors.iter().position(|mirror| mirror.id == consent.id).map(|at| mirrors.remove(at));
        consents.push(ConsentRow {
            name: consent.name.unwrap_or_else(|| consent.id.clone()),
            id: consent.id,
            personal: consent.personal,
            mirror,
        });
    }
    let unconfirmed = list.unconfirmed.into_iter().map(|one| {
        let text = if one.personal {
            tr("group-mirror-unconfirmed-personal")
        } else {
            tr("group-mirror-unconfirmed")
        };
        text.with("name", one.name.unwrap_or(one.id)).into()
    });
    MirrorsView {
        sources: list.sources.into_iter().map(row).collect(),
        mirrors,
        consents,
        unconfirmed: unconfirmed.collect(),
    }
}

/// `POST /groups/{group}/mirror`
pub(crate) async fn start(
    memberships: Service<Memberships>,
    mirroring: Service<Mirroring>,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
    Form(form): Form<StartForm>,
) -> PageResult {
    let view = memberships.group(&group)?;
    let list = |text: String| Some(text).into_iter().filter(|text| !text.trim().is_empty()).collect();
    let new = NewMirror { source: form.source, tags: list(form.tag), creators: list(form.creator) };
    respond(&group_response, &headers, &group, mirroring.start(&view, &new).await).await
}

/// `POST /groups/{group}/end-mirror`
pub(crate) async fn end(
    memberships: Service<Memberships>,
    mirroring: Service<Mirroring>,
    frames: Frames,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
    Form(EndForm { source, keep, last_copies }): Form<EndForm>,
) -> PageResult {
    let view = memberships.group(&group)?;
    let end = MirrorEnd { source, keep: keep == Some(true), last_copies, dry_run: keep.is_none() };
    match mirroring.end(&view, &end).await {
        Ok(preview) if end.dry_run => show(horahora_web::end_mirror(&EndMirrorPage {
            frame: page_frame(&frames, &headers),
            group,
            source: end.source,
            name: preview.name,
            videos: preview.videos,
            last_copies: preview.last_copies,
            titles: preview.titles,
        })),
        done => respond(&group_response, &headers, &group, done.map(|_| ())).await,
    }
}

/// `POST /groups/{group}/take-over`
pub(crate) async fn take_over(
    memberships: Service<Memberships>,
    takeovers: Service<Takeovers>,
    frames: Frames,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
    Form(TakeOverForm { source, confirmed }): Form<TakeOverForm>,
) -> PageResult {
    let view = memberships.group(&group)?;
    let new = NewTakeover { source, dry_run: !confirmed };
    match takeovers.run(&view, &new).await {
        Ok(summary) if new.dry_run => show(horahora_web::take_over(&TakeOverPage {
            frame: page_frame(&frames, &headers),
            group,
            source: new.source,
            facts: summary.facts(),
            subscriptions: summary.subscriptions.iter().map(|one| (one.url.clone(), one.label())).collect(),
            name: summary.name,
        })),
        done => respond(&group_response, &headers, &group, done.map(|_| ())).await,
    }
}

/// `POST /groups/{group}/consent`
pub(crate) async fn consent(
    memberships: Service<Memberships>,
    mirroring: Service<Mirroring>,
    group_response: GroupResponse,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
    Form(new): Form<NewMirrorConsent>,
) -> PageResult {
    let view = memberships.group(&group)?;
    respond(&group_response, &headers, &group, mirroring.consent(&view, &new).await).await
}

/// A report is never green, because nobody has checked it.
fn reported_row(status: MirrorStatus) -> MirrorRow {
    let total = status.mirrored + status.waiting + status.withheld;
    let counted = tr("group-mirror-progress").with("mirrored", status.mirrored).with("n", total);
    MirrorRow {
        state: StateView::new("", "info", counted),
        why: tr("group-mirror-reported-why").into(),
        ..row(status)
    }
}

fn row(status: MirrorStatus) -> MirrorRow {
    let total = status.mirrored + status.waiting + status.withheld;
    let counted = || tr("group-mirror-progress").with("mirrored", status.mirrored).with("n", total);
    let (class, icon, word, why) = match status.state.as_str() {
        "private" => ("", "lock", tr("group-mirror-private"), tr("group-mirror-private-why")),
        "no-consent" => ("warn", "warn", tr("group-mirror-revoked"), tr("group-mirror-revoked-why")),
        "counting" | "empty" if total == 0 => {
            ("", "clock", tr("state-waiting"), tr("group-mirror-empty-why"))
        }
        "copying" => ("", "clock", counted(), tr("group-mirror-copying-why")),
        _ if status.withheld > 0 => {
            ("", "info", counted(), tr("group-mirror-withheld").with("n", status.withheld))
        }
        _ => ("ok", "okc", counted(), tr("group-mirror-current-why")),
    };
    MirrorRow {
        state: StateView::new(class, icon, word),
        why: why.into(),
        scope: [status.tags, status.creators].concat().join(", "),
        is_taken_over: status.taken_over,
        id: status.id,
        name: status.name,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::rows;

    #[test]
    fn a_private_mirror_and_its_consent_share_a_row() {
        let status = |id: &str| {
            json!({
                "id": id, "name": id, "tags": [], "creators": [], "state": "current",
                "mirrored": 1, "waiting": 0, "withheld": 0,
            })
        };
        let consents = ["known", "reported", "unused"].map(|id| json!({ "id": id, "personal": false }));
        let list = json!({
            "sources": [], "mirrors": [status("known"), status("revoked")], "reported": [status("reported")],
            "consents": consents,
        });
        let view = rows(serde_json::from_value(list).unwrap());
        assert_eq!(view.mirrors.iter().map(|row| row.id.as_str()).collect::<Vec<_>>(), ["revoked"]);
        assert_eq!(
            view.consents.iter().map(|row| row.mirror.is_some()).collect::<Vec<_>>(),
            [true, true, false]
        );
    }
}
