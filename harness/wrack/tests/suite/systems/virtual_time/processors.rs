//! The number of processors that programs see.

use std::fs;

use super::super::needs::{Need, lacks};
use super::{RUN, check, log, project, store, store_in_python};

const COUNT: &str = "import os\nprint('sees', {os.cpu_count(), len(os.sched_getaffinity(0)), \
    open('/proc/cpuinfo').read().count('processor'), open('/proc/stat').read().count('cpu') - 1}, flush=True)\n";

#[test]
#[ignore = "slow"]
fn programs_see_two_processors_unless_the_system_or_an_older_regression_says_otherwise() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    for (key, heading, count) in
        [("", "", 2), ("processors = 64", "", 64), ("", "seed = 0\nrevision = 21\n", 1)]
    {
        let system =
            store("python3 {here}/store.py").replace("nodes = 1", &format!("nodes = 1\n{key}"));
        let folder = project(&system, &format!("{COUNT}{}", store_in_python()), "");
        let file = folder.path().join("faults.toml");
        fs::write(&file, format!("{heading}{}", fs::read_to_string(&file).unwrap())).unwrap();
        // Without --seed, the regression would also run 90 variations.
        check(folder.path(), &[&RUN[..], &["--seed", "0"]].concat(), 0, "valid");
        let log = log(&folder);
        assert!(log.contains(&format!("sees {{{count}}}")), "{log}");
    }
}
