//! Tests of packs on a real folder.

use std::{fs, ops::Range, os::unix::fs::FileExt};

use horahora_protocol::{
    Codec,
    manifest::{Blob, File, Manifest, MediaKind, Recipe, Rendition, Segment},
    maps::Maps,
};

use super::*;
use crate::blobs::{Location, journal::Journal};
use crate::blobs::{confirm_loss, take_back, take_shared};

fn noise(seed: usize, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    blake3::Hasher::new().update(&seed.to_le_bytes()).finalize_xof().fill(&mut bytes);
    bytes
}

/// A segment, its packets, and a file that has them in pieces of at most `piece` bytes between those of another track.
fn track(piece: usize) -> (Vec<u8>, Vec<Range<usize>>, Vec<u8>) {
    let (mut segment, mut packets, mut file) = (noise(1_000, 300), Vec::new(), noise(1_001, 1_100_000));
    for number in 0..60 {
        let packet = noise(number, [9_000, 5, 700, 3_000][number % 4]);
        packets.push(segment.len()..segment.len() + packet.len());
        segment.extend(&packet);
        packet.chunks(piece).for_each(|piece| file.extend([b"head", piece].concat()));
        file.extend(noise(100 + number, number * 200));
    }
    (segment, packets, file)
}

fn open(path: &Path) -> JoinedFiles {
    JoinedFiles::open(&[(path.to_owned(), path.metadata().unwrap().len())]).unwrap()
}

fn hashed(path: &Path) -> Arc<HashedFiles> {
    Arc::new(HashedFiles::open(&[path.to_owned()]).unwrap())
}

/// Prepares a pack with a chunk and a segment, both of which are stored loose.
async fn new_pack(blobs: &Blobs, id: &str, folder: &Path, in_place: bool) -> (NewPack, [Cid; 2]) {
    let ((segment, packets, file), path) = (track(usize::MAX), folder.join("source.mkv"));
    fs::write(&path, &file).unwrap();
    let (source, size) = (hashed(&path), file.len() as u64);
    let maps = [Map::of_range(0, size), Matcher::new(Arc::clone(&source)).map(&segment, &packets).unwrap()];
    let mut writer = PackWriter::new(&blobs.dir.join("tmp"), Vec::new()).unwrap();
    for (bytes, map) in [file, segment].into_iter().zip(maps) {
        let blob =
            Blob { bytes: bytes.len() as u64, cid: blobs.put(Codec::Raw, bytes.into(), None).await.unwrap() };
        writer.add(blob, &map, &source).unwrap();
    }
    let media = match in_place {
        true => Media::InPlace {
            folder: ImportFolder::of(&path, folder).unwrap(),
            files: vec![UserFile::of(&path).unwrap()],
        },
        false => Media::Own(OwnFiles {
            stem: format!("site/{id}"),
            files: vec![(".mkv".into(), size)],
            ..OwnFiles::default()
        }),
    };
    let header = Header {
        id: PackId(id.into()),
        video: "site:1".parse().unwrap(),
        media,
        renditions: BTreeSet::new(),
    };
    let cids = [writer.added[0], writer.added[1]];
    (NewPack { header, writer, files: vec![(path, ".mkv".into())] }, cids)
}

async fn store(blobs: &Blobs, id: &str, folder: &Path, in_place: bool) -> [Cid; 2] {
    let (new, cids) = new_pack(blobs, id, folder, in_place).await;
    blobs.packs().change().await.store(new, None).await.unwrap();
    cids
}

async fn delete(blobs: &Blobs, ids: &[&str], garbage: &[Cid]) {
    let (ids, garbage) =
        (ids.iter().map(|id| PackId((*id).into())).collect(), garbage.iter().copied().collect());
    blobs.mark_for_deletion(&garbage);
    blobs.packs().change().await.delete(ids, &garbage).await.unwrap();
    blobs.unmark_all();
}

