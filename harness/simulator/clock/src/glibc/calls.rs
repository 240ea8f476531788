//! The replacements that simulate: clocks, waits, random bytes, threads and panics.
//!
//! Each has the contract of the function with its name.

use std::cell::{Cell, RefCell};
use std::ffi::CStr;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use libc::{c_char, c_int, c_long, c_uint, c_void, clockid_t, pthread_attr_t, pthread_t, timespec};

use super::fail;
use crate::machine::{current_machine, with_host, with_machine};
use crate::threads::Wait;
use crate::{Attached, MONOTONIC_EPOCH_NS, Machine, Target, current_host, outside};

const SECOND_NS: u64 = 1_000_000_000;
/// How the names of tokio's threads begin.
const TOKIO_THREAD: &[u8] = b"tokio-r";
/// The first bytes of a Rust panic, as opposed to an exception of C++.
const RUST_EXCEPTION: [u8; 8] = *b"MOZ\0RUST";

type ThreadMain = unsafe extern "C-unwind" fn(*mut c_void) -> *mut c_void;

/// A thread that a host has created.
struct NewThread {
    machine: Arc<Machine>,
    host: usize,
    helper: usize,
}

thread_local! {
    /// This thread, until it has a name.
    static UNNAMED: RefCell<Option<NewThread>> = const { RefCell::new(None) };
    static ATTACHED: RefCell<Option<Attached>> = const { RefCell::new(None) };
    /// The number of this thread, if it takes turns.
    static HELPER: Cell<Option<usize>> = const { Cell::new(None) };
    /// Whether the panic that is raised next has already been shown to the owner.
    static IS_RAISED_AGAIN: Cell<bool> = const { Cell::new(false) };
}

fn is_monotonic(clock: clockid_t) -> bool {
    matches!(
        clock,
        libc::CLOCK_MONOTONIC
            | libc::CLOCK_MONOTONIC_COARSE
            | libc::CLOCK_MONOTONIC_RAW
            | libc::CLOCK_BOOTTIME
    )
}

/// Calls `work` if a host runs whose time is simulated.
fn with_time<R>(work: impl FnOnce(&Machine, usize) -> R) -> Option<R> {
    with_host(|machine, host| machine.controls_time().then(|| work(machine, host))).flatten()
}

fn nanoseconds(time: &timespec) -> u64 {
    (time.tv_sec.max(0) as u64).saturating_mul(SECOND_NS).saturating_add(time.tv_nsec as u64)
}

/// The time on a host's clock at which a timeout expires.
fn deadline_ns(machine: &Machine, host: usize, timeout: &timespec, is_absolute: bool) -> u64 {
    // The clock must not overflow, even after an endless sleep.
    let ns = nanoseconds(timeout).min(u64::MAX / 8);
    if is_absolute {
        ns.saturating_sub(MONOTONIC_EPOCH_NS)
    } else {
        machine.clock(host).monotonic_ns() + ns
    }
}

/// Waits in simulated time. Returns false if only a thread outside the simulation can end the wait.
fn wait(machine: &Machine, host: usize, wait: Wait) -> bool {
    let Some(helper) = HELPER.get() else {
        return machine.threads.wait_as_host(host, machine.clock(host), wait);
    };
    machine.threads.wait_as_helper(helper, wait);
    true
}

/// Returns whether the sleep was simulated.
fn sleep(time: Option<&timespec>, is_absolute: bool) -> bool {
    let Some(time) = time else { return false };
    let slept = with_time(|machine, host| {
        let deadline_ns = Some(deadline_ns(machine, host, time, is_absolute));
        wait(machine, host, Wait { word: None, deadline_ns })
    });
    slept.is_some()
}

