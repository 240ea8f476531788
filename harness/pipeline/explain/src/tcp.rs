//! Finds the behaviour of TCP that a service's violation or missed SLO needs, by rerunning the seed without it.

use std::collections::BTreeMap;

use wrack_history::mechanism::TcpBehaviour;
use wrack_history::picture::Cause;
use wrack_history::{Run, Verdict};
use wrack_plain_text::tcp;
use wrack_runner::{Case, RunRequest, result};

use crate::rerun::Limit;

/// What the reruns leave out, in turn. A mistake in framing often shows with more than one behaviour.
const SUSPECTS: [&[TcpBehaviour]; 6] = [
    &[TcpBehaviour::HalfOpenConnections],
    &[TcpBehaviour::JoinedReads],
    &[TcpBehaviour::SplitReads],
    &[TcpBehaviour::ShortWrites],
    &[TcpBehaviour::FullBuffers],
    &[TcpBehaviour::JoinedReads, TcpBehaviour::SplitReads, TcpBehaviour::ShortWrites],
];

pub(crate) struct TcpReruns<'a> {
    case: Case<'a>,
    run: &'a Run,
    limit: Limit<'a>,
    /// By what they left out.
    reruns: BTreeMap<&'static [TcpBehaviour], Run>,
}

impl<'a> TcpReruns<'a> {
    /// `None` unless the case is a service with simulated TCP.
    pub fn new(case: Case<'a>, run: &'a Run, limit: Limit<'a>) -> Option<Self> {
        let has_tcp = case.design.is_service && case.design.engine.name == "turmoil";
        has_tcp.then(|| Self { case, run, limit, reruns: BTreeMap::new() })
    }

    /// The first behaviours without which the run is good.
    pub fn needed(&mut self, is_good: impl Fn(&Run) -> bool) -> Option<&'static [TcpBehaviour]> {
        let mut is_good_without = |omitted| self.without(omitted).is_some_and(&is_good);
        if !is_good_without(TcpBehaviour::ALL) {
            return None;
        }
        SUSPECTS.into_iter().find(|omitted| is_good_without(omitted))
    }

    /// Adds to a cause what its guarantee needs in order to break.
    pub(crate) fn add_finding(&mut self, cause: &mut Cause) {
        let anomaly =
            cause.anomalies.first().and_then(|first| self.run.anomalies().nth(*first as usize));
        let holds = |rerun: &Run| {
            let is_its = |code| anomaly.is_some_and(|anomaly| anomaly.code == code);
            rerun
                .judgements
                .iter()
                .any(|one| is_its(one.code.as_str()) && one.verdict == Verdict::Valid)
        };
        let Some(needed) = self.needed(holds) else { return };
        let account = &mut cause.account;
        account.remarks.insert(0, tcp::guarantee_holds(needed));
        if account.is_unexplained {
            account.summary = tcp::violation_needs(needed);
            account.is_unexplained = false;
        } else {
            account.remarks.insert(0, tcp::violation_needs(needed));
        }
    }

    fn without(&mut self, omitted_tcp: &'static [TcpBehaviour]) -> Option<&Run> {
        if !self.reruns.contains_key(omitted_tcp) && !self.limit.is_over() {
            let request = RunRequest {
                omitted_tcp,
                observed: true,
                ..RunRequest::new(self.case, self.run.seed)
            };
            self.reruns
                .insert(omitted_tcp, result::describe(&request, request.execute_and_judge()));
        }
        self.reruns.get(omitted_tcp)
    }
}
