//! Programs need a system with groups of processes and pipes that do not block: Linux or macOS.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::maelstrom::command::Command;

/// What a program does.
#[expect(dead_code, reason = "no program runs on this system")]
pub(crate) enum Rest {
    Busy,
    Idle,
    Timer(String),
}

/// A program, which cannot exist here.
pub(crate) enum Process {}

impl Process {
    pub fn start(_: &Command, _: &Path, _: PathBuf) -> io::Result<Self> {
        Err(io::Error::other("programs that speak Maelstrom's protocol need Linux or macOS"))
    }

    pub fn tell(&mut self, _: &str) {
        match *self {}
    }

    pub fn is_told(&self) -> bool {
        match *self {}
    }

    pub fn flush(&mut self) {
        match *self {}
    }

    pub fn line(&mut self) -> Option<String> {
        match *self {}
    }

    pub fn has_ended(&self) -> bool {
        match *self {}
    }

    pub fn end(&mut self) -> String {
        match *self {}
    }

    pub fn logged(&mut self) -> Option<String> {
        match *self {}
    }

    pub fn rest(&mut self) -> Rest {
        match *self {}
    }

    pub fn alarm(&self) -> Option<&'static str> {
        match *self {}
    }

    pub fn pause(&mut self, _: bool) {
        match *self {}
    }
}

/// No program runs on this system.
pub fn threads_max() -> usize {
    0
}

pub(crate) fn sleep_exactly() {}

pub(crate) fn wait<'a>(_: impl Iterator<Item = &'a Process>, _: Duration) {}
