//! Summarises what happened to the requests of one host, such as the host of a test suite.
//!
//! The switch and the supervisor of virtual time both pass their packets to a [`TrafficMonitor`].

mod answer;
mod pools;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;
use wrack_history::duration::MILLISECOND;
use wrack_sim::NodeId;

use answer::Body;
pub use pools::{BrokenConnections, ConnectionPools};

/// A request is delayed if it waits this long for its answer.
const DELAYED_NS: u64 = 50 * MILLISECOND;
/// A client that closes its connection after waiting this long has probably timed out.
const GIVEN_UP_NS: u64 = 10 * MILLISECOND;
/// Equal incidents become one entry if they are this close, or if they already have `SPANS_MAX` entries.
const TOGETHER_NS: u64 = 20 * MILLISECOND;
const SPANS_MAX: usize = 12;
/// A summary must fit into one answer of the supervisor.
const INCIDENTS_MAX: usize = 120;

/// What a packet contains.
#[derive(Clone, Copy, Debug)]
pub enum PacketContent<'a> {
    /// A TCP `SYN`, in either direction.
    Open,
    /// TCP data.
    Data(&'a [u8]),
    /// A TCP `FIN`.
    Close,
    /// A TCP `RST`.
    Reset,
    /// A UDP datagram.
    Datagram,
}

/// A packet between two hosts, each with its port.
#[derive(Clone, Copy, Debug)]
pub struct MonitoredPacket<'a> {
    pub from: (NodeId, u16),
    pub to: (NodeId, u16),
    pub content: PacketContent<'a>,
}

/// Anything but a prompt and successful answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum IncidentKind {
    /// A connection was refused.
    Refused,
    /// A connection was reset, or closed before the answer was complete.
    Reset,
    /// An answer came late or never.
    Delayed,
    /// An answer reported a failure with this code, such as `503` or `LOADING`.
    ServerError(SmolStr),
    /// An HTTP answer blamed the request, as 404 does.
    ClientError,
    /// An answer was encrypted or used an unknown protocol, so it may have reported a failure.
    Unreadable,
    /// The member closed a connection on which no request was waiting, or the connection was idle before its end.
    Closed,
}

/// Equal incidents on the connections to one member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident {
    pub member: NodeId,
    pub kind: IncidentKind,
    pub count: u32,
    /// The first and the last moment, in nanoseconds since the monitor started.
    pub span_ns: (u64, u64),
    /// The first answer since its beginning that was not a server error, including the answer that ended a delay.
    pub served_ns: Option<u64>,
}

/// What a monitor has seen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Traffic {
    /// The members that accepted a connection from the monitored host, or were sent a datagram.
    pub reached: BTreeSet<NodeId>,
    /// The number of its TCP requests. Pipelined requests count as one.
    pub requests: u64,
    /// The longest wait for an answer, in nanoseconds.
    pub wait_ns_max: u64,
    /// Whether the host stopped waiting for an answer.
    pub has_given_up: bool,
    /// When the last answer arrived that was not a server error, in nanoseconds since the monitor started.
    pub last_answer_ns: Option<u64>,
    /// In the order in which they first occurred.
    pub incidents: Vec<Incident>,
    /// Whether there were too many incidents to list.
    pub has_gaps: bool,
    /// The members that received data as servers, from the monitored host or from other members.
    pub servers: BTreeSet<NodeId>,
    /// The members that sent data to other members.
    pub senders: BTreeSet<NodeId>,
    /// The members to which other members sent data.
    pub receivers: BTreeSet<NodeId>,
    /// Whether a member sent data to another member while no request was waiting, or called the monitored host.
    pub has_background_work: bool,
}

/// A connection that the monitored host has opened.
#[derive(Default)]
struct Connection {
    /// When the request was sent that has no complete answer yet.
    asked_ns: Option<u64>,
    /// The rest of the answer, once its beginning has arrived.
    body: Option<Body>,
    is_head_request: bool,
    /// Whether the request asked the member to close the connection, so that the client may read until then.
    awaits_close: bool,
    is_accepted: bool,
    has_answered: bool,
    /// Whether the latest answer was a server error.
    has_failed: bool,
    is_closed_by_client: bool,
    last_ns: u64,
}

/// The local port, and the member with its port.
type ConnectionId = (u16, (NodeId, u16));

/// Follows the connections of one host.
pub struct TrafficMonitor {
    host: NodeId,
    members: usize,
    began_ns: u64,
    connections: BTreeMap<ConnectionId, Connection>,
    traffic: Traffic,
}

