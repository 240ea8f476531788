//! Wrack's own types as the released ones, and back.

use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::FaultDetail;
use wrack_history::function::Functions;
use wrack_history::{Run, ScenarioKind};

use crate::{facts, faults, released};

impl From<Run> for released::Run {
    fn from(run: Run) -> Self {
        Self {
            facts: facts::to_released(&run),
            faults: run.faults.into_iter().map(Into::into).collect(),
            picture: run.picture.into(),
            trace: run.trace.map(|trace| trace.into_released(&run.nodes)),
            format: run.format,
            wrack_version: run.wrack_version,
            revision: run.revision,
            scenario: run.scenario,
            scenario_hash: run.scenario_hash,
            scenario_path: run.scenario_path,
            title: run.title,
            story: run.story,
            hypothesis: run.hypothesis,
            scenario_source: run.scenario_source,
            system_source: run.system_source,
            design: run.design,
            variant: run.variant,
            seed: run.seed,
            branches: run.branches,
            engine: run.engine,
            not_deterministic: run.not_deterministic,
            expected: run.expected,
            verdict: run.verdict,
            doubts: run.doubts,
            left_out: run.left_out,
            as_expected: run.as_expected,
            foreign: run.foreign,
            judgements: run.judgements,
            slos: run.slos,
            alerts: run.alerts,
            counts: run.counts,
            phases: run.phases,
            nodes: run.nodes,
            clients: run.clients,
            sometimes: run.sometimes,
            messages: run.messages,
            peer_messages: run.peer_messages,
            writes: run.writes,
            trace_hash: run.trace_hash,
            replay: run.replay,
            history: run.history,
        }
    }
}

/// What the released form has only in words stays so, and its trace is left out.
impl From<released::Run> for Run {
    fn from(released: released::Run) -> Self {
        let mut run = Self {
            scenario_kind: scenario_kind(&released),
            recorded_doubts: None,
            actions: Vec::new(),
            derived_timers: Vec::new(),
            facts: Vec::new(),
            events: Vec::new(),
            functions: Functions::default(),
            demand: None,
            usage: Default::default(),
            call_graph: None,
            chart_data: None,
            service_map: None,
            regions: Default::default(),
            expected_misses: Vec::new(),
            slo_terms: Default::default(),
            is_barely_tested: false,
            account: Default::default(),
            overrides: Vec::new(),
            had_overtime: false,
            refusal: None,
            faults: released.faults.into_iter().map(Into::into).collect(),
            picture: released.picture.into(),
            trace: None,
            format: released.format,
            wrack_version: released.wrack_version,
            revision: released.revision,
            scenario: released.scenario,
            scenario_hash: released.scenario_hash,
            scenario_path: released.scenario_path,
            title: released.title,
            story: released.story,
            hypothesis: released.hypothesis,
            scenario_source: released.scenario_source,
            system_source: released.system_source,
            design: released.design,
            variant: released.variant,
            seed: released.seed,
            branches: released.branches,
            engine: released.engine,
            not_deterministic: released.not_deterministic,
            expected: released.expected,
            verdict: released.verdict,
            doubts: released.doubts,
            left_out: released.left_out,
            as_expected: released.as_expected,
            foreign: released.foreign,
            judgements: released.judgements,
            conflicts: Default::default(),
            slos: released.slos,
            alerts: released.alerts,
            counts: released.counts,
            phases: released.phases,
            nodes: released.nodes,
            clients: released.clients,
            sometimes: released.sometimes,
            messages: released.messages,
            peer_messages: released.peer_messages,
            writes: released.writes,
            trace_hash: released.trace_hash,
            replay: released.replay,
            history: released.history,
        };
        facts::read_released(released.facts, &mut run);
        run
    }
}

/// Earlier releases did not store the kind. They gave a general search this title, and a name instead of a file's path.
/// A regression is recognised when its text is read again.
fn scenario_kind(run: &released::Run) -> ScenarioKind {
    let has_search_name =
        run.scenario_path.starts_with("search/") && !run.scenario_path.ends_with(".toml");
    if has_search_name && run.title.starts_with("General search of ") {
        ScenarioKind::Search
    } else {
        ScenarioKind::File
    }
}

impl From<ResolvedFault> for released::ResolvedFault {
    fn from(fault: ResolvedFault) -> Self {
        Self {
            detail: faults::words(&fault.detail),
            id: fault.id,
            occurrence: fault.occurrence,
            kind: fault.kind,
            nodes: fault.nodes,
            injected_ns: fault.injected_ns,
            healed_ns: fault.healed_ns,
            effect: fault.effect,
            unit: fault.unit,
            operations_open: fault.operations_open,
            effect_span_ns: fault.effect_span_ns,
            settings: fault.settings,
        }
    }
}

impl From<released::ResolvedFault> for ResolvedFault {
    fn from(fault: released::ResolvedFault) -> Self {
        Self {
            detail: FaultDetail::Stored(fault.detail),
            id: fault.id,
            occurrence: fault.occurrence,
            kind: fault.kind,
            nodes: fault.nodes,
            injected_ns: fault.injected_ns,
            delay_ns: 0,
            healed_ns: fault.healed_ns,
            effect: fault.effect,
            unit: fault.unit,
            operations_open: fault.operations_open,
            effect_span_ns: fault.effect_span_ns,
            settings: fault.settings,
        }
    }
}
