//! The memory of a process: its mappings, and the pages that no file has.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::{DirEntryExt, FileExt};
use std::path::{Path, PathBuf};

use rustix::fs::{MemfdFlags, Mode, OFlags, memfd_create, openat};
use syscalls::Sysno;
use wrack_isolated_hosts::Mapping;
use wrack_tracee::{Clock, Tid};

use super::descriptions::{Holder, Id, Opened, Survey, below_root, id_of, link_of, reopen};
use super::mounts::Mounts;
use super::remote_syscalls::RemoteSyscalls;
use super::text::Text;
use super::{FileId, refuse};
use crate::linux::machine::Machine;
use crate::linux::memory::word;

const PAGE: u64 = 4_096;
/// The end of the addresses of a program.
const TOP: u64 = 0x7fff_ffff_f000;
/// The largest mapping of a file without a name. All of it must be read.
const NAMELESS_MAX: u64 = 1 << 30;
/// What `madvise` has done to a mapping, as `smaps` calls it.
const ADVICE: [(&str, i32); 5] = [
    ("dc", libc::MADV_DONTFORK),
    ("wf", libc::MADV_WIPEONFORK),
    ("dd", libc::MADV_DONTDUMP),
    ("hg", libc::MADV_HUGEPAGE),
    ("nh", libc::MADV_NOHUGEPAGE),
];
const ACCESS: [(&str, i32); 3] =
    [("rd", libc::PROT_READ), ("wr", libc::PROT_WRITE), ("ex", libc::PROT_EXEC)];
const FLAGS: [(&str, i32); 2] = [("gd", libc::MAP_GROWSDOWN), ("nr", libc::MAP_NORESERVE)];

pub struct Memory(Vec<Area>);

struct Area {
    mapping: Mapping,
    /// The words after `VmFlags`.
    flags: String,
    backing: Backing,
    /// Runs of pages, by their addresses.
    pages: Vec<(u64, Vec<u8>)>,
}

#[derive(Clone, Copy)]
enum Backing {
    Nothing,
    /// It is the vDSO or belongs to it, and each program has it at the same place.
    Kernel,
    File(Id),
    /// Shared memory of System V, whose id is its inode.
    Segment,
}

/// The files of all mappings.
#[derive(Default)]
pub struct Mapped {
    /// By whether they can be written.
    files: BTreeMap<(FileId, bool), Id>,
    /// Copies of the files that have neither a name nor a descriptor, with the offsets of the pages that they have by now.
    copies: BTreeMap<FileId, (File, BTreeSet<u64>)>,
}

/// The runs of pages that differ from those of a new anonymous mapping.
fn without_zeros(start: u64, bytes: &[u8]) -> Vec<(u64, Vec<u8>)> {
    let mut runs: Vec<(u64, Vec<u8>)> = Vec::new();
    for (address, page) in (start..).step_by(PAGE as usize).zip(bytes.chunks(PAGE as usize)) {
        match runs.last_mut() {
            _ if *page == [0; PAGE as usize] => {}
            Some((first, run)) if *first + run.len() as u64 == address => {
                run.extend_from_slice(page)
            }
            _ => runs.push((address, page.to_vec())),
        }
    }
    runs
}

impl Memory {
    /// The survey must have the descriptors of all processes.
    pub fn save(
        pid: Tid,
        holder: &Holder,
        survey: &mut Survey,
        mapped: &mut Mapped,
    ) -> io::Result<Self> {
        let details = Text::read(format!("/proc/{}/smaps", pid.0))?;
        let heads = details
            .lines()
            .filter(|line| line.split(' ').next().is_some_and(|it| it.contains('-')));
        let is_used = |name| details.all(name).map(|size| !size.starts_with("0 "));
        let has_pages =
            is_used("Anonymous:").zip(is_used("Swap:")).map(|(one, other)| one || other);
        let process = Reader::of(pid)?;
        let mut areas = Vec::new();
        for ((head, flags), has_pages) in heads.zip(details.all("VmFlags:")).zip(has_pages) {
            let Some(mapping) = Mapping::parse(head).filter(|it| it.addresses.start < TOP) else {
                continue;
            };
            let backing = match &mapping {
                it if it.addresses.start == Clock::ADDRESS => continue,
                it if it.is_of_vdso() => Backing::Kernel,
                it if it.path.starts_with("/SYSV") => Backing::Segment,
                _ => Backing::Nothing,
            };
            let runs = match backing {
                Backing::Segment => vec![mapping.addresses.clone()],
                _ if has_pages => process.runs(&mapping.addresses, true)?,
                _ => Vec::new(),
            };
            let pages = runs.into_iter().map(|run| Ok((run.start, process.read(run)?)));
            let mut pages = pages.collect::<io::Result<Vec<_>>>()?;
            if mapping.inode == 0 && matches!(backing, Backing::Nothing) {
                pages =
                    pages.iter().flat_map(|(start, bytes)| without_zeros(*start, bytes)).collect();
            }
            let mut area = Area { mapping, flags: flags.into(), backing, pages };
            if matches!(backing, Backing::Nothing) && area.mapping.inode != 0 {
                area.backing = Backing::File(mapped.file(&area, (&process, holder), survey)?);
            }
            areas.push(area);
        }
        Ok(Self(areas))
    }

