//! SETFULL: each element that was added to a set is found by later reads.
//!
//! Valid: one read omits 1 although it was acknowledged, and all later reads return it. The element
//! is stable, but was stale for a time.
//! ```text
//! p1  |- add 1 -|
//! p2               |- read {} -|   |- read {1} -|
//! ```
//! Invalid, because the last read omits it again: the element is lost.
//! ```text
//! p1  |- add 1 -|
//! p2               |- read {1} -|   |- read {} -|
//! ```
//! An element is *known* from the completion of its ok add or of the first read that returned it,
//! whichever was earlier. Reads are ordered by invocation. A stable element was *stale* from the
//! time at which it was known to the invocation of the last read without it.
//!
//! An add with unknown outcome makes no element known. Possibly removed elements are not judged.
//!
//! Source: Jepsen's `set-full`, with reads in order of invocation.

use std::cell::LazyCell;

use rustc_hash::FxHashMap;
use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::sort::OrderBy;
use wrack_history::{
    Anomaly, Conflict, Judgement, Moment, Operation, Outcome, Settings, Value, duration,
};

use crate::explanation::Wording;
use crate::support::anomaly::anomaly_of;
use crate::support::deletes::undone;
use crate::support::shapes::doubt_misfits;
use crate::support::tally::{KeepFirst, Sizes, Tally, some_ids};
use crate::support::words::{done_at, of, short, within};
use crate::{Evidence, Guarantee, Judge, Names};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "SETFULL",
        name: "no lost set elements",
        doc: "Each element that was acknowledged, or returned by a read, is returned by every read \
              from some point on. No read returns an element twice, or one that no client \
              added. The last read returns no element that a `delete` has taken out.\n\n\
              An element is stable if all reads from some point on return it. It is lost if the \
              last reads omit it although it was known before they began. It is never read if the \
              reads prove nothing. The report counts these elements, and states for how long after \
              they were known stable elements were still omitted, and lost ones last omitted. With \
              `immediate`, a read that omits an element known before the read began is an anomaly \
              even if later reads return it: that is linearizability of single elements.\n\n\
              Typical causes of a violation: a write is acknowledged before it is replicated; \
              gossip without resynchronisation; a message is sent only once; a delivery is applied \
              twice.",
        parameters: &[ParameterInfo::flag(
            "immediate",
            false,
            "Whether reads must return an element as soon as it is known.",
        )],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let immediate = settings.flag("immediate").expect("it has a default");
    let mut tally = Tally::default();
    let mut stale_for = Sizes::new("time until stable", "ns");
    let mut lost_for = Sizes::new("time until lost", "ns");
    let recorded = evidence.as_recorded().map_or(&[][..], |recorded| &recorded.history.operations);
    let places: FxHashMap<u64, Moment> = recorded.iter().map(|one| (one.id, one.invoke)).collect();
    for operations in evidence.by_key().values() {
        let set = Set::of(operations, evidence.initial, &places);
        for read in &set.reads {
            judgement.examine("reads", 1);
            tally.look(read, false);
        }
        let adds = LazyCell::new(|| {
            FxHashMap::from_iter(
                set.elements.iter().map(|element| (&element.add.argument, element.add)),
            )
        });
        for (read, value, why) in &set.impossible {
            tally.look(read, true);
            let add = adds.get(value).copied();
            judgement.keep_first(
                impossible(evidence.names(), read, value, why),
                Conflict::new(*read, add),
            );
        }
        for read in set.reads.iter().take(if immediate { usize::MAX } else { 1 }) {
            if let Some(delete) = undone(operations, read).first() {
                let why = format!("although its delete was acknowledged at {}", done_at(delete));
                let anomaly = impossible(evidence.names(), read, &delete.argument, &why);
                judgement.keep_first(
                    Anomaly { operations: some_ids([*delete, *read]), ..anomaly },
                    Conflict::between(*read, *delete),
                );
            }
        }
        for element in &set.elements {
            judgement.examine("elements", 1);
            let status = element.status();
            judgement.examine(status.name(), 1);
            let stale = match status {
                ElementStatus::Lost { missed_ns } => {
                    lost_for.record(element.add, missed_ns);
                    true
                }
                ElementStatus::Stable { missed_ns } => {
                    stale_for.record(element.add, missed_ns);
                    judgement.examine("stale", u64::from(element.is_stale()));
                    immediate && element.is_stale()
                }
                _ => false,
            };
            tally.look(element.add, stale);
            if stale {
                judgement
                    .keep_first(element.anomaly(evidence.names(), &status), element.conflict());
            }
        }
    }
    doubt_misfits(&mut judgement, evidence);
    if evidence.history.operations.iter().any(|one| one.is_ok() && one.function == "contains") {
        judgement.doubt("this check covers only reads of the whole set, not `contains`");
    }
    conclude(&mut judgement);
    stale_for.tell(&mut judgement);
    lost_for.tell(&mut judgement);
    tally.tell(&mut judgement);
    judgement
}

