//! Logs the system calls of some members, in the manner of strace. It only reads, so a run is the
//! same without it.

use std::collections::BTreeMap;

use wrack_history::duration::{MICROSECOND, SECOND};
use wrack_sim::NodeId;
use wrack_tracee::Tid;

use super::calls::name_of;
use super::host::{host_of, node_of};
use super::machine::Machine;
use super::thread::Thread;

/// The end of the line of a call until it has a result. It stays if the result comes later.
pub const UNFINISHED: &str = " <unfinished ...>";

pub struct Strace {
    /// The lines of each host that is followed, with their true times.
    logs: BTreeMap<usize, Vec<(u64, String)>>,
}

impl Strace {
    pub fn of(members: &[NodeId]) -> Self {
        Self { logs: members.iter().map(|member| (host_of(*member), Vec::new())).collect() }
    }

    pub fn follows(&self, thread: &Thread) -> bool {
        !thread.is_wrack && self.logs.contains_key(&thread.host)
    }

    /// The log of each member. Its times are those of the run, and negative before that began.
    pub(crate) fn into_texts(self, began_ns: u64) -> Vec<(NodeId, String)> {
        let line = |(ns, text): (u64, String)| {
            let (sign, ns) = (if ns < began_ns { "-" } else { "" }, ns.abs_diff(began_ns));
            format!("{sign}{}.{:06} {text}\n", ns / SECOND, ns % SECOND / MICROSECOND)
        };
        let logs = self.logs.into_iter();
        logs.map(|(host, lines)| (node_of(host), lines.into_iter().map(line).collect())).collect()
    }
}

impl Machine {
    /// Adds a line about a thread if it is followed, and returns the number of the line.
    pub(crate) fn strace_event(
        &mut self,
        tid: Tid,
        text: impl FnOnce() -> String,
    ) -> Option<usize> {
        let thread = &mut self.threads[tid];
        let lines = self.strace.logs.get_mut(&thread.host).filter(|_| !thread.is_wrack)?;
        let line = format!("[{} {}] {}", thread.own_id(), self.record.program_of(thread), text());
        lines.push((self.now, line));
        Some(lines.len() - 1)
    }

    /// Completes the line of a thread's call, if it has one.
    pub(crate) fn strace_result(&mut self, tid: Tid, result: i64) {
        let thread = &mut self.threads[tid];
        let Some(line) = thread.wait.strace_line.take() else { return };
        let result = match syscalls::Errno::from_ret(result as usize) {
            Ok(value) => value.to_string(),
            Err(error) => format!("-1 {error:?}"),
        };
        let lines = self.strace.logs.get_mut(&thread.host).expect("the line is there");
        match &mut lines[line..] {
            [(ns, text)] if *ns == self.now => {
                text.replace_range(text.len() - UNFINISHED.len().., &format!(" = {result}"));
            }
            _ => {
                let name = name_of(thread.registers.orig_rax);
                self.strace_event(tid, || format!("<... {name} resumed> = {result}"));
            }
        }
    }
}
