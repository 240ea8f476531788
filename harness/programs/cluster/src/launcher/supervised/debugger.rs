//! Repeats a run for gdb.
//!
//! A run can take several attempts, each with what the last one has learnt, and a session cannot begin again. So the run is
//! first made without gdb, and then only its last attempt is repeated.

use std::cell::RefCell;
use std::io;
use std::net::{Shutdown, TcpListener};
use std::thread;

use wrack_history::{NodeIndex, Run};
use wrack_runner::Case;
use wrack_sim::chance::Digest;
use wrack_sim::{NodeId, TraceLevel};
use wrack_virtual_time::{Debugged, Notice, Report, ResumeConfig};

use super::console::{self, Socket};
use super::director::{Failed, Input, Ran};

thread_local! {
    /// The attempts of this thread, while they are collected.
    static ATTEMPTS: RefCell<Option<Vec<Attempt>>> = const { RefCell::new(None) };
}

/// All that a supervisor needs to repeat a run.
pub struct Attempt {
    /// As JSON.
    input: Vec<u8>,
    resume_config: ResumeConfig,
    trace_hash: Option<String>,
}

/// Where and when gdb attaches.
pub struct Attachment<'a> {
    pub member: NodeIndex,
    /// The name of one of its programs; by default the one that has worked most.
    pub program: Option<&'a str>,
    /// The time of the run.
    pub at_ns: u64,
    /// It takes one connection.
    pub listener: TcpListener,
}

pub(super) fn note(input: &Input, resume_config: ResumeConfig, report: &Report) {
    ATTEMPTS.with_borrow_mut(|attempts| {
        if let Some(attempts) = attempts {
            let input = serde_json::to_vec(input).expect("the supervisor has got it");
            attempts.push(Attempt { input, resume_config, trace_hash: trace_hash(report) });
        }
    });
}

/// `None` if the run was given up.
fn trace_hash(report: &Report) -> Option<String> {
    let ran = super::parse_json::<Result<Ran, Failed>>(report.output.as_ref()?).ok()?.ok()?;
    Some(format!("{:016x}", Digest::of(&(ran.record.recording.trace_hash, &report.calls))))
}

impl Attempt {
    /// Runs a case. There is no attempt unless it has a supervisor.
    pub fn of(case: Case<'_>, seed: u64) -> (Run, Option<Self>) {
        ATTEMPTS.set(Some(Vec::new()));
        let run = case.traced(seed, TraceLevel::Texts);
        let attempts = ATTEMPTS.take().into_iter().flatten();
        let own = attempts.max_by_key(|it| it.trace_hash.as_ref() == Some(&run.trace_hash));
        (run, own)
    }

    /// Repeats it with gdb, and returns its trace hash, or why it was given up. When the member stands still, `announce`
    /// gets the name of the program, those of its others, and the time.
    ///
    /// Errors: the member never runs that program, or the connection cannot be made.
    pub fn debug(
        self,
        attachment: Attachment<'_>,
        announce: impl Fn(&str, &[String], u64),
    ) -> io::Result<Result<String, String>> {
        let Attachment { member, program, at_ns, listener } = attachment;
        let (mut input, mut listener) = (super::parse_json::<Input>(&self.input)?, Some(listener));
        input.setup.debugged =
            Some(Debugged { member: NodeId(member), program: program.map(Into::into), at_ns });
        let report = console::supervise(&input, self.resume_config, |notice, console| {
            let Notice::Attached { program, others, at_ns } = notice else { return Ok(()) };
            announce(&program, &others, at_ns);
            relay(listener.take().expect("it attaches once"), console)
        })?;
        if listener.is_some() {
            let never = format!(
                "the member does not run {} from that time on",
                program.unwrap_or("a program")
            );
            return Err(io::Error::other(report.failure.unwrap_or(never)));
        }
        Ok(trace_hash(&report).ok_or(report.failure.unwrap_or_default()))
    }
}

/// The supervisor has a network of its own, which gdb cannot reach.
fn relay(listener: TcpListener, console: &Socket) -> io::Result<()> {
    let (gdb, _) = listener.accept()?;
    drop(listener);
    gdb.set_nodelay(true)?;
    thread::scope(|scope| {
        scope.spawn(|| {
            let _ = io::copy(&mut &gdb, &mut &*console);
            console.shutdown(Shutdown::Write)
        });
        let _ = io::copy(&mut &*console, &mut &gdb);
        let _ = gdb.shutdown(Shutdown::Both);
        io::copy(&mut &*console, &mut io::sink()).map(drop).or(Ok(()))
    })
}
