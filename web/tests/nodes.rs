//! Tests the page of connections and the button "Keep a copy here".

use horahora_web::{
    Connections, ConnectionsPage, Direction, Frame, HolderRow, Keep, MoveRow, NodeRow, StateView, WatchPage,
    asset, connections_live, watch, watch_live,
};

const EVIL: &str = "<script>alert(1)</script>\"'&";

fn frame(logged_in: bool) -> Frame {
    Frame { node_name: "kurobune".into(), logged_in, asks: logged_in, decides: logged_in, ..Frame::default() }
}

fn row(number: usize, name: &str) -> NodeRow {
    NodeRow {
        name: name.into(),
        id: format!("12D3KooWGRUVh7Kp2xvQn5dR8sYbTz4LmEw9Jc3Fa6Hk1Pq7{number:03}"),
        connected: true,
        can_forget: true,
        ..NodeRow::default()
    }
}

fn page(logged_in: bool, rows: Vec<NodeRow>) -> ConnectionsPage {
    let connections = Connections { here: row(0, "kurobune"), nodes: rows, ..Connections::default() };
    ConnectionsPage { frame: frame(logged_in), connections, ..ConnectionsPage::default() }
}

fn three() -> Vec<NodeRow> {
    let moving = vec![MoveRow {
        direction: Direction::Out,
        title: "夜想曲だけ".into(),
        href: Some("/watch/v".into()),
        ..MoveRow::default()
    }];
    vec![
        NodeRow { up: Some("340 kB/s".into()), moving, ..row(1, "港の倉庫") },
        row(2, ""),
        NodeRow { connected: false, can_forget: false, ..row(3, "tsubaki") },
    ]
}

#[test]
fn a_node_without_others_shows_its_addresses() {
    let mut page = page(true, Vec::new());
    page.connections.addresses.push("/ip4/192.168.1.2".into());
    let html = horahora_web::connections(&page);
    assert!(html.contains("data-copy=\"/ip4/192.168.1.2\"") && !html.contains("class=\"map\""));
    assert!(html.contains("href=\"/friends\" aria-current=\"page\""));
}

#[test]
fn the_map_shows_connected_nodes_and_has_a_text_version() {
    let html = horahora_web::connections(&page(true, three()));
    assert!(html.contains("aria-label=\"kurobune is connected to 2 of 3 nodes; tsubaki is not connected.\""));
    assert_eq!(html.matches("class=\"dot\"").count(), 2);
    assert_eq!(html.matches("class=\"dot away\"").count(), 1);
    assert_eq!(html.matches("class=\"ln flow\"").count(), 1);
    assert_eq!(html.matches("12D3KooWGRUV…1Pq7002").count(), 0, "a short ID keeps the last six letters");
    assert!(
        html.contains("title=\"12D3KooWGRUVh7Kp2xvQn5dR8sYbTz4LmEw9Jc3Fa6Hk1Pq7002\">12D3KooWGRUV…Pq7002<")
    );
    assert!(html.contains("Sending: </span><a href=\"/watch/v\">夜想曲だけ</a>"));
    assert!(html.contains("sent to 1 node") && html.contains(">received<"));
}

#[test]
fn the_map_has_a_limit_but_the_list_has_all_nodes() {
    let rows = (1..=86).map(|number| row(number, "港の倉庫の三番目の古い機械"));
    let html = horahora_web::connections(&page(true, rows.collect()));
    assert_eq!(html.matches("class=\"dot\"").count(), 80);
    assert!(html.contains("6 more nodes are only in the list"));
    assert_eq!(html.matches("<li class=\"peer\"").count(), 86);
}

#[test]
fn only_admins_can_remove_nodes() {
    let html = horahora_web::connections(&page(true, three()));
    assert_eq!(html.matches("action=\"/nodes/forget\" method=\"post\"").count(), 2);
    assert!(html.contains("name=\"node\" value=\"12D3KooWGRUVh7Kp2xvQn5dR8sYbTz4LmEw9Jc3Fa6Hk1Pq7001\""));
    let html =
        horahora_web::connections(&page(false, three())).replace("action=\"/language\" method=\"post\"", "");
    assert!(!html.contains("method=\"post\""));
}

