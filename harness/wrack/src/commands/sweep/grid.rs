//! Decides what a sweep compares, and reads its scenario once for each point.

use std::collections::BTreeSet;

use wrack_history::action::is_action;
use wrack_history::comparison::ComparedKey;
use wrack_history::fault::When;
use wrack_plain_text::text;
use wrack_runner::{Case, Catalogue};
use wrack_runs::tally::comparison::{Grid, GridPoint};
use wrack_scenario::{ALTERNATIVE, Axis, Override, Scenario, axes_in};

use crate::cli;
use crate::commands::system::Placement;
use crate::commands::{added_scenarios, files};
use crate::exit::Failure;
use crate::source::Source;

const AXES_MAX: usize = 2;
const POINTS_MAX: usize = 256;
/// The longest name of a point, in characters. It is the name of a folder.
const NAME_CHARS_MAX: usize = 100;

/// Scenarios with the designs that run them. Each point has its own, because its system can differ under the same name.
pub type Placed = (Catalogue, Vec<Scenario>);

/// The overrides of a sweep.
pub struct Settings {
    /// Those of all runs.
    fixed: Vec<Override>,
    /// The keys with several values.
    axes: Vec<Axis>,
}

impl Settings {
    /// Those of the command line and, for other keys, those of a single scenario.
    ///
    /// Errors: the comparison is too large, or does not fit the other options.
    pub fn new(options: &cli::Sweep, sources: &[Source]) -> Result<Self, Failure> {
        let mut all = axes_of_file(sources)?;
        for given in options.set.axes()? {
            match all.iter_mut().find(|axis| axis.key() == given.key()) {
                Some(axis) => axis.clone_from(given),
                None => all.push(given.clone()),
            }
        }
        let (axes, fixed): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|axis| axis.values().len() > 1);
        if !axes.is_empty() {
            verify_options(options, sources)?;
            verify_axes(&axes)?;
        }
        Ok(Self { fixed: fixed.iter().flat_map(Axis::values).cloned().collect(), axes })
    }

    /// Reads the scenarios of all points. Without a comparison there is one point.
    ///
    /// Errors: the mistakes of the first point that has any.
    pub fn read(
        &self,
        placement: &Placement<'_>,
        sources: &[Source],
        designs: &Catalogue,
    ) -> Result<Vec<Placed>, Failure> {
        let (mut all, mut names) = (Vec::new(), BTreeSet::new());
        for overrides in self.points() {
            let mut placement = placement.clone();
            let scenarios = placement.scenarios(sources.to_vec(), &overrides, designs)?;
            let (designs, mut scenarios) = placement.place(designs, scenarios)?;
            if self.axes.is_empty() {
                added_scenarios::add(&mut scenarios, sources, &overrides, &designs.names())?;
            } else if let [scenario] = &mut scenarios[..] {
                let name = distinct_name(self.compared(scenario), &mut names);
                scenario.name += &format!("/{name}");
            }
            all.push((designs, scenarios));
        }
        Ok(all)
    }

    /// The overrides of each point. The compared ones come last.
    fn points(&self) -> Vec<Vec<Override>> {
        self.axes.iter().fold(vec![self.fixed.clone()], |points, axis| {
            let longer = |point: Vec<Override>| {
                axis.values()
                    .iter()
                    .map(move |value| point.iter().chain([value]).cloned().collect())
            };
            points.into_iter().flat_map(longer).collect()
        })
    }

    /// The value of a point on each axis. Those of its scenario have no secrets.
    fn compared<'a>(&self, scenario: &'a Scenario) -> &'a [Override] {
        &scenario.overrides[scenario.overrides.len() - self.axes.len()..]
    }

    /// The comparison whose points are these cases, if it is one.
    pub fn grid(&self, cases: &[Case<'_>]) -> Option<Grid> {
        let first = cases.first().filter(|_| !self.axes.is_empty())?;
        let points = Vec::from_iter(cases.iter().map(|case| self.point(*case)));
        let mut stride = points.len();
        let axes = self.axes.iter().enumerate().map(|(index, axis)| {
            let count = axis.values().len();
            stride /= count;
            let values = (0..count).map(|place| points[place * stride].values[index].clone());
            ComparedKey {
                key: axis.key(),
                values: values.collect(),
                magnitudes: axis.magnitudes(),
                subject: subject(axis, cases),
            }
        });
        Some(Grid {
            title: first.scenario.title.clone(),
            story: first.scenario.story.clone(),
            axes: axes.collect(),
            notes: self.notes(cases),
            points,
        })
    }

    fn point(&self, Case { scenario, design, variant }: Case<'_>) -> GridPoint {
        let compared = self.compared(scenario);
        let mut titled = scenario.alternatives.iter().filter(|one| one.title != one.name);
        let chosen = titled.find(|one| compared.contains(&Override::alternative(&one.name)));
        let is_broken = design.info.variant(&variant.variant).is_some_and(|info| info.broken);
        GridPoint {
            values: compared.iter().map(Override::value).collect(),
            title: chosen.map(|one| one.title.clone()),
            may_break: is_broken,
            beyond_model: scenario.beyond_model,
            is_real: scenario.system().is_some(),
        }
    }

    fn notes(&self, cases: &[Case<'_>]) -> Vec<String> {
        let scenarios = || cases.iter().map(|case| case.scenario);
        let mut notes = BTreeSet::from_iter(scenarios().flat_map(Scenario::outranked_overrides));
        let compares = |section| self.axes.iter().any(|axis| axis.values()[0].section() == section);
        let first = cases[0].scenario;
        let fixed = &first.overrides[..first.overrides.len() - self.axes.len()];
        if !fixed.is_empty() {
            let fixed = Vec::from_iter(fixed.iter().map(Override::to_string));
            notes.insert(format!("all configurations use {}", text::list(&fixed)));
        }
        if !compares("fault") && scenarios().all(|it| it.faults == first.faults) {
            notes.extend(faults_of(first));
        }
        let differences = [
            (
                "workload",
                "workloads, or defaults of `workload.mix`",
                scenarios().any(|it| it.workload != first.workload),
            ),
            (
                "client",
                "client settings",
                scenarios().any(|it| it.client != first.client && it.design != first.design),
            ),
            ("phases", "durations", scenarios().any(|it| it.phases != first.phases)),
            ("slo", "SLOs", scenarios().any(|it| it.slos != first.slos)),
        ];
        for (section, what, differs) in differences {
            if differs && compares(ALTERNATIVE) && !compares(section) {
                notes.insert(format!("the alternatives have different {what}"));
            }
        }
        notes.into_iter().collect()
    }
}

/// What a key belongs to, where the key does not say: the kind of `fault.0`, the metric of `slo.0`, or `design` if each
/// alternative is a different design. `None` if that differs between the configurations.
fn subject(axis: &Axis, cases: &[Case<'_>]) -> Option<String> {
    let key = axis.key();
    if key == ALTERNATIVE {
        let designs = BTreeSet::from_iter(cases.iter().map(|case| case.design.info.name));
        return (designs.len() == axis.values().len()).then(|| "design".into());
    }
    let mut parts = key.split('.');
    let section = parts.next()?;
    let index: usize = parts.next()?.parse().ok()?;
    let mut subjects = cases.iter().map(|case| entry_name(case.scenario, section, index));
    let first = subjects.next()?;
    if subjects.all(|other| other == first) { first } else { None }
}

/// `partition`, or `partition #2` if the scenario has several.
fn entry_name(scenario: &Scenario, section: &str, index: usize) -> Option<String> {
    let names = match section {
        "fault" => {
            Vec::from_iter(scenario.faults.iter().map(|scheduled| scheduled.fault.kind.as_str()))
        }
        "slo" => Vec::from_iter(scenario.slos.iter().map(|slo| slo.metric.name())),
        _ => return None,
    };
    let name = names.get(index)?;
    if names.iter().filter(|other| *other == name).count() == 1 {
        return Some(name.to_string());
    }
    let number = names[..=index].iter().filter(|other| *other == name).count();
    Some(format!("{name} #{number}"))
}

/// What a single scenario compares. Of several, each runs as it is written.
fn axes_of_file(sources: &[Source]) -> Result<Vec<Axis>, Failure> {
    if let [only] = sources {
        return Ok(axes_in(&files::text(only)?));
    }
    for source in sources {
        if !axes_in(&files::text(source)?).is_empty() {
            errln!(
                "{} runs without its comparison: sweep it alone for that",
                source.path().display()
            );
        }
    }
    Ok(Vec::new())
}

fn verify_options(options: &cli::Sweep, sources: &[Source]) -> Result<(), Failure> {
    let why = match () {
        () if sources.len() > 1 => "takes one scenario: name one of them",
        () if options.variant == "all" => {
            "runs one variant in each configuration: compare them with --set variant=A,B"
        }
        () if options.guided => "needs the same seeds in each configuration: leave out --guided",
        () if options.stop_early => "needs whole runs: leave out --stop-early",
        () => return Ok(()),
    };
    Err(Failure::usage(format!("a comparison {why}, or give each key one value with --set")))
}

fn verify_axes(axes: &[Axis]) -> Result<(), Failure> {
    if let Some(setting) = axes.iter().find_map(Axis::repeated) {
        return Err(Failure::input(format!(
            "{setting} repeats another value of the comparison: remove it"
        )));
    }
    if axes.iter().any(|axis| axis.key() == "seed") {
        return Err(Failure::input(
            "all configurations of a comparison have the same seeds: use --seeds",
        ));
    }
    let sizes = axes.iter().map(|axis| format!("{} values of {}", axis.values().len(), axis.key()));
    let sizes = Vec::from_iter(sizes).join(" × ");
    if axes.len() > AXES_MAX {
        return Err(Failure::input(format!(
            "a comparison has at most {AXES_MAX} keys, but this is {sizes}: give the others one value with --set"
        )));
    }
    match axes.iter().map(|axis| axis.values().len()).product() {
        0..=POINTS_MAX => Ok(()),
        count => Err(Failure::input(format!(
            "a comparison has at most {POINTS_MAX} configurations, but {sizes} are {count}: try fewer values, and then a narrower range"
        ))),
    }
}

/// A name that is safe for a folder, and that no other point has, even where case is ignored: `design.lease=5s`.
fn distinct_name(compared: &[Override], taken: &mut BTreeSet<String>) -> String {
    let whole = Vec::from_iter(compared.iter().map(Override::to_string)).join(",");
    let safe =
        |it: char| if it.is_ascii_alphanumeric() || "=,.+-%".contains(it) { it } else { '_' };
    let name = String::from_iter(whole.chars().map(safe).take(NAME_CHARS_MAX));
    let mut candidates =
        [name.clone()].into_iter().chain((2..).map(|number| format!("{name}-{number}")));
    candidates.find(|one| taken.insert(one.to_lowercase())).expect("there are enough numbers")
}

/// `all configurations run under slow-worker of payments at 5 s for 10 s`.
fn faults_of(scenario: &Scenario) -> Option<String> {
    const FAULTS_MAX: usize = 3;
    let faults =
        scenario.faults.iter().filter(|entry| !is_action(&entry.fault.kind)).map(|entry| {
            let target = entry.fault.settings.0.get("target").map(|target| format!(" of {target}"));
            let mut words = format!("{}{}", entry.fault.kind, target.unwrap_or_default());
            if let When::At(ns) = entry.when {
                words += &format!(" at {}", text::short_duration(ns));
            }
            words
                + &entry
                    .lasts_ns
                    .map(|ns| format!(" for {}", text::short_duration(ns)))
                    .unwrap_or_default()
        });
    let faults = text::first_few(faults, FAULTS_MAX);
    (!faults.is_empty()).then(|| format!("all configurations run under {}", text::list(&faults)))
}
