//! What a kind of members needs if its programs come from an image.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::{Health, System};

/// The signal that asks a member to end, unless its container has another one.
pub const STOP_SIGNAL: &str = "SIGTERM";
/// The signals that can ask a member to end.
pub(crate) const STOP_SIGNALS: &[&str] =
    &["SIGHUP", "SIGINT", "SIGKILL", "SIGQUIT", "SIGTERM", "SIGUSR1", "SIGUSR2", "SIGWINCH"];

/// An image as the root of a member's files. Paths of this machine begin at `{here}` if they are relative.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Container {
    pub source: ImageSource,
    /// The words before the command, in the place of the image's. They are split as a command is, and can be none.
    pub entrypoint: Option<String>,
    /// `USER` or `USER:GROUP`, as names or numbers, in the place of the image's.
    pub user: Option<String>,
    /// The signal that asks it to end, such as `SIGINT`, in the place of the image's.
    pub stop_signal: Option<String>,
    /// What it sees in the place of files of the image.
    pub mounts: Vec<Mount>,
    /// Set when the image is on this machine.
    pub image: Option<Image>,
}

impl Container {
    /// One that runs as its image says.
    pub fn of(source: ImageSource) -> Self {
        let (entrypoint, user, stop_signal, mounts, image) = Default::default();
        Self { source, entrypoint, user, stop_signal, mounts, image }
    }

    /// The signal that asks it to end, as a name or a number.
    pub fn signal(&self) -> &str {
        let of_image = self.image.as_ref().map(|image| image.stop_signal.as_str());
        let given = self.stop_signal.as_deref().or(of_image);
        given.filter(|signal| !signal.is_empty()).unwrap_or(STOP_SIGNAL)
    }

    /// Its mounts, and the volumes of its image at the other paths.
    pub fn all_mounts(&self) -> Vec<Mount> {
        let is_free = |at: &&String| self.mounts.iter().all(|mount| mount.at != **at);
        let volumes = self.image.iter().flat_map(|image| &image.volumes).filter(is_free);
        let volume =
            |at: &String| Mount { at: at.clone(), of: Mounted::Volume(None), is_read_only: false };
        self.mounts.iter().cloned().chain(volumes.map(volume)).collect()
    }
}

impl System {
    /// Those of its members, and then those of its jobs.
    pub fn containers(&self) -> impl Iterator<Item = &Container> {
        self.kinds.iter().chain(&self.jobs).flat_map(|kind| &kind.container)
    }

    /// The same, to change them.
    pub fn containers_mut(&mut self) -> impl Iterator<Item = &mut Container> {
        self.kinds.iter_mut().chain(&mut self.jobs).flat_map(|kind| &mut kind.container)
    }

    /// The members that mount the volume with this name, each with the first path at which it does.
    pub fn users_of_volume(&self, name: &str) -> Vec<(usize, &str)> {
        let is_it = |it: &&Mount| matches!(&it.of, Mounted::Volume(Some(own)) if own == name);
        let user = |member| {
            let mount = self.kind_of(member).container.as_ref()?.mounts.iter().find(is_it)?;
            Some((member, mount.at.as_str()))
        };
        (0..self.nodes.len()).filter_map(user).collect()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ImageSource {
    /// A name such as `postgres:15`, or `oci:FOLDER[:TAG]`, `oci-archive:FILE[:TAG]` or `docker-archive:FILE[:NAME]`.
    Named(String),
    /// The installed builder makes it.
    Built(Build),
    /// A service of a compose file has a policy for its image, or can also build it.
    Pulled {
        /// As for [`Self::Named`].
        name: String,
        /// When its registry is asked.
        policy: PullPolicy,
        /// How it is built if it cannot be had.
        fallback: Option<Build>,
    },
}

impl ImageSource {
    /// How the image can be built.
    pub fn build(&self) -> Option<&Build> {
        match self {
            Self::Named(_) => None,
            Self::Built(build) => Some(build),
            Self::Pulled { fallback, .. } => fallback.as_ref(),
        }
    }
}

/// When a registry is asked for an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum PullPolicy {
    /// This machine must have the image.
    Never,
    /// If this machine lacks the image.
    Missing,
    /// If the last pull is at least this many nanoseconds ago.
    After(u64),
}

impl fmt::Display for ImageSource {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Named(name) | Self::Pulled { name, .. } => write!(to, "image {name}"),
            Self::Built(Build { context, dockerfile, target, .. }) => {
                write!(to, "image built from {context}")?;
                dockerfile.iter().chain(target).try_for_each(|part| write!(to, " ({part})"))
            }
        }
    }
}

