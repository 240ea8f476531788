//! Searches for the bug of a regression whose exact run does not show it.

use std::collections::{BTreeMap, BTreeSet};

use wrack_guarantees::sequential::only_observes;
use wrack_history::fault::failpoints::FUNCTION;
use wrack_history::refusal::Refusal;
use wrack_history::{Run, ScenarioKind, SmolStr, Verdict};
use wrack_plain_text::text::name_of;
use wrack_runner::catalogue::DesignEntry;
use wrack_runner::{Case, determinism};
use wrack_scenario::Scenario;
use wrack_scenario::regression::{Notice, Rate, point_in_code};

use super::answers::Answers;
use super::count::{self, detectable_percent};
use super::variations::Variations;

/// The search ends if this many variations do not check the guarantee of the bug, and none does.
const UNCHECKED_MAX: u32 = 4;

/// Replaces a regression by the first variation that shows its bug, unless the exact run does. Its notices say what was
/// tried. `announce` gets a line on the planned variations, of which at most `runs_max` run.
pub fn renew(
    scenario: &mut Scenario,
    design: &DesignEntry,
    runs_max: u32,
    announce: impl Fn(&str),
) {
    let is_searched =
        scenario.kind == ScenarioKind::Regression && scenario.regression.variation.is_none();
    let Some(seed) = scenario.seed.filter(|_| is_searched && design.abilities.repeats) else {
        return;
    };
    let broken = scenario.variants.iter().find(|variant| variant.anomaly.is_some());
    let case = Case { scenario, design, variant: broken.unwrap_or(&scenario.variants[0]) };
    let exact = confirmed(case, seed);
    let mut search = Search::new(case, &exact, runs_max);
    if search.variations.bug.is_in(&exact) {
        let why = search.variations.bug.why_another_counts(&exact);
        scenario.notices.extend(why.map(Notice::Warning));
        return;
    }
    if exact.refusal.is_some() && !lacks_function(scenario, &exact) {
        return;
    }
    *scenario = match search.find(announce) {
        Some((found, run)) => Scenario { notices: search.found(&run), ..found },
        None => {
            let notices = search.not_found();
            // The exact run lacks a verdict if its failpoint is gone, or shrinking has cut its end.
            let valid = search.valid.filter(|_| exact.verdict == Verdict::Unknown);
            let invalid = search.invalid.filter(|_| exact.verdict != Verdict::Invalid);
            Scenario { notices, ..invalid.or(valid).unwrap_or_else(|| scenario.clone()) }
        }
    };
}

/// Whether the function of a failpoint is gone. In a file without a revision, its name may have a typing error.
fn lacks_function(scenario: &Scenario, run: &Run) -> bool {
    let mut points = scenario.faults.iter().filter_map(point_in_code);
    matches!(run.refusal, Some(Refusal::Misnamed(_)))
        && scenario.revision.is_some()
        && points.any(|point| point.starts_with(FUNCTION))
}

/// A whole run. An anomaly after a snapshot is confirmed from a cold start.
fn confirmed(case: Case<'_>, seed: u64) -> Run {
    if case.design.abilities.is_costly { case.until_found(seed) } else { case.tried(seed) }
}

struct Search<'a> {
    case: Case<'a>,
    variations: Variations<'a>,
    runs_max: u32,
    tried: u32,
    /// The variations that did not check the guarantee of the bug.
    unchecked: u32,
    /// The variations with a verdict on the guarantee of the bug. Only they count.
    judged: u32,
    /// The first reason why one had none.
    doubt: Option<String>,
    has_effect: bool,
    answers: Answers,
    /// The first valid variation.
    valid: Option<Scenario>,
    /// The first variation with another anomaly. It runs in the place of the exact run, so that the regression fails.
    invalid: Option<Scenario>,
    /// Other anomalies, each with the command of its first run.
    others: BTreeMap<SmolStr, String>,
}

impl<'a> Search<'a> {
    fn new(case: Case<'a>, exact: &Run, runs_max: u32) -> Self {
        Self {
            case,
            variations: Variations::new(case, exact, confirmed),
            runs_max,
            tried: 0,
            unchecked: 0,
            judged: 0,
            doubt: None,
            has_effect: false,
            answers: Answers::default(),
            valid: None,
            invalid: None,
            others: BTreeMap::new(),
        }
    }

    fn rate(&self) -> Option<Rate> {
        self.case.scenario.regression.rate
    }

    fn lacks_site(&self) -> bool {
        self.variations.sites.lack_one_of(self.case.scenario)
    }

    /// The rate says little about other sites.
    fn needed(&self) -> u32 {
        count::needed(self.rate()).max(if self.lacks_site() { count::DEFAULT } else { 0 })
    }

    fn is_unchecked(&self) -> bool {
        self.judged == 0 && self.unchecked >= UNCHECKED_MAX
    }

    /// Only variations tell whether a call site is gone: the exact run may just not pass it.
    fn find(&mut self, announce: impl Fn(&str)) -> Option<(Scenario, Run)> {
        let usual = count::needed(self.rate());
        announce(&format!("trying {} variations", usual.min(self.runs_max)));
        let found = self.find_among(usual);
        if found.is_some() || !self.goes_on(self.needed()) {
            return found;
        }
        let count = self.needed();
        announce(&format!(
            "none has passed a kept call site: trying {} in all",
            count.min(self.runs_max)
        ));
        self.find_among(count)
    }

