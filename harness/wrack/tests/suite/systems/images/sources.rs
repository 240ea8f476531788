//! Images from a registry, from archives and from engines. Skopeo writes them, so that the formats are not our own.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use super::super::needs::{Need, lacks};
use super::{CRASH, Project, layout};
use crate::program::Ran;

/// The user `ada` with the password `sesame`, for the registry and for Docker.
const HTPASSWD: &str = "ada:$2b$04$8GwQbHmOL/vAEkZCy3l7deSo/4lxOT1xHffVpXssGjn8TB4t.zVni";
const LOGIN: &str = "YWRhOnNlc2FtZQ==";

/// An image without programs: a run gets as far as its start.
pub(super) fn small() -> Project {
    let layers = [("bin/entry.sh", "not a program"), ("bin/.wh.entry.sh", "")];
    Project::new(false, &layers.map(|(path, text)| layout::layer([(path, text.as_bytes())])))
}

impl Project {
    fn copy_to(&self, options: &[&str], target: &str) {
        let mut skopeo = Command::new("skopeo");
        skopeo.current_dir(self.folder.path()).args(["--insecure-policy", "copy"]).args(options);
        // Otherwise its cache is in the home, or for root in /var/lib.
        skopeo.env("XDG_DATA_HOME", self.path("skopeo")).env("_CONTAINERS_ROOTLESS_UID", "1");
        Ran::of(skopeo.args(["oci:image:store", target])).exits(0);
    }

    fn attempt(&self, image: &str) -> Ran {
        self.describe(image, CRASH);
        self.run(&[])
    }

    /// Checks that the image arrives in an empty cache, with both its layers.
    #[track_caller]
    fn check_arrival(&self, image: &str) -> Ran {
        let _ = fs::remove_dir_all(self.path("cache"));
        let ran = self.attempt(image);
        ran.eprints("unpacking layer 2 of 2").says("cannot run entry.sh: No such file");
        ran
    }
}

/// Debian's registry on a free port of loopback.
struct Registry(Child);

impl Registry {
    fn start(project: &Project) -> (Self, String) {
        project.write("htpasswd", HTPASSWD);
        project.write(
            "registry.yml",
            "version: 0.1\nhttp: { addr: '127.0.0.1:0' }\nlog: { accesslog: { disabled: true } }\n\
             storage: { filesystem: { rootdirectory: stored } }\n\
             auth: { htpasswd: { realm: test, path: htpasswd } }\n",
        );
        let mut command = Command::new("docker-registry");
        command.current_dir(project.folder.path()).args(["serve", "registry.yml"]);
        let mut registry = Self(command.stderr(Stdio::piped()).spawn().unwrap());
        let mut log =
            BufReader::new(registry.0.stderr.take().unwrap()).lines().map_while(Result::ok);
        let address =
            |line: String| Some(line.split_once("listening on ")?.1.split('"').next()?.into());
        let address = log.find_map(address).expect("the registry starts");
        std::thread::spawn(move || log.count());
        (registry, address)
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
#[ignore = "slow"]
fn a_registry_is_asked_once_with_the_stored_login() {
    if lacks(&[Need::Namespaces, Need::Registry, Need::Skopeo]) {
        return;
    }
    let project = small();
    let (registry, host) = Registry::start(&project);
    let push = |tag: &str, options: [&str; 2]| {
        let login = ["--dest-tls-verify=false", "--dest-creds", "ada:sesame"];
        project.copy_to(&[&login[..], &options].concat(), &format!("docker://{host}/{tag}"));
    };
    push("old/store:1", ["--format", "v2s2"]);
    push("store:2", ["--all", "--dest-compress-format=zstd"]);
    let named = |name: &str| format!("image = '{host}/{name}'");
    project.attempt(&named("store:2")).exits(65).eprints("`docker login`");

    let config = "docker/config.json";
    project.write(config, &format!(r#"{{"auths": {{"{host}": {{"auth": "{LOGIN}"}}}}}}"#));
    project.check_arrival(&named("old/store:1"));
    project.attempt(&named("store:3")).exits(65).eprints("manifest unknown");

    project.write(config, r#"{"credsStore": "mock"}"#);
    let helper = r#"cat >/dev/null; echo '{"Username": "ada", "Secret": "sesame"}'"#;
    project.mock("docker-credential-mock", helper);
    project.check_arrival(&named("store:2"));

    // The registry does not verify what it has stored.
    let id = &project.id["sha256:".len()..];
    let stored = format!("stored/docker/registry/v2/blobs/sha256/{}/{id}/data", &id[..2]);
    project.write(&stored, &project.read(&stored).replace("red", "tan"));
    fs::rename(project.path("cache"), project.path("kept")).unwrap();
    project.attempt(&named("store:2")).exits(65).eprints(&format!("wrong digest: {}", project.id));

    drop(registry);
    project.attempt(&named("store:2")).exits(74).eprints("the registry cannot be reached");
    fs::remove_dir_all(project.path("cache")).unwrap();
    fs::rename(project.path("kept"), project.path("cache")).unwrap();
    project.attempt(&named("store:2")).says("cannot run entry.sh");
}

#[test]
#[ignore = "slow"]
fn archives_and_engines_give_their_images() {
    if lacks(&[Need::Namespaces, Need::Skopeo]) {
        return;
    }
    let project = small();
    project.copy_to(&[], "oci-archive:oci.tar");
    project.copy_to(&[], "docker-archive:saved.tar:shop/store:1");
    project.check_arrival("image = 'oci-archive:oci.tar'");
    project.check_arrival("image = 'docker-archive:saved.tar:shop/store:1'");

    let build = "build = { context = 'bound', target = 'test', args.MODE = 'a b' }";
    project.attempt(build).exits(74).eprints("none of docker, podman and buildah is installed");
    project.mock(
        "podman",
        r#"echo "$@" >>calls
        case $1 in image) echo 1234 ;; build) echo 5678 >"$3" ;; save) cp saved.tar "$3" ;; esac"#,
    );
    let copying = "copying";
    project
        .check_arrival("image = '127.0.0.1:1/store'")
        .eprints(&format!("{copying} it from podman"));
    project.check_arrival(build).eprints("building with podman");
    assert!(!project.attempt(build).err.contains(copying));
    let calls = project.read("calls");
    assert!(calls.contains("--target test --build-arg MODE=a b /"), "{calls}");
    assert!(calls.contains("image.tar 1234\n") && calls.contains("image.tar 5678\n"), "{calls}");
}
