//! Refused and reset connections: the answers that a client gets from a kernel or a firewall instead of a server.
//!
//! Only clients and the parts of an architecture that call others have connections. Other messages are lost silently.

use super::NodeId;
use super::driver::AnyDriver;
use super::state::Flight;
use crate::cause::Cause;
use crate::network::{FaultHandle, RuleId};
use crate::node::{MessageClass, Place};
use crate::wire::{REFUSED, RESET, Reply, Response};

impl AnyDriver<'_> {
    /// Drops a client's request, and answers it on behalf of its receiver. Returns `false`, and does nothing, for any other
    /// message.
    pub(crate) fn answer_request(&mut self, place: Place, reply: Reply) -> bool {
        let Flight { from, to, .. } = self.state.flights[place as usize];
        if from.index() < self.state.network.first_caller {
            return false;
        }
        let Some(request) = self.nodes.effects().messages.request(place) else { return false };
        let number = request.number;
        self.state.drop_message(place, self.nodes.effects());
        self.respond(to, from, Response { number, reply });
        true
    }

    fn respond(&mut self, server: NodeId, client: NodeId, response: Response) {
        let effects = self.nodes.effects();
        let place = effects.messages.insert_response(response);
        self.state.cause = Cause::OPERATION;
        self.state.send((server, client), place, effects);
    }

    pub fn close_port(&mut self, fault: FaultHandle, server: NodeId) {
        self.state.closed_ports.push((fault, server));
        self.nodes.effects().messages.reachability().set_closed_ports(&self.state.closed_ports);
    }

    pub(crate) fn open_port(&mut self, fault: FaultHandle, server: NodeId) {
        self.state.closed_ports.retain(|closed| *closed != (fault, server));
        self.nodes.effects().messages.reachability().set_closed_ports(&self.state.closed_ports);
    }

    /// The fault because of which a server refuses connections. While another fault keeps its host down, it is silent.
    fn port_closed_by(&self, server: NodeId) -> Option<FaultHandle> {
        let closed_ports = &self.state.closed_ports;
        let (fault, _) = closed_ports.iter().find(|(_, closed)| *closed == server)?;
        let mut holds = self.state.members[server.index()].down.iter();
        holds.all(|hold| closed_ports.contains(&(hold.fault, server))).then_some(*fault)
    }

    /// Refuses an arriving request if the port of its receiver is closed. Returns whether it did.
    #[cold]
    pub(crate) fn refuse_at_closed_port(&mut self, place: Place) -> bool {
        let Flight { to: server, number, .. } = self.state.flights[place as usize];
        let Some(fault) = self.port_closed_by(server) else { return false };
        let is_refused = self.answer_request(place, Reply::Fail(REFUSED.into()));
        if is_refused {
            self.state.record.touch_message(fault, number, self.state.now);
        }
        is_refused
    }

    /// Handles a message that arrives at a cut. Returns `true` if it passes, because it reports that cut to a client.
    #[cold]
    pub(crate) fn arrive_at_cut(&mut self, place: Place) -> bool {
        let Flight { from, to, .. } = self.state.flights[place as usize];
        let class = self.nodes.effects().messages.class(place);
        if self.state.network.is_refused(from, to, class) {
            if self.answer_request(place, Reply::Fail(REFUSED.into())) {
                return false;
            }
            if let Some(response) = self.nodes.effects().messages.response(place) {
                if response.reply.is_connection_error() {
                    return true;
                }
                let number = response.number;
                self.respond(from, to, reset(number));
            }
        }
        self.state.drop_message(place, self.nodes.effects());
        false
    }

    /// Makes a cut refuse connections, and resets the connections that cross it.
    pub(crate) fn refuse_at_cut(&mut self, id: RuleId) {
        let Some(rule) = self.state.network.make_refusing(id) else { return };
        for server in (0..self.state.servers as u16).map(NodeId) {
            let cuts_requests =
                rule.to.contains(server) && rule.messages.cover(MessageClass::Request);
            if cuts_requests {
                self.reset_connections(server, |client| rule.from.contains(client));
            }
        }
    }

    /// Resets the connections of a server that has just crashed, unless its host went down with it.
    pub(crate) fn reset_after_crash(&mut self, server: NodeId) {
        if self.port_closed_by(server).is_some() {
            self.reset_connections(server, |_| true);
        }
    }

    fn reset_connections(&mut self, server: NodeId, is_affected: impl Fn(NodeId) -> bool) {
        let first_caller = self.state.network.first_caller as u16;
        let clients = (first_caller..self.state.members.len() as u16).map(NodeId);
        for client in clients.filter(|client| is_affected(*client)) {
            for number in self.nodes.awaited_from(client, server) {
                self.respond(server, client, reset(number));
            }
        }
    }
}

fn reset(number: u64) -> Response {
    Response { number, reply: Reply::Unknown(RESET.into()) }
}
