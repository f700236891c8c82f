//! Chooses the files that yt-dlp can use. It updates itself and runs code of sites, so it must not reach the node's key.

use std::{
    env, fs,
    io::Write as _,
    path::{Path, PathBuf},
};

use crate::{
    process::{Confinement, Invocation},
    tools::Toolset,
};

/// The system's settings and certificates, and the programs of NixOS and Guix.
const SYSTEM: [&str; 5] = ["/etc", "/sbin", "/nix/store", "/gnu/store", "/var/lib/ca-certificates"];
/// Variables with paths of programs, libraries and certificates.
const VARIABLES: [&str; 6] =
    ["PATH", "LD_LIBRARY_PATH", "SSL_CERT_FILE", "SSL_CERT_DIR", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"];
/// The folders in which yt-dlp looks for plugins without an option.
const PLUGINS: [&str; 4] =
    ["~/.config/yt-dlp/plugins", "~/.config/yt-dlp-plugins", "~/.yt-dlp/plugins", "~/yt-dlp-plugins"];
/// The profiles that `--cookies-from-browser` reads if it names no path.
const BROWSERS: [(&str, &str); 11] = [
    ("brave", "~/.config/BraveSoftware"),
    ("chrome", "~/.config/google-chrome"),
    ("chromium", "~/.config/chromium"),
    ("edge", "~/.config/microsoft-edge"),
    ("firefox", "~/.mozilla/firefox"),
    ("firefox", "~/.config/mozilla/firefox"),
    ("firefox", "~/snap/firefox"),
    ("firefox", "~/.var/app/org.mozilla.firefox"),
    ("opera", "~/.config/opera"),
    ("vivaldi", "~/.config/vivaldi"),
    ("whale", "~/.config/naver-whale"),
];
/// yt-dlp refuses a file of cookies without this line.
const COOKIES_HEAD: &str = "# Netscape HTTP Cookie File\n";
/// The folder in the Python environment in which the driver keeps compiled patterns.
const PATTERNS_FOLDER: &str = "cache";

/// A path that the admin has named in the arguments for yt-dlp.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NamedPath {
    pub path: PathBuf,
    usage: Usage,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Usage {
    Read,
    WrittenFolder,
    /// A missing file is created with this text.
    WrittenFile(&'static str),
}

/// The files that one process can use, besides the tools and those of the system.
#[derive(Debug, Clone, Copy)]
pub(in crate::tools) struct Sandbox<'a> {
    /// The node's data folder. It stays closed even if a folder above it is allowed.
    pub data: &'a Path,
    /// An existing folder for temporary files.
    pub temporary: &'a Path,
    pub cache: &'a Path,
    pub writable: &'a [&'a Path],
}

impl<'a> Sandbox<'a> {
    /// For a test that leaves nothing but this folder behind.
    pub(in crate::tools) fn for_test(data: &'a Path, folder: &'a Path) -> Self {
        Self { data, temporary: folder, cache: folder, writable: &[] }
    }

    /// Starts the Python of `tools` in this sandbox.
    pub(in crate::tools) fn python(self, tools: &Toolset) -> Invocation {
        self.python_with(tools, &[])
    }

    pub(super) fn python_with(self, tools: &Toolset, named: &[NamedPath]) -> Invocation {
        let venv = tools.bin.parent().unwrap_or(&tools.bin);
        // If the tools are read-only, each process compiles the patterns again.
        let _ = fs::create_dir(venv.join(PATTERNS_FOLDER));
        let mut read = system_paths();
        read.extend(python_paths(venv));
        let mut write: Vec<PathBuf> = self.writable.iter().map(PathBuf::from).collect();
        write.extend([self.temporary.to_owned(), self.cache.to_owned(), venv.join(PATTERNS_FOLDER)]);
        // An update keeps its compiled code in its folder. Unlike the environment, it never runs outside the sandbox.
        write.extend(tools.newer.clone());
        for one in named {
            if one.usage == Usage::Read { &mut read } else { &mut write }.push(one.path.clone());
        }
        Invocation::new(&tools.python)
            .args(["-I", "-X", "utf8"])
            .env("TMPDIR", self.temporary)
            .env("XDG_CACHE_HOME", self.cache)
            .env("DENO_DIR", self.cache.join("deno"))
            .confined(Confinement::of_files(read, write, self.data))
    }
}

