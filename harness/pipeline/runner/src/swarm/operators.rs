//! Chooses what the operator does in a run, among the actions that the description of a system offers.

use wrack_history::sort::OrderBy;
use wrack_history::{Fault, Setting, Settings, SmolStr, Swarm, Target};
use wrack_nemesis::DESCRIBED;
use wrack_nemesis::swarm::{Action, OwnFault, Theme, stream};
use wrack_scenario::system::{BACKGROUND, JOIN, LEAVE, OPERATION, ROLLBACK, UPGRADE, WITHHOLD};
use wrack_scenario::{Scenario, System};
use wrack_sim::Stream;

/// The distance between the seeds with the theme, if the description has commands for it.
const EVERY: usize = 3;

/// Adds the theme to a cycle: often for the commands of an operator, and once for the operations of clients.
pub(super) fn insert(cycle: &mut Vec<Theme>, scenario: &Scenario, swarm: &Swarm) {
    let Some(system) = scenario.system() else { return };
    match &offered(scenario, system, swarm)[..] {
        [] => {}
        [only] if is_operation(only, system) => cycle.insert(cycle.len() / 2, Theme::Operators),
        _ => {
            for position in (1..cycle.len()).step_by(EVERY - 1).rev() {
                cycle.insert(position, Theme::Operators);
            }
        }
    }
}

/// The actions of a seed with the theme, its subject first, and the number of earlier seeds with that subject.
pub(super) fn draw(
    scenario: &mut Scenario,
    (swarm, system): (&Swarm, &System),
    cycle: &[Theme],
    position: u64,
    seed: u64,
) -> (Vec<Action>, u64) {
    let count =
        |themes: &[Theme]| themes.iter().filter(|one| **one == Theme::Operators).count() as u64;
    let size = cycle.len() as u64;
    let turn = position / size * count(cycle) + count(&cycle[..(position % size) as usize]);
    let mut names = offered(scenario, system, swarm);
    let (round, position) = (turn / names.len() as u64, turn % names.len() as u64);
    let mut choice = Choice { system, swarm, stream: stream(seed, "operator", 0) };
    let subject = match names.remove(position as usize).as_str() {
        name if system.faults.contains_key(name) => choice.command(name),
        UPGRADE => choice.upgrade(),
        JOIN => choice.join(),
        LEAVE => choice.leave(),
        _ => choice.operation(&mut scenario.workload.mix, round),
    };
    let commands = names.iter().filter(|name| system.faults.contains_key(*name));
    ([subject].into_iter().chain(commands.map(|name| choice.command(name))).collect(), round)
}

/// Gives a run in virtual time this longer fault phase, with the same number of operations.
pub(super) fn stretch(scenario: &mut Scenario, faults_ns: u64) {
    if scenario.system().is_some_and(|system| system.is_supervised) {
        let before_ns = std::mem::replace(&mut scenario.phases.faults_ns, faults_ns);
        scenario.workload.rate_per_kilosecond /= (faults_ns / before_ns.max(1)).max(1);
    }
}

fn offered(scenario: &Scenario, system: &System, swarm: &Swarm) -> Vec<SmolStr> {
    let calls_own = scenario
        .workload
        .mix
        .iter()
        .any(|(name, weight)| *weight > 0 && system.client.is_own(name));
    let mut names = system.own_faults();
    names.retain(|name| swarm.faults.contains(name) && system.search.allows(name));
    names.retain(|name| calls_own || !is_operation(name, system));
    names
}

fn is_operation(name: &str, system: &System) -> bool {
    name == WITHHOLD && !system.faults.contains_key(name)
}

struct Choice<'a> {
    system: &'a System,
    swarm: &'a Swarm,
    stream: Stream,
}

