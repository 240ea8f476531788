//! The mechanism behind a missed SLO, in words.

use wrack_history::answer::SHED;
use wrack_history::call_graph::RestraintReason;
use wrack_history::capacity::Overload;
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{FaultDetail, LinkEffect, NodeEffect};
use wrack_history::mechanism::{
    Absence, CacheMisses, ChangedSetting, Mechanism, RetryLayer, SettingOwner,
};
use wrack_history::run::Slo;
use wrack_history::setting::Delay;
use wrack_history::{NodeIndex, Run, Setting, SmolStr};

use super::path::{self, state};
use crate::fault::outcome;
use crate::text::{self, short_duration as duration};
use crate::{cause, fault};

const NOT_FOUND: &str = "Wrack could not identify the mechanism.";
const NODES_MAX: usize = 4;
/// A shorter queue is not worth a mention: the work probably waited upstream.
const LONG_QUEUE: u64 = 10;

/// The sentences for the mechanisms of one SLO.
pub(super) fn sentences(run: &Run, slo: &Slo, mut mechanisms: &[Mechanism]) -> Vec<String> {
    let mut sentences = Vec::new();
    while let [first, rest @ ..] = mechanisms {
        mechanisms = rest;
        sentences.extend(match (first, rest) {
            (
                Mechanism::NoQuorum { length_ns, .. },
                [Mechanism::Unavailable { nodes, absence, .. }, later @ ..],
            ) => {
                mechanisms = later;
                Some(format!(
                    "The cluster had no quorum for {}: {} were {} at the same time.",
                    duration(*length_ns),
                    names(run, nodes),
                    state(*absence)
                ))
            }
            _ => sentence(run, slo, first, sentences.is_empty()),
        });
    }
    sentences
}

