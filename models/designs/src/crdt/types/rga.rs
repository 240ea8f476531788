//! A text: a replicated growable array.
//!
//! Each letter has an identifier, and is inserted after another letter, which the edit refers to by
//! its identifier. Letters that were inserted after the same letter are sorted by descending
//! identifier. A new identifier is greater than all that its writer had seen. So consecutive
//! letters of one writer stay together, and the latest insert comes first.
//!
//! ```text
//! r1 types "ab" at the start:  a(1,r1) after ⊥   b(2,r1) after a          ⊥
//! r2 types "xy" at the start:  x(1,r2) after ⊥   y(2,r2) after x        ╱   ╲
//!                                                                      x     a      (1,r2) > (1,r1)
//!                                                                      y     b
//! all replicas read: x y a b
//! ```
//! A deleted letter keeps its position as a tombstone, because other letters may refer to it.
//!
//! Sources: Roh, Jeon, Kim and Lee: Replicated Abstract Data Types, 2011; Attiya et al.: Specification and
//! Complexity of Collaborative Text Editing, 2016, which shows this tree to be the same as RGA's list.

use std::borrow::Cow;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wrack_history::Value;

use super::causality::ReplicaId;
use super::{Replicated, Stamp};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Id {
    /// Greater than that of every letter that its writer had seen.
    pub time: u64,
    /// The replica of its writer.
    pub replica: ReplicaId,
}

/// An inserted letter, which may be deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Letter {
    after: Option<Id>,
    value: Value,
}

/// A replicated growable array.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rga {
    letters: BTreeMap<Id, Letter>,
    deleted: BTreeSet<Id>,
    #[serde(skip)]
    list: List,
}

/// A cache of the order of all letters, so that reading a text only copies it. While it is
/// incomplete, as after deserialisation, [`Rga::list`] computes the order from the tree instead.
#[derive(Clone, Debug, Default)]
struct List {
    /// All letters, each with whether it is visible.
    all: Vec<(Id, bool)>,
    /// The visible letters.
    text: Vec<Value>,
}

impl PartialEq for List {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for List {}

impl List {
    /// Inserts a letter as Roh et al. do: after its predecessor and all greater letters that follow
    /// it. A letter whose predecessor is missing, as in a delta, is left out.
    fn insert(&mut self, id: Id, letter: &Letter, is_visible: bool) {
        let first = match letter.after.map(|after| self.place(after)) {
            None => 0,
            Some(Some(place)) => place + 1,
            Some(None) => return,
        };
        let place = first + self.all[first..].iter().take_while(|(other, _)| *other > id).count();
        self.all.insert(place, (id, is_visible));
        if is_visible {
            self.text.insert(self.visible_before(place), letter.value.clone());
        }
    }

    /// Hides a letter that was visible, if it is in the list.
    fn delete(&mut self, id: Id) {
        if let Some(place) = self.place(id) {
            self.all[place].1 = false;
            self.text.remove(self.visible_before(place));
        }
    }

    fn place(&self, id: Id) -> Option<usize> {
        self.all.iter().position(|(other, _)| *other == id)
    }

    fn visible_before(&self, place: usize) -> usize {
        self.all[..place].iter().filter(|(_, is_visible)| *is_visible).count()
    }

    /// The identifier of the visible letter at this index.
    fn visible(&self, at: usize) -> Option<Id> {
        self.all.iter().filter(|(_, is_visible)| *is_visible).nth(at).map(|(id, _)| *id)
    }
}

/// A client's command on a text. An index beyond the end means the end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Inserts a letter at this index.
    Insert {
        /// The index among the visible letters, from 0.
        at: usize,
        letter: Value,
    },
    /// Deletes the letter at this index; has no effect if there is none.
    Delete {
        /// The index among the visible letters, from 0.
        at: usize,
    },
}

/// An edit that refers to letters by identifier instead of index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Edit {
    Insert {
        id: Id,
        /// The letter before it; none at the start.
        after: Option<Id>,
        letter: Value,
    },
    /// Deletes the letter with this identifier, if any.
    Delete(Option<Id>),
}

impl Rga {
    /// The visible letters, in order.
    pub(super) fn text(&self) -> Cow<'_, [Value]> {
        match self.list() {
            Cow::Borrowed(list) => Cow::Borrowed(&list.text),
            Cow::Owned(list) => Cow::Owned(list.text),
        }
    }

    fn list(&self) -> Cow<'_, List> {
        if self.list.all.len() == self.letters.len() {
            return Cow::Borrowed(&self.list);
        }
        let all: Vec<_> =
            self.walk().into_iter().map(|id| (id, !self.deleted.contains(&id))).collect();
        let visible = all.iter().filter(|(_, is_visible)| *is_visible);
        let text = visible.map(|(id, _)| self.letters[id].value.clone()).collect();
        Cow::Owned(List { all, text })
    }

    /// Computes the order from the tree of letters.
    fn walk(&self) -> Vec<Id> {
        let mut children = BTreeMap::<Option<Id>, Vec<Id>>::new();
        for (id, letter) in &self.letters {
            children.entry(letter.after).or_default().push(*id);
        }
        let mut order = Vec::with_capacity(self.letters.len());
        // Depth first. The greatest identifier is on top of the stack.
        let mut stack = children.get(&None).cloned().unwrap_or_default();
        while let Some(id) = stack.pop() {
            order.push(id);
            stack.extend(children.get(&Some(id)).into_iter().flatten());
        }
        order
    }

    /// Inserts a letter, unless it is present already.
    fn insert(&mut self, id: Id, letter: Letter) {
        if let Entry::Vacant(place) = self.letters.entry(id) {
            self.list.insert(id, &letter, !self.deleted.contains(&id));
            place.insert(letter);
        }
    }

    /// The letters that only the other text has, in order of their identifiers.
    fn lacking(&self, other: &Self) -> Vec<(Id, Letter)> {
        let Some((first, _)) = other.letters.first_key_value() else { return Vec::new() };
        let mut mine = self.letters.range(first..).map(|(id, _)| id).peekable();
        let is_lacking = |(id, _): &(&Id, &Letter)| {
            while mine.next_if(|mine| mine < id).is_some() {}
            mine.next_if_eq(id).is_none()
        };
        other.letters.iter().filter(is_lacking).map(|(id, letter)| (*id, letter.clone())).collect()
    }

    fn delete(&mut self, id: Id) {
        if self.deleted.insert(id) {
            self.list.delete(id);
        }
    }

    fn next_id(&self, replica: ReplicaId) -> Id {
        let last = self.letters.last_key_value().map_or(0, |(id, _)| id.time);
        Id { time: last + 1, replica }
    }
}

