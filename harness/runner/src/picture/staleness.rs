//! The staleness of reads and of a consumer over time, for a run with a staleness bound.

use wrack_checkers::Evidence;
use wrack_history::SmolStr;
use wrack_history::gate::Unit;
use wrack_history::picture::{Series, series};

use crate::catalogue::DesignEntry;
use crate::judge;
use crate::order::Order;
use crate::record::Record;

pub(super) fn of(
    order: &Order<'_>,
    design: &DesignEntry,
    execution: &Record,
    step_ns: u64,
) -> Vec<Series> {
    let promises = judge::promises(order.scenario, design);
    let promised = |code: &str| promises.iter().find(|(other, _)| other == code);
    let Some((code, settings)) = promised("STALE").or(promised("DELTA")) else { return Vec::new() };
    let workload = order.workload();
    let history = execution.modelled(order.scenario);
    let evidence = Evidence {
        facts: &execution.recording.facts,
        nodes: &execution.names,
        phases: execution.phases,
        initial: &(workload.initial)(&order.scenario.workload.settings),
        states_max: judge::STATES_MAX,
        ..Evidence::of_history(&history, workload.info.model)
    };
    let course = wrack_checkers::staleness_over_time(code, &evidence, settings);
    let one = |(name, points): (_, Vec<(u64, u64)>)| {
        let points = points.into_iter().map(|(ns, age)| (ns, age as i64)).collect();
        Series { name: SmolStr::new_static(name), unit: Unit::Ns, node: None, points }
    };
    let both = [
        (series::STALENESS, course.of_reads(step_ns)),
        (series::STALENESS_OF_CONSUMER, course.of_consumer(step_ns)),
    ];
    both.into_iter().filter(|(_, points)| !points.is_empty()).map(one).collect()
}