pub(super) unsafe extern "C" fn clock_gettime(clock: clockid_t, at: *mut timespec) -> c_int {
    let simulated = match clock {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE => crate::wall_ns(),
        _ if is_monotonic(clock) => {
            with_time(|machine, host| MONOTONIC_EPOCH_NS + machine.clock(host).read_monotonic())
        }
        _ => None,
    };
    let Some(ns) = simulated.filter(|_| !at.is_null()) else {
        return real!(clock_gettime(clock: clockid_t, at: *mut timespec) -> c_int);
    };
    let time = timespec { tv_sec: (ns / SECOND_NS) as _, tv_nsec: (ns % SECOND_NS) as _ };
    // SAFETY: it is not null, and the caller promises that it may be written.
    unsafe { at.write(time) };
    0
}

pub(super) unsafe extern "C" fn nanosleep(time: *const timespec, left: *mut timespec) -> c_int {
    // SAFETY: the caller passes a valid pointer, or null.
    if sleep(unsafe { time.as_ref() }, false) {
        return 0;
    }
    real!(nanosleep(time: *const timespec, left: *mut timespec) -> c_int)
}

pub(super) unsafe extern "C" fn clock_nanosleep(
    clock: clockid_t,
    flags: c_int,
    time: *const timespec,
    left: *mut timespec,
) -> c_int {
    let is_absolute = flags & libc::TIMER_ABSTIME != 0;
    // SAFETY: the caller passes a valid pointer, or null.
    if (is_monotonic(clock) || !is_absolute) && sleep(unsafe { time.as_ref() }, is_absolute) {
        return 0;
    }
    real!(
        clock_nanosleep(
            clock: clockid_t,
            flags: c_int,
            time: *const timespec,
            left: *mut timespec,
        ) -> c_int
    )
}

/// Returns whether the bytes are simulated.
///
/// # Safety
/// `length` bytes at `buffer` may be written.
unsafe fn fill_random(buffer: *mut c_void, length: usize) -> bool {
    // SAFETY: the caller's promise. They may be uninitialised, so they are set before a slice refers to them.
    let bytes = || unsafe {
        buffer.cast::<u8>().write_bytes(0, length);
        std::slice::from_raw_parts_mut(buffer.cast(), length)
    };
    length > 0 && with_machine(|machine| machine.fill_random(bytes())).is_some()
}

pub(super) unsafe extern "C" fn getrandom(
    buffer: *mut c_void,
    length: usize,
    flags: c_uint,
) -> isize {
    // SAFETY: the contract of `getrandom`.
    if unsafe { fill_random(buffer, length) } {
        return length as isize;
    }
    real!(getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize)
}

/// On both architectures, the arguments of a variadic function are passed like these.
pub(super) unsafe extern "C" fn syscall(
    number: c_long,
    a: usize,
    b: usize,
    c: usize,
    d: usize,
    e: usize,
    f: usize,
) -> c_long {
    let pass_on = || {
        real!(
            syscall(
                number: c_long,
                a: usize,
                b: usize,
                c: usize,
                d: usize,
                e: usize,
                f: usize,
            ) -> c_long
        )
    };
    // SAFETY: the contract of `getrandom`.
    if number == libc::SYS_getrandom && unsafe { fill_random(a as *mut c_void, b) } {
        return b as c_long;
    }
    let operation = b as c_int & !libc::FUTEX_PRIVATE_FLAG;
    if number != libc::SYS_futex || !matches!(operation, libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET)
    {
        return pass_on();
    }
    let simulated = with_time(|machine, host| {
        // SAFETY: the caller passes an aligned word that lives until the wait ends.
        let word = unsafe { AtomicU32::from_ptr(a as *mut u32) };
        // SAFETY: the caller passes a valid pointer, or null.
        let timeout = unsafe { (d as *const timespec).as_ref() };
        let is_absolute = operation == libc::FUTEX_WAIT_BITSET;
        let deadline_ns = timeout.map(|timeout| deadline_ns(machine, host, timeout, is_absolute));
        let until = Wait { word: Some((word, c as u32)), deadline_ns };
        if wait(machine, host, until) {
            return if until.has_changed() { 0 } else { fail(libc::ETIMEDOUT).into() };
        }
        machine.threads.is_blocked.store(true, Relaxed);
        let result = pass_on();
        machine.threads.is_blocked.store(false, Relaxed);
        result
    });
    simulated.unwrap_or_else(pass_on)
}

