//! `[phases]`: the length of the fault phase and of the quiet period.

use serde_json::json;
use wrack_history::catalogue::{ParameterInfo, ParameterKind};
use wrack_history::duration::SECOND;
use wrack_history::{ScheduledFault, SmolStr, When};

use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::scenario::PhaseLengths;
use crate::scope::Scope;
use crate::sections::{action, fault, timing, trigger};
use crate::value;

const USUAL_FAULTS_NS: u64 = 50 * SECOND;
/// The time that the default fault phase allows for the fact that triggers a fault.
const TRIGGER_NS: u64 = 10 * SECOND;

pub(crate) const FAULTS: ParameterInfo = ParameterInfo::duration(
    "faults",
    USUAL_FAULTS_NS,
    "The length of the fault phase: clients run operations and faults are injected. Then everything is healed. \
     The default grows to cover each fault that has a `for`.",
);
pub(crate) const QUIET: ParameterInfo = ParameterInfo::duration(
    "quiet",
    10 * SECOND,
    "The length of the quiet period: operations continue; liveness and convergence are judged.",
);
pub(crate) const BEYOND_MODEL: ParameterInfo = ParameterInfo::flag(
    "beyond_model",
    false,
    "Permits faults that the design does not tolerate. Any variant can then expect an anomaly.",
);
pub(crate) const FOLLOW_RECOVERY: ParameterInfo = ParameterInfo::optional(
    "follow_recovery",
    ParameterKind::Flag,
    "For a running system. After each recovery, clients read every key before they change it again; \
     the quiet period ends as soon as they have done so and are all served.",
);
pub(crate) const STALLS: ParameterInfo = ParameterInfo::optional(
    "stalls",
    ParameterKind::PerMillion,
    "For a system in virtual time. The share of the fault phase for which threads of each member \
     stall between system calls, which opens races in memory.",
);
/// Keys of `[phases]`, beside `stays_down`.
const KEYS: &[ParameterInfo] = &[FAULTS, QUIET, BEYOND_MODEL, FOLLOW_RECOVERY, STALLS];

pub(crate) const STAYS_DOWN: Key = Key::optional(
    "stays_down",
    Form::Custom(
        |_| json!({ "type": "array", "items": { "type": "string" }, "uniqueItems": true }),
    ),
    "Crashed nodes that are not restarted; fewer than half of the nodes.",
);
pub(crate) const SECTION: Key = Key::optional(
    "phases",
    Form::Table(&Table::of(&[STAYS_DOWN]).with_parameters(KEYS)),
    "The length of the fault phase and of the quiet period.",
);

pub(crate) struct Phases {
    pub lengths: PhaseLengths,
    pub stays_down: Vec<SmolStr>,
    pub follows_recovery: bool,
    pub stalls_per_million: Option<u32>,
    /// The place of the longer phase, if the file sets it.
    pub longer: Option<Span>,
}

/// Reads the section, and stores the phase lengths and `beyond_model` in `scope`.
pub(crate) fn read(root: &mut Fields, scope: &mut Scope) -> Phases {
    let mut keys = KEYS.to_vec();
    keys[0] = ParameterInfo::duration(FAULTS.name, default_faults_ns(root), FAULTS.doc);
    let mut fields = root.section(SECTION.name);
    let given = parameters::read(&mut fields, &keys, scope);
    given.positive(&fields, &[FAULTS.name, QUIET.name]);
    let lengths = PhaseLengths {
        faults_ns: given.duration(FAULTS.name),
        quiet_ns: given.duration(QUIET.name),
    };
    scope.beyond_model = given.settings.flag(BEYOND_MODEL.name).unwrap_or(false);
    scope.faults_ns = (given.sound && lengths.faults_ns > 0).then_some(lengths.faults_ns);
    let end_ns = lengths.faults_ns.saturating_add(lengths.quiet_ns);
    scope.end_ns = given.sound.then_some(end_ns);
    let stays_down = match fields.get(STAYS_DOWN.name) {
        Some(item) => stays_down(item, &fields, scope),
        None => Vec::new(),
    };
    let follows_recovery = given.settings.flag(FOLLOW_RECOVERY.name).unwrap_or(false);
    if follows_recovery {
        fields.accept(scope.running(FOLLOW_RECOVERY.name, fields.place_of(FOLLOW_RECOVERY.name)));
    }
    let stalls_per_million = given.settings.per_million(STALLS.name);
    if stalls_per_million.is_some() {
        fields.accept(scope.running(STALLS.name, fields.place_of(STALLS.name)));
    }
    fields.finish();
    let longer = if lengths.faults_ns >= lengths.quiet_ns { FAULTS.name } else { QUIET.name };
    Phases { lengths, stays_down, follows_recovery, stalls_per_million, longer: given.span(longer) }
}

