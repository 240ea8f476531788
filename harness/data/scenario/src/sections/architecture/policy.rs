//! Call policies. A service, its `to.PART` and a step can each set some of their keys, and the most specific value applies.

use std::collections::BTreeMap;

use wrack_architecture::{
    Balancing, Breaker, CallPolicy, GuessedKey, HealthCheck, Link, PartId, RetryReason,
};
use wrack_history::call_graph::PartType;
use wrack_history::catalogue::{ParameterInfo, ParameterKind, defaults};
use wrack_history::duration::SECOND;
use wrack_history::load::RetryPolicy;
use wrack_history::{Setting, Settings};

use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::sections::client::{BACKOFF, BACKOFF_MAX, JITTER};
use crate::value;

const COUNT: (i64, i64) = (1, 100_000);

/// The value of `timeout` for a call that has none.
pub(super) const NONE: &str = "none";
pub(super) const TIMEOUT: Key = Key::optional(
    "timeout",
    Form::AnyOf(&[form::DURATION, Form::Choice(&[NONE])]),
    "How long an attempt at a call waits. Default: `none`.",
);
const TOTAL_TIMEOUT: Key = Key::optional(
    "total_timeout",
    Form::AnyOf(&[form::DURATION, Form::Choice(&[NONE])]),
    "How long all attempts at a call can take together. Default: `none`.",
);
pub(super) const RETRY_ON: Key = Key::optional(
    "retry_on",
    Form::List(&Form::Choice(&RetryReason::NAMES)),
    "The failures that are retried. Default: all.",
);
pub(super) const ATTEMPTS: ParameterInfo =
    ParameterInfo::integer("attempts", (1, 1_000), 1, "The maximum number of attempts at a call.");
pub(super) const HEDGE: ParameterInfo = ParameterInfo::optional(
    "hedge",
    ParameterKind::Duration,
    "Sends a copy to another replica if the first attempt has no answer after this time.",
);
const DEADLINE: ParameterInfo =
    ParameterInfo::flag("deadline", false, "Whether the callee learns when the caller gives up.");
pub(super) const IDEMPOTENCY_KEY: ParameterInfo = ParameterInfo::flag(
    "idempotency_key",
    false,
    "Whether the callee applies a retried change only once.",
);
const BUDGET: ParameterInfo = ParameterInfo::optional(
    "budget",
    ParameterKind::PerMillion,
    "Limits retries and hedges to this share of the calls, after a burst of 10.",
);
const LIMIT: ParameterInfo = ParameterInfo::optional(
    "limit",
    ParameterKind::Integer { min: COUNT.0, max: COUNT.1 },
    "How many attempts one replica can have in flight at once.",
);
const WAIT: ParameterInfo =
    ParameterInfo::duration("wait", 0, "How long an attempt waits for a free slot under `limit`.");
const WAITERS: ParameterInfo = ParameterInfo::optional(
    "waiters",
    ParameterKind::Integer { min: 0, max: i32::MAX as i64 },
    "How many attempts can wait for a slot, without a time limit unless `wait` sets one.",
);
const PREFER_LOCAL: ParameterInfo = ParameterInfo::optional(
    "prefer_local",
    ParameterKind::Flag,
    "Whether calls stay in the caller's zone or region while it has a replica. Default: only with `[regions]`.",
);
const POLICY: ParameterInfo = ParameterInfo::choice(
    "policy",
    &Balancing::NAMES,
    "round-robin",
    "How a call picks a replica.",
);
const KEYS: &[ParameterInfo] = &[
    ATTEMPTS,
    BACKOFF,
    BACKOFF_MAX,
    JITTER,
    HEDGE,
    DEADLINE,
    IDEMPOTENCY_KEY,
    BUDGET,
    LIMIT,
    WAIT,
    WAITERS,
    POLICY,
    PREFER_LOCAL,
];
/// The parameters among them that belong to a [`Link`].
const OF_LINK: [ParameterInfo; 6] = [BUDGET, LIMIT, WAIT, WAITERS, POLICY, PREFER_LOCAL];

const FAILURES: ParameterInfo =
    ParameterInfo::integer("failures", COUNT, 5, "The number of failed attempts that opens it.");
