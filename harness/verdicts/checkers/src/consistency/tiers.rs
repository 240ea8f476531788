//! TIER: each read keeps the promise of its tier.
//!
//! Valid: only a bounded read returns the old value.
//! ```text
//! p1  |- write 1 -|  |- write 2 -|  |- read 2 -|
//! p2                                               |- read-bounded 1 -|
//! ```
//! Invalid: the same with `read 1`.

use std::borrow::Cow;

use wrack_guarantees::sequential::only_observes;
use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo, defaults};
use wrack_history::duration::{self, SECOND};
use wrack_history::{History, Judgement, Operation, Setting, Settings};

use crate::consistency::{linearizability, staleness};
use crate::{Evidence, Guarantee, Judge, StalenessSeries};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "TIER",
        name: "consistency of each tier",
        doc: "Each read keeps the promise of its tier: `read` is linearizable, `read-bounded` is at \
              most `bounded` behind, and `read-cached` at most `cached`.\n\n\
              The reads of each tier are judged together with all writes, by the definitions of \
              linearizability and of bounded staleness. A tier without reads is left out.\n\n\
              Typical causes of a violation: a pool sends strong reads to a replica; a replica that \
              is cut off goes on serving; a cache stands in front of all reads.",
        parameters: &[
            ParameterInfo::duration(
                "bounded",
                5 * SECOND,
                "Staleness that `read-bounded` may have.",
            ),
            ParameterInfo::duration(
                "cached",
                60 * SECOND,
                "Staleness that `read-cached` may have.",
            ),
        ],
    },
    judge: Judge::Evidence(judge),
};

/// The function of each tier, and the parameter with its bound.
const TIERS: [(&str, Option<&str>); 3] =
    [("read", None), ("read-bounded", Some("bounded")), ("read-cached", Some("cached"))];

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let (mut bounds, mut observed) = (Vec::new(), Vec::new());
    for (function, parameter) in TIERS {
        let operations = &evidence.history.operations;
        let reads = operations.iter().filter(|one| one.function == function && one.is_ok()).count();
        if reads == 0 {
            continue;
        }
        judgement.examine("reads", reads as u64);
        let bound_ns = parameter.and_then(|name| settings.duration(name));
        bounds.extend(bound_ns.map(|ns| format!("{} for {function}", duration::format(ns))));
        let tier = judge_tier(evidence, function, bound_ns);
        observed
            .extend(tier.margin.map(|one| {
                format!("{} for {function}", duration::beside(one.observed, one.bound))
            }));
        tier.reason.into_iter().for_each(|reason| judgement.doubt(format!("{function}: {reason}")));
        judgement.census.merge(tier.census);
        for mut anomaly in tier.anomalies {
            anomaly.explanation += &format!(", using {function}");
            judgement.contradict(anomaly);
        }
        for mut distribution in tier.distributions {
            distribution.name = format!("{} of {function}", distribution.name).into();
            judgement.distributions.push(distribution);
        }
    }
    if judgement.examined.is_empty() {
        judgement.doubt("no read succeeded");
    }
    let joined = |parts: Vec<String>| (!parts.is_empty()).then(|| parts.join(", "));
    (judgement.bound, judgement.observed) = (joined(bounds), joined(observed));
    judgement
}

/// How far the reads of one function were behind.
pub fn over_time(evidence: &Evidence<'_>, function: &str) -> StalenessSeries {
    let (history, info) = (&of_tier(evidence, function), staleness::GUARANTEE.info);
    staleness::over_time(info.code, &evidence.with_history(history), &defaults(info.parameters))
}

/// The history with the reads of one function as plain reads, without those of the others.
fn of_tier<'a>(evidence: &Evidence<'a>, function: &str) -> Cow<'a, History> {
    let is_plain = |one: &Operation| one.function == "read" || !only_observes(&one.function);
    let history = evidence.history;
    if function == "read" && history.operations.iter().all(is_plain) {
        return Cow::Borrowed(history);
    }
    let plain = |one: &Operation| match only_observes(&one.function) {
        true => {
            (one.function == function).then(|| Operation { function: "read".into(), ..one.clone() })
        }
        false => Some(one.clone()),
    };
    let operations = evidence.history.operations.iter().filter_map(plain).collect();
    Cow::Owned(History { operations, nemesis: Vec::new() })
}

fn judge_tier(evidence: &Evidence<'_>, function: &str, bound_ns: Option<u64>) -> Judgement {
    let history = &of_tier(evidence, function);
    let evidence = evidence.with_history(history);
    match bound_ns {
        Some(ns) => staleness::GUARANTEE
            .judge(&evidence, &Settings::default().with("bound", Setting::Duration(ns))),
        None => {
            let mut judgement = linearizability::GUARANTEE.judge(&evidence, &Settings::default());
            let census = linearizability::violations::census(&evidence, &judgement);
            judgement.census.merge(census);
            judgement
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Verdict;

    use super::GUARANTEE;
    use crate::support::story::effects;

    fn verdict(function: &str, at_ms: u64) -> Verdict {
        let text = format!(
            "p1 write k 1 0..10\np1 write k 2 20..30\np2 {function} k - {at_ms}..{} 1",
            at_ms + 1
        );
        GUARANTEE
            .on("cas-register", &text)
            .facts(effects("k", &[(0, 1, 1), (1, 2, 2)]))
            .judge()
            .verdict
    }

    #[test]
    fn each_tier_may_return_an_old_value_for_its_own_time() {
        for (function, last_ms) in [("read", 29), ("read-bounded", 5_030), ("read-cached", 60_030)]
        {
            assert_eq!(verdict(function, last_ms), Verdict::Valid, "{function}");
            assert_eq!(verdict(function, last_ms + 2), Verdict::Invalid, "{function}");
        }
    }
}
