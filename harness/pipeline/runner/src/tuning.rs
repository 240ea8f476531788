//! Changes one setting of a scenario by a factor, to test whether that setting decides a result.

use std::sync::Arc;

use wrack_architecture::{Action, Architecture, Link, PartId, PartKind, Trigger};
use wrack_history::mechanism::{ChangedSetting, SettingOwner};
use wrack_history::setting::Delay;
use wrack_history::{NodeIndex, Setting, Settings, SmolStr};
use wrack_scenario::{Expectation, Scenario};

/// A setting, and the direction in which it is changed. A node stands for its part of an architecture.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Knob {
    /// A shorter value for this duration parameter of the design, or of the store with this node.
    Shorter(SmolStr, Option<NodeIndex>),
    /// A longer value for this duration parameter of the design.
    Longer(SmolStr),
    /// More workers.
    Workers(NodeIndex),
    /// A higher rate limit.
    RateLimit(NodeIndex),
    /// A shorter wait before a queue delivers an unconfirmed event again.
    Redelivery(NodeIndex),
    /// More events that a consumer processes at once.
    Concurrency(NodeIndex),
    /// A shorter pause between the polls of a relay.
    Poll(NodeIndex),
    /// A longer time to live in a cache.
    LongerTtl(NodeIndex),
    /// A shorter one.
    ShorterTtl(NodeIndex),
    /// A setting of the calls from the first node to the second.
    Call(CallKnob, NodeIndex, NodeIndex),
    /// A shorter timeout for clients.
    ClientTimeout,
    /// Fewer attempts by clients.
    ClientAttempts,
}

/// A setting of the calls between two parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallKnob {
    /// A higher limit of concurrent calls.
    Limit,
    /// A circuit breaker that stays open for a shorter time.
    BreakerTime,
    /// More frequent health checks.
    HealthInterval,
    /// A shorter timeout.
    Timeout,
    /// Fewer attempts.
    Attempts,
}

