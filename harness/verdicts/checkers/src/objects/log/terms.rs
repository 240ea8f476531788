//! The optional guarantees of a log: where consumers begin, retention, deliveries.

use rustc_hash::FxHashMap;
use wrack_history::catalogue::ParameterInfo;
use wrack_history::{Operation, Settings};

use super::polls::Handed;

pub(super) const PARAMETERS: &[ParameterInfo] = &[
    ParameterInfo::choice(
        "begin",
        &["anywhere", "first"],
        "anywhere",
        "Where a consumer begins: at any entry, such as the latest one, or at the first existing \
         entry.",
    ),
    ParameterInfo::flag("retention", false, "Whether the log may drop its oldest entries."),
    ParameterInfo::flag(
        "compaction",
        false,
        "Whether the log may drop entries that later ones replace; then no missing entry is an \
         anomaly.",
    ),
    ParameterInfo::choice(
        "delivery",
        &["exactly-once", "at-least-once"],
        "exactly-once",
        "How often an entry is delivered: with at-least-once a value may have two offsets, and a \
         consumer may receive it again.",
    ),
];

/// The settings of the optional guarantees.
#[derive(Default)]
pub(super) struct Terms<'a> {
    /// Whether every consumer begins at the first entry.
    pub from_the_first: bool,
    /// Whether entries may be appended and delivered more than once.
    pub at_least_once: bool,
    compaction: bool,
    /// For each log whose oldest entries may be dropped: the returned offsets, each with the latest
    /// invocation of a read (as an index) that still returned this offset or an older one.
    kept: Option<FxHashMap<&'a str, Vec<(i64, u64)>>>,
}

impl<'a> Terms<'a> {
    /// Reads the settings. `handed` contains all entries that reads returned.
    pub fn of(settings: &Settings, handed: &[Handed<'a>]) -> Self {
        let is = |name, choice: &str| settings.choice(name).as_deref() == Some(choice);
        let flag = |name| settings.flag(name).unwrap_or(false);
        Self {
            from_the_first: is("begin", "first"),
            at_least_once: is("delivery", "at-least-once"),
            compaction: flag("compaction"),
            kept: flag("retention").then(|| kept(handed)),
        }
    }

    /// Whether the log may have dropped the entry at `offset` before this read completed.
    pub(crate) fn may_be_gone(&self, key: &str, offset: i64, read: &Operation) -> bool {
        let dropped = |kept: &FxHashMap<&str, Vec<(i64, u64)>>| {
            let of_log = kept.get(key).map_or(&[][..], Vec::as_slice);
            let older = of_log.partition_point(|(at, _)| *at <= offset);
            older.checked_sub(1).is_none_or(|last| of_log[last].1 < read.complete.index)
        };
        self.compaction || self.kept.as_ref().is_some_and(dropped)
    }
}

fn kept<'a>(handed: &[Handed<'a>]) -> FxHashMap<&'a str, Vec<(i64, u64)>> {
    let mut kept = FxHashMap::<&str, Vec<(i64, u64)>>::default();
    for Handed { entry, read } in handed {
        kept.entry(entry.key).or_default().push((entry.offset, read.invoke.index));
    }
    for of_log in kept.values_mut() {
        of_log.sort_unstable();
        let mut until = 0;
        for (_, asked) in of_log {
            until = until.max(*asked);
            *asked = until;
        }
    }
    kept
}
