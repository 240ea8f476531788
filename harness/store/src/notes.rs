//! Notes that were stored as sentences.

use serde::de::Error;
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};
use wrack_history::SmolStr;
use wrack_history::event::{Event, Note};

/// The note for a released sentence. A warning stays a sentence, because sweeps count warnings only in fresh runs.
pub(crate) fn from_sentence(sentence: SmolStr) -> Note {
    if sentence.starts_with("this processor cannot trap cpuid:") {
        return Note::CpuidNotTrapped;
    }
    Note::Info(sentence)
}

/// Reads the typed events of a result, in which earlier releases stored each note as a string.
pub(crate) fn read_events<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Event>, D::Error> {
    let mut events = Vec::new();
    for mut event in Vec::<Value>::deserialize(from)? {
        if let Some(note) = event.pointer_mut("/kind/note")
            && Note::deserialize(&*note).is_err()
            && let Some(sentence) = note.as_str()
        {
            *note = json!(from_sentence(sentence.into()));
        }
        events.push(serde_json::from_value(event).map_err(D::Error::custom)?);
    }
    Ok(events)
}
