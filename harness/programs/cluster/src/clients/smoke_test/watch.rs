//! The smoke test of a watch. One event of each kind suffices: whether all arrive is for runs to judge.

use std::fmt::Write;
use std::time::Duration;

use wrack_history::Value;
use wrack_history::event::Reported;
use wrack_scenario::system::DELETE;
use wrack_sim::driver::Refusal;

use super::{PATIENCE, PAUSE, SmokeTest, exchanges, unfit};
use crate::clients::ask::{Gap, Transcript};
use crate::clients::watch::Watcher;

const KEY: &str = "wrack-ready-watched";
const FIRST_VALUE: i64 = 150_000_000;
/// The number of changes while the watcher is away.
const MISSED: usize = 3;
const LINES_MAX: usize = 8;

/// What the watcher must receive.
#[derive(Clone, Copy)]
enum Goal {
    Change,
    Delete,
    Resumption,
}

impl SmokeTest<'_> {
    pub(super) fn watch(&mut self) -> Result<(), Refusal> {
        let (client, workload) = (&self.context.system.client, &self.context.workload);
        let watch = client.watch.as_ref().filter(|_| workload.is_watched);
        let Some((watch, (store, _))) = watch.zip(client.watched()) else { return Ok(()) };
        self.on_key(KEY, |test| {
            let watcher = &mut Watcher::new(test.context.clone(), 0, Some(test.key.clone()));
            test.reach(Goal::Change, store, watcher)?;
            if workload.deletes && watch.promise.has_deletes {
                test.reach(Goal::Delete, store, watcher)?;
            }
            match watch.position {
                Some(_) => test.reach(Goal::Resumption, store, watcher),
                None => Ok(()),
            }
        })
    }

    /// Makes changes with growing pauses, until the watcher receives one of them.
    fn reach(&mut self, goal: Goal, store: &str, watcher: &mut Watcher) -> Result<(), Refusal> {
        let late = Duration::from_nanos(self.context.system.settles_within_ns.unwrap_or(0));
        let (told, mut pause, mut wanted) = (self.progress.told.len(), PAUSE, Vec::new());
        watcher.transcript = Transcript(Some(Vec::new()));
        let gap = loop {
            wanted.extend(self.provoke(goal, store, watcher, pause)?);
            self.follow(watcher, pause)?;
            pause *= 2;
            let gap = goal.lack(watcher, &wanted);
            if gap.is_none() || pause > PATIENCE + 2 * late {
                break gap;
            }
        };
        watcher.transcript.0.iter_mut().for_each(|lines| lines.truncate(LINES_MAX));
        let exchanges = exchanges(self.context, goal.heading(), &mut watcher.transcript);
        self.progress.told.truncate(told);
        let _ = writeln!(self.progress.told, "{exchanges}  {:<10}ok", "means");
        gap.map_or(Ok(()), |gap| Err(unfit(&exchanges, "`watch`", &gap)))
    }

    /// Makes the changes for a goal, and returns their events.
    fn provoke(
        &mut self,
        goal: Goal,
        store: &str,
        watcher: &mut Watcher,
        pause: Duration,
    ) -> Result<Vec<Reported>, Refusal> {
        self.follow(watcher, pause / 2)?;
        let value = self.store_next(store)?;
        match goal {
            Goal::Change => Ok(vec![Reported::Value(value)]),
            Goal::Delete => {
                self.follow(watcher, pause)?;
                let element = (store == "add").then_some(value);
                self.demand(DELETE, &element.map_or(Value::Nil, Value::Integer))?;
                Ok(vec![Reported::Delete(element)])
            }
            Goal::Resumption => {
                self.follow(watcher, pause)?;
                watcher.disconnect();
                (0..MISSED).map(|_| self.store_next(store).map(Reported::Value)).collect()
            }
        }
    }

    fn store_next(&mut self, store: &str) -> Result<i64, Refusal> {
        let value = FIRST_VALUE + self.progress.count as i64;
        self.demand(store, &value.into()).and(Ok(value))
    }

    fn follow(&mut self, watcher: &mut Watcher, time: Duration) -> Result<(), Refusal> {
        let member = self.server();
        self.members.net.on(self.host, || {
            if watcher.connection.is_none() {
                watcher.connect(member);
            }
            watcher.follow(time);
            if watcher.connection.is_none() {
                std::thread::sleep(time);
            }
        })?;
        Ok(self.members.are_running()?)
    }
}

impl Goal {
    fn heading(self) -> &'static str {
        match self {
            Self::Change => "watch of a change",
            Self::Delete => "watch of a delete",
            Self::Resumption => "watch that resumes",
        }
    }

    /// Why it is not reached, if it is not.
    fn lack(self, watcher: &Watcher, wanted: &[Reported]) -> Option<Gap> {
        let all = || watcher.ended.iter().chain([&watcher.subscription]);
        let notices = || all().flat_map(|one| &one.notices);
        let mut arrived = notices().filter(|one| wanted.contains(&one.change));
        let is_foreign = |change: &Reported| match change {
            Reported::Value(value) => *value < crate::clients::padding::UNPLANNED,
            other => matches!(other, Reported::Damaged(_)),
        };
        let (why, advice) = match self {
            Self::Change if arrived.next().is_none() => {
                ("the stream reports no change", "correct the request, `events`, `key` or `value`")
            }
            Self::Delete if arrived.next().is_none() => {
                ("the stream reports no delete", "correct `deleted`, or set it to false")
            }
            Self::Resumption if !arrived.any(|one| one.resumed > 0) => (
                "no resumed stream reports a change that the watcher has missed",
                "correct `position` or `resume`",
            ),
            _ if all().all(|one| one.since_ns.is_none()) => {
                ("no message says that the stream is ready", "correct `ready`, or remove it")
            }
            _ if notices().any(|one| is_foreign(&one.change)) => (
                "a message has something at `value` that nobody wrote",
                "correct `value`, or describe that message by `ready` or `deleted`",
            ),
            _ => return None,
        };
        Some(Gap::lasting(why, advice))
    }
}
