//! The subjects of docs/development/BENCHMARKS.md: their commands, needs, tables and aims.

use super::computer::ROOT;
use crate::report::table::{Table, column};

pub(super) struct Subject {
    /// Also the name in the page's marker.
    pub(super) name: &'static str,
    pub(super) needs: &'static [&'static str],
    /// Arguments of `testnet bench`: for the measurement, and for `--quick`. The paths in tables begin with the index of a run.
    pub(super) runs: &'static [[&'static str; 2]],
    /// For results that never differ, and for a ranking, which has no median.
    pub(super) has_one_round: bool,
    pub(super) tables: &'static [Table],
}

/// The most important subjects come first, because a time limit cuts off the last ones.
pub(super) const SUBJECTS: [Subject; 11] =
    [PEERS, COST, PAGE, GROWTH, REST, SEARCH, SERVE, EXCHANGE, SYNC, LISTS, CLAIMS];

const PEERS: Subject = Subject {
    name: "peers",
    // The measurement fails without the programs that it names. The trial takes those that are on the path.
    needs: &[],
    runs: &[[
        "peers --programs horahora,ipfs,syncthing",
        "peers --films 1 --film-seconds 10 --clips 2 --downloads 2 --quiet-seconds 1",
    ]],
    has_one_round: false,
    tables: &[
        Table {
            title: "Processor seconds",
            rows: &[
                ("8 films, 1.2 GB", "films"),
                ("200 clips, 0.6 GB", "clips"),
                ("100 downloads, 0.3 GB", "downloads"),
            ],
            columns: &[
                column("Horahora", "0.folders.*.horahora.cpu_s", 1),
                column("Kubo", "0.folders.*.ipfs.cpu_s", 1),
                column("Syncthing", "0.folders.*.syncthing.cpu_s", 1),
                column("× the better peer", "0.folders.*.of_better_peer", 2).at_most(0.5),
                column("× Syncthing", "0.folders.*.of_syncthing", 2).at_most(1.0),
            ],
        },
        Table {
            title: "Bytes, × the files",
            rows: &[("Horahora", "horahora"), ("Kubo", "ipfs"), ("Syncthing", "syncthing")],
            columns: &[
                column("Films: received", "0.folders.films.*.received_ratio", 3),
                column("On disk", "0.folders.films.*.disk_ratio", 3),
                column("Clips: received", "0.folders.clips.*.received_ratio", 3),
                column("On disk", "0.folders.clips.*.disk_ratio", 3),
                column("Downloads: received", "0.folders.downloads.*.received_ratio", 3),
                column("On disk", "0.folders.downloads.*.disk_ratio", 3),
            ],
        },
        Table {
            title: "Work of the first node",
            rows: &[
                ("Importing a film", "films"),
                ("Importing a clip", "clips"),
                ("Archiving a clip", "downloads"),
            ],
            columns: &[column("Processor seconds", "0.folders.*.adding_s_per_video", 3)],
        },
    ],
};

