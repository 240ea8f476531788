//! The moves that a stage offers. A move that no control offers is refused.
//!
//! The offers of an exercise depend on the system and not on its faults, so they give no answer away.

use std::collections::BTreeMap;

use wrack_history::action::{ActionKind, PROMOTE, Part};
use wrack_history::load::Pace;
use wrack_history::monitoring::Observation;
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FaultKind, NodeIndex, Settings};
use wrack_plain_text::fault::action_setting;
use wrack_plain_text::text;
use wrack_reports::play::{Button, Controls, Role, Slider};

use super::{Rules, Stage};
use crate::moves::{CLIENTS, Kind, Move, TimedMove};
use crate::protocol::Command;
use crate::settings::{self, Dial};

const SHED_PERCENTS: [u32; 3] = [25, 50, 90];
const SURGE_MULTIPLIERS: [u32; 3] = [2, 3, 5];

impl Stage {
    pub(super) fn allows(&self, what: &Move) -> bool {
        let is_end =
            |end: &String| end == CLIENTS || self.scenario.nodes.iter().any(|node| node == end);
        match what {
            Move::Set { .. } => true,
            Move::CutLink { ends } => {
                self.is_sandbox() && ends.iter().all(is_end) && ends[0] != ends[1]
            }
            _ => {
                self.of_system().contains(what)
                    || self.scenario.nodes.iter().any(|node| self.of_node(node).contains(what))
            }
        }
    }

    /// The controls for the selected node and for the whole system, at this time of a run.
    pub fn controls(
        &self,
        node: &str,
        role: Role,
        observation: &Observation,
        moves: &[TimedMove],
        now_ns: u64,
    ) -> String {
        let run = &observation.run;
        let is_sensible = |what: &Move| {
            let has_button = self.offered(what).is_none_or(|action| action.has_button);
            has_button
                && !(role == Role::Team && what.is_fault())
                && self.is_sensible(what, observation, now_ns)
        };
        let buttons = |moves: Vec<Move>| {
            moves.into_iter().filter(is_sensible).map(|what| self.button(what)).collect()
        };
        let of_node = if self.scenario.nodes.iter().any(|name| name == node) {
            Controls {
                title: format!("Act on {}", text::label(node)),
                buttons: buttons(self.of_node(node)),
                sliders: self.sliders_of_service(node, moves, now_ns),
                needs_confirmation: !self.is_sandbox(),
                ..Controls::default()
            }
        } else {
            Controls {
                title: "Act on a node".into(),
                note: "Select a node in the diagram.".into(),
                ..Controls::default()
            }
        };
        let of_system = Controls {
            title: "Act on the system".into(),
            buttons: buttons(self.of_system()),
            ..Controls::default()
        };
        let settings = Controls {
            title: "Change a setting".into(),
            note: "A change applies from the current time. A setting of the design restarts the nodes, one after the other.".into(),
            sliders: self.sliders(&settings::at(&self.scenario, run, None, now_ns)),
            needs_confirmation: !self.is_sandbox(),
            ..Controls::default()
        };
        let has_controls =
            |group: &Controls| !group.buttons.is_empty() || !group.sliders.is_empty();
        let groups =
            [of_node].into_iter().chain([of_system, settings].into_iter().filter(has_controls));
        groups.map(|group| group.to_string()).collect()
    }

    /// Whether a move could have an effect, judging by what anybody can see at this time.
    fn is_sensible(
        &self,
        what: &Move,
        Observation { run, monitoring, .. }: &Observation,
        now_ns: u64,
    ) -> bool {
        let is_named = |index: NodeIndex, name: &String| {
            run.nodes.get(usize::from(index)).is_some_and(|own| own == name)
        };
        match what {
            Move::RollBack => {
                let earlier = monitoring.controls.iter().take_while(|(ns, ..)| *ns < now_ns);
                let deploys = earlier.filter(|(.., control)| control.name == FaultKind::Deploy);
                let is_new =
                    BTreeMap::from_iter(deploys.map(|(_, node, control)| (node, !control.is_over)));
                is_new.values().any(|is_new| *is_new) && !self.offers(ActionKind::RollBack)
            }
            Move::Promote { node } => {
                let earlier = run.facts.iter().take_while(|record| record.ns < now_ns);
                let mut roles =
                    earlier.filter(|record| matches!(record.fact, Fact::Role { .. })).peekable();
                roles.peek().is_none() || roles.any(|record| is_named(record.node, node))
            }
            Move::Drain { node } if self.scenario.architecture.is_none() => {
                let mut earlier =
                    monitoring.traffic.iter().take_while(|traffic| traffic.ns <= now_ns);
                earlier.any(|traffic| {
                    usize::from(traffic.from) == self.scenario.nodes.len()
                        && is_named(traffic.to, node)
                })
            }
            _ => true,
        }
    }

    /// Whether the step has an action of this kind.
    fn offers(&self, kind: ActionKind) -> bool {
        let Rules::Exercise { offered, .. } = &self.rules else { return false };
        offered.iter().any(|action| action.kind() == Some(kind))
    }

    fn is_sandbox(&self) -> bool {
        matches!(self.rules, Rules::Sandbox)
    }