pub(super) unsafe extern "C" fn pthread_create(
    thread: *mut pthread_t,
    attributes: *const pthread_attr_t,
    main: ThreadMain,
    argument: *mut c_void,
) -> c_int {
    let create = |main: ThreadMain, argument: *mut c_void| {
        real!(
            pthread_create(
                thread: *mut pthread_t,
                attributes: *const pthread_attr_t,
                main: ThreadMain,
                argument: *mut c_void,
            ) -> c_int
        )
    };
    let Some((machine, host)) = current_machine().zip(current_host()) else {
        return create(main, argument);
    };
    outside(|| {
        if !machine.controls_time() {
            machine.note_escape(host, "pthread_create", Target::Thread);
            return create(main, argument);
        }
        let helper = machine.threads.add(host);
        let new = NewThread { machine: Arc::clone(&machine), host, helper };
        let result = create(run_thread, Box::into_raw(Box::new((new, main, argument))).cast());
        if result == 0 && !machine.threads.is_of_tokio(helper) {
            machine.note_escape(host, "pthread_create", Target::Thread);
        }
        result
    })
}

unsafe extern "C-unwind" fn run_thread(start: *mut c_void) -> *mut c_void {
    // SAFETY: `pthread_create` above has passed this box.
    let (new, main, argument) =
        *unsafe { Box::from_raw(start.cast::<(NewThread, ThreadMain, *mut c_void)>()) };
    let machine = Arc::clone(&new.machine);
    let helper = new.helper;
    UNNAMED.set(Some(new));
    machine.threads.begin(helper);
    // SAFETY: the function and the argument of the thread's creator.
    let result = unsafe { main(argument) };
    ATTACHED.take();
    machine.threads.end(helper);
    result
}

pub(super) unsafe extern "C" fn pthread_setname_np(
    thread: pthread_t,
    name: *const c_char,
) -> c_int {
    if let Some(NewThread { machine, host, helper }) =
        UNNAMED.try_with(RefCell::take).ok().flatten()
    {
        // SAFETY: the caller passes a string that ends with a zero.
        let is_of_tokio = unsafe { CStr::from_ptr(name) }.to_bytes().starts_with(TOKIO_THREAD);
        if is_of_tokio && machine.threads.enlist(helper) {
            machine.owner.thread_started(host);
            HELPER.set(Some(helper));
            crate::set_current_host(Some(host));
            ATTACHED.set(Some(machine.attach()));
        } else {
            machine.threads.end(helper);
        }
    }
    real!(pthread_setname_np(thread: pthread_t, name: *const c_char) -> c_int)
}

/// Catches a host's panic where it begins, so that the owner can follow its payload.
#[expect(non_snake_case, reason = "the name of the function that it replaces")]
pub(super) unsafe extern "C-unwind" fn _Unwind_RaiseException(exception: *mut [u8; 8]) -> c_int {
    let raise = || real!("C-unwind", _Unwind_RaiseException(exception: *mut [u8; 8]) -> c_int);
    // SAFETY: every exception begins with the eight bytes of its class.
    let is_rust = unsafe { *exception } == RUST_EXCEPTION;
    let is_watched = is_rust && current_host().is_some() && !IS_RAISED_AGAIN.replace(false);
    let Some(machine) = current_machine().filter(|_| is_watched) else { return raise() };
    match catch_unwind(AssertUnwindSafe(raise)) {
        Ok(error) => error,
        Err(payload) => {
            let payload = outside(|| machine.owner.panic_raised(payload));
            IS_RAISED_AGAIN.set(true);
            resume_unwind(payload)
        }
    }
}
