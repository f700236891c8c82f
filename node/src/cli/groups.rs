//! `horahora group`, `invite`, `join` and `why --ask`: groups of nodes, tickets, and the nodes that store a video.

use std::{process::ExitCode, time::Duration};

use anyhow::{Context, Result, bail};
use clap::{Args, Subcommand};
use horahora_api::types::{
    approvals::Queue,
    groups::{Charter, Group, Has, Joined, Member, OpenTicket, Outlook, Policy, Rules, Waits},
    requests::Request,
};
use horahora_ledger::feeds::membership::read_ticket;
use horahora_protocol::{Cid, approval::Approve, group::Role, rendezvous::ReplyCode};
use horahora_system::disk::size;
use horahora_web_services::services::memberships::TicketPreview;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{
    Global,
    add_videos::{AddVideos, add_videos, print_added},
    budgets::{self, BudgetOptions, parse_budget},
    client::Client,
    follow_links,
    governance::{self, Contribution},
    group_cookies, group_mirrors, group_viewers,
    handover::{Handover, confirm_join, leave, print_preview},
    ids::{
        Ids, {self},
    },
    labels::{
        one_line, {self},
    },
    number_of_videos, print, reply_codes,
    terminal::{ask_default_no, is_interactive},
    tickets::print_ticket,
    typed::{parse, word},
    volunteering::{self, Keep},
};

mod create;

/// Interval at which the node is asked again whether the ticket was accepted.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of times that the node is asked.
const MAX_POLLS: u32 = 60;
const LINKS_QUESTION: &str = "Send your new links to this group?";

/// Subcommands of `horahora group`.
#[derive(Debug, Subcommand)]
pub(super) enum GroupCommand {
    /// List the groups that this node has joined or follows
    List,
    /// Create a group (this node becomes its first admin)
    Create(create::Create),
    /// `horahora invite`
    #[command(skip)]
    Invite(Invite),
    /// `horahora join`
    #[command(skip)]
    Join(Join),
    /// List the tickets of this node that can still admit a node
    Tickets,
    /// Revoke a ticket on all members. Nodes that it has admitted stay
    Revoke {
        /// The ticket, or its ID from `horahora group tickets`. Admins can also revoke the tickets of other members
        ticket: String,
    },
    /// Connect to a node behind a router with its reply code, or print this node's code for other members
    Reply {
        /// The code that `horahora join` or `horahora group reply` printed on the other node
        code: Option<String>,
    },
    /// Print the follow link of a public group, which can be posted anywhere
    Link {
        /// Group name or ID [default: the only group]
        group: Option<String>,
    },
    /// Write the catalogue of a public group to a file, with one line of JSON for each video that visitors see
    Catalogue(super::catalogue::CatalogueOptions),
    /// Follow a public group through its follow link, and give it disk space
    Follow {
        /// The link that `horahora group link` printed. With --keep, also the name of a followed group
        link: String,
        #[command(flatten)]
        keep: Keep,
        /// Only show the group's size and newest videos
        #[arg(long)]
        dry_run: bool,
        /// Do not ask before following
        #[arg(long, short)]
        yes: bool,
    },
    /// Keep copies of another group's videos in this group, or list the mirrors
    Mirror(group_mirrors::Mirror),
    /// Allow another private group to mirror a private group
    Consent(group_mirrors::Consent),
    /// Merge tags or creators, correct a title, or list the corrections of a group
    ///
    /// Corrections change only what is shown and found. They reach all members and mirrors, and apply to later videos.
    Correct(super::corrections::Correct),
    /// List the members of a group
    Members {
        /// Group name or ID [default: the only group]
        group: Option<String>,
    },
    /// Change the role of a member. It becomes a follower after the other members have copied the videos that only it has
    Role {
        /// Name or ID of the node
        node: String,
        /// New role
        #[arg(value_parser = ["admin", "member", "follower"])]
        role: String,
        /// Group name or ID [default: the only group]
        #[arg(long)]
        group: Option<String>,
        /// Whether the node's approvals and rejections stay after a demotion. Otherwise approved videos wait again, and rejected ones are downloaded unless they need approval
        /// [required if the node has any; a terminal asks]
        #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
        keep_verdicts: Option<bool>,
        #[command(flatten)]
        handover: Handover,
    },
    /// Remove a node from a group, after the other members have copied the videos that only it has
    Remove {
        /// Name or ID of the node
        node: String,
        /// Group name or ID [default: the only group]
        #[arg(long)]
        group: Option<String>,
        /// Also remove these contributions of the node. Uploads are blocked [default: a terminal asks]
        #[arg(long, value_name = "KINDS", value_delimiter = ',', conflicts_with = "dry_run")]
        with: Vec<Contribution>,
        /// Whether the node's approvals and rejections stay. Otherwise approved videos wait again, and rejected ones are downloaded unless they need approval
        /// [required if the node has any; a terminal asks]
        #[arg(long, value_name = "yes|no", value_parser = yes_or_no, conflicts_with = "dry_run")]
        keep_verdicts: Option<bool>,
        #[command(flatten)]
        handover: Handover,
    },
    /// Move this node's own videos, subscriptions and open downloads to a group
    ///
    /// If the group is private, the videos are no longer public afterwards. A terminal asks about personal videos.
    /// They stay unless you confirm, like those for which Household was chosen. A public group gets only public ones unasked.
    AddVideos(AddVideos),
    /// Leave a group, after the other members have copied the videos that only this node has (videos stored here stay)
    Leave {
        /// Group name or ID [default: the only group]
        group: Option<String>,
        #[command(flatten)]
        handover: Handover,
    },
    /// Stop following a group and remove it from the list (only if this node is not a member)
    Forget {
        /// Group name or ID
        group: String,
        /// Delete the videos that this node stores as a volunteer even if no connected member has them
        #[arg(long)]
        delete_last_copies: bool,
    },
    /// Show or change the description and the contact that visitors see of a public group
    About(super::group_about::AboutOptions),
    /// Show or change the disk space that this node gives to a group
    Budget(BudgetOptions),
    /// Show or change whether the other members may use this node's cookies
    Cookies {
        /// Group name or ID [default: the only group]
        group: Option<String>,
        /// Whether downloads for other members use the cookies. Lists and videos that are private on the original site never do
        #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
        lend: Option<bool>,
    },
    /// Show or change whether accounts with the role viewer see the videos of a private group
    Viewers {
        /// Group name or ID [default: the only group]
        group: Option<String>,
        /// The choice for this node
        #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
        here: Option<bool>,
        /// The choice for the nodes of all members (for admins of the group)
        #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
        everywhere: Option<bool>,
    },
    /// List or name the members that may edit the group's lists, tags and titles, or undo a member's changes
    Curators(super::curators::CuratorOptions),
    /// Show or change the rules of a group
    Policy(PolicyOptions),
}

