//! Judges a recorded history whose times order the operations of different clients only roughly.
//!
//! A client is a session. The order of its operations is certain. Operations of different clients
//! are ordered only if one ends more than twice the error of the clocks before the other begins.
//! ```text
//! client 1  |- a -|- b -|     a precedes b, and c precedes d,
//! client 2  |- c -|- d -|     but neither a precedes d nor c precedes b
//! ```
//! No intervals have this order, and checkers read intervals. A guarantee holds iff it holds for
//! some true times, so the checkers get other [`events`] than the recorded ones:
//!
//! | history | its order | proves |
//! |---|---|---|
//! | *exact*: each client has a clock of its own | contains the certain one | valid |
//! | *loose*: each operation is extended | is part of the certain one | invalid |
//! | *seen by a client*: that client is exact, all others are loose | is part of it | invalid |
//!
//! | guarantee | what decides |
//! |---|---|
//! | RYW, MR, MW, WFR, CAUS, SEQ | an exact history, because they compare no clocks |
//! | isolation levels | the loose history, because they add the order of sessions themselves |
//! | LIN, DELTA of plain registers | the histories above, else a [`search`] in the certain order |
//! | those [around one operation](profile::Profile::is_around_one) | the loose history and those seen by each client |
//! | any other | the histories above, else the verdict is unknown |

mod events;
mod search;
#[cfg(test)]
mod tests;
mod transactions;
mod walk;

use std::collections::BTreeSet;

use wrack_history::{Anomaly, History, Judgement, Operation, Settings, Verdict, duration};

use crate::explanation::Wording;
use crate::isolation::is_level;
use crate::support::anomaly::{anomaly_among, conflict_among};
use crate::support::changes::Kind;
use crate::support::words::list;
use crate::{Code, Evidence, Guarantee, Levels, levels_beside, profile, sessions};
use events::{Clock, Events};
use search::{Answer, Certain};

/// The bound of operations in all histories that are seen by clients, for one guarantee.
const SEEN_MAX: usize = 1 << 22;
/// The bounds of further exact histories for one guarantee, and of the operations in all of them.
const TRIALS_MAX: usize = 243;
const TRIED_MAX: usize = 1 << 16;

/// What the times prove about operations of different sessions.
#[derive(Clone, Copy, Default)]
pub(crate) struct Clocks {
    /// The largest difference between the clocks of two sessions; `None` if the order of all events
    /// is certain.
    pub gap_ns: Option<u64>,
}

impl Clocks {
    /// Whether one operation certainly completed before the other was invoked.
    pub fn precedes(self, one: &Operation, other: &Operation) -> bool {
        one.session == other.session && one.precedes(other) || self.is_over(one, other)
    }

    /// The same by their times alone.
    pub fn is_over(self, one: &Operation, other: &Operation) -> bool {
        let is_apart = |gap_ns| one.complete.ns.saturating_add(gap_ns) < other.invoke.ns;
        one.precedes(other) && self.gap_ns.is_none_or(is_apart)
    }
}

/// A recorded history, and what is certain about its order.
pub struct Timing<'e, 'a> {
    evidence: &'e Evidence<'a>,
    /// `None` if the recorded order is the certain one.
    rough: Option<Rough<'e, 'a>>,
}

impl<'e, 'a> Timing<'e, 'a> {
    /// `error_ns` is the largest error of a clock; `None` if all clients had the same clock.
    pub fn of(evidence: &'e Evidence<'a>, error_ns: Option<u64>) -> Self {
        let has_ties = events::has_ties(&evidence.history.operations);
        let rough = (has_ties || error_ns.is_some()).then(|| {
            // A lock measures from the invocation, which therefore must not be cut off at 0.
            let error_ns = error_ns.unwrap_or(0);
            let start_ns = if evidence.model == "lock" { error_ns.saturating_mul(2) } else { 0 };
            let events = Events::of(evidence.history, has_ties, start_ns);
            let exact = events.timed(|_| Clock::Exact { ahead_ns: 0, turn: 0 });
            Rough { evidence, error_ns, start_ns, events, exact }
        });
        Self { evidence, rough }
    }

