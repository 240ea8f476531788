//! Members whose programs come from images: the page `docs/guides/images.md`.
//!
//! No test reaches a real engine or a public registry: scripts stand in for the engines, and names are files or on loopback.

mod compose;
mod layout;
mod lifecycle;
mod names;
mod pulls;
mod sources;

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use super::needs::{Need, lacks};
use super::{program, run};
use crate::program::Ran;

const SYSTEM: &str = r#"
[system]
nodes = 1
time = "virtual"
IMAGE
environment = { SIZE = "large" }
volumes = ["./bound:/bound", "./bound/note:/etc/note:ro"]
tmpfs = ["/scratch"]
[system.client]
url = "http://{address}"
read = { request = "GET /cgi-bin/store?{key}", absent = 404 }
write = { request = "GET /cgi-bin/store?{key}={value}" }
"#;
const SCENARIO: &str = r#"
title = "t"
story = "s"
hypothesis = "h"
workload = { name = "register", clients = 2, keys = 2, rate = "20/s" }
phases = { faults = "2s", quiet = "1s" }
minimum = { ok_operations = 20, reads = 10, open_in_fault = 0, overlapping_pairs = 0 }
[[fault]]
target = "n1"
at = "1s"
for = "500ms"
"#;
const CRASH: &str = "kind = 'crash'";
const RESULT: &str = "wrack-out/faults/reference/0";

/// A folder with a description, the layout `image`, and a cache.
struct Project {
    folder: TempDir,
    is_ordinary: bool,
    /// That of the image.
    id: String,
}

impl Project {
    fn new(is_ordinary: bool, layers: &[Vec<u8>]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let id = layout::write(&folder.path().join("image"), layers);
        let project = Self { folder, is_ordinary, id };
        project.write("bound/note", "original\n");
        project.describe("image = 'oci:image'", CRASH);
        ["docker", "podman", "buildah"].into_iter().for_each(|name| project.mock(name, "exit 1"));
        project
    }

    fn path(&self, path: &str) -> PathBuf {
        self.folder.path().join(path)
    }

    fn write(&self, path: &str, text: &str) {
        fs::create_dir_all(self.path(path).parent().unwrap()).unwrap();
        fs::write(self.path(path), text).unwrap();
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.path(path)).unwrap()
    }

    fn describe(&self, image: &str, fault: &str) {
        self.write("system.toml", &SYSTEM.replace("IMAGE", image));
        self.write("faults.toml", &format!("{SCENARIO}{fault}"));
    }

    /// Puts a script at the beginning of `PATH`.
    fn mock(&self, name: &str, script: &str) {
        let path = format!("mocks/{name}");
        self.write(&path, &format!("#!/bin/sh\n{script}\n"));
        fs::set_permissions(self.path(&path), Permissions::from_mode(0o755)).unwrap();
    }

    fn wrack(&self, words: &[&str]) -> Ran {
        let mut command = program(self.folder.path(), self.is_ordinary);
        command.env("PATH", format!("{}:/usr/bin:/bin", self.path("mocks").display()));
        command.env("WRACK_IMAGES", self.path("cache")).env("DOCKER_CONFIG", self.path("docker"));
        command.env("REGISTRY_AUTH_FILE", self.path("none")).env("NO_PROXY", "127.0.0.1");
        command.env_remove("WRACK_PULL");
        run(command, words)
    }

    fn run(&self, more: &[&str]) -> Ran {
        self.wrack(&[&["run", "./faults.toml", "--system", "system.toml"], more].concat())
    }

    fn stored(&self, file: &str) -> String {
        self.read(&format!("{RESULT}/{file}"))
    }
}

/// Checks what the entry script has seen before and after a crash.
fn check_start(project: &Project) {
    let log = project.stored("members/n1.log");
    for (line, count) in [
        ("as root: starts 1, in /www, red and large", 1),
        ("as root: starts 2, in /www, red and large", 1),
        ("volume: seeded, scratch: 0, bound: original original", 1),
        ("volume: seeded, scratch: 0, bound: changed changed", 1),
        ("/etc/note is read-only", 2),
        ("no files of others", 2),
        ("chown needs its file", 2),
        ("as app of app staff: /data belongs to app", 2),
        ("no way back", 2),
    ] {
        assert_eq!(log.matches(line).count(), count, "{line}:\n{log}");
    }
    assert_eq!(project.read("bound/note"), "original\n");
    assert!(project.stored("result.json").contains(&project.id));
}

