//! `[phases]`: the length of the fault phase and of the quiet period.

use wrack_history::SmolStr;
use wrack_history::catalogue::{ParameterInfo, ParameterKind};
use wrack_history::duration::SECOND;

use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::scenario::PhaseLengths;
use crate::scope::Scope;
use crate::value;

const FOLLOW_RECOVERY: &str = "follow_recovery";
const STALLS: &str = "stalls";

/// Keys of `[phases]`, beside `stays_down`.
pub(crate) const KEYS: &[ParameterInfo] = &[
    ParameterInfo::duration(
        "faults",
        50 * SECOND,
        "The length of the fault phase: clients run operations and faults are injected. Then everything is healed.",
    ),
    ParameterInfo::duration(
        "quiet",
        10 * SECOND,
        "The length of the quiet period: operations continue; liveness and convergence are judged.",
    ),
    ParameterInfo::flag(
        "beyond_model",
        false,
        "Permits faults that the design does not tolerate. Any variant can then expect an anomaly.",
    ),
    ParameterInfo::optional(
        FOLLOW_RECOVERY,
        ParameterKind::Flag,
        "For a running system. After each recovery, clients read every key before they change it again; \
         the quiet period ends as soon as they have done so and are all served.",
    ),
    ParameterInfo::optional(
        STALLS,
        ParameterKind::PerMillion,
        "For a system in virtual time. The share of the fault phase for which threads of each member \
         stall between system calls, which opens races in memory.",
    ),
];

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
    let mut fields = root.section("phases");
    let given = parameters::read(&mut fields, KEYS, scope);
    given.positive(&fields, &["faults", "quiet"]);
    let lengths =
        PhaseLengths { faults_ns: given.duration("faults"), quiet_ns: given.duration("quiet") };
    scope.beyond_model = given.settings.flag("beyond_model").unwrap_or(false);
    scope.faults_ns = (given.sound && lengths.faults_ns > 0).then_some(lengths.faults_ns);
    let end_ns = lengths.faults_ns.saturating_add(lengths.quiet_ns);
    scope.end_ns = given.sound.then_some(end_ns);
    let stays_down = match fields.get("stays_down") {
        Some(item) => stays_down(item, &fields, scope),
        None => Vec::new(),
    };
    let follows_recovery = given.settings.flag(FOLLOW_RECOVERY).unwrap_or(false);
    if follows_recovery {
        fields.accept(scope.running(FOLLOW_RECOVERY, fields.place_of(FOLLOW_RECOVERY)));
    }
    let stalls_per_million = given.settings.per_million(STALLS);
    if stalls_per_million.is_some() {
        fields.accept(scope.running(STALLS, fields.place_of(STALLS)));
    }
    fields.finish();
    let longer = if lengths.faults_ns >= lengths.quiet_ns { "faults" } else { "quiet" };
    Phases { lengths, stays_down, follows_recovery, stalls_per_million, longer: given.span(longer) }
}

fn stays_down(item: &Item, fields: &Fields, scope: &Scope) -> Vec<SmolStr> {
    let Some(array) = item.get_ref().as_array() else {
        let mistake = value::mismatch(item, "names of nodes such as [\"n1\"]");
        fields.keep::<()>("stays_down", Err(mistake));
        return Vec::new();
    };
    let mut names = Vec::<SmolStr>::new();
    for item in array.iter() {
        let Some(name) = fields.keep("stays_down", value::name(item)) else {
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
