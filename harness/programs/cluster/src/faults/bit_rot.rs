//! Bit rot in the files of a folder: where it strikes, and what it does.
//!
//! Most bytes of a database are zeros that it has reserved, or catalogues that it never reads. So damage goes only to sectors
//! with data, and mostly to those that the run has changed. Contents decide that, since times of files would not repeat.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::hash::{DefaultHasher, Hasher};
use std::io::{self, BufReader, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use wrack_history::{SmolStr, event};
use wrack_sim::chance::Stream;
use wrack_sim::disk::Damage;

const SECTOR: usize = 512;
/// The share of damage that goes to sectors which the run has changed, in millionths.
const CHANGED_PER_MILLION: u32 = 800_000;
/// In virtual time, each read is a stop.
const READ_AT_ONCE: usize = 1 << 20;

/// The sectors of a folder that are not all zeros: by file, the offset of each with a digest of its bytes.
pub(crate) struct Sectors(BTreeMap<PathBuf, BTreeMap<u64, u64>>);

/// Files, each with the offsets of some of its sectors.
type Choice<'a> = Vec<(&'a Path, Vec<u64>)>;

/// The sectors that can be damaged.
pub(crate) struct Candidates<'a> {
    all: Choice<'a>,
    changed: Choice<'a>,
}

impl Sectors {
    /// Reads all files below a folder but the `spared` ones. Links are left out, since they can lead out of it.
    pub fn read(folder: &Path, spared: &[PathBuf]) -> io::Result<Self> {
        let (mut files, mut folders) = (BTreeMap::new(), vec![folder.to_owned()]);
        while let Some(next) = folders.pop() {
            let entries = unless_gone(fs::read_dir(next))?.into_iter().flatten();
            for entry in entries {
                let path = entry?.path();
                let Some(status) = unless_gone(path.symlink_metadata())? else { continue };
                if status.is_dir() {
                    folders.push(path);
                } else if status.is_file() && !has_other_names(&status) && !spared.contains(&path) {
                    let name = path.strip_prefix(folder).expect("it is below it").to_owned();
                    files.extend(unless_gone(digests(&path))?.map(|sectors| (name, sectors)));
                }
            }
        }
        Ok(Self(files))
    }

    pub fn candidates(&self, at_first: &Self) -> Candidates<'_> {
        let those = |before: &Self| {
            let files = self.0.iter().map(|(file, sectors)| {
                let before = before.0.get(file);
                let is_new = |(offset, digest): &(&u64, &u64)| {
                    before.and_then(|sectors| sectors.get(offset)) != Some(digest)
                };
                (file.as_path(), Vec::from_iter(sectors.iter().filter(is_new).map(|(at, _)| *at)))
            });
            files.filter(|(_, offsets)| !offsets.is_empty()).collect()
        };
        Candidates { all: those(&Self(BTreeMap::new())), changed: those(at_first) }
    }
}

/// A member that runs can delete its files at any time.
fn unless_gone<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

#[cfg(unix)]
fn has_other_names(status: &fs::Metadata) -> bool {
    std::os::unix::fs::MetadataExt::nlink(status) > 1
}

#[cfg(not(unix))]
fn has_other_names(_: &fs::Metadata) -> bool {
    false
}

fn digests(path: &Path) -> io::Result<BTreeMap<u64, u64>> {
    let mut file = BufReader::with_capacity(READ_AT_ONCE, File::open(path)?);
    let (mut digests, mut bytes, mut offset) = (BTreeMap::new(), Vec::new(), 0);
    while file.by_ref().take(SECTOR as u64).read_to_end(&mut bytes)? > 0 {
        if bytes != [0; SECTOR][..bytes.len()] {
            let mut hasher = DefaultHasher::new();
            hasher.write(&bytes);
            digests.insert(offset, hasher.finish());
        }
        offset += SECTOR as u64;
        bytes.clear();
    }
    Ok(digests)
}