/// A project that the user who runs Wrack owns, as after a checkout.
fn of_store(is_ordinary: bool) -> Project {
    let project = Project::new(is_ordinary, &layout::store());
    if is_ordinary {
        give_away(&project.path("bound"));
    }
    project
}

fn give_away(folder: &Path) {
    for path in [folder.to_owned(), folder.join("note")] {
        // Only root can, and only root needs to.
        let _ = std::os::unix::fs::chown(path, Some(super::ORDINARY), Some(super::ORDINARY));
    }
}

#[test]
#[ignore = "slow"]
fn an_entry_script_drops_to_its_user_in_real_time() {
    if lacks(&[Need::Namespaces, Need::Busybox]) {
        return;
    }
    let project = of_store(true);
    let pause = "[[fault]]\nkind = 'pause'\ntarget = 'n1'\nat = '100ms'\nfor = '300ms'";
    project.describe("image = 'oci:image:store'", &format!("{CRASH}\n{pause}"));
    super::retry_unknown(|| project.run(&["--time", "real"])).exits(0);
    check_start(&project);
    project.run(&["--time", "real", "--no-isolation"]).exits(64).eprints("need isolated hosts");
}

#[test]
#[ignore = "slow"]
fn a_seed_gives_the_same_bytes_for_another_user_in_another_folder() {
    if lacks(&[Need::Namespaces, Need::Busybox]) {
        return;
    }
    let [one, other] = [true, false].map(of_store);
    for project in [&one, &other] {
        project.run(&["-v"]).exits(0).prints(&format!("oci:image has the id {}", project.id));
        check_start(project);
    }
    for file in ["history.jsonl", "members/n1.log"] {
        assert_eq!(one.stored(file), other.stored(file));
    }
    let replay = ["replay", RESULT, "--until", "0s", "--exec", "true"];
    let changed = "is not what the result was made with";
    assert!(!one.wrack(&replay).exits(0).err.contains(changed));
    let layers = [layout::store(), vec![layout::layer([("new", &b""[..])])]].concat();
    layout::write(&one.path("image"), &layers);
    one.wrack(&replay).eprints(&format!("image oci:image {changed}"));
}

#[test]
#[ignore = "slow"]
fn another_image_or_a_changed_bind_mount_outdates_a_sweep() {
    if lacks(&[Need::Namespaces, Need::Busybox]) {
        return;
    }
    let project = of_store(false);
    let sweep = "sweep ./faults.toml --system system.toml --seeds 0..1 --jobs 1 --resume";
    let sweep = Vec::from_iter(sweep.split(' '));
    project.wrack(&sweep).exits(0);
    project.wrack(&["gate", "wrack-sweep"]).exits(2).prints("could not verify the image");
    let layers = [layout::store(), vec![layout::layer([("new", &b""[..])])]].concat();
    layout::write(&project.path("image"), &layers);
    project.write("bound/note", "edited\n");
    project.wrack(&sweep).exits(64).eprints("bound/note, the image of system changed");
}

#[test]
#[ignore = "slow"]
fn a_power_failure_takes_back_what_a_volume_has_not_synced() {
    if lacks(&[Need::Namespaces, Need::Busybox]) {
        return;
    }
    let project = of_store(true);
    project.describe("image = 'oci:image'", "kind = 'power-failure'\nlucky = '0%'\ntorn = '0%'");
    project.run(&[]).exits(1).prints("Violates linearizable");
    let log = project.stored("members/n1.log");
    assert!(log.contains("to data/key-") && log.contains("starts 2"), "{log}");

    let shared = project.read("system.toml").replace("volumes = [", "volumes = ['all:/data', ");
    project.write("system.toml", &shared.replace("nodes = 1", "nodes = 2"));
    project.run(&[]).prints("faults of disks spare the shared volume all");
}

