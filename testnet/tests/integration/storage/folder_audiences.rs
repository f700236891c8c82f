//! Only sharing shares: imports, changed files and joining give no video a wider audience.

use std::{collections::BTreeMap, fs, path::Path};

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::{files_in, until_idle},
};
use serde_json::{Value, json};

use super::audience::{
    create_group, import, join, output, start, until_stored, until_visibility, visibility,
};
use crate::support::{
    client::Browser, html::ReadHtml, imports::write_audio_folder, terminal::in_terminal, uploads::upload,
};

/// Writes a home video. Another `content` under the same path is a changed file.
async fn write(fixture: &Fixture, dir: &Path, path: &str, content: &str) {
    let file = dir.join(format!("{path}.mp4"));
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, fixture.tiny_file(content).await.unwrap()).unwrap();
}

/// Returns both outputs. The audiences show whether the import worked.
async fn import_folder(node: &Node, dir: &Path, options: &[&str]) -> String {
    let done = node.cli(&[&["import", dir.to_str().unwrap()], options].concat()).await.unwrap();
    String::from_utf8([done.stderr, done.stdout].concat()).unwrap()
}

/// The audiences of all videos with each title.
async fn audiences(node: &Node) -> String {
    let mut found = BTreeMap::<String, Vec<String>>::new();
    for video in node.get_as_admin("/api/v1/videos").await.unwrap()["items"].as_array().unwrap() {
        let text = |key: &str| video[key].as_str().unwrap().to_owned();
        found.entry(text("title")).or_default().push(text("visibility"));
    }
    let lines = found.into_iter().map(|(title, mut all)| {
        all.sort();
        format!("{title}: {}", all.join(" "))
    });
    lines.collect::<Vec<_>>().join(", ")
}

#[tokio::test]
async fn add_all_lists_every_home_video_before_old_downloads() {
    // One more than the page lists of other videos.
    const HOME_VIDEOS: usize = 51;
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    write(&fixture, dir, "Downloads/Song [sm40101]", "song").await;
    write(&fixture, dir, "Family/Birthday [sm40102]", "birthday").await;
    for number in 1..HOME_VIDEOS {
        let name = format!("Birthday {number}");
        write(&fixture, dir, &format!("Family/{name}"), &name).await;
    }
    import_folder(&node, &dir.join("Family"), &["--household"]).await;
    import_folder(&node, &dir.join("Downloads"), &[]).await;
    let group = create_group(&node, &["Keepers", "--public"]).await;

    let admin = Browser::admin(&node).await;
    let page = admin.form(&format!("/groups/{group}/bring"), &[]).await.html().await;
    assert_eq!(page.matches("name=\"video\" value=\"upload:").count(), HOME_VIDEOS - 1, "{page}");
    for text in ["value=\"niconico:sm40102\"", "Not listed: 1.", "everybody could watch them"] {
        assert!(page.contains(text), "{text}: {page}");
    }
}

#[tokio::test]
async fn naming_a_group_shares_the_downloads_that_only_a_default_has_kept() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    for path in ["Song [sm40101]", "Chosen [sm40102]", "Inner/Inner [sm40103]", "birthday"] {
        write(&fixture, dir, path, path.trim_start_matches("Inner/")).await;
    }
    import_folder(&node, &dir.join("Inner"), &[]).await;
    import_folder(&node, dir, &[]).await;
    import_folder(&node, &dir.join("Chosen [sm40102].mp4"), &["--household"]).await;
    create_group(&node, &["Keepers", "--public"]).await;

    import_folder(&node, dir, &["--group", "Keepers"]).await;
    until_visibility(&node, "niconico:sm40101", "public").await;
    let found = audiences(&node).await;
    assert_eq!(found.matches(": private").count(), 3, "{found}");
}

