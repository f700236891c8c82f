//! The behaviour that all forms share, as a browser without scripts meets it.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    path::Path,
};

use horahora_testnet::{
    cluster::{Node, fixture},
    forms::{Button, Page},
};
use reqwest::{Method, StatusCode, header};
use serde_json::json;
use url::form_urlencoded::Serializer;

use crate::support::{
    client::{Browser, PASSWORD, cookie},
    imports::{import_folder, write_audio_folder},
    routes::routes,
};

/// Text that no field for a number, a link or a code accepts.
const NONSENSE: &str = "?nonsense?";

/// The routes for which the walk may find no form, by reason.
const NOT_REACHED: [(&str, &str); 7] = [
    ("only visitors get the form", "/login /sign-up /sign-up/moving"),
    ("only a node without accounts has the form", "/setup /setup/restore /setup/restore/file"),
    ("only scripts and programs send it", "/archive /nodes /upload/{upload}/subtitles /groups/reply"),
    (
        "the form is in the answer to another one",
        "/selection/{selection} /blocks /blocks/new /blocks/undo /groups/join /groups/follow /check",
    ),
    (
        "the form needs another node",
        "/nodes/forget /friends/encrypted /groups/joins/forget /groups/reply-code /groups/rendezvous \
         /groups/{group}/role /groups/{group}/remove /groups/{group}/leave /groups/{group}/stay \
         /groups/{group}/keep /groups/{group}/forget /groups/{group}/end-mirror /groups/{group}/take-over \
         /groups/{group}/consent /groups/{group}/curators /groups/{group}/charter /groups/{group}/revoke \
         /groups/{group}/cookies /groups/{group}/copies /watch/{video}/keep /watch/{video}/let-go",
    ),
    (
        "the form needs a missing, changed, slow, waiting or reported video",
        "/archive/{request}/missing /safety /changed-videos /wanted /wanted/{video}/remove /find/{video} \
         /find/{video}/keep /find/{video}/open-network /watch/{video}/import-next /watch/{video}/versions \
         /watch/{video}/deletion /watch/{video}/details /watch/{video}/look /moderate/uploads \
         /moderate/reports /moderate/suggested-links /upload/{upload} /groups/{group}/wanted/{video} \
         /groups/{group}/wanted/{video}/decision /settings/storage",
    ),
    (
        "the form needs another role or kind of group",
        "/suggested-links /watch/{video}/hide /groups/{group}/viewers /groups/{group}/bring \
         /groups/{group}/lists/{list}",
    ),
];

/// The buttons that never reach their handler, because they end the walk, read this computer's folders or contact others.
const NOT_CARRIED_OUT: [&str; 14] = [
    "/logout",
    "/account do=end",
    "/people do=lock",
    "/settings do=restart",
    "/settings do=notify",
    "/settings/backup",
    "/setup",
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
        &["/account do=remove", "/watch/{video}/delete", "/groups/{group}/leave", "/selection", "/blocks"],
    ),
    (
        "it can be undone",
        &["/people do=lock", "/watch/{video}/hide", "/archive/{request} do=remove", "/moderate"],
    ),
];

#[derive(Debug, PartialEq)]
struct Answer {
    status: StatusCode,
    location: Option<header::HeaderValue>,
    cookie: Option<String>,
    html: String,
}

impl Answer {
    fn page(&self) -> Page {
        Page { address: String::new(), html: self.html.clone() }
    }
}

async fn open(browser: &Browser<'_>, address: &str) -> Page {
    let request = browser.request(Method::GET, address).header(header::ACCEPT, "text/html");
    Page { address: address.to_owned(), html: request.send().await.unwrap().text().await.unwrap() }
}

async fn click(browser: &Browser<'_>, button: &Button) -> Answer {
    let body = Serializer::new(String::new()).extend_pairs(&button.fields).finish();
    let request = browser.request(Method::POST, &button.action).header(header::ACCEPT, "text/html");
    let request = request.header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
    let response = request.body(body).send().await.unwrap();
    Answer {
        status: response.status(),
        location: response.headers().get(header::LOCATION).cloned(),
        cookie: response.headers().contains_key(header::SET_COOKIE).then(|| cookie(&response)),
        html: response.text().await.unwrap(),
    }
}

/// The path of the page of a new public group.
async fn create_group(node: &Node) -> String {
    node.cli_json(&["group", "create", "Keepers", "--public"]).await.unwrap();
    format!("/groups/{}", node.group("Keepers").await.unwrap()["id"].as_str().unwrap())
}

