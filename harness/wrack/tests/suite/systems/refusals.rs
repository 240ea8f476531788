//! A machine that refuses what running systems need, as the filter of a container does.

use std::process::Command;

use super::needs::{Need, lacks};
use crate::program::{Ran, run_in, wrack};

#[test]
#[ignore = "slow"]
fn a_refused_call_is_named_with_its_remedy() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    run_in(&folder, &["new", "--service", "store"]).exits(0);
    for (number, what) in [
        ("101", "`ptrace`"),
        ("135", "`personality`"),
        ("438", "`pidfd_getfd`"),
        ("272", "namespaces"),
    ] {
        let mut python = Command::new("python3");
        python.args(["-c", include_str!("refuse.py"), number]).arg(wrack().get_program());
        python.args(["run", "search/store", "--system", "store.toml", "--time", "virtual"]);
        Ran::of(python.current_dir(&folder).env("KUBERNETES_SERVICE_HOST", "127.0.0.1"))
            .exits(2)
            .eprints(&format!("this system refuses {what}"))
            .eprints("privileged: true");
    }
}
