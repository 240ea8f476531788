//! Draws the random faults of one kind: their times, triggers and parameters.

use wrack_history::catalogue::{
    DefaultSetting, FaultInfo, Lasting, MESSAGES, ParameterInfo, ParameterKind, Tolerance, defaults,
};
use wrack_history::duration::{MICROSECOND, MILLISECOND, SECOND};
use wrack_history::setting::Delay;
use wrack_history::{Fault, ScheduledFault, Setting, Settings, SmolStr, Swarm, Target, When};
use wrack_sim::chance::Stream;

use super::{
    Conditions, SHORTEST_NS, WITHIN_NS, failpoint, first_id, integer, log_uniform, probability,
    stream,
};
use crate::clock_step::TO_TIMER;
use crate::crash::KILLS;
use crate::deploy;
use crate::failpoint::{ALONG, POWER_FAILURE, STALL};
use crate::links::{MESSAGES as MESSAGES_OF_FAULT, PORT};
use crate::partition::{self, REFUSE};

/// The minimum time between a branch and the next fault.
const SOONEST_NS: u64 = 50 * MICROSECOND;
/// The share of messages that a fault affects.
const SHARE: &str = "share";
/// The share of all messages, in millionths.
const SHARE_MAX: u64 = 1_000_000;

/// Draws the faults of one kind.
pub(super) struct KindSampler<'a> {
    info: &'static FaultInfo,
    conditions: &'a Conditions<'a>,
    /// Maximum number of nodes that it may affect at once.
    pub nodes_max: usize,
    /// The nodes of all occurrences, if the design tolerates it on a share of a group. A liar counts
    /// towards that share for the whole run.
    always: Option<Vec<SmolStr>>,
    times: u64,
}

impl<'a> KindSampler<'a> {
    pub fn new(info: &'static FaultInfo, swarm: &Swarm, conditions: &'a Conditions<'a>) -> Self {
        let mut stream = stream(conditions.seed, info.name, 0);
        let absent = stream.chance(swarm.absent_per_million);
        let times = stream.between(1, u64::from(swarm.times_max));
        let names = conditions.nodes;
        let tolerances = conditions.design.tolerates.iter().filter(|tolerance| {
            tolerance.fault.starts_with(info.name) && tolerance.name() == info.name
        });
        let most = |one: &Tolerance| one.most(names).unwrap_or(usize::MAX).min(names.len());
        let widest = tolerances.max_by_key(|one| most(one));
        let mut nodes_max = widest.map_or(0, most);
        let always = widest.filter(|one| one.share().is_some()).map(|one| {
            let mut group = one.among(names);
            stream.shuffle(&mut group);
            group.truncate(nodes_max);
            group
        });
        // Where a run branches, earlier faults may still be active.
        let occurred = conditions.fixed.iter().any(|fixed| fixed.fault.kind == info.name);
        if occurred && nodes_max < names.len() {
            nodes_max = 0;
        }
        Self {
            info,
            conditions,
            nodes_max,
            always,
            times: if absent || nodes_max == 0 { 0 } else { times },
        }
    }

    pub fn draw(&self) -> Vec<ScheduledFault> {
        (0..self.times).filter_map(|number| self.one(number)).collect()
    }

    /// Draws one fault. Occurrences have separate parts of the fault phase, so that none overlap.
    fn one(&self, number: u64) -> Option<ScheduledFault> {
        let id = first_id(self.info.name) + number as u32;
        let mut stream = stream(self.conditions.seed, self.info.name, number + 1);
        let part_ns = self.conditions.length_ns() / self.times;
        // What follows soon after a branch is the reason to branch there.
        let offset_ns = match self.conditions.from_ns {
            0 => stream.below(part_ns / 4 * 3),
            _ => log_uniform(&mut stream, SOONEST_NS, part_ns / 4 * 3),
        };
        let waits_for = self.fact(&mut stream);
        let lasts_ns =
            log_uniform(&mut stream, SHORTEST_NS, (part_ns - offset_ns).max(SHORTEST_NS));
        let settings = self.settings(&mut stream)?;
        Some(ScheduledFault {
            id,
            occurrence: 0,
            when: waits_for
                .unwrap_or(When::At(self.conditions.from_ns + number * part_ns + offset_ns)),
            lasts_ns: (self.info.lasts == Lasting::For).then_some(lasts_ns),
            every_ns: None,
            times: 1,
            jitter_ns: 0,
            within_ns: WITHIN_NS,
            min_effect: 0,
            fault: Fault { kind: self.info.name.into(), settings },
        })
    }

    /// Draws a fact that triggers the fault, or none. Occurrences that wait could
    /// overlap, so a fault with limited nodes waits only if it occurs once.
    fn fact(&self, stream: &mut Stream) -> Option<When> {
        let design = self.conditions.design;
        let names = design.facts.iter().chain(design.situations).map(|fact| ["", fact.name]);
        let roles = design.roles.iter().map(|role| ["role.", *role]);
        let facts = Vec::from_iter(names.chain(roles));
        // Programs have no facts but their roles, which seldom change.
        let nth_max = if self.conditions.has_programs { 3 } else { 100 };
        let wanted = stream.chance(probability::TRIGGERED_BY_FACT);
        let nth = log_uniform(stream, 1, nth_max);
        let delay_ns = stream
            .chance(probability::DELAY_AFTER_FACT)
            .then(|| log_uniform(stream, 10 * MICROSECOND, SECOND));
        let fact = stream.pick(&facts)?;
        let alone = self.times == 1 || self.nodes_max == self.conditions.nodes.len();
        // Such a fault would also be triggered before the run branches.
        (wanted && alone && self.conditions.from_ns == 0).then(|| When::OnFact {
            fact: fact.concat().into(),
            by: None,
            nth: nth as u32,
            delay_ns: delay_ns.unwrap_or(0),
        })
    }

