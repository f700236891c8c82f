//! Made-up video sites for the tests. They run on this computer, and no test contacts a real site.
//!
//! A [`Fixture`] has two listeners, on 127.0.0.1 by default: a made-up site (`fixtube`, plain HTTP), and a proxy with
//! simulations of Niconico, Bilibili and YouTube. It also has the switches that tests use to change the sites, and counters of
//! requests. The module contains nothing about nodes: it only sees requests.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

mod answer;
mod ask;
mod bilibili;
mod catalog;
mod channel;
mod deliver;
mod files;
mod fixtube;
mod listen;
mod media;
mod niconico;
mod paid_feed;
mod recipes;
mod search;
mod sites;
mod switches;
#[cfg(test)]
mod tests;
mod trouble;
mod uploads;
mod web_archives;
pub mod youtube;

pub use media::Media;
pub use uploads::Upload;

use sites::Sites;
use switches::Switches;
use youtube::YouTube;

/// The running sites. Dropping this value closes the listeners and all connections.
#[derive(Debug)]
pub struct Fixture {
    sites: Arc<Sites>,
    site: String,
    proxy: String,
    listeners: JoinSet<()>,
}

impl Fixture {
    /// Starts all sites on free ports.
    pub async fn start(media: &Media) -> anyhow::Result<Fixture> {
        Self::start_at(media, Ipv4Addr::LOCALHOST, 0, 0).await
    }

    /// Starts all sites on the given ports, so that addresses stay the same after a restart. 0 chooses a free port. With
    /// 0.0.0.0, other computers can reach the proxy, and through it the made-up site under its usual name.
    pub async fn start_at(
        media: &Media,
        bind: Ipv4Addr,
        site_port: u16,
        proxy_port: u16,
    ) -> anyhow::Result<Fixture> {
        let site_listener = TcpListener::bind((bind, site_port)).await.context("listen for the site")?;
        let proxy_listener = TcpListener::bind((bind, proxy_port)).await.context("listen for the proxy")?;
        let site = format!("http://127.0.0.1:{}", site_listener.local_addr()?.port());
        let proxy = format!("http://127.0.0.1:{}", proxy_listener.local_addr()?.port());
        let hosts = [
            niconico::CERTIFICATE_NAMES,
            bilibili::CERTIFICATE_NAMES,
            youtube::CERTIFICATE_NAMES,
            web_archives::CERTIFICATE_NAMES,
        ];
        let tls = listen::Tls::self_signed(&hosts.concat())?;
        let switches = Arc::new(Switches::new());
        let youtube = Arc::new(YouTube::new(media, switches.clone()));
        let sites = Arc::new(Sites { media: media.clone(), switches, youtube, tls });

        let mut listeners = JoinSet::new();
        listeners.spawn(listen::site(site_listener, sites.clone()));
        let egress = proxy_listener.local_addr()?.port();
        listeners.spawn(listen::proxy(proxy_listener, egress, sites.clone()));
        Ok(Fixture { sites, site, proxy, listeners })
    }

