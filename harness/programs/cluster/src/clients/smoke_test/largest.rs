//! The smoke test of `largest_value`: the system must accept a value of that size. What it returns is for runs to judge.

use std::fmt::Write;

use wrack_sim::driver::Refusal;

use super::{SmokeTest, spaced, unfit};
use crate::clients::ask::{Answer, Gap};
use crate::clients::padding::LARGEST;

const KEY: &str = "wrack-ready-largest";
const ATTEMPTS: usize = 3;

impl SmokeTest<'_> {
    pub(super) fn largest_value(&mut self) -> Result<(), Refusal> {
        let Some((padding, store)) = self.context.workload.padding.zip(self.storing()) else {
            return Ok(());
        };
        if !self.is_own {
            return self.demand(store, &LARGEST.into()).map(drop);
        }
        self.on_key(KEY, |test| {
            test.store_largest(store, padding.largest)?;
            test.read_largest();
            // Runs with small values should find a small system.
            if store == "write" {
                test.demand(store, &(LARGEST + 1).into())?;
            }
            Ok(())
        })
    }

    fn store_largest(&mut self, store: &str, bytes: u64) -> Result<(), Refusal> {
        for attempt in 1..=ATTEMPTS {
            let (answer, exchanges) = self.send_to_server((store, &LARGEST.into()));
            match answer.result() {
                Ok(_) => {
                    let _ = writeln!(
                        self.progress.told,
                        "{exchanges}  {:<10}ok, with {bytes} bytes",
                        "means"
                    );
                    break;
                }
                Err(why) if attempt == ATTEMPTS => {
                    let why = format!(
                        "a value of {bytes} bytes is not accepted: {}",
                        self.context.shown(&why)
                    );
                    return Err(unfit(
                        &exchanges,
                        "`[system.client]`",
                        &Gap::lasting(why, "lower `largest_value`"),
                    ));
                }
                Err(_) => self.pause()?,
            }
        }
        Ok(())
    }

    fn read_largest(&mut self) {
        let Some((function, argument)) = &self.context.workload.read else { return };
        let (answer, exchanges) = self.send_to_server((function, argument));
        if let Answer::Unexplained(gap) = &answer {
            self.progress
                .notes
                .push(format!("in the smoke test of `largest_value`, {}", gap.why).into());
        }
        let meaning = answer
            .result()
            .map_or_else(|why| format!("no result: {why}"), |it| format!("ok{}", spaced(&it)));
        let _ = writeln!(self.progress.told, "{exchanges}  {:<10}{meaning}", "means");
    }
}