/// A sector of a file, which ends early if the file does.
struct Sector<'a> {
    name: &'a Path,
    file: File,
    offset: u64,
    bytes: Vec<u8>,
}

impl<'a> Sector<'a> {
    /// Draws a file, and then one of its sectors; `None` if there is none.
    fn draw(folder: &Path, among: &Choice<'a>, stream: &mut Stream) -> io::Result<Option<Self>> {
        let Some((name, offsets)) = stream.pick(among) else { return Ok(None) };
        let offset = *stream.pick(offsets).expect("a candidate has sectors");
        let mut file = File::options().read(true).write(true).open(folder.join(name))?;
        let mut bytes = Vec::new();
        file.seek(SeekFrom::Start(offset))?;
        (&file).take(SECTOR as u64).read_to_end(&mut bytes)?;
        Ok(Some(Self { name, file, offset, bytes }))
    }

    /// Draws a place between its first and its last byte that is not zero; `None` if earlier damage has left none.
    fn draw_place(&self, stream: &mut Stream) -> Option<usize> {
        let first = self.bytes.iter().position(|byte| *byte != 0)?;
        let last = self.bytes.iter().rposition(|byte| *byte != 0)?;
        Some(stream.between(first as u64, last as u64) as usize)
    }

    fn file_name(&self) -> SmolStr {
        self.name.to_string_lossy().into()
    }

    fn store(&mut self) -> io::Result<()> {
        self.file.seek(SeekFrom::Start(self.offset))?;
        self.file.write_all(&self.bytes)
    }
}

/// Damages files below a folder, and returns each change.
pub(crate) fn rot(
    folder: &Path,
    Candidates { all, changed }: &Candidates<'_>,
    damages: &[Damage],
    stream: &mut Stream,
) -> io::Result<Vec<event::Damage>> {
    let mut done = Vec::new();
    for damage in damages {
        let is_of_run = stream.chance(CHANGED_PER_MILLION) && !changed.is_empty();
        let among = if is_of_run { changed } else { all };
        let Some(mut sector) = Sector::draw(folder, among, stream)? else { break };
        let Some(place) = sector.draw_place(stream) else { continue };
        done.push(match damage {
            Damage::Flipped(_) => flip(&mut sector, place, stream.below(8))?,
            Damage::Torn(_) => truncate(&sector, place)?,
            Damage::Overwritten { .. } => {
                overwrite(&mut sector, Sector::draw(folder, all, stream)?)?
            }
        });
    }
    Ok(done)
}

fn flip(sector: &mut Sector<'_>, place: usize, bit: u64) -> io::Result<event::Damage> {
    sector.bytes[place] ^= 1 << bit;
    sector.store()?;
    Ok(event::Damage::FlippedBit {
        file: sector.file_name(),
        offset: sector.offset + place as u64,
        bit,
    })
}

fn truncate(sector: &Sector<'_>, place: usize) -> io::Result<event::Damage> {
    let (offset, length) = (sector.offset + place as u64, sector.file.metadata()?.len());
    sector.file.set_len(offset)?;
    Ok(event::Damage::Truncated { file: sector.file_name(), offset, length })
}

/// Puts another sector in the place of this one, or zeros if that would change nothing.
fn overwrite(sector: &mut Sector<'_>, source: Option<Sector<'_>>) -> io::Result<event::Damage> {
    let length = sector.bytes.len();
    let source = source.filter(|source| !source.bytes.starts_with(&sector.bytes));
    let damage = event::Damage::Overwritten {
        file: sector.file_name(),
        offset: sector.offset,
        length: length as u64,
        source: source.as_ref().map(|source| (source.file_name(), source.offset)),
    };
    sector.bytes = source.map(|source| source.bytes).unwrap_or_default();
    sector.bytes.resize(length, 0);
    sector.store()?;
    Ok(damage)
}