/// `There was no owner for 7 s after owner-1 went down: …`, with a full stop.
fn sentence(run: &Run, slo: &Slo, mechanism: &Mechanism, is_first: bool) -> Option<String> {
    let name = |node: &NodeIndex| text::node(run, *node);
    Some(match mechanism {
        Mechanism::Path(summary) => path::sentence(run, summary, is_first),
        Mechanism::NeedsTcp { omitted } => crate::tcp::slo_is_met(omitted),
        Mechanism::WorkersHeld(call) => {
            format!("The workers of {} were tied up in calls to {}.", name(&call.node), path::part(run, call.peer))
        }
        Mechanism::WorkersTaken { node, caller } => {
            format!("The workers of {} were mostly busy with calls from {}.", name(node), text::label(caller))
        }
        Mechanism::Deadlocks { node, count } => format!(
            "Transactions waited for each other's locks, and {} aborted {} to end deadlocks.",
            name(node),
            text::counted(*count, "transactions")
        ),
        Mechanism::Killed { first, count } => format!("The platform {}.", crate::capacity::kills(run, first, *count)),
        Mechanism::TransactionHeld(call) => format!(
            "A transaction of {} kept its connection and its locks while it waited for {}.",
            name(&call.node),
            path::part(run, call.peer)
        ),
        Mechanism::FanOut { call, calls, median_ns, longest_ns } => format!(
            "{} fanned out to {} and waited for the slowest of {calls} calls, which took {}; the median call took {}.",
            name(&call.node),
            path::part(run, call.peer),
            duration(*longest_ns),
            duration(*median_ns)
        ),
        Mechanism::CallsInSequence { call, calls, total_ns } => format!(
            "{} called {} {calls} times in a row for that request, which took {} in total.",
            name(&call.node),
            path::part(run, call.peer),
            duration(*total_ns)
        ),
        Mechanism::EarlierCalls(wait) => format!("The calls before that {}.", path::fate(run, wait)),
        Mechanism::HealthChecks(wait) => format!("Their health checks {}.", path::fate(run, wait)),
        Mechanism::OutOfRotation { part, replicas, from_ns, reason, needs } => {
            out_of_rotation(part, *replicas, *from_ns, *reason, needs)
        }
        Mechanism::NoRetryBudget { caller, callee, denied, failed } => format!(
            "{} did not retry {} of its {} to {}, because its retry budget was used up.",
            text::label(caller),
            text::count(*denied),
            text::counted(*failed, "failed calls"),
            text::label(callee)
        ),
        Mechanism::FailedCalls { caller, callee, error, failed, calls } => format!(
            "{} of {} from {} to {} failed ({}).",
            text::count(*failed),
            text::counted(*calls, "calls"),
            text::label(caller),
            text::label(callee),
            error.words()
        ),
        Mechanism::RepeatedCalls { caller, callee, repeats } => format!(
            "{} called {} again for the same request or event {}.",
            text::label(caller),
            text::label(callee),
            text::counted(*repeats, "times")
        ),
        Mechanism::ReplicaLag { store, lag_ns } => {
            format!("The replicas of {} are set to lag by {}.", text::label(store), duration(*lag_ns))
        }
        Mechanism::StaleHits { count } => format!(
            "Caches answered {} with values that a write had already replaced.",
            text::counted(*count, "reads")
        ),
        Mechanism::NoFailover { role, node } => {
            format!("{} remained the {role} throughout, so no other node took over.", name(node))
        }
        Mechanism::RetryLayers { layers, callee } => retry_layers(layers, callee),
        Mechanism::Clients { clients, has_all } => affected(run, clients, *has_all),
        Mechanism::FailedAction { fault: at } => {
            let action = run.faults.get(*at)?;
            let result = outcome::result(action, run.outcome_of(action)?);
            format!("F{}, {}, did not help ({result}).", at + 1, fault::in_time(action))
        }
        Mechanism::Setting { setting, measured, is_met } => {
            let change = changed(setting);
            if *is_met {
                return Some(format!("With {change}, the SLO is met."));
            }
            let value = text::quantity(*measured, slo.measured?.unit, slo.limit);
            format!("With {change}, the value improves to {value}, which still misses the SLO.")
        }
        Mechanism::CacheMisses(misses) => cache_misses(misses),
        Mechanism::Violation { code } => {
            let counts = format!("This metric counts violations of {}.", text::name_of(code));
            let anomaly = run.anomalies().find(|anomaly| anomaly.code == *code);
            let account = anomaly.and_then(|anomaly| cause::of(run, anomaly)).map(|cause| &cause.account);
            match account.filter(|account| !account.is_unexplained) {
                Some(account) => format!("{counts} {}", account.summary),
                None => counts,
            }
        }
        Mechanism::ConcurrentWrites => {
            "Replicas accepted writes to the same key before they had seen each other's, and the merge kept them all.".into()
        }
        Mechanism::OlderWriteWon => {
            "The merge preferred an older write, and dropped writes that began after it had completed.".into()
        }
        Mechanism::DiskWrites { nodes } => format!(
            "The design's {} wrote {} to disk in all.",
            text::counted((*nodes).into(), "nodes"),
            text::counted(run.writes, "records")
        ),
        Mechanism::SlowBurn { failed: 0, .. } => "No request failed, so nothing could page.".into(),
        Mechanism::SlowBurn { failed, length_ns } => format!(
            "{} failed within {}, too few to raise the burn rate to the paging threshold in time.",
            text::counted(*failed, "requests"),
            duration(*length_ns)
        ),
        Mechanism::LowLoad => {
            "No request failed or was unusually slow: the clients did not send enough requests.".into()
        }
        Mechanism::Occurrences { from_ns, to_ns, nodes } => {
            let place = if nodes.is_empty() { String::new() } else { format!(" at {}", names(run, nodes)) };
            let time = if from_ns == to_ns {
                format!("at {}", duration(*from_ns))
            } else {
                format!("between {} and {}", duration(*from_ns), duration(*to_ns))
            };
            format!("{NOT_FOUND} The bad samples were recorded {time}{place}.")
        }
        Mechanism::NoQuorum { connected, voters, length_ns } => {
            let reason = match connected {
                0 => format!("none of its {voters} nodes was running"),
                1 => format!("no two of its {voters} nodes could talk to each other"),
                _ => format!("only {connected} of its {voters} nodes were up and connected"),
            };
            format!("The cluster had no quorum for {}: {reason}.", duration(*length_ns))
        }
        Mechanism::NoLeader { role, length_ns, former, absence, successor, was_elected, timer } => {
            let event = match absence {
                Some(Absence::Down) => "went down",
                Some(Absence::Paused) => "was paused",
                Some(Absence::CutOff) => "lost contact with the others",
                None => "stepped down",
            };
            let end = match (successor, timer) {
                (None, _) => ", and no node took over".into(),
                (Some(node), Some((timer, value))) => {
                    format!(
                        ": {} waited for the `{timer}` ({}) to expire",
                        name(node),
                        setting(value)
                    )
                }
                (Some(node), None) if node == former => ": no other node took over".into(),
                (Some(node), None) if *was_elected => format!(", until {} was elected", name(node)),
                (Some(node), None) => format!(", until {} took over", name(node)),
            };
            format!(
                "There was no working {role} for {} after {} {event}{end}.",
                duration(*length_ns),
                name(former)
            )
        }
        Mechanism::LeaderChurn { role, changes, length_ns } => format!(
            "The cluster could not keep a stable {role}: there were {changes} {role} changes in {}.",
            duration(*length_ns)
        ),
        Mechanism::TwoLeaders { role, former, successor, length_ns } => format!(
            "{} still considered itself the {role} for {} after {} had taken over.",
            name(former),
            duration(*length_ns),
            name(successor)
        ),
        Mechanism::LossyFailover { role, former, successor } => format!(
            "{} took over as the {role} and never received the last writes that {} had acknowledged.",
            name(successor),
            name(former)
        ),
        Mechanism::Overloaded { node, overload, others } => {
            let usage = run.usage.busiest().into_iter().find(|usage| usage.node == *node);
            let all_shed = usage.map_or(overload.total.shed, |usage| usage.total.shed);
            overloaded(&name(node), overload, all_shed, *others) + &crate::capacity::scaling_behind(run, *node, overload)
                + &crate::capacity::imbalance(run, *node).unwrap_or_default()
        }
        Mechanism::Retries { requests, attempts, receiver } => {
            let factor = *attempts as f64 / *requests as f64;
            match receiver {
                // Callers with a limited number of workers send fewer requests while they retry.
                Some(node) if run.service_map.is_some() => {
                    format!("Each request to {} took {factor:.1} attempts on average.", name(node))
                }
                Some(node) => {
                    format!("Retries multiplied the load on {} by {factor:.1}.", name(node))
                }
                None => format!("Client retries multiplied the load by {factor:.1}."),
            }
        }
        Mechanism::ClientsCutOff { clients, leader, length_ns } => {
            let target = match leader {
                Some((role, node)) => format!("the {role}, {}", name(node)),
                None => "any node".into(),
            };
            format!(
                "For {}, {} on the wrong side of the partition could not reach {target}.",
                duration(*length_ns),
                text::counted((*clients).into(), "clients")
            )
        }
        Mechanism::FutileAttempts { node, absence, timeout_ns } => format!(
            "Clients kept sending requests to {} while it was {}, and waited up to {} for each attempt.",
            name(node),
            state(*absence),
            duration(*timeout_ns)
        ),
        Mechanism::Unavailable { nodes, absence, length_ns, is_total } => {
            let them = if nodes.len() == 1 { "it" } else { "them" };
            let absent = absent(run, nodes, *absence, *length_ns);
            if *is_total {
                format!("{absent}, and no request could succeed without {them}.")
            } else {
                format!("{absent}, and the requests that depended on {them} failed or had to wait.")
            }
        }
        Mechanism::UpdatesBlocked { nodes, absence, length_ns } => {
            let them = if nodes.len() == 1 { "it" } else { "them" };
            format!(
                "{}, so updates to or from {them} had to wait.",
                absent(run, nodes, *absence, *length_ns)
            )
        }
        Mechanism::Backlog { arrived, processed, length_ns, peak } => {
            let rate = |count: &u64| *count as f64 * 1e9 / *length_ns as f64;
            let output = match processed {
                0 => "none was processed".into(),
                _ if rate(processed) < 1.0 => format!("only {processed} got through"),
                _ => format!("only {:.0}/s were processed", rate(processed)),
            };
            format!(
                "For {}, events arrived at {:.0}/s but {output}, so the backlog grew to {}.",
                duration(*length_ns),
                rate(arrived),
                text::count(*peak)
            )
        }
        Mechanism::Degraded { fault } => degraded(run.faults.get(*fault)?)?,
        Mechanism::CrossRegion { leader: None, .. } => {
            "The time went into messages between regions: without that latency, the SLO is met."
                .into()
        }
        Mechanism::CrossRegion { leader: Some((role, node)), has_moved } => {
            let regions = run.regions.by_member();
            let region = regions.get(run.nodes.get(usize::from(*node))?.as_str());
            let region = region.map_or("another region".into(), |region| text::label(&region.name));
            let verb = if *has_moved { "had moved to" } else { "was in" };
            format!(
                "Requests needed cross-region round trips: the {role} ({}) {verb} {region}, away from their clients.",
                name(node)
            )
        }
        Mechanism::Timer { name, value, halved } => format!(
            "The delay is driven by the design's `{name}` setting ({}): with half that value, it drops to {}.",
            setting(value),
            duration(*halved)
        ),
        Mechanism::Symptoms { from_ns, to_ns, timed_out, failed, slow, error } => {
            let is_shed = error.as_deref() == Some(SHED) && failed > &(timed_out + slow);
            let error = error.as_ref().map(|error| format!(" (mostly \"{}\")", text::label(error)));
            let failure = format!("failed{}", error.unwrap_or_default());
            let mut seen = Vec::new();
            for (count, verb) in
                [(failed, failure.as_str()), (timed_out, "timed out"), (slow, "took too long")]
            {
                if *count > 0 {
                    seen.push(format!("{} {verb}", text::counted(*count, "requests")));
                }
            }
            let mechanism = if is_shed { "An operator shed load." } else { NOT_FOUND };
            format!(
                "{mechanism} Between {} and {}, {}.",
                duration(*from_ns),
                duration(*to_ns),
                text::list(&seen)
            )
        }
    })
}

