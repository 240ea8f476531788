//! `when` and `cooldown`: the alert or metric that starts an action.

use wrack_history::capacity::{QUEUE_LENGTH, UTILISATION};
use wrack_history::catalogue::{ParameterInfo, ParameterKind};
use wrack_history::condition::{
    ALERTS, Condition, LiveMetric, METRIC_EVERY_NS, NodeGroup, Threshold,
};
use wrack_history::duration::{SECOND, format};
use wrack_history::{SmolStr, When};

use super::Context;
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::sections::slo::P99;
use crate::sections::{region, trigger};
use crate::suggestion::position;
use crate::{parameters, target, value};

pub(crate) const ALERT: Key = Key::optional(
    "alert",
    Form::Choice(&ALERTS),
    "The severity or the windows of a burn-rate alert of `[alert]`.",
);
pub(crate) const METRIC: Key =
    Key::optional("metric", Form::Choice(&LiveMetric::NAMES), "The metric to watch.");
pub(crate) const ABOVE: Key =
    Key::optional("above", Form::Any, "The value that the metric must exceed.");
pub(crate) const BELOW: Key =
    Key::optional("below", Form::Any, "The value that the metric must fall below.");
pub(crate) const QUANTILE: Key =
    Key::optional("quantile", form::QUANTILE, "The quantile of `latency`. Default: p99.");
pub(crate) const FUNCTION: Key =
    Key::optional("function", Form::Text, "The function whose requests count. Default: all.");
pub(crate) const ENDPOINT: Key =
    Key::optional("endpoint", Form::Text, "The endpoint whose requests count. Default: all.");
pub(crate) const NODE: Key =
    Key::optional("node", Form::Text, "The node or region whose workers count.");
pub(crate) const SERVICE: Key =
    Key::optional("service", Form::Text, "The part of an architecture whose workers count.");
pub(crate) const FOR: ParameterInfo =
    ParameterInfo::duration("for", 0, "How long the metric must stay beyond the value.");
pub(crate) const WINDOW: ParameterInfo =
    ParameterInfo::duration("window", WINDOW_NS, "How far each measurement looks back.");
pub(crate) const AFTER: ParameterInfo =
    ParameterInfo::duration("after", 0, "The reaction time of the operator.");
pub(crate) const WINDOW_NS: u64 = 10 * SECOND;

const CONDITION: Table =
    Table::of(&[ALERT, METRIC, ABOVE, BELOW, QUANTILE, FUNCTION, ENDPOINT, NODE, SERVICE])
        .with_parameters(&[FOR, WINDOW, AFTER]);
pub(crate) const WHEN: Key = Key::optional(
    "when",
    Form::Named {
        name: "condition",
        doc: "The alert or metric that starts an action.",
        form: &Form::Table(&CONDITION),
    },
    "The alert or metric to wait for, instead of a fixed time.",
);
pub(crate) const COOLDOWN: ParameterInfo = ParameterInfo::optional(
    "cooldown",
    ParameterKind::Duration,
    "How long after its effect `when` can start the action again. Default: it runs only once.",
);
pub(super) const TABLE: Table = Table::of(&[WHEN]).with_parameters(&[COOLDOWN]);

/// Reads `at`, `on` or `when`; exactly one of them is required.
pub(super) fn start(fields: &mut Fields, context: &Context<'_>, scope: &Scope) -> Option<When> {
    let start = fields.one_of(&[trigger::AT.name, trigger::ON.name, WHEN.name]);
    let cooldown = parameters::read(fields, &[COOLDOWN], scope);
    let (key, item) = start?;
    if key != WHEN.name {
        fields.refuse(COOLDOWN.name, "applies only to an action with `when`");
        return trigger::when(fields, scope);
    }
    let cooldown_ns = cooldown.settings.duration(COOLDOWN.name);
    if cooldown_ns.is_some_and(|ns| ns < METRIC_EVERY_NS) {
        let title = format!("`cooldown` must be at least {}", format(METRIC_EVERY_NS));
        fields.report(ParseError::new(fields.place_of(COOLDOWN.name), title, "too short"));
    }
    if scope.is_real() || scope.catalogue.engine.is_some_and(|engine| engine.name != "sim") {
        let title = "only the engine `sim` can start an action by an alert or a metric";
        let mistake = ParseError::new(item.span(), title, "cannot be measured during this run");
        fields.report(mistake.help("start the action with `at` or `on`"));
        return None;
    }
    let mut when = Fields::of(item, fields.path_of(WHEN.name), fields.findings);
    let delay_ns = parameters::read(&mut when, &[AFTER], scope).duration(AFTER.name);
    let condition = match when.one_of(&[ALERT.name, METRIC.name])? {
        (key, _) if key == ALERT.name => alert(&mut when, context),
        _ => threshold(&mut when, context, scope).map(Box::new).map(Condition::Metric),
    }?;
    when.finish();
    Some(When::OnCondition { condition, delay_ns, cooldown_ns })
}