    /// Judges several guarantees, as [`crate::judge_together`] does.
    pub fn judge_together<'s>(
        &'s self,
        asked: &'s [(&Guarantee, Settings)],
    ) -> Box<dyn Iterator<Item = Judgement> + 's> {
        let Some(rough) = &self.rough else {
            return Box::new(crate::judge_together(self.evidence, asked));
        };
        let codes = asked.iter().map(|(guarantee, settings)| (guarantee.info.code, settings));
        let codes: Vec<_> = codes.filter(|(code, _)| sessions::is_one(code)).collect();
        let mut of_sessions = None;
        Box::new(asked.iter().map(move |(guarantee, settings)| {
            if !sessions::is_one(guarantee.info.code) {
                return rough.judge(guarantee, settings);
            }
            let judged = of_sessions.get_or_insert_with(|| {
                let (exact, gap_ns) =
                    (rough.evidence.with_history(&rough.exact), Some(rough.gap_ns()));
                sessions::judge_apart(&exact, &codes, gap_ns).into_iter()
            });
            judged.next().expect("each has its judgement")
        }))
    }

    /// Judges isolation levels, as [`levels_beside`] does.
    pub fn levels(&self, only: Option<&str>, ignored: &[&str]) -> Levels {
        // The more the times order, the less has to be searched.
        let exact = self.rough.as_ref().map(|rough| rough.evidence.with_history(&rough.exact));
        let holds = |levels: &Levels| levels.judgements.iter().all(is_valid);
        let levels = exact.map(|exact| levels_beside(&exact, only, ignored)).filter(holds);
        let mut levels =
            levels.unwrap_or_else(|| self.loosely(|loose| levels_beside(loose, only, ignored)));
        if let Some(rough) = &self.rough {
            levels.judgements.iter_mut().for_each(|one| rough.explain_times(one, None));
        }
        levels
    }

    /// Calls `look` with a history in which only certain orders hold, though not all of them.
    pub fn loosely<T>(&self, look: impl FnOnce(&Evidence<'_>) -> T) -> T {
        match &self.rough {
            Some(rough) => look(&rough.evidence.with_history(&rough.loose())),
            None => look(self.evidence),
        }
    }
}

/// A history whose recorded order is not the certain one.
struct Rough<'e, 'a> {
    evidence: &'e Evidence<'a>,
    error_ns: u64,
    /// The offset that is added to every time.
    start_ns: u64,
    events: Events<'a>,
    /// The history if all clocks were right.
    exact: History,
}

impl Rough<'_, '_> {
    /// The largest difference between two clocks.
    fn gap_ns(&self) -> u64 {
        self.error_ns.saturating_mul(2)
    }

    fn loose(&self) -> History {
        self.events.timed(|_| Clock::Loose { error_ns: self.error_ns })
    }

    fn seen_by(&self, client: u32) -> History {
        self.events.timed(|session| match session == client {
            true => Clock::Exact { ahead_ns: 0, turn: 0 },
            false => Clock::Loose { error_ns: self.gap_ns() },
        })
    }

    /// An exact history. The digits of `trial` in base 3 set the clocks and the turns of clients.
    fn tried(&self, trial: usize, clients: &[u32]) -> History {
        self.events.timed(|session| {
            let place = clients.partition_point(|client| *client < session) as u32;
            let turn = trial as u32 / 3_u32.pow(place % TRIALS_MAX.ilog(3)) % 3;
            Clock::Exact { ahead_ns: self.error_ns.saturating_mul(turn.into()), turn }
        })
    }

