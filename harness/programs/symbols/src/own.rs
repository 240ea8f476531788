//! The functions that the authors of a program wrote, without those of its libraries.
//!
//! Each run asks for them, so the rules use names and no DWARF.

mod go;
mod rust;

use crate::{Function, Image};

pub struct OwnCode {
    /// In the order of their entries.
    pub functions: Vec<Function>,
    /// Words for what counts: `the packages main, go.etcd.io/…`. Empty if all does.
    pub rule: String,
}

/// How the symbols of the C runtime, of the libraries of C++, and of code that compilers add begin.
const FOREIGN: &str = "__ _dl_ _GLOBAL__ _IO_ _ZN5boost _ZNK5boost _ZN9__gnu_cxx _ZNK9__gnu_cxx \
                       _ZNKS _ZNS _ZSt _ZT _ZZNS _ZZNKS _Z41__static_init _ZnwmPv _ZdlPvS_";
const OF_START: [&str; 3] = ["_start", "_init", "_fini"];
/// The runtimes of Python, Java, JavaScript, Ruby, Perl, PHP, Erlang, .NET and Julia.
const OF_INTERPRETERS: &str = "_PyEval_EvalFrameDefault pypy_main_startup JNI_CreateJavaVM \
    JLI_Launch node_module_register ruby_init perl_run zend_execute erl_start coreclr_initialize \
    mono_jit_init jl_init";

impl Image {
    /// `None` if less than a quarter of the code has names, as in most stripped programs.
    pub fn own_code(&self) -> Option<OwnCode> {
        let mut all = self.functions();
        all.retain(|function| !function.is_cold_part() && self.bytes_at(function.entry).is_some());
        let own = go::own_code(self, &all).or_else(|| self.native_code(all));
        own.filter(|own| !own.functions.is_empty())
    }

    /// Whether it contains the runtime of a language whose functions are not in the file.
    pub fn is_interpreter(&self) -> bool {
        let marks = Vec::from_iter(OF_INTERPRETERS.split(' ').map(str::as_bytes));
        self.symbols().iter().any(|function| marks.contains(&function.symbol))
    }

    fn native_code(&self, mut functions: Vec<Function>) -> Option<OwnCode> {
        let named = functions.iter().fold(0, |sum, function| function.size.saturating_add(sum));
        let percent = named.saturating_mul(100) / self.section(".text")?.bytes.len().max(1) as u64;
        let rule = match () {
            () if self.is_stripped() && percent < 25 => return None,
            () if self.is_stripped() => format!(
                "it is stripped, so only its exported functions count: {} % of its code",
                percent.min(100)
            ),
            () if functions.iter().any(|it| it.symbol == b"__libc_start_main") => {
                "with those of its static C library".into()
            }
            () => String::new(),
        };
        let foreign = Vec::from_iter(FOREIGN.split(' ').map(str::as_bytes));
        functions.retain(|Function { symbol, .. }| {
            !foreign.iter().any(|start| symbol.starts_with(start))
                && !OF_START.iter().any(|name| *symbol == name.as_bytes())
        });
        Some(rust::own_code(self, &functions).unwrap_or(OwnCode { functions, rule }))
    }
}

/// For a function that is not own: whether it belongs to a library, and not to the language.
pub(crate) fn is_of_library(function: &Function) -> bool {
    let Function { symbol, is_go, .. } = *function;
    let is_foreign = || FOREIGN.split(' ').any(|start| symbol.starts_with(start.as_bytes()));
    match is_go {
        true => go::is_of_module(symbol),
        false => rust::is_of_dependency(symbol).unwrap_or_else(|| {
            !is_foreign()
                && !function.is_cold_part()
                && memchr::memmem::find(symbol, b"cgo").is_none()
        }),
    }
}

impl OwnCode {
    /// Changes with the list of functions, so that their positions can stand for them.
    pub fn id(&self) -> u32 {
        let mut all = Vec::new();
        for function in &self.functions {
            all.extend([function.entry, function.size].map(u64::to_le_bytes).as_flattened());
            all.extend(function.symbol);
        }
        let mut sum = flate2::Crc::new();
        sum.update(&all);
        sum.sum()
    }
}
