//! When images are pulled or built, and what comes of a registry that fails.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use super::super::needs::{Need, lacks};
use super::Project;
use super::sources::small;
use crate::program::Ran;

/// What a run says if its image has arrived.
const ARRIVED: &str = "cannot run entry.sh";

/// A project with `registry.py`.
struct Served {
    project: Project,
    registry: Child,
    host: String,
}

impl Served {
    fn new() -> Self {
        let project = small();
        let system = "[system]\ncompose = 'compose.yaml'\ntime = 'virtual'\n[system.client]\nurl = 'http://{address}'\n\
                      read.request = 'GET /{key}'\nwrite.request = 'PUT /{key}/{value}'";
        project.write("system.toml", system);
        let mut python = Command::new("python3");
        python.args(["-c", include_str!("registry.py")]).current_dir(project.path("image"));
        let mut registry = python.stdout(Stdio::piped()).spawn().unwrap();
        let host = BufReader::new(registry.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        Self { project, registry, host }
    }

    fn run(&self, name: &str, keys: &str) -> Ran {
        let service = format!("services:\n  n1: {{ image: '{}/{name}', {keys} }}", self.host);
        self.project.write("compose.yaml", &service);
        self.project.run(&[])
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        let _ = self.registry.kill().and_then(|()| self.registry.wait());
    }
}

#[test]
#[ignore = "slow"]
fn a_pull_is_repeated_and_a_failing_registry_is_no_mistake_of_the_user() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let served = Served::new();
    served
        .run("flaky", "")
        .eprints("429 Too Many Requests; trying again in 0 s")
        .eprints("502 Bad Gateway; trying again in 0 s")
        .eprints("the connection to the registry broke")
        .says(ARRIVED);
    served.run("down", "").exits(74).eprints("503 Service Unavailable; 5 attempts failed");
    served.run("closed", "").exits(74).eprints("it asks to try again in 3");
    served.run("absent", "").exits(65).eprints("404 Not Found");
    served.run(&format!("good@sha256:{}", "0".repeat(64)), "").exits(65).eprints("wrong digest");
}

#[test]
#[ignore = "slow"]
fn the_policy_chooses_between_cache_registry_and_builder() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let served = Served::new();
    served.run("good", "pull_policy: never").exits(65).eprints("this machine lacks it");
    served.run("good", "pull_policy: never, build: .").exits(74).eprints("no builder");
    served.run("absent", "build: .").eprints("404 Not Found; building it instead");
    served.run("good", "build: .").eprints("so it is not built").says(ARRIVED);
    for (policy, pulls) in
        [("never", false), ("daily", false), ("every_1ms", true), ("always", true)]
    {
        let ran = served.run("good", &format!("pull_policy: {policy}"));
        assert_eq!(ran.says(ARRIVED).err.contains("pulling from"), pulls, "{policy}");
    }
    served.run("good", "pull_policy: build, build: .").exits(74).eprints("no builder");
    served.run("good", "pull_policy: allways").exits(65).eprints("`always`");
}
