//! The smoke test of `delete`, which also shows whether it deletes what `read` returns.

use std::thread;
use std::time::{Duration, Instant};

use wrack_history::Value;
use wrack_scenario::system::DELETE;
use wrack_sim::driver::Refusal;

use super::{PATIENCE, PAUSE, SHORT_PATIENCE, SmokeTest, is_empty, unfit};
use crate::clients::ask::{Answer, Gap};

const KEY: &str = "wrack-ready-deleted";
const VALUE: Value = Value::Integer(140_000_000);

impl SmokeTest<'_> {
    pub(super) fn delete(&mut self) -> Result<(), Refusal> {
        let (client, workload) = (&self.context.system.client, &self.context.workload);
        let Some(store @ ("write" | "add")) = self.storing() else { return Ok(()) };
        if workload.deletes {
            return self.on_key(KEY, |test| test.delete_of_workload(store));
        }
        let is_called = client.own.get(DELETE).is_some_and(|own| own.weight > 0);
        if is_called && self.is_own && self.can_see() && client.needs(DELETE).is_empty() {
            return self.on_key(KEY, |test| test.own_delete(store));
        }
        Ok(())
    }

    fn can_see(&self) -> bool {
        self.context.workload.judges_values && self.context.system.has("read")
    }

    /// Nothing is read before the delete. A cache that keeps the value is a bug, which a run should find.
    fn delete_of_workload(&mut self, store: &str) -> Result<(), Refusal> {
        let (context, told) = (self.context, self.progress.told.len());
        let argument = if store == "add" { VALUE } else { Value::Nil };
        self.demand(store, &VALUE)?;
        let mut is_declined = self.demand(DELETE, &argument)? == false.into();
        let late_ns = context.system.settles_within_ns.unwrap_or(0) + context.workload.staleness_ns;
        let (began, patience) = (Instant::now(), PATIENCE + Duration::from_nanos(late_ns));
        while self.can_see() {
            let length = self.progress.told.len();
            let found = self.demand("read", &Value::Nil)?;
            if !shows_value(&found) && !is_declined {
                break;
            }
            if !shows_value(&found) && began.elapsed() > patience {
                let why = "its answer means that it found nothing, although the value is gone";
                let gap = Gap::lasting(why, "correct `value`, `absent` or `mismatch`");
                return Err(unfit(&self.progress.told[told..], "`delete`", &gap));
            }
            if began.elapsed() > patience {
                let advice = "correct `request`, or raise `settles_within`; for an operation of your own, add `weight = 1`";
                let gap = Gap::lasting("the read still returns what was deleted", advice);
                return Err(unfit(&self.progress.told[told..], "`delete`", &gap));
            }
            // The value may have arrived after the delete.
            if (self.is_own || is_declined) && began.elapsed() > SHORT_PATIENCE {
                is_declined &= self.demand(DELETE, &argument)? == false.into();
            }
            self.progress.told.truncate(length);
            thread::sleep(PAUSE.max(began.elapsed() / 4));
        }
        // In a run, many deletes find nothing.
        self.attempt(None, (DELETE, &argument), &|_| Ok(())).map(drop)
    }

    /// Errors: it deletes data of the workload, which would look lost.
    fn own_delete(&mut self, store: &str) -> Result<(), Refusal> {
        let (client, told) = (&self.context.system.client, self.progress.told.len());
        self.demand(store, &VALUE)?;
        let was_shown = shows_value(&self.demand("read", &Value::Nil)?);
        self.progress.told.truncate(told);
        let argument = client.draw(DELETE, 140_000_001, |_| 0).unwrap_or_default();
        let (_, deleted) = self.send_to_server((DELETE, &argument));
        match self.send_to_server(("read", &Value::Nil)) {
            (Answer::Ok(found, _), read) if was_shown && is_empty(&found) => {
                let why = "it is an operation of your own, and deletes what the workload reads";
                let advice = "remove `weight` and `draw`, and delete one `{key}` of a register or one `{value}` of a set";
                Err(unfit(&(deleted + &read), "`delete`", &Gap::lasting(why, advice)))
            }
            _ => Ok(()),
        }
    }
}

fn shows_value(found: &Value) -> bool {
    *found == VALUE || found.as_list().is_some_and(|elements| elements.contains(&VALUE))
}
