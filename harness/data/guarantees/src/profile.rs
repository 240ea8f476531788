//! What the rest of Wrack must know about a built-in guarantee, besides its definition.

/// The names of a guarantee, and what it needs.
#[derive(Clone, Copy)]
pub struct Profile {
    /// The code in results: `LIN`.
    pub code: &'static str,
    /// The name that people know: `linearizable`.
    pub name: &'static str,
    /// Other names that are accepted.
    pub synonyms: &'static [&'static str],
    /// An anomaly in a few words: `not linearizable`.
    pub broken: &'static str,
    /// What it is judged by.
    pub needs: Needs,
    /// What must be true of the end of a run.
    pub end: End,
    /// Whether an anomaly is that clients wait or are refused, and not that something is wrong.
    pub is_liveness: bool,
    /// Whether the times of different clients can change its verdict.
    pub compares_clocks: bool,
    /// Whether all orders that a violation needs begin or end at one operation, whose client therefore sees it.
    pub is_around_one: bool,
    /// Whether it stays violated whatever operations begin later.
    pub is_final: bool,
    /// Whether it allows some of the outdated reads that linearizability forbids.
    pub is_relaxed: bool,
    /// Whether it is meaningful for these operations.
    pub(crate) applies: fn(Operations<'_>) -> bool,
}

/// The evidence that a guarantee needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needs {
    /// A history with the order within each client.
    Sessions,
    /// A history with the order between clients.
    Times,
    /// Facts that only a design records.
    Facts,
}

/// What a guarantee needs of the end of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// Nothing.
    Any,
    /// No work is pending when the final reads start.
    Settled,
    /// Besides, no change overlaps the final reads.
    Still,
}

impl Profile {
    /// The profile of a guarantee that users define, and the defaults of the others.
    pub const USUAL: Self = Self {
        code: "",
        name: "",
        synonyms: &[],
        broken: "",
        needs: Needs::Times,
        end: End::Any,
        is_liveness: false,
        compares_clocks: true,
        is_around_one: false,
        is_final: false,
        is_relaxed: false,
        applies: |_| true,
    };

    /// Whether the guarantee is meaningful for a history of this model with these functions.
    pub fn applies_to(&self, model: &str, functions: &[&str]) -> bool {
        (self.applies)(Operations { model, functions })
    }
}

/// The model of a history, and its functions.
#[derive(Clone, Copy)]
pub(crate) struct Operations<'a> {
    pub(crate) model: &'a str,
    pub(crate) functions: &'a [&'a str],
}

impl Operations<'_> {
    pub(crate) fn call(self, function: &str) -> bool {
        self.functions.contains(&function)
    }

    pub(crate) fn are_of_sets(self) -> bool {
        matches!(self.model, "set" | "g-set")
    }

    pub(crate) fn are_of_registers(self) -> bool {
        let is_plain = |function: &&str| matches!(*function, "read" | "write" | "cas");
        matches!(self.model, "register" | "cas-register")
            || self.model == "kv" && self.functions.iter().all(is_plain)
    }

    /// Whether each change makes a version that reads can tell from the others.
    pub(crate) fn have_versions(self) -> bool {
        self.are_of_registers() || self.model == "counter"
    }

    /// Whether reads can be behind the changes, by versions or by the rules of a replicated type.
    pub(crate) fn can_lag(self) -> bool {
        self.have_versions() || self.are_of_sets() || self.model == "cart"
    }

    /// Whether they append to the texts of a key-value store, so that a value depends on the one before it.
    pub(crate) fn append_texts(self) -> bool {
        self.model == "kv" && self.call("append")
    }
}
