//! Settings that would have no effect on the clients of a scenario.

use wrack_history::load::{RetryKey, Workload};

use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::sections::client::{Client, HEDGE};
use crate::sections::fault::Draft;

/// Reports a `hedge` that no client would ever send.
pub(crate) fn hedge(client: &Client, workload: &Workload, scope: &Scope) -> Option<ParseError> {
    let after_ns = client.hedge_after_ns?;
    let span = client.spans.get(HEDGE.name)?.clone();
    if scope.system.is_some() {
        let title = "the clients of real programs cannot hedge";
        return Some(ParseError::new(span, title, "remove it, or run the scenario on a design"));
    }
    if after_ns >= client.policy.timeout_ns {
        let mistake = ParseError::new(
            span,
            "`hedge` must be shorter than `timeout`",
            "the attempt would time out first",
        );
        return Some(mistake.help("a common choice is the p95 latency without faults"));
    }
    let is_read = |function: &str| match &scope.architecture {
        Some(architecture) => architecture.endpoint(function).is_some_and(|one| one.only_reads()),
        None => function == "read",
    };
    let has_reads = workload.mix.iter().any(|(function, weight)| is_read(function) && *weight > 0);
    if has_reads || (client.policy.attempts_max > 1 && client.policy.key == RetryKey::Unique) {
        return None;
    }
    let mistake = ParseError::new(span, "no operation can be hedged", "the workload has no `read`");
    Some(
        mistake.help(
            "other operations are hedged only with `attempts` above 1 and `key = \"unique\"`",
        ),
    )
}

/// Reports a crash that asks for a silent host in a running system, whose hosts outlive their processes.
pub(crate) fn dead_host(draft: &Draft, scope: &Scope) -> Option<ParseError> {
    let span = draft.spans.get("kills")?.clone();
    let has_real_hosts = scope.system.as_ref()?.programs.is_none();
    if !has_real_hosts || draft.scheduled.fault.settings.choice("kills")? != "host" {
        return None;
    }
    let mistake =
        ParseError::new(span, "a crash of a running system kills only its processes", "remove it");
    Some(mistake.help("to make the host silent, add a `partition` with the same target and times"))
}
