//! Checks the container files without a container engine. docker-compose and hadolint parse them, and all named files,
//! options and variables must exist.

use std::{collections::BTreeSet, fs, path::Path, process::Command, sync::LazyLock};

use horahora_testnet::cluster::{binary, shared_dir, tools};
use serde_json::{Value, json};

use crate::support::{
    containers::{program, read_compose, read_yaml},
    repository::{root, run},
};

const NODES: [(&str, u16); 4] = [("hinoki", 8091), ("sugi", 8092), ("tsubaki", 8093), ("sakura", 8094)];
const PLUGIN: &str = "testnet/fixture-plugin";

static COMPOSE: LazyLock<Value> = LazyLock::new(|| read_compose("docker-compose.yml"));

/// Services that start without `--profile`.
fn services() -> impl Iterator<Item = (&'static str, &'static Value)> {
    let all = COMPOSE["services"].as_object().unwrap().iter();
    all.filter(|(_, service)| service["profiles"].is_null()).map(|(name, service)| (name.as_str(), service))
}

#[test]
fn compose_starts_four_nodes_of_one_image() {
    let services = &COMPOSE["services"];
    let names: BTreeSet<&str> = self::services().map(|(name, _)| name).collect();
    assert_eq!(names, BTreeSet::from(["fixture", "hinoki", "sakura", "sugi", "tsubaki"]));
    assert_eq!(services["hinoki"]["build"], build("node"));
    for (name, port) in NODES {
        let node = &services[name];
        assert_eq!(node["image"], "horahora:dev", "{name}");
        assert_eq!(node["ports"], json!([format!("127.0.0.1:{port}:{port}/tcp")]), "{name}");
        let plugin = format!("{}:/fixture-plugin:ro", root().join(PLUGIN).display());
        assert_eq!(node["volumes"], json!([format!("{name}:/data:rw"), "tools:/tools:rw", plugin]), "{name}");
        let command = words(&node["command"]);
        assert_eq!(command[0], "run", "{name}");
        assert_eq!(value_of(&command, "--name"), Some(name));
        assert_eq!(value_of(&command, "--hosts"), Some(name));
        assert_eq!(value_of(&command, "--http"), Some(format!("0.0.0.0:{port}").as_str()));
        let peer = value_of(&command, "--peer");
        let known = if name == "sakura" { "/dns4/tsubaki/tcp/4150" } else { "/dns4/hinoki/tcp/4150" };
        assert_eq!(peer, (name != "hinoki").then_some(known), "{name}");
        assert_eq!(node["environment"]["HORAHORA_FAILURE_DOMAIN"], name);
        // The login link must work outside the container, and its host name inside.
        assert_eq!(node["environment"]["HORAHORA_API"], format!("http://{name}.localhost:{port}"));
        assert_eq!(node["extra_hosts"], json!([format!("{name}.localhost:127.0.0.1")]));
    }
    for member in ["sugi", "tsubaki", "sakura"] {
        let member = &services[member];
        assert!(member["build"].is_null() && member["pull_policy"] == "never", "{member}");
    }
}

#[test]
fn compose_lets_the_nodes_reach_the_fake_sites() {
    let fixture = &COMPOSE["services"]["fixture"];
    assert_eq!((&fixture["image"], &fixture["build"]), (&json!("horahora-testnet:dev"), &build("testnet")));
    assert!(fixture["ports"].is_null(), "the fake sites are for the nodes only");
    assert_eq!(fixture["volumes"], json!(["samples:/samples:rw"]));
    let command = words(&fixture["command"]);
    assert_eq!(value_of(&command, "--bind"), Some("0.0.0.0"));
    assert_eq!(value_of(&command, "--media"), Some("/samples"));
    assert_eq!(value_of(&command, "--site-port"), Some("9080"));
    let proxy = format!("http://fixture:{}", value_of(&command, "--proxy-port").unwrap());
    for (name, _) in NODES {
        let environment = &COMPOSE["services"][name]["environment"];
        assert_eq!(environment["HORAHORA_PROXY"], proxy);
        let arguments = environment["HORAHORA_YTDLP_ARGS"].as_str().unwrap();
        assert_eq!(arguments, "--no-check-certificates --plugin-dirs /fixture-plugin");
        assert_eq!(environment["HORAHORA_ALLOW_PRIVATE_SOURCES"], "true");
    }
    assert!(root().join(PLUGIN).join("horahora_fixture/yt_dlp_plugins/extractor/fixtube.py").exists());
    let volumes: BTreeSet<&String> = COMPOSE["volumes"].as_object().unwrap().keys().collect();
    assert_eq!(Vec::from_iter(volumes), ["hinoki", "sakura", "samples", "sugi", "tools", "tsubaki"]);
}

