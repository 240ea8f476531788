//! Groups the anomalies of many seeds into distinct findings.
//!
//! 1. Each [`Breach`] is a finding. The operations do not matter: one loss shows as `add read` and as `read add`.
//! 2. A breach that mostly comes in the same place as a more frequent one is a part of that: one bug often breaks several guarantees.
//!    A loss and a duplicate are never parts of the same unexpected finding.
//! 3. A finding is split if no one [`Family`] of faults precedes it in all its seeds, because then no one fault explains them.
//! 4. Skipped anomalies are grouped separately, so that a new finding never becomes a part of a skipped one.
//!
//! Limits: bugs behind one guarantee that the same family exposes are one finding, and so are all of them if one needs no fault.
//! A bug that two families expose independently is two.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use wrack_history::sort::OrderBy;
use wrack_history::{Seed, SmolStr};

use super::known::{KnownFinding, KnownFindings};
use super::sighting::{Breach, Family, Sighting, Size};

/// What is probably one bug, in the runs of one scenario and variant.
#[derive(Clone, Debug, Serialize)]
pub struct Finding {
    /// What broke.
    #[serde(flatten)]
    pub breach: Breach,
    /// The families of faults that precede it in all its seeds.
    pub after: BTreeSet<Family>,
    /// Whether another finding has the same breach.
    #[serde(skip)]
    pub is_split: bool,
    /// Whether the scenario expects the anomaly, or lists it as a consequence.
    pub expected: bool,
    /// Whether the sweep was told to spend no reruns on it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub skipped: bool,
    /// The seeds, in order.
    pub seeds: Vec<Seed>,
    /// The seed with the fewest faults before the anomaly, and then the fewest operations.
    pub smallest: Seed,
    pub size: Size,
    /// All seeds in that order.
    #[serde(skip)]
    pub by_size: Vec<Seed>,
    /// The other breaches that come with it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub with: Vec<Finding>,
}

impl Finding {
    /// Whether an anomaly can be of this finding.
    pub fn fits(&self, sighting: &Sighting) -> bool {
        let is_open = self.after.is_empty() || sighting.after.is_empty();
        self.breach.fits(&sighting.breach) && (is_open || !self.after.is_disjoint(&sighting.after))
    }

    /// The number of its seeds that do not show the other.
    pub fn seeds_without(&self, other: &Self) -> usize {
        self.seeds.iter().filter(|seed| other.seeds.binary_search(seed).is_err()).count()
    }

    fn from_sightings(mut seen: Vec<&Seen>, expected: bool) -> Self {
        seen.order_by(|one| (one.sighting.size, &one.seed));
        let mut seeds = BTreeSet::new();
        let by_size = seen.iter().map(|one| &one.seed).filter(|seed| seeds.insert(*seed));
        let by_size = Vec::from_iter(by_size.cloned());
        let Seen { seed, sighting, is_skipped } = seen[0];
        let is_common = |family: &&Family| seen.iter().all(|it| it.sighting.after.contains(family));
        Self {
            breach: sighting.breach.clone(),
            after: sighting.after.iter().filter(is_common).copied().collect(),
            is_split: false,
            skipped: *is_skipped,
            expected,
            seeds: seeds.into_iter().cloned().collect(),
            smallest: seed.clone(),
            size: sighting.size,
            by_size,
            with: Vec::new(),
        }
    }
}

#[derive(Clone, Debug)]
struct Seen {
    seed: Seed,
    sighting: Sighting,
    is_skipped: bool,
}

/// All that has shown one breach.
#[derive(Clone, Debug, Default)]
struct Evidence {
    seen: Vec<Seen>,
    afters: BTreeSet<BTreeSet<Family>>,
}

impl Evidence {
    fn seeds(&self, is_counted: impl Fn(&Sighting) -> bool) -> BTreeSet<&Seed> {
        self.seen.iter().filter(|one| is_counted(&one.sighting)).map(|one| &one.seed).collect()
    }

