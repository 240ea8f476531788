//! The members that turned a function down in the smoke test while another member executed it.
//!
//! In such a system, any member may be the one that does not serve later on. In all other systems, a member that
//! refuses the final reads has not recovered.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::SmolStr;
use wrack_history::event::Note;

use crate::clients::ask::Answer;
use crate::context::SystemContext;

#[derive(Default)]
pub(crate) struct Standbys {
    by_function: BTreeMap<SmolStr, BTreeSet<usize>>,
    /// The first answer of each.
    reasons: BTreeMap<usize, SmolStr>,
    /// Whether one of them did not even accept connections.
    are_closed: bool,
}

impl Standbys {
    pub fn add(&mut self, function: &str, member: usize, answer: Answer) {
        self.by_function.entry(function.into()).or_default().insert(member);
        self.are_closed |= matches!(answer, Answer::NotSent(_));
        self.reasons.entry(member).or_insert(answer.reason());
    }

    pub fn exist(&self) -> bool {
        !self.by_function.is_empty()
    }

    pub fn contain(&self, member: usize) -> bool {
        self.by_function.values().any(|members| members.contains(&member))
    }

    /// Whether a standby may give this answer to a function, so that another member should be asked.
    pub(crate) fn may_have_given(&self, function: &str, answer: &Answer) -> bool {
        let is_closed = self.are_closed && matches!(answer, Answer::NotSent(_));
        self.by_function.contains_key(function)
            && (is_closed || matches!(answer, Answer::Refused(_)))
    }

    /// What the result of a run says about them.
    pub fn notes(&self, context: &SystemContext) -> Vec<Note> {
        let mut functions = BTreeMap::<_, Vec<_>>::new();
        for (function, members) in &self.by_function {
            functions.entry(members).or_default().push(format!("`{function}`"));
        }
        let note = |(members, functions): (&BTreeSet<usize>, Vec<String>)| {
            let names =
                Vec::from_iter(members.iter().map(|member| context.names[*member].as_str()));
            let names = names.join(", ");
            let functions = functions.join(" and ");
            let why = members
                .first()
                .map(|member| context.mask(&self.reasons[member]))
                .unwrap_or_default();
            format!("{names} did not serve {functions} at the start ({why}); clients follow the member that serves").into()
        };
        let read = context.workload.read.as_ref().and_then(|(read, _)| self.by_function.get(read));
        let has_one_reader =
            read.is_some_and(|members| members.len() + 1 >= context.callable().len());
        functions
            .into_iter()
            .map(note)
            .chain(has_one_reader.then_some(Note::OneMemberServesReads))
            .collect()
    }
}
