//! Finds the call sites of a regression again in a program that has changed.
//!
//! The id of a place changes with lines and addresses, and can even pass to another call. So variations choose by
//! functions, also when the regression is kept: the measured rate then holds after such an edit.

use std::collections::BTreeMap;

use wrack_history::event::EventKind;
use wrack_history::fault::failpoints::{FUNCTION, KNOWN_PLACE, PLACE};
use wrack_history::{Run, SmolStr};
use wrack_scenario::Scenario;
use wrack_scenario::regression::{CallSite, point_in_code};
use wrack_sim::Stream;

/// The call sites that runs have passed, by their failpoints.
#[derive(Default)]
pub(super) struct Sites {
    passed: BTreeMap<SmolStr, CallSite>,
    /// The failpoints at functions that have triggered.
    entered: Vec<SmolStr>,
}

impl Sites {
    pub fn add(&mut self, run: &Run) {
        for event in &run.events {
            let EventKind::Place(place) = &event.kind else { continue };
            let point = SmolStr::from(format!("{PLACE}{:08x}", place.id));
            let (program, functions) = (place.program.clone(), place.functions.clone());
            self.passed
                .insert(point.clone(), CallSite { point, program, act: place.act, functions });
        }
        let triggered = run.faults.iter().filter(|fault| fault.effect > 0);
        let points = triggered.filter_map(|fault| fault.settings.choice("point"));
        self.entered.extend(points.filter(|point| point.starts_with(FUNCTION)));
    }

    /// Those at which a scenario has failpoints.
    pub fn of(mut self, scenario: &Scenario) -> Vec<CallSite> {
        points(scenario).filter_map(|point| self.passed.remove(&point)).collect()
    }

    /// A point for each failpoint of the scenario that is in the code.
    ///
    /// Three times out of four, it is the site most like the saved site. Otherwise it is any site that the program now reaches.
    pub fn draw(&self, scenario: &Scenario, stream: &mut Stream) -> Vec<SmolStr> {
        let draw = |point: SmolStr| {
            let candidates = match kept(scenario, &point) {
                Some(kept) if stream.chance(750_000) => self.best(|site| likeness(kept, site)),
                Some(kept) => self.best(|site| site.program == kept.program),
                None if self.has(&point) && stream.chance(750_000) => Vec::new(),
                // No run tells whether it has entered a function without a failpoint there.
                None if point.starts_with(FUNCTION) && stream.chance(250_000) => Vec::new(),
                None if self.passed.is_empty() => {
                    return format!("{KNOWN_PLACE}{}", stream.between(0, 999)).into();
                }
                None => self.best(|_| ()),
            };
            stream.pick(&candidates).map_or(point, |site| site.point.clone())
        };
        points(scenario).map(draw).collect()
    }

    /// Whether a failpoint of the scenario has no site any more.
    pub(crate) fn lack_one_of(&self, scenario: &Scenario) -> bool {
        points(scenario).any(|point| match kept(scenario, &point) {
            Some(kept) => !self.passed.values().any(|site| is_same(kept, site)),
            None => !self.has(&point),
        })
    }

    fn has(&self, point: &SmolStr) -> bool {
        self.passed.contains_key(point) || self.entered.contains(point)
    }

    fn best<Score: Ord>(&self, score: impl Fn(&CallSite) -> Score) -> Vec<&CallSite> {
        let highest = self.passed.values().map(&score).max();
        self.passed.values().filter(|site| Some(score(site)) == highest).collect()
    }
}

fn points(scenario: &Scenario) -> impl Iterator<Item = SmolStr> {
    scenario.faults.iter().filter_map(point_in_code)
}

fn kept<'a>(scenario: &'a Scenario, point: &str) -> Option<&'a CallSite> {
    scenario.regression.sites.iter().find(|site| site.point == point)
}

fn is_same(kept: &CallSite, site: &CallSite) -> bool {
    (&kept.program, kept.act, &kept.functions) == (&site.program, site.act, &site.functions)
}

/// Further functions do not count against a site: the call may have moved into a new one.
fn likeness(kept: &CallSite, site: &CallSite) -> (bool, bool, usize) {
    let common = kept.functions.iter().filter(|name| site.functions.contains(name)).count();
    (site.program == kept.program, site.act == kept.act, common)
}
