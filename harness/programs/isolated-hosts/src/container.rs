//! Describes a program whose files are those of an image, in the place of those of this machine.

use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::{Deserialize, Serialize};

use crate::resolve;

/// A program with a root of its own. It sees nothing of this machine but its mounts and the usual devices, and inherits no
/// variables.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Container {
    /// The folder that is its root.
    pub root: PathBuf,
    /// What it sees in the place of files there.
    pub mounts: Vec<Shown>,
    /// Who it is. On x86-64, root can become other users.
    pub user: User,
    /// Its working folder, which is created if it is missing.
    pub working: PathBuf,
    /// Its program, which is looked up in its own `PATH`, and the arguments.
    pub argv: Vec<String>,
    /// Its variables. The last value of a name counts.
    pub environment: Vec<(String, String)>,
    /// What it gets in the place of `SIGTERM`, as a name or a number.
    pub stop_signal: String,
    /// Whether its standard input never ends. Otherwise that is empty.
    pub has_open_input: bool,
    /// The words of the command that [`Process::check`](crate::Process::check) runs beside it.
    pub check: Vec<String>,
}

/// The result of a health check.
#[derive(Debug, Serialize, Deserialize)]
pub struct Checked {
    pub code: u8,
    /// The end of what it wrote.
    pub output: String,
}

/// A file or folder of this machine in a container.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Shown {
    /// Its path on this machine.
    pub real: PathBuf,
    /// Its path in the container.
    pub at: PathBuf,
    pub is_read_only: bool,
}

impl Shown {
    /// At its own path, and writable.
    pub fn in_place(path: &Path) -> Self {
        Self { real: path.into(), at: path.into(), is_read_only: false }
    }
}

/// A user of an image.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    /// 0 for root.
    pub id: u32,
    pub group: u32,
    /// The value of `HOME`.
    pub home: String,
}

impl User {
    /// Looks up `USER` or `USER:GROUP` below a root. Numbers need no entry there, and an empty text means root.
    ///
    /// Errors: the image has no such name.
    pub fn find(root: &Path, text: &str) -> io::Result<Self> {
        let (user, group) = text.split_once(':').unwrap_or((text, ""));
        let (id, entry) = look_up(root, "/etc/passwd", if user.is_empty() { "0" } else { user })?;
        let group = match group {
            "" => entry.get(3).and_then(|id| id.parse().ok()).unwrap_or(0),
            group => look_up(root, "/etc/group", group)?.0,
        };
        Ok(Self { id, group, home: entry.get(5).cloned().unwrap_or("/".into()) })
    }
}

/// The id for a name or a number, and the fields of its line. Source: passwd(5) and group(5).
fn look_up(root: &Path, list: &str, name: &str) -> io::Result<(u32, Vec<String>)> {
    let text = fs::read_to_string(resolve(root, list.as_ref())?).unwrap_or_default();
    let mut lines = text.lines().map(|line| Vec::from_iter(line.split(':').map(String::from)));
    let is_it = |fields: &Vec<String>| fields.iter().step_by(2).take(2).any(|one| one == name);
    let fields = lines.find(is_it).unwrap_or_default();
    let id = fields.get(2).map_or(name, String::as_str).parse().ok();
    let id = id.or((name == "root").then_some(0));
    let unknown = || io::Error::other(format!("{list} of the image has no {name:?}"));
    Ok((id.ok_or_else(unknown)?, fields))
}

#[cfg(test)]
mod tests {
    use super::User;

    #[test]
    fn users_have_names_or_numbers() {
        let root = tempfile::tempdir().unwrap();
        let etc = root.path().join("etc");
        std::fs::create_dir(&etc).unwrap();
        std::fs::write(etc.join("passwd"), "db:x:70:71::/var/db:/bin/sh\n").unwrap();
        std::fs::write(etc.join("group"), "staff:x:50:\n").unwrap();
        let find = |text| User::find(root.path(), text).map(|it| (it.id, it.group, it.home)).ok();
        assert_eq!(find(""), Some((0, 0, "/".into())));
        assert_eq!(find("db"), Some((70, 71, "/var/db".into())));
        assert_eq!(find("70:staff"), Some((70, 50, "/var/db".into())));
        assert_eq!(find("1000:9"), Some((1_000, 9, "/".into())));
        assert_eq!([find("web"), find("db:web")], [None, None]);
    }
}
