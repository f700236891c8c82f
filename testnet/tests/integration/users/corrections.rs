//! A group's equal tags, equal creators and corrected titles change what is shown and found, and nothing else.

use std::{fs, path::Path};

use horahora_testnet::cluster::{Node, fixture};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    imports::{import_folder, write_audio_folder},
};

/// An ID on Niconico, a title, a tag, and the creator's ID and name.
type Sample = (&'static str, &'static str, &'static str, (&'static str, &'static str));

/// Videos with the same title in the sample have the same file. Each description names `sm11`.
async fn import(node: &Node, group: &str, videos: &[Sample]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    for &(id, title, tag, (creator, name)) in videos {
        write_audio_folder(dir.path(), &[(id, title, &[tag])]).await;
        let path = dir.path().join(format!("0 [{id}].info.json"));
        let mut info: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        info["uploader_id"] = json!(creator);
        info["uploader"] = json!(name);
        info["description"] = json!("本家→sm11");
        fs::write(path, info.to_string()).unwrap();
    }
    import_folder(node, dir.path(), Some(group)).await;
    dir
}

async fn correct(node: &Node, group: &str, words: &[&str]) {
    node.cli_json(&[["group", "correct", "--group", group].as_slice(), words].concat()).await.unwrap();
}

async fn until_found(node: &Node, query: &str, total: u64) {
    let is_found = async || Ok(node.get(&format!("/api/v1/search?{query}")).await?["total"] == total);
    node.until(&format!("a visitor's {query} finds {total}"), is_found).await.unwrap();
}

async fn page(node: &Node, path: &str) -> String {
    Browser::visitor(node).get(path).await.text().await.unwrap()
}

fn exported(dir: &Path, ending: &str) -> String {
    let folders = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).filter(|path| path.is_dir());
    let mut files =
        folders.flat_map(|folder| fs::read_dir(folder).unwrap()).map(|entry| entry.unwrap().path());
    fs::read_to_string(files.find(|path| path.to_string_lossy().ends_with(ending)).unwrap()).unwrap()
}

#[tokio::test]
async fn corrections_are_shown_found_exported_and_undone() {
    fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    node.cli_json(&["group", "create", "open", "--public"]).await.unwrap();
    node.cli_json(&["group", "create", "closed", "--private"]).await.unwrap();
    let (alice, bob) = (("1", "Alice"), ("2", "Bobby"));
    let _first =
        import(&node, "open", &[("sm11", "Morning", "kettle", alice), ("sm12", "Evening", "teapot", bob)])
            .await;
    let _secret = import(&node, "closed", &[("sm13", "Midnight", "samovar", ("3", "Carol"))]).await;
    until_found(&node, "q=", 2).await;
    let is_indexed = async || Ok(node.get_as_admin("/api/v1/search?q=samovar").await?["total"] == 1);
    node.until("the private video is indexed", is_indexed).await.unwrap();

    correct(&node, "closed", &["tag", "teapot", "kettle"]).await;
    until_found(&node, "q=tag:kettle", 1).await;
    correct(&node, "open", &["tag", "teapot", "kettle"]).await;
    correct(&node, "open", &["creator", "niconico/2", "niconico/1"]).await;
    correct(&node, "open", &["title", "sm12", "Sunset <b>"]).await;
    for query in
        ["q=tag:kettle", "q=tag:teapot", "q=teapot", "q=kett", "q=bobby", "q=by:alice", "by=niconico/2"]
    {
        until_found(&node, query, 2).await;
    }
    until_found(&node, "q=sunset", 1).await;
    until_found(&node, "q=evening", 1).await;
    let watch = page(&node, "/watch/niconico:sm12").await;
    assert!(
        ["Sunset ", "Evening", "Alice", "Bobby", "kettle"].iter().all(|text| watch.contains(text)),
        "{watch}"
    );
    assert!(!watch.contains("Sunset <b>"));
    let (tags, creators) = (page(&node, "/browse/tags").await, page(&node, "/creators").await);
    assert!(tags.contains("kettle") && !tags.contains("teapot"), "{tags}");
    assert!(creators.contains("Alice") && !creators.contains("Bobby"), "{creators}");

    // The preferred names now are those that only a private video has.
    correct(&node, "open", &["tag", "kettle", "samovar"]).await;
    correct(&node, "open", &["creator", "niconico/1", "niconico/3"]).await;
    for query in ["q=samovar", "q=tag:samovar", "q=carol", "by=niconico/3"] {
        assert_eq!(node.get(&format!("/api/v1/search?{query}")).await.unwrap()["total"], 0, "{query}");
    }
    for path in [
        "/watch/niconico:sm12",
        "/browse/tags",
        "/creators",
        "/creators/niconico/1",
        "/search?q=tag:kettle",
        "/api/v1/videos",
    ] {
        let text = page(&node, path).await;
        assert!(!text.contains("samovar") && !text.contains("Carol"), "{path}: {text}");
    }

    let folder = tempfile::tempdir().unwrap();
    let export = ["export", "--folder", folder.path().to_str().unwrap()];
    node.cli_json(&export).await.unwrap();
    let info: Value = serde_json::from_str(&exported(folder.path(), "sm12].info.json")).unwrap();
    assert_eq!([&info["title"], &info["tags"][0], &info["uploader"]], ["Sunset <b>", "kettle", "Alice"]);
    assert_eq!(info["horahora_site"]["title"], "Evening");
    assert!(exported(folder.path(), "sm12].nfo").contains("<tag>kettle</tag>"));

    let group = node.group("open").await.unwrap()["id"].as_str().unwrap().to_owned();
    let undo = [("group", group.as_str()), ("kind", "title"), ("subject", "niconico:sm12"), ("undo", "list")];
    assert_eq!(
        Browser::invited(&node, "moderator", "moderator").await.form("/corrections", &undo).await.status(),
        403
    );
    let admin = Browser::admin(&node).await;
    let list = admin.get(&format!("/groups/{group}/corrections")).await.text().await.unwrap();
    assert!(["teapot", "Bobby", "Sunset "].iter().all(|text| list.contains(text)), "{list}");
    admin.form("/corrections", &undo).await;
    correct(&node, "open", &["tag", "teapot", "--undo"]).await;
    until_found(&node, "q=sunset", 0).await;
    until_found(&node, "q=tag:kettle", 1).await;
    node.cli_json(&export).await.unwrap();
    assert!(exported(folder.path(), "sm12].nfo").contains("<title>Evening</title>"));
    let same = json!({ "kind": "tag", "subject": "kettle", "shown": "ＫＥＴＴＬＥ" });
    assert_eq!(
        admin
            .send(reqwest::Method::POST, &format!("/api/v1/groups/{group}/corrections"), &same)
            .await
            .status(),
        400
    );
}

