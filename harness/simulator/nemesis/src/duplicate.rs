//! Duplicates: messages arrive more than once.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::duration::MILLISECOND;
use wrack_history::fault_detail::LinkEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::network::LinkAction;

use crate::links::{DIRECTION, MESSAGES, OnLinks, PORT, TARGET, TOWARDS};
use crate::profile::{FaultProfile, FindingName};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Duplicate.name(),
    code: "X04",
    doc: "\
Messages arrive more than once, as in a network or queue with at-least-once delivery. Each message \
is duplicated with the probability `share`. The original arrives as usual, followed by `copies` \
duplicates, each with its own additional `delay`. Duplicates do not follow the order of the link: \
one may arrive after messages that were sent much later.

A design that counts, appends or charges must recognise duplicates. One that only sets a value \
must recognise that the value is old.

By default the fault affects all links. `target`, `towards` and `direction` select some.

Healing stops further duplicates. Those in flight still arrive.",
    parameters: &[
        ParameterInfo::share("share", 10_000, "Share of messages that are duplicated."),
        ParameterInfo::integer("copies", (1, 100), 1, "Number of duplicates of each such message.")
            .drawn_from(1, 3),
        ParameterInfo::delay(
            "delay",
            (0, 100 * MILLISECOND),
            "Additional delay of each duplicate.",
        ),
        MESSAGES,
        PORT,
        TARGET,
        TOWARDS,
        DIRECTION,
    ],
    effect: "messages duplicated",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile =
    FaultProfile { finding: FindingName::Family, is_transient: true, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let share = settings.per_million("share").expect("`share` has a default");
    let copies = settings.integer("copies").expect("`copies` has a default");
    let effect = LinkEffect::Duplicate { share, copies: copies as u32 };
    let action = LinkAction::Duplicate {
        per_million: share,
        copies: copies as u32,
        delay: settings.delay("delay").expect("`delay` has a default"),
    };
    Box::new(OnLinks::new(settings, action, effect))
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;
    use wrack_history::setting::Delay;

    use crate::testbed::{MS, fault, run};

    #[test]
    fn duplicates_arrive_in_the_configured_number_and_with_the_configured_delay() {
        let twice = fault("duplicate").at(200).lasts(200);
        let twice = twice.with("share", Setting::PerMillion(1_000_000));
        let twice = twice.with("copies", Setting::Integer(2));
        let result = run(&[twice.with("delay", Setting::Delay(Delay::constant(50 * MS)))]);
        let copies = |from_ms, to_ms| {
            let arrivals = |number| result.heard.iter().filter(move |h| h.number == number);
            result
                .heard
                .iter()
                .filter(|heard| (from_ms * MS..to_ms * MS).contains(&heard.sent_ns))
                .map(|heard| arrivals(heard.number).map(|h| h.at_ns).collect::<Vec<_>>())
                .collect::<Vec<_>>()
        };
        assert!(copies(0, 200).iter().all(|arrivals| arrivals.len() == 1));
        for arrivals in copies(201, 400) {
            assert_eq!(arrivals.len(), 3);
            let later = |index: usize| arrivals[index] - arrivals[0];
            assert_eq!((later(1), later(2)), (50 * MS, 50 * MS));
        }
        assert!(copies(401, 900).iter().all(|arrivals| arrivals.len() == 1));
        assert!(result.faults[0].effect > 50);
        assert_eq!(result.words(0), "100% of messages 3 times on every link");
    }
}