const OF: ParameterInfo = ParameterInfo::optional(
    "of",
    ParameterKind::Integer { min: COUNT.0, max: COUNT.1 },
    "The number of latest attempts that count. Default: `failures`, or 100 with `share`.",
);
const FAILED_SHARE: ParameterInfo = ParameterInfo::optional(
    "share",
    ParameterKind::PerMillion,
    "In the place of `failures`: the share of failed attempts that opens it.",
);
const MIN_CALLS: ParameterInfo = ParameterInfo::optional(
    "min_calls",
    ParameterKind::Integer { min: COUNT.0, max: COUNT.1 },
    "How many attempts it must have seen before it computes that share. Default: `of`.",
);
const AT_MOST: ParameterInfo = ParameterInfo::optional(
    "at_most",
    ParameterKind::PerMillion,
    "The largest share of the replicas that can be ejected. Default: 100%.",
);
const TRIAL: ParameterInfo = ParameterInfo::flag(
    "trial",
    true,
    "Whether one attempt decides if the replica returns. With `false`, it returns, and its failures count from zero, as in Envoy.",
);
const ERRORS: ParameterInfo = ParameterInfo::flag(
    "errors",
    true,
    "Whether error responses count as failures. Timeouts, overload and failed connections always do.",
);
/// The window of resilience4j.
const WINDOW_OF_SHARE: i64 = 100;
const FOR: ParameterInfo = ParameterInfo::duration(
    "for",
    30 * SECOND,
    "How long it stays open before it lets one attempt through.",
);
const BREAKER_KEYS: &[ParameterInfo] = &[FAILURES, FAILED_SHARE, MIN_CALLS, OF, FOR];
const BREAKER_TABLE: Table = Table::of_parameters(BREAKER_KEYS);
const BREAKER: Key = Key::optional(
    "breaker",
    Form::AnyOf(&[Form::Table(&BREAKER_TABLE), Form::Flag]),
    "A circuit breaker for all replicas of the callee.",
);
pub(super) const EJECT: Key = Key::optional(
    "eject",
    Form::AnyOf(&[
        Form::Table(&Table::of_parameters(&[AT_MOST, TRIAL, ERRORS]).including(&[BREAKER_TABLE])),
        Form::Flag,
    ]),
    "A circuit breaker for each replica of the callee.",
);

const EVERY: ParameterInfo =
    ParameterInfo::duration("every", 2 * SECOND, "The interval between the starts of two checks.");
const PAUSE: ParameterInfo = ParameterInfo::optional(
    "pause",
    ParameterKind::Duration,
    "In the place of `every`: the time from the end of one check to the start of the next.",
);
const CHECK_TIMEOUT: ParameterInfo =
    ParameterInfo::duration("timeout", SECOND, "The time limit of a check.");
const CHECK_FAILURES: ParameterInfo = ParameterInfo::integer(
    "failures",
    COUNT,
    3,
    "How many failed checks in a row take a replica out of rotation.",
);
const SUCCESSES: ParameterInfo =
    ParameterInfo::integer("successes", COUNT, 2, "How many passed checks in a row bring it back.");
const NEEDS_WORKER: ParameterInfo = ParameterInfo::flag(
    "needs_worker",
    true,
    "Whether a check without `endpoint` waits for a worker.",
);
const FAIL_OPEN: ParameterInfo =
    ParameterInfo::flag("fail_open", false, "Whether all replicas get calls when none is healthy.");
const HEALTH_KEYS: &[ParameterInfo] =
    &[EVERY, PAUSE, CHECK_TIMEOUT, CHECK_FAILURES, SUCCESSES, NEEDS_WORKER, FAIL_OPEN];
const ENDPOINT: Key =
    Key::optional("endpoint", Form::Text, "The endpoint that a deep check calls.");
pub(super) const HEALTH: Key = Key::optional(
    "health",
    Form::AnyOf(&[Form::Table(&Table::of(&[ENDPOINT]).with_parameters(HEALTH_KEYS)), Form::Flag]),
    "Health checks of the callee's replicas.",
);