#[derive(Debug, Args)]
#[group(skip)]
pub(super) struct PolicyOptions {
    /// Group name or ID [default: the only group]
    group: Option<String>,
    /// Whether members who are not admins can invite nodes
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    members_invite: Option<bool>,
    /// Whether the admins' verdicts and takedowns apply on all members, and members change only their own downloads. With
    /// yes, only admins can invite
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no, conflicts_with = "dry_run")]
    admins_decide: Option<bool>,
    /// Whether this node applies the admins' takedowns
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no, conflicts_with = "dry_run")]
    apply_takedowns: Option<bool>,
    /// Videos that need approval before they are downloaded
    #[arg(long, value_parser = ["never", "new-creators", "always"])]
    approve: Option<String>,
    /// Downloaded videos that only moderators see until they are approved
    #[arg(long, value_parser = ["never", "new-creators", "always"])]
    show: Option<String>,
    /// Number of members that keep a copy of each video, besides the node that archived it
    #[arg(long, value_name = "N")]
    copies: Option<u32>,
    /// A different number for some videos, for example "3 tag:音MAD". Also by:SITE/ID, site:SITE, request:ID, votes:10 (or
    /// more) or a video ID. Repeat the option for more rules. They replace all earlier ones; "" removes them
    #[arg(long, value_name = "N VIDEOS")]
    except: Vec<String>,
    /// Change nothing, only show what this number of copies would take
    #[arg(long, requires = "copies", conflicts_with_all = ["members_invite", "approve", "show", "except"])]
    dry_run: bool,
}

