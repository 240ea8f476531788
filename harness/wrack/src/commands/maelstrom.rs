//! `wrack maelstrom test`: Maelstrom's command line over a scenario.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use wrack_history::duration::{MILLISECOND, SECOND, format};
use wrack_history::seed::SEED_END;
use wrack_runner::difference::first_event;
use wrack_runner::{Case, TraceLevel, level_names};
use wrack_scenario::system::{NEEDS_N0, NEEDS_REAL_TIME, RECOVERS_WITHIN_NS, Requests};

use super::files;
use super::run::run;
use super::system::{threads_max, with_programs};
use crate::Catalogue;
use crate::cli::{self, Concurrency, LatencyDist, Maelstrom, MaelstromTest, Nemesis, TimeKind};
use crate::exit::{Exit, Failure};
use crate::output::write_file;
use crate::results;

pub fn maelstrom(designs: &Catalogue, command: &Maelstrom) -> Result<Exit, Failure> {
    let Maelstrom::Test(options) = command;
    let mut options = MaelstromTest::clone(options);
    for seed in (options.seed..SEED_END).take(options.test_count as usize) {
        options.seed = seed;
        let exit = fit_and_test(designs, &mut options)?;
        if exit != Exit::AsExpected {
            return Ok(exit);
        }
    }
    Ok(Exit::AsExpected)
}

/// Runs one seed. Starts again if the nodes need real time or a node `n0`, unless the flags say otherwise.
fn fit_and_test(designs: &Catalogue, options: &mut MaelstromTest) -> Result<Exit, Failure> {
    loop {
        let outcome = test(designs, options);
        let Err(Failure { message, .. }) = &outcome else { return outcome };
        let reason = |advice: &str| Some(message.split_once(&format!(": {advice}"))?.0);
        if let (None, Some(why)) = (options.time, reason(NEEDS_REAL_TIME)) {
            anstream::eprintln!("running in real time: {why}");
            options.time = Some(TimeKind::Real);
        } else if let (None, Some(why)) = (&options.nodes, reason(NEEDS_N0)) {
            anstream::eprintln!("numbering the nodes from n0: {why}");
            options.nodes = Some(0..options.node_count);
        } else {
            return outcome;
        }
    }
}

fn test(designs: &Catalogue, options: &MaelstromTest) -> Result<Exit, Failure> {
    let time = options.time.unwrap_or(TimeKind::Virtual);
    let path = options.out.join("maelstrom").join(format!("{}.toml", options.workload));
    let text = scenario(options, time)?;
    write_file(&path, |to| to.write_all(text.as_bytes()))?;
    let outcome = run(designs, &run_options(options, &path));
    if options.log_stderr {
        print_logs(options);
    }
    let exit = outcome?;
    if time == TimeKind::Virtual {
        verify_repeatable(designs, options, &path)?;
    }
    Ok(exit)
}

fn run_options(options: &MaelstromTest, path: &Path) -> cli::Run {
    // A path that begins with `./` or `/` is never taken as a name.
    let path = if path.is_absolute() { path.to_owned() } else { Path::new(".").join(path) };
    cli::Run {
        scenarios: cli::Scenarios { paths: vec![path] },
        seed: Some(options.seed.into()),
        seeds: None,
        variant: "reference".into(),
        on: cli::On { engine: &wrack_runner::engines::SIM },
        running: cli::Running { system: None, no_isolation: false, allow: Vec::new() },
        repeat: None,
        out: options.out.clone(),
        keep: None,
        format: options.format,
        verbose: false,
    }
}

/// The folder of the result.
fn result(options: &MaelstromTest) -> PathBuf {
    let name = format!("maelstrom/{}/reference/{}", options.workload, options.seed);
    options.out.join(name)
}

fn print_logs(options: &MaelstromTest) {
    for node in options.numbers() {
        let log = result(options).join("members").join(format!("n{node}.log"));
        let text = std::fs::read(log).unwrap_or_default();
        for line in String::from_utf8_lossy(&text).lines() {
            anstream::eprintln!("n{node}: {line}");
        }
    }
}

/// Verifies that the run was repeatable. If not, prints the first message that differs: the nodes depend on more than
/// their messages.
fn verify_repeatable(
    designs: &Catalogue,
    options: &MaelstromTest,
    path: &Path,
) -> Result<(), Failure> {
    // The metrics of the report come from a second run, and are absent if that differs.
    if !results::read(&result(options))?.picture.metrics.is_empty() {
        return Ok(());
    }
    let mut scenarios =
        files::scenarios(&run_options(options, path).scenarios.paths, &designs.names())?;
    let designs = with_programs(designs, &mut scenarios);
    let scenario = &scenarios[0];
    let variant = &scenario.variants[0];
    let case = Case { scenario, design: designs.of(scenario), variant };
    let again = || case.traced(options.seed, TraceLevel::Texts).trace;
    let traces = again().zip(again());
    let lines = traces.and_then(|(one, other)| first_event(&one, &other)).unwrap_or_default();
    let why = match threads_max() {
        0 | 1 => "they use random numbers or the time".to_owned(),
        count => {
            format!("they use random numbers, the time, or the order of their {count} threads")
        }
    };
    anstream::eprintln!("the nodes do not repeat this run: {why}");
    lines.iter().for_each(|line| anstream::eprintln!("  {line}"));
    Ok(())
}

