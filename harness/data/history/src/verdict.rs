//! Verdicts: the results of checkers.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::extent::Census;
use crate::gate::Unit;
use crate::{Anomaly, Conflict};

/// The verdict of a checker. Of several verdicts, the greatest one applies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// No anomaly within the bounds.
    #[default]
    Valid,
    /// The check reached a bound, or there was too little data to decide.
    Unknown,
    /// An anomaly was found.
    Invalid,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Valid => "valid",
            Self::Unknown => "unknown",
            Self::Invalid => "invalid",
        })
    }
}

/// The smallest known part of a history that contradicts a guarantee on its own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counterexample {
    /// Its operations, in order of invocation.
    pub operations: Vec<Step>,
    /// Ids of operations in a legal order. No legal order contains more operations.
    pub legal: Vec<u64>,
    /// The state of the object after these operations.
    pub state: SmolStr,
    /// Ids of the operations that could come next. None of them is legal there.
    pub blocked: Vec<u64>,
    /// For transactions: a cycle, in which each transaction must precede the next.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cycle: Vec<Link>,
}

/// Why one transaction of a cycle precedes the next.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// The id of the earlier transaction.
    pub from: u64,
    /// The id of the later transaction.
    pub to: u64,
    /// `ww`, `wr`, `rw`, `process` or `realtime`.
    pub kind: SmolStr,
    /// The reason in words.
    pub text: SmolStr,
}

/// An operation of a counterexample.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// Its id in the history.
    pub id: u64,
    /// What it did and when, in words. Details that do not matter can be omitted.
    pub text: SmolStr,
}

/// The result of one checker for one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Judgement {
    /// The code of the guarantee.
    pub code: SmolStr,
    /// The verdict.
    pub verdict: Verdict,
    /// The anomalies in order of time, those without a time last; empty unless the verdict is invalid.
    pub anomalies: Vec<Anomaly>,
    /// Numbers of examined items: `reads`, `keys`, `facts` …; all 0 if there were none.
    pub examined: BTreeMap<SmolStr, u64>,
    /// The parts or endpoints of an architecture whose numbers are added up in `examined`, if there are several.
    /// An operation or a key then counts once for each of them that examined it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub summed_over: Vec<SmolStr>,
    /// The bound that was checked, if the guarantee has one: `5s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bound: Option<String>,
    /// The observed value to compare with the bound: `112 ms at most`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed: Option<String>,
    /// Bound and observed value as numbers, if they are comparable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub margin: Option<Margin>,
    /// Why the verdict is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The algorithm that decided, if there are several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub algorithm: Option<String>,
    /// The verdict of each key by name, if keys are checked separately.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub keys: BTreeMap<SmolStr, Verdict>,
    /// Numbers of keys, sessions and regions with anomalies, if they were counted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shares: Vec<Share>,
    /// Distributions of the examined values, for plots.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub distributions: Vec<Distribution>,
    /// All violations that the checker found, including those that `anomalies` omits. Results store only their number.
    #[serde(skip)]
    pub census: Census,
}

/// A bound, and the value that was observed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Margin {
    /// The largest value that is allowed, or the smallest share.
    pub bound: u64,
    /// The worst value that was observed.
    pub observed: u64,
    /// The unit of both.
    pub unit: Unit,
}

/// Number and names of the keys, sessions or regions with anomalies.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    /// `keys`, `sessions` or `regions`.
    pub of: SmolStr,
    /// Number of examined ones.
    pub total: u64,
    /// Number of those with anomalies.
    pub broken: u64,
    /// Names of those with anomalies, in order; at most the first [`Share::NAMED_MAX`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub named: Vec<SmolStr>,
}

impl Share {
    /// Largest number of names in `named`.
    pub const NAMED_MAX: usize = 100;
}

/// The distribution of a measured value.
///
/// Shape: bins in ascending order. Each bin counts the values above the previous bound and up to
/// its own bound. It exceeds the bin's values by less than one hundredth. Empty bins are omitted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Distribution {
    /// The measured value: `staleness`.
    pub name: SmolStr,
    /// `ns`, or the counted items: `versions`.
    pub unit: SmolStr,
    /// The region of the clients that observed it; absent for all clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<SmolStr>,
    /// The exact largest value.
    pub max: u64,
    /// Upper bound and count of each bin.
    pub bins: Vec<(u64, u64)>,
}

impl Distribution {
    /// Number of measured values.
    pub fn count(&self) -> u64 {
        self.bins.iter().map(|(_, count)| count).sum()
    }

    /// The bound of the bin that contains the quantile, in millionths: 990,000 is the 99th
    /// percentile. 0 if there are no values.
    pub fn quantile(&self, per_million: u32) -> u64 {
        let wanted = u128::from(self.count()) * u128::from(per_million);
        let mut seen = 0;
        let holds = |(_, count): &&(u64, u64)| {
            seen += u128::from(*count) * 1_000_000;
            seen >= wanted
        };
        self.bins.iter().find(holds).map_or(0, |(upto, _)| (*upto).min(self.max))
    }
}

impl Judgement {
    /// A valid judgement without anomalies.
    pub fn new(code: &str) -> Self {
        Self { code: code.into(), ..Self::default() }
    }

    /// Records how far the observed value is from its bound.
    pub fn compare(&mut self, bound: u64, observed: u64, unit: Unit) {
        self.margin = Some(Margin { bound, observed, unit });
    }

    /// Adds to the number of examined items.
    pub fn examine(&mut self, what: &'static str, count: u64) {
        *self.examined.entry(SmolStr::new_static(what)).or_default() += count;
    }

    /// Adds an anomaly of this guarantee at its place in time, and makes the verdict invalid.
    pub fn contradict(&mut self, mut anomaly: Anomaly) {
        anomaly.code = self.code.clone();
        let time = |one: &Anomaly| one.at_ns.unwrap_or(u64::MAX);
        let place = self.anomalies.partition_point(|other| time(other) <= time(&anomaly));
        self.anomalies.insert(place, anomaly);
        self.verdict = Verdict::Invalid;
    }

    /// Like [`contradict`](Self::contradict), with the events that conflict in the anomaly.
    pub fn contradict_with(&mut self, anomaly: Anomaly, conflict: Conflict) {
        self.contradict(Anomaly { conflict: Some(Box::new(conflict)), ..anomaly });
    }

    /// The verdict of each key, sorted by name.
    pub fn keys(&self) -> impl Iterator<Item = (&str, Verdict)> {
        self.keys.iter().map(|(key, verdict)| (key.as_str(), *verdict))
    }

    /// The distribution of this name over all clients.
    pub fn distribution(&self, name: &str) -> Option<&Distribution> {
        self.distributions.iter().find(|one| one.name == name && one.region.is_none())
    }

    /// Makes a valid verdict unknown, and keeps the first reason.
    pub fn doubt(&mut self, reason: impl Into<String>) {
        self.verdict = self.verdict.max(Verdict::Unknown);
        self.reason.get_or_insert(reason.into());
    }
}

#[cfg(test)]
mod tests {
    use super::Distribution;

    #[test]
    fn a_quantile_is_the_bound_of_the_bin_that_holds_it() {
        let distribution = Distribution {
            max: 39,
            bins: vec![(1, 90), (20, 9), (40, 1)],
            ..Distribution::default()
        };
        let quantile = |per_million| distribution.quantile(per_million);
        assert_eq!(distribution.count(), 100);
        assert_eq!((quantile(900_000), quantile(900_001)), (1, 20));
        assert_eq!((quantile(0), quantile(1_000_000)), (1, 39));
        assert_eq!(Distribution::default().quantile(500_000), 0);
    }
}
