//! The scenario that the flags of `wrack maelstrom test` describe.

use std::fmt::Write as _;
use std::ops::Range;
use std::path::Path;

use wrack_checkers::level_names;
use wrack_history::duration::{MILLISECOND, SECOND, format};
use wrack_scenario::system::{RECOVERS_WITHIN_NS, Requests, TOPOLOGIES};

use super::flags::{has_transactions, interval_ns, requests};
use crate::cli::{Concurrency, LatencyDist, MaelstromTest, Nemesis, TimeKind};
use crate::exit::Failure;

/// The largest number of keys of a workload.
const KEYS_MAX: u32 = 10_000;
/// A run waits no longer for its last operations.
const PATIENCE_NS_MAX: u64 = 30 * SECOND;

/// The text of the scenario, for nodes with these numbers.
pub(super) fn scenario(options: &MaelstromTest, numbers: &Range<u8>) -> Result<String, Failure> {
    let MaelstromTest { workload, time_limit, .. } = options;
    let (requests, load) = (requests(options), Load::of(options, numbers));
    let mut text = format!(
        "title = {}\nstory = \"Clients send requests to {} nodes.\"\n\
         hypothesis = \"The nodes keep what {workload} promises.\"\n{}\n",
        quoted(format!("{workload} by {}", options.bin.display())),
        numbers.len(),
        if options.rate == 0.0 { "operation = []\n" } else { "" },
    );
    text += &system(options, numbers, &load)?;
    let peers = options.latency.map_or("\"1ms..5ms\"".to_owned(), |ms| latency(ms, options));
    let _ =
        writeln!(text, "\n[network]\npeer_latency = {peers}\nclient_latency = \"10us..100us\"\n");
    text += &load.section(options);
    text += &patience(options, &load);
    text += &faults(options);
    let quiet = format(quiet_ns(options));
    let _ = writeln!(text, "[phases]\nfaults = \"{time_limit}s\"\nquiet = \"{quiet}\"\n");
    if let Some(share) = options.availability {
        let percent = (share * 1_000_000.0).round() / 10_000.0;
        let _ = writeln!(text, "[[slo]]\nmetric = \"availability\"\nat_least = \"{percent}%\"\n");
    }
    let expected = options.rate * f64::from(*time_limit);
    let _ = writeln!(
        text,
        "[minimum]\nok_operations = {}\nreads = {}\noverlapping_pairs = 0\nopen_in_fault = 1",
        (expected / 4.0).clamp(1.0, 100.0) as u32,
        u32::from(requests != Requests::Echo),
    );
    Ok(text)
}

/// After the faults, clients go on for as long as LIVE gives the nodes to serve again.
fn quiet_ns(options: &MaelstromTest) -> u64 {
    if options.waits() { RECOVERS_WITHIN_NS } else { 5 * SECOND }
}

/// How long clients wait for an answer, and LIVE with them, if that is not the default.
fn patience(options: &MaelstromTest, load: &Load) -> String {
    let latency_ns = u64::from(options.latency.unwrap_or(0)) * MILLISECOND;
    let timeout_ns = match requests(options) {
        // As long as these clients of Maelstrom wait.
        Requests::LinKv => (10 * latency_ns).max(SECOND),
        _ if latency_ns == 0 || options.availability.is_some() => return String::new(),
        // A correct node that repeats a read and a cas can lose each race until the clients stop, and then once more
        // for each client.
        _ => (quiet_ns(options) + 4 * latency_ns * u64::from(load.clients)).min(PATIENCE_NS_MAX),
    };
    let (timeout, within) = (format(timeout_ns), format(timeout_ns.max(quiet_ns(options))));
    format!(
        "[client]\ntimeout = \"{timeout}\"\n\n[[guarantee]]\ncode = \"LIVE\"\nwithin = \"{within}\"\n\n"
    )
}