impl Choice<'_> {
    fn command(&self, name: &str) -> Action {
        Action::Command(self.fault(name, Some((BACKGROUND, Setting::Flag(true)))))
    }

    /// Nothing says that the old version can read the files of the new one, so members keep the new one.
    fn upgrade(&mut self) -> Action {
        let fault = self.fault(UPGRADE, Some((ROLLBACK, Setting::Flag(false))));
        let members = self
            .members(|system, one| system.kind_of(one).upgrade.is_some() && !system.is_spare(one));
        Action::Sequence(members.into_iter().map(|one| (fault.clone(), self.target(one))).collect())
    }

    /// The spares join, and perhaps the first of them replaces a member.
    fn join(&mut self) -> Action {
        let spares = self.members(System::is_spare);
        let Some(&first) = spares.first() else { return self.leave() };
        let kind = &self.system.kind_of(first).members;
        let old = self.members(|system, one| kind.contains(&one) && system.can_leave(one));
        let old = old.first().filter(|_| self.stream.below(2) == 0);
        let joins = spares.iter().map(|one| (JOIN, self.target(*one)));
        self.changes(joins.chain(old.map(|one| (LEAVE, self.target(*one)))))
    }

    /// One member leaves, and perhaps joins again. A system may need all others for the copies of its data.
    fn leave(&mut self) -> Action {
        let members = self.members(|system, one| system.can_leave(one) && !system.is_spare(one));
        let Some(&member) = members.first() else { return self.changes([]) };
        let kind = self.system.kind_of(member);
        let has_spare = self.system.is_spare(kind.members.end - 1);
        // The last member of a kind needs a successor first.
        let is_alone = has_spare && self.system.is_spare(kind.members.start + 1);
        let successor = is_alone.then(|| (JOIN, self.target(kind.members.end - 1)));
        let returns = kind.join.is_some() && self.stream.below(3) > 0;
        let is_leader = !returns && self.system.tells_leader() && self.stream.below(3) > 0;
        let target = if is_leader { Target::Role("leader".into()) } else { self.target(member) };
        let again = returns.then(|| (JOIN, target.clone()));
        self.changes(successor.into_iter().chain([(LEAVE, target)]).chain(again))
    }

    /// Every second round has the rarest operation, which other themes hit least. Clients call it as often as an average one.
    fn operation(&mut self, mix: &mut [(SmolStr, u32)], round: u64) -> Action {
        let own = &self.system.client.own;
        let average = mix.iter().map(|(_, weight)| weight).sum::<u32>() / mix.len() as u32;
        let mut called = Vec::from_iter(
            mix.iter_mut().filter(|(name, weight)| *weight > 0 && own.contains_key(name)),
        );
        self.stream.shuffle(&mut called);
        if round.is_multiple_of(2) {
            called.order_by(|(name, _)| own[name].weight);
        }
        let (name, weight) = called.swap_remove(0);
        *weight = average.max(*weight);
        Action::Operation(self.fault(WITHHOLD, Some((OPERATION, Setting::Choice(name.clone())))))
    }

    fn changes(&self, steps: impl IntoIterator<Item = (&'static str, Target)>) -> Action {
        let drawn =
            steps.into_iter().filter(|(name, _)| self.swarm.faults.iter().any(|one| one == name));
        Action::Sequence(drawn.map(|(name, target)| (self.fault(name, None), target)).collect())
    }

    /// The members that fit and are not spared, in random order.
    fn members(&mut self, fits: impl Fn(&System, usize) -> bool) -> Vec<usize> {
        let System { nodes, search, .. } = self.system;
        let exposed = (0..nodes.len()).filter(|one| !search.spared.contains(&nodes[*one]));
        let mut members = Vec::from_iter(exposed.filter(|one| fits(self.system, *one)));
        self.stream.shuffle(&mut members);
        members
    }

    fn target(&self, member: usize) -> Target {
        Target::Node(self.system.nodes[member].clone())
    }

    fn fault(&self, name: &str, setting: Option<(&str, Setting)>) -> OwnFault {
        let mut settings = Settings::default().with(DESCRIBED, Setting::Choice(name.into()));
        settings.0.extend(setting.map(|(key, value)| (key.into(), value)));
        OwnFault {
            fault: Fault { kind: name.into(), settings },
            lasts: self.system.own_fault_lasts(name),
        }
    }
}
