//! The files of a process in which threads stall, and the memory that it shares.

use std::ops::Range;
use std::rc::Rc;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_isolated_hosts::Mapping;
use wrack_symbols::Body;
use wrack_tracee::Tid;

use super::Visit;
use super::budget::Task;
use super::java::JavaSurvey;
use super::python::PythonSurvey;
use crate::linux::coverage::Role;
use crate::linux::stacks::{Kind, Loaded, Origin};

/// The time until the next look at the mappings doubles between these bounds.
const LOOK_NS_MIN: u64 = 8 * MILLISECOND;
const LOOK_NS_MAX: u64 = SECOND;
/// How the names of libraries begin that compute, allocate or belong to the operating system. Some have data among their
/// code, or verify it.
const LEFT_OUT: &str = "fips. ld- libasan libatomic libaudit libbrotli libbz2 libc. libc++ libcap libcom_err libcrypt \
    libexpat libgcrypt libgfortran libgmp libgnutls libgpg libgssapi libhogweed libicu libidn libjemalloc libk5 libkeyutils \
    libkrb5 liblber libldap liblz libm. libm- libmimalloc libmvec libnettle libnsl libnss libnuma libopenblas libp11 libpam \
    libpcre libresolv libsasl libselinux libsnappy libsodium libssl libsystemd libtasn libtcmalloc libtinfo libtsan libubsan \
    libunistring libunwind libutil. libuuid libxml libxxhash libz. libzstd";
/// Launchers, whose runtime is a library.
const LAUNCHERS: [&str; 4] = ["java", "libjli", "libpython", "python"];

#[derive(Clone, Default)]
pub struct Mappings {
    next_look_ns: u64,
    interval_ns: u64,
    /// The first addresses of the code that has been considered.
    seen: Vec<u64>,
    shared: Vec<Range<u64>>,
    constant: Vec<Range<u64>>,
}

impl Mappings {
    pub fn is_shared(&self, address: u64) -> bool {
        contains(&self.shared, address)
    }

    pub fn is_constant(&self, address: u64) -> bool {
        contains(&self.constant, address)
    }

    fn read(&mut self, tid: Tid) -> Vec<Mapping> {
        let all = Mapping::all_of(tid.0).unwrap_or_default();
        let ranges = |is_wanted: fn(&&Mapping) -> bool| {
            all.iter().filter(is_wanted).map(|it| it.addresses.clone()).collect()
        };
        self.shared = ranges(|it| it.is_shared && it.is_writable && !it.is_code);
        self.constant = ranges(|it| !it.is_shared && !it.is_writable && it.inode != 0);
        all
    }
}

fn contains(sorted: &[Range<u64>], address: u64) -> bool {
    let before = sorted.partition_point(|range| range.end <= address);
    sorted.get(before).is_some_and(|range| range.contains(&address))
}

impl Visit<'_> {
    /// Adds the code that the process has mapped since the last look, if another thread can see its memory.
    pub(super) fn follow_mappings(&mut self) {
        let (pid, now) = (self.thread().pid, self.machine.now);
        let mappings = &mut self.process.mappings;
        if now < mappings.next_look_ns || !self.machine.races.work.allows(Task::Functions) {
            return;
        }
        mappings.interval_ns = (2 * mappings.interval_ns).clamp(LOOK_NS_MIN, LOOK_NS_MAX);
        mappings.next_look_ns = now + mappings.interval_ns;
        let mut all = mappings.read(self.tid);
        let threads = self.machine.threads.matching(|thread| thread.pid == pid);
        if threads.len() == 1 && mappings.shared.is_empty() {
            return;
        }
        let jdk = all.iter().find_map(|it| Some(it.path.strip_suffix("libjava.so")?.to_owned()));
        all.retain(|it| it.is_code && !it.is_shared && it.inode != 0);
        all.retain(|it| !mappings.seen.contains(&it.addresses.start));
        mappings.seen.extend(all.iter().map(|it| it.addresses.start));
        all.retain(|it| jdk.as_deref() != it.path.strip_suffix(it.file_name()));
        all.retain(|it| !LEFT_OUT.split_whitespace().any(|name| it.file_name().starts_with(name)));
        all.iter().for_each(|mapping| self.add_mapping(mapping));
        if !all.is_empty() {
            threads.into_iter().for_each(|tid| self.enter_stack(tid));
        }
    }

    fn add_mapping(&mut self, mapping: &Mapping) {
        let (name, role) = (mapping.file_name(), Role::of_program(&mapping.path));
        let Some(file) = self.machine.file_at(self.tid, mapping.addresses.start) else {
            return self.note_unsupported(&format!("{name}, which is not readable"));
        };
        let module = self.machine.unwinder.module(file);
        match module.kind {
            Kind::Python(Some(python)) => {
                self.process.python = Some(PythonSurvey::new(python, file.bias, self.machine.now));
            }
            Kind::Python(None) => self.note_unsupported(&format!(
                "the code that {name} interprets; Wrack knows CPython 3.8 to 3.14 with the GIL"
            )),
            Kind::Jvm => self.process.java = Some(JavaSurvey::new(file)),
            _ if role == Role::Interpreter && LAUNCHERS.iter().any(|it| name.starts_with(it)) => {}
            Kind::Tool | Kind::Compiled if module.origin == Origin::Runtime => {}
            _ if role == Role::Interpreter || module.image.is_interpreter() => {
                self.note_unsupported(&format!(
                    "the code that {name} interprets; Wrack knows only CPython and the JVM"
                ));
            }
            _ => self.add_file(mapping, file),
        }
    }

    fn add_file(&mut self, mapping: &Mapping, file: Loaded) {
        let module = self.machine.unwinder.module(file);
        let bodies = self.machine.races.bodies.entry(file.module).or_insert_with(|| {
            let is_own = module.origin == Origin::Own;
            let all = module.image.bodies().into_iter();
            all.map(|body| Body { is_own: body.is_own && is_own, ..body }).collect()
        });
        let bodies = Rc::clone(bodies);
        if bodies.is_empty() && module.origin == Origin::Own {
            let name = mapping.file_name();
            self.note_unsupported(&format!("{name}, which has neither symbols nor unwind tables"));
        }
        let (process, chance) = self.with_chance();
        process.survey.add_file(file, bodies, chance);
        let host = self.thread().host;
        // After a restart, the file is at the same address.
        if let Some((_, ended)) = self.machine.races.ended.get(&host) {
            self.process.sites.adopt(&ended.sites, |address| ended.survey.is_in(file, address));
        }
    }
}