const COST: Subject = Subject {
    name: "cost",
    needs: &[ROOT, "perf", "nginx"],
    runs: &[[
        "cost --only h264 --only vp9 --home-videos 0 --encrypted-films 0 --large-gb 0 --idle-s 0",
        "cost --only h264 --only vp9 --home-videos 0 --encrypted-films 0 --large-gb 0 --idle-s 0 --minutes 1",
    ]],
    has_one_round: false,
    tables: &[
        Table {
            title: "Node",
            rows: &[
                ("H.264, in place", "h264+InPlace"),
                ("H.264, import", "h264+Import"),
                ("H.264, download", "h264+Download"),
                ("VP9, in place", "vp9+InPlace"),
                ("VP9, import", "vp9+Import"),
                ("VP9, download", "vp9+Download"),
            ],
            columns: &[
                column("Disk", "0.costs.*.disk_ratio", 3),
                column("Processor", "0.costs.*.until_stored.cpu", 1).at_most(4.0),
                column("With extras", "0.costs.*.cpu_ratio", 1).at_most(15.0),
                column("Read", "0.costs.*.until_stored.read", 2).at_most(3.0),
                column("From the disk", "0.costs.*.until_stored.read_from_disk", 2),
                column("Written", "0.costs.*.until_stored.written", 3),
                column("Syncs", "0.costs.*.until_stored.syncs", 0),
            ],
        },
        Table {
            title: "Friend",
            rows: &[("H.264, import", "h264+Import"), ("H.264, download", "h264+Download")],
            columns: &[
                column("Received", "0.costs.*.sent_ratio", 3),
                column("Disk", "0.costs.*.mirror_disk_ratio", 3),
                column("Processor", "0.costs.*.mirror.cpu", 1),
                column("Read", "0.costs.*.mirror.read", 2),
                column("Written", "0.costs.*.mirror.written", 3),
                column("Syncs", "0.costs.*.mirror.syncs", 0),
            ],
        },
        Table {
            title: "Playback",
            rows: &[("H.264", "h264"), ("VP9", "vp9")],
            columns: &[
                column("Stored segments, × nginx", "0.playback.*.rate_ratio", 2).at_least(0.5),
                column("First 720p segment on demand (s)", "0.playback.*.start_s", 1),
                column("After a seek (s)", "0.playback.*.seek_s", 1),
            ],
        },
    ],
};

const PAGE: Subject = Subject {
    name: "page",
    needs: &[],
    runs: &[
        ["page --main --seconds 5 --videos 10000", "page --main --seconds 1 --rate 5 --videos 200"],
        ["page --main --seconds 5 --videos 200000", "page --main --seconds 1 --rate 5 --videos 300"],
    ],
    has_one_round: false,
    tables: &[
        Table {
            title: "Request",
            rows: &[
                ("Empty handler", "empty handler"),
                ("Home", "home"),
                ("Home of a public group", "archive"),
                ("Watch", "watch"),
                ("Search, two words", "search"),
                ("Tag", "tag"),
                ("100 videos for a Jellyfin app", "app: 100 videos"),
                ("Overview", "manage: overview"),
                ("Downloads", "manage: downloads"),
                ("Groups", "manage: friends"),
                ("People", "manage: people"),
                ("Settings", "manage: settings"),
            ],
            columns: &[
                column("10,000 videos: first (ms)", "0.kinds.*.first_ms", 1),
                column("95th percentile", "0.kinds.*.p95_ms", 1),
                column("Slowest", "0.kinds.*.max_ms", 1),
                column("200,000 videos: first (ms)", "1.kinds.*.first_ms", 1),
                column("95th percentile", "1.kinds.*.p95_ms", 1),
                column("Slowest", "1.kinds.*.max_ms", 1),
            ],
        },
        Table {
            title: "Videos",
            rows: &[("10,000", "0"), ("200,000", "1")],
            columns: &[
                column("Home, × empty", "*.kinds.home.ratio", 1).at_most(2.0),
                column("Home of a public group, × empty", "*.kinds.archive.ratio", 1).at_most(2.0),
                column("Watch, × empty", "*.kinds.watch.ratio", 1).at_most(2.0),
                column("Search, × empty", "*.kinds.search.ratio", 1).at_most(4.0),
                column("Indexing, once (s)", "*.indexed_s", 1),
                column("Memory after the load (MiB)", "*.rss_mib", 0),
            ],
        },
    ],
};