#[tokio::test]
async fn a_form_takes_effect_once_asks_first_and_keeps_its_input_and_the_changes_of_others() {
    let node = Node::start(&[]).await.unwrap();
    let admin = Browser::invited(&node, "ada", "admin").await;
    let visitor = Browser::visitor(&node);

    let invitation = node.post("/api/v1/invitations", &json!({ "rank": "viewer" })).await.unwrap();
    let invitation: serde_json::Value = invitation.json().await.unwrap();
    let page = open(&visitor, &format!("/sign-up?code={}", invitation["code"].as_str().unwrap())).await;
    let sign_up = page.button(&["/sign-up"]).unwrap().with("name", "bob").unwrap();
    let sign_up = sign_up.with("password", PASSWORD).unwrap();
    let (first, second) = tokio::join!(click(&visitor, &sign_up), click(&visitor, &sign_up));
    assert_eq!((first.status, &first), (StatusCode::SEE_OTHER, &second));
    assert_eq!(click(&admin, &sign_up).await.cookie, None, "another client gets no login");
    let bob = Browser::with(&node, first.cookie.unwrap());

    let create = open(&admin, "/lists").await.button(&["/lists"]).unwrap().with("name", "Night").unwrap();
    let ended = click(&visitor, &create).await.page().button(&["/lists", "name=Night"]).unwrap();
    let refused = click(&bob, &ended).await;
    assert!(refused.status == StatusCode::UNAUTHORIZED && !refused.html.contains("Night"), "{refused:?}");
    let created = click(&admin, &ended).await;
    assert_eq!(created, click(&admin, &ended).await);

    let list = created.location.unwrap().to_str().unwrap().to_owned();
    let question = click(&admin, &open(&admin, &list).await.button(&["do=remove"]).unwrap()).await.page();
    assert!(question.text().contains("Night"), "{}", question.text());
    assert_eq!(admin.get(&list).await.status(), StatusCode::OK);
    click(&admin, &question.button(&["do=remove"]).unwrap()).await;
    assert_eq!(admin.get(&list).await.status(), StatusCode::NOT_FOUND);

    let group = create_group(&node).await;
    let rules = open(&admin, &group).await.button(&["do=rules"]).unwrap();
    click(&admin, &rules.clone().with("total_copies", "5").unwrap()).await;
    let refused = click(&admin, &rules.clone().with("needed", NONSENSE).unwrap()).await.page();
    let corrected = refused.button(&["do=rules", "needed=?nonsense?"]).unwrap().with("needed", "2").unwrap();
    assert_eq!(click(&admin, &corrected).await.status, StatusCode::SEE_OTHER);
    let stored = open(&admin, &group).await.button(&["do=rules"]).unwrap();
    assert_eq!(["total_copies", "needed"].map(|name| stored.value(name)), [Some("5"), Some("2")]);
}

