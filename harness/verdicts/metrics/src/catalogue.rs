//! The metrics that an objective can be declared over.

use wrack_history::MetricId;
use wrack_history::catalogue::{MetricInfo, ParameterKind};

pub const ALL: &[&MetricInfo] = &[
    &MetricInfo {
        name: MetricId::WriteSuccess.name(),
        doc: "Authoritative write success: the share of writes that were served, as `availability` counts it, and not \
              lost. Writes that a rule refused, such as a failed cas, are not counted. Losses are those that \
              `no-lost-writes` finds; for a counter, the fewest adds that explain its sum.",
        higher_is_better: true,
        kind: ParameterKind::PerMillion,
    },
    &MetricInfo {
        name: MetricId::Staleness.name(),
        doc: "Read staleness: the time from the acknowledgement of a write until the last read began that still \
              returned an older value, at a quantile over all writes and regions. A write that no later read \
              returned counts until the end of the run; writes whose key was not read again are left out. The \
              scenario must promise `bounded-staleness`. With `consistency-per-tier`, `function` selects a tier, and the \
              metric is how far its reads are behind.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::Reconciliation.name(),
        doc: "The share of changes that copies applied within `deadline`, where copies follow a base; otherwise \
              the share of queued events that were consumed within it. Changes whose deadline lies after the end \
              of the run are not counted.",
        higher_is_better: true,
        kind: ParameterKind::PerMillion,
    },
    &MetricInfo {
        name: MetricId::EventLag.name(),
        doc: "Event lag, at a quantile. With queues: the time from queuing an event (the commit that it reports) until \
              it takes effect at its consumer, or, in a design without one, until it leaves the queue. With \
              copies of a base: the time from a change of the base until a copy has applied it.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::EventLagAsSeen.name(),
        doc: "Event lag as the nodes measure it, at a quantile: the consumer's wall clock at the end of \
              processing, minus the time stamp from the producer's wall clock. Negative values count as 0. Where \
              clocks disagree, this differs from `event-lag`, which uses true time. Events that never arrive count as they \
              do there.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::DuplicateEffects.name(),
        doc: "The share of effects that are repetitions of an earlier effect of the same operation, over all seeds \
              together. Below 30,000 effects the objective is not judged.",
        higher_is_better: false,
        kind: ParameterKind::PerMillion,
    },
    &MetricInfo {
        name: MetricId::CacheHits.name(),
        doc: "The cache hit ratio: the share of read attempts that a cache answered without a read from the database. \
              A read that was answered without reaching the cache is a miss. The design must report what its caches do.",
        higher_is_better: true,
        kind: ParameterKind::PerMillion,
    },
    &MetricInfo {
        name: MetricId::ReplicaLag.name(),
        doc: "Replica lag in true time, at a quantile. With copies of a base: the age of the oldest change that a copy \
              has not applied, sampled at every change. With read replicas: the time from when a write took effect \
              until a replica has it. In Raft: the time from when the leader applied an entry until a follower did.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::ReplicaLagPositions.name(),
        doc: "Replica lag in log positions, at a quantile: the number of earlier changes that a copy or a read \
              replica has not applied, sampled at every change.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::ReconcilerBacklog.name(),
        doc: "Changes that copies have not applied at the end of the quiet phase, summed over all copies. The \
              backlog must not grow either: its median slope over the last quarter of the run may add at most a \
              tenth of the bound, or 1.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::AuditCompleteness.name(),
        doc: "The share of effects whose entry is in the audit trail and was not deleted early. The design must \
              promise `complete-audit-trail`.",
        higher_is_better: true,
        kind: ParameterKind::PerMillion,
    },
    &MetricInfo {
        name: MetricId::Availability.name(),
        doc: "The share of requests that were served within their client's deadline, which is the time for all \
              attempts and the pauses between them. A definite answer, such as a cas that did not match, counts as \
              served; errors and timeouts do not. A closed pace has no deadline.",
        higher_is_better: true,
        kind: ParameterKind::PerMillion,
    },
    &MetricInfo {
        name: MetricId::Backlog.name(),
        doc: "Events that are left over when the load ends, with the quiet phase: whether the consumers have caught up. \
              Events that were consumed within a second are not counted. `peak-backlog` limits the whole run.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::BacklogAge.name(),
        doc: "The time until an event has left its queue and its consumer has applied it, at a quantile. A dead letter counts until it is set aside, so also limit `event-lag` or `dead-letters`.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::BudgetSpent.name(),
        doc: "The share of the error budget for a `period` (30 days by default) that the run's failed requests \
              spent. It assumes the run's average request rate for the whole period.",
        higher_is_better: false,
        kind: ParameterKind::PerMillion,
    },
    &MetricInfo {
        name: MetricId::ColdStarts.name(),
        doc: "The number of times that an instance had to start before it could serve a request. The design must \
              report them.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::Conflicts.name(),
        doc: "The share of conflicting writes that were rejected. A conflicting write is based on an older version \
              than the current one; if it is accepted, it causes a lost update.",
        higher_is_better: true,
        kind: ParameterKind::PerMillion,
    },
    &MetricInfo {
        name: MetricId::Convergence.name(),
        doc: "The time from the acceptance of an update by one replica until the last replica has it, at a \
              quantile over all updates. The design must report the updates that its replicas have.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::DbReads.name(),
        doc: "Reads that caches passed on to the database, per hundred reads: the cost of fresh data. Compared \
              with `staleness`, it shows the trade-off of a time to live. The design must report what its caches \
              do.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::DeadLetters.name(),
        doc: "The number of events that used up their attempts and were set aside. The design must report them.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::DrainTime.name(),
        doc: "The time from the end of a fault until consumers or replicas have caught up under load, so that no \
              event has waited longer than was normal before the first fault. The longest time of all faults \
              counts.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::DualBelief.name(),
        doc: "The total time during which two or more nodes considered themselves leader (or owner), from the \
              first leader to the end of the quiet phase, in true time. `fencing` and `linearizable` show whether \
              it did any harm. The design must report its roles.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::FailedMigrations.name(),
        doc: "The number of steps of migrations that failed. The design must report them.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::FailoverTime.name(),
        doc: "The longest time after a fault begins in which clients send writes and none succeeds, at a quantile over \
              all faults. If no node takes over, it includes the duration of the fault. It does not apply to a design \
              without a leader, primary or owner.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::Latency.name(),
        doc: "The time from when a request was due until it ended, at a quantile. Fast errors are ignored, and \
              slow errors count with their response time. A quantile that falls on requests that timed out is a \
              lower bound.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::LeaderChurn.name(),
        doc: "The number of changes of leader (or owner) after the first one, until the end of the quiet phase. A \
              new term of the same node counts as a change. The design must report its roles.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::Leaderless.name(),
        doc: "The total time during which no node considered itself leader (or owner), from the first leader to \
              the end of the quiet phase, in true time. An isolated leader still considers itself leader; a \
              crashed one does not. The design must report its roles.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::LostWrites.name(),
        doc: "The number of acknowledged writes that were lost, for example in a failover or a restore: the recovery \
              point. In a design, the nodes' records also reveal losses that a later write hides. Without such records \
              the value is a lower bound, unless the workload never overwrites data. It needs the guarantee \
              `no-lost-writes`.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::Orphans.name(),
        doc: "The number of external resources that had no owner for longer than `no-orphans` allows. The design must \
              promise that guarantee.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::PeakBacklog.name(),
        doc: "The largest number of events that were queued and not yet consumed, at any time of the run.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::Propagation.name(),
        doc: "The time from a change until the last node that follows its source has it, at a quantile over all \
              changes: the delay of a flag, or the convergence of a fleet.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::QueueLength.name(),
        doc: "The largest number of messages that waited for a worker at any one node. It needs a `[[capacity]]`.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::Recovery.name(),
        doc: "The time from the end of a fault until the service is as good as before the first fault and stays so, at \
              a quantile over all faults. Only new requests of the workload count. If the service collapses, flaps or \
              stays much slower until the load ends, the value is a lower bound. A `deadline` says which latency \
              counts as recovered.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::RegionConflicts.name(),
        doc: "The number of changes that a region made to keys whose home is another region. The design must report \
              them.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::RetryAmplification.name(),
        doc: "Client attempts per hundred operations, without final reads: 100 means no retries.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::ServiceTime.name(),
        doc: "The time from invocation to completion of operations that ended ok, at a quantile, of one function or of \
              all. Unlike `latency`, it leaves out those that clients gave up, so an outage may not change it.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::SettlingTime.name(),
        doc: "For a running system: the time from the clients' last operation until final reads showed every \
              acknowledged change, and every invariant with `within` held. The first look comes a second after the \
              quiet phase, and later ones are a twentieth of the wait apart, or a quarter with `follow_recovery`.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::Siblings.name(),
        doc: "The largest number of values that a final read of one register returned, where concurrent writes are \
              all kept. The design must promise `correct-merges`.",
        higher_is_better: false,
        kind: ParameterKind::Integer { min: 0, max: 1_000_000 },
    },
    &MetricInfo {
        name: MetricId::SilentDrops.name(),
        doc: "Acknowledged writes that are lost, that began after the surviving write had completed, and that no \
              promise of causal order covers. The scenario must list `no-lost-writes` with `order = \"causal\"`.",
        higher_is_better: false,
        kind: ParameterKind::Integer { min: 0, max: 1_000_000_000 },
    },
    &MetricInfo {
        name: MetricId::SlowRequests.name(),
        doc: "The share of requests that were not served within `deadline`. Errors and timeouts count as slow.",
        higher_is_better: false,
        kind: ParameterKind::PerMillion,
    },
    &MetricInfo {
        name: MetricId::StaleHits.name(),
        doc: "The share of cache hits that returned an older value than the newest one in effect. It belongs \
              beside `cache-hits`, which counts stale hits as hits.",
        higher_is_better: false,
        kind: ParameterKind::PerMillion,
    },
    &MetricInfo {
        name: MetricId::Throughput.name(),
        doc: "Requests served per second, counted when their responses arrive. Errors and timeouts do not count. \
              The limit is a rate, such as `100/s`.",
        higher_is_better: true,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::TimeToAlert.name(),
        doc: "The time from the start of the first fault until a burn-rate alert pages. If no page fires, the time \
              until the end of the run is a lower bound.",
        higher_is_better: false,
        kind: ParameterKind::Duration,
    },
    &MetricInfo {
        name: MetricId::UnauthorisedAccess.name(),
        doc: "The number of accesses that were allowed although the principal had been revoked for longer than the \
              bound of `no-access-after-revocation`, which must be promised.",
        higher_is_better: false,
        kind: COUNT,
    },
    &MetricInfo {
        name: MetricId::Utilisation.name(),
        doc: "The share of time for which the workers of the busiest node were busy. It needs a `[[capacity]]`.",
        higher_is_better: false,
        kind: ParameterKind::PerMillion,
    },
    &MetricInfo {
        name: MetricId::WriteAmplification.name(),
        doc: "Records and cells written to the disks of all nodes, per hundred writes that ended ok.",
        higher_is_better: false,
        kind: COUNT,
    },
];

const COUNT: ParameterKind = ParameterKind::Integer { min: 0, max: u32::MAX as i64 };

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_metric_has_one_definition() {
        assert_eq!(Vec::from_iter(ALL.iter().map(|info| info.id())), MetricId::ALL);
    }
}
