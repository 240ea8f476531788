//! `wrack replay --gdb`.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, TcpListener};

use wrack_cluster::launcher::supervised::debugger::{Attachment, Attempt};
use wrack_history::duration::seconds;
use wrack_history::{Fact, NodeIndex, Run, SmolStr};
use wrack_runner::Case;

use super::started;
use crate::cli;
use crate::exit::{Exit, Failure};
use crate::output::print;

const LEADER: &str = "leader";

pub fn debug(
    case: Case<'_>,
    seed: u64,
    stored: Option<&str>,
    options: &cli::Replay,
) -> Result<Exit, Failure> {
    let wanted = options.gdb.as_deref().unwrap_or_default();
    let (name, program) =
        wanted.split_once(':').map_or((wanted, None), |(name, it)| (name, Some(it)));
    let (members, at_ns) =
        (&case.scenario.nodes, options.until.unwrap_or_default().as_nanos() as u64);
    let named = named_member(members, name)?;
    let unusable = |error| Failure::file("--port", error);
    let listener =
        TcpListener::bind((Ipv4Addr::LOCALHOST, options.port.unwrap_or(0))).map_err(unusable)?;
    let address = listener.local_addr().map_err(unusable)?;
    let (run, attempt) = Attempt::of(case, seed);
    let run = started(run)?;
    let attempt = attempt.ok_or_else(|| Failure::usage("--gdb needs a system in virtual time"))?;
    if at_ns > run.phases.end_ns {
        return Err(Failure::usage(format!(
            "--until: the run ends at {}",
            seconds(run.phases.end_ns)
        )));
    }
    if stored.is_some_and(|stored| stored != run.trace_hash) {
        errln!("warning: this is not the run of the result; it is {}", run.verdict);
    }
    let member = named.map_or_else(|| leader(&run, at_ns), Ok)?;
    let name = &members[usize::from(member)];
    let announce = |program: &str, others: &[String], ns| {
        errln!(
            "{program} on {name} is stopped at {}, with all other members and all clocks",
            seconds(ns)
        );
        if !others.is_empty() {
            errln!("{name} also runs {}: choose one with --gdb {name}:PROGRAM", others.join(", "));
        }
        errln!("attach with: gdb -ex 'target remote {address}'");
    };
    let ended = attempt.debug(Attachment { member, program, at_ns, listener }, announce);
    conclude(&run, stored, ended.map_err(|error| Failure::usage(format!("--gdb: {error}")))?)
}

/// `None` for the leader.
fn named_member(members: &[SmolStr], name: &str) -> Result<Option<NodeIndex>, Failure> {
    match members.iter().position(|member| member == name) {
        None if name != LEADER => Err(Failure::usage(format!(
            "--gdb: there is no member {name:?}: write {}, or {LEADER}",
            members.join(", ")
        ))),
        index => Ok(index.map(|index| index as NodeIndex)),
    }
}

/// The only member that claims to lead at this time.
fn leader(run: &Run, at_ns: u64) -> Result<NodeIndex, Failure> {
    let mut leaders = BTreeMap::new();
    for record in run.facts.iter().filter(|record| record.ns <= at_ns) {
        match &record.fact {
            Fact::Role { role, .. } if role == LEADER => {
                leaders.insert(record.node, &*run.nodes[usize::from(record.node)])
            }
            Fact::Role { .. } | Fact::Crashed => leaders.remove(&record.node),
            _ => None,
        };
    }
    let who = match Vec::from_iter(leaders.keys())[..] {
        [only] => return Ok(*only),
        [] => "no member claims".into(),
        _ => Vec::from_iter(leaders.into_values()).join(" and ") + " claim",
    };
    Err(Failure::usage(format!("--gdb: {who} to lead at {}: name a member", seconds(at_ns))))
}

/// Compares the run under gdb with the one before it, and with the result.
fn conclude(
    run: &Run,
    stored: Option<&str>,
    ended: Result<String, String>,
) -> Result<Exit, Failure> {
    let (exit, line) = match (ended, stored) {
        (Err(why), _) => (Exit::Unknown, format!("the run was given up: {why}")),
        (Ok(hash), _) if hash != run.trace_hash => (
            Exit::NotAsExpected,
            format!(
                "the run DIFFERED: its trace hash is {hash}, and without gdb {}",
                run.trace_hash
            ),
        ),
        (Ok(hash), Some(stored)) if hash != stored => (
            Exit::NotAsExpected,
            format!(
                "the run has ended with the trace hash {hash}, as without gdb, but the result has {stored}"
            ),
        ),
        (Ok(hash), _) => {
            let other = if stored.is_some() { "in the result" } else { "without gdb" };
            (
                Exit::AsExpected,
                format!(
                    "the run has ended with the trace hash {hash}, as {other}: {}",
                    run.verdict
                ),
            )
        }
    };
    print(line + "\n").map(|()| exit)
}
