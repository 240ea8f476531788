//! The connection to gdb. If it ends or fails, the run goes on without a debugger.

use std::io::{self, BufWriter, Read, Write};
use std::net::Shutdown;
use std::os::unix::net::UnixStream;

use gdbstub::conn::Connection;
use gdbstub::stub::GdbStub;
use gdbstub::stub::state_machine::GdbStubStateMachine as State;
use rustix::io::ioctl_fionread;

use super::Reason;
use super::target::Target;

/// gdb reads whole programs in packets of this size.
const PACKET_BYTES: usize = 64 << 10;

type Stub = State<'static, Target, Writer>;

pub struct Session {
    console: UnixStream,
    stub: Option<Stub>,
    is_interruption_due: bool,
}

struct Writer(BufWriter<UnixStream>);

impl Connection for Writer {
    type Error = io::Error;

    fn write(&mut self, byte: u8) -> io::Result<()> {
        self.0.write_all(&[byte])
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

impl Session {
    pub fn new(console: UnixStream, target: &mut Target) -> io::Result<Self> {
        let builder = GdbStub::builder(Writer(BufWriter::new(console.try_clone()?)));
        let stub = builder.packet_buffer_size(PACKET_BYTES).build().map_err(io::Error::other)?;
        Ok(Self {
            console,
            is_interruption_due: false,
            stub: Some(stub.run_state_machine(target).map_err(io::Error::other)?),
        })
    }

    pub fn is_open(&self) -> bool {
        self.stub.is_some()
    }

    /// Takes what gdb has sent while the program runs, and returns whether it asks for a stop.
    pub fn is_interrupted(&mut self, target: &mut Target) -> bool {
        while matches!(self.stub, Some(State::Running(_)))
            && ioctl_fionread(&self.console).is_ok_and(|count| count > 0)
        {
            self.stub = self.advance(target);
        }
        std::mem::take(&mut self.is_interruption_due)
            || matches!(self.stub, Some(State::CtrlCInterrupt(_)))
    }

    /// Tells gdb of a stop, and then serves it.
    pub fn report(&mut self, target: &mut Target, reason: Reason) {
        self.stub = match self.stub.take() {
            Some(State::Running(stub)) => stub.report_stop(target, reason).ok(),
            Some(State::CtrlCInterrupt(stub)) => stub.interrupt_handled(target, Some(reason)).ok(),
            _ => None,
        };
        self.serve(target);
    }

    /// Answers gdb until it lets the program run, or leaves.
    pub fn serve(&mut self, target: &mut Target) {
        while !matches!(self.stub, None | Some(State::Running(_))) {
            self.stub = self.advance(target);
        }
        if !self.is_open() {
            *target = Target::default();
            let _ = self.console.shutdown(Shutdown::Both);
        }
    }

    fn advance(&mut self, target: &mut Target) -> Option<Stub> {
        let mut read = || {
            let mut byte = [0];
            self.console.read_exact(&mut byte).ok().map(|()| byte[0])
        };
        match self.stub.take()? {
            State::Idle(stub) => stub.incoming_data(target, read()?).ok(),
            State::Running(stub) => stub.incoming_data(target, read()?).ok(),
            // It has crossed a stop, such as that at a breakpoint whose condition is false.
            State::CtrlCInterrupt(stub) => {
                self.is_interruption_due = true;
                stub.interrupt_handled(target, None::<Reason>).ok()
            }
            State::Disconnected(_) => None,
        }
    }
}
