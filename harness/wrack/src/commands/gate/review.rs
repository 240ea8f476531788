//! `wrack gate --review`: the findings of a design review as one more group of the gate.

use std::collections::BTreeMap;

use wrack_history::account::{Entry, Outcome, Subject};
use wrack_history::gate::Level;
use wrack_reports::review::{Finding, Harm, Review, Weakness};
use wrack_review::Depth;
use wrack_runner::Catalogue;
use wrack_runs::gate::{Observed, Seen};
use wrack_scenario::Scenario;

use crate::cli;
use crate::commands::review::Request;
use crate::commands::work::Terms;
use crate::exit::Failure;

pub(super) fn observe(
    scenario: &Scenario,
    designs: &Catalogue,
    options: &cli::Gate,
) -> Result<Observed, Failure> {
    let name = format!("{}/review", scenario.name);
    let request = Request {
        scenario,
        depth: Depth::Findings,
        out: &options.out.join(&name),
        runs_from: options.runs_from.iter().collect(),
        shard: None,
    };
    let review = request.execute(designs, Terms::default())?.expect("it is no shard");
    let gaps = review.gaps.iter().filter(|gap| gap.may_hide_findings());
    Ok(Observed {
        scenario: name,
        scenario_hash: scenario.hash.clone(),
        checks: Some(Default::default()),
        path: scenario.path.clone(),
        line: 1,
        values: scenario.imported_values.clone(),
        variant: wrack_plain_text::text::REFERENCE.into(),
        expected: "valid".into(),
        account: [Entry::new(Subject::Run, "the experiments of the review", Outcome::Held)]
            .into_iter()
            .collect(),
        seeds: 1,
        found: review.findings.is_empty().into(),
        share: Level::Note,
        pins_seed: true,
        // The other groups of the same file check the size and the determinism of its runs.
        names_operations: true,
        is_stored: true,
        missing: gaps.map(|gap| format!("not tried: {gap}")).collect(),
        seen: findings(&review),
        ..Observed::default()
    })
}

fn findings(review: &Review) -> BTreeMap<String, Seen> {
    let seen = |finding: &Finding| Seen {
        seeds: vec![0],
        text: format!("{} ({})", finding.title(), finding.symptoms[0]),
        replay: Some(finding.command.clone()),
        extent: extent(finding),
        ..Seen::default()
    };
    review.findings.iter().map(|finding| (finding.name.clone(), seen(finding))).collect()
}

/// The endpoints, data and failing parts of a finding, each with its worst share of bad requests.
fn extent(finding: &Finding) -> BTreeMap<String, u64> {
    let mut extent = BTreeMap::new();
    let mut note = |name: String, share: u64| {
        let worst = extent.entry(name).or_insert(0);
        *worst = share.max(*worst);
    };
    for symptom in &finding.symptoms {
        for (endpoint, share) in &symptom.endpoints {
            note(format!("the endpoint {endpoint}"), *share);
        }
        for data in &symptom.data {
            note(format!("the data in {data}"), 1_000_000);
        }
        // Which failure hits a race is chance.
        if let (Some(part), false) =
            (symptom.failure.part(), matches!(finding.weakness, Weakness::WrongData { .. }))
        {
            let share = match symptom.harm {
                Harm::Requests(requests) => requests.bad_per_million(),
                Harm::Outage { is_endless, .. } => u64::from(is_endless) * 1_000_000,
                Harm::Violations(_) | Harm::Backlog(_) | Harm::Attempts(_) => 1_000_000,
            };
            note(format!("a failure of {part}"), share);
        }
    }
    extent
}
