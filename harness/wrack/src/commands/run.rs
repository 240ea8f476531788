//! `wrack run`: runs scenarios, and stores and prints the results.

mod rehearsal;

use std::fmt::Write as _;
use std::path::PathBuf;

use wrack_history::gameday::Standing;
use wrack_history::served::{Demand, Pacing};
use wrack_history::{Run, Verdict};
use wrack_plain_text::document::{Document, Line, Tone};
use wrack_plain_text::headline::Headline;
use wrack_plain_text::{human, running, traffic};
use wrack_reports::Links;
use wrack_runner::{Case, Catalogue, lack_of_memory};
use wrack_runs::group::{Group, GroupSummary};
use wrack_runs::pipeline::{Executed, Plan};
use wrack_scenario::Scenario;
use wrack_store::summary::{RunSummary, Summary};

use super::system::Placement;
use super::work::{self, Terms, Work, unless_interrupted};
use super::{files, with_engine};
use crate::cli::{self, Format, Keep};
use crate::exit::{Exit, Failure, headline, objectives, outcome, shortfalls};
use crate::output::{self, Kind, print, show, show_diagnostic};
use crate::results;

/// The largest number of unexpected runs that are stored for one variant of a scenario.
const STORED_FAILURES_MAX: usize = 10;

/// Runs the selected variants and seeds of all scenarios.
pub fn run(designs: &Catalogue, options: &cli::Run) -> Result<Exit, Failure> {
    super::limit_jobs(options.jobs)?;
    let designs = &with_engine(designs, options.on.engine)?;
    let paths = &options.scenarios.paths;
    let mut placement = Placement::new(designs, &options.running, paths, &options.out)?;
    placement.names_timers = true;
    let mut scenarios =
        placement.scenarios(placement.sources(paths, designs)?, &options.set.single()?, designs)?;
    for scenario in &mut scenarios {
        scenario.start_with(options.seed.as_ref());
    }
    let (designs, mut scenarios) = placement.place(designs, scenarios)?;
    if options.seed.is_none() && !options.rehearse {
        files::renew(&mut scenarios, &designs);
    }
    let cases = cases(&designs, &scenarios, &options.variant)?;
    let seeds = cases.iter().map(|case| (*case, options.seeds_of(case.scenario)));
    let _claim = output::claim_seeds(&options.out, seeds)?;
    if options.rehearse {
        for case in cases {
            rehearsal::rehearse(case, options.seeds_of(case.scenario).start)?;
        }
        return Ok(Exit::AsExpected);
    }
    let planned = |case: &Case<'_>| options.seeds_of(case.scenario).count() as u64;
    let runs = cases.iter().map(planned).fold(0, u64::saturating_add);
    if options.seed.is_none() {
        files::print_fixed_seeds(cases.iter().map(|case| case.scenario));
    }
    let mut work = Work::begin(Terms { runs: Some(runs), ..Terms::default() });
    let mut summary = Summary::default();
    let mut standings = Vec::new();
    for case in cases {
        if options.verbose && !work.is_over() {
            errln!("{}", defaults(case.scenario));
        }
        if runs > 1 {
            super::timers::note(case.scenario, case.design);
        }
        let mut store = ResultStore::new(options, case, runs == 1);
        let plan = Plan::new(case, options.seeds_of(case.scenario));
        let mut tally = plan.tally();
        for executed in work.execute(&plan) {
            let Some(Executed { record, run, .. }) = unless_interrupted(executed)? else { break };
            results::remove_outdated(&run, &options.out)?;
            let standing = tally.add(&record);
            summary.runs.push(RunSummary::new(&run, None));
            store.add(run, standing, summary.runs.len() - 1)?;
        }
        tally.compare_with(planned(&case));
        let group = tally.conclusion();
        store.finish(&mut summary)?;
        summary.groups.push(GroupSummary::from(&group));
        standings.push(group.standing());
        if options.format == Format::Human && group.seeds > 0 {
            show(store.text_of(&group, &tally.system_notes()))?;
        }
    }
    output::write_json(&options.out.join("summary.json"), Kind::Summary, &summary)?;
    if options.format == Format::Json {
        let json = serde_json::to_string_pretty(&summary).expect("a summary is plain data");
        print(json + "\n")?;
    }
    output::index::of_run(options, &summary, &standings)?;
    work.verify_uninterrupted()?;
    Ok(standings.into_iter().max().unwrap_or_default().into())
}