impl TrafficMonitor {
    /// The first `members` hosts are the members.
    pub fn new(host: NodeId, members: usize, now_ns: u64) -> Self {
        Self {
            host,
            members,
            began_ns: now_ns,
            connections: BTreeMap::new(),
            traffic: Traffic::default(),
        }
    }

    pub fn host(&self) -> NodeId {
        self.host
    }

    /// Takes a packet that leaves its host, whether or not it will arrive.
    pub fn note_sent(&mut self, MonitoredPacket { from, to, content }: MonitoredPacket, ns: u64) {
        let is_member = |(host, _): (NodeId, u16)| host.index() < self.members;
        if from.0 == to.0 || !is_member(to) {
            return;
        }
        if from.0 == self.host {
            return self.note_request((from.1, to), content, ns);
        }
        if is_member(from) && matches!(content, PacketContent::Data(_) | PacketContent::Datagram) {
            self.traffic.senders.insert(from.0);
            self.traffic.receivers.insert(to.0);
            // The kernel gives the end that connects a higher port than servers usually have.
            self.traffic.servers.extend((to.1 < from.1).then_some(to.0));
            self.traffic.has_background_work = self.traffic.has_background_work
                || self.connections.values().all(|connection| connection.asked_ns.is_none());
        }
    }

    /// Takes a packet that reaches its host.
    pub fn note_arrived(&mut self, packet: MonitoredPacket, ns: u64) {
        let MonitoredPacket { from, to, content } = packet;
        if to.0 != self.host || from.0.index() >= self.members {
            return;
        }
        let id = (to.1, from);
        let Some(mut connection) = self.connections.remove(&id) else {
            self.traffic.has_background_work |= matches!(content, PacketContent::Open);
            return;
        };
        match content {
            PacketContent::Open if !connection.is_accepted => {
                connection.is_accepted = true;
                self.traffic.reached.insert(from.0);
                self.end_wait(from.0, &mut connection, ns);
            }
            PacketContent::Data(bytes) => self.note_answer(from.0, &mut connection, bytes, ns),
            PacketContent::Close | PacketContent::Reset => {
                return self.note_end(from.0, connection, content, ns);
            }
            PacketContent::Open | PacketContent::Datagram => {}
        }
        connection.last_ns = ns;
        self.connections.insert(id, connection);
    }

    /// Returns the summary. Requests that are still waiting count with the time that they have waited.
    pub fn finish(mut self, now_ns: u64) -> Traffic {
        for ((_, (member, _)), mut connection) in std::mem::take(&mut self.connections) {
            self.traffic.has_given_up |= connection.asked_ns.is_some();
            self.end_wait(member, &mut connection, now_ns);
            if !connection.is_closed_by_client {
                self.add(member, IncidentKind::Closed, (connection.last_ns, now_ns));
            }
        }
        self.traffic
    }

    fn note_request(&mut self, id: ConnectionId, content: PacketContent, ns: u64) {
        let (_, (member, _)) = id;
        if matches!(content, PacketContent::Datagram) {
            self.traffic.reached.insert(member);
            // Answers to datagrams are not followed, and can arrive at any later time.
            self.traffic.last_answer_ns = Some(u64::MAX);
            return self.add(member, IncidentKind::Unreadable, (ns, ns));
        }
        let known = self.connections.remove(&id);
        let mut connection = match (content, known) {
            // A repeated `SYN` continues the wait, and any other one reuses the port.
            (PacketContent::Open, Some(known)) if !known.is_accepted => known,
            (PacketContent::Open, _) => {
                Connection { asked_ns: Some(ns), last_ns: ns, ..Connection::default() }
            }
            (_, Some(known)) => known,
            (PacketContent::Data(_), None) => {
                // The member has already ended this connection, or has opened it.
                return self.add(member, IncidentKind::Reset, (ns, ns));
            }
            (_, None) => return,
        };
        match content {
            PacketContent::Data(bytes) if connection.asked_ns.is_none() => {
                self.traffic.requests += 1;
                self.traffic.servers.insert(member);
                connection.asked_ns = Some(ns);
                connection.is_head_request = bytes.starts_with(b"HEAD ");
                connection.awaits_close = answer::asks_to_close(bytes);
            }
            PacketContent::Close | PacketContent::Reset if !connection.is_closed_by_client => {
                connection.is_closed_by_client = true;
                let has_waited = connection.asked_ns.is_some_and(|at| at + GIVEN_UP_NS <= ns);
                let was_idle = connection.last_ns + DELAYED_NS <= ns;
                self.traffic.has_given_up |= has_waited || was_idle && connection.awaits_close;
                if let Some(asked_ns) = connection.asked_ns.filter(|_| has_waited)
                    && connection.body.is_none()
                {
                    self.add(member, IncidentKind::Delayed, (asked_ns, ns));
                } else if was_idle && connection.awaits_close {
                    self.add(member, IncidentKind::Delayed, (connection.last_ns, ns));
                } else if was_idle {
                    self.add(member, IncidentKind::Closed, (connection.last_ns, ns));
                }
            }
            _ => {}
        }
        if matches!(content, PacketContent::Reset) {
            return self.end_wait(member, &mut connection, ns);
        }
        connection.last_ns = ns;
        self.connections.insert(id, connection);
    }

