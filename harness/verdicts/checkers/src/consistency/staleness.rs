//! STALE: reads are at most `bound` behind the acknowledged versions.
//!
//! Valid for a bound of 5 s: the read returns 1 although 2 was acknowledged 3 s before it began.
//! ```text
//! p1  |- write 1 -|  |- write 2 -|
//! p2                               . . . 3 s . . .  |- read 1 -|
//! ```
//! Invalid for a bound of 2 s: the same history.
//!
//! A bound of 0 is regularity, weaker than linearizability.
//!
//! | evidence | checker |
//! |---|---|
//! | a recorded order of versions that has all reads and acknowledged changes | [`ordered`] |
//! | other sets, counters and registers with concurrent values | [`merged`] |
//! | other registers | [`unordered`] searches for an order |
//! | the effects at a consumer of events | [`consumer`] |
//!
//! The judgement also contains the time that each acknowledged change took to become visible.

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::{Judgement, Operation, Settings, duration};

use crate::consistency::timing::Clocks;
use crate::support::changes::{Kind, Objects, Seen, Sight};
use crate::support::tally::KeepFirst;
use crate::support::versions::{Versioned, versions};
use crate::{Evidence, Guarantee, Judge, doubted};
use measure::Measure;
pub use measure::UNCERTAIN_SUMS;
pub(crate) use measure::told;
pub use series::StalenessSeries;
use unordered::Age;

mod behind;
mod consumer;
mod fills;
mod key;
mod limits;
mod measure;
mod merged;
mod ordered;
mod search;
mod series;
mod unordered;
mod zones;

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "STALE",
        name: "bounded staleness in time",
        doc: "A read may be behind, but not by more than the bound: it never returns a version if \
              a newer one was acknowledged more than `bound` before the read began.\n\n\
              In a run, the order of versions comes from the authority and from unique values, \
              never from a number that the design returns. The report states the largest observed \
              staleness, which is the smallest bound that would have held.\n\n\
              In a recorded history, some order must keep the bound in which each write, delete \
              and cas takes effect between its invocation and its completion, and before it is \
              read. Values may repeat, and a cas compares the newest version. The report states \
              the smallest bound that would hold, or a lower and an upper limit of it if the \
              search reaches its budget.\n\n\
              A read of a set, a counter or a register with concurrent values keeps the bound if \
              the rules of its type explain it by all changes that were acknowledged more than \
              `bound` before it began, and any of the later or indeterminate ones. The consumer \
              of an outbox must have processed each change within the bound. Partitions count \
              towards the bound. If a change never arrives, the report says \"at least\".\n\n\
              A sum can hide missing increments. In a run, a read of a counter is therefore as old \
              as the state that its replica had applied. From a history alone the report says \
              \"at least\", and a bound that the sums neither break nor prove is unknown.\n\n\
              Typical causes of a violation: an invalidation is lost; a projection misses an event \
              and never resynchronises; a cache fill arrives after the invalidation; a time to \
              live is longer than the bound.",
        parameters: &[
            ParameterInfo::duration(
                "bound",
                5 * duration::SECOND,
                "Time for which reads may return a version after it was replaced.",
            ),
            ParameterInfo::flag(
                "early",
                false,
                "Whether a cache violates the guarantee as soon as it accepts an older version than \
                 before, if the design rules that out. The search without a scenario judges this.",
            ),
            REMOVES,
        ],
    },
    judge: Judge::Evidence(judge),
};

/// Which adds a remove undoes, if replicas do not record that.
pub(crate) const REMOVES: ParameterInfo = ParameterInfo::choice(
    "removes",
    &["all", "observed"],
    "all",
    "The adds that a remove undoes, if replicas do not record them: `all` that were acknowledged \
     before it began, or only those that its replica had `observed`, which may lag by the bound.",
);

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement =
        judge_by(GUARANTEE.info.code, evidence, settings, &mut StalenessSeries::default());
    if settings.flag("early").unwrap_or(false) {
        let late = fills::too_late(evidence.facts, evidence.nodes).into_iter();
        late.for_each(|(anomaly, conflict)| judgement.keep_first(anomaly, conflict));
    }
    judgement
}