/// The section `[system]`.
fn system(options: &MaelstromTest, numbers: &Range<u8>, load: &Load) -> Result<String, Failure> {
    let (workload, requests) = (&options.workload, requests(options));
    let mut text = format!(
        "[system]\nname = \"{workload}\"\nprotocol = \"maelstrom\"\nrequests = \"{workload}\"\ncommand = {}\n\
         nodes = {}\nnumbered_from = {}\nlike_maelstrom = true\ntime = \"{}\"\n",
        quoted(&command(options)?),
        numbers.len(),
        numbers.start,
        if options.time == Some(TimeKind::Real) { "real" } else { "virtual" },
    );
    if options.has_timers {
        text += "timers = true\n";
    }
    if options.latency > Some(0)
        && options.latency_dist.unwrap_or_default() != LatencyDist::Constant
    {
        text += "in_order = false\n";
    }
    if requests.has_keys() || has_transactions(requests) {
        let _ = writeln!(text, "keys_at_once = {}", load.keys_at_once);
    }
    if requests == Requests::Broadcast {
        let topology = options.topology.as_deref().unwrap_or(TOPOLOGIES[0]);
        let topology = if topology == "tree" { "tree2" } else { topology };
        let _ = writeln!(text, "topology = \"{topology}\"");
    }
    if has_transactions(requests) {
        let _ = writeln!(text, "promises = [\"ASSERT\", \"LIVE\", {}]", levels(options)?);
    }
    Ok(text)
}

/// The codes of the isolation levels, as the elements of a list.
fn levels(options: &MaelstromTest) -> Result<String, Failure> {
    let code = |name: &String| match level_names().find(|(known, _)| known == name) {
        Some((_, code)) => Ok(quoted(code)),
        None => Err(Failure::usage(format!("--consistency-models {name}: no run can check it"))),
    };
    let codes: Vec<String> =
        options.consistency_models.iter().map(code).collect::<Result<_, _>>()?;
    Ok(if codes.is_empty() { quoted("SSER") } else { codes.join(", ") })
}

/// The program and its arguments. Those that name files get absolute paths, because nodes run in folders of their own.
fn command(options: &MaelstromTest) -> Result<String, Failure> {
    let bin = &options.bin;
    // A name without a slash can also be that of a program in `PATH`, whatever the folder here contains.
    let is_path = bin.as_os_str().as_encoded_bytes().contains(&b'/');
    if is_path && !bin.is_file() {
        let what = if bin.is_dir() { "this is a folder" } else { "there is no such file" };
        return Err(Failure::usage(format!("--bin {}: {what}", bin.display())));
    }
    let located = |word: &Path| match word.is_file() {
        true => std::path::absolute(word).unwrap_or_else(|_| word.into()),
        false => word.to_owned(),
    };
    let arguments =
        options.words.iter().chain(&options.arguments).map(|word| located(Path::new(word)));
    let words = std::iter::once(located(bin)).chain(arguments);
    let words: Vec<String> = words.map(|word| wrack_history::shell::word(word.display())).collect();
    Ok(words.join(" "))
}

fn latency(mean: u32, options: &MaelstromTest) -> String {
    match options.latency_dist.unwrap_or_default() {
        LatencyDist::Constant => format!("\"{mean}ms\""),
        LatencyDist::Uniform => format!("\"0ms..{}ms\"", mean * 2),
        LatencyDist::Exponential => format!("{{ exponential = \"{mean}ms\" }}"),
    }
}

/// The clients and their keys.
pub(super) struct Load {
    clients: u32,
    keys_at_once: u32,
    /// The number of keys that `--max-writes-per-key` asks for.
    keys: u32,
    /// The largest number of operations in a transaction.
    length: u8,
}

impl Load {
    pub fn of(options: &MaelstromTest, numbers: &Range<u8>) -> Self {
        let (Concurrency { count, is_per_node }, nodes) =
            (options.concurrency, numbers.len() as u32);
        let clients = if is_per_node { count * nodes } else { count };
        let length = options.max_txn_length.unwrap_or(4);
        let (usual, writes_per_operation) = match requests(options) {
            Requests::LinKv => ((clients / (2 * nodes)).max(1), 2.0 / 3.0),
            Requests::TxnListAppend | Requests::TxnRwRegister => (3, f64::from(length + 1) / 4.0),
            Requests::Kafka => (3, 0.5),
            _ => (1, 0.0),
        };
        let seconds = f64::from(options.time_limit) + (quiet_ns(options) / SECOND) as f64;
        let writes = options.rate * seconds * writes_per_operation;
        let replaced = (writes / f64::from(options.max_writes_per_key.unwrap_or(16))) as u32;
        let keys_at_once = options.key_count.unwrap_or(usual);
        Self { clients, keys_at_once, keys: keys_at_once.saturating_add(replaced), length }
    }

