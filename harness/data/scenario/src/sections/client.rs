//! `[client]`: how clients retry.

use std::collections::BTreeMap;

use wrack_history::catalogue::{DefaultSetting, ParameterInfo, ParameterKind};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::load::{RetryKey, RetryPolicy};

use crate::checks::limit::allows_one_attempt;
use crate::diagnostic::Span;
use crate::fields::Fields;
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parameters::{self, Given};
use crate::parse_error::ParseError;
use crate::scenario::Patience;
use crate::scope::Scope;
use crate::sections::architecture;

pub(crate) const TIMEOUT: ParameterInfo = ParameterInfo::duration(
    "timeout",
    500 * MILLISECOND,
    "How long an attempt waits for its response.",
);
pub(crate) const PATIENT: ParameterInfo = ParameterInfo::integer(
    "patient",
    (0, 10_000),
    0,
    "The number of clients that wait for `patience` instead, counted from the first.",
);
pub(crate) const PATIENCE: ParameterInfo =
    ParameterInfo::duration("patience", SECOND, "How long an attempt of these clients waits.");
pub(crate) const ATTEMPTS: ParameterInfo = ParameterInfo::integer(
    "attempts",
    (1, 1_000),
    3,
    "The maximum number of attempts, including the first. The default is 1 if the design does not tolerate retries.",
);
pub(crate) const BACKOFF: ParameterInfo = ParameterInfo::duration(
    "backoff",
    50 * MILLISECOND,
    "The wait before the second attempt; it doubles with each further one.",
);
pub(crate) const BACKOFF_MAX: ParameterInfo =
    ParameterInfo::duration("backoff_max", SECOND, "The upper limit of the wait.");
pub(crate) const JITTER: ParameterInfo = ParameterInfo::share(
    "jitter",
    200_000,
    "The maximum random change of the wait, in both directions.",
);
pub(crate) const BUDGET: ParameterInfo = ParameterInfo::optional(
    "budget",
    ParameterKind::PerMillion,
    "Limits retries and hedges to this share of the requests, after a burst of 10. The clients of a region share the budget. Default: no limit.",
);
pub(crate) const HEDGE: ParameterInfo = ParameterInfo::optional(
    "hedge",
    ParameterKind::Duration,
    "Sends a copy of a request to a second server if there is no answer after this time. Default: never.",
);
pub(crate) const KEY: ParameterInfo = ParameterInfo::choice(
    "key",
    &["unique", "none", "colliding"],
    "unique",
    "The idempotency key by which the design can recognise a retry.",
);
pub(crate) const LATE_DUPLICATES: ParameterInfo = ParameterInfo::share(
    "late_duplicates",
    0,
    "The share of requests that are sent a second time, after a delay.",
);
pub(crate) const LATE_AFTER: ParameterInfo =
    ParameterInfo::duration("late_after", 2 * SECOND, "The delay of these duplicates.");
pub(crate) const KEYS: &[ParameterInfo] = &[
    TIMEOUT,
    PATIENT,
    PATIENCE,
    ATTEMPTS,
    BACKOFF,
    BACKOFF_MAX,
    JITTER,
    BUDGET,
    HEDGE,
    KEY,
    LATE_DUPLICATES,
    LATE_AFTER,
];

pub(crate) const SECTION: Key =
    Key::optional("client", Form::Table(&Table::of_parameters(KEYS)), "How clients retry.");

/// The retry policy of clients, and the positions of its keys.
pub(crate) struct Client {
    pub policy: RetryPolicy,
    pub patience: Patience,
    pub hedge_after_ns: Option<u64>,
    pub spans: BTreeMap<&'static str, Span>,
}

pub(crate) fn read(root: &mut Fields, scope: &Scope) -> Client {
    let mut fields = root.section(SECTION.name);
    let mut keys = architecture::with_defaults(KEYS, scope.has_architecture);
    if scope.design.is_some_and(allows_one_attempt) {
        let attempts = keys.iter_mut().find(|info| info.name == ATTEMPTS.name);
        attempts.expect("KEYS contains attempts").default = Some(DefaultSetting::Integer(1));
    }
    if let Some(ns) = scope.answers_within_ns {
        let timeout = keys.iter_mut().find(|info| info.name == TIMEOUT.name);
        timeout.expect("KEYS contains timeout").default = Some(DefaultSetting::Duration(ns));
    }
    let given = parameters::read(&mut fields, &keys, scope);
    given.positive(&fields, &[TIMEOUT.name, PATIENCE.name]);
    judge_backoff(&fields, &given);
    fields.finish();
    let policy = RetryPolicy {
        timeout_ns: given.duration(TIMEOUT.name),
        attempts_max: given.integer(ATTEMPTS.name) as u32,
        backoff_ns: given.duration(BACKOFF.name),
        backoff_max_ns: given.duration(BACKOFF_MAX.name),
        jitter_per_million: given.share(JITTER.name),
        budget_per_million: given.settings.per_million(BUDGET.name),
        key: match given.settings.choice(KEY.name).as_deref() {
            Some("none") => RetryKey::None,
            Some("colliding") => RetryKey::Colliding,
            _ => RetryKey::Unique,
        },
        late_duplicate_per_million: given.share(LATE_DUPLICATES.name),
        late_duplicate_after_ns: given.duration(LATE_AFTER.name),
    };
    let patience = Patience {
        clients: given.integer(PATIENT.name) as u32,
        timeout_ns: given.duration(PATIENCE.name),
    };
    Client {
        policy,
        patience,
        hedge_after_ns: given.settings.duration(HEDGE.name),
        spans: given.spans,
    }
}

fn judge_backoff(fields: &Fields, given: &Given) {
    let (first, max) = (given.span(BACKOFF.name), given.span(BACKOFF_MAX.name));
    let Some(span) = max.or(first) else { return };
    if given.duration(BACKOFF.name) > given.duration(BACKOFF_MAX.name) {
        let title = "`backoff` is longer than `backoff_max`";
        fields.report(ParseError::new(span, title, "the first wait would exceed the limit"));
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::check;

    #[test]
    fn a_contradictory_retry_policy_is_rejected() {
        check("[client]\ntimeout = «\"0s\"»", "`client.timeout`: must be longer than zero");
        check("[client]\nbackoff = «\"5s\"»", "`backoff` is longer than `backoff_max`");
        check(
            "[client]\nbackoff = \"5s\"\nbackoff_max = «\"2s\"»",
            "`backoff` is longer than `backoff_max`",
        );
    }
}
