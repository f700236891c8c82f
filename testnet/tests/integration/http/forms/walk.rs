//! Finds each kind of button in the pages, and tries the same cases on it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use horahora_testnet::{
    cluster::{Node, fixture},
    forms::{Button, Page},
};
use reqwest::StatusCode;

use crate::{
    http::forms::{NONSENSE, click, community, open},
    support::{client::Browser, routes::routes},
};

/// Too short for a password, so that it changes none.
const SECRET: &str = "?key?";

/// The routes for which the walk finds no form, by reason.
const NOT_REACHED: [(&str, &str); 3] = [
    (
        "only scripts and programs send it",
        "/archive /nodes /suggested-links /upload/{upload}/subtitles /groups/reply",
    ),
    (
        "the form appears only while something is under way",
        "/groups/joins/forget /groups/{group}/stay /watch/{video}/deletion /watch/{video}/import-next",
    ),
    (
        "the form needs a lost, recovered, changed or slow video",
        "/safety /wanted /changed-videos /watch/{video}/versions /settings/storage",
    ),
];

/// The buttons that never reach their handler, because they end the walk, read this computer's folders or contact others.
const NOT_CARRIED_OUT: [&str; 13] = [
    "/logout",
    "/account do=end",
    "/people do=lock",
    "/settings do=restart",
    "/settings do=notify",
    "/settings/backup",
    "/add/folder",
    "/groups/rendezvous",
    "/groups/reply",
    "/groups/{group}/leave",
    "/find/{video}",
    "/watch/{video}/look",
    "/watch/{video}/delete",
];

/// The red buttons that need no question, by reason.
const WITHOUT_QUESTION: [(&str, &[&str]); 2] = [
    (
        "the form opens only on request, and names what it destroys",
        &[
            "/account do=remove",
            "/watch/{video}/delete",
            "/watch/{video}/say do=remove",
            "/groups/{group}/leave =",
            "/groups/{group}/remove =",
            "/selection",
            "/blocks",
        ],
    ),
    (
        "it can be undone",
        &["/people do=lock", "/watch/{video}/hide", "/archive/{request} do=remove", "/moderate do=refused"],
    ),
];

/// The button whose refusal keeps its secret, so that nobody types 24 words again for one wrong letter.
const KEEPS_SECRET: &str = "/setup/restore do=search";

/// The user who opens the pages.
#[derive(Clone, Copy)]
struct Walker<'a> {
    node: &'a Node,
    browser: &'a Browser<'a>,
    /// Another account of the same node.
    other: Option<&'a Browser<'a>>,
}

struct Found<'a> {
    walker: Walker<'a>,
    /// The address of the button's page.
    address: String,
    button: Button,
    /// The order of the search.
    number: usize,
}

/// Each kind of button, by its route and value.
#[derive(Default)]
struct Buttons<'a> {
    found: BTreeMap<String, Found<'a>>,
    searches: usize,
}