    pub fn bytes(&self) -> usize {
        self.0.iter().flat_map(|area| &area.pages).map(|(_, bytes)| bytes.len()).sum()
    }

    /// Replaces the memory of a new program.
    pub fn restore(&self, process: &RemoteSyscalls<'_>, opened: &Opened) -> io::Result<()> {
        let present =
            Vec::from_iter(Mapping::all_of(process.tid.0)?.into_iter().filter(Mapping::is_of_vdso));
        let saved = self.0.iter().map(|area| &area.mapping).filter(|it| it.is_of_vdso());
        if !saved.eq(&present) {
            return refuse("its vDSO has moved, as after a change of the limit of the stack");
        }
        let mut start = Clock::ADDRESS + Clock::LENGTH as u64;
        for kept in present.into_iter().map(|it| it.addresses).chain(std::iter::once(TOP..TOP)) {
            (kept.start > start)
                .then(|| process.call(Sysno::munmap, &[start, kept.start - start]))
                .transpose()?;
            start = kept.end;
        }
        // Only this way leads into pages that the process itself cannot write.
        let forced = File::options().write(true).open(format!("/proc/{}/mem", process.tid.0))?;
        for area in &self.0 {
            area.map(process, opened)?;
            area.pages.iter().try_for_each(|(address, bytes)| match area.has("wr") {
                true => process.tid.write(*address, bytes),
                false => forced.write_all_at(bytes, *address),
            })?;
        }
        Ok(())
    }
}

impl Area {
    fn has(&self, flag: &str) -> bool {
        self.flags.split(' ').any(|one| one == flag)
    }

    fn bits<'a>(&'a self, table: &'a [(&str, i32)]) -> impl Iterator<Item = u64> {
        table.iter().filter(|(flag, _)| self.has(flag)).map(|(_, bits)| *bits as u64)
    }

    fn map(&self, process: &RemoteSyscalls<'_>, opened: &Opened) -> io::Result<()> {
        let Mapping { addresses: Range { start, end }, offset, inode, is_shared, .. } =
            self.mapping;
        let sharing = if is_shared { libc::MAP_SHARED } else { libc::MAP_PRIVATE };
        let flags = self.bits(&FLAGS).sum::<u64>() | (sharing | libc::MAP_FIXED_NOREPLACE) as u64;
        let map = |flags, file, offset| {
            process.call(
                Sysno::mmap,
                &[start, end - start, self.bits(&ACCESS).sum(), flags, file, offset],
            )
        };
        match self.backing {
            Backing::Kernel => return Ok(()),
            Backing::Nothing => map(flags | libc::MAP_ANONYMOUS as u64, u64::MAX, 0),
            Backing::File(file) => map(flags, opened.number(file), offset),
            Backing::Segment => process.call(Sysno::shmat, &[inode, start]),
        }?;
        for advice in self.bits(&ADVICE) {
            process.call(Sysno::madvise, &[start, end - start, advice])?;
        }
        self.has("lo")
            .then(|| process.call(Sysno::mlock, &[start, end - start]))
            .transpose()
            .map(drop)
    }
}

/// A name that the file of a mapping still has beside its removed one, as after `sem_open`.
fn other_name(mapping: &Mapping, root: &Path) -> Option<PathBuf> {
    let folder = root.join(below_root(Path::new(&mapping.path).parent()?));
    let entry = folder.read_dir().ok()?.flatten().find(|entry| entry.ino() == mapping.inode)?;
    let is_it = id_of(&rustix::fs::lstat(entry.path()).ok()?) == (mapping.device, mapping.inode);
    is_it.then(|| entry.path())
}

impl Mapped {
    /// Errors: after a restore, a mapping would show what other runs have stored, or no longer its file.
    pub(crate) fn verify_restorable(&self, machine: &Machine, mounts: &Mounts) -> io::Result<()> {
        if self.copies.keys().any(|id| mounts.path_of(*id).is_some()) {
            return refuse(
                "a program has mapped a file that now has a name only in another folder",
            );
        }
        let is_of_machine =
            |id: &FileId| machine.devices.contains(&id.0) && !self.copies.contains_key(id);
        match self.files.keys().any(|(id, writes)| *writes && is_of_machine(id)) {
            true => refuse(
                "a program has mapped a file outside the run for writing; move that file to `{data}`",
            ),
            false => Ok(()),
        }
    }

