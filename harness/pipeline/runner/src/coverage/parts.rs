//! The largest parts of a program that runs have not entered.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::listing::Listed;

/// The most parts of each kind, and the most names of functions in each part.
const PARTS_MAX: usize = 25;
const NAMES_MAX: usize = 8;

/// A package or a file.
#[derive(Clone, Debug, Serialize)]
pub struct Part {
    pub name: String,
    pub functions: usize,
    pub entered: usize,
    /// The size of the code of its functions that no run has entered.
    pub bytes_never_entered: u64,
    /// The names of the largest of those, without that of the package.
    pub largest_never_entered: Vec<String>,
    #[serde(skip)]
    bytes_entered: u64,
}

#[derive(Clone, Debug, Default, Serialize)]
pub struct Parts {
    /// The files that are in use and have gaps. Those with much of both come first.
    pub partly_entered: Vec<Part>,
    /// The packages that runs have hardly entered, the largest first.
    pub untested_packages: Vec<Part>,
    /// The hardly entered files of the other packages.
    pub untested_files: Vec<Part>,
}

type Counted<'a> = (&'a Listed, u64);

impl Parts {
    /// Each function comes with the number of runs that entered it.
    pub(super) fn new(all: &[Counted<'_>]) -> Self {
        let file = |function: &Listed| match &function.source {
            Some((path, _)) => path.clone(),
            None => family(&function.name),
        };
        let folder = |it: &Listed| file(it).rsplit_once('/').map_or("", |(it, _)| it).to_owned();
        let (mut parts, mut in_use) = (Self::default(), Vec::new());
        for (name, functions) in grouped(all, folder) {
            match Part::new(name, &functions) {
                part if part.is_untested() && !part.name.is_empty() => {
                    parts.untested_packages.push(part)
                }
                _ => in_use.extend(functions),
            }
        }
        let files = grouped(&in_use, file).into_iter().map(|(name, all)| Part::new(name, &all));
        (parts.untested_files, parts.partly_entered) = files
            .filter(|part| !part.largest_never_entered.is_empty())
            .partition(Part::is_untested);
        let paths: BTreeSet<_> = all.iter().flat_map(|(it, _)| [file(it), folder(it)]).collect();
        for list in
            [&mut parts.partly_entered, &mut parts.untested_packages, &mut parts.untested_files]
        {
            list.sort_by_key(|part| Reverse(part.weight()));
            list.truncate(PARTS_MAX);
            list.iter_mut().for_each(|part| part.name = short_path(&part.name, &paths).into());
        }
        parts
    }
}

impl Part {
    fn new(name: String, all: &[Counted<'_>]) -> Self {
        let bytes =
            |some: &[Counted<'_>]| some.iter().fold(0, |sum, (it, _)| it.bytes.saturating_add(sum));
        let (never, entered): (Vec<_>, Vec<_>) = all.iter().partition(|(_, runs)| *runs == 0);
        // Another copy or overload of a function may have run.
        let have_run: BTreeSet<_> = entered.iter().map(|(it, _)| short_name(&it.name)).collect();
        let mut largest = Vec::from_iter(grouped(&never, |it| short_name(&it.name).into()));
        largest.retain(|(name, _)| !have_run.contains(name.as_str()));
        largest.sort_by_cached_key(|(_, functions)| Reverse(bytes(functions)));
        Self {
            name,
            functions: all.len(),
            entered: entered.len(),
            bytes_never_entered: bytes(&never),
            largest_never_entered: largest.into_iter().take(NAMES_MAX).map(|it| it.0).collect(),
            bytes_entered: bytes(&entered),
        }
    }

    /// Whether less than a tenth of its code is in entered functions. Nearly every part has some that
    /// run at the start.
    fn is_untested(&self) -> bool {
        self.bytes_entered < self.bytes_never_entered.div_ceil(9)
    }

    fn weight(&self) -> u64 {
        let used = if self.is_untested() { u64::MAX } else { self.bytes_entered };
        self.bytes_never_entered.min(used)
    }
}

fn grouped<'a>(
    all: &[Counted<'a>],
    key: impl Fn(&Listed) -> String,
) -> BTreeMap<String, Vec<Counted<'a>>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    all.iter().for_each(|one| groups.entry(key(one.0)).or_default().push(*one));
    groups
}

/// Without its package or outer namespaces, and for a closure that of its function: `(*WAL).cut` of
/// `go.etcd.io/etcd/wal.(*WAL).cut.func1`. Only names of Go have dots.
fn short_name(name: &str) -> &str {
    let head = &name[..name.find(['[', '(', '<', ':']).unwrap_or(name.len())];
    let start = head.rfind('/').map_or(0, |slash| slash + 1);
    let name = head[start..].find('.').map_or(name, |dot| &name[start + dot + 1..]);
    let is_numbered = |(at, mark): &(usize, &str)| {
        name[at + mark.len()..].starts_with(|it: char| it.is_ascii_digit())
    };
    let of_go =
        [".func", ".gowrap", ".deferwrap"].into_iter().flat_map(|it| name.match_indices(it));
    let end = of_go.filter(is_numbered).map(|(at, _)| at).chain(name.find("::{")).min();
    let name = &name[..end.unwrap_or(name.len())];
    name.rmatch_indices("::").nth(1).map_or(name, |(at, _)| &name[at + 2..])
}

/// What stands for the file of a function without one: its class or module, or the first word
/// of its name.
fn family(name: &str) -> String {
    let plain = name.split("::{").next().unwrap_or(name).trim_start_matches(['&', '_']);
    if let Some((scope, _)) = plain.rsplit_once("::") {
        return format!("{scope}::*");
    }
    let ends = |pair: &[u8]| {
        pair[1] == b'_' || (pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase())
    };
    let length = plain.as_bytes().windows(2).position(ends).map_or(plain.len(), |last| last + 1);
    format!("{}*", &plain[..length])
}

/// The last two parts of a path, or as many as tell it from all others.
fn short_path<'a>(path: &'a str, all: &BTreeSet<String>) -> &'a str {
    let mut ends = path.rmatch_indices('/').skip(1).map(|(slash, _)| &path[slash..]);
    let unique = ends.find(|end| all.iter().filter(|other| other.ends_with(end)).count() == 1);
    unique.map_or(path, |end| &end[1..])
}

