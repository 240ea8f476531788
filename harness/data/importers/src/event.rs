//! Events as recorded in a file, and their order.

use smol_str::SmolStr;
use wrack_history::sort::OrderBy;
use wrack_history::value::Value;

use super::Stop;
use super::clock::Written;
use super::source::Place;

/// The type of an event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Kind {
    #[default]
    Invoke,
    Ok,
    Fail,
    Info,
}

impl Kind {
    /// Parses the type as Jepsen writes it, in upper or lower case.
    pub fn by_name(name: &str) -> Option<Self> {
        let all = [
            ("invoke", Self::Invoke),
            ("ok", Self::Ok),
            ("fail", Self::Fail),
            ("info", Self::Info),
        ];
        let exact = all.iter().find(|(known, _)| name == *known);
        let similar = || all.iter().find(|(known, _)| name.trim().eq_ignore_ascii_case(known));
        exact.or_else(similar).map(|(_, kind)| *kind)
    }
}

/// The client or nemesis that an event belongs to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Subject {
    Client(u32),
    /// A client with a name instead of a number.
    Named(SmolStr),
    /// A client that the file does not identify.
    Unnamed,
    /// The nemesis, or another component that is not a client.
    #[default]
    Nemesis,
}

impl Subject {
    /// The subject with this name. The name must not be a number.
    pub fn by_name(name: &str) -> Self {
        match name.trim().trim_start_matches(':') {
            "" => Self::Unnamed,
            name if name.to_lowercase().contains("nemesis") => Self::Nemesis,
            name => Self::Named(name.into()),
        }
    }
}

/// One event as recorded in a file.
#[derive(Clone, Debug, Default)]
pub struct Event {
    pub kind: Kind,
    pub subject: Subject,
    /// Empty in a completion that does not repeat the function.
    pub function: SmolStr,
    pub value: Value,
    pub key: Option<Value>,
    /// Its position in the history, if the file contains it.
    pub index: Option<u64>,
    pub time: Option<Written>,
    /// The error in its original notation.
    pub error: Option<SmolStr>,
}

/// The source of the order of events.
pub enum Arranged {
    AsTheyStand,
    ByIndex,
    ByTime,
}

/// Sorts events by their indexes or times, if they have any.
///
/// Errors: the indexes do not ascend, and some events have no time.
pub fn arrange(events: &mut [(Place, Event)]) -> Result<Arranged, Stop> {
    let indexes = events.iter().map(|(_, event)| event.index).collect::<Option<Vec<_>>>();
    let mut goes_back = None;
    if let Some(mut indexes) = indexes {
        let back = indexes.windows(2).position(|pair| pair[0] >= pair[1]);
        let Some(back) = back else { return Ok(Arranged::AsTheyStand) };
        goes_back = Some(events[back + 1].0);
        indexes.sort_unstable();
        // Several concatenated files can each count from 0.
        if indexes.is_sorted_by(|one, next| one < next) {
            events.order_by(|(_, event)| event.index);
            return Ok(Arranged::ByIndex);
        }
    }
    let time = |event: &Event| event.time.map(Written::number);
    if !events.iter().all(|(_, event)| event.time.is_some()) {
        return goes_back.map_or(Ok(Arranged::AsTheyStand), |place| {
            let reason =
                "the index does not increase here, and some events have no time to order them by";
            Err(Stop::at(place, reason)
                .suggest("number all events in one sequence, or give each event a time"))
        });
    }
    let steps = |back: bool| {
        let pairs = events.windows(2).map(|pair| (time(&pair[0].1), time(&pair[1].1)));
        pairs.filter(|(one, next)| if back { one > next } else { one < next }).count()
    };
    let (back, forth) = (steps(true), steps(false));
    if back == 0 {
        return Ok(Arranged::AsTheyStand);
    }
    // Log viewers often save the newest event first.
    if back > forth {
        events.reverse();
    }
    events.order_by(|(_, event)| time(event));
    Ok(Arranged::ByTime)
}
