//! Names the timers that Wrack derived, for commands that do not print the report of a single run.

use wrack_runner::catalogue::DesignEntry;
use wrack_runner::timing::derived;
use wrack_scenario::Scenario;

use super::files;

/// Prints a note for each reason why the timers of a scenario differ from their defaults.
pub fn note(scenario: &Scenario, design: &DesignEntry) {
    for note in wrack_plain_text::timers::notes(&derived::of_scenario(scenario, design)) {
        files::print_once(format_args!("note: in {}, {note}", scenario.name));
    }
}
