//! On processors other than x86-64, the root of a container cannot become another user.

use std::io;
use std::process::Command;

use nix::unistd::Pid;

use crate::guest;

pub(crate) enum Tracer {}

impl Tracer {
    pub fn spawn(command: &mut Command, _: bool) -> io::Result<(Pid, Option<Self>)> {
        guest::spawn(command)
    }

    pub fn adopt(&mut self, _: Self) {
        match *self {}
    }

    pub fn serve(&mut self, _: Pid, _: impl FnMut(Pid, u8)) -> Option<u8> {
        match *self {}
    }
}
