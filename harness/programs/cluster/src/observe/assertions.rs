//! Collects the assertions that programs write with an SDK of Antithesis.
//!
//! An SDK writes JSON Lines to the file that a variable names. It cannot be a pipe, which the SDK for Go refuses. Each
//! process truncates the file and writes from its beginning, so the workers of one member overwrite each other. Therefore
//! the file is read after each write.

mod changes;
mod entry;
mod output;

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::{self, JoinHandle};
use std::{fs, io};

use changes::Changes;
use output::Output;
use wrack_history::event::{Event, EventKind};
use wrack_history::{FactRecord, NodeIndex, SmolStr};
use wrack_sim::NodeId;
use wrack_sim::driver::Doubt;

use crate::context::SystemContext;

/// The variable that names the file.
const VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";
/// The file whose creation ends the collection.
const END: &str = "end";

/// The folder of all files. No member can have its name.
pub(crate) fn folder(context: &SystemContext) -> PathBuf {
    context.work.join("sdk-output")
}

/// The variable for a program that starts on this host now. It names a file that no earlier program had.
pub(crate) fn variable(context: &SystemContext, NodeId(host): NodeId) -> (String, String) {
    static STARTS: AtomicU64 = AtomicU64::new(0);
    let name = format!("{host}.{}.jsonl", STARTS.fetch_add(1, Ordering::Relaxed));
    (VARIABLE.into(), folder(context).join(name).display().to_string())
}

thread_local! {
    static HOST: Cell<Option<NodeId>> = const { Cell::new(None) };
}

/// Notes that the programs which this thread starts run on this host.
pub(crate) fn start_on(host: NodeId) {
    HOST.set(Some(host));
}

/// The variable for a client program or a command that this thread starts. The smoke test runs on the first client's host.
pub(crate) fn variable_of_client(context: &SystemContext) -> (String, String) {
    variable(context, HOST.get().unwrap_or(NodeId(context.names.len() as u16)))
}

/// The thread that reads the files. It ends when this is dropped.
pub(crate) struct Assertions {
    folder: PathBuf,
    thread: Option<JoinHandle<Collected>>,
}

/// What programs have asserted.
#[derive(Default)]
pub(crate) struct Collected {
    /// The assertions that were declared or evaluated.
    pub events: Vec<Event>,
    /// Those that failed.
    pub facts: Vec<FactRecord>,
    pub doubts: Vec<Doubt>,
}

impl Assertions {
    pub fn collect(context: &SystemContext) -> io::Result<Self> {
        let (folder, context) = (folder(context), context.clone());
        fs::create_dir_all(&folder)?;
        let changes = Changes::watch(&folder);
        let collector = Collector { context, outputs: BTreeMap::new(), known: BTreeSet::new() };
        Ok(Self { folder, thread: Some(thread::spawn(move || collector.run(&changes))) })
    }

    /// Reads what is left, and returns all.
    pub fn finish(&mut self) -> Collected {
        let Some(thread) = self.thread.take() else { return Collected::default() };
        match fs::write(self.folder.join(END), "\n") {
            Ok(()) => thread.join().expect("it does not panic"),
            Err(error) => {
                let why = format!("the assertions of programs could not be collected: {error}");
                Collected { doubts: vec![Doubt::Mishap(why)], ..Collected::default() }
            }
        }
    }
}

impl Drop for Assertions {
    fn drop(&mut self) {
        self.finish();
    }
}

struct Collector {
    context: SystemContext,
    outputs: BTreeMap<String, Output>,
    /// For each host and assertion, whether it was hit and its condition. Further processes repeat these.
    known: BTreeSet<(NodeIndex, SmolStr, [bool; 2])>,
}

impl Collector {
    fn run(mut self, changes: &Changes) -> Collected {
        let mut collected = Collected::default();
        loop {
            let names = changes.next();
            let is_last = names.contains(END);
            for name in if is_last { changes.all() } else { names } {
                self.read(name, &mut collected);
            }
            if is_last {
                let lost = self.outputs.values().find_map(Output::unread);
                let why = |what| format!("a program's assertions could not all be read: {what}");
                let doubts = lost.map(|what| Doubt::Mishap(why(what)));
                return Collected { doubts: doubts.into_iter().collect(), ..collected };
            }
        }
    }

    /// Adds what is new in a file. What is from before the run has the time 0.
    fn read(&mut self, name: String, collected: &mut Collected) {
        let Some(Ok(node)) = name.split_once('.').map(|(host, _)| host.parse()) else { return };
        let ns = self.context.began.get().map_or(0, |began| began.elapsed().as_nanos() as u64);
        let (path, mask) =
            (folder(&self.context).join(&name), |text: &str| self.context.mask(text));
        for entry in self.outputs.entry(name).or_default().news(&path) {
            if self.known.insert((node, entry.message.clone(), [entry.hit, entry.condition])) {
                let kind = EventKind::Assertion(entry.assertion(&mask));
                collected.events.push(Event { ns, node, kind });
                collected.facts.extend(entry.failure(&mask).map(|fact| FactRecord {
                    ns,
                    node,
                    fact,
                }));
            }
        }
    }
}
