//! Reads the volumes, binds, folders in memory, secrets and configs of a service.

use std::collections::BTreeMap;
use std::path::Path;

use super::keys::OF_MACHINE;
use super::node::{Node, Place, Wrong};
use super::table::Table;
use crate::placeholder::literal;
use crate::system::{Mount, Mounted};

/// Of these, members have their own.
const OWN: [&str; 6] = [
    "/dev/random",
    "/dev/shm",
    "/dev/urandom",
    "/etc/localtime",
    "/etc/timezone",
    "/sys/fs/cgroup",
];
/// These have devices, processes or sockets of this machine.
const NO_PLAIN_FILES: [&str; 6] = ["/dev", "/proc", "/run", "/sys", "/var/lib/docker", "/var/run"];
const OPTIONS: [&str; 14] = [
    "ro",
    "rw",
    "z",
    "Z",
    "cached",
    "delegated",
    "consistent",
    "nocopy",
    "private",
    "rprivate",
    "shared",
    "rshared",
    "slave",
    "rslave",
];

/// What a container sees in the place of files of its image.
#[derive(Default)]
pub(super) struct Shown {
    pub mounts: Vec<Mount>,
    /// The texts of files, by their paths.
    pub files: BTreeMap<String, String>,
}

/// Of two mounts at one path, the later counts.
pub(super) fn read<'a>(table: &mut Table<'a>, project: &'a Node) -> Shown {
    let mut all = Vec::<(&str, &Node)>::new();
    for key in ["volumes", "tmpfs", "configs", "secrets"] {
        all.extend(table.items(key).iter().map(|node| (key, node)));
    }
    let reader = Reader { service: table, project };
    let written = all.into_iter().filter_map(|(key, node)| {
        table.reading.accept(match key {
            "volumes" if node.is_map() => reader.long(node),
            "volumes" => short(node),
            "tmpfs" => reader.in_memory(node),
            _ => reader.granted(node, key == "secrets"),
        })
    });
    let mut last = Vec::<Written<'_>>::new();
    for one in written {
        last.retain(|earlier| earlier.at != one.at);
        last.push(one);
    }
    let mut shown = Shown::default();
    for one in last {
        let (content, at) = (table.reading.accept(reader.content(&one)), one.at);
        match content.flatten() {
            Some(Content::Mounted(of)) => {
                shown.mounts.push(Mount { at, of, is_read_only: one.is_read_only })
            }
            Some(Content::Text(text)) => _ = shown.files.insert(at, literal(&text)),
            None => {}
        }
    }
    shown
}

/// A mount whose source has not been looked at.
struct Written<'a> {
    source: Source<'a>,
    at: String,
    is_read_only: bool,
    place: &'a Place,
}

