//! The figures of all seeds of a group. No result depends on the order of runs, and memory is bounded.

mod column;

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::figure::{Amount, Attainment, MetricSummary};
use wrack_history::{Seed, SmolStr};

use super::{Caveat, RunRecord};
use crate::group::Group;
use crate::group::objective::{self, Demand, ObjectiveSummary};

use column::Column;

/// The number of seeds whose figures are kept one by one, for tests that compare the same seed in two groups.
pub const PAIRED_SEEDS_MAX: usize = 10_000;

/// Collects figures and objectives, in any order.
#[derive(Clone, Debug, Default)]
pub(super) struct Figures {
    seeds: u64,
    /// The figures of the lowest seeds, each with the name of its column.
    rows: BTreeMap<Seed, Vec<(SmolStr, Amount)>>,
    columns: BTreeMap<SmolStr, Column>,
    /// Includes the SLOs of a control variant, which its group does not judge.
    objectives: Vec<objective::Tally>,
    caveats: BTreeSet<Caveat>,
}

impl Figures {
    pub fn add(&mut self, record: &RunRecord, group: &Group) {
        for figure in &record.figures {
            let new = || Column::new(figure, &record.seed);
            self.columns
                .entry(figure.name.clone())
                .or_insert_with(new)
                .add(figure.amount, &record.seed);
        }
        let row = record.figures.iter().map(|figure| (figure.name.clone(), figure.amount));
        self.rows.insert(record.seed.clone(), row.collect());
        if self.rows.len() > PAIRED_SEEDS_MAX {
            self.rows.pop_last();
        }
        self.caveats.extend(&record.caveats);
        self.seeds += 1;
        for slo in &record.slos {
            let demand = Demand { is_miss_expected: false, ..group.demand(&slo.name) };
            objective::add(&mut self.objectives, (&record.seed, slo), demand);
        }
    }

    /// The caveats of all seeds, in words.
    pub fn caveats(&self) -> Vec<String> {
        self.caveats.iter().map(|caveat| caveat.words().into()).collect()
    }

    /// Whether clients sent less while the system was slow, in any seed.
    pub(crate) fn has_less_load(&self) -> bool {
        self.caveats.iter().any(|caveat| caveat.changes_the_load())
    }

    /// Whether many requests ended in an error, in any seed.
    pub(crate) fn has_many_errors(&self) -> bool {
        self.caveats.contains(&Caveat::ManyErrors)
    }

    /// The lowest seeds that ran, each with its figure of this name.
    pub fn by_seed(&self, name: &str) -> impl Iterator<Item = (&Seed, Option<Amount>)> {
        self.rows.iter().map(move |(seed, row)| {
            (seed, row.iter().find(|(column, _)| column == name).map(|(_, amount)| *amount))
        })
    }

    /// The objectives in the order of the scenario, and then the usual metrics. `command` gives the command of a seed.
    pub fn summaries(&self, command: impl Fn(&Seed) -> Option<String>) -> Vec<MetricSummary> {
        let declared = Vec::from_iter(self.objectives.iter().map(objective::Tally::name));
        let usual = wrack_metrics::figures::usual_names();
        let of_places = self.columns.keys().map(SmolStr::as_str).filter(|name| {
            wrack_metrics::figures::is_usual(name) && !usual.iter().any(|other| other == name)
        });
        let others = usual.iter().map(String::as_str).chain(of_places);
        let others = others.filter(|name| !declared.contains(name));
        let summaries = declared.iter().copied().chain(others).filter_map(|name| {
            let tally = self.objectives.iter().find(|one| one.name() == name);
            let judged = tally.map(|one| (one.over(self.seeds), one.limit()));
            let worst_seed = judged.as_ref().and_then(|(summary, _)| summary.worst_seed.clone());
            let worst_seed =
                worst_seed.or_else(|| Some(self.columns.get(name)?.worst_seed.clone()));
            let worst_seed = worst_seed.or_else(|| tally.and(self.rows.keys().next().cloned()))?;
            Some(MetricSummary {
                name: name.into(),
                objective: judged.map(|(summary, limit)| self.attainment(summary, limit)),
                distribution: self.columns.get(name).map(Column::quantiles),
                command: command(&worst_seed),
                worst_seed,
            })
        });
        summaries.collect()
    }

    /// Why seeds could not judge the objective of this name.
    pub fn doubt(&self, name: &str) -> Option<String> {
        self.objectives.iter().find(|one| one.name() == name)?.doubt()
    }

    /// A seed that has not measured the objective, because it was stopped, cannot judge it.
    fn attainment(&self, summary: ObjectiveSummary, limit: Option<u64>) -> Attainment {
        let (ObjectiveSummary { objective: bound, met, missed, over_seeds, .. }, seeds) =
            (summary, self.seeds);
        Attainment {
            bound,
            limit,
            met,
            missed,
            unknown: seeds - met - missed,
            share: met as f64 / seeds as f64,
            over_seeds,
        }
    }
}