fn alert(fields: &mut Fields, context: &Context<'_>) -> Option<Condition> {
    let name = fields.choice(ALERT)?;
    if !context.has_alerts {
        let title = "the scenario has no alerts";
        let mistake = ParseError::new(fields.place_of(ALERT.name), title, "can never fire");
        fields.report(mistake.help("add an `[alert]` section with `objective = \"99.9%\"`"));
    }
    Some(Condition::Alert(name))
}

fn threshold(fields: &mut Fields, context: &Context<'_>, scope: &Scope) -> Option<Threshold> {
    let metric = match fields.choice(METRIC)?.as_str() {
        UTILISATION => LiveMetric::Utilisation(group(fields, context, scope, false)?),
        QUEUE_LENGTH => LiveMetric::QueueLength(group(fields, context, scope, true)?),
        LiveMetric::AVAILABILITY => LiveMetric::Availability { function: function(fields, scope) },
        LiveMetric::ERROR_RATE => LiveMetric::ErrorRate { function: function(fields, scope) },
        _ => LiveMetric::Latency {
            function: function(fields, scope),
            quantile_per_million: fields.parse(QUANTILE, value::quantile).unwrap_or(P99),
        },
    };
    let given = parameters::read(fields, &[FOR, WINDOW], scope);
    let window_ns = given.duration(WINDOW.name);
    if matches!(metric, LiveMetric::QueueLength(_)) {
        fields.refuse(WINDOW.name, "does not apply to `queue-length`, which is a current value");
    } else if given.sound && (window_ns == 0 || !window_ns.is_multiple_of(METRIC_EVERY_NS)) {
        let title = "`window` must be a whole number of seconds";
        let label = "metrics are measured once a second";
        fields.report(ParseError::new(fields.place_of(WINDOW.name), title, label));
    }
    let (key, item) = fields.one_of(&[ABOVE.name, BELOW.name])?;
    let is_above = key == ABOVE.name;
    let limit = fields.keep(key, limit(item, &metric, is_above))?;
    Some(Threshold { metric, is_above, limit, for_ns: given.duration(FOR.name), window_ns })
}

fn limit(item: &Item, metric: &LiveMetric, is_above: bool) -> Result<u64, ParseError> {
    let (limit, largest) = match metric {
        LiveMetric::Latency { .. } => (value::duration(item)?, u64::MAX),
        LiveMetric::QueueLength(_) => (value::whole(item, 0, i64::MAX)?.unsigned_abs(), u64::MAX),
        _ => (value::share(item)?.into(), 1_000_000),
    };
    let is_out_of_reach = if is_above { limit >= largest } else { limit == 0 };
    if is_out_of_reach {
        let title = format!("`{}` can never be beyond this value", metric.name());
        return Err(ParseError::new(item.span(), title, "the action would never start"));
    }
    Ok(limit)
}

/// The function or endpoint whose requests count, if the file selects one.
fn function(fields: &mut Fields, scope: &Scope) -> Option<SmolStr> {
    if fields.get(FUNCTION.name).is_none() && fields.get(ENDPOINT.name).is_none() {
        return None;
    }
    let (key, item) = fields.one_of(&[FUNCTION.name, ENDPOINT.name])?;
    let name = fields.keep(key, value::name(item))?;
    let workload = scope.workload?;
    let noun = scope.function_noun(workload);
    fields.accept(position(&noun, &name, item.span(), workload.functions))?;
    Some(name)
}

/// The nodes whose workers count. At least one of them must have a limited number, or be a queue whose backlog counts.
fn group(
    fields: &mut Fields,
    context: &Context<'_>,
    scope: &Scope,
    counts_backlog: bool,
) -> Option<NodeGroup> {
    let (key, item) = fields.one_of(&[SERVICE.name, NODE.name])?;
    let name = fields.keep(key, value::name(item))?;
    if let Some(architecture) = scope.architecture.as_ref().filter(|_| key == SERVICE.name) {
        let parts = Vec::from_iter(architecture.parts.iter().map(|part| part.name.as_str()));
        fields.accept(position("part", &name, item.span(), &parts))?;
    }
    let path = fields.path_of(key);
    let nodes = target::named(item, &path, fields.findings, &region::nodes_only(scope))?;
    let queue = scope.architecture.as_ref().and_then(|it| Some(it.part(it.part_named(&name)?)));
    let has_backlog = counts_backlog
        && queue.is_some_and(|part| matches!(part.kind, wrack_architecture::PartKind::Queue(_)));
    if !has_backlog
        && scope.nodes.is_some()
        && !nodes.iter().any(|node| context.has_workers(node, scope))
    {
        let title = format!("`{name}` has unlimited workers, so it is never busy");
        let mistake = ParseError::new(item.span(), title, "cannot be measured");
        fields.report(mistake.help(super::workers_help(scope)));
    }
    Some(NodeGroup { name, nodes })
}
