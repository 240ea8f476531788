//! A text that several clients edit: each word is written by one client and has its own position.
//!
//! It is an [`Rga`] whose commands refer to words. The replica that accepts a word chooses its
//! position from a digest of the word. So a workload need not know the text, and concurrent inserts
//! occur everywhere in it.

use serde::{Deserialize, Serialize};
use wrack_history::Value;
use wrack_sim::chance::Digest;

use super::rga::{self, Edit, Rga};
use super::{Replicated, Stamp, or_set};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Words(Rga);

/// The index at which a word is inserted in a text with `length` words.
pub fn place_of(word: &Value, length: usize) -> usize {
    (Digest::of(word) % (length as u64 + 1)) as usize
}

impl Replicated for Words {
    type Command = or_set::Command;
    type Operation = Vec<Edit>;

    /// One edit for an added word, or one for each occurrence of a removed word.
    fn prepare(&self, command: &or_set::Command, stamp: &Stamp) -> Vec<Edit> {
        let words = self.0.text();
        match command {
            or_set::Command::Add(word) => {
                let at = place_of(word, words.len());
                vec![self.0.prepare(&rga::Command::Insert { at, letter: word.clone() }, stamp)]
            }
            or_set::Command::Remove(word) => {
                let there = words.iter().enumerate().filter(|(_, other)| *other == word);
                let delete = |(at, _)| self.0.prepare(&rga::Command::Delete { at }, stamp);
                there.map(delete).collect()
            }
        }
    }

    fn apply(&mut self, edits: &Vec<Edit>) {
        edits.iter().for_each(|edit| self.0.apply(edit));
    }

    fn delta(&self, edits: &Vec<Edit>) -> Self {
        let mut delta = Self::default();
        delta.apply(edits);
        delta
    }

    fn merge(&mut self, other: &Self) {
        self.0.merge(&other.0);
    }

    fn read(&self) -> Value {
        self.0.read()
    }
}