#[tokio::test]
async fn private_folders_and_changed_files_stay_private_in_a_wider_import() {
    let fixture = fixture().await.unwrap();
    let mut node = start(&fixture).await;
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    write(&fixture, dir, "old", "old").await;
    write(&fixture, dir, "Private/diary", "diary").await;
    import_folder(&node, &dir.join("Private"), &["--only-me"]).await;
    import_folder(&node, dir, &[]).await;
    create_group(&node, &["Friends", "--private"]).await;

    write(&fixture, dir, "trip", "trip").await;
    let printed = import_folder(&node, dir, &["--dry-run", "--group", "Friends"]).await;
    assert!(printed.contains("visible to your friends in the group Friends"), "{printed}");
    assert!(printed.contains("Private stays visible to this node's admins only"), "{printed}");
    assert!(import_folder(&node, dir, &["--group", "Friends"]).await.contains("not shared: old"));
    assert_eq!(audiences(&node).await, "diary: me, old: private, trip: group");

    write(&fixture, dir, "old", "old with a tag").await;
    write(&fixture, dir, "trip", "trip with a tag").await;
    write(&fixture, dir, "Private/diary", "diary with a tag").await;
    write(&fixture, dir, "Private/letter", "letter").await;
    node.stop().await.unwrap();
    fs::remove_dir_all(node.data().join("db")).unwrap();
    output(&node, &["rebuild"]).await;
    node.restart().await.unwrap();
    import_folder(&node, dir, &["--group", "Friends"]).await;
    assert_eq!(audiences(&node).await, "diary: me, letter: me, old: private, trip: group");

    // The subtitles of a private copy do not reach the shared video.
    write(&fixture, dir, "Private/copy", "trip with a tag").await;
    fs::write(dir.join("Private/copy.en.srt"), "1\n00:00:00,000 --> 00:00:01,000\nsecret\n").unwrap();
    for _ in 0..2 {
        assert!(import_folder(&node, &dir.join("Private"), &[]).await.contains("its video is shared"));
    }
    assert!(audiences(&node).await.ends_with("trip: group"));

    // The side files take the marks to another node.
    let other = start(&fixture).await;
    create_group(&other, &["Club", "--private"]).await;
    let videos = node.data().join("blobs/videos");
    // Only the newest version of the shared video has no mark.
    let is_written = async || {
        let files =
            files_in(&videos).into_iter().filter(|file| file.to_string_lossy().ends_with("info.json"));
        let texts: Vec<_> = files.map(fs::read_to_string).collect::<Result<_, _>>()?;
        Ok(texts.len() == 7 && texts.iter().filter(|text| text.contains("horahora_audience")).count() == 6)
    };
    node.until("all videos have their side files", is_written).await.unwrap();
    import_folder(&other, &videos, &[]).await;
    assert!(audiences(&other).await.starts_with("diary: me, letter: me, old: private, trip: "));
}

#[tokio::test]
async fn joining_on_a_page_keeps_new_files_in_the_household() {
    let fixture = fixture().await.unwrap();
    let (founder, node) = tokio::join!(start(&fixture), start(&fixture));
    create_group(&founder, &["Club", "--public"]).await;
    let ticket = founder.cli_json(&["invite"]).await.unwrap();
    let admin = Browser::admin(&node).await;
    admin.form("/groups/join", &[("ticket", ticket["ticket"].as_str().unwrap())]).await;
    node.until("the node has joined", async || Ok(node.group("Club").await?["role"] == "member"))
        .await
        .unwrap();

    let wedding = import(&node, &fixture, "wedding", &[]).await;
    let folder = tempfile::tempdir().unwrap();
    write_audio_folder(folder.path(), &[("sm1", "song", &[])]).await;
    node.post("/api/v1/imports", &json!({ "dir": folder.path() })).await.unwrap().error_for_status().unwrap();
    upload(&admin, "party", "", &fixture.tiny_file("party").await.unwrap()).await;
    let expected = "party: private, song: private, wedding: private";
    node.until("all files are listed", async || Ok(audiences(&node).await.matches(':').count() == 3))
        .await
        .unwrap();
    assert_eq!(audiences(&node).await, expected);

    // A wider default applies neither to these videos nor to their folder.
    output(&node, &["config", "set", "file_audience", "everybody"]).await;
    assert!(import_folder(&node, folder.path(), &[]).await.contains("visible to the household only"));
    import(&node, &fixture, "wedding", &[]).await;
    assert_eq!(audiences(&node).await, expected);
    let concert = import(&node, &fixture, "concert", &[]).await;
    assert_eq!(visibility(&node, &concert).await, "public");

    let path = format!("/watch/{wedding}/visibility");
    let group = node.group("Club").await.unwrap()["id"].as_str().unwrap().to_owned();
    assert!(admin.form(&path, &[("group", &group)]).await.html().await.contains("Publish a personal video?"));
    assert_eq!(visibility(&node, &wedding).await, "private");
    admin.form(&path, &[("group", &group), ("confirmed", "true")]).await;
    assert_eq!(visibility(&node, &wedding).await, "public");

    until_stored(&founder, &wedding).await;
    output(&founder, &["group", "remove", &node.id().await.unwrap(), "--force"]).await;
    node.until("the node is removed", async || Ok(node.group("Club").await?["role"] == "removed"))
        .await
        .unwrap();
    let printed = output(&node, &["audience", &wedding, "--household"]).await;
    assert!(
        printed.contains("could not unshare it") && !printed.contains("Only your household"),
        "{printed}"
    );
}

