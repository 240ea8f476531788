//! The CPU of a replica. Its limit is a quota for each period, after which all its work waits for the next period.
//!
//! Source: the bandwidth control of Linux's scheduler, with the period that Kubernetes sets.

use std::cell::{Cell, RefCell};

use wrack_history::capacity::CpuUsage;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::NodeId;

use super::Deployment;

const PERIOD_NS: u64 = 100 * MILLISECOND;

#[derive(Default)]
pub(super) struct Cpu {
    /// How much of all the quotas since the start of the run is spoken for, or has expired.
    booked_ns: Cell<u64>,
    used_ns: Cell<u64>,
    throttled: Cell<u64>,
    /// The share of the limit that was used in each second, in millionths.
    per_second: RefCell<Vec<u32>>,
}

impl Cpu {
    /// Work that has ended with its process needs no CPU any more.
    pub fn release(&self) {
        self.booked_ns.set(0);
    }

    pub fn finish(&self, node: NodeId) -> Option<CpuUsage> {
        let per_second = Some(self.per_second.take()).filter(|shares| !shares.is_empty())?;
        Some(CpuUsage { node: node.0, throttled: self.throttled.get(), per_second })
    }
}

impl Deployment {
    /// Books CPU time for work that takes `time_ns` at full speed, and returns how much longer the limit makes it.
    pub(crate) fn book_cpu(&self, node: NodeId, millicores: u64, cpu_ns: u64, time_ns: u64) -> u64 {
        let cpu = &self.nodes[node.index()].cpu;
        let now_ns = self.true_ns.get();
        let quota_ns = PERIOD_NS / 1_000 * millicores;
        let end_ns = cpu.booked_ns.get().max(now_ns / PERIOD_NS * quota_ns).saturating_add(cpu_ns);
        cpu.booked_ns.set(end_ns);
        let last_period = end_ns.saturating_sub(1) / quota_ns;
        let rest_ns = (end_ns - last_period * quota_ns).min(cpu_ns).min(PERIOD_NS);
        let wait_ns =
            (last_period.saturating_mul(PERIOD_NS) + rest_ns).saturating_sub(now_ns + time_ns);
        cpu.throttled.update(|count| count + u64::from(wait_ns > 0));
        wait_ns
    }

    /// Records CPU time that has just been used.
    pub(crate) fn count_cpu(&self, node: NodeId, millicores: Option<u64>, cpu_ns: u64) {
        let cpu = &self.nodes[node.index()].cpu;
        cpu.used_ns.update(|ns| ns + cpu_ns);
        let Some(millicores) = millicores.filter(|_| !self.has_load_ended()) else { return };
        let second = (self.true_ns.get() / SECOND) as usize;
        let mut per_second = cpu.per_second.borrow_mut();
        if per_second.len() <= second {
            per_second.resize(second + 1, 0);
        }
        per_second[second] = per_second[second].saturating_add((cpu_ns / millicores) as u32);
    }

    pub(super) fn cpu_used_ns(&self, node: NodeId) -> u64 {
        self.nodes[node.index()].cpu.used_ns.get()
    }
}
