//! What gdb can ask of a stopped program. It can change neither memory nor registers nor the order of threads.

use std::convert::Infallible;
use std::num::NonZeroUsize;

use gdbstub::common::Signal;
use gdbstub::outputln;
use gdbstub::target::ext::auxv::AuxvOps;
use gdbstub::target::ext::base::BaseOps;
use gdbstub::target::ext::base::multithread::{
    MultiThreadBase, MultiThreadResume, MultiThreadResumeOps, MultiThreadSchedulerLocking,
    MultiThreadSchedulerLockingOps, MultiThreadSingleStep, MultiThreadSingleStepOps,
};
use gdbstub::target::ext::breakpoints::{self, BreakpointsOps, SwBreakpoint, SwBreakpointOps};
use gdbstub::target::ext::exec_file::ExecFileOps;
use gdbstub::target::ext::host_io::HostIoOps;
use gdbstub::target::ext::monitor_cmd::{ConsoleOutput, MonitorCmd, MonitorCmdOps};
use gdbstub::target::ext::thread_extra_info::{ThreadExtraInfo, ThreadExtraInfoOps};
use gdbstub::target::{TargetError, TargetResult};
use wrack_history::duration::SECOND;
use wrack_tracee::Tid;

use super::breakpoints::{Breakpoints, hide_others};
use super::files::{Files, copy};
use super::registers::{Amd64, Packet};

type Done = Result<(), Infallible>;

#[derive(Default)]
pub struct Target {
    /// Those at the last stop, with their descriptions.
    pub threads: Vec<(Tid, String)>,
    pub run_ns: u64,
    pub breakpoints: Breakpoints,
    pub files: Files,
    /// The thread that is to make one step, and the address at which it stood.
    pub step: Option<(Tid, u64)>,
    /// Whether gdb has resumed only that thread and those that are `continued`.
    pub is_locked: bool,
    continued: Vec<Tid>,
}

pub fn id_of(tid: Tid) -> NonZeroUsize {
    NonZeroUsize::new(tid.0 as usize).expect("it is positive")
}

impl Target {
    pub fn steps(&self, tid: Tid) -> bool {
        self.step.is_some_and(|(stepped, _)| stepped == tid)
    }

    /// Whether gdb expects stops of a thread. The others run, too, and pass its breakpoints.
    pub fn resumes(&self, tid: Tid) -> bool {
        !self.is_locked || self.steps(tid) || self.continued.contains(&tid)
    }

    fn find(&self, id: NonZeroUsize) -> Option<Tid> {
        self.threads.iter().map(|(tid, _)| *tid).find(|tid| id_of(*tid) == id)
    }

    pub fn first(&self) -> Tid {
        self.threads.first().map(|(tid, _)| *tid).unwrap_or_default()
    }
}

impl gdbstub::target::Target for Target {
    type Arch = Amd64;
    type Error = Infallible;

    fn base_ops(&mut self) -> BaseOps<'_, Amd64, Infallible> {
        BaseOps::MultiThread(self)
    }

    fn use_rle(&self) -> bool {
        false
    }

    fn support_breakpoints(&mut self) -> Option<BreakpointsOps<'_, Self>> {
        Some(self)
    }

    fn support_monitor_cmd(&mut self) -> Option<MonitorCmdOps<'_, Self>> {
        Some(self)
    }

    fn support_auxv(&mut self) -> Option<AuxvOps<'_, Self>> {
        Some(self)
    }

    fn support_exec_file(&mut self) -> Option<ExecFileOps<'_, Self>> {
        Some(self)
    }

    fn support_host_io(&mut self) -> Option<HostIoOps<'_, Self>> {
        Some(self)
    }
}

impl MultiThreadBase for Target {
    fn read_registers(&mut self, packet: &mut Packet, id: NonZeroUsize) -> TargetResult<(), Self> {
        *packet = Packet::of(self.find(id).ok_or(())?)?;
        Ok(())
    }

