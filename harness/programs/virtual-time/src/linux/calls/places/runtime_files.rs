//! Recognises the files that a language runtime writes for itself: profiles, GC logs and code caches.
//!
//! No program recovers its state from them, so a crash at one of their writes tests nothing. The patterns are narrow on
//! purpose, because many databases call their write-ahead log `*.log`.

use std::path::Path;

/// The names of files and folders, each as its beginning and its end.
const NAMES: &[(&str, &str)] = &[
    // Node.js
    ("isolate-", "v8.log"),
    ("node_trace.", ".log"),
    ("node-compile-cache", ""),
    ("v8-compile-cache", ""),
    ("", ".cpuprofile"),
    ("", ".heapprofile"),
    ("", ".heapsnapshot"),
    // Symbols for perf, from any JIT compiler
    ("perf-", ".map"),
    ("perfinfo-", ".map"),
    ("jit-", ".dump"),
    // The JVM
    ("hsperfdata_", ""),
    ("hs_err_pid", ".log"),
    ("hotspot_pid", ".log"),
    ("replay_pid", ".log"),
    (".attach_pid", ""),
    (".java_pid", ""),
    ("", ".hprof"),
    ("", ".jfr"),
    // Python, Ruby, .NET and Erlang
    ("__pycache__", ""),
    ("", ".pyc"),
    ("compile-cache-iseq", ""),
    ("load-path-cache", ""),
    ("clr-debug-pipe-", ""),
    ("dotnet-diagnostic-", ""),
    ("", ".nettrace"),
    ("erl_crash", ".dump"),
    // Coverage counters of Go, GCC and LLVM
    ("covcounters.", ""),
    ("covmeta.", ""),
    ("", ".gcda"),
    ("", ".profraw"),
];

/// Whether the file at this path of the data folder belongs to the runtime of the program that changes it.
pub(crate) fn is_runtime_file(path: &Path, program: &str) -> bool {
    let is_jvm = Path::new(program).ends_with("java");
    let mut names = path.iter().filter_map(|name| name.to_str()).map(without_number);
    names.any(|name| {
        NAMES.iter().any(|(start, end)| name.starts_with(start) && name.ends_with(end))
            || is_jvm && is_gc_log(name)
            || Path::new(program).ends_with("node") && name == "v8.log"
    })
}

/// Rotated logs and temporary files end in a number: `gc.log.3`, `app.pyc.140321`.
fn without_number(name: &str) -> &str {
    match name.trim_end_matches(".current").rsplit_once('.') {
        Some((stem, number)) if number.parse::<u64>().is_ok() => stem,
        _ => name,
    }
}

fn is_gc_log(name: &str) -> bool {
    name.ends_with(".log") && name.split(['-', '_', '.']).any(|word| word == "gc")
}

/// Whether some bytes begin a line of the JVM's `-Xlog`, whose file can have any name: `[0.012s][info][gc] …`.
pub(crate) fn is_jvm_log_line(head: &[u8]) -> bool {
    let Some(rest) = head.strip_prefix(b"[") else { return false };
    let uptime = rest.iter().take_while(|byte| matches!(byte, b'0'..=b'9' | b'.')).count();
    uptime > 0 && rest[uptime..].starts_with(b"s][")
}

#[cfg(test)]
mod tests {
    use super::{is_jvm_log_line, is_runtime_file};

    #[track_caller]
    fn check(program: &str, paths: &str, expected: bool) {
        for path in paths.split(' ') {
            assert_eq!(is_runtime_file(path.as_ref(), program), expected, "{path}");
        }
    }

    #[test]
    fn profiles_gc_logs_and_code_caches_belong_to_the_runtime() {
        check("node", "isolate-0x6a1f000-7-v8.log v8.log tmp/perf-7.map jit-7.dump", true);
        check("java", "hsperfdata_app/7 gc.log logs/server-gc.log.3 gc.log.0.current", true);
        check("python3", "app/__pycache__/a.cpython-312.pyc.1403 cache/a.pyc.1403", true);
        assert!(is_jvm_log_line(b"[0.012s][info][gc] Using G1"));
    }

    #[test]
    fn the_logs_of_databases_do_not() {
        for program in ["node", "java", "db"] {
            check(program, "000003.log wal.log log.100000001 gc-0/00000.log isolate-7.log", false);
        }
        check("db", "gc.log v8.log perf.map", false);
        assert!(!is_jvm_log_line(b"[12][put] a"));
    }
}