/// The name of a setting, with its old and its new value.
type Turned = (&'static str, [Setting; 2]);

impl Knob {
    /// Changes the setting; `None` if the scenario does not have it, or if it cannot change any further.
    pub fn turn(
        &self,
        factor: u32,
        scenario: &mut Scenario,
        variant: &mut Expectation,
    ) -> Option<ChangedSetting> {
        let (owner, name, [value, tried]) = match self {
            Self::Shorter(name, None) | Self::Longer(name) => {
                let value =
                    variant.parameters.0.get(name).or(scenario.parameters.0.get(name))?.clone();
                let tried = scaled(&value, |ns| match self {
                    Self::Longer(_) => ns.saturating_mul(factor.into()),
                    _ => ns / u64::from(factor),
                })?;
                variant.parameters.0.insert(name.clone(), tried.clone());
                (SettingOwner::Design, name.clone(), [value, tried])
            }
            Self::ClientTimeout => {
                let values = shorten(&mut scenario.client.timeout_ns, factor);
                (SettingOwner::Clients, "timeout".into(), values)
            }
            Self::ClientAttempts => {
                let values = lower(&mut scenario.client.attempts_max, factor);
                (SettingOwner::Clients, "attempts".into(), values)
            }
            Self::Workers(node) if scenario.architecture.is_none() => {
                let name = scenario.nodes.get(usize::from(*node))?.clone();
                let capacity = scenario.capacity_of(&name)?.clone();
                let (_, entry) =
                    scenario.capacities.iter_mut().rfind(|(_, one)| *one == capacity)?;
                (SettingOwner::Part(name), "workers".into(), raise(&mut entry.workers, factor))
            }
            _ => self.turn_in(Arc::make_mut(scenario.architecture.as_mut()?), factor)?,
        };
        (value != tried).then_some(ChangedSetting { owner, name, value, tried })
    }

    fn turn_in(
        &self,
        architecture: &mut Architecture,
        factor: u32,
    ) -> Option<(SettingOwner, SmolStr, [Setting; 2])> {
        let (Self::Shorter(_, Some(node))
        | Self::Workers(node)
        | Self::RateLimit(node)
        | Self::Redelivery(node)
        | Self::Concurrency(node)
        | Self::Poll(node)
        | Self::LongerTtl(node)
        | Self::ShorterTtl(node)
        | Self::Call(_, node, _)) = self
        else {
            return None;
        };
        let id = architecture.part_of(*node)?;
        let name = architecture.part(id).name.clone();
        if let Self::Call(knob, _, peer) = self {
            let callee = architecture.part_of(*peer)?;
            let (key, values) = knob.turn(&mut architecture.parts[id.0].kind, callee, factor)?;
            let owner = SettingOwner::Call(name, architecture.part(callee).name.clone());
            return Some((owner, key.into(), values));
        }
        let part = &mut architecture.parts[id.0];
        let (key, values) = match (self, &mut part.kind) {
            (Self::Shorter(key, _), PartKind::Store(store)) => {
                (key.as_str(), shorten_parameter(&mut store.settings, key, factor)?)
            }
            (Self::Workers(_), _) => ("workers", raise(part.admission.workers.as_mut()?, factor)),
            (Self::RateLimit(_), _) => {
                let rate = part.admission.rate_per_kilosecond.as_mut()?;
                let before = std::mem::replace(rate, rate.saturating_mul(factor.into()));
                let per_second =
                    |rate: u64| Setting::Choice(format!("{}/s", rate as f64 / 1e3).into());
                ("rate_limit", [before, *rate].map(per_second))
            }
            (Self::Redelivery(_), PartKind::Queue(queue)) => {
                ("redeliver_after", shorten(&mut queue.redelivery_ns, factor))
            }
            (Self::Concurrency(_), PartKind::Service(service)) => {
                let mut triggers = service.endpoints.iter_mut().map(|one| &mut one.trigger);
                let concurrency = triggers.find_map(|trigger| match trigger {
                    Trigger::Event { concurrency, .. } => Some(concurrency),
                    _ => None,
                });
                ("concurrency", raise(concurrency?, factor))
            }
            (Self::Poll(_), PartKind::Relay(relay)) => {
                ("poll", shorten(&mut relay.poll_ns, factor))
            }
            (Self::ShorterTtl(_), PartKind::Cache(cache)) => {
                ("ttl", shorten(&mut cache.ttl_ns, factor))
            }
            (Self::LongerTtl(_), PartKind::Cache(cache)) => {
                let before_ns = cache.ttl_ns;
                cache.ttl_ns = before_ns.saturating_mul(factor.into());
                ("ttl", [before_ns, cache.ttl_ns].map(Setting::Duration))
            }
            _ => return None,
        };
        Some((SettingOwner::Part(name), key.into(), values))
    }
}

impl CallKnob {
    fn turn(self, caller: &mut PartKind, callee: PartId, factor: u32) -> Option<Turned> {
        let (PartKind::Service(service) | PartKind::Balancer(service)) = caller else {
            return None;
        };
        let position = service.links.iter().position(|link| link.to.contains(&callee))?;
        let Link { limit, breaker, health, .. } = &mut service.links[position];
        match self {
            Self::Limit => return Some(("limit", raise(limit.as_mut()?, factor))),
            Self::BreakerTime => {
                return Some(("breaker.for", shorten(&mut breaker.as_mut()?.open_ns, factor)));
            }
            Self::HealthInterval => {
                return Some(("health.every", shorten(&mut health.as_mut()?.every_ns, factor)));
            }
            Self::Timeout | Self::Attempts => {}
        }
        let mut turned = Vec::new();
        for step in service.endpoints.iter_mut().flat_map(|endpoint| &mut endpoint.steps) {
            step.for_each_step_mut(&mut |step| {
                let (Action::Call(call) | Action::Cached(call, _)) = &mut step.action else {
                    return;
                };
                let has_no_timeout = self == Self::Timeout && call.policy.timeout_ns().is_none();
                if call.link != position || has_no_timeout {
                    return;
                }
                let retries = &mut call.policy.retries;
                turned.push(match self {
                    Self::Timeout => ("timeout", shorten(&mut retries.timeout_ns, factor)),
                    _ => ("attempts", lower(&mut retries.attempts_max, factor)),
                });
            });
        }
        // Calls with policies of their own have no single value to report.
        turned.dedup();
        let [only] = <[Turned; 1]>::try_from(turned).ok()?;
        Some(only)
    }
}

fn scaled(value: &Setting, scale: impl Fn(u64) -> u64) -> Option<Setting> {
    match *value {
        Setting::Duration(ns) => Some(Setting::Duration(scale(ns))),
        Setting::Delay(Delay::Uniform { min_ns, max_ns }) => {
            Some(Setting::Delay(Delay::uniform(scale(min_ns), scale(max_ns))))
        }
        _ => None,
    }
}

fn shorten_parameter(settings: &mut Settings, name: &str, factor: u32) -> Option<[Setting; 2]> {
    let value = settings.0.get_mut(name)?;
    let tried = scaled(value, |ns| ns / u64::from(factor))?;
    Some([std::mem::replace(value, tried.clone()), tried])
}

fn shorten(ns: &mut u64, factor: u32) -> [Setting; 2] {
    let tried_ns = (*ns / u64::from(factor)).max(1);
    [std::mem::replace(ns, tried_ns), tried_ns].map(Setting::Duration)
}

fn raise(count: &mut u32, factor: u32) -> [Setting; 2] {
    replace(count, count.saturating_mul(factor))
}

fn lower(count: &mut u32, factor: u32) -> [Setting; 2] {
    replace(count, (*count / factor).max(1))
}

fn replace(count: &mut u32, tried: u32) -> [Setting; 2] {
    [std::mem::replace(count, tried), tried].map(|count| Setting::Integer(count.into()))
}
