//! A load surge: clients invoke their operations earlier than planned.
//!
//! ```text
//! time        0 ──────── 10 ──── surge × 3 ──── 20 ──────── 30
//! load time   0 ──────── 10 ─────────────────── 40 ──────── 50      operations are due by load time
//! ```
//! A client therefore runs the same operations with the same draws, with or without a surge. Only
//! their times differ, and the keys of those that move to the hot key.

use wrack_history::SmolStr;

use crate::chance::{Purpose, Stream};
use crate::node::Control;

/// Name of the control that starts and ends a surge at a client.
pub const SURGE: &str = "load-surge";

/// The attempt number that keys draws for the hot key. No real attempt has it.
const HOT: u64 = 0xFFFF;
/// The same for the draws that leave operations out.
const THINNED: u64 = 0xFFFD;

/// How a client takes part in load surges.
#[derive(Clone, Debug)]
pub struct SurgePlan {
    /// The key that operations move to during a surge.
    pub hot_key: SmolStr,
    /// Operations that would start after this time, on the client's clock, are left out. The plan
    /// contains more operations than a run without a surge needs.
    pub ends_ns: u64,
}

/// The current load. Times are those of the client's monotonic clock, converted by its rate curve.
#[derive(Clone, Debug)]
pub(super) struct Surge {
    multiplier: u64,
    /// The rate that an operator has set, and the rate of the plan. Their ratio applies on top of the multiplier.
    rate: u64,
    planned_rate: u64,
    hot_per_million: u32,
    /// The only function whose rate is multiplied.
    function: Option<SmolStr>,
    is_on: bool,
    /// When this multiplier began to apply, and the load time at that moment.
    since_ns: u64,
    load_ns: u64,
}

impl Default for Surge {
    fn default() -> Self {
        Self {
            multiplier: 1,
            rate: 1,
            planned_rate: 1,
            hot_per_million: 0,
            function: None,
            is_on: false,
            since_ns: 0,
            load_ns: 0,
        }
    }
}

impl Surge {
    /// The state after a control that starts or ends a surge.
    pub fn turned(&self, now_ns: u64, control: &Control) -> Self {
        let (since_ns, load_ns) = (now_ns, self.load_at(now_ns));
        if control.is_over {
            return Self {
                multiplier: 1,
                hot_per_million: 0,
                function: None,
                is_on: false,
                since_ns,
                load_ns,
                ..*self
            };
        }
        let multiplier = control.settings.integer("multiplier").unwrap_or(1).max(1) as u64;
        let hot_per_million = control.settings.per_million("hot").unwrap_or(0);
        let function = control.settings.choice("endpoint");
        Self { multiplier, hot_per_million, function, is_on: true, since_ns, load_ns, ..*self }
    }

    /// The state after an operator has changed the request rate. Both rates have the same unit.
    pub(crate) fn with_rate(&self, now_ns: u64, rate: u64, planned_rate: u64) -> Self {
        let load_ns = self.load_at(now_ns);
        Self {
            rate: rate.max(1),
            planned_rate: planned_rate.max(1),
            since_ns: now_ns,
            load_ns,
            ..self.clone()
        }
    }

    /// The time in which this much load time passes.
    fn duration_ns(&self, load_ns: u64) -> u64 {
        let scaled = u128::from(load_ns) * u128::from(self.planned_rate);
        let speed = u128::from(self.multiplier) * u128::from(self.rate);
        scaled.div_ceil(speed).try_into().unwrap_or(u64::MAX)
    }

    pub fn is_on(&self) -> bool {
        self.is_on
    }

    fn load_at(&self, now_ns: u64) -> u64 {
        let passed_ns = now_ns.saturating_sub(self.since_ns);
        let scaled = u128::from(passed_ns.saturating_mul(self.multiplier)) * u128::from(self.rate);
        let load_ns = scaled / u128::from(self.planned_rate);
        self.load_ns.saturating_add(load_ns.try_into().unwrap_or(u64::MAX))
    }

    /// Time until an operation starts that is due at the given load time.
    pub fn until_ns(&self, now_ns: u64, due_ns: u64) -> u64 {
        self.duration_ns(due_ns.saturating_sub(self.load_at(now_ns)))
    }

    /// The pause of a client between operations that is `thinks_ns` without a surge.
    pub(crate) fn think_time_ns(&self, thinks_ns: u64) -> u64 {
        self.duration_ns(thinks_ns)
    }

    /// Whether this operation is left out, so that its function keeps its usual rate while another one surges.
    pub(crate) fn skips(&self, seed: u64, client: u64, number: u32, function: &str) -> bool {
        self.function.as_ref().is_some_and(|surging| surging != function) && {
            let operation = u64::from(number) << 16 | THINNED;
            Stream::new(seed, Purpose::Operation, client, operation).below(self.multiplier) > 0
        }
    }

    /// Whether this operation moves to the hot key.
    pub(crate) fn is_hot(&self, seed: u64, client: u64, number: u32) -> bool {
        self.hot_per_million > 0 && {
            let operation = u64::from(number) << 16 | HOT;
            let mut stream = Stream::new(seed, Purpose::Operation, client, operation);
            stream.chance(self.hot_per_million)
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Setting, Settings};

    use super::{SURGE, Surge};
    use crate::node::Control;

    fn control(multiplier: i64, hot: u32) -> Control {
        let settings = Settings::default()
            .with("multiplier", Setting::Integer(multiplier))
            .with("hot", Setting::PerMillion(hot));
        Control { name: SURGE, settings, is_over: false }
    }

    #[test]
    fn load_time_runs_faster_in_a_surge_and_keeps_what_it_gained() {
        let usual = Surge::default();
        assert_eq!(usual.until_ns(4, 10), 6);
        let surge = usual.turned(10, &control(3, 0));
        assert!(surge.is_on());
        assert_eq!(surge.until_ns(10, 40), 10);
        assert_eq!(surge.until_ns(20, 42), 1);
        assert_eq!(surge.think_time_ns(7), 3);
        let over = Control { is_over: true, ..control(3, 0) };
        let after = surge.turned(20, &over);
        assert!(!after.is_on());
        assert_eq!(after.until_ns(30, 50), 0);
        assert_eq!(after.until_ns(30, 55), 5);
    }

    #[test]
    fn the_share_of_hot_operations_is_as_configured() {
        let surge = Surge::default().turned(0, &control(2, 250_000));
        let hot = (0..1_000).filter(|number| surge.is_hot(1, 2, *number)).count();
        assert!((200..300).contains(&hot), "{hot}");
        let none = Surge::default().turned(0, &control(2, 0));
        assert!((0..1_000).all(|number| !none.is_hot(1, 2, number)));
    }
}