/// Every scenario with its variant of this name, or with all its variants for `all`.
///
/// Scenarios without the variant are skipped with a message, because a regression may contain only the broken variant.
/// Errors: no scenario has the variant, one contains a running system and the command does not support that, or one
/// needs more memory than the process can get.
pub(super) fn cases<'a>(
    designs: &'a Catalogue,
    scenarios: &'a [Scenario],
    wanted: &str,
) -> Result<Vec<Case<'a>>, Failure> {
    let mut cases = Vec::new();
    let mut without = Vec::new();
    for scenario in scenarios {
        let (known, wanted) = (scenario.variants.iter(), scenario.variant_for(wanted));
        let before = cases.len();
        let selected = known.filter(|variant| wanted == "all" || variant.variant == wanted);
        let is_placed = designs.get(&scenario.design).is_some_and(|one| one.abilities.is_black_box);
        if scenario.system().is_some() && !is_placed {
            let message =
                "only run, sweep, gate and gameday run support the running system in this file";
            return Err(Failure::usage(format!("{}: {message}", scenario.path)));
        }
        if let Some(why) = lack_of_memory(scenario) {
            return Err(Failure::input(format!("{}: {why}", scenario.path)));
        }
        let design = designs.of(scenario);
        cases.extend(selected.map(|variant| Case { scenario, design, variant }));
        if cases.len() == before {
            let names: Vec<_> = scenario.variants.iter().map(|v| v.variant.as_str()).collect();
            let names = names.join(", ");
            let path = &scenario.path;
            let is_broken = design.info.variant(wanted).is_some_and(|info| info.broken);
            let hint = (is_broken && scenarios.len() == 1)
                .then(|| format!("; to run it anyway, use --set variant={wanted}"));
            let hint = hint.unwrap_or_default();
            without.push(format!("{path} has no variant \"{wanted}\": it has {names}{hint}"));
        }
    }
    if cases.is_empty() && !without.is_empty() {
        return Err(Failure::usage(without.join("\n")));
    }
    for one in without {
        notice!("skipped: {one}");
    }
    Ok(cases)
}

/// Selects the runs of one variant that are stored in full, and writes them.
struct ResultStore<'a> {
    options: &'a cli::Run,
    /// Repeats a stored run to draw its picture.
    case: Case<'a>,
    /// The run to store if no other is stored: the first run, or the first with the expected anomaly. The number is its
    /// index in the summary.
    example: Option<(Run, usize)>,
    /// Whether a stored run, or the example, shows the expected anomaly.
    found: bool,
    /// The number of unexpected runs, up to the maximum.
    failures: usize,
    /// Folder, run and index in the summary.
    written: Vec<(PathBuf, Run, usize)>,
    /// Whether the command has only one run.
    is_single: bool,
    /// The worst result so far, and whether it has an anomaly.
    worst: (Standing, bool),
    /// The description of the only run, or else of the first run with the worst result that is not as expected.
    text: Option<Document>,
    /// What to do next with the only run.
    ending: Document,
    /// A line about the first run whose clients could not keep the rate.
    too_fast: Option<String>,
    /// The notes of the first simulated run that has any, such as why a clock fault had no effect.
    design_notes: String,
}

impl<'a> ResultStore<'a> {
    fn new(options: &'a cli::Run, case: Case<'a>, is_single: bool) -> Self {
        let worst = (Standing::AsExpected, true);
        Self {
            options,
            case,
            example: None,
            found: false,
            failures: 0,
            written: Vec::new(),
            is_single,
            worst,
            text: None,
            ending: Document::default(),
            too_fast: None,
            design_notes: String::new(),
        }
    }

    /// Adds a run; `index` is its position in the summary.
    fn add(&mut self, mut run: Run, standing: Standing, index: usize) -> Result<(), Failure> {
        self.too_fast = self.too_fast.take().or_else(|| too_fast(&run));
        if self.design_notes.is_empty() && !self.case.design.abilities.is_black_box {
            let line = |note| format!("  seed {}: {note}\n", run.whole_seed());
            self.design_notes = running::notes(&run).into_iter().map(line).collect();
        }
        let result = (standing, run.verdict == Verdict::Invalid);
        let is_worst = result > self.worst;
        self.worst = self.worst.max(result);
        let failure =
            is_worst || standing != Standing::AsExpected && self.failures < STORED_FAILURES_MAX;
        self.failures += usize::from(failure);
        let is_stored = match self.options.keep {
            Some(Keep::All) => true,
            Some(Keep::Failures) => failure,
            None => failure || self.is_single,
            Some(Keep::None) => false,
        };
        if is_stored || (self.is_single || is_worst) && Headline::of(&run) >= Headline::Missed {
            work::draw(self.case, &mut run);
        }
        if self.is_single || is_worst {
            self.describe(&run, is_stored);
        }
        if is_stored {
            return self.write(run, index);
        }
        if self.options.keep.is_none() && (self.example.is_none() || run.found() && !self.found) {
            self.found = run.found();
            self.example = Some((run, index));
        }
        Ok(())
    }

    fn write(&mut self, mut run: Run, index: usize) -> Result<(), Failure> {
        let folder = results::folder_of(&run);
        results::write(&mut run, &self.options.out.join(&folder))?;
        self.found |= run.found();
        self.written.push((
            folder,
            Run {
                history: Default::default(),
                picture: Default::default(),
                chart_data: None,
                ..run
            },
            index,
        ));
        Ok(())
    }

