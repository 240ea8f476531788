//! Session guarantees for sets, counters and registers with concurrent values.
//!
//! A session learns changes instead of versions: its own acknowledged ones, or those that its reads
//! *prove*, because nothing explains the read without them. A read that owes changes needs an
//! explanation with all of them. For MR the changes must also suffice to lead from each read to the
//! next. Changes that can replace each other prove less, so this finds no false violations.

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_history::sort::OrderBy;
use wrack_history::{Anomaly, Conflict, Judgement, Operation};

use super::{Knows, OwedBy, Rule, unplaced};
use crate::Names;
use crate::consistency::staleness::told;
use crate::explanation::Wording;
use crate::support::anomaly::anomaly_of;
use crate::support::changes::{Object, Read, Rules, Session, Unplaced};
use crate::support::tally::{KeepFirst, Tally, some_ids};
use crate::support::words::{done_at, short};

/// A change that a session has learned.
#[derive(Clone, Copy)]
struct Lesson<'a> {
    object: usize,
    change: usize,
    /// The operation of the session that made or proved it.
    origin: &'a Operation,
}

/// What one session has done.
#[derive(Default)]
struct Record<'a> {
    /// With their objects, in order of invocation.
    reads: Vec<(usize, Read<'a>)>,
    /// Its acknowledged changes, and those that its reads proved, each in order of completion.
    made: Vec<Lesson<'a>>,
    proven: Vec<Lesson<'a>>,
}

impl<'a> Record<'a> {
    fn lessons(&self, knows: Knows) -> &[Lesson<'a>] {
        match knows {
            Knows::Writes => &self.made,
            Knows::Reads => &self.proven,
        }
    }
}

/// The objects of a history, and its sessions.
pub(super) struct Merged<'o, 'a> {
    names: Names<'a>,
    objects: Vec<(&'o Object<'a>, Box<dyn Rules + 'o>)>,
    sessions: FxHashMap<u32, Record<'a>>,
    unplaced: Vec<(&'a Operation, Unplaced)>,
    /// The numbers of keys and reads.
    counts: [usize; 2],
}

impl<'o, 'a> Merged<'o, 'a> {
    pub fn of(names: Names<'a>, keys: &'o [Vec<Object<'a>>]) -> Self {
        let objects = keys.iter().flatten().map(|object| (object, object.rules())).collect();
        let counts = [keys.len(), keys.iter().map(|parts| parts[0].reads.len()).sum()];
        let mut merged =
            Self { names, objects, sessions: FxHashMap::default(), unplaced: Vec::new(), counts };
        (0..merged.objects.len()).for_each(|object| merged.record(object));
        for Record { reads, made, proven } in merged.sessions.values_mut() {
            reads.order_by(|(_, read)| read.operation.invoke);
            made.order_by(|lesson| lesson.origin.complete);
            proven.order_by(|lesson| lesson.origin.complete);
        }
        merged
    }

    fn record(&mut self, number: usize) {
        let (object, rules) = &self.objects[number];
        let lesson = |change, origin| Lesson { object: number, change, origin };
        for (position, change) in object.changes.iter().enumerate() {
            let record = self.sessions.entry(change.operation.session).or_default();
            record
                .made
                .extend(change.is_acknowledged().then(|| lesson(position, change.operation)));
        }
        let mut known = FxHashSet::default();
        for read in &object.reads {
            let Operation { session, .. } = *read.operation;
            let record = self.sessions.entry(session).or_default();
            let proven =
                rules.proven(read).map_err(|why| self.unplaced.push((read.operation, why)));
            record.reads.push((number, *read));
            for proven in proven.into_iter().flatten() {
                let new =
                    proven.iter().rev().take_while(|change| known.insert((session, **change)));
                record.proven.extend(new.map(|change| lesson(*change, read.operation)));
            }
        }
    }

    pub fn judge(&self, judgement: &mut Judgement, rule: Rule) {
        let [keys, reads] = self.counts;
        judgement.examine("keys", keys as u64);
        judgement.examine("reads", reads as u64);
        if reads == 0 {
            judgement.doubt("no read succeeded");
        }
        let mut found =
            Findings { judgement, tally: Tally::default(), broken: FxHashMap::default(), count: 0 };
        self.unplaced.iter().for_each(|(read, why)| found.unplaced(self.names, read, why));
        let mut sessions: Vec<_> = self.sessions.iter().collect();
        sessions.order_by(|(session, _)| **session);
        for (_, record) in sessions {
            Walk::new(self, rule, record).judge(&mut found);
        }
        let Findings { judgement, tally, broken, count } = found;
        let mut broken = Vec::from_iter(broken.into_values());
        broken.sort_by(|(one, _), (other, _)| one.operations.cmp(&other.operations));
        broken.into_iter().for_each(|(anomaly, conflict)| judgement.keep_first(anomaly, conflict));
        judgement.observed = Some(format!("{count} reads that lack a change"));
        tally.tell(judgement);
    }
}

/// The violations of one guarantee.
struct Findings<'j, 'a> {
    judgement: &'j mut Judgement,
    tally: Tally<'a>,
    /// The first anomaly of each key.
    broken: FxHashMap<&'a str, (Anomaly, Conflict)>,
    count: usize,
}

impl<'a> Findings<'_, 'a> {
    fn unplaced(&mut self, names: Names<'_>, read: &'a Operation, why: &Unplaced) {
        match why {
            Unplaced::Impossible(why) => self.contradict(read, None, || unplaced(names, read, why)),
            Unplaced::Undecided(why) => self.judgement.doubt(told(names, read, why)),
        }
    }

    fn contradict(
        &mut self,
        read: &'a Operation,
        missed: Option<&Operation>,
        anomaly: impl Fn() -> Anomaly,
    ) {
        self.judgement.census.note_operation(read.id);
        self.count += 1;
        self.tally.look(read, true);
        let first = self.broken.get(read.key.as_str());
        if first.is_none_or(|(first, _)| first.at_ns > Some(read.complete.ns)) {
            self.broken.insert(&read.key, (anomaly(), Conflict::new(read, missed)));
        }
    }
}

/// Why a session owes a change.
#[derive(Clone, Copy)]
struct Debt<'a> {
    lesson: Lesson<'a>,
    /// If it is the lesson of another session: the read that proved a later change of that session,
    /// and that change.
    followed: Option<(&'a Operation, &'a Operation)>,
}

/// What one session owes of one object.
struct Account<'m, 'a> {
    session: Box<dyn Session + 'm>,
    debts: FxHashMap<usize, Debt<'a>>,
    /// The changes that `session` does not have yet.
    new: Vec<usize>,
    last_read: Option<&'a Operation>,
}

/// One pass over the reads of a session.
struct Walk<'m, 'o, 'a> {
    all: &'m Merged<'o, 'a>,
    rule: Rule,
    record: &'m Record<'a>,
    accounts: FxHashMap<usize, Account<'m, 'a>>,
    /// The number of its own lessons that count already.
    learned: usize,
    /// By session: how many of its lessons this session has taken over.
    taken: FxHashMap<u32, usize>,
}

