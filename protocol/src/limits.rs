//! Limits on the size and number of everything that another node can send, and on timing. Each has its reason.
//!
//! Names that end in `_BYTES` are sizes in bytes, those in `_MS` are times in milliseconds, and the others are
//! counts. Nodes reject what exceeds a limit.

/// Maximum size of a blob. The largest ones are segments of a rendition copied from the original: 10 s at 40 Mbit/s
/// are 50 MB.
pub const BLOB_BYTES: usize = 64 << 20;
/// Maximum size of a CID in binary form. Horahora's have 36 bytes. Others have up to two numbers and a hash of 64
/// bytes.
pub const CID_BYTES: usize = 100;
/// Maximum size of a CAR file's header: the addresses of 300,000 videos.
pub const CAR_HEADER_BYTES: usize = 16 << 20;
/// Maximum size of a chunk of an original file. Small enough to resume cheaply, large enough that 10 GB need only
/// 2,560 links.
pub const CHUNK_BYTES: usize = 4 << 20;
/// Maximum size of a manifest. 24 hours in segments of 4 s with five renditions are 108,000 segments of about 45
/// bytes, 4.9 MB.
pub const MANIFEST_BYTES: usize = 16 << 20;
/// Maximum size of a feed entry: fixed fields and a kind of up to 32 characters. The largest seen has 320 bytes.
pub const ENTRY_BYTES: usize = 1 << 10;
/// Maximum size of the body of a feed entry. Descriptions are in the manifest, so the largest part is a long URL.
pub const BODY_BYTES: usize = 64 << 10;
/// Maximum size of a group's genesis: a name and fixed fields.
pub const GENESIS_BYTES: usize = 1 << 10;
/// Maximum length of a URL. Browsers stop at about 2,000 characters, and search pages of some sites come close.
pub const URL_BYTES: usize = 4 << 10;
/// Maximum length of the site in a video id. The longest extractor name in yt-dlp has fewer than 40 characters.
pub const EXTRACTOR_BYTES: usize = 64;
/// Maximum length of the id in a video id. Generic ids have 64 hex digits, and file names on some sites are longer.
pub const SITE_ID_BYTES: usize = 256;
/// Maximum length of the name of an entry's kind.
pub const KIND_BYTES: usize = 32;
/// Maximum length of the name of a person, node, group or tag. Some sites allow whole sentences.
pub const NAME_BYTES: usize = 512;
/// Maximum number of videos that one listing of a source may add. It stops an extractor that never ends, and the request
/// then names the rest of its list as left out.
pub const LISTING_ITEMS: usize = 2_000_000;
/// Maximum number of tags in a [`Summary`](crate::summary::Summary). The manifest has all of them. Niconico allows
/// 11, Bilibili 12.
pub const TAGS: usize = 32;
/// Maximum number of renditions of a capture in progress: five for video and a few audio tracks.
pub const RUNGS: usize = 16;
/// Maximum number of segments of one rendition: 24 hours in segments of 2 s.
pub const SEGMENTS: usize = 43_200;
/// Maximum size of a [`Growing`](crate::growing::Growing) record, and also a whole batch of them in gossip.
pub const GROWING_BYTES: usize = 48 << 10;
/// Maximum number of segments of one rendition in a [`Growing`](crate::growing::Growing) record, 50 bytes each.
pub const GROWING_SEGMENTS: usize = 200;
/// Maximum size of a gossip message. Gossipsub sends at most 64 KiB in one piece.
pub const GOSSIP_BYTES: usize = 56 << 10;
/// Maximum number of feeds in one gossip message.
pub const GOSSIP_FEEDS: usize = 64;
/// Maximum number of records of captures in progress in one gossip message.
pub const GOSSIP_GROWING: usize = 16;
/// Maximum size of a request from one node to another: the heads of 64 groups.
pub const REQUEST_BYTES: usize = 1 << 20;
/// Maximum size of a response: one batch of entries and its frame.
pub const RESPONSE_BYTES: usize = 4 << 20;
/// Maximum number of groups in one exchange of heads.
pub const GROUPS: usize = 64;
/// Maximum number of a group's feeds in one message or entry. A group can have more: see [`heads`](crate::heads).
pub const FEEDS: usize = 1_000;
/// Maximum number of entries in one batch. Together with [`BATCH_BYTES`] this fills any connection with a few round
/// trips per second.
pub const BATCH_ENTRIES: usize = 1_000;
/// Size after which a batch of entries ends.
pub const BATCH_BYTES: usize = 2 << 20;
/// Time after which the copies of a node count as lost if the node fails its storage checks. A restart, an update or a
/// power cut at the router takes less.
pub const REPAIR_AFTER_MS: u64 = 3_600_000;
/// Maximum size of a [`Holdings`](crate::holdings::Holdings) record: the fingerprints of 256 shelves, rejected
/// captures, recent storage checks and a few fields about the node.
pub const HOLDINGS_BYTES: usize = 24 << 10;
/// Maximum number of storage checks in a [`Holdings`](crate::holdings::Holdings) record, 90 bytes each. Only the
/// latest are sent, because other members check other nodes.
pub const AUDITS: usize = 64;
/// Time for which the result of a storage check counts. Each member is checked about once a day.
pub const AUDITED_MS: u64 = 3 * 86_400_000;
/// Largest difference between the clocks of honest nodes: a time zone that is set wrong.
pub const CLOCKS_MS: u64 = 14 * 3_600_000;
/// Number of blobs that one storage check asks for. If a node lost 5 of 100 blobs, 99 of 100 checks find a missing
/// one.
pub const SAMPLE: usize = 90;
/// Maximum number of blobs that one request may ask a node to prove. A slow disk reads 16 blobs of 4 MiB within a
/// second.
pub const PROOFS: usize = 16;
/// Maximum size of a part of a backup that another member stores: half of the largest request.
pub const DEPOSIT_BYTES: usize = 512 << 10;
/// Maximum number of parts of a backup that another member stores. 16 MiB hold the accounts, lists and settings of
/// thousands of people.
pub const DEPOSIT_PARTS: usize = 32;
/// Longest time for which a blob is withheld from a node that has to prove that it stores it.
pub const KEPT_BACK_MS: u64 = 60_000;
/// Maximum number of captures that a node lists as rejected.
pub const NEVER: usize = 1_000;
/// Maximum size of the marks of one shelf, 8 bytes each. With 256 shelves a node can list a million captures.
pub const SHELF_BYTES: usize = 32 << 10;
/// Maximum number of marks that a node remembers of all other members of a group, 64 MiB. This bounds the memory that
/// invented captures can use.
pub const GROUP_MARKS: usize = 8 << 20;
/// Maximum number of manifests or videos in one request about stored copies.
pub const HOLDINGS: usize = 256;
/// Maximum size of a [`Presence`](crate::message::Presence) record.
pub const PRESENCE_BYTES: usize = 8 << 10;
/// Maximum size of the header of a frame in the blob exchange: a number, an address and two flags. The largest seen
/// has 70 bytes.
pub const FRAME_BYTES: usize = 256;
/// Maximum number of blobs that one peer may request before the first of them is delivered.
pub const WANTS: usize = 64;
/// Maximum size of a signed invitation or redemption: fixed fields, two keys and two signatures. The largest seen has
/// 420 bytes.
pub const INVITE_BYTES: usize = 1 << 10;
/// Maximum size of a ticket: an invitation and a dozen addresses. A QR code holds less than 3 kB.
pub const TICKET_BYTES: usize = 4 << 10;
/// Maximum number of addresses of one node that are sent to others.
pub const ADDRESSES: usize = 12;
/// Maximum length of one address: a DNS name of 253 bytes, or an address through a relay with two node ids.
pub const ADDRESS_BYTES: usize = 400;
/// Maximum number of a node's incarnations in one entry. A new one begins when a computer starts, reaches too few nodes,
/// and then writes an entry. A computer that is switched on first each day can do so daily.
pub const LIVES: usize = 1_000;
/// Maximum number of [`Presence`](crate::message::Presence) records in one exchange of heads. The next exchange has
/// the others.
pub const PRESENCES: usize = 64;
/// Maximum size of the proof of a fork: two entries.
pub const FORK_BYTES: usize = 2 * ENTRY_BYTES + 64;
/// Maximum number of proven forks of one group in one exchange of heads. One for each writer is enough.
pub const FORKS: usize = 64;
/// Number of parts into which video ids are divided. A large node announces these parts in the distributed hash table
/// instead of each video.
pub const SHARDS: u16 = 4096;
/// Maximum length of the name of a job: its kind and a video id, or two ids.
pub const JOB_BYTES: usize = 400;
/// Maximum size of a signed claim with the grants of up to seven witnesses, 700 bytes each. The largest seen with two
/// has 1.1 kB.
pub const CLAIM_BYTES: usize = 8 << 10;
/// Maximum number of claims in one gossip message: those of one node.
pub const GOSSIP_CLAIMS: usize = 16;
/// Maximum number of valid claims in one response: a group of 500 nodes with two jobs each.
pub const CLAIMS: usize = 1_000;
/// Maximum number of categories of a group. A longer list does not help to sort videos.
pub const CATEGORIES: usize = 64;
/// Maximum number of keywords of one category. With [`CATEGORIES`] and keywords of usual length an entry's body stays
/// far below its limit.
pub const CATEGORY_WORDS: usize = 64;
/// Maximum number of exceptions from a group's number of copies.
pub const EXCEPTIONS: usize = 64;
/// Maximum number of subjects of one verdict: twice as many as a page of the moderation queue shows.
pub const SUBJECTS: usize = 200;
/// Maximum number of later checks of the original site in one manifest: thirty years at the node's usual interval.
pub const LOOKS: usize = 64;
/// Maximum number of chapters of a video: a day of songs of three minutes.
pub const CHAPTERS: usize = 500;
/// Maximum number of renditions that a capture still lacks: the ladder in two codecs, doubled.
pub const RENDITIONS: usize = 32;
/// Largest value of any number in a storyboard, such as the width of an image. Browsers do not show wider or higher
/// images.
pub const SHEET_PIXELS: u32 = 16_384;
/// Maximum number of videos in one entry of a listing. A long listing has many entries. At 300 bytes each they fit
/// into a body.
pub const LISTED: usize = 100;
/// Maximum number of captures of one video in a response.
pub const COPIES: usize = 16;
/// Maximum length of the name of a person with an account: 32 characters of any script.
pub const PERSON_NAME_BYTES: usize = 128;
/// Maximum length of a comment: a long page of text.
pub const COMMENT_BYTES: usize = 4 << 10;
/// Maximum length of a danmaku comment: as much as fits across the video at once.
pub const DANMAKU_BYTES: usize = 256;
/// Maximum number of videos in one entry that counts views. Further videos go into further entries.
pub const VIEWED: usize = 1_000;
/// Maximum number of captures in one entry with ratings. Their addresses take 41 kB.
pub const RATED: usize = 1_000;
/// Maximum length of the explanation of a failure or a decision.
pub const REASON_BYTES: usize = 1 << 10;
/// Duration of a lease without a new message from its claimant. It survives two lost messages, and the job of a dead
/// node waits only about a minute.
pub const LEASE_MS: u64 = 60_000;
/// Interval at which a claimant reports that it is still working.
pub const BEAT_MS: u64 = 20_000;
/// Interval at which a node compares its known claims with a random other node. If a thousand nodes share 20,000 jobs
/// of one minute, this costs 9 messages per job.
pub const COMPARE_MS: u64 = 25_000;
/// Shortest time for which a claim without witnesses waits for a stronger claim. Gossip reaches 99 of 100 nodes
/// within 1.3 s.
pub const SETTLE_MS: u64 = 2_000;
/// Longest duration of a lease, as a multiple of the job's estimated time.
pub const LEASE_ESTIMATES: u64 = 4;
/// Largest estimate that a claimant may give for a job, as a multiple of an ordinary node's.
pub const SLOWEST: u64 = 4;
/// Number of members that act as witnesses for the claims on a job. See [`QUORUM`].
pub const WITNESSES: usize = 3;
/// Number of grants that make a claim witnessed. Any two pairs out of three witnesses have one in common.
pub const QUORUM: usize = 2;
/// Maximum number of members that are asked for a claim if witnesses do not answer.
pub const PANEL: usize = 7;
/// Number of rounds of asking before a claim begins without witnesses.
pub const ROUNDS: usize = 3;
/// Shortest time to wait for the answer of a witness. Over ordinary connections 95 of 100 answers are faster.
pub const ASK_MS: u64 = 1_500;
/// Time to wait before any answer was measured. Busy machines need some seconds.
pub const ASK_FIRST_MS: u64 = 5_000;
/// Longest time to wait for an answer. After this, a rare duplicate job costs less than waiting.
pub const ASK_LAST_MS: u64 = 15_000;
/// Maximum number of times that a claim is repeated with a later epoch because other claims conflict with it.
pub const AGAIN: u8 = 3;
/// Largest step by which a witness can raise the epoch of a claim. One lying witness thus cannot exhaust the epochs.
pub const EPOCHS: u32 = 16;
/// Time to wait for feed entries after a witness says that a job is finished. It doubles each time. A node that was
/// offline thus does not repeat finished work, and a lying witness delays a job by only half a minute.
pub const OVER_MS: u64 = 5_000;
/// Maximum number of times that a witness's statement that a job is finished is believed without a feed entry.
pub const OVERS: u8 = 3;
/// Maximum number of open claims of one node. More than a node has workers, but too few to block a group.
pub const OPEN_CLAIMS: u32 = 64;
/// Delay between members that may take over a job whose lease expired. They follow one another in rank order, so that
/// they do not all ask at once.
pub const TURN_MS: u64 = 400;
/// Number of members that get a delay of their own after a lease expired. All others follow together.
pub const TURNS: usize = 50;
/// Delay after which the next member checks a delivered job if the member before it did not.
pub const CHECK_MS: u64 = 60_000;
/// Delay after which members that are probably not among the first to check compute their exact place.
pub const CHECK_LATE_MS: u64 = 3 * CHECK_MS;
/// Expected number of members with a low lot for a job. Fewer than three have one for less than 5 of 10,000 jobs.
pub const LOW_LOTS: u64 = 12;
/// Time after which a delivered job that nobody confirmed may be done again. A node with a bad connection has an hour
/// to be reached.
pub const DOUBT_MS: u64 = 3_600_000;
/// Number of best-ranked jobs from which a node takes the longest.
pub const CHOICES: usize = 8;
/// Maximum number of jobs of a request that are considered when a worker is free.
pub const LOOK_AHEAD: usize = 64;
/// Maximum number of captures of one video among which the displayed one is chosen. A network partition leads to two,
/// and years of repeated captures to a dozen.
pub const CAPTURES_SHOWN: usize = 64;
