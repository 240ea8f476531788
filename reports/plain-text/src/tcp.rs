//! The words for behaviours of TCP that a rerun of a service left out, and without which the run was good.

use wrack_history::mechanism::TcpBehaviour;

struct Words {
    needs: &'static str,
    rerun: &'static str,
    advice: &'static str,
}

/// `The violation needs a full TCP buffer. Look for …`
pub fn violation_needs(omitted: &[TcpBehaviour]) -> String {
    let Words { needs, advice, .. } = words(omitted);
    format!("The violation needs {needs}. {advice}.")
}

/// `The guarantee holds in a rerun in which …`
pub fn guarantee_holds(omitted: &[TcpBehaviour]) -> String {
    format!("The guarantee holds in a rerun in which {}.", words(omitted).rerun)
}

pub(crate) fn slo_is_met(omitted: &[TcpBehaviour]) -> String {
    let Words { rerun, advice, .. } = words(omitted);
    format!("The SLO is met in a rerun in which {rerun}. {advice}.")
}

fn words(omitted: &[TcpBehaviour]) -> Words {
    match omitted {
        [TcpBehaviour::HalfOpenConnections] => Words {
            needs: "a connection that stays open after its peer's host has crashed",
            rerun: "a rebooted host closes its old connections",
            advice: "Look for a read without a timeout or a heartbeat",
        },
        [TcpBehaviour::JoinedReads] => Words {
            needs: "a TCP read that returns the data of several writes",
            rerun: "no TCP read joins two writes",
            advice: "Check what happens to the bytes after the first message of a read",
        },
        [TcpBehaviour::SplitReads] => Words {
            needs: "a TCP write that arrives in two parts",
            rerun: "no TCP read returns a part of a write",
            advice: "Look for a read that expects a whole message, or that is cancelled halfway",
        },
        [TcpBehaviour::ShortWrites] => Words {
            needs: "a TCP write that takes only a part of its data",
            rerun: "no TCP write is short",
            advice: "Look for a `write` that should be `write_all`, or a read that expects a whole message",
        },
        [TcpBehaviour::FullBuffers] => Words {
            needs: "a full TCP buffer",
            rerun: "TCP buffers never fill",
            advice: "Look for a write that waits for a peer which does not read",
        },
        _ => Words {
            needs: "TCP reads that do not match the writes one to one",
            rerun: "each TCP write arrives as exactly one read",
            advice: "Check how the service finds the end of a message, and whether such a read can be cancelled halfway",
        },
    }
}
