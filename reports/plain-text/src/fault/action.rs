//! The actions of operators in words.

use wrack_history::Setting;
use wrack_history::action::{ActionEffect, ActionKind, RATE};
use wrack_history::fault::ResolvedFault;

use super::Wording;
use crate::text;

impl Wording {
    /// What an action did. `nodes` are the words for its nodes, and empty if it has none.
    pub(super) fn action(self, effect: &ActionEffect, nodes: &str) -> String {
        let place =
            |word: &str| if nodes.is_empty() { String::new() } else { format!(" {word} {nodes}") };
        match effect {
            ActionEffect::AddCapacity { workers: 1 } => format!("1 more worker at {nodes}"),
            ActionEffect::AddCapacity { workers } => format!("{workers} more workers at {nodes}"),
            ActionEffect::FailOver => format!("to {nodes}"),
            ActionEffect::Repair { part, ended } => {
                let part = part.map_or("everything", |part| part.name());
                let mut kinds = Vec::from_iter(
                    ended.iter().map(|kind| format!("the {}", kind.replace('-', " "))),
                );
                kinds.dedup();
                if kinds.is_empty() {
                    return format!("{part}{}, where nothing was broken", place("at"));
                }
                format!("{part}{}, which ended {}", place("at"), text::list(&kinds))
            }
            ActionEffect::RollBack if nodes.is_empty() => {
                "no node, because none ran a new version".into()
            }
            ActionEffect::Purge | ActionEffect::RollBack | ActionEffect::RollingRestart => {
                nodes.into()
            }
            ActionEffect::Scale { by } => {
                let (direction, verb) =
                    if *by > 0 { ("out", "that added") } else { ("in", "that removed") };
                format!("scale-{direction}{}", place(verb))
            }
            ActionEffect::Set { changes } => {
                let changes =
                    changes.iter().map(|(key, value)| format!("{key} = {}", setting(key, value)));
                format!("{}{}", Vec::from_iter(changes).join(", "), place("with a restart of"))
            }
            ActionEffect::ShedLoad { share } => {
                format!("{} of requests from {nodes}", self.share(*share))
            }
            ActionEffect::ShiftLoad => format!("away from {nodes}"),
        }
    }
}

/// The value that a `set` action gives to this key, as a scenario file has it.
pub fn setting(key: &str, value: &Setting) -> String {
    match value {
        Setting::Integer(per_kilosecond) if key == RATE => {
            format!("{}/s", *per_kilosecond as f64 / 1_000.0)
        }
        other => other.to_string(),
    }
}

/// An action as a noun, given its detail: `the operator's restart of n1`.
pub(super) fn noun(kind: ActionKind, action: &ResolvedFault, detail: &str) -> String {
    let what = match kind {
        ActionKind::AddCapacity => format!("addition of {detail}"),
        ActionKind::FailOver => format!("failover {detail}"),
        ActionKind::Isolate => format!(
            "isolation of {}",
            text::list(&Vec::from_iter(action.nodes.iter().map(|node| text::label(node))))
        ),
        ActionKind::Purge => format!("purge of {detail}"),
        ActionKind::Repair => format!("repair of {detail}"),
        ActionKind::Restart => format!("restart of {detail}"),
        ActionKind::RollBack => format!("rollback of {detail}"),
        ActionKind::RollingRestart => match action.settings.choice("version") {
            Some(version) => {
                format!("rollout of version {} in the place of {detail}", text::label(&version))
            }
            None => format!("rolling restart of {detail}"),
        },
        ActionKind::Scale => return format!("the {detail}"),
        ActionKind::Set => format!("change to {detail}"),
        ActionKind::ShedLoad => format!("shedding of {detail}"),
        ActionKind::ShiftLoad => format!("shift of load {detail}"),
        ActionKind::Stop => format!("stop of {detail}"),
    };
    format!("the operator's {what}")
}
