//! Chooses the guarantees by which a running system is judged.

use wrack_checkers::Judge;
use wrack_checkers::profile::Needs;
use wrack_history::catalogue::defaults;
use wrack_history::{Setting, SmolStr};
use wrack_scenario::system::{ACKNOWLEDGE, TRANSACTION, promised, protocol};
use wrack_scenario::{Promise, Scenario};

use super::Fitting;
use crate::Own;
use crate::system::SERVES_WITHIN_NS;

/// The guarantee that finds the violations of another one in a workload with this model.
fn replacement(code: &str, model: &str) -> Option<&'static str> {
    match (code, model) {
        ("DUP" | "MISS", "counter") => Some("SUM"),
        ("LOST", "log") => Some("LOG"),
        _ => None,
    }
}

impl Fitting<'_> {
    /// Keeps the guarantees of the scenario that can be judged, and returns those that the system promises.
    pub(super) fn guarantees(&mut self, fitted: &mut Scenario, own: &Own) -> Vec<SmolStr> {
        let system = self.system;
        let model =
            own.workload(&fitted.workload.name).expect("the reader knows the workload").info.model;
        let mix = fitted.workload.mix.iter().filter(|(_, weight)| *weight > 0);
        let functions: Vec<&str> = mix.map(|(function, _)| function.as_str()).collect();
        let mut promises = match (&system.promises, &system.programs) {
            (None, None) => self.usual(model, &functions, &fitted.guarantees),
            _ => system.info().guarantees.iter().copied().map(SmolStr::new_static).collect(),
        };
        let has_invariants = !system.invariants.is_empty();
        promises.extend(has_invariants.then(|| SmolStr::new_static("ASSERT")));
        let needs_facts = |code: &str| {
            let is_recorded = code == "ASSERT" && (has_invariants || system.programs.is_some());
            let guarantee = own.guarantee(code);
            !is_recorded
                && (guarantee.is_none_or(|one| matches!(one.judge, Judge::Facts(_)))
                    || wrack_checkers::profile(code).needs == Needs::Facts)
        };
        let applies =
            |code: &str| own.guarantee(code).is_some_and(|one| one.applies(model, &functions));
        let named = fitted.guarantees.iter().map(|promise| (promise.code.clone(), true));
        let described = system.promises.iter().flatten().filter(|_| system.programs.is_none());
        let mut dropped = Vec::new();
        for (code, is_named) in named.chain(described.map(|code| (code.clone(), false))) {
            if let Some(other) = replacement(&code, model) {
                self.leave_out(format!(
                    "the guarantee {code}: {other} judges it by what clients read"
                ));
                promises.push(other.into());
                dropped.push(code);
                continue;
            }
            let why = match code.as_str() {
                code if needs_facts(code) => "it needs facts from inside a design".to_owned(),
                code if is_named && !applies(code) => {
                    format!("it does not apply to the workload {}", fitted.workload.name)
                }
                _ => continue,
            };
            match self.of_design.contains(&code.as_str()) && is_named {
                true => self.leave_out(format!("the guarantee {code} of the design: {why}")),
                false => self.refused.push(format!(
                    "the guarantee {code} cannot be judged on a running system: {why}"
                )),
            }
            dropped.push(code);
        }
        fitted.guarantees.retain(|promise| !dropped.contains(&promise.code));
        promises.retain(|code| !dropped.contains(code));
        promises.sort();
        promises.dedup();
        let is_judged = |code: &&&str| {
            promises
                .iter()
                .chain(fitted.guarantees.iter().map(|one| &one.code))
                .any(|one| one == **code)
        };
        let others: Vec<&str> = self
            .of_design
            .iter()
            .filter(|code| !is_judged(code) && applies(code))
            .copied()
            .collect();
        if !others.is_empty() {
            self.leave_out(format!(
                "guarantees of the design that the system is not judged by: {}",
                others.join(", ")
            ));
        }
        let is_named = |code| fitted.guarantees.iter().any(|promise| promise.code == code);
        let may_lose = applies("QUEUE") && !system.has(ACKNOWLEDGE) && !is_named("QUEUE");
        let mut set = |code: &str, name: &str, setting: Setting| {
            let is_named = fitted.guarantees.iter().any(|promise| promise.code == code);
            if let Some(guarantee) =
                own.guarantee(code).filter(|_| !is_named && promises.iter().any(|one| one == code))
            {
                let settings = defaults(guarantee.info.parameters).with(name, setting);
                fitted.guarantees.push(Promise { code: code.into(), settings });
            }
        };
        set("LIVE", "within", Setting::Duration(SERVES_WITHIN_NS));
        if may_lose {
            self.leave_out(format!(
                "lost messages: without `{ACKNOWLEDGE}`, QUEUE demands at-most-once, unless a `[[guarantee]]` says more"
            ));
            set("QUEUE", "delivery", Setting::Choice("at-most-once".into()));
        }
        promises
    }

    /// The guarantees of a system without `promises`.
    fn usual(&self, model: &str, functions: &[&str], named: &[Promise]) -> Vec<SmolStr> {
        let levels: Vec<&str> = wrack_checkers::level_names().map(|(_, code)| code).collect();
        let fitting = |code: &&'static str| match *code {
            // A single member agrees with itself.
            "CONV" if self.system.client.to.len() == 1 => None,
            // Who demands a weaker guarantee does not expect the strongest one.
            "LIN" if named.iter().any(|one| wrack_checkers::profile(&one.code).is_relaxed) => None,
            "SER" if named.iter().any(|one| levels.contains(&one.code.as_str())) => None,
            "SER" => Some(self.level()),
            code => Some(code),
        };
        promised(model, functions).iter().filter_map(fitting).map(SmolStr::new_static).collect()
    }

    /// The guarantee of the isolation level at which the system runs transactions.
    fn level(&self) -> &'static str {
        let Some(procedure) = self.system.client.procedures_of(TRANSACTION).next() else {
            return "SER";
        };
        let url = self.system.secrets.reveal_marked(&procedure.steps[0].url);
        match procedure.isolation.as_deref() {
            Some("read-uncommitted") => "RU",
            Some("repeatable-read") if protocol(&url).starts_with("postgres") => "SI",
            // The repeatable read of MySQL and MariaDB permits lost updates.
            Some("repeatable-read" | "read-committed") => "RC",
            _ => "SER",
        }
    }
}