    fn file(
        &mut self,
        area: &Area,
        (process, holder): (&Reader, &Holder),
        survey: &mut Survey,
    ) -> io::Result<Id> {
        let Mapping { inode, path, is_shared, .. } = &area.mapping;
        let (id, writes) = ((area.mapping.device, *inode), *is_shared && area.has("mw"));
        let flags = if writes { OFlags::RDWR } else { OFlags::RDONLY };
        let is_nameless = path.ends_with(" (deleted)");
        let is_open = survey.all().find(|(_, found)| is_nameless && id_of(&found.stat) == id);
        let root = link_of(survey.get(holder.root));
        let other_name = is_nameless.then(|| other_name(&area.mapping, &root)).flatten();
        if is_nameless && is_open.is_none() && other_name.is_none() {
            self.copy(area, process)?;
        }
        if let Some(known) = self.files.get(&(id, writes)) {
            return Ok(*known);
        }
        let file = match (is_open, other_name) {
            (None, Some(path)) => rustix::fs::open(path, flags | OFlags::CLOEXEC, Mode::empty())?,
            (Some((_, found)), _) => reopen(&found.file, flags)?.into(),
            _ if is_nameless => reopen(&self.copies[&id].0, flags)?.into(),
            _ => {
                // In an overlay, `stat` can show another device.
                let root = survey.root_for(path.as_ref(), holder, |(_, found)| found == *inode)?;
                openat(
                    survey.get(root),
                    below_root(Path::new(path)),
                    flags | OFlags::CLOEXEC,
                    Mode::empty(),
                )?
            }
        };
        let file = survey.add(file, holder)?;
        Ok(*self.files.entry((id, writes)).or_insert(file))
    }

    /// Adds what a mapping shows to the copy of its file.
    fn copy(&mut self, area: &Area, process: &Reader) -> io::Result<()> {
        let Mapping { addresses, offset, inode, .. } = &area.mapping;
        let (id, length) = ((area.mapping.device, *inode), addresses.end - addresses.start);
        if length > NAMELESS_MAX {
            return refuse("it has more than 1 GiB of shared memory; configure smaller buffers");
        }
        let new = (memfd_create("shared", MemfdFlags::CLOEXEC)?.into(), BTreeSet::new());
        let (copy, parts) = self.copies.entry(id).or_insert(new);
        copy.set_len(copy.metadata()?.len().max(offset + length))?;
        let runs = process.runs(addresses, false)?.into_iter();
        for address in runs.flat_map(|run| run.step_by(PAGE as usize)) {
            let at = offset + address - addresses.start;
            // Pages beyond the end of the file cannot be read.
            let page = parts.insert(at).then(|| process.read(address..address + PAGE).ok());
            let page = page.flatten().filter(|page| *page != [0; PAGE as usize]);
            page.map(|page| copy.write_all_at(&page, at)).transpose()?;
        }
        Ok(())
    }
}

struct Reader {
    pid: Tid,
    memory: File,
    pages: File,
}

impl Reader {
    fn of(pid: Tid) -> io::Result<Self> {
        let open = |name| File::open(format!("/proc/{}/{name}", pid.0));
        Ok(Self { pid, memory: open("mem")?, pages: open("pagemap")? })
    }

    /// The runs of pages that belong to the process alone, or those of the others. Source: `pagemap.rst` of Linux.
    fn runs(&self, addresses: &Range<u64>, are_own: bool) -> io::Result<Vec<Range<u64>>> {
        let mut entries = vec![0; ((addresses.end - addresses.start) / PAGE * 8) as usize];
        self.pages.read_exact_at(&mut entries, addresses.start / PAGE * 8)?;
        let mut runs: Vec<Range<u64>> = Vec::new();
        for (address, entry) in
            addresses.clone().step_by(PAGE as usize).zip(entries.chunks(8).map(word))
        {
            let (is_there, is_of_file) = (entry >> 62 != 0, entry >> 61 & 1 != 0);
            match runs.last_mut() {
                _ if (is_there && !is_of_file) != are_own => {}
                Some(run) if run.end == address => run.end += PAGE,
                _ => runs.push(address..address + PAGE),
            }
        }
        Ok(runs)
    }

    fn read(&self, Range { start, end }: Range<u64>) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; (end - start) as usize];
        if self.pid.read(start, &mut bytes).ok() != Some(bytes.len()) {
            self.memory.read_exact_at(&mut bytes, start)?;
        }
        Ok(bytes)
    }
}
