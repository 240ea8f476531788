//! How the operations of a run fared: their pace, messages between nodes, failures, times and the recovery.

use wrack_history::Run;
use wrack_history::served::{
    self, Demand, Due, Latencies, Pacing, due, longest_recovery, time_without_service,
};

use crate::document::Line;
use crate::text;

/// Why the figures of a run with the pace [`Pacing::TooFast`] describe its clients, and not the system.
pub fn too_fast(run: &Run) -> &'static str {
    if Demand::has_late_start(run) {
        return "the load generator could not keep up on this machine: lower the `rate`";
    }
    "the load generator ran out of connections: raise `sessions` in [workload]"
}

/// One line each for what needs attention. With programs as nodes, also messages, availability and latencies.
pub fn lines(run: &Run) -> Vec<Line> {
    let recovery = longest_recovery(run).filter(served::Recovery::was_needed);
    let recovery = recovery.map(|recovery| labelled("recovery", recovery.to_string()));
    of_programs(run).into_iter().flatten().chain(recovery).collect()
}

fn labelled(label: &str, words: String) -> Line {
    Line::from(label).pad_to(14).text(words)
}

/// The pace of the workload and what it keeps the figures from showing, if anything.
pub fn pace(run: &Run) -> Option<(&'static str, String)> {
    match Demand::pacing_of(run).filter(|_| run.counts.total() > 0)? {
        Pacing::Open => None,
        Pacing::TooFast => Some((
            "limited",
            format!("availability and latency were not measured because {}", too_fast(run)),
        )),
        Pacing::Closed => Some((
            "closed",
            format!(
                "closed-loop clients send nothing while they wait, so success rates and latencies hide outages ({})",
                without_service(run)
            ),
        )),
    }
}

/// `50.1% of the time without service`.
pub fn without_service(run: &Run) -> String {
    let ns: u64 = time_without_service(run).iter().map(|one| one.to_ns - one.from_ns).sum();
    format!("{} of the time without service", share(ns, run.phases.quiet_end_ns))
}

fn share(part: u64, whole: u64) -> String {
    text::percent((u128::from(part) * 1_000_000 / u128::from(whole.max(1))) as u64)
}

/// Messages, availability and latencies, if the engine counts messages between nodes.
fn of_programs(run: &Run) -> [Option<Line>; 4] {
    let total = run.counts.total();
    let Some(peers) = run.peer_messages.filter(|_| total > 0) else { return Default::default() };
    let hundredths = peers * 100 / total;
    let messages = format!(
        "{}.{:02} between nodes per operation, {} in total",
        text::count(hundredths / 100),
        hundredths % 100,
        text::count(peers),
    );
    let messages = labelled("messages", messages);
    if Demand::pacing_of(run) == Some(Pacing::TooFast) {
        let service = Latencies::of(due(run).filter(|one| one.is_served));
        let service = service
            .map(|all| labelled("service time", quantiles(|percent| all.at(percent.into()))));
        return [Some(messages), None, service, stable(run)];
    }
    let (served, all) = served::availability(due(run));
    let availability = (all > 0).then(|| {
        labelled("availability", format!("{} of requests succeeded in time", share(served, all)))
    });
    [Some(messages), availability, latency(run), stable(run)]
}

fn latency(run: &Run) -> Option<Line> {
    let all = Latencies::of(due(run))?;
    let line = labelled("latency", quantiles(|percent| all.at(percent.into())));
    let is_given_up = |one: &Due<'_>| one.latency_ns.is_some() && one.is_given_up();
    Some(match due(run).filter(is_given_up).count() {
        0 => line,
        count => line.text(format!(
            " (lower bounds: clients gave up on {})",
            text::counted(count as u64, "requests")
        )),
    })
}

/// Quantiles of the time for which reads omitted an acknowledged element of a set: Maelstrom's stable latencies.
fn stable(run: &Run) -> Option<Line> {
    let mut all = run.judgements.iter().flat_map(|judgement| &judgement.distributions);
    let times = all.find(|one| one.name == "time until stable" && one.region.is_none())?;
    Some(labelled("stable after", quantiles(|percent| times.quantile(percent * 10_000))))
}

fn quantiles(ns_at: impl Fn(u32) -> u64) -> String {
    let at = |percent| text::short_duration(ns_at(percent));
    format!("p50 {}, p95 {}, p99 {}, max {}", at(50), at(95), at(99), at(100))
}
