//! Reads the arguments of `--skip`: earlier sweeps, gate baselines and guarantees.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use wrack_history::gate::Problem;
use wrack_history::{Catalogue, SmolStr, shell};
use wrack_runner::Case;
use wrack_runs::gate::Baseline;
use wrack_runs::gate::names;
use wrack_runs::tally::{KnownFinding, KnownFindings};
use wrack_store::sweep::{PLAN, Stored};

use crate::exit::Failure;
use crate::output::read_text;

/// The findings to skip, by the index of their case.
pub fn read(
    arguments: &[PathBuf],
    cases: &[Case<'_>],
    catalogue: &Catalogue,
) -> Result<BTreeMap<usize, KnownFindings>, Failure> {
    let mut skipped = BTreeMap::<_, KnownFindings>::new();
    for argument in arguments {
        let source = Source::read(argument, catalogue)?;
        let mut has_effect = false;
        for (group, case) in cases.iter().enumerate() {
            let mut expected = case.variant.consequences();
            expected.extend(case.variant.anomaly.clone());
            for finding in source.findings(*case, catalogue) {
                if finding.code().is_none_or(|code| !expected.contains(code)) {
                    skipped.entry(group).or_default().0.insert(finding);
                    has_effect = true;
                }
            }
        }
        if !has_effect {
            errln!(
                "warning: --skip {} has no effect: it identifies no unexpected finding of these scenarios and variants",
                argument.display()
            );
        }
    }
    Ok(skipped)
}

enum Source {
    Sweep(Box<Stored>),
    Baseline(Baseline),
    Guarantee(SmolStr),
}

impl Source {
    fn read(argument: &Path, catalogue: &Catalogue) -> Result<Self, Failure> {
        if argument.join(PLAN).is_file() {
            return Ok(Self::Sweep(Stored::read(argument)?.into()));
        }
        let word = &*argument.to_string_lossy();
        let mut guarantees = catalogue.guarantee_names.clone();
        guarantees.extend(catalogue.guarantees.iter().map(|info| (info.name, info.code)));
        if let Some((_, code)) =
            guarantees.iter().find(|(name, code)| word == *name || word == *code)
        {
            return Ok(Self::Guarantee((*code).into()));
        }
        if argument.is_file() {
            return wrack_store::baseline::read(&read_text(argument)?).map(Self::Baseline).map_err(|error| {
                Failure::input(format!("{word}:{error}; give --skip a file from `gate --write-baseline`, or a sweep's folder"))
            });
        }
        let names = Vec::from_iter(guarantees.iter().map(|(name, _)| *name));
        let advice = match wrack_scenario::nearest(word, &names) {
            Some(name) => format!("did you mean {name}?"),
            None => shell::named("check the path, or see `wrack list guarantees`"),
        };
        Err(Failure::usage(format!(
            "--skip {word} is not a sweep's folder, a gate baseline or a guarantee: {advice}"
        )))
    }

    fn findings(&self, case: Case<'_>, catalogue: &Catalogue) -> Vec<KnownFinding> {
        let is_of_case = |scenario: &str, variant: &str| {
            scenario == case.scenario.name && variant == case.variant.variant
        };
        let mut findings = Vec::new();
        match self {
            Self::Guarantee(code) => findings.push(KnownFinding::Guarantee(code.clone())),
            Self::Sweep(sweep) => {
                for tally in &sweep.tallies {
                    if is_of_case(&tally.group().scenario, &tally.group().variant) {
                        findings.extend(tally.sightings().patterns());
                        findings.extend(tally.sightings().skipped().0.iter().cloned());
                        findings.extend(tally.exits().0.iter().map(KnownFinding::from));
                    }
                }
            }
            Self::Baseline(baseline) => {
                let groups = baseline
                    .groups
                    .iter()
                    .filter(|group| is_of_case(&group.scenario, &group.variant));
                for name in groups.flat_map(|group| group.findings.keys()) {
                    if let Problem::Anomaly(name) = Problem::named(name) {
                        findings.extend(names::pattern(name, catalogue));
                    }
                }
            }
        }
        findings
    }
}
