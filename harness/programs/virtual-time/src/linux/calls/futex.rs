//! Futexes, on which locks and condition variables wait. The kernel sees none of them. Source:
//! futex(2).

use libc::{FUTEX_OWNER_DIED, FUTEX_TID_MASK, FUTEX_WAITERS};
use rustix::io::{Errno, Result};
use syscalls::Sysno;
use wrack_tracee::Tid;

use super::table::Futex;
use super::{Caller, DONE, Outcome, Step};
use crate::linux::host::Clock;
use crate::linux::memory::Pointer;
use crate::linux::thread::{State, Threads};

const PAGE: u64 = 4_096;
const ANY_BITS: u32 = u32::MAX;
/// `ERESTARTNOINTR` of the kernel.
const RESTART_AFTER_HANDLER: i32 = 513;

/// A futex, as one thread names it.
#[derive(Clone, Copy)]
struct Key {
    word: Pointer,
    pid: Tid,
    /// The host, if other processes can use it.
    shared_on: Option<usize>,
}

impl Key {
    fn is(self, other: Self) -> bool {
        let [own, others] = [self.word.address, other.word.address];
        self.shared_on == other.shared_on
            && ((self.pid, own) == (other.pid, others)
                || self.shared_on.is_some() && own % PAGE == others % PAGE && self.mirrors(other))
    }

    /// Whether a change of this word shows in the other one: processes can map a page at different
    /// addresses. If it cannot be changed, it may be the same.
    fn mirrors(self, other: Self) -> bool {
        let Some(value) = self.word.int().ok().filter(|value| other.word.int() == Ok(*value))
        else {
            return false;
        };
        self.word.put_int(!value).is_err() || {
            let seen = other.word.int();
            self.word.put_int(value).is_ok() && seen == Ok(!value)
        }
    }
}

struct Waiter {
    tid: Tid,
    key: Key,
    /// What the word was when it began to wait.
    value: u32,
    bits: u32,
}

/// The threads that wait on futexes, in the order in which they are woken.
#[derive(Default)]
pub struct Futexes(Vec<Waiter>);

impl Futexes {
    /// Returns the number of threads that it has woken.
    fn wake(&mut self, threads: &mut Threads, count: usize, is: impl Fn(&Waiter) -> bool) -> i64 {
        let woken = self.0.extract_if(.., |waiter| is(waiter)).take(count);
        woken.map(|waiter| threads[waiter.tid].state = State::Calling).count() as i64
    }

    /// When a thread ends or replaces its program, the kernel clears the word on which others wait
    /// for that, and marks its robust mutexes. This wakes those whose words have changed.
    pub(crate) fn wake_after_end(&mut self, ended: Tid, threads: &mut Threads) {
        let host = Some(threads[ended].clock_host());
        self.wake(threads, usize::MAX, |Waiter { key, value, .. }| {
            key.shared_on == host && key.word.int().is_ok_and(|word| word != *value)
        });
    }

    pub fn leave(&mut self, tid: Tid) {
        self.0.retain(|waiter| waiter.tid != tid);
    }

    fn on(&mut self, key: Key) -> impl Iterator<Item = &mut Waiter> {
        self.0.iter_mut().filter(move |waiter| key.is(waiter.key))
    }

    fn has(&self, tid: Tid) -> bool {
        self.0.iter().any(|waiter| waiter.tid == tid)
    }
}

impl Futex {
    fn command(self) -> i32 {
        self.operation.0 & libc::FUTEX_CMD_MASK
    }

    fn key(self, caller: &mut Caller<'_>, word: Pointer) -> Key {
        let (thread, is_shared) =
            (caller.thread(), self.operation.0 & libc::FUTEX_PRIVATE_FLAG == 0);
        Key { word, pid: thread.pid, shared_on: is_shared.then(|| thread.clock_host()) }
    }

    /// Operations on two futexes have a number in the place of the timeout.
    fn second_count(self) -> usize {
        self.timeout.at.address as u32 as usize
    }

    fn time_left(self, caller: &mut Caller<'_>) -> Result<u64> {
        let is_wall = self.operation.0 & libc::FUTEX_CLOCK_REALTIME != 0;
        caller.time_left(|caller| {
            Ok(self.timeout.ns()?.map(|ns| match self.command() {
                libc::FUTEX_WAIT => caller.after(ns),
                command if is_wall || command == libc::FUTEX_LOCK_PI => Clock::Wall.at(ns),
                _ => Clock::Monotonic.at(ns),
            }))
        })
    }
}

pub fn futex(caller: &mut Caller<'_>, call: Futex) -> Outcome {
    let (key, count) = (call.key(caller, call.word), call.value.max(1) as usize);
    match call.command() {
        libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET if call.third == 0 => Err(Errno::INVAL),
        libc::FUTEX_WAIT => wait(caller, call, ANY_BITS),
        libc::FUTEX_WAIT_BITSET => wait(caller, call, call.third),
        libc::FUTEX_WAKE => Ok(Step::Return(wake(caller, key, count, ANY_BITS))),
        libc::FUTEX_WAKE_BITSET => Ok(Step::Return(wake(caller, key, count, call.third))),
        libc::FUTEX_CMP_REQUEUE if call.word.int()? != call.third => Err(Errno::AGAIN),
        libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => requeue(caller, call),
        libc::FUTEX_WAKE_OP => {
            let (other, wakes_other) = (call.key(caller, call.other), change(call)?);
            let other_count = if wakes_other { call.second_count().max(1) } else { 0 };
            let woken = wake(caller, key, count, ANY_BITS);
            Ok(Step::Return(woken + wake(caller, other, other_count, ANY_BITS)))
        }
        libc::FUTEX_LOCK_PI | libc::FUTEX_LOCK_PI2 | libc::FUTEX_TRYLOCK_PI => lock(caller, call),
        libc::FUTEX_UNLOCK_PI => unlock(caller, key),
        operation => {
            caller.note_unmodelled(&format!("calls futex with the operation {operation}"));
            Err(Errno::NOSYS)
        }
    }
}