#[test]
#[ignore = "slow"]
fn a_power_failure_meets_a_bind_of_one_member_and_a_shared_one_makes_the_run_unknown() {
    if lacks(&[Need::Namespaces, Need::Busybox]) {
        return;
    }
    let project = of_store(false);
    project.write("state/seed", "of the user\n");
    project.describe("image = 'oci:image'", "kind = 'power-failure'\nlucky = '0%'\ntorn = '0%'");
    let bound = project.read("system.toml").replace("volumes = [", "volumes = ['./state:/data', ");
    project.write("system.toml", &bound);
    project.run(&[]).exits(1).prints("data/key-");
    assert!(project.stored("members/n1.log").contains("volume: of the user"));
    assert!(project.stored("result.json").contains("state/seed"));

    project.write("system.toml", &bound.replace("nodes = 1", "nodes = 2"));
    let faults = project.read("faults.toml").replace("\"n1\"", "{ some = 'all' }");
    project.write("faults.toml", &faults.replace("keys = 2", "keys = 16"));
    project.run(&[]).exits(2).prints("then read: /data/key-");
    assert_eq!(fs::read_dir(project.path("state")).unwrap().count(), 1);
}

/// A job with its own user fills a volume and a bind of the member, beside a member without an image.
const WITH_JOB: &str = r#"
[system.kinds]
plain = { nodes = 1, command = "sleep 100" }
[system.kinds.job]
image = "oci:image"
user = "app:staff"
entrypoint = "sh -c"
setup = "'echo job of $(id -u):$(id -g) >/other/note; echo from job >/b/note'"
volumes = ["kept:/other", "./bound:/b"]
[system.kinds.n1]
nodes = 1
after = "job"
image = "oci:image"
entrypoint = ""
command = "sh -c '{here}/users; cat /kept/note /c/note /etc/text /data/seed; httpd -f & trap \"echo asked; exit\" USR1; wait'"
stop_signal = "SIGUSR1"
volumes = ["kept:/kept", "{here}/bound:/c:ro", "/data/inner"]
files = { "/etc/text" = "text of {host}\n" }
[system.client]
to = "n1"
"#;

#[test]
#[ignore = "slow"]
fn users_change_as_in_the_kernel_and_a_job_fills_a_volume() {
    if lacks(&[Need::Namespaces, Need::Busybox]) {
        return;
    }
    let project = of_store(true);
    project.write("users.c", include_str!("images/users.c"));
    let (source, users) = (project.path("users.c"), project.path("users"));
    Ran::of(Command::new("cc").args(["-static", "-pthread", "-w", "-o"]).args([&users, &source]))
        .exits(0);
    let of_kernel = "digest 4542ce40, peer 6:5";
    if users.metadata().unwrap().uid() == 0 {
        Ran::of(&mut Command::new(&users)).prints(of_kernel);
    }
    project.describe("", "kind = 'graceful-stop'");
    let (_, requests) = SYSTEM.split_once("[system.client]").unwrap();
    project.write("system.toml", &format!("{WITH_JOB}{requests}"));
    for time in ["virtual", "real"] {
        project.run(&["--time", time]).prints("after the SIGUSR1 at");
        let log = project.stored("members/n1.log");
        for line in [of_kernel, "job of 70:50", "from job", "text of n1", "seeded", "asked"] {
            assert!(log.contains(line), "{time}: {line}:\n{log}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_path_that_leaves_its_folder_and_a_wrong_digest_are_refused() {
    let project = Project::new(false, &[layout::layer([("../../../../escaped", &b"x"[..])])]);
    project.run(&[]).exits(65).eprints("layer 1 of 1").eprints("leaves the folder of the image");
    assert!(!project.path("escaped").exists());
    let layer = layout::layer([("file", &b"good"[..])]);
    layout::write(&project.path("image"), std::slice::from_ref(&layer));
    let file = layout::blob(&project.path("image"), &layout::digest(&layer));
    fs::write(file, layout::layer([("file", &b"evil"[..])])).unwrap();
    project.run(&[]).exits(65).eprints(&format!("wrong digest: {}", layout::digest(&layer)));
    assert_eq!(fs::read_dir(project.path("cache/images")).unwrap().count(), 0);
    project.describe("image = 'oci:image:other'", CRASH);
    project.run(&[]).exits(65).eprints("name one of its images behind a colon: [\"store\"]");
}