#[cfg(test)]
mod tests {
    use super::{Listed, Part, Parts, family};

    #[test]
    fn what_never_ran_is_named_as_a_package_a_file_or_a_function() {
        let functions = [
            ("a.io/db/wal.(*Log).Save", "/src/db/wal/log.go", 50, 2),
            ("a.io/db/wal.(*Log).Save.func1", "/src/db/wal/log.go", 30, 0),
            ("a.io/db/wal.(*Log).cut", "/src/db/wal/log.go", 15, 0),
            ("a.io/db/wal.(*Log).cut.func1.2", "/src/db/wal/log.go", 15, 0),
            ("a.io/db/wal.Verify", "/src/db/wal/log.go", 20, 0),
            ("a.io/db/wal.Repair", "/src/db/wal/repair.go", 5, 0),
            ("a.io/db/old/wal.Repair", "/src/db/old/wal/repair.go", 0, 1),
            ("a.io/db/auth.Check", "/src/db/auth/check.go", 5, 0),
            ("a.io/db/snap.init", "/src/db/snap/send.go", 1, 2),
            ("a.io/db/snap.Send", "/src/db/snap/send.go", 19, 0),
        ]
        .map(|(name, file, bytes, runs)| {
            (Listed { name: name.into(), bytes, source: Some((file.into(), 1)) }, runs)
        });
        let parts = Parts::new(&Vec::from_iter(functions.iter().map(|(it, runs)| (it, *runs))));
        let names =
            |parts: &[Part]| Vec::from_iter(parts.iter().map(|it| it.name.as_str())).join(" ");
        assert_eq!(names(&parts.untested_packages), "db/snap db/auth");
        assert_eq!(names(&parts.untested_files), "db/wal/repair.go");
        assert_eq!(parts.partly_entered[0].largest_never_entered, ["(*Log).cut", "Verify"]);
    }

    #[test]
    fn functions_without_files_are_grouped_by_their_names() {
        let families = ["clusterSendPing", "_bt_split", "RM_Call", "db::Log::sync"].map(family);
        assert_eq!(families, ["cluster*", "bt*", "RM*", "db::Log::*"]);
    }
}