#[tokio::test]
async fn joining_in_a_terminal_keeps_new_files_and_paid_feeds_in_the_household() {
    let fixture = fixture().await.unwrap();
    let (founder, node) = tokio::join!(start(&fixture), start(&fixture));
    create_group(&founder, &["Club", "--public"]).await;
    let ticket = founder.cli_json(&["invite"]).await.unwrap();
    let printed = in_terminal(&node, &format!("join {}", ticket["ticket"].as_str().unwrap()), "y\ny").await;
    assert_eq!(node.group("Club").await.unwrap()["role"], "member", "{printed}");
    let wedding = import(&node, &fixture, "wedding", &[]).await;
    assert_eq!(visibility(&node, &wedding).await, "private");

    // A paid feed does not enter the public group by default, not even in a script.
    let feed = |show: &str| format!("{}/paid/{show}/feed.xml?auth=SUBSCRIBER", fixture.site());
    let printed = in_terminal(&node, &format!("follow '{}' --all", feed("bees")), "y").await;
    assert!(printed.contains("stay in the household"), "{printed}");
    let wasps = feed("wasps");
    let form = [("do", "follow"), ("url", wasps.as_str()), ("existing", "1"), ("confirmed", "true")];
    Browser::admin(&node).await.form("/subscriptions", &form).await;
    let is_archived = async || {
        let all = node.get_as_admin("/api/v1/requests").await?["items"].take();
        let is_done =
            |request: &&Value| request["state"] == "done" && request["url"].to_string().contains("/paid/");
        Ok(all.as_array().unwrap().iter().filter(is_done).count() == 2)
    };
    node.until("both feeds are archived", is_archived).await.unwrap();
    assert!(!audiences(&node).await.contains("public"));
    let script = node.cli(&["archive", &feed("ants")]).await.unwrap();
    assert!(String::from_utf8_lossy(&script.stderr).contains("stay in the household"), "{script:?}");

    // A group's videos reach a second group only through a mirror.
    import(&node, &fixture, "concert", &["--group", "Club"]).await;
    create_group(&founder, &["Second", "--public"]).await;
    let printed = output(&founder, &["group", "add-videos", "Second"]).await;
    assert!(printed.contains("horahora group mirror"), "{printed}");
}

