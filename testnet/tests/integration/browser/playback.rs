//! A user with a real browser: paste a link, see the progress and watch, in desktop and phone width.

use horahora_testnet::cluster::IN_ADVANCE;
use horahora_testnet::{
    cluster::{self, Node, fixture},
    ports,
};
use serde_json::Value;

use crate::support::{
    browser::{assert_fits_and_is_accessible, login_link, run_browser_script},
    groups::{GROUP, form_group},
    home_nodes::Clip,
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
};

async fn archive_and_watch(node: &Node, source: &str, subtitles: &str, shots: &str) -> Value {
    let link = login_link(node).await;
    let args = ["--login", &link, "--source", source, "--expect-subtitles", subtitles];
    let seen = run_browser_script("archive-and-watch.mjs", &args, shots, &[node]).await;
    assert_fits_and_is_accessible(&seen);
    seen
}

#[tokio::test]
async fn pasted_link_plays_in_the_browser() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    fixture.set_rate(Some(400_000));
    let seen = archive_and_watch(&node, "https://www.nicovideo.jp/watch/sm9", "0", "niconico").await;
    assert!(seen["watch"]["frames"].as_u64().unwrap() > 0, "{seen}");
    let seen =
        archive_and_watch(&node, &format!("{}/fixtube/watch/fx1", fixture.site()), "2", "fixtube").await;
    assert!(seen["watch"]["currentTime"].as_f64().unwrap() > 1.0, "{seen}");
}

mod clients {
    use super::*;

    #[tokio::test]
    async fn two_admins_create_and_join_a_private_group() {
        let (ada, bob) =
            (Node::start(&["--name", "ada"]).await.unwrap(), Node::start(&["--name", "bob"]).await.unwrap());
        let (here, other) = (login_link(&ada).await, login_link(&bob).await);
        let seen =
            run_browser_script("groups.mjs", &["--login", &here, "--other", &other], "groups", &[&ada, &bob])
                .await;
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        assert!(text(&seen["made"]).contains("1 member private"), "{seen}");
        assert!(text(&seen["footer"]).contains("Group 夜の音MAD"), "{seen}");
        assert_eq!(seen["offered"], "You get a ticket for the private group 夜の音MAD.");
        assert!(
            text(&seen["ticket"]["said"]).contains("The ticket admits one member. It is valid for 7 days"),
            "{seen}"
        );
        assert!(seen["qr"]["path"].as_u64().unwrap() > 1_000, "{seen}");
        assert!(seen["qr"]["size"]["width"].as_f64().unwrap() > 200.0, "{seen}");
        assert_eq!(
            seen["refused"]["said"],
            "This is not a valid ticket. Copy the whole ticket, which begins with hh1."
        );
        assert_eq!(seen["refused"]["kept"], "hh1broken");
        assert!(text(&seen["joined"][0]).starts_with("bob member, this node Online"), "{seen}");
        assert!(text(&seen["joined"][1]).starts_with("ada admin, direct connection Online"), "{seen}");
        assert_eq!(
            seen["choices"],
            serde_json::json!(["Friends: 夜の音MAD", "Everybody, if public on its site", "Household"])
        );
        assert!(text(&seen["both"][1]).starts_with("bob member, direct connection Online"), "{seen}");
        // Visitors without a login cannot see private groups.
        for path in ["/", "/downloads", "/friends"] {
            let page = reqwest::get(ada.url(path)).await.unwrap().html().await;
            assert!(!page.contains("夜の音MAD"), "{path}: {page}");
        }
        assert_eq!(seen["left"].as_array().unwrap().len(), 1, "{seen}");
    }

    /// Chromium decodes HEVC only with a graphics card.
    #[tokio::test]
    async fn a_browser_without_the_codec_gets_h264_on_demand() {
        let fixture = fixture().await.unwrap();
        let node = Node::at(&fixture).await.unwrap();
        let video =
            node.archive(&format!("{}/fixtube/watch/fxhevc", fixture.site())).await.unwrap().remove(0);
        assert_eq!([&video["renditions"][0]["id"], &video["renditions"][1]["id"]], ["v360src", "a0"]);
        let args = ["--login", &login_link(&node).await, "--path", "/watch/fixtube%3Afxhevc"];
        let seen = run_browser_script("watch-here.mjs", &args, "on-demand", &[&node]).await;
        assert!(seen["watch"]["frames"].as_u64() > Some(0), "{seen}");
    }

