//! Systems from compose files: the page `docs/start/compose.md`.

use super::super::needs::{Need, lacks};
use super::super::retry_unknown;
use super::{CRASH, Project, RESULT, SCENARIO, SYSTEM, of_store};
use crate::shrink::ANOTHER_RUN;

/// The job and the worker each fail once. The health check sees what the entry script has done.
const COMPOSE: &str = r#"x-tool: &tool
  image: oci:image
  entrypoint: [sh, -c]
  restart: on-failure
services:
  worker:
    <<: *tool
    command:
      - |
        [ -e /tried ] || { touch /tried; exit 3; }
        echo "worker has $$(cat /shared/note /run/secrets/word /etc/hosts | xargs)"
        touch /up; exec httpd -f
    volumes: [shared:/shared]
    secrets: [word]
    healthcheck: { test: "[ -e /up ]", interval: 1500ms }
    depends_on: { migrate: { condition: service_completed_successfully } }
  migrate:
    <<: *tool
    command: ["[ -e /tried ] || { touch /tried; exit 3; }; echo {host} >/shared/note"]
    volumes: [shared:/shared]
    depends_on: { n1: { condition: service_healthy } }
  n1:
    image: oci:image
    container_name: store
    environment: [SIZE]
    volumes: [./bound:/bound, "./bound/note:/etc/note:ro"]
    tmpfs: /scratch
    ports: ["8080:80"]
    healthcheck: { test: [CMD, cat, /scratch/file], interval: 200ms, retries: 50 }
volumes: { shared: }
secrets: { word: { environment: WORD } }
"#;

fn composed(is_ordinary: bool, fault: &str) -> Project {
    let project = of_store(is_ordinary);
    let (_, client) = SYSTEM.split_once("[system.client]").unwrap();
    let system = "[system]\ncompose = 'compose.yaml'\ntime = 'virtual'\n[system.client]\nto = 'n1'";
    project.write("system.toml", &format!("{system}{client}"));
    project.write("faults.toml", &format!("{SCENARIO}{fault}"));
    project.write("compose.yaml", COMPOSE);
    project.write(".env", "SIZE=large\nWORD=hunter-2\n");
    project
}

fn check_start(project: &Project) {
    super::check_start(project);
    let log = project.stored("members/worker.log");
    assert!(log.contains("worker has {host} $word") && log.contains(" store"), "{log}");
    assert!(!project.stored("result.json").contains("hunter"));
}

#[test]
#[ignore = "slow"]
fn services_start_in_their_order_in_real_time_and_their_result_needs_no_compose_file() {
    if lacks(&[Need::Namespaces, Need::Busybox]) {
        return;
    }
    let project = composed(true, CRASH);
    let ran = retry_unknown(|| project.run(&["--time", "real"]));
    ran.exits(0).eprints("left out: `ports` of n1 (compose.yaml:28)");
    check_start(&project);
    project.write("compose.yaml", "");
    project.wrack(&["replay", RESULT]).exits(0);
}

#[test]
#[ignore = "slow"]
fn a_kept_run_of_services_repeats_for_another_user_in_another_folder() {
    if lacks(&[Need::Namespaces, Need::Busybox]) {
        return;
    }
    let fault = "kind = 'power-failure'\nlucky = '0%'\ntorn = '0%'";
    let [one, other] = [true, false].map(|is_ordinary| composed(is_ordinary, fault));
    // A kind of its own comes behind the services, whatever its name.
    let more = "[system.kinds]\nzz.provides = 'http://z.example'\naa.provides = 'http://a.example'";
    one.write("system.toml", &(one.read("system.toml") + more));
    other.write("system.toml", &one.read("system.toml"));
    one.run(&[]).exits(1);
    assert!(!one.wrack(&["replay", RESULT]).out.contains(ANOTHER_RUN));
    one.wrack(&["keep", RESULT, "--out", "kept", "--max-runs", "0"]).exits(0);
    other.write("kept/001-faults.toml", &one.read("kept/001-faults.toml"));
    let [first, second] = [one, other].map(|project| {
        project
            .wrack(&["run", "kept/001-faults.toml", "--out", "again"])
            .says("Violates linearizable");
        project.read("again/kept/001-faults/reference/0/history.jsonl")
    });
    assert_eq!(first, second);
}

#[test]
#[ignore = "slow"]
fn a_start_that_fails_says_why() {
    if lacks(&[Need::Namespaces, Need::Busybox]) {
        return;
    }
    let project = composed(false, CRASH);
    for (from, to, expected) in [
        ("/scratch/file], interval: 200ms, retries: 50", "/none]", "n1 is unhealthy: its health"),
        ("restart: on-failure", "restart: 'no'", "`migrate` failed with"),
        ("touch /up; exec httpd -f", "false", "worker exited unexpectedly with code 1 after 30"),
    ] {
        project.write("compose.yaml", &COMPOSE.replace(from, to));
        project.run(&[]).exits(2).eprints(expected);
    }
}

#[test]
#[ignore = "slow"]
fn a_compose_file_alone_leads_to_a_description() {
    let project = Project::new(false, &[]);
    let proxy = "  proxy: { image: oci:none, privileged: true }";
    let web = "  web: { image: oci:none, command: 'serve -b 0.0.0.0:8000', depends_on: [db] }";
    let db = "  db: { image: oci:none, expose: [5432], env_file: db.env }";
    project.write("shop/compose.yml", &format!("\u{feff}services:\r\n{proxy}\r\n{web}\r\n"));
    project.write("shop/compose.override.yml", &format!("services:\n{db}"));
    let alone = project.wrack(&["sweep", "--system", "shop/compose.yml"]);
    alone.exits(65).eprints("shop/compose.yml:2:").eprints("`wrack new shop/compose.yml`");
    project.wrack(&["new", "shop/compose.yml"]).exits(0).prints("shop/shop.toml for web, db");
    let text = project.read("shop/shop.toml");
    let compose = r#"{ files = ["compose.yml", "compose.override.yml"], without = ["proxy"] }"#;
    for part in [compose, "to = \"web\"", "{address}:8000"] {
        assert!(text.contains(part), "{text}");
    }
    project
        .wrack(&["sweep", "--system", "shop/shop.toml"])
        .exits(65)
        .eprints("cannot read shop/db.env");
    project.write("shop/db.env", "");
    // The description is valid, so Wrack goes on to its images.
    project.wrack(&["sweep", "--system", "shop/shop.toml"]).exits(65).eprints("image oci:none");
}