    /// A finding for each needed family. The first one gets the anomalies that fit several.
    fn split(&self) -> Vec<Finding> {
        let mut families = needed(&self.afters);
        families.order_by(|family| Reverse(self.seeds(|it| it.after.contains(family)).len()));
        let mut parts = BTreeMap::<_, Vec<&Seen>>::new();
        for one in &self.seen {
            let part = families.iter().position(|family| one.sighting.after.contains(family));
            parts.entry(part).or_default().push(one);
        }
        let is_split = parts.len() > 1;
        parts
            .into_values()
            .map(|seen| Finding { is_split, ..Finding::from_sightings(seen, false) })
            .collect()
    }
}

/// The fewest families that have one in each of these sets; none if a set is empty.
fn needed(afters: &BTreeSet<BTreeSet<Family>>) -> Vec<Family> {
    let mut choices: Vec<Vec<Family>> = vec![Vec::new()];
    for family in BTreeSet::from_iter(afters.iter().flatten().copied()) {
        let longer = Vec::from_iter(choices.iter().map(|one| [&one[..], &[family]].concat()));
        choices.extend(longer);
    }
    choices.retain(|choice| afters.iter().all(|after| choice.iter().any(|it| after.contains(it))));
    choices.into_iter().min_by_key(Vec::len).unwrap_or_default()
}

/// The anomalies of the runs of one group. Their order does not matter.
#[derive(Clone, Debug, Default)]
pub struct Sightings {
    /// The code that the scenario expects, and all codes that it allows.
    wanted: SmolStr,
    expected: BTreeSet<SmolStr>,
    pub(super) skipped: KnownFindings,
    /// By breach, and by whether it is skipped.
    evidence: BTreeMap<(Breach, bool), Evidence>,
}

impl Sightings {
    pub(super) fn new(wanted: &str, expected: BTreeSet<SmolStr>) -> Self {
        Self { wanted: wanted.into(), expected, ..Self::default() }
    }

    pub(super) fn add(&mut self, sighting: Sighting, seed: &Seed) {
        let is_skipped = self.skipped.has(&sighting);
        let evidence = self.evidence.entry((sighting.breach.clone(), is_skipped)).or_default();
        evidence.afters.insert(sighting.after.clone());
        evidence.seen.push(Seen { seed: seed.clone(), sighting, is_skipped });
    }

    /// Whether no run had an anomaly.
    pub fn is_empty(&self) -> bool {
        self.evidence.is_empty()
    }

    /// The findings that the sweep skips.
    pub fn skipped(&self) -> &KnownFindings {
        &self.skipped
    }

    /// The patterns by which a later sweep recognises these findings, apart from the skipped ones.
    pub fn patterns(&self) -> Vec<KnownFinding> {
        let findings = self.evidence.values().flat_map(Evidence::split);
        let mut patterns = Vec::new();
        for Finding { breach, after, .. } in findings.filter(|finding| !finding.skipped) {
            let pattern = |after| KnownFinding::Anomaly { breach: breach.clone(), after };
            if after.is_empty() {
                patterns.push(pattern(BTreeSet::new()));
            }
            // Any of the families that always preceded the finding can be its trigger.
            patterns.extend(after.into_iter().map(|family| pattern([family].into())));
        }
        patterns
    }

    /// Whether a sighting would add a breach, or split one.
    pub fn is_new(&self, sighting: &Sighting) -> bool {
        let Sighting { breach, after, .. } = sighting;
        let key = (breach.clone(), self.skipped.has(sighting));
        let Some(Evidence { afters, .. }) = self.evidence.get(&key) else { return true };
        let with_it = afters.iter().chain([after]).cloned().collect();
        !self.expected.contains(&breach.code) && needed(&with_it).len() > needed(afters).len()
    }

    /// The number of seeds with an anomaly that can be of a finding, also of another sweep.
    pub fn seeds_with(&self, finding: &Finding) -> u64 {
        let seeds = self.evidence.values().flat_map(|one| one.seeds(|it| finding.fits(it)));
        BTreeSet::from_iter(seeds).len() as u64
    }

