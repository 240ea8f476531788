//! A checked history as one JSON document.

use serde_json::{Map, Value as Json, json};
use wrack_history::check::{Check, UNUSED};
use wrack_history::fault::ResolvedFault;
use wrack_history::{Judgement, Run, Value};
use wrack_plain_text::{extent, summary};

/// One checked history in the JSON format of `wrack check --format json`.
pub fn document(check: &Check) -> Json {
    let run = &check.run;
    let key = |(key, verdict)| json!({"key": key, "verdict": verdict});
    let keys: Vec<Json> = run.judgements.iter().flat_map(Judgement::keys).map(key).collect();
    let (unused, assumed): (Vec<_>, Vec<_>) =
        check.assumed.iter().partition(|one| one.name == UNUSED);
    let unused = unused.iter().filter_map(|one| one.value.as_list()).flatten().map(plain);
    let assumed = assumed.iter().map(|one| (one.name.to_string(), plain(&one.value)));
    let mut document = json!({
        "history": check.path,
        "verdict": run.verdict,
        "anomalies": summary::anomalies(run),
        "keys": keys,
        "assumed": assumed.collect::<Map<_, _>>(),
        "unused": unused.collect::<Vec<_>>(),
        "algorithm": run.judgements.iter().find_map(|judgement| judgement.algorithm.as_deref()),
        "operations": run.counts,
        "judgements": run.judgements.iter().map(|one| judgement(run, one)).collect::<Vec<_>>(),
    });
    if !check.levels.is_empty() {
        let level = |(name, holds): &(&str, Option<bool>)| ((*name).to_owned(), json!(holds));
        document["levels"] = check.levels.iter().map(level).collect::<Map<_, _>>().into();
    }
    if !run.faults.is_empty() {
        document["faults"] = run.faults.iter().map(|one| fault(run, one)).collect();
    }
    if !run.doubts.is_empty() {
        document["doubts"] = json!(run.doubts);
    }
    document
}

/// A fault, and the indexes of the anomalies whose operations overlap it.
fn fault(run: &Run, fault: &ResolvedFault) -> Json {
    json!({
        "name": fault.kind,
        "detail": fault.detail,
        "injected_ns": fault.injected_ns,
        "healed_ns": fault.healed_ns,
        "operations_open": fault.operations_open,
        "operations_not_ok": fault.effect,
        "anomalies": wrack_reports::anomalies_under(run, fault),
    })
}

/// A judgement without the fields that other parts of the document contain.
fn judgement(run: &Run, judgement: &Judgement) -> Json {
    json!({
        "code": judgement.code,
        "verdict": judgement.verdict,
        "violations": extent::of(run, judgement).map_or(0, |extent| extent.count),
        "examined": judgement.examined,
        "bound": judgement.bound,
        "observed": judgement.observed,
        "reason": judgement.reason,
        "algorithm": judgement.algorithm,
    })
}

/// A value as JSON, which `--initial` reads, too.
pub(super) fn plain(value: &Value) -> Json {
    match value {
        Value::Nil => Json::Null,
        Value::Bool(bool) => (*bool).into(),
        Value::Integer(number) => (*number).into(),
        Value::Text(text) => text.as_str().into(),
        Value::List(list) => list.iter().map(plain).collect(),
    }
}
