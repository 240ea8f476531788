//! Repeats the run of a stored result.

mod changed;

use std::path::Path;

use wrack_history::fault::ResolvedFault;
use wrack_history::{Run, ScenarioKind, ScheduledFault, shell};
use wrack_plain_text::{summary, text};
use wrack_runner::catalogue::DesignEntry;
use wrack_runner::{Case, Catalogue, determinism, engines, swarm};
use wrack_runs::search::shrink::{Goal, NoStory};
use wrack_scenario::system::Time;
use wrack_scenario::{
    Abilities, Diagnostics, Expectation, Given, Scenario, System, appended_overrides,
};

use super::system::{again, changed_programs, system_of};
use super::{files, with_engine};
use crate::cli::OnAgain;
use crate::exit::Failure;
use crate::results;
use crate::source::Source;

/// A stored result, and what is needed to repeat its run.
#[derive(Clone)]
pub struct Rerun {
    /// The stored result.
    pub result: Run,
    /// The scenario from the result, or from its current file. If it has a `[swarm]`, it contains the faults and
    /// settings that were drawn for the seed.
    pub scenario: Scenario,
    /// The designs on the engine of the result, or on the engine from the command line.
    pub designs: Catalogue,
}

impl Rerun {
    /// Reads a result with its scenario. With `current_file`, the scenario file replaces the copy in the result.
    pub fn read(
        folder: &Path,
        designs: &Catalogue,
        current_file: bool,
        on: OnAgain,
    ) -> Result<Self, Failure> {
        Self::of(results::read(folder)?, folder, designs, current_file, on)
    }

    /// The unchanged scenario of a result that was already read from this folder.
    pub fn of(
        result: Run,
        folder: &Path,
        designs: &Catalogue,
        current_file: bool,
        on: OnAgain,
    ) -> Result<Self, Failure> {
        if can_only_be_judged(&result) {
            let message = "a running system cannot be repeated: `wrack replay` judges its stored history again";
            return Err(Failure::usage(shell::named(message)));
        }
        if result.scenario_source.is_empty() {
            let message = "the result contains no scenario, so its run cannot be repeated";
            return Err(Failure::input(format!("{}: {message}", folder.display())));
        }
        // A system brings its engine with it.
        let is_chosen = Abilities::of_engine(&result.engine).is_none_or(|it| it.runs_on_any_engine);
        let name = if is_chosen { &result.engine } else { engines::SIM.name };
        let engine = on.engine.or_else(|| engines::find(name)).ok_or_else(|| {
            let (folder, engine) = (folder.display(), &result.engine);
            Failure::input(format!("{folder}: unknown engine \"{engine}\""))
        })?;
        let designs = with_engine(designs, engine)?;
        let path = Path::new(&result.scenario_path);
        let source = match current_file && path.is_file() {
            true => current_text(&result, &designs)?,
            false => result.scenario_source.clone(),
        };
        let scenario = scenario_of(&result, &source, &designs)?;
        let (designs, scenario) = again(&designs, scenario, Some(&result))?;
        if !current_file && let Some(path) = changed_files(path, &result, &designs) {
            errln!("{path} has changed: using the copy in the result (--force uses the file)");
        }
        for name in changed_programs(&result, &scenario) {
            errln!("{name} is not what the result was made with, so the run can differ");
        }
        let mut scenario = Scenario { branches: result.branches.clone(), ..scenario };
        scenario.migrate_from(result.revision);
        scenario.regression.stretches |=
            scenario.kind == ScenarioKind::Search && scenario.system().is_some();
        let design = designs.of(&scenario);
        let scenario = swarm::draw(&scenario, design, result.seed).into_owned();
        Ok(Self { result, scenario, designs })
    }

    /// Demands an effect of the faults that had one, and removes the others. A valid run can become unknown by that.
    pub fn with_effective_faults(mut self) -> Result<Self, Failure> {
        let had_effect = |entry: &ScheduledFault| {
            let occurrences = entry.occurrence..entry.occurrence + entry.times;
            let is_it = |fault: &&ResolvedFault| {
                fault.id == entry.id && occurrences.contains(&fault.occurrence)
            };
            self.result.faults.iter().filter(is_it).any(|fault| fault.effect > 0)
        };
        for fault in &mut self.scenario.faults {
            fault.min_effect = fault.min_effect.max(u64::from(had_effect(fault)));
        }
        // The run can need the others, because even a fault without an effect can change the timing.
        let mut without = self.scenario.clone();
        without.faults.retain(|fault| fault.min_effect > 0);
        let case = Case { scenario: &without, design: self.design(), variant: self.variant()? };
        if without.faults.len() < self.scenario.faults.len()
            && case.tried(self.result.seed).trace_hash == self.result.trace_hash
        {
            self.scenario = without;
        }
        Ok(self)
    }

    pub fn variant(&self) -> Result<&Expectation, Failure> {
        variant(&self.scenario, &self.result.variant)
    }

    /// The design of the result, with its engine.
    pub fn design(&self) -> &DesignEntry {
        self.designs.of(&self.scenario)
    }

    /// The anomaly to reproduce.
    pub fn goal(&self) -> Option<Goal> {
        let result = &self.result;
        let kept = self.scenario.regression.anomaly.as_ref();
        let same = result.anomalies().find(|anomaly| Some(&anomaly.code) == kept);
        let anomaly = same.or_else(|| summary::pursued(result))?;
        let (variant, seed) = (result.variant.as_str().into(), result.seed);
        Some(Goal { variant, seed, code: anomaly.code.clone() })
    }

