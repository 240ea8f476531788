//! Decides from the traffic of a failed test run whether an outage explains the failure, or the tests got a wrong answer.

use wrack_history::duration::MILLISECOND;
use wrack_history::event::TestFailure;
use wrack_history::{Fact, FactRecord, FaultKind, NemesisEvent};
use wrack_isolated_hosts::{Incident, IncidentKind, Traffic};
use wrack_sim::NodeId;

use super::Baseline;
use super::attribution::{Attribution, Outage, Timeline};
use super::baseline::count;
use super::error_words::{is_assertion, reports_outage};
use super::junit::ReportedTest;

/// Packets that a fault has affected can arrive this long after its end.
const IN_FLIGHT_NS: u64 = 20 * MILLISECOND;
/// A wait is unusual if it takes this much longer than twice the longest wait of the smoke test.
const UNUSUAL_NS: u64 = 200 * MILLISECOND;
/// After these faults, tokens and caches expire early or late, which changes the right answer.
const TIME_FAULTS: [FaultKind; 3] = [FaultKind::ClockStep, FaultKind::Drift, FaultKind::IdlePeriod];

/// The first and the last moment, in nanoseconds of the run.
type Span = (u64, u64);

/// What the traffic says about a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Excuse {
    /// Each failed test ended on a request that got no answer or a server error.
    Outage,
    /// The only outages were delays, and every request was answered without an error.
    OnlyDelayed,
    /// Wrack cannot show that an outage explains the failure with this index, but the system may be correct for this reason.
    /// For example, a test that retries until it gets a wrong answer has the same traffic as a test that fails in an outage
    /// and then cleans up.
    Unclear(usize, &'static str),
    /// The same, but a member that holds data has restarted and then answered the test. No setting excuses that.
    MayHaveLostData(usize, &'static str),
    /// The failure with this index is probably a wrong answer, so no setting excuses it. This says what doubt remains.
    Suspect(usize, &'static str),
    /// A member was down, and yet each request got a prompt answer that reported no failure.
    WrongAnswer,
}

/// When faults were active, and when members were down. What has not ended lasts until `u64::MAX`.
#[derive(Default)]
pub(super) struct FaultTimes {
    /// Each with whether it changes the time.
    faults: Vec<(Span, bool)>,
    downtimes: Vec<(NodeId, Span)>,
}

impl FaultTimes {
    pub fn new(events: &[NemesisEvent], facts: &[FactRecord]) -> Self {
        let mut times = Self::default();
        for (index, start) in events.iter().enumerate().filter(|(_, event)| event.injected) {
            let is_end = |event: &&NemesisEvent| {
                !event.injected
                    && event.fault == start.fault
                    && event.occurrence == start.occurrence
            };
            let end = events[index..].iter().find(is_end);
            let end_ns = end.map_or(u64::MAX, |end| end.at.ns + IN_FLIGHT_NS);
            let changes_time = TIME_FAULTS.iter().any(|kind| start.name == *kind);
            times.faults.push(((start.at.ns, end_ns), changes_time));
        }
        for (index, crash) in facts.iter().enumerate().filter(|(_, it)| it.fact == Fact::Crashed) {
            let is_boot =
                |it: &&FactRecord| it.node == crash.node && matches!(it.fact, Fact::Booted { .. });
            let end_ns = facts[index..].iter().find(is_boot).map_or(u64::MAX, |boot| boot.ns);
            times.downtimes.push((NodeId(crash.node), (crash.ns, end_ns)));
        }
        times
    }

    /// Whether a fault was active at any time of a span.
    pub fn overlap(&self, span: Span) -> bool {
        self.faults.iter().any(|(fault, _)| overlap(*fault, span))
    }

    /// Whether a fault has begun before this time, and has not ended yet.
    pub fn is_lasting(&self, ns: u64) -> bool {
        self.faults.iter().any(|((start_ns, end_ns), _)| *start_ns < ns && *end_ns == u64::MAX)
    }

    fn change_time_in(&self, span: Span) -> bool {
        self.faults.iter().any(|(fault, changes_time)| *changes_time && overlap(*fault, span))
    }

    fn down_in(&self, span: Span) -> impl Iterator<Item = NodeId> {
        self.downtimes.iter().filter(move |(_, down)| overlap(*down, span)).map(|(it, _)| *it)
    }
}

fn overlap(one: Span, other: Span) -> bool {
    one.0 <= other.1 && other.0 <= one.1
}

pub(super) struct FailedRun<'a> {
    pub span_ns: Span,
    pub traffic: &'a Traffic,
    pub timeline: &'a Timeline<'a>,
    /// The failed tests of the timeline.
    pub failures: &'a [TestFailure],
    /// Whether the run before it was interrupted, and may have left data behind.
    pub may_have_leftovers: bool,
}

impl FailedRun<'_> {
    pub fn excuse(&self, baseline: &Baseline, faults: &FaultTimes) -> Excuse {
        let outages = self.outages(baseline, faults);
        let Some(first_ns) = outages.iter().map(|outage| outage.span_ns.0).min() else {
            let failure = self.without_outage_error().next().map_or(0, |(failure, _)| failure);
            return self.doubt(failure, baseline, faults).unwrap_or(Excuse::WrongAnswer);
        };
        match self.timeline.attribute(&outages) {
            Attribution::Certain => Excuse::Outage,
            Attribution::Plausible if self.was_only_delayed(baseline, faults) => {
                if self.may_have_lost_data(0, baseline, faults) {
                    let why = "An answer was late, but every request was answered without an error";
                    return Excuse::MayHaveLostData(0, why);
                }
                Excuse::OnlyDelayed
            }
            Attribution::Plausible => self.by_errors(&outages, baseline, faults),
            Attribution::Missing { failure, ended_ns } if first_ns <= ended_ns => {
                let why = "Another test met an outage, and this test may depend on that test or its setup";
                Excuse::Unclear(failure, why)
            }
            Attribution::Missing { failure, ended_ns } => {
                let mut traffic = self.traffic.clone();
                traffic.incidents.retain(|incident| incident.span_ns.0 <= ended_ns);
                let span_ns = (self.span_ns.0, self.span_ns.0 + ended_ns);
                let why = "By the report's order and durations, it ended before any test met an outage, so it probably got a wrong \
                           answer. To confirm that, let `command` run only this test";
                let until_then = FailedRun { span_ns, traffic: &traffic, ..*self };
                until_then.doubt(failure, baseline, faults).unwrap_or(Excuse::Suspect(failure, why))
            }
        }
    }

    /// The run met an outage, but only the errors of its tests can tell whether they failed because of it.
    fn by_errors(&self, outages: &[Outage], baseline: &Baseline, faults: &FaultTimes) -> Excuse {
        let Some((first, _)) = self.without_outage_error().next() else { return Excuse::Outage };
        // A changed time and a stopped worker fail assertions without failing a request.
        if outages.iter().any(|outage| outage.wait_ns_min > 0) {
            return Excuse::Unclear(
                first,
                "It waited for background work while a fault was active",
            );
        }
        if faults.change_time_in(self.span_ns) {
            let why = "A fault changed the time, so tokens or cached values may have expired";
            return self.unclear(first, why, baseline, faults);
        }
        if self.timeline.tests.iter().all(|test| test.is_command)
            && self.was_only_served_before_faults(faults)
        {
            return Excuse::Outage;
        }
        // Without a report, one error that mentions an outage says nothing about the other tests.
        let never_reports =
            baseline.passed.is_none() && self.timeline.tests.iter().any(|test| test.is_command);
        if never_reports && self.was_answered_after_restart(baseline, faults) {
            let why = "Its run met an outage, but later requests were answered. Without a JUnit report, Wrack cannot tell \
                       whether one of those answers failed a test, so let the command write one to `{junit}`";
            return Excuse::MayHaveLostData(first, why);
        }
        // Lost data can also fail a test without an assertion, for example with a `KeyError` or in `raise_for_status`.
        let objects_to_answer = |(failure, test): &(usize, &ReportedTest)| {
            !test.is_command
                && (is_assertion(&self.failures[*failure].message)
                    || self.may_have_lost_data(*failure, baseline, faults))
        };
        if let Some((failure, _)) = self.without_outage_error().find(objects_to_answer) {
            let why = "Its run met an outage, but its error does not mention one, so it may have got a wrong answer";
            return self.unclear(failure, why, baseline, faults);
        }
        if self.was_answered_after_reset()
            && !reports_outage(&self.failures[first].message, self.traffic)
        {
            let why = "A connection was reset and later requests were answered, but the error mentions no outage. The client \
                       may have mishandled the reset, for example with a retry that took effect twice";
            return Excuse::Unclear(first, why);
        }
        let why = "Its run met an outage, but also got answers, which may have been wrong";
        Excuse::Unclear(first, why)
    }

    /// Whether the tests got their last answer before a fault began, so that no fault can have made an answer wrong.
    fn was_only_served_before_faults(&self, faults: &FaultTimes) -> bool {
        let began_ns = self.span_ns.0;
        let is_before = |ns: u64| !faults.overlap((began_ns, began_ns.saturating_add(ns)));
        faults.overlap(self.span_ns) && self.traffic.last_answer_ns.is_some_and(is_before)
    }

    /// A request whose connection is reset may have been executed, unlike a request that is refused.
    fn was_answered_after_reset(&self) -> bool {
        let mut incidents = self.traffic.incidents.iter();
        incidents
            .any(|incident| incident.kind == IncidentKind::Reset && incident.served_ns.is_some())
    }

    /// The failures that do not report an outage themselves. The output of a whole command may hide further failures.
    fn without_outage_error(&self) -> impl Iterator<Item = (usize, &ReportedTest)> {
        let failed = self.timeline.tests.iter().filter(|test| test.message.is_some());
        failed.enumerate().filter(|(failure, test)| {
            test.is_command || !reports_outage(&self.failures[*failure].message, self.traffic)
        })
    }

    fn unclear(
        &self,
        failure: usize,
        why: &'static str,
        baseline: &Baseline,
        faults: &FaultTimes,
    ) -> Excuse {
        if self.may_have_lost_data(failure, baseline, faults) {
            return Excuse::MayHaveLostData(failure, why);
        }
        Excuse::Unclear(failure, why)
    }

    /// Whether a member that holds data has restarted, and a test then failed on an answer.
    fn may_have_lost_data(&self, failure: usize, baseline: &Baseline, faults: &FaultTimes) -> bool {
        self.was_answered_after_restart(baseline, faults)
            && self.without_outage_error().any(|(silent, _)| silent == failure)
    }

    /// Whether a member that holds data restarted during the run, and the tests then got an answer.
    fn was_answered_after_restart(&self, baseline: &Baseline, faults: &FaultTimes) -> bool {
        let (began_ns, ended_ns) = self.span_ns;
        let Some(answered_ns) = self.traffic.last_answer_ns else { return false };
        let has_restarted = |(member, (_, up_ns)): &(NodeId, Span)| {
            baseline.is_server(*member)
                && (began_ns..ended_ns.min(began_ns + answered_ns)).contains(up_ns)
        };
        faults.downtimes.iter().any(has_restarted)
    }

    fn outages(&self, baseline: &Baseline, faults: &FaultTimes) -> Vec<Outage> {
        let is_outage = |incident: &&Incident| match &incident.kind {
            IncidentKind::Closed | IncidentKind::ClientError => false,
            IncidentKind::Delayed if self.was_only_a_little_late() => false,
            _ if faults.overlap(self.span_of(incident)) => true,
            // A member needs time to recover, and a pool can keep broken connections for long.
            kind @ (IncidentKind::Refused | IncidentKind::Reset | IncidentKind::ServerError(_)) => {
                count(self.traffic, kind) > baseline.count(kind)
            }
            IncidentKind::Delayed => {
                self.traffic.wait_ns_max > 2 * baseline.wait_ns_max() + UNUSUAL_NS
            }
            IncidentKind::Unreadable => false,
        };
        let (began_ns, ended_ns) = self.span_ns;
        let has_waited = ended_ns - began_ns > baseline.duration.as_nanos() as u64 + UNUSUAL_NS;
        let mut outages =
            Vec::from_iter(self.traffic.incidents.iter().filter(is_outage).map(|incident| {
                let count = if self.traffic.has_gaps { u32::MAX } else { incident.count };
                // An unreadable answer may have been a server error.
                let served_ns =
                    incident.served_ns.filter(|_| incident.kind != IncidentKind::Unreadable);
                Outage { span_ns: incident.span_ns, count, wait_ns_min: 0, served_ns }
            }));
        let gave_up_on_background_work = baseline.has_background_work()
            && has_waited
            && (!outages.is_empty() || faults.overlap((ended_ns, ended_ns)));
        for (fault, changes_time) in
            faults.faults.iter().filter(|(fault, _)| overlap(*fault, self.span_ns))
        {
            let from_ns = fault.0.saturating_sub(began_ns);
            // These faults fail no request, so they never prove that the answers were right.
            let served_ns = Some(0);
            if *changes_time {
                outages.push(Outage {
                    span_ns: (from_ns, u64::MAX),
                    count: u32::MAX,
                    wait_ns_min: 0,
                    served_ns,
                });
            } else if gave_up_on_background_work {
                let span_ns = (from_ns, fault.1 - began_ns);
                outages.push(Outage {
                    span_ns,
                    count: u32::MAX,
                    wait_ns_min: UNUSUAL_NS,
                    served_ns,
                });
            }
        }
        outages
    }

    /// Whether every request was answered without an error, and nothing but its delay can excuse a failure.
    fn was_only_delayed(&self, baseline: &Baseline, faults: &FaultTimes) -> bool {
        let is_harmless = |incident: &Incident| match incident.kind {
            IncidentKind::Delayed => incident.served_ns.is_some(),
            IncidentKind::Closed => !self.was_cut(incident, faults),
            _ => false,
        };
        self.traffic.incidents.iter().all(is_harmless)
            && !self.traffic.has_given_up
            && !self.traffic.has_gaps
            && !baseline.has_background_work()
            && !faults.change_time_in(self.span_ns)
    }

    /// Whether a crash closed a connection on which no request was waiting.
    fn was_cut(&self, incident: &Incident, faults: &FaultTimes) -> bool {
        let (from_ns, to_ns) = self.span_of(incident);
        let mut down = faults.down_in((from_ns, to_ns + IN_FLIGHT_NS));
        incident.kind == IncidentKind::Closed && down.any(|member| member == incident.member)
    }

    /// Whether the tests got all answers, and lost so little time that few tests would fail for it. A thread that Wrack stalls
    /// can cause such a delay in any run.
    fn was_only_a_little_late(&self) -> bool {
        let delays = count(self.traffic, &IncidentKind::Delayed);
        let lost_ns = self.traffic.wait_ns_max.saturating_mul(u64::from(delays));
        delays > 0 && !self.traffic.has_given_up && lost_ns < UNUSUAL_NS
    }

    /// Why a correct system can fail a test that met no outage.
    fn doubt(&self, failure: usize, baseline: &Baseline, faults: &FaultTimes) -> Option<Excuse> {
        let Some(why) = self.disturbance(baseline, faults) else {
            return Some(Excuse::Suspect(failure, self.remote_doubt(baseline, faults)?));
        };
        Some(self.unclear(failure, why, baseline, faults))
    }

    /// What may have made a test fail although it got no wrong answer.
    fn disturbance(&self, baseline: &Baseline, faults: &FaultTimes) -> Option<&'static str> {
        let incidents = || self.traffic.incidents.iter();
        let reasons = [
            (self.traffic.reached.is_empty(), "The tests sent no request in that run"),
            (self.traffic.has_gaps, "The tests made too many requests to follow them all"),
            (
                incidents().any(|incident| incident.kind == IncidentKind::Unreadable),
                "Wrack cannot read the protocol, so an answer may have reported an error",
            ),
            (
                baseline.has_background_work(),
                "The system works in the background, so the result may only have been late",
            ),
            (self.may_have_leftovers, "An interrupted test may have left data behind"),
            (
                incidents().any(|incident| self.was_cut(incident, faults)),
                "A crash also closed one of the tests' connections",
            ),
            (
                self.was_only_a_little_late(),
                "An answer was slightly late, so the test depends on timing, or the answer was wrong",
            ),
        ];
        reasons.into_iter().find_map(|(applies, why)| applies.then_some(why))
    }

    /// Why the answers may have been right, although nothing disturbed the tests.
    fn remote_doubt(&self, baseline: &Baseline, faults: &FaultTimes) -> Option<&'static str> {
        let incidents = || self.traffic.incidents.iter();
        let is_usual_failure = |incident: &Incident| {
            !matches!(incident.kind, IncidentKind::Closed | IncidentKind::ClientError)
        };
        let may_report_outage = |incident: &Incident| {
            incident.kind == IncidentKind::ClientError
                && baseline.has_peers(incident.member)
                && faults.overlap(self.span_of(incident))
        };
        let is_member_down = faults.down_in(self.span_ns).next().is_some();
        let reasons = [
            (
                incidents().any(may_report_outage),
                "A status such as 404 during a fault is a wrong answer, unless a proxy reports outages that way",
            ),
            (
                incidents().any(is_usual_failure),
                "Some answers were slow or errors, as in the smoke test",
            ),
            (
                !is_member_down && faults.overlap(self.span_ns),
                "A fault was active but no member was down, so the answer was wrong, or the test depends on timing",
            ),
            (
                !is_member_down,
                "No member was down in that run, so the test may be flaky or depend on timing",
            ),
        ];
        reasons.into_iter().find_map(|(applies, why)| applies.then_some(why))
    }

    fn span_of(&self, incident: &Incident) -> Span {
        (self.span_ns.0 + incident.span_ns.0, self.span_ns.0 + incident.span_ns.1)
    }
}

#[cfg(test)]
mod tests;
