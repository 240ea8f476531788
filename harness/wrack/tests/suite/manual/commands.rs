//! The page of commands, from their help.

use super::{anchor, cell, is_current};
use crate::program::{Ran, wrack};

const INTRODUCTION: &str = "\
# Commands

`wrack help COMMAND` prints each entry with more details. See also the [exit codes](../results.md#exit-codes) and the
[environment variables](#environment-variables).
";

const VARIABLES: &str = "\
## Environment variables

| variable | sets |
|---|---|
| `WRACK_IMAGES`, `WRACK_IMAGE_MEGABYTES`, `WRACK_PULL` | the [cache of images](../../guides/images.md#where-images-come-from) |
| `WRACK_SNAPSHOT_MB` | the memory for [snapshots](../../concepts/virtual-time.md#snapshots) |
| `WRACK_STRACE` | the members whose [system calls are logged](../../guides/troubleshooting.md#the-system-calls-of-a-member) |
| `WRACK_PROGRAM` | how printed commands start, such as `cargo wrack` |
| `NO_COLOR` | output without colours |
";

/// A line of help that is indented this far continues an entry.
const CONTINUATION: &str = "\n        ";

fn help(command: &str) -> String {
    let words = command.split_whitespace().chain(["-h"]);
    Ran::of(wrack().args(words).env_remove("COLUMNS")).exits(0).out.clone()
}

/// The indented entries of a help text: each command, argument or flag with its meaning.
fn entries(help: &str) -> Vec<(String, String)> {
    let entry = |line: &str| {
        let (name, meaning) = line.trim().split_once("  ").unwrap_or((line, ""));
        (cell(name), cell(meaning))
    };
    let joined = help.replace(CONTINUATION, "  ");
    let all = joined.lines().filter(|line| line.starts_with("  ")).map(entry);
    all.filter(|(name, _)| !["help", "-h, --help", "-V, --version"].contains(&&**name)).collect()
}

/// The overview gives the common commands a line each, and lists the others after a label.
pub fn commands() -> Vec<String> {
    let overview = help("");
    let common = entries(&overview).into_iter().map(|(name, _)| name);
    let labelled = overview.lines().filter_map(|line| line.split_once(": "));
    let lists = labelled.filter(|(label, _)| *label != "Usage" && !label.starts_with(' '));
    common.chain(lists.flat_map(|(_, list)| list.split(',').map(cell))).collect()
}

fn section(command: &str) -> String {
    let help = help(command);
    let (about, rest) = help.split_once("\n\nUsage: ").unwrap();
    let (usage, rest) = rest.split_once("\n\n").unwrap();
    let level = "#".repeat(1 + command.split(' ').count());
    let heading = format!("{level} {command}\n\n{}.\n\n", cell(about));
    let entries = entries(rest).into_iter();
    if rest.starts_with("Commands:") {
        let parts: String =
            entries.map(|(name, _)| section(&format!("{command} {name}"))).collect();
        return heading + &parts;
    }
    let rows: String =
        entries.map(|(name, meaning)| format!("| `{name}` | {meaning} |\n")).collect();
    format!("{heading}    {usage}\n\n| argument | meaning |\n|---|---|\n{rows}\n")
}

#[test]
#[ignore = "slow"]
fn the_page_of_commands_is_their_help() {
    let commands = commands();
    let links = Vec::from_iter(commands.iter().map(|name| format!("[{name}](#{})", anchor(name))));
    let sections: String = commands.iter().map(|name| section(name)).collect();
    let page = format!("{INTRODUCTION}\n{}\n\n{sections}{VARIABLES}", links.join(" · "));
    is_current("commands.md", &page);
}
