//! Reads the keys of a mapping. Each key that its reader does not ask for is left out, refused, or unknown.

use super::keys::{self, Rule};
use super::node::{Entry, Node, Place, Wrong};
use super::reading::Reading;

pub(super) struct Table<'a> {
    pub reading: &'a Reading,
    /// The service that it belongs to; empty if there is none.
    pub owner: &'a str,
    /// Its name in [`keys`].
    name: &'static str,
    place: Place,
    entries: Vec<&'a Entry>,
    known: Vec<&'static str>,
}

impl<'a> Table<'a> {
    /// Any other node than a mapping is a mistake, and counts as an empty one.
    pub fn of(reading: &'a Reading, node: &'a Node, name: &'static str) -> Self {
        let entries = reading.accept(node.entries()).unwrap_or_default();
        Self { reading, owner: "", name, place: node.place.clone(), entries, known: Vec::new() }
    }

    /// Another mapping of the same service.
    pub fn inner(&self, node: &'a Node, name: &'static str) -> Self {
        Self { owner: self.owner, ..Self::of(self.reading, node, name) }
    }

    pub(crate) fn owned_by(self, owner: &'a str) -> Self {
        Self { owner, ..self }
    }

    /// The mapping under the last word of this name; empty if there is none.
    pub fn table(&mut self, name: &'static str) -> Self {
        match self.get(name.rsplit('.').next().unwrap_or(name)) {
            Some(node) => self.inner(node, name),
            None => Self {
                name,
                place: self.place.clone(),
                entries: Vec::new(),
                known: Vec::new(),
                ..*self
            },
        }
    }

    /// The value of a key, unless that is null. The key counts as known from now on.
    pub fn get(&mut self, key: &'static str) -> Option<&'a Node> {
        self.known.extend((!self.known.contains(&key)).then_some(key));
        let entry = self.entries.iter().find(|entry| entry.key == key)?;
        Some(&entry.node).filter(|node| !node.is_null())
    }

    pub fn need(&mut self, key: &'static str) -> Result<&'a Node, Wrong> {
        self.get(key).ok_or_else(|| self.place.wrong(format!("missing key `{key}`"), "needs it"))
    }

    pub fn read<T>(
        &mut self,
        key: &'static str,
        read: impl FnOnce(&'a Node) -> Result<T, Wrong>,
    ) -> Option<T> {
        let result = read(self.get(key)?);
        self.reading.accept(result.map_err(|Wrong { file, mistake }| Wrong {
            file,
            mistake: Box::new(mistake.of_key(key)),
        }))
    }

    /// The elements of a list, or the only value.
    pub fn items(&mut self, key: &'static str) -> &'a [Node] {
        self.get(key).map_or(&[], Node::items)
    }

    pub fn entries(&mut self, key: &'static str) -> Vec<&'a Entry> {
        self.read(key, Node::entries).unwrap_or_default()
    }

    pub fn leave_out(&self, what: &str, place: &Place, why: &'static str) {
        self.reading.left_out.borrow_mut().add(
            (what, why),
            self.owner,
            self.reading.line_of(place),
        );
    }

    /// The mistake that the service needs what no member can have.
    pub fn refusal(&self, what: &str, place: &Place, why: &str) -> Wrong {
        let owner = self.owner;
        self.reading.refused.borrow_mut().insert(owner.into());
        let help = format!(
            "remove it, here or with `!reset` in a further file, or test without the service: \
             `compose = {{ files = …, without = [\"{owner}\"] }}`"
        );
        place.wrong(format!("{owner} cannot have {what}"), why).help(help)
    }

    pub fn finish(self) {
        let others = self.entries.iter().filter(|entry| !self.known.contains(&&*entry.key));
        for Entry { key, place, node } in others.filter(|entry| !entry.key.starts_with("x-")) {
            let what = match self.name {
                keys::TOP | keys::SERVICE => format!("`{key}`"),
                name => format!("`{}.{key}`", name.trim_start_matches("service.")),
            };
            match keys::of(self.name).find(|(known, _)| known == key) {
                Some(_) if node.is_off() => {}
                Some((_, Rule::LeftOut(why))) => self.leave_out(&what, place, why),
                Some((_, Rule::Refused(why))) => {
                    self.reading.report(self.refusal(&what, place, why))
                }
                None => {
                    let ruled = keys::of(self.name).map(|(key, _)| key);
                    let known = Vec::from_iter(self.known.iter().copied().chain(ruled));
                    self.reading.report(place.unknown("key", key, &known));
                }
            }
        }
    }
}
