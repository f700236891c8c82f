//! The first day of a new user, without documentation: from an empty folder to a friend who watches the videos.

use std::fs;

use horahora_testnet::cluster::{Node, PRODUCT_DEFAULTS, fixture, samples};
use serde_json::{Value, json};

use crate::support::browser::{assert_usable, run_browser_script};

#[tokio::test]
async fn a_friend_watches_the_videos_of_a_new_user() {
    let fixture = fixture().await.unwrap();
    let ada = Node::at_with(&fixture, &[PRODUCT_DEFAULTS]).await.unwrap();
    let bob = Node::start(&[PRODUCT_DEFAULTS]).await.unwrap();
    let source = format!("{}/fixtube/watch/fx1", fixture.site());
    let args = ["--login", &ada.login, "--other", &bob.login, "--source", &source];
    let seen = run_browser_script("first-day.mjs", &args, "first-day", &[&ada, &bob]).await;
    assert_eq!(seen["offered"], false, "a new group gets the existing videos only by choice");
    assert!(seen["empty"].as_str().unwrap().starts_with("No video is shared with this group yet."), "{seen}");
    let closed = "Only this computer can open the link now.";
    assert!(seen["invited"].as_str().unwrap().contains(closed), "{seen}");
    assert_usable(&seen);
}

mod clients {
    use super::*;

    #[tokio::test]
    async fn incomplete_request_lists_its_failures_and_hides_paths_from_visitors() {
        let fixture = fixture().await.unwrap();
        let node = Node::publishing_all(&fixture).await.unwrap();
        let id = node.request(&format!("{}/fixtube/list/rabbit_1_lost", fixture.site())).await.unwrap();
        let list = node.settled(&id, &["done"]).await.unwrap();
        assert_eq!((&list["counts"]["done"], &list["counts"]["failed"]), (&json!(1), &json!(4)), "{list}");
        // A folder on this computer with a file that is not a video.
        let dir = tempfile::tempdir().unwrap();
        let videos = dir.path().join("My films");
        fs::create_dir(&videos).unwrap();
        fs::copy(samples().await.unwrap().join("audio.m4a"), videos.join("song.m4a")).unwrap();
        fs::write(videos.join("broken.mp4"), "no film").unwrap();
        let import = node.post("/api/v1/imports", &json!({ "dir": videos })).await.unwrap();
        let import: Value = import.error_for_status().unwrap().json().await.unwrap();
        let folder = import["id"].as_str().unwrap();
        node.settled(folder, &["needs-operator"]).await.unwrap();

        let (list, folder) = (format!("/archive/{id}"), format!("/archive/{folder}"));
        let paths = ["/", "/downloads", &list, &folder].join(",");
        let seen = run_browser_script(
            "results.mjs",
            &["--login", &node.login, "--path", &paths],
            "results",
            &[&node],
        )
        .await;
        let text = |user: &str, path: &str| seen[user][path].as_str().unwrap().to_owned();
        for page in ["/downloads", &list] {
            let said = text("own", page);
            assert!(said.contains("Incomplete 1 done 4 failed"), "{said}");
            assert!(said.contains("4 of 5 videos could not be archived"), "{said}");
            assert!(said.contains("This video is no longer on the original site."), "{said}");
            assert!(said.contains("Upload the file if you have it"), "{said}");
        }
        let place = dir.path().to_str().unwrap();
        assert!(text("own", &folder).contains(place), "admins see where the folder is");
        for said in seen["stranger"].as_object().unwrap().values() {
            assert!(!said.as_str().unwrap().contains(place), "{said}");
        }
        for path in
            ["requests", "jobs", "videos", "node", &format!("requests/{}", import["id"].as_str().unwrap())]
        {
            let response = node.get(&format!("/api/v1/{path}")).await.unwrap().to_string();
            assert!(!response.contains(place) && !response.contains("file:///"), "{path}: {response}");
        }
        assert_usable(&seen);
    }
}
