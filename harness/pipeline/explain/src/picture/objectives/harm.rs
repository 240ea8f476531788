//! The requests, changes or samples that count against an SLO.

use std::collections::BTreeMap;

use wrack_history::fault::ResolvedFault;
use wrack_history::mechanism::Mechanism;
use wrack_history::objective_chart::Blame;
use wrack_history::{NodeIndex, Operation, Run, answer};
use wrack_metrics::{Contributor, ContributorKind};

/// Fewer bad requests could have hit a few clients by chance.
const CLIENT_REQUESTS_MIN: usize = 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Period {
    pub from_ns: u64,
    pub to_ns: u64,
}

impl Period {
    pub fn of_fault(fault: &ResolvedFault, run: &Run) -> Option<Self> {
        Some(Self {
            from_ns: fault.injected_ns?,
            to_ns: fault.healed_ns.unwrap_or(run.phases.end_ns),
        })
    }

    pub fn of(contributor: &Contributor) -> Self {
        Self { from_ns: contributor.from_ns, to_ns: contributor.to_ns }
    }

    pub fn length_ns(self) -> u64 {
        self.to_ns.saturating_sub(self.from_ns)
    }

    pub fn contains(self, ns: u64) -> bool {
        (self.from_ns..self.to_ns).contains(&ns)
    }

    /// Periods that touch each other overlap.
    pub fn overlaps(self, other: Self) -> bool {
        self.from_ns <= other.to_ns && other.from_ns <= self.to_ns
    }

    /// The part of it between these times.
    pub fn clip(self, from_ns: u64, to_ns: u64) -> Self {
        Self { from_ns: self.from_ns.max(from_ns), to_ns: self.to_ns.min(to_ns) }
    }
}

pub(super) struct Harm<'a> {
    run: &'a Run,
    /// When each bad contributor or sample was, in order of time.
    pub periods: Vec<Period>,
    pub bad: Vec<Contributor>,
    pub good: Vec<Contributor>,
}

impl<'a> Harm<'a> {
    /// Without a bad contributor, the harm consists of the `losses` of the metric's samples.
    pub fn new(run: &'a Run, contributors: Vec<Contributor>, losses: &[(u64, u64)]) -> Self {
        let mut good = contributors;
        let bad = Vec::from_iter(good.extract_if(.., |one| one.is_bad));
        let mut periods = Vec::from_iter(bad.iter().map(Period::of));
        if bad.is_empty() {
            periods.extend(losses.iter().map(|(ns, _)| Period { from_ns: *ns, to_ns: *ns }));
        }
        Self { run, periods, bad, good }
    }

    /// Keeps the harm from the blamed fault until the next one. If no fault is to blame, it keeps the harm outside faults.
    pub fn narrow(&mut self, blame: Option<Blame>) {
        let run = self.run;
        let faults =
            Vec::from_iter(run.faults.iter().filter_map(|fault| Period::of_fault(fault, run)));
        let is_kept = |period: Period| match blame {
            Some(Blame::Tested(fault, _) | Blame::Suspected(fault)) => {
                Period::of_fault(&run.faults[fault], run).is_some_and(|blamed| {
                    let later = faults.iter().map(|other| other.from_ns);
                    let next_ns = later.filter(|ns| *ns > blamed.to_ns).min();
                    period.overlaps(Period { to_ns: next_ns.unwrap_or(u64::MAX), ..blamed })
                })
            }
            Some(Blame::NoFault | Blame::OutsideFaults) => {
                !faults.iter().any(|fault| fault.overlaps(period))
            }
            Some(Blame::Worsened(_)) | None => true,
        };
        // A few stragglers outside of a long fault are not typical.
        let kept = self.periods.iter().filter(|period| is_kept(**period)).count();
        if 10 * kept > self.periods.len() {
            self.periods.retain(|period| is_kept(*period));
            self.bad.retain(|one| is_kept(Period::of(one)));
        }
    }

