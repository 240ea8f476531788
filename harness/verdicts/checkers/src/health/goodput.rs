//! RETRY: the service recovers after an outage, and retries do not keep it overloaded.
//!
//! Valid: soon after the heal nearly all operations complete with ok again.
//! ```text
//! faults ████████│ heal ── within ──│
//!        x  x  x │x  x ok  ok ok ok │ ok ok ok ok ok ok ok ok
//! ```
//! Invalid, because few operations complete although all faults are healed:
//! ```text
//! faults ████████│ heal ── within ──│
//!        x  x  x │x  x  x  x  x  x  │ x  x  ok x  x  x  x  x
//! ```
//! Operations count until the end of the quiet phase. LIVE requires only that some complete.
//!
//! Source: Bronson et al., "Metastable Failures in Distributed Systems", HotOS 2021: a failure that
//! sustains itself after its trigger has been removed.

use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::gate::Unit;
use wrack_history::setting::percent;
use wrack_history::setting::percent_beside;
use wrack_history::{Anomaly, Conflict, Exhibit, Judgement, Operation, Settings, answer, duration};

use crate::explanation::Wording;
use crate::support::words::count;
use crate::{Evidence, Guarantee, Judge, doubted};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "RETRY",
        name: "goodput after an outage",
        doc: "After the faults are healed, the service soon completes nearly all operations again. \
              It does not spend its capacity on requests whose clients have given up.\n\n\
              From `within` after the heal on, at least `share` of the invoked operations complete \
              with ok. The check needs many operations: with fewer than `operations` the result is \
              unknown. The clients must also send at a constant rate: a few clients that wait for \
              each response reduce the load on a slow service and hide the problem.\n\n\
              Typical causes of a violation: every client retries, so an outage multiplies the \
              load when capacity is lowest; in an unbounded queue each request waits for longer \
              than its client does, so all work is wasted.",
        parameters: &[
            ParameterInfo::duration(
                "within",
                5 * duration::SECOND,
                "Time that the service has to recover after the faults end.",
            ),
            ParameterInfo::share(
                "share",
                950_000,
                "Share of the operations after that time that must complete with ok.",
            ),
            ParameterInfo::integer(
                "operations",
                (1, 1_000_000_000),
                1_000,
                "Number of operations after that time that the check needs.",
            ),
        ],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let within = settings.duration("within").expect("it has a default");
    let share = settings.per_million("share").expect("it has a default");
    let least = settings.integer("operations").expect("it has a default");
    judgement.bound = Some(format!("{} from {} on", percent(share), duration::format(within)));
    let from_ns = evidence.phases.heal_ns.saturating_add(within);
    let asked = from_ns..evidence.phases.quiet_end_ns;
    let is_measurable = answer::measurable(evidence.history);
    let offered = evidence.history.operations.iter().filter(|operation| is_measurable(operation));
    let offered: Vec<&Operation> =
        offered.filter(|operation| asked.contains(&operation.invoke.ns)).collect();
    judgement.examine("operations", offered.len() as u64);
    if (offered.len() as i64) < least {
        let found = count(offered.len(), "operation");
        return doubted(
            judgement,
            format!(
                "only {found} ran after the recovery period, but the check needs at least {least}"
            ),
        );
    }
    let failed: Vec<u64> = offered
        .iter()
        .filter(|operation| !answer::is_served(operation))
        .map(|one| one.id)
        .collect();
    let ok = offered.len() - failed.len();
    let served = (ok as u64 * 1_000_000 / offered.len() as u64) as u32;
    judgement.observed = Some(percent_beside(served.into(), share.into()));
    judgement.compare(share.into(), served.into(), Unit::PerMillion);
    if served < share {
        let conflict = Conflict::unmet(Exhibit::Operation(failed[0]));
        let explanation = Wording::new(
            "No recovery",
            format!(
                "{} after the faults ended, only {} of requests were succeeding (expected \
                     at least {})",
                duration::format(within),
                percent_beside(served.into(), share.into()),
                percent(share)
            ),
        )
        .with_proof(format!(
            "{ok} of the {} sent from {} on succeeded",
            count(offered.len(), "request"),
            duration::seconds(from_ns)
        ));
        let anomaly = Anomaly {
            operations: failed.into_iter().take(5).collect(),
            at_ns: Some(from_ns),
            ..explanation.into()
        };
        judgement.contradict_with(anomaly, conflict);
    }
    judgement
}

#[cfg(test)]
mod tests {
    use wrack_history::{Setting, Settings};

    use super::GUARANTEE;
    use crate::support::story::Case;

    fn case(history: &str) -> Case<'_> {
        let settings = Settings::default()
            .with("within", Setting::Duration(200_000_000))
            .with("share", Setting::PerMillion(500_000))
            .with("operations", Setting::Integer(2));
        GUARANTEE.on("register", history).phases(1_000, 2_000, 2_100).settings(settings)
    }

    #[test]
    fn operations_before_the_end_of_the_time_to_recover_do_not_count() {
        let history = "p1 write k 1 500..?
                       p2 write k 1 1199..?
                       p3 write k 1 1200..1210
                       p4 write k 1 1900..?
                       p5 write k 1 2000..?";
        case(history).accepts();
    }

    #[test]
    fn a_service_that_stays_overloaded_is_an_anomaly() {
        let history = "p1 write k 1 1200..1210
                       p2 write k 1 1300..?
                       p3 write k 1 1400..1500 fail";
        case(history).rejects(
            "No recovery: 200ms after the faults ended, only 33.3% of requests were succeeding \
             (expected at least 50%). Proof: 1 of the 3 requests sent from 1.200 s on succeeded",
        );
    }

    #[test]
    fn too_few_operations_are_unknown() {
        case("p1 write k 1 1200..1210").doubts(
            "only 1 operation ran after the recovery period, but the check needs at least 2",
        );
    }
}
