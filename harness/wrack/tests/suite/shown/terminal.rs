//! Colour, wrapping and length of terminal output.

use std::path::Path;
use std::process::Command;

use anstream::adapter::strip_str;

use crate::program::{BLIND, Ran, TWO_SERVICES, root, run, wrack, write};

const RED: &str = "\x1b[31m";
const GREEN: &str = "\x1b[32m";
const FAILING: [&str; 4] = ["run", "a.toml", "--variant", "blind_rmw"];

/// The program with a pseudo-terminal of this width as its standard output.
fn on_terminal(folder: &Path, columns: usize) -> Command {
    let mut command = Command::new("python3");
    command.args(["-c", include_str!("terminal.py"), &columns.to_string()]);
    command.arg(wrack().get_program()).current_dir(folder);
    command.env("WRACK_PROGRAM", "wrack").env("TERM", "xterm");
    command.env_remove("NO_COLOR").env_remove("CLICOLOR").env_remove("CLICOLOR_FORCE");
    command
}

fn project() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "a.toml", format!("{TWO_SERVICES}{BLIND}"));
    folder
}

fn words(text: &str) -> Vec<&str> {
    text.split_whitespace().collect()
}

fn lines_wider_than(columns: usize, text: &str) -> Vec<&str> {
    text.lines().filter(|line| line.chars().count() > columns).collect()
}

#[test]
fn a_failure_is_red_and_fits_one_screen() {
    let folder = project();
    let ran = Ran::of(on_terminal(folder.path(), 100).args(FAILING));
    ran.exits(0).prints(&format!("{RED}INVALID\x1b[0m: "));
    let text = strip_str(&ran.out).to_string();
    assert!(text.lines().count() <= 24 && lines_wider_than(100, &text).is_empty(), "{text}");
}

#[test]
fn a_narrow_terminal_has_the_words_of_a_pipe_and_keeps_the_command_whole() {
    let folder = project();
    let piped = Ran::of(wrack().current_dir(&folder).env_remove("NO_COLOR").args(FAILING)).out;
    let narrow = Ran::of(on_terminal(folder.path(), 50).env("NO_COLOR", "1").args(FAILING)).out;
    assert!(!piped.contains('\x1b') && lines_wider_than(50, &piped).len() > 2, "{piped}");
    assert_eq!(words(&narrow), words(&piped));
    let command = "  replay  wrack run a.toml --variant blind_rmw --seed 0";
    assert_eq!(lines_wider_than(50, &narrow), [command]);
}

#[test]
fn a_users_text_is_not_taken_for_a_result() {
    let folder = project();
    write(&folder, "FAIL.toml", TWO_SERVICES);
    let ran =
        Ran::of(on_terminal(folder.path(), 100).args(["run", "FAIL.toml", "--seeds", "0..2"]));
    ran.exits(0).prints(&format!("{GREEN}PASS\x1b[0m FAIL: valid in 2 of 2 seeds"));
    assert!(!ran.out.contains(RED), "{ran}");
}

#[test]
fn a_list_fits_the_terminal_but_json_is_never_wrapped() {
    let piped = run(&["list", "faults"]).out;
    for columns in [40, 80] {
        let ran = Ran::of(on_terminal(&root(), columns).args(["list", "faults"]));
        let text = strip_str(&ran.out).to_string();
        assert!(lines_wider_than(columns, &text).is_empty(), "{text}");
        assert_eq!(words(&text), words(&piped));
    }
    let json = ["list", "faults", "--format", "json"];
    assert_eq!(Ran::of(on_terminal(&root(), 40).args(json)).out, run(&json).out);
}

#[test]
fn the_program_alone_suggests_a_first_command() {
    run(&[]).exits(64).eprints("\n  wrack run raft/leader-isolated --variant stale_local_read\n");
}
