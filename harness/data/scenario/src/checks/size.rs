//! Runs that are too long or too large to start.

use wrack_history::duration::SECOND;

use crate::diagnostic::Span;
use crate::parse_error::ParseError;
use crate::scenario::Scenario;

/// The longest run, in days of virtual time.
const DAYS_MAX: u64 = 366;
/// The most operations of a run for each GiB of its budget. No design needs less memory.
const OPERATIONS_PER_GIB: u64 = 2_500_000;
/// The most operations that a workload plans for one client.
const OPERATIONS_PER_CLIENT_MAX: u64 = 10_000_000;

const FEWER: &str =
    "shorten the phases, or set a lower `rate`, `keys` or `operations` in `[workload]`";

/// The mistake if a run of the scenario would exceed a limit. `span` is the place to report it.
pub(crate) fn judge(scenario: &Scenario, span: Span) -> Option<ParseError> {
    let length_ns = scenario.phases.faults_ns.saturating_add(scenario.phases.quiet_ns);
    if length_ns > DAYS_MAX * 24 * 3_600 * SECOND {
        let title = format!("the phases last longer than {DAYS_MAX} days");
        return Some(
            ParseError::new(span, title, "too long").help("shorten them, and run more seeds"),
        );
    }
    let (operations, gib) = (scenario.operations_expected(), scenario.budget.memory_gib);
    if operations > gib * OPERATIONS_PER_GIB {
        let title = format!("a run would have about {operations} operations");
        let label = format!("at most {} fit into {gib} GiB", gib * OPERATIONS_PER_GIB);
        let more = "or raise `memory_gib` and `events` in `[budget]`";
        return Some(ParseError::new(span, title, label).help(FEWER).help(more));
    }
    let each = scenario.operations_of(&scenario.workload) / u64::from(scenario.workload.clients);
    (each > OPERATIONS_PER_CLIENT_MAX).then(|| {
        let title = format!("each client would have about {each} operations");
        let label = format!("at most {OPERATIONS_PER_CLIENT_MAX} are possible");
        ParseError::new(span, title, label).help(FEWER).help("or set more `clients`")
    })
}