    /// Draws all parameters; `None` if the design has nothing that a required one could name.
    fn settings(&self, stream: &mut Stream) -> Option<Settings> {
        let mut settings = defaults(self.info.parameters);
        for info in self.info.parameters {
            // The partitions of a swarm stop all messages.
            let is_whole =
                self.info.name == partition::INFO.name && info.name == MESSAGES_OF_FAULT.name;
            let is_named = matches!(info.kind, ParameterKind::Function | ParameterKind::Name);
            if is_whole || is_named || [ALONG, KILLS, PORT.name, TO_TIMER].contains(&info.name) {
                continue;
            }
            // A search deploys in order to mix versions. Its crashes already keep nodes down.
            if self.info.name == deploy::INFO.name && info.name == deploy::DOWN {
                settings.0.insert(info.name.into(), Setting::Duration(0));
                continue;
            }
            match self.setting(info, stream) {
                Some(setting) => drop(settings.0.insert(info.name.into(), setting)),
                None if info.default.is_none() && !info.optional => return None,
                None => {}
            }
        }
        let kind = settings.choice(MESSAGES_OF_FAULT.name);
        let is_own = kind
            .is_some_and(|kind| self.conditions.design.messages.iter().any(|own| own.name == kind));
        // Messages of one kind are few, so that a small share of them would often be none.
        if is_own && settings.0.contains_key(SHARE) {
            let share = log_uniform(stream, SHARE_MAX / 8, SHARE_MAX) as u32;
            settings.0.insert(SHARE.into(), Setting::PerMillion(share));
        }
        Some(settings)
    }

    /// Draws a value for a parameter; returns `None` if its default applies.
    fn setting(&self, info: &ParameterInfo, stream: &mut Stream) -> Option<Setting> {
        let design = self.conditions.design;
        let required = info.default.is_none() && !info.optional;
        let limited =
            info.kind == ParameterKind::Target && self.nodes_max < self.conditions.nodes.len();
        let wanted = required || limited || stream.chance(probability::OPTIONAL_PARAMETER);
        let setting = match info.kind {
            ParameterKind::Target => Setting::Target(self.target(stream)),
            ParameterKind::Function | ParameterKind::Name => return None,
            ParameterKind::Failpoint => {
                Setting::Choice(SmolStr::new_static(failpoint(self.conditions, stream)))
            }
            ParameterKind::Messages => {
                let kinds = design.messages.iter().map(|kind| kind.name);
                let kinds: Vec<&str> = MESSAGES.iter().copied().chain(kinds).collect();
                Setting::Choice(SmolStr::new(*stream.pick(&kinds)?))
            }
            ParameterKind::Choice(names) => {
                let needs_groups = |name: &str| {
                    let groups = |other: &ParameterInfo| other.kind == ParameterKind::Groups;
                    self.info.parameters.iter().any(|other| groups(other) && other.name == name)
                };
                let is_special = |name: &str| [POWER_FAILURE, REFUSE, STALL].contains(&name);
                let is_drawn = |name: &&&str| !needs_groups(name) && !is_special(name);
                let names = names.iter().filter(is_drawn).collect::<Vec<_>>();
                Setting::Choice(SmolStr::new_static(stream.pick(&names)?))
            }
            ParameterKind::Integer { .. } => {
                Setting::Integer(integer(info.drawn.map(|(min, max)| min..=max)?, stream))
            }
            ParameterKind::Duration => Setting::Duration(match info.default {
                Some(DefaultSetting::Duration(ns)) => log_uniform(stream, ns / 8, ns * 4),
                _ => log_uniform(stream, 50 * MILLISECOND, SECOND),
            }),
            ParameterKind::Delay => {
                let longest_ns = log_uniform(stream, MILLISECOND, SECOND);
                Setting::Delay(Delay::uniform(stream.below(longest_ns), longest_ns))
            }
            ParameterKind::Offset => {
                let ns = log_uniform(stream, 10 * MILLISECOND, 30 * SECOND) as i64;
                Setting::Offset(if stream.chance(probability::POSITIVE_OFFSET) { ns } else { -ns })
            }
            ParameterKind::PerMillion => Setting::PerMillion(match info.default {
                Some(DefaultSetting::PerMillion(share)) if share > 0 => {
                    let least = u64::from(share / 8);
                    let most = u64::from(share) * 8;
                    log_uniform(stream, least, most.min(SHARE_MAX)) as u32
                }
                _ => log_uniform(stream, SHARE_MAX / 100, SHARE_MAX / 2) as u32,
            }),
            ParameterKind::Flag => Setting::Flag(stream.chance(probability::FLAG_SET)),
            ParameterKind::Groups | ParameterKind::Value { .. } => return None,
        };
        wanted.then_some(setting)
    }

    /// Draws a target: a node with some role, or a number of nodes.
    fn target(&self, stream: &mut Stream) -> Target {
        if let Some(names) = &self.always {
            return Target::Nodes(names.clone());
        }
        let count = integer(1..=self.nodes_max as i64, stream) as u32;
        let by_role = stream.chance(probability::TARGET_BY_ROLE);
        let at_random = stream.chance(probability::RANDOM_NODE_OF_ROLE);
        match stream.pick(self.conditions.design.roles) {
            Some(role) if by_role && at_random => Target::Random(SmolStr::new_static(role)),
            Some(role) if by_role => Target::Role(SmolStr::new_static(role)),
            _ => Target::Count(count),
        }
    }
}