    fn judge(&self, guarantee: &Guarantee, settings: &Settings) -> Judgement {
        let judge =
            |history: &History| guarantee.judge(&self.evidence.with_times(history), settings);
        let code = guarantee.info.code;
        let mut exact = judge(&self.exact);
        if is_valid(&exact) || !profile(code).compares_clocks {
            self.explain_start(&mut exact);
            return exact;
        }
        let history = self.loose();
        let mut loose = judge(&history);
        if loose.verdict == Verdict::Invalid || is_level(code) {
            self.explain_times(&mut loose, None);
            return measured_as(loose, &exact);
        }
        let is_atomic =
            code == Code::Lin || code == Code::Delta && Kind::of(self.evidence).is_none();
        let is_searched = is_valid(&loose) && is_atomic;
        let answer = is_searched.then(|| self.search(&history, &loose, &exact));
        if answer == Some(Answer::Order) {
            let algorithm = Some("search in the order of clients".to_owned());
            return Judgement { algorithm, observed: None, ..loose };
        }
        // Elements of a set that are removed again involve a second client.
        let is_set_lost = code == Code::Lost && self.evidence.model == "set";
        let is_around_one = is_valid(&loose) && profile(code).is_around_one && !is_set_lost;
        let (clients, size) = (self.clients(), self.exact.operations.len().max(1));
        let asks_all = is_around_one || matches!(answer, Some(Answer::Unknown(_)));
        let asks_all = asks_all && clients.len() * size <= SEEN_MAX;
        let seeing = if asks_all { clients.clone() } else { self.suspects(&exact) };
        let mut is_seen_by_all = is_around_one && asks_all;
        for client in seeing {
            let mut seen = judge(&self.seen_by(client));
            if seen.verdict == Verdict::Invalid {
                self.explain_times(&mut seen, Some(client));
                return measured_as(seen, &exact);
            }
            is_seen_by_all &= is_valid(&seen);
        }
        match answer {
            Some(Answer::Stuck(operations)) => self.contradict(&mut loose, &operations),
            _ if is_seen_by_all || !is_valid(&loose) => (),
            _ => {
                let trials = 1..TRIALS_MAX.min(TRIED_MAX / size);
                let mut tried = trials.map(|trial| judge(&self.tried(trial, &clients)));
                if let Some(valid) = tried.find(is_valid) {
                    return valid;
                }
                loose.keys.clear();
                loose.doubt(self.undecided(&exact, answer));
            }
        }
        measured_as(loose, &exact)
    }

    /// Says in each proof how its times differ from the recorded ones. If `client` is set, only the
    /// other clients' operations were extended.
    fn explain_times(&self, judgement: &mut Judgement, client: Option<u32>) {
        if self.error_ns == 0 {
            return;
        }
        let own = client
            .and_then(|client| self.exact.operations.iter().find(|one| one.session == client));
        let clause = match own {
            Some(own) => format!(
                "times follow the clock of {}, with the operations of other clients \
                 extended by {} at both ends to allow for clock error",
                self.evidence.names().client(own),
                duration::format(self.gap_ns())
            ),
            None => format!(
                "times allow for clock error, with each operation extended by {} at both ends",
                duration::format(self.error_ns)
            ),
        };
        extend_proofs(judgement, &clause);
        for anomaly in &mut judgement.anomalies {
            if judgement.bound.is_some() {
                anomaly.explanation += ", after allowing for clock error";
            }
            anomaly.at_ns = self.recorded_time(anomaly, client).or(anomaly.at_ns);
        }
        self.explain_start(judgement);
    }

    /// The recorded end of the operation that revealed an anomaly. Reports draw the recorded times.
    fn recorded_time(&self, anomaly: &Anomaly, client: Option<u32>) -> Option<u64> {
        let is_revealing = |operation: &&Operation| {
            let extension_ns = match client {
                Some(client) if client == operation.session => 0,
                Some(_) => self.gap_ns(),
                None => self.error_ns,
            };
            let shift_ns = extension_ns.saturating_add(self.start_ns);
            anomaly.at_ns == Some(operation.complete.ns.saturating_add(shift_ns))
        };
        let history = self.evidence.history;
        let mut operations = anomaly.operations.iter().filter_map(|id| history.operation(*id));
        operations.find(is_revealing).map(|operation| operation.complete.ns)
    }

    fn explain_start(&self, judgement: &mut Judgement) {
        if self.start_ns > 0 {
            let start = duration::format(self.start_ns);
            extend_proofs(judgement, &format!("{start} is added to every recorded time"));
        }
    }

