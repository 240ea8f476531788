//! Late work, errors, assertions inside programs, and invariants that explain themselves. The system is `monitored.py`.

use std::fs;

use tempfile::TempDir;

use super::needs::{Need, lacks};
use super::time::retry_in_real_time;
use super::{program, run};

wrack_cases::tests!("monitored.cases");

/// Part of the cause of a value that went missing on its way.
pub(super) const LAST_TRACE: &str = "last trace";

const VERBOSE: &[&str] = &["run", "./case.toml", "-v"];

/// A folder with the scenario `case.toml`, whose clients use the kind `web`.
struct Project(TempDir);

impl Project {
    /// `keys` are those of `[system]`, and `more` follows the command of the service. `None` without namespaces.
    fn new(mode: &str, keys: &str, more: &str) -> Option<Self> {
        let text = format!(
            "title = 't'\nstory = 's'\nhypothesis = 'h'\n\
             workload = {{ name = 'append-set', clients = 3, keys = 1, rate = '40/s' }}\n\
             phases = {{ faults = '1s', quiet = '1s' }}\n\
             minimum = {{ ok_operations = 10, reads = 1, overlapping_pairs = 0, open_in_fault = 1 }}\n\
             [system]\ntime = 'virtual'\npromises = ['LOST']\n{keys}\n\
             [system.client]\nto = 'web'\nurl = 'http://{{address}}:8080'\ntimeout = '2s'\n\
             read = {{ request = 'GET /{{key}}' }}\nadd = {{ request = 'POST /{{key}}', body = '{{value}}' }}\n\
             [system.kinds.web]\nnodes = 1\n{}{more}",
            command(mode)
        );
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("case.toml"), text).unwrap();
        fs::write(folder.path().join("monitored.py"), include_str!("monitored.py")).unwrap();
        (!lacks(&[Need::Namespaces])).then_some(Self(folder))
    }

    fn change(&self, from: &str, to: &str) -> &Self {
        let text = self.read("case.toml");
        assert!(text.contains(from), "{from}");
        fs::write(self.0.path().join("case.toml"), text.replace(from, to)).unwrap();
        self
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    /// Runs a command as an ordinary user, checks its exit code and parts of its output, and returns that.
    #[track_caller]
    fn check(&self, words: &[&str], code: i32, parts: &[&str]) -> String {
        let ran = retry_in_real_time(words, code, || run(program(self.0.path(), true), words));
        let all = format!("{}{}", ran.out, ran.err);
        assert!(ran.code == code && parts.iter().all(|one| all.contains(one)), "{words:?}: {all}");
        all
    }
}

fn command(mode: &str) -> String {
    format!("command = 'python3 -S {{here}}/monitored.py {mode}'\n")
}

#[test]
#[ignore = "slow"]
fn the_wait_hides_no_read_that_is_not_linearizable() {
    let Some(project) = Project::new("late", "", "") else { return };
    project.change("keys = 1,", "keys = 1, mix = { add = 1, read = 0 },");
    let all =
        project.change("['LOST']", "['LIN', 'LOST']").check(VERBOSE, 1, &["Violates linearizable"]);
    let held = all.lines().find(|line| line.starts_with("  guarantees passed: "));
    assert!(held.is_some_and(|line| line.contains("no-lost-writes")), "{all}");
}
