//! Outputs replace only files of their own kind.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{FileTypeExt, PermissionsExt, symlink};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;
use wrack_sim::workloads::generated::{Kind, Shape};

use crate::program::{
    BLIND, Ran, TWO_SERVICES, files_below, generated_history, run_in, wrack, write,
};

wrack_cases::tests!("outputs.cases");

const EXPORT: &str = "export grafana wrack-out/two/reference/0";
const RESULT: &str = "wrack-out/two/reference/0";
/// A command with this many seeds only ends if it is refused.
const ENDLESS: &str = "--jobs 1 --seeds 0..1000000000";

pub fn project() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "two.toml", format!("{TWO_SERVICES}{BLIND}"));
    folder
}

pub fn go(folder: &TempDir, command: &str) -> Ran {
    run_in(folder, &Vec::from_iter(command.split(' ')))
}

pub fn read(folder: &TempDir, name: &str) -> String {
    fs::read_to_string(folder.path().join(name)).unwrap()
}

fn command(folder: &TempDir, words: &str) -> Command {
    let mut command = wrack();
    command.args(words.split(' ')).current_dir(folder);
    command
}

#[test]
#[ignore = "slow"]
fn a_flag_replaces_its_own_output_and_nothing_else() {
    let folder = project();
    go(&folder, "run two.toml").exits(0);
    write(&folder, "small.jsonl", generated_history(Shape::plain(Kind::Register, 4)));
    let mut commands = vec![
        "check small.jsonl --report".into(),
        "check small.jsonl --certificate".into(),
        "gate two.toml --seeds 0..1 --write-baseline".into(),
    ];
    let exports = ["openmetrics", "otlp", "grafana", "csv", "perfetto"];
    commands.extend(exports.map(|format| format!("export {format} {RESULT} --out")));
    // All exports share one file.
    let first_export = commands.len() - exports.len();
    let file_of = |index: usize| format!("file-{}", index.min(first_export));
    let mut files = Vec::from_iter((0..commands.len()).map(file_of));
    for (command, file) in commands.iter().zip(&files) {
        go(&folder, &format!("{command} {file}")).exits(0);
        go(&folder, &format!("{command} {file}")).exits(0);
    }
    files.extend([
        "two.toml".into(),
        format!("{RESULT}/history.jsonl"),
        format!("{RESULT}/result.json"),
    ]);
    for (command, own) in commands.iter().zip(&files) {
        for file in files.iter().filter(|file| *file != own) {
            let before = fs::read(folder.path().join(file)).unwrap();
            go(&folder, &format!("{command} {file}"))
                .exits(74)
                .eprints(&format!("{file}: refusing"));
            assert!(fs::read(folder.path().join(file)).unwrap() == before, "{command} {file}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn links_and_permissions_survive_a_second_gate() {
    let folder = project();
    let path = |name: &str| folder.path().join(name);
    fs::create_dir(path("wrack-gate")).unwrap();
    symlink("../job.md", path("wrack-gate/summary.md")).unwrap();
    symlink("shared.json", path("baseline.json")).unwrap();
    let gate = "gate two.toml --seeds 0..1 --write-baseline baseline.json";
    go(&folder, gate).exits(0);
    let modes = [("job.md", 0o600), ("shared.json", 0o666), ("wrack-gate/junit.xml", 0o640)];
    for (name, mode) in modes {
        fs::set_permissions(path(name), Permissions::from_mode(mode)).unwrap();
    }
    go(&folder, &format!("{gate} --baseline baseline.json")).exits(0);
    assert!(path("baseline.json").is_symlink() && path("wrack-gate/summary.md").is_symlink());
    for (name, mode) in modes {
        assert_eq!(path(name).metadata().unwrap().permissions().mode() & 0o777, mode, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn a_named_pipe_receives_the_output() {
    let folder = project();
    go(&folder, "run two.toml").exits(0);
    let pipe = folder.path().join("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let reader = Command::new("cat").arg(&pipe).stdout(Stdio::piped()).spawn().unwrap();
    go(&folder, &format!("{EXPORT} --out pipe")).exits(0);
    assert!(pipe.metadata().unwrap().file_type().is_fifo());
    assert_eq!(reader.wait_with_output().unwrap().stdout, go(&folder, EXPORT).out.as_bytes());
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn a_link_to_standard_output_appends_to_a_redirected_log() {
    let folder = project();
    go(&folder, "run two.toml").exits(0);
    symlink("/proc/self/fd/1", folder.path().join("stdout")).unwrap();
    let log = File::options().append(true).open(write(&folder, "log", "earlier\n")).unwrap();
    Ran::of(command(&folder, &format!("{EXPORT} --out stdout")).stdout(log)).exits(0);
    assert_eq!(read(&folder, "log"), format!("earlier\n{}", go(&folder, EXPORT).out));
}

/// Every write to a datagram socket without a peer fails, and not with the error of a closed pipe.
fn failing_log() -> std::os::fd::OwnedFd {
    std::os::unix::net::UnixDatagram::unbound().unwrap().into()
}

#[test]
#[ignore = "slow"]
fn a_log_that_cannot_be_written_gives_a_documented_exit_code() {
    let folder = project();
    let gate = "gate two.toml --seeds 0..1 --write-baseline baseline.json";
    for (words, code) in [(gate, 0), ("run absent.toml", 74), ("run --absent", 64)] {
        Ran::of(command(&folder, words).stderr(failing_log())).exits(code);
    }
    Ran::of(command(&folder, "list faults").stdout(failing_log()).stderr(failing_log())).exits(74);
}

/// A command that holds its locks until it is dropped, and is then killed.
struct Paused(Child);

impl Paused {
    fn once_it_wrote(mut command: Command, path: &Path) -> Self {
        let mut paused = Self(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
        while !path.exists() {
            assert!(paused.0.try_wait().unwrap().is_none(), "the command ended");
            std::thread::yield_now();
        }
        let id = paused.0.id().to_string();
        assert!(crate::program::kill().args(["-STOP", &id]).status().unwrap().success());
        paused
    }
}

impl Drop for Paused {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
#[ignore = "slow"]
fn runs_share_a_folder_unless_their_seeds_overlap() {
    let folder = project();
    let first = command(&folder, &format!("run two.toml {ENDLESS} --keep all"));
    let first = Paused::once_it_wrote(first, &folder.path().join(RESULT));
    go(&folder, "run two.toml --seed 7").exits(74).eprints("for seed 7 of two");
    go(&folder, "gate two.toml --out wrack-out").exits(74).eprints("another Wrack command");
    go(&folder, "run two.toml --seed 1000000000").exits(0);
    go(&folder, "run two.toml --variant blind_rmw").exits(0);
    drop(first);
    go(&folder, "run two.toml --seed 7").exits(0);
}

#[test]
#[ignore = "slow"]
fn a_running_sweep_cannot_be_resumed() {
    let folder = project();
    let sweep = format!("sweep two.toml {ENDLESS} --resume");
    let _first = Paused::once_it_wrote(
        command(&folder, &sweep),
        &folder.path().join("wrack-sweep/runs.jsonl"),
    );
    go(&folder, &format!("{sweep} --time-limit 1s")).exits(74).eprints("another Wrack command");
}

#[test]
#[ignore = "slow"]
fn a_title_stays_in_its_line() {
    let folder = project();
    let day = "title = 't'\nobjective = 'o'\n[[step]]\nscenario = 'two.toml'\ntitle = \"first\\n::error::second\\rthird\"\n";
    write(&folder, "day.toml", day);
    // The second day replaces the files of the first.
    for _ in 0..2 {
        go(&folder, "gameday run day.toml").exits(0).prints("first ::error::second third");
    }
}

#[test]
#[ignore = "slow"]
fn shrink_replaces_its_scenario_only_until_somebody_edits_it() {
    let folder = project();
    go(&folder, "run two.toml --variant blind_rmw --keep all").exits(0);
    let shrink = "shrink wrack-out/two/blind_rmw/0 --max-runs 3 --jobs 1 --out .";
    go(&folder, shrink).exits(0);
    let text = read(&folder, "two-blind_rmw.toml");
    write(&folder, "two-blind_rmw.toml", text.replace('\n', "\r\n"));
    go(&folder, shrink).exits(0);
    for edited in [format!("{text}# ask Ada\n"), text.replacen("title = \"", "title = \"Ada: ", 1)]
    {
        write(&folder, "two-blind_rmw.toml", &edited);
        go(&folder, shrink).exits(74).eprints("unedited");
        assert_eq!(read(&folder, "two-blind_rmw.toml"), edited);
    }
}

#[test]
#[ignore = "slow"]
fn a_gate_that_cannot_start_deletes_nothing() {
    let folder = project();
    write(
        &folder,
        "two.toml",
        format!("{TWO_SERVICES}\n[[slo]]\nmetric = 'latency'\nat_most = '1us'\n"),
    );
    write(&folder, "wrong.toml", "[workload]\nrate = 'fast'\n");
    write(&folder, "sweep/sweep.json", "{");
    go(&folder, "gate two.toml --seeds 0..1").exits(1);
    let before = files_below(&folder.path().join("wrack-gate"));
    for arguments in [
        "wrong.toml",
        "absent.toml",
        "sweep",
        "two.toml --policy wrong.toml",
        "two.toml --baseline wrong.toml",
        "two.toml --write-baseline wrong.toml",
        "two.toml --system wrong.toml",
        "two.toml --time-limit 1s",
    ] {
        let ran = go(&folder, &format!("gate {arguments}"));
        assert!(
            ran.code >= 64 && files_below(&folder.path().join("wrack-gate")) == before,
            "{ran}"
        );
    }
}
