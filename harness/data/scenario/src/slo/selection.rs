//! The part of a run that an SLO measures, and which metrics can be limited in which way.

use std::fmt;
use std::ops::Range;

use wrack_history::{MetricId, ScheduledFault, SmolStr, duration};

use super::place::Place;
use crate::sections::slo::selection::{AFTER, CLIENTS, DURING, FUNCTION, REGION, WINDOW};

/// The clients and the time that an SLO measures. The default is the whole run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection {
    /// Only this part or call of an architecture.
    pub place: Option<Place>,
    /// Only the clients of this region, or its nodes if the metric measures nodes.
    pub region: Option<SmolStr>,
    /// Only the clients with these names; all clients if empty.
    pub clients: Vec<SmolStr>,
    /// Only this time.
    pub span: Option<TimeSpan>,
    /// The SLO must hold in every sliding window of this length.
    pub window_ns: Option<u64>,
}

/// The value of `during` or `after`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TimeSpan {
    /// While any of these faults is active.
    During(Faults),
    /// From the end of the last of these faults, plus a grace period in nanoseconds, to the end of the load.
    After(Faults, u64),
    /// Fixed ranges of time.
    Between(Vec<Range<u64>>),
    /// From a fixed time to the end of the load.
    From(u64),
}

/// Some of the faults of a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Faults {
    /// `faults`.
    All,
    /// The faults of one kind: `partition`.
    Kind(SmolStr),
    /// The fault with this id, which is its position by default: `fault.0`.
    Id(u32),
}

/// The keys by which an SLO selects.
pub(crate) const KEYS: [&str; 6] =
    [FUNCTION.name, REGION.name, CLIENTS.name, DURING.name, AFTER.name, WINDOW.name];

/// The keys that have a meaning for this metric.
pub fn keys_of(metric: MetricId) -> &'static [&'static str] {
    match metric {
        MetricId::Availability
        | MetricId::Latency
        | MetricId::RetryAmplification
        | MetricId::ServiceTime
        | MetricId::Staleness
        | MetricId::SlowRequests
        | MetricId::Throughput
        | MetricId::WriteSuccess => &KEYS,
        MetricId::BudgetSpent => {
            &[FUNCTION.name, REGION.name, CLIENTS.name, DURING.name, AFTER.name]
        }
        MetricId::FailoverTime | MetricId::Recovery | MetricId::TimeToAlert => {
            &[FUNCTION.name, REGION.name, CLIENTS.name]
        }
        MetricId::ReplicaLag | MetricId::Utilisation => {
            &[REGION.name, DURING.name, AFTER.name, WINDOW.name]
        }
        MetricId::QueueLength => &[REGION.name, DURING.name, AFTER.name],
        MetricId::BacklogAge
        | MetricId::CacheHits
        | MetricId::ColdStarts
        | MetricId::Conflicts
        | MetricId::Convergence
        | MetricId::DbReads
        | MetricId::DeadLetters
        | MetricId::DualBelief
        | MetricId::EventLag
        | MetricId::EventLagAsSeen
        | MetricId::FailedMigrations
        | MetricId::LeaderChurn
        | MetricId::Leaderless
        | MetricId::Propagation
        | MetricId::Reconciliation
        | MetricId::RegionConflicts
        | MetricId::ReplicaLagPositions
        | MetricId::StaleHits => &[DURING.name, AFTER.name, WINDOW.name],
        MetricId::PeakBacklog => &[DURING.name, AFTER.name],
        MetricId::DrainTime => &[AFTER.name],
        MetricId::DuplicateEffects
        | MetricId::ReconcilerBacklog
        | MetricId::AuditCompleteness
        | MetricId::Backlog
        | MetricId::LostWrites
        | MetricId::Orphans
        | MetricId::SettlingTime
        | MetricId::Siblings
        | MetricId::SilentDrops
        | MetricId::UnauthorisedAccess
        | MetricId::WriteAmplification => &[],
    }
}

/// Whether the metric measures the requests of clients, so that a region stands for its clients and not its nodes.
pub fn measures_requests(metric: MetricId) -> bool {
    keys_of(metric).contains(&"clients")
}

impl Selection {
    /// Whether it selects by time.
    pub fn is_timed(&self) -> bool {
        self.span.is_some() || self.window_ns.is_some()
    }

    /// Whether it selects clients or nodes.
    pub fn has_members(&self) -> bool {
        self.region.is_some() || !self.clients.is_empty()
    }
}