/// The scenario that the flags describe.
fn scenario(options: &MaelstromTest, time: TimeKind) -> Result<String, Failure> {
    let MaelstromTest { workload, time_limit, topology, .. } = options;
    let node_count = options.numbers().len();
    let requests = Requests::named(workload).expect("the command line accepts only these");
    let mut text = format!(
        "title = {}\nstory = \"Clients send requests to {node_count} nodes.\"\n\
         hypothesis = \"The nodes keep what {workload} promises.\"\n\n\
         [system]\nname = {}\nprotocol = \"maelstrom\"\nrequests = \"{workload}\"\ncommand = {}\nnodes = {node_count}\n\
         time = \"{}\"\n",
        quoted(format!("{workload} by {}", options.bin.display())),
        quoted(workload),
        quoted(&command(options)?),
        if time == TimeKind::Virtual { "virtual" } else { "real" },
    );
    if options.numbers().start == 0 {
        text += "numbered_from = 0\n";
    }
    if requests == Requests::Broadcast {
        let _ = writeln!(text, "topology = \"{topology}\"");
    }
    if matches!(requests, Requests::TxnListAppend | Requests::TxnRwRegister) {
        let code =
            |name: &String| level_names().find(|(known, _)| known == name).map(|(_, code)| code);
        let codes: Vec<String> =
            options.consistency_models.iter().filter_map(code).map(quoted).collect();
        let _ = writeln!(text, "promises = [\"ASSERT\", \"LIVE\", {}]", codes.join(", "));
    }
    let peers = options.latency.map_or("\"1ms..5ms\"".to_owned(), |ms| latency(ms, options));
    let _ =
        writeln!(text, "\n[network]\npeer_latency = {peers}\nclient_latency = \"10us..100us\"\n");
    text += &load(options, requests);
    text += &faults(options)?;
    // After the faults, clients go on for as long as LIVE gives the nodes to serve again.
    let quiet = format(if time == TimeKind::Real { RECOVERS_WITHIN_NS } else { 5 * SECOND });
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
    let arguments = options.arguments.iter().map(|word| located(Path::new(word)));
    let words = std::iter::once(located(bin)).chain(arguments);
    let words: Vec<String> = words.map(|word| wrack_history::shell::word(word.display())).collect();
    Ok(words.join(" "))
}

fn latency(mean: u32, options: &MaelstromTest) -> String {
    match options.latency_dist {
        LatencyDist::Constant => format!("\"{mean}ms\""),
        LatencyDist::Uniform => format!("\"0ms..{}ms\"", mean * 2),
        LatencyDist::Exponential => format!("{{ exponential = \"{mean}ms\" }}"),
    }
}

/// The section `[workload]`.
fn load(options: &MaelstromTest, requests: Requests) -> String {
    let Concurrency { count, is_per_node } = options.concurrency;
    let clients = if is_per_node { count * options.numbers().len() as u32 } else { count };
    let mut text = format!(
        "[workload]\nname = \"{}\"\nclients = {clients}\nrate = \"{}/s\"\n",
        requests.workload(),
        (options.rate * 1_000.0).round() / 1_000.0,
    );
    // Half of the operations write.
    let writes = options.rate * f64::from(options.time_limit) / 2.0;
    let enough = (writes / f64::from(options.max_writes_per_key)).ceil().clamp(1.0, 10_000.0);
    let keys = options.key_count.unwrap_or(0).max(enough as u32);
    let _ = match requests {
        Requests::TxnListAppend | Requests::TxnRwRegister => {
            writeln!(text, "objects = {keys}\nlength = {}", options.max_txn_length)
        }
        Requests::Kafka | Requests::LinKv => writeln!(text, "keys = {keys}"),
        Requests::GCounter | Requests::PnCounter => writeln!(text, "delta_max = 5"),
        _ => Ok(()),
    };
    text.push('\n');
    text
}

/// The sections `[[fault]]`. As with Maelstrom, a fault begins after each second interval, and lasts for one.
fn faults(options: &MaelstromTest) -> Result<String, Failure> {
    let interval_ns = (options.nemesis_interval * SECOND as f64) as u64;
    let interval_ns = interval_ns.max(MILLISECOND) / MILLISECOND * MILLISECOND;
    let end_ns = u64::from(options.time_limit) * SECOND;
    let mut text = String::new();
    if !options.nemesis.is_empty() && interval_ns >= end_ns {
        return Err(Failure::usage(format!(
            "--nemesis-interval {} leaves no time for a fault within --time-limit {}",
            options.nemesis_interval, options.time_limit
        )));
    }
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
    Ok(text)
}

/// A text of TOML. Its escapes include those of JSON.
fn quoted(text: impl AsRef<str>) -> String {
    serde_json::Value::from(text.as_ref()).to_string()
}
