//! `[[capacity]]`: how much work nodes can do.

use wrack_history::capacity::{Capacity, SLOW_WORKER, WhenFull};
use wrack_history::catalogue::{DefaultSetting, ParameterInfo, ParameterKind};
use wrack_history::{FaultKind, MetricId, Target};

use crate::checks::tolerance::BEYOND_MODEL_HELP;
use crate::distance::has_clients;
use crate::fields::Fields;
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::scope::{Scope, names};
use crate::sections::region;
use crate::target::{includes, is_fixed};
use crate::{Scenario, parameters};

pub(crate) const TARGET: ParameterInfo = ParameterInfo::new(
    "target",
    ParameterKind::Target,
    DefaultSetting::All,
    "The nodes or regions. Each node has its own workers and queue.",
);
pub(crate) const SERVICE_TIME: ParameterInfo = ParameterInfo::required(
    "service_time",
    ParameterKind::Delay,
    "How long a message occupies a worker.",
);
pub(crate) const PEER_SERVICE_TIME: ParameterInfo = ParameterInfo::optional(
    "peer_service_time",
    ParameterKind::Delay,
    "The service time of a message from another node, if it differs.",
);
pub(crate) const WORKERS: ParameterInfo = ParameterInfo::integer(
    "workers",
    (1, 100_000),
    1,
    "How many messages a node works on at once.",
);
pub(crate) const QUEUE: ParameterInfo = ParameterInfo::optional(
    "queue",
    ParameterKind::Integer { min: 0, max: 10_000_000 },
    "How many messages can wait for a worker; unlimited if absent.",
);
pub(crate) const WHEN_FULL: ParameterInfo = ParameterInfo::choice(
    "when_full",
    &WhenFull::NAMES,
    "reject",
    "Whether a full queue rejects a new request, drops it silently, or drops the oldest message.",
);
const KEYS: &[ParameterInfo] =
    &[TARGET, SERVICE_TIME, PEER_SERVICE_TIME, WORKERS, QUEUE, WHEN_FULL];

pub(crate) const SECTION: Key = Key::optional(
    "capacity",
    Form::List(&Form::Table(&Table::of_parameters(KEYS))),
    "How much work nodes can do. Without this section, their capacity is unlimited.",
);

pub(crate) fn read(root: &mut Fields, scope: &mut Scope) -> Vec<(Target, Capacity)> {
    let sections = root.list(SECTION.name);
    let Some(first) = sections.first() else { return Vec::new() };
    if scope.has_architecture {
        let title = "`[[capacity]]` does not apply to an architecture";
        let mistake = ParseError::new(first.span.clone(), title, "remove it");
        root.report(mistake.help("set `workers`, `queue` and `time` in the section of each part"));
        return Vec::new();
    }
    if scope.is_real() {
        let title = "`[[capacity]]` applies only to simulated designs";
        let mistake = ParseError::new(first.span.clone(), title, "has no effect on a real program");
        root.report(mistake.help("remove it, and limit the workers in the program's own settings"));
        return Vec::new();
    }
    scope.can_slow_workers =
        scope.design.is_some_and(|design| !names(design.controls).contains(&SLOW_WORKER));
    let scope = region::nodes_only(scope);
    sections.into_iter().filter_map(|fields| capacity(fields, &scope)).collect()
}

