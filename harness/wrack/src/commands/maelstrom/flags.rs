//! What the flags of `wrack maelstrom test` mean together, and which of them have no effect.

use std::ops::Range;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_scenario::system::Requests;

use crate::cli::MaelstromTest;
use crate::exit::Failure;

/// The numbers of Maelstrom's nodes if no flag names any.
pub(super) const USUAL: Range<u8> = 1..6;
const NODES_MAX: usize = 25;

pub(super) fn requests(options: &MaelstromTest) -> Requests {
    Requests::named(&options.workload).expect("the command line accepts only these")
}

pub(super) fn has_transactions(requests: Requests) -> bool {
    matches!(requests, Requests::TxnListAppend | Requests::TxnRwRegister)
}

/// `--nemesis-interval`, in whole milliseconds.
pub(super) fn interval_ns(options: &MaelstromTest) -> u64 {
    let interval_ns = (options.nemesis_interval.unwrap_or(10.0) * SECOND as f64) as u64;
    interval_ns.max(MILLISECOND) / MILLISECOND * MILLISECOND
}

/// The numbers in the names of the nodes, if a flag gives them.
pub(super) fn numbers(options: &MaelstromTest) -> Result<Option<Range<u8>>, Failure> {
    if let Some(count) = options.node_count {
        return Ok(Some(0..count));
    }
    let read = |path: &std::path::PathBuf| {
        std::fs::read_to_string(path).map_err(|error| Failure::file(path.display(), error))
    };
    let file = options.nodes_file.as_ref().map(read).transpose()?;
    if file.is_none() && options.nodes.is_none() && options.node.is_empty() {
        return Ok(None);
    }
    let listed = options.nodes.iter().flat_map(|list| list.split(',')).map(str::trim);
    let names = file.iter().flat_map(|text| text.split_whitespace()).chain(listed);
    let names: Vec<&str> = names.chain(options.node.iter().map(String::as_str)).collect();
    let count = names.len().clamp(1, NODES_MAX) as u8;
    let fits = |numbers: &Range<u8>| {
        numbers.clone().map(|number| format!("n{number}")).eq(names.iter().copied())
    };
    let found = [0..count, 1..count + 1].into_iter().find(fits);
    found.map(Some).ok_or_else(|| {
        Failure::usage(format!(
            "the nodes cannot be called `{}`: write up to {NODES_MAX} names that count from n0 or n1, such as n1,n2,n3",
            names.join(",")
        ))
    })
}

/// Refuses a flag whose dashes a word processor has replaced, which would become an argument of the program.
pub(super) fn refuse_dashes(options: &MaelstromTest) -> Result<(), Failure> {
    let is_dash = |letter| matches!(letter, '\u{2010}'..='\u{2015}' | '\u{2212}');
    match options.words.iter().find(|word| word.starts_with(is_dash)) {
        Some(word) => Err(Failure::usage(format!(
            "unexpected argument '{word}': a flag begins with `--`, and this is another kind of dash"
        ))),
        None => Ok(()),
    }
}

/// One line for each flag that has no effect, or another one than it seems to have.
pub(super) fn notes(options: &MaelstromTest) -> Vec<String> {
    let mut notes = unused(options);
    let limit = options.time_limit;
    if !options.nemesis.is_empty() && interval_ns(options) >= u64::from(limit) * SECOND {
        notes.push(format!(
            "--nemesis-interval leaves no time for a fault within --time-limit {limit}: faults last for its second half"
        ));
    }
    if !options.words.is_empty() {
        notes.push(format!("arguments of the program: {}", options.words.join(" ")));
    }
    notes
}

fn unused(options: &MaelstromTest) -> Vec<String> {
    let (requests, jepsen) = (requests(options), &options.of_jepsen);
    let mut notes = Vec::new();
    let mut note = |is_unused: bool, why: &str, flags: &[(&str, bool)]| {
        let given = flags.iter().filter(|(_, is_given)| is_unused && *is_given);
        notes.extend(given.map(|(flag, _)| format!("unused: --{flag}, because {why}")));
    };
    let names = [
        ("nodes", options.nodes.is_some()),
        ("node", !options.node.is_empty()),
        ("nodes-file", options.nodes_file.is_some()),
    ];
    note(options.node_count.is_some(), "--node-count names the nodes", &names);
    let distribution = [("latency-dist", options.latency_dist.is_some())];
    note(options.latency.unwrap_or(0) == 0, "it needs a --latency above 0", &distribution);
    let interval = [("nemesis-interval", options.nemesis_interval.is_some())];
    note(options.nemesis.is_empty(), "there is no --nemesis", &interval);
    let topology = [("topology", options.topology.is_some())];
    note(requests != Requests::Broadcast, "only broadcast has a topology", &topology);
    let of_transactions = [
        ("consistency-models", !options.consistency_models.is_empty()),
        ("max-txn-length", options.max_txn_length.is_some()),
    ];
    let has_transactions = has_transactions(requests);
    note(!has_transactions, "this workload has no transactions", &of_transactions);
    let of_keys = [
        ("key-count", options.key_count.is_some()),
        ("max-writes-per-key", options.max_writes_per_key.is_some()),
    ];
    note(!has_transactions && !requests.has_keys(), "this workload has no keys", &of_keys);
    let of_ssh = [
        ("username", jepsen.username.is_some()),
        ("password", jepsen.password.is_some()),
        ("ssh-private-key", jepsen.ssh_private_key.is_some()),
        ("strict-host-key-checking", jepsen.strict_host_key_checking),
        ("no-ssh", jepsen.no_ssh),
    ];
    note(true, "nodes run on this machine", &of_ssh);
    note(true, "nodes end with the run", &[("leave-db-running", jepsen.leave_db_running)]);
    note(true, "--format chooses the output", &[("logging-json", jepsen.logging_json)]);
    notes
}
