//! LOG, entry by entry: the checks of [`crate::objects::log`] while operations arrive.
//!
//! A conflict, a duplicate, a phantom, a reordered and a skipped entry are reported when the last
//! operation that proves them completes. For this purpose, the checker keeps the offsets that a
//! poll passed over. An entry that another operation shows there later proves the gap. A lost entry
//! is reported only at the end, because another reader may still find it.
//!
//! Memory: appends that no read has found yet, and the entries at the last offsets of each log. For
//! older entries, the checker knows that their values were appended ([`super::written`]), but not
//! their offsets. If a process receives one of them again or polls from there, the result is
//! inconclusive.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;
use wrack_history::duration::seconds;
use wrack_history::{Anomaly, Operation, Outcome, SmolStr, Value};

use super::written::Written;
use super::{Note, Online, anomaly};
use crate::explanation::PROOF;
use crate::objects::log::polls::{Begun, Consumers, Entry, Furthest, Handed, entries, first_asked};
use crate::objects::log::{is_append, is_whole, name};
use crate::support::anomaly::named_key;
use crate::support::shapes::{fits, misfit};
use crate::support::words::{done_at, noun, short};

/// The number of entries of a log at which the older half of them is forgotten.
const ENTRIES_MAX: usize = 1 << 16;
/// The number of offsets that are checked after the last one of a poll, as in [`crate::objects::log`].
const PASSED_MAX: i64 = 1_000;
const GAPS_MAX: usize = 1_024;

pub(super) struct Logs {
    initial: Vec<Value>,
    entries_max: usize,
    keys: FxHashMap<SmolStr, Log>,
    /// The position of each process in each log: an offset, and when the process received it.
    reached: FxHashMap<(u32, SmolStr), (i64, Note, u64)>,
    consumers: Consumers<SmolStr>,
    /// Values of entries that were forgotten, of all logs.
    forgotten: Written,
    forgot: bool,
    doubt: Option<String>,
}

#[derive(Default)]
struct Log {
    at: BTreeMap<i64, (Value, Note)>,
    values: FxHashMap<Value, Appended>,
    /// Offsets that polls passed over: the first one, the one after the last, and the poll.
    gaps: Vec<(i64, i64, Note)>,
    furthest: Furthest<Note>,
    /// The last read of the whole log: its invocation and its operation.
    whole: Option<(u64, Note)>,
    /// Entries up to this offset are forgotten.
    upto: Option<i64>,
}

#[derive(Default)]
struct Appended {
    /// How many of them may have taken effect.
    times: u32,
    /// Ok ones: when they completed, the offset that they returned, and the operation.
    told: Vec<(u64, Option<i64>, Note)>,
    found: Option<Note>,
    /// Whether an earlier append of it may have been found and then forgotten.
    again: bool,
    /// The first known offset, and a different one.
    place: Option<(i64, Note)>,
    other: Option<(i64, Note)>,
}

/// An explanation, and the other operations that prove it.
type Broken = (String, Vec<u64>);

impl Logs {
    pub fn new(initial: &Value) -> Self {
        let initial = initial.as_list().unwrap_or_default().to_vec();
        let (keys, reached, consumers, forgotten) = Default::default();
        let (entries_max, forgot, doubt) = (ENTRIES_MAX, false, None);
        Self { initial, entries_max, keys, reached, consumers, forgotten, forgot, doubt }
    }

    #[cfg(test)]
    pub fn holding(initial: &Value, entries_max: usize) -> Self {
        Self { entries_max, ..Self::new(initial) }
    }

    fn append(&mut self, append: &Operation) -> Result<(), Broken> {
        let log = self.keys.get_mut(&append.key).expect("it was invoked");
        let (note, value) = (Note::of(append), &append.argument);
        let offset = append.result.as_integer();
        let Some(appended) = log.values.get_mut(value) else { return Ok(()) };
        match append.outcome {
            Outcome::Info => Ok(()),
            Outcome::Ok => {
                appended.told.push((append.complete.index, offset, note));
                offset.map_or(Ok(()), |offset| self.learn(&append.key, offset, value, note))
            }
            Outcome::Fail => {
                appended.times -= 1;
                if appended.times == 0 && appended.told.is_empty() && appended.found.is_none() {
                    log.values.remove(value);
                    if self.forgot {
                        // Dense integers take little memory.
                        self.forgotten.insert(value);
                    }
                    return Ok(());
                }
                if let (0, Some(found), false) =
                    (appended.times, appended.found, self.initial.contains(value))
                {
                    let why = format!(
                        "Phantom entry: {} to {} failed at {}, but process {} had received {} at {}",
                        noun(append),
                        name(&append.key),
                        done_at(append),
                        found.process,
                        short(value),
                        seconds(found.ns)
                    );
                    return Err((why, vec![found.id]));
                }
                appended.is_once(&append.key, value)
            }
        }
    }