fn setup() -> (tempfile::TempDir, Blobs) {
    let dir = tempfile::tempdir().unwrap();
    let blobs = Blobs::open(&dir.path().join("blobs")).unwrap();
    (dir, blobs)
}

#[test]
fn packets_are_found_whole_or_in_pieces() {
    let path = tempfile::NamedTempFile::new().unwrap().into_temp_path();
    for piece in [usize::MAX, 184] {
        let (segment, packets, file) = track(piece);
        fs::write(&path, file).unwrap();
        let map = Matcher::new(hashed(&path)).map(&segment, &packets).unwrap();
        assert!(map.literal_bytes() < 500, "{piece}: {}", map.literal_bytes());
        assert_eq!(map.apply(&open(&path)).unwrap(), segment);

        let encoded = map.encode().unwrap();
        for at in 0..encoded.len() {
            let mut damaged = encoded.clone();
            damaged[at] ^= 0x81;
            let built =
                Map::decode(&damaged, segment.len() as u64).and_then(|map| map.apply(&open(&path)).ok());
            assert!(built.is_none_or(|bytes| bytes.len() == segment.len()));
        }
    }
}

#[tokio::test]
async fn packed_blobs_are_readable_with_any_state_of_the_index() {
    let (dir, blobs) = setup();
    let cids = store(&blobs, "a", dir.path(), false).await;
    assert_eq!(blobs.list().count(), 0);
    let cache = blobs.dir.join("packs/index");
    let intact = fs::read(&cache).unwrap();
    for content in [&intact[..], &intact[..50], b""] {
        fs::write(&cache, content).unwrap();
        let blobs = Blobs::open(&blobs.dir).unwrap();
        assert_eq!(blobs.read_verified(cids[1]).await.unwrap(), track(usize::MAX).0);
        assert_eq!(fs::read(&cache).unwrap(), intact);
    }
    let other = Blobs::open(&dir.path().join("other")).unwrap().sharing(vec![blobs.dir.to_path_buf()]);
    assert!(take_shared(&other, cids[1]).await.unwrap().is_some());
}

#[tokio::test]
async fn a_deletion_keeps_the_blobs_that_other_videos_need() {
    let (dir, blobs) = setup();
    store(&blobs, "a", dir.path(), false).await;
    let [chunk, segment] = store(&blobs, "b", dir.path(), false).await;
    delete(&blobs, &["a"], &[]).await;
    assert!(!blobs.dir.join("videos/site/a.mkv").exists() && blobs.locate(&chunk) == Location::Packed);
    delete(&blobs, &[], &[chunk]).await;
    assert!(!blobs.dir.join("videos/site").exists() && !blobs.has(&chunk));
    assert!(blobs.read_verified(segment).await.is_ok());
}

#[tokio::test]
async fn a_video_that_is_deleted_meanwhile_gets_no_file() {
    let (dir, blobs) = setup();
    let (new, cids) = new_pack(&blobs, "a", dir.path(), false).await;
    blobs.mark_for_deletion(&cids.into());
    blobs.packs().change().await.store(new, None).await.unwrap();
    assert!(!blobs.dir.join(VIDEOS).exists());
}

#[tokio::test]
async fn loose_blobs_stay_if_the_file_does_not_reach_its_place() {
    let (dir, blobs) = setup();
    let (new, cids) = new_pack(&blobs, "a", dir.path(), false).await;
    fs::write(blobs.dir.join(VIDEOS), "not a folder").unwrap();
    let changes = blobs.packs().change().await;
    assert!(changes.store(new, None).await.is_err());
    assert!(!changes.remove_duplicates(&PackId("a".into())).await.unwrap());
    assert!(cids.iter().all(|cid| blobs.locate(cid) == Location::Loose));
}

