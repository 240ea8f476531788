//! The containers of members and jobs whose programs come from images.
//!
//! Each has a disk of its own in memory, its *site*, for what it writes outside its volumes and binds. That lasts as long as the
//! run. The volumes and binds of one member alone are in its data folder, so faults of its disk meet them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use wrack_history::SmolStr;
use wrack_isolated_hosts::{self as hosts, Disk, Shown, User, overlay, resolve};
use wrack_scenario::system::{Container, Image, Kind, Mount, Mounted};

use super::binds::Binds;
use super::own_binds::OwnBind;
use super::{Task, health, write};
use crate::context::SystemContext;

/// That of Docker, for an image without one.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

#[derive(Default)]
pub(super) struct Containers {
    /// By the names of their kinds, and the members on whose hosts they run.
    sites: BTreeMap<(SmolStr, usize), Site>,
    binds: Binds,
}

struct Site {
    _disk: Disk,
    /// The name of its member or job.
    name: SmolStr,
    root: PathBuf,
    /// What each of its mounts shows, and where that is.
    mounts: Vec<(Mounted, Shown)>,
    /// The paths in it whose files were there before the run, with the paths of those on this machine.
    origins: Vec<(PathBuf, PathBuf)>,
}

/// A program in a container, and the origins of its files. The first one is that of the root.
pub(crate) struct Contained {
    pub container: hosts::Container,
    pub origins: Vec<(PathBuf, PathBuf)>,
}

impl Containers {
    pub fn create(context: &SystemContext) -> io::Result<Self> {
        let system = &context.system;
        let members =
            (0..context.names.len()).map(|one| (system.kind_of(one), one, &context.names[one]));
        let jobs = system.jobs.iter().map(|job| (job, job.members.start, &job.name));
        let mut all = Self { sites: BTreeMap::new(), binds: Binds::new(context)? };
        for (kind, member, name) in
            members.chain(jobs).filter(|(kind, ..)| kind.container.is_some())
        {
            let site =
                Site::create(context, &Task { kind, member, command: "", name }, &mut all.binds);
            let site = site.map_err(|why| io::Error::other(format!("{name}: {why}")))?;
            all.sites.insert((kind.name.clone(), member), site);
        }
        all.fill_volumes(context).and(Ok(all))
    }

    /// Each volume gets the files of the first image that has some at its path. Compose also creates all containers before it
    /// starts one.
    fn fill_volumes(&self, context: &SystemContext) -> io::Result<()> {
        let mut filled = BTreeSet::new();
        for kind in context.system.steps().into_iter().map(|step| step.kind()) {
            let sites = kind
                .members
                .clone()
                .filter_map(|member| self.sites.get(&(kind.name.clone(), member)));
            let mounts = sites.flat_map(|site| &site.mounts);
            for (_, Shown { real, at, .. }) in
                mounts.filter(|(of, _)| matches!(of, Mounted::Volume(_)))
            {
                let origin = resolve(&parts(kind)?.1.root, at)?;
                if fs::read_dir(&origin).is_ok_and(|mut it| it.next().is_some())
                    && filled.insert(real)
                {
                    copy(&origin, real)?;
                }
            }
        }
        Ok(())
    }

    /// The files on the disks of members that are as the user has bound them.
    pub(crate) fn unchanged_copies(&self) -> impl Iterator<Item = PathBuf> {
        self.binds.own.iter().flat_map(OwnBind::unchanged)
    }