enum Source<'a> {
    Unnamed,
    Named(&'a str),
    Path(&'a str),
    Memory,
    Secret(&'a str),
    Config(&'a str),
}

enum Content {
    Mounted(Mounted),
    Text(String),
}

fn written<'a>(node: &'a Node, source: Source<'a>, at: &str) -> Result<Written<'a>, Wrong> {
    // Docker begins a relative path at the root.
    let path = Mount::place(&format!("/{at}"));
    let at = path.map_err(|why| node.place.wrong(format!("cannot mount at `{at}`"), why))?;
    Ok(Written { source, at, is_read_only: false, place: &node.place })
}

/// `TARGET`, `SOURCE:TARGET` or `SOURCE:TARGET:OPTIONS`.
fn short(node: &Node) -> Result<Written<'_>, Wrong> {
    let (source, at, options) = match Vec::from_iter(node.word()?.split(':'))[..] {
        [at] => return written(node, Source::Unnamed, at),
        [source, at] if !source.is_empty() => (source, at, "rw"),
        [source, at, options] if !source.is_empty() => (source, at, options),
        _ => {
            let label = "expected `SOURCE:TARGET` or `SOURCE:TARGET:ro`; is a variable not set?";
            return Err(node.place.wrong("not a volume", label));
        }
    };
    if let Some(unknown) = options.split(',').find(|option| !OPTIONS.contains(option)) {
        return Err(node.place.unknown("option", unknown, &OPTIONS));
    }
    let is_path = source.starts_with(['.', '/', '~']);
    let written =
        written(node, if is_path { Source::Path(source) } else { Source::Named(source) }, at)?;
    Ok(Written { is_read_only: options.split(',').any(|option| option == "ro"), ..written })
}

struct Reader<'t, 'a> {
    service: &'t Table<'a>,
    project: &'a Node,
}

impl<'a> Reader<'_, 'a> {
    fn long(&self, node: &'a Node) -> Result<Written<'a>, Wrong> {
        let mut table = self.service.inner(node, "service.volumes");
        let source = match table.need("type")?.choice("type", &["bind", "tmpfs", "volume"])? {
            "bind" => Source::Path(table.need("source")?.word()?),
            "tmpfs" => Source::Memory,
            _ => table.read("source", Node::word).map_or(Source::Unnamed, Source::Named),
        };
        let written = written(node, source, table.need("target")?.word()?)?;
        let is_read_only = table.read("read_only", Node::flag).unwrap_or(false);
        table.table("volumes.bind").finish();
        table.table("volumes.volume").finish();
        table.finish();
        Ok(Written { is_read_only, ..written })
    }

    /// `TARGET` or `TARGET:OPTIONS`.
    fn in_memory(&self, node: &'a Node) -> Result<Written<'a>, Wrong> {
        let (at, options) = node.word()?.split_once(':').unwrap_or((node.word()?, ""));
        if !options.is_empty() {
            self.service.leave_out(
                "the options of `tmpfs`",
                &node.place,
                "each program can write there",
            );
        }
        written(node, Source::Memory, at)
    }

    /// An element of `secrets` or of `configs`.
    fn granted(&self, node: &'a Node, is_secret: bool) -> Result<Written<'a>, Wrong> {
        let (mut name, mut target) = (node, None);
        if node.is_map() {
            let mut table = self
                .service
                .inner(node, if is_secret { "service.secrets" } else { "service.configs" });
            (name, target) = (table.need("source")?, table.read("target", Node::word));
            table.finish();
        }
        let (name, target) = (name.word()?, target.unwrap_or(name.word()?));
        let folder = if is_secret && !target.starts_with('/') { "/run/secrets/" } else { "" };
        let source = if is_secret { Source::Secret(name) } else { Source::Config(name) };
        Ok(Written { is_read_only: true, ..written(node, source, &format!("{folder}{target}"))? })
    }

    /// `None` if it is left out.
    fn content(&self, written: &Written<'a>) -> Result<Option<Content>, Wrong> {
        let place = written.place;
        Ok(Some(match written.source {
            Source::Unnamed => Content::Mounted(Mounted::Volume(None)),
            Source::Memory => Content::Mounted(Mounted::Memory),
            Source::Named(name) => {
                let help = "declare it under `volumes` at the top level, or begin a path with `./`";
                self.project.declared("volumes", name, place).map_err(|wrong| wrong.help(help))?;
                Content::Mounted(Mounted::Volume(Some(super::name(name, place)?.into())))
            }
            Source::Path(text) => {
                return self.bind(&self.service.reading.path(text, place), written);
            }
            Source::Secret(name) => self.declared("secrets", name, place)?,
            Source::Config(name) => self.declared("configs", name, place)?,
        }))
    }

    fn bind(&self, path: &Path, written: &Written<'a>) -> Result<Option<Content>, Wrong> {
        let (service, shown, place) = (self.service, path.display().to_string(), written.place);
        let leave_out = |what: &str, why| service.leave_out(&format!("{what} {shown}"), place, why);
        if OWN.contains(&shown.as_str()) {
            leave_out("the bind", "a run must not depend on this machine");
            return Ok(None);
        }
        if shown == "/dev/null" {
            return Ok(Some(Content::Text(String::new())));
        }
        let found = service.reading.on_disk(path).metadata().ok();
        let is_special = found.as_ref().is_some_and(|it| !it.is_file() && !it.is_dir());
        let touches = |other: &&str| path.starts_with(other) || Path::new(other).starts_with(path);
        if is_special || NO_PLAIN_FILES.iter().any(touches) || shown.ends_with(".sock") {
            let what = if shown.ends_with("docker.sock") { "Docker's socket" } else { &shown };
            return Err(service.refusal(what, place, OF_MACHINE));
        }
        if found.is_none() {
            leave_out("the bind", "it does not exist, so it begins as an empty folder");
        } else if found.is_some_and(|it| it.is_dir()) && !written.is_read_only {
            let why = "members write to a copy";
            leave_out("changes of the bind", why);
        }
        Ok(Some(Content::Mounted(Mounted::Bind(shown))))
    }

    /// What the top level declares under this name in `secrets` or in `configs`.
    fn declared(&self, section: &'static str, name: &str, place: &Place) -> Result<Content, Wrong> {
        let (reading, declared) =
            (self.service.reading, self.project.declared(section, name, place)?);
        let mut table = self.service.inner(declared, section);
        let [_, file, variable, content] =
            ["name", "file", "environment", "content"].map(|key| table.get(key));
        table.finish();
        let hide = |text: &str| {
            if section == "secrets" && !wrack_redaction::is_word(text.trim()) {
                reading.secrets.borrow_mut().hide(text.trim(), &format!("${name}"));
            }
        };
        let text = match (file, variable, content) {
            (Some(file), ..) => {
                let path = reading.path_of(file)?;
                match reading.text(&path, &file.place) {
                    Ok(text) => hide(&text),
                    // A key can be binary, and a config can be a folder.
                    Err(_) if reading.on_disk(&path).exists() => {}
                    Err(wrong) => return Err(wrong),
                }
                return Ok(Content::Mounted(Mounted::Bind(path.display().to_string())));
            }
            (None, Some(node), _) => {
                let value = reading.variable(node.word()?, &reading.context(&node.place).variables);
                let label = "set it in `.env`, or in your environment";
                value.ok_or_else(|| {
                    node.place.wrong("this variable is not set", label).of_absence()
                })?
            }
            (None, None, Some(content)) => content.text()?.to_owned(),
            // It has been refused.
            _ if declared.get("external").is_some_and(|it| !it.is_off()) => String::new(),
            _ => {
                let label = "its declaration needs `file` or `environment`";
                return Err(place.wrong(format!("`{name}` has no content"), label));
            }
        };
        hide(&text);
        Ok(Content::Text(text))
    }
}
