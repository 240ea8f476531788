//! The frames of Node.js. They keep frame pointers, and V8 names their code in `/tmp/perf-PID.map` if
//! it is asked to.
//!
//! Source: `tools/perf/Documentation/jit-interface.txt` of Linux.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::os::fd::OwnedFd;
use std::path::PathBuf;

use rustix::io::{read, retry_on_intr};
use syscalls::Sysno;
use wrack_history::stack::Act;
use wrack_history::stack::MissingFrames;
use wrack_tracee::Tid;

use super::module::{Kind, Modules, Pointers};
use super::origin::{self, Origin};
use super::scripts::Script;
use super::walk::Walk;
use super::{Site, Trace};
use crate::linux::machine::Machine;
use crate::linux::memory::Pointer;
use crate::linux::thread::Thread;

/// What a process has written to its file so far.
#[derive(Default)]
pub struct PerfMap {
    /// `Some(None)` if it writes none.
    file: Option<Option<OwnedFd>>,
    /// The beginning of a line.
    unread: Vec<u8>,
    /// The end and the name of each piece of code, by its start.
    code: BTreeMap<u64, (u64, String)>,
    /// The positions of Node's own functions that the file has named while they were still interpreted.
    interpreted: BTreeSet<String>,
}

impl PerfMap {
    /// The descriptor of the file, for snapshots.
    pub(crate) fn descriptor_mut(&mut self) -> Option<&mut OwnedFd> {
        self.file.as_mut()?.as_mut()
    }

    /// V8 creates the file before it runs any code.
    fn exists(&mut self, tid: Tid) -> bool {
        let open = || {
            let own_id = Thread::first(tid).status().field("NStgid:").to_owned();
            let path = PathBuf::from(format!("/proc/{}/root/tmp/perf-{own_id}.map", tid.0));
            path.is_file().then(|| File::open(path).ok().map(OwnedFd::from))?
        };
        self.file.get_or_insert_with(open).is_some()
    }

    fn read_on(&mut self) {
        let Some(Some(file)) = &self.file else { return };
        let mut buffer = [0; 8_192];
        while let Ok(count @ 1..) = retry_on_intr(|| read(file, &mut buffer)) {
            self.unread.extend_from_slice(&buffer[..count]);
        }
        let Some(end) = self.unread.iter().rposition(|byte| *byte == b'\n') else { return };
        let lines: Vec<_> = self.unread.drain(..=end).collect();
        String::from_utf8_lossy(&lines).lines().for_each(|line| _ = self.add(line));
    }

    /// New code replaces what was at its addresses.
    fn add(&mut self, line: &str) -> Option<()> {
        let mut fields = line.splitn(3, ' ');
        let mut number = || u64::from_str_radix(fields.next()?.trim_start_matches("0x"), 16).ok();
        let (start, length) = (number()?, number()?);
        let end = start.checked_add(length)?;
        while let Some((old, _)) = self.code.range(..end).next_back().filter(|it| it.1.0 > start) {
            self.code.remove(&{ *old });
        }
        let name = fields.next()?;
        if self.note_name(name) {
            self.code.insert(start, (end, name.into()));
        }
        Some(())
    }

    /// Returns whether this code counts as a frame. Node.js 26 names the functions from its startup snapshot only once it has
    /// compiled them. They are left out, or one call site would get a new stack whenever such a caller became hot.
    fn note_name(&mut self, name: &str) -> bool {
        let Some((function, position)) = name.split_once(" node:") else { return true };
        if !is_compiled(function) {
            self.interpreted.insert(position.into());
        }
        self.interpreted.contains(position)
    }

    fn name_at(&self, address: u64) -> Option<&str> {
        let (_, (end, name)) = self.code.range(..=address).next_back()?;
        (address < *end).then_some(name)
    }
}

/// Whether a name such as `JS:^save` has the sign of one of V8's compilers.
fn is_compiled(name: &str) -> bool {
    name.split_once(':').is_some_and(|(_, rest)| rest.starts_with(['^', '+', '*']))
}

/// The function in `JS:~save /srv/store.js:12:21`. The sign says how it was compiled, and the line is
/// that at which it begins.
fn script(name: &str) -> Option<Script> {
    let (kind, rest) = name.split_once(':')?;
    ["JS", "LazyCompile", "Function", "InterpretedFunction", "Script", "Eval"]
        .contains(&kind)
        .then_some(())?;
    let rest = rest.trim_start_matches(['~', '^', '+', '*']).trim_start_matches('\'');
    let start = [" /", " node:", " file:"].iter().filter_map(|it| rest.find(it)).min();
    let (function, source) = rest.split_at(start.or_else(|| rest.rfind(' '))?);
    let mut parts = source[1..].trim_start_matches("file://").rsplitn(3, ':').skip(1);
    let (line, file) = (parts.next()?.parse().ok()?, parts.next()?);
    let function = if function.is_empty() { "<anonymous>" } else { function };
    let origin = origin::of_javascript(file);
    Some(Script { function: function.into(), file: file.into(), line, origin })
}