fn out_of_rotation(
    part: &str,
    replicas: u32,
    from_ns: u64,
    reason: RestraintReason,
    needs: &[SmolStr],
) -> String {
    let what = match reason {
        RestraintReason::HealthChecks => "failed health checks",
        RestraintReason::Readiness => "failed readiness probes",
        RestraintReason::Ejection | RestraintReason::RetryBudget => "ejections after failed calls",
    };
    let mut sentence = format!(
        "From {} on, {what} took {} of {} out of rotation at least once",
        duration(from_ns),
        text::counted(replicas.into(), "replicas"),
        text::label(part)
    );
    if !needs.is_empty() {
        let needs = Vec::from_iter(needs.iter().map(|name| text::label(name)));
        sentence += &format!("; these checks call {}", text::list(&needs));
    }
    sentence + "."
}

fn retry_layers(layers: &[RetryLayer], callee: &str) -> String {
    let factor = |layer: &RetryLayer| layer.attempts as f64 / layer.calls.max(1) as f64;
    let each = Vec::from_iter(layers.iter().map(|layer| {
        format!(
            "{:.1} by {}",
            factor(layer),
            layer.caller.as_deref().map_or("users".into(), text::label)
        )
    }));
    format!(
        "Retries multiplied the calls towards {} by {:.1} at that time (attempts per call: {}).",
        text::label(callee),
        layers.iter().map(factor).product::<f64>(),
        text::list(&each)
    )
}

