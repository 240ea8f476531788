//! Turns how far each read is behind into a judgement: the smallest bound, anomalies and plots.

use rustc_hash::FxHashMap;
use wrack_history::duration::{self, MILLISECOND};
use wrack_history::gate::Unit;
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Conflict, Judgement, Operation, SmolStr};

use super::unordered::{anomaly, exact};
use super::{StalenessSeries, consumer};
use crate::explanation::Wording;
use crate::phrase::call;
use crate::support::changes::Unplaced;
use crate::support::tally::{KeepFirst, Sizes, Tally, region};
use crate::support::versions::Version;
use crate::support::words::{done_at, stale_kind};
use crate::{Evidence, Names};

/// A read, and how far it is behind.
pub(super) struct Lag<'a> {
    pub read: &'a Operation,
    /// The change that it has lacked longest, and for how long.
    pub missed: Option<(&'a Operation, u64)>,
    pub unplaced: Option<Unplaced>,
}

impl Lag<'_> {
    pub fn ns(&self) -> u64 {
        self.missed.map_or(0, |(_, ns)| ns)
    }

    fn breaks(&self, bound: u64) -> bool {
        self.ns() > bound || matches!(self.unplaced, Some(Unplaced::Impossible(_)))
    }
}

/// The staleness of all keys so far.
pub(super) struct Measure<'e, 'h: 'a, 'a> {
    pub judgement: Judgement,
    pub bound: u64,
    evidence: &'e Evidence<'h>,
    tally: Tally<'a>,
    sizes: Sizes<'a>,
    pub visibility: Sizes<'a>,
    /// Of the changes that the last read of their key lacks, the one that it has lacked longest.
    open: Option<(&'a Operation, u64)>,
    /// Whether a final read of a run is among these reads.
    is_open_for_good: bool,
    pub series: StalenessSeries,
    has_no_bound: bool,
    is_undecided: bool,
    /// For each counter, how far its reads can be behind at most.
    possible_ns: Vec<u64>,
}

impl<'e, 'h, 'a> Measure<'e, 'h, 'a> {
    pub fn new(
        judgement: Judgement,
        evidence: &'e Evidence<'h>,
        bound: u64,
        series: StalenessSeries,
    ) -> Self {
        Self {
            judgement,
            bound,
            evidence,
            tally: Tally::default(),
            sizes: Sizes::new("staleness", "ns"),
            visibility: Sizes::new(VISIBILITY, "ns"),
            open: None,
            is_open_for_good: false,
            series,
            has_no_bound: false,
            is_undecided: false,
            possible_ns: Vec::new(),
        }
    }

    pub fn names(&self) -> Names<'h> {
        self.evidence.names()
    }

