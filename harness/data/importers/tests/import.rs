//! Reads files with histories that were recorded elsewhere.
//!
//! If `WRACK_CONFORMANCE_DATA` contains a folder of such histories, the tests also read all of
//! them: `WRACK_CONFORMANCE_DATA=… cargo test -p wrack-importers --test import`.

#[path = "conformance/cases.rs"]
mod cases;

use std::fs::File;
use std::io::{BufReader, Write};
use std::path::{Path, PathBuf};

use proptest::prelude::*;
use ruzstd::decoding::StreamingDecoder;
use wrack_history::history::Counts;
use wrack_history::{Operation, Value};
use wrack_importers::{ImportError, Imported, Reading};

fn data(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data").join(name)
}

fn read_file(path: &Path, reading: &Reading<'_>) -> Result<Imported, ImportError> {
    let file = File::open(path).expect("the file exists");
    wrack_importers::read(&path.to_string_lossy(), BufReader::new(file), reading)
}

/// All samples: file, model and format.
const SAMPLES: &[(&str, &str, &str)] = &[
    ("etcd-stale.log", "cas-register", "jepsen-log"),
    ("etcd-fresh.log", "cas-register", "jepsen-log"),
    ("etcd-stale.edn", "cas-register", "jepsen-edn"),
    ("kv-fresh.txt", "kv", "porcupine-kv"),
    ("kv-stale.txt", "kv", "porcupine-kv"),
    ("cas-dup5-c4-n1000-bad.jsonl.gz", "cas-register", "records"),
    ("queue-c4-n1000-ok.jsonl.zst", "queue", "records"),
    ("set20-c8-n1000-ok.jsonl", "set", "records"),
    ("maelstrom-lk-proxy.edn", "cas-register", "jepsen-edn"),
    ("mm-lk-seq.json", "cas-register", "jepsen-json"),
    ("rw-write-skew-t0.jsonl", "rw-register", "records"),
    ("la-fractured-read-t0-init.jsonl", "list-append", "records"),
    ("la-G1c-circular-t0-init.edn", "list-append", "jepsen-edn"),
    ("rw-G1a-aborted-read-t0-init.plume.txt", "rw-register", "plume"),
    ("lost-update.plume.txt", "rw-register", "plume"),
    ("write-skew.plume.txt", "rw-register", "plume"),
    ("not-causal.awdit.txt", "rw-register", "awdit"),
    ("etcd-robustness/client-1/operations.json", "etcd", "etcd-robustness"),
    ("maelstrom-ka-ok-empty.edn", "log", "jepsen-edn"),
    ("mm-ka-rak.json", "log", "jepsen-json"),
    ("redis-set.jsonl.gz", "g-set", "wrack"),
];

fn sample(name: &str) -> Imported {
    let (_, model, _) = SAMPLES.iter().find(|sample| sample.0 == name).expect("it is a sample");
    read_file(&data(name), &Reading { model, ..Reading::default() }).unwrap()
}

#[test]
fn the_format_of_every_sample_is_recognised() {
    for (name, _, format) in SAMPLES {
        assert_eq!(sample(name).format.name, *format, "{name}");
    }
}

#[test]
fn the_outcomes_of_each_sample_are_read() {
    let check = |name: &str, ok, fail, info| {
        assert_eq!(sample(name).history.counts(), Counts { ok, fail, info }, "{name}");
    };
    // In the logs, a failed cas is an observation. In the maps without errors, it is not.
    check("etcd-stale.log", 65, 0, 1);
    check("etcd-fresh.log", 88, 0, 2);
    check("etcd-stale.edn", 61, 4, 1);
    check("kv-fresh.txt", 60, 0, 0);
    check("kv-stale.txt", 60, 0, 0);
    check("cas-dup5-c4-n1000-bad.jsonl.gz", 1000, 0, 0);
    check("queue-c4-n1000-ok.jsonl.zst", 1000, 0, 0);
    check("set20-c8-n1000-ok.jsonl", 1000, 0, 0);
    check("maelstrom-lk-proxy.edn", 331, 0, 0);
    check("mm-lk-seq.json", 200, 0, 0);
    check("rw-write-skew-t0.jsonl", 5, 0, 0);
    check("rw-G1a-aborted-read-t0-init.plume.txt", 3, 1, 0);
    check("lost-update.plume.txt", 4, 0, 0);
    check("write-skew.plume.txt", 4, 0, 0);
    check("not-causal.awdit.txt", 6, 0, 0);
    check("redis-set.jsonl.gz", 782, 0, 0);
}