    fn describe(&mut self, run: &Run, is_stored: bool) {
        let report = self.options.out.join(results::folder_of(run)).join("report.html");
        let report = is_stored.then(|| report.display().to_string());
        let links = Links { report: report.as_deref(), replay: Some(&run.replay) };
        self.ending = human::ending(&links);
        let mut text = match (self.is_single, self.options.verbose) {
            (false, _) => human::of_group(run, &links),
            (true, true) => human::verbose(run),
            (true, false) => human::standard(run),
        };
        if self.is_single
            && self.options.format == Format::Human
            && let Some(cause) = work::explain_exit(self.case, run)
        {
            text.blank();
            text.push(Line::styled(Tone::Strong, "first exit"));
            text.append(cause.indented());
        }
        self.text = Some(text);
    }

    /// Writes the example, and adds the folders of all stored runs to the summary.
    fn finish(&mut self, summary: &mut Summary) -> Result<(), Failure> {
        if let Some((mut run, index)) = self.example.take() {
            work::draw(self.case, &mut run);
            // A group can fail although each run is as expected, such as when too few show the anomaly.
            if self.text.is_none() {
                self.describe(&run, true);
            }
            self.write(run, index)?;
        }
        for (folder, run, index) in &self.written {
            summary.runs[*index] = RunSummary::new(run, Some(folder));
        }
        Ok(())
    }

    /// The result of all seeds, with its reasons and SLOs. A failure lists the SLOs that it met only with `--verbose`.
    fn group_summary(&self, group: &Group) -> Document {
        let mut summary = GroupSummary::from(group);
        let mut document = Document::default();
        if self.case.design.abilities.is_black_box {
            let system = self.case.design.info.name;
            let result = format!(" {} on {system}: {}", group.scenario, outcome(&summary, "runs"));
            document.push(Line::from(group.standing()).text(result).hang_at(2));
            document.extend(summary.reasons.iter().map(|reason| format!("  {reason}")));
        } else {
            document.push(headline(&summary, group.standing()));
            document.append(shortfalls(&summary));
        }
        if group.standing() == Standing::NotAsExpected && !self.options.verbose {
            summary.objectives.retain(|slo| slo.met < group.seeds || slo.miss_expected);
        }
        // The text of a single run has the same notes.
        if self.is_single {
            summary.notes.clear();
            summary.account.entries.clear();
        }
        document.append(objectives(&summary));
        document
    }

    /// What is printed for the group of these runs.
    fn text_of(self, group: &Group, system_notes: &str) -> Document {
        let mut summary = self.group_summary(group);
        let mut text = self.text.unwrap_or_default();
        if !self.is_single {
            summary.append(self.too_fast.unwrap_or_default() + &self.design_notes + system_notes);
            if group.standing() != Standing::AsExpected {
                summary.append(text);
            }
            return summary;
        }
        let is_cut_short = self.case.variant.anomaly.is_some() && group.unknown() > 0;
        let needs_more_seeds = group.share_standing() != Standing::AsExpected;
        // The text of a run does not know what only all seeds together can show.
        if is_cut_short || needs_more_seeds || group.standing() != self.worst.0 {
            text.blank();
            text.append(summary);
        }
        text.append(self.ending);
        text
    }
}

/// The line about clients that could not keep the rate. If there are objectives, they say so instead.
fn too_fast(run: &Run) -> Option<String> {
    let is_untold = Demand::pacing_of(run) == Some(Pacing::TooFast) && run.slos.is_empty();
    let (_, why) = is_untold.then(|| traffic::pace(run))??;
    Some(format!("  seed {}: {why}\n", run.whole_seed()))
}

/// Prints why a group is not as expected, for commands whose tables do not show it.
pub(super) fn explain(group: &Group) {
    if group.standing() != Standing::AsExpected {
        let summary = GroupSummary::from(group);
        show_diagnostic(headline(&summary, group.standing()));
        show_diagnostic(shortfalls(&summary));
    }
}

/// The default values that the scenario uses.
fn defaults(scenario: &Scenario) -> String {
    let mut text = format!("{}: defaults for the keys that it omits\n", scenario.path);
    for (key, value) in &scenario.defaults {
        writeln!(text, "  {key} = {value}").expect("writing to a string succeeds");
    }
    text
}

#[cfg(test)]
mod tests {
    use wrack_history::Verdict;
    use wrack_runs::group::Group;
    use wrack_runs::tally::RunRecord;

    use super::outcome;

    #[test]
    fn an_anomaly_of_a_running_system_is_counted_over_all_runs() {
        let group = |expected: &str, anomalies: &[u64]| {
            let mut group = Group::new("cut-off", "reference", expected, 0);
            for run in 0..20 {
                let is_broken = anomalies.contains(&run);
                let verdict = if is_broken { Verdict::Invalid } else { Verdict::Valid };
                let found = is_broken && expected == "LIN";
                let foreign = if is_broken && !found { vec!["LIN".into()] } else { Vec::new() };
                group.add(&RunRecord { verdict, found, foreign, ..RunRecord::default() });
            }
            outcome(&(&group).into(), "runs")
        };
        assert_eq!(
            group("valid", &[3, 7, 8]),
            "linearizable violated in 3 of 20 runs; valid in 17 of 20 runs"
        );
        assert_eq!(group("LIN", &[3]), "linearizable violated in 1 of 20 runs, as expected");
        assert_eq!(group("valid", &[]), "valid in 20 of 20 runs");
    }
}