    /// Prepares a start; `None` if the kind has no image. A task with another name than that of the member or job runs beside
    /// that, without the entry point.
    pub fn prepare(
        &self,
        context: &SystemContext,
        task: &Task<'_>,
    ) -> io::Result<Option<Contained>> {
        let Task { kind, member, command, name } = *task;
        let Some(site) = self.sites.get(&(kind.name.clone(), member)) else { return Ok(None) };
        let (container, image) = parts(kind)?;
        let is_main = name == site.name;
        let is_mounted =
            |bind: &&OwnBind| site.mounts.iter().any(|(_, it)| it.real.starts_with(&bind.copy));
        let binds = self.binds.own.iter().filter(is_mounted);
        binds.filter(|bind| !bind.copy.exists()).try_for_each(OwnBind::fill)?;
        site.mounts.iter().try_for_each(|mount| fill(mount, image, is_main))?;
        let words = |text: &str| if text.is_empty() { vec![] } else { context.argv(member, text) };
        let argv = match &container.entrypoint {
            _ if !is_main => words(command),
            Some(entrypoint) => [words(entrypoint), words(command)].concat(),
            None if command.is_empty() => [&image.entrypoint[..], &image.command].concat(),
            None => [image.entrypoint.clone(), words(command)].concat(),
        };
        let user = User::find(&site.root, container.user.as_ref().unwrap_or(&image.user))?;
        let usual = [("PATH", PATH), ("HOME", &user.home), ("HOSTNAME", host_name(context, task))];
        let usual = usual.map(|(name, value)| (name.into(), value.into()));
        let working = kind.start.folder.as_ref().map(|folder| context.fill(member, folder));
        let container = hosts::Container {
            root: site.root.clone(),
            mounts: site.mounts.iter().map(|(_, shown)| shown.clone()).collect(),
            working: Path::new(&image.folder).join(working.unwrap_or_default()),
            argv,
            environment: [&usual[..], &image.environment].concat(),
            stop_signal: container.signal().into(),
            has_open_input: is_main
                && kind.start.lifecycle.as_ref().is_some_and(|it| it.has_open_input),
            check: health::check_of(kind).and_then(|check| check.test).unwrap_or_default(),
            user,
        };
        Ok(Some(Contained { container, origins: site.origins.clone() }))
    }
}

fn host_name<'a>(context: &'a SystemContext, task: &Task<'a>) -> &'a str {
    let mut jobs = context.system.jobs_with_hosts().map(|job| &job.name);
    jobs.find(|name| **name == task.kind.name).unwrap_or(&context.names[task.member])
}

fn parts(kind: &Kind) -> io::Result<(&Container, &Image)> {
    let parts = kind.container.as_ref().and_then(|it| Some((it, it.image.as_ref()?)));
    parts.ok_or_else(|| io::Error::other("its image has not been fetched"))
}

impl Site {
    fn create(context: &SystemContext, task: &Task<'_>, binds: &mut Binds) -> io::Result<Self> {
        let Task { kind, member, name, .. } = *task;
        let (container, image) = parts(kind)?;
        let folder = context.work.join(format!("{name}.container"));
        let mut site = Self {
            _disk: Disk::mount(&folder)?,
            name: name.into(),
            root: overlay(&image.root, &folder.join("root"))?,
            mounts: Vec::new(),
            origins: vec![("/".into(), image.root.clone())],
        };
        let mounts = container.all_mounts().into_iter().chain(placeholders(context, task));
        let mut inner = Vec::new();
        for (number, Mount { at, of, is_read_only }) in mounts.enumerate() {
            let own = folder.join(number.to_string());
            let real = match &of {
                Mounted::Volume(name) => volume(context, task, name, &at).unwrap_or(own),
                Mounted::Memory => own,
                Mounted::Bind(path) => {
                    let origin = context.here().join(context.fill(member, path));
                    site.origins.push((at.clone().into(), origin.clone()));
                    for (below, real) in binds.own_inside(&origin) {
                        let at = Path::new(&at).join(below);
                        inner.push((of.clone(), Shown { real, at, is_read_only }));
                    }
                    binds.copy_of(&origin, context)?
                }
            };
            site.mounts.push((of, Shown { real, at: at.into(), is_read_only }));
        }
        // Another mount can hide that part of the bind.
        inner.retain(|(of, shown)| {
            let above = site.mounts.iter().filter(|(_, other)| shown.at.starts_with(&other.at));
            above.max_by_key(|(_, other)| &other.at).is_some_and(|(nearest, _)| nearest == of)
        });
        site.mounts.extend(inner);
        let usual = [
            ("/etc/resolv.conf", "nameserver 127.0.0.11\noptions ndots:0 timeout:1 attempts:1\n"),
            ("/etc/hostname", &format!("{}\n", host_name(context, task))),
        ];
        let usual =
            usual.into_iter().filter(|(at, _)| container.mounts.iter().all(|it| it.at != *at));
        let described = kind.files.iter().map(|(path, text)| (path.as_str(), text.as_str()));
        let files = usual.chain(described).filter(|(path, _)| path.starts_with('/'));
        for (number, (path, text)) in files.enumerate() {
            let (real, at) = (folder.join(format!("file-{number}")), context.fill(member, path));
            write(real.clone(), &context.fill(member, text))?;
            let shown = Shown { real, at: at.into(), is_read_only: false };
            site.mounts.push((Mounted::Bind(String::new()), shown));
        }
        // A volume must be filled before one inside it.
        site.mounts.sort_by(|(_, one), (_, other)| one.at.cmp(&other.at));
        Ok(site)
    }
}

