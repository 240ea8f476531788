//! Compares the runs of a game day's step with the expected signals and the stop conditions.

use wrack_history::Run;
use wrack_history::gameday::{Sign, SignalSeen, Standing};
use wrack_plain_text::text;
use wrack_scenario::{Signal, Step, Stop, metric_of};

/// Whether a run shows a signal, and when, if the time is known.
///
/// An objective with fewer events than its minimum does not count as missed. Single runs never show
/// the result of a step, or observations of people.
pub fn shown(sign: &Sign, within_ns: Option<u64>, run: &Run) -> Option<Option<u64>> {
    match sign {
        Sign::Anomaly(code) => {
            let of = run.anomalies().filter(|anomaly| anomaly.code == *code);
            of.map(|anomaly| anomaly.at_ns).min_by_key(|at| at.unwrap_or(u64::MAX))
        }
        Sign::Slo(name) => {
            let of =
                run.slos.iter().filter(|slo| slo.name == *name || metric_of(&slo.name) == name);
            of.filter(|slo| slo.met == Some(false)).map(|_| None).next()
        }
        Sign::Alert(severity) => {
            let fired = run.alerts.iter().filter(|alert| alert.severity == *severity);
            let in_time = |after: Option<u64>| {
                within_ns.is_none_or(|within| after.is_some_and(|after| after <= within))
            };
            let fired = fired.filter(|alert| in_time(alert.detected_after_ns));
            // An alert that fired before the first fault has not detected it in any time.
            let fault_ns = within_ns.and(run.first_fault_ns());
            fired
                .filter_map(|alert| alert.fired_ns)
                .filter(|ns| Some(*ns) >= fault_ns)
                .min()
                .map(Some)
        }
        Sign::Standing(_) | Sign::People(_) => None,
    }
}

/// The result of each signal; `example` is the index of the run from which the times are taken.
///
/// A signal must appear in as many seeds as the variant's anomaly; by default in all.
pub fn signals(step: &Step, runs: &[Run], example: usize) -> Vec<SignalSeen> {
    let one = |signal: &Signal| {
        let Signal { sign, within_ns } = signal;
        let seen = runs.iter().filter(|run| shown(sign, *within_ns, run).is_some()).count() as u64;
        let required = runs.len() as u64 * u64::from(step.plan.variant.share_per_million);
        let standing = match sign {
            Sign::People(_) => Standing::Open,
            _ if seen > 0 && seen * 1_000_000 >= required => Standing::AsExpected,
            _ => Standing::NotAsExpected,
        };
        let at_ns = runs.get(example).and_then(|run| shown(sign, *within_ns, run)).flatten();
        SignalSeen { sign: sign.clone(), within_ns: *within_ns, standing, seeds: seen, at_ns }
    };
    step.signals.iter().map(one).collect()
}

/// The stop condition that this result meets, in words; `None` if the day continues.
pub fn stopped(stops: &[Stop], standing: Standing, runs: &[Run]) -> Option<String> {
    let ends = |stop: &&Stop| match &stop.sign {
        Sign::Standing(wanted) => match wanted.as_str() {
            "unknown" => standing == Standing::Unknown,
            _ => standing == Standing::NotAsExpected,
        },
        sign => runs.iter().any(|run| shown(sign, None, run).is_some()),
    };
    let stop = stops.iter().find(ends)?;
    Some(match stop.because.as_str() {
        "" => text::sign(&stop.sign),
        because => format!("{}: {because}", text::sign(&stop.sign)),
    })
}

#[cfg(test)]
mod tests {
    use wrack_history::alert::Alert;
    use wrack_history::gameday::{Sign, Standing};
    use wrack_history::run::Slo;
    use wrack_history::{Anomaly, Judgement, Run};
    use wrack_scenario::Stop;

    use super::{shown, stopped};

    fn run() -> Run {
        let mut lin = Judgement::new("LIN");
        for at_ns in [Some(9), Some(5), None] {
            lin.contradict(Anomaly { at_ns, ..Anomaly::default() });
        }
        let slo = |name: &str, met| Slo {
            limit: None,
            name: name.into(),
            objective: String::new(),
            observed: String::new(),
            met,
            measured: None,
            pooled: None,
        };
        let alert = |severity: &str, fired_ns| Alert {
            windows: "1h/5m".into(),
            severity: severity.into(),
            burn_rate_tenths: 144,
            fired_ns,
            detected_after_ns: fired_ns.map(|ns: u64| ns - 3),
            recovered_after_ns: None,
        };
        Run {
            judgements: vec![lin],
            slos: vec![
                slo("event-lag-as-seen", Some(false)),
                slo("event-lag", None),
                slo("latency of read", Some(false)),
            ],
            alerts: vec![alert("page", Some(20)), alert("ticket", None)],
            ..Run::default()
        }
    }

    fn check(sign: Sign, within_ns: Option<u64>, expected: Option<Option<u64>>) {
        assert_eq!(shown(&sign, within_ns, &run()), expected, "{sign}");
    }

    #[test]
    fn a_signal_has_the_time_of_its_first_occurrence() {
        check(Sign::Anomaly("LIN".into()), None, Some(Some(5)));
        check(Sign::Anomaly("DUP".into()), None, None);
        check(Sign::Slo("event-lag".into()), None, None);
        check(Sign::Slo("latency".into()), None, Some(None));
        check(Sign::Alert("page".into()), None, Some(Some(20)));
        check(Sign::Alert("ticket".into()), None, None);
        check(Sign::People("anything".into()), None, None);
    }

    #[test]
    fn an_alert_that_fires_too_late_does_not_count() {
        check(Sign::Alert("page".into()), Some(17), Some(Some(20)));
        check(Sign::Alert("page".into()), Some(16), None);
    }

    #[test]
    fn the_first_condition_that_holds_ends_the_day() {
        let stop = |sign, because: &str| Stop { sign, because: because.into() };
        let stops = [
            stop(Sign::Standing("not-as-expected".into()), ""),
            stop(Sign::Anomaly("LIN".into()), "enough seen"),
        ];
        let ends = |standing, runs: &[Run]| stopped(&stops, standing, runs);
        assert_eq!(ends(Standing::AsExpected, &[]), None);
        assert_eq!(ends(Standing::Unknown, &[]), None);
        assert_eq!(ends(Standing::NotAsExpected, &[run()]), Some("not as expected".into()));
        assert_eq!(
            ends(Standing::AsExpected, &[run()]),
            Some("linearizable violated: enough seen".into())
        );
    }
}
