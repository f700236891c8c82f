//! A user with a node and a disk, who follows the manual. Each action uses a command or a page, and updates the record.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, ensure};
use horahora_protocol::encrypted::Keys;
use horahora_system::identity;

use super::record::{Audience, Clip, Record};
use crate::forms::{Browser, Page, words};
use crate::{
    chaos::life::api::{self, DEADLINE},
    cluster::Node,
};

const PASSWORD: &str = "kettle and rabbit on the moon";
const RESTORE: &str = "/setup/restore";
/// The buttons that add all videos of one kind, after "Add existing videos".
const QUESTIONS: [&str; 3] = ["from_sites=true", "personal=true", "marked_private=true"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Interface {
    Page,
    /// A command without a terminal.
    Shell,
}

#[derive(Debug, Clone)]
pub(super) struct Import {
    pub(super) folder: PathBuf,
    /// `None` for no option, or for the preselected choice.
    pub(super) audience: Option<Audience>,
    pub(super) is_in_place: bool,
    /// Whether the user declines the import of later files.
    pub(super) is_once: bool,
    pub(super) interface: Interface,
}

pub(super) struct Home {
    pub(super) name: &'static str,
    pub(super) node: Node,
    pub(super) id: String,
    pub(super) keys: Keys,
    /// The folder with the user's own files.
    pub(super) disk: PathBuf,
    pub(super) record: Record,
    pub(super) imports: Vec<Import>,
    /// Whether the user has changed a file that the node used in place, and that no scan takes in.
    pub(super) has_damaged_files: bool,
    pub(super) is_disk_missing: bool,
    /// ID of the private group, once the node is a member.
    group: String,
    browser: Browser,
    pub(super) has_account: bool,
    phrase: String,
}

impl Home {
    pub(super) async fn new(name: &'static str, node: Node, disk: PathBuf) -> Result<Self> {
        Ok(Self {
            name,
            id: node.id().await?,
            keys: Keys::new(&identity::load(&node.data().join("identity.key"))?),
            node,
            disk,
            record: Record::default(),
            imports: Vec::new(),
            has_damaged_files: false,
            is_disk_missing: false,
            group: String::new(),
            browser: Browser::default(),
            has_account: false,
            phrase: String::new(),
        })
    }

    pub(super) async fn set_up(&mut self) -> Result<()> {
        let form = self.open("/setup").await?.button(&["/setup"])?;
        self.browser.click(&self.node, &form.with("person", self.name)?.with("password", PASSWORD)?).await?;
        self.has_account = true;
        Ok(())
    }

    /// Records a file that the user has written or deleted.
    pub(super) fn set_file(&mut self, path: &Path, clip: Option<Clip>) {
        let old = self.record.files.get(path).and_then(|old| self.record.entries.get(old));
        let is_version = clip.is_some() && self.record.later_entry(path).is_some();
        self.has_damaged_files |= !is_version && old.is_some_and(|entry| entry.is_in_place);
        self.record.set_file(path, clip);
    }

    /// Moves a file or a folder.
    pub(super) fn rename(&mut self, from: &Path, to: &Path) -> Result<()> {
        fs::create_dir_all(to.parent().context("a folder")?)?;
        fs::rename(from, to)?;
        self.record.rename(from, to);
        for import in self.imports.iter_mut().filter(|import| import.folder == from) {
            to.clone_into(&mut import.folder);
        }
        Ok(())
    }

    /// Asks for a scan of all folders.
    pub(super) async fn scan(&self) -> Result<()> {
        api::command(&self.node, &["folders", "scan"]).await.map(drop)
    }

    /// Confirms that the group gets the new files that wait in a folder.
    pub(super) async fn share_held(
        &mut self,
        interface: Interface,
        folder: &Path,
        held: &[Clip],
    ) -> Result<()> {
        for clip in held {
            self.record.set_audience(*clip, Audience::Group);
        }
        let folder = folder.display().to_string();
        if interface == Interface::Shell {
            return api::command(&self.node, &["folders", "share", &folder]).await.map(drop);
        }
        let page = self.open("/settings?section=storage").await?;
        let form = page.button(&["/settings/folders", "do=share", &format!("dir={folder}")])?;
        self.browser.click(&self.node, &form).await.map(drop)
    }

    /// Confirms the newest version of a video if the node asks. Returns whether it did.
    pub(super) async fn confirm_version(
        &mut self,
        interface: Interface,
        clip: Clip,
        video: &str,
    ) -> Result<bool> {
        self.record.confirm_version(clip);
        if interface == Interface::Page {
            let page = self.open(&watch_path(video)).await?;
            let Ok(form) = page.button(&["/versions", "action=confirm"]) else { return Ok(false) };
            return self.browser.click(&self.node, &form).await.map(|_| true);
        }
        if !api::command(&self.node, &["versions", video]).await?.contains("--confirm") {
            return Ok(false);
        }
        api::command(&self.node, &["versions", video, "--confirm"]).await.map(|_| true)
    }

    pub(super) async fn take_back_older_versions(
        &mut self,
        interface: Interface,
        clip: Clip,
        video: &str,
    ) -> Result<()> {
        self.record.take_back_older_versions(clip);
        if interface == Interface::Shell {
            return api::command(&self.node, &["versions", video, "--take-back"]).await.map(drop);
        }
        // Each older version has its own button.
        for _ in 1..clip.version {
            if let Ok(form) = self.open(&watch_path(video)).await?.button(&["/versions", "action=take-back"])
            {
                let question = self.browser.click(&self.node, &form).await?;
                self.browser.click(&self.node, &question.button(&["/versions"])?).await?;
            }
        }
        Ok(())
    }

    pub(super) async fn correct_title(&mut self, clip: Clip, video: &str, title: String) -> Result<()> {
        let form = self.open(&watch_path(video)).await?.button(&["/details"])?.with("title", &title)?;
        self.record.titles.insert(clip.video, title);
        self.browser.click(&self.node, &form).await.map(drop)
    }

    pub(super) async fn delete(&mut self, clip: Clip, video: &str) -> Result<()> {
        self.record.delete(clip);
        api::command(&self.node, &["delete", video, "--reason", "blurred", "--force", "--yes"])
            .await
            .map(drop)
    }

    /// Imports a folder, and waits for the result.
    pub(super) async fn import(&mut self, import: &Import) -> Result<()> {
        let result = match import.interface {
            Interface::Page => {
                let request = self.start_import(import).await?;
                self.await_import(&request).await
            }
            Interface::Shell => {
                let folder = import.folder.display().to_string();
                let mut arguments = vec!["import", &folder];
                arguments.extend(
                    import.is_in_place.then_some(["--in-place", "--delete-copies"]).into_iter().flatten(),
                );
                arguments.extend(import.is_once.then_some("--once"));
                arguments.extend(import.audience.into_iter().flat_map(|audience| self.options(audience)));
                let result = api::command(&self.node, &arguments).await.map(drop);
                self.record.import(&import.folder, import.audience, import.is_in_place);
                self.record.choose_later_files(import, import.audience, import.is_once.then_some(false));
                self.imports.push(import.clone());
                result
            }
        };
        // An import also reports the old content of a changed file as missing. The checker verifies all other files.
        if self.has_damaged_files { Ok(()) } else { result }
    }

    /// Sends the form for a server folder. Returns the ID of the request.
    pub(super) async fn start_import(&mut self, import: &Import) -> Result<String> {
        let folder = api::encode(&import.folder.display().to_string());
        let form = self.open(&format!("/add/folder?dir={folder}")).await?.button(&["/add/folder"])?;
        let form = form.with("storage", if import.is_in_place { "delete-copies" } else { "copy" })?;
        let form = form.with("later", if import.is_once { "no" } else { "yes" })?;
        let preselected = match form.value("group").map(|value| value.trim_start_matches("default:")) {
            Some("me") => Audience::OnlyMe,
            Some("private") => Audience::Household,
            // The manual promises that a page preselects a group only within a folder that was imported for it.
            _ if self.record.is_for_group(&import.folder) => Audience::Group,
            _ => Audience::Household,
        };
        let form = match import.audience {
            None => form,
            Some(audience) => form.with("group", self.form_value(audience))?,
        };
        let address = self.browser.click(&self.node, &form).await?.address;
        let named = import.audience.or(Some(preselected));
        self.record.import(&import.folder, named, import.is_in_place);
        self.record.choose_later_files(import, named, Some(!import.is_once));
        self.imports.push(import.clone());
        let (_, request) = address.split_once("download=").context("the page shows no import")?;
        Ok(request.split('&').next().unwrap_or_default().to_owned())
    }

    pub(super) async fn await_import(&self, request: &str) -> Result<()> {
        let path = format!("/api/v1/requests/{request}");
        loop {
            let before = self.node.get_as_admin(&path).await?;
            if !["queued", "running"].contains(&api::text(&before["state"])) {
                ensure!(before["state"] == "done", "the import is {}: {}", before["state"], before["reason"]);
                return Ok(());
            }
            let has_advanced = async || {
                let now = self.node.get_as_admin(&path).await?;
                Ok(now["state"] != before["state"] || now["counts"] != before["counts"])
            };
            self.node.until_within(DEADLINE, "the import advances", has_advanced).await?;
        }
    }

    /// Creates a ticket, and the group if there is none. With `adds_videos`, the user shares the household's videos.
    pub(super) async fn invite(&mut self, interface: Interface, adds_videos: bool) -> Result<String> {
        if interface == Interface::Shell {
            if !self.record.is_member {
                api::command(&self.node, &["group", "create", "Friends", "--private"]).await?;
                self.note_membership().await?;
            }
            if adds_videos {
                self.add_existing_videos(interface).await?;
            }
            return Ok(api::command(&self.node, &["invite"]).await?.trim().to_owned());
        }
        let form = self.open("/groups/invite").await?.button(&["/groups/invite"])?;
        let page = self.browser.click(&self.node, &form).await?;
        let ticket = page.between("id=\"ticket-made\">", "<")?.to_owned();
        ensure!(page.button(&["/bring", "personal=true"]).is_err(), "the ticket asks about personal videos");
        ensure!(
            page.button(&["/bring", "marked_private=true"]).is_err(),
            "the ticket asks about private videos"
        );
        self.note_membership().await?;
        if adds_videos && form.value("videos").is_some() {
            self.add_existing_videos(interface).await?;
        }
        Ok(ticket)
    }

    pub(super) async fn join(&mut self, interface: Interface, ticket: &str) -> Result<()> {
        if interface == Interface::Shell {
            api::command(&self.node, &["join", "--links=yes", ticket]).await?;
        } else {
            let form = self.open("/add").await?.button(&["/add"])?.with("url", ticket)?;
            let preview = self.browser.click(&self.node, &form).await?;
            self.browser.click(&self.node, &preview.button(&["/groups/join"])?).await?;
        }
        self.note_membership().await
    }

    pub(super) async fn add_existing_videos(&mut self, interface: Interface) -> Result<()> {
        if interface == Interface::Shell {
            // Without an option, a script moves no Household video.
            return api::command(&self.node, &["group", "add-videos"]).await.map(drop);
        }
        let form = self.open(&format!("/groups/{}", self.group)).await?.button(&["/bring"])?;
        let page = self.browser.click(&self.node, &form).await?;
        self.confirm_questions(page).await
    }

    /// Shares a video or takes it back. Returns the interface that offered this.
    pub(super) async fn set_audience(
        &mut self,
        interface: Interface,
        clip: Clip,
        video: &str,
        audience: Audience,
    ) -> Result<Interface> {
        self.record.set_audience(clip, audience);
        if interface == Interface::Page {
            let page = self.open(&watch_path(video)).await?;
            // The page offers no group in which another member has put the video.
            if let Ok(form) = page.button(&["/visibility", &format!("group={}", self.form_value(audience))]) {
                return self.browser.click(&self.node, &form).await.map(|_| interface);
            }
        }
        api::command(&self.node, &[vec!["audience", video], self.options(audience)].concat()).await?;
        Ok(Interface::Shell)
    }

    pub(super) fn has_phrase(&self) -> bool {
        !self.phrase.is_empty()
    }

    pub(super) async fn save_phrase(&mut self) -> Result<()> {
        let mut form =
            self.open("/settings?section=backup").await?.button(&["/settings/backup", "do=show"])?;
        if self.has_account {
            form = form.with("password", PASSWORD)?;
        }
        let page = self.browser.click(&self.node, &form).await?;
        self.phrase = words(page.between("class=\"phrase\"", "</ol>")?).collect::<Vec<_>>().join(" ");
        self.browser.click(&self.node, &page.button(&["/settings/backup", "do=saved"])?).await.map(drop)
    }

    pub(super) async fn lose_data_folder(&mut self) -> Result<()> {
        let is_sent = async || Ok(self.node.get_as_admin("/api/v1/safety").await?["unsent_changes"] == 0);
        self.node.until_within(DEADLINE, "a friend has all changes", is_sent).await?;
        self.node.kill().await?;
        self.record.lose_data_folder();
        // The log explains a later violation.
        let log = self.disk.with_extension("log");
        fs::write(&log, fs::read_to_string(&log).unwrap_or_default() + &self.node.log())?;
        let is_deleted = async || Ok(fs::remove_dir_all(self.node.data()).map(|()| true)?);
        self.node.until_within(DEADLINE, "the data folder is deleted", is_deleted).await
    }

    /// Starts an empty node, and restores the old one with the phrase and a friend's ticket.
    pub(super) async fn restore(&mut self, ticket: &str) -> Result<()> {
        self.node.restart().await?;
        let node = &self.node;
        let browser = &mut self.browser;
        browser.open(node, node.login.strip_prefix(&node.url("")).context("a login link")?).await?;
        let form = browser.open(node, RESTORE).await?.button(&[RESTORE, "do=search"])?;
        browser.click(node, &form.with("phrase", &self.phrase)?.with("friend", ticket)?).await?;
        let mut confirm = None;
        let is_found = async || {
            confirm = Some(browser.open(node, RESTORE).await?.button(&[RESTORE, "do=confirm"])?);
            Ok(true)
        };
        node.until_within(DEADLINE, "the backup is found", is_found).await?;
        browser.click(node, &confirm.context("the backup was found")?).await?;
        let is_restored = async || Ok(node.id().await? == self.id);
        node.until_within(DEADLINE, "the restored node runs", is_restored).await?;
        self.node.reload_token()
    }

    /// Opens a page. The user logs in if the session has ended.
    pub(super) async fn open(&mut self, path: &str) -> Result<Page> {
        let node = &self.node;
        if !self.browser.open(node, "/sharing").await.is_ok_and(|page| page.address.starts_with("/people")) {
            if self.has_account {
                let form = self.browser.open(node, "/login").await?.button(&["/login"])?;
                self.browser.click(node, &form.with("name", self.name)?.with("password", PASSWORD)?).await?;
            } else {
                let output = api::command(node, &["login"]).await?;
                let link = output.split_whitespace().find_map(|word| word.strip_prefix(&node.url("")));
                self.browser.open(node, link.context("the command prints no login link")?).await?;
            }
        }
        self.browser.open(node, path).await
    }

    pub(super) fn members_path(&self) -> String {
        format!("/api/v1/groups/{}/members", self.group)
    }

    async fn confirm_questions(&mut self, mut page: Page) -> Result<()> {
        self.record.share_household();
        for question in QUESTIONS {
            if let Ok(form) = page.button(&["/bring", question]) {
                page = self.browser.click(&self.node, &form).await?;
            }
        }
        Ok(())
    }

    async fn note_membership(&mut self) -> Result<()> {
        let has_group = async || {
            let groups = self.node.get_as_admin("/api/v1/groups").await?;
            let group = api::array(&groups).find(|group| group["private"] == true);
            self.group = api::text(&group.context("the node has no private group")?["id"]).to_owned();
            Ok(true)
        };
        self.node.until_within(DEADLINE, "the node is a member", has_group).await?;
        self.record.is_member = true;
        Ok(())
    }

    fn options(&self, audience: Audience) -> Vec<&str> {
        match audience {
            Audience::OnlyMe => vec!["--only-me"],
            Audience::Household => vec!["--household"],
            Audience::Group => vec!["--group", &self.group],
        }
    }

    fn form_value(&self, audience: Audience) -> &str {
        match audience {
            Audience::OnlyMe => "me",
            Audience::Household => "private",
            Audience::Group => &self.group,
        }
    }
}

fn watch_path(video: &str) -> String {
    format!("/watch/{}", api::encode(video))
}
