//! The account of a run or a group in words.

use wrack_history::account::{Account, Entry, Outcome, Subject, Waiver};

use crate::text;

const NAMES_MAX: usize = 4;

/// `7 held; 1 broken: linearizable (expected); 1 not tested: fault crash`. `None` if the result has no account.
pub fn summary(account: &Account) -> Option<String> {
    if account.is_empty() {
        return None;
    }
    let mut parts = vec![format!("{} held", text::count(account.count(Outcome::Held)))];
    for outcome in [Outcome::Broken, Outcome::NotTested] {
        let count = account.count(outcome);
        if count > 0 {
            let entries = account.entries.iter().filter(|entry| entry.outcome == outcome);
            let names = text::list(&text::first_few(entries.map(name), NAMES_MAX));
            parts.push(format!("{} {}: {names}", text::count(count), word(outcome)));
        }
    }
    Some(parts.join("; "))
}

/// The [`summary`] after its label, as a terminal shows it.
pub fn line(account: &Account) -> Option<String> {
    Some(format!("checks: {}", summary(account)?))
}

/// `held`, `broken` or `not tested`.
pub fn word(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Held => "held",
        Outcome::NotTested => "not tested",
        Outcome::Broken => "broken",
    }
}

/// `fault crash (min_effect = 0)`: the entry, and the setting that accepts its outcome.
pub fn name(entry: &Entry) -> String {
    let kind = match entry.kind {
        Subject::Promise | Subject::Run => "",
        Subject::Slo => "SLO ",
        Subject::Fault => "fault ",
        Subject::Action => "action ",
        Subject::Test => "test ",
        Subject::Metric => "metric ",
    };
    let waiver = match entry.accepted_by {
        None => "",
        Some(Waiver::Expect | Waiver::Misses) => " (expected)",
        Some(Waiver::Share) => " (judged over all seeds)",
        Some(Waiver::MinEffect) => " (min_effect = 0)",
        Some(Waiver::Optional) => " (optional)",
        Some(Waiver::Policy) => " (allowed)",
    };
    format!("{kind}{}{waiver}", text::label(&entry.name))
}
