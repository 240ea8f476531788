//! Load surge: clients send more requests, and many of them for the same key.

use wrack_history::Settings;
use wrack_history::catalogue::{
    DefaultSetting, FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind,
};
use wrack_history::fault_detail::NodeEffect;
use wrack_sim::client::SURGE;

use crate::controls::OnControl;
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: SURGE,
    code: "X33",
    doc: "\
A sale opens, a link spreads, or a batch job starts: clients send `multiplier` times as many \
requests as the workload specifies. The share `hot` of these requests addresses one key, the first \
of the workload.

The surge overloads everything that is sized for the usual load. Queues grow, and with them the \
age of their entries. Replicas fall behind, and many requests fill the same cache entry at once. \
Retries after timeouts add to the load. Writers that rarely met now conflict on one key. \
Guarantees about correctness must still hold; those about time need not.

A busy client opens further sessions. At its cap of `sessions`, or at a closed pace, it sends its next \
request late, like an exhausted connection pool. A seed produces the same \
operations with and without a surge, only earlier. Healing restores the usual rate. The fault has \
no effect in a scenario with explicit operations, because there is no load to multiply.",
    parameters: &[
        ParameterInfo::required(
            "multiplier",
            ParameterKind::Integer { min: 1, max: 1_000 },
            "Factor by which the request rate increases.",
        )
        .drawn_from(2, 10),
        ParameterInfo::optional("endpoint", ParameterKind::Function, "The only endpoint or function whose rate increases."),
        ParameterInfo::share("hot", 0, "Share of operations that address the hot key."),
        ParameterInfo::new(
            "target",
            ParameterKind::Target,
            DefaultSetting::Clients,
            "Clients that send more requests.",
        ),
    ],
    effect: "operations invoked during the surge",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile = FaultProfile { changes_load: true, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let multiplier = settings.integer("multiplier").expect("`multiplier` is required");
    let effect = NodeEffect::LoadSurge {
        multiplier,
        endpoint: settings.choice("endpoint"),
        hot_share: settings.per_million("hot").unwrap_or(0),
    };
    Box::new(OnControl::new(SURGE, settings, effect).for_clients())
}
