//! The supervisor, which exists on x86-64 Linux. `docs/internals/supervisor.md` explains it.

mod calls;
mod console;
mod cost;
mod coverage;
mod debugger;
mod devices;
mod disk;
pub mod environment;
mod host;
mod life;
mod machine;
mod memory;
mod net;
mod placement;
pub mod processor;
mod races;
mod record;
pub mod requests;
mod scheduler;
mod snapshot;
mod spin;
mod stacks;
mod stalls;
mod strace;
mod thread;
mod traps;
mod watchdog;

use std::fs::{self, File};
use std::io;
use std::process::Command;

use wrack_tracee::{Status, Tid};

use crate::{FOLDER, Report, Restored, ResumeConfig, Setup, read_logs};
use machine::{Halt, Machine};
use snapshot::Snapshot;

/// The standard files of the director.
fn standard_files() -> [String; 3] {
    ["input", "output", "errors"].map(|name| format!("{FOLDER}/{name}"))
}

/// Runs the director with this standard input, and delivers a report for the first resume config. With a snapshot, it does so for
/// each. A run that takes a further snapshot serves the next resume configs from that, until they pause with a `None`, which an empty
/// report confirms. This process must have its own namespaces for processes, mounts and the network, and only one thread, and must have
/// called [`prepare`](crate::prepare).
///
/// Errors: this machine does not let a program trace its children.
pub fn supervise(
    setup: &Setup,
    director: &mut Command,
    input: &[u8],
    mut resume_configs: impl Iterator<Item = ResumeConfig>,
    deliver: impl Fn(Report) -> io::Result<()>,
) -> io::Result<()> {
    let Some(first) = resume_configs.next() else { return Ok(()) };
    environment::stay_on(first.core);
    let [from, to, errors] = standard_files();
    fs::write(&from, input)?;
    director.stdin(File::open(from)?).stdout(File::create(to)?).stderr(File::create(errors)?);
    let mut machine = Machine::start(setup, director)?;
    match machine.run() {
        Ok(Halt::Waiting) if setup.takes_snapshot => {
            repeat(machine, first, &mut resume_configs, &deliver, 0)
        }
        Ok(Halt::Waiting) => {
            let halt = machine.go_on(first);
            deliver(report(machine, halt)?)
        }
        halt => deliver(report(machine, halt)?),
    }
}

/// Saves the machine, and runs each resume config from there in a copy of this process. Those of which this is a copy have spent
/// `earlier_ns` of processor time for the first one.
fn repeat(
    mut machine: Machine,
    first: ResumeConfig,
    resume_configs: &mut dyn Iterator<Item = ResumeConfig>,
    deliver: &dyn Fn(Report) -> io::Result<()>,
    mut earlier_ns: u64,
) -> io::Result<()> {
    let own_ns = || Tid(0).processor_ns();
    let refusal = |why: io::Error, cpu_ns| Report {
        cpu_ns,
        snapshot: Some(Err(why.to_string())),
        ..Report::default()
    };
    earlier_ns += machine.cost.total_ns();
    let before_ns = own_ns();
    let snapshot = match Snapshot::take(&mut machine) {
        Ok(snapshot) => snapshot,
        Err(why) => return deliver(refusal(why, earlier_ns)),
    };
    let save_ns = own_ns() - before_ns;
    earlier_ns += save_ns;

    let mut resume_config = first;
    environment::stay_on(resume_config.core);
    while let Some(copy) = snapshot.fork()? {
        match copy.wait()? {
            Status::Ended(0) => {}
            end => return Err(io::Error::other(format!("a supervisor has ended: {end:?}"))),
        }
        let Some(next) = resume_configs.next() else { return deliver(Report::default()) };
        (resume_config, earlier_ns) = (next, 0);
        environment::stay_on(resume_config.core);
    }

    if let Err(why) = snapshot.restore(&mut machine) {
        return deliver(refusal(why, earlier_ns + own_ns()));
    }
    let (at_ns, restore_ns) = (machine.run_ns(), machine.cost.total_ns());
    let restored = Restored { at_ns, bytes: snapshot.bytes(), save_ns, restore_ns };
    machine.pays_from_ns = restore_ns + (save_ns + restore_ns);
    let halt = machine.go_on(resume_config);
    if let Ok(Halt::Waiting) = halt {
        // Its descriptors would become part of the next one.
        drop(snapshot);
        let resume_config = ResumeConfig { saves_before_ns: None, ..machine.resume_config.clone() };
        return repeat(machine, resume_config, resume_configs, deliver, earlier_ns);
    }
    let spoiled = snapshot.verify_reusable(&machine).err().map(|why| why.to_string());
    // To free it would copy its pages.
    std::mem::forget(snapshot);
    let report = report(machine, halt)?;
    deliver(Report {
        snapshot: Some(Ok(restored)),
        spoiled,
        cpu_ns: earlier_ns + report.cpu_ns,
        ..report
    })
}

fn report(mut machine: Machine, halt: io::Result<Halt>) -> io::Result<Report> {
    let [_, to, errors] = standard_files();
    machine.end_debugger();
    let failure = match halt {
        Ok(Halt::Ended(0)) => None,
        Ok(Halt::Ended(code)) => {
            let errors = fs::read_to_string(errors).unwrap_or_default();
            Some(format!("Wrack ended with code {code} in virtual time: {}", errors.trim()))
        }
        Ok(Halt::Waiting) => unreachable!("only a run from a snapshot waits again"),
        Err(error) => {
            let _ = machine.complete_logs();
            Some(error.to_string())
        }
    };
    let output = failure.is_none().then(|| fs::read(to)).transpose()?;
    let logs = if failure.is_some() { read_logs(&machine.setup.logs) } else { Vec::new() };
    Ok(Report { output, failure, logs, ..machine.into_report() })
}