/// What a builder needs.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Build {
    /// The folder with the files that it may copy.
    pub context: String,
    /// The path of the Dockerfile from that folder; the builder's default if absent.
    pub dockerfile: Option<String>,
    /// The stage to build; the last one if absent.
    pub target: Option<String>,
    /// The values of `ARG`.
    pub args: BTreeMap<String, String>,
}

/// Files at a path of a container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mount {
    /// The absolute path in the container.
    pub at: String,
    /// What is there.
    pub of: Mounted,
    pub is_read_only: bool,
}

/// What a [`Mount`] shows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mounted {
    /// A folder on the member's disk. All members and jobs that give the same name share it.
    Volume(Option<String>),
    /// A file or folder of this machine. What programs change there stays in the run.
    Bind(String),
    /// A folder that is empty at each start.
    Memory,
}

impl Mount {
    /// Reads `PATH`, `NAME:PATH` or `./FOLDER:PATH`, each with an optional `:ro` or `:rw`.
    ///
    /// Errors: what is expected instead.
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        let is_read_only = text.ends_with(":ro");
        let text = text.strip_suffix(":ro").or(text.strip_suffix(":rw")).unwrap_or(text);
        let is_name = |name: &str| {
            name.starts_with(|c: char| c.is_ascii_alphanumeric())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c))
        };
        let (of, at) = match text.split_once(':') {
            None => (Mounted::Volume(None), text),
            Some((name, at)) if is_name(name) => (Mounted::Volume(Some(name.into())), at),
            Some((path, at)) if path.starts_with(['.', '/']) || path.starts_with("{here}") => {
                (Mounted::Bind(path.into()), at)
            }
            Some(_) => return Err("must begin with the name of a volume, `./` or `/`"),
        };
        Ok(Self { at: Self::place(at)?, of, is_read_only })
    }

    /// A path in a container, without `.` and needless slashes.
    ///
    /// Errors: what is expected instead.
    pub fn place(path: &str) -> Result<String, &'static str> {
        let names = Vec::from_iter(path.split('/').filter(|name| !["", "."].contains(name)));
        let is_plain = !names.is_empty() && !names.contains(&"..") && !path.contains(':');
        match path.starts_with('/') && is_plain {
            true => Ok(format!("/{}", names.join("/"))),
            false => Err("needs an absolute path in the container, such as `/data`"),
        }
    }
}

/// An image on this machine, with the settings that it brings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Image {
    /// The digest of its configuration, which covers all its files. Docker calls it the id.
    pub digest: String,
    /// The name with a digest under which a registry has it; empty if it came from elsewhere.
    pub pinned: String,
    /// The folder with its files.
    pub root: PathBuf,
    /// The words before the command.
    pub entrypoint: Vec<String>,
    /// The command of a kind without one.
    pub command: Vec<String>,
    /// Its variables, in their order.
    pub environment: Vec<(String, String)>,
    /// Its user; empty for root.
    pub user: String,
    /// Its working folder; empty for `/`.
    pub folder: String,
    /// The paths that are volumes unless a mount is there.
    pub volumes: Vec<String>,
    /// The signal that asks it to end; empty for `SIGTERM`.
    pub stop_signal: String,
    pub health: Health,
}

#[cfg(test)]
mod tests {
    use super::{Mount, Mounted};

    #[test]
    fn mounts_are_written_as_for_docker() {
        let check = |text: &str, of: Mounted, is_read_only: bool| {
            assert_eq!(Mount::parse(text), Ok(Mount { at: "/a/b".into(), of, is_read_only }));
        };
        check("/a//b/", Mounted::Volume(None), false);
        check("db_1:/a/b:ro", Mounted::Volume(Some("db_1".into())), true);
        check("../x y:/a/./b:rw", Mounted::Bind("../x y".into()), false);
        for wrong in ["a", "/", "a:b", "a/b:/c", "./a:/b/../..", "./a:/b:z", ":/a"] {
            assert!(Mount::parse(wrong).is_err(), "{wrong}");
        }
    }
}
