//! Gives a finding about a worse metric a cause and a command, as a missed SLO has them.
//!
//! Its worst seed runs again, with an SLO that asks for the baseline's value.

use std::path::PathBuf;

use wrack_history::gate::{self, Class, Finding, Gate, Level};
use wrack_plain_text::objective;
use wrack_runner::{Case, Catalogue, result};
use wrack_runs::gate::{Baseline, BaselineGroup, Observed, worse};
use wrack_scenario::{Scenario, with_overrides};

use super::Job;
use super::parts::Placed;
use crate::commands::{files, work};
use crate::exit::Failure;
use crate::results;

impl Job<'_> {
    pub(super) fn explain_metrics(
        &self,
        gate: &mut Gate,
        baseline: &Baseline,
        observed: &[Observed],
        (designs, placed): (&Catalogue, &[Placed]),
    ) -> Result<(), Failure> {
        for (gate::Case { scenario: name, variant, findings, .. }, now) in
            gate.cases.iter_mut().zip(observed)
        {
            let Some((finding, before)) = findings
                .iter_mut()
                .find(|it| it.class == Class::Metric && it.level == Level::Regression)
                .zip(baseline.group(name, variant))
            else {
                continue;
            };
            let swept = swept_scenario(now, designs);
            let mut all = placed
                .iter()
                .flat_map(|(designs, scenarios)| scenarios.iter().map(move |it| (designs, it)))
                .chain(swept.as_ref().map(|it| (designs, it)));
            let Some((designs, scenario)) = all.find(|(_, it)| it.name == *name) else {
                continue;
            };
            let Some(variant) = scenario.variants.iter().find(|it| it.variant == *variant) else {
                continue;
            };
            let case = Case { scenario, design: designs.of(scenario), variant };
            let seeds = self.swept_seeds.clone().unwrap_or_else(|| self.seeds());
            let seed = scenario.seeds(seeds).start + worse::worst_seed(&finding.name, before, now);
            finding.replay = Some(result::command(case, Some(&scenario.whole_seed(seed))));
            if !case.design.abilities.is_costly {
                self.add_cause(finding, (case, seed), before, now, &designs.names())?;
            }
        }
        Ok(())
    }

    fn add_cause(
        &self,
        finding: &mut Finding,
        (case, seed): (Case<'_>, u64),
        before: &BaselineGroup,
        now: &Observed,
        names: &wrack_history::Catalogue,
    ) -> Result<(), Failure> {
        for slo in worse::slos(&finding.name, before, now) {
            let text = with_overrides(&case.scenario.source, &[slo]);
            let Ok(scenario) = &wrack_scenario::read(&case.scenario.path, &text, names) else {
                continue;
            };
            let case = Case { scenario, ..case };
            let mut run = case.run(seed);
            if objective::leading_miss(&run).is_none() {
                continue;
            }
            work::draw(case, &mut run);
            let Some(cause) = objective::cause(&run, 0) else { continue };
            finding.text = format!("{}. Cause: {cause}", finding.text.trim_end_matches('.'));
            finding.replay = Some(result::command(case, Some(&run.whole_seed())));
            let folder = results::folder_of(&run);
            if !self.options.out.join(&folder).exists() {
                results::write(&mut run, &self.options.out.join(&folder))?;
                finding.result = Some(format!("{}/{}/{seed}", run.scenario, run.variant));
            }
            break;
        }
        Ok(())
    }
}

/// The scenario of a group from a stored sweep, if its file is on this machine and says what the sweep ran.
fn swept_scenario(group: &Observed, designs: &Catalogue) -> Option<Scenario> {
    let path = PathBuf::from(&group.path);
    if !group.is_stored || !(path.is_file() || group.is_built_in) {
        return None;
    }
    let all = files::scenarios(&[path], &designs.names()).ok()?;
    all.into_iter().find(|it| it.hash == group.scenario_hash && it.system().is_none())
}