#[tokio::test]
async fn every_form_behaves() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let new_node = Node::at_with(&fixture, &["--encoders", "0"]).await.unwrap();
    let [founder, member] = community::start(&fixture).await;
    let (owner, visitor) = (Browser::admin(&new_node).await, Browser::visitor(&founder));
    let ada = Browser::invited(&founder, "ada", "admin").await;
    let bob = Browser::invited(&founder, "bob", "admin").await;
    let viewer = Browser::invited(&founder, "vic", "viewer").await;
    let mia = Browser::invited(&member, "mia", "admin").await;
    let max = Browser::invited(&member, "max", "admin").await;
    let mut pages = community::add_videos(&founder, &viewer, dir.path()).await;
    pages.extend(community::add_activity(&founder, &ada, &viewer).await);
    let (follow_page, ticket) = community::add_groups(&founder, &member).await;
    pages.push(follow_page);
    let pages_of_member = community::add_copy(&founder, &member, &mia).await;

    let mut buttons = Buttons::default();
    let alone = |node, browser| Walker { node, browser, other: None };
    buttons.read(alone(&new_node, &owner), &["/setup", "/setup/restore"]).await;
    buttons.read(alone(&founder, &visitor), &["/login", "/sign-up"]).await;
    buttons.read(Walker { node: &member, browser: &mia, other: Some(&max) }, &pages_of_member).await;
    let admin = Walker { node: &founder, browser: &ada, other: Some(&bob) };
    buttons.crawl(admin, pages).await;
    let paste = open(&ada, "/add").await.button(&["/add"]).unwrap().with("url", &ticket).unwrap();
    buttons.add(admin, &Page { address: "/add".to_owned(), html: click(&ada, &paste).await.html });

    let mut faults = buttons.faults_of_routes();
    let mut found: Vec<_> = buttons.found.iter().filter(|(name, _)| !name.starts_with("/language")).collect();
    // Questions change nothing, and the founder's buttons can remove the member.
    found.sort_by_key(|(_, found)| (!asks(&found.button), found.number));
    for (name, found) in found {
        let mut own = faults_before_the_handler(name, found).await;
        if !NOT_CARRIED_OUT.iter().any(|start| name.starts_with(start)) {
            own.extend(faults_of_a_click(name, found).await);
        }
        faults.extend(own.into_iter().map(|fault| format!("{name} on {}: {fault}", found.address)));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

impl<'a> Buttons<'a> {
    async fn read(&mut self, walker: Walker<'a>, addresses: &[impl AsRef<str>]) {
        for address in addresses {
            self.add(walker, &open(walker.browser, address.as_ref()).await);
        }
        self.searches += 1;
    }

    /// Follows the links to each kind of page, from these pages and from those without a parameter.
    async fn crawl(&mut self, walker: Walker<'a>, first: Vec<String>) {
        let pages = paths("GET");
        let mut queue = VecDeque::from(first);
        queue.extend(pages.iter().filter(|path| !path.contains('{')).cloned());
        let mut visited = BTreeSet::new();
        while let Some(address) = queue.pop_front() {
            let Some(route) = route_of(&pages, &address) else { continue };
            let is_other =
                ["/api", "/media", "/blobs", "/ipfs", "/{"].iter().any(|start| route.starts_with(start));
            // Each of these items has other forms.
            let is_item =
                ["/groups/{group}", "/watch/{video}", "/archive/{request}"].contains(&route.as_str());
            let mut parts = address.split(['?', '&']);
            let item = parts.next().filter(|_| is_item);
            // These parameters choose other forms. Others only filter or sort.
            let choices = ["section=", "filter=", "kind=", "of=", "source=", "edit"];
            let view: Vec<_> =
                parts.filter(|part| choices.iter().any(|name| part.starts_with(name))).collect();
            if is_other || !visited.insert(format!("{route} {item:?} {view:?}")) {
                continue;
            }
            let page = open(walker.browser, &address).await;
            self.add(walker, &page);
            let html = page.html.replace("&amp;", "&").replace("&#38;", "&");
            let links = html.split("href=\"").skip(1).filter_map(|rest| rest.split(['"', '#']).next());
            let links = links.filter(|link| link.starts_with('/') && !link.starts_with("//"));
            queue.extend(links.map(str::to_owned));
        }
    }

    fn add(&mut self, walker: Walker<'a>, page: &Page) {
        let forms = paths("POST");
        for button in page.buttons() {
            let attribute = |name: &str| button.attributes.get(name).cloned().unwrap_or_default();
            let route = route_of(&forms, &button.action).unwrap_or(&button.action);
            let section = button.value("section").unwrap_or_default();
            let name = format!("{route} {}={} {section}", attribute("name"), attribute("value"));
            let (address, number) = (page.address.clone(), self.searches);
            self.found.entry(name).or_insert(Found { walker, address, button, number });
        }
    }

    fn faults_of_routes(&self) -> Vec<String> {
        let fault = |path: &String| {
            let is_named = NOT_REACHED.iter().any(|(_, paths)| paths.split(' ').any(|named| named == path));
            let is_found = self.found.keys().any(|name| name.split(' ').next() == Some(path.as_str()));
            match (is_found, is_named) {
                (false, false) => Some(format!("{path}: no form was found; create what its page needs")),
                (true, true) => Some(format!("{path}: its form was found; remove it from NOT_REACHED")),
                _ => None,
            }
        };
        let forms = paths("POST");
        let forms = forms.iter().filter(|path| !path.starts_with("/api/") && !path.starts_with("/media/"));
        forms.filter_map(fault).collect()
    }
}

async fn faults_before_the_handler(name: &str, found: &Found<'_>) -> Vec<&'static str> {
    let Found { walker, button, .. } = found;
    if button.value("_once").is_none() && !button.action.contains("?_once=") {
        return vec!["it has no stamp"];
    }
    let mut faults = Vec::new();
    let is_red = button.attributes.get("class").is_some_and(|class| class.split(' ').any(|one| one == "bad"));
    let mut exceptions = WITHOUT_QUESTION.iter().flat_map(|(_, names)| names.iter());
    if is_red && !asks(button) && !exceptions.any(|start| name.starts_with(start)) {
        faults.push("it needs `data-question`, or a reason in WITHOUT_QUESTION");
    }
    if button.texts.iter().any(|name| ["phrase", "cookies", "password"].contains(&name.as_str())) {
        faults.push("its secret needs `data-secret`");
    }
    let typed = with_nonsense(button);
    if let Some(other) = walker.other {
        let refused = click(other, &typed).await;
        if refused.status != StatusCode::UNAUTHORIZED || refused.html.contains(NONSENSE) {
            faults.push("another account can send it, or gets its input");
        }
    }
    // Visitors may report a video.
    if !walker.browser.cookie.is_empty() && !asks(button) && !name.starts_with("/watch/{video}/report") {
        let ended = click(&Browser::visitor(walker.node), &typed).await;
        let is_kept = ended.html.contains(if button.sends_files { "?_once=" } else { "name=\"_once\"" });
        if ended.status != StatusCode::UNAUTHORIZED || !is_kept {
            faults.push("it cannot be sent again after the end of the login");
        }
        if ended.html.contains(SECRET) {
            faults.push("its secret is in a page after the end of the login");
        }
    }
    faults
}

async fn faults_of_a_click(name: &str, found: &Found<'_>) -> Vec<&'static str> {
    let (browser, button) = (found.walker.browser, &found.button);
    let typed = with_nonsense(button);
    let before = present_fields(found).await;
    let (first, second) = tokio::join!(click(browser, &typed), click(browser, &typed));
    let is_refused = first.status.is_client_error();
    let is_unchanged = before == present_fields(found).await;
    // An earlier click may have removed the form.
    let has_input = before.is_some() && !button.texts.is_empty();
    let faults = [
        (first.status.is_server_error(), "the node fails"),
        (!is_refused && first != second, "a double click has two answers"),
        (asks(button) && !(first.html.contains("id=\"question\"") && is_unchanged), "it does not ask first"),
        (is_refused && !is_unchanged, "its refusal changes the form's values"),
        (is_refused && has_input && !first.html.contains(NONSENSE), "its refusal loses the input"),
        (is_refused && has_input && !first.html.contains(" autofocus"), "its reason does not come into view"),
        (first.html.contains(SECRET) && !name.starts_with(KEEPS_SECRET), "its secret is in its answer"),
    ];
    faults.into_iter().filter(|(is_fault, _)| *is_fault).map(|(_, fault)| fault).collect()
}

/// The present fields of a button, without its stamp. None if its page no longer has it.
async fn present_fields(found: &Found<'_>) -> Option<Vec<(String, String)>> {
    let identity = |button: &Button| {
        (button.action.split("?_once=").next().map(str::to_owned), button.attributes.clone())
    };
    let buttons = open(found.walker.browser, &found.address).await.buttons();
    let same = buttons.into_iter().find(|other| identity(other) == identity(&found.button))?;
    Some(same.without("_once").without("_form").fields)
}

fn asks(button: &Button) -> bool {
    button.attributes.contains_key("data-question")
}

fn with_nonsense(button: &Button) -> Button {
    let texts = button.texts.iter().map(|name| (name, NONSENSE));
    let all = texts.chain(button.secrets.iter().map(|name| (name, SECRET)));
    all.fold(button.clone(), |typed, (name, value)| typed.with(name, value).unwrap())
}

fn paths(method: &str) -> Vec<String> {
    routes().iter().filter_map(|route| Some(route.strip_prefix(method)?.trim().to_owned())).collect()
}

/// The most specific route that matches an address.
fn route_of<'a>(routes: &'a [String], address: &str) -> Option<&'a String> {
    let path: Vec<_> = address.split(['?', '#']).next()?.split('/').collect();
    let matches = |route: &&String| {
        route.split('/').count() == path.len()
            && route.split('/').zip(&path).all(|(part, found)| part.starts_with('{') || part == *found)
    };
    routes.iter().filter(matches).min_by_key(|route| route.matches('{').count())
}
