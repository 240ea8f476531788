//! Members that exit by themselves, and damage to their files. The system is `members.py`.

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use super::needs::{Need, lacks};
use super::time::retry_in_real_time;
use super::{program, run};
use crate::program::Ran;

const STORE_LOSES: &str = "store loses";

const RUN: [&str; 2] = ["run", "./case.toml"];
const RESULT: &str = "wrack-out/case/reference/0";

/// A folder with the scenario `case.toml`, whose clients use the kind `store`.
pub(super) struct Project(TempDir);

impl Project {
    /// `more` follows the command of the store: its other keys, and further sections.
    pub fn new(mode: &str, more: &str) -> Self {
        let text = format!(
            "title = 't'\nstory = 's'\nhypothesis = 'h'\n\
             workload = {{ name = 'register', clients = 3, keys = 8, rate = '30/s' }}\n\
             phases = {{ faults = '2s', quiet = '1s' }}\n\
             minimum = {{ ok_operations = 10, reads = 1, overlapping_pairs = 0, open_in_fault = 1 }}\n\
             guarantee = [{{ code = 'EXIT', within = '1s' }}]\n\
             [system]\ntime = 'virtual'\n\
             [system.client]\nto = 'store'\nurl = 'http://{{address}}:8080'\ntimeout = '2s'\n\
             read = {{ request = 'GET /{{key}}' }}\nwrite = {{ request = 'PUT /{{key}}/{{value}}' }}\n\
             [system.kinds.store]\nnodes = 1\n{}{more}",
            command(mode)
        );
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("case.toml"), text).unwrap();
        fs::write(folder.path().join("members.py"), include_str!("members.py")).unwrap();
        Self(folder)
    }

    pub fn folder(&self) -> &Path {
        self.0.path()
    }

    pub fn change(&self, from: &str, to: &str) -> &Self {
        fs::write(self.0.path().join("case.toml"), self.read("case.toml").replace(from, to))
            .unwrap();
        self
    }

    pub fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    /// Runs a command as an ordinary user, and checks its exit code and parts of its output.
    #[track_caller]
    pub fn check(&self, words: &[&str], code: i32, parts: &[&str]) -> Ran {
        let ran = retry_in_real_time(words, code, || run(program(self.0.path(), true), words));
        let all = format!("{}{}", ran.out, ran.err);
        assert!(
            ran.code == code && parts.iter().all(|part| all.contains(part)),
            "{words:?}: {all}"
        );
        ran
    }
}

fn command(mode: &str) -> String {
    format!("command = 'python3 -S {{here}}/members.py {mode}'\n")
}

pub(super) fn fault(kind: &str, target: &str, settings: &str) -> String {
    format!("[[fault]]\nkind = '{kind}'\ntarget = '{target}'\nat = '1s'\n{settings}\n")
}

#[test]
fn an_exit_without_a_fault_is_an_anomaly_even_with_code_0() {
    if !lacks(&[Need::Namespaces]) {
        let parts = ["store exited with code 0 at 0.", "although no fault preceded it"];
        Project::new("hasty", "").check(&RUN, 1, &parts);
    }
}

#[test]
fn tier_ci_a_member_that_exits_after_a_fault_is_restarted_unless_that_is_forbidden() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let database = format!("[system.kinds.db]\nnodes = 1\n{}", command("trusts"));
    let project = Project::new("watches", &(database + &fault("crash", "db", "for = '300ms'")));
    let told = ["store exited with code 3 at 1.0", "was restarted", "| the database has gone"];
    project.check(&RUN, 0, &told);
    for file in ["result.json", "report.html"] {
        assert!(project.read(&format!("{RESULT}/{file}")).contains("the database has gone"));
    }
    project.change("[system.kinds.db]", "restart = 'no'\n[system.kinds.db]");
    project.check(
        &RUN,
        1,
        &["after the crash at 1.000 s, and stayed down", "deterministic: a rerun matched"],
    );
    project.check(&["keep", RESULT, "--out", "kept", "--max-runs", "0"], 0, &[]);
    project.check(
        &["gate", "kept/001-case.toml"],
        1,
        &["new violation of no-unexpected-exits (EXIT)"],
    );
}

#[test]
fn a_member_that_cannot_stay_up_is_an_anomaly_in_real_time_too() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = Project::new("locks", &fault("crash", "store", "for = '1s'"));
    let reason = "it logged: fatal: an earlier process has left a file";
    let parts = ["signal SIGABRT", "kept exiting after the faults ended", reason, "| frame 19"];
    project.check(&[&RUN[..], &["--time", "real", "-v"]].concat(), 1, &parts);
}

#[test]
fn tier_ci_after_damage_a_member_may_refuse_to_start_but_not_serve_wrong_data() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let refusal = ["stays down, as it may", "not judged: liveness and no-lost-writes"];
    let rot = Project::new("checks", &fault("bit-rot", "store", ""));
    rot.check(&RUN, 0, &[&refusal[..], &["flipped at offset", " of log"]].concat());
    Project::new("checks", &fault("disk-error", "store", "for = '500ms'")).check(&RUN, 0, &refusal);
    let torn = Project::new("trusts", &fault("bit-rot", "store", "damage = 'torn'\nrecords = 20"));
    torn.check(
        &RUN,
        1,
        &["store has log truncated at offset", "linearizable", "deterministic: a rerun matched"],
    );
}

#[test]
fn a_lost_disk_has_only_the_files_of_the_description() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let keys = "restart = 'false'\nfiles.settings = 'x'\n".to_owned();
    let project = Project::new("checks", &(keys + &fault("disk-loss", "store", "for = '200ms'")));
    project.change("keys = 8", "keys = 40");
    project.check(
        &[&RUN[..], &["--time", "real", "-v"]].concat(),
        1,
        &[&format!("{STORE_LOSES} all its files")],
    );
    let log = project.read(&format!("{RESULT}/members/store.log"));
    assert_eq!(log.matches("starts with ['settings']\n").count(), 2, "{log}");
}

#[test]
fn damage_is_drawn_only_for_members_that_tolerate_it() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let cache = format!("[system.kinds.cache]\nnodes = 1\n{}#", command("trusts"));
    let swarm = "\n[swarm]\nfaults = ['disk-loss']\nabsent = '0%'\n";
    let project = Project::new("checks", &(cache + swarm));
    project.check(&RUN, 65, &["case.toml:", "add `tolerates = [\"disk-loss\"]`"]);
    let ran = project.change("#", "tolerates = ['disk-loss']").check(&RUN, 0, &["cache loses all"]);
    assert!(!ran.out.contains(STORE_LOSES), "{}", ran.out);
}

#[test]
fn few_open_operations_are_enough_only_if_the_fault_keeps_clients_waiting() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let project = Project::new("trusts", &fault("pause", "store", "for = '1s'"));
    project.change("open_in_fault = 1", "open_in_fault = 50").check(&RUN, 0, &["valid"]);
    project.change("kind = 'pause'", "kind = 'clock-step'\noffset = '+1s'");
    let ran = run(program(project.0.path(), true), &RUN);
    assert!(ran.code == 2 && ran.out.contains("(`open_in_fault` in `[minimum]`)"), "{}", ran.out);
}