#[tokio::test]
async fn a_page_links_to_visible_videos_with_the_same_file_or_a_mention() {
    fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    node.cli_json(&["group", "create", "open", "--public"]).await.unwrap();
    node.cli_json(&["group", "create", "closed", "--private"]).await.unwrap();
    let alice = ("1", "Alice");
    let _secret = import(&node, "closed", &[("sm14", "Midnight", "tea", alice)]).await;
    let _first =
        import(&node, "open", &[("sm11", "Morning", "tea", alice), ("sm13", "Remix", "tea", alice)]).await;
    let _second = import(&node, "open", &[("sm12", "Morning", "tea", alice)]).await;
    let has = |page: &str, section: &str, video: &str| {
        let section =
            page.split_once(&format!("id=\"{section}\"")).and_then(|(_, rest)| rest.split_once("</section>"));
        section.is_some_and(|(links, _)| links.contains(&format!("/watch/niconico%3A{video}")))
    };
    let admin = Browser::admin(&node).await;
    let is_linked = async || {
        let page = admin.get("/watch/niconico:sm11").await.text().await?;
        Ok(has(&page, "identical", "sm12")
            && has(&page, "mentioned-by", "sm13")
            && has(&page, "mentioned-by", "sm14"))
    };
    node.until("the other videos are linked", is_linked).await.unwrap();
    let visitors = page(&node, "/watch/niconico:sm11").await;
    assert!(has(&visitors, "mentioned-by", "sm13") && !visitors.contains("%3Asm14"), "{visitors}");
}