fn conclude(judgement: &mut Judgement) {
    let seen = |what: &str| judgement.examined.get(what).copied().unwrap_or(0);
    let (stable, lost, stale) = (seen("stable"), seen("lost"), seen("stale"));
    let never = seen("never read");
    judgement.observed =
        Some(format!("{stable} stable, {lost} lost, {never} never read; {stale} were stale"));
    if stable == 0 && lost == 0 {
        judgement.doubt("no read proves that an element is stable or lost");
    }
}

/// The final state of an element. Times count from the moment at which it was known.
#[derive(Debug, PartialEq, Eq)]
enum ElementStatus {
    /// All later reads returned it.
    Stable { missed_ns: u64 },
    /// All later reads omitted it, at least until this time.
    Lost { missed_ns: u64 },
    /// The reads prove nothing.
    NeverRead,
    /// A remove may have deleted it.
    Removed,
}

impl ElementStatus {
    fn name(&self) -> &'static str {
        match self {
            Self::Stable { .. } => "stable",
            Self::Lost { .. } => "lost",
            Self::NeverRead => "never read",
            Self::Removed => "removed",
        }
    }
}

/// An element, its add, and the reads that determine its state.
struct Element<'a> {
    add: &'a Operation,
    known: Option<Moment>,
    /// The number of consecutive reads with it, counted back from the last read.
    streak: usize,
    last_found: Option<&'a Operation>,
    last_missed: Option<&'a Operation>,
    /// Whether a remove may have deleted it.
    removed: bool,
}

impl Element<'_> {
    fn status(&self) -> ElementStatus {
        let known_before = |read: &Operation| self.known.is_some_and(|known| known < read.invoke);
        let missed_ns = |read: &Operation| {
            self.known.map_or(0, |known| read.invoke.ns.saturating_sub(known.ns))
        };
        match self.last_missed {
            _ if self.removed => ElementStatus::Removed,
            Some(read) if self.streak == 0 && known_before(read) => {
                ElementStatus::Lost { missed_ns: missed_ns(read) }
            }
            _ if self.streak > 0 => {
                ElementStatus::Stable { missed_ns: self.last_missed.map_or(0, missed_ns) }
            }
            _ => ElementStatus::NeverRead,
        }
    }

    /// Whether a read that began after the element was known omitted it.
    fn is_stale(&self) -> bool {
        let (Some(known), Some(missed)) = (self.known, self.last_missed) else {
            return false;
        };
        known < missed.invoke
    }

    /// The read that omits the element, and its add. If the add was not acknowledged by then, a read that returned it.
    fn conflict(&self) -> Conflict {
        let read = self.last_missed.expect("a read omitted it");
        let seen = self.last_found.filter(|found| !self.add.precedes(read) && found.precedes(read));
        Conflict::between(read, seen.unwrap_or(self.add))
    }

    fn anomaly(&self, names: Names<'_>, status: &ElementStatus) -> Anomaly {
        let Self { add, last_found, last_missed, .. } = self;
        let read = last_missed.expect("a read omitted it");
        let element = short(&add.argument);
        let known = self.known.expect("the element was known");
        let (since, at) = (duration::seconds(known.ns), duration::seconds(read.invoke.ns));
        let later = match (status, last_found) {
            (ElementStatus::Lost { .. }, Some(found)) => {
                format!("was last returned to {} at {}", names.client(found), done_at(found))
            }
            (ElementStatus::Lost { .. }, None) => "was never returned".to_owned(),
            _ => "was returned only by later reads".to_owned(),
        };
        let client = names.client(read);
        let key = of(add);
        let kind = if matches!(status, ElementStatus::Lost { .. }) {
            "Lost element"
        } else {
            "Stale read"
        };
        let explanation = Wording::new(
            kind,
            format!(
                "{element} had been added by {since}, but was missing from {client}'s \
                 read{key} at {at}"
            ),
        )
        .with_proof(format!("it {later}"));
        let operations = some_ids([*add, read].into_iter().chain(*last_found));
        Anomaly { operations, ..anomaly_of(read, explanation) }
    }
}

