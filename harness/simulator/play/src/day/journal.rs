//! What a team has looked at, done and written during a step, and when.

use serde::{Deserialize, Serialize};
use wrack_reports::play::Moment;

/// Later looks are not recorded, so that a session stays small.
const LOOKS_MAX: usize = 1_000;
const ENTRIES_MAX: usize = 3_000;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Journal {
    /// The real time of the team's first command, in milliseconds since 1970.
    began_ms: Option<u64>,
    entries: Vec<Entry>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Entry {
    pub at_ns: u64,
    /// The real time since the step began.
    pub real_ms: u64,
    pub kind: EntryKind,
    pub text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum EntryKind {
    Acknowledged,
    Looked,
    Acted,
    Rewound,
    Diagnosed,
    Noted,
    Hinted,
    Revealed,
}

impl Journal {
    pub fn has_begun(&self) -> bool {
        self.began_ms.is_some()
    }

    pub fn is_full(&self) -> bool {
        self.entries.len() >= ENTRIES_MAX
    }

    pub fn begin(&mut self, real_ms: u64) {
        self.began_ms.get_or_insert(real_ms);
    }

    pub fn add(&mut self, kind: EntryKind, text: String, at_ns: u64, real_ms: u64) {
        self.begin(real_ms);
        let is_repeated =
            self.entries.last().is_some_and(|last| last.kind == kind && last.text == text);
        if kind == EntryKind::Looked && (is_repeated || self.of(kind).count() >= LOOKS_MAX) {
            return;
        }
        let real_ms = real_ms.saturating_sub(self.began_ms.unwrap_or(real_ms));
        self.entries.push(Entry { at_ns, real_ms, kind, text });
    }

    pub fn of(&self, kind: EntryKind) -> impl DoubleEndedIterator<Item = &Entry> {
        self.entries.iter().filter(move |entry| entry.kind == kind)
    }

    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// The first sign that the team has noticed the incident.
    pub fn first_response(&self) -> Option<&Entry> {
        self.entries.iter().find(|entry| {
            !matches!(entry.kind, EntryKind::Hinted | EntryKind::Revealed | EntryKind::Rewound)
        })
    }
}

impl Entry {
    pub fn moment(&self) -> Moment {
        let kind = match self.kind {
            EntryKind::Acknowledged => "acknowledged",
            EntryKind::Looked => "looked at",
            EntryKind::Acted => "acted",
            EntryKind::Rewound => "rewound",
            EntryKind::Diagnosed => "diagnosed",
            EntryKind::Noted => "noted",
            EntryKind::Hinted => "got a hint",
            EntryKind::Revealed => "saw the answer",
        };
        Moment { at_ns: self.at_ns, real_ms: self.real_ms, kind, text: self.text.clone() }
    }
}
