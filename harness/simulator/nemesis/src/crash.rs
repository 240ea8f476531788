//! A crash: a node stops, loses its memory, and boots again.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::stack::Hit;
use wrack_history::{FaultKind, Settings, Target};
use wrack_sim::NodeId;
use wrack_sim::world::TailChance;

use crate::context::{FaultContext, Injected, NoTarget};
use crate::profile::{Family, FaultProfile, FindingName, StopTime};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Crash.name(),
    code: "X06",
    doc: "\
A node stops between two of its callbacks. It loses its memory and timers, and messages to it are \
lost while it is down. Its disk keeps everything that a sync had made durable, and loses what was \
only appended. Healing boots the node, which recovers from its disk.

By default a simulated node goes down with its host, so clients wait for their timeout. With \
`kills = \"process\"` the host stays up: it resets the connections of open requests and refuses new \
ones, and clients fail over at once. In a running system, a crash always kills only the processes.

`for` is the downtime. With `every` and `times`, nodes crash one after the other. With `{ role = \
\"leader\" }`, each crash hits the current leader.

Real disks are less orderly. With the probability `lucky`, some of the first unsynced records \
survive. With the probability `torn`, the next record survives in part, which the node must detect \
when it reads its log.

If two crashes of a node overlap, it boots when the last of them is over. Nodes that the scenario \
lists in `stays_down` are not booted when everything is healed. A client never crashes: it \
represents the users, who remember what they saw.",
    parameters: &[
        ParameterInfo::required("target", ParameterKind::Target, "Nodes that crash."),
        ParameterInfo::share("lucky", 0, "Probability that some of the unsynced records survive."),
        ParameterInfo::share(
            "torn",
            0,
            "Probability that the next unsynced record survives in part.",
        ),
        ParameterInfo::optional(
            KILLS,
            ParameterKind::Choice(&["host", "process"]),
            "Whether the `host` goes silent, or only the `process` dies and clients are refused.",
        ),
    ],
    effect: "records and messages lost",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

/// The parameter that says how much of a node dies. A swarm leaves it at its default.
pub(crate) const KILLS: &str = "kills";

const PROFILE: FaultProfile = FaultProfile {
    family: Family::Restart,
    finding: FindingName::Family,
    stops: Some((Hit::Crash, StopTime::AtInjection)),
    loses_messages: true,
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Crash::of(settings, None))
}

pub(crate) struct Crash {
    target: Target,
    tail: TailChance,
    loss: Option<Loss>,
    host_stays_up: bool,
    down: Down,
}

impl Crash {
    pub fn of(settings: &Settings, loss: Option<Loss>) -> Self {
        let target = settings.target("target").expect("`target` is required");
        let share = |name| settings.per_million(name).unwrap_or(0);
        let tail =
            TailChance { lucky_per_million: share("lucky"), torn_per_million: share("torn") };
        let host_stays_up = settings.choice(KILLS).as_deref() == Some("process");
        Self { target, tail, loss, host_stays_up, down: Down::default() }
    }
}

/// What a node loses beside its memory.
#[derive(PartialEq, Eq)]
pub(crate) enum Loss {
    Power,
    Disk,
    /// All that is not in its last backup.
    SinceBackup,
}

/// The nodes that a fault keeps down until it is healed.
#[derive(Default)]
pub(crate) struct Down(Vec<NodeId>);

impl Down {
    /// Crashes these nodes and keeps them down.
    pub fn crash(
        &mut self,
        nodes: Vec<NodeId>,
        tail: TailChance,
        context: &mut FaultContext<'_>,
    ) -> Injected {
        for node in &nodes {
            context.crash(*node, tail);
        }
        self.0.clone_from(&nodes);
        context.injected(NodeEffect::Plain, &nodes)
    }

    /// Whether all of them stay down even when everything is healed.
    pub fn stays(&self, context: &FaultContext<'_>) -> bool {
        !self.0.is_empty() && self.0.iter().all(|node| context.stays_down(*node))
    }

    /// Boots all nodes except those that stay down.
    pub fn boot(&mut self, context: &mut FaultContext<'_>) {
        for node in self.0.drain(..) {
            if !context.stays_down(node) {
                context.world.release(context.handle, node);
            }
        }
    }
}

