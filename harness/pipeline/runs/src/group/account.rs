//! The account of a group: what became of each promise, fault, action and SLO over all seeds.

use std::collections::BTreeMap;

use wrack_history::account::{Account, Entry, Outcome, Subject, Waiver, is_tested_enough};
use wrack_history::gameday::Standing;
use wrack_history::{SmolStr, Verdict};
use wrack_plain_text::text;

use super::{Group, ObjectiveSummary, Seeds};
use crate::tally::RunRecord;

/// How often each entry of the runs' accounts had each outcome.
#[derive(Clone, Debug, Default)]
pub(super) struct Ledger {
    /// By the code of the guarantee.
    promises: BTreeMap<SmolStr, Counts>,
    /// The faults, the actions, and the promises that the load could not reach.
    others: BTreeMap<(Subject, SmolStr), Counts>,
}

#[derive(Clone, Debug, Default)]
struct Counts {
    broken: u64,
    not_tested: Seeds,
    accepted_by: Option<Waiver>,
    depends_on_seed: bool,
}

impl Ledger {
    pub fn add(&mut self, run: &RunRecord) {
        for (code, verdict) in &run.guarantees {
            let counts = self.promises.entry(code.clone()).or_default();
            match verdict {
                Verdict::Valid => {}
                Verdict::Unknown => counts.not_tested.add(&run.seed, run.first_doubt()),
                Verdict::Invalid => counts.broken += 1,
            }
        }
        // Records of early releases have no verdict for each guarantee.
        for code in run.foreign.iter().filter(|code| !run.guarantees.contains_key(*code)) {
            self.promises.entry(code.clone()).or_default().broken += 1;
        }
        for entry in &run.entries {
            let counts = self.others.entry((entry.kind, entry.name.clone())).or_default();
            counts.depends_on_seed |= entry.depends_on_seed;
            counts.accepted_by = counts.accepted_by.or(entry.accepted_by);
            if entry.outcome != Outcome::Held {
                counts.not_tested.add(&run.seed, entry.reason.as_deref().unwrap_or_default());
            }
        }
    }

    /// Whether enough of this number of seeds have tested each thing that a seed can miss by chance.
    pub(crate) fn has_made_up_for_chance(&self, seeds: u64) -> bool {
        let required = self.others.values().filter(|counts| counts.accepted_by.is_none());
        required.filter(|counts| counts.depends_on_seed).all(|counts| counts.is_tested(seeds))
    }
}

impl Counts {
    fn is_tested(&self, seeds: u64) -> bool {
        match self.not_tested.count {
            0 => true,
            missed => self.depends_on_seed && is_tested_enough(seeds - missed, seeds),
        }
    }
}

impl Group {
    /// The name of the entry for an expected anomaly that too few seeds showed.
    pub(crate) const EXPECTED_VIOLATION: &str = "the expected violation";
    /// The name of the entry for runs that are invalid without an anomaly.
    pub(crate) const VALID_VERDICT: &str = "a valid verdict";

    /// What became of each thing that the scenario asks for. The result of the group follows from it.
    pub fn account(&self) -> Account {
        let promises = self.ledger.promises.iter().map(|(code, counts)| self.promise(code, counts));
        let others = self.ledger.others.iter().map(|(key, counts)| self.other(key, counts));
        let mut account = Account::from_iter(promises.chain(others));
        let is_explained = account.entries.iter().any(Entry::is_open);
        if !self.has_enough_verdicts() && !is_explained {
            let reason = self.unknown.line("had no verdict").unwrap_or_default();
            account.entries.push(Entry::not_tested(Subject::Run, "a verdict", reason));
        }
        account.entries.extend(self.objectives().iter().map(|slo| self.objective(slo)));
        account.entries.extend(self.whole());
        account
    }

    pub fn standing(&self) -> Standing {
        self.account().conclusion().into()
    }

