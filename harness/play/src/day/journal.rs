//! What a team has looked at, done and written during a step, and when.

use serde::{Deserialize, Serialize};
use wrack_reports::play::Moment;

use super::diagnosis::Diagnosis;
use super::{FACILITATOR, Sender};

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
    /// The name of the player, if it is known.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub player: String,
    /// The part of a diagnosis that Wrack can check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Diagnosis>,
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
    Paused,
    Injected,
    Messaged,
    Shared,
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

    /// Adds an entry, unless it repeats the last look or text, as a double click does.
    pub fn add(
        &mut self,
        kind: EntryKind,
        text: String,
        diagnosis: Option<Diagnosis>,
        at_ns: u64,
        sender: Sender<'_>,
    ) {
        self.begin(sender.real_ms);
        let is_same =
            |last: &Entry| last.kind == kind && last.text == text && last.player == sender.name;
        let is_move = matches!(
            kind,
            EntryKind::Acted | EntryKind::Injected | EntryKind::Rewound | EntryKind::Paused
        );
        let is_repeated = !is_move && self.entries.last().is_some_and(is_same);
        if is_repeated || kind == EntryKind::Looked && self.of(kind).count() >= LOOKS_MAX {
            return;
        }
        let real_ms = sender.real_ms.saturating_sub(self.began_ms.unwrap_or(sender.real_ms));
        self.entries.push(Entry {
            at_ns,
            real_ms,
            kind,
            text,
            player: sender.name.into(),
            diagnosis,
        });
    }

    pub fn of(&self, kind: EntryKind) -> impl DoubleEndedIterator<Item = &Entry> {
        self.entries.iter().filter(move |entry| entry.kind == kind)
    }

    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// The first sign that the team has noticed the incident.
    pub(crate) fn first_response(&self) -> Option<&Entry> {
        use EntryKind::{Acknowledged, Acted, Diagnosed, Looked, Noted};
        self.entries
            .iter()
            .filter(|entry| entry.player != FACILITATOR)
            .find(|entry| matches!(entry.kind, Acknowledged | Looked | Acted | Diagnosed | Noted))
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
            EntryKind::Hinted => "gave",
            EntryKind::Revealed => "revealed the answer",
            EntryKind::Paused => "paused",
            EntryKind::Injected => "injected",
            EntryKind::Messaged => "wrote",
            EntryKind::Shared => "shared the answer",
        };
        Moment {
            at_ns: self.at_ns,
            real_ms: self.real_ms,
            player: self.player.clone(),
            kind,
            text: self.text.clone(),
        }
    }
}