fn wake(caller: &mut Caller<'_>, key: Key, count: usize, bits: u32) -> i64 {
    let is_wanted = |waiter: &Waiter| waiter.bits & bits != 0 && key.is(waiter.key);
    caller.machine.futexes.wake(&mut caller.machine.threads, count, is_wanted)
}

fn wait(caller: &mut Caller<'_>, call: Futex, bits: u32) -> Outcome {
    if caller.wait().until.is_none() {
        let (key, value) = (call.key(caller, call.word), call.word.int()?);
        if value != call.value.cast_unsigned() {
            return Err(Errno::AGAIN);
        }
        caller.machine.futexes.0.push(Waiter { tid: caller.tid, key, value, bits });
    } else if !caller.machine.futexes.has(caller.tid) {
        return DONE;
    }
    let outcome = match call.time_left(caller) {
        Ok(0) => Err(Errno::TIMEDOUT),
        Ok(_) if !caller.is_interrupted(None) => return Ok(Step::Wait),
        // The kernel knows whether the handler of the signal wants the call to be repeated.
        Ok(_) if call.timeout.at.is_null() => Ok(Step::Kernel),
        Ok(_) => Err(Errno::INTR),
        Err(error) => Err(error),
    };
    caller.machine.futexes.leave(caller.tid);
    outcome
}

fn requeue(caller: &mut Caller<'_>, call: Futex) -> Outcome {
    let count = usize::try_from(call.value).map_err(|_| Errno::INVAL)?;
    let (from, to) = (call.key(caller, call.word), call.key(caller, call.other));
    let mut total = wake(caller, from, count, ANY_BITS);
    for waiter in caller.machine.futexes.on(from).take(call.second_count()) {
        (waiter.key, waiter.value) = (to, to.word.int()?);
        total += 1;
    }
    Ok(Step::Return(total))
}

/// Changes the second word of `FUTEX_WAKE_OP`, and returns whether its old value passes the test.
fn change(Futex { other, third: code, .. }: Futex) -> Result<bool> {
    let (code, old) = (code.cast_signed(), other.int()?.cast_signed());
    let (operand, bound) = (code << 8 >> 20, code << 20 >> 20);
    let is_shift = code >> 28 & libc::FUTEX_OP_OPARG_SHIFT != 0;
    let operand = if is_shift { 1 << (operand & 31) } else { operand };
    let results =
        [operand, old.wrapping_add(operand), old | operand, old & !operand, old ^ operand];
    let tests = [old == bound, old != bound, old < bound, old <= bound, old > bound, old >= bound];
    other.put_int(results.get((code >> 28 & 7) as usize).ok_or(Errno::NOSYS)?.cast_unsigned())?;
    tests.get((code >> 24 & 15) as usize).copied().ok_or(Errno::NOSYS)
}

/// Takes a mutex with priority inheritance, whose word has the id of its owner.
fn lock(caller: &mut Caller<'_>, call: Futex) -> Outcome {
    let (tid, key, word) = (caller.tid, call.key(caller, call.word), call.word.int()?);
    let (own_id, is_first_try) = (caller.thread().own_id(), caller.wait().until.is_none());
    let (owner, threads) = ((word & FUTEX_TID_MASK).cast_signed(), &mut caller.machine.threads);
    if owner == own_id {
        return if is_first_try { Err(Errno::DEADLK) } else { DONE };
    }
    let owner_lives = owner != 0
        && threads.known_to(tid, owner).is_some_and(|owner| threads[owner].state != State::Ended);
    if owner == 0 {
        caller.machine.futexes.leave(tid);
        let taken = own_id.cast_unsigned() | word & (FUTEX_OWNER_DIED | FUTEX_WAITERS);
        return call.word.put_int(taken).and(DONE);
    }
    let error = match call.time_left(caller) {
        _ if !owner_lives && is_first_try => Errno::SRCH,
        _ if call.command() == libc::FUTEX_TRYLOCK_PI => Errno::AGAIN,
        Ok(0) => Errno::TIMEDOUT,
        Ok(_) if caller.is_interrupted(None) => {
            // The kernel repeats only a call that it has executed.
            caller.execute_raw(Sysno::getpid, &[])?;
            Errno::from_raw_os_error(RESTART_AFTER_HANDLER)
        }
        Ok(_) => {
            let value = word | FUTEX_WAITERS;
            if !caller.machine.futexes.has(tid) {
                caller.machine.futexes.0.push(Waiter { tid, key, value, bits: ANY_BITS });
            }
            return call.word.put_int(value).and(Ok(Step::Wait));
        }
        Err(error) => error,
    };
    caller.machine.futexes.leave(tid);
    Err(error)
}

/// Hands such a mutex to the first thread that waits for it.
fn unlock(caller: &mut Caller<'_>, key: Key) -> Outcome {
    if key.word.int()? & FUTEX_TID_MASK != caller.thread().own_id().cast_unsigned() {
        return Err(Errno::PERM);
    }
    let next = caller.machine.futexes.on(key).next().map(|waiter| waiter.tid);
    let owner = next.map(|tid| caller.machine.threads[tid].own_id().cast_unsigned());
    key.word.put_int(owner.map_or(0, |id| id | FUTEX_WAITERS))?;
    wake(caller, key, 1, ANY_BITS);
    DONE
}