/// A container sees `{here}` and `{data}` at their own paths, if its description uses them.
fn placeholders(context: &SystemContext, Task { kind, member, .. }: &Task<'_>) -> Vec<Mount> {
    let mut bare = Kind::clone(kind);
    let entrypoint = bare.container.take().and_then(|container| container.entrypoint);
    bare.start.variables.clear();
    let setup = context.system.setup.as_ref().filter(|_| *member == 0);
    // This form has all texts of a kind.
    let texts = format!("{bare:?} {entrypoint:?} {setup:?}");
    let all = [("{here}", Mounted::Bind("{here}".into())), ("{data}", Mounted::Volume(None))];
    let mount = |(name, of)| Mount { at: context.plain(*member, name), of, is_read_only: false };
    all.into_iter().filter(|(name, _)| texts.contains(name)).map(mount).collect()
}

/// The folder of a volume; `None` if only one job uses it.
fn volume(
    context: &SystemContext,
    task: &Task<'_>,
    name: &Option<String>,
    at: &str,
) -> Option<PathBuf> {
    let on_disk = |member, at: &str| context.folder_of(member).join(at.trim_start_matches('/'));
    let data = context.folder_of(task.member);
    match name.as_ref().map(|name| (name, context.system.users_of_volume(name))) {
        None if data == Path::new(at) => Some(data),
        None => (context.names[task.member] == task.name).then(|| on_disk(task.member, at)),
        Some((_, users)) if let [(member, at)] = users[..] => Some(on_disk(member, at)),
        Some((name, _)) => Some(context.work.join(format!("{name}.volume"))),
    }
}

/// A new volume gets what the image has at its path. A folder in memory is emptied when its container starts.
fn fill((of, shown): &(Mounted, Shown), image: &Image, is_main: bool) -> io::Result<()> {
    let Shown { real, at, .. } = shown;
    if *of == Mounted::Memory && is_main && real.exists() {
        fs::remove_dir_all(real)?;
    }
    if real.exists() {
        return Ok(());
    }
    match resolve(&image.root, at)? {
        origin if origin.is_dir() && *of != Mounted::Memory => copy(&origin, real),
        _ => fs::create_dir_all(real),
    }
}

fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        match entry.file_type()? {
            // A volume inside this one has been filled.
            _ if to.symlink_metadata().is_ok_and(|it| !it.is_dir()) => {}
            kind if kind.is_dir() => copy(&from, &to)?,
            #[cfg(unix)]
            kind if kind.is_symlink() => std::os::unix::fs::symlink(fs::read_link(from)?, to)?,
            _ => _ = fs::copy(from, to)?,
        }
    }
    fs::set_permissions(to, from.metadata()?.permissions())
}
