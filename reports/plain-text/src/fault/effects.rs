//! The sentence of each fault that acts on nodes or on links.

use wrack_history::event::HttpAction;
use wrack_history::fault_detail::{LinkEffect, NodeEffect};

use super::Wording;

impl Wording {
    /// `nodes` are the words for the nodes.
    pub(super) fn on_nodes(self, effect: &NodeEffect, nodes: &str) -> String {
        let share = |per_million: &u32| self.share(*per_million);
        let time = |ns: &u64| self.duration(*ns);
        match effect {
            NodeEffect::Plain | NodeEffect::Pause { clock_stops: false } => nodes.into(),
            NodeEffect::Described => format!("at {nodes}"),
            NodeEffect::BitRot { records: 1, damage } => format!("1 record of {nodes}, {damage}"),
            NodeEffect::BitRot { records, damage } => {
                format!("{records} records of {nodes}, {damage}")
            }
            NodeEffect::BusOutage => "message bus unavailable".into(),
            NodeEffect::Byzantine { is_mute: true } => format!("no messages from {nodes}"),
            NodeEffect::Byzantine { is_mute: false } => {
                format!("conflicting messages from {nodes}")
            }
            NodeEffect::ClockStep { offset_ns } => {
                let sign = if *offset_ns < 0 { '-' } else { '+' };
                format!("{sign}{} at {nodes}", time(&offset_ns.unsigned_abs()))
            }
            NodeEffect::ClockUncertainty { error_ns, is_stated } => {
                let how = if *is_stated { "as stated" } else { "more than stated" };
                format!("{nodes} off by up to {}, {how}", time(error_ns))
            }
            NodeEffect::Deploy { gap_ns, rolls_back } => {
                let back = if *rolls_back { ", then rolled back" } else { "" };
                format!("a new version on {nodes}, one every {}{back}", time(gap_ns))
            }
            NodeEffect::DiskError { share: part } => {
                format!("{} of syncs fail at {nodes}", share(part))
            }
            NodeEffect::DiskFull { spare_bytes } => format!("{spare_bytes} bytes free at {nodes}"),
            NodeEffect::IdlePeriod { length_ns } => {
                format!("{} without requests", wrack_history::duration::format(*length_ns))
            }
            NodeEffect::ConnectionReset { share: part } => {
                format!("up to {} of responses to or from {nodes} lost in a reset", share(part))
            }
            NodeEffect::DnsFailure => format!("DNS lookups of {nodes} fail"),
            NodeEffect::DownstreamFailure { share: part } => {
                format!("{} of requests to {nodes} fail", share(part))
            }
            NodeEffect::Drift { ppm } => format!("{ppm:+} ppm at {nodes}"),
            NodeEffect::Eviction { share: part, period_ns, keys } => {
                let room =
                    keys.map(|keys| format!("room for {keys} keys, and ")).unwrap_or_default();
                format!(
                    "{room}{} of keys evicted every {} by {nodes}",
                    share(part),
                    time(period_ns)
                )
            }
            NodeEffect::ExternalApi { timeout_share, quota } => {
                let quota = quota.map(|most| format!(", rate limit {most}/s")).unwrap_or_default();
                format!("{} of requests to {nodes} time out{quota}", share(timeout_share))
            }
            NodeEffect::GracefulStop { grace_ns } => {
                format!("SIGTERM to {nodes}, SIGKILL after {}", time(grace_ns))
            }
            NodeEffect::HttpFailure { share: part, request, action } => {
                let requests = request.as_deref().unwrap_or("requests");
                format!("{} of {requests} {} by {nodes}", share(part), self.http_action(*action))
            }
            NodeEffect::LoadSurge { multiplier, hot_share, endpoint } => {
                let on = endpoint
                    .as_ref()
                    .map(|name| format!(" on `{}`", crate::text::label(name)))
                    .unwrap_or_default();
                let hot = if *hot_share > 0 {
                    format!(", {} of it on one key,", share(hot_share))
                } else {
                    String::new()
                };
                format!("{multiplier} times the load{on}{hot} from {nodes}")
            }
            NodeEffect::LyingDisk => format!("fsync is ignored on {nodes}"),
            NodeEffect::MetricDropout => format!("no metrics from {nodes}"),
            NodeEffect::MigrationFailure { share: part } => {
                format!("{} of steps fail at {nodes}", share(part))
            }
            NodeEffect::Pause { clock_stops: true } => format!("{nodes}, clocks stopped"),
            NodeEffect::Rebalance => format!("partitions revoked from {nodes}"),
            NodeEffect::RelayScale { count, jitter_share } => {
                let relays = if *count == 1 { "relay" } else { "relays" };
                format!("{count} {relays}, {} jitter", share(jitter_share))
            }
            NodeEffect::Replay => format!("events replayed by {nodes}"),
            NodeEffect::RetentionCut { retention_ns } => {
                format!("a retention of {} at {nodes}", time(retention_ns))
            }
            NodeEffect::SlowDisk { delay } => {
                format!("syncs {} slower at {nodes}", self.delay(delay))
            }
            NodeEffect::SlowWorker { delay_ns: Some(ns) } => {
                format!("{nodes} slower by {} per task", time(ns))
            }
            NodeEffect::SlowWorker { delay_ns: None } => format!("{nodes} stalled"),
            NodeEffect::TtlChange { class, ttl_ns } => {
                format!("{class} keys cached for {} by {nodes}", time(ttl_ns))
            }
            NodeEffect::WatchGap => format!("no watch events from {nodes}"),
            NodeEffect::Action(effect) => self.action(effect, nodes),
        }
    }

    /// `messages` are the words for the messages. The links follow.
    pub(super) fn on_links(self, effect: &LinkEffect, messages: &str) -> String {
        let some = |share: &u32, of: &str| format!("{} of {of}", self.share(*share));
        match effect {
            LinkEffect::Bandwidth { per_second } => format!("{per_second} {messages} a second"),
            LinkEffect::Duplicate { share, copies: 1 } => {
                format!("{} duplicated", some(share, messages))
            }
            LinkEffect::Duplicate { share, copies } => {
                format!("{} delivered {} times", some(share, messages), copies + 1)
            }
            LinkEffect::GreyLink { delay, lost_share } => {
                format!(
                    "{messages} delayed by {}, {} lost",
                    self.delay(delay),
                    some(lost_share, "them")
                )
            }
            LinkEffect::Latency { share, delay } => {
                format!("{} delayed by {}", some(share, messages), self.delay(delay))
            }
            LinkEffect::Loss { share } => format!("{} lost", some(share, messages)),
            LinkEffect::LostInvalidation { share, delay: None } => {
                format!("{} lost", some(share, "invalidations"))
            }
            LinkEffect::LostInvalidation { share, delay: Some(delay) } => {
                format!("{} {} late", some(share, "invalidations"), self.delay(delay))
            }
            LinkEffect::Reorder { share, window_ns } => {
                format!(
                    "{} reordered by up to {}",
                    some(share, messages),
                    self.duration(*window_ns)
                )
            }
            LinkEffect::ReplicaLag { share, delay } => {
                format!("{} delayed by {}", some(share, "changes"), self.delay(delay))
            }
        }
    }

    fn http_action(self, action: HttpAction) -> String {
        match action {
            HttpAction::Status(status) => format!("answered with {status}"),
            HttpAction::Lose => "executed without an answer".into(),
            HttpAction::Delay { ns } => format!("answered {} late", self.duration(ns)),
            HttpAction::Duplicate => "executed twice".into(),
        }
    }
}