    /// The message if no scenario with explicit operations reproduces the anomaly.
    ///
    /// Errors: Wrack cannot read the scenario that it wrote.
    pub fn not_reproduced(&self, goal: &Goal, why: &NoStory) -> Result<String, Failure> {
        let (name, seed) = (text::name_of(&goal.code), goal.seed);
        let run = format!("{}, seed {seed}", text::case(&self.result.scenario, &goal.variant));
        match why {
            NoStory::NotReproduced => {
                if self.design().abilities.has_smoke_test {
                    // A system that does not start reproduces nothing.
                    let (scenario, design, variant) =
                        (&self.scenario, self.design(), self.variant()?);
                    super::system::smoke_test_for_sweep(
                        wrack_runner::Case { scenario, design, variant },
                        seed,
                    )?;
                }
                let older = revision_change(&self.result).map(|why| format!("; {why}"));
                let older = older.unwrap_or_default();
                Ok(format!("the violation of {name} was not reproduced: {run}{older}"))
            }
            NoStory::Lost => Ok(format!(
                "the violation of {name} was reproduced, but not by a scenario with the explicit \
                 operations and faults of the run: {run}"
            )),
            NoStory::Unreadable(diagnostics) => {
                errln!("{}", diagnostics.render(true));
                Err(Failure::bug("the scenario that was written for the run has errors"))
            }
        }
    }
}

/// Whether a result comes from processes that would do something else in another run.
pub fn can_only_be_judged(result: &Run) -> bool {
    Abilities::of_engine(&result.engine).is_some_and(|it| it.is_black_box && !it.repeats)
}

/// The text that the scenario file of a result has now, with the settings of the result's command line.
fn current_text(result: &Run, designs: &Catalogue) -> Result<String, Failure> {
    let file = Source::File(result.scenario_path.as_str().into());
    let text = files::scenario_text(&file, &designs.names())?;
    let settings = appended_overrides(&result.scenario_source);
    Ok(if text.ends_with(settings) { text } else { text + settings })
}

/// The files by which the scenario differs from the copy in the result, if it still exists.
fn changed_files(path: &Path, result: &Run, designs: &Catalogue) -> Option<String> {
    path.is_file().then_some(())?;
    let (names, system) = (designs.names(), system_of(result, designs).ok().flatten());
    let read = |text: String| {
        wrack_scenario::read_for(
            &result.scenario_path,
            &text,
            &names,
            given(result, system.as_ref()),
        )
        .ok()
    };
    let now = current_text(result, designs).ok().and_then(read);
    now.as_ref().is_none_or(|now| now.hash != result.scenario_hash).then(|| {
        let text = now.as_ref().map(Scenario::source_for_results);
        changed::names(path, &result.scenario_source, text.as_deref())
    })
}

/// The reason why the seed may give another run now: another revision of the engine wrote the result.
pub fn revision_change(result: &Run) -> Option<String> {
    let (then, now) = (result.revision, determinism::revision());
    let what = "the same seed may now give another run";
    (then != now).then(|| {
        format!(
            "revision {then} of the engine wrote the result, and this is revision {now}: {what}"
        )
    })
}

pub fn variant<'a>(scenario: &'a Scenario, name: &str) -> Result<&'a Expectation, Failure> {
    let found = scenario.variants.iter().find(|variant| variant.variant == name);
    found.ok_or_else(|| {
        let names: Vec<_> = scenario.variants.iter().map(|v| v.variant.as_str()).collect();
        let names = names.join(", ");
        Failure::usage(format!("{} has no variant \"{name}\": it has {names}", scenario.path))
    })
}

/// Reads a scenario, and prints all errors in it.
pub fn read_scenario(path: &str, text: &str, designs: &Catalogue) -> Result<Scenario, Failure> {
    read_for(path, text, designs, Given::default())
}

/// Reads the scenario of a result, or a newer text of it, for the system that the result has.
pub fn scenario_of(result: &Run, text: &str, designs: &Catalogue) -> Result<Scenario, Failure> {
    let system = system_of(result, designs)?;
    let mut scenario =
        read_for(&result.scenario_path, text, designs, given(result, system.as_ref()))?;
    if result.scenario_kind == ScenarioKind::Search {
        scenario.kind = ScenarioKind::Search;
    }
    Ok(scenario)
}

/// The system of a result with the time in which it ran, which the command line may have chosen.
pub fn given<'a>(result: &Run, system: Option<&'a System>) -> Given<'a> {
    let time = if result.not_deterministic { Time::Real } else { Time::Virtual };
    Given { system, time: Some(time), is_stored: true }
}

fn read_for(
    path: &str,
    text: &str,
    designs: &Catalogue,
    given: Given<'_>,
) -> Result<Scenario, Failure> {
    wrack_scenario::read_for(path, text, &designs.names(), given)
        .map_err(|diagnostics| has_errors(path, &diagnostics))
}

/// Prints the errors of a scenario.
pub fn has_errors(path: &str, diagnostics: &Diagnostics) -> Failure {
    errln!("{}", diagnostics.render(true));
    Failure::input(format!("{path}: the scenario has errors"))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use wrack_history::Verdict;
    use wrack_runner::Case;

    use super::{Catalogue, OnAgain, Rerun, files};

    #[test]
    fn a_valid_run_with_short_faults_is_valid_again() {
        let designs = Catalogue::builtin();
        let scenario = &files::scenarios(&["search/raft".into()], &designs.names()).unwrap()[0];
        let variant = super::variant(scenario, "reference").unwrap();
        let case = Case { scenario, design: designs.of(scenario), variant };
        let on = OnAgain { engine: None };
        let rerun = Rerun::of(case.run(1), Path::new(""), &designs, false, on).unwrap();
        let again = Case { scenario: &rerun.scenario, ..case }.run(1);
        assert_eq!((rerun.result.verdict, again.verdict), (Verdict::Valid, Verdict::Valid));
    }
}