#[test]
fn assumptions_are_reported() {
    let told = |name: &str| {
        let assumed = sample(name).assumed;
        assert!(assumed.iter().any(|said| said.name == "example"));
        let assumed = assumed.iter().filter(|said| said.name != "example");
        assumed.map(|said| format!("{}={}", said.name, said.value)).collect::<Vec<_>>()
    };
    assert_eq!(
        told("etcd-fresh.log"),
        [
            "format=\"jepsen-log\"",
            "model=\"cas-register\"",
            "initial=nil",
            "failed_cas=\"observed\"",
            "keys=\"none\"",
            "times=\"none\"",
        ]
    );
    assert_eq!(
        told("lost-update.plume.txt"),
        ["format=\"plume\"", "model=\"rw-register\"", "initial=0", "times=\"sessions\""]
    );
    assert_eq!(
        told("maelstrom-lk-proxy.edn"),
        [
            "format=\"jepsen-edn\"",
            "model=\"cas-register\"",
            "initial=nil",
            "failed_cas=\"by-error\"",
            "nil_reads=\"observed\"",
            "keys=\"independent\"",
            "unit=\"nanoseconds\"",
        ]
    );
}

#[test]
fn a_log_and_the_same_events_as_maps_are_one_history() {
    let failed_cas = Some(wrack_importers::FailedCas::Observed);
    let read = |name: &str| {
        let reading = Reading { model: "cas-register", failed_cas, ..Reading::default() };
        let mut history = read_file(&data(name), &reading).unwrap().history;
        // The clock of the log has a resolution of milliseconds and another start.
        let ends =
            history.operations.iter_mut().flat_map(|one| [&mut one.invoke, &mut one.complete]);
        ends.chain(history.nemesis.iter_mut().map(|event| &mut event.at))
            .for_each(|end| end.ns = 0);
        history
    };
    let log = read("etcd-stale.log");
    assert_eq!(log, read("etcd-stale.edn"));
    let [partition] = &log.nemesis[..] else { panic!("one: {:?}", log.nemesis) };
    assert!(partition.injected && partition.name == "partition");
}

#[test]
fn files_of_several_clients_are_one_history_in_order_of_time() {
    let parts = [2, 1, 3].map(|client| {
        let name = format!("etcd-robustness/client-{client}/operations.json");
        (name.clone(), BufReader::new(File::open(data(&name)).unwrap()))
    });
    let reading = Reading { model: "etcd", ..Reading::default() };
    let imported = wrack_importers::read_parts("run", parts, &reading).unwrap();
    let times = imported.history.operations.iter().map(|one| one.invoke.ns);
    assert!(times.is_sorted() && imported.history.operations.len() == 30);
    assert!(imported.assumed.iter().any(|said| said.name == "clocks"));
}

/// Invariants of each imported history.
fn promises(imported: &Imported) -> Result<(), TestCaseError> {
    let operations = &imported.history.operations;
    prop_assert!(operations.is_sorted_by_key(|operation| operation.invoke.index));
    for operation in operations {
        prop_assert!(operation.invoke.index < operation.complete.index);
        prop_assert!(operation.is_ok() || operation.result == Value::Nil);
        prop_assert!(!operation.function.is_empty());
    }
    let mut last = std::collections::BTreeMap::<u32, &Operation>::new();
    for operation in operations {
        if let Some(before) = last.insert(operation.process, operation) {
            prop_assert!(before.invoke < operation.invoke && !before.is_info());
        }
    }
    Ok(())
}

/// The decompressed text of a sample.
fn text(name: &str) -> Vec<u8> {
    let bytes = std::fs::read(data(name)).unwrap();
    let mut text = Vec::new();
    let read = |mut from: Box<dyn std::io::Read + '_>, to: &mut Vec<u8>| from.read_to_end(to);
    match name.rsplit('.').next() {
        Some("gz") => read(Box::new(flate2::read::GzDecoder::new(bytes.as_slice())), &mut text),
        Some("zst") => read(Box::new(StreamingDecoder::new(bytes.as_slice()).unwrap()), &mut text),
        _ => return bytes,
    }
    .unwrap();
    text
}