fn capacity(mut fields: Fields, scope: &Scope) -> Option<(Target, Capacity)> {
    let given = parameters::read(&mut fields, KEYS, scope);
    let settings = &given.settings;
    let target = settings.target(TARGET.name)?;
    if !is_fixed(&target) || has_clients(&target) {
        let title = "a capacity belongs to fixed nodes";
        let mistake = ParseError::new(fields.place_of(TARGET.name), title, "not a node or region");
        fields.report(mistake.help("name nodes or a region, or omit `target` for all nodes"));
    }
    let policy = settings.choice(WHEN_FULL.name)?;
    let when_full = WhenFull::ALL.into_iter().find(|one| one.name() == policy)?;
    let has_peers = scope.nodes.as_ref().is_some_and(|nodes| nodes.len() > 1);
    let loses_messages = has_peers || when_full != WhenFull::Reject;
    match given.span(QUEUE.name) {
        None => {
            fields.refuse(WHEN_FULL.name, "needs `queue`, because an unlimited queue is never full")
        }
        Some(span)
            if loses_messages
                && !scope.beyond_model
                && !tolerates(FaultKind::Loss.name(), scope) =>
        {
            let title = "a full queue loses messages, and the design does not tolerate `loss`";
            fields.report(
                ParseError::new(span, title, "beyond its failure model").help(BEYOND_MODEL_HELP),
            );
        }
        Some(_) => {}
    }
    fields.finish();
    let service_time = settings.delay(SERVICE_TIME.name)?;
    let capacity = Capacity {
        peer_service_time: settings.delay(PEER_SERVICE_TIME.name).unwrap_or(service_time.clone()),
        service_time,
        workers: given.integer(WORKERS.name) as u32,
        queue: settings.integer(QUEUE.name).map(|limit| limit as u32),
        when_full,
        keeps_order: !tolerates(FaultKind::Reorder.name(), scope),
        can_be_slowed: scope.can_slow_workers,
    };
    Some((target, capacity))
}

fn tolerates(fault: &str, scope: &Scope) -> bool {
    scope.design.is_none_or(|design| design.tolerates.iter().any(|one| one.name() == fault))
}

impl Scenario {
    /// The capacity of a node; `None` if it is unlimited.
    pub fn capacity_of(&self, node: &str) -> Option<&Capacity> {
        let (_, capacity) = self.capacities.iter().rfind(|(target, _)| includes(target, node))?;
        Some(capacity)
    }

    /// Whether the scenario asks what load does to a design, but gives no node a capacity.
    pub fn lacks_capacity(&self) -> bool {
        let mut parts = self.architecture.iter().flat_map(|architecture| &architecture.parts);
        if parts.any(|part| {
            let admission = &part.admission;
            admission.workers.is_some()
                || admission.rate_per_kilosecond.is_some()
                || admission.millicores.is_some()
        }) {
            return false;
        }
        // The design `retries` models the capacity of its backend itself.
        if !self.capacities.is_empty() || self.subject.is_some() || self.design == "retries" {
            return false;
        }
        self.faults.iter().any(|entry| entry.fault.kind == FaultKind::LoadSurge)
            || !self.load_shape.rate_changes.is_empty()
            || self.slos.iter().any(|slo| slo.metric == MetricId::Throughput)
            || self.overrides.iter().any(|setting| setting.key() == "workload.rate")
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{catalogue, check, read_good};
    use crate::{Remarks, read, write};

    const ALL: &str = "[[capacity]]\nservice_time = '2ms'\n";

    #[test]
    fn the_last_section_for_a_node_applies_and_is_written_back() {
        let large =
            "target = 'n2'\nworkers = 8\npeer_service_time = '1ms'\nqueue = 5\nwhen_full = 'drop'";
        let scenario = read_good(&format!("{ALL}{ALL}{large}\n[phases]\nbeyond_model = true"));
        assert_eq!(scenario.capacity_of("n1").unwrap().workers, 1);
        assert_eq!(scenario.capacity_of("n2").unwrap().workers, 8);
        let text = write(&scenario, &catalogue(), &Remarks::default());
        assert_eq!(read("a.toml", &text, &catalogue()).unwrap().capacities, scenario.capacities);
    }

    #[test]
    fn a_setting_that_could_not_work_is_reported() {
        check(
            &format!("{ALL}target = «{{ role = 'leader' }}»"),
            "a capacity belongs to fixed nodes",
        );
        check(&format!("{ALL}target = «'client-1'»"), "a capacity belongs to fixed nodes");
        check(
            &format!("{ALL}when_full = «'drop'»"),
            "`when_full` needs `queue`, because an unlimited queue is never full",
        );
    }
}