    /// Whether any of these anomalies follows no other family of faults than those of the finding.
    pub fn surely_has(&self, finding: &Finding) -> bool {
        let mut all = self.evidence.values().flat_map(|one| &one.seen);
        all.any(|one| finding.fits(&one.sighting) && one.sighting.after.is_subset(&finding.after))
    }

    /// The findings, those of the most frequent breach first. An expected anomaly is one bug by declaration, with all that follows it.
    pub fn findings(&self) -> Vec<Finding> {
        let mut all = Vec::from_iter(&self.evidence);
        all.sort_by_cached_key(|((breach, _), evidence)| {
            (breach.code != self.wanted, Reverse(evidence.seeds(|_| true).len()))
        });
        let mut findings: Vec<Finding> = Vec::new();
        for ((breach, _), evidence) in all {
            let own = Finding::from_sightings(
                evidence.seen.iter().collect(),
                self.expected.contains(&breach.code),
            );
            let leads = findings.iter_mut().filter(|lead| comes_with(&own, evidence, lead));
            match leads.min_by_key(|lead| own.seeds_without(lead)) {
                Some(lead) => lead.with.push(own),
                None if own.expected => findings.push(own),
                None => findings.extend(evidence.split()),
            }
        }
        for finding in &mut findings {
            let counterpart = (finding.breach.clone(), !finding.skipped);
            finding.is_split |=
                !finding.after.is_empty() && self.evidence.contains_key(&counterpart);
        }
        findings
    }
}

fn comes_with(own: &Finding, evidence: &Evidence, lead: &Finding) -> bool {
    let is_apart =
        own.breach.stands_alone() || lead.breach.stands_alone() || own.skipped != lead.skipped;
    if is_apart || own.expected != lead.expected {
        return false;
    }
    let is_same_direction = own.breach.too_many == lead.breach.too_many;
    if own.expected {
        return own.breach.code != lead.breach.code || !is_same_direction;
    }
    let mut parts = lead.with.iter().chain([lead]);
    if own.breach.code == lead.breach.code
        || parts.any(|part| part.breach.is_opposite_of(&own.breach))
    {
        return false;
    }
    // A sighting lists only the codes that come with it, which do not show their direction.
    if !is_same_direction && own.seeds_without(lead) == own.seeds.len() {
        return false;
    }
    let together = evidence.seeds(|sighting| sighting.with.contains(&lead.breach.code));
    2 * together.len() > own.seeds.len()
}

#[cfg(test)]
mod tests {
    use super::Family::{Clock, Disruption, Restart};
    use super::*;

    fn sighting(code: &str, after: &[Family], with: &[&str]) -> Sighting {
        let (code, name) = code.split_once(' ').unwrap_or((code, ""));
        Sighting {
            breach: Breach { code: code.into(), name: name.into(), too_many: Some(false) },
            after: after.iter().copied().collect(),
            size: Size { faults: after.len() as u64, operations: 9 },
            with: with.iter().map(|code| (*code).into()).collect(),
        }
    }

    /// Each finding as its codes, and its seeds by size.
    #[track_caller]
    fn check(seen: &[(u64, Sighting)], expected: &[&str]) {
        let mut all = Sightings::default();
        seen.iter().for_each(|(seed, one)| all.add(one.clone(), &(*seed).into()));
        let told = |finding: &Finding| {
            let codes = [finding].into_iter().chain(&finding.with).map(|it| &*it.breach.code);
            let seeds = finding.by_size.iter().map(|seed| seed.first);
            format!("{} {:?}", Vec::from_iter(codes).join("+"), Vec::from_iter(seeds))
        };
        assert_eq!(Vec::from_iter(all.findings().iter().map(told)), expected);
    }

    #[test]
    fn a_guarantee_is_split_only_if_no_family_of_faults_precedes_it_everywhere() {
        let lost = |seed, after| (seed, sighting("LOST", after, &[]));
        let mut seen = vec![lost(1, &[Restart, Disruption]), lost(2, &[Restart, Clock])];
        seen.push(lost(3, &[Restart]));
        check(&seen, &["LOST [3, 1, 2]"]);
        seen.push(lost(4, &[Disruption]));
        check(&seen, &["LOST [3, 1, 2]", "LOST [4]"]);
        seen.push(lost(5, &[]));
        check(&seen, &["LOST [5, 3, 4, 1, 2]"]);
    }