/// How far reads and a consumer were behind, by STALE or DELTA with all its settings.
pub fn over_time(code: &str, evidence: &Evidence<'_>, settings: &Settings) -> StalenessSeries {
    let mut series = StalenessSeries { visibility: Some(Vec::new()), ..StalenessSeries::default() };
    judge_by(code, evidence, settings, &mut series);
    series
}

/// Judges STALE or DELTA with the checker that fits the evidence.
pub(crate) fn judge_by(
    code: &str,
    evidence: &Evidence<'_>,
    settings: &Settings,
    series: &mut StalenessSeries,
) -> Judgement {
    let age = if code == GUARANTEE.info.code { Age::SinceAcknowledged } else { Age::SinceReplaced };
    let mut judgement = Judgement::new(code);
    let bound = settings.duration("bound").expect("it has a default");
    judgement.bound = Some(duration::format(bound));
    let ordered = (age == Age::SinceAcknowledged).then(|| versions(evidence).ok()).flatten();
    if let Some(keys) = ordered.filter(|keys| keys.iter().all(Versioned::has_all_changes)) {
        let mut measure = Measure::new(judgement, evidence, bound, std::mem::take(series));
        ordered::judge(&mut measure, &keys, evidence.phases.end_ns);
        return measure.conclude(series);
    }
    let Some(kind) = Kind::of(evidence) else {
        return unordered::judge(judgement, evidence, (age, bound), series);
    };
    let seen = match settings.choice(REMOVES.name).as_deref() {
        Some("observed") => Seen::BeyondTheBound,
        _ => Seen::Acknowledged,
    };
    judgement.algorithm = Some(kind.algorithm());
    let objects = Objects::of(evidence, kind);
    let keys = match objects.by_key(Sight::new(Clocks::default(), seen)) {
        Ok(keys) => keys,
        Err(reason) => return doubted(judgement, reason),
    };
    let mut measure = Measure::new(judgement, evidence, bound, std::mem::take(series));
    merged::judge(&mut measure, evidence, &keys, age);
    measure.conclude(series)
}

/// The reads of one register whose value an acknowledged write had replaced before they began, in every order of versions.
pub(crate) fn overwritten_reads<'a>(
    operations: &[&'a Operation],
    evidence: &Evidence<'a>,
) -> Vec<&'a Operation> {
    let Ok(key) = key::Key::new(operations, evidence) else { return Vec::new() };
    let reads = key.reads.iter().zip(behind::behind(&key, Age::SinceAcknowledged));
    reads.filter(|(_, behind)| behind.ns() > Some(0)).map(|(read, _)| read.operation).collect()
}

