//! Applications in their own terms. The system is `applications/shop.py`.

mod faults;
mod own;
mod replicas;
mod standbys;
mod start;
mod test_suite;
mod tls;
mod traffic;
mod untested;

use std::fs;
use std::path::PathBuf;

use tempfile::TempDir;

use super::needs::{Need, lacks};
use super::time::retry_in_real_time;
use super::{program, run};

const RUN: &str = "run ./case.toml";
const RESULT: &str = "wrack-out/case/reference/0";

/// A folder with `shop.py` and the scenario `case.toml`.
struct Shop(TempDir);

impl Shop {
    /// `None` if this machine cannot run it. `rest` begins inside `[system]`.
    fn new(workload: &str, rest: &str) -> Option<Self> {
        let shop = (!lacks(&[Need::Namespaces])).then(|| Self(tempfile::tempdir().unwrap()))?;
        let head = format!(
            "title = 'An application'\nstory = 'It serves.'\nhypothesis = 'It is right.'\n\
             workload = {{ name = '{workload}', clients = 3, keys = 2, rate = '20/s' }}\n\
             phases = {{ faults = '1500ms', quiet = '500ms' }}\n\
             minimum = {{ ok_operations = 5, reads = 0, overlapping_pairs = 0, open_in_fault = 0 }}\n\
             [system]\ntime = 'virtual'\n"
        );
        shop.write("shop.py", include_str!("applications/shop.py"));
        shop.write("case.toml", &(head + &rest.replace("SHOP", "python3 -S {here}/shop.py")));
        Some(shop)
    }

    fn path(&self, file: &str) -> PathBuf {
        self.0.path().join(file)
    }

    fn write(&self, file: &str, text: &str) {
        fs::create_dir_all(self.path(file).parent().unwrap()).unwrap();
        fs::write(self.path(file), text).unwrap();
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }

    fn log(&self, member: &str) -> String {
        self.read(&format!("{RESULT}/members/{member}.log"))
    }

    #[track_caller]
    fn edit(&self, old: &str, new: &str) -> &Self {
        let text = self.read("case.toml");
        assert!(text.contains(old), "{old}");
        self.write("case.toml", &text.replace(old, new));
        self
    }

    /// Runs a command as an ordinary user. Checks its exit code and parts of its output, and returns that.
    #[track_caller]
    fn expect(&self, command: &str, code: i32, parts: &[&str]) -> String {
        let words = Vec::from_iter(command.split(' '));
        let ran = retry_in_real_time(&words, code, || run(program(self.0.path(), true), &words));
        let output = ran.out + &ran.err;
        assert_eq!(ran.code, code, "{command}: {output}");
        parts.iter().for_each(|part| assert!(output.contains(part), "{part}\nis not in\n{output}"));
        output
    }
}