#[tokio::test]
async fn a_new_subscription_gets_the_chosen_audience_but_no_paid_feed_is_public_by_default() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    let club = create_group(&node, &["Club", "--public"]).await;
    let family = create_group(&node, &["Family", "--private"]).await;
    let admin = Browser::admin(&node).await;
    let selected = |group: &str| format!("<option value=\"{group}\" selected>");
    assert!(admin.get("/subscriptions").await.html().await.contains(&selected(&club)));
    let rejected = [("do", "follow"), ("url", ""), ("group", family.as_str())];
    assert!(admin.form("/subscriptions", &rejected).await.html().await.contains(&selected(&family)));

    let notice = "does not enter the preselected group";
    for (show, group) in [("ants", club.as_str()), ("bees", family.as_str()), ("wasps", "private")] {
        let url = format!("{}/paid/{show}/feed.xml?auth=SUBSCRIBER", fixture.site());
        let form = [
            ("do", "follow"),
            ("url", url.as_str()),
            ("existing", "1"),
            ("confirmed", "true"),
            ("group", group),
        ];
        let response = admin.form("/subscriptions", &form).await;
        let page = response.headers()["location"].to_str().unwrap();
        assert_eq!(admin.get(page).await.html().await.contains(notice), group == club, "{show}");
        let request = page.trim_start_matches("/archive/").split('?').next().unwrap();
        node.settled(request, &["done"]).await.unwrap();
    }
    // Mail programs put a link in brackets. The other link of the text gets the chosen audience.
    let missing = format!("{}/nothing", fixture.site());
    let links = format!("<{}/paid/moths/feed.xml?auth=SUBSCRIBER>\n{missing}", fixture.site());
    let form = [("url", links.as_str()), ("confirmed", "true"), ("group", club.as_str())];
    let response = admin.form("/add", &form).await;
    let page = response.headers()["location"].to_str().unwrap();
    assert!(admin.get(page).await.html().await.contains(notice));
    let request = page.trim_start_matches("/add?download=").split('&').next().unwrap();
    node.settled(request, &["done"]).await.unwrap();
    let requests = node.get_as_admin("/api/v1/requests").await.unwrap();
    let other = requests["items"].as_array().unwrap().iter().find(|request| request["url"] == missing);
    assert_eq!(other.unwrap()["group"], club);

    // The page of a group and the last link preselect other groups than the default one.
    let second = create_group(&node, &["Second", "--public"]).await;
    let field = format!("name=\"preselected\" value=\"{second}\"");
    assert!(admin.get(&format!("/add?group={second}")).await.html().await.contains(&field));
    for (show, preselected) in [("gnats", second.as_str()), ("lice", club.as_str())] {
        let url = format!("{}/paid/{show}/feed.xml?auth=SUBSCRIBER", fixture.site());
        let form = [
            ("url", url.as_str()),
            ("confirmed", "true"),
            ("group", second.as_str()),
            ("preselected", preselected),
        ];
        let response = admin.form("/add", &form).await;
        let page = response.headers()["location"].to_str().unwrap();
        let request = page.trim_start_matches("/add?download=").split('&').next().unwrap();
        node.settled(request, &["done"]).await.unwrap();
    }

    // With `publish = "everything"` and no joined group, the form for subscriptions preselects Everybody.
    let field = format!("name=\"preselected\" value=\"{club}\"");
    assert!(admin.get("/subscriptions").await.html().await.contains(&field));
    let url = format!("{}/paid/fleas/feed.xml?auth=SUBSCRIBER", fixture.site());
    let form = [("do", "follow"), ("url", url.as_str()), ("group", "public"), ("preselected", "public")];
    let response = admin.form("/subscriptions", &form).await;
    assert!(response.headers()["location"].to_str().unwrap().ends_with("?secret=1"));

    // The moderator does not see the secret of a suggested link.
    let suggested = format!("{}/paid/flies/feed.xml?auth=SUBSCRIBER", fixture.site());
    Browser::invited(&node, "bob", "viewer").await.form("/add", &[("url", suggested.as_str())]).await;
    let page = admin.get("/downloads?filter=approval").await.html().await;
    let (_, rest) = page.split_once("The preselected audience is therefore").unwrap();
    let (choices, _) = rest.split_once("</select>").unwrap();
    assert!(choices.contains(&selected("private")) && !choices.contains(&selected(&club)), "{choices}");
    let expected = "Episode of ants: private, Episode of bees: group, Episode of gnats: private, Episode of lice: public, Episode of moths: private, Episode of wasps: private";
    assert_eq!(audiences(&node).await, expected);
}

/// The only episode of a paid feed is old, so it arrives when the existing ones are wanted.
async fn follow_paid_feed(node: &Node, url: &str, group: &str, existing: bool) {
    let body = json!({ "url": url, "group": group, "existing": existing });
    let made: Value = node.post("/api/v1/subscriptions", &body).await.unwrap().json().await.unwrap();
    let path = format!("/api/v1/requests/{}", made["id"].as_str().unwrap());
    let is_read = async || {
        let request = node.get_as_admin(&path).await?;
        Ok(request["state"] == "done" && request["count"] == u64::from(existing))
    };
    node.until("the feed is read", is_read).await.unwrap();
}

#[tokio::test]
async fn later_episodes_of_a_published_paid_feed_follow_a_narrower_choice() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    let family = create_group(&node, &["Family", "--private"]).await;
    for (show, command, group) in [
        ("ants", &["group", "add-videos", family.as_str(), "--personal", "no"][..], ""),
        ("bees", &["audience", "--withdraw", "personal"][..], ""),
        ("wasps", &[][..], "private"),
    ] {
        let url = format!("{}/paid/{show}/feed.xml?auth=SUBSCRIBER", fixture.site());
        follow_paid_feed(&node, &url, "public", false).await;
        if !command.is_empty() {
            output(&node, command).await;
        }
        follow_paid_feed(&node, &url, group, true).await;
        assert!(audiences(&node).await.contains(&format!("Episode of {show}: private")), "{show}");
    }
}

