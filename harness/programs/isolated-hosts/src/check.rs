//! The health check of a container. The first process starts it, so it shares all namespaces with the program, and ends with it.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::process::Command;

use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::sys::signal::{SigSet, SigmaskHow, Signal, killpg};
use nix::unistd::Pid;

use crate::Checked;
use crate::tenant::Lease;
use crate::tracer::Tracer;

/// Asks for [`Check::poll`]. The answer is JSON.
pub(crate) const POLL: Signal = Signal::SIGVTALRM;
pub(crate) const CANCEL: Signal = Signal::SIGPROF;
pub(crate) const CANCELLED: &str = "cancelled";
/// Docker keeps as much.
const OUTPUT_BYTES_MAX: u64 = 4_096;
/// The exit code of a shell that cannot run a program.
const NOT_RUN: u8 = 127;

pub(crate) struct Check {
    lease: Lease,
    /// The process, and its output.
    running: Option<(Pid, File)>,
    result: Option<Checked>,
}

impl Check {
    pub fn new(lease: Lease) -> Self {
        Self { lease, running: None, result: None }
    }

    /// Takes the result of the check. Without one, starts the check unless it runs.
    pub fn poll(&mut self, tracer: Option<&mut Tracer>) -> Option<Checked> {
        if self.running.is_none()
            && self.result.is_none()
            && let Err(error) = self.start(tracer)
        {
            return Some(Checked { code: NOT_RUN, output: error.to_string() });
        }
        self.result.take()
    }

    fn start(&mut self, tracer: Option<&mut Tracer>) -> io::Result<()> {
        let output = File::from(memfd_create("check", MFdFlags::MFD_CLOEXEC)?);
        let (out, err) = (output.try_clone()?, output.try_clone()?);
        let redirect = |command: &mut Command| _ = command.stdout(out).stderr(err);
        // The check would inherit the blocked signals.
        let blocked = SigSet::empty().thread_swap_mask(SigmaskHow::SIG_SETMASK)?;
        let started = self.lease.start(&self.lease.container.check, redirect);
        blocked.thread_set_mask()?;
        let started = started?;
        if let Some((tracer, other)) = tracer.zip(started.tracer) {
            tracer.adopt(other);
        }
        self.running = Some((started.program, output));
        Ok(())
    }

    pub fn cancel(&mut self) {
        self.result = None;
        // It may have exited already.
        let _ = self.running.take().map(|(process, _)| killpg(process, Signal::SIGKILL));
    }

    /// Notes that some process of the container has exited.
    pub(crate) fn note_exit(&mut self, process: Pid, code: u8) {
        if let Some((_, file)) = self.running.take_if(|(own, _)| *own == process) {
            self.result = Some(Checked { code, output: end_of(file).unwrap_or_default() });
        }
    }
}

fn end_of(mut file: File) -> io::Result<String> {
    let (skipped, mut bytes) =
        (file.metadata()?.len().saturating_sub(OUTPUT_BYTES_MAX), Vec::new());
    file.seek(SeekFrom::Start(skipped))?;
    file.take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes)?;
    // A line without its beginning could have part of a secret, which no mask would find.
    Ok(String::from_utf8_lossy(&bytes).split_inclusive('\n').skip((skipped > 0).into()).collect())
}
