//! The names that Elle and Adya give to levels, and the level of Wrack that each one is.
//!
//! A name that is none of Wrack's levels is refused. The advice never names a weaker level, because
//! a valid verdict of that one would prove nothing.
//! Source: `elle.consistency-model` of jepsen-io/elle.

use super::level::{ALL, Level};
use crate::profile;

/// A level that Wrack does not judge: its names, what it demands, and a level that implies it.
type Other = (&'static [&'static str], &'static str, Level);

const OTHERS: &[Other] = &[
    (&["cursor-stability", "PL-CS"], "depends on cursors", Level::ParallelSnapshotIsolation),
    (
        &["monotonic-view", "PL-2L"],
        "depends on the order of reads and writes within a transaction",
        Level::ParallelSnapshotIsolation,
    ),
    (
        &["monotonic-snapshot-read", "PL-MSR"],
        "depends on the snapshot of each statement",
        Level::SnapshotIsolation,
    ),
    (
        &["forward-consistent-view", "PL-FCV"],
        "depends on the start times in the database",
        Level::SnapshotIsolation,
    ),
    (
        &["update-serializable", "PL-3U"],
        "has a rule of its own for transactions that only read",
        Level::Serializable,
    ),
    (
        &["monotonic-atomic-view"],
        "makes writes visible together, without the order of sessions",
        Level::ReadCommittedAxiomatic,
    ),
    (&["causal-cerone"], "is causal without the order of sessions", Level::Causal),
    (&["ROLA"], "forbids fractured reads and lost updates", Level::ParallelSnapshotIsolation),
    (
        &[
            "strong-session-read-uncommitted",
            "strong-session-PL-1",
            "strong-session-read-committed",
            "strong-session-PL-2",
        ],
        "adds only the order of sessions to a weak level",
        Level::ReadCommittedAxiomatic,
    ),
    (
        &["strong-read-uncommitted", "strong-PL-1", "strong-read-committed", "strong-PL-2"],
        "adds only real time to a weak level",
        Level::StrongSnapshotIsolation,
    ),
];

/// Guarantees of single objects: the name, its codes, and a level that implies it.
const OF_OBJECTS: &[(&str, &[&str], Level)] = &[
    ("linearizable", &["LIN"], Level::StrictSerializable),
    ("sequential", &["SEQ"], Level::StrongSessionSerializable),
    ("PRAM", &["RYW", "MR", "MW"], Level::Causal),
    ("read-your-writes", &["RYW"], Level::Causal),
    ("monotonic-reads", &["MR"], Level::Causal),
    ("monotonic-writes", &["MW"], Level::Causal),
    ("writes-follow-reads", &["WFR"], Level::Causal),
];

/// Wrack's name of the level with this name in Wrack, Elle or Adya's thesis; `None` if it is none of
/// their names. Case, a leading colon, `_` for `-` and British spelling make no difference.
///
/// Errors: Wrack does not judge the level; the text says why, and names a stronger one.
pub fn level_named(name: &str) -> Option<Result<&'static str, String>> {
    let name = name.trim_start_matches(':').replace(['_', ' '], "-").to_lowercase();
    let name = name.replace("serialisable", "serializable");
    let is = |other: &&str| other.eq_ignore_ascii_case(&name);
    let known =
        ALL.iter().find(|info| is(&info.name) || profile(info.code).synonyms.iter().any(is));
    if let Some(info) = known {
        return Some(Ok(info.name));
    }
    let other = OTHERS.iter().find(|(names, ..)| names.iter().any(is));
    let other = other
        .map(|(_, why, level)| (format!("this level {why}, and Wrack does not judge it"), level));
    let (why, stronger) = other.or_else(|| {
        let (_, codes, level) = OF_OBJECTS.iter().find(|(name, ..)| is(name))?;
        let flags = codes.join(" --guarantee ");
        Some((
            format!("this is a guarantee of single objects (--guarantee {flags}), not a level"),
            level,
        ))
    })?;
    let stronger = stronger.info().name;
    Some(Err(format!(
        "{why}; transactions that satisfy the stronger level {stronger} satisfy it, too"
    )))
}

#[cfg(test)]
mod tests {
    use super::level_named;

    #[test]
    fn another_name_or_spelling_is_the_same_level() {
        let check = |name, level| assert_eq!(level_named(name), Some(Ok(level)));
        check("strong-serializable", "strict-serializable");
        check(":Strong_Snapshot_Isolation", "strong-snapshot-isolation");
        check("pl-2+", "parallel-snapshot-isolation");
        check("PL-2", "read-committed");
        check("serialisable", "serializable");
        assert_eq!(level_named("strong"), None);
    }

    #[test]
    fn a_level_that_wrack_does_not_judge_is_refused_with_a_stronger_one() {
        let refused = |name| level_named(name).unwrap().unwrap_err();
        assert_eq!(
            refused("cursor-stability"),
            "this level depends on cursors, and Wrack does not judge it; transactions that satisfy \
             the stronger level parallel-snapshot-isolation satisfy it, too"
        );
        assert!(refused("PRAM").contains("(--guarantee RYW --guarantee MR --guarantee MW)"));
    }
}
