//! The smoke test of own operations: each is sent until it has an answer, after those that keep what it needs.

use std::fmt::Write;
use std::time::Instant;

use wrack_history::Value;
use wrack_sim::driver::Refusal;

use super::{PATIENCE, SmokeTest, never_succeeds, spaced, unfit};
use crate::clients::ask::Answer;
use crate::clients::kept::{Kept, Party, lack};

/// The values of `{value}` begin here, above those of the run and of the other functions of the smoke test.
const UNIQUE: i64 = 200_000_000;

impl SmokeTest<'_> {
    pub(super) fn own_operations(&mut self) -> Result<(), Refusal> {
        let (client, mut kept) = (&self.context.system.client, Kept::default());
        let called = client.own.iter().filter(|(_, own)| own.weight > 0);
        let mut waiting = Vec::from_iter(called.map(|(name, _)| name.as_str()));
        // Without other changes, no member has shown yet that it serves.
        let mut is_first = self.context.workload.changes.is_empty();
        while let Some(next) = waiting.iter().position(|one| self.argument(one, &kept).is_ok()) {
            let function = waiting.remove(next);
            if is_first {
                self.send_own_to_each(function, &mut kept)?;
            } else {
                self.send_own(None, function, (&mut kept, false))?;
            }
            is_first = false;
        }
        for function in waiting {
            let why = self.argument(function, &kept).err().unwrap_or_default();
            let _ = writeln!(self.progress.told, "{function}\n  {:<10}not sent: {why}", "means");
        }
        Ok(())
    }

    /// The first value of each range and list, and what the operation needs.
    fn argument(&self, function: &str, kept: &Kept) -> Result<Value, String> {
        let client = &self.context.system.client;
        let drawn = client
            .draw(function, UNIQUE + 1 + self.progress.count as i64, |_| 0)
            .unwrap_or_default();
        let argument = kept.complete(self.party(function), &drawn);
        lack(client, function, &argument).map_or(Ok(argument), Err)
    }

    fn party<'a>(&'a self, function: &'a str) -> Party<'a> {
        let client = &self.context.system.client;
        Party { client, function, key: &self.key, origin: (u32::MAX, self.progress.count) }
    }

    fn send_own_to_each(&mut self, function: &str, kept: &mut Kept) -> Result<(), Refusal> {
        let members = self.context.callable();
        let mut refusals = Vec::new();
        for member in &members {
            let refusal = self.send_own(Some(*member), function, (kept, true))?;
            refusals.extend(refusal.map(|answer| (*member, answer)));
        }
        if refusals.len() == members.len() {
            self.send_own(None, function, (kept, true))?;
            refusals.retain(|(member, _)| *member != self.server());
        }
        for (member, answer) in refusals {
            self.context.standbys().add(function, member, answer);
        }
        Ok(())
    }

    /// Each attempt is a new operation, so none takes effect twice. The first function may take as long as the start.
    /// Returns the answer of a member that may be a standby.
    fn send_own(
        &mut self,
        member: Option<usize>,
        function: &str,
        (kept, is_first): (&mut Kept, bool),
    ) -> Result<Option<Answer>, Refusal> {
        let began = Instant::now();
        loop {
            let argument = &self.argument(function, kept)?;
            let (answer, exchanges) = self.send_through(member, (function, argument));
            if member.is_some() && self.may_be_standby(&answer) {
                return Ok(Some(answer));
            }
            let is_late = began.elapsed() > PATIENCE;
            let meaning = match (&answer, answer.clone().result()) {
                (_, Ok(Value::Bool(false))) => "declined".to_owned(),
                (_, Ok(result)) => {
                    kept.add(self.party(function), self.line.kept(function));
                    format!("ok{}", spaced(&result))
                }
                (Answer::Unexplained(gap), _) if is_late || !gap.may_pass => {
                    return Err(unfit(&exchanges, &format!("`{function}`"), gap));
                }
                (_, Err(_)) if is_first => {
                    self.fail_if_late(member, function, answer)?;
                    self.pause()?;
                    continue;
                }
                // The system may refuse the first values of ranges and lists.
                (Answer::Refused(why), _) if is_late => format!("no result: {why}"),
                (_, Err(why)) if is_late => {
                    return Err(never_succeeds(&exchanges, function, &why));
                }
                _ => {
                    self.pause()?;
                    continue;
                }
            };
            let _ = writeln!(self.progress.told, "{exchanges}  {:<10}{meaning}", "means");
            return Ok(None);
        }
    }
}