impl Replicated for Rga {
    type Command = Command;
    type Operation = Edit;

    fn prepare(&self, command: &Command, stamp: &Stamp) -> Edit {
        let list = self.list();
        match command {
            Command::Insert { at, letter } => {
                let after = (*at)
                    .min(list.text.len())
                    .checked_sub(1)
                    .and_then(|before| list.visible(before));
                let id = self.next_id(stamp.dot.replica);
                Edit::Insert { id, after, letter: letter.clone() }
            }
            Command::Delete { at } => Edit::Delete(list.visible(*at)),
        }
    }

    fn apply(&mut self, edit: &Edit) {
        match edit {
            Edit::Insert { id, after, letter } => {
                self.insert(*id, Letter { after: *after, value: letter.clone() });
            }
            Edit::Delete(id) => id.iter().for_each(|id| self.delete(*id)),
        }
    }

    fn delta(&self, edit: &Edit) -> Self {
        let mut delta = Self::default();
        delta.apply(edit);
        delta
    }

    fn merge(&mut self, other: &Self) {
        // Predecessors have smaller identifiers, so they are inserted first.
        for (id, letter) in self.lacking(other) {
            self.insert(id, letter);
        }
        let deleted: Vec<Id> = other.deleted.difference(&self.deleted).copied().collect();
        deleted.into_iter().for_each(|id| self.delete(id));
    }

    /// The visible letters as a list.
    fn read(&self) -> Value {
        Value::List(self.text().as_ref().into())
    }
}

#[cfg(test)]
pub(super) mod tests {
    use wrack_history::Value;

    use super::{Command, Edit, Id, Rga};
    use crate::crdt::types::Replicated;
    use crate::crdt::types::laws::stamp;

    /// The list as Roh et al. describe it, to compare the tree with.
    #[derive(Default)]
    pub struct List(Vec<(Id, Value, bool)>);

    impl List {
        pub fn apply(&mut self, edit: &Edit) {
            match edit {
                Edit::Insert { id, after, letter } => {
                    let place = |id: &Id| self.0.iter().position(|(other, ..)| other == id);
                    let mut at = after.map_or(0, |after| place(&after).unwrap() + 1);
                    while self.0.get(at).is_some_and(|(other, ..)| other > id) {
                        at += 1;
                    }
                    self.0.insert(at, (*id, letter.clone(), true));
                }
                Edit::Delete(Some(id)) => self
                    .0
                    .iter_mut()
                    .filter(|(other, ..)| other == id)
                    .for_each(|one| one.2 = false),
                Edit::Delete(None) => {}
            }
        }

        pub fn read(&self) -> Value {
            let there = self.0.iter().filter(|(.., there)| *there);
            Value::list(there.map(|(_, letter, _)| letter.clone()))
        }
    }

    fn text(rga: &Rga) -> String {
        rga.read()
            .as_list()
            .unwrap()
            .iter()
            .map(|letter| letter.to_string().replace('"', ""))
            .collect()
    }

    fn types(rga: &mut Rga, replica: u16, at: usize, word: &str) {
        for (at, letter) in (at..).zip(word.chars()) {
            let letter = Value::from(letter.to_string().as_str());
            let edit = rga.prepare(&Command::Insert { at, letter }, &stamp(replica, 1));
            rga.apply(&edit);
        }
    }

    #[test]
    fn words_typed_at_the_same_position_do_not_interleave() {
        let (mut one, mut other) = (Rga::default(), Rga::default());
        types(&mut one, 1, 0, "ab");
        types(&mut other, 2, 0, "xy");
        one.merge(&other);
        other.merge(&one);
        assert_eq!((text(&one), text(&other)), ("xyab".to_owned(), "xyab".to_owned()));
        types(&mut one, 1, 4, "c");
        types(&mut one, 1, 2, "-");
        assert_eq!(text(&one), "xy-abc");
    }

    #[test]
    fn a_letter_stays_when_its_predecessor_is_deleted() {
        let mut one = Rga::default();
        types(&mut one, 1, 0, "abc");
        let mut other = one.clone();
        let edit = one.prepare(&Command::Delete { at: 1 }, &stamp(1, 4));
        one.apply(&edit);
        types(&mut other, 2, 2, "x");
        one.merge(&other);
        assert_eq!(text(&one), "axc");
    }
}
