//! The words for faults in the key `detail` of histories and results.
//!
//! Users compare stored histories byte by byte. So the faults that reports have come to
//! word differently keep their released words here. All others, and each new fault, need no entry.

use std::collections::BTreeMap;

use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::{
    Failpoint, FaultDetail, LinkEffect, NodeEffect, Obstacle, Partition, PartitionSides,
};
use wrack_history::setting::percent;
use wrack_history::{History, SmolStr, duration};

use super::Wording::Exact;

/// Gives each event of the nemesis the words of its fault.
pub fn add_words(history: &mut History, faults: &[ResolvedFault]) {
    let by_name = BTreeMap::from_iter(
        faults.iter().map(|one| ((one.id, one.occurrence), words(&one.detail))),
    );
    for event in &mut history.nemesis {
        if let Some(detail) = by_name.get(&(event.fault, event.occurrence)) {
            event.detail.clone_from(detail);
        }
    }
}

/// The stored words for what a fault did.
pub fn words(detail: &FaultDetail) -> SmolStr {
    let released = match detail {
        FaultDetail::Nodes { effect, members } => on_nodes(effect, &Exact.members(members)),
        FaultDetail::Links { effect, messages, links } => {
            let effect = on_links(effect, &Exact.messages(messages));
            effect.map(|effect| format!("{effect} on {}", Exact.links(links)))
        }
        FaultDetail::NotInjected(Obstacle::AfterHeal) => Some("it was due after the heal".into()),
        FaultDetail::Partition(partition) => bridge(partition),
        FaultDetail::Failpoint(trap) => Some(failpoint(trap)),
        _ => None,
    };
    released.unwrap_or_else(|| Exact.detail(detail)).into()
}

fn on_nodes(effect: &NodeEffect, nodes: &str) -> Option<String> {
    let time = duration::format;
    Some(match *effect {
        NodeEffect::ClockUncertainty { error_ns, is_stated } => {
            let how = if is_stated { "as stated" } else { "more than stated" };
            format!("up to {} wrong at {nodes}, {how}", time(error_ns))
        }
        NodeEffect::BusOutage => format!("no service by {nodes}"),
        NodeEffect::Byzantine { is_mute: true } => format!("silence of {nodes}"),
        NodeEffect::Byzantine { is_mute: false } => format!("contradicting messages from {nodes}"),
        NodeEffect::DnsFailure => format!("no address for {nodes}"),
        NodeEffect::DownstreamFailure { share } => {
            format!("{} of requests failed by {nodes}", percent(share))
        }
        NodeEffect::ExternalApi { timeout_share, quota } => {
            let quota =
                quota.map(|most| format!(" and at most {most} a second")).unwrap_or_default();
            format!("{} of answers withheld{quota} by {nodes}", percent(timeout_share))
        }
        NodeEffect::LyingDisk => format!("syncs do nothing at {nodes}"),
        NodeEffect::SlowWorker { delay_ns: None } => format!("no work done by {nodes}"),
        NodeEffect::WatchGap => format!("no changes announced by {nodes}"),
        NodeEffect::DiskFull { spare_bytes } => format!("{spare_bytes} bytes fit at {nodes}"),
        NodeEffect::Eviction { share, period_ns, keys } => {
            let room = keys.map(|keys| format!("room for {keys} keys, and ")).unwrap_or_default();
            format!(
                "{room}{} of keys forgotten every {} by {nodes}",
                percent(share),
                time(period_ns)
            )
        }
        NodeEffect::GracefulStop { grace_ns } => {
            format!("SIGTERM, and SIGKILL after {}, for {nodes}", time(grace_ns))
        }
        NodeEffect::LoadSurge { multiplier, hot_share: hot @ 1.., .. } => {
            format!(
                "{multiplier} times the load, {} of it about one key, from {nodes}",
                percent(hot)
            )
        }
        NodeEffect::RelayScale { count, jitter_share } => {
            format!("{count} at work with {} of jitter on {nodes}", percent(jitter_share))
        }
        NodeEffect::SlowWorker { delay_ns: Some(ns) } => {
            format!("{} more for each piece of work of {nodes}", time(ns))
        }
        _ => return None,
    })
}

fn on_links(effect: &LinkEffect, messages: &str) -> Option<String> {
    Some(match effect {
        LinkEffect::Duplicate { share, copies } => {
            format!("{} of {messages} {} times", percent(*share), copies + 1)
        }
        LinkEffect::GreyLink { delay, lost_share } => {
            format!("{delay} more for {messages}, {} of them lost", percent(*lost_share))
        }
        LinkEffect::Latency { share, delay } => {
            format!("{delay} more for {} of {messages}", percent(*share))
        }
        LinkEffect::Reorder { share, window_ns } => {
            format!(
                "{} of {messages} moved by up to {}",
                percent(*share),
                duration::format(*window_ns)
            )
        }
        LinkEffect::ReplicaLag { share, delay } => {
            format!("{delay} more for {} of changes", percent(*share))
        }
        _ => return None,
    })
}

fn bridge(partition: &Partition) -> Option<String> {
    let PartitionSides::Two { target, others, bridge: Some(bridge) } = &partition.sides else {
        return None;
    };
    let [target, others, bridge] = [target, others, bridge].map(|side| Exact.members(side));
    Some(format!(
        "{target} from {others}, but for {bridge} between them{}",
        Exact.manner(partition)
    ))
}

fn failpoint(
    Failpoint { point, action, down_ns, target, nth, chance, along }: &Failpoint,
) -> String {
    let place = target.as_ref().map_or("any node".into(), |nodes| Exact.members(nodes));
    let down = duration::format(*down_ns);
    let mut words = format!("{} of {down} at {point} on {place}, from hit {nth}", action.name());
    if *chance != 1_000_000 {
        words += &format!(" with {}", percent(*chance));
    }
    words.extend(along.iter().map(|nodes| format!(", along with {}", Exact.members(nodes))));
    words
}
