//! Obligations for a recorded order: only the newest learned version of a key counts.

use super::timeline::{Order, Timeline};
use crate::support::versions::Version;

pub(super) struct Known<'t, 'a> {
    timeline: &'t Timeline<'a>,
    /// For each access that is too old, the newest version that its session had learned.
    pub broken: Vec<Option<Newest>>,
}

/// The newest version that a session has learned, and its source.
#[derive(Clone, Copy)]
pub(super) struct Newest {
    version: Version,
    /// The access that provided the version.
    pub origin: u32,
    /// The read through which the session learned it from another session, if it did.
    pub read: Option<u32>,
}

impl<'t, 'a> Known<'t, 'a> {
    pub fn new(timeline: &'t Timeline<'a>) -> Self {
        Self { timeline, broken: vec![None; timeline.accesses.len()] }
    }
}

impl Order for Known<'_, '_> {
    type Floor = Newest;

    fn raise(&mut self, floor: Option<Newest>, access: u32) -> Newest {
        let version = self.timeline.accesses[access as usize].learned;
        let other = Newest { version, origin: access, read: None };
        floor.filter(|floor| floor.version >= version).unwrap_or(other)
    }

    fn join(&mut self, floor: Option<Newest>, other: Newest, read: u32) -> Newest {
        let other = Newest { read: Some(read), ..other };
        floor.filter(|floor| floor.version >= other.version).unwrap_or(other)
    }

    fn oblige(&mut self, floor: Newest, access: u32) {
        if self.timeline.accesses[access as usize].owing < floor.version {
            self.broken[access as usize].get_or_insert(floor);
        }
    }
}