fn impossible(names: Names<'_>, read: &Operation, value: &Value, why: &str) -> Anomaly {
    let client = names.client(read);
    let key = within(read);
    let at = done_at(read);
    anomaly_of(
        read,
        Wording::new(
            "Unexpected element",
            format!("{client} read {}{key} at {at}, {why}", short(value)),
        ),
    )
}

struct Set<'a> {
    elements: Vec<Element<'a>>,
    /// Ok reads, in reverse order of invocation.
    reads: Vec<&'a Operation>,
    /// Reads with an element that was returned twice or not added; the first one of each.
    impossible: Vec<(&'a Operation, &'a Value, &'static str)>,
}

impl<'a> Set<'a> {
    /// Goes back from the last read. An element stays in its streak as long as every read returns
    /// it; the first read without it is the last one that omits it. So the cost of a read is the
    /// number of its elements, not the number of omitted ones.
    ///
    /// `places` has the recorded invocations, if the operations have other times.
    fn of(
        operations: &[&'a Operation],
        initial: &'a Value,
        places: &FxHashMap<u64, Moment>,
    ) -> Self {
        let happened = || operations.iter().copied().filter(|one| one.outcome != Outcome::Fail);
        let mut numbers = FxHashMap::<&Value, u32>::default();
        let mut elements = Vec::<Element<'a>>::new();
        for add in happened().filter(|one| one.function == "add") {
            let next = elements.len() as u32;
            let number = *numbers.entry(&add.argument).or_insert(next);
            let known = add.is_ok().then_some(add.complete);
            match elements.get_mut(number as usize) {
                None => elements.push(Element {
                    add,
                    known,
                    streak: 0,
                    last_found: None,
                    last_missed: None,
                    removed: false,
                }),
                Some(element) => element.known = earlier(element.known, known),
            }
        }
        for remove in happened().filter(|one| wrack_guarantees::sequential::is_removal(one)) {
            if let Some(number) = numbers.get(&remove.argument) {
                elements[*number as usize].removed = true;
            }
        }
        let reads = happened().filter(|one| one.is_ok() && one.function == "read");
        let mut reads: Vec<&Operation> = reads.collect();
        reads.order_by(|read| places.get(&read.id));
        reads.reverse();
        let mut this = Self { elements, reads, impossible: Vec::new() };
        this.look_back(&numbers, initial.as_list().unwrap_or_default());
        this
    }

    fn look_back(&mut self, numbers: &FxHashMap<&Value, u32>, initial: &[Value]) {
        let mut seen_in = vec![usize::MAX; self.elements.len()];
        let mut initial_seen_in = vec![usize::MAX; initial.len()];
        for (back, &read) in self.reads.iter().enumerate() {
            let found = read.result.as_list().unwrap_or_default();
            let mut wrong = None;
            for value in found {
                let from_initial = initial.iter().position(|element| element == value);
                let Some(&number) = numbers.get(value) else {
                    let before = from_initial
                        .map(|place| std::mem::replace(&mut initial_seen_in[place], back));
                    match before {
                        None => _ = wrong.get_or_insert((read, value, "which no client added")),
                        Some(last) if last == back => {
                            _ = wrong.get_or_insert((read, value, "more than once"))
                        }
                        Some(_) => (),
                    }
                    continue;
                };
                if std::mem::replace(&mut seen_in[number as usize], back) == back {
                    wrong.get_or_insert((read, value, "more than once"));
                    continue;
                }
                let element = &mut self.elements[number as usize];
                if from_initial.is_none() && read.precedes(element.add) {
                    wrong.get_or_insert((read, value, "before any client added it"));
                }
                element.last_found.get_or_insert(read);
                element.known = earlier(element.known, Some(read.complete));
                element.streak += usize::from(element.streak == back);
            }
            self.impossible.extend(wrong);
        }
        for element in &mut self.elements {
            element.last_missed = self.reads.get(element.streak).copied();
        }
    }
}

/// The earlier of two moments, each of which may be unknown.
fn earlier(one: Option<Moment>, other: Option<Moment>) -> Option<Moment> {
    one.into_iter().chain(other).min()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wrack_history::{History, Operation, Setting, Settings};

    use super::GUARANTEE;
    use crate::support::story::history;

    fn observed(history: &str) -> String {
        GUARANTEE.on("set", history).judge().observed.unwrap()
    }

    #[test]
    fn an_element_read_before_its_add_or_twice_is_an_anomaly() {
        GUARANTEE
            .on("set", "p1 read k - 1..2 [1]\n p2 add k 1 3..4\n p1 read k - 5..6 [1]")
            .rejects(
                "Unexpected element: process 1 read 1 in k at 0.002 s, before any client added it",
            );
        let initial = wrack_history::Value::list([0.into()]);
        GUARANTEE
            .on("g-set", "p1 add k 5 1..2\n p1 read k - 3..4 [0,0,5]")
            .initial(initial)
            .rejects("Unexpected element: process 1 read 0 in k at 0.004 s, more than once");
    }

    #[test]
    fn an_element_that_is_found_late_is_stable_and_was_stale() {
        let history = "p1 add  k 1 10..20
                       p2 read k - 30..40 []
                       p2 read k - 50..60 [1]";
        GUARANTEE.on("set", history).accepts();
        assert_eq!(observed(history), "1 stable, 0 lost, 0 never read; 1 were stale");
        let judgement = GUARANTEE.on("set", history).judge();
        assert_eq!(judgement.distribution("time until stable").unwrap().max, 10_000_000);
        let immediate = Settings::default().with("immediate", Setting::Flag(true));
        GUARANTEE.on("set", history).settings(immediate).rejects(
            "Stale read: 1 had been added by 0.020 s, but was missing from process 2's read of k \
             at 0.030 s. Proof: it was returned only by later reads",
        );
    }

    #[test]
    fn an_element_that_the_last_reads_miss_is_lost() {
        let history = "p1 add  k 1 10..?
                       p2 read k - 30..40 [1]
                       p2 read k - 50..60 []";
        GUARANTEE.on("set", history).rejects(
            "Lost element: 1 had been added by 0.040 s, but was missing from process 2's read of \
             k at 0.050 s. Proof: it was last returned to process 2 at 0.040 s",
        );
        GUARANTEE.on("set", "p1 add k 1 10..20\n p2 read k - 30..40").rejects(
            "Lost element: 1 had been added by 0.020 s, but was missing from process 2's read of \
             k at 0.030 s. Proof: it was never returned",
        );
    }

    #[test]
    fn a_repeated_or_never_added_element_is_an_anomaly() {
        let rejected = |read: &str, why: &str| {
            let history = format!("p1 add k 1 10..20\n p2 read k - 30..40 {read}");
            GUARANTEE.on("set", &history).rejects(why);
        };
        rejected("[1,1]", "Unexpected element: process 2 read 1 in k at 0.040 s, more than once");
        rejected(
            "[1,7]",
            "Unexpected element: process 2 read 7 in k at 0.040 s, which no client added",
        );
        rejected(
            "[7]",
            "Unexpected element: process 2 read 7 in k at 0.040 s, which no client added",
        );
    }

    #[test]
    fn a_set_whose_reads_prove_nothing_is_unknown() {
        let history = "p1 add k 1 10..20\n p2 read k - 15..40";
        assert_eq!(observed(history), "0 stable, 0 lost, 1 never read; 0 were stale");
        GUARANTEE.on("set", history).doubts("no read proves that an element is stable or lost");
    }

    /// The literal definition: counts of stable, lost, never read and stale elements.
    fn status_counts(history: &History) -> [u64; 4] {
        let reads: Vec<&Operation> =
            history.operations.iter().filter(|one| one.function == "read").collect();
        let adds = history.operations.iter().filter(|one| one.function == "add");
        let mut counts = [0; 4];
        for add in adds {
            let holds = |read: &&&Operation| read.result.as_list().unwrap().contains(&add.argument);
            let ok = add.is_ok().then_some(add.complete);
            let found: Vec<&&Operation> = reads.iter().filter(holds).collect();
            let known = found.iter().map(|read| read.complete).chain(ok).min();
            let missing: Vec<&&Operation> = reads.iter().filter(|read| !holds(read)).collect();
            let last = |reads: &[&&Operation]| reads.iter().map(|read| read.invoke).max();
            let (last_found, last_missed) = (last(&found), last(&missing));
            let stable = last_found.is_some() && last_missed < last_found;
            let known_before = known.is_some_and(|known| last_missed.is_some_and(|at| known < at));
            let lost = known_before && last_missed > last_found;
            counts[0] += u64::from(stable);
            counts[1] += u64::from(lost);
            counts[2] += u64::from(!stable && !lost);
            counts[3] += u64::from(stable && known_before);
        }
        counts
    }

    proptest! {
        #![proptest_config(crate::cases(4_000))]

        #[test]
        fn one_backward_pass_agrees_with_a_comparison_of_all_reads(
            adds in prop::collection::vec((0..40u64, 0..20u64, any::<bool>()), 1..5),
            reads in prop::collection::vec((0..60u64, 0..9u64, 0..16u8), 0..7),
        ) {
            let mut text = String::new();
            for (value, (begin, length, ok)) in (1..).zip(&adds) {
                let (end, outcome) = (begin + length + 1, if *ok { "" } else { "info" });
                text += &format!("p{value} add k {value} {begin}..{end} {outcome}\n");
            }
            for (process, (begin, length, held)) in (20..).zip(&reads) {
                let held = (1..=adds.len()).filter(|value| held >> (value - 1) & 1 == 1);
                let held: Vec<String> = held.map(|value| value.to_string()).collect();
                let (end, held) = (begin + length + 1, held.join(","));
                text += &format!("p{process} read k - {begin}..{end} [{held}]\n");
            }
            let history = history(&text);
            let [stable, lost, never, stale] = status_counts(&history);
            let is_early = |read: &Operation| history.operations.iter().any(|add| {
                let found = read.result.as_list().unwrap_or_default();
                add.function == "add" && read.precedes(add) && found.contains(&add.argument)
            });
            let early = history.operations.iter().any(is_early);
            let expected =
                format!("{stable} stable, {lost} lost, {never} never read; {stale} were stale");
            let judgement = GUARANTEE.on("set", &text).judge();
            let observed = judgement.observed.unwrap();
            prop_assert!(observed.starts_with(&expected), "{} {}", observed, text);
            prop_assert_eq!(!judgement.anomalies.is_empty(), lost > 0 || early);
        }
    }
}
