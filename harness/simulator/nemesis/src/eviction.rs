//! Eviction: a cache drops keys early.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::duration::SECOND;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Eviction.name(),
    code: "X15",
    doc: "\
A cache runs out of memory or is flushed. Every `period`, beginning at once, it drops each of its \
keys with the probability `share`; 100% is a flush. With `keys`, its memory is limited throughout \
the fault: if it holds more than this number of keys, it drops the one that was fetched longest \
ago. Use `share = \"0%\"` for the limit alone.

Cached data can be read again from the authority, at the cost of a miss. Data that was written \
only to the cache is lost. A cold cache also sends all its readers to the authority at the same \
time.

The fault needs a design with a cache: one with the control `evict`. Healing stops the evictions; \
dropped keys stay dropped.",
    parameters: &[
        ParameterInfo::share("share", 1_000_000, "Share of keys that are dropped."),
        ParameterInfo::duration("period", SECOND, "Interval between evictions."),
        TARGET,
        ParameterInfo::optional(
            "keys",
            ParameterKind::Integer { min: 1, max: 1_000_000_000 },
            "Number of keys that fit into the memory of the cache.",
        ),
    ],
    effect: "keys evicted",
    lasts: Lasting::For,
    needs: Needs::Control("evict"),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let share = settings.per_million("share").expect("`share` has a default");
    let period_ns = settings.duration("period").expect("`period` has a default");
    let effect = NodeEffect::Eviction { share, period_ns, keys: settings.integer("keys") };
    Box::new(OnControl::new("evict", settings, effect).every(period_ns))
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testbed::{MS, fault, run};

    #[test]
    fn a_control_is_repeated_until_the_fault_is_healed() {
        let every = Setting::Duration(100 * MS);
        let result = run(&[fault("eviction").at(200).lasts(250).on("n2").with("period", every)]);
        assert_eq!(result.times_of("evict"), [200, 300, 400]);
        assert_eq!(result.times_of("over"), [450]);
        // The testbed reports three affected keys each time.
        assert_eq!(result.faults[0].effect, 9);
        assert_eq!(result.faults[0].unit, "keys evicted");
        assert_eq!(result.words(0), "100% of keys forgotten every 100ms by n2");
    }

    #[test]
    fn the_cache_gets_its_number_of_keys() {
        let none = fault("eviction").at(200).on("n2").with("share", Setting::PerMillion(0));
        let result = run(&[none.with("keys", Setting::Integer(10))]);
        let told = "room for 10 keys, and 0% of keys forgotten every 1s by n2";
        assert_eq!(result.words(0), told);
    }

    #[test]
    fn a_node_gets_the_control_again_at_boot_and_late_after_a_pause() {
        let evict = fault("eviction").id(0).at(200).lasts(250).on("n2");
        let evict = evict.with("period", Setting::Duration(1_000 * MS));
        let crash = fault("crash").id(1).at(250).lasts(50).on("n2");
        assert_eq!(run(&[evict.clone(), crash]).times_of("evict"), [200, 300]);
        let pause = fault("pause").id(1).at(150).lasts(150).on("n2");
        assert_eq!(run(&[evict, pause]).times_of("evict"), [300]);
    }
}
