//! Members that exit by themselves, and damage to their files. The system is `members.py`.

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use super::needs::{Need, lacks};
use super::time::retry_in_real_time;
use super::{program, run};
use crate::program::Ran;

wrack_cases::tests!("members.cases");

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
#[ignore = "slow"]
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
