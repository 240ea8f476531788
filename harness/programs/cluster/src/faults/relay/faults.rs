//! The active faults of a relay, which decide what happens to each request.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::watch;
use wrack_history::Settings;
use wrack_history::duration::SECOND;
use wrack_history::event::HttpAction;
use wrack_nemesis::http_failure;
use wrack_scenario::system::matches;
use wrack_sim::Stream;
use wrack_sim::network::FaultHandle;

use super::framing::Head;
use crate::shared::Shared;

const TOO_MANY_REQUESTS: u16 = 429;

#[derive(Default)]
pub(crate) struct Faults(Mutex<BTreeMap<FaultHandle, Active>>);

struct Active {
    /// Those of `http-failure` or of `external-api`.
    settings: Settings,
    chance: Stream,
    /// A second of the run, and the number of requests in it.
    counted: (u64, i64),
    /// Closes when the fault is healed.
    lasts: watch::Sender<()>,
    shared: Arc<Shared>,
}

pub(super) enum Action {
    Status(u16),
    /// The connection closes when this does.
    Lose(watch::Receiver<()>),
    Delay(Duration),
    Duplicate,
}

impl Faults {
    pub fn inject(
        &self,
        fault: FaultHandle,
        settings: Settings,
        chance: Stream,
        shared: Arc<Shared>,
    ) {
        let (counted, lasts) = Default::default();
        self.lock().insert(fault, Active { settings, chance, counted, lasts, shared });
    }

    pub fn heal(&self, fault: FaultHandle) {
        self.lock().remove(&fault);
    }

    /// Whether a fault may affect such a request.
    pub(super) fn aim_at(&self, method: &str, path: &str) -> bool {
        self.lock().values().any(|one| matches(http_failure::request(&one.settings), method, path))
    }

    /// What the first fault that affects this request does to it. That counts as its effect, also if the request is work in
    /// the background and no operation is open.
    pub(super) fn choose(&self, head: &Head) -> Option<Action> {
        self.lock().iter_mut().find_map(|(fault, active)| {
            let action = active.choose(head)?;
            active.shared.record(|recorder, now| recorder.touch(*fault, 1, now));
            Some(action)
        })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<FaultHandle, Active>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Active {
    fn choose(&mut self, head: &Head) -> Option<Action> {
        if !matches(http_failure::request(&self.settings), &head.method, &head.path) {
            return None;
        }
        if self.exceeds_quota() {
            return Some(Action::Status(TOO_MANY_REQUESTS));
        }
        let settings = &self.settings;
        let share = settings.per_million("share").or(settings.per_million("timeout"))?;
        self.chance.chance(share).then_some(match settings.choice("action").as_deref() {
            Some("status") => Action::Status(settings.integer("status")? as u16),
            Some("delay") => Action::Delay(Duration::from_nanos(settings.duration("delay")?)),
            Some("duplicate") => Action::Duplicate,
            _ => Action::Lose(self.lasts.subscribe()),
        })
    }

    fn exceeds_quota(&mut self) -> bool {
        let (second, (earlier, count)) = (self.shared.now_ns() / SECOND, self.counted);
        self.counted = (second, if second == earlier { count + 1 } else { 1 });
        self.settings.integer("quota").is_some_and(|quota| self.counted.1 > quota)
    }
}

impl Action {
    /// What a log says of it.
    pub fn kind(&self) -> HttpAction {
        match self {
            Self::Status(status) => HttpAction::Status(*status),
            Self::Lose(_) => HttpAction::Lose,
            Self::Delay(delay) => HttpAction::Delay { ns: delay.as_nanos() as u64 },
            Self::Duplicate => HttpAction::Duplicate,
        }
    }
}