#[test]
fn the_updated_part_has_the_connections_without_the_heading() {
    let mut page = page(true, three());
    page.connections.refusals.push(("wrong hashes".into(), 1_204));
    let (whole, part) = (horahora_web::connections(&page), connections_live(&page));
    assert!(whole.contains("data-live=\"/friends/connections?fragment=live\" data-events=\"node video\""));
    assert!(whole.contains(part.trim()) && !part.contains("<h1"));
    assert!(part.contains("wrong hashes <b>1,204</b>"));
}

#[test]
fn text_of_other_nodes_is_escaped() {
    let text = || EVIL.to_owned();
    let moving = vec![MoveRow { title: text(), detail: text(), rate: text(), ..MoveRow::default() }];
    let evil = NodeRow {
        name: text(),
        id: text(),
        since: text(),
        link: text(),
        version: text(),
        holds: text(),
        group: text(),
        moving,
        connected: false,
        can_forget: true,
        ..NodeRow::default()
    };
    let connections = Connections {
        here: evil.clone(),
        addresses: vec![text(); 4],
        refusals: vec![(text(), 1)],
        nodes: vec![evil],
        ..Connections::default()
    };
    let html = horahora_web::connections(&ConnectionsPage { connections, ..page(true, Vec::new()) });
    let keep = Some(Keep::Kept { detail: text() });
    let holders = vec![HolderRow {
        node: text(),
        holds: text(),
        proved: Some(text()),
        here: true,
        ..HolderRow::default()
    }];
    for html in [html, watch(&WatchPage { frame: frame(true), holders, keep, ..WatchPage::default() })] {
        assert!(!html.contains("<script>") && !html.contains("\"'&"), "{html}");
        assert!(html.contains("&#60;script&#62;"));
    }
}

#[test]
fn a_copy_of_another_nodes_video_can_be_kept() {
    let html = |logged_in, keep: Option<Keep>| {
        let page = WatchPage {
            frame: frame(logged_in),
            href: "/watch/v".into(),
            keep: keep.clone(),
            ..WatchPage::default()
        };
        let part = watch_live(&page);
        // The fragment has the parts above and below the form for danmaku.
        let (above, below) = part.split_once("<template data-for=\"below\">").unwrap();
        let whole = watch(&page);
        assert!(whole.contains(above.trim()) && whole.contains(below.trim().trim_end_matches("</template>")));
        part
    };
    let detail = || "96 MB".to_owned();
    assert!(!html(true, None).contains("id=\"keep\""));

    let offered = || Some(Keep::Offered { detail: detail() });
    assert!(html(true, offered()).contains("action=\"/watch/v/keep\" method=\"post\""));
    assert!(!html(false, offered()).contains("96 MB"), "visitors cannot keep a copy, so they see no button");

    let keeping =
        || Some(Keep::Keeping { progress: 0.43, detail: detail(), state: StateView::of("running") });
    let part = html(true, keeping());
    assert!(part.contains("action=\"/watch/v/let-go\" method=\"post\"") && part.contains("Stop<"));
    assert!(part.contains("aria-label=\"43 %\"") && part.contains("Running"));
    assert!(!html(false, keeping()).contains("id=\"keep\""));

    let kept = || Some(Keep::Kept { detail: detail() });
    assert!(
        html(true, kept()).contains("action=\"/watch/v/let-go\"")
            && html(true, kept()).contains("Stop keeping")
    );
    assert!(html(true, kept()).contains("Copy kept here") && !html(false, kept()).contains("Copy kept here"));
}

#[test]
fn incomplete_copies_have_hollow_symbols() {
    let holder = |part| HolderRow { node: "a".into(), part, ..HolderRow::default() };
    let html = watch(&WatchPage {
        frame: frame(true),
        holders: vec![holder(true), holder(false)],
        ..WatchPage::default()
    });
    assert!(html.contains("<i></i><i class=\"no\"></i></span>") && html.contains("<b>1 copy.</b>"));
}

#[test]
fn every_icon_exists() {
    let icons = std::str::from_utf8(asset("icons.svg").unwrap().bytes).unwrap();
    let html = horahora_web::connections(&page(true, three()))
        + &horahora_web::connections(&page(false, Vec::new()));
    for piece in html.split("/assets/icons.").skip(1) {
        let id = piece.split('"').next().unwrap().split('#').nth(1).unwrap();
        assert!(icons.contains(&format!("id=\"{id}\"")), "{id}");
    }
}
