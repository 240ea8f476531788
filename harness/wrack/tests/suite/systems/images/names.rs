//! The name server of containers, and the authority in their bundles.

use super::super::needs::{Need, lacks};
use super::{Project, SCENARIO, SYSTEM, layout};

const COMPOSE: &str = r#"name: Mill
services:
  n1:
    image: oci:image
    volumes: [./bound:/bound, "./bound/note:/etc/note:ro"]
    tmpfs: /scratch
  asker:
    image: oci:image
    entrypoint: [sh, -c]
    command:
      - |
        head -n 3 $$SSL_CERT_FILE | xargs
        nslookup 10.77.0.1
        while sleep 0.2; do nslookup -type=a MILL-n1-1.mill_default 127.0.0.11; done
"#;

#[test]
#[ignore = "slow"]
fn a_container_finds_the_names_of_docker_except_during_a_fault_and_trusts_providers() {
    if lacks(&[Need::Namespaces, Need::Busybox]) {
        return;
    }
    let bundle = layout::layer([("etc/ssl/cert.pem", &b"earlier\n"[..])]);
    let project = Project::new(false, &[layout::store(), vec![bundle]].concat());
    let (_, client) = SYSTEM.split_once("[system.client]").unwrap();
    let system = "[system]\ncompose = 'compose.yaml'\ntime = 'virtual'\n\
                  kinds.pay.provides = 'https://pay.example'\n[system.client]\nto = 'n1'";
    project.write("system.toml", &format!("{system}{client}"));
    project.write("faults.toml", &format!("{SCENARIO}kind = 'dns-failure'"));
    project.write("compose.yaml", COMPOSE);
    project.run(&["-v"]).exits(0).prints("failed");
    let log = project.stored("members/asker.log");
    assert!(log.contains("earlier -----BEGIN CERTIFICATE") && log.contains("name = n1"), "{log}");
    let (before, after) = log.split_once("SERVFAIL").expect(&log);
    assert!([before, after].iter().all(|part| part.contains("Address: 10.77.0.1")), "{log}");
}
