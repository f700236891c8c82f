//! The mirrors of a group on its page, and the questions before a mirror starts, ends or takes over its source.

use axum::{Form, extract::Path, http::HeaderMap};
use horahora_ledger::groups::View;
use horahora_system::disk::size;
use horahora_web::{
    Action, ConsentRow, EndMirrorPage, MirrorRow, MirrorsView, StartMirrorPage, StateView, Stored,
    TakeOverPage, Todo, Urgency, tr,
};
use horahora_web_services::{
    Service,
    error::ApiError,
    format::date,
    services::{
        budgets::{Budgets, MirrorSpace, parse_budget},
        group_mirrors::{
            MirrorEnd, MirrorList, MirrorPreview, MirrorStatus, Mirroring, NewMirror, NewMirrorConsent,
        },
        memberships::Memberships,
        takeovers::{NewTakeover, SilentSource, Takeovers},
    },
    state::frame::{Frames, page_frame},
};
use serde::Deserialize;

use crate::{
    PageResult,
    budgets::typed,
    extract::Visit,
    group_views::amount,
    groups::{GroupResponse, respond},
    show,
};

const GB: u64 = 1_000_000_000;
/// A suggested budget adds one part in this many of the source's size, for its later videos.
const GROWTH_PARTS: u64 = 4;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct StartForm {
    source: String,
    tag: String,
    creator: String,
    /// Whether to show the size instead of starting the mirror.
    preview: Option<String>,
    /// The new budget of the group. Without the field, the budget stays.
    budget: Option<String>,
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

horahora_web_services::services! {
    /// Previews and starts a mirror.
    pub(crate) struct MirrorStart {
        budgets: Service<Budgets>,
        memberships: Service<Memberships>,
        mirroring: Service<Mirroring>,
        frames: Frames,
        group_response: GroupResponse,
    }
}

/// `POST /groups/{group}/mirror`
pub(crate) async fn start(
    services: MirrorStart,
    Visit { headers, .. }: Visit,
    Path(group): Path<String>,
    Form(form): Form<StartForm>,
) -> PageResult {
    let view = services.memberships.group(&group)?;
    let list = |text: &str| (!text.trim().is_empty()).then(|| text.to_owned()).into_iter().collect();
    let new = NewMirror { source: form.source.clone(), tags: list(&form.tag), creators: list(&form.creator) };
    let done = if form.preview.is_some() {
        match services.mirroring.preview(&view, &new).await {
            Ok(preview) => {
                return show(horahora_web::start_mirror(&start_page(
                    &services, &headers, &view, form, preview,
                )));
            }
            Err(error) => Err(error),
        }
    } else {
        let budget = form.budget.as_deref().map(parse_budget).transpose()?;
        start_with_budget(&services, &view, &new, budget).await
    };
    respond(&services.group_response, &headers, &group, done).await
}

/// A refused mirror leaves the budget unchanged, and an accepted one has it before its first copy.
async fn start_with_budget(
    services: &MirrorStart,
    view: &View,
    new: &NewMirror,
    budget: Option<Option<u64>>,
) -> Result<(), ApiError> {
    if let Some(budget) = budget {
        services.mirroring.check(view, new)?;
        services.budgets.set(view, budget).await?;
    }
    services.mirroring.start(view, new).await
}

fn start_page(
    services: &MirrorStart,
    headers: &HeaderMap,
    view: &View,
    form: StartForm,
    preview: MirrorPreview,
) -> StartMirrorPage {
    let space = services.budgets.for_mirror(&view.id);
    let scope: Vec<_> =
        [form.tag.trim(), form.creator.trim()].into_iter().filter(|text| !text.is_empty()).collect();
    // The source reports only its whole size.
    let needed = preview.size.filter(|_| scope.is_empty()).map_or(0, |all| all.bytes);
    let whole = preview.size.map_or_else(
        || tr("member-not-said").into(),
        |all| amount(Stored { videos: all.videos, bytes: all.bytes }),
    );
    let warnings = [
        preview.size.is_none().then(|| tr("group-mirror-no-size")),
        (!scope.is_empty()).then(|| tr("group-mirror-part").with("scope", scope.join(", "))),
        (needed > space.spare).then(|| tr("group-mirror-too-large")),
        (space.budget.is_some() && needed > space.room && space.room < space.spare)
            .then(|| tr("group-mirror-over-budget").with("room", size(space.room))),
    ];
    let hint = if space.budget.is_some() { tr("group-mirror-budget-set") } else { tr("group-mirror-budget") };
    StartMirrorPage {
        frame: page_frame(&services.frames, headers),
        group: view.id.to_string(),
        name: preview.name,
        facts: vec![
            (tr("request-videos").into(), whole),
            (tr("group-mirror-into").into(), view.name.clone()),
            (tr("group-mirror-free").into(), size(space.spare)),
        ],
        warnings: warnings.into_iter().flatten().map(String::from).collect(),
        budget: typed(suggested_budget(space, needed)),
        budget_hint: hint.with("used", size(space.used)).with("room", size(space.room)).into(),
        source: form.source,
        tag: form.tag,
        creator: form.creator,
    }
}

/// The present budget, or else one for the whole source if that exceeds the space of a mirror without a budget.
fn suggested_budget(space: MirrorSpace, needed: u64) -> Option<u64> {
    if space.budget.is_some() || needed <= space.room {
        return space.budget;
    }
    let with_growth = needed.saturating_add(needed / GROWTH_PARTS).min(space.spare);
    Some(space.used.saturating_add(with_growth).div_ceil(GB).saturating_mul(GB))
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

    use super::{GB, MirrorSpace, rows, suggested_budget};

    #[test]
    fn a_budget_is_suggested_only_if_the_source_needs_one() {
        let space = MirrorSpace { budget: None, used: 3 * GB, room: 10 * GB, spare: 90 * GB };
        let suggested = |space, needed| suggested_budget(space, needed * GB).map(|bytes| bytes / GB);
        assert_eq!([10, 40, 500].map(|needed| suggested(space, needed)), [None, Some(53), Some(93)]);
        assert_eq!(suggested(MirrorSpace { budget: Some(5 * GB), ..space }, 40), Some(5));
    }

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