impl<'m, 'o, 'a> Walk<'m, 'o, 'a> {
    fn new(all: &'m Merged<'o, 'a>, rule: Rule, record: &'m Record<'a>) -> Self {
        Self {
            all,
            rule,
            record,
            accounts: FxHashMap::default(),
            learned: 0,
            taken: FxHashMap::default(),
        }
    }

    fn judge(mut self, found: &mut Findings<'_, 'a>) {
        let reads = &self.record.reads;
        for (place, (object, read)) in reads.iter().enumerate() {
            let mut later = reads[place..].iter().map(|(_, later)| later.operation);
            let next = later.find(|later| later.id != read.operation.id);
            self.learn(read.operation, next.is_none_or(|next| read.operation.precedes(next)));
            found.tally.look(read.operation, false);
            match self.lacked(*object, read) {
                Ok(Some(debt)) => {
                    found.contradict(read.operation, Some(debt.lesson.origin), || {
                        self.anomaly(read.operation, debt)
                    });
                }
                Ok(None) => self.follow_on(*object, read, found),
                Err(Unplaced::Impossible(_)) => (),
                Err(why) => found.unplaced(self.all.names, read.operation, &why),
            }
        }
    }

    /// Takes the lessons that count for a read. The changes that it proves bind the read itself,
    /// unless that would also bind another read that overlaps it.
    fn learn(&mut self, read: &Operation, is_alone: bool) {
        let follows = self.rule.owed_by == OwedBy::Followers;
        let lessons = self.record.lessons(if follows { Knows::Reads } else { self.rule.knows });
        let counts = |lesson: &&Lesson<'_>| {
            lesson.origin.precedes(read) || follows && is_alone && lesson.origin.id == read.id
        };
        for lesson in lessons[self.learned..].iter().take_while(counts) {
            self.learned += 1;
            match follows {
                true => self.take_over(*lesson),
                false => self.owe(Debt { lesson: *lesson, followed: None }),
            }
        }
    }

    /// A read has proven a change: takes over what its session had learned when it invoked it.
    fn take_over(&mut self, proven: Lesson<'a>) {
        let change = self.all.objects[proven.object].0.changes[proven.change].operation;
        if self.rule.knows == Knows::Writes && !change.is_ok() {
            return;
        }
        let lessons = self.all.sessions[&change.session].lessons(self.rule.knows);
        let carried = lessons.partition_point(|lesson| lesson.origin.precedes(change));
        let taken = self.taken.entry(change.session).or_default();
        let new = std::mem::replace(taken, carried.max(*taken)).min(carried)..carried;
        for lesson in &lessons[new] {
            self.owe(Debt { lesson: *lesson, followed: Some((proven.origin, change)) });
        }
    }

    fn account(&mut self, object: usize) -> &mut Account<'m, 'a> {
        self.accounts.entry(object).or_insert_with(|| Account {
            session: self.all.objects[object].1.session(),
            debts: FxHashMap::default(),
            new: Vec::new(),
            last_read: None,
        })
    }

    fn owe(&mut self, debt: Debt<'a>) {
        let (account, change) = (self.account(debt.lesson.object), debt.lesson.change);
        account.debts.entry(change).or_insert_with(|| {
            account.new.push(change);
            debt
        });
    }

    fn lacked(&mut self, number: usize, read: &Read<'a>) -> Result<Option<Debt<'a>>, Unplaced> {
        let (object, account) = (self.all.objects[number].0, self.account(number));
        let has_begun = |change: &mut usize| {
            !object.sight.clocks.precedes(read.operation, object.changes[*change].operation)
        };
        account.new.extract_if(.., has_begun).for_each(|change| account.session.owe(change));
        let lacked = match account.new.first() {
            Some(later) => Some(*later),
            None => account.session.lacked(read)?,
        };
        Ok(lacked.map(|change| account.debts[&change]))
    }

    /// For MR, compares a read with the earlier ones.
    fn follow_on(&mut self, object: usize, read: &Read<'a>, found: &mut Findings<'_, 'a>) {
        let is_monotonic = (self.rule.knows, self.rule.owed_by) == (Knows::Reads, OwedBy::Reads);
        let names = self.all.names;
        let (account, operation) = (self.account(object), read.operation);
        if !is_monotonic || account.last_read.is_some_and(|last| !last.precedes(operation)) {
            return;
        }
        match (account.session.goes_back(read), account.last_read) {
            (true, Some(last)) => found.contradict(operation, Some(last), || {
                let (what, at) = (short(&last.result), done_at(last));
                let explanation = Wording::new(
                    "Read went backwards",
                    format!("{} after it had already read {what}", names.sentence(operation)),
                )
                .with_proof(format!(
                    "the earlier read was at {at}, and no later changes lead from that \
                         value to this one"
                ));
                Anomaly {
                    operations: some_ids([last, operation]),
                    ..anomaly_of(operation, explanation)
                }
            }),
            _ => account.last_read = Some(operation),
        }
    }

    fn anomaly(&self, read: &Operation, Debt { lesson, followed }: Debt<'_>) -> Anomaly {
        let object = self.all.objects[lesson.object].0;
        let (change, at) = (&object.changes[lesson.change], done_at(lesson.origin));
        let learned = match self.rule.knows {
            Knows::Writes => format!("had made that change at {at}"),
            Knows::Reads => format!("had read that change at {at}"),
        };
        let why = match followed {
            None => format!("its session {learned}"),
            Some((proof, later)) => format!(
                "its session read the effect of {} at {}, whose session {learned}",
                self.all.names.keyed(later),
                done_at(proof),
            ),
        };
        let followed = followed.into_iter().flat_map(<[_; 2]>::from);
        Anomaly {
            operations: some_ids(
                [change.operation, lesson.origin, read].into_iter().chain(followed),
            ),
            ..anomaly_of(
                read,
                Wording::new(
                    super::kind(self.rule.code),
                    format!("{}, which {}", self.all.names.sentence(read), object.lack(change)),
                )
                .with_proof(format!("the read was at {}, but {why}", done_at(read))),
            )
        }
    }
}
