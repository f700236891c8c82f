//! `horahora follow` and `horahora unfollow`: list, start and end subscriptions.

use std::process::ExitCode;

use anyhow::{Result, bail, ensure};
use clap::Args;
use horahora_api::types::{
    requests::Requested,
    subscriptions::{Subscription, SubscriptionInGroup},
};
use horahora_ledger::catalogue::source_names::source_key;
use horahora_system::secrets;
use horahora_web_services::{
    format::{ago, size},
    services::completeness::Completeness,
};
use serde_json::json;

use super::{
    Global,
    client::Client,
    labels::one_line,
    print,
    requests::FilterOptions,
    sharing::{Destination, with_group},
    space_check,
    terminal::print_to_stderr,
    typed::Typed,
};

const PATH: &str = "/api/v1/subscriptions";

#[derive(Debug, Args)]
pub(super) struct Follow {
    /// Link to a channel, playlist or tag. Without a link, all subscriptions are listed
    url: Option<String>,
    /// Also archive the existing videos
    #[arg(long, requires = "url")]
    all: bool,
    #[command(flatten)]
    destination: Destination,
    #[command(flatten)]
    filters: FilterOptions,
}

pub(super) async fn follow(global: &Global, args: Follow) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let options = args.filters.json();
    let Some(url) = &args.url else {
        ensure!(
            options.is_empty(),
            "filters need the link of a subscription: `horahora follow URL --max-length 10m`"
        );
        show(global, &client.all::<Subscription>(PATH).await?);
        return Ok(ExitCode::SUCCESS);
    };
    let group = args.destination.named(&client).await?;
    if args.all {
        space_check::confirm(global, &client, &[url], group.as_deref()).await?;
    }
    let body = with_group(json!({ "url": url, "existing": args.all, "options": options }), group.as_deref());
    let request = client.post_as::<Requested>(PATH, &body).await?;
    request.notice.iter().for_each(|notice| print_to_stderr(format_args!("{notice}\n")));
    let videos = if args.all {
        "New and existing videos are archived."
    } else {
        "New videos are archived. Add --all for the existing ones."
    };
    global.report(&request, format_args!("Following {url}. {videos}"));
    args.destination.warn_if_public(global, &client, &request.id).await;
    Ok(ExitCode::SUCCESS)
}

pub(super) async fn unfollow(global: &Global, wanted: &str) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let all = client.all::<Subscription>(PATH).await?;
    let subscription = find(&all, wanted)?;
    client.delete(&format!("{PATH}?id={}", subscription.id)).await?;
    let waiting = subscription.completeness.map_or(0, |counted| counted.waiting);
    let queue = subscription.request.as_ref().filter(|_| waiting > 0).map(|id| {
        format!(
            " Videos that are still queued: {waiting}. To drop them, run `horahora downloads remove {id}`."
        )
    });
    let (name, queue) = (name(subscription), queue.unwrap_or_default());
    global.report(subscription, format_args!("Unfollowed {name}. Archived videos stay.{queue}"));
    Ok(ExitCode::SUCCESS)
}

/// Finds a subscription by its ID, its link or its whole name.
fn find<'a>(all: &'a [Typed<Subscription>], wanted: &str) -> Result<&'a Typed<Subscription>> {
    let key = source_key(wanted);
    let is_wanted = |subscription: &&Typed<Subscription>| {
        subscription.id == wanted
            || [subscription.request.as_deref(), subscription.creator.as_deref()].contains(&Some(wanted))
            || subscription.creator.as_ref() == Some(&key)
            || subscription.url.as_deref().is_some_and(|url| {
                [source_key(wanted), source_key(&secrets::hide(wanted))].contains(&source_key(url))
            })
            || name(subscription).to_lowercase() == wanted.to_lowercase()
    };
    let found: Vec<_> = all.iter().filter(is_wanted).collect();
    match found[..] {
        [only] => Ok(only),
        [] => bail!("no subscription has the link, name or ID {wanted}; `horahora follow` lists all of them"),
        _ => {
            let ids: Vec<&str> = found.iter().map(|subscription| subscription.id.as_str()).collect();
            bail!("several subscriptions match {wanted}; use one of these IDs: {}", ids.join(", "))
        }
    }
}