#[tokio::test]
async fn the_first_ticket_asks_only_about_videos_from_sites() {
    let fixture = fixture().await.unwrap();
    let (node, friend) = tokio::join!(start(&fixture), start(&fixture));
    output(&node, &["config", "set", "publish", "nothing"]).await;
    let folder = tempfile::tempdir().unwrap();
    write_audio_folder(folder.path(), &[("sm1", "song", &[])]).await;
    import_folder(&node, folder.path(), &[]).await;
    let wedding = import(&node, &fixture, "wedding", &["--household"]).await;
    fixture.set_error("sm2001", Some("removed"));
    let list = json!({ "url": "https://www.nicovideo.jp/mylist/2", "group": "private" });
    node.post("/api/v1/requests", &list).await.unwrap().error_for_status().unwrap();
    let is_listed = async || Ok(audiences(&node).await.matches(':').count() > 2);
    node.until("the list has videos", is_listed).await.unwrap();

    let admin = Browser::admin(&node).await;
    let form = [
        ("group", ""),
        ("name", "Friends"),
        ("role", "member"),
        ("days", "7"),
        ("uses", "1"),
        ("videos", "yes"),
    ];
    let page = admin.form("/groups/invite", &form).await.html().await;
    let questions = ["Videos from sites that only", "Unshared subscriptions and lists"];
    assert!(questions.iter().all(|text| page.contains(text)) && !page.contains("wedding"), "{page}");
    assert!(!audiences(&node).await.contains("group"));

    let group = node.group("Friends").await.unwrap()["id"].as_str().unwrap().to_owned();
    let page = admin
        .form(&format!("/groups/{group}/bring?from_sites=true&subscriptions=true"), &[])
        .await
        .html()
        .await;
    assert!(!page.contains(questions[0]) && !page.contains(questions[1]), "{page}");
    until_visibility(&node, "niconico:sm1", "group").await;
    join(&friend, &node).await;
    let has_list =
        async || Ok(friend.get_as_admin("/api/v1/requests").await?.to_string().contains("mylist/2"));
    friend.until("the group has the list", has_list).await.unwrap();
    assert_eq!(visibility(&node, &wedding).await, "private");
}

/// Starts the import of a folder with one video, which is listed and then waits for disk space. Returns the import's ID.
async fn waiting_import(node: &Node, dir: &Path, group: &str) -> String {
    output(node, &["config", "set", "keep_free_mb", "1000000000"]).await;
    let started = node.post("/api/v1/imports", &json!({ "dir": dir, "group": group })).await.unwrap();
    let id = started.json::<serde_json::Value>().await.unwrap()["id"].as_str().unwrap().to_owned();
    let is_waiting = async || {
        let import = node.get_as_admin(&format!("/api/v1/requests/{id}")).await?;
        Ok(import["count"] == 1 && import["state"] == "waiting")
    };
    node.until("the file waits", is_waiting).await.unwrap();
    id
}

#[tokio::test]
async fn a_removed_or_paused_import_shares_nothing_later() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    let group = create_group(&node, &["Friends", "--private"]).await;
    output(&node, &["config", "set", "file_audience", "household"]).await;
    for (title, action) in [("wedding", "remove"), ("birthday", "pause")] {
        let folder = tempfile::tempdir().unwrap();
        write(&fixture, folder.path(), title, title).await;
        let id = waiting_import(&node, folder.path(), &group).await;
        output(&node, &["downloads", action, &id]).await;
        output(&node, &["config", "set", "keep_free_mb", "1"]).await;
        import_folder(&node, folder.path(), &[]).await;
    }
    assert_eq!(audiences(&node).await, "birthday: private, wedding: private");
}

