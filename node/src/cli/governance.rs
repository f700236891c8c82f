//! The commands of a group's admins: `group tickets`, `group revoke`, `group role`, and parts of `group policy` and `group remove`.

use anyhow::Result;
use clap::ValueEnum;
use horahora_api::types::groups::{Charter, Member, MemberContributions, OpenTicket, Role};
use horahora_web_services::format::date;
use serde_json::{Value, json};

use super::{
    client::Client,
    counted,
    handover::confirm,
    ids::Ids,
    labels::one_line,
    print,
    terminal::{ask_default_no, is_interactive},
};

/// Tickets are longer than this, and their IDs are shorter.
const MAX_ID_CHARS: usize = 100;
const VERDICTS_LAPSE: &str =
    "If the approvals and rejections lapse, approved videos wait again, and rejected ones are downloaded.";

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Contribution {
    Subscriptions,
    Uploads,
    Invitees,
}

pub(super) async fn revoke(client: &Client, ticket: &str) -> Result<Value> {
    let open = client.get_as::<Vec<OpenTicket>>("/api/v1/groups/tickets").await?;
    let is_id = ticket.len() <= MAX_ID_CHARS;
    let ticket = if is_id { Ids::new(&open).find(ticket, "ticket", "group tickets")? } else { ticket };
    client.post("/api/v1/groups/revoke", &json!({ "ticket": ticket })).await
}

pub(super) fn print_tickets(tickets: &[OpenTicket]) {
    if tickets.is_empty() {
        print("This node has no open tickets.");
    }
    let ids = Ids::new(tickets);
    for ticket in tickets {
        let (id, created, until) = (ids.short(ticket), date(ticket.created_at), date(ticket.expires_at));
        let (uses, group) = (counted(ticket.uses, "use", "uses"), one_line(&ticket.name));
        print(format_args!("{id}  created {created}  valid until {until}  {uses} left  {group}"));
    }
}

pub(super) fn print_charter(charter: &Charter) {
    if !charter.admins_decide {
        return print("All members decide: each can change any download, and takedowns apply on one node.");
    }
    print(
        "The admins decide: their verdicts and takedowns apply on all members, who change only their own downloads.",
    );
    if !charter.apply_takedowns {
        print("This node ignores their takedowns.");
    }
}

/// Changes the role of a member. Before a demotion, a terminal asks whether its verdicts stay.
pub(super) async fn set_role(
    client: &Client,
    (group, node): (&str, &str),
    role: &str,
    mut keep_verdicts: Option<bool>,
    quiet: bool,
) -> Result<Value> {
    let members = format!("/api/v1/groups/{group}/members");
    if keep_verdicts.is_none() && !quiet {
        let is_demoted = |member: &Member| {
            matches!((&member.role, role), (Role::Admin, "member" | "follower") | (Role::Member, "follower"))
        };
        let all = client.get_as::<Vec<Member>>(&members).await?;
        // If this node may not change the role, the change itself names the cause.
        if all.iter().any(|member| member.node_id == node && is_demoted(member))
            && let Ok(found) =
                client.get_as::<MemberContributions>(&format!("{members}/{node}/contributions")).await
            && found.has_verdicts
        {
            keep_verdicts = ask_about_verdicts(confirm)?;
        }
    }
    client.post(&format!("{members}/{node}"), &json!({ "role": role, "keep_verdicts": keep_verdicts })).await
}

/// A terminal asks whether the verdicts stay, and a script is told that they lapse.
fn ask_about_verdicts(ask: impl Fn(&str) -> Result<bool>) -> Result<Option<bool>> {
    print(VERDICTS_LAPSE);
    if !is_interactive() {
        print("They lapse unless `--keep-verdicts yes` keeps them.");
        return Ok(None);
    }
    ask("Keep the approvals and rejections?").map(Some)
}

/// Removes the named contributions of a member. Without any, a terminal asks, and a script is told what stays.
/// Returns the choice about its verdicts, which also applies to removed invitees.
pub(super) async fn remove_contributions(
    client: &Client,
    (group, node): (&str, &str),
    named: &[Contribution],
    mut keep_verdicts: Option<bool>,
    force: bool,
    quiet: bool,
) -> Result<Option<bool>> {
    let path = format!("/api/v1/groups/{group}/members/{node}/contributions");
    let mut chosen = named.to_vec();
    if !quiet {
        let found = client.get_as::<MemberContributions>(&path).await?;
        for (kind, text) in describe(&found).into_iter().filter(|_| named.is_empty()) {
            if !is_interactive() {
                print(format_args!(
                    "Kept: {text}. `--with subscriptions,uploads,invitees` removes them too."
                ));
            } else if ask_default_no(&format!("Also remove {text}?"))? {
                chosen.push(kind);
            }
        }
        let affects_invitees = found.invitees_have_verdicts && chosen.contains(&Contribution::Invitees);
        if keep_verdicts.is_none() && (found.has_verdicts || affects_invitees) {
            keep_verdicts = ask_about_verdicts(|question| Ok(ask_default_no(question)?))?;
        }
    }
    if chosen.is_empty() {
        return Ok(keep_verdicts);
    }
    let mut body = json!({
        "subscriptions": chosen.contains(&Contribution::Subscriptions),
        "uploads": chosen.contains(&Contribution::Uploads),
        "invitees": chosen.contains(&Contribution::Invitees),
        "force": force,
    });
    // Earlier releases refuse unknown fields.
    if let Some(keep) = keep_verdicts {
        body["keep_verdicts"] = json!(keep);
    }
    let removed = client.post_as::<MemberContributions>(&format!("{path}/remove"), &body).await?;
    for (kind, text) in describe(&removed.value).into_iter().filter(|_| !quiet) {
        let result = match kind {
            Contribution::Subscriptions => "Removed",
            Contribution::Uploads => "Taken down",
            Contribution::Invitees if force => "Removed",
            Contribution::Invitees => "Removed as soon as their videos are handed over",
        };
        print(format_args!("{result}: {text}."));
    }
    Ok(keep_verdicts)
}

/// The kinds of contributions that exist, each with its description.
fn describe(found: &MemberContributions) -> Vec<(Contribution, String)> {
    let requests = counted(found.subscriptions, "subscription or download", "subscriptions and downloads");
    let invitees = format!("its invitees {}", one_line(&found.invitees.join(", ")));
    let all = [
        (found.subscriptions > 0).then_some((Contribution::Subscriptions, requests)),
        (found.uploads > 0).then(|| (Contribution::Uploads, counted(found.uploads, "upload", "uploads"))),
        (!found.invitees.is_empty()).then_some((Contribution::Invitees, invitees)),
    ];
    all.into_iter().flatten().collect()
}