#[test]
fn compose_and_image_use_real_options() {
    let run_help = run(Command::new(binary().unwrap()).args(["run", "--help"]));
    let testnet = env!("CARGO_BIN_EXE_testnet");
    let fixture_help = run(Command::new(testnet).args(["fixture", "--help"]));
    for (name, service) in services() {
        let help = if name == "fixture" { &fixture_help } else { &run_help };
        for flag in words(&service["command"]).into_iter().filter(|word| word.starts_with("--")) {
            assert!(help.contains(&format!(" {flag}")), "{name} is given {flag}, which is no option");
        }
        for (variable, _) in service["environment"].as_object().into_iter().flatten() {
            assert!(help.contains(&format!("[env: {variable}=")), "{name} is given {variable}");
        }
    }
    let environment: Vec<String> =
        instructions().into_iter().filter_map(|line| argument(&line, "ENV")).collect();
    let names: Vec<&str> = environment
        .iter()
        .flat_map(|line| line.split_whitespace())
        .filter_map(|pair| pair.split('=').next())
        .collect();
    assert_eq!(names, ["HORAHORA_DATA_DIR", "HORAHORA_HTTP"]);
    for name in names {
        assert!(
            run_help.contains(&format!("[env: {name}=")),
            "node/Dockerfile sets {name}, which is no option"
        );
    }
}

#[test]
fn dockerfile_copies_only_files_that_exist() {
    let text = fs::read_to_string(root().join("node/Dockerfile")).unwrap();
    assert!(!text.contains("latest"), "node/Dockerfile pins every image");
    let ignore = fs::read_to_string(root().join(".dockerignore")).unwrap();
    let mut stages: Vec<String> = vec![];
    for line in instructions() {
        if let Some(from) = argument(&line, "FROM") {
            let (image, stage) = from.split_once(" AS ").expect("every stage has a name");
            let pinned = image
                .split_once(':')
                .is_some_and(|(_, tag)| tag.contains("bookworm") || tag.contains("trixie"));
            assert!(
                pinned || stages.iter().any(|stage| stage == image),
                "{image} is no stage and not pinned"
            );
            stages.push(stage.to_owned());
        }
        let Some(copy) = argument(&line, "COPY") else { continue };
        let mut words: Vec<&str> = copy.split_whitespace().collect();
        if let Some(stage) = words[0].strip_prefix("--from=") {
            assert!(stages.iter().any(|known| known == stage), "{line}: {stage} is no earlier stage");
            continue;
        }
        words.pop();
        for source in words {
            assert!(root().join(source).exists(), "{line}: {source} is not there");
            let top = source.split('/').next().unwrap();
            assert!(ignore.contains(&format!("\n!{top}\n")), ".dockerignore keeps {source} out");
        }
    }
    assert_eq!(stages, ["npm", "base", "build", "testnet", "node"]);
}

#[tokio::test]
async fn tools_command_installs_the_tools() {
    tools().await.unwrap();
    let dir = shared_dir().unwrap().join("tools");
    let ask = |dir: &Path| {
        let mut horahora = Command::new(binary().unwrap());
        horahora.args(["tools", "--json", "--tools-dir"]).arg(dir).output().unwrap()
    };
    let output: Value = serde_json::from_slice(&ask(&dir).stdout).unwrap();
    assert_eq!(output["dir"].as_str().map(Path::new), Some(dir.as_path()));
    for tool in horahora_system::tools::NAMES {
        assert!(output["versions"][tool].is_string(), "{output}");
    }
    let refused = ask(Path::new("/dev/null/tools"));
    let stderr = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && stderr.contains("could not create"), "{stderr}");
    assert!(!stderr.contains("Retrying in"), "a command does not try again: {stderr}");
}

fn build(target: &str) -> Value {
    json!({ "context": root(), "dockerfile": "node/Dockerfile", "target": target })
}

/// All instructions of the Dockerfile, each on one line.
fn instructions() -> Vec<String> {
    let text = fs::read_to_string(root().join("node/Dockerfile")).unwrap();
    let lines: Vec<&str> = text.lines().filter(|line| !line.starts_with('#')).collect();
    lines.join("\n").replace("\\\n", " ").lines().map(str::to_owned).collect()
}

fn argument(line: &str, instruction: &str) -> Option<String> {
    Some(line.strip_prefix(instruction)?.strip_prefix(' ')?.trim().to_owned())
}

fn words(list: &Value) -> Vec<&str> {
    list.as_array().unwrap().iter().map(|word| word.as_str().unwrap()).collect()
}

fn value_of<'a>(command: &[&'a str], flag: &str) -> Option<&'a str> {
    command.iter().position(|word| *word == flag).map(|at| command[at + 1])
}

