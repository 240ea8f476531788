//! TTL change: the time to live of cached keys changes.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::duration::SECOND;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::TtlChange.name(),
    code: "X17",
    doc: "\
The time to live of a class of cached keys becomes `ttl`. An operator extends it to improve the \
hit ratio of a busy database, or shortens it after complaints about outdated data. The new value \
also applies to keys that are already cached.

A longer time to live is harmless if every change is announced to the caches. If outdated values \
disappear only by expiry, they now live longer. A shorter one sends more requests to the \
authority.

The fault needs a design with the control `ttl`. Healing restores the old value.",
    parameters: &[
        ParameterInfo::duration("ttl", 900 * SECOND, "The new time to live."),
        ParameterInfo::choice(
            "class",
            &["announced", "quiet"],
            "announced",
            "The affected keys: those whose changes are announced to caches (`announced`), or the others (`quiet`).",
        ),
        TARGET,
    ],
    effect: "keys cached with the new TTL",
    lasts: Lasting::For,
    needs: Needs::Control("ttl"),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let ttl_ns = settings.duration("ttl").expect("`ttl` has a default");
    let class = settings.choice("class").expect("`class` has a default");
    let effect = NodeEffect::TtlChange { class, ttl_ns };
    Box::new(OnControl::new("ttl", settings, effect))
}
