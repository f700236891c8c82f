//! Cookies of accounts on source sites. They come from a file named in config.toml, or were saved on the Sites page.

use std::{
    fs::OpenOptions,
    io::{self, Write},
    net::IpAddr,
    os::unix::fs::{MetadataExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use horahora_storage::tables::{Code, Failure};
use horahora_system::{
    clock,
    file_system::{Readers, write_durably},
    read_text::read_bytes,
    settings::SourceOptions,
    source_url::site_of,
};
use thiserror::Error;

use super::site;
use jar::Jar;
use rotation::Rotation;

mod jar;
mod rotation;

/// Maximum size of cookies that are saved on the Sites page. A complete browser export has a few hundred KiB.
pub const MAX_BYTES: usize = 2 << 20;
/// Number of seconds before the last cookie expires, from which a warning is shown.
const WARN_BEFORE_S: u64 = 7 * 86_400;
/// Maximum size of a cookie file named in config.toml.
const FILE_BYTES: u64 = 64 << 20;
/// Maximum number of faulty lines to describe in a message.
const MAX_DESCRIBED: usize = 5;

/// The reason why cookies were not saved.
#[derive(Debug, Error)]
pub enum CookiesError {
    #[error("{0:?} is not the name of a site. Enter a name like nicovideo.jp.")]
    Site(String),
    /// No cookie has a known format. Contains the reasons.
    #[error("No usable cookies found: {0}. Export them with a browser extension, as cookies.txt or JSON.")]
    Form(String),
    /// The cookies are for other sites.
    #[error("None of these cookies is for {0}. Export the cookies while that site is open.")]
    Others(String),
    #[error("Could not save the cookies: {0}")]
    Disk(#[from] io::Error),
}

/// A temporary copy of a site's cookies. Each run of yt-dlp gets its own, because yt-dlp writes to the file.
#[derive(Debug)]
pub(super) struct Cookies {
    path: PathBuf,
    rotation: Rotation,
}

impl Cookies {
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Records it if a warning of yt-dlp means that the site has withdrawn these cookies.
    pub(super) fn note_warning(&self, warning: &str) {
        self.rotation.note_warning(warning);
    }
}

impl Drop for Cookies {
    fn drop(&mut self) {
        // The whole folder may already be deleted.
        let _ = std::fs::remove_file(&self.path);
    }
}

/// The file with the cookies of a site.
#[derive(Debug)]
pub(super) struct CookieFile {
    path: PathBuf,
    /// The file that records a [`Rotation`]. It is in the data folder, because the admin's own file is never changed.
    marker: Option<PathBuf>,
}

impl CookieFile {
    /// Copies the cookies for one run of yt-dlp.
    pub(super) fn copy(&self, dir: &Path) -> Result<Cookies, Failure> {
        let file = self.path.display();
        let unreadable = |error: io::Error| {
            let why =
                format!("The cookies in {file} cannot be read: {error}. Check `cookies` in config.toml.");
            Failure::new(Code::Login, why)
        };
        let jar = read(&self.path).map_err(unreadable)?;
        // Stop here, because without cookies the site might silently offer less than the account can see.
        if jar.is_empty() && !jar.wrong.is_empty() {
            let why = format!("The cookies in {file} cannot be used: {}. Export them again.", reasons(&jar));
            return Err(Failure::new(Code::Login, why));
        }
        let name = data_encoding::HEXLOWER.encode(&clock::random::<8>());
        let path = dir.join(format!(".cookies-{name}"));
        let made = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path);
        let cookies = Cookies { path, rotation: self.rotation(&jar) };
        made.and_then(|mut copy| copy.write_all(jar.netscape().as_bytes())).map_err(unreadable)?;
        Ok(cookies)
    }

    /// The values of the cookies, so that they can be removed from messages.
    pub(super) fn values(&self) -> Vec<String> {
        read(&self.path).map(|jar| jar.values().map(str::to_owned).collect()).unwrap_or_default()
    }

    fn rotation(&self, jar: &Jar) -> Rotation {
        Rotation::new(self.marker.clone(), jar)
    }
}

/// Returns the cookie file for the site of a link.
pub(super) fn of(options: &SourceOptions, url: &str) -> Option<CookieFile> {
    let found = |name: &str, path: PathBuf| CookieFile { path, marker: marker(options, name) };
    let configured = |name: &str| Some(found(name, options.sites.get(name)?.cookies.clone()?));
    site::names(options, url).into_iter().find_map(configured).or_else(|| {
        let saved = saved_sites(options);
        let saved: Vec<_> = saved.iter().map(String::as_str).collect();
        site::matching(&saved, url).first().map(|name| found(name, file(options, name)))
    })
}

/// The state of a file with cookies.
#[derive(Debug)]
pub struct CookiesVersion {
    pub site: String,
    /// Changes whenever the file is written.
    pub version: String,
    path: PathBuf,
}

impl CookiesVersion {
    pub(super) fn is_used_for(&self, options: &SourceOptions, url: &str) -> bool {
        of(options, url).is_some_and(|file| file.path == self.path)
    }
}

/// The files of all sites that have cookies.
pub(super) fn versions(options: &SourceOptions) -> Vec<CookiesVersion> {
    let version = |site: String| {
        let path = of(options, &format!("https://{site}/"))?.path;
        let file = std::fs::metadata(&path).ok()?;
        let version = format!("{}.{} {}", file.mtime(), file.mtime_nsec(), file.len());
        Some(CookiesVersion { site, version, path })
    };
    options.sites.keys().cloned().chain(saved_sites(options)).filter_map(version).collect()
}

/// Returns the sites whose cookies were saved on the Sites page.
pub(super) fn saved_sites(options: &SourceOptions) -> Vec<String> {
    let files = options.cookies_dir.as_ref().and_then(|dir| std::fs::read_dir(dir).ok());
    let names = files.into_iter().flatten().flatten().filter_map(|file| file.file_name().into_string().ok());
    names.filter_map(|name| name.strip_suffix(".txt").map(str::to_owned)).collect()
}

fn file(options: &SourceOptions, name: &str) -> PathBuf {
    options.cookies_dir.clone().unwrap_or_default().join(format!("{name}.txt"))
}

fn marker(options: &SourceOptions, name: &str) -> Option<PathBuf> {
    options.cookies_dir.as_ref().map(|dir| dir.join(format!("{name}.rotated")))
}

/// Saves cookies for a site, in a file that only this user can read.
pub(super) fn keep(options: &SourceOptions, site: &str, text: &str) -> Result<(), CookiesError> {
    let name = host(site)?;
    let name = site::main_domain_of_other(&name).map_or(name, str::to_owned);
    let jar = Jar::read(text.as_bytes());
    if jar.is_empty() {
        return Err(CookiesError::Form(reasons(&jar)));
    }
    let fits = |domain: &str| {
        let domain = domain.to_lowercase();
        domain == name || domain.ends_with(&format!(".{name}")) || name.ends_with(&format!(".{domain}"))
    };
    if !jar.hosts().any(fits) {
        return Err(CookiesError::Others(name));
    }
    let path = file(options, &name);
    let dir = path.parent().unwrap_or(Path::new("."));
    std::fs::create_dir_all(dir)?;
    Ok(write_durably(&path, text.as_bytes(), Readers::OwnerOnly)?)
}

/// Deletes the cookies that [`keep`] saved.
pub(super) fn forget(options: &SourceOptions, site: &str) -> Result<(), CookiesError> {
    let name = host(site)?;
    // Earlier versions saved cookies under a site's other domains too.
    let main = site::main_domain_of_other(&name).filter(|_| !file(options, &name).exists());
    let name = main.unwrap_or(&name);
    for path in [file(options, name)].into_iter().chain(marker(options, name)) {
        match std::fs::remove_file(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
            _ => {}
        }
    }
    Ok(())
}

/// Returns the site name as used in the file name. Also accepts a link, or a dot before the name.
fn host(site: &str) -> Result<String, CookiesError> {
    let name = site_of(site).filter(|name| name.contains('.') && name.parse::<IpAddr>().is_err());
    name.ok_or_else(|| CookiesError::Site(site.to_owned()))
}

/// Reads a cookie file and returns the skipped lines with the reasons. An empty file is valid, because it may belong to
/// an account that is logged out.
///
/// # Errors
/// If the file has lines, but no usable cookie.
pub fn check_cookies(file: &Path) -> Result<Vec<String>, String> {
    let jar = read(file).map_err(|error| error.to_string())?;
    if jar.is_empty() && !jar.wrong.is_empty() { Err(reasons(&jar)) } else { Ok(jar.wrong) }
}

fn read(file: &Path) -> io::Result<Jar> {
    Ok(Jar::read(&read_bytes(file, FILE_BYTES)?))
}

/// Describes the faulty lines of a file, up to [`MAX_DESCRIBED`] of them.
fn reasons(jar: &Jar) -> String {
    match jar.wrong.as_slice() {
        [] => "the file is empty".to_owned(),
        wrong if wrong.len() > MAX_DESCRIBED => {
            format!("{}; and {} more", wrong[..MAX_DESCRIBED].join("; "), wrong.len() - MAX_DESCRIBED)
        }
        wrong => wrong.join("; "),
    }
}

/// Explains what is wrong with the cookies of a site that still requires a login.
pub(super) fn login_problem(options: &SourceOptions, url: &str) -> Option<String> {
    let file = of(options, url)?;
    let jar = read(&file.path).ok()?;
    let now = clock::now().0 / 1_000;
    let said = match jar.last_expiry() {
        None => format!("cannot be used: {}", reasons(&jar)),
        Some(end) if end < now => format!("expired {}", ago(now - end)),
        Some(_) if file.rotation(&jar).is_recorded() => {
            return Some(format!(
                "The site requires a login, but it has withdrawn the cookies in {}. Export new ones from a private browser \
                 window, then close that window.",
                file.path.display()
            ));
        }
        Some(_) => "are not sufficient or no longer valid".to_owned(),
    };
    Some(format!(
        "The site requires a login, but the cookies in {} {said}. Export them again.",
        file.path.display()
    ))
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CookieState {
    Valid,
    /// Some lines were skipped for these reasons.
    Incomplete(String),
    Faulty(String),
}

impl CookieState {
    /// Continues a sentence that starts with "Cookies". `valid` is the text for cookies that work, such as "are saved".
    #[must_use]
    pub fn text(&self, valid: &str) -> String {
        match self {
            Self::Valid => valid.to_owned(),
            Self::Incomplete(reasons) => format!("{valid}, but some were skipped: {reasons}"),
            Self::Faulty(problem) => problem.clone(),
        }
    }
}

/// State of cookies after a [`Rotation`].
const ROTATED: &str =
    "were withdrawn by the site; export new ones from a private browser window, then close that window";

/// Returns `None` if the site has no cookies.
pub(super) fn state(options: &SourceOptions, url: &str) -> Option<CookieState> {
    let file = of(options, url)?;
    let now = clock::now().0 / 1_000;
    let jar = match read(&file.path) {
        Ok(jar) => jar,
        Err(error) => {
            return Some(CookieState::Faulty(format!("{} cannot be read: {error}", file.path.display())));
        }
    };
    let problem = match jar.last_expiry() {
        None => format!("cannot be used: {}", reasons(&jar)),
        Some(end) if end < now => format!("expired {}; export them again", ago(now - end)),
        Some(_) if file.rotation(&jar).is_recorded() => ROTATED.to_owned(),
        Some(end) if end - now < WARN_BEFORE_S => {
            let time = match (end - now) / 86_400 {
                0 => "today".to_owned(),
                1 => "tomorrow".to_owned(),
                days => format!("in {days} days"),
            };
            format!("expire {time}; export them again")
        }
        Some(_) if !jar.wrong.is_empty() => return Some(CookieState::Incomplete(reasons(&jar))),
        Some(_) => return Some(CookieState::Valid),
    };
    Some(CookieState::Faulty(problem))
}

/// Returns the time when the last cookie of a file expires, in seconds since 1970, or `None` if there are no cookies.
/// Session cookies count as never expiring.
#[must_use]
pub fn last_expiry(text: &str) -> Option<u64> {
    Jar::read(text.as_bytes()).last_expiry()
}

fn ago(seconds: u64) -> String {
    match seconds / 86_400 {
        0 => "today".to_owned(),
        1 => "yesterday".to_owned(),
        days => format!("{days} days ago"),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn line(end: u64) -> String {
        format!(".nicovideo.jp\tTRUE\t/\tTRUE\t{end}\tuser_session\tx\n")
    }

    fn mode(path: &Path) -> u32 {
        path.metadata().unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn the_last_expiry_of_cookies_is_found() {
        assert_eq!(last_expiry("# Netscape HTTP Cookie File\n\n"), None);
        assert_eq!(last_expiry("not a cookie file"), None);
        assert_eq!(last_expiry(&format!("# c\n{}#HttpOnly_{}", line(5), line(9))), Some(9));
        assert_eq!(last_expiry(&format!("{}{}", line(5), line(0))), Some(u64::MAX));
    }

    #[test]
    fn a_copy_of_cookies_is_private_and_deleted_after_use() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("mine.txt");
        std::fs::write(&file, line(0)).unwrap();
        let copy = |file: &Path, dir: &Path| CookieFile { path: file.to_owned(), marker: None }.copy(dir);
        let cookies = copy(&file, dir.path()).unwrap();
        let path = cookies.path().to_owned();
        assert_eq!(mode(&path), 0o600);
        drop(cookies);
        assert!(!path.exists());
        assert_eq!(copy(&dir.path().join("none"), dir.path()).unwrap_err().code, Code::Login);
        std::fs::write(&file, "secret").unwrap();
        let refused = copy(&file, dir.path()).unwrap_err();
        assert!(
            refused.code == Code::Login
                && refused.reason.contains("line 1")
                && !refused.reason.contains("secret")
        );
    }

    #[test]
    fn cookies_are_only_saved_for_their_own_site() {
        let dir = tempfile::tempdir().unwrap();
        let options =
            SourceOptions { cookies_dir: Some(dir.path().join("cookies")), ..SourceOptions::default() };
        let url = "https://www.nicovideo.jp/watch/sm9";
        assert!(of(&options, url).is_none());
        for wrong in ["../x", "nicovideo", "a b.c", "127.0.0.1"] {
            assert!(matches!(keep(&options, wrong, &line(0)), Err(CookiesError::Site(_))), "{wrong}");
        }
        assert!(matches!(keep(&options, "nicovideo.jp", "<html>"), Err(CookiesError::Form(_))));
        assert!(matches!(keep(&options, "youtube.com", &line(0)), Err(CookiesError::Others(_))));
        keep(&options, "https://www.nicovideo.jp/", &line(9)).unwrap();
        let file = of(&options, url).unwrap();
        assert_eq!(mode(&file.path), 0o600);
        assert!(
            state(&options, url).unwrap().text("are there").contains("expired"),
            "{:?}",
            state(&options, url)
        );
        keep(&options, "nicovideo.jp", &line(clock::now().0 / 1000 + 2 * 86_400 + 60)).unwrap();
        assert_eq!(state(&options, url).unwrap().text("are there"), "expire in 2 days; export them again");
        forget(&options, "nicovideo.jp").unwrap();
        assert!(of(&options, url).is_none());
    }

    #[test]
    fn cookies_for_a_short_domain_belong_to_the_main_domain() {
        let dir = tempfile::tempdir().unwrap();
        let options = SourceOptions { cookies_dir: Some(dir.path().to_owned()), ..SourceOptions::default() };
        keep(&options, "https://nico.ms/sm9", &line(0)).unwrap();
        assert_eq!(saved_sites(&options), ["nicovideo.jp"]);
        assert_eq!(state(&options, "https://nico.ms/sm9").unwrap(), CookieState::Valid);
        forget(&options, "nico.ms").unwrap();
        assert!(saved_sites(&options).is_empty());
    }

    #[test]
    fn a_rotation_is_shown_until_the_configured_file_has_new_cookies() {
        let dir = tempfile::tempdir().unwrap();
        let (path, url) = (dir.path().join("mine.txt"), "https://www.nicovideo.jp/");
        let site =
            horahora_system::settings::SiteOptions { cookies: Some(path.clone()), ..Default::default() };
        let options = SourceOptions {
            cookies_dir: Some(dir.path().join("cookies")),
            sites: [("nicovideo.jp".to_owned(), site)].into(),
            ..SourceOptions::default()
        };
        let rotated = "[youtube] The provided YouTube account cookies are no longer valid. They have likely been rotated";
        std::fs::write(&path, line(0)).unwrap();
        let old = of(&options, url).unwrap().copy(dir.path()).unwrap();
        old.note_warning("Some formats may be missing");
        assert_eq!(state(&options, url).unwrap(), CookieState::Valid);
        old.note_warning(rotated);
        assert_eq!(state(&options, url).unwrap().text("are there"), ROTATED);
        assert!(login_problem(&options, url).unwrap().contains("has withdrawn the cookies"));
        std::fs::write(&path, line(0).replace("\tx", "\tnew")).unwrap();
        old.note_warning(rotated);
        assert_eq!(
            state(&options, url).unwrap(),
            CookieState::Valid,
            "a run with the old cookies does not mark the new ones"
        );
    }
}
