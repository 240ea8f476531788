//! The switch: a thread that applies the link rules of the simulator to every frame between hosts.

use std::os::fd::AsFd;
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{io, thread};

use nix::poll::{PollFd, PollFlags, ppoll};
use nix::sys::eventfd::{EfdFlags, EventFd};
use nix::sys::prctl::set_timerslack;
use nix::sys::time::TimeSpec;
use wrack_sim::NodeId;
use wrack_sim::network::{FaultHandle, LinkRule, RuleId};

use crate::diversion::Diversions;
use crate::fabric::Fabric;
use crate::health::Health;
use crate::port::{FRAME_MAX, Port};
use crate::tap::{Tap, Tapped};
use crate::traffic::{BrokenConnections, Traffic, TrafficMonitor};

/// The maximum number of frames that are read from a port before the next port is served.
const BURST: usize = 64;
/// The longest sleep of the switch. It lets the switch detect that the machine has stalled.
const IDLE: Duration = Duration::from_millis(20);

/// The state that the thread shares with the threads that change rules.
struct Shared {
    fabric: Mutex<Fabric>,
    /// Wakes the thread when a rule was removed or the switch must stop.
    wakeup: EventFd,
    ports: Vec<Port>,
    began: Instant,
}

impl Shared {
    fn fabric(&self) -> MutexGuard<'_, Fabric> {
        self.fabric.lock().expect("the switch does not panic")
    }

    fn now_ns(&self) -> u64 {
        self.began.elapsed().as_nanos() as u64
    }

    /// Delivers all frames that are due.
    fn deliver(&self, fabric: &mut Fabric) {
        for (to, frame) in fabric.hairpinned.drain(..) {
            fabric.health.lost += u64::from(!self.ports[to.index()].send(&frame));
        }
        while let Some((to, frame)) = fabric.due(self.now_ns()) {
            let diverted = fabric.diversions.inward(&frame);
            if !self.ports[to.index()].send(diverted.as_deref().unwrap_or(&frame)) {
                fabric.health.lost += 1;
            }
        }
    }
}

/// The switch. It stops when this is dropped.
pub(crate) struct Switch {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

impl Switch {
    pub fn start(ports: Vec<Port>, fabric: Fabric) -> io::Result<Self> {
        let wakeup = EventFd::from_flags(EfdFlags::EFD_CLOEXEC | EfdFlags::EFD_NONBLOCK)?;
        let fabric = Mutex::new(fabric);
        let shared = Arc::new(Shared { fabric, wakeup, ports, began: Instant::now() });
        let carried = Arc::clone(&shared);
        let thread = thread::Builder::new().name("wrack-switch".into());
        let thread = Some(thread.spawn(move || carry(&carried))?);
        Ok(Self { shared, thread })
    }

    pub fn add_rule(&self, fault: FaultHandle, rule: LinkRule, port: Option<u16>) -> RuleId {
        self.shared.fabric().network.add_port_rule(fault, rule, port)
    }

    pub fn refuse(&self, rule: RuleId) {
        self.shared.fabric().refuse(rule);
    }

    pub fn remove_rule(&self, rule: RuleId) {
        let now = self.shared.now_ns();
        self.shared.fabric().remove_rule(rule, now);
        self.ring();
    }

    pub(crate) fn diversions<T>(&self, work: impl FnOnce(&mut Diversions) -> T) -> T {
        work(&mut self.shared.fabric().diversions)
    }

    pub fn touched(&self, fault: FaultHandle) -> u64 {
        self.shared.fabric().touched.get(fault).copied().unwrap_or_default()
    }

    pub fn tap(&self) -> Vec<Tapped> {
        let mut fabric = self.shared.fabric();
        let before = fabric.tap.replace(Tap::open(self.shared.now_ns()));
        before.map(|tap| tap.packets.into()).unwrap_or_default()
    }

    pub fn monitor(&self, host: Option<NodeId>, members: usize) -> Option<Traffic> {
        let mut fabric = self.shared.fabric();
        let now_ns = self.shared.now_ns();
        let next = host.map(|host| TrafficMonitor::new(host, members, now_ns));
        std::mem::replace(&mut fabric.monitor, next).map(|monitor| monitor.finish(now_ns))
    }

    pub fn broken_connections(&self, members: usize) -> BrokenConnections {
        self.shared.fabric().pools.broken(members)
    }

    pub fn health(&self) -> Health {
        let mut fabric = self.shared.fabric();
        fabric.health.lost += self.shared.ports.iter().map(Port::overflowed).sum::<u64>();
        fabric.health
    }

    fn ring(&self) {
        self.shared.wakeup.write(1).expect("the thread reads it");
    }
}

impl Drop for Switch {
    fn drop(&mut self) {
        self.shared.fabric().is_over = true;
        self.ring();
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// Forwards frames until the switch stops.
fn carry(shared: &Shared) {
    // Without this setting, the thread may wake up to 50 µs late. If the kernel refuses it, frames are later by that
    // time.
    let _ = set_timerslack(1);
    let waited_for = |fd| PollFd::new(fd, PollFlags::POLLIN);
    let ports = shared.ports.iter().map(|port| waited_for(port.as_fd()));
    let mut waiting: Vec<_> = ports.chain([waited_for(shared.wakeup.as_fd())]).collect();
    let mut buffer = vec![0; FRAME_MAX];
    let mut awake_since = shared.now_ns();
    loop {
        let mut fabric = shared.fabric();
        if fabric.is_over {
            return;
        }
        let now = shared.now_ns();
        let due = fabric.next_ns().map_or(IDLE, |at| Duration::from_nanos(at.saturating_sub(now)));
        // A frame that arrived while the previous ones were forwarded has waited until now.
        fabric.stalled(now - awake_since);
        drop(fabric);
        let sleep = due.min(IDLE);
        let heard = ppoll(&mut waiting, Some(TimeSpec::from_duration(sleep)), None);
        awake_since = shared.now_ns();
        let mut fabric = shared.fabric();
        if heard == Ok(0) {
            fabric.stalled((awake_since - now).saturating_sub(sleep.as_nanos() as u64));
        }
        shared.deliver(&mut fabric);
        for (from, port) in shared.ports.iter().enumerate() {
            if !waiting[from].any().unwrap_or_default() {
                continue;
            }
            for _ in 0..BURST {
                let Ok(Some(length)) = port.receive(&mut buffer) else { break };
                fabric.take(NodeId(from as u16), &mut buffer[..length], shared.now_ns());
            }
            shared.deliver(&mut fabric);
        }
        let _ = shared.wakeup.read();
    }
}
