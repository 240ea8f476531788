//! The score of many runs.

use std::fmt;

use crate::{Grade, Scored, Variant};

/// The grades that count.
const SCORED: [Grade; 3] = [Grade::Right, Grade::Wrong, Grade::None];

/// The runs of some variants, summed up.
pub struct Totals<'a> {
    /// The variants that were searched.
    pub variants: &'a [Variant],
    /// Their failing runs.
    pub runs: &'a [Scored],
}

impl Totals<'_> {
    /// The number of runs with this grade.
    pub fn count(&self, grade: Grade) -> usize {
        self.runs.iter().filter(|run| run.grade == grade).count()
    }

    /// The percentage of the scored runs that have this grade.
    pub fn percent(&self, grade: Grade) -> f64 {
        let count = |grade| self.count(grade) as f64;
        100.0 * count(grade) / SCORED.map(count).iter().sum::<f64>().max(1.0)
    }

    /// The same percentage if every variant with a scored run has the same weight.
    pub fn percent_by_variant(&self, grade: Grade) -> f64 {
        let variants = self.scored_variants();
        let percent = |runs: &&[Scored]| Totals { variants: &[], runs }.percent(grade);
        variants.iter().map(percent).sum::<f64>() / variants.len().max(1) as f64
    }

    /// The runs of each variant that has a scored run.
    fn scored_variants(&self) -> Vec<&[Scored]> {
        let variants = self.runs.chunk_by(|run, next| run.variant == next.variant);
        variants.filter(|runs| runs.iter().any(|run| SCORED.contains(&run.grade))).collect()
    }
}

impl fmt::Display for Totals<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scored = Vec::from_iter(self.runs.iter().filter(|run| SCORED.contains(&run.grade)));
        let [right, wrong, none] =
            SCORED.map(|grade| format!("{} ({:.1}%)", self.count(grade), self.percent(grade)));
        writeln!(f, "{} runs: right {right}, wrong {wrong}, none {none}", scored.len())?;
        writeln!(
            f,
            "wrong, but on the faulty node: {}; with a marked step among the numbered steps: {}; steps in a cause: {:.1} on average",
            scored.iter().filter(|run| run.grade == Grade::Wrong && run.is_on_faulty_node).count(),
            scored.iter().filter(|run| run.shows_mark).count(),
            scored.iter().map(|run| run.step_count).sum::<usize>() as f64
                / scored.len().max(1) as f64,
        )?;
        let variants = self.scored_variants();
        let [right, wrong, none] = SCORED.map(|grade| self.percent_by_variant(grade));
        writeln!(
            f,
            "average of {} variants: right {right:.1}%, wrong {wrong:.1}%, none {none:.1}%",
            variants.len()
        )?;
        writeln!(
            f,
            "variants: {} from their own scenario, because the general search missed them; {} without a scored run",
            variants.iter().filter(|runs| !runs[0].is_from_search).count(),
            self.variants.len() - variants.len(),
        )?;
        writeln!(
            f,
            "skipped runs: {} in which the correct design fails too, {} without marks",
            self.count(Grade::ReferenceFails),
            self.count(Grade::Unmarked),
        )?;
        let off_path = scored.iter().filter(|run| !run.has_mark_on_path).count();
        write!(f, "scored runs without a mark on the path of the failing value: {off_path}")
    }
}
