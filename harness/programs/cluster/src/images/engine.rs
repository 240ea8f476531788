//! The images of Docker, Podman and Buildah. Wrack runs their programs, and so needs no socket of its own.

use std::io;
use std::path::Path;
use std::process::{Command, Stdio};

use wrack_scenario::system::Build;

use crate::images::archive::Place;
use crate::images::cache::Found;
use crate::images::{Images, refused};

const BUILDAH: &str = "buildah";
/// In the order in which they are asked. The last one only builds.
const PROGRAMS: [&str; 3] = ["docker", "podman", BUILDAH];

/// An image that one of these programs has.
pub struct Engine {
    program: &'static str,
    id: String,
}

impl Engine {
    /// `None` if no engine has an image with this name, or none runs.
    pub fn find(name: &str) -> Option<Self> {
        PROGRAMS[..2].iter().find_map(|program| {
            let id = answer(program, &["image", "inspect", "--format", "{{.Id}}", name])?;
            Some(Self { program, id })
        })
    }

    /// The output of the builder goes to standard error.
    pub fn build(build: &Build, here: &Path, tell: &dyn Fn(&str)) -> io::Result<Self> {
        // Docker fails here if its daemon does not run.
        let program = PROGRAMS.into_iter().find(|program| answer(program, &["version"]).is_some());
        let program = program.ok_or_else(|| {
            io::Error::other(
                "no builder: none of docker, podman and buildah is installed and runs; \
                 install one, or let `image` name an image or archive that was built elsewhere",
            )
        })?;
        tell(&format!("building with {program}"));
        let context = here.join(build.context.strip_prefix("{here}/").unwrap_or(&build.context));
        let context = std::path::absolute(context)?;
        let scratch = tempfile::tempdir()?;
        let id = scratch.path().join("id");
        let mut command = Command::new(program);
        command.args(["build", "--iidfile"]).arg(&id);
        if let Some(file) = &build.dockerfile {
            command.arg("--file").arg(context.join(file));
        }
        command.args(build.target.iter().flat_map(|target| ["--target", target]));
        for (name, value) in &build.args {
            command.arg("--build-arg").arg(format!("{name}={value}"));
        }
        run(command.arg(context))?;
        Ok(Self { program, id: std::fs::read_to_string(id)?.trim().into() })
    }
}

impl Images<'_> {
    pub(crate) fn of_engine(&self, Engine { program, id }: &Engine) -> io::Result<Found> {
        self.once(&format!("{program} {id}"), || {
            (self.tell)(&format!("copying it from {program}"));
            let scratch = self.cache.scratch()?;
            let (path, mut save) = (scratch.path().join("image.tar"), Command::new(program));
            match *program {
                BUILDAH => save.args(["push", id, &format!("docker-archive:{}", path.display())]),
                _ => save.args(["save", "--output"]).arg(&path).arg(id),
            };
            run(&mut save)?;
            self.of_archive(&Place { path, tag: "" })
        })
    }
}

/// The output of a program, if it succeeds.
fn answer(program: &str, arguments: &[&str]) -> Option<String> {
    let output = Command::new(program).args(arguments).stdin(Stdio::null()).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

fn run(command: &mut Command) -> io::Result<()> {
    let status = command.stdin(Stdio::null()).stdout(io::stderr()).status()?;
    let (program, verb) = (command.get_program(), command.get_args().next().unwrap_or_default());
    let failed =
        || refused(format!("`{} {}` failed ({status})", program.display(), verb.display()));
    status.success().then_some(()).ok_or_else(failed)
}
