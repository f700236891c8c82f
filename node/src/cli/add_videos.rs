//! `horahora group add-videos`, and its questions about personal videos.

use anyhow::Result;
use clap::Args;
use horahora_api::types::{
    groups::{Brought, Group},
    safety::NamedVideo,
};
use serde_json::{Value, json};

use super::{
    client::Client,
    groups::{find, yes_or_no},
    number_of_videos, print,
    safety::print_videos,
    terminal::{ask_default_no, is_interactive},
    typed::parse,
};

#[derive(Debug, Args)]
pub(super) struct AddVideos {
    /// Group name or ID [default: the only group]
    group: Option<String>,
    /// Leave the public videos public
    #[arg(long)]
    keep_public: bool,
    /// Whether to add uploads and other personal videos. With this option, nothing is asked
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    personal: Option<bool>,
    /// Also add the videos for which Household was chosen. A public group needs this for everything that is not public yet
    #[arg(long)]
    household: bool,
}

pub(super) async fn add_videos(client: &Client, options: &AddVideos, is_json: bool) -> Result<Value> {
    let group = find(client, options.group.as_deref()).await?;
    let path = |personal: bool, household: bool| {
        let keep_public = options.keep_public;
        format!(
            "/api/v1/groups/{group}/bring?keep_public={keep_public}&marked_private={household}&personal={personal}"
        )
    };
    if is_json || options.personal.is_some() || !is_interactive() {
        return client.post(&path(options.personal == Some(true), options.household), &json!({})).await;
    }
    let mut added: Brought = parse(&client.post(&path(false, options.household), &json!({})).await?)?;
    let groups = client.get_as::<Vec<Group>>("/api/v1/groups").await?;
    let is_private = groups.iter().any(|known| known.id == group && known.private);
    let heading =
        "These videos are for the household only. A further question follows for the personal ones:";
    let household = ask(heading, &added.kept_private, is_private)?;
    // Subscriptions move with the same option, so they need a question only where no video has asked for it.
    let household = household
        || (added.kept_private.is_empty()
            && added.kept_subscriptions > 0
            && !is_private
            && ask_default_no("The household's subscriptions stay here. Make them public too?")?);
    let mut personal = std::mem::take(&mut added.kept_personal);
    let mut add = async |personal: bool| {
        let path = path(personal, household || options.household);
        let more: Brought = parse(&client.post(&path, &json!({})).await?)?;
        added.videos += more.videos;
        added.requests += more.requests;
        added.rejected.extend(more.rejected);
        (added.left_out, added.kept_subscriptions) = (more.left_out, more.kept_subscriptions);
        anyhow::Ok(more.kept_personal)
    };
    if household {
        // The personal ones among the household's videos appear only now.
        personal = add(false).await?;
    }
    if ask("These videos are personal:", &personal, is_private)? {
        add(true).await?;
    }
    // The questions have named them.
    added.kept_private.clear();
    Ok(json!(added))
}

pub(super) fn print_added(added: &Brought) {
    if added.videos != 0 {
        print(format_args!("Added {} to the group.", number_of_videos(added.videos)));
    } else if added.left_out == 0 && added.personal.is_empty() && added.rejected.is_empty() {
        print("The group already has all these videos. Videos for \"Only me\" never move with this command.");
        print(
            "Videos of another group do not move. To copy them, use `horahora group mirror OTHER --group NAME`.",
        );
    }
    if added.requests != 0 {
        print(format_args!("Subscriptions and open downloads that moved to the group: {}.", added.requests));
    }
    if added.kept_subscriptions != 0 {
        print(format_args!(
            "Subscriptions that stay in the household: {}. `--household` adds those for which Household was not chosen.",
            added.kept_subscriptions
        ));
    }
    for (videos, heading) in [
        (
            &added.personal,
            "The group gets these personal videos. `horahora audience VIDEO --household` unshares one:",
        ),
        (
            &added.rejected,
            "The group has rejected these videos, so they stay in the household. `horahora audience VIDEO` shows the reason:",
        ),
        (&added.kept_personal, "These personal videos stay here. `--personal yes` adds them:"),
        (
            &added.kept_private,
            "These videos are for the household only and stay here. `--household` adds them, and personal ones need `--personal yes` too:",
        ),
        (
            &added.kept_unconfirmed,
            "The files of these videos have changed, so they stay here. Watch each one, then run `horahora versions VIDEO --confirm`:",
        ),
    ] {
        if !videos.is_empty() {
            print(heading);
            print_videos(videos);
        }
    }
    if added.left_out != 0 {
        print(format_args!(
            "The group cannot watch {}. `horahora audience VIDEO --group NAME` adds a single one.",
            number_of_videos(added.left_out)
        ));
    }
}

/// Asks whether to add these videos too. The default keeps them on this node.
fn ask(heading: &str, videos: &[NamedVideo], is_private: bool) -> Result<bool> {
    if videos.is_empty() {
        return Ok(false);
    }
    print(heading);
    print_videos(videos);
    print(if is_private {
        "In the group, its members can watch them. Encrypted copies protect them without that."
    } else {
        "The group is public, so everybody could watch and copy them."
    });
    Ok(ask_default_no("Add them too? The default is to keep them here.")?)
}