#[tokio::test]
async fn damage_counts_after_a_restart_and_until_the_bytes_are_back() {
    let (dir, blobs) = setup();
    let [chunk, segment] = store(&blobs, "a", dir.path(), false).await;
    let path = blobs.dir.join("videos/site/a.mkv");
    fs::File::options().write(true).open(&path).unwrap().write_all_at(b"rot", 0).unwrap();
    assert!(confirm_loss(&blobs, chunk).await && !confirm_loss(&blobs, segment).await);
    let blobs = Blobs::open(&blobs.dir).unwrap();
    assert!(!blobs.has(&chunk));
    fs::write(&path, track(usize::MAX).2).unwrap();
    take_back(&blobs, chunk).await.unwrap();
    assert!(blobs.has(&chunk));
}

#[tokio::test]
async fn a_missing_folder_is_no_loss_but_a_missing_file_is() {
    let (dir, blobs) = setup();
    let (folder, away) = (dir.path().join("films"), dir.path().join("away"));
    fs::create_dir(&folder).unwrap();
    let cids = store(&blobs, "a", &folder, true).await;
    fs::rename(&folder, &away).unwrap();
    fs::create_dir(&folder).unwrap();
    assert!(blobs.has(&cids[0]) && !confirm_loss(&blobs, cids[0]).await);
    assert!(blobs.packs().find_unmounted().contains_key(&folder));
    fs::rename(&away, &folder).unwrap();
    fs::rename(folder.join("source.mkv"), &away).unwrap();
    assert!(blobs.has(&cids[0]), "the file may have moved");
    blobs.packs().awaited().set(&blobs.packs().index().headers()[0], Absence::Released);
    assert!(!blobs.has(&cids[0]) && confirm_loss(&blobs, cids[0]).await);
    fs::rename(&away, folder.join("source.mkv")).unwrap();
    delete(&blobs, &["a"], &cids).await;
    assert!(folder.join("source.mkv").exists() && !blobs.has(&cids[0]));
}

