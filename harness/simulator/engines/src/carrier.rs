//! Runs one member on a carrier: transports its messages and executes its events.

use std::pin::pin;

use wrack_sim::NodeId;

use crate::cluster::SharedCluster;

/// The time and transport functions that a runtime provides for one member.
pub(crate) trait Carrier {
    /// Nanoseconds since the run began.
    fn now_ns(&self) -> u64;
    /// Waits until the given time. A carrier with a coarse clock may return later, but never
    /// earlier. A carrier that signals members when events are due need not return at all.
    fn sleep_until(&self, ns: u64) -> impl Future<Output = ()> + use<Self>;
    /// Sends a frame, at the latest when `recv` is called. It may be lost if the receiver crashes,
    /// but frames to the same member stay in order. The call does not wait for delivery.
    fn send(&mut self, to: NodeId, frame: &[u8]);
    /// Waits for frames, and passes them to `take`. No frame is lost if the future is dropped.
    fn recv(&mut self, take: impl FnMut(&[u8])) -> impl Future<Output = ()>;
}

/// Stands for "never": 36 years after the run began.
const NEVER_NS: u64 = 1 << 60;

/// Runs a member until the caller drops the future, when the member crashes. The sockets of
/// `carrier` must already be open.
pub(crate) async fn run_member(cluster: &SharedCluster, member: NodeId, mut carrier: impl Carrier) {
    cluster.listen(member);
    // The timer changes only if the next due time does, which most messages do not affect.
    let mut timer = pin!(carrier.sleep_until(NEVER_NS));
    let mut timer_ns = NEVER_NS;
    loop {
        cluster.clear_signal(member);
        cluster.send(member, |to, frame| carrier.send(to, frame));
        let (now_ns, due_ns) = (carrier.now_ns(), cluster.next_due_ns(member).unwrap_or(NEVER_NS));
        if due_ns <= now_ns {
            cluster.turn(member, now_ns);
            continue;
        }
        if due_ns != timer_ns {
            timer.set(carrier.sleep_until(due_ns));
            timer_ns = due_ns;
        }
        tokio::select! {
            biased;
            () = carrier.recv(|frame| cluster.receive(member, frame)) => {}
            () = cluster.signalled(member) => {}
            // The timer has fired, so it must be set again, even for the same time.
            () = timer.as_mut() => timer_ns = 0,
        }
    }
}
