//! Compiles rules into a program for `seccomp`. Source: seccomp(2).

use libc::{
    BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JMP, BPF_K, BPF_LD, BPF_RET, BPF_W, sock_filter,
};

/// Decides whether a system call stops. The first rule that matches applies; without one, the call stops.
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    /// The number of the call.
    pub number: u32,
    /// The rule matches only if the argument at this position, masked with the second number, equals the third.
    pub only_if: Option<(u32, u32, u32)>,
    /// Whether the call stops.
    pub stops: bool,
}

/// The positions of fields in `seccomp_data`.
const NUMBER: u32 = 0;
const ARGUMENTS: u32 = 16;

pub(crate) fn compile(rules: &[Rule]) -> Vec<sock_filter> {
    let step = |code: u32, k: u32| sock_filter { code: code as u16, jt: 0, jf: 0, k };
    let load = |offset: u32| step(BPF_LD | BPF_W | BPF_ABS, offset);
    let skip_unless =
        |value: u32, jf: u8| sock_filter { jf, ..step(BPF_JMP | BPF_JEQ | BPF_K, value) };
    let decide = |stops: bool| {
        step(BPF_RET | BPF_K, if stops { libc::SECCOMP_RET_TRACE } else { libc::SECCOMP_RET_ALLOW })
    };
    let mut program = vec![load(NUMBER)];
    for &Rule { number, only_if, stops } in rules {
        match only_if {
            None => program.extend([skip_unless(number, 1), decide(stops)]),
            Some((position, mask, value)) => program.extend([
                skip_unless(number, 5),
                load(ARGUMENTS + 8 * position),
                step(BPF_ALU | BPF_AND | BPF_K, mask),
                skip_unless(value, 1),
                decide(stops),
                load(NUMBER),
            ]),
        }
    }
    program.push(decide(true));
    program
}
