//! Adapts the operations of a scenario to what the clients of a system can send.

use wrack_history::catalogue::defaults;
use wrack_history::{Setting, SmolStr};
use wrack_scenario::system::own::OWN;
use wrack_scenario::system::watch::MODELS_WITH_VALUES;
use wrack_scenario::system::{ACKNOWLEDGE, DELETE, Programs, Requests};
use wrack_sim::workloads::generations::WRITES_PER_KEY;

use super::Fitting;

impl Fitting<'_> {
    /// Replaces a workload if the system's clients support none of its changes, but all functions of another one, or
    /// operations of their own.
    pub(super) fn choose_workload(&mut self) {
        let known = self.system.functions();
        let changes = Vec::from_iter(self.called().into_iter().filter(|name| name != "read"));
        let has_own = !self.system.client.own.is_empty();
        let is_idle = self.called().is_empty() && self.called_own().is_empty();
        let is_supported = match changes.is_empty() {
            true => !is_idle || self.scenario.workload.name == OWN.name,
            false => changes.iter().any(|name| known.contains(name)),
        };
        if is_supported || self.scenario.operations.is_some() {
            return;
        }
        let is_known = |name: &&str| known.iter().any(|known| known == name);
        let mut all = self.own.workloads().into_iter().map(|entry| entry.info);
        let other = all.find(|info| info.functions.iter().all(is_known));
        let other =
            other.or_else(|| Some(self.own.workload(self.system.client.watched()?.1)?.info));
        let Some(other) = other.or(has_own.then_some(&OWN)) else { return };
        let (old, new) = (&self.scenario.workload.name, other.name);
        self.leave_out(format!("the workload {old}: the system's clients support {new}"), true);
        let workload = &mut self.scenario.workload;
        // A read may return a whole set, so most operations are changes.
        let weight = |name: &&str| (SmolStr::new(name), if *name == "read" { 1 } else { 4 });
        workload.mix = other.functions.iter().map(weight).collect();
        workload.settings = defaults(other.parameters);
        workload.name = other.name.into();
    }

    pub(super) fn keep_supported_operations(&mut self) {
        let known = self.system.functions();
        let (kept, missing): (Vec<_>, Vec<_>) =
            self.called().into_iter().partition(|function| known.contains(function));
        if !missing.is_empty() {
            let is_default =
                |function: &SmolStr| self.scenario.is_default(&format!("workload.mix.{function}"));
            let is_stated = !missing.iter().all(is_default);
            let (missing, system) = (missing.join(", "), &self.system.name);
            let workload = &self.scenario.workload.name;
            if kept.iter().any(|function| function != "read") {
                self.leave_out(
                    format!("operations that `[system.client]` lacks: {missing}"),
                    is_stated,
                );
            } else {
                self.refused.add(format!(
                    "the workload {workload} needs {missing} in `[system.client]` of {system}"
                ));
            }
        }
        let is_sent = |name: &SmolStr| known.contains(name) || self.system.client.is_own(name);
        for (function, weight) in &mut self.scenario.workload.mix {
            *weight *= u32::from(is_sent(function));
        }
        if let Some(operations) = &mut self.scenario.operations {
            operations.retain(|operation| is_sent(&operation.function));
        }
    }

    /// Gives `delete` the weight of the rarest function, unless the mix has it.
    pub(super) fn add_deletes(&mut self) {
        let (client, workload) = (&self.system.client, &mut self.scenario.workload);
        if !client.has(DELETE) || client.is_own(DELETE) {
            return;
        }
        if !client.deletes_in(&workload.name) {
            workload.mix.retain(|(function, _)| function != DELETE);
            self.left_out.add(format!("`delete`: it does not fit the workload {}", workload.name));
        } else if workload.mix.iter().all(|(function, _)| function != DELETE) {
            let weights = workload.mix.iter().map(|(_, weight)| *weight);
            let least = weights.filter(|weight| *weight > 0).min();
            workload.mix.push((DELETE.into(), least.unwrap_or(1)));
        }
    }

    /// Adapts operations and promises to the messages of Maelstrom's protocol.
    pub(super) fn fit_to_messages(&mut self, programs: &Programs) {
        let (system, name) = (&self.system.name, &self.scenario.workload.name);
        let wanted = programs.requests.or(Requests::of_workload(name));
        if wanted.is_none_or(|wanted| wanted.workload() != name) {
            self.refused.add(format!("{system} has no requests for the workload {name}"));
        }
        self.scenario.client.attempts_max = 1;
        programs.adapt(&mut self.scenario.workload, &mut self.scenario.guarantees);
    }

    /// Leaves out what the requests of `[system.client]` cannot do.
    pub(super) fn fit_to_requests(&mut self) {
        self.name_unsafe_retries();
        self.fit_keys();
        if self.system.client.largest_value.is_some() && !MODELS_WITH_VALUES.contains(&self.model())
        {
            self.left_out
                .add("`largest_value`: only values of registers, sets, logs and queues grow");
        }
        let (system, workload) = (self.system, &mut self.scenario.workload);
        if workload.settings.per_million("abandoned").is_some() && !system.has(ACKNOWLEDGE) {
            let is_stated = workload.settings.per_million("abandoned") > Some(0);
            workload.settings.0.insert("abandoned".into(), Setting::PerMillion(0));
            self.leave_out(
                format!("abandoned messages: the system file has no `{ACKNOWLEDGE}`"),
                is_stated && !self.scenario.is_default("workload.abandoned"),
            );
        }
        let idle = system
            .client
            .to
            .iter()
            .skip(self.scenario.workload.clients as usize)
            .filter(|member| !system.is_spare(**member));
        let idle = idle.map(|member| system.nodes[*member].as_str()).collect::<Vec<_>>().join(", ");
        if !idle.is_empty() {
            let why = format!("no client belongs to {idle}: the workload needs more `clients`");
            self.missed.add(why);
        }
    }

    fn name_unsafe_retries(&mut self) {
        let is_sent_once = |function: &SmolStr| {
            !wrack_guarantees::sequential::only_observes(function)
                && function != "receive"
                && !self.system.client.idempotent.contains(function)
        };
        let called = self.called().into_iter().chain(self.called_own());
        let once = called.filter(is_sent_once).collect::<Vec<_>>().join(", ");
        let client = &self.scenario.client;
        let is_set = !self.scenario.defaults.iter().any(|(key, _)| key == "client.attempts");
        let repeats = [
            ("attempts", is_set && client.attempts_max > 1),
            ("late_duplicates", client.late_duplicate_per_million > 0),
        ];
        // A shrunk scenario pins its seed, and also states the defaults.
        let is_stated = self.scenario.seed.is_none();
        for (key, _) in repeats.iter().filter(|(_, is_asked)| *is_asked && !once.is_empty()) {
            let why = "the system file does not say `idempotent = true`";
            self.leave_out(format!("`{key}` for {once}: {why}"), is_stated);
        }
    }

    /// Keeps one key if a request cannot name another.
    fn fit_keys(&mut self) {
        let keyless = self.called().into_iter().find(|one| !self.system.client.has_keys(one));
        let Some(function) = keyless.filter(|_| !wrack_checkers::is_transactional(self.model()))
        else {
            return;
        };
        let why = format!("the requests of {function} have no `{{key}}`");
        let workload = &mut self.scenario.workload;
        if workload.settings.0.remove(WRITES_PER_KEY.name).is_some() {
            self.left_out.add(format!("`writes_per_key`: {why}"));
        }
        if workload.keys > 1 {
            match self.scenario.operations {
                Some(_) => self.refused.add(format!("the operations have several keys, but {why}")),
                None => self.left_out.add(format!("all keys but one: {why}")),
            }
            workload.keys = 1;
        }
    }
}
