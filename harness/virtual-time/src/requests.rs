//! The requests of the director.

use rustix::io::Errno;
use serde::de::DeserializeOwned;
use wrack_sim::NodeId;
use wrack_tracee::Tid;

use crate::Request;
use crate::calls::{Outcome, Step};
use crate::host::Host;
use crate::machine::Machine;
use crate::memory::Memory;
use crate::net::host_of;

/// Makes a request of the supervisor, and returns its answer.
///
/// # Panics
/// If this program is not a director, or the request has another answer.
pub fn ask<T: DeserializeOwned>(request: &Request) -> T {
    let question = postcard::to_stdvec(request).expect("a request is plain data");
    let answer = wrack_tracee::ask(&question).expect("the director has a supervisor");
    postcard::from_bytes(&answer).expect("the request has this answer")
}

impl Machine {
    pub fn request(&mut self, tid: Tid, [question, length, answer, room, ..]: [u64; 6]) -> Outcome {
        if self.threads[tid].pid != self.director {
            return Err(Errno::NOSYS);
        }
        let request = postcard::from_bytes(&tid.bytes(question, length as usize)?)
            .map_err(|_| Errno::INVAL)?;
        let bytes = match request {
            Request::AddRule(fault, rule) => postcard::to_stdvec(&self.net.add_rule(fault, rule)),
            Request::Touched(fault) => {
                postcard::to_stdvec(&self.net.touched.get(&fault).copied().unwrap_or(0))
            }
            Request::Trapped => postcard::to_stdvec(&std::mem::take(&mut self.traps.triggered)),
            request => postcard::to_stdvec(&self.obey(tid, request)?),
        };
        let bytes = bytes.ok().filter(|bytes| bytes.len() as u64 <= room).ok_or(Errno::MSGSIZE)?;
        tid.put(answer, &bytes).map(|()| Step::Return(bytes.len() as i64))
    }

    /// Carries out a request without an answer.
    fn obey(&mut self, tid: Tid, request: Request) -> Result<(), Errno> {
        let now = self.now;
        match request {
            Request::Hosts { hosts, servers } => {
                self.hosts
                    .extend((1..=hosts.len()).map(|number| Host::new(self.setup.seed, number)));
                self.net.lay(hosts, servers, &self.setup);
            }
            Request::Enter(node) => self.threads[tid].host = host_of(node),
            Request::Mount(node, folder) => {
                self.hosts[host_of(node)].disk.mount(rustix::fs::stat(folder)?.st_dev)
            }
            Request::Begin => self.begin(),
            Request::Refuse(rule) => self.net.refuse(rule),
            Request::RemoveRule(rule) => self.net.remove_rule(rule, now),
            Request::Pause(node, clock_stops) => self.hosts[host_of(node)].pause(clock_stops, now),
            Request::Resume(node) => {
                self.net.power_on(host_of(node), now);
                self.change_clock(node, |host| host.resume(now));
            }
            Request::CutPower(fault, node, tail) => {
                let host = &mut self.hosts[host_of(node)];
                host.pause(false, now);
                *self.net.touched.entry(fault).or_default() +=
                    host.disk.cut_power(tail, now).map_err(|_| Errno::IO)?;
                let mapped = host.disk.mapped().map(|stores| {
                    format!("{stores} through mmap, which a power failure does not take back")
                });
                self.unmodelled.extend(mapped);
                self.net.power_off(host_of(node));
            }
            Request::StepClock(node, ns) => self.change_clock(node, |host| host.offset_ns += ns),
            Request::Drift(fault, node, ppm) => {
                self.change_clock(node, |host| host.set_drift(fault, ppm, now))
            }
            Request::Trouble(fault, node, trouble) => {
                self.hosts[host_of(node)].disk.set_trouble(fault, trouble)
            }
            Request::SetTrap(fault, trap) => self.traps.set(fault, trap, self.setup.seed),
            Request::RemoveTraps(fault) => self.traps.remove(fault),
            Request::AddRule(..) | Request::Touched(_) | Request::Trapped => {
                unreachable!("it has an answer")
            }
        }
        Ok(())
    }

    /// Threads that wait then compute their deadlines again.
    fn change_clock(&mut self, node: NodeId, change: impl FnOnce(&mut Host)) {
        change(&mut self.hosts[host_of(node)]);
        self.threads
            .such(|thread| thread.host == host_of(node) && !thread.is_wrack)
            .into_iter()
            .for_each(|tid| self.wake(tid));
    }
}