#[tokio::test]
async fn a_public_video_has_its_groups_corrections_on_a_member_and_no_private_tags() {
    fixture().await.unwrap();
    let (node, friend) = tokio::join!(Node::start(&["--encoders", "0"]), Node::start(&["--encoders", "0"]));
    let (node, friend) = (node.unwrap(), friend.unwrap());
    let join = async |group: &str| {
        let ticket = node.cli_json(&["invite", "--group", group]).await.unwrap();
        friend.cli_json(&["join", ticket["ticket"].as_str().unwrap()]).await.unwrap();
    };
    node.cli_json(&["group", "create", "open", "--public"]).await.unwrap();
    node.cli_json(&["group", "create", "closed", "--private"]).await.unwrap();
    join("closed").await;
    let alice = ("1", "Alice");
    let _secret =
        import(&friend, "closed", &[("sm11", "Dawn", "tea", alice), ("sm13", "Midnight", "tea", alice)])
            .await;
    let tags = json!({ "videos": ["niconico:sm11", "niconico:sm13"], "add": ["samovar"] });
    friend.post("/api/v1/tags", &tags).await.unwrap().error_for_status().unwrap();
    let has_tags = async || Ok(node.get_as_admin("/api/v1/search?q=tag:samovar").await?["total"] == 2);
    node.until("the private group's tags have arrived", has_tags).await.unwrap();

    // A third node has its own copy, so nobody publishes that of the private group.
    let stranger = Node::start(&["--encoders", "0"]).await.unwrap();
    let ticket = node.cli_json(&["invite", "--group", "open"]).await.unwrap();
    stranger.cli_json(&["join", ticket["ticket"].as_str().unwrap()]).await.unwrap();
    let _public = import(&stranger, "open", &[("sm11", "Morning", "tea", alice)]).await;
    until_found(&node, "q=morning", 1).await;
    correct(&node, "open", &["title", "sm11", "Sunrise"]).await;
    join("open").await;
    for member in [&node, &friend] {
        until_found(member, "q=sunrise", 1).await;
        until_found(member, "q=tag:samovar", 0).await;
        let watch = page(member, "/watch/niconico:sm11").await;
        assert!(watch.contains("Sunrise") && !watch.contains("samovar"), "{watch}");
        let public = member.get("/api/v1/videos/niconico:sm11").await.unwrap();
        assert!(public["kept"].is_null() || public["kept"]["title"] == public["title"], "{public}");
        let private = member.get_as_admin("/api/v1/videos/niconico:sm13").await.unwrap();
        assert_eq!(private["tags"], json!(["tea", "samovar"]));
    }
}

#[tokio::test]
async fn tags_reach_a_governed_group_only_from_named_members_and_admins_can_undo_them() {
    fixture().await.unwrap();
    let (admin, member) = tokio::join!(Node::start(&["--encoders", "0"]), Node::start(&["--encoders", "0"]));
    let (admin, member) = (admin.unwrap(), member.unwrap());
    admin.cli_json(&["group", "create", "open", "--public"]).await.unwrap();
    let ticket = admin.cli_json(&["invite", "--group", "open"]).await.unwrap();
    member.cli_json(&["join", ticket["ticket"].as_str().unwrap()]).await.unwrap();
    let _folder = import(&admin, "open", &[("sm11", "Morning", "tea", ("1", "Alice"))]).await;
    until_found(&member, "q=morning", 1).await;
    let retag = async |add: &str, remove: &[&str]| {
        let tags = json!({ "videos": ["niconico:sm11"], "add": [add], "remove": remove });
        member.post("/api/v1/tags", &tags).await.unwrap().error_for_status().unwrap();
    };
    let stays_here = async || {
        let watch = Browser::admin(&member).await.get("/watch/niconico:sm11").await;
        watch.text().await.unwrap().contains("The change applies only on this node")
    };
    assert!(stays_here().await);
    retag("unnamed", &[]).await;
    until_found(&member, "q=tag:unnamed", 1).await;

    let node = member.id().await.unwrap();
    admin.cli_json(&["group", "curators", "open", "--add", &node]).await.unwrap();
    // The title follows the naming in the admin's feed.
    correct(&admin, "open", &["title", "sm11", "Sunrise"]).await;
    until_found(&member, "q=sunrise", 1).await;
    assert!(!stays_here().await);
    retag("samovar", &["tea"]).await;
    let until_edited = async |is_edited: bool| {
        until_found(&admin, "q=tag:samovar", u64::from(is_edited)).await;
        until_found(&admin, "q=tag:tea", u64::from(!is_edited)).await;
    };
    until_edited(true).await;
    until_found(&admin, "q=tag:unnamed", 0).await;
    admin.cli_json(&["group", "curators", "open", "--undo", &node, "--yes"]).await.unwrap();
    until_edited(false).await;
    admin.cli_json(&["group", "curators", "open", "--restore", &node]).await.unwrap();
    until_edited(true).await;
}
