//! Makes the faults that a swarm has drawn for an application act on it.

use wrack_history::duration::SECOND;
use wrack_history::{ScheduledFault, Setting, Target};
use wrack_nemesis::http_failure::{ACTIONS, OF_ACTIONS};
use wrack_nemesis::swarm::stream;
use wrack_scenario::System;
use wrack_scenario::system::{EXTERNAL_API, GRACEFUL_STOP, HTTP_FAILURE};

/// A member that needs all of its grace must still be back within the bound of LIVE.
const GRACE_NS_MAX: u64 = 5 * SECOND;

/// Aims faults of HTTP at a member that others call, gives all their actions the same chance, and limits the grace of stops.
pub(super) fn aim(faults: &mut [ScheduledFault], system: &System, seed: u64) {
    for ScheduledFault { id, fault, .. } in faults {
        let settings = &mut fault.settings;
        if let (GRACEFUL_STOP, Some(ns)) = (fault.kind.as_str(), settings.duration("grace")) {
            settings.0.insert("grace".into(), Setting::Duration(ns.min(GRACE_NS_MAX)));
        }
        if fault.kind == HTTP_FAILURE {
            let action =
                *stream(seed, "action", (*id).into()).pick(ACTIONS).expect("there are some");
            settings.0.insert("action".into(), Setting::Choice(action.into()));
            let unused = OF_ACTIONS.into_iter().filter(|(name, _)| *name != action);
            settings.0.extend(unused.map(|(name, usual)| (name.into(), usual)));
        }
        if matches!(fault.kind.as_str(), EXTERNAL_API | HTTP_FAILURE)
            && let Some(member) =
                stream(seed, "called member", (*id).into()).pick(&system.called_by_http())
        {
            let target = Target::Node(system.nodes[*member].clone());
            settings.0.insert("target".into(), Setting::Target(target));
        }
    }
}
