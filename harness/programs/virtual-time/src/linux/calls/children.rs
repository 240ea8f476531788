//! The ends of threads and of child processes. Sources: wait(2), set_tid_address(2).

use syscalls::Sysno;

use super::arguments::WaitFlags;
use super::table::{AwaitChild, Exit};
use super::usage::put_usage;
use super::{Caller, Outcome, Step};
use crate::linux::memory::Pointer;

/// The position of the child's id in a `siginfo_t`.
const INFO_PID: u64 = 16;

pub(crate) fn await_child(caller: &mut Caller<'_>, call: AwaitChild) -> Outcome {
    let AwaitChild { info, options, usage, .. } = call;
    let waits = options.0 & libc::WNOHANG == 0 && !caller.is_interrupted(None);
    if !waits && (caller.is_wrack() || !may_have_children(caller)) {
        return Ok(Step::Kernel);
    }
    let options = if waits { WaitFlags(options.0 | libc::WNOHANG) } else { options };
    let result = caller.execute(AwaitChild { options, ..call })?;
    if result == -i64::from(libc::ECHILD) && call.number == Sysno::wait4 && call.id == -1 {
        let pid = caller.thread().pid;
        caller.machine.threads.processes.entry(pid).and_modify(|it| it.has_forked = false);
    }
    let id = match result {
        0 if !info.is_null() => (info + INFO_PID).int()?.cast_signed(),
        result => result as i32,
    };
    if id == 0 && waits {
        caller.wait().is_for_child = true;
        return Ok(Step::Wait);
    }
    if id > 0 {
        let threads = &mut caller.machine.threads;
        let child = threads.known_to(caller.tid, id).map(|child| threads[child].usage);
        let used_ns = child.map_or(0, |child| child.process_ns + child.children_ns);
        let parent = threads[caller.tid].pid;
        threads[parent].usage.children_ns +=
            if options.0 & libc::WNOWAIT == 0 { used_ns } else { 0 };
        put_usage(usage, used_ns)?;
    }
    Ok(Step::Return(result))
}

/// Without children there is no result to look at, which saves a stop. Servers such as Redis ask all the time.
fn may_have_children(caller: &Caller<'_>) -> bool {
    let threads = &caller.machine.threads;
    caller.process().has_forked || threads[caller.tid].namespace == threads[caller.tid].pid
}

pub(crate) fn clear_at_exit(caller: &mut Caller<'_>, call: Exit) -> Outcome {
    caller.thread().cleared = call.word.address;
    Ok(Step::Kernel)
}

pub fn exit(caller: &mut Caller<'_>, _: Exit) -> Outcome {
    let (tid, threads) = (caller.tid, &mut caller.machine.threads);
    if threads[tid].pid != tid || threads.matching(|other| other.pid == tid).len() == 1 {
        return Ok(Step::Kernel);
    }
    // The kernel reports the end of a first thread only after the others, so it only seems to end.
    Pointer::new(tid, threads[tid].cleared).put_int(0)?;
    caller.machine.futexes.wake_after_end(tid, threads);
    Ok(Step::Wait)
}