fn affected(run: &Run, clients: &[NodeIndex], has_all: bool) -> String {
    let is_hit = |client: &SmolStr| {
        clients.iter().any(|node| run.nodes.get(usize::from(*node)) == Some(client))
    };
    let regions = run.regions.iter().filter(|region| !region.clients.is_empty());
    let regions = Vec::from_iter(regions.filter(|region| region.clients.iter().all(is_hit)));
    let who = if regions.iter().map(|region| region.clients.len()).sum::<usize>() == clients.len() {
        let regions = Vec::from_iter(regions.iter().map(|region| text::label(&region.name)));
        format!("the clients in {}", text::list(&regions))
    } else {
        names(run, clients)
    };
    format!("This affected {} {who}.", if has_all { "only" } else { "mostly" })
}

/// "`lease` at 5 s instead of 10 s".
fn changed(ChangedSetting { owner, name, value, tried }: &ChangedSetting) -> String {
    let key = match owner {
        SettingOwner::Design => format!("`{name}`"),
        SettingOwner::Clients => format!("`client.{name}`"),
        SettingOwner::Part(part) => format!("`{name}` of {}", text::label(part)),
        SettingOwner::Call(caller, callee) => {
            format!("`{name}` of {} -> {}", text::label(caller), text::label(callee))
        }
    };
    format!("{key} at {} instead of {}", setting(tried), setting(value))
}

fn cache_misses(misses: &CacheMisses) -> String {
    let mut kinds = [
        (misses.first_reads, "were the first read of their key"),
        (misses.after_writes, "followed a write to their key"),
        (misses.after_restarts, "followed a restart of the cache"),
        (misses.others, "found an entry expired, evicted or not filled yet"),
    ];
    kinds.sort_by_key(|(count, _)| std::cmp::Reverse(*count));
    let all = kinds.iter().map(|(count, _)| count).sum();
    let kinds = kinds.iter().filter(|(count, _)| *count > 0);
    let kinds =
        Vec::from_iter(kinds.map(|(count, words)| format!("{} {words}", text::count(*count))));
    format!("Of {} cache misses, {}.", text::count(all), text::list(&kinds))
}

