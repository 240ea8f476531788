//! The life cycle of services, and starts that fail: `docs/start/compose.md` and `docs/guides/describe-a-system.md`.

use super::super::needs::{Need, lacks};
use super::super::time::retry_in_real_time;
use super::{CRASH, Project, SCENARIO, SYSTEM, of_store};

/// `n1` starts only if `check` finds all as under Docker.
const COMPOSE: &str = r#"x-tool: &tool { image: "oci:image", entrypoint: [sh, -exc] }
services:
  n1:
    image: oci:image
    environment: [SIZE=large]
    volumes: [./bound:/bound, "./bound/note:/etc/note:ro"]
    tmpfs: /scratch
    depends_on:
      check: { condition: service_completed_successfully }
      broken: { condition: service_completed_successfully, required: false }
  check:
    <<: *tool
    command:
      - |
        until [ -e /tree/inner/late ]; do sleep 0.1; done
        [ "$$(hostname) $$(cat /data/seed)" = "check seeded" ]
        httpd -p 81; nc first 81 </dev/null; touch /tree/back/checked
    volumes: [shared:/data, ./tree:/tree]
    depends_on: [first]
  first:
    <<: *tool
    command: ["touch /dev/shm/up; exec httpd -f -p 81"]
    volumes: [shared:/elsewhere]
    healthcheck: { test: "pidof httpd && [ -e /dev/shm/up ]", interval: 100ms, retries: 50 }
  late:
    <<: *tool
    command: ["touch /inner/late; until [ -e /back/checked ]; do sleep 0.1; done; sleep 1.5"]
    volumes: [./tree/inner:/inner, "./tree/back:/back:ro"]
    depends_on: { first: { condition: service_healthy } }
  broken: { <<: *tool, command: ["false"] }
  early: { <<: *tool, command: ["true"] }
  shell:
    <<: *tool
    command: ["cat; false"]
    stdin_open: true
    healthcheck: { test: sleep 9, interval: 100ms, timeout: 100ms, retries: 1 }
volumes: { shared: }
"#;

fn described(keys: &str) -> Project {
    let project = of_store(false);
    let (_, client) = SYSTEM.split_once("[system.client]").unwrap();
    let system = "[system]\ncompose = 'compose.yaml'\ntime = 'virtual'";
    project.write("system.toml", &format!("{system}\n{keys}\n[system.client]\nto = 'n1'{client}"));
    project.write("faults.toml", &format!("{SCENARIO}{CRASH}"));
    project.write("compose.yaml", COMPOSE);
    project.write("tree/file", "");
    project
}

#[test]
#[ignore = "slow"]
fn services_wait_only_for_their_dependencies_and_can_finish() {
    if lacks(&[Need::Namespaces, Need::Busybox]) {
        return;
    }
    let project = described("kinds.n1.ready = 'tcp://{address}:80'");
    for time in ["virtual", "real"] {
        let words = ["--time", time];
        retry_in_real_time(&words, 0, || project.run(&words)).exits(0);
        let result = project.stored("result.json");
        for note in ["early finished", "late finished", "`broken` failed", "shell was not healthy"]
        {
            assert!(result.contains(note), "{time}: {note}");
        }
        assert_eq!(project.stored("members/late.log").matches("touch").count(), 1);
        assert!(!project.path("tree/back").exists());
    }
    project.write("faults.toml", &format!("{SCENARIO}{CRASH}").replace("n1", "early"));
    project.run(&[]).exits(2).prints("had too little effect");
}

#[test]
#[ignore = "slow"]
fn a_failed_start_shows_the_exception_and_keeps_the_log() {
    if lacks(&[Need::Namespaces, Need::Busybox]) {
        return;
    }
    let project = described("starts_within = '1s'");
    let program = "entrypoint: [sh, -c, 'echo KeyError: ZONE; seq 20; httpd -f -p 127.0.0.1:80']";
    project
        .write("compose.yaml", &format!("services: {{ n1: {{ image: 'oci:image', {program} }} }}"));
    for command in ["run --out a", "run --rehearse --out b", "sweep --seeds 0..1 --out c"] {
        let words = format!("{command} ./faults.toml --system system.toml");
        let ran = project.wrack(&Vec::from_iter(words.split(' ')));
        ran.exits(2)
            .eprints("n1 was not ready")
            .eprints("KeyError: ZONE")
            .eprints("n1 listens only on port 80 of localhost");
        let path = ran.err.lines().find_map(|line| line.strip_prefix("log of n1: ")).unwrap();
        assert!(project.read(path).contains("KeyError: ZONE"));
    }
    project.write(
        "compose.yaml",
        "services: { n1: { image: 'oci:image', pre_start: [command: 'false'] } }",
    );
    project.run(&[]).exits(2).eprints("`n1-pre-start-1` failed").eprints("n1 has not started");
}

#[test]
#[ignore = "slow"]
fn a_wrong_url_ready_is_refused_at_its_place() {
    let project = Project::new(false, &[]);
    for (url, why) in [
        ("pg_isready -q", "looks like a command"),
        ("amqp://{address}", "unknown protocol"),
        ("/health", "has no host"),
        ("http://wbe:80", "is no member"),
        ("tcp://{address}", "has no port"),
        ("http://n1:80800", "from 1 to 65535"),
    ] {
        project.describe(&format!("ready = '{url}'\nimage = 'oci:image'"), CRASH);
        project.run(&[]).exits(65).eprints("system.toml:5:9").eprints(why);
    }
}