    fn note_answer(&mut self, member: NodeId, connection: &mut Connection, bytes: &[u8], ns: u64) {
        // In some protocols the server speaks first.
        let is_first = !std::mem::replace(&mut connection.has_answered, true);
        let begins = connection.asked_ns.is_some() || is_first;
        let is_body = connection.body.is_some();
        let (incident, body) = match connection.body.take() {
            Some(body) => (answer::error_in_body(bytes), body.after(bytes)),
            None if begins => answer::read(bytes, connection.is_head_request),
            None => (answer::error_in_body(bytes), None),
        };
        if begins && !is_body {
            connection.has_failed = matches!(incident, Some(IncidentKind::ServerError(_)));
        }
        let answer_ns = Some(ns.saturating_sub(self.began_ns));
        let is_served =
            !connection.has_failed && !matches!(incident, Some(IncidentKind::ServerError(_)));
        if !connection.has_failed {
            self.traffic.last_answer_ns = self.traffic.last_answer_ns.max(answer_ns);
        }
        if let Some(kind) = incident {
            self.add(member, kind, (ns, ns));
        }
        connection.body = body;
        if body.is_none() {
            self.end_wait(member, connection, ns);
        }
        if is_served {
            for incident in &mut self.traffic.incidents {
                incident.served_ns = incident.served_ns.or(answer_ns);
            }
        }
    }

    /// The member has closed or reset a connection.
    fn note_end(
        &mut self,
        member: NodeId,
        mut connection: Connection,
        how: PacketContent,
        ns: u64,
    ) {
        let is_reset = matches!(how, PacketContent::Reset);
        let was_waiting = connection.asked_ns.is_some();
        self.end_wait(member, &mut connection, ns);
        if !connection.is_accepted {
            self.add(member, IncidentKind::Refused, (ns, ns));
        } else if (is_reset || was_waiting) && !connection.is_closed_by_client {
            self.add(member, IncidentKind::Reset, (ns, ns));
        } else if was_waiting || !connection.is_closed_by_client {
            self.add(member, IncidentKind::Closed, (connection.last_ns, ns));
        }
    }

    fn end_wait(&mut self, member: NodeId, connection: &mut Connection, ns: u64) {
        let Some(asked_ns) = connection.asked_ns.take() else { return };
        let wait_ns = ns.saturating_sub(asked_ns);
        self.traffic.wait_ns_max = self.traffic.wait_ns_max.max(wait_ns);
        if wait_ns >= DELAYED_NS {
            self.add(member, IncidentKind::Delayed, (asked_ns, ns));
        }
    }

    fn add(&mut self, member: NodeId, kind: IncidentKind, (from_ns, to_ns): (u64, u64)) {
        let from_ns = from_ns.saturating_sub(self.began_ns);
        let to_ns = to_ns.saturating_sub(self.began_ns);
        let incidents = &mut self.traffic.incidents;
        let is_equal = |other: &Incident| other.member == member && other.kind == kind;
        let is_full = incidents.len() == INCIDENTS_MAX;
        let must_merge = is_full || incidents.iter().filter(|it| is_equal(it)).count() == SPANS_MAX;
        let last = incidents.iter_mut().rfind(|other| is_equal(other));
        match last.filter(|last| must_merge || from_ns <= last.span_ns.1 + TOGETHER_NS) {
            Some(last) => {
                last.count = last.count.saturating_add(1);
                last.span_ns = (last.span_ns.0.min(from_ns), last.span_ns.1.max(to_ns));
            }
            None if is_full => self.traffic.has_gaps = true,
            None => {
                let span_ns = (from_ns, to_ns);
                incidents.push(Incident { member, kind, count: 1, span_ns, served_ns: None });
            }
        }
    }
}
