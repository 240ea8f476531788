//! What a sweep keeps of an anomaly to tell bugs apart. It comes from the record of one run, without further runs.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wrack_checkers::EXIT;
use wrack_checkers::explanation::is_excess;
use wrack_explain::narrator::Timeline;
use wrack_explain::narrator::cause::suspects::{self, Suspect};
use wrack_guarantees::Code;
use wrack_history::event::{Event, Exit};
pub use wrack_history::fault_kind::Family;
use wrack_history::{Anomaly, NodeIndex, Run, SmolStr};
use wrack_plain_text::{asserted, summary, text};
use wrack_runner::fault_profile::FaultProfile;

use super::Signature;

const ASSERT: &str = "ASSERT";
/// The last line of a log that has none of these may be there by chance.
const OF_ERRORS: [&str; 6] = ["assert", "corrupt", "error", "exception", "fatal", "panic"];
/// The guarantees that report lost data.
const OF_LOSSES: [Code; 7] =
    [Code::Cons, Code::Log, Code::Lost, Code::Miss, Code::Queue, Code::Setfull, Code::Sum];
const NAME_CHARS_MAX: usize = 100;

/// What broke.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Breach {
    /// The code of the guarantee.
    pub code: SmolStr,
    /// The name of an assertion, or how a kind of member exited; else empty.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub name: SmolStr,
    /// Whether it is an [excess](is_excess), such as a sum that is too high. Earlier versions did not record that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub too_many: Option<bool>,
}

impl Breach {
    /// Ends the name of a finding that is an excess. Baselines store it.
    pub(crate) const TOO_MANY: &str = " (too many)";

    /// The suffix that distinguishes an excess from a loss under the same guarantee.
    pub fn suffix(&self) -> &'static str {
        if self.too_many == Some(true) { Self::TOO_MANY } else { "" }
    }

    /// Whether this is a duplicate and the other one a loss, or the reverse.
    pub(super) fn is_opposite_of(&self, other: &Self) -> bool {
        [(self, other), (other, self)].into_iter().any(|(excess, loss)| {
            (excess.too_many == Some(true) || excess.code == Code::Dup)
                && loss.too_many == Some(false)
                && OF_LOSSES.contains(&Code::of(&loss.code))
        })
    }

    /// Whether both can be the same. Earlier versions did not record how a member exited.
    pub fn fits(&self, other: &Self) -> bool {
        let is_unnamed = self.name.is_empty() || other.name.is_empty();
        let is_same_direction =
            self.too_many.zip(other.too_many).is_none_or(|(own, other)| own == other);
        self.code == other.code && is_same_direction && (is_unnamed || self.name == other.name)
    }

    /// Each assertion states something else, so it is never the consequence of another breach.
    pub(super) fn stands_alone(&self) -> bool {
        self.code == ASSERT
    }
}

/// How much of a run precedes an anomaly. Records of earlier versions have zeros.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Size {
    /// The faults that had acted.
    pub faults: u64,
    /// The operations that had begun.
    pub operations: u64,
}

/// An anomaly in a sweep.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Sighting {
    /// What broke.
    #[serde(flatten)]
    pub breach: Breach,
    /// The families of all faults that had acted before it; empty if there were none, or if they are not known. With only the
    /// nearest faults, one bug would often seem to be two.
    pub after: BTreeSet<Family>,
    /// How much precedes it.
    pub size: Size,
    /// The other guarantees that the run broke in the same place.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub with: BTreeSet<SmolStr>,
}

impl Sighting {
    /// The anomalies of a run in order of time, each with its sighting.
    pub fn all(run: &Run) -> Vec<(&Anomaly, Self)> {
        let anomalies = summary::anomalies(run);
        if anomalies.is_empty() {
            return Vec::new();
        }
        let timeline = Timeline::from_run(run);
        let sighting = |one| Self::from_anomaly(one, run, &suspects::find_all(&timeline, one));
        anomalies.into_iter().map(|one| (one, sighting(one))).collect()
    }

    /// The smallest of those that are alike, with the other guarantees of all of them.
    pub(super) fn distinct(run: &Run) -> Vec<Self> {
        let mut all = Vec::from_iter(Self::all(run).into_iter().map(|(_, sighting)| sighting));
        all.sort();
        all.dedup_by(|next, kept| {
            let is_alike = (&next.breach, &next.after) == (&kept.breach, &kept.after);
            if is_alike {
                kept.with.append(&mut next.with);
            }
            is_alike
        });
        all
    }

