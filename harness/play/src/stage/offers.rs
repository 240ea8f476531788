//! The moves that a stage offers. A move that no control offers is refused.
//!
//! The offers of an exercise depend on the system and not on its faults, so they give no answer away.

use wrack_history::action::{PROMOTE, Part};
use wrack_history::load::Pace;
use wrack_history::{FaultKind, Settings};
use wrack_plain_text::fault::action_setting;
use wrack_plain_text::text;
use wrack_reports::play::{Button, Controls, Slider};

use super::{Rules, Stage};
use crate::moves::{CLIENTS, Kind, Move};
use crate::protocol::Command;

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

    /// The controls for the selected node, and for the whole system. `current` has the settings that the sliders show, and
    /// `has_deploy` says whether a deploy has begun.
    pub fn controls(&self, node: &str, current: &Settings, has_deploy: bool) -> String {
        let buttons = |moves: Vec<Move>| moves.into_iter().map(|what| self.button(what)).collect();
        let of_node = if self.scenario.nodes.iter().any(|name| name == node) {
            Controls {
                title: format!("Act on {}", text::label(node)),
                buttons: buttons(self.of_node(node)),
                ..Controls::default()
            }
        } else {
            Controls {
                title: "Act on a node".into(),
                note: "Select a node in the diagram.".into(),
                ..Controls::default()
            }
        };
        let mut moves = self.of_system();
        moves.retain(|what| *what != Move::RollBack || has_deploy);
        let of_system = Controls {
            title: "Act on the system".into(),
            buttons: buttons(moves),
            ..Controls::default()
        };
        let settings = Controls {
            title: "Change a setting".into(),
            note: "A change applies from the current time. A setting of the design restarts the nodes, one after the other.".into(),
            sliders: self.sliders(current),
            needs_confirmation: !self.is_sandbox(),
            ..Controls::default()
        };
        format!("{of_node}{of_system}{settings}")
    }

    fn is_sandbox(&self) -> bool {
        matches!(self.rules, Rules::Sandbox)
    }

    fn of_node(&self, name: &str) -> Vec<Move> {
        let node = || name.to_owned();
        let mut moves = Vec::new();
        if self.is_sandbox() {
            moves.extend([
                Move::Crash { node: node() },
                Move::Pause { node: node() },
                Move::SlowDisk { node: node() },
                Move::StepClock { node: node() },
            ]);
        }
        moves.extend([
            Move::Restart { node: node() },
            Move::Stop { node: node() },
            Move::Isolate { node: node() },
            Move::Drain { node: node() },
        ]);
        if self.design.info.controls.iter().any(|control| control.name == PROMOTE) {
            moves.push(Move::Promote { node: node() });
        }
        moves.extend(
            self.scenario
                .capacity_of(name)
                .map(|capacity| Move::AddWorkers { node: node(), workers: capacity.workers }),
        );
        if !self.is_sandbox() {
            moves.extend(Part::ALL.map(|part| Move::Repair { part, node: Some(node()) }));
        }
        moves
    }

    fn of_system(&self) -> Vec<Move> {
        let mut moves = Vec::new();
        match &self.rules {
            Rules::Exercise { offered, .. } => {
                moves.extend((0..offered.len()).map(|index| Move::Offered { index }))
            }
            Rules::Sandbox
                if self.scenario.operations.is_none()
                    && self.scenario.workload.pace == Pace::Open =>
            {
                moves.extend(SURGE_MULTIPLIERS.map(|multiplier| Move::Surge { multiplier }));
            }
            Rules::Sandbox => {}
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
        if !self.is_sandbox() {
            label += &format!(" ({})", text::short_duration(self.takes_ns(&what)));
        }
        Command::Act(what).button(label, doc.split("\n\n").next().unwrap_or_default())
    }

    fn sliders(&self, current: &Settings) -> Vec<Slider> {
        let sliders = self.dials.iter().map(|dial| {
            let mut stops =
                Vec::from_iter(dial.stops.iter().map(|stop| action_setting(&dial.key, stop)));
            let value = current
                .0
                .get(dial.key.as_str())
                .map_or("not set".into(), |value| action_setting(&dial.key, value));
            let current = stops.iter().position(|stop| *stop == value).unwrap_or(stops.len());
            if current == stops.len() {
                stops.push(value);
            }
            let command =
                Command::Act(Move::Set { key: dial.key.clone(), value: String::new() }).to_json();
            Slider { label: dial.key.clone(), note: dial.doc.into(), command, stops, current }
        });
        sliders.collect()
    }
}
