//! Damages the data folders of members: bit rot, and the loss of a disk.
//!
//! A running program reads from the page cache, which the decay of a disk does not change. So files are damaged only while
//! their member is down, and bit rot restarts it.

use std::collections::BTreeMap;
use std::io;

use wrack_history::event::{self, EventKind, MemberEvent};
use wrack_sim::NodeId;
use wrack_sim::chance::{Digest, Purpose, Stream};
use wrack_sim::disk::Damage;
use wrack_sim::network::FaultHandle;
use wrack_sim::world::DiskTrouble;

use crate::cluster::members::Members;
use crate::faults::bit_rot::{Sectors, rot};
use crate::testbed::Testbed;

/// What has happened to the disks of the members, and what is about to.
#[derive(Default)]
pub(crate) struct Damages {
    /// The data of each member when the run began, if it has bit rot.
    at_first: Vec<Sectors>,
    /// The bit rot that the nemesis has asked for.
    due: BTreeMap<(FaultHandle, usize), Vec<Damage>>,
    /// The faults that make syncs of a member lose data.
    of_syncs: BTreeMap<(FaultHandle, usize), LossySyncs>,
}

struct LossySyncs {
    damage: event::Damage,
    /// How many syncs the fault had hit when the member last started, and when that was.
    hits_before_start: u64,
    started_ns: u64,
    is_recorded: bool,
}

impl Damages {
    /// For a run with bit rot, which is about to begin.
    pub(crate) fn with_rot(members: &Members) -> io::Result<Self> {
        let at_first = (0..members.count()).map(|member| members.sectors(member));
        Ok(Self { at_first: at_first.collect::<io::Result<_>>()?, ..Self::default() })
    }

    pub(crate) fn add_rot(&mut self, fault: FaultHandle, node: NodeId, damage: Damage) {
        self.due.entry((fault, node.index())).or_default().push(damage);
    }

    pub(crate) fn add_trouble(&mut self, fault: FaultHandle, node: NodeId, trouble: &DiskTrouble) {
        let damage = match trouble {
            DiskTrouble::Error => event::Damage::FailedSyncs,
            DiskTrouble::Lying => event::Damage::FalseSyncs,
            DiskTrouble::Slow(_) | DiskTrouble::Full { .. } => return,
        };
        let syncs = LossySyncs { damage, hits_before_start: 0, started_ns: 0, is_recorded: false };
        self.of_syncs.insert((fault, node.index()), syncs);
    }
}

impl Testbed {
    /// Carries out the bit rot that is due.
    pub(crate) fn attend_rot(&mut self) {
        for ((fault, member), damages) in std::mem::take(&mut self.damages.due) {
            if self.members.runs(member) {
                self.kill(member);
                self.restarts.start_soon(member);
            }
            let mut stream = Stream::new(self.seed, Purpose::Disk, Digest::of(&drawn(&damages)), 0);
            self.members.settle(member);
            let done = self.members.sectors(member).and_then(|sectors| {
                let (folder, at_first) =
                    (self.context.folder_of(member), &self.damages.at_first[member]);
                rot(&folder, &sectors.candidates(at_first), &damages, &mut stream)
            });
            self.members.settle(member);
            match done {
                Ok(done) => done.into_iter().for_each(|one| self.note_damage(fault, member, one)),
                Err(error) => self.failed(member, "given bit rot", &error),
            }
            self.attend_exits();
        }
    }

    /// Empties the data folder of a member that is down.
    pub(crate) fn lose_disk(&mut self, fault: FaultHandle, member: usize) {
        match self.members.replace_disk(member) {
            Ok(()) => self.note_damage(fault, member, event::Damage::LostDisk),
            Err(error) => self.failed(member, "given an empty disk", &error),
        }
    }

    /// Notes that a new process of a member has not seen the syncs that failed so far.
    pub(crate) fn count_failed_syncs_at_start(&mut self, member: usize) {
        let now_ns = self.shared.now_ns();
        for ((fault, _), syncs) in self.damages.of_syncs.iter_mut().filter(|it| it.0.1 == member) {
            syncs.hits_before_start = self.net.touched(*fault);
            syncs.started_ns = now_ns;
        }
    }

    /// Records that syncs of a member have lost data before it exited. If only an earlier process saw them fail, the damage
    /// dates from the start of this process.
    pub(crate) fn note_failed_syncs(&mut self, member: usize, exit_ns: u64) {
        for ((fault, _), syncs) in self.damages.of_syncs.iter_mut().filter(|it| it.0.1 == member) {
            let hits = self.net.touched(*fault);
            let has_seen_them = hits > syncs.hits_before_start;
            let may_repeat = has_seen_them && syncs.damage == event::Damage::FailedSyncs;
            if hits == 0 || syncs.is_recorded && !may_repeat {
                continue;
            }
            syncs.is_recorded = true;
            let ns = if has_seen_them { exit_ns } else { syncs.started_ns };
            let event = MemberEvent::Damaged(syncs.damage.clone());
            self.shared.observe_at(ns, member, EventKind::Member(event));
        }
    }

    fn note_damage(&mut self, fault: FaultHandle, member: usize, damage: event::Damage) {
        let ns = self.shared.now_ns();
        self.shared.lock().touch(fault, 1, ns);
        self.shared.observe_at(ns, member, EventKind::Member(MemberEvent::Damaged(damage)));
    }
}

/// The random numbers that the nemesis has drawn for the damage.
fn drawn(damages: &[Damage]) -> Vec<u64> {
    let number = |damage: &Damage| match *damage {
        Damage::Flipped(number) | Damage::Torn(number) => number,
        Damage::Overwritten { by } => by as u64,
    };
    damages.iter().map(number).collect()
}