const GROWTH: Subject = Subject {
    name: "growth",
    needs: &[],
    runs: &[["growth", "growth --small 100 --large 300"]],
    has_one_round: true,
    tables: &[
        Table {
            title: "Role",
            rows: &[
                ("Visitor", "visitor"),
                ("Viewer", "viewer"),
                ("Trusted", "trusted"),
                ("Moderator", "moderator"),
                ("Admin", "admin"),
                ("Commands", "shell"),
            ],
            columns: &[
                column("Requests", "0.roles.*.requests", 0),
                column("Growing with their response", "0.roles.*.long", 0),
                column("Others, growing at first", "0.roles.*.growing_at_first", 0),
                column("Others, growing when repeated", "0.roles.*.growing_when_repeated", 0).at_most(0.0),
            ],
        },
        Table {
            title: "Rank",
            rows: &[
                ("1", "0"),
                ("2", "1"),
                ("3", "2"),
                ("4", "3"),
                ("5", "4"),
                ("6", "5"),
                ("7", "6"),
                ("8", "7"),
            ],
            columns: &[
                column("Request", "0.worst.*.request", 0),
                column("Role", "0.worst.*.role", 0),
                column("2,000 videos: first (ms)", "0.worst.*.small.first_ms", 0),
                column("Repeated", "0.worst.*.small.repeated_ms", 0),
                column("200,000 videos: first (ms)", "0.worst.*.large.first_ms", 0),
                column("Repeated", "0.worst.*.large.repeated_ms", 0),
                column("Response (kB)", "0.worst.*.large.bytes", 1).times(1e-3),
            ],
        },
    ],
};

const REST: Subject = Subject {
    name: "rest",
    needs: &[],
    runs: &[["rest --seconds 20 --film 60", "rest --seconds 1 --film 10 --videos 300"]],
    has_one_round: false,
    tables: &[
        Table {
            title: "Videos",
            rows: &[("0", "0"), ("200,000", "1"), ("200,000 as a member", "2"), ("200,000 as a mirror", "3")],
            columns: &[
                column("Start until the home page (s)", "0.resting.*.start_ms", 2).times(1e-3),
                column("Processor time until idle (s)", "0.resting.*.start_cpu_s", 1),
                column("Memory (MiB)", "0.resting.*.rss_mib", 0).at_most(150.0),
                column("Mapped files in it (MiB)", "0.resting.*.mapped_mib", 0),
                column("Use of one core (%)", "0.resting.*.cpu_percent", 1).at_most(1.0),
            ],
        },
        Table {
            title: "Reading a video",
            rows: &[("Scrub", "scrub_mb_per_s"), ("Hashing alone", "hash_mb_per_s")],
            columns: &[column("MB/s", "0.*", 0)],
        },
    ],
};

const SEARCH: Subject = Subject {
    name: "search",
    needs: &[],
    runs: &[["search --seconds 5", "search --seconds 1 --rate 5 --videos 20"]],
    has_one_round: false,
    tables: &[
        Table {
            title: "Request",
            rows: &[
                ("One word", "one word"),
                ("Two words", "two words"),
                ("Japanese phrase", "Japanese phrase"),
                ("Word with accents", "accents"),
                ("Plural", "plural"),
                ("Joined words", "joined words"),
                ("Suggestions", "suggestions"),
                ("Six words, 15 per second", "six words, 15/s"),
                ("Quoted line, 15 per second", "quoted line, 15/s"),
                ("Misspelt word, 15 per second", "misspelt word, 15/s"),
                ("Flood of misspelt words", "flood of misspelt words"),
                ("Home page in the flood", "home page in the flood"),
                ("Segment in the flood", "segment in the flood"),
            ],
            columns: &[
                column("Median (ms)", "0.kinds.*.p50_ms", 1),
                column("95th percentile (ms)", "0.kinds.*.p95_ms", 1).at_most(50.0),
            ],
        },
        Table {
            title: "Videos",
            rows: &[("20,000", "0")],
            columns: &[
                column("Subtitles (MiB)", "*.subtitles_mib", 0),
                column("Index (MiB)", "*.index_mib", 0),
                column("Indexing, once (s)", "*.indexed_s", 0),
                column("Peak memory (MiB)", "*.peak_mib", 0),
            ],
        },
    ],
};

