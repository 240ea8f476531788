//! `[[action]]`: what an operator does, and when.

mod architecture;
pub(crate) mod condition;
pub(crate) mod settings;

use settings::Baseline;
use wrack_history::action::{self, ACTIONS_MAX, ActionKind, FIRST_ID, PROMOTE};
use wrack_history::capacity::Capacity;
use wrack_history::catalogue::{Lasting, ParameterInfo, ParameterKind};
use wrack_history::duration::{SECOND, format};
use wrack_history::{Fault, FaultKind, ScheduledFault, Setting, Settings, Target, When};

use crate::distance::has_clients;
use crate::fields::Fields;
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parameters::{self, Given};
use crate::parse_error::ParseError;
use crate::schema::catalogued;
use crate::scope::{Scope, names};
use crate::sections::fault::{self, Draft};
use crate::sections::timing::OCCURRENCE;
use crate::sections::{region, trigger};
use crate::suggestion::position;
use crate::target::{extent, includes, is_fixed};

pub(crate) const TAKES: ParameterInfo = ParameterInfo::duration(
    action::TAKES,
    0,
    "The time from the operator's decision until the action takes effect.",
);
pub(crate) const FOR: ParameterInfo = ParameterInfo::optional(
    "for",
    ParameterKind::Duration,
    "When the operator undoes the action. Default: at the end of the fault phase.",
);
pub(crate) const JITTER: ParameterInfo = ParameterInfo::duration(
    "jitter",
    0,
    "The maximum random shift of the start, in both directions.",
);
pub(crate) const WITHIN: ParameterInfo = ParameterInfo::duration(
    "within",
    2 * SECOND,
    "How long the action waits for a node with the target role.",
);
pub(crate) const OPTIONAL: ParameterInfo = ParameterInfo::flag(
    "optional",
    false,
    "Whether a run can be valid although the action never took place, failed, or is still pending.",
);
pub(crate) const ID: ParameterInfo = ParameterInfo::optional(
    "id",
    ParameterKind::Integer { min: 0, max: ACTIONS_MAX as i64 - 1 },
    "The key of the action's random draws. Default: its position in the file, from 0.",
);
/// Keys of every `[[action]]`, beside `kind`, `at`, `on` and the action's own.
pub(crate) const KEYS: &[ParameterInfo] = &[TAKES, FOR, JITTER, WITHIN, OPTIONAL, ID, OCCURRENCE];

pub(crate) const KIND: Key = Key::required("kind", Form::Text, "The kind of action.");
pub(crate) const TABLE: Table = Table::of(&[KIND]).with_parameters(KEYS).including(&[
    trigger::TABLE,
    condition::TABLE,
    settings::TABLE,
]);

pub(crate) const SECTION: Key = Key::optional(
    "action",
    Form::List(&Form::Catalogued(&TABLE, catalogued::actions)),
    "What an operator does, and when.",
);

/// The other sections of a file, as far as actions depend on them.
pub(crate) struct Context<'a> {
    pub baseline: Baseline<'a>,
    pub capacities: &'a [(Target, Capacity)],
    pub faults: &'a [Draft],
    /// Whether the file has an `[alert]` section.
    pub has_alerts: bool,
}

impl Context<'_> {
    /// Whether a node has a limited number of workers.
    fn has_workers(&self, node: &str, scope: &Scope) -> bool {
        let Some(architecture) = &scope.architecture else {
            return self.capacities.iter().any(|(limited, _)| includes(limited, node));
        };
        let mut limited = architecture.parts.iter().filter(|part| part.admission.workers.is_some());
        limited.any(|part| architecture.nodes_of(part).iter().any(|name| name == node))
    }
}

fn workers_help(scope: &Scope) -> &'static str {
    if scope.has_architecture {
        return "set `workers` in the section of the part";
    }
    "give them workers, with a `[[capacity]]` section"
}

