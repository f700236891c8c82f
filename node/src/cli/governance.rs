//! The commands of a group's admins: `group tickets`, `group revoke`, `group role`, `group remove` and parts of `group policy`.

use std::io::{self, Write};

use anyhow::{Result, bail};
use clap::ValueEnum;
use horahora_api::types::groups::{Charter, Member, MemberContributions, OpenTicket, Role};
use horahora_web_services::{format::date, services::memberships::verdicts_undecided};
use serde_json::{Value, json};

use super::{
    client::Client,
    counted,
    handover::{self, Handover},
    ids::Ids,
    labels::one_line,
    print,
    terminal::{ask_default_no, is_interactive},
};

/// Tickets are longer than this, and their IDs are shorter.
const MAX_ID_CHARS: usize = 100;
const VERDICTS_LAPSE: &str = "If the approvals and rejections lapse, approved videos wait again, and rejected or blocked ones are shown or downloaded unless they need approval.";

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
        return print("All members decide: each can change any download, and blocks apply on one node.");
    }
    print(
        "The admins decide: their verdicts and blocks apply on all members, who change only their own downloads.",
    );
    if !charter.apply_takedowns {
        print("This node ignores the blocks that they share from their own nodes.");
    }
}

/// Changes the role of a member. One that becomes a follower hands over first.
pub(super) async fn set_role(
    client: &Client,
    (group, node): (&str, &str),
    role: &str,
    options: &Handover,
    mut keep_verdicts: Option<bool>,
    quiet: bool,
) -> Result<Value> {
    let members = format!("/api/v1/groups/{group}/members");
    let all = client.get_as::<Vec<Member>>(&members).await?;
    let before = all.iter().find(|member| member.node_id == node).map(|member| &member.role);
    let departs = matches!((before, role), (Some(Role::Admin | Role::Member), "follower"));
    let departing = match departs || options.dry_run {
        true => Some(handover::prepare(client, group, Some(node), options, quiet).await?),
        false => None,
    };
    if let Some(departing) = departing.as_ref().filter(|_| options.dry_run) {
        return Ok(departing.preview.clone());
    }
    let is_demoted = departs || matches!((before, role), (Some(Role::Admin), "member"));
    // If this node may not change the role, the change itself names the cause.
    if is_demoted
        && keep_verdicts.is_none()
        && let Ok(found) =
            client.get_as::<MemberContributions>(&format!("{members}/{node}/contributions")).await
        && found.has_verdicts
    {
        keep_verdicts = Some(ask_about_verdicts(quiet)?);
    }
    let query = departing.as_ref().map_or("", |departing| &departing.query);
    let body = json!({ "role": role, "keep_verdicts": keep_verdicts });
    let response = client.post(&format!("{members}/{node}{query}"), &body).await?;
    match departing {
        Some(departing) => handover::wait(client, departing, response, quiet).await,
        None => Ok(response),
    }
}

/// Removes a member with the named contributions. All questions come before the first change.
pub(super) async fn remove(
    client: &Client,
    (group, node): (&str, &str),
    named: &[Contribution],
    options: &Handover,
    mut keep_verdicts: Option<bool>,
    quiet: bool,
) -> Result<Value> {
    let departing = handover::prepare(client, group, Some(node), options, quiet).await?;
    if options.dry_run {
        return Ok(departing.preview);
    }
    let member = format!("/api/v1/groups/{group}/members/{node}");
    let found = client.get_as::<MemberContributions>(&format!("{member}/contributions")).await?;
    let chosen = if named.is_empty() && !quiet { ask_about_contributions(&found)? } else { named.to_vec() };
    let affects_invitees = found.invitees_have_verdicts && chosen.contains(&Contribution::Invitees);
    if keep_verdicts.is_none() && (found.has_verdicts || affects_invitees) {
        keep_verdicts = Some(ask_about_verdicts(quiet)?);
    }
    if !chosen.is_empty() {
        remove_contributions(client, &member, &chosen, keep_verdicts, options.force, quiet).await?;
    }
    let verdicts = keep_verdicts.map(|keep| format!("&keep_verdicts={keep}")).unwrap_or_default();
    let response = client.delete(&format!("{member}{}{verdicts}", departing.query)).await?;
    handover::wait(client, departing, response, quiet).await
}

/// A terminal asks whether the verdicts stay. The question has no default, so a script is refused.
fn ask_about_verdicts(quiet: bool) -> Result<bool> {
    let mut reply = String::new();
    if !quiet && is_interactive() {
        print(VERDICTS_LAPSE);
        write!(io::stdout(), "Keep the approvals and rejections? [y/n] ")?;
        io::stdout().flush()?;
        io::stdin().read_line(&mut reply)?;
    }
    match reply.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(true),
        "n" | "no" => Ok(false),
        _ => {
            let refusal = verdicts_undecided();
            bail!("{} ({})", refusal.message, refusal.code)
        }
    }
}

/// A terminal asks which contributions go with the member. In a script they stay.
fn ask_about_contributions(found: &MemberContributions) -> Result<Vec<Contribution>> {
    let mut chosen = Vec::new();
    for (kind, text) in describe(found) {
        if !is_interactive() {
            print(format_args!("Kept: {text}. `--with subscriptions,uploads,invitees` removes them too."));
        } else if ask_default_no(&format!("Also remove {text}?"))? {
            chosen.push(kind);
        }
    }
    Ok(chosen)
}

/// `member` is the member's path in the API. The choice about verdicts applies to removed invitees.
async fn remove_contributions(
    client: &Client,
    member: &str,
    chosen: &[Contribution],
    keep_verdicts: Option<bool>,
    force: bool,
    quiet: bool,
) -> Result<()> {
    let body = json!({
        "subscriptions": chosen.contains(&Contribution::Subscriptions),
        "uploads": chosen.contains(&Contribution::Uploads),
        "invitees": chosen.contains(&Contribution::Invitees),
        "force": force,
        "keep_verdicts": keep_verdicts,
    });
    let removed =
        client.post_as::<MemberContributions>(&format!("{member}/contributions/remove"), &body).await?;
    for (kind, text) in describe(&removed.value).into_iter().filter(|_| !quiet) {
        let result = match kind {
            Contribution::Subscriptions => "Removed",
            Contribution::Uploads => "Blocked",
            Contribution::Invitees if force => "Removed",
            Contribution::Invitees => "Removed as soon as their videos are handed over",
        };
        print(format_args!("{result}: {text}."));
    }
    Ok(())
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
