//! The functions in `.symtab` and `.dynsym`.

use std::cmp::Reverse;

use object::{Object, ObjectSymbol, SymbolKind};

use crate::Function;
use crate::elf::Elf;

/// In the order of their entries, and one for each entry.
pub fn functions<'a>(files: impl Iterator<Item = &'a Elf>) -> Vec<Function> {
    let symbols = files.flat_map(|elf| elf.file.symbols().chain(elf.file.dynamic_symbols()));
    let code = symbols.filter(|it| it.kind() == SymbolKind::Text && !it.is_undefined());
    let functions = code.filter(|symbol| symbol.size() > 0).filter_map(|symbol| {
        let (entry, size) = (symbol.address(), symbol.size());
        entry.checked_add(size)?;
        Some(Function { entry, size, symbol: symbol.name_bytes().ok()?, is_go: false })
    });
    let mut all: Vec<_> = functions.collect();
    all.sort_unstable_by_key(|function| function.entry);
    // Of several names, the plainest is the one that programs call: `write`, not `__GI___write`.
    let plainness = |function: &Function| {
        let underscores = function.symbol.iter().take_while(|byte| **byte == b'_').count();
        Reverse((underscores, function.symbol.len(), function.symbol))
    };
    all.dedup_by(|next, kept| {
        if next.entry == kept.entry && plainness(next) > plainness(kept) {
            *kept = *next;
        }
        next.entry == kept.entry
    });
    all
}

pub fn function_at(functions: &[Function], address: u64) -> Option<Function> {
    let before = functions.partition_point(|function| function.entry <= address);
    functions[..before].last().filter(|it| address - it.entry < it.size).copied()
}
