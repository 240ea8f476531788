//! `wrack-dev generate-history`: prints a history whose correct verdict is known.

use std::error::Error;
use std::io::Write;

use clap::{Args, ValueEnum};
use wrack_history::codec;
use wrack_sim::workloads::generated::{self, Kind, Shape};

/// Default number of elements of a set.
const ELEMENTS: u32 = 20;

#[derive(Debug, Args)]
pub struct Options {
    /// Type of the objects
    #[arg(value_enum)]
    kind: HistoryKind,
    /// Number of operations
    #[arg(long, value_name = "N", default_value_t = 1_000)]
    operations: u32,
    /// Number of clients, and so of concurrent operations
    #[arg(long, value_name = "N", default_value_t = 8)]
    clients: u32,
    /// Number of objects
    #[arg(long, value_name = "N", default_value_t = 1)]
    keys: u32,
    /// Number of distinct values that registers get (by default all are unique), or of elements of sets (by default 20)
    #[arg(long, value_name = "N")]
    values: Option<u32>,
    /// Number of writing operations that never return
    #[arg(long, value_name = "N", default_value_t = 0)]
    doubtful: u32,
    /// Replace one result in the middle by a wrong one
    #[arg(long)]
    mutate: bool,
    /// Seed
    #[arg(long, value_name = "N", default_value_t = 0)]
    seed: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum HistoryKind {
    /// read, write
    Register,
    /// read, write, cas
    CasRegister,
    /// append, read
    List,
    /// enqueue, dequeue
    Queue,
    /// push, pop
    Stack,
    /// add, remove, contains
    Set,
    /// add, read; reads return all elements, so use at most 10,000 operations
    GSet,
    /// add, read
    Counter,
    /// append, read
    Log,
    /// acquire, release
    Mutex,
    /// Transactions of append and r, on --keys keys at a time
    ListAppend,
    /// Transactions of w and r, on --keys keys at a time
    RwRegister,
}

/// Generates the history and writes it.
pub fn generate(options: &Options, to: impl Write) -> Result<(), Box<dyn Error>> {
    let kind = kind(options.kind);
    let shape = Shape {
        kind,
        keys: options.keys,
        clients: options.clients,
        operations: options.operations,
        values: options.values.unwrap_or(if kind == Kind::Set { ELEMENTS } else { 0 }),
        doubtful: options.doubtful,
        mutated: options.mutate,
        seed: options.seed,
    };
    let made = generated::generate(&shape)?;
    Ok(codec::write_with_truth(&made.history, made.truth, to)?)
}

fn kind(kind: HistoryKind) -> Kind {
    match kind {
        HistoryKind::Register => Kind::Register,
        HistoryKind::CasRegister => Kind::CasRegister,
        HistoryKind::List => Kind::List,
        HistoryKind::Queue => Kind::Queue,
        HistoryKind::Stack => Kind::Stack,
        HistoryKind::Set => Kind::Set,
        HistoryKind::GSet => Kind::GrowingSet,
        HistoryKind::Counter => Kind::Counter,
        HistoryKind::Log => Kind::Log,
        HistoryKind::Mutex => Kind::Mutex,
        HistoryKind::ListAppend => Kind::ListAppend,
        HistoryKind::RwRegister => Kind::RwRegister,
    }
}