impl Walk<'_> {
    pub(crate) fn leave_javascript(&mut self, own: Pointers) -> Option<Pointers> {
        let map = &mut self.space.perf_map;
        map.exists(self.tid).then_some(())?;
        if self.trace.sites.iter().all(|site| matches!(site, Site::Code { .. })) {
            map.read_on();
        }
        let script = map.name_at(own.ip - 1).and_then(script);
        self.trace.sites.extend(script.map(|script| self.scripts.site(script)));
        own.by_frame_pointer(self.reader)
    }
}

impl Trace {
    pub(super) fn is_in_node(&self, modules: &Modules) -> bool {
        self.sites.iter().any(|site| match site {
            Site::Code { module, .. } => matches!(modules[*module].kind, Kind::Node),
            Site::Script(_) => false,
        })
    }
}

impl Machine {
    /// All asynchronous work of Node.js on files has the same few stacks, without any JavaScript. So
    /// the name of the file tells its places apart, as a further frame.
    pub(super) fn add_file_of_node(&mut self, tid: Tid, act: Act, trace: &mut Trace) {
        let has_scripts = trace.sites.iter().any(|site| matches!(site, Site::Script(_)));
        if has_scripts || !trace.is_in_node(&self.unwinder.modules) {
            return;
        }
        let (pid, path) = (self.threads[tid].pid, file_of_call(&self.threads[tid]));
        let process = self.threads.processes.get_mut(&pid);
        let has_names = process.is_some_and(|process| process.space.perf_map.exists(tid));
        let is_in_pool = tid != pid && act != Act::Send;
        trace.missing = if is_in_pool {
            Some(MissingFrames::NodePool)
        } else {
            (!has_names).then_some(MissingFrames::NodeWithoutFlags)
        };
        let name = path.as_ref().and_then(|path| path.file_name()).filter(|_| act != Act::Send);
        if let Some(name) = name {
            let function = format!("the {} of {}", act.name(), pattern(&name.to_string_lossy()));
            let (function, file) = (function.into(), "".into());
            let script = Script { function, file, line: 0, origin: Origin::Own };
            trace.sites.push(self.unwinder.scripts.site(script));
        }
    }
}

/// The file that a call of libuv syncs or changes.
fn file_of_call(Thread { tid, registers, .. }: &Thread) -> Option<PathBuf> {
    let path = |address| Pointer::new(*tid, address).path().ok();
    match Sysno::new(registers.orig_rax as usize)? {
        Sysno::rename | Sysno::link | Sysno::unlink | Sysno::rmdir | Sysno::open => {
            path(registers.rdi)
        }
        Sysno::renameat | Sysno::renameat2 | Sysno::linkat | Sysno::unlinkat | Sysno::openat => {
            path(registers.rsi)
        }
        _ => fs::read_link(format!("/proc/{}/fd/{}", tid.0, registers.rdi as i32)).ok(),
    }
}

/// A name with `*` for each word that has a digit: `log.*.tmp`.
fn pattern(name: &str) -> String {
    let letters = Vec::from_iter(name.chars());
    let words = letters.chunk_by(|one, next| one.is_alphanumeric() && next.is_alphanumeric());
    let shown = |word: &[char]| match word.iter().any(char::is_ascii_digit) {
        true => "*".into(),
        false => String::from_iter(word),
    };
    words.map(shown).collect()
}

#[cfg(test)]
mod tests {
    use super::{PerfMap, pattern, script};

    #[test]
    fn later_code_replaces_earlier_code_and_only_functions_are_frames() {
        let mut map = PerfMap::default();
        for line in [
            "1000 100 JS:~old /srv/a.js:1:1",
            "1080 100 JS:*get size /srv/my app/a.js:12:21",
            "0x2000 10 LazyCompile:~ node:fs:7:1",
            "3000 10 Builtin:JSEntry",
        ] {
            map.add(line);
        }
        let told = |address| {
            let found = script(map.name_at(address)?)?;
            Some(format!("{}|{}|{}", found.function, found.file, found.line))
        };
        assert_eq!(told(0x1100).as_deref(), Some("get size|/srv/my app/a.js|12"));
        assert_eq!(told(0x2000).as_deref(), Some("<anonymous>|node:fs|7"));
        assert_eq!([0x1000, 0x1180, 0x3000].map(told), [None, None, None]);
        assert_eq!(pattern("k7.json.38fa91"), "*.json.*");
    }

    #[test]
    fn a_function_of_node_is_a_frame_from_the_start_or_never() {
        let mut map = PerfMap::default();
        map.add("1000 10 JS:~fsyncSync node:fs:7:1");
        map.add("2000 10 JS:^fsyncSync node:fs:7:1");
        map.add("3000 10 JS:^listOnTimeout node:internal/timers:623:25");
        let is_named = [0x1000, 0x2000, 0x3000].map(|address| map.name_at(address).is_some());
        assert_eq!(is_named, [true, true, false]);
    }
}
