//! Gives the frames of traces their functions, files and lines.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use wrack_history::SmolStr;
use wrack_history::stack::MissingFrames;
use wrack_history::stack::{Frame, Stack};

use super::module::{Module, Modules};
use super::origin::{self, Origin};
use super::scripts::{Script, Scripts};
use super::{Site, Trace};
use crate::linux::calls::name_of;

/// A brief stack has this many frames.
const BRIEF_FRAMES: usize = 12;
/// Functions that only start a program whose code is in libraries.
const LAUNCHERS: [&str; 3] = ["main", "main.main", "<module>"];
const RUST_START: &str = "std::rt::lang_start";

/// The position of each name by which a program was started, with the name of its executable. The two differ for a link:
/// Debian's `redis-server` is the file `redis-check-rdb`.
pub type Links = BTreeSet<(u16, SmolStr)>;

pub struct Names<'a> {
    modules: &'a Modules,
    scripts: &'a Scripts,
    programs: &'a [String],
    links: &'a Links,
    /// By program and site. A site has several frames if calls were inlined there.
    known: FxHashMap<(u16, Site), Vec<(Frame, Origin)>>,
}

impl<'a> Names<'a> {
    pub fn new(
        modules: &'a Modules,
        scripts: &'a Scripts,
        programs: &'a [String],
        links: &'a Links,
    ) -> Self {
        Self { modules, scripts, programs, links, known: FxHashMap::default() }
    }

    /// Only the innermost frames of the program's own code, which is enough for words.
    pub fn brief(&mut self, trace: &Trace) -> Stack {
        let modules = self.modules;
        let is_wanted = |site: &&Site| match **site {
            Site::Code { module, .. } => modules[module].origin > Origin::Runtime,
            Site::Script(_) => true,
        };
        let mut stack = self.stack(trace, trace.sites.iter().filter(is_wanted));
        stack.frames.retain(|frame| frame.is_own);
        stack.frames.truncate(BRIEF_FRAMES);
        stack
    }

    pub fn whole(&mut self, trace: &Trace) -> Stack {
        self.stack(trace, trace.sites.iter())
    }

    fn stack<'s>(&mut self, trace: &Trace, sites: impl Iterator<Item = &'s Site>) -> Stack {
        let call = trace.call.map(name_of).unwrap_or_default();
        let mut frames = Vec::new();
        sites.for_each(|site| frames.extend_from_slice(self.frames(trace.program, *site)));
        // A program that is linked statically contains the function that makes the call.
        let is_call = |first: &Frame| first.function == call && !first.code.is_empty();
        if let Some((_, origin)) = frames.first_mut().filter(|(first, _)| is_call(first)) {
            *origin = Origin::Runtime;
        }
        // Rust's compiler generates a `main` that calls the program's own.
        if let Some(start) = frames.iter().rposition(|(it, _)| it.function.starts_with(RUST_START))
        {
            frames[start..].iter_mut().for_each(|(_, origin)| *origin = Origin::Runtime);
        }
        let first_own = frames.iter().find(|(_, origin)| *origin == Origin::Own);
        let has_own = first_own.is_some_and(|(frame, _)| !LAUNCHERS.contains(&&*frame.function));
        let least = if has_own && !trace.is_at_site { Origin::Own } else { Origin::Library };
        let marked = |(frame, origin)| Frame { is_own: origin >= least, ..frame };
        let frames: Vec<_> = frames.into_iter().map(marked).collect();
        let missing = trace.missing.clone().or_else(|| missing_symbols(&frames));
        let program = self.programs.get(usize::from(trace.program)).map_or("", String::as_str);
        Stack { program: program.into(), call: call.into(), frames, missing }
    }

    fn frames(&mut self, program: u16, site: Site) -> &[(Frame, Origin)] {
        self.known.entry((program, site)).or_insert_with(|| match site {
            Site::Code { module, address } => {
                let module = &self.modules[module];
                let is_started = self.links.contains(&(program, module.name.clone()));
                let name =
                    if is_started { &self.programs[usize::from(program)] } else { &*module.name };
                frames_of_code(module, name, address)
            }
            Site::Script(position) => {
                let Script { function, file, line, origin } = self.scripts[position].clone();
                vec![(Frame { function, file, line, ..Frame::default() }, origin)]
            }
        })
    }
}

fn frames_of_code(module: &Module, name: &str, address: u64) -> Vec<(Frame, Origin)> {
    let bare = Frame { code: format!("{name}+{address:#x}").into(), ..Frame::default() };
    // The lines of a runtime are not worth the time that its debug information takes.
    if module.origin == Origin::Runtime {
        let name = module.image.function_at(address).map(|function| function.name());
        return vec![(Frame { function: name.unwrap_or_default().into(), ..bare }, module.origin)];
    }
    let named = |wrack_symbols::Frame { function, source }| {
        let (file, line) = source.map(|source| (source.file, source.line)).unwrap_or_default();
        let origin = origin::of_function(&function, &file).min(module.origin);
        (Frame { function: function.into(), file: file.into(), line, ..bare.clone() }, origin)
    };
    let frames: Vec<_> = module.image.frames(address).into_iter().map(named).collect();
    if frames.is_empty() { vec![(bare, module.origin)] } else { frames }
}

/// What the program's own machine code lacks.
fn missing_symbols(frames: &[Frame]) -> Option<MissingFrames> {
    let own = || frames.iter().filter(|frame| frame.is_own && !frame.code.is_empty());
    let file_of = |frame: &Frame| Some(frame.code.rsplit_once('+')?.0.into());
    match own().find(|frame| frame.function.is_empty()) {
        Some(frame) => Some(MissingFrames::NoSymbols { file: file_of(frame)? }),
        None => {
            let frame = own().next().filter(|frame| frame.file.is_empty())?;
            Some(MissingFrames::NoLines { file: file_of(frame)? })
        }
    }
}