pub(super) const TABLE: Table =
    Table::of(&[TIMEOUT, TOTAL_TIMEOUT, RETRY_ON, BREAKER, EJECT, HEALTH]).with_parameters(KEYS);

/// The defaults of a table that are guesses, each with the keys that can state it.
type Guesses = &'static [(GuessedKey, &'static [&'static str])];
const BREAKER_GUESSES: Guesses = &[
    (GuessedKey::BreakerFailures, &[FAILURES.name, FAILED_SHARE.name]),
    (GuessedKey::BreakerTime, &[FOR.name]),
];
const EJECT_GUESSES: Guesses = &[
    (GuessedKey::EjectionFailures, &[FAILURES.name, FAILED_SHARE.name]),
    (GuessedKey::EjectionTime, &[FOR.name]),
];
const HEALTH_GUESSES: Guesses = &[
    (GuessedKey::HealthInterval, &[EVERY.name, PAUSE.name]),
    (GuessedKey::HealthTimeout, &[CHECK_TIMEOUT.name]),
    (GuessedKey::HealthFailures, &[CHECK_FAILURES.name]),
    (GuessedKey::HealthSuccesses, &[SUCCESSES.name]),
];

/// The keys of a policy that one table sets, or several on top of each other.
#[derive(Clone, Default)]
pub(super) struct PolicyKeys {
    settings: Settings,
    spans: BTreeMap<&'static str, Span>,
    retry_on: Option<Vec<RetryReason>>,
    breaker: Switch<Breaker>,
    ejection: Switch<Breaker>,
    health: Switch<HealthCheck>,
}

/// A table that a more specific policy can turn off with `false`.
#[derive(Clone, Default)]
enum Switch<T> {
    #[default]
    Unset,
    Off,
    /// Its value, and the keys that it leaves to Wrack with their paths.
    On(T, Vec<(GuessedKey, String)>),
}

impl<T: Clone> Switch<T> {
    fn or(&self, general: &Self) -> Self {
        if matches!(self, Self::Unset) { general.clone() } else { self.clone() }
    }

    fn value(&self) -> Option<T> {
        if let Self::On(value, _) = self { Some(value.clone()) } else { None }
    }

    fn guesses(&self) -> &[(GuessedKey, String)] {
        if let Self::On(_, guesses) = self { guesses } else { &[] }
    }
}

impl PolicyKeys {
    pub fn read(fields: &mut Fields, scope: &Scope) -> Self {
        let mut given = parameters::read_given(fields, KEYS, scope);
        for key in [TIMEOUT, TOTAL_TIMEOUT] {
            given.settings.0.extend(
                fields.parse(key, timeout).map(|ns| (key.name.into(), Setting::Duration(ns))),
            );
        }
        let mut keys = Self {
            retry_on: fields
                .parse(RETRY_ON, |item| value::list(item, "a list of failures", retry_reason)),
            breaker: switch(fields, BREAKER, BREAKER_GUESSES, |fields| breaker(fields, scope)),
            ejection: switch(fields, EJECT, EJECT_GUESSES, |fields| ejection(fields, scope)),
            health: switch(fields, HEALTH, HEALTH_GUESSES, |fields| health(fields, scope)),
            settings: given.settings,
            spans: given.spans,
        };
        for key in TABLE.keys {
            keys.spans.extend(fields.get(key.name).map(|item| (key.name, item.span())));
        }
        keys
    }

    /// These keys on top of more general ones.
    pub fn over(&self, general: &Self) -> Self {
        let mut merged = Self {
            retry_on: self.retry_on.clone().or_else(|| general.retry_on.clone()),
            breaker: self.breaker.or(&general.breaker),
            ejection: self.ejection.or(&general.ejection),
            health: self.health.or(&general.health),
            ..general.clone()
        };
        merged.settings.0.extend(self.settings.0.clone());
        merged.spans.extend(self.spans.clone());
        merged
    }

    /// The policy of a caller whose calls pass through a proxy with the policy `mesh`. The limits of both apply.
    pub fn through(&self, mesh: &Self) -> Self {
        let mut both = self.over(mesh);
        let limit = |keys: &Self| keys.settings.integer(LIMIT.name).unwrap_or(i64::MAX);
        if limit(mesh) < limit(self) {
            both.take_from(mesh, &[LIMIT.name, WAIT.name, WAITERS.name]);
        }
        let ns = |keys: &Self, key: Key| {
            keys.settings.duration(key.name).unwrap_or(CallPolicy::NO_TIMEOUT)
        };
        let attempts = |keys: &Self| keys.settings.integer(ATTEMPTS.name).unwrap_or(1);
        // One attempt of the caller covers all attempts of the proxy.
        let outer_ns = ns(self, TIMEOUT).min(ns(mesh, TOTAL_TIMEOUT));
        let (timeout_ns, total_ns) = if attempts(self) == 1 {
            both.take_from(mesh, &[ATTEMPTS.name, BACKOFF.name, BACKOFF_MAX.name, JITTER.name]);
            both.retry_on.clone_from(&mesh.retry_on);
            (outer_ns.min(ns(mesh, TIMEOUT)), outer_ns.min(ns(self, TOTAL_TIMEOUT)))
        } else {
            let multiplies =
                mesh.retry_on.as_ref().is_none_or(|it| it.contains(&RetryReason::Error));
            let all = attempts(self) * if multiplies { attempts(mesh) } else { 1 };
            both.take_from(self, &[BACKOFF.name, BACKOFF_MAX.name, JITTER.name]);
            both.settings.0.insert(ATTEMPTS.name.into(), Setting::Integer(all));
            both.retry_on.clone_from(&self.retry_on);
            let longest_ns = outer_ns.saturating_mul(attempts(self).unsigned_abs());
            let is_split = all > attempts(self);
            (
                outer_ns.min(ns(mesh, TIMEOUT)),
                ns(self, TOTAL_TIMEOUT).min(if is_split { longest_ns } else { u64::MAX }),
            )
        };
        for (key, ns) in [(TIMEOUT, timeout_ns), (TOTAL_TIMEOUT, total_ns)] {
            both.settings.0.insert(key.name.into(), Setting::Duration(ns));
        }
        both
    }

    /// Sets these keys as `other` does, or leaves them unset as it does.
    fn take_from(&mut self, other: &Self, keys: &[&'static str]) {
        for &key in keys {
            self.settings.0.remove(key);
            self.spans.remove(key);
            self.settings.0.extend(other.settings.0.get(key).map(|it| (key.into(), it.clone())));
            self.spans.extend(other.span(key).map(|span| (key, span)));
        }
    }

    pub(crate) fn without_health(self) -> Self {
        Self { health: Switch::Unset, ..self }
    }

    /// The position of a key that is set.
    pub fn span(&self, key: &str) -> Option<Span> {
        self.spans.get(key).cloned()
    }

    /// The first key that is set, with its position.
    pub fn first(&self) -> Option<(&'static str, Span)> {
        self.spans.iter().next().map(|(key, span)| (*key, span.clone()))
    }

    /// Whether it sets a key whose state calls would otherwise share.
    pub(crate) fn needs_own_link(&self) -> bool {
        let tables = [BREAKER.name, EJECT.name, HEALTH.name];
        OF_LINK.iter().map(|info| info.name).chain(tables).any(|key| self.spans.contains_key(key))
    }

    /// The keys of its breakers and health checks that it leaves to Wrack, with their paths.
    pub fn guesses(&self) -> Vec<(GuessedKey, String)> {
        [self.breaker.guesses(), self.ejection.guesses(), self.health.guesses()].concat()
    }

    /// The keys that contradict each other, or have no effect beside the others.
    pub fn contradictions(&self) -> Vec<ParseError> {
        let settings = self.with_defaults();
        let mut mistakes = Vec::new();
        let mut check = |key: ParameterInfo, is_wrong: bool, title: &str| {
            let span = self.span(key.name).filter(|_| is_wrong);
            mistakes.extend(span.map(|span| ParseError::new(span, title, "would have no effect")));
        };
        let is_hedge_late = settings.duration(HEDGE.name) >= settings.duration(TIMEOUT.name);
        check(HEDGE, is_hedge_late, "`hedge` must be shorter than the call's `timeout`");
        check(WAIT, self.span(LIMIT.name).is_none(), "`wait` needs `limit`");
        check(WAITERS, self.span(LIMIT.name).is_none(), "`waiters` needs `limit`");
        mistakes
    }

    pub(crate) fn call_policy(&self) -> CallPolicy {
        let settings = self.with_defaults();
        let duration = |key: ParameterInfo| settings.duration(key.name).expect("it has a default");
        let backoff_ns = duration(BACKOFF);
        let has_own_maximum = self.spans.contains_key(BACKOFF_MAX.name);
        CallPolicy {
            retries: RetryPolicy {
                timeout_ns: settings.duration(TIMEOUT.name).expect("it has a default"),
                attempts_max: settings.integer(ATTEMPTS.name).expect("it has a default") as u32,
                backoff_ns,
                // The default maximum must not shorten a longer back-off that the file states.
                backoff_max_ns: duration(BACKOFF_MAX).max(if has_own_maximum {
                    0
                } else {
                    backoff_ns
                }),
                jitter_per_million: settings.per_million(JITTER.name).expect("it has a default"),
                ..RetryPolicy::single_attempt(0)
            },
            total_timeout_ns: settings
                .duration(TOTAL_TIMEOUT.name)
                .filter(|ns| *ns != CallPolicy::NO_TIMEOUT),
            retry_on: self.retry_on.clone(),
            has_default_backoff: !self.spans.contains_key(BACKOFF.name),
            hedge_after_ns: settings.duration(HEDGE.name),
            passes_deadline: settings.flag(DEADLINE.name) == Some(true),
            has_idempotency_key: settings.flag(IDEMPOTENCY_KEY.name) == Some(true),
        }
    }

    pub fn link(&self, to: Vec<PartId>, is_local_by_default: bool) -> Link {
        let waiters_max = self.settings.integer(WAITERS.name).map(|count| count as usize);
        let settings = self.with_defaults();
        let policy = settings.choice(POLICY.name).expect("it has a default");
        let position = Balancing::NAMES.iter().position(|name| *name == policy);
        Link {
            to,
            balancing: Balancing::ALL[position.expect("the reader checks the choice")],
            health: self.health.value(),
            budget_per_million: settings.per_million(BUDGET.name),
            limit: settings.integer(LIMIT.name).map(|limit| limit as u32),
            wait_ns: self
                .settings
                .duration(WAIT.name)
                .unwrap_or(waiters_max.map_or(0, |_| CallPolicy::NO_TIMEOUT)),
            waiters_max,
            prefers_near: settings.flag(PREFER_LOCAL.name).unwrap_or(is_local_by_default),
            breaker: self.breaker.value(),
            ejection: self.ejection.value(),
        }
    }

    fn with_defaults(&self) -> Settings {
        let mut settings =
            defaults(KEYS).with(TIMEOUT.name, Setting::Duration(CallPolicy::NO_TIMEOUT));
        settings.0.extend(self.settings.0.clone());
        settings
    }
}

/// Refuses the keys of a step or of `to.PART` that mean nothing for this type of callee.
pub(super) fn refuse_unused_keys(fields: &mut Fields, callee: PartType) {
    match callee {
        PartType::Cache => {
            fields.refuse_ineffective(
                POLICY.name,
                "does not apply to a cache, where each key lives on one node",
            );
            let why = "does not apply to a cache, where a repeated command does no harm";
            fields.refuse_ineffective(IDEMPOTENCY_KEY.name, why);
        }
        PartType::Queue | PartType::External => {
            for key in [POLICY, PREFER_LOCAL] {
                fields.refuse_ineffective(
                    key.name,
                    "picks a replica, but this callee has only one node",
                );
            }
        }
        _ => {}
    }
}

fn timeout(item: &Item) -> Result<u64, ParseError> {
    if value::text(item).is_ok_and(|text| text == NONE) {
        return Ok(CallPolicy::NO_TIMEOUT);
    }
    let help = "for a call without a timeout, write \"none\"";
    match value::duration(item) {
        Ok(0) => {
            Err(ParseError::new(item.span(), "must be longer than zero", "is zero").help(help))
        }
        // A bare number only lacks its unit.
        Err(mistake) if value::text(item).is_ok() => Err(mistake.help(help)),
        other => other,
    }
}

/// Reads a key that is a table, `true` for that table's defaults, or `false`.
fn switch<T>(
    fields: &mut Fields,
    key: Key,
    guesses: Guesses,
    read: impl FnOnce(&mut Fields) -> T,
) -> Switch<T> {
    if fields.get(key.name).is_none() {
        return Switch::Unset;
    }
    let on = fields.switch(key, |table| {
        let value = read(table);
        let mut unstated = Vec::new();
        for (guessed, names) in guesses {
            if names.iter().all(|name| table.get(name).is_none()) {
                unstated.push((*guessed, table.path_of(names[0])));
            }
        }
        Switch::On(value, unstated)
    });
    on.unwrap_or(Switch::Off)
}

fn retry_reason(item: &Item) -> Result<RetryReason, ParseError> {
    let name = value::choice(item, &RetryReason::NAMES)?;
    let position = RetryReason::NAMES.iter().position(|other| *other == name);
    Ok(RetryReason::ALL[position.expect("it is one of the names")])
}

fn breaker(fields: &mut Fields, scope: &Scope) -> Breaker {
    let given = parameters::read(fields, BREAKER_KEYS, scope);
    given.positive(fields, &[FOR.name]);
    let share = given.settings.per_million(FAILED_SHARE.name);
    if share.is_some() {
        fields.refuse(FAILURES.name, "cannot be combined with `share`");
    } else if given.span(FAILED_SHARE.name).is_none() {
        fields.refuse(MIN_CALLS.name, "needs `share`");
    }
    let failures = share.map_or(given.integer(FAILURES.name), |_| 1);
    let window =
        given.settings.integer(OF.name).unwrap_or(share.map_or(failures, |_| WINDOW_OF_SHARE));
    if window < failures {
        let title = format!("{failures} of the last {window} attempts can never fail");
        fields.report(ParseError::new(
            fields.place_of(OF.name),
            title,
            "must be at least `failures`",
        ));
    }
    let calls_min = share.map_or(0, |_| given.settings.integer(MIN_CALLS.name).unwrap_or(window));
    Breaker {
        failures: failures as u32,
        share_per_million: share.unwrap_or(0),
        window: window as u32,
        calls_min: calls_min.min(window) as u32,
        open_per_million_max: 1_000_000,
        has_trial: true,
        counts_errors: true,
        open_ns: given.duration(FOR.name),
    }
}

fn ejection(fields: &mut Fields, scope: &Scope) -> Breaker {
    let given = parameters::read(fields, &[AT_MOST, TRIAL, ERRORS], scope).settings;
    Breaker {
        open_per_million_max: given.per_million(AT_MOST.name).unwrap_or(1_000_000),
        has_trial: given.flag(TRIAL.name) != Some(false),
        counts_errors: given.flag(ERRORS.name) != Some(false),
        ..breaker(fields, scope)
    }
}

fn health(fields: &mut Fields, scope: &Scope) -> HealthCheck {
    let given = parameters::read(fields, HEALTH_KEYS, scope);
    given.positive(fields, &[EVERY.name, PAUSE.name, CHECK_TIMEOUT.name]);
    let pause_ns = given.settings.duration(PAUSE.name);
    if pause_ns.is_some() {
        fields.refuse(EVERY.name, "cannot be combined with `pause`");
    }
    let endpoint = fields.parse(ENDPOINT, value::name);
    if endpoint.is_some() {
        fields.refuse(
            NEEDS_WORKER.name,
            "does not apply to a check with `endpoint`, which always needs a worker",
        );
    }
    HealthCheck {
        every_ns: pause_ns.unwrap_or(given.duration(EVERY.name)),
        counts_from_end: pause_ns.is_some(),
        timeout_ns: given.duration(CHECK_TIMEOUT.name),
        failures: given.integer(CHECK_FAILURES.name) as u32,
        successes: given.integer(SUCCESSES.name) as u32,
        endpoint,
        needs_worker: given.settings.flag(NEEDS_WORKER.name) == Some(true),
        fails_open: given.settings.flag(FAIL_OPEN.name) == Some(true),
    }
}