impl NamedPath {
    /// The absolute paths in arguments for yt-dlp, also inside of values such as `node:/opt/node`.
    pub(super) fn all_in(args: &[String]) -> Vec<Self> {
        let (mut found, mut option) = (Vec::new(), "");
        for arg in args {
            let mut value = arg.as_str();
            if arg.starts_with('-') {
                (option, value) = arg.split_once('=').unwrap_or((arg, ""));
            }
            let usage = match option {
                "--cookies" => Usage::WrittenFile(COOKIES_HEAD),
                "--download-archive" | "--print-to-file" => Usage::WrittenFile(""),
                "--cache-dir" | "-P" | "--paths" => Usage::WrittenFolder,
                _ => Usage::Read,
            };
            // A value is one path that can have spaces, or else a command or a list of settings.
            let mut texts: Vec<&str> = match absolute(value) {
                Some(_) if usage != Usage::Read => vec![value],
                _ => value.split([':', ';', '=']).chain(value.split_whitespace()).chain([value]).collect(),
            };
            match option {
                "-n" | "--netrc" => texts.push("~/.netrc"),
                "--cookies-from-browser" => {
                    let browser = value.split([':', '+']).next().unwrap_or_default().to_lowercase();
                    texts.extend(BROWSERS.iter().filter(|(name, _)| *name == browser).map(|(_, path)| path));
                }
                _ => {}
            }
            for one in texts.into_iter().filter_map(absolute).map(|path| Self { path, usage }) {
                if !found.contains(&one) {
                    found.push(one);
                }
            }
        }
        found
    }

    /// Creates a missing file or folder that yt-dlp writes, because only existing ones can be allowed. yt-dlp reports a failure.
    pub(super) fn create(&self) {
        let _ = match self.usage {
            Usage::Read => Ok(()),
            Usage::WrittenFolder => fs::create_dir_all(&self.path),
            Usage::WrittenFile(text) => {
                fs::File::create_new(&self.path).and_then(|mut file| file.write_all(text.as_bytes()))
            }
        };
    }
}

/// `None` for relative paths, for the root folder, and for the rest of a link after its scheme.
fn absolute(text: &str) -> Option<PathBuf> {
    match text.strip_prefix("~/") {
        Some(rest) => env::home_dir().map(|home| home.join(rest)),
        None => (text.len() > 1 && text.starts_with('/') && !text.starts_with("//")).then(|| text.into()),
    }
}

fn system_paths() -> Vec<PathBuf> {
    let mut paths: Vec<PathBuf> = SYSTEM.into_iter().chain(PLUGINS).filter_map(absolute).collect();
    let values: Vec<_> = VARIABLES.into_iter().filter_map(env::var_os).collect();
    paths.extend(values.iter().flat_map(env::split_paths).filter(|path| path.is_absolute()));
    // This is often a link to a file in /run, which is replaced when the network changes.
    paths.extend(folder_of_target(Path::new("/etc/resolv.conf")));
    paths
}

/// A virtual environment, and the Python that it was made from.
fn python_paths(venv: &Path) -> Vec<PathBuf> {
    let settings = venv.join("pyvenv.cfg");
    let text = fs::read_to_string(&settings).unwrap_or_default();
    let home = text.lines().find_map(|line| line.strip_prefix("home = ")).map(PathBuf::from);
    let programs = home.into_iter().chain(folder_of_target(&venv.join("bin/python")));
    let installed =
        programs.flat_map(|bin| ["bin", "lib", "lib64", "ssl"].map(|name| bin.with_file_name(name)));
    // The files of an environment can be links to those of another one.
    installed.chain([venv.to_owned()]).chain(folder_of_target(&settings)).collect()
}

fn folder_of_target(link: &Path) -> Option<PathBuf> {
    Some(link.canonicalize().ok()?.parent()?.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_allow_the_paths_that_they_name() {
        let home = env::home_dir().unwrap();
        let read = |path: &str| vec![(home.join(path), Usage::Read)];
        for (args, expected) in [
            (vec!["--plugin-dirs", "/opt/plugins"], read("/opt/plugins")),
            (vec!["--js-runtimes=node:/opt/node"], read("/opt/node")),
            (
                vec!["--extractor-args", "pot:script_path=~/pot.js;base_url=http://a.example/b"],
                read("pot.js"),
            ),
            (vec!["--netrc", "-f", "bv/b", "--plugin-dirs", "/", "--plugin-dirs", "own"], read(".netrc")),
            (vec!["--cookies-from-browser", "Vivaldi+kwallet:Default"], read(".config/vivaldi")),
            (vec!["-P", "temp:/fast"], vec![("/fast".into(), Usage::WrittenFolder)]),
            (vec!["--cookies", "/a b/c:d"], vec![("/a b/c:d".into(), Usage::WrittenFile(COOKIES_HEAD))]),
        ] {
            let found = NamedPath::all_in(&args.iter().map(ToString::to_string).collect::<Vec<_>>());
            let found: Vec<_> = found.into_iter().map(|one| (one.path, one.usage)).collect();
            assert_eq!(found, expected, "{args:?}");
        }
    }
}