pub(crate) fn common_divisor(one: u64, other: u64) -> u64 {
    if other == 0 { one } else { common_divisor(other, one % other) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wrack_history::{Setting, Settings, Verdict};

    use super::GUARANTEE;
    use crate::support::story::{Case, effects};

    const HISTORY: &str = "p1 write k 1 1000..1010
                           p1 write k 2 2000..2010
                           p1 write k 3 9000..?
                           p2 read  k - 5010..5020 1";

    const NEVER: &str = "at least 3 s, because write(2) on k by process 1 never arrives";

    fn case(bound_ms: u64) -> Case<'static> {
        let bound = Setting::Duration(bound_ms * 1_000_000);
        GUARANTEE
            .on("register", HISTORY)
            .facts(effects("k", &[(0, 1, 10), (1, 2, 20), (3, 3, 30)]))
            .settings(Settings::default().with("bound", bound))
    }

    #[test]
    fn a_read_may_be_as_old_as_the_bound() {
        case(3_000).accepts();
        let judgement = case(3_000).judge();
        assert_eq!(judgement.observed.as_deref(), Some(NEVER));
        assert_eq!(judgement.bound.as_deref(), Some("3s"));
    }

    #[test]
    fn an_older_read_is_stale() {
        case(2_999).rejects(
            "Stale read: process 2 read k = 1, which was 3 s behind write(2) (limit 2.999s). \
             Proof: process 2 read k = 1 at 5.020 s, but the newer write(2) by process 1 had \
             completed at 2.010 s, 3 s before the read began",
        );
        let judgement = case(2_999).judge();
        let observed = format!("{NEVER}; violated by 1 of 1 keys (k) and 1 of 1 sessions (0)");
        assert_eq!(judgement.observed, Some(observed));
        let staleness = judgement.distribution("staleness").unwrap();
        assert_eq!((staleness.max, staleness.count()), (3_000_000_000, 1));
    }

    #[test]
    fn versions_begin_with_the_initial_value() {
        let history = "p1 write k 2 2000..2010
                       p2 read  k - 5010..5020 0";
        GUARANTEE
            .on("register", history)
            .facts(effects("k", &[(0, 2, 20)]))
            .initial(0.into())
            .settings(Settings::default().with("bound", Setting::Duration(0)))
            .rejects(
                "Stale read: process 2 read k = 0, which was 3 s behind write(2) (limit 0s). \
                 Proof: process 2 read k = 0 at 5.020 s, but the newer write(2) by process 1 had \
                 completed at 2.010 s, 3 s before the read began",
            );
    }

    #[test]
    fn a_run_without_an_order_for_all_reads_and_writes_is_judged_by_its_history() {
        let orders = [&[][..], &[(0, 1, 10), (1, 1, 20)], &[(0, 1, 10)], &[(1, 2, 20)]];
        for order in orders {
            let judge = |bound| case(bound).facts(effects("k", order)).judge();
            assert_eq!(judge(3_000).verdict, Verdict::Valid, "{order:?}");
            assert_eq!(judge(2_999).verdict, Verdict::Invalid, "{order:?}");
        }
    }

    #[test]
    fn a_read_of_a_value_that_no_client_wrote_keeps_no_bound() {
        let history = format!("{HISTORY}\n p2 read k - 6000..6010 99");
        Case { history: &history, ..case(9_000) }.rejects(
            "Unwritten value: process 2 read k = 99 at 6.010 s, but no write of that value took \
             effect",
        );
    }

    #[test]
    fn a_write_is_visible_after_the_last_read_of_an_older_version() {
        let history = "p1 write k 1 1000..1010
                       p1 write k 2 2000..2010
                       p2 read  k - 2500..2510 1
                       p2 read  k - 2600..2610 2
                       p3 read  k - 3010..3020 1
                       p3 read  k - 4000..4010 2
                       p1 write k 3 5000..5010";
        let visibility = |history: &str| {
            let case = GUARANTEE
                .on("register", history)
                .facts(effects("k", &[(0, 1, 10), (1, 2, 20), (6, 3, 30)]))
                .phases(0, 0, 9_000);
            let judgement = case.judge();
            let unread = judgement.examined.get("writes never read afterwards").copied();
            (judgement.distribution("time to visibility").unwrap().max, unread)
        };
        assert_eq!(visibility(history), (1_000_000_000, Some(1)));
        // No read returns 3, so the time lasts until the end.
        let history = format!("{history}\n p2 read k - 6000..6010 2");
        assert_eq!(visibility(&history), (3_990_000_000, None));
    }

    proptest! {
        #![proptest_config(crate::cases(2_000))]

        /// Compares every pair of a read and a write.
        #[test]
        fn the_largest_staleness_is_that_of_all_pairs(
            writes in prop::collection::vec((0..40u64, 0..20u64, any::<bool>()), 1..8),
            reads in prop::collection::vec((0..60u64, 0..9i64), 1..8),
        ) {
            let text = crate::support::story::writes_and_reads(&writes, &reads);
            let mut recorded = Vec::new();
            let history = crate::support::story::history(&text);
            for operation in &history.operations {
                if let Some(value) = operation.argument.as_integer() {
                    recorded.push((operation.id, value, value as u64));
                }
            }
            let mut most = 0;
            for read in history.operations.iter().filter(|one| one.function == "read") {
                let version = read.result.as_integer().unwrap_or(0);
                for write in history.operations.iter().filter(|one| one.is_ok()) {
                    if write.argument.as_integer().is_some_and(|newer| newer > version) {
                        most = most.max(read.invoke.ns.saturating_sub(write.complete.ns));
                    }
                }
            }
            let judgement = GUARANTEE.on("register", &text).facts(effects("k", &recorded)).judge();
            prop_assert_eq!(judgement.margin.unwrap().observed, most);
        }
    }
}