/// The usual length of the fault phase, or the time at which the last fault or action ends. Their own sections are read later,
/// and report any mistakes.
fn default_faults_ns(root: &mut Fields) -> u64 {
    let sections = [fault::SECTION.name, action::SECTION.name].map(|name| root.get(name));
    let lists = sections.into_iter().flatten().filter_map(|item| item.get_ref().as_array());
    let ends = lists.flat_map(|list| list.iter()).filter_map(stated_end_ns);
    ends.fold(USUAL_FAULTS_NS, u64::max)
}

fn stated_end_ns(entry: &Item) -> Option<u64> {
    let duration = |table: &Item, key: &str| value::duration(table.get_ref().get(key)?).ok();
    let start_ns = match entry.get_ref().get(trigger::ON.name) {
        Some(on) => duration(on, trigger::AFTER.name).unwrap_or(0).saturating_add(TRIGGER_NS),
        None => duration(entry, trigger::AT.name)?,
    };
    let times = entry.get_ref().get(timing::TIMES.name);
    let times = times.and_then(|item| value::whole(item, 1, i64::MAX).ok()).unwrap_or(1) as u64;
    let later_ns = duration(entry, timing::EVERY.name).unwrap_or(0).saturating_mul(times - 1);
    let shifts = [timing::JITTER.name, action::TAKES.name].map(|key| duration(entry, key));
    let ends_ns =
        start_ns.saturating_add(later_ns).saturating_add(duration(entry, timing::FOR.name)?);
    Some(shifts.into_iter().flatten().fold(ends_ns, u64::saturating_add))
}

/// Whether a file with this fault has to state a fault phase of the usual length, because its default would be longer.
pub(crate) fn may_stretch_default(entry: &ScheduledFault) -> bool {
    let start_ns = match entry.when {
        When::At(at_ns) => at_ns,
        When::OnFact { delay_ns, .. } => delay_ns.saturating_add(TRIGGER_NS),
        When::OnCondition { .. } => return false,
    };
    let later_ns = entry.every_ns.unwrap_or(0).saturating_mul(u64::from(entry.times - 1));
    let takes_ns = entry.fault.settings.duration(action::TAKES.name).unwrap_or(0);
    let times_ns = [start_ns, later_ns, entry.jitter_ns, takes_ns];
    entry
        .lasts_ns
        .is_some_and(|ns| times_ns.into_iter().fold(ns, u64::saturating_add) > USUAL_FAULTS_NS)
}

fn stays_down(item: &Item, fields: &Fields, scope: &Scope) -> Vec<SmolStr> {
    let Some(array) = item.get_ref().as_array() else {
        let mistake = value::mismatch(item, "names of nodes such as [\"n1\"]");
        fields.keep::<()>(STAYS_DOWN.name, Err(mistake));
        return Vec::new();
    };
    let mut names = Vec::<SmolStr>::new();
    for item in array.iter() {
        let Some(name) = fields.keep(STAYS_DOWN.name, value::name(item)) else {
            continue;
        };
        match scope.node(&name, item.span()) {
            Ok(()) if names.contains(&name) => {
                let title = format!("`{name}` is listed twice");
                fields.report(ParseError::new(item.span(), title, "repeated here"));
            }
            Ok(()) => names.push(name),
            Err(mistake) => fields.report(mistake),
        }
    }
    judge_majority(item, &names, fields, scope);
    names
}

fn judge_majority(item: &Item, names: &[SmolStr], fields: &Fields, scope: &Scope) {
    let nodes = scope.nodes.as_ref().map_or(usize::MAX, Vec::len);
    if !scope.beyond_model && names.len() > nodes.saturating_sub(1) / 2 {
        let title = format!("{} of {nodes} nodes would stay down", names.len());
        fields.report(
            ParseError::new(item.span(), title, "not a minority")
                .help("list fewer than half of the nodes, or set `beyond_model = true`"),
        );
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{check, read_good};

    fn phases(lines: &str, expected: &str) {
        check(&format!("[phases]\n{lines}"), expected);
    }

    #[test]
    fn both_phases_are_longer_than_zero() {
        phases("faults = «\"0s\"»", "`phases.faults`: must be longer than zero");
        phases("quiet = «\"0s\"»", "`phases.quiet`: must be longer than zero");
    }

    #[test]
    fn a_minority_of_the_nodes_may_stay_down() {
        phases("stays_down = [«\"n9\"»]", "unknown node `n9`");
        phases("stays_down = [\"n1\", «\"n1\"»]", "`n1` is listed twice");
        phases(
            "stays_down = «[\"n1\", \"n2\", \"n3\"]»",
            "3 of 5 nodes would stay down\nbeyond_model = true",
        );
        phases(
            "stays_down = «\"n1\"»",
            "`phases.stays_down`: expected names of nodes such as [\"n1\"], found a string",
        );
        phases("stays_down = [«\"client-1\"»]", "unknown node `client-1`");
        read_good("[phases]\nstays_down = [\"n1\", \"n2\"]");
        read_good("[phases]\nbeyond_model = true\nstays_down = [\"n1\", \"n2\", \"n3\"]");
    }
}
