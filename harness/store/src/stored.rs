//! `result.json` and `picture.json`, format 1.
//!
//! Each file has the documented keys, for scripts and for earlier releases. The key `typed` has the same data without loss,
//! and Wrack reads it in their place. A file of an earlier release lacks that key.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_history::account::Account;
use wrack_history::action::outcome::ActionOutcome;
use wrack_history::capacity::Usage;
use wrack_history::cluster::Cluster;
use wrack_history::derived_timer::DerivedTimer;
use wrack_history::event::{Event, LogLine};
use wrack_history::extent::Extent;
use wrack_history::fault_detail::FaultDetail;
use wrack_history::function::Functions;
use wrack_history::objective_chart::ObjectiveChart;
use wrack_history::picture::{Cause, DiskSync};
use wrack_history::refusal::Refusal;
use wrack_history::region::Regions;
use wrack_history::served::Demand;
use wrack_history::service_map::ServiceMap;
use wrack_history::slo_terms::SloTerms;
use wrack_history::{Picture, Run, ScenarioKind};

use crate::picture::{PictureKeys, mark_unexplained};
use crate::result::ResultKeys;

/// The content of a file.
#[derive(Serialize)]
struct Stored<D, T> {
    #[serde(flatten)]
    documented: D,
    typed: T,
}

/// The key `typed` of a file, if it has one.
#[derive(Deserialize)]
struct TypedKey<T> {
    typed: Option<T>,
}

#[derive(Serialize, Deserialize)]
struct TypedResult {
    /// In the order of the key `faults`.
    faults: Vec<FaultDetail>,
    #[serde(deserialize_with = "crate::notes::read_events")]
    events: Vec<Event>,
    scenario_kind: Option<ScenarioKind>,
    recorded_doubts: Option<Vec<String>>,
    functions: Functions,
    demand: Option<Demand>,
    #[serde(default, skip_serializing_if = "Usage::is_empty")]
    usage: Usage,
    #[serde(default, skip_serializing_if = "Regions::is_empty")]
    regions: Regions,
    expected_misses: Vec<String>,
    #[serde(default)]
    slo_terms: SloTerms,
    #[serde(default)]
    is_barely_tested: bool,
    #[serde(default)]
    account: Account,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    set: Vec<String>,
    had_overtime: bool,
    refusal: Option<Refusal>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    actions: Vec<ActionOutcome>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    derived_timers: Vec<DerivedTimer>,
    /// [`with_service_map`] writes it.
    #[serde(default, skip_serializing)]
    service_map: Option<ServiceMap>,
}

#[derive(Serialize, Deserialize)]
struct TypedPicture {
    logs: Vec<LogLine>,
    syncs: Vec<DiskSync>,
    objectives: Vec<ObjectiveChart>,
    why: Option<Vec<Cause>>,
    cluster: Option<Cluster>,
    #[serde(default)]
    extents: Vec<Extent>,
}

/// The content of `result.json`. The run is the same afterwards; its history, picture and trace are not copied.
pub fn result_json(run: &mut Run) -> String {
    let history = std::mem::take(&mut run.history);
    let picture = std::mem::take(&mut run.picture);
    let trace = run.trace.take();
    let bare = run.clone();
    *run = Run { history, picture, trace, ..std::mem::take(run) };
    let typed = TypedResult {
        faults: bare.faults.iter().map(|fault| fault.detail.clone()).collect(),
        events: bare.events.clone(),
        scenario_kind: Some(bare.scenario_kind),
        recorded_doubts: bare.recorded_doubts.clone(),
        functions: bare.functions.clone(),
        demand: bare.demand.clone(),
        usage: bare.usage.clone(),
        regions: bare.regions.clone(),
        expected_misses: bare.expected_misses.clone(),
        slo_terms: bare.slo_terms.clone(),
        is_barely_tested: bare.is_barely_tested,
        account: bare.account.clone(),
        set: bare.overrides.clone(),
        had_overtime: bare.had_overtime,
        refusal: bare.refusal.clone(),
        actions: bare.actions.clone(),
        derived_timers: bare.derived_timers.clone(),
        service_map: None,
    };
    let stored = Stored { documented: ResultKeys::from(bare), typed };
    let json = serde_json::to_string_pretty(&stored).expect("a run is plain data");
    with_service_map(json, run.service_map.as_deref()) + "\n"
}

/// Adds the map to the key `typed`, which ends the file. It gets one line: indented, its numbers would take megabytes.
fn with_service_map(json: String, map: Option<&ServiceMap>) -> String {
    const END: &str = "\n  }\n}";
    let Some(map) = map else { return json };
    let open = json.strip_suffix(END).expect("the last key is an object");
    let map = serde_json::to_string(map).expect("a service map is plain data");
    format!("{open},\n    \"service_map\": {map}{END}")
}

/// Reads `result.json`. The run has no history and no picture yet.
///
/// Errors: where the text is no result.
pub fn read_result(text: &str) -> serde_json::Result<Run> {
    let mut run = Run::from(serde_json::from_str::<ResultKeys>(text)?);
    let Some(typed) = readable::<TypedResult>(text) else {
        crate::margins::add_numbers(&mut run);
        return Ok(run);
    };
    if typed.faults.len() == run.faults.len() {
        for (fault, detail) in run.faults.iter_mut().zip(typed.faults) {
            fault.detail = detail;
        }
    }
    Ok(Run {
        events: typed.events,
        scenario_kind: typed.scenario_kind.unwrap_or(run.scenario_kind),
        recorded_doubts: typed.recorded_doubts,
        functions: typed.functions,
        demand: typed.demand,
        usage: typed.usage,
        regions: typed.regions,
        expected_misses: typed.expected_misses,
        slo_terms: typed.slo_terms,
        is_barely_tested: typed.is_barely_tested,
        account: typed.account,
        overrides: typed.set,
        had_overtime: typed.had_overtime,
        refusal: typed.refusal,
        actions: typed.actions,
        derived_timers: typed.derived_timers,
        service_map: typed.service_map.filter(ServiceMap::is_consistent).map(Arc::new),
        ..run
    })
}

/// The content of `picture.json`.
pub fn picture_json(picture: &Picture) -> String {
    let typed = TypedPicture {
        logs: picture.logs.clone(),
        syncs: picture.syncs.clone(),
        objectives: picture.objectives.clone(),
        why: Some(picture.why.clone()),
        cluster: picture.cluster.clone(),
        extents: picture.extents.clone(),
    };
    let stored = Stored { documented: PictureKeys::from(picture.clone()), typed };
    serde_json::to_string(&stored).expect("a picture is plain data")
}

/// Reads `picture.json`.
///
/// Errors: where the text is no picture.
pub fn read_picture(text: &str) -> serde_json::Result<Picture> {
    let picture = Picture::from(serde_json::from_str::<PictureKeys>(text)?);
    let Some(typed) = readable::<TypedPicture>(text) else { return Ok(picture) };
    Ok(Picture {
        logs: typed.logs,
        syncs: typed.syncs,
        objectives: typed.objectives,
        why: typed.why.map_or(picture.why, |why| why.into_iter().map(mark_unexplained).collect()),
        cluster: typed.cluster,
        extents: typed.extents,
        ..picture
    })
}

/// The key `typed`. A later release may have variants that this one lacks; then the documented keys tell the same in words.
fn readable<'a, T: Deserialize<'a>>(text: &'a str) -> Option<T> {
    serde_json::from_str::<TypedKey<T>>(text).ok()?.typed
}
