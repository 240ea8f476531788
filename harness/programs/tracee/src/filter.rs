//! Compiles rules into a program for `seccomp`. Source: seccomp(2).

use libc::{
    BPF_ABS, BPF_JEQ, BPF_JGE, BPF_JMP, BPF_JSET, BPF_K, BPF_LD, BPF_RET, BPF_W, sock_filter,
};

/// Says when a system call stops.
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    pub number: u32,
    pub stops: Stops,
}

/// When a system call stops.
#[derive(Clone, Copy, Debug)]
pub enum Stops {
    /// With any arguments.
    Always,
    /// The kernel executes it unseen.
    Never,
    /// If the argument at this position passes the test.
    If(u32, Test),
    /// If the 64-bit argument at this position is at least this large. Otherwise a later rule decides.
    AlsoIfAtLeast(u32, u32),
}

/// A test of an argument of the type `int`.
#[derive(Clone, Copy, Debug)]
pub enum Test {
    /// It has one of these values.
    OneOf(&'static [i32]),
    /// It has none of these values.
    NoneOf(&'static [i32]),
    /// It has one of these bits.
    Having(i32),
}

/// The positions of fields in `seccomp_data`.
const NUMBER: u32 = 0;
const ARGUMENTS: u32 = 16;

pub(crate) fn compile(rules: &[Rule], others_stop: bool) -> Vec<sock_filter> {
    let mut program = vec![load(NUMBER)];
    for &Rule { number, stops } in rules {
        let decision = match stops {
            Stops::Always => vec![decide(true)],
            Stops::Never => vec![decide(false)],
            Stops::If(position, test) => decide_by(position, test),
            Stops::AlsoIfAtLeast(position, least) => stop_if_at_least(position, least),
        };
        program.push(skip_unless(BPF_JEQ, number, decision.len()));
        program.extend(decision);
    }
    program.push(decide(others_stop));
    program
}

fn decide_by(position: u32, test: Test) -> Vec<sock_filter> {
    let (comparison, values, stops) = match &test {
        Test::OneOf(values) => (BPF_JEQ, *values, true),
        Test::NoneOf(values) => (BPF_JEQ, *values, false),
        Test::Having(bits) => (BPF_JSET, std::slice::from_ref(bits), true),
    };
    let mut steps = vec![load(ARGUMENTS + 8 * position)];
    for value in values {
        steps.extend([skip_unless(comparison, value.cast_unsigned(), 1), decide(stops)]);
    }
    steps.push(decide(!stops));
    steps
}

fn stop_if_at_least(position: u32, least: u32) -> Vec<sock_filter> {
    let low_half = ARGUMENTS + 8 * position;
    vec![
        load(low_half + 4),
        skip_unless(BPF_JGE, 1, 1),
        decide(true),
        load(low_half),
        skip_unless(BPF_JGE, least, 1),
        decide(true),
        load(NUMBER),
    ]
}

fn load(offset: u32) -> sock_filter {
    sock_filter { code: (BPF_LD | BPF_W | BPF_ABS) as u16, jt: 0, jf: 0, k: offset }
}

fn skip_unless(comparison: u32, value: u32, steps: usize) -> sock_filter {
    sock_filter { code: (BPF_JMP | comparison | BPF_K) as u16, jt: 0, jf: steps as u8, k: value }
}

fn decide(stops: bool) -> sock_filter {
    let action = if stops { libc::SECCOMP_RET_TRACE } else { libc::SECCOMP_RET_ALLOW };
    sock_filter { code: (BPF_RET | BPF_K) as u16, jt: 0, jf: 0, k: action }
}
