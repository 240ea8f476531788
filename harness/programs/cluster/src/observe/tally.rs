//! Counts who answered what, so that a run can say what it did not test.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::event::{Event, EventKind, Note};
use wrack_history::{SmolStr, Value};
use wrack_sim::driver::Doubt;

use crate::clients::ask::{Answer, Question};
use crate::clients::standbys::Standbys;
use crate::observe::damaged_reads::Suspect;

#[derive(Default)]
pub(crate) struct Tally {
    /// The members that were asked for an operation of a client, and whether they ever gave a definite answer.
    asked: BTreeMap<usize, bool>,
    /// The number of results, by the member that answered and by function.
    results: BTreeMap<(usize, SmolStr), u64>,
    /// The member that answered each operation that ended ok, or with malformed data.
    pub answered: Vec<(u64, usize)>,
    /// The answers that the system file does not explain, each with its operation.
    pub unexplained: Vec<(u64, String)>,
    /// Those of them that may be damaged data.
    pub suspects: Vec<Suspect>,
    /// The number of requests that were sent again, as retries and as late duplicates.
    pub repeated: [u64; 2],
    /// The messages that were published, and those that a client has received for good.
    messages: [BTreeSet<(SmolStr, Value)>; 2],
}

impl Tally {
    /// Counts the answer of a member to the operation with this id.
    pub fn add(&mut self, (id, question): (u64, Question<'_>), member: usize, answer: &Answer) {
        *self.asked.entry(member).or_default() |=
            matches!(answer, Answer::Ok(..) | Answer::Refused(_));
        match answer {
            Answer::Ok(result, by) => {
                *self.results.entry((*by, question.function.into())).or_default() += 1;
                self.answered.push((id, *by));
                match (question.function, question.argument) {
                    ("publish", message) => {
                        self.messages[0].insert((question.key.into(), message.clone()))
                    }
                    ("receive", Value::Nil) => {
                        self.messages[1].insert((question.key.into(), result.clone()))
                    }
                    _ => false,
                };
            }
            Answer::Unexplained(gap) => {
                let function = gap.function.unwrap_or(question.function);
                let told = format!("to {function}: {}; if it is a result, {}", gap.why, gap.advice);
                self.unexplained.push((id, told));
                let suspect = |answer| Suspect { operation: id, member, answer };
                self.suspects.extend(gap.malformed.clone().map(suspect));
            }
            _ => {}
        }
    }

    /// Whether a message was published that no client has received.
    pub(crate) fn owes_messages(&self) -> bool {
        !self.messages[0].is_subset(&self.messages[1])
    }

    /// Names the members that were asked, served nothing, and are no standbys.
    pub fn doubts(&self, names: &[SmolStr], standbys: &Standbys) -> Vec<Doubt> {
        let silent = self
            .asked
            .iter()
            .filter(|(member, has_served)| !**has_served && !standbys.contain(**member));
        silent
            .map(|(member, _)| format!("{} served no operation of its clients", names[*member]))
            .map(Doubt::Untested)
            .collect()
    }

    /// All counts as events at this time.
    pub fn events(&self, ns: u64) -> Vec<Event> {
        let results = self.results.iter().map(|((member, function), count)| {
            (*member, EventKind::Results { function: function.clone(), count: *count })
        });
        let answered = self
            .answered
            .iter()
            .map(|(operation, member)| (*member, EventKind::Answer { operation: *operation }));
        let unexplained = self.unexplained.first().into_iter().map(|(_, first)| {
            Note::UnexplainedAnswers { count: self.unexplained.len() as u64, first: first.into() }
        });
        let repeated = Some(self.repeated).filter(|counts| *counts != [0, 0]).map(|[retries, late]| {
            format!("changes were sent again with the same id: {retries} as retries, {late} as late duplicates")
        });
        let notes =
            unexplained.chain(repeated.map(Note::from)).map(|note| (0, EventKind::Note(note)));
        let all = results.chain(answered).chain(notes);
        all.map(|(member, kind)| Event { ns, node: member as u16, kind }).collect()
    }
}
