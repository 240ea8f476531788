//! What the operations of a run cost: messages between nodes, failures and time.

use wrack_history::Run;

use crate::text;

/// Messages, availability and latencies, one line each; empty if the engine does not count messages between nodes.
pub fn lines(run: &Run) -> Vec<String> {
    let Some(peers) = run.peer_messages else { return Vec::new() };
    let total = run.counts.total();
    if total == 0 {
        return Vec::new();
    }
    let hundredths = peers * 100 / total;
    let messages = format!(
        "messages      {}.{:02} between nodes per operation, {} in all",
        text::count(hundredths / 100),
        hundredths % 100,
        text::count(peers),
    );
    let per_mille = run.counts.ok * 1_000 / total;
    let availability =
        format!("availability  {}.{}% of operations ended ok", per_mille / 10, per_mille % 10);
    [Some(messages), Some(availability), latency(run), stable(run)].into_iter().flatten().collect()
}

/// Quantiles of the operations that ended ok.
fn latency(run: &Run) -> Option<String> {
    let ok = run.history.operations.iter().filter(|operation| operation.is_ok());
    let mut took: Vec<u64> = ok.map(|one| one.complete.ns - one.invoke.ns).collect();
    took.sort_unstable();
    let last = took.len().checked_sub(1)?;
    Some(format!("latency       {}", quantiles(|percent| took[last * percent as usize / 100])))
}

/// Quantiles of the time for which reads omitted an acknowledged element of a set: Maelstrom's stable latencies.
fn stable(run: &Run) -> Option<String> {
    let mut all = run.judgements.iter().flat_map(|judgement| &judgement.distributions);
    let times = all.find(|one| one.name == "time until stable" && one.region.is_none())?;
    Some(format!("stable after  {}", quantiles(|percent| times.quantile(percent * 10_000))))
}

fn quantiles(ns_at: impl Fn(u32) -> u64) -> String {
    let at = |percent| text::short_duration(ns_at(percent));
    format!("p50 {}, p95 {}, p99 {}, max {}", at(50), at(95), at(99), at(100))
}