/// The end of an SLO's name, with a leading space: ` in eu during partition`.
impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.place {
            Some(part @ Place::Part(_)) => write!(f, " at {part}")?,
            Some(call @ Place::Call(..)) => write!(f, " of {call}")?,
            None => {}
        }
        if let Some(region) = &self.region {
            write!(f, " in {region}")?;
        }
        if !self.clients.is_empty() {
            write!(f, " for {}", self.clients.join("+"))?;
        }
        if let Some(ns) = self.window_ns {
            write!(f, " in every {} window", duration::format(ns))?;
        }
        if let Some(span) = &self.span {
            write!(f, " {} {span}", span.key())?;
        }
        Ok(())
    }
}

impl TimeSpan {
    /// Reads `partition`, or `10s..20s`. Commas separate several ranges.
    pub(crate) fn during(text: &str) -> Result<Self, String> {
        if !is_time(text) {
            return Ok(Self::During(Faults::parse(text)));
        }
        text.split(',').map(range).collect::<Result<_, _>>().map(Self::Between)
    }

    /// Reads `partition`, `partition + 5s` or `30s`.
    pub(crate) fn after(text: &str) -> Result<Self, String> {
        if is_time(text) {
            return duration::parse(text).map(Self::From);
        }
        let Some((faults, grace)) = text.split_once('+') else {
            return Ok(Self::After(Faults::parse(text), 0));
        };
        Ok(Self::After(Faults::parse(faults.trim()), duration::parse(grace.trim())?))
    }

    /// Its key in `[[slo]]`.
    pub fn key(&self) -> &'static str {
        match self {
            Self::During(_) | Self::Between(_) => DURING.name,
            Self::After(..) | Self::From(_) => AFTER.name,
        }
    }

    /// False if it certainly has a part that starts at or after this time.
    pub(crate) fn starts_before(&self, end_ns: u64) -> bool {
        match self {
            Self::During(_) => true,
            Self::After(_, ns) | Self::From(ns) => *ns < end_ns,
            Self::Between(ranges) => ranges.iter().all(|range| range.start < end_ns),
        }
    }

    pub fn faults(&self) -> Option<&Faults> {
        match self {
            Self::During(faults) | Self::After(faults, _) => Some(faults),
            Self::Between(_) | Self::From(_) => None,
        }
    }
}

/// Its value in `[[slo]]`.
impl fmt::Display for TimeSpan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::During(faults) | Self::After(faults, 0) => write!(f, "{faults}"),
            Self::After(faults, grace_ns) => {
                write!(f, "{faults} + {}", duration::format(*grace_ns))
            }
            Self::From(ns) => f.write_str(&duration::format(*ns)),
            Self::Between(ranges) => {
                let text =
                    |range: &Range<u64>| [range.start, range.end].map(duration::format).join("..");
                f.write_str(&Vec::from_iter(ranges.iter().map(text)).join(", "))
            }
        }
    }
}

impl Faults {
    fn parse(text: &str) -> Self {
        if matches!(text, "fault" | "faults") {
            return Self::All;
        }
        let id = text.strip_prefix("fault.").and_then(|id| id.parse().ok());
        id.map_or_else(|| Self::Kind(text.into()), Self::Id)
    }

    /// Whether the fault with this id and kind is one of them.
    pub fn include(&self, id: u32, kind: &str) -> bool {
        match self {
            Self::All => !wrack_history::action::is_action(kind),
            Self::Kind(wanted) => wanted == kind,
            Self::Id(wanted) => *wanted == id,
        }
    }

    pub(crate) fn occur_in(&self, schedule: &[ScheduledFault]) -> bool {
        schedule.iter().any(|entry| self.include(entry.id, &entry.fault.kind))
    }
}

impl fmt::Display for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::All => f.write_str("faults"),
            Self::Kind(kind) => f.write_str(kind),
            Self::Id(id) => write!(f, "fault.{id}"),
        }
    }
}

fn is_time(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_digit())
}

fn range(text: &str) -> Result<Range<u64>, String> {
    let Some((from, to)) = text.split_once("..") else {
        return Err(format!("\"{text}\" is not a time range"));
    };
    let range = duration::parse(from.trim())?..duration::parse(to.trim())?;
    if range.is_empty() {
        return Err(format!("the range \"{text}\" must end after it starts"));
    }
    Ok(range)
}