#[tokio::test]
async fn an_import_stays_paused_in_a_rebuild_and_its_removal_spares_a_later_one() {
    let fixture = fixture().await.unwrap();
    let mut node = start(&fixture).await;
    let group = create_group(&node, &["Friends", "--private"]).await;
    let folder = tempfile::tempdir().unwrap();
    write(&fixture, folder.path(), "wedding", "wedding").await;
    let id = waiting_import(&node, folder.path(), &group).await;
    output(&node, &["downloads", "pause", &id]).await;
    output(&node, &["config", "set", "keep_free_mb", "1"]).await;
    let path = format!("/api/v1/requests/{id}");
    let is_paused = async || Ok(node.get_as_admin(&path).await?["code"] == "paused");
    node.until("the import is paused", is_paused).await.unwrap();
    node.stop().await.unwrap();
    node.cli_json(&["rebuild"]).await.unwrap();
    node.restart().await.unwrap();
    assert_eq!(node.get_as_admin(&path).await.unwrap()["code"], "paused");

    import_folder(&node, folder.path(), &["--household"]).await;
    output(&node, &["downloads", "remove", &id]).await;
    write(&fixture, folder.path(), "birthday", "birthday").await;
    output(&node, &["folders", "scan"]).await;
    let has_both = async || Ok(audiences(&node).await == "birthday: private, wedding: private");
    node.until("the later file is imported", has_both).await.unwrap();

    // The private import around a shared folder gives its later files an import of their own.
    let inner = folder.path().join("inner");
    std::fs::create_dir(&inner).unwrap();
    write(&fixture, &inner, "trip", "trip").await;
    import_folder(&node, &inner, &["--group", "Friends"]).await;
    import_folder(&node, folder.path(), &["--household"]).await;
    write(&fixture, &inner, "picnic", "picnic").await;
    output(&node, &["folders", "scan"]).await;
    node.until("the later file is private", async || Ok(audiences(&node).await.contains("picnic: private")))
        .await
        .unwrap();
    let newest = node.get_as_admin("/api/v1/requests").await.unwrap()["items"][0].take();
    assert!(newest["url"].as_str().unwrap().ends_with("/inner/"), "{newest}");
    output(&node, &["downloads", "remove", newest["id"].as_str().unwrap()]).await;

    // Its removal does not stop the import around it, which takes the later files and shares none.
    let folders = node.get_as_admin("/api/v1/folders").await.unwrap();
    assert_eq!(folders["items"].as_array().unwrap().len(), 1, "{folders}");
    write(&fixture, &inner, "diary", "diary").await;
    output(&node, &["folders", "scan"]).await;
    let is_private = async || Ok(audiences(&node).await.contains("diary: private"));
    node.until("the outer import takes the later file", is_private).await.unwrap();
}

#[tokio::test]
async fn a_waiting_video_changes_its_audience_only_if_the_user_names_one() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    let group = create_group(&node, &["Friends", "--private"]).await;
    let [trip, wedding] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    for (folder, title) in [(&trip, "trip"), (&wedding, "wedding")] {
        write(&fixture, folder.path(), title, title).await;
        waiting_import(&node, folder.path(), &group).await;
    }
    let id = format!("upload:{}", blake3::hash(&fixture.tiny_file("wedding").await.unwrap()));
    output(&node, &["audience", &id, "--only-me"]).await;
    node.post("/api/v1/imports", &json!({ "dir": trip.path() })).await.unwrap().error_for_status().unwrap();
    let is_listed_again = async || {
        let imports = node.get_as_admin("/api/v1/requests").await?;
        Ok(imports["items"].as_array().unwrap().iter().filter(|import| import["count"] == 1).count() == 3)
    };
    node.until("the repeated import has listed its file", is_listed_again).await.unwrap();
    output(&node, &["config", "set", "keep_free_mb", "1"]).await;
    until_stored(&node, &id).await;
    until_stored(&node, &format!("upload:{}", blake3::hash(&fixture.tiny_file("trip").await.unwrap()))).await;
    assert_eq!(audiences(&node).await, "trip: group, wedding: me");
}

#[tokio::test]
async fn an_upload_outlasts_the_removed_import_of_the_same_file() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    let group = create_group(&node, &["Friends", "--private"]).await;
    let folder = tempfile::tempdir().unwrap();
    write(&fixture, folder.path(), "wedding", "wedding").await;
    let id = waiting_import(&node, folder.path(), &group).await;
    output(&node, &["downloads", "pause", &id]).await;
    output(&node, &["config", "set", "keep_free_mb", "1"]).await;
    let bytes = fixture.tiny_file("wedding").await.unwrap();
    upload(&Browser::admin(&node).await, "wedding", "private", &bytes).await;
    output(&node, &["downloads", "remove", &id]).await;
    until_stored(&node, &format!("upload:{}", blake3::hash(&bytes))).await;
    assert_eq!(audiences(&node).await, "wedding: private");
}

