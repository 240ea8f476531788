//! What the generators of scenarios in `laws` and `relations` share.

use wrack_history::Catalogue;
use wrack_scenario::Scenario;
use wrack_sim::chance::Stream;

pub fn one_of<T: Clone>(stream: &mut Stream, all: &[T]) -> T {
    stream.pick(all).unwrap().clone()
}

/// The general search of the design for case `number`. Even cases take turns among the `central` designs, and odd cases
/// among all designs.
pub fn search_for_case(number: u64, central: &[&str], names: &Catalogue) -> Scenario {
    let turn = number as usize / 2;
    let design = if number.is_multiple_of(2) {
        central[turn % central.len()]
    } else {
        names.designs[turn % names.designs.len()].name
    };
    let text = wrack_scenario::search(names.design(design).unwrap(), names).unwrap();
    let mut search = wrack_scenario::read("search.toml", &text, names).unwrap();
    search.vary_per_million = 0;
    search
}