#[tokio::test]
async fn every_form_behaves() {
    // Buttons such as Subscribe contact the video's site.
    let fixture = fixture().await.unwrap();
    let node = Node::at_with(&fixture, &["--encoders", "0"]).await.unwrap();
    let admin = Browser::invited(&node, "ada", "admin").await;
    let other = Browser::invited(&node, "bob", "admin").await;
    let group = create_group(&node).await;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &["YTPMV"])]).await;
    import_folder(&node, dir.path(), Some("Keepers")).await;
    admin.form("/lists", &[("do", "make"), ("name", "Night")]).await;
    admin.send(Method::POST, "/api/v1/videos/niconico%3Asm1/comments", &json!({ "text": "Boiling" })).await;

    let buttons = find_buttons(&admin, &group, dir.path()).await;
    let mut faults = Vec::new();
    for path in
        paths("POST").into_iter().filter(|path| !path.starts_with("/api/") && !path.starts_with("/media/"))
    {
        let is_named = NOT_REACHED.iter().any(|(_, paths)| paths.split(' ').any(|named| named == path));
        if !is_named && !buttons.keys().any(|name| name.split(' ').next() == Some(path.as_str())) {
            faults.push(format!(
                "{path}: no form was found; create what its page needs, or add it to NOT_REACHED"
            ));
        }
    }
    for (name, (address, button)) in &buttons {
        if button.sends_files || name.starts_with("/language") {
            continue;
        }
        let mut found = faults_before_the_handler(&node, &other, name, button).await;
        if !NOT_CARRIED_OUT.iter().any(|start| name.starts_with(start)) {
            found.extend(faults_of_a_click(&admin, address, button).await);
        }
        faults.extend(found.into_iter().map(|fault| format!("{name} on {address}: {fault}")));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// Follows the links to each kind of page. Returns each kind of button, by its route and value, with the address of its page.
async fn find_buttons(admin: &Browser<'_>, group: &str, dir: &Path) -> BTreeMap<String, (String, Button)> {
    let (pages, forms) = (paths("GET"), paths("POST"));
    let mut queue: VecDeque<_> = pages.iter().filter(|path| !path.contains('{')).cloned().collect();
    // Only a folder with videos has the Import button.
    queue.push_front(format!("/add/folder?dir={}", dir.display()));
    queue.extend([group.to_owned(), "/watch/niconico%3Asm1".to_owned()]);
    let (mut visited, mut buttons) = (BTreeSet::new(), BTreeMap::new());
    while let Some(address) = queue.pop_front() {
        let Some(route) = route_of(&pages, &address) else { continue };
        let is_other =
            ["/api", "/media", "/blobs", "/ipfs", "/find", "/{"].iter().any(|start| route.starts_with(start));
        // These parameters choose other forms. Others only filter or sort.
        let parts = address.split(['?', '&']).skip(1);
        let choices = ["section=", "filter=", "kind=", "of=", "edit"];
        let view: Vec<_> = parts.filter(|part| choices.iter().any(|name| part.starts_with(name))).collect();
        if is_other || !visited.insert(format!("{route} {view:?}")) {
            continue;
        }
        let page = open(admin, &address).await;
        for button in page.buttons() {
            let attribute = |name: &str| button.attributes.get(name).cloned().unwrap_or_default();
            let route = route_of(&forms, &button.action).unwrap_or(&button.action);
            let section = button.value("section").unwrap_or_default();
            let name = format!("{route} {}={} {section}", attribute("name"), attribute("value"));
            buttons.entry(name).or_insert((address.clone(), button));
        }
        let html = page.html.replace("&amp;", "&").replace("&#38;", "&");
        let links = html.split("href=\"").skip(1).filter_map(|rest| rest.split(['"', '#']).next());
        queue
            .extend(links.filter(|link| link.starts_with('/') && !link.starts_with("//")).map(str::to_owned));
    }
    buttons
}

async fn faults_before_the_handler(
    node: &Node,
    other: &Browser<'_>,
    name: &str,
    button: &Button,
) -> Vec<&'static str> {
    if button.value("_once").is_none() {
        return vec!["it has no stamp"];
    }
    let mut faults = Vec::new();
    let asks = button.attributes.contains_key("data-question");
    let is_red = button.attributes.get("class").is_some_and(|class| class.split(' ').any(|one| one == "bad"));
    let mut exceptions = WITHOUT_QUESTION.iter().flat_map(|(_, names)| names.iter());
    if is_red && !asks && !exceptions.any(|start| name.starts_with(start)) {
        faults.push("it needs `data-question`, or a reason in WITHOUT_QUESTION");
    }
    let typed = with_nonsense(button);
    let refused = click(other, &typed).await;
    if refused.status != StatusCode::UNAUTHORIZED || refused.html.contains(NONSENSE) {
        faults.push("another account can send it, or gets its input");
    }
    // Visitors may report a video.
    if !asks && !name.starts_with("/watch/{video}/report") {
        let typed = button.passwords.iter().fold(typed, |typed, name| typed.with(name, PASSWORD).unwrap());
        let ended = click(&Browser::visitor(node), &typed).await;
        if ended.status != StatusCode::UNAUTHORIZED || !ended.html.contains("name=\"_once\"") {
            faults.push("it cannot be sent again after the end of the login");
        }
        if ended.html.contains(PASSWORD) {
            faults.push("its password is in a page");
        }
    }
    faults
}

async fn faults_of_a_click(admin: &Browser<'_>, address: &str, button: &Button) -> Vec<&'static str> {
    let typed = with_nonsense(button);
    let before = same_button(admin, address, button).await;
    let (first, second) = tokio::join!(click(admin, &typed), click(admin, &typed));
    let is_refused = first.status.is_client_error();
    let is_unchanged = before == same_button(admin, address, button).await;
    let asks = button.attributes.contains_key("data-question");
    // An earlier click may have removed the form.
    let has_input = before.is_some() && !button.texts.is_empty();
    let faults = [
        (first.status.is_server_error(), "the node fails"),
        (!is_refused && first != second, "a double click has two answers"),
        (asks && !(first.html.contains("id=\"question\"") && is_unchanged), "it does not ask first"),
        (is_refused && !is_unchanged, "its refusal changes the form's values"),
        (is_refused && has_input && !first.html.contains(NONSENSE), "its refusal loses the input"),
    ];
    faults.into_iter().filter(|(is_fault, _)| *is_fault).map(|(_, fault)| fault).collect()
}

/// The present fields of a button, without its stamp. None if its page no longer has it.
async fn same_button(admin: &Browser<'_>, address: &str, button: &Button) -> Option<Vec<(String, String)>> {
    let is_same = |other: &Button| other.action == button.action && other.attributes == button.attributes;
    let found = open(admin, address).await.buttons().into_iter().find(is_same)?;
    Some(found.without("_once").without("_form").fields)
}

fn with_nonsense(button: &Button) -> Button {
    button.texts.iter().fold(button.clone(), |typed, name| typed.with(name, NONSENSE).unwrap())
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
