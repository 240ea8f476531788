//! Chooses the guarantees by which a running system is judged.

use wrack_checkers::profile::Needs;
use wrack_checkers::{EXIT, Judge, WATCH};
use wrack_guarantees::Code;
use wrack_history::catalogue::defaults;
use wrack_history::duration::SECOND;
use wrack_history::{Setting, Settings, SmolStr};
use wrack_plain_text::text::name_of;
use wrack_scenario::Promise;
use wrack_scenario::system::own::OWN;
use wrack_scenario::system::{ACKNOWLEDGE, TRANSACTION, promised, protocol};

use super::Fitting;
use crate::launcher::system::patience;

/// The default bound of the guarantee LIVE for programs on a simulated network, for which no run waits.
const SERVES_WITHIN_NS: u64 = 15 * SECOND;

/// The guarantee that finds the violations of another one in a workload with this model.
fn replacement(code: &str, model: &str) -> Option<&'static str> {
    match (Code::of(code), model) {
        (Code::Dup | Code::Miss, "counter") => Some("SUM"),
        (Code::Lost, "log") => Some("LOG"),
        _ => None,
    }
}

impl Fitting<'_> {
    /// Keeps the guarantees of the scenario that can be judged, and returns those that the system promises.
    pub(super) fn choose_guarantees(&mut self) -> Vec<SmolStr> {
        let system = self.system;
        let mut promises = match (&system.promises, &system.programs) {
            (None, None) => self.usual(),
            _ => system.info().guarantees.iter().copied().map(SmolStr::new_static).collect(),
        };
        promises.extend(self.describes_assertions().then(|| SmolStr::new_static("ASSERT")));
        promises.extend(system.starts_members().then(|| SmolStr::new_static(EXIT)));
        promises.extend(self.is_watched().then(|| SmolStr::new_static(WATCH)));
        if let Some((_, workload)) = system.client.watched().filter(|_| !self.is_watched()) {
            self.left_out.add(format!("`watch`: it needs the workload {workload}"));
        }
        let named = self.scenario.guarantees.iter().map(|promise| (promise.code.clone(), true));
        let described = system.promises.iter().flatten().filter(|_| system.programs.is_none());
        let mut dropped = Vec::new();
        for (code, is_named) in named.chain(described.map(|code| (code.clone(), false))) {
            let name = name_of(&code);
            if let Some(other) = replacement(&code, self.model()) {
                let instead = format!("{} judges it by what clients read", name_of(other));
                self.left_out.add(format!("the guarantee {name}: {instead}"));
                promises.push(other.into());
                dropped.push(code);
                continue;
            }
            let why = if code == EXIT && !system.starts_members() {
                "it needs members with a `command` and clients with requests".to_owned()
            } else if code == WATCH && !self.is_watched() {
                "it needs `[system.client.watch]`, and the workload whose changes that reports"
                    .to_owned()
            } else if self.lacks_facts_for(&code) {
                "it needs facts from inside a design".to_owned()
            } else if is_named && !self.applies(&code) {
                format!("it does not apply to the workload {}", self.scenario.workload.name)
            } else if !is_named && !self.applies(&code) && !self.applies_to_system(&code) {
                "it applies to none of the functions in `[system.client]`".to_owned()
            } else {
                continue;
            };
            match self.of_design.contains(&code.as_str()) && is_named {
                true => self.left_out.add(format!("the guarantee {name} of the design: {why}")),
                false => self.refused.add(format!(
                    "the guarantee {name} cannot be judged on a running system: {why}"
                )),
            }
            dropped.push(code);
        }
        self.scenario.guarantees.retain(|promise| !dropped.contains(&promise.code));
        promises.retain(|code| !dropped.contains(code));
        promises.sort();
        promises.dedup();
        self.demand_promised_convergence(&promises);
        self.name_unjudged(&promises);
        if system.programs.is_none() {
            self.allow_slow_recovery(&promises);
        }
        self.set_bounds(&promises);
        promises
    }

    fn is_watched(&self) -> bool {
        self.system.client.watched().is_some_and(|(_, name)| self.scenario.workload.name == name)
    }

    fn is_named<C>(&self, code: C) -> bool
    where
        SmolStr: PartialEq<C>,
    {
        self.scenario.guarantees.iter().any(|promise| promise.code == code)
    }

    fn applies(&self, code: &str) -> bool {
        let called = self.called();
        let functions: Vec<&str> = called.iter().map(SmolStr::as_str).collect();
        self.own.guarantee(code).is_some_and(|one| one.applies(self.model(), &functions))
    }

    /// Whether the guarantee applies to any workload that the clients of the system support.
    fn applies_to_system(&self, code: &str) -> bool {
        let Some(guarantee) = self.own.guarantee(code) else { return false };
        self.own.workloads().into_iter().any(|workload| {
            let all = workload.info.functions.iter().copied();
            let functions = Vec::from_iter(all.filter(|function| self.system.has(function)));
            functions.iter().any(|function| *function != "read")
                && guarantee.applies(workload.info.model, &functions)
        })
    }

    /// A run drops `convergence` if only one member serves reads, unless the scenario names it. `promises` counts as naming it.
    fn demand_promised_convergence(&mut self, promises: &[SmolStr]) {
        const CODE: &str = "CONV";
        let is_promised = self.system.promises.is_some() && promises.contains(&CODE.into());
        if !is_promised
            || self.system.programs.is_some()
            || self.is_named(CODE)
            || !self.applies(CODE)
        {
            return;
        }
        let parameters = self.own.guarantee(CODE).expect("it is built in").info.parameters;
        let settings = defaults(parameters);
        self.scenario.guarantees.push(Promise {
            code: CODE.into(),
            defaults: settings.clone(),
            settings,
        });
    }

    /// Whether the description says that a change can arrive after its answer.
    fn works_late(&self) -> bool {
        self.system.settles_within_ns.is_some()
    }

    fn describes_assertions(&self) -> bool {
        !self.system.invariants.is_empty()
            || !self.system.forbidden.is_empty()
            || self.system.tests.is_some()
    }

    fn lacks_facts_for(&self, code: &str) -> bool {
        // The reader of the messages of programs asserts, and members may.
        let may_assert = self.system.starts_members() && !self.of_design.contains(&code);
        let asserts = self.describes_assertions() || self.system.programs.is_some() || may_assert;
        let needs_facts =
            self.own.guarantee(code).is_none_or(|one| matches!(one.judge, Judge::Facts(_)))
                || wrack_checkers::profile(code).needs == Needs::Facts;
        needs_facts && !(code == Code::Assert && asserts) && ![EXIT, WATCH].contains(&code)
    }

    fn name_unjudged(&mut self, promises: &[SmolStr]) {
        let is_judged = |code: &str| self.is_named(code) || promises.iter().any(|one| one == code);
        let others = self.of_design.iter().filter(|code| !is_judged(code) && self.applies(code));
        let others = others.map(|code| name_of(code)).collect::<Vec<_>>().join(", ");
        if !others.is_empty() {
            let what = "guarantees of the design that the system is not judged by";
            self.left_out.add(format!("{what}: {others}"));
        }
    }

    /// Unless the scenario states a bound for LIVE, that is the time for which a run waits, or a longer recovery SLO. It stays a default.
    fn allow_slow_recovery(&mut self, promises: &[SmolStr]) {
        let variants = self.scenario.variants.iter();
        let slos = variants.filter_map(|variant| self.scenario.longest_recovery_slo(variant));
        let within_ns = slos.map(|(_, ns)| ns).fold(patience::recovery_ns(self.system), u64::max);
        let settings = Settings::default().with("within", Setting::Duration(within_ns));
        let unstated = Promise { code: "LIVE".into(), defaults: settings.clone(), settings };
        match self.scenario.guarantees.iter_mut().find(|promise| promise.code == unstated.code) {
            Some(named) if !named.defaults.0.is_empty() => *named = unstated,
            None if promises.contains(&unstated.code) => self.scenario.guarantees.push(unstated),
            _ => {}
        }
    }

    /// Gives promises the bounds that suit a running system, unless the scenario has its own.
    fn set_bounds(&mut self, promises: &[SmolStr]) {
        let mut bounds = vec![("LIVE", "within", Setting::Duration(SERVES_WITHIN_NS))];
        let is_only_watched = self.is_watched() && !self.system.has("receive");
        if self.applies("QUEUE")
            && !self.system.has(ACKNOWLEDGE)
            && !is_only_watched
            && !self.is_named(Code::Queue)
        {
            self.left_out.add(format!(
                "lost messages: without `{ACKNOWLEDGE}`, queue-delivery demands at-most-once, \
                 unless a `[[guarantee]]` says more"
            ));
            bounds.push(("QUEUE", "delivery", Setting::Choice("at-most-once".into())));
        }
        if self.works_late()
            && !self.is_named(Code::Sum)
            && promises.iter().any(|code| code == Code::Sum)
        {
            self.left_out.add(
                "counter-bounds for reads before the final ones: with `settles_within`, changes may be late",
            );
            bounds.push(("SUM", "reads", Setting::Choice("settled".into())));
        }
        for (code, name, setting) in bounds {
            let is_unbounded = !self.is_named(code) && promises.iter().any(|one| one == code);
            if let Some(guarantee) = self.own.guarantee(code).filter(|_| is_unbounded) {
                let settings = defaults(guarantee.info.parameters).with(name, setting);
                self.scenario.guarantees.push(Promise {
                    code: code.into(),
                    settings,
                    defaults: Default::default(),
                });
            }
        }
    }

    /// The guarantees of a system without `promises`.
    fn usual(&mut self) -> Vec<SmolStr> {
        let (named, called) = (&self.scenario.guarantees, self.called());
        let functions: Vec<&str> = called.iter().map(SmolStr::as_str).collect();
        let levels: Vec<&str> = wrack_checkers::level_names().map(|(_, code)| code).collect();
        let fitting = |code: &&'static str| match Code::of(code) {
            // A single member agrees with itself.
            Code::Conv if self.system.client.to.len() == 1 => None,
            // A scenario that demands a weaker guarantee does not expect the strongest one.
            Code::Lin if named.iter().any(|one| wrack_checkers::profile(&one.code).is_relaxed) => {
                None
            }
            Code::Ser if named.iter().any(|one| levels.contains(&one.code.as_str())) => None,
            Code::Ser => Some(self.level()),
            _ => Some(*code),
        };
        if self.system.has_only_tests() {
            return Vec::new();
        }
        let can_read = ["poll", "read", "receive"].iter().any(|read| self.system.has(read));
        if self.scenario.workload.name == OWN.name || self.is_watched() && !can_read {
            return vec!["LIVE".into()];
        }
        let usual = promised(self.model(), &functions).iter().filter_map(fitting);
        let mut usual = Vec::from_iter(usual.map(SmolStr::new_static));
        if self.works_late()
            && !self.is_named(Code::Lin)
            && usual.iter().any(|code| code == Code::Lin)
        {
            usual.retain(|code| code != Code::Lin);
            self.left_out.add(
                "linearizable: with `settles_within`, changes may be late; name it in `promises` \
                 to judge it",
            );
        }
        usual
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
