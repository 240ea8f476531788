//! What the commands of a system say about the programs and variables that they need.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read;

use wrack_scenario::System;
use wrack_scenario::system::{Carrier, Kind};

/// The number of bytes that are read of a script.
const SCRIPT_MAX: u64 = 256 << 10;

/// The first word of each command that runs with the programs of this machine.
pub(super) fn programs(system: &System) -> BTreeSet<String> {
    let kinds = system.kinds.iter().chain(&system.jobs).filter(|kind| kind.container.is_none());
    let of_members = kinds.flat_map(|kind| {
        [Some(&kind.command), kind.restart.as_ref(), kind.upgrade.as_ref(), kind.join_command()]
    });
    let setup = system.setup.iter().filter(|_| system.kind_of(0).container.is_none());
    let commands = of_members.flatten().chain(setup).chain(of_clients(system));
    commands.filter_map(|command| command.split_whitespace().next()).map(Into::into).collect()
}

/// The words of the commands that run outside the members, and of the scripts that these name.
pub(super) fn words_of_clients(system: &System) -> BTreeSet<String> {
    let here = system.here().display().to_string();
    let script = |word: &str| {
        let path = word.trim_matches(['"', '\'']).replace("{here}", &here);
        std::fs::metadata(&path).ok().filter(std::fs::Metadata::is_file)?;
        let mut text = String::new();
        File::open(path).ok()?.take(SCRIPT_MAX).read_to_string(&mut text).ok().and(Some(text))
    };
    let scripts = of_clients(system).flat_map(|command| command.split_whitespace());
    let scripts: Vec<_> = scripts.collect::<BTreeSet<_>>().into_iter().filter_map(script).collect();
    of_clients(system).chain(&scripts).flat_map(|text| words(text)).map(Into::into).collect()
}

/// The parts of a text that could be names of variables.
pub(super) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

fn of_clients(system: &System) -> impl Iterator<Item = &String> {
    let invariants = system.invariants.iter();
    let queries =
        invariants.flat_map(|invariant| invariant.equals.iter().chain([&invariant.query]));
    let calls =
        system.client.calls().chain(queries).chain(system.leader.iter().map(|one| &one.call));
    let faults = system.faults.values().flat_map(|fault| fault.heal.iter().chain([&fault.inject]));
    let faults = faults.chain(system.kinds.iter().flat_map(Kind::operator_commands));
    let client = match &system.client.by {
        Carrier::Command { command, .. } => Some(command),
        _ => None,
    };
    let tests = system.tests.iter().map(|tests| &tests.command);
    calls
        .filter(|call| call.is_program)
        .map(|call| &call.request)
        .chain(faults)
        .chain(client)
        .chain(tests)
}
