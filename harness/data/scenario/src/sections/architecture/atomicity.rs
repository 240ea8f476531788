//! The two ways to keep several steps together: a `transaction`, and `undo` steps.

use wrack_architecture::{
    Action, Call, CallPolicy, Isolation, PartId, RowRules, Step, Transaction, Verb,
};
use wrack_history::call_graph::PartType;

use super::links::Calls;
use super::policy::{self, PolicyKeys};
use crate::fields::{Fields, Item};
use crate::form::Form;
use crate::key::Key;
use crate::parse_error::ParseError;
use crate::sections::client::{BACKOFF, BACKOFF_MAX, JITTER};

pub(super) const ISOLATION: Key = Key::optional(
    "isolation",
    Form::Choice(&Isolation::NAMES),
    "The isolation level of a transaction. Default: `read-committed`.",
);

impl Calls<'_> {
    /// Makes a transaction of some steps. It belongs to the first store that they use.
    pub(super) fn transaction(
        &mut self,
        fields: &mut Fields,
        mut steps: Vec<Step>,
    ) -> Option<Action> {
        let level = fields.choice(ISOLATION);
        let position = Isolation::NAMES.iter().position(|name| level.as_deref() == Some(name));
        let isolation = Isolation::ALL[position.unwrap_or(0)];
        let parameters = [policy::ATTEMPTS, policy::HEDGE, BACKOFF, BACKOFF_MAX, JITTER];
        for name in parameters.map(|key| key.name).into_iter().chain([policy::RETRY_ON.name]) {
            fields.refuse(
                name,
                "does not apply to a transaction, which only `conflict_retries` repeats",
            );
        }
        let own = PolicyKeys::read(fields, self.scope);
        let mut stores = Vec::new();
        for step in &steps {
            step.for_each_call(&mut |call| stores.extend(self.store_of(call)));
        }
        let Some(&store) = stores.first() else {
            if fields.is_sound() {
                let mistake = ParseError::new(
                    fields.span.clone(),
                    "this transaction uses no store",
                    "is empty",
                );
                fields.report(mistake.help("add a step such as { write = \"db\" }"));
            }
            return None;
        };
        let mut call = self.call(vec![store], Verb::Write, &own);
        without_retries(&mut call.policy);
        for step in &mut steps {
            step.for_each_step_mut(&mut |step| self.join(step, store, &mut call));
        }
        Some(Action::Transaction(steps, Box::new(Transaction { store: call, isolation })))
    }

    /// The store whose primary a call goes to.
    fn store_of(&self, call: &Call) -> Option<PartId> {
        let callee = self.callee_of(call);
        let is_store = self.outline.part(callee).kind == PartType::Store;
        (is_store && call.verb != Verb::ReadReplica).then_some(callee)
    }

    /// Makes a step a statement of a transaction, if it goes to that transaction's store.
    fn join(&mut self, step: &mut Step, store: PartId, transaction: &mut Call) {
        let span = self.notes.steps[step.id as usize].clone();
        if matches!(step.action, Action::Transaction(..)) {
            let title = "a transaction cannot be inside another one";
            return self.findings.report(ParseError::new(span, title, "use `sequence`"));
        }
        let (Action::Call(call) | Action::Cached(call, _)) = &mut step.action else { return };
        if self.store_of(call) != Some(store) {
            return;
        }
        self.notes.statements.insert(step.id);
        transaction.has_effects |= call.verb != Verb::Read;
        transaction.policy.has_idempotency_key |= call.policy.has_idempotency_key;
        call.link = transaction.link;
        call.policy.passes_deadline |= transaction.policy.passes_deadline;
        without_retries(&mut call.policy);
        let timeout_ns = &mut call.policy.retries.timeout_ns;
        *timeout_ns = transaction.policy.retries.timeout_ns.min(*timeout_ns);
        if step.undo.is_some() || step.conflict_retries > 0 {
            let title = "a statement cannot be undone or repeated without its transaction";
            let label = "move `undo` and `conflict_retries` to the transaction";
            self.findings.report(ParseError::new(span, title, label));
        }
    }

    /// The step that `undo = true` stands for.
    pub(super) fn opposite(&mut self, action: &Action, item: &Item) -> Option<Step> {
        let mut calls = Vec::new();
        match action {
            Action::Call(call) => calls.push(call),
            Action::Transaction(steps, transaction) => {
                steps.iter().for_each(|step| step.for_each_call(&mut |call| calls.push(call)));
                calls.retain(|call| call.link == transaction.store.link);
            }
            _ => {}
        }
        calls.retain(|call| {
            call.verb == Verb::External || call.verb == Verb::Write && self.store_of(call).is_some()
        });
        if calls.is_empty() {
            let title = "`undo = true` needs a write to a store, a transaction, or a call to an external dependency";
            let help = "name the step that undoes it, as in `undo = \"stock.release\"`";
            self.findings.report(ParseError::new(item.span(), title, "has no opposite").help(help));
            return None;
        }
        let revert = |call: &Call| {
            let call = Call { verb: Verb::Revert, rules: RowRules::default(), ..call.clone() };
            Step::new(self.step_id(item.span()), Action::Call(call))
        };
        let reverts = calls.into_iter().rev().map(revert).collect();
        Some(Step::new(self.step_id(item.span()), Action::Sequence(reverts)))
    }
}

/// A statement is sent once, over the connection of its transaction.
fn without_retries(policy: &mut CallPolicy) {
    policy.retries.attempts_max = 1;
    policy.hedge_after_ns = None;
}