#[derive(Debug, Args)]
#[group(skip)]
pub(super) struct Invite {
    /// Group name or ID [default: the only group]
    #[arg(long)]
    group: Option<String>,
    /// Role of the node that joins
    #[arg(long, default_value = "member", value_parser = ["member", "follower"])]
    role: String,
    /// Time until the ticket expires: 30m, 12h, 7d
    #[arg(long, default_value = "7d", value_parser = seconds)]
    expires: u64,
    /// Number of nodes that can use the ticket
    #[arg(long, default_value_t = 1)]
    uses: u32,
    /// Whether to exchange encrypted copies of Household and Only me videos [default: yes, unless the setting is off]
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    encrypted_copies: Option<bool>,
    /// Print the ticket as a link
    #[arg(long)]
    link: bool,
    /// Print the link and its QR code. The code needs a large window
    #[arg(long)]
    qr: bool,
}

#[derive(Debug, Args)]
pub(super) struct Join {
    /// The ticket that `horahora invite` printed, or its link
    ticket: String,
    /// Only show the group's size and the disk space that it would take
    #[arg(long)]
    dry_run: bool,
    /// Limit for the group's downloads and copies on this node, for example 500GB [default: while there is free space]
    #[arg(long, value_name = "SIZE", value_parser = parse_budget)]
    budget: Option<u64>,
    /// Whether to exchange encrypted copies of Household and Only me videos [default: yes, unless the setting is off]
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    encrypted_copies: Option<bool>,
    /// Whether your new links go to this group [default: no; a terminal asks]
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    links: Option<bool>,
    /// Do not ask before joining
    #[arg(long, short)]
    yes: bool,
}

pub(super) fn yes_or_no(text: &str) -> Result<bool, String> {
    match text {
        "yes" | "true" => Ok(true),
        "no" | "false" => Ok(false),
        _ => Err("use yes or no".to_owned()),
    }
}

/// Parses a duration such as `90s`, `30m`, `12h` or `7d` into seconds.
pub(super) fn seconds(text: &str) -> Result<u64, String> {
    let wrong = || "use a number and s, m, h or d, for example 12h or 7d".to_owned();
    let unit = match text.chars().last() {
        Some('s') => 1,
        Some('m') => 60,
        Some('h') => 3600,
        Some('d') => 24 * 3600,
        _ => return Err(wrong()),
    };
    let number: u64 = text[..text.len() - 1].parse().map_err(|_| wrong())?;
    number.checked_mul(unit).filter(|seconds| *seconds > 0).ok_or_else(wrong)
}