    fn write_registers(&mut self, _: &Packet, _: NonZeroUsize) -> TargetResult<(), Self> {
        Err(TargetError::NonFatal)
    }

    fn read_addrs(
        &mut self,
        address: u64,
        bytes: &mut [u8],
        id: NonZeroUsize,
    ) -> TargetResult<usize, Self> {
        let tid = self.find(id).unwrap_or(self.first());
        let length = tid.read(address, bytes)?;
        hide_others(tid, address, &mut bytes[..length]);
        Ok(length)
    }

    fn write_addrs(&mut self, _: u64, _: &[u8], _: NonZeroUsize) -> TargetResult<(), Self> {
        Err(TargetError::NonFatal)
    }

    fn list_active_threads(&mut self, list: &mut dyn FnMut(NonZeroUsize)) -> Done {
        self.threads.iter().for_each(|(tid, _)| list(id_of(*tid)));
        Ok(())
    }

    fn support_resume(&mut self) -> Option<MultiThreadResumeOps<'_, Self>> {
        Some(self)
    }

    fn support_thread_extra_info(&mut self) -> Option<ThreadExtraInfoOps<'_, Self>> {
        Some(self)
    }
}

impl ThreadExtraInfo for Target {
    fn thread_extra_info(&self, id: NonZeroUsize, to: &mut [u8]) -> Result<usize, Infallible> {
        let thread = self.threads.iter().find(|(tid, _)| id_of(*tid) == id);
        Ok(thread.map_or(0, |(_, text)| copy(text.as_bytes(), (0, text.len()), to)))
    }
}

impl MultiThreadResume for Target {
    fn resume(&mut self) -> Done {
        Ok(())
    }

    fn clear_resume_actions(&mut self) -> Done {
        (self.step, self.is_locked, self.continued) = Default::default();
        Ok(())
    }

    fn set_resume_action_continue(&mut self, id: NonZeroUsize, _: Option<Signal>) -> Done {
        self.continued.extend(self.find(id));
        Ok(())
    }

    fn support_single_step(&mut self) -> Option<MultiThreadSingleStepOps<'_, Self>> {
        Some(self)
    }

    fn support_scheduler_locking(&mut self) -> Option<MultiThreadSchedulerLockingOps<'_, Self>> {
        Some(self)
    }
}

impl MultiThreadSingleStep for Target {
    fn set_resume_action_step(&mut self, id: NonZeroUsize, _: Option<Signal>) -> Done {
        self.step = self.find(id).and_then(|tid| Some((tid, tid.registers().ok()?.rip)));
        Ok(())
    }
}

impl MultiThreadSchedulerLocking for Target {
    fn set_resume_action_scheduler_lock(&mut self) -> Done {
        self.is_locked = true;
        Ok(())
    }
}

impl breakpoints::Breakpoints for Target {
    fn support_sw_breakpoint(&mut self) -> Option<SwBreakpointOps<'_, Self>> {
        Some(self)
    }
}

impl SwBreakpoint for Target {
    fn add_sw_breakpoint(&mut self, address: u64, _: usize) -> TargetResult<bool, Self> {
        Ok(self.threads.iter().any(|(tid, _)| self.breakpoints.add(*tid, address)))
    }

    fn remove_sw_breakpoint(&mut self, address: u64, _: usize) -> TargetResult<bool, Self> {
        self.breakpoints.remove(address);
        Ok(true)
    }
}

impl MonitorCmd for Target {
    fn handle_monitor_cmd(&mut self, command: &[u8], mut out: ConsoleOutput<'_>) -> Done {
        match command {
            b"time" => {
                outputln!(out, "{}.{:06} s", self.run_ns / SECOND, self.run_ns % SECOND / 1_000)
            }
            _ => outputln!(
                out,
                "the only command is `monitor time`, which prints the time of the run"
            ),
        }
        Ok(())
    }
}