const SERVE: Subject = Subject {
    name: "serve",
    needs: &["nginx"],
    runs: &[["serve --rounds 3", "serve --rounds 1 --requests 64"]],
    has_one_round: false,
    tables: &[Table {
        title: "Request",
        rows: &[
            ("Blob of 1 MiB", "1 MiB"),
            ("Range of 64 KiB", "64 KiB of 1 MiB"),
            ("Blob of 512 KiB, as a segment", "a segment of 512 KiB"),
        ],
        columns: &[
            column("Per second", "0.*.node_per_s", 0),
            column("Rate, × nginx", "0.*.rate_ratio", 2),
            column("Processor time, × nginx", "0.*.cpu_ratio", 1),
        ],
    }],
};

const EXCHANGE: Subject = Subject {
    name: "exchange",
    needs: &[],
    runs: &[["exchange --mib 256 --blob-kib 1024 --rounds 1", "exchange --mib 2 --blob-kib 1024 --rounds 1"]],
    has_one_round: false,
    tables: &[Table {
        title: "Method",
        rows: &[("Plain TCP copy", "raw-tcp"), ("Node, TCP", "node-tcp"), ("Node, QUIC", "node-quic")],
        columns: &[
            column("MB/s", "0.*.mb_per_s", 0),
            column("Rate with the sync to disk, × plain", "0.*.of_limit_synced", 2),
            column("Processor seconds per GiB", "0.*.cpu_s_per_gib", 1),
            column("× plain", "0.*.cpu_ratio", 1).at_most(2.5),
            column("Receiver's memory (MB)", "0.*.receiver_peak_bytes", 0).times(1e-6),
        ],
    }],
};

const SYNC: Subject = Subject {
    name: "sync",
    needs: &[],
    runs: &[["sync", "sync --videos 300"]],
    has_one_round: false,
    tables: &[Table {
        title: "Videos",
        rows: &[("200,000", "0")],
        columns: &[
            column("Until all are found (s)", "*.seconds", 0),
            column("Processor time per video (ms)", "*.cpu_ms_per_video", 2),
            column("× the limit", "*.cpu_ratio", 0),
            column("Peak memory (MiB)", "*.peak_mib", 0).at_most(300.0),
        ],
    }],
};

const LISTS: Subject = Subject {
    name: "lists",
    needs: &[],
    runs: &[["lists --main", "lists --main --videos 300"]],
    has_one_round: false,
    tables: &[Table {
        title: "Videos",
        rows: &[("200,000", "0.lists.all videos")],
        columns: &[
            column("Response (MiB)", "*.response_mib", 0),
            column("Time (s)", "*.seconds", 0),
            column("Added memory (MiB)", "*.added_mib", 0),
        ],
    }],
};

const CLAIMS: Subject = Subject {
    name: "claims",
    needs: &[],
    runs: &[["claims", "claims --jobs 100"]],
    has_one_round: true,
    tables: &[Table {
        title: "Case",
        rows: &[
            ("No faults", "no faults"),
            ("Crashes every 30 min, 5 % loss", "a crash each 30 min a node, 5 % loss"),
            ("30 % offline for 300 s", "30 % cut off for 300 s"),
            ("10 % never deliver", "10 % claim and never deliver"),
            ("10 % report false progress", "10 % forge progress"),
            ("10 % grant every claim", "10 % grant everything"),
            ("10 % deny every claim", "10 % deny everything"),
            ("10 % deliver wrong results", "10 % deliver garbage"),
        ],
        columns: &[
            column("Done twice", "0.cases.*.duplicates_completed", 0),
            column("Started twice", "0.cases.*.duplicates_started", 0),
            column("Wasted (%)", "0.cases.*.work_wasted", 1).times(100.0),
            column("Takeover (s)", "0.cases.*.takeover_p99_s", 0),
            column("Messages per job", "0.cases.*.messages_per_job", 0),
            column("Time, × central queue", "0.cases.*.finish_vs_central", 2),
            column("Missed aims", "0.cases.*.missed", 0).at_most(0.0),
        ],
    }],
};
