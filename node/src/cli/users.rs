//! `horahora accounts`: the accounts on this node.

use std::process::ExitCode;

use anyhow::Result;
use clap::Subcommand;
use horahora_api::types::{
    Items,
    people::{Invitation, MadeInvitation, Person},
};
use horahora_web_services::format::date;
use serde_json::json;

use super::{
    Global, client::Client, counted, delete::confirm, groups::yes_or_no, ids::Ids, labels::one_line, print,
    typed::word,
};

const ROLES: [&str; 4] = ["viewer", "trusted", "moderator", "admin"];

#[derive(Debug, Subcommand)]
pub(super) enum UserCommand {
    /// List the accounts (default)
    List,
    /// Print a link with which somebody can sign up
    Invite {
        /// Role of the new account
        #[arg(long, default_value = "viewer", value_parser = ROLES)]
        role: String,
        /// Number of people who can use the link
        #[arg(long, value_name = "N", default_value_t = 1)]
        uses: u32,
        /// Days until the link expires
        #[arg(long, value_name = "N", default_value_t = 7)]
        days: u32,
    },
    /// List the invitations that can still be used
    Invitations,
    /// Revoke an invitation. Accounts that were created with it stay
    Revoke {
        /// The link, its code, or the ID from `horahora accounts invitations`
        invitation: String,
    },
    /// Hide adult videos from a viewer's account, or show them again. This needs the setting hide_adult
    HideAdult {
        /// Name or ID of the account
        #[arg(value_name = "ACCOUNT")]
        user: String,
        /// Whether they are hidden
        #[arg(value_name = "yes|no", default_value = "yes", value_parser = yes_or_no, action = clap::ArgAction::Set)]
        hidden: bool,
    },
    /// Change the role of an account
    Role {
        /// Name or ID of the account
        #[arg(value_name = "ACCOUNT")]
        user: String,
        /// New role
        #[arg(value_parser = ROLES)]
        role: String,
    },
    /// Delete an account
    Remove {
        /// Name or ID of the account
        #[arg(value_name = "ACCOUNT")]
        user: String,
        /// Do not ask
        #[arg(long, short)]
        yes: bool,
    },
}

pub(super) async fn users(global: &Global, command: Option<UserCommand>) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let response = client.get_as::<Items<Person>>("/api/v1/people").await?;
    let all = &response.items;
    let ids = Ids::new(all);
    match command.unwrap_or(UserCommand::List) {
        UserCommand::List if global.json => print(&response),
        UserCommand::List if all.is_empty() => {
            print("No accounts yet. `horahora login` prints a link for creating your own account.");
        }
        UserCommand::List => all.iter().for_each(|user| print_user(&ids, user)),
        UserCommand::Invite { role, uses, days } => invite(global, &client, &role, uses, days).await?,
        UserCommand::Invitations => list_invitations(global, &client).await?,
        UserCommand::Revoke { invitation } => {
            let code = invitation.rsplit('=').next().unwrap_or_default().trim();
            anyhow::ensure!(
                !code.is_empty() && code.chars().all(|letter| letter.is_ascii_alphanumeric()),
                "this is not an invitation; `horahora accounts invitations` lists their IDs"
            );
            client.delete(&format!("/api/v1/invitations/{code}")).await?;
            global.report(json!({}), "Invitation revoked.");
        }
        UserCommand::HideAdult { user, hidden } => {
            let path = format!("/api/v1/people/{}", ids.find(&user, "account", "accounts")?);
            let user = client.post_as::<Person>(&path, &json!({ "hide_adult": hidden })).await?;
            let result = if hidden { "no longer sees" } else { "sees" };
            global.report(&user, format_args!("{} {result} adult videos.", one_line(&user.name)));
        }
        UserCommand::Role { user, role } => {
            let id = ids.find(&user, "account", "accounts")?;
            let user =
                client.post_as::<Person>(&format!("/api/v1/people/{id}"), &json!({ "rank": role })).await?;
            global.report(&user, format_args!("{} now has the role {role}.", one_line(&user.name)));
        }
        UserCommand::Remove { user, yes } => {
            let id = ids.find(&user, "account", "accounts")?;
            let found = all.iter().find(|user| user.id == id);
            let name = one_line(found.map_or(id, |user| user.name.as_str()));
            if !yes {
                confirm(&format!("Delete the account of {name}, with its favourites, lists and history?"))?;
            }
            client.delete(&format!("/api/v1/people/{id}")).await?;
            global.report(json!({ "id": id }), format_args!("Deleted the account of {name}."));
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Standard output has only the link, so that scripts can pass it on.
async fn invite(global: &Global, client: &Client, role: &str, uses: u32, days: u32) -> Result<()> {
    let body = json!({ "rank": role, "uses": uses, "days": days });
    let mut invitation = client.post_as::<MadeInvitation>("/api/v1/invitations", &body).await?;
    let link = client.url(&invitation.path);
    invitation.json["link"] = json!(link);
    global.report(&invitation, &link);
    if !global.json {
        let (people, days) = (counted(uses, "person", "people"), counted(days, "day", "days"));
        eprintln!("{people} can sign up with this link within {days}. Role: {role}.");
        if ["//127.0.0.1", "//localhost", "//[::1]"].iter().any(|host| link.contains(host)) {
            eprintln!(
                "This address works only on this computer. Replace it with the one that your users open."
            );
        }
    }
    Ok(())
}

async fn list_invitations(global: &Global, client: &Client) -> Result<()> {
    let invitations = client.get_as::<Items<Invitation>>("/api/v1/invitations").await?;
    if global.json {
        print(&invitations);
    } else if invitations.items.is_empty() {
        print("There are no open invitations.");
    } else {
        for Invitation { id, rank, uses, until } in &invitations.items {
            let (role, uses) = (word(rank), counted(*uses, "use", "uses"));
            print(format_args!("{id}  {role:<10} {uses} left  valid until {}", date(*until)));
        }
    }
    Ok(())
}

fn print_user(ids: &Ids<'_>, user: &Person) {
    let (role, name) = (word(&user.rank), one_line(&user.name));
    let since = date(user.since);
    let locked = if user.locked.is_none() { "" } else { " (locked)" };
    let sees = counted(user.videos.unwrap_or(0), "video", "videos");
    print(format_args!("{role:<10} {}  since {since}  sees {sees:<12}  {name}{locked}", ids.short(user)));
}