    /// Judges the reads of one key. Its anomaly is the first read that breaks the bound, and `why`
    /// says what the read at a position lacks.
    pub fn key(&mut self, lags: &[Lag<'a>], why: impl Fn(usize) -> String) {
        self.judgement.examine("keys", 1);
        self.judgement.examine("reads", lags.len() as u64);
        let last = lags.iter().map(|lag| lag.read.invoke).max();
        for lag in lags {
            self.look(lag, Some(lag.read.invoke) == last);
        }
        let broken = lags.iter().enumerate().filter(|(_, lag)| lag.breaks(self.bound));
        if let Some((position, lag)) = broken.min_by_key(|(_, lag)| lag.read.complete) {
            let missed = lag.missed.filter(|(_, ns)| *ns > self.bound).map(|(change, _)| change);
            self.judgement
                .keep_first(self.anomaly(lag, || why(position)), Conflict::new(lag.read, missed));
        }
    }

    fn look(&mut self, lag: &Lag<'a>, is_last: bool) {
        if lag.ns() > self.bound {
            self.judgement.census.note_stale_read(lag.read);
        } else if lag.breaks(self.bound) {
            self.judgement.census.note_operation(lag.read.id);
        }
        self.tally.look(lag.read, lag.breaks(self.bound));
        match &lag.unplaced {
            Some(Unplaced::Impossible(_)) => return self.has_no_bound = true,
            Some(Unplaced::Undecided(why)) => {
                self.is_undecided = true;
                self.judgement.doubt(told(self.names(), lag.read, why));
            }
            None => (),
        }
        self.sizes.record(lag.read, lag.ns());
        self.series.reads.push((lag.read.invoke.ns, lag.ns()));
        let readers = self.evidence.derived.final_sessions.as_ref();
        let is_final = readers.is_some_and(|readers| readers.contains(&lag.read.session));
        if let Some((change, ns)) = lag.missed.filter(|(_, ns)| *ns > 0 && (is_last || is_final)) {
            self.never_arrives(change, ns, is_final);
        }
    }

    /// Notes a change that was still missing `ns` after it became owed, and was not seen later.
    pub(crate) fn never_arrives(&mut self, change: &'a Operation, ns: u64, is_for_good: bool) {
        self.is_open_for_good |= is_for_good;
        if self.open.is_none_or(|(_, longest)| longest < ns) {
            self.open = Some((change, ns));
        }
    }

    /// Notes how far the reads of a counter can be behind, although their sums may show less.
    pub(crate) fn may_be_behind(&mut self, ns: u64) {
        self.possible_ns.push(ns);
    }

    /// A bound between what sums show and what they can hide is neither kept nor broken.
    fn doubt_sums(&mut self) {
        let hidden = self.possible_ns.iter().copied().filter(|ns| *ns > self.sizes.max());
        let Some(most_ns) = hidden.clone().max() else { return };
        self.is_undecided = true;
        self.judgement.examine(UNCERTAIN_SUMS, hidden.count() as u64);
        if most_ns > self.bound && self.judgement.anomalies.is_empty() {
            self.judgement.doubt(format!(
                "a sum does not show which increments it lacks, so reads may be up to {} behind: \
                 test with a set or a register",
                duration::beside(most_ns, self.bound)
            ));
        }
    }

    fn anomaly(&self, lag: &Lag<'_>, why: impl Fn() -> String) -> Anomaly {
        let explanation = match (&lag.unplaced, lag.missed) {
            (Some(Unplaced::Impossible(why)), _) => {
                Wording::new("Impossible read", told(self.names(), lag.read, why))
            }
            (_, Some((change, ns))) => too_stale(self.names(), lag.read, change, ns, self.bound)
                .with_proof(told(self.names(), lag.read, &why())),
            (_, None) => Wording::new("Stale read", told(self.names(), lag.read, &why())),
        };
        let shown: Vec<_> =
            lag.missed.map(|(change, _)| change).into_iter().chain([lag.read]).collect();
        Anomaly { at_ns: Some(lag.read.complete.ns), ..anomaly(&lag.read.key, explanation, &shown) }
    }

    /// The judgement of all reads, and of the consumer if there is one.
    pub fn conclude(mut self, series: &mut StalenessSeries) -> Judgement {
        let evidence = self.evidence;
        let consumer_ns = consumer::judge(&mut self, evidence);
        self.doubt_sums();
        let observed = self.observed(consumer_ns);
        *series = self.series;
        let Self { mut judgement, bound, tally, sizes, visibility, has_no_bound, .. } = self;
        if judgement.examined.get("reads").is_none_or(|reads| *reads == 0) && consumer_ns.is_none()
        {
            judgement.doubt("no read succeeded");
        }
        judgement.observed = Some(observed);
        if !has_no_bound {
            judgement.compare(bound, sizes.max().max(consumer_ns.unwrap_or(0)), Unit::Ns);
        }
        sizes.tell(&mut judgement);
        visibility.tell(&mut judgement);
        tally.tell(&mut judgement);
        judgement
    }

    fn observed(&self, consumer_ns: Option<u64>) -> String {
        let most = self.sizes.max().max(consumer_ns.unwrap_or(0));
        // The times of a run are no round numbers, and a bound that is rounded down does not hold.
        let is_run = !self.evidence.nodes.is_empty() || self.evidence.phases.quiet_end_ns > 0;
        let unit = if is_run { MILLISECOND } else { 1 };
        let (below, above) =
            (|ns: u64| exact(ns - ns % unit), |ns: u64| exact(ns.next_multiple_of(unit)));
        let bound = match self.open.filter(|(_, ns)| self.is_open_for_good || *ns == most) {
            _ if self.has_no_bound => "no bound would hold".to_owned(),
            Some((change, _)) => {
                format!(
                    "at least {}, because {} never arrives",
                    below(most),
                    self.names().keyed(change)
                )
            }
            None if self.is_undecided => format!("at least {}", below(most)),
            None => format!("{} would hold", above(most)),
        };
        match consumer_ns {
            Some(ns) => {
                format!("{bound} (consumer {}, reads {})", above(ns), above(self.sizes.max()))
            }
            None => bound,
        }
    }
}

/// The read, and words about it.
pub(crate) fn told(names: Names<'_>, read: &Operation, words: &str) -> String {
    format!("{} at {}, {words}", names.sentence(read), done_at(read))
}

/// The headline for a read that was `ns` behind `change`.
pub(super) fn too_stale(
    names: Names<'_>,
    read: &Operation,
    change: &Operation,
    ns: u64,
    bound_ns: u64,
) -> Wording {
    let statement = format!(
        "{}, which was {} behind {} (limit {})",
        names.sentence(read),
        duration::beside(ns, bound_ns),
        call(change),
        duration::format(bound_ns)
    );
    Wording::new(stale_kind(read), statement)
}

/// What a judgement counts if its staleness is only a lower limit.
pub const UNCERTAIN_SUMS: &str = "counters that may be older";

/// The name of the distribution that the metric `staleness` reads.
pub(super) const VISIBILITY: &str = "time to visibility";

/// Records, for each acknowledged change and each region that later reads its key, the time until
/// the last read began that had an older version. If the last read of the region is such a read,
/// the time lasts until the end of the run. Counts the pairs without a later read.
pub(super) fn see<'a>(
    (judgement, visibility, series): (&mut Judgement, &mut Sizes<'a>, &mut StalenessSeries),
    reads: impl Iterator<Item = (&'a Operation, Version)>,
    changes: &[(&Operation, Version)],
    end_ns: u64,
) {
    let mut regions = FxHashMap::<Option<&SmolStr>, Vec<(Version, &Operation)>>::default();
    for (read, version) in reads {
        regions.entry(region(read)).or_default().push((version, read));
    }
    for reads in regions.values_mut() {
        // For each version, the last invoked read that returned it or an older one.
        reads.order_by(|(version, read)| (*version, read.invoke));
        for place in 1..reads.len() {
            if reads[place - 1].1.invoke > reads[place].1.invoke {
                reads[place].1 = reads[place - 1].1;
            }
        }
        let (_, last) = reads[reads.len() - 1];
        for (change, version) in changes.iter().copied() {
            if last.invoke < change.complete {
                judgement.examine("writes never read afterwards", 1);
                continue;
            }
            let older = reads.partition_point(|(other, _)| *other < version);
            let until_ns = match older.checked_sub(1).map(|place| reads[place].1) {
                Some(older) if older.id == last.id => end_ns.max(last.complete.ns),
                Some(older) => older.invoke.ns,
                None => 0,
            };
            let took_ns = until_ns.saturating_sub(change.complete.ns);
            visibility.record(last, took_ns);
            if let Some(all) = &mut series.visibility {
                all.push((change.complete.ns, took_ns));
            }
        }
    }
}

/// The same without an order of versions: a change is visible when reads have it and all changes
/// of its key that were acknowledged before it. Each read comes with its staleness.
pub(super) fn see_in_time<'a>(
    into: (&mut Judgement, &mut Sizes<'a>, &mut StalenessSeries),
    reads: impl Iterator<Item = (&'a Operation, u64)>,
    changes: impl Iterator<Item = &'a Operation>,
    end_ns: u64,
) {
    let reads =
        reads.map(|(read, ns)| (read, if ns == 0 { u64::MAX } else { read.invoke.ns - ns }));
    let changes = changes.map(|change| (change, change.complete.ns.saturating_add(1)));
    see(into, reads, &changes.collect::<Vec<_>>(), end_ns);
}