fn overloaded(node: &str, Overload { total, .. }: &Overload, all_shed: u64, others: u32) -> String {
    let busy = format!(
        "{:.0}% busy for {}",
        f64::from(total.utilisation_per_million()) / 1e4,
        duration(total.length_ns)
    );
    let others = match others {
        0 => String::new(),
        1 => " One other node was overloaded too.".into(),
        _ => format!(" Another {others} nodes were overloaded too."),
    };
    if total.shed > 0 {
        let shed = text::counted(total.shed, "messages");
        if all_shed > total.shed {
            return format!(
                "The queue at {node} was full repeatedly, and the node shed {} in all. In its worst stretch, it was {busy}.{others}",
                text::counted(all_shed, "messages")
            );
        }
        return format!(
            "The queue at {node} was full: the node was {busy} and shed {shed}.{others}"
        );
    }
    if total.queue_max < LONG_QUEUE {
        return format!("{node} was the bottleneck: it was {busy}.{others}");
    }
    let queued = text::counted(total.queue_max, "messages");
    format!("Work queued up at {node}: the node was {busy}, with up to {queued} waiting.{others}")
}

fn degraded(fault: &ResolvedFault) -> Option<String> {
    let nodes =
        text::list(&text::first_few(fault.nodes.iter().map(|name| text::label(name)), NODES_MAX));
    Some(match &fault.detail {
        FaultDetail::Nodes { effect: NodeEffect::SlowDisk { delay: slow }, .. } => {
            format!(
                "Work waited for the slow disk at {nodes}, where syncs took an extra {}.",
                delay(slow)
            )
        }
        FaultDetail::Nodes { effect: NodeEffect::SlowWorker { delay_ns: Some(ns) }, .. } => {
            format!("Work waited for {nodes}, where each item took an extra {}.", duration(*ns))
        }
        FaultDetail::Nodes { effect: NodeEffect::DiskFull { .. }, .. } => {
            format!("{nodes} ran out of disk space and could not store writes.")
        }
        FaultDetail::Nodes { effect: NodeEffect::DiskError { .. }, .. } => {
            format!("Disk errors kept {nodes} from storing writes.")
        }
        FaultDetail::Nodes { effect: NodeEffect::BusOutage, .. } => {
            "Events had to wait until the message bus came back.".into()
        }
        FaultDetail::Nodes { effect: NodeEffect::LoadSurge { .. }, .. } => {
            "Requests arrived faster than the service could handle them.".into()
        }
        FaultDetail::Nodes { .. } => {
            format!("Work waited for {nodes}, where processing had stalled.")
        }
        FaultDetail::Links { effect, .. } => match effect {
            LinkEffect::Latency { delay: slow, .. }
            | LinkEffect::ReplicaLag { delay: slow, .. } => {
                format!(
                    "Work waited for messages on the slow links, which added {} per hop.",
                    delay(slow)
                )
            }
            LinkEffect::Bandwidth { .. } => "Messages queued up on the throttled links.".into(),
            LinkEffect::Loss { .. } => {
                "Work stalled on messages that the network had dropped.".into()
            }
            LinkEffect::LostInvalidation { .. } => {
                "Caches kept old values because invalidations did not arrive in time.".into()
            }
            _ => "Work stalled on messages that the network had delayed or dropped.".into(),
        },
        _ => return None,
    })
}

/// `n1 and n2 were down for 7 s`.
fn absent(run: &Run, nodes: &[NodeIndex], absence: Absence, length_ns: u64) -> String {
    let verb = if nodes.len() == 1 { "was" } else { "were" };
    format!("{} {verb} {} for {}", names(run, nodes), state(absence), duration(length_ns))
}

fn names(run: &Run, nodes: &[NodeIndex]) -> String {
    text::list(&text::first_few(nodes.iter().map(|node| text::node(run, *node)), NODES_MAX))
}

fn setting(value: &Setting) -> String {
    match value {
        Setting::Duration(ns) => duration(*ns),
        Setting::Delay(range) => delay(range),
        other => other.to_string(),
    }
}

fn delay(delay: &Delay) -> String {
    match *delay {
        Delay::Uniform { min_ns, max_ns } if min_ns == max_ns => duration(min_ns),
        Delay::Uniform { min_ns, max_ns } => {
            format!("{} to {}", duration(min_ns), duration(max_ns))
        }
        Delay::Exponential { min_ns, mean_ns } => format!("about {}", duration(min_ns + mean_ns)),
        Delay::LogNormal { median_ns, .. } => format!("about {}", duration(median_ns)),
    }
}
