//! Finds the behaviour of TCP that a service's violation needs, by rerunning the seed without it.

use wrack_history::picture::{Cause, CauseAccount};
use wrack_history::{Run, Verdict};
use wrack_plain_text::cause;
use wrack_runner::TcpBehaviour::{
    FullBuffers, HalfOpenConnections, JoinedReads, ShortWrites, SplitReads,
};
use wrack_runner::{Case, RunRequest, TcpBehaviour, result};

use crate::rerun::Limit;

/// Behaviours that one rerun leaves out, and what it means if the guarantee then holds.
struct Suspect {
    omitted: &'static [TcpBehaviour],
    needs: &'static str,
    advice: &'static str,
    rerun: &'static str,
}

const SUSPECTS: [Suspect; 6] = [
    Suspect {
        omitted: &[HalfOpenConnections],
        needs: "a connection that stays open after its peer's host has crashed",
        advice: "Look for a read without a timeout or a heartbeat",
        rerun: "a rebooted host closes its old connections",
    },
    Suspect {
        omitted: &[JoinedReads],
        needs: "a TCP read that returns the data of several writes",
        advice: "Check what happens to the bytes after the first message of a read",
        rerun: "no read does that",
    },
    Suspect {
        omitted: &[SplitReads],
        needs: "a TCP write that arrives in two parts",
        advice: "Look for a read that expects a whole message, or that is cancelled halfway",
        rerun: "no write does that",
    },
    Suspect {
        omitted: &[ShortWrites],
        needs: "a TCP write that takes only a part of its data",
        advice: "Look for a `write` that should be `write_all`, or a read that expects a whole message",
        rerun: "no write is short",
    },
    Suspect {
        omitted: &[FullBuffers],
        needs: "a full TCP buffer",
        advice: "Look for a write that waits for a peer which does not read",
        rerun: "buffers never fill",
    },
    Suspect {
        omitted: &[JoinedReads, SplitReads, ShortWrites],
        needs: "TCP reads that do not match the writes one to one",
        advice: "Check how the service finds the end of a message",
        rerun: "each write arrives as exactly one read",
    },
];

/// Adds to the causes of each guarantee that holds without a behaviour.
pub(super) fn add_findings(causes: &mut [Cause], case: Case<'_>, run: &Run, limit: Limit<'_>) {
    let code = |cause: &Cause| Some(&run.anomalies().nth(*cause.anomalies.first()? as usize)?.code);
    let rerun = |omitted_tcp| {
        let request = RunRequest { omitted_tcp, ..RunRequest::new(case, run.seed) };
        (!limit.is_over()).then(|| result::describe(&request, request.execute_and_judge()))
    };
    let holds = |rerun: &Run, cause: &Cause| {
        let mut judgements = rerun.judgements.iter();
        judgements.any(|one| Some(&one.code) == code(cause) && one.verdict == Verdict::Valid)
    };
    let Some(without_all) = rerun(TcpBehaviour::ALL) else { return };
    let mut left = Vec::from_iter(causes.iter_mut().filter(|cause| holds(&without_all, cause)));
    for suspect in &SUSPECTS {
        let Some(without) = left.first().and_then(|_| rerun(suspect.omitted)) else { return };
        for cause in left.extract_if(.., |cause| holds(&without, cause)) {
            suspect.add_to(&mut cause.account);
        }
    }
}

impl Suspect {
    fn add_to(&self, account: &mut CauseAccount) {
        let Self { needs, advice, rerun, .. } = self;
        let finding = format!("The violation needs {needs}. {advice}.");
        account.remarks.insert(0, format!("The guarantee holds in a rerun in which {rerun}."));
        if cause::is_found(account) {
            account.remarks.insert(0, finding);
        } else {
            account.summary = finding;
        }
    }
}
