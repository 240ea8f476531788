//! Finds the behaviour of TCP that a service's violation needs, by rerunning the seed without it.

use wrack_history::picture::Cause;
use wrack_history::{Run, Verdict};
use wrack_runner::{Case, RunRequest, TcpBehaviour, result};

use crate::rerun::Limit;

/// Adds a remark to the causes of each guarantee that holds without one behaviour.
pub(super) fn add_remarks(causes: &mut [Cause], case: Case<'_>, run: &Run, limit: Limit<'_>) {
    let code = |cause: &Cause| Some(&run.anomalies().nth(*cause.anomalies.first()? as usize)?.code);
    let mut left = Vec::from_iter(causes.iter_mut());
    let rerun = |omitted_tcp| {
        let request = RunRequest { omitted_tcp, ..RunRequest::new(case, run.seed) };
        (!limit.is_over()).then(|| result::describe(&request, request.execute_and_judge()))
    };
    let holds = |rerun: &Run, cause: &Cause| {
        let mut judgements = rerun.judgements.iter();
        judgements.any(|one| Some(&one.code) == code(cause) && one.verdict == Verdict::Valid)
    };
    let Some(without_all) = rerun(TcpBehaviour::ALL) else { return };
    left.retain(|cause| holds(&without_all, cause));
    for behaviour in TcpBehaviour::ALL {
        if left.is_empty() {
            return;
        }
        let Some(without) = rerun(std::slice::from_ref(behaviour)) else { return };
        for cause in left.extract_if(.., |cause| holds(&without, cause)) {
            cause.account.remarks.insert(0, remark(*behaviour).into());
        }
    }
    for cause in left {
        cause.account.remarks.insert(0, SEVERAL.into());
    }
}

const SEVERAL: &str = "The guarantee holds in a rerun in which each TCP write arrives as exactly one read, and a reboot closes \
                       connections, so check how the service frames messages and notices dead peers.";

fn remark(behaviour: TcpBehaviour) -> &'static str {
    match behaviour {
        TcpBehaviour::JoinedReads => {
            "The guarantee holds in a rerun in which no TCP read returns the data of several writes, \
             so check what happens to the bytes after the first message of a read."
        }
        TcpBehaviour::SplitReads => {
            "The guarantee holds in a rerun in which no TCP write arrives in two parts, \
             so look for a read that expects a whole message, or that is cancelled halfway."
        }
        TcpBehaviour::ShortWrites => {
            "The guarantee holds in a rerun in which every TCP write takes all its data at once, \
             so look for a `write` that should be `write_all`, or a read that expects a whole message."
        }
        TcpBehaviour::FullBuffers => {
            "The guarantee holds in a rerun in which TCP buffers never fill, \
             so look for a write that waits for a peer which does not read."
        }
        TcpBehaviour::HalfOpenConnections => {
            "The guarantee holds in a rerun in which a rebooted host closes its old connections. \
             A real host does not, so look for a read without a timeout or a heartbeat."
        }
    }
}