    /// Decides LIN, or DELTA with the bound of its judgement, in the certain order.
    fn search(&self, history: &History, loose: &Judgement, exact: &Judgement) -> Answer {
        let bound = loose.bound.as_deref().filter(|_| loose.code == Code::Delta);
        let earlier_ns = bound.map(|bound| duration::parse(bound).expect("it was formatted"));
        if earlier_ns.is_none()
            && let Some(answer) =
                transactions::decide(&self.evidence.with_history(history), &self.exact)
        {
            return answer;
        }
        let certain = Certain { gap_ns: self.gap_ns(), earlier_ns };
        let (evidence, loose) = (self.evidence.with_history(&self.exact), &history.operations);
        let of_all = search::search(&evidence, loose, certain, None);
        if !matches!(of_all, Answer::Unknown(_)) {
            return of_all;
        }
        // One key can contradict the order, but orders of single keys need not fit together.
        let keys: BTreeSet<_> = exact.anomalies.iter().filter_map(|one| one.key.as_ref()).collect();
        let evidence = Evidence { states_max: evidence.states_max / 10, ..evidence };
        let keys = keys.into_iter().filter(|_| evidence.by_key().len() > 1);
        let mut of_keys = keys.map(|key| search::search(&evidence, loose, certain, Some(key)));
        of_keys.find(|answer| matches!(answer, Answer::Stuck(_))).unwrap_or(of_all)
    }

    /// All clients, sorted.
    fn clients(&self) -> Vec<u32> {
        let sessions = self.exact.operations.iter().map(|operation| operation.session);
        sessions.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// The first clients that take part in the anomalies.
    fn suspects(&self, judgement: &Judgement) -> Vec<u32> {
        const SUSPECTS_MAX: usize = 8;
        let ids = judgement.anomalies.iter().flat_map(|anomaly| anomaly.operations.iter().rev());
        let mut suspects = Vec::new();
        for operation in ids.filter_map(|id| self.evidence.history.operation(*id)) {
            if suspects.len() < SUSPECTS_MAX && !suspects.contains(&operation.session) {
                suspects.push(operation.session);
            }
        }
        suspects
    }

    fn contradict(&self, judgement: &mut Judgement, ids: &[u64]) {
        let recorded = ids.iter().filter_map(|id| self.evidence.history.operation(*id));
        let operations: Vec<&Operation> = recorded.collect();
        let told: Vec<String> =
            operations.iter().map(|operation| self.evidence.names().told(operation)).collect();
        judgement.keys.clear();
        judgement.algorithm = Some("search in the order of clients".to_owned());
        let explanation = Wording::new(
            "Impossible order",
            "no order of the operations fits both their timestamps and each client's own \
                 order",
        )
        .with_proof(format!("it fails where {}", list(&told)));
        judgement
            .contradict_with(anomaly_among(&operations, explanation), conflict_among(&operations));
    }

    /// Why neither verdict is proven.
    fn undecided(&self, exact: &Judgement, answer: Option<Answer>) -> String {
        let open = match self.error_ns {
            0 => "equal times leave".to_owned(),
            error_ns => format!("a clock error of {} leaves", duration::format(error_ns)),
        };
        let search = match answer {
            Some(Answer::Unknown(reason)) => format!(" ({reason})"),
            _ => String::new(),
        };
        let first = exact.anomalies.first().map(Anomaly::headline);
        let first = first.or_else(|| exact.reason.clone()).unwrap_or_default();
        format!(
            "{open} the order between clients uncertain, and Wrack found no order that satisfies \
             the guarantee{search}; with the recorded times: {first}"
        )
    }
}

fn extend_proofs(judgement: &mut Judgement, clause: &str) {
    for anomaly in &mut judgement.anomalies {
        anomaly.extend_proof(clause);
    }
}

fn is_valid(judgement: &Judgement) -> bool {
    judgement.verdict == Verdict::Valid
}

/// Reports the staleness at the recorded times, because extended operations can understate it.
fn measured_as(mut judgement: Judgement, exact: &Judgement) -> Judgement {
    if matches!(Code::of(&judgement.code), Code::Delta | Code::Stale)
        && judgement.observed != exact.observed
    {
        judgement.observed =
            exact.observed.as_ref().map(|observed| format!("at the recorded times: {observed}"));
        judgement.margin = None;
    }
    judgement
}
