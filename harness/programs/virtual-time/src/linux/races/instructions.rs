//! The instructions before which a stall can matter, and what they access.

use iced_x86::{Decoder, DecoderOptions, FlowControl, Instruction, Mnemonic, OpKind, Register};
use wrack_tracee::{Registers, Tid};

use super::sites::Class;
use crate::linux::memory::Pointer;
use crate::linux::spin::register_value;

const BYTES_MAX: usize = 15;

/// All instructions of a function. `None` if it may contain data, or jumps into an instruction: a breakpoint would
/// then change what it does.
pub fn of_function(bytes: &[u8], entry: u64) -> Option<Vec<Instruction>> {
    let all = Vec::from_iter(Decoder::with_ip(64, bytes, entry, DecoderOptions::NONE));
    let is_inside = |address: u64| (entry + 1..entry + bytes.len() as u64).contains(&address);
    let is_sound = |one: &Instruction| {
        let target = one.near_branch_target();
        let reads_code = one.is_ip_rel_memory_operand() && is_inside(one.ip_rel_memory_address());
        let splits =
            is_inside(target) && all.binary_search_by_key(&target, Instruction::ip).is_err();
        !(one.is_invalid() || splits || reads_code && one.mnemonic() != Mnemonic::Lea)
    };
    all.iter().all(is_sound).then_some(all)
}

/// The instructions before the first invalid one.
pub fn leading(bytes: &[u8], start: u64) -> Vec<Instruction> {
    let all = Decoder::with_ip(64, bytes, start, DecoderOptions::NONE).into_iter();
    all.take_while(|one| !one.is_invalid()).collect()
}

/// The one at an address of a thread.
pub fn at(tid: Tid, address: u64) -> Instruction {
    let mut bytes = [0; BYTES_MAX];
    let length = tid.read(address, &mut bytes).unwrap_or(0);
    Decoder::with_ip(64, &bytes[..length], address, DecoderOptions::NONE).decode()
}

/// The sites of a function. Of plain accesses in a row through one register, the first load and the first two stores
/// stand for all.
pub fn sites(all: &[Instruction]) -> impl Iterator<Item = (u64, Class)> {
    let sets_frame = |one: &Instruction| {
        (one.op0_register(), one.op1_register()) == (Register::RBP, Register::RSP)
    };
    let has_frame = all.iter().take(8).any(sets_frame);
    let mut recent: Vec<(Register, Class)> = Vec::new();
    all.iter().filter_map(move |one| {
        let base = one.memory_base();
        let class = class(one).filter(|class| {
            let earlier = recent.iter().filter(|it| **it == (base, *class)).count();
            match class {
                Class::Call | Class::Synchronising => true,
                _ if has_frame && base == Register::RBP => false,
                Class::Load if base.is_gpr() => earlier == 0,
                Class::Store if base.is_gpr() => earlier < 2,
                _ => true,
            }
        });
        recent.extend(class.map(|class| (base, class)));
        match one.flow_control() {
            FlowControl::Next | FlowControl::ConditionalBranch => {
                recent.retain(|(base, _)| *base != one.op0_register());
            }
            _ => recent.clear(),
        }
        Some((one.ip(), class?))
    })
}

/// As far as the instruction itself tells.
pub fn class(one: &Instruction) -> Option<Class> {
    use Mnemonic::{
        Add, And, Bt, Call, Cmp, Dec, Inc, Jmp, Lea, Mfence, Nop, Or, Push, Sub, Test, Xchg, Xor,
    };
    let is_destination = one.op0_kind() == OpKind::Memory;
    let has_memory = is_destination || one.op1_kind() == OpKind::Memory;
    match one.mnemonic() {
        Call => Some(Class::Call),
        Mfence => Some(Class::Synchronising),
        _ if !has_memory => None,
        Lea | Nop | Jmp => None,
        mnemonic if mnemonic == Xchg || one.has_lock_prefix() => Some(Class::Synchronising),
        _ if one.memory_base() == Register::RSP || one.has_segment_prefix() => None,
        Add | And | Dec | Inc | Or | Sub | Xor if is_destination => Some(Class::Update),
        Bt | Cmp | Push | Test => Some(Class::Load),
        _ => Some(if is_destination { Class::Store } else { Class::Load }),
    }
}

/// The address of its operand in memory.
pub(crate) fn operand(one: &Instruction, registers: &Registers) -> Option<u64> {
    let position = (0..one.op_count()).find(|it| one.op_kind(*it) == OpKind::Memory)?;
    one.virtual_address(position, 0, |register, _, _| Some(register_value(registers, register)))
}

/// Where a call or a jump leads.
pub fn target(one: &Instruction, tid: Tid, registers: &Registers) -> Option<u64> {
    match one.op0_kind() {
        OpKind::Register => Some(register_value(registers, one.op0_register())),
        OpKind::Memory => Pointer::new(tid, operand(one, registers)?).word().ok(),
        _ => Some(one.near_branch_target()),
    }
}

/// Where the code at an address leads, if it is an entry of a procedure linkage table.
pub fn linked(tid: Tid, address: u64, registers: &Registers) -> Option<u64> {
    let first = at(tid, address);
    let jump = if first.mnemonic() == Mnemonic::Endbr64 { at(tid, first.next_ip()) } else { first };
    (jump.mnemonic() == Mnemonic::Jmp).then(|| target(&jump, tid, registers))?
}

#[cfg(test)]
mod tests {
    use super::Class::{Call, Load, Store, Synchronising, Update};
    use super::{of_function, sites};

    #[test]
    fn sites_are_the_accesses_outside_the_stack_and_the_calls() {
        let code: [&[u8]; 7] = [
            b"\x48\x89\x04\x24", // mov [rsp], rax
            b"\x48\x8b\x07",     // mov rax, [rdi]
            b"\x48\x8b\x4f\x08", // mov rcx, [rdi + 8]
            b"\x48\x89\x07",     // mov [rdi], rax
            b"\x48\x01\x07",     // add [rdi], rax
            b"\xf0\x48\x01\x07", // lock add [rdi], rax
            b"\xff\xd0",         // call rax
        ];
        let found = Vec::from_iter(sites(&of_function(&code.concat(), 0).unwrap()));
        assert_eq!(found, [(4, Load), (11, Store), (14, Update), (17, Synchronising), (21, Call)]);
    }

    #[test]
    fn a_function_with_data_or_a_jump_over_a_prefix_gets_no_breakpoint() {
        assert!(of_function(b"\x74\x01\xf0\x48\x01\x07\xc3", 0).is_none());
        assert!(of_function(b"\x8b\x05\x01\0\0\0\xc3\0\0\0\0", 0).is_none());
    }
}