#[tokio::test]
async fn a_car_file_gives_a_member_its_own_capture_of_a_personal_video() {
    let fixture = fixture().await.unwrap();
    let (owner, friend) = tokio::join!(start(&fixture), start(&fixture));
    create_group(&owner, &["Friends", "--private"]).await;
    let wedding = import(&owner, &fixture, "wedding", &["--group", "Friends"]).await;
    join(&friend, &owner).await;
    until_stored(&friend, &wedding).await;
    // The file comes from a third node, so that its manifest is not the owner's.
    let other = start(&fixture).await;
    import(&other, &fixture, "wedding", &["--public"]).await;
    let disk = tempfile::tempdir().unwrap();
    let car = disk.path().join("videos.car");
    output(&other, &["export", car.to_str().unwrap()]).await;
    output(&friend, &["import", car.to_str().unwrap(), "--group", "Friends"]).await;
    until_idle(&friend).await.unwrap();

    output(&owner, &["audience", &wedding, "--household"]).await;
    let later = import(&owner, &fixture, "picnic", &["--group", "Friends"]).await;
    until_stored(&friend, &later).await;
    until_stored(&friend, &wedding).await;
}

#[tokio::test]
async fn subtitles_for_friends_stay_out_of_a_public_video() {
    let fixture = fixture().await.unwrap();
    let (node, folder) = (start(&fixture).await, tempfile::tempdir().unwrap());
    create_group(&node, &["Friends", "--private"]).await;
    write(&fixture, folder.path(), "trip", "trip").await;
    import_folder(&node, folder.path(), &["--public"]).await;
    fs::write(folder.path().join("trip.en.srt"), "1\n00:00:00,000 --> 00:00:01,000\nsecret\n").unwrap();
    let printed = import_folder(&node, folder.path(), &["--group", "Friends"]).await;
    assert!(printed.contains("its video is shared"), "{printed}");
    until_idle(&node).await.unwrap();
    let id = node.get_as_admin("/api/v1/videos").await.unwrap()["items"][0]["id"].take();
    let video = node.get_as_admin(&format!("/api/v1/videos/{}", id.as_str().unwrap())).await.unwrap();
    assert_eq!((&video["visibility"], &video["subtitles"]), (&json!("public"), &json!([])));
}

#[tokio::test]
async fn only_evidence_from_its_site_makes_an_imported_video_public() {
    let fixture = fixture().await.unwrap();
    let (node, folder) = (start(&fixture).await, tempfile::tempdir().unwrap());
    let family = create_group(&node, &["Family", "--private"]).await;
    write_audio_folder(folder.path(), &[("sm1", "song", &[])]).await;
    write(&fixture, folder.path(), "LisaTurns10", "party").await;
    let mut table =
        "Video ID,Approx Duration (ms),Video Title (Original),Privacy,Video Create Timestamp\n".to_owned();
    for (id, privacy) in [("jNQXAC9IVRw", "Public"), ("dQw4w9WgXcQ", "Unlisted")] {
        table = format!("{table}{id},1000,{privacy} film,{privacy},2018-12-02T02:45:06+00:00\n");
        write(&fixture, folder.path(), &format!("YouTube/videos/{privacy} film"), privacy).await;
    }
    fs::create_dir(folder.path().join("YouTube/video metadata")).unwrap();
    fs::write(folder.path().join("YouTube/video metadata/videos.csv"), table).unwrap();
    import_folder(&node, folder.path(), &["--group", &family]).await;
    until_idle(&node).await.unwrap();

    // A private group keeps only the videos that are not personal.
    for (id, expected) in [
        ("niconico:sm1", "group"),
        ("youtube:jNQXAC9IVRw", "group"),
        ("youtube:dQw4w9WgXcQ", "private"),
        ("youtube:LisaTurns10", "private"),
    ] {
        output(&node, &["audience", id, "--household"]).await;
        assert_eq!(visibility(&node, id).await, expected, "{id}");
    }
}