    /// What the signatures of a run say about its anomalies.
    pub(super) fn of_signatures(all: &BTreeSet<Signature>) -> Vec<Self> {
        let sighting = |signature: &Signature| {
            let (code, name) = signature.kind();
            let with = all.iter().map(|other| other.code.clone()).filter(|other| *other != code);
            let (with, name) = (with.collect(), name.unwrap_or_default());
            Self {
                breach: Breach { code, name, too_many: None },
                after: [].into(),
                size: Size::default(),
                with,
            }
        };
        all.iter().map(sighting).collect()
    }

    fn from_anomaly(anomaly: &Anomaly, run: &Run, suspects: &[Suspect]) -> Self {
        let name = asserted::name(run, anomaly).cloned().or_else(|| exit(run, anomaly));
        let at_ns = anomaly.at_ns.unwrap_or(u64::MAX);
        let begun = run.history.operations.partition_point(|one| one.invoke.ns <= at_ns);
        let others = run.anomalies().filter(|other| other.code != anomaly.code);
        let with = others.filter(|other| is_in_one_place(anomaly, other));
        let faults = suspects.iter().map(|suspect| &run.faults[suspect.fault]);
        Self {
            breach: Breach {
                code: anomaly.code.clone(),
                name: name.unwrap_or_default(),
                too_many: Some(is_excess(anomaly)),
            },
            after: faults
                .map(|fault| FaultProfile::of(&fault.kind, &fault.settings).family)
                .collect(),
            size: Size { faults: suspects.len() as u64, operations: begun as u64 },
            with: with.map(|other| other.code.clone()).collect(),
        }
    }
}

/// Whether two anomalies share a key or an operation. One that concerns only nodes can belong to any other.
fn is_in_one_place(one: &Anomaly, other: &Anomaly) -> bool {
    one.key.is_some() && one.key == other.key
        || one.operations.is_empty()
        || other.operations.is_empty()
        || one.operations.iter().any(|id| other.operations.contains(id))
}

/// The kind of the member whose exit is this anomaly, and how it exited.
fn exit(run: &Run, anomaly: &Anomaly) -> Option<SmolStr> {
    let node = *anomaly.nodes.first().filter(|_| anomaly.code == EXIT)?;
    let mut own = run.events.iter().filter(|one| one.node == node && Some(one.ns) == anomaly.at_ns);
    Some(exit_name(run, node, own.find_map(Event::exit)?))
}

/// `web exits with code 1, KeyError: …`.
pub(super) fn exit_name(run: &Run, node: NodeIndex, exit: &Exit) -> SmolStr {
    let name = text::node(run, node);
    let kind = name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '-');
    let member = if kind == "n" { "a member" } else { kind };
    text::clip(&format!("{member} exits with {}", ending(exit)), NAME_CHARS_MAX).into()
}

/// The status and the error, without words that differ between runs: times, ids, paths and quoted values.
fn ending(Exit { status, reason, is_reason_recognised, .. }: &Exit) -> String {
    if !is_reason_recognised && !OF_ERRORS.iter().any(|word| reason.to_lowercase().contains(word)) {
        return status.to_string();
    }
    let varies = |word: &str| word.contains(|c: char| c.is_ascii_digit() || "/'\"".contains(c));
    let words = reason.split_whitespace().map(|word| if varies(word) { "…" } else { word });
    let mut words = Vec::from_iter(words.skip_while(|word| *word == "…"));
    words.dedup();
    format!("{status}, {}", words.join(" "))
}

#[cfg(test)]
mod tests {
    use super::{Exit, ending};

    #[test]
    fn exits_differ_by_their_errors_but_not_by_values_or_chance() {
        let check = |reason: &str, expected: &str| {
            let exit = Exit {
                status: wrack_history::event::ExitStatus::from_code(1),
                reason: reason.into(),
                is_reason_recognised: false,
                lines: Vec::new(),
            };
            assert_eq!(ending(&exit), expected);
        };
        check("12:01:07 panic: index 7 of /data/a is bad", "code 1, panic: index … of … is bad");
        check("KeyError: 'apple'", "code 1, KeyError: …");
        check("serving the next request", "code 1");
    }
}