/// Reads every action. Actions with a mistake are omitted.
pub(crate) fn read(root: &mut Fields, context: &Context<'_>, scope: &Scope) -> Vec<Draft> {
    let mut drafts = Vec::<Draft>::new();
    for (position, fields) in root.list(SECTION.name).into_iter().take(ACTIONS_MAX).enumerate() {
        let Some(draft) = draft(fields, FIRST_ID + position as u32, context, scope) else {
            continue;
        };
        let is_same = |other: &&Draft| share_an_occurrence(&draft.scheduled, &other.scheduled);
        if let Some(other) = drafts.iter().chain(context.faults).find(is_same) {
            let mistake = ParseError::new(
                draft.kind.clone(),
                "two actions have the same `id`",
                "the second one",
            );
            root.report(mistake.related(other.kind.clone(), "the first one").help("omit `id`"));
            continue;
        }
        drafts.push(draft);
    }
    drafts
}

fn share_an_occurrence(one: &ScheduledFault, other: &ScheduledFault) -> bool {
    let is_repeated = |entry: &ScheduledFault| entry.times > 1 || entry.when.is_recurring();
    one.id == other.id
        && (one.occurrence == other.occurrence || is_repeated(one) || is_repeated(other))
}

/// The crash or partition that counts against the failure model of the design in place of an action.
pub(crate) fn as_fault(draft: &Draft, scope: &Scope) -> Option<Draft> {
    if !action::is_action(draft.info.name) {
        return None;
    }
    let scheduled = action::as_fault(&draft.scheduled, |kind| scope.catalogue.fault(kind.name()))?;
    let info = scope.catalogue.fault(&scheduled.fault.kind)?;
    Some(Draft { scheduled, info, kind: draft.kind.clone(), spans: draft.spans.clone() })
}

fn draft(mut fields: Fields, id: u32, context: &Context<'_>, scope: &Scope) -> Option<Draft> {
    let findings = fields.findings;
    let before = findings.count();
    let Some(kind) = read_kind(&mut fields, scope)? else {
        return own_action(fields, id, scope);
    };
    let info = kind.info();
    let mut own = read_parameters(&mut fields, kind, scope);
    if kind == ActionKind::Set {
        settings::read(&mut fields, &mut own, &context.baseline, scope);
    }
    if own.sound {
        fields.accept(check_support(kind, &own, &fields, context, scope));
    }
    let when = condition::start(&mut fields, context, scope);
    let timing = parameters::read(&mut fields, KEYS, scope);
    timing.positive(&fields, &[FOR.name]);
    if info.lasts == Lasting::Instant {
        fields
            .refuse(FOR.name, &format!("does not apply to `{}`, which is not undone", kind.name()));
    }
    match &when {
        Some(When::At(at_ns)) => {
            fault::judge_source(&own, &fields);
            check_start(*at_ns, &timing, &fields, scope);
        }
        Some(When::OnCondition { condition, delay_ns, .. }) => {
            let earliest_ns = [condition.for_ns(), *delay_ns, timing.duration(TAKES.name)]
                .into_iter()
                .fold(condition.interval_ns(), u64::saturating_add);
            check_condition(earliest_ns, &own, &fields, scope);
        }
        Some(When::OnFact { .. }) | None => {}
    }
    let place = fields.place_of(KIND.name);
    fields.finish();
    let takes_ns = timing.duration(TAKES.name);
    if takes_ns > 0 {
        own.settings.0.insert(TAKES.name.into(), Setting::Duration(takes_ns));
    }
    let scheduled = ScheduledFault {
        id: timing.settings.integer(ID.name).map_or(id, |id| FIRST_ID + id as u32),
        occurrence: timing.settings.integer(OCCURRENCE.name).unwrap_or(0) as u32,
        when: when?,
        lasts_ns: timing.settings.duration(FOR.name),
        every_ns: None,
        times: 1,
        jitter_ns: timing.duration(JITTER.name),
        within_ns: timing.duration(WITHIN.name),
        min_effect: u64::from(timing.settings.flag(OPTIONAL.name) != Some(true)),
        fault: Fault { kind: info.name.into(), settings: own.settings },
    };
    (findings.count() == before).then_some(Draft { scheduled, info, kind: place, spans: own.spans })
}