    #[tokio::test]
    async fn the_player_continues_on_demand_where_the_browser_fails() {
        let (node, dir) = (Node::start(&[]).await.unwrap(), tempfile::tempdir().unwrap());
        let args = "-v error -f lavfi -i testsrc2=s=160x90:d=14 -f lavfi -i sine=d=14 -c:a libopus -preset veryfast \
                    -x264-params open-gop=1:keyint=50:scenecut=0:b-adapt=0 film.mp4";
        let mut ffmpeg = tokio::process::Command::new(cluster::tools().await.unwrap().ffmpeg);
        assert!(ffmpeg.current_dir(dir.path()).args(args.split(' ')).status().await.unwrap().success());
        let clip = Clip::import_folder(&node, dir.path(), "film", &[]).await;
        let (link, path) = (login_link(&node).await, clip.path.replace("/api/v1/videos", "/watch"));
        let seen =
            run_browser_script("fallback.mjs", &["--login", &link, "--path", &path], "fallback", &[&node])
                .await;
        let both = ["ondemand90v2", "ondemanda0"];
        for (case, encoded, start) in [
            ("link", &both[..], 7.0),
            ("stall", &both, 0.0),
            ("withoutOpus", &both[1..], 0.0),
            ("withoutMediaSource", &both, 7.0),
        ] {
            assert_eq!(seen[case]["encoded"], serde_json::json!(encoded), "{case}: {seen}");
            assert!(seen[case]["continued"].as_f64().unwrap() > start - 0.1, "{case}: {seen}");
        }
        assert_eq!(seen["pageErrors"], serde_json::json!([]));
    }

    #[tokio::test]
    async fn player_seeks_and_switches_quality_audio_and_subtitles() {
        let fixture = fixture().await.unwrap();
        let node = Node::at_with(&fixture, &[IN_ADVANCE]).await.unwrap();
        node.archive(&format!("{}/fixtube/watch/fxlong", fixture.site())).await.unwrap();
        // A request can be done before the lower resolutions are encoded.
        let is_idle =
            async || Ok(node.get("/api/v1/jobs").await?["items"].as_array().is_some_and(Vec::is_empty));
        node.until("all renditions are encoded", is_idle).await.unwrap();
        let link = login_link(&node).await;
        let path = "/watch/fixtube%3Afxlong";
        let args = ["--login", &link, "--path", path, "--expect-subtitles", "2"];
        let seen = run_browser_script("play.mjs", &args, "play", &[&node]).await;
        assert_eq!(seen["seeks"]["seen"].as_array().unwrap().len(), 20, "{seen}");
        assert_eq!(seen["sounds"].as_array().unwrap().len(), 2, "{seen}");
        assert_eq!(seen["dash"]["ended"], true, "{seen}");
    }

    #[tokio::test]
    async fn new_user_signs_up_searches_and_comments() {
        fixture().await.unwrap();
        let node = Node::start(&["--encoders", "0"]).await.unwrap();
        let dir = tempfile::tempdir().unwrap();
        let videos: [(&str, &str, &[&str]); 3] = [
            ("sm1", "【音MAD】真夜中の自動販売機だけで「夜想曲」", &["音MAD", "夜想曲"]),
            ("sm2", "8ビット盆踊り 2011 全景", &["音MAD"]),
            ("sm3", "Kettle Symphony No. 3 in Boil Major", &["YTPMV"]),
        ];
        write_audio_folder(dir.path(), &videos).await;
        import_folder(&node, dir.path(), None).await;
        let link = login_link(&node).await;
        let seen = run_browser_script("people.mjs", &["--login", &link], "people", &[&node]).await;
        assert_eq!(seen["refused"], "A password must have 8 to 256 characters, and must not be your name.");
        assert_eq!((&seen["kept"], &seen["account"]), (&"豆狸".into(), &"Your account: 豆狸".into()));
        assert_eq!(seen["found"], serde_json::json!([videos[0].1]));
        assert_eq!(seen["suggested"]["texts"], serde_json::json!([videos[2].1]));
        assert_eq!(seen["suggested"]["path"], "/watch/niconico%3Asm3");
        assert!(seen["matched"].as_str().unwrap().contains("/watch/niconico%3Asm1?t="), "{seen}");
        assert_eq!(seen["tagged"]["titles"].as_array().unwrap().len(), 2, "{seen}");
        assert_eq!((&seen["tagged"]["chips"][0], &seen["everything"]), (&"tag: 音MAD".into(), &3.into()));
        assert_eq!(seen["said"], serde_json::json!(["0:02 ここ伝説\n<b>二行目</b>", "yes"]));
        assert_eq!(seen["typed"], "half a sentence", "typed text survives an update of the page");
        assert_eq!(seen["after"], serde_json::json!(["from elsewhere", "Deleted by its author.", "yes"]));
        assert_eq!(seen["keptHere"], serde_json::json!([videos[0].1]));
        assert_eq!(seen["followed"]["words"], serde_json::json!(["tag: 音MAD"]));
        assert_eq!(seen["followed"]["fresh"].as_array().unwrap().len(), 2, "{seen}");
        assert_eq!(seen["out"], serde_json::json!(["Log in"]));
        for kind in ["httpErrors", "consoleErrors", "pageErrors", "cspViolations"] {
            assert_eq!(seen[kind], serde_json::json!([]), "{kind}");
        }
        assert_fits_and_is_accessible(&seen);
    }