#[tokio::test]
async fn ranges_of_a_verified_blob_come_from_its_file_until_that_changes() {
    let (dir, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let blobs = Blobs::open(dir.path()).unwrap();
    let [chunk, cid] = store(&blobs, "aa", folder.path(), false).await;
    let read = async |cid, range| blobs.read_found(&blobs.find(cid).unwrap(), range).await.unwrap();
    let is_direct = |cid| blobs.find(cid).unwrap().verified_range(&(400..500)).is_some();
    assert!(!is_direct(cid), "the first read verifies the blob");
    let segment = read(cid, 0..u64::MAX).await;
    assert!(segment == track(usize::MAX).0 && is_direct(cid));
    let end = segment.len() as u64;
    let edges = [0, 1, 299, 300, 301, 9_299, 9_300, 9_303, 9_305, 10_005, 70_000, end - 1, end, end + 1];
    for range in edges.into_iter().flat_map(|start| edges.map(|end| start..end)) {
        assert!(
            read(cid, range.clone()).await == crate::blobs::read::slice(&segment, range.clone()),
            "{range:?}"
        );
    }
    read(chunk, 0..1).await;
    assert_eq!(blobs.find(chunk).unwrap().verified_range(&(7..9)).unwrap().1, 7..9);
    let file = fs::File::options().write(true).open(dir.path().join("videos/site/aa.mkv")).unwrap();
    file.set_len(file.metadata().unwrap().len() - 1).unwrap();
    assert!(!is_direct(cid) && !is_direct(chunk));
}

#[tokio::test]
async fn files_in_place_are_never_sent_without_verification() {
    let (dir, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let blobs = Blobs::open(dir.path()).unwrap();
    let [chunk, _] = store(&blobs, "aa", folder.path(), true).await;
    blobs.read_found(&blobs.find(chunk).unwrap(), 0..9).await.unwrap();
    assert!(blobs.find(chunk).unwrap().verified_range(&(0..9)).is_none());
}

#[tokio::test]
async fn a_drafted_segment_is_stored_only_for_a_viewer_and_the_copy_is_made_in_the_same_read() {
    let (dir, blobs) = setup();
    let (segment, packets, file) = track(usize::MAX);
    let paths = [dir.path().join("source.mkv")];
    fs::write(&paths[0], &file).unwrap();
    let journal = Journal::open(&dir.path().join("journal")).unwrap();
    let draft = Draft::mapping(&blobs, &journal, &paths, true).unwrap();
    let mut rendition = draft.track(&paths[0]);
    let cid = rendition.add(segment.clone(), packets.clone()).await.unwrap();
    let foreign = rendition.add(noise(7, segment.len()), packets).await.unwrap();
    assert!(draft.has(&cid) && !blobs.has(&cid));
    assert_eq!(blobs.list().collect::<Vec<_>>(), [foreign]);

    // The chunk is in memory, so the file is not read again.
    fs::write(&paths[0], "changed").unwrap();
    let chunk = Blob { cid: Cid::of(Codec::Raw, &file), bytes: file.len() as u64 };
    assert_eq!(draft.hash_files().await.unwrap(), [[chunk]]);
    let media = draft.media().unwrap();
    assert!(fs::read(&media.copies().unwrap()[0]).unwrap() == file);
    assert!(!media.is_unchanged() && !media.are_at(&paths));

    assert!(take_drafted(&blobs, cid).await.unwrap());
    assert!(blobs.read_verified(cid).await.unwrap() == segment);
    drop((rendition, draft));
    assert!(!take_drafted(&blobs, cid).await.unwrap());
    assert_eq!(fs::read_dir(blobs.dir.join("tmp")).unwrap().count(), 0);
}

#[test]
fn a_chunk_that_changes_between_two_reads_is_an_error() {
    let path = tempfile::NamedTempFile::new().unwrap().into_temp_path();
    let file = fs::File::create(&path).unwrap();
    file.set_len(8 * limits::CHUNK_BYTES as u64).unwrap();
    let media = hashed(&path);
    while media.hash_next().unwrap() {}
    file.write_all_at(b"edit", 0).unwrap();
    assert_eq!(media.read_at(&mut [0; 4], 0).unwrap_err().kind(), io::ErrorKind::InvalidData);
}

#[tokio::test]
async fn partial_files_continue_after_a_kill_and_go_with_their_chunks() {
    let (_dir, blobs) = setup();
    let parts = [0, 1, 0, 2].map(|seed| Bytes::from(noise(seed, 1_000)));
    let chunks = parts.clone().map(|part| Blob { cid: Cid::of(Codec::Raw, &part), bytes: 1_000 });
    let file = File { name: "a.mp4".into(), media_type: String::new(), bytes: 4_000, chunks: chunks.into() };
    let manifest =
        Manifest { original: vec![file], ..Manifest::new(chunks[0].cid, "site:1".parse().unwrap()) };
    let folder = blobs.dir.join("videos/.incomplete");
    drop(partial::PartialFiles::open(&blobs, &manifest, None).await.unwrap().unwrap());
    assert!(!folder.exists(), "files without a chunk do not stay");

    let files = partial::PartialFiles::open(&blobs, &manifest, None).await.unwrap().unwrap();
    assert!(partial::PartialFiles::open(&blobs, &manifest, None).await.unwrap().is_none());
    for number in [3, 0] {
        files.write(chunks[number].cid, parts[number].clone()).await.unwrap();
    }
    assert!(blobs.has(&chunks[3].cid) && !blobs.has(&chunks[0].cid));
    drop(files);

    let blobs = Blobs::open(&blobs.dir).unwrap();
    partial::remove_unlisted(&blobs).await.unwrap();
    let files = partial::PartialFiles::open(&blobs, &manifest, None).await.unwrap().unwrap();
    assert_eq!(chunks.map(|chunk| files.lacks(&chunk.cid)), [false, true, false, false]);
    assert_eq!(partial::complete_files(&blobs, &manifest), None);
    files.write(chunks[1].cid, parts[1].clone()).await.unwrap();
    files.save().await.unwrap();
    assert_eq!(fs::read(&partial::complete_files(&blobs, &manifest).unwrap()[0]).unwrap(), parts.concat());
    assert_eq!(blobs.read_verified(chunks[1].cid).await.unwrap(), parts[1]);

    delete(&blobs, &[], &chunks.map(|chunk| chunk.cid)).await;
    files.write(chunks[1].cid, parts[1].clone()).await.unwrap();
    files.save().await.unwrap();
    assert!(!folder.exists() && !blobs.has(&chunks[1].cid));
}

/// A video whose two originals were merged, on the node that merged them.
struct Merged {
    manifest: Manifest,
    chunks: BTreeMap<Cid, Bytes>,
    file: Vec<u8>,
    maps: Maps,
}

fn blob_of(bytes: &[u8]) -> Blob {
    Blob { cid: Cid::of(Codec::Raw, bytes), bytes: bytes.len() as u64 }
}

fn rendition_of(segment: Blob) -> Rendition {
    Rendition {
        id: "v".into(),
        kind: MediaKind::Video,
        recipe: Recipe { tool: String::new(), args: Vec::new() },
        codecs: String::new(),
        width: 0,
        height: 0,
        frame_rate: (1, 1),
        sample_rate: 0,
        channels: 0,
        lang: None,
        name: None,
        loudness: None,
        bandwidth: 0,
        bytes: 0,
        timescale: 1,
        start: 0,
        missing_ms: 0,
        init: blob_of(b"init"),
        segments: vec![Segment { cid: segment.cid, bytes: segment.bytes, duration: 1 }],
    }
}

/// Each chunk has a header and two packets. The only audio chunk lasts as long as the three video chunks, and repeats its packet.
async fn merged() -> Merged {
    let (dir, blobs) = setup();
    let packets: Vec<_> = (0..7).map(|seed| noise(seed, 1_000)).collect();
    let mut file = Vec::<u8>::new();
    for number in [0, 6, 1, 2, 3, 4, 5] {
        file.extend(b"block".iter().chain(&packets[number]));
    }
    file.extend(b"block".iter().chain(&packets[6]).chain(b"index"));
    let pair = |header: &[u8], one: usize, other: usize| {
        Bytes::from([header, packets[one].as_slice(), packets[other].as_slice()].concat())
    };
    let parts = [pair(b"head", 0, 1), pair(b"head", 2, 3), pair(b"head", 4, 5), pair(b"head", 6, 6)];
    let segment = pair(b"moof", 1, 2);
    let path = dir.path().join("merged");
    fs::write(&path, &file).unwrap();
    let (source, mut writer) = (hashed(&path), PackWriter::new(dir.path(), Vec::new()).unwrap());
    for bytes in parts.iter().chain([&segment]) {
        let map = Matcher::new(Arc::clone(&source)).map(bytes, &[4..1_004, 1_004..2_004]).unwrap();
        writer.add(blob_of(bytes), &map, &source).unwrap();
    }
    writer.set_new(|_| true);
    let original = |parts: &[Bytes]| File {
        name: "a.mp4".into(),
        media_type: String::new(),
        bytes: 2_004 * parts.len() as u64,
        chunks: parts.iter().map(|part| blob_of(part)).collect(),
    };
    let manifest = Manifest {
        original: vec![original(&parts[..3]), original(&parts[3..])],
        renditions: vec![rendition_of(blob_of(&segment))],
        ..Manifest::new(blob_of(b"capture").cid, "site:1".parse().unwrap())
    };
    let media = Media::Own(OwnFiles {
        stem: "site/a".into(),
        files: vec![(".mp4".into(), file.len() as u64)],
        merged_hash: Some(blake3::hash(&file).to_string()),
        sidecars: Vec::new(),
    });
    let header = Header {
        id: PackId::of(&manifest),
        video: manifest.video.clone(),
        media,
        renditions: BTreeSet::new(),
    };
    let new = NewPack { header, writer, files: vec![(path, ".mp4".into())] };
    blobs.packs().change().await.store(new, None).await.unwrap();
    let maps = maps_for_peer(&blobs, &manifest).await.unwrap();
    let other = Manifest { renditions: Vec::new(), ..manifest.clone() };
    assert!(maps_for_peer(&blobs, &other).await.unwrap().segments.is_empty(), "only its own segments");
    let chunks = parts.into_iter().map(|part| (blob_of(&part).cid, part)).collect();
    Merged { manifest, chunks, file, maps }
}

/// Writes the first chunks of a copy, and returns the file if it is complete and fits the maps.
async fn receive(blobs: &Blobs, video: &Merged, maps: Maps, count: usize) -> Option<Vec<u8>> {
    let hint = Hint::check(&video.manifest, maps).await?;
    let files = partial::PartialFiles::open(blobs, &video.manifest, Some(&hint)).await.unwrap().unwrap();
    for chunk in files.order().unwrap().into_iter().take(count) {
        files.write(chunk.cid, video.chunks[&chunk.cid].clone()).await.unwrap();
    }
    files.save().await.unwrap();
    files.verify(hint).await.unwrap().map(|file| fs::read(file.path).unwrap())
}

#[tokio::test]
async fn a_merged_file_is_written_from_its_chunks_also_after_an_interruption() {
    let (video, (_dir, blobs)) = (merged().await, setup());
    let first = video.manifest.original[0].chunks[0].cid;
    assert_eq!(video.maps.segments.len(), 1);
    assert_eq!(receive(&blobs, &video, video.maps.clone(), 2).await, None);
    assert_eq!(blobs.read_verified(first).await.unwrap(), video.chunks[&first]);
    assert!(partial::PartialFiles::open(&blobs, &video.manifest, None).await.unwrap().is_none());
    assert_eq!(receive(&blobs, &video, video.maps.clone(), 4).await.unwrap(), video.file);
    assert_eq!(partial::complete_files(&blobs, &video.manifest), None, "the file is no original");
}

#[tokio::test]
async fn wrong_maps_are_refused_and_cost_no_chunk() {
    let video = merged().await;
    let (mut wrong_segment, mut wrong_hash) = (video.maps.clone(), video.maps.clone());
    wrong_segment.segments[0].1 = Map::of_range(0, 2_004).encode().unwrap().into();
    wrong_hash.merged.as_mut().unwrap().hash = serde_bytes::ByteArray::new([0; 32]);
    for maps in [wrong_segment, wrong_hash] {
        let (_dir, blobs) = setup();
        assert_eq!(receive(&blobs, &video, maps, 4).await, None);
        for (cid, bytes) in &video.chunks {
            assert_eq!(blobs.read_verified(*cid).await.unwrap(), bytes);
        }
    }

    let run = |in_blob, in_media, length| map::Run { in_blob, in_media, length };
    for (fault, runs, literal_bytes) in [
        ("the same bytes twice", vec![run(0, 0, 100), run(100, 50, 100)], 0),
        ("across two chunks", vec![run(0, 2_000, 100)], 0),
        ("after the originals", vec![run(0, 9_000, 100)], 0),
        ("too many literals", Vec::new(), 100_000),
    ] {
        let (map, mut maps) = (Map::of_parts(runs, vec![0; literal_bytes]), video.maps.clone());
        let file = maps.merged.as_mut().unwrap();
        (file.bytes, file.map) = (map.blob_bytes() as u64, map.encode().unwrap().into());
        assert!(Hint::check(&video.manifest, maps).await.is_none(), "{fault}");
    }
    assert!(Hint::check(&video.manifest, Maps { merged: None, ..video.maps.clone() }).await.is_none());
}
