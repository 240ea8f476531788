//! A `close` that waits until the peer has all data. Source: `SO_LINGER` in socket(7).
//!
//! `close` is too frequent to stop in all programs. A process that makes a socket linger gets a
//! second `seccomp` filter, which stops it.

use syscalls::Sysno;
use wrack_history::duration::SECOND;

use super::sockets::find;
use super::table::Close;
use super::{Caller, DONE, Outcome, Step};
use crate::linux::memory::bytes_of;
use crate::linux::net::{Handle, SocketId};

/// A `sock_filter`, which skips `steps` instructions if its comparison fails.
fn instruction(code: u32, steps: u64, value: u32) -> u64 {
    u64::from(code) | steps << 24 | u64::from(value) << 32
}

pub(crate) fn stop_at_close(caller: &mut Caller<'_>) {
    // The filter is inherited, and forbids new privileges, which no program has otherwise.
    let ask = [libc::PR_GET_NO_NEW_PRIVS as u64, 0, 0, 0, 0];
    let pid = caller.thread().pid;
    if caller.execute_or_fail(Sysno::prctl, &ask) == Ok(1)
        && caller.net().lingering.processes.contains(&pid)
    {
        return;
    }
    let program = [
        instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, 0, 0),
        instruction(libc::BPF_JMP | libc::BPF_JEQ, 1, Sysno::close as u32),
        instruction(libc::BPF_RET, 0, libc::SECCOMP_RET_TRACE),
        instruction(libc::BPF_RET, 0, libc::SECCOMP_RET_ALLOW),
    ];
    let header = [program.len() as u64, (caller.lend(&[]) + 16).address];
    let flags = libc::SECCOMP_FILTER_FLAG_TSYNC | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    let forgo = [libc::PR_SET_NO_NEW_PRIVS as u64, 1, 0, 0, 0];
    let result = caller.execute_or_fail(Sysno::prctl, &forgo).and_then(|_| {
        let filter = caller.lend(&bytes_of(&[&header[..], &program].concat())).address;
        caller
            .execute_or_fail(Sysno::seccomp, &[libc::SECCOMP_SET_MODE_FILTER.into(), flags, filter])
    });
    match result {
        Ok(0) => _ = caller.net().lingering.processes.insert(pid),
        _ => caller.note_unmodelled("makes close wait with SO_LINGER"),
    }
}

pub fn close(caller: &mut Caller<'_>, call: Close) -> Outcome {
    let tid = caller.tid;
    if caller.wait().until.is_some()
        && let Some(id) = caller.net().lingering.threads.remove(&tid)
    {
        return await_acknowledgement(caller, id, 0);
    }
    let Ok(Some(Handle { id, .. })) = find(caller, call.fd) else { return Ok(Step::Kernel) };
    let seconds = caller.net()[id].options.linger_seconds().unwrap_or(0);
    if seconds == 0 || caller.is_interrupted(None) {
        return Ok(Step::Kernel);
    }
    caller.execute(call)?;
    let now = caller.machine.now;
    caller.net().notice_closes(now);
    await_acknowledgement(caller, id, seconds)
}

/// The call succeeds in any case.
fn await_acknowledgement(caller: &mut Caller<'_>, id: SocketId, seconds: u32) -> Outcome {
    let (tid, connection) = (caller.tid, caller.net()[id].connection.as_ref());
    let waits =
        connection.is_some_and(|one| one.is_orphan && !one.is_over() && !one.outgoing.is_done());
    if !waits
        || caller.time_left_of(|| Ok(Some(u64::from(seconds) * SECOND)))? == 0
        || caller.is_interrupted(None)
    {
        return DONE;
    }
    caller.net().lingering.threads.insert(tid, id);
    Ok(Step::Retry)
}