    /// Starts another proxy to the same sites. The sites see its requests as coming from another IP address.
    pub async fn another_proxy(&mut self) -> anyhow::Result<String> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.context("listen for a proxy")?;
        let egress = listener.local_addr()?.port();
        self.listeners.spawn(listen::proxy(listener, egress, self.sites.clone()));
        Ok(format!("http://127.0.0.1:{egress}"))
    }

    /// The switches and the request log of the simulated YouTube.
    pub fn youtube(&self) -> &YouTube {
        &self.sites.youtube
    }

    /// Sets a request limit per minute for the sites behind the proxies, and the time for which they block clients above it.
    /// Media and images do not count.
    pub fn set_rule(&self, per_minute: usize, ban: Duration) {
        self.sites.switches.set_rule(per_minute, ban);
    }

    /// For each used proxy, by its port: the highest number of requests in a minute, and the number of blocked requests.
    pub fn guests(&self) -> BTreeMap<u16, (usize, u64)> {
        self.sites.switches.guests()
    }

    /// Deletes a video of a tag, a space or a channel, as its uploader would. The video disappears from all lists.
    pub fn vanish(&self, id: &str) {
        self.sites.switches.vanish(id);
        self.set_error(id, Some("removed"));
    }

    /// URL of the made-up site, without a slash at the end: `http://127.0.0.1:PORT`.
    pub fn site(&self) -> String {
        self.site.clone()
    }

    /// URL for yt-dlp's option `--proxy`: `http://127.0.0.1:PORT`.
    pub fn proxy(&self) -> String {
        self.proxy.clone()
    }

    /// Folder for yt-dlp's option `--plugin-dirs`. yt-dlp searches the subfolders of this folder.
    pub fn plugin_dir() -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("fixture-plugin")
    }

    /// Arguments that yt-dlp needs besides the proxy, quoted for a shell.
    pub fn ytdlp_args(&self) -> String {
        let plugins = Self::plugin_dir().display().to_string().replace('\'', r"'\''");
        format!("--no-check-certificates --plugin-dirs '{plugins}'")
    }

    /// Number of downloads of a video that were started: `served("fx1")`, `served("sm9")`, `served("bbb.mp4")`.
    ///
    /// Counts responses that start at byte 0 of the video's first file, so a resumed download counts once. For `/files`,
    /// yt-dlp's generic extractor reads the start of the file before the download, so one download counts as two.
    pub fn served(&self, what: &str) -> u64 {
        self.sites.switches.served(what)
    }

    /// Total number of media bytes sent for this video.
    pub fn sent(&self, what: &str) -> u64 {
        self.sites.switches.sent(what)
    }

    /// Number of requests for a path: `hits("/fixtube/api/video/fx1")`. For sites behind the proxy, the path starts with the
    /// host: `hits("nvapi.nicovideo.jp/v2/users/4242/videos")`.
    pub fn hits(&self, path: &str) -> u64 {
        self.sites.switches.hits(path)
    }

    /// Limits the speed of every media response, including running ones. `None` removes the limit (`fxslow` keeps its own).
    pub fn set_rate(&self, bytes_per_s: Option<u64>) {
        self.sites.switches.set_rate(bytes_per_s);
    }

    /// While this is on, media responses stop after their first 64 KiB, and later fragments before their first byte.
    ///
    /// yt-dlp disconnects after its `--socket-timeout` (20 s) and tries again, so use this only for seconds. For longer
    /// delays use `set_rate`, because a slow response never times out.
    pub fn hold(&self, on: bool) {
        self.sites.switches.hold(on);
    }

    /// Makes a video or a list of an uploader fail from now on. `None` removes the failure, even if the video fails by
    /// default.
    ///
    /// Types of failures: removed, private, geo, login, upcoming, maintenance, rights-holder, members, terminated, broken,
    /// missing, cut, or an HTTP status such as "429".
    ///
    /// # Panics
    /// For an unknown type, because the test is wrong.
    pub fn set_error(&self, video: &str, error: Option<&str>) {
        let problem = error.map(|word| match word.parse() {
            Ok(problem) => problem,
            Err(trouble::UnknownWord) => panic!("the fixture knows no error {word:?}"),
        });
        self.sites.switches.set_trouble(video, problem);
    }

    /// Simulates a new upload of a video under its old ID. On Niconico it has another title, on fixtube 360 lines.
    pub fn remake(&self, id: &str) {
        self.sites.switches.remake(id);
    }

    /// Cuts off the end of a tiny video of fixtube (`fxt1`): it then has 37 seconds instead of 40.
    pub fn shorten(&self, id: &str) {
        self.sites.switches.shorten(id);
    }

    /// Makes a tiny video of fixtube lack its last 3 seconds, although the site still announces them.
    pub fn cut_media(&self, id: &str, is_cut: bool) {
        self.sites.switches.set_cut(id, is_cut.then_some(0));
    }

    /// Makes the list `t_N_all` of fixtube, or a user of [`Fixture::upload`], end after this number of entries, although it still counts all.
    pub fn cut_list(&self, name: &str, entries: Option<usize>) {
        self.sites.switches.set_cut(name, entries);
    }

    /// Adds a newest video to a user on Niconico and Bilibili, who then has only the videos that were added so.
    pub fn upload(&self, user: &str, upload: Upload) {
        self.sites.switches.upload(user, upload);
    }

    /// Makes a video on Bilibili show only these of its parts, in this order.
    pub fn arrange(&self, video: &str, parts: &[u32]) {
        self.sites.switches.arrange(video, parts);
    }

    /// Returns a tiny MP4 file for uploads and imports. Its video stream contains the first 16 bytes of the name.
    pub async fn tiny_file(&self, name: &str) -> anyhow::Result<bytes::Bytes> {
        files::read(&self.sites, catalog::TINY_FILE, name).await.context("read the tiny sample")
    }

    /// Adds this number of new videos to a tag of Niconico, a space of Bilibili, or a channel or a user `t_N` of fixtube.
    pub fn grow(&self, list: &str, more: u64) {
        self.sites.switches.grow(list, more);
    }

    /// Sets the local file that the playlist `fxhls` (and `/files/playlist.mp4`) names, besides /etc/passwd. Its content
    /// must never leak.
    pub fn set_hls_target(&self, secret: &Path) {
        self.sites.switches.set_hls_target(secret);
    }

    /// The certificate of the proxy as PEM, for clients that verify it.
    pub fn certificate_pem(&self) -> String {
        self.sites.tls.pem.clone()
    }
}