fn show(global: &Global, all: &[Typed<Subscription>]) {
    if global.json {
        print(json!({ "items": all }));
        return;
    }
    if all.is_empty() {
        print(
            "No subscriptions yet. Start with `horahora follow URL`. One with --all can take until its first check to appear.",
        );
    }
    for subscription in all {
        let more = if subscription.partial { "+" } else { "" };
        let videos = match subscription.completeness.filter(|_| subscription.creator.is_none()) {
            Some(counted) => counted.archived.to_string(),
            None => format!("{}{more}", subscription.videos),
        };
        let unit = if videos == "1" { "video" } else { "videos" };
        let bytes = if subscription.bytes == 0 { "-".to_owned() } else { size(subscription.bytes) };
        let state = match subscription.checked_at {
            _ if !subscription.archives_new => "not archived".to_owned(),
            Some(at) => format!("checked {}", ago(at)),
            None => "not checked yet".to_owned(),
        };
        let id = &subscription.id;
        print(format_args!("{id}  {videos:>5} {unit:<6}  {bytes:>7}  {state:<20}  {}", name(subscription)));
        numbers(subscription).iter().for_each(|line| print(format_args!("          {line}")));
        if let Some(problem) = subscription.problem.as_deref() {
            print(format_args!("          {}", problem.replace(char::is_control, " ")));
        }
    }
}

/// The numbers of a subscription. If several groups follow its link, each has its own.
fn numbers(subscription: &Subscription) -> Vec<String> {
    if subscription.groups.len() < 2 {
        return subscription.completeness.iter().map(Completeness::text).collect();
    }
    let line = |one: &SubscriptionInGroup| {
        let place = match (&one.group, one.visibility.as_str()) {
            (_, "private") => "the household".to_owned(),
            (Some(name), _) => format!("the group {}", one_line(name)),
            (None, _) => "this node's own group".to_owned(),
        };
        format!(
            "For {place}. {}",
            one.completeness.map_or_else(|| "Not checked yet.".to_owned(), |sums| sums.text())
        )
    };
    subscription.groups.iter().map(line).collect()
}

/// Names come from sites, so they must not control the terminal.
fn name(subscription: &Subscription) -> String {
    subscription.name.replace(char::is_control, " ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::typed::sample;

    #[test]
    fn each_group_of_a_subscription_has_its_own_numbers() {
        let sums = |archived: u64| {
            json!({
                "on_site": 6, "gone": 0, "archived": archived, "safe": 0, "waiting": 6 - archived, "missing": 0,
                "needed_bytes": 0, "offered_bytes": 0,
            })
        };
        let groups = json!([
            { "request": "a", "visibility": "private", "completeness": sums(6) },
            { "request": "b", "visibility": "public", "group": "Town", "completeness": sums(3) },
        ]);
        let subscription: Typed<Subscription> = sample(&json!({ "completeness": sums(6), "groups": groups }));
        let lines = numbers(&subscription);
        assert!(lines[0].starts_with("For the household.") && lines[0].contains("Archived: 6"), "{lines:?}");
        assert!(lines[1].starts_with("For the group Town.") && lines[1].contains("Archived: 3"), "{lines:?}");
    }

    #[test]
    fn a_subscription_is_found_by_its_link_name_or_id() {
        let all = [
            json!({ "id": "aaaa", "name": "Fox", "url": "https://www.nicovideo.jp/user/4/video" }),
            json!({ "id": "bbbb", "name": "Hare" }),
            json!({ "id": "cccc", "name": "Hare" }),
        ]
        .map(|fields| sample(&fields));
        for wanted in ["aaaa", "fox", "nicovideo.jp/user/4"] {
            assert_eq!(find(&all, wanted).unwrap().id, "aaaa");
        }
        assert!(find(&all, "Hare").unwrap_err().to_string().contains("bbbb, cccc"));
        assert!(find(&all, "Fo").is_err());
    }
}
