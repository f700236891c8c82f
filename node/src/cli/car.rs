//! `horahora export` and `import` for CAR files: offline transfer of videos.

use std::{
    collections::BTreeSet,
    io::{IsTerminal, Read as _},
    path::Path,
    process::ExitCode,
};

use anyhow::{Context, Result, bail};
use horahora_api::types::videos::Imported;
use horahora_protocol::{
    car::{MEDIA_TYPE, Part, Reader},
    manifest::Manifest,
};
use horahora_system::disk::size;
use serde_json::json;

use super::{
    Global,
    client::Client,
    counted, groups,
    maintenance::{progress, save},
    number_of_videos, print,
    sharing::{Destination, print_import_audience},
    show::in_query,
    typed::Typed,
};

/// The first key in the header of a CAR file. It is within the first bytes of the file.
const ROOTS: &[u8] = b"roots";
const HEADER: u64 = 32;

/// Exports videos to a file, and checks the data on the way.
pub(super) async fn export(
    global: &Global,
    file: &Path,
    query: Option<&str>,
    group: Option<&str>,
) -> Result<ExitCode> {
    let mut filters = Vec::from_iter(query.map(|search| format!("q={}", in_query(search))));
    if group.is_some() {
        filters.push(format!("group={}", groups::find(&Client::new(global)?, group).await?));
    }
    let query = filters.join("&");
    let (mut reader, mut copies, mut videos, mut blocks) =
        (Reader::default(), BTreeSet::new(), BTreeSet::new(), 0_u64);
    let look = |piece: &[u8]| {
        reader.push(piece);
        while let Some(part) = reader.next_part()? {
            match part {
                Part::Roots(roots) if roots.is_empty() => {
                    bail!("no matching video is complete on this node; `horahora list` lists all videos")
                }
                Part::Roots(roots) => copies.extend(roots),
                Part::Block(cid, block) => {
                    blocks += 1;
                    if copies.contains(&cid) {
                        videos.insert(Manifest::decode(&block)?.video);
                    }
                }
                Part::Damaged(cid) => bail!("{cid} was damaged during the transfer; try again"),
            }
        }
        Ok(())
    };
    let bytes = save(global, &format!("/api/v1/archive.car?{query}"), file, look).await?;
    reader.end()?;
    let further = match copies.len() - videos.len() {
        0 => String::new(),
        more => format!(" and {}", counted(more, "further copy", "further copies")),
    };
    let message = format!(
        "Exported to {}: {}{further}, {}. Use `horahora import` to add them to another node.",
        file.display(),
        number_of_videos(videos.len()),
        size(bytes)
    );
    global.report(json!({ "file": file, "bytes": bytes, "videos": videos.len(), "blocks": blocks }), message);
    Ok(ExitCode::SUCCESS)
}

/// Whether a file is a CAR file, written by `horahora export` or an IPFS tool.
pub(super) fn is_car(file: &Path) -> bool {
    let mut begins = Vec::new();
    let read = std::fs::File::open(file).and_then(|open| open.take(HEADER).read_to_end(&mut begins));
    read.is_ok() && begins.windows(ROOTS.len()).any(|part| part == ROOTS)
}

/// Sends a CAR file to the node.
pub(super) async fn import(global: &Global, file: &Path, destination: &Destination) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let group = destination.named(&client).await?;
    print_import_audience(&client, None, group.as_deref(), true).await?;
    let group = format!("?group={}", group.as_deref().unwrap_or("default"));
    let open =
        tokio::fs::File::open(file).await.with_context(|| format!("could not read {}", file.display()))?;
    let shows = !global.json && std::io::stderr().is_terminal();
    let sent = move |bytes| {
        if shows {
            progress(bytes);
        }
    };
    let taken = client.send_file(&format!("/api/v1/archive.car{group}"), MEDIA_TYPE, open, sent).await?;
    let taken = Typed::<Imported>::new(taken)?;
    let incomplete = &taken.incomplete;
    if global.json {
        print(&taken);
    } else {
        for video in incomplete {
            print(format_args!("{video}: the file contains only a part of this video"));
        }
        print(format_args!("now complete on this node: {}", number_of_videos(taken.videos)));
        if taken.others != 0 {
            let others = number_of_videos(taken.others);
            print(format_args!("{others} skipped: already in the group"));
        }
    }
    Ok(if incomplete.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
