//! Leader election among the replicas of a service, with a record in a store that they compare and set.
//!
//! No clock is compared with another one. The holder counts `renew_within` from its first attempt at a renewal, which
//! comes one period after the last success. The others count `duration` from when they saw the record change.
//!
//! Source: the leader election of Kubernetes' client-go.

use wrack_architecture::Lease;
use wrack_history::Value;
use wrack_history::capacity::KillReason;
use wrack_sim::Reply;

use super::Replica;
use crate::message::Command;
use crate::process::{Answer, Outgoing};

#[derive(Clone, Copy, Default)]
struct Record {
    holder: i64,
    /// Counts the changes of the holder.
    term: i64,
    /// Makes each renewal a change that the others can see.
    renewals: i64,
}

impl Record {
    fn from_value(value: &Value) -> Option<Self> {
        let [holder, term, renewals] = value.as_list()? else { return None };
        Some(Self {
            holder: holder.as_integer()?,
            term: term.as_integer()?,
            renewals: renewals.as_integer()?,
        })
    }

    fn to_value(self) -> Value {
        Value::list([self.holder, self.term, self.renewals].map(Value::Integer))
    }
}

/// The record that a replica has seen last, and since when.
#[derive(Default)]
struct Observation {
    value: Value,
    since_ns: u64,
}

impl Replica<'_> {
    /// Takes the lease whenever it is free and renews it, for ever.
    pub(super) async fn compete_for(&self, lease: &Lease) {
        let process = self.process;
        let mut seen = Observation::default();
        let mut term = 0;
        process.report_role(Lease::STANDBY, term);
        process.ready().await;
        process.until_in_service().await;
        process.sleep(process.phase(lease.every_ns)).await;
        // The replica that starts first wins, so both outcomes need a phase that does not depend on that race.
        for standby_ns in process.periods(lease.every_ns) {
            let Some(won) = self.try_to_renew(lease, &mut seen).await else {
                process.sleep(standby_ns).await;
                continue;
            };
            term = won;
            self.set_active(true, term);
            for wait_ns in process.periods(lease.every_ns) {
                process.sleep(wait_ns).await;
                let renewal = self.renew(lease, &mut seen);
                if process.within(lease.renew_within_ns, renewal).await.is_none() {
                    break;
                }
            }
            self.set_active(false, term);
            if let Some(stop) = self.service.lifecycle.stop.filter(|_| process.load() > 0) {
                process.sleep(stop.grace_ns).await;
                if process.load() > 0 {
                    process.deployment.doom(process.id(), KillReason::Grace);
                }
            }
        }
    }

    fn set_active(&self, is_active: bool, term: u64) {
        self.is_active.set(is_active);
        self.term.set(term);
        self.activated.notify_all();
        self.process.report_role(if is_active { Lease::HOLDER } else { Lease::STANDBY }, term);
        self.process.log(|| match is_active {
            true => "acquired the lease".into(),
            false => "WARN stepped down: the lease was not renewed in time".into(),
        });
    }

    /// Starts an attempt in every period until a renewal succeeds.
    async fn renew(&self, lease: &Lease, seen: &mut Observation) {
        loop {
            let next_ns = self.process.now() + lease.every_ns;
            if self.try_to_renew(lease, seen).await.is_some() {
                return;
            }
            self.process.sleep(next_ns.saturating_sub(self.process.now())).await;
        }
    }

    /// Writes the record if this replica holds the lease or the lease has expired. Returns the term if that succeeds.
    async fn try_to_renew(&self, lease: &Lease, seen: &mut Observation) -> Option<u64> {
        let process = self.process;
        let value = self.ask(lease, "read", Value::Nil).await?;
        if value != seen.value {
            *seen = Observation { value, since_ns: process.now() };
        }
        let own = i64::from(process.id().0);
        let current = Record::from_value(&seen.value);
        let is_own = current.is_some_and(|record| record.holder == own);
        if current.is_some() && !is_own && process.now() < seen.since_ns + lease.duration_ns {
            return None;
        }
        let Record { term, renewals, .. } = current.unwrap_or_default();
        let next = Record { holder: own, term: term + i64::from(!is_own), renewals: renewals + 1 };
        let swapped =
            self.ask(lease, "cas", Value::pair(seen.value.clone(), next.to_value())).await?;
        (swapped == Value::Bool(true)).then_some(next.term.cast_unsigned())
    }

    async fn ask(&self, lease: &Lease, function: &str, argument: Value) -> Option<Value> {
        let mut outgoing = Outgoing::housekeeping(function, Command::Execute { work_ns: None });
        outgoing.request.key = format!("lease/{}", self.process.part.name).into();
        outgoing.request.argument = argument;
        match self.caller.call_alone(lease.store.link, &lease.store.policy, outgoing).await {
            Ok(Answer::Reply(Reply::Ok(value))) => Some(value),
            _ => None,
        }
    }
}