#[cfg(all(test, unix))]
mod tests {
    use std::fs;

    use wrack_history::event::Damage as Done;
    use wrack_sim::chance::{Purpose, Stream};

    use super::{Damage, SECTOR, Sectors, rot};

    /// Where the run has written into the file `wal/log`, which has zeros around that.
    const DATA: std::ops::Range<usize> = 8 * SECTOR..8 * SECTOR + 100;

    /// The damage of a seed, and the file `wal/log` before and after it.
    fn damaged(damage: Damage, seed: u64) -> (Done, Vec<u8>, Vec<u8>) {
        let [folder, outside] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let (folder, precious) = (folder.path(), outside.path().join("precious"));
        fs::create_dir(folder.join("wal")).unwrap();
        for file in [&folder.join("catalogue"), &folder.join("settings"), &precious] {
            fs::write(file, "old").unwrap();
        }
        std::os::unix::fs::symlink(outside.path(), folder.join("soft")).unwrap();
        fs::hard_link(&precious, folder.join("hard")).unwrap();
        let sectors = || Sectors::read(folder, &[folder.join("settings")]).unwrap();
        let (at_first, mut log) = (sectors(), vec![0; 64 * SECTOR]);
        log[DATA].fill(7);
        fs::write(folder.join("wal/log"), &log).unwrap();
        let stream = &mut Stream::new(seed, Purpose::Disk, 0, 0);
        let mut done = rot(folder, &sectors().candidates(&at_first), &[damage], stream).unwrap();
        for spared in [folder.join("settings"), precious] {
            assert_eq!(fs::read(spared).unwrap(), b"old");
        }
        (done.remove(0), log, fs::read(folder.join("wal/log")).unwrap())
    }

    /// Calls `verify` for the seeds whose damage hits the log, which most do.
    fn check(damage: Damage, verify: fn(&Done, &[u8], &[u8])) {
        let all = Vec::from_iter((0..40).map(|seed| damaged(damage, seed)));
        assert_eq!(all[0], damaged(damage, 0));
        let (hits, others): (Vec<_>, Vec<_>) = all.iter().partition(|(_, old, new)| old != new);
        assert!(hits.len() > 30 && !others.is_empty(), "{} hits", hits.len());
        assert!(
            others.iter().all(|(done, ..)| format!("{done:?}").contains("file: \"catalogue\""))
        );
        hits.iter().for_each(|(done, old, new)| verify(done, old, new));
    }

    #[test]
    fn a_flip_changes_the_bit_that_it_names() {
        check(Damage::Flipped(0), |done, old, new| {
            let differ = Vec::from_iter((0..old.len()).filter(|at| old[*at] != new[*at]));
            let [at] = differ[..] else { panic!("{differ:?}") };
            let bit = (old[at] ^ new[at]).ilog2();
            assert_eq!(
                *done,
                Done::FlippedBit { file: "wal/log".into(), offset: at as u64, bit: bit.into() }
            );
            assert!(DATA.contains(&at) && old[at] ^ new[at] == 1 << bit);
        });
    }

    #[test]
    fn a_truncation_removes_data() {
        check(Damage::Torn(0), |done, old, new| {
            assert!(old.starts_with(new) && DATA.contains(&new.len()));
            let (offset, length) = (new.len() as u64, old.len() as u64);
            assert_eq!(*done, Done::Truncated { file: "wal/log".into(), offset, length });
        });
    }

    #[test]
    fn a_misdirected_write_replaces_one_sector() {
        check(Damage::Overwritten { by: 0 }, |done, old, new| {
            let mut expected = vec![0; old.len()];
            let Done::Overwritten { file, offset: 4_096, length: 512, source } = done else {
                panic!("{done:?}")
            };
            if source.is_some() {
                expected[DATA][..3].copy_from_slice(b"old");
            }
            assert!(file == "wal/log" && new == expected);
        });
    }
}
