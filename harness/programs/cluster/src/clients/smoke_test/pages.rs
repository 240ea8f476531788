//! The smoke test of long lists. A list has pages if it stops growing at some length, while the system goes on taking
//! elements. One that loses elements keeps growing.

use std::fmt::Write;
use std::sync::atomic::Ordering;
use std::thread;
use std::time::{Duration, Instant};

use wrack_history::Value;
use wrack_sim::driver::Refusal;

use super::{PATIENCE, PAUSE, Progress, SHORT_PATIENCE, SmokeTest, unfit};
use crate::clients::ask::{Answer, Gap};

const KEYS: [&str; 2] = ["wrack-ready-list", "wrack-ready-list-2"];
/// The elements begin here, above those of the rest of the smoke test.
const UNIQUE: i64 = 150_000_000;
/// How many elements are added to a list that lacks some, and how often.
const FURTHER_ELEMENTS: usize = 10;
const ROUNDS: usize = 2;

impl SmokeTest<'_> {
    /// Adds this many elements to a set.
    ///
    /// Errors: reads return only a page of it, or the description does not follow the pages.
    pub(crate) fn look_for_pages(mut self, elements: usize) -> Result<Progress, Refusal> {
        let workload = &self.context.workload;
        let adds = workload.changes.iter().any(|(function, _)| function == "add");
        // What is added to the only list of a system that already runs would stay there.
        let is_harmless = self.is_own || !self.context.is_given();
        if workload.model == "set"
            && workload.judges_values
            && workload.read.is_some()
            && adds
            && is_harmless
        {
            let mut told = std::mem::take(&mut self.progress.told);
            let (added, shown) = self.fill(elements)?;
            let _ = writeln!(
                told,
                "read after {added} further adds\n  {:<10}ok: {shown} elements",
                "means"
            );
            self.progress.told = told;
        }
        Ok(self.progress)
    }

    /// Returns the number of elements that were acknowledged, and that a read has shown.
    fn fill(&mut self, elements: usize) -> Result<(usize, usize), Refusal> {
        let bound = self.context.workload.settles_within_ns.map_or(PATIENCE, Duration::from_nanos)
            + Duration::from_nanos(self.context.workload.staleness_ns);
        let moment = if self.context.system.is_supervised {
            bound.min(3 * PATIENCE)
        } else {
            SHORT_PATIENCE
        };
        self.prepare(KEYS[0])?;
        let (mut added, mut shown) = (self.add(elements), 0);
        for _ in 0..ROUNDS {
            (shown, _) = self.await_length(added, moment)?;
            // What all pages together lack is lost, and runs judge that.
            if shown >= added || self.context.has_turned_page.load(Ordering::Relaxed) {
                break;
            }
            let further = self.add(FURTHER_ELEMENTS);
            added += further;
            let (later, exchanges) = self.await_length(shown + 1, bound)?;
            if later == shown
                && shown > 1
                && further == FURTHER_ELEMENTS
                && self.takes_elements(bound)?
            {
                let why = format!(
                    "no read returns more than {shown} of {added} elements, so the list probably has pages"
                );
                let gap = Gap::lasting(
                    why,
                    match self.follows_pages() {
                        true => {
                            "correct `next_page`: no response has a link or a cursor at its path"
                        }
                        false => {
                            "follow them with `next_page`; if it has none, the system drops elements"
                        }
                    },
                );
                return Err(unfit(&exchanges, "`read`", &gap));
            }
            shown = later;
        }
        Ok((added, shown))
    }

    fn follows_pages(&self) -> bool {
        self.context.system.client.calls().any(|call| call.next_page.is_some())
    }

    /// Whether the system still works, as far as another list can show that.
    fn takes_elements(&mut self, bound: Duration) -> Result<bool, Refusal> {
        if !self.is_own {
            return Ok(true);
        }
        self.prepare(KEYS[1])?;
        let works = self.add(1) == 1 && self.await_length(1, bound)?.0 > 0;
        self.key = KEYS[0].into();
        Ok(works)
    }

    /// Returns how many were acknowledged: fewer if the system stops serving.
    fn add(&mut self, elements: usize) -> usize {
        let (mut added, mut served) = (0, Instant::now());
        while added < elements && served.elapsed() < PATIENCE {
            let element = Value::Integer(UNIQUE + self.progress.count as i64);
            match self.send_to_server(("add", &element)) {
                (Answer::Ok(..), _) => (added, served) = (added + 1, Instant::now()),
                _ => thread::sleep(PAUSE.max(served.elapsed())),
            }
        }
        added
    }

    /// Reads until the list has this length, or has not grown for that time. Returns its greatest length, and the last exchanges.
    fn await_length(
        &mut self,
        wanted: usize,
        patience: Duration,
    ) -> Result<(usize, String), Refusal> {
        let (mut longest, mut grown) = (0, Instant::now());
        loop {
            let (answer, exchanges) = self.send_to_server(("read", &Value::Nil));
            match answer {
                Answer::Ok(Value::List(elements), _) if elements.len() > longest => {
                    (longest, grown) = (elements.len(), Instant::now())
                }
                Answer::Unexplained(gap)
                    if self.follows_pages() && longest == 0 && grown.elapsed() > patience =>
                {
                    return Err(unfit(&exchanges, "`read`", &gap));
                }
                _ => {}
            }
            if longest >= wanted || grown.elapsed() > patience {
                return Ok((longest, exchanges));
            }
            thread::sleep(PAUSE.max(grown.elapsed() / 4));
        }
    }
}