#[test]
fn monitoring_configuration_names_the_nodes_and_their_tokens() {
    let all = COMPOSE["services"].as_object().unwrap();
    for (name, service) in all.iter().filter(|(_, service)| !service["profiles"].is_null()) {
        let image = service["image"].as_str().unwrap();
        assert!(
            image.split_once(':').is_some_and(|(_, tag)| tag != "latest"),
            "{name}: {image} is not pinned"
        );
        for volume in service["volumes"].as_array().into_iter().flatten() {
            let source = volume.as_str().unwrap().split(':').next().unwrap();
            let there =
                source == "/var/run/docker.sock" || !source.starts_with('/') || Path::new(source).exists();
            assert!(there, "{name}: {source} is not there");
        }
    }
    let asked = &read_yaml(&root().join("docs/examples/compose/prometheus.yml"))[0]["scrape_configs"];
    for ((name, port), asks) in NODES.iter().zip(asked.as_array().unwrap()) {
        assert_eq!(asks["static_configs"][0]["targets"], json!([format!("{name}:{port}")]));
        assert_eq!(asks["authorization"]["credentials_file"], format!("/nodes/{name}/api-token"));
        let volumes = words(&all["prometheus"]["volumes"]);
        assert!(volumes.contains(&format!("{name}:/nodes/{name}:ro").as_str()), "{volumes:?}");
    }
}

#[test]
fn kubernetes_starts_nodes_with_real_options() {
    let all = read_yaml(&root().join("docs/examples/kubernetes.yml"));
    let set = all.iter().find(|one| one["kind"] == "StatefulSet").unwrap();
    let (name, node) = (&set["metadata"]["name"], &set["spec"]["template"]["spec"]["containers"][0]);
    let help = run(Command::new(binary().unwrap()).args(["run", "--help"]));
    let args = words(&node["args"]);
    for flag in args.iter().filter(|word| word.starts_with("--")) {
        assert!(help.contains(&format!(" {flag}")), "{flag} is no option");
    }
    let service = set["spec"]["serviceName"].as_str().unwrap();
    let first = format!("/dns4/{}-0.{service}/tcp/4150", name.as_str().unwrap());
    assert_eq!(value_of(&args, "--peer"), Some(first.as_str()));
    assert!(all.iter().any(|one| one["kind"] == "Service" && one["metadata"]["name"] == service));
}

#[test]
fn the_examples_for_one_home_node_agree() {
    let home = &read_yaml(&root().join("docs/examples/home.yml"))[0]["services"]["horahora"];
    assert_eq!(home["network_mode"], "host");
    assert!(home["logging"].is_null(), "Synology shows the login link only with its own log driver");
    // node/release/finish.sh replaces this name.
    assert_eq!(home["image"], "horahora:dev");
    let address = home["environment"]["HORAHORA_HTTP"].as_str().unwrap();
    let port = address.strip_prefix("0.0.0.0:").expect("other devices can open the web interface");
    let unraid = fs::read_to_string(root().join("docs/examples/unraid.xml")).unwrap();
    for part in
        [">horahora:dev<", ">host<", "\"/data/blobs\"", &format!(">{address}<"), &format!("[PORT:{port}]")]
    {
        assert!(unraid.contains(part), "unraid.xml lacks {part}");
    }
}

#[test]
fn the_example_for_docker_desktop_publishes_its_ports_and_keeps_its_data_outside_docker() {
    let compose = read_compose("docs/examples/desktop.yml");
    let node = &compose["services"]["horahora"];
    // node/release/finish.sh replaces this name.
    assert_eq!(node["image"], "horahora:dev");
    assert_eq!(node["environment"]["HORAHORA_HTTP"], "0.0.0.0:8150");
    let node_port = |protocol: &str| json!({ "protocol": protocol, "published": 4150, "target": 4150 });
    assert_eq!(node["ports"], json!(["127.0.0.1:8150:8150/tcp", node_port("tcp"), node_port("udp")]));
    let data = format!("{}:/data:rw", root().join("docs/examples/data").display());
    assert_eq!(node["volumes"], json!([data, "tools:/tools:rw"]));
    let help = run(Command::new(binary().unwrap()).args(["run", "--help"]));
    for variable in node["environment"].as_object().unwrap().keys() {
        assert!(help.contains(&format!("[env: {variable}=")), "{variable} is no option");
    }
}

#[test]
fn a_pre_release_does_not_become_the_latest_image() {
    let script = r#"cp -r --parents node/release "$1"
        cd "$1"
        echo "version = \"$2\"" >Cargo.toml
        mkdir -p target/publish && gzip </dev/null | tee target/publish/horahora-"$2"-image-{amd64,arm64}.tar.gz >/dev/null
        buildah() { [ "$2" != push ] || echo "${*: -1}"; }
        export -f buildah
        bash node/release/push.sh oci:image"#;
    for (version, pushed) in
        [("1.0.0", "oci:image:1.0.0\noci:image:latest"), ("1.0.0-rc.1", "oci:image:1.0.0-rc.1")]
    {
        let dir = tempfile::tempdir().unwrap();
        let output = run(Command::new("bash").args(["-ec", script, "bash"]).arg(dir.path()).arg(version));
        assert_eq!(output.trim(), pushed);
    }
}

#[test]
fn dockerfile_passes_hadolint() {
    run(Command::new(program("hadolint")).args(["--no-color", "node/Dockerfile"]));
}