pub(super) async fn group(global: &Global, command: GroupCommand) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let response = match &command {
        GroupCommand::List => client.get("/api/v1/groups").await?,
        GroupCommand::Create(options) => create::create(&client, options, global.json).await?,
        GroupCommand::Invite(options) => create_ticket(&client, options).await?,
        GroupCommand::Correct(options) => return super::corrections::run(global, &client, options).await,
        GroupCommand::Tickets => client.get("/api/v1/groups/tickets").await?,
        GroupCommand::Revoke { ticket } => governance::revoke(&client, ticket).await?,
        GroupCommand::Reply { code } => {
            return reply_codes::reply(&client, code.as_deref(), global.json).await;
        }
        GroupCommand::Join(Join { ticket, dry_run: false, .. }) if ReplyCode::is_meant(ticket) => {
            return reply_codes::reply(&client, Some(ticket.as_str()), global.json).await;
        }
        GroupCommand::Join(Join { ticket, dry_run: true, .. }) => {
            client.post("/api/v1/groups/preview", &json!({ "ticket": ticket })).await?
        }
        GroupCommand::Join(options) => join(&client, options, global.json).await?,
        GroupCommand::Link { group } => {
            let group = find(&client, group.as_deref()).await?;
            client.post(&format!("/api/v1/groups/{group}/link"), &json!({})).await?
        }
        GroupCommand::Follow { link, dry_run: true, .. } => follow_links::preview(&client, link).await?,
        GroupCommand::Follow { link, keep, yes, .. } if keep.keep.is_some() => {
            volunteering::keep(&client, link, keep, global.json, *yes).await?
        }
        GroupCommand::Follow { link, yes, .. } => {
            follow_links::follow(&client, link, global.json, *yes).await?
        }
        GroupCommand::Catalogue(options) => return super::catalogue::write(global, &client, options).await,
        GroupCommand::Mirror(options) => return group_mirrors::mirror(&client, options, global.json).await,
        GroupCommand::Consent(options) => return group_mirrors::consent(&client, options, global.json).await,
        GroupCommand::Curators(options) => {
            return super::curators::curators(&client, options, global.json).await;
        }
        GroupCommand::Members { group } => {
            let group = find(&client, group.as_deref()).await?;
            client.get(&format!("/api/v1/groups/{group}/members")).await?
        }
        GroupCommand::Role { node, role, group, keep_verdicts, handover } => {
            let group = find(&client, group.as_deref()).await?;
            let node = member(&client, &group, node).await?;
            governance::set_role(&client, (&group, &node), role, handover, *keep_verdicts, global.json)
                .await?
        }
        GroupCommand::Remove { node, group, with, keep_verdicts, handover } => {
            let group = find(&client, group.as_deref()).await?;
            let node = member(&client, &group, node).await?;
            governance::remove(&client, (&group, &node), with, handover, *keep_verdicts, global.json).await?
        }
        GroupCommand::AddVideos(options) => add_videos(&client, options, global.json).await?,
        GroupCommand::Leave { group, handover } => {
            leave(&client, &find(&client, group.as_deref()).await?, handover, global.json).await?
        }
        GroupCommand::About(options) => super::group_about::change(&client, options).await?,
        GroupCommand::Budget(options) => budgets::change(&client, options).await?,
        GroupCommand::Cookies { group, lend } => {
            group_cookies::change(&client, &find(&client, group.as_deref()).await?, *lend).await?
        }
        GroupCommand::Viewers { group, here, everywhere } => {
            group_viewers::change(&client, &find(&client, group.as_deref()).await?, *here, *everywhere)
                .await?
        }
        GroupCommand::Forget { group, delete_last_copies } => {
            let group = find(&client, Some(group)).await?;
            volunteering::end(&client, &group, *delete_last_copies, global.json).await?;
            client.delete(&format!("/api/v1/groups/{group}")).await?
        }
        GroupCommand::Policy(PolicyOptions { group, copies: Some(copies), dry_run: true, .. }) => {
            let group = find(&client, group.as_deref()).await?;
            client.get(&format!("/api/v1/groups/{group}/outlook?copies={copies}")).await?
        }
        GroupCommand::Policy(options) => change_policy(&client, options).await?,
    };
    if global.json {
        print(&response);
    } else {
        print_answer(&command, &response)?;
        if matches!(command, GroupCommand::List) {
            volunteering::print_all(&client, &parse::<Vec<Group>>(&response)?).await?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Applies the given options, and returns all rules.
async fn change_policy(client: &Client, options: &PolicyOptions) -> Result<Value> {
    let PolicyOptions {
        group,
        members_invite,
        admins_decide,
        apply_takedowns,
        approve,
        show,
        copies,
        except,
        ..
    } = options;
    let id = find(client, group.as_deref()).await?;
    let mut now_visible = None;
    if show.as_ref().is_some_and(|show| super::typed::word(show) == "never") {
        let queue =
            client.get_as::<Queue>(&format!("/api/v1/approvals?group={id}&step=show&limit=1")).await?;
        now_visible = Some(queue.waiting);
    }
    let group = format!("/api/v1/groups/{id}");
    let (policy, rules) = (format!("{group}/policy"), format!("{group}/rules"));
    let charter = format!("{group}/charter");
    if admins_decide.or(*apply_takedowns).is_some() {
        let new = json!({ "admins_decide": admins_decide, "apply_takedowns": apply_takedowns });
        client.post(&charter, &new).await?;
    }
    if let Some(may) = members_invite {
        client.post(&policy, &json!({ "members_invite": may })).await?;
    }
    let except = with_full_request_ids(client, except).await?;
    let exceptions = (!except.is_empty()).then_some(except);
    if approve.is_some() || show.is_some() || copies.is_some() || exceptions.is_some() {
        let new = json!({ "approve": approve, "show": show, "copies": copies, "exceptions": exceptions });
        client.post(&rules, &new).await?;
    }
    let Policy { members_invite } = parse(&client.get(&policy).await?)?;
    let Rules { approve, show, copies, exceptions, .. } = parse(&client.get(&rules).await?)?;
    let charter = parse(&client.get(&charter).await?)?;
    Ok(json!(GroupRules { members_invite, charter, approve, show, copies, exceptions, now_visible }))
}

/// `horahora invite`. It does not choose the unused group that every node starts with.
pub(super) async fn invite(global: &Global, name: Option<String>, mut options: Invite) -> Result<ExitCode> {
    options.group = name.or(options.group);
    if options.group.is_none() {
        let groups = Client::new(global)?.get_as::<Vec<Group>>("/api/v1/groups").await?;
        let own: Vec<_> = groups.iter().filter(|group| is_ours(group)).collect();
        if own.len() < 2 && own.iter().all(|group| group.members == 1) {
            bail!(
                "this node has no group to invite a node to; create one with `horahora group create NAME --private`. \
                 To give a person an account on this node, use `horahora accounts invite`"
            );
        }
    }
    group(global, GroupCommand::Invite(options)).await
}

async fn create_ticket(client: &Client, options: &Invite) -> Result<Value> {
    let group = find(client, options.group.as_deref()).await?;
    let Invite { role, expires, uses, encrypted_copies, .. } = options;
    let body =
        json!({ "role": role, "expires_s": expires, "uses": uses, "encrypted_copies": encrypted_copies });
    client.post(&format!("/api/v1/groups/{group}/invites"), &body).await
}

/// Finds the ID of a member by its name or short ID.
async fn member(client: &Client, group: &str, node: &str) -> Result<String> {
    let members = client.get_as::<Vec<Member>>(&format!("/api/v1/groups/{group}/members")).await?;
    ids::node(&members, node, "group members")
}

/// Replaces the short IDs in rules such as `3 request:ID`.
async fn with_full_request_ids(client: &Client, rules: &[String]) -> Result<Vec<String>> {
    let mut complete = Vec::new();
    for rule in rules {
        complete.push(match rule.trim().split_once(" request:") {
            Some((copies, id)) if copies.trim().parse::<u32>().is_ok() && id.parse::<Cid>().is_err() => {
                let all = client.all::<Request>("/api/v1/requests").await?;
                let id = Ids::new(&all).find(id, "download", "downloads")?;
                format!("{copies} request:{id}")
            }
            _ => rule.clone(),
        });
    }
    Ok(complete)
}

/// The result of `group policy`.
#[derive(Serialize, Deserialize)]
struct GroupRules {
    members_invite: bool,
    charter: Charter,
    approve: Approve,
    show: Approve,
    copies: u64,
    exceptions: Vec<String>,
    /// After `--show never`: the number of videos that have waited for the review.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    now_visible: Option<u64>,
}

/// Prints the response as text.
fn print_answer(command: &GroupCommand, response: &Value) -> Result<()> {
    match command {
        GroupCommand::About(_) => print(super::group_about::describe(&parse(response)?)),
        GroupCommand::Budget(_) => budgets::print_budget(&parse(response)?),
        GroupCommand::Cookies { .. } => print(group_cookies::describe(parse(response)?)),
        GroupCommand::Viewers { .. } => print(group_viewers::describe(&parse(response)?)),
        GroupCommand::List => {
            let groups: Vec<Group> = parse(response)?;
            let ids = Ids::new(&groups);
            for group in &groups {
                let kind = if group.private { "private" } else { "public" };
                let role = &group.role;
                let name = one_line(&group.name);
                let id = ids.short(group);
                print(format_args!("{role:<10} {kind:<8} members: {:<4} {name:<28} {id}", group.members));
                if let Some(warning) = &group.warning {
                    print(format_args!("{:<10} {}", "", one_line(warning)));
                }
            }
        }
        GroupCommand::Invite(Invite { link, qr, .. }) => print_ticket(&parse(response)?, *link, *qr),
        GroupCommand::Create(_)
        | GroupCommand::Reply { .. }
        | GroupCommand::Catalogue(_)
        | GroupCommand::Correct(_)
        | GroupCommand::Mirror(_)
        | GroupCommand::Curators(_)
        | GroupCommand::Consent(_) => {}
        GroupCommand::Tickets => governance::print_tickets(&parse::<Vec<OpenTicket>>(response)?),
        GroupCommand::Revoke { .. } => print("Ticket revoked. Nodes that it has admitted stay."),
        GroupCommand::Join(Join { dry_run: true, encrypted_copies, .. }) => {
            print_preview(&parse(response)?, *encrypted_copies)
        }
        GroupCommand::Role { handover, .. }
        | GroupCommand::Remove { handover, .. }
        | GroupCommand::Leave { handover, .. }
            if handover.dry_run => {}
        GroupCommand::Join(_) => {
            print(format_args!("Joined {}.", parse::<Joined>(response)?.name.unwrap_or_default()))
        }
        GroupCommand::Link { .. } => follow_links::print_link(&parse(response)?),
        GroupCommand::Follow { dry_run: true, .. } => follow_links::print_group(&parse(response)?),
        GroupCommand::Follow { keep, .. } if keep.keep.is_some() => {}
        GroupCommand::Follow { .. } => follow_links::print_followed(&parse(response)?),
        GroupCommand::Members { .. } => {
            let members: Vec<Member> = parse(response)?;
            let ids = Ids::new(&members);
            for node in &members {
                let away = if node.connected { "online" } else { "offline" };
                let link = node.address_kind.as_deref().unwrap_or(if node.here { "here" } else { "" });
                let role = word(&node.role);
                let name = one_line(&node.name);
                let id = ids.short(node);
                let videos = number_of_videos(node.videos.unwrap_or(0));
                let note = if node.upgrade_needed { "  upgrade needed" } else { "" };
                print(format_args!("{role:<9} {away:<7} {link:<8} {name:<20} {videos:>12}  {id}{note}"));
            }
        }
        GroupCommand::Role { .. } => print("Role changed. The other members are updated within seconds."),
        GroupCommand::Remove { .. } => {
            print("Node removed. Its earlier entries stay valid. Later ones are ignored.")
        }
        GroupCommand::AddVideos(_) => print_added(&parse(response)?),
        GroupCommand::Leave { .. } => print(
            "You left the group. Its videos on this node stay. To free their space, choose “Show the videos” on the group's page, and select and delete them. After that, `horahora group forget` removes the group from the list.",
        ),
        GroupCommand::Forget { .. } => print("Group removed from the list."),
        GroupCommand::Policy(PolicyOptions { dry_run: true, .. }) => {
            let response: Outlook = parse(response)?;
            for part in &response.fetched {
                let name = &part.name;
                let videos = number_of_videos(part.videos);
                print(format_args!("{name} would fetch {videos}, {}", size(part.bytes)));
            }
            print(format_args!(
                "{} in total. Videos that would still have too few copies: {}. Copies that would not be needed: {}.",
                number_of_videos(response.videos),
                response.lacking,
                response.spare.copies
            ));
        }
        GroupCommand::Policy(_) => print_rules(&parse(response)?),
    }
    Ok(())
}

fn print_rules(rules: &GroupRules) {
    let who = if rules.members_invite { "Members and admins" } else { "Only admins" };
    print(format_args!("{who} can invite nodes."));
    governance::print_charter(&rules.charter);
    print(match rules.approve {
        Approve::Always => "All videos need approval before they are downloaded.",
        Approve::NewCreators => "Videos of new creators need approval before they are downloaded.",
        Approve::Never => "Videos are downloaded without approval.",
    });
    print(match rules.show {
        Approve::Always => "Downloaded videos are visible to moderators only until they are approved.",
        Approve::NewCreators => {
            "Downloaded videos of new creators are visible to moderators only until they are approved."
        }
        Approve::Never => "Downloaded videos are visible at once.",
    });
    if let Some(videos) = rules.now_visible {
        print(format_args!("Waiting videos that become visible: {videos}. Rejected videos stay hidden."));
    }
    print(match rules.copies {
        0 => "Members do not have to keep copies of each other's videos.".to_owned(),
        copies => format!("Number of other members that keep a copy of each video: {copies}."),
    });
    for exception in &rules.exceptions {
        print(format_args!("Exception: {exception}"));
    }
}

/// Uses a ticket. Waits for a while until a node that can accept it is reachable.
async fn join(client: &Client, options: &Join, quiet: bool) -> Result<Value> {
    let Join { ticket, budget, encrypted_copies, yes: is_confirmed, .. } = options;
    let is_interactive = !quiet && is_interactive();
    // The preview of a declined ticket names no encrypted copies, but another member may still accept the ticket.
    let mut may_enable_unseen = false;
    if !quiet {
        let response = client.post("/api/v1/groups/preview", &json!({ "ticket": ticket })).await?;
        let preview: TicketPreview = parse(&response)?;
        print_preview(&preview, *encrypted_copies);
        may_enable_unseen = preview.declined
            && preview.encrypted_copies.is_some_and(|sizes| encrypted_copies.or(sizes.enabled).is_none());
        print(match *budget {
            Some(bytes) => format!("This node stores at most {} for the group.", size(bytes)),
            None => "--budget SIZE limits the space that this node gives to the group.".to_owned(),
        });
    }
    if !quiet && !is_confirmed {
        confirm_join()?;
    }
    let is_member = read_ticket(ticket)
        .is_ok_and(|(_, read)| read.invite().is_ok_and(|invite| invite.role >= Role::Member));
    let links = match options.links {
        None if is_interactive && !is_confirmed && is_member => ask_default_no(LINKS_QUESTION)?,
        links => links == Some(true),
    };
    if !quiet && is_member && !links {
        print(
            "New links keep their audience. `horahora audience --links --group NAME` sends them to a group.",
        );
    }
    let mut told = false;
    for _ in 0..MAX_POLLS {
        let body = json!({ "ticket": ticket, "budget": budget, "encrypted_copies": encrypted_copies, "links": links });
        let response = client.post("/api/v1/groups/join", &body).await?;
        if parse::<Joined>(&response).is_ok_and(|joined| joined.state == "joined") {
            if may_enable_unseen {
                print(
                    "If the group is private, encrypted copies are now on. `horahora encrypted off` turns them off.",
                );
            }
            return Ok(response);
        }
        let response: Waits = parse(&response)?;
        if !quiet && !told {
            print(&response.reason);
        }
        if !told {
            reply_codes::print_code(&response);
            told = true;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    bail!(
        "none of the nodes in the ticket is reachable yet. This node keeps trying automatically; `horahora group list` \
         shows the group once it has joined"
    )
}

/// Finds the ID of a group by its name, its ID or its short ID.
pub(super) async fn find(client: &Client, named: Option<&str>) -> Result<String> {
    let groups = client.get_as::<Vec<Group>>("/api/v1/groups").await?;
    let id = choose(&groups.value, named);
    for group in groups.iter() {
        // Without a name, the user may mean a group that is no longer the default because this node's admission is void.
        let is_meant = id.as_ref().is_ok_and(|id| *id == group.id) || (named.is_none() && !is_ours(group));
        if let Some(warning) = group.warning.as_ref().filter(|_| is_meant) {
            eprintln!("{}", one_line(warning));
        }
    }
    id
}

fn choose(all: &[Group], named: Option<&str>) -> Result<String> {
    let id = |group: &Group| group.id.clone();
    let Some(named) = named else {
        // Each node starts with a group of its own. It is the default only if there is no other group.
        let mut own = all.iter().filter(|group| is_ours(group));
        let home = own.next().context("this node has no group")?;
        let Some(joined) = own.next() else { return Ok(id(home)) };
        if own.next().is_some() {
            bail!("this node is in several groups; choose one by name (see `horahora group list`)");
        }
        return Ok(id(joined));
    };
    Ids::new(all).find(named, "group", "group list").map(str::to_owned)
}

pub(super) fn is_ours(group: &Group) -> bool {
    group.role == "admin" || group.role == "member"
}

/// Finds the group for approvals. The default is the group that this node joined first, or its successor.
pub(super) async fn for_approvals(client: &Client, named: Option<&str>) -> Result<String> {
    if named.is_some() {
        return find(client, named).await;
    }
    let groups = client.get_as::<Vec<Group>>("/api/v1/groups").await?;
    let mut own: Vec<_> = groups.iter().filter(|group| is_ours(group)).collect();
    own.sort_by_key(|group| group.since);
    // The oldest group is the node's own one.
    Ok(own.get(1).map(|group| group.successor.as_ref().unwrap_or(&group.id).clone()).unwrap_or_default())
}

pub(super) async fn who(global: &Global, video: &str) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let id = client.video_id(video).await?;
    let holders = client.get_as::<Vec<Has>>(&format!("/api/v1/videos/{}/who", id.in_path())).await?;
    if global.json {
        print(&holders);
        return Ok(ExitCode::SUCCESS);
    }
    if holders.is_empty() {
        print("No reachable node has this video.");
    }
    let ids = Ids::new(&holders);
    for holder in &holders.value {
        let (copy, name) = (labels::copy(&holder.copies), one_line(&holder.name));
        print(format_args!("{copy:<8} {name:<20} {}", ids.short(holder)));
    }
    Ok(ExitCode::SUCCESS)
}