    #[tokio::test]
    async fn members_upload_play_lists_and_report_videos_to_moderators() {
        fixture().await.unwrap();
        let node = Node::start(&[]).await.unwrap();
        let dir = tempfile::tempdir().unwrap();
        write_audio_folder(dir.path(), &[("sm3", "Kettle Symphony No. 3 in Boil Major", &["YTPMV"])]).await;
        import_folder(&node, dir.path(), None).await;
        let invited: Value =
            node.post("/api/v1/invitations", &serde_json::json!({})).await.unwrap().json().await.unwrap();
        let (link, video) = (login_link(&node).await, cluster::samples().await.unwrap().join("good.mp4"));
        let code = invited["code"].as_str().unwrap();
        let args = ["--login", &link, "--film", video.to_str().unwrap(), "--code", code];
        let seen = run_browser_script("members.mjs", &args, "members", &[&node]).await;
        assert_eq!(seen["guessed"], "good");
        assert_eq!(
            seen["uploaded"],
            serde_json::json!({ "title": "夏祭りの自動販売機", "tags": ["夏", "home"], "by": "豆狸" })
        );
        let kettle = "Kettle Symphony No. 3 in Boil Major";
        assert_eq!(seen["listed"], serde_json::json!(["夏祭りの自動販売機", kettle]));
        assert_eq!((&seen["place"], &seen["next"]), (&"1 of 2".into(), &"2 of 2".into()));
        assert_eq!(seen["waits"], serde_json::json!(["Waiting"]));
        assert_eq!(seen["todos"], serde_json::json!(["1 item waits for approval.", "1 report is open."]));
        for kind in ["httpErrors", "consoleErrors", "pageErrors", "cspViolations"] {
            assert_eq!(seen[kind], serde_json::json!([]), "{kind}");
        }
        assert_fits_and_is_accessible(&seen);
    }

    #[tokio::test]
    async fn admin_pages_work_and_an_account_moves_to_another_node() {
        fixture().await.unwrap();
        let start = async |name| {
            let address = ports::fixed_address().unwrap();
            Node::start(&["--name", name, "--encoders", "0", "--listen", &address]).await.unwrap()
        };
        let nodes = [start("attic").await, start("barn").await];
        form_group(&nodes).await;
        let group = nodes[0].group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
        let add = async |id: &str, title: &str| {
            let dir = tempfile::tempdir().unwrap();
            write_audio_folder(dir.path(), &[(id, title, &["YTPMV"])]).await;
            import_folder(&nodes[0], dir.path(), Some(GROUP)).await;
            let path = format!("/api/v1/videos/niconico%3A{id}");
            for node in &nodes {
                let there = async || Ok(node.get_as_admin(&path).await?["manifest"].is_string());
                node.until("the video has arrived", there).await.unwrap();
            }
        };
        add("sm1", "Kettle Symphony").await;
        add("sm2", "Kettle Minor").await;
        let rules = serde_json::json!({ "show": "always", "copies": 1 });
        let path = format!("/api/v1/groups/{group}/rules");
        nodes[0].post(&path, &rules).await.unwrap().error_for_status().unwrap();
        add("sm3", "Kettle in Boil Major").await;
        let access_policy = serde_json::json!({ "sign_up": "open" });
        nodes[1].post("/api/v1/house", &access_policy).await.unwrap().error_for_status().unwrap();
        let (link, other) = (login_link(&nodes[0]).await, nodes[1].url("/"));
        let args = ["--login", &link, "--other", &other, "--group", &group];
        let seen = run_browser_script("house.mjs", &args, "house", &[&nodes[0], &nodes[1]]).await;
        assert_eq!(seen["findings"][6], "Backup", "{seen}");
        assert_eq!((&seen["curves"], &seen["approved"]), (&6.into(), &true.into()));
        assert!(seen["moved"].as_array().unwrap().contains(&"Kettle Symphony".into()), "{}", seen["moved"]);
        assert_eq!(seen["waits"], serde_json::json!(["Kettle in Boil Major"]));
        assert_eq!(seen["tags"], serde_json::json!(["YTPMV", "やかん"]));
        assert_eq!(seen["outside"], serde_json::json!([]), "menus");
        for kind in ["httpErrors", "consoleErrors", "pageErrors", "cspViolations"] {
            assert_eq!(seen[kind], serde_json::json!([]), "{kind}");
        }
        assert_fits_and_is_accessible(&seen);
    }
}