    fn goes_on(&self, count: u32) -> bool {
        self.judged < count && self.tried < self.runs_max.min(3 * count) && !self.is_unchecked()
    }

    fn find_among(&mut self, count: u32) -> Option<(Scenario, Run)> {
        while self.goes_on(count) {
            let (scenario, run) = self.variations.next()?;
            self.tried += 1;
            if self.variations.bug.is_in(&run) {
                return Some((scenario, run));
            }
            self.add(scenario, &run);
        }
        None
    }

    fn add(&mut self, scenario: Scenario, run: &Run) {
        match self.variations.bug.verdict(run) {
            None => self.unchecked += 1,
            Some(Verdict::Unknown) => {
                self.doubt = self.doubt.take().or(run.doubts.first().cloned())
            }
            Some(_) => self.judged += 1,
        }
        self.has_effect |= run.faults.iter().any(|fault| fault.effect > 0);
        self.answers.add(self.tried, run);
        for code in &run.foreign {
            self.others.entry(code.clone()).or_insert_with(|| run.replay.clone());
        }
        if run.verdict == Verdict::Valid {
            self.valid.get_or_insert(scenario);
        } else if !run.foreign.is_empty() {
            self.invalid.get_or_insert(scenario);
        }
    }

    fn found(&self, run: &Run) -> Vec<Notice> {
        let bug = &self.variations.bug;
        let anomaly = bug
            .code
            .map_or("an anomaly".into(), |code| format!("the violation of {}", name_of(code)));
        let found = Notice::Found(format!(
            "the exact run does not show {anomaly}; variation {} does, and runs in its place",
            self.tried
        ));
        [found].into_iter().chain(bug.why_another_counts(run).map(Notice::Warning)).collect()
    }

    fn not_found(&self) -> Vec<Notice> {
        let other = |(code, replay): (&SmolStr, &String)| {
            Notice::Warning(format!(
                "a variation has another anomaly, of {}: {replay}",
                name_of(code)
            ))
        };
        let untested = self
            .why_untested()
            .or_else(|| self.why_outdated())
            .map(|why| Notice::Doubt(format!("the regression has not tested its bug: {why}")));
        [untested.unwrap_or_else(|| self.statistics())]
            .into_iter()
            .chain(self.others.iter().map(other))
            .collect()
    }

    fn why_untested(&self) -> Option<String> {
        let Self { tried, judged, case: Case { scenario, .. }, .. } = self;
        let functions = scenario.operations.iter().flatten().map(|operation| &operation.function);
        let changes = BTreeSet::from_iter(functions.filter(|function| !only_observes(function)));
        let bug = &self.variations.bug;
        let broken = changes.iter().find(|function| self.answers.is_broken(function));
        if let Some(code) = bug.code.filter(|_| self.is_unchecked()) {
            Some(format!(
                "{} is not checked any more: promise it again, or add it to this file as a [[guarantee]]",
                name_of(code)
            ))
        } else if *judged < self.needed() && *tried == self.runs_max {
            Some(format!("--max-runs ended it after {tried} of {} variations", self.needed()))
        } else if *judged < self.needed() {
            let why = self.doubt.as_deref().unwrap_or("no reason given");
            Some(format!("only {judged} of {tried} variations had a verdict ({why})"))
        } else if !self.has_effect && scenario.faults.iter().any(|fault| fault.min_effect > 0) {
            Some(format!("no fault had an effect in {tried} variations"))
        } else if let Some(name) = bug.unreached() {
            Some(format!("none of {tried} variations reached the assertion \"{name}\""))
        } else if let Some(function) = broken.filter(|_| scenario.system().is_some()) {
            Some(format!(
                "no kept {function} ended ok, and even without a fault most got an error or no answer"
            ))
        } else if changes.iter().any(|function| self.answers.has_ok(function)) {
            None
        } else {
            changes.first().map(|function| format!("no {function} ended ok in {tried} variations"))
        }
    }

    /// Under other rules, a bug that does not show may be fixed, or may be out of reach.
    fn why_outdated(&self) -> Option<String> {
        let Case { scenario, design, .. } = self.case;
        let kept = scenario.unrepeatable_revision(design.abilities.runs_on_any_engine)?;
        Some(format!(
            "it was kept with revision {kept} of the engine, whose clients and network behaved differently; \
             run `wrack keep` on it with a version that has the bug, or set `revision = {}` if you know that \
             the bug is fixed",
            determinism::revision()
        ))
    }

    fn statistics(&self) -> Notice {
        let (now, percent) = (self.judged, detectable_percent(self.judged));
        let moved =
            if self.lacks_site() { "; a call site is gone, so they tried others" } else { "" };
        let power = format!(
            "{moved}; a bug that shows in {percent} % of them is missed at most once in 100"
        );
        let Some(Rate { failed, variations }) = self.rate() else {
            return Notice::Warning(format!(
                "failed in 0 of {now} variations{power}, but the file has no measured rate: keep it again with the bug"
            ));
        };
        let text = format!(
            "failed in {failed} of {variations} variations when it was kept, in 0 of {now} now"
        );
        match failed {
            0 => Notice::Warning(format!("{text}, so this does not show that the bug is fixed")),
            _ => Notice::Fixed(text + &power),
        }
    }
}