    /// Records that an operation showed an entry at an offset.
    fn learn(&mut self, key: &SmolStr, at: i64, value: &Value, by: Note) -> Result<(), Broken> {
        let log = self.keys.entry(key.clone()).or_default();
        if log.upto.is_some_and(|upto| at <= upto) {
            let why = || format!("offset {at} of {} was forgotten", name(key));
            self.doubt.get_or_insert_with(why);
            return Ok(());
        }
        let (process, when) = (by.process, seconds(by.ns));
        if let Some((known, before)) = log.at.get(&at) {
            if known != value {
                let why = format!(
                    "Conflicting entries: offset {at} of {} held {} for process {} at {}, but {} \
                     for process {process} at {when}",
                    name(key),
                    short(known),
                    before.process,
                    seconds(before.ns),
                    short(value),
                );
                return Err((why, vec![before.id, by.id]));
            }
            return Ok(());
        }
        log.at.insert(at, (value.clone(), by));
        if let Some((.., poll)) = log.gaps.iter().find(|(from, to, _)| (*from..*to).contains(&at)) {
            let why = format!(
                "Skipped entry: process {} skipped offset {at} of {} at {}, which holds \
                 {}{PROOF}process {process} saw that entry at {when}",
                poll.process,
                name(key),
                seconds(poll.ns),
                short(value),
            );
            return Err((why, vec![poll.id, by.id]));
        }
        let appended = log.values.entry(value.clone()).or_default();
        match appended.place {
            None => appended.place = Some((at, by)),
            Some(_) => {
                appended.other.get_or_insert((at, by));
                appended.is_once(key, value)?;
            }
        }
        if log.at.len() > self.entries_max {
            self.forgot = true;
            log.forget(&mut self.forgotten);
        }
        Ok(())
    }

    /// Records that an operation received an entry.
    fn find(&mut self, entry: &Entry<'_>, by: &Operation) -> Result<(), Broken> {
        let (key, note) = (SmolStr::from(entry.key), Note::of(by));
        let (value, at) = (entry.value, entry.offset);
        let from = match by.function.as_str() {
            "poll" => self.consumers.hand(by.process, key.clone(), at),
            _ => first_asked(by),
        };
        let log = self.keys.entry(key.clone()).or_default();
        log.furthest.hand(from, at, note);
        let times = log.values.get(value).map_or(0, |appended| appended.times);
        if times == 0 && !self.initial.contains(value) {
            if self.forgotten.has(value) != Some(false) {
                let why = || {
                    let name = name(&key);
                    format!("{} may have been in {name} before, and was forgotten", short(value))
                };
                self.doubt.get_or_insert_with(why);
                return Ok(());
            }
            let (process, name, value) = (by.process, name(&key), short(value));
            let why = format!(
                "Phantom entry: process {process} received {value} at offset {at} of {name} at \
                 {}, before any client appended it",
                done_at(by)
            );
            return Err((why, Vec::new()));
        }
        log.values.entry(value.clone()).or_default().found.get_or_insert(note);
        self.learn(&key, at, value, note)
    }

    /// Checks that a poll continues at the position of its process.
    fn advance(&mut self, entry: &Entry<'_>, poll: &Operation) -> Result<(), Broken> {
        let (offset, note) = (entry.offset, Note::of(poll));
        let key = SmolStr::from(entry.key);
        let Begun { since, subscribes } = self.consumers.begun(poll.process);
        let now = (offset, note, poll.invoke.index);
        let before = self.reached.insert((poll.process, key.clone()), now);
        let is_bound =
            |before: &(i64, Note, u64)| before.1.id == poll.id || !subscribes && before.2 >= since;
        let Some((reached, before, _)) = before.filter(is_bound) else {
            return Ok(());
        };
        let (process, at, name) = (poll.process, done_at(poll), name(&key));
        let handed = format!(
            "process {process} received offset {offset} of {name} at {at}, after offset \
             {reached} at {}",
            seconds(before.ns)
        );
        if offset <= reached {
            return Err((format!("Reordered entries: {handed}"), vec![before.id]));
        }
        let Some(from) = reached.checked_add(1).filter(|from| *from < offset) else {
            return Ok(());
        };
        let to = offset.min(from.saturating_add(PASSED_MAX));
        let log = self.keys.get_mut(&key).expect("an entry of it received out");
        if let Some((passed, (value, by))) = log.at.range(from..to).next() {
            let value = short(value);
            let why = format!(
                "Skipped entry: process {process} skipped {value} at offset {passed} of \
                 {name}{PROOF}{handed}"
            );
            return Err((why, vec![before.id, by.id]));
        }
        let forgot = log.upto.is_some_and(|upto| from <= upto);
        if forgot || log.gaps.len() == GAPS_MAX {
            let why = || format!("process {process} skipped offsets of {name} at {at}");
            self.doubt.get_or_insert_with(why);
        } else {
            log.gaps.push((from, to, note));
        }
        Ok(())
    }

