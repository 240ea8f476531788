//! A player changes a setting of a service as a team would: by rolling out a version that has the new value.

use toml::{Table, Value};
use wrack_history::action::ActionKind;
use wrack_history::sort::OrderBy;

use super::Stage;
use crate::moves::{Move, TimedMove};
use crate::settings::{CallSetting, Dial};

/// The keys of the action that deploys the move with this index.
pub(super) fn rollout(call: &CallSetting, index: usize) -> Table {
    let keys = [
        ("kind", ActionKind::RollingRestart.name()),
        ("target", &call.service),
        ("version", &version_name(index)),
    ];
    keys.into_iter().map(|(key, value)| (key.to_owned(), value.into())).collect()
}

fn version_name(index: usize) -> String {
    format!("move-{}", index + 1)
}

impl Stage {
    /// The sections that declare the versions. Each also has the earlier changes to its service.
    pub(super) fn versions(&self, moves: &[TimedMove]) -> String {
        let changes = moves.iter().enumerate().filter_map(|(index, timed)| {
            let Move::Set { key, value } = &timed.what else { return None };
            let dial: &Dial = self.dials.iter().find(|dial| dial.key == *key)?;
            Some((timed.at_ns, index, dial.call.as_ref()?, dial.toml(dial.stop(value)?)))
        });
        let mut changes = Vec::from_iter(changes);
        changes.order_by(|(at_ns, index, ..)| (*at_ns, *index));
        let mut file = Table::new();
        for (position, (_, index, CallSetting { service, .. }, _)) in changes.iter().enumerate() {
            let name = version_name(*index);
            for (.., call, value) in
                changes[..=position].iter().filter(|it| it.2.service == *service)
            {
                let path = ["service", service, "version", &name, "to", &call.callee];
                path.into_iter().fold(&mut file, subtable).insert(call.name.into(), value.clone());
            }
        }
        if file.is_empty() { String::new() } else { format!("\n{file}") }
    }
}

fn subtable<'t>(table: &'t mut Table, key: &str) -> &'t mut Table {
    let entry = table.entry(key).or_insert_with(|| Value::Table(Table::new()));
    entry.as_table_mut().expect("only the last key of a path has another value")
}
