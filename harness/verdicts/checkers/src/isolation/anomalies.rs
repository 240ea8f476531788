//! The named anomalies of transactions and their descriptions.

use wrack_history::catalogue::NamedDoc;

/// The kind that a headline starts with: `Write skew`, or `Read skew (G-single)` if the name is not plain English.
pub(super) fn title(name: &str) -> String {
    let base = name.trim_end_matches("-process").trim_end_matches("-realtime");
    let plain = match base {
        "G0" => "Write cycle",
        "G1a" => "Aborted read",
        "G1b" => "Intermediate read",
        "G1c" => "Circular information flow",
        "G-single" if base == name => "Read skew",
        "G-single" | "monotonic-reads" | "read-your-writes" => "Stale read",
        "monotonic-writes" | "writes-follow-reads" => "Causality violation",
        "internal" => "Own write not seen",
        _ if base != name || name.starts_with('G') => "Dependency cycle",
        _ => return name[..1].to_uppercase() + &name[1..].replace('-', " "),
    };
    format!("{plain} ({name})")
}

/// The inverse of [`title`].
#[cfg(test)]
pub(super) fn name_in(anomaly: &wrack_history::Anomaly) -> String {
    let title = anomaly.kind.as_deref().unwrap();
    title
        .split(['(', ')'])
        .nth(1)
        .map_or_else(|| title.to_lowercase().replace(' ', "-"), str::to_owned)
}

/// All names of findings, without the suffixes `-process` and `-realtime`.
pub const ANOMALIES: &[NamedDoc] = &[
    NamedDoc::new(
        "G0",
        "Dirty write: a cycle of ww steps only, so the writes of transactions interleave. Violates \
         read-uncommitted. Adya 1999.",
    ),
    NamedDoc::new(
        "G1a",
        "Aborted read: a transaction read a value whose writer is known to have failed. Violates \
         read-committed. Adya 1999.",
    ),
    NamedDoc::new(
        "G1b",
        "Intermediate read: a transaction read a version that its writer overwrote before it \
         committed. Violates read-committed. Adya 1999.",
    ),
    NamedDoc::new(
        "G1c",
        "Circular information flow: a cycle of ww and wr steps, in which each transaction read from or \
         overwrote the previous one. Violates read-committed. Adya 1999.",
    ),
    NamedDoc::new(
        "G-single",
        "Read skew: a cycle with exactly one rw step. A transaction observed one effect of another \
         transaction and missed a second one. Violates parallel-snapshot-isolation. Adya 1999. The \
         suffix -process or -realtime means that the cycle needs the order of a session or real time, \
         also if only the order of two versions in it follows from that.",
    ),
    NamedDoc::new(
        "G-nonadjacent",
        "A cycle with several rw steps, none of which are adjacent. Violates snapshot-isolation. \
         Kingsbury and Alvaro, Elle, 2020; Cerone and Gotsman 2016.",
    ),
    NamedDoc::new(
        "G2-item",
        "A cycle with several rw steps on items, two of which are adjacent. Violates repeatable-read \
         and serializable. A cycle also has this name if serializability forces the order of two \
         versions in it. Adya 1999.",
    ),
    NamedDoc::new(
        "G2",
        "A cycle with rw steps on predicates or items. The models of Wrack have no predicate reads, so \
         it is always reported as G2-item or as a more specific anomaly. Adya 1999.",
    ),
    NamedDoc::new(
        "lost-update",
        "Two transactions read the same version of a key, and both overwrote it, so one update ignored \
         the other. Violates parallel-snapshot-isolation.",
    ),
    NamedDoc::new(
        "write-skew",
        "Two transactions each read a key that the other one overwrote, on different keys. Snapshot \
         isolation allows it. Violates serializable. Berenson et al. 1995.",
    ),
    NamedDoc::new(
        "long-fork",
        "Two readers observed two independent writes in opposite orders. Violates prefix and \
         snapshot-isolation. Sovran et al. 2011.",
    ),
    NamedDoc::new(
        "fractured-read",
        "A transaction observed another one only in part: it read one of its writes and missed a \
         second one. Violates read-atomic, and also read-committed-axiomatic if the missed key was read \
         later. Bailis et al. 2014.",
    ),
    NamedDoc::new(
        "causal-violation",
        "A transaction observed an effect and missed a write that had caused it. Violates causal. \
         Biswas and Enea 2019.",
    ),
    NamedDoc::new(
        "read-your-writes",
        "A session did not observe its own earlier write. Violates read-atomic. Terry et al. 1994.",
    ),
    NamedDoc::new(
        "monotonic-reads",
        "A session read an older version than before. Violates causal. Terry et al. 1994.",
    ),
    NamedDoc::new(
        "monotonic-writes",
        "A transaction observed the later of two writes of a session and missed the earlier one. \
         Violates causal. Terry et al. 1994.",
    ),
    NamedDoc::new(
        "writes-follow-reads",
        "A transaction observed the write of a session and missed a version that the session had read \
         before the write. Violates causal. Terry et al. 1994.",
    ),
    NamedDoc::new(
        "internal",
        "A transaction wrote a key and then read another value of it. Violates every level: Adya 1999, \
         section 4.2, assumes that it cannot happen.",
    ),
    NamedDoc::new(
        "future-read",
        "A transaction read a value that it wrote only later. Violates every level. Elle.",
    ),
    NamedDoc::new(
        "garbage-read",
        "A transaction read a value that was never written. Violates every level. Elle.",
    ),
    NamedDoc::new(
        "dirty-update",
        "A committed transaction appended to a list that contained an element of a failed transaction. \
         Violates read-committed. Elle.",
    ),
    NamedDoc::new(
        "incompatible-order",
        "Two reads returned lists of which neither is a prefix of the other, so the elements have no \
         single order. Violates every level. Elle.",
    ),
    NamedDoc::new(
        "duplicate-elements",
        "A list contained an element twice that was appended once. Violates every level. Elle.",
    ),
    NamedDoc::new(
        "cyclic-versions",
        "Transactions that each read one version of a key and wrote the next one form a cycle, so a \
         version is older than itself. It is a special case of G1c and violates read-committed. Elle.",
    ),
    NamedDoc::new(
        "no-order",
        "No order of the versions explains the history. A SAT solver refuted all orders that the reads \
         allow.",
    ),
];
