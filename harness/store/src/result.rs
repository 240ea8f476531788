//! The documented keys of `result.json`.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use wrack_history::account::Account;
use wrack_history::action::outcome::ActionOutcome;
use wrack_history::alert::Alert;
use wrack_history::call_graph::CallGraph;
use wrack_history::capacity::Usage;
use wrack_history::derived_timer::DerivedTimer;
use wrack_history::event::Event;
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::FaultDetail;
use wrack_history::function::Functions;
use wrack_history::history::Counts;
use wrack_history::refusal::Refusal;
use wrack_history::region::Regions;
use wrack_history::run::{ChartData, Phases, Slo};
use wrack_history::served::Demand;
use wrack_history::service_map::ServiceMap;
use wrack_history::slo_terms::SloTerms;
use wrack_history::{
    Branch, FactRecord, History, Judgement, Picture, Run, ScenarioKind, Settings, SmolStr, Trace,
    Verdict,
};

use crate::facts;

/// A run as the documented keys describe it. Its `facts` also contain its events.
#[derive(Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct ResultKeys(#[serde(with = "RunFields")] Run);

impl From<Run> for ResultKeys {
    fn from(run: Run) -> Self {
        Self(Run { facts: facts::to_stored(&run), ..run })
    }
}

impl From<ResultKeys> for Run {
    fn from(ResultKeys(mut run): ResultKeys) -> Self {
        run.scenario_kind = scenario_kind(&run);
        crate::anomalies::split_texts(&mut run.judgements);
        facts::read_stored(std::mem::take(&mut run.facts), &mut run);
        run
    }
}

/// Earlier releases did not store the kind. They gave a general search this title, and a name instead of a file's path.
/// A regression is recognised when its text is read again.
fn scenario_kind(run: &Run) -> ScenarioKind {
    let has_search_name =
        run.scenario_path.starts_with("search/") && !run.scenario_path.ends_with(".toml");
    if has_search_name && run.title.starts_with("General search of ") {
        ScenarioKind::Search
    } else {
        ScenarioKind::File
    }
}

/// The keys, in the order of the file.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Run")]
struct RunFields {
    format: u32,
    wrack_version: String,
    #[serde(default = "first_revision")]
    revision: u32,
    scenario: String,
    scenario_hash: String,
    scenario_path: String,
    title: String,
    story: String,
    hypothesis: String,
    scenario_source: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    system_source: String,
    design: String,
    variant: String,
    seed: u64,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    branches: Vec<Branch>,
    engine: String,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    not_deterministic: bool,
    expected: String,
    verdict: Verdict,
    doubts: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    left_out: Vec<String>,
    as_expected: bool,
    foreign: Vec<SmolStr>,
    judgements: Vec<Judgement>,
    #[serde(serialize_with = "write_faults", deserialize_with = "read_faults")]
    faults: Vec<ResolvedFault>,
    slos: Vec<Slo>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    alerts: Vec<Alert>,
    counts: Counts,
    phases: Phases,
    nodes: Vec<SmolStr>,
    clients: u32,
    sometimes: BTreeMap<SmolStr, u64>,
    facts: Vec<FactRecord>,
    messages: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    peer_messages: Option<u64>,
    #[serde(default)]
    writes: u64,
    trace_hash: String,
    replay: String,

    // These fields are stored under the key `typed`.
    #[serde(skip)]
    scenario_kind: ScenarioKind,
    #[serde(skip)]
    recorded_doubts: Option<Vec<String>>,
    #[serde(skip)]
    actions: Vec<ActionOutcome>,
    #[serde(skip)]
    derived_timers: Vec<DerivedTimer>,
    #[serde(skip)]
    events: Vec<Event>,
    #[serde(skip)]
    functions: Functions,
    #[serde(skip)]
    demand: Option<Demand>,
    #[serde(skip)]
    usage: Usage,
    #[serde(skip)]
    service_map: Option<Arc<ServiceMap>>,
    #[serde(skip)]
    regions: Regions,
    #[serde(skip)]
    expected_misses: Vec<String>,
    #[serde(skip)]
    slo_terms: SloTerms,
    #[serde(skip)]
    is_barely_tested: bool,
    #[serde(skip)]
    account: Account,
    #[serde(skip)]
    overrides: Vec<String>,
    #[serde(skip)]
    had_overtime: bool,
    #[serde(skip)]
    refusal: Option<Refusal>,

    // The history and the picture have their own files, and the rest is not stored.
    #[serde(skip)]
    history: History,
    #[serde(skip)]
    picture: Picture,
    #[serde(skip)]
    trace: Option<Trace>,
    #[serde(skip)]
    call_graph: Option<Arc<CallGraph>>,
    #[serde(skip)]
    chart_data: Option<Arc<ChartData>>,
}

/// The revision of results that were written before the key existed.
fn first_revision() -> u32 {
    1
}

/// An entry of the key `faults`.
#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct FaultKeys(#[serde(with = "FaultFields")] ResolvedFault);

#[derive(Serialize, Deserialize)]
#[serde(remote = "ResolvedFault")]
struct FaultFields {
    id: u32,
    occurrence: u32,
    kind: SmolStr,
    #[serde(serialize_with = "write_detail", deserialize_with = "read_detail")]
    detail: FaultDetail,
    nodes: Vec<SmolStr>,
    injected_ns: Option<u64>,
    healed_ns: Option<u64>,
    effect: u64,
    unit: SmolStr,
    operations_open: u64,
    effect_span_ns: Option<(u64, u64)>,
    #[serde(default)]
    settings: Settings,
    #[serde(skip)]
    delay_ns: u64,
}

fn write_faults<S: Serializer>(faults: &[ResolvedFault], to: S) -> Result<S::Ok, S::Error> {
    to.collect_seq(faults.iter().cloned().map(FaultKeys))
}

fn read_faults<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<ResolvedFault>, D::Error> {
    Ok(Vec::deserialize(from)?.into_iter().map(|FaultKeys(fault)| fault).collect())
}

fn write_detail<S: Serializer>(detail: &FaultDetail, to: S) -> Result<S::Ok, S::Error> {
    wrack_plain_text::fault::stored::words(detail).serialize(to)
}

fn read_detail<'de, D: Deserializer<'de>>(from: D) -> Result<FaultDetail, D::Error> {
    SmolStr::deserialize(from).map(FaultDetail::Stored)
}