    fn over(&mut self, operation: &Operation) -> Result<(), Broken> {
        if self.consumers.begin(operation) {
            return Ok(());
        }
        match (operation.function.as_str(), operation.outcome) {
            _ if is_append(operation) => return self.append(operation),
            (function, Outcome::Ok) => {
                if !fits(operation, "log") {
                    self.doubt.get_or_insert_with(|| misfit(operation, "log"));
                }
                if is_whole(operation) {
                    let log = self.keys.entry(operation.key.clone()).or_default();
                    let whole = (operation.invoke.index, Note::of(operation));
                    if log.whole.is_none_or(|(last, _)| last < whole.0) {
                        log.whole = Some(whole);
                    }
                }
                let handed = entries(operation);
                for Handed { entry, .. } in &handed {
                    self.find(entry, operation)?;
                }
                if function == "poll" {
                    for Handed { entry, .. } in &handed {
                        self.advance(entry, operation)?;
                    }
                }
            }
            _ => (),
        }
        Ok(())
    }
}

impl Online for Logs {
    fn invoke(&mut self, operation: &Operation) {
        if !is_append(operation) {
            return;
        }
        let log = self.keys.entry(operation.key.clone()).or_default();
        let again = self.forgotten.has(&operation.argument) != Some(false);
        let appended = log.values.entry(operation.argument.clone()).or_default();
        // A value that was appended before, and forgotten, may stand at two offsets.
        appended.times += 1 + u32::from(appended.times == 0 && again);
        if again {
            appended.again = true;
            let why = || format!("{} may repeat an earlier append", noun(operation));
            self.doubt.get_or_insert_with(why);
        }
    }

    fn complete(&mut self, operation: &Operation) -> Option<Anomaly> {
        let (why, others) = self.over(operation).err()?;
        Some(anomaly("LOG", operation, why, others))
    }

    /// Acknowledged entries that no read found, although one could have.
    fn finish(&mut self) -> Option<Anomaly> {
        let mut lost: Option<(u64, Anomaly)> = None;
        for (key, log) in &self.keys {
            let unfound = log.values.iter().filter(|(_, one)| one.found.is_none() && !one.again);
            for (value, appended) in unfound {
                for (over, offset, note) in &appended.told {
                    let behind = offset.and_then(|offset| log.furthest.behind(offset));
                    let whole = log.whole.filter(|(invoke, _)| over < invoke);
                    let whole = whole.map(|(_, by)| (by, "the whole log"));
                    let read = behind.map(|by| (*by, "later entries")).or(whole);
                    let Some((by, what)) = read else { continue };
                    if lost.as_ref().is_some_and(|(first, _)| first < over) {
                        continue;
                    }
                    let explanation = format!(
                        "Lost entry: append({}) to {} was acknowledged at {}, but no read \
                         returned it{PROOF}process {} read {what} at {}",
                        short(value),
                        name(key),
                        seconds(note.ns),
                        by.process,
                        seconds(by.ns)
                    );
                    let mut operations = vec![note.id, by.id];
                    operations.sort_unstable();
                    let (code, at_ns) = ("LOG".into(), Some(note.ns.max(by.ns)));
                    let key = named_key(key);
                    let told =
                        Anomaly { code, explanation, operations, key, at_ns, ..Anomaly::default() };
                    lost = Some((*over, told));
                }
            }
        }
        lost.map(|(_, anomaly)| anomaly)
    }

    fn held(&self) -> usize {
        let logs = self
            .keys
            .values()
            .map(|log| log.at.len() + log.values.len() + log.gaps.len() + log.furthest.len());
        logs.sum::<usize>() + self.reached.len() + self.consumers.len() + self.forgotten.held()
    }

    fn doubt(&self) -> Option<&str> {
        self.doubt.as_deref()
    }
}

impl Appended {
    /// Checks that the value stands at one offset, or was appended more than once.
    fn is_once(&self, key: &str, value: &Value) -> Result<(), Broken> {
        let (Some((at, by)), Some((other, told))) = (self.place, self.other) else {
            return Ok(());
        };
        if self.times > 1 {
            return Ok(());
        }
        let why = format!(
            "Duplicate entry: {} was appended to {} once but appears at offsets {at} and \
             {other}{PROOF}process {} saw the first at {}, and process {} the second at {}",
            short(value),
            name(key),
            by.process,
            seconds(by.ns),
            told.process,
            seconds(told.ns)
        );
        Err((why, vec![by.id, told.id]))
    }
}

impl Log {
    /// Forgets the older half of the entries, and the values of those that a read has found.
    fn forget(&mut self, forgotten: &mut Written) {
        let offsets: Vec<i64> = self.at.keys().copied().collect();
        let upto = offsets[offsets.len() / 2];
        let later = self.at.split_off(&(upto + 1));
        for (value, _) in std::mem::replace(&mut self.at, later).into_values() {
            let appended = self.values.get(&value);
            if appended
                .is_some_and(|one| one.found.is_some() && one.told.len() >= one.times as usize)
            {
                forgotten.insert(&value);
                self.values.remove(&value);
            }
        }
        self.gaps.retain(|(_, to, _)| *to > upto);
        self.upto = Some(upto);
    }
}