/// The operator actions of a system file are faults that run its commands.
fn own_action(mut fields: Fields, id: u32, scope: &Scope) -> Option<Draft> {
    let takes_ns = parameters::read(&mut fields, &[TAKES], scope).duration(TAKES.name);
    let is_optional = fields.read(OPTIONAL.name, crate::value::flag) == Some(true);
    let mut draft = fault::draft(fields, id, scope)?;
    // Only its id tells it from a fault. Unlike a built-in action, it accepts every `id` that a fault can have.
    draft.scheduled.id = FIRST_ID + draft.scheduled.id % ACTIONS_MAX as u32;
    if is_optional {
        draft.scheduled.min_effect = 0;
    }
    let ns = draft.scheduled.when.offset_ns_mut();
    *ns = ns.saturating_add(takes_ns);
    Some(draft)
}

/// `Some(None)` for an action that the system file defines.
fn read_kind(fields: &mut Fields, scope: &Scope) -> Option<Option<ActionKind>> {
    let own = scope.own_faults.iter().map(|info| info.name);
    let known = Vec::from_iter(own.chain(ActionKind::ALL.map(ActionKind::name)));
    fields.look_up(KIND.name, |name, span| {
        let index = position("action", &name, span, &known).map_err(|mistake| {
            match scope.catalogue.fault(&name) {
                Some(_) => mistake.help(format!("`{name}` is a fault: write it as a `[[fault]]`")),
                None => mistake,
            }
        })?;
        Ok(index.checked_sub(scope.own_faults.len()).map(|index| ActionKind::ALL[index]))
    })
}

/// A region stands for its nodes, except where an action selects clients.
fn read_parameters(fields: &mut Fields, kind: ActionKind, scope: &Scope) -> Given {
    let info = kind.info();
    let mut all = Given { settings: Settings::default(), spans: Default::default(), sound: true };
    for parameter in info.parameters {
        let selects_clients = matches!(kind, ActionKind::ShedLoad | ActionKind::ShiftLoad)
            && parameter.name == "target";
        let scope = if selects_clients {
            region::for_fault(info, scope)
        } else {
            region::nodes_only(scope)
        };
        let given = parameters::read(fields, std::slice::from_ref(parameter), &scope);
        all.sound &= given.sound;
        if let (Some(Setting::Target(target)), Some(nodes)) =
            (given.settings.0.get(parameter.name), &scope.nodes)
        {
            let is_wrong = if selects_clients {
                extent(target, nodes) > 0
            } else {
                has_clients(target) && kind != ActionKind::Repair
            };
            if is_wrong {
                let wanted = if selects_clients { "clients" } else { "nodes" };
                let title = format!("`{}` of `{}` must name {wanted}", parameter.name, kind.name());
                fields.report(ParseError::new(
                    fields.place_of(parameter.name),
                    title,
                    "would have no effect",
                ));
            }
        }
        all.settings.0.extend(given.settings.0);
        all.spans.extend(given.spans);
    }
    all
}

