//! `horahora follow` and `horahora unfollow`: list, start and end subscriptions.

use std::process::ExitCode;

use anyhow::{Result, bail};
use clap::Args;
use horahora_http::format::{ago, size};
use horahora_ledger::catalogue::source_names::source_key;
use serde_json::{Value, json};

use super::{Global, client::Client, print, sharing::Destination, show::text};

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
}

pub(super) async fn follow(global: &Global, args: Follow) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let Some(url) = &args.url else {
        show(global, &client.all(PATH).await?);
        return Ok(ExitCode::SUCCESS);
    };
    let group = args.destination.resolve(&client).await?;
    let request = client.post(PATH, &json!({ "url": url, "group": group, "existing": args.all })).await?;
    let videos = if args.all {
        "New and existing videos are archived."
    } else {
        "New videos are archived. Add --all for the existing ones."
    };
    global.report(&request, format_args!("Following {url}. {videos}"));
    Ok(ExitCode::SUCCESS)
}

pub(super) async fn unfollow(global: &Global, wanted: &str) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let all = client.all(PATH).await?;
    let subscription = find(&all, wanted)?;
    client.delete(&format!("{PATH}?id={}", text(&subscription["id"]))).await?;
    global.report(subscription, format_args!("Unfollowed {}. Archived videos stay.", name(subscription)));
    Ok(ExitCode::SUCCESS)
}

/// Finds a subscription by its ID, its link or its whole name.
fn find<'a>(all: &'a [Value], wanted: &str) -> Result<&'a Value> {
    let key = source_key(wanted);
    let is_wanted = |subscription: &&Value| {
        ["id", "request", "creator"].into_iter().any(|field| subscription[field] == wanted)
            || subscription["creator"] == key.as_str()
            || subscription["url"].as_str().is_some_and(|url| source_key(url) == key)
            || name(subscription).to_lowercase() == wanted.to_lowercase()
    };
    let found: Vec<&Value> = all.iter().filter(is_wanted).collect();
    match found[..] {
        [only] => Ok(only),
        [] => bail!("no subscription has the link, name or ID {wanted}; `horahora follow` lists all of them"),
        _ => {
            let ids: Vec<&str> = found.iter().map(|subscription| text(&subscription["id"])).collect();
            bail!("several subscriptions match {wanted}; use one of these IDs: {}", ids.join(", "))
        }
    }
}

fn show(global: &Global, all: &[Value]) {
    if global.json {
        print(json!({ "items": all }));
        return;
    }
    if all.is_empty() {
        print("No subscriptions yet. Start with `horahora follow URL`.");
    }
    for subscription in all {
        let number = |field: &str| subscription[field].as_u64().unwrap_or(0);
        let more = if subscription["partial"] == true { "+" } else { "" };
        let videos = format!("{}{more}", number("videos"));
        let unit = if videos == "1" { "video" } else { "videos" };
        let bytes = if number("bytes") == 0 { "-".to_owned() } else { size(number("bytes")) };
        let state = match subscription["checked_at"].as_u64() {
            _ if subscription["archives_new"] != true => "not archived".to_owned(),
            Some(at) => format!("checked {}", ago(at)),
            None => "not checked yet".to_owned(),
        };
        let id = text(&subscription["id"]);
        print(format_args!("{id}  {videos:>5} {unit:<6}  {bytes:>7}  {state:<20}  {}", name(subscription)));
        if let Some(problem) = subscription["problem"].as_str() {
            print(format_args!("          {}", problem.replace(char::is_control, " ")));
        }
    }
}

/// Names come from sites, so they must not control the terminal.
fn name(subscription: &Value) -> String {
    text(&subscription["name"]).replace(char::is_control, " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subscription_is_found_by_its_link_name_or_id() {
        let all = [
            json!({ "id": "aaaa", "name": "Fox", "url": "https://www.nicovideo.jp/user/4/video" }),
            json!({ "id": "bbbb", "name": "Hare" }),
            json!({ "id": "cccc", "name": "Hare" }),
        ];
        for wanted in ["aaaa", "fox", "nicovideo.jp/user/4"] {
            assert_eq!(find(&all, wanted).unwrap()["id"], "aaaa");
        }
        assert!(find(&all, "Hare").unwrap_err().to_string().contains("bbbb, cccc"));
        assert!(find(&all, "Fo").is_err());
    }
}
