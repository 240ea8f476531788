//! Tells the `delete` of a register or a set from an own operation with that name.

use super::Access;
use super::own::OwnOperation;

/// The function that empties a register, or takes an element from a set. Only running systems have it.
pub const DELETE: &str = "delete";

impl Access {
    /// Whether clients can delete in the workload with this name.
    pub fn deletes_in(&self, workload: &str) -> bool {
        !self.is_own(DELETE) && self.workload_of_delete() == Some(workload)
    }

    /// The workload to which the placeholders of `delete` fit.
    fn workload_of_delete(&self) -> Option<&'static str> {
        let fits = |change: &str, has_value: bool| {
            self.has(change)
                && !self.is_own(change)
                && self.has_keys(change) == self.has_keys(DELETE)
                && self.procedure(DELETE).is_none_or(|delete| delete.uses("value") == has_value)
        };
        match () {
            () if !self.has(DELETE) => None,
            () if fits("write", false) => Some("register"),
            () if fits("add", true) && !self.has("remove") => Some("append-set"),
            () => None,
        }
    }

    /// Makes an own operation `delete` a function of its workload, if it fits one.
    pub(crate) fn adopt_delete(&mut self) {
        if self.workload_of_delete().is_some() && self.needs(DELETE).is_empty() {
            self.own.remove(DELETE);
        }
    }

    /// The reverse, for a run of another workload.
    pub fn make_delete_own(&mut self) {
        if self.has(DELETE) {
            let usual = OwnOperation { weight: 1, draws: Default::default() };
            self.own.entry(DELETE.into()).or_insert(usual);
        }
    }
}
