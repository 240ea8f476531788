//! Entered functions as a tracefile of lcov. Source: geninfo(1).

use std::collections::BTreeMap;

use super::{CoverageTally, Listing};

/// The functions of one source file by their lines and names, with the runs that entered them.
type Source<'a> = BTreeMap<(u32, &'a str), u64>;

/// A record for each source file; empty if no program has lines. Only the first line of a function
/// is measured, so it is the only one in the record. Counts are runs, not calls.
pub fn lcov(tally: &CoverageTally, listings: &BTreeMap<u32, Listing>) -> String {
    let mut sources: BTreeMap<&str, Source<'_>> = BTreeMap::new();
    for (id, listing) in listings {
        for (function, runs) in listing.functions.iter().zip(&tally.programs[id].runs) {
            if let Some((file, line @ 1..)) = &function.source {
                // Copies and instances of a function are one in the source.
                let most =
                    sources.entry(file).or_default().entry((*line, &function.name)).or_default();
                *most = (*most).max(*runs);
            }
        }
    }
    sources.iter().map(|(file, functions)| record(file, functions)).collect()
}

fn record(file: &str, functions: &Source<'_>) -> String {
    let (mut names, mut counts) = (String::new(), String::new());
    let (mut lines, mut uses) = (BTreeMap::<u32, u64>::new(), BTreeMap::<&str, usize>::new());
    for (&(line, name), &runs) in functions {
        // A name is the key of its function, and ends at a comma.
        let is_overload = *uses.entry(name).and_modify(|uses| *uses += 1).or_default() > 0;
        let name =
            name.replace(',', ";") + &if is_overload { format!(":{line}") } else { String::new() };
        names += &format!("FN:{line},{name}\n");
        counts += &format!("FNDA:{runs},{name}\n");
        lines.entry(line).and_modify(|most| *most = runs.max(*most)).or_insert(runs);
    }
    let [functions_hit, lines_hit] = [
        functions.values().filter(|it| **it > 0).count(),
        lines.values().filter(|it| **it > 0).count(),
    ];
    let data: String = lines.iter().map(|(line, runs)| format!("DA:{line},{runs}\n")).collect();
    format!(
        "TN:\nSF:{file}\n{names}{counts}FNF:{}\nFNH:{functions_hit}\n{data}LF:{}\nLH:{lines_hit}\nend_of_record\n",
        functions.len(),
        lines.len()
    )
}