impl FaultBehaviour for Crash {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let nodes = context.resolve_servers(&self.target)?;
        for node in nodes.iter().filter(|_| self.loss == Some(Loss::Power)) {
            context.world.cut_power(context.handle, *node, self.tail);
        }
        if self.host_stays_up {
            for node in &nodes {
                context.refuse_connections(*node);
            }
        }
        let injected = self.down.crash(nodes, self.tail, context);
        for node in &injected.nodes {
            match self.loss {
                Some(Loss::Disk) => context.world.replace_disk(context.handle, *node),
                Some(Loss::SinceBackup) => context.world.restore(context.handle, *node),
                Some(Loss::Power) | None => {}
            }
        }
        Ok(injected)
    }

    fn stays(&self, context: &FaultContext<'_>) -> bool {
        self.down.stays(context)
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        self.down.boot(context);
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Setting, Target};

    use crate::testbed::{HEAL_MS, MS, Testbed, fault, run};

    #[test]
    fn a_node_is_silent_while_it_is_down_and_boots_with_its_disk() {
        let result = run(&[fault("crash").at(200).lasts(100).on("n2")]);
        assert!(
            result.received_by(1, 200, 300).is_empty()
                && !result.received_by(1, 300, 320).is_empty()
        );
        assert_eq!(result.times_of("crashed"), [200]);
        assert_eq!(result.times_of("booted"), [0, 0, 0, 0, 0, 0, 0, 300]);
        assert!(result.engine_disk_durable(1) > result.syncs_between(1, 0, 200, |_| ()).len());
        // At least the messages of every 10 ms from four nodes.
        assert!(result.faults[0].effect >= 36, "{}", result.faults[0].effect);
        assert_eq!(result.faults[0].unit, "records and messages lost");
        assert_eq!(result.faults[0].nodes, ["n2"]);
        assert_eq!(result.recording.history.nemesis.len(), 2);
        assert_eq!(result.words(0), "n2");
    }

    #[test]
    fn a_node_that_two_crashes_keep_down_boots_when_the_last_is_over() {
        let first = fault("crash").id(0).at(200).lasts(200).on("n2");
        let second = fault("crash").id(1).at(300).lasts(200).on("n2");
        let result = run(&[first, second]);
        assert_eq!(result.times_of("crashed"), [200]);
        assert_eq!(result.times_of("booted").last(), Some(&500));
        assert!(result.faults.iter().all(|fault| fault.effect > 30));
    }

    #[test]
    fn all_nodes_boot_at_the_heal_except_those_that_stay_down() {
        let testbed = Testbed { stays_down: vec!["n2".into()], ..Testbed::default() };
        let result = testbed.run(&[
            fault("crash").id(0).at(200).on("n2"),
            fault("crash").id(1).at(210).on("n3"),
            fault("crash").id(2).at(220).lasts(30).on("n2"),
        ]);
        let booted = result.times_of("booted");
        assert_eq!(booted[7..], [HEAL_MS]);
        let healed = result.faults.iter().map(|fault| fault.healed_ns);
        let healed = healed.collect::<Vec<_>>();
        assert_eq!(healed, [None, Some(HEAL_MS * MS), Some(250 * MS)]);
    }

    #[test]
    fn a_client_never_crashes() {
        let clients = Setting::Target(Target::Clients);
        let result = run(&[fault("crash").at(200).with("target", clients)]);
        assert!(result.times_of("crashed").is_empty());
        assert_eq!(result.faults[0].effect, 0);
    }

    #[test]
    fn lucky_and_torn_records_survive() {
        let crash = |share| {
            let crash = fault("crash").at(200).lasts(100).on("n2");
            let crash = crash.with("lucky", Setting::PerMillion(share));
            let slow = fault("slow-disk").id(1).at(100).lasts(200).on("n2");
            let result = run(&[crash.with("torn", Setting::PerMillion(share)), slow]);
            (result.faults[0].effect, result.engine_disk_durable(1))
        };
        let (strict, lucky) = (crash(0), crash(1_000_000));
        assert!(lucky.0 < strict.0, "{lucky:?} {strict:?}");
    }
}
