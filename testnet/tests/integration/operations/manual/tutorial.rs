//! Follows the tutorial on two real nodes, and compares each command's output with the page.

use anyhow::{Result, ensure};
use horahora_testnet::cluster::{Node, PRODUCT_DEFAULTS, fixture};

use crate::support::repository::read;

/// Stands for any text in a line. Alone in its line, it stands for any number of lines.
const ANY: &str = "…";

/// A command of the page, with the lines below it.
struct Step<'a> {
    data_dir: &'a str,
    args: Vec<&'a str>,
    output: Vec<&'a str>,
}

#[tokio::test]
async fn two_nodes_print_what_the_tutorial_shows() {
    let (page, fixture) = (read("docs/TUTORIAL.md"), fixture().await.unwrap());
    let steps = steps(&page);
    assert!(steps.last().is_some_and(|step| step.args == ["safety"]), "the tutorial ends with `safety`");
    let (mut nodes, mut ticket) = (Vec::new(), String::new());
    for step in &steps {
        if let ["run", options @ ..] = step.args.as_slice() {
            // A test node needs a free port, and prints its links as JSON.
            let options = options.iter().copied().take_while(|option| *option != "--http");
            let options: Vec<_> = options.chain([PRODUCT_DEFAULTS]).collect();
            nodes.push((step.data_dir, Node::at_with(&fixture, &options).await.unwrap()));
            continue;
        }
        let (_, node) = nodes.iter().find(|(dir, _)| *dir == step.data_dir).unwrap();
        if matches!(step.args.as_slice(), ["follow" | "safety"] | [.., "--dry-run"]) {
            let is_shown = async || run(node, step, &ticket).await.map(|_| true);
            node.until("the command prints the tutorial's lines", is_shown).await.unwrap();
        } else {
            let printed = run(node, step, &ticket).await.unwrap();
            if step.args == ["invite"] {
                printed.lines().next().unwrap().clone_into(&mut ticket);
            }
        }
    }
}

#[test]
fn an_ellipsis_stands_for_text_or_for_lines() {
    assert!(lines_match(&["a … c", ANY, "d"], &["a b c", "x", "y", "d"]));
    assert!(lines_match(&["a", ANY], &["a"]));
    assert!(!lines_match(&["a … c"], &["a b c d"]));
    assert!(!lines_match(&["a"], &["a", "b"]));
}

fn steps(page: &str) -> Vec<Step<'_>> {
    let mut steps: Vec<Step<'_>> = Vec::new();
    for line in page.lines().filter_map(|line| line.strip_prefix("    ")) {
        if let Some(command) = line.strip_prefix("$ horahora --data-dir ") {
            let (data_dir, args) = command.split_once(' ').unwrap();
            steps.push(Step { data_dir, args: args.split(' ').collect(), output: Vec::new() });
        } else {
            steps.last_mut().unwrap().output.push(line);
        }
    }
    steps
}

/// Returns the output, or an error if it differs from the page.
async fn run(node: &Node, step: &Step<'_>, ticket: &str) -> Result<String> {
    let args: Vec<_> = step.args.iter().map(|&word| if word == "TICKET" { ticket } else { word }).collect();
    let done = node.cli(&args).await?;
    let printed = String::from_utf8([done.stdout, done.stderr].concat())?;
    let lines: Vec<_> = printed.lines().filter(|line| !line.is_empty()).collect();
    ensure!(
        done.status.success() && lines_match(&step.output, &lines),
        "docs/TUTORIAL.md must show what `{}` prints:\n{printed}",
        step.args.join(" ")
    );
    Ok(printed)
}

fn lines_match(patterns: &[&str], lines: &[&str]) -> bool {
    match (patterns, lines) {
        ([], _) => lines.is_empty(),
        ([ANY, rest @ ..], _) => (0..=lines.len()).any(|skipped| lines_match(rest, &lines[skipped..])),
        ([pattern, rest @ ..], [line, later @ ..]) => line_matches(pattern, line) && lines_match(rest, later),
        (_, []) => false,
    }
}

fn line_matches(pattern: &str, line: &str) -> bool {
    let Some((start, rest)) = pattern.split_once(ANY) else { return pattern == line };
    let Some(tail) = line.strip_prefix(start) else { return false };
    (0..=tail.len()).filter_map(|at| tail.get(at..)).any(|end| line_matches(rest, end))
}
