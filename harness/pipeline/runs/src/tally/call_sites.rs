//! The call sites that the members of a running system passed in many runs, and the faults that hit them there.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;
use wrack_history::event::{Event, EventKind};
use wrack_history::sort::OrderBy;
use wrack_history::stack::{Act, Hit, Passed};
use wrack_plain_text::human;
use wrack_plain_text::text::{count, counted, first_few};

/// One call site, in one run or in several.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct CallSiteTally {
    act: Act,
    /// Words for its stack.
    code: SmolStr,
    /// The number of runs that passed it.
    runs: u64,
    /// How often each kind of fault hit a member that stood there.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    hits: BTreeMap<Hit, u64>,
}

/// Call sites by their ids. The order in which runs are added does not matter.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SweepCallSites(BTreeMap<String, CallSiteTally>);

impl SweepCallSites {
    pub(crate) fn from_events(events: &[Event]) -> Self {
        let mut places = BTreeMap::new();
        for event in events {
            if let EventKind::Place(Passed { id, act, words, .. }) = &event.kind {
                places.insert(
                    *id,
                    CallSiteTally {
                        act: *act,
                        code: words.clone(),
                        runs: 1,
                        hits: BTreeMap::new(),
                    },
                );
            }
        }
        for stood in
            events.iter().filter_map(Event::backtrace).filter(|one| one.passed_ns.is_none())
        {
            if let Some(seen) = stood.place.and_then(|(id, _)| places.get_mut(&id)) {
                *seen.hits.entry(stood.hit).or_default() += 1;
            }
        }
        Self(places.into_iter().map(|(id, seen)| (format!("{id:08x}"), seen)).collect())
    }

    /// Adds those of other runs.
    pub fn add(&mut self, others: &Self) {
        for (id, new) in &others.0 {
            let none = || CallSiteTally { runs: 0, hits: BTreeMap::new(), ..new.clone() };
            let old = self.0.entry(id.clone()).or_insert_with(none);
            old.runs += new.runs;
            // The longer words tell it from more call sites.
            if (new.code.len(), &new.code) > (old.code.len(), &old.code) {
                old.code = new.code.clone();
            }
            new.hits.iter().for_each(|(hit, times)| *old.hits.entry(*hit).or_default() += times);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A line with their numbers, and then one for each: first those that no fault has hit, and of
    /// these the rarest syncs. Empty if there are none.
    pub fn lines(&self) -> Vec<String> {
        let mut all = Vec::from_iter(&self.0);
        all.order_by(|(_, seen)| (!seen.hits.is_empty(), seen.act, seen.runs));
        let line = |(id, CallSiteTally { act, code, runs, hits }): (&String, &CallSiteTally)| {
            let hits = hits.iter().map(|(hit, times)| counted_hits(*times, *hit));
            let hits = Some(Vec::from_iter(hits).join(", ")).filter(|hits| !hits.is_empty());
            let (runs, hits) = (counted(*runs, "runs"), hits.unwrap_or("no fault".into()));
            format!("place:{id} ({runs}, {hits}): {} {code}", act.name())
        };
        let numbers = (!self.is_empty()).then(|| self.numbers());
        numbers.into_iter().chain(all.into_iter().map(line)).collect()
    }

    /// The first of these lines for a terminal.
    pub fn text(&self) -> String {
        const SHOWN_MAX: usize = 4;
        let lines = first_few(self.lines(), 1 + SHOWN_MAX);
        let indents = ["  "].into_iter().chain(std::iter::repeat("    "));
        human::document(
            indents.zip(lines).map(|(indent, line)| format!("{indent}{line}")).collect(),
        )
    }

    /// `9 call sites (4 syncs, 5 sends); faults hit members at 3 (crash at 2, stall at 1)`
    fn numbers(&self) -> String {
        let such = |is_wanted: &dyn Fn(&CallSiteTally) -> bool| {
            Some(self.0.values().filter(|seen| is_wanted(seen)).count() as u64).filter(|it| *it > 0)
        };
        let acts = Act::ALL.iter().filter_map(|act| {
            Some(counted(such(&|seen| seen.act == *act)?, &format!("{}s", act.name())))
        });
        let hits = Hit::ALL.iter().filter_map(|hit| {
            Some(format!("{} at {}", hit.name(), such(&|seen| seen.hits.contains_key(hit))?))
        });
        let [acts, hits] = [Vec::from_iter(acts), Vec::from_iter(hits)].map(|it| it.join(", "));
        let faults = match such(&|seen| !seen.hits.is_empty()) {
            Some(places) => format!("faults hit members at {} ({hits})", count(places)),
            None => "no fault hit a member at one".into(),
        };
        format!("{} ({acts}); {faults}", counted(self.0.len() as u64, "call sites"))
    }
}

fn counted_hits(times: u64, hit: Hit) -> String {
    let ending = match hit {
        _ if times == 1 => "",
        Hit::Crash => "es",
        _ => "s",
    };
    format!("{} {}{ending}", count(times), hit.name())
}

#[cfg(test)]
mod tests {
    use wrack_history::stack::{FaultBacktrace, Stack};

    use super::*;

    fn run(places: &[(u32, Act)], crash: Option<u64>) -> SweepCallSites {
        let passed = |(id, act): &(u32, Act)| {
            EventKind::Place(Passed {
                id: *id,
                act: *act,
                count: 9,
                words: "in f".into(),
                program: "p".into(),
                functions: Vec::new(),
            })
        };
        let (place, stack) = (Some(places[0]), Stack::default());
        let stood =
            EventKind::Stack(FaultBacktrace { hit: Hit::Crash, place, passed_ns: crash, stack });
        let event = |kind| Event { ns: 0, node: 0, kind };
        SweepCallSites::from_events(&Vec::from_iter(
            places.iter().map(passed).chain([stood]).map(event),
        ))
    }

    #[test]
    fn only_a_fault_at_a_place_counts_for_it_and_runs_add_up_in_any_order() {
        let (sync, send) = ((1, Act::Sync), (0xab, Act::Send));
        let runs = [run(&[sync, send], None), run(&[send], Some(5)), run(&[sync], None)];
        for order in [[0, 1, 2], [2, 1, 0]] {
            let mut all = SweepCallSites::default();
            for stored in order.map(|number| serde_json::to_string(&runs[number]).unwrap()) {
                all.add(&serde_json::from_str(&stored).unwrap());
            }
            let expected = [
                "2 call sites (1 sync, 1 send); faults hit members at 1 (crash at 1)",
                "place:000000ab (2 runs, no fault): send in f",
                "place:00000001 (2 runs, 2 crashes): sync in f",
            ];
            assert_eq!(all.lines(), expected);
        }
    }
}
