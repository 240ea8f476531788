//! Puts a score into words, for post-mortems and the offline pages.

use std::collections::BTreeSet;

use wrack_history::duration::SECOND;
use wrack_history::setting::percent;
use wrack_plain_text::text;
use wrack_reports::play::{COMPLAINTS, Figure, Recording};

use super::{Mitigation, Score};

pub(crate) const TIME_TO_MITIGATE: &str = "Time to mitigate";

/// The columns of a comparison of responses, with a row for each guarantee that any of them violates. Times count from
/// `origin_ns`.
pub fn columns(
    responses: &[(&'static str, &Score)],
    origin_ns: u64,
) -> Vec<(&'static str, Recording)> {
    let violated = responses.iter().flat_map(|(_, score)| score.violations.keys());
    let violated = BTreeSet::from_iter(violated);
    let column = |score: &Score| {
        let mut figures = score.figures(origin_ns);
        for code in &violated {
            let amount = score.violations.get(*code).map_or("no violation found", String::as_str);
            figures.push((format!("Guarantee {}", text::name_of(code)), Figure::new(amount, "")));
        }
        if violated.is_empty() {
            let word = if score.are_guarantees_passed { "passed" } else { "unknown" };
            figures.push(("Safety guarantees".into(), Figure::new(word, "")));
        }
        Recording { charts: score.charts.clone(), figures }
    };
    responses.iter().map(|(heading, score)| (*heading, column(score))).collect()
}

impl Score {
    /// The metrics of a post-mortem. Its times count from `origin_ns`.
    pub(crate) fn figures(&self, origin_ns: u64) -> Vec<(String, Figure)> {
        let since_origin = |ns: u64| text::short_duration(ns.saturating_sub(origin_ns));
        let alert = match &self.alert {
            Some(alert) if alert.is_early => {
                Figure::new("unknown", format!("({} fired before any fault)", alert.name))
            }
            Some(alert) => Figure::new(since_origin(alert.at_ns), format!("({})", alert.name)),
            None if !self.charts.watched().is_empty() => Figure::new("no alert fired", ""),
            None => Figure::new("unknown", "(the run has no alerts)"),
        };
        let of_requests = format!("of {}", text::count(self.requests));
        let mut all = vec![
            ("Time to the first alert", alert),
            (TIME_TO_MITIGATE, self.time_to_mitigate(since_origin)),
            ("Unsuccessful requests", Figure::new(text::count(self.failed), of_requests)),
            ("Slow requests", Figure::new(text::count(self.slow), "")),
            ("Error budget spent", self.budget_spent()),
        ];
        if self.sees_complaints() {
            all.push((COMPLAINTS, Figure::new(text::count(self.complaints), "")));
        }
        all.into_iter().map(|(name, figure)| (name.into(), figure)).collect()
    }

    /// Whether the run was observed closely enough to know when users got wrong answers.
    pub(crate) fn sees_complaints(&self) -> bool {
        self.charts.peak(COMPLAINTS).is_some()
    }

    fn time_to_mitigate(&self, since_origin: impl Fn(u64) -> String) -> Figure {
        let mut notes = Vec::new();
        let recovered_ns = match self.recovery {
            Mitigation::At(ns) if !self.is_calm_after(ns + SECOND) => Some(ns),
            _ => None,
        };
        notes.extend(
            recovered_ns.map(|ns| format!("the service recovered after {}", since_origin(ns))),
        );
        let lost = self.violations.get("LOST");
        let value = match self.mitigation {
            Mitigation::NoSymptom => "no symptom".into(),
            Mitigation::At(ns) => since_origin(ns),
            _ if recovered_ns.is_some() && lost.is_some() => "partly mitigated".into(),
            Mitigation::Unclear(ns) => {
                notes.push(format!("the calm after {} is too short to tell", since_origin(ns)));
                "unknown".into()
            }
            Mitigation::Never if recovered_ns.is_none() => return Figure::new("not mitigated", ""),
            Mitigation::Never => "not mitigated".into(),
        };
        match lost {
            Some(lost) => notes.push(format!("data was lost: {lost}")),
            None if recovered_ns.is_some() => notes.push("wrong or late data lasted longer".into()),
            None => {}
        }
        if self.strays > 0 {
            let strays = text::counted(self.strays, "failures");
            notes.push(format!("not counting {strays} much later"));
        }
        let note = if notes.is_empty() { String::new() } else { format!("({})", notes.join("; ")) };
        Figure::new(value, note)
    }

    /// The failed requests as a share of those that the objective allows in its whole period.
    fn budget_spent(&self) -> Figure {
        let Some(budget) = self.budget else { return Figure::new("unknown", "(too few requests)") };
        let spent = budget.share_spent(self.failed, self.usual_requests, self.counted_ns);
        let terms =
            format!("of {} days at {}", budget.days(), percent(budget.objective_per_million));
        Figure::new(text::share_used(spent.into()), terms)
    }
}