fn reading_of(index: usize, forced: usize) -> (Vec<u8>, Reading<'static>) {
    let (name, model, _) = SAMPLES[index % SAMPLES.len()];
    // An index beyond the list means that the format is recognized from the content.
    let from = wrack_importers::ALL.get(forced).copied();
    (text(name), Reading { model, from, ..Reading::default() })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    #[test]
    fn mutated_samples_are_read_or_refused(
        index in 0..SAMPLES.len(),
        forced in 0..4 * wrack_importers::ALL.len(),
        edits in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>(), 0..3), 1..6),
    ) {
        let (mut text, reading) = reading_of(index, forced);
        for (at, byte, how) in edits {
            let at = at.index(text.len());
            match how {
                0 => text[at] = byte,
                1 => text.insert(at, b"{}[]()\"\\#;:, \n-0"[byte as usize % 16]),
                _ => { text.remove(at); }
            }
        }
        if let Ok(imported) = wrack_importers::read("f", text.as_slice(), &reading) {
            promises(&imported)?;
        }
    }

    #[test]
    fn truncated_samples_are_read_or_refused(
        index in 0..SAMPLES.len(),
        cut in any::<prop::sample::Index>(),
    ) {
        let (text, reading) = reading_of(index, usize::MAX);
        let cut = cut.index(text.len());
        if let Ok(imported) = wrack_importers::read("f", &text[..cut], &reading) {
            promises(&imported)?;
        }
    }

    #[test]
    fn compressed_samples_with_a_wrong_byte_are_read_or_refused(
        gzip in any::<bool>(),
        at in any::<prop::sample::Index>(),
        byte in any::<u8>(),
    ) {
        let sample = SAMPLES[if gzip { 5 } else { 6 }];
        let mut bytes = std::fs::read(data(sample.0)).unwrap();
        let at = at.index(bytes.len());
        bytes[at] = byte;
        let reading = Reading { model: sample.1, ..Reading::default() };
        if let Ok(imported) = wrack_importers::read("f", bytes.as_slice(), &reading) {
            promises(&imported)?;
        }
    }

    #[test]
    fn any_bytes_are_read_or_refused(
        bytes in proptest::collection::vec(any::<u8>(), 0..300),
        start in prop::sample::select(vec!["", "{", "[", "({:type :invoke", "\x1f\u{8b}", "{\"a\":"]),
        forced in 0..2 * wrack_importers::ALL.len(),
    ) {
        let text = [start.as_bytes(), &bytes].concat();
        let from = wrack_importers::ALL.get(forced).copied();
        let reading = Reading { model: "register", from, ..Reading::default() };
        if let Ok(imported) = wrack_importers::read("f", text.as_slice(), &reading) {
            promises(&imported)?;
        }
    }
}

#[test]
fn invalid_text_is_refused_with_its_position() {
    let mut text = text("maelstrom-lk-proxy.edn");
    let line = text.iter().position(|byte| *byte == b'\n').unwrap();
    text[line + 3] = 0xff;
    let reading = Reading { model: "cas-register", ..Reading::default() };
    let error = wrack_importers::read("f", text.as_slice(), &reading).unwrap_err();
    assert!(
        error.to_string().starts_with("f:2:3: this is not UTF-8: save the file in UTF-8"),
        "{error}"
    );
}

#[test]
fn a_history_without_end_is_refused_once_an_operation_is_too_long() {
    // Each text has 20 MB and no end, and its compressed size is 20 kB.
    for part in ["[ 1 ", "[[[[", "\"aaa", "{:a "] {
        let text = String::from("{:type :invoke :value ") + &part.repeat(5_000_000);
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        gzip.write_all(text.as_bytes()).unwrap();
        let gzip = gzip.finish().unwrap();
        let reading = Reading { model: "register", ..Reading::default() };
        let error = wrack_importers::read("f", gzip.as_slice(), &reading).unwrap_err();
        assert_eq!(
            error.to_string(),
            "f:1:1: this operation is longer than 16 MiB: look for a missing quotation mark or closing bracket"
        );
    }
}

#[test]
fn every_history_of_the_conformance_folder_is_read() {
    let Some(folder) = wrack_skip::conformance_data() else { return };
    let cases = cases::cases(&folder);
    assert!(!cases.is_empty(), "no histories below {}", folder.display());
    let complaint = |case: &cases::Case| match (case.read(), case.refused) {
        (Ok(_), None) => None,
        (Ok(_), Some(_)) => Some(format!("{} as {} must be refused", case.name, case.model)),
        (Err(error), Some(why)) if error.to_string().contains(why) => None,
        (Err(error), _) => Some(format!("{} as {}: {error}", case.name, case.model)),
    };
    let refused = cases.iter().filter_map(complaint).collect::<Vec<_>>();
    let judged = cases.iter().filter(|case| case.valid.is_some() || !case.levels.is_empty());
    let judged = judged.count();
    println!("{} histories read, {judged} with a verdict, {} refused", cases.len(), refused.len());
    assert!(refused.is_empty(), "{refused:#?}");
}