    pub fn operation(&self, contributor: &Contributor) -> Option<&'a Operation> {
        let ContributorKind::Request(position) = contributor.kind else { return None };
        self.run.history.operations.get(position)
    }

    /// The node of the client that sent a request.
    pub fn client(&self, contributor: &Contributor) -> Option<NodeIndex> {
        let servers = self.run.nodes.len() - self.run.clients as usize;
        let client = self.operation(contributor)?.client(self.run.clients);
        Some((servers + client as usize) as NodeIndex)
    }

    /// From the first bad sample to the last.
    pub fn span(&self) -> Option<Period> {
        let from_ns = self.periods.iter().map(|period| period.from_ns).min()?;
        Some(Period { from_ns, to_ns: self.periods.iter().map(|period| period.to_ns).max()? })
    }

    pub(crate) fn count_in(&self, periods: &[Period]) -> usize {
        let is_inside = |sample: &&Period| periods.iter().any(|period| period.overlaps(**sample));
        self.periods.iter().filter(is_inside).count()
    }

    pub fn is_majority(&self, count: usize) -> bool {
        2 * count > self.periods.len()
    }

    pub(crate) fn is_mostly_in(&self, period: Period) -> bool {
        self.is_majority(self.count_in(&[period]))
    }

    /// The period that holds most of the harm, if there is one.
    pub(crate) fn main_span(&self, periods: impl IntoIterator<Item = Period>) -> Option<Period> {
        let main = periods.into_iter().max_by_key(|period| self.count_in(&[*period]));
        main.filter(|period| self.is_mostly_in(*period))
    }

    /// The clients that had at least 90% of the bad requests, if others were busy meanwhile and fared far better.
    pub fn clients(&self) -> Option<Mechanism> {
        if self.bad.len() < CLIENT_REQUESTS_MIN {
            return None;
        }
        let span = self.span()?;
        let mut counts = BTreeMap::<NodeIndex, (usize, usize)>::new();
        for request in self.bad.iter().chain(&self.good).filter(|one| span.contains(one.from_ns)) {
            let (bad, all) = counts.entry(self.client(request)?).or_default();
            *bad += usize::from(request.is_bad);
            *all += 1;
        }
        // With few bad requests for each client, some clients are spared by chance.
        if self.bad.len() < 5 * counts.len() {
            return None;
        }
        let share = |(bad, all): (usize, usize)| 1_000_000 * bad / all;
        let worst = counts.values().copied().map(share).max()?;
        let (hit, spared): (Vec<_>, Vec<_>) =
            counts.into_iter().partition(|(_, counts)| 5 * share(*counts) >= worst);
        let spared_bad: usize = spared.iter().map(|(_, (bad, _))| bad).sum();
        let spared_all: usize = spared.iter().map(|(_, (_, all))| all).sum();
        let expected = spared_all * worst / 1_000_000;
        (expected >= CLIENT_REQUESTS_MIN && 10 * spared_bad <= self.bad.len()).then(|| {
            let clients = hit.into_iter().map(|(client, _)| client).collect();
            Mechanism::Clients { clients, has_all: spared_bad == 0 }
        })
    }

    /// What clients saw; `None` unless requests count against the SLO.
    pub fn symptoms(&self) -> Option<Mechanism> {
        self.operation(self.bad.first()?)?;
        let Period { from_ns, to_ns } = self.span()?;
        let operations = self.bad.iter().filter_map(|request| self.operation(request));
        let (timed_out, failed): (Vec<_>, Vec<_>) = operations
            .filter(|operation| !answer::is_served(operation))
            .partition(|operation| answer::is_given_up(operation));
        let mut errors = BTreeMap::<_, usize>::new();
        for error in failed.iter().filter_map(|one| one.details.as_ref()?.error.as_ref()) {
            *errors.entry(error).or_default() += 1;
        }
        let error = errors.into_iter().find(|(_, count)| 2 * count > failed.len());
        Some(Mechanism::Symptoms {
            from_ns,
            to_ns,
            timed_out: timed_out.len() as u64,
            failed: failed.len() as u64,
            slow: (self.bad.len() - timed_out.len() - failed.len()) as u64,
            error: error.map(|(error, _)| error.clone()),
        })
    }
}