    #[test]
    fn guarantees_that_break_in_one_place_are_one_finding_but_assertions_are_not() {
        let seen = [
            (1, sighting("LIN", &[], &["LOST", "ASSERT"])),
            (1, sighting("LOST", &[], &["LIN"])),
            (1, sighting("DUP", &[], &[])),
            (1, sighting("ASSERT paid once", &[], &["LIN"])),
            (2, sighting("ASSERT no debt", &[], &["LIN"])),
            (2, sighting("LIN", &[], &["ASSERT"])),
        ];
        check(&seen, &["LIN+LOST [1, 2]", "ASSERT [2]", "ASSERT [1]", "DUP [1]"]);
    }

    #[test]
    fn a_skipped_finding_hides_no_other() {
        let mut earlier = Sightings::default();
        earlier.add(sighting("LOST", &[Restart], &[]), &1.into());
        let skipped = KnownFindings(earlier.patterns().into_iter().collect());
        let mut all = Sightings { skipped, ..Sightings::default() };
        all.add(sighting("LOST", &[Restart, Clock], &["MONO"]), &1.into());
        for other in [sighting("LOST", &[Clock], &[]), sighting("MONO", &[Restart], &["LOST"])] {
            assert!(all.is_new(&other) && !all.skipped.has(&other));
            all.add(other, &2.into());
        }
        let findings = all.findings();
        let skipped = findings.iter().find(|finding| finding.skipped).unwrap();
        assert!(skipped.with.is_empty() && skipped.seeds == [1.into()]);
        assert!(!all.skipped.has(&sighting("LOST", &[], &[])));
    }

    /// Otherwise, a sweep could announce a finding that no cold start has confirmed.
    #[test]
    fn a_known_anomaly_is_never_new_whatever_other_jobs_add_meanwhile() {
        let of_bits = |bits: usize| {
            let chosen = (0..3).filter(|bit| bits >> bit & 1 == 1);
            sighting(
                "LOST",
                &Vec::from_iter(chosen.map(|bit| [Restart, Disruption, Clock][bit])),
                &[],
            )
        };
        for bits in 0..1 << 12 {
            let [first, second, third, last] = [0, 3, 6, 9].map(|shift| of_bits(bits >> shift));
            let known = KnownFindings([KnownFinding::from(&first)].into());
            let mut all = Sightings::default();
            for earlier in [first, second, third] {
                all.add(earlier, &1.into());
            }
            assert!(!(known.has(&last) && all.is_new(&last)), "{all:?} {last:?}");
        }
    }

    #[test]
    fn a_sighting_is_new_if_it_adds_a_finding() {
        let mut all = Sightings::default();
        all.add(sighting("LOST", &[Restart, Clock], &[]), &1.into());
        let is_new = |code, after| all.is_new(&sighting(code, after, &[]));
        assert!(is_new("LIN", &[Restart]) && is_new("LOST", &[Disruption]));
        assert!(!is_new("LOST", &[Restart]) && !is_new("LOST", &[]));
    }

    #[test]
    fn a_loss_does_not_hide_a_duplicate() {
        let low = sighting("SUM", &[], &[]);
        let mut high = low.clone();
        high.breach.too_many = Some(true);
        assert!(!low.breach.fits(&high.breach));
        assert!(Breach { too_many: None, ..low.breach.clone() }.fits(&high.breach));
        check(&[(1, low.clone()), (2, low), (2, high)], &["SUM [1, 2]", "SUM [2]"]);
        let together = |code| sighting(code, &[], &["DUP", "LIN", "LOST"]);
        let seen = [(1, "LIN"), (2, "LIN"), (1, "LOST"), (2, "LOST"), (2, "DUP")];
        check(&seen.map(|(seed, code)| (seed, together(code))), &["LIN+LOST [1, 2]", "DUP [2]"]);
    }
}
