//! What this crate does on machines without virtual time.

use std::io;
use std::process::Command;

use wrack_history::event::Note;

use crate::{Report, Request, ResumeConfig, Setup, UNAVAILABLE};

pub fn supervise(
    _: &Setup,
    _: &mut Command,
    _: &[u8],
    _: impl Iterator<Item = ResumeConfig>,
    _: impl Fn(Report) -> io::Result<()>,
) -> io::Result<()> {
    Err(io::Error::other(UNAVAILABLE.unwrap_or_default()))
}

pub fn ask<T>(_: &Request) -> T {
    unreachable!("only a supervised program asks")
}

pub fn prepare() -> io::Result<Vec<Note>> {
    Ok(Vec::new())
}

pub fn without_processor_chance() -> Option<(&'static str, &'static str)> {
    None
}

pub fn detach() {}

pub fn claim_core() -> (Option<usize>, impl Sized) {
    (None, ())
}
