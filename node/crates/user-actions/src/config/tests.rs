//! Tests of the configuration as a whole.

use super::*;

#[test]
fn the_template_sets_nothing_and_all_its_settings_are_valid() {
    let dir = tempfile::tempdir().unwrap();
    write_template(dir.path()).unwrap();
    let config = Config::load(dir.path(), RunOptions::default()).unwrap();
    assert_eq!(config.http, SocketAddr::from(([127, 0, 0, 1], 8080)));
    assert!(config.mdns && config.settings.now().source.ytdlp_args.is_empty());
    let all = template().replace("# ", "").lines().skip(3).collect::<Vec<_>>().join("\n");
    std::fs::write(dir.path().join("config.toml"), all).unwrap();
    let config = Config::load(dir.path(), RunOptions::default()).unwrap();
    assert_eq!((config.name.as_str(), config.hosts.len()), ("attic", 2), "hosts includes https_host");
    assert_eq!(config.settings.now().source.ytdlp_args, ["--extractor-args", "youtube:lang=ja"]);
    let site = &config.settings.now().source.sites["nicovideo.jp"];
    assert_eq!((site.pause_s, site.bytes_per_s), (Some(3.0), Some(2_000_000)));
    assert_eq!(site.hours.unwrap().to_string(), "01:00-07:00");
}

#[test]
fn relative_folders_become_absolute() {
    let given = RunOptions { tools_dir: Some("tools".into()), ..RunOptions::default() };
    let config = Config::load(Path::new("some/data"), given).unwrap();
    assert!(config.tools_dir.is_absolute() && config.data_dir.is_absolute(), "{config:?}");
    assert!(config.data_dir.ends_with("some/data"));
}

#[test]
fn the_command_line_overrides_the_file_and_errors_are_reported() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("config.toml"), "name = \"file\"\nproxy = \"http://file:1\"").unwrap();
    let given = RunOptions { name: Some("given".to_owned()), ..RunOptions::default() };
    let config = Config::load(dir.path(), given).unwrap();
    assert_eq!(
        (config.name.as_str(), config.settings.now().source.proxy.as_deref()),
        ("given", Some("http://file:1"))
    );
    let quote = RunOptions { ytdlp_args: Some("--a 'b".to_owned()), ..RunOptions::default() };
    assert!(matches!(Config::load(dir.path(), quote), Err(ConfigError::YtdlpArgs(_))));
    let proxy = RunOptions { proxy: Some("nonsense".to_owned()), ..RunOptions::default() };
    assert!(matches!(Config::load(dir.path(), proxy), Err(ConfigError::Proxy(_))));
    std::fs::write(dir.path().join("config.toml"), "nmae = \"typo\"").unwrap();
    let typo = Config::load(dir.path(), RunOptions::default()).unwrap_err();
    assert!(typo.to_string().contains("line 1") && typo.to_string().contains("nmae"), "{typo}");
}

#[test]
fn some_settings_apply_at_once_and_the_others_are_listed() {
    let dir = tempfile::tempdir().unwrap();
    let write = |text: &str| std::fs::write(dir.path().join("config.toml"), text).unwrap();
    let given = RunOptions { up_kb_s: Some(100), ..RunOptions::default() };
    let config = Config::load(dir.path(), given).unwrap();
    write("up_kb_s = 200\ndown_kb_s = 300\nav1 = true\n[sites.\"a.example\"]\npause_s = 2.0\n");
    config.reload().unwrap();
    let now = config.settings.now();
    assert_eq!(
        (now.up, now.down),
        (Some(100_000), Some(300_000)),
        "the command line still overrides the file"
    );
    assert!(now.source.sites.contains_key("a.example"));
    assert_eq!(config.waiting().unwrap(), ["av1"]);
    write("down_kb_s = much");
    assert!(config.reload().is_err());
    assert_eq!(config.settings.now().down, Some(300_000), "an invalid file changes nothing");
}