/// Refuses an action that could never have an effect.
fn check_support(
    kind: ActionKind,
    own: &Given,
    fields: &Fields,
    context: &Context<'_>,
    scope: &Scope,
) -> Result<(), ParseError> {
    let refuse = |title: String, help: &str| {
        Err(ParseError::new(fields.place_of(KIND.name), title, "can never have an effect")
            .help(help))
    };
    let (Some(design), Some(nodes)) = (scope.design, &scope.nodes) else { return Ok(()) };
    if let Some(architecture) = &scope.architecture {
        architecture::check(kind, &own.settings, fields, architecture)?;
    }
    match kind {
        ActionKind::Scale if !scope.has_architecture => refuse(
            "`scale` applies only to the services of an architecture".into(),
            "to give the nodes of a design more workers, use `add-capacity`",
        ),
        ActionKind::Purge if !scope.has_architecture => refuse(
            "`purge` applies only to the queues of an architecture".into(),
            "describe the system with `[service.NAME]` and `[queue.NAME]`",
        ),
        ActionKind::RollingRestart if !scope.has_architecture => refuse(
            "`rolling-restart` applies only to the services of an architecture".into(),
            "use `restart`, or the fault `graceful-stop`",
        ),
        ActionKind::Isolate | ActionKind::Repair | ActionKind::Restart | ActionKind::Stop => Ok(()),
        _ if scope.is_real() => refuse(
            format!("`{}` applies only to simulated designs", kind.name()),
            "real programs support `restart`, `stop`, `isolate`, `repair`, and the commands in `[system.faults.NAME]`",
        ),
        ActionKind::FailOver if !names(design.controls).contains(&PROMOTE) => refuse(
            format!(
                "`{}` cannot be failed over by hand, because it has no control `{PROMOTE}`",
                design.name
            ),
            "to make the design fail over by itself, `stop` or `isolate` the node that is in charge",
        ),
        ActionKind::FailOver
            if own.settings.target("to").is_some_and(|to| extent(&to, nodes) != 1) =>
        {
            Err(ParseError::new(
                fields.place_of("to"),
                "`fail-over` promotes one node",
                "not one node",
            ))
        }
        ActionKind::RollBack
            if !scope.has_architecture
                && !context
                    .faults
                    .iter()
                    .any(|fault| fault.scheduled.fault.kind == FaultKind::Deploy) =>
        {
            refuse(
                "there is nothing to roll back, because the scenario has no `deploy` fault".into(),
                "to go back to another variant or setting, use the action `set`",
            )
        }
        ActionKind::AddCapacity => {
            let target = own.settings.target("target").expect("`target` has a default");
            let mut selected =
                nodes.iter().filter(|node| !is_fixed(&target) || includes(&target, node));
            if selected.any(|node| context.has_workers(node, scope)) {
                return Ok(());
            }
            refuse(
                "these nodes have unlimited capacity, so there is nothing to add".into(),
                workers_help(scope),
            )
        }
        _ => Ok(()),
    }
}

/// An action must take effect in the fault phase, because the quiet period shows whether the system recovers by itself.
fn check_start(at_ns: u64, timing: &Given, fields: &Fields, scope: &Scope) {
    let latest_ns = at_ns
        .saturating_add(timing.duration(TAKES.name))
        .saturating_add(timing.duration(JITTER.name));
    let Some(faults_ns) = scope.faults_ns.filter(|faults_ns| latest_ns >= *faults_ns) else {
        return;
    };
    let verb = if timing.duration(JITTER.name) > 0 { "can take" } else { "takes" };
    let title = format!("the action {verb} effect at {}, after the fault phase", format(latest_ns));
    let label = format!("the fault phase ends at {}", format(faults_ns));
    let mistake = ParseError::new(fields.place_of(trigger::AT.name), title, label);
    fields.report(mistake.help("`phases.faults` sets the length of the fault phase"));
}

/// Reports an action with `when` that can never take effect. `earliest_ns` is the first time at which it could.
fn check_condition(earliest_ns: u64, own: &Given, fields: &Fields, scope: &Scope) {
    for (name, span) in &own.spans {
        if own.settings.0.get(*name) == Some(&Setting::Target(Target::Source)) {
            let title =
                "`source` is the node that reported a fact, but this action waits for no fact";
            fields.report(ParseError::new(span.clone(), title, "can never match"));
        }
    }
    let Some(faults_ns) = scope.faults_ns.filter(|faults_ns| earliest_ns >= *faults_ns) else {
        return;
    };
    let title = format!("the action cannot take effect before {}", format(earliest_ns));
    let label = format!("the fault phase ends at {}", format(faults_ns));
    let mistake = ParseError::new(fields.place_of(condition::WHEN.name), title, label);
    fields.report(mistake.help("`phases.faults` sets the length of the fault phase"));
}

#[cfg(test)]
mod tests;