    fn promise(&self, code: &SmolStr, counts: &Counts) -> Entry {
        let name = text::name_of(code);
        if counts.broken == 0 {
            return self.held_or_not_tested(Subject::Promise, &name, counts);
        }
        let reason = format!("{name} was violated in {}", self.share_of_seeds(counts.broken));
        let is_expected = self.expected != "valid" && !self.foreign.contains_key(code);
        Entry { reason: Some(reason), ..Entry::new(Subject::Promise, name, Outcome::Broken) }
            .accepted(is_expected.then_some(Waiver::Expect))
    }

    fn other(&self, (kind, name): &(Subject, SmolStr), counts: &Counts) -> Entry {
        let entry = self.held_or_not_tested(*kind, name, counts);
        // A violation that the variant expects says nothing about a promise that no request reached.
        if *kind == Subject::Promise && counts.not_tested.count == self.seeds {
            return Entry { accepted_by: None, ..entry };
        }
        entry
    }

    fn held_or_not_tested(&self, kind: Subject, name: &str, counts: &Counts) -> Entry {
        let waiver = counts.accepted_by.or((self.expected != "valid").then_some(Waiver::Expect));
        let missed = &counts.not_tested;
        let may_skip_seeds = waiver.is_some() || self.has_enough_verdicts();
        if counts.is_tested(self.seeds) || may_skip_seeds && missed.count < self.seeds {
            return Entry::new(kind, name, Outcome::Held);
        }
        let reason = missed.line(&format!("did not test {name}")).unwrap_or_default();
        Entry::not_tested(kind, name, reason).accepted(waiver)
    }

    fn objective(&self, slo: &ObjectiveSummary) -> Entry {
        let entry = |outcome| Entry {
            reason: slo.reason.clone(),
            ..Entry::new(Subject::Slo, &slo.name, outcome)
        };
        let entry = match slo.standing {
            Standing::NotAsExpected => entry(Outcome::Broken),
            Standing::Unknown => entry(Outcome::NotTested),
            _ if slo.miss_expected => entry(Outcome::Broken).accepted(Some(Waiver::Misses)),
            Standing::AsExpected | Standing::Open => entry(Outcome::Held),
        };
        entry.accepted((!self.objectives_decide).then_some(Waiver::Expect))
    }

    /// What falls short in the group as a whole.
    fn whole(&self) -> Vec<Entry> {
        let mut entries = Vec::new();
        if let Some(reason) = self.share_shortfall() {
            let outcome = match self.share_standing() {
                Standing::NotAsExpected => Outcome::Broken,
                _ => Outcome::NotTested,
            };
            let entry = Entry::new(Subject::Run, Self::EXPECTED_VIOLATION, outcome);
            entries.push(Entry { reason: Some(reason), ..entry });
        }
        if let Some(reason) = self.invalid.line("were invalid") {
            let entry = Entry::new(Subject::Run, Self::VALID_VERDICT, Outcome::Broken);
            entries.push(Entry { reason: Some(reason), ..entry });
        }
        if let Some(reason) = self.missed.line("missed an SLO") {
            let entry = Entry::new(Subject::Run, "the SLOs", Outcome::Broken);
            let waiver = (!self.objectives_decide).then_some(Waiver::Expect);
            entries.push(Entry { reason: Some(reason), ..entry }.accepted(waiver));
        }
        let gaps = self.gaps();
        if !gaps.is_empty() {
            entries.push(Entry::not_tested(Subject::Run, "the planned runs", gaps.join("; ")));
        }
        entries
    }

    /// The seeds that did not run, and what the tally found missing.
    fn gaps(&self) -> Vec<String> {
        if self.missing.is_empty() && (self.seeds == 0 || self.absent > 0) {
            return vec![format!("only {} ran", text::counted(self.seeds, "seeds"))];
        }
        self.missing.clone()
    }

    fn share_of_seeds(&self, count: u64) -> String {
        format!("{} of {}", text::count(count), text::counted(self.seeds, "seeds"))
    }
}