    /// What to say if there are too few keys for the writes.
    pub fn note(&self) -> Option<String> {
        let Self { keys, .. } = self;
        (*keys > KEYS_MAX).then(|| {
            format!(
                "--max-writes-per-key is exceeded: it needs {keys} keys, and a run has {KEYS_MAX}"
            )
        })
    }

    /// The section `[workload]`.
    fn section(&self, options: &MaelstromTest) -> String {
        let (requests, keys) = (requests(options), self.keys.min(KEYS_MAX));
        let head =
            format!("[workload]\nname = \"{}\"\nclients = {}", requests.workload(), self.clients);
        if options.rate == 0.0 {
            return format!("{head}\nfinal_reads = false\n\n");
        }
        let own = match requests {
            _ if has_transactions(requests) => {
                format!("objects = {keys}\nlength = {}\n", self.length)
            }
            _ if requests.has_keys() => format!("keys = {keys}\n"),
            Requests::GCounter | Requests::PnCounter => "delta_max = 5\n".to_owned(),
            _ => String::new(),
        };
        format!("{head}\nrate = \"{}/s\"\n{own}\n", (options.rate * 1_000.0).round() / 1_000.0)
    }
}

/// The sections `[[fault]]`. A fault begins after each second interval, and lasts for one.
fn faults(options: &MaelstromTest) -> String {
    let end_ns = u64::from(options.time_limit) * SECOND;
    let interval_ns = Some(interval_ns(options)).filter(|ns| *ns < end_ns).unwrap_or(end_ns / 2);
    let mut text = String::new();
    for nemesis in &options.nemesis {
        let forms: &[&str] = match nemesis {
            Nemesis::Partition => &[
                "kind = \"partition\"\nmessages = \"peers\"\nshape = \"halves\"",
                "kind = \"partition\"\nmessages = \"peers\"\nshape = \"isolate\"",
                "kind = \"partition\"\nmessages = \"peers\"\nshape = \"majorities-ring\"",
            ],
            Nemesis::Crash => &["kind = \"crash\"\ntarget = { count = 1 }"],
            Nemesis::Pause => &["kind = \"pause\"\ntarget = { count = 1 }"],
            Nemesis::Loss => &["kind = \"loss\"\nmessages = \"peers\"\nshare = \"20%\""],
            Nemesis::Duplicate => &["kind = \"duplicate\"\nmessages = \"peers\"\nshare = \"20%\""],
            Nemesis::Reorder => &["kind = \"reorder\"\nmessages = \"peers\""],
        };
        let count = forms.len() as u64;
        for (place, form) in (0..).zip(forms) {
            let at_ns = interval_ns * (2 * place + 1);
            if at_ns < end_ns {
                let lasts_ns = interval_ns.min(end_ns - at_ns);
                let every_ns = interval_ns * 2 * count;
                // A fault that is cut short at the end may have no effect, so only the first one can be.
                let times = 1 + (end_ns - at_ns).saturating_sub(interval_ns) / every_ns;
                if place > 0 && lasts_ns < interval_ns {
                    continue;
                }
                let (at, lasts, every) = (format(at_ns), format(lasts_ns), format(every_ns));
                let _ = writeln!(
                    text,
                    "[[fault]]\n{form}\nat = \"{at}\"\nfor = \"{lasts}\"\nevery = \"{every}\"\ntimes = {times}\n",
                );
            }
        }
    }
    text
}

/// A text of TOML. Its escapes include those of JSON.
fn quoted(text: impl AsRef<str>) -> String {
    serde_json::Value::from(text.as_ref()).to_string()
}
