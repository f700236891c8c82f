//! The actions of a user who keeps every default, in each of the four interfaces.

use std::{fs, path::Path};

use horahora_testnet::{
    cluster::Node,
    forms::{Browser, Button, Page},
};
use reqwest::StatusCode;
use serde_json::{Value, json};

use crate::support::{client, terminal::in_terminal, uploads::upload_named};

/// Enter at each question.
const ENTER: &str = "\n\n\n";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Interface {
    Page,
    Terminal,
    Script,
    Api,
}

impl Interface {
    pub(super) const ALL: [Self; 4] = [Self::Page, Self::Terminal, Self::Script, Self::Api];
}

pub(super) struct User<'a> {
    node: &'a Node,
    interface: Interface,
    browser: Browser,
}

impl<'a> User<'a> {
    pub(super) async fn new(node: &'a Node, interface: Interface) -> Self {
        let mut browser = Browser::default();
        browser.open(node, node.login.strip_prefix(&node.url("")).unwrap()).await.unwrap();
        Self { node, interface, browser }
    }

    pub(super) async fn join(&mut self, ticket: &str) {
        if self.interface == Interface::Page {
            let add = self.button("/add", "/add").await.with("url", ticket).unwrap();
            let preview = self.click(&add).await;
            self.click(&preview.button(&["/groups/join"]).unwrap()).await;
        } else {
            self.run(&["join", ticket], "groups/join", json!({ "ticket": ticket })).await;
        }
        let is_member = async || Ok(self.node.group("Friends").await?["role"] == "member");
        self.node.until("the node has joined", is_member).await.unwrap();
    }

    pub(super) async fn archive(&mut self, link: &str) {
        if self.interface != Interface::Page {
            return self.run(&["archive", link], "requests", json!({ "url": link })).await;
        }
        let add = self.button("/add", "/add").await.with("url", link).unwrap();
        self.click(&add).await;
    }

    pub(super) async fn create_public_group(&mut self, name: &str) {
        if self.interface != Interface::Page {
            let body = json!({ "name": name, "private": false });
            return self.run(&["group", "create", name, "--public"], "groups", body).await;
        }
        let create = self.button("/groups", "/groups").await.with("name", name).unwrap();
        self.click(&create.with("private", "no").unwrap()).await;
    }

    /// A person gets a private group. A program cannot be asked, and is refused.
    pub(super) async fn create_group_without_choice(&mut self, name: &str) {
        match self.interface {
            Interface::Page => {
                let create = self.button("/groups", "/groups").await.with("name", name).unwrap();
                self.click(&create).await;
            }
            Interface::Terminal => self.run(&["group", "create", name], "", Value::Null).await,
            Interface::Script => {
                let refusal = self.node.cli_json(&["group", "create", name]).await.unwrap_err().to_string();
                assert!(refusal.contains("--private") && refusal.contains("--public"), "{refusal}");
            }
            Interface::Api => {
                let response = self.node.post("/api/v1/groups", &json!({ "name": name })).await.unwrap();
                assert_eq!(response.status(), StatusCode::BAD_REQUEST);
                assert!(response.text().await.unwrap().contains("`private`"));
            }
        }
        let is_person = matches!(self.interface, Interface::Page | Interface::Terminal);
        let group = self.node.group(name).await.ok();
        assert_eq!(group.map(|group| group["private"] == true), is_person.then_some(true));
    }

    pub(super) async fn import(&mut self, folder: &Path) {
        let dir = folder.to_str().unwrap();
        if self.interface != Interface::Page {
            return self.run(&["import", dir], "imports", json!({ "dir": dir })).await;
        }
        let import = self.button(&format!("/add/folder?dir={dir}"), "/add/folder").await;
        self.click(&import).await;
    }

    /// Commands have no uploads, so they import the file.
    pub(super) async fn upload(&mut self, file: &Path) {
        let group = match self.interface {
            Interface::Terminal | Interface::Script => return self.import(file).await,
            Interface::Page => {
                self.button("/add?kind=files", "/upload").await.value("group").unwrap().to_owned()
            }
            Interface::Api => String::new(),
        };
        let (name, title) = (file.file_name().unwrap(), file.file_stem().unwrap());
        let names = (name.to_str().unwrap(), title.to_str().unwrap());
        upload_named(&client::Browser::admin(self.node).await, names, &group, &fs::read(file).unwrap()).await;
    }

    pub(super) async fn add_videos(&mut self, name: &str) {
        let path = format!("groups/{}", self.node.group(name).await.unwrap()["id"].as_str().unwrap());
        if self.interface != Interface::Page {
            return self.run(&["group", "add-videos", name], &format!("{path}/bring"), json!({})).await;
        }
        let add = self.button(&format!("/{path}"), "/bring").await;
        self.click(&add).await;
    }

    /// Runs the command, or sends the body to the route.
    async fn run(&self, command: &[&str], route: &str, body: Value) {
        match self.interface {
            Interface::Terminal => {
                let printed = in_terminal(self.node, &command.join(" "), ENTER).await;
                assert!(!printed.contains("error"), "{printed}");
            }
            Interface::Script => {
                let done = self.node.cli(command).await.unwrap();
                assert!(done.status.success(), "{command:?}: {}", String::from_utf8_lossy(&done.stderr));
            }
            Interface::Page | Interface::Api => {
                let response = self.node.post(&format!("/api/v1/{route}"), &body).await.unwrap();
                assert!(response.status().is_success(), "{route}: {}", response.text().await.unwrap());
            }
        }
    }

    async fn button(&mut self, page: &str, action: &str) -> Button {
        self.browser.open(self.node, page).await.unwrap().button(&[action]).unwrap()
    }

    async fn click(&mut self, button: &Button) -> Page {
        self.browser.click(self.node, button).await.unwrap()
    }
}