    fn of_node(&self, name: &str) -> Vec<Move> {
        let node = || name.to_owned();
        let mut moves = vec![Move::Crash { node: node() }, Move::Pause { node: node() }];
        if self.programs.is_none() {
            moves.extend([Move::SlowDisk { node: node() }, Move::StepClock { node: node() }]);
        }
        moves.extend([
            Move::Restart { node: node() },
            Move::Stop { node: node() },
            Move::Isolate { node: node() },
        ]);
        if self.scenario.architecture.is_some() {
            moves.extend(self.of_part(name).into_iter().flatten());
        } else if self.programs.is_none() {
            moves.push(Move::Drain { node: node() });
            if self.design.info.controls.iter().any(|control| control.name == PROMOTE) {
                moves.push(Move::Promote { node: node() });
            }
            let capacity = self.scenario.capacity_of(name);
            moves.extend(
                capacity
                    .map(|capacity| Move::AddWorkers { node: node(), workers: capacity.workers }),
            );
        }
        if !self.is_sandbox() {
            moves.extend(Part::ALL.map(|part| Move::Repair { part, node: Some(node()) }));
        }
        moves
    }

    /// The actions that depend on the kind of part to which a node of an architecture belongs.
    fn of_part(&self, name: &str) -> Option<Vec<Move>> {
        let architecture = self.scenario.architecture.as_deref()?;
        let index = architecture.nodes.iter().position(|node| node == name)? as NodeIndex;
        let part = architecture.part(architecture.part_of(index)?);
        let node = || name.to_owned();
        let mut moves = Vec::new();
        if let Some(service) = part.service() {
            moves.extend((part.nodes.len() > 1).then(|| Move::Drain { node: node() }));
            moves.extend(
                service
                    .replicas
                    .can_scale()
                    .then(|| Move::Scale { service: part.name.to_string() }),
            );
        }
        if part.store().is_some_and(|store| store.entries.contains(&index))
            && !part.roles().is_empty()
        {
            moves.push(Move::Promote { node: node() });
        }
        moves.extend(
            part.admission.workers.map(|workers| Move::AddWorkers { node: node(), workers }),
        );
        Some(moves)
    }

    fn of_system(&self) -> Vec<Move> {
        let mut moves = Vec::new();
        if let Rules::Exercise { offered, .. } = &self.rules {
            moves.extend((0..offered.len()).map(|index| Move::Offered { index }));
            // Authors tend to write the right action first.
            moves.order_by(|what| self.title(what));
        }
        if self.programs.is_some() {
            return moves;
        }
        if self.scenario.operations.is_none() && self.scenario.workload.pace == Pace::Open {
            moves.extend(SURGE_MULTIPLIERS.map(|multiplier| Move::Surge { multiplier }));
        }
        moves.extend(SHED_PERCENTS.map(|percent| Move::Shed { percent }));
        let kinds = || self.scenario.faults.iter().map(|entry| entry.fault.kind.as_str());
        if kinds().any(|kind| kind == FaultKind::Deploy.name()) {
            moves.push(Move::RollBack);
        }
        // In an exercise, the team has to find the broken node.
        if self.is_sandbox() {
            let broken = Part::ALL
                .into_iter()
                .filter(|part| kinds().any(|kind| Part::broken_by(kind) == Some(*part)));
            moves.extend(broken.map(|part| Move::Repair { part, node: None }));
        }
        moves
    }

    fn button(&self, what: Move) -> Button {
        let doc = match what.section() {
            Some((Kind::Action(kind), _)) => kind.info().doc,
            Some((Kind::Fault(kind), _)) => {
                self.names.fault(kind.name()).map_or("", |info| info.doc)
            }
            None => "",
        };
        let mut label = self.title(&what);
        if !self.is_sandbox() && what.is_fault() {
            label = format!("Inject a fault: {label}");
        } else if !self.is_sandbox() {
            label += &format!(" ({})", text::short_duration(self.takes_ns(&what)));
        }
        Command::Act(what).button(label, doc.split("\n\n").next().unwrap_or_default())
    }

    fn sliders(&self, current: &Settings) -> Vec<Slider> {
        let general = self.dials.iter().filter(|dial| dial.call.is_none());
        let sliders = general.map(|dial| {
            let value = current.0.get(dial.key.as_str());
            slider(
                dial,
                &dial.key,
                value.map_or("not set".into(), |value| action_setting(&dial.key, value)),
            )
        });
        sliders.collect()
    }

    /// The settings of the calls that this node's service makes.
    fn sliders_of_service(&self, node: &str, moves: &[TimedMove], now_ns: u64) -> Vec<Slider> {
        let Some(architecture) = &self.scenario.architecture else { return Vec::new() };
        let mut parts = architecture.parts.iter();
        let part = parts.find(|part| architecture.nodes_of(part).iter().any(|name| name == node));
        let mut current = BTreeMap::from_iter(settings::of_part(&self.scenario, node));
        let mut made = Vec::from_iter(moves.iter().filter(|timed| timed.stands_at(now_ns)));
        made.order_by(|timed| timed.at_ns);
        for timed in made {
            if let Move::Set { key, value } = &timed.what {
                current.insert(key.clone(), value.clone());
            }
        }
        let sliders = self.dials.iter().filter_map(|dial| {
            let call = dial
                .call
                .as_ref()
                .filter(|call| part.is_some_and(|part| part.name == call.service))?;
            let value = current.remove(&dial.key).unwrap_or("default".into());
            Some(slider(dial, &format!("{} to {}", call.name, text::label(&call.callee)), value))
        });
        sliders.collect()
    }
}

fn slider(dial: &Dial, label: &str, value: String) -> Slider {
    let mut stops = Vec::from_iter(dial.stops.iter().map(|stop| action_setting(&dial.key, stop)));
    let current = stops.iter().position(|stop| *stop == value).unwrap_or(stops.len());
    if current == stops.len() {
        stops.push(value);
    }
    let command = Command::Act(Move::Set { key: dial.key.clone(), value: String::new() }).to_json();
    Slider { label: label.into(), note: dial.doc.into(), command, stops, current }
}
