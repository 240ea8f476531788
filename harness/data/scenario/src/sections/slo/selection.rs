//! The keys of `[[slo]]` that select clients and time.

use serde_json::json;
use wrack_history::{MetricId, ScheduledFault, SmolStr, duration};

use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::sections::slo;
use crate::slo::selection::{Faults, KEYS, Selection, TimeSpan, keys_of, measures_requests};
use crate::suggestion::{quoted, suggest, unknown};
use crate::value;

pub(crate) const FUNCTION: Key =
    Key::optional("function", Form::Text, "Measures only the requests of this function.");
pub(crate) const REGION: Key =
    Key::optional("region", Form::Text, "Measures only the clients or nodes of this region.");
pub(crate) const CLIENTS: Key = Key::optional(
    "clients",
    Form::NonEmptyList(&Form::Text),
    "Measures only the requests of these clients.",
);
pub(crate) const DURING: Key = Key::optional(
    "during",
    Form::Custom(|_| json!({ "type": "string", "examples": ["faults", "10s..20s"] })),
    "Measures only during these faults or time ranges.",
);
pub(crate) const AFTER: Key = Key::optional(
    "after",
    Form::Custom(|_| json!({ "type": "string", "examples": ["faults", "partition"] })),
    "Measures only after these faults, or after this time.",
);
pub(crate) const WINDOW: Key =
    Key::optional("window", form::DURATION, "The SLO must be met in every window of this length.");
pub(crate) const TABLE: Table = Table::of(&[FUNCTION, REGION, CLIENTS, DURING, AFTER, WINDOW]);

/// The faults that an SLO can refer to.
pub(crate) struct Schedule<'a> {
    pub faults: &'a [ScheduledFault],
    /// False if a swarm adds faults, or if a fault has a mistake.
    pub is_complete: bool,
}

pub(super) fn read(
    fields: &mut Fields,
    metric: MetricId,
    scope: &Scope,
    schedule: &Schedule,
) -> Selection {
    if !check_keys(fields, metric) {
        return Selection::default();
    }
    let during = fields.parse(DURING, |item| {
        let expected = "expected a kind of fault, \"faults\", or a range such as \"10s..20s\"";
        let span = TimeSpan::during(value::text(item)?);
        let span = span.map_err(|why| ParseError::new(item.span(), why, expected))?;
        check_span(span, item, scope, schedule)
    });
    let after = fields.parse(AFTER, |item| {
        let expected = "expected a value such as \"partition\", \"partition + 5s\" or \"30s\"";
        let span = TimeSpan::after(value::text(item)?);
        let span = span.map_err(|why| ParseError::new(item.span(), why, expected))?;
        if metric == MetricId::DrainTime && !matches!(span, TimeSpan::After(_, 0)) {
            let title = "`drain-time` always starts when a fault ends";
            return Err(ParseError::new(item.span(), title, "name a fault, without a time"));
        }
        check_span(span, item, scope, schedule)
    });
    Selection {
        place: None,
        region: fields.parse(REGION, |item| region(item, metric, scope)),
        clients: fields.parse(CLIENTS, |item| clients(item, scope)).unwrap_or_default(),
        span: during.or(after),
        window_ns: fields.parse(WINDOW, |item| window(item, scope)),
    }
}

/// Reports keys that do not apply to the metric, or that exclude each other. Returns whether there are none.
fn check_keys(fields: &mut Fields, metric: MetricId) -> bool {
    let before = fields.findings.count();
    let valid = keys_of(metric);
    for key in KEYS {
        let Some(item) = fields.get(key).filter(|_| !valid.contains(&key)) else { continue };
        let help = if valid.is_empty() {
            format!("`{metric}` always measures the whole run")
        } else {
            format!("`{metric}` accepts {}", quoted(valid))
        };
        let title = format!("`{key}` does not apply to `{metric}`");
        fields.report(ParseError::new(item.span(), title, "remove it").help(help));
    }
    let exclusive = [
        (REGION.name, CLIENTS.name),
        (DURING.name, AFTER.name),
        (slo::SLICE.name, DURING.name),
        (slo::SLICE.name, AFTER.name),
        (slo::SLICE.name, WINDOW.name),
    ];
    for (first, second) in exclusive {
        if fields.get(first).is_some() {
            fields.refuse(second, &format!("cannot be combined with `{first}`"));
        }
    }
    fields.findings.count() == before
}

fn region(item: &Item, metric: MetricId, scope: &Scope) -> Result<SmolStr, ParseError> {
    let name = value::name(item)?;
    if scope.regions.is_empty() {
        let mistake = ParseError::new(item.span(), "the scenario has no regions", "no such region");
        return Err(mistake.help(format!("add a section `[regions.{name}]`")));
    }
    let Some(region) = scope.regions.named(&name) else {
        let known = Vec::from_iter(scope.regions.iter().map(|region| region.name.as_str()));
        return Err(unknown("region", &name, item.span(), &known));
    };
    let lacks = |members: &str| {
        let title = format!("the region `{name}` has no {members}");
        ParseError::new(item.span(), title, "nothing to measure")
            .help(format!("set `{members}` in `[regions.{name}]`"))
    };
    let is_complete = !scope.are_regions_incomplete;
    if is_complete
        && measures_requests(metric)
        && scope.clients.is_some()
        && region.clients.is_empty()
    {
        return Err(lacks("clients"));
    }
    if is_complete && !measures_requests(metric) && region.nodes.is_empty() {
        return Err(lacks("nodes"));
    }
    Ok(name)
}

fn clients(item: &Item, scope: &Scope) -> Result<Vec<SmolStr>, ParseError> {
    let expected = "a list of clients, such as [\"client-1\", \"client-2\"]";
    let mut indices =
        value::list(item, expected, |one| scope.client(value::text(one)?, one.span()))?;
    if indices.is_empty() {
        return Err(ParseError::new(
            item.span(),
            "the list is empty",
            format!("expected {expected}"),
        ));
    }
    indices.sort_unstable();
    indices.dedup();
    Ok(indices.iter().map(|index| format!("client-{}", index + 1).into()).collect())
}

fn window(item: &Item, scope: &Scope) -> Result<u64, ParseError> {
    let ns = value::duration(item)?;
    if ns < duration::MILLISECOND {
        return Err(ParseError::new(
            item.span(),
            "a window must be at least 1ms long",
            "too short",
        ));
    }
    if let Some(end_ns) = scope.end_ns.filter(|end_ns| ns > *end_ns) {
        return Err(beyond_load(item, "the window is longer than the run", end_ns));
    }
    Ok(ns)
}

fn check_span(
    span: TimeSpan,
    item: &Item,
    scope: &Scope,
    schedule: &Schedule,
) -> Result<TimeSpan, ParseError> {
    if let Some(faults) = span.faults() {
        check_faults(faults, item, scope, schedule)?;
    }
    if let Some(end_ns) = scope.end_ns.filter(|end_ns| !span.starts_before(*end_ns)) {
        return Err(beyond_load(item, "this time span starts after the load has ended", end_ns));
    }
    Ok(span)
}

fn beyond_load(item: &Item, title: &str, end_ns: u64) -> ParseError {
    ParseError::new(item.span(), title, format!("the load ends at {}", duration::format(end_ns)))
        .help("lower this value, or lengthen the run in `[phases]`")
}

fn check_faults(
    faults: &Faults,
    item: &Item,
    scope: &Scope,
    schedule: &Schedule,
) -> Result<(), ParseError> {
    if faults.occur_in(schedule.faults) {
        return Ok(());
    }
    if !schedule.is_complete {
        let all = scope.own_faults.iter().chain(&scope.catalogue.faults);
        let kinds = Vec::from_iter(all.map(|info| info.name));
        return match faults {
            Faults::Kind(kind) if !kinds.contains(&kind.as_str()) => {
                Err(unknown("fault", kind, item.span(), &kinds))
            }
            _ => Ok(()),
        };
    }
    if schedule.faults.is_empty() {
        let mistake =
            ParseError::new(item.span(), "the scenario has no faults", "nothing to measure");
        return Err(mistake.help("add a `[[fault]]`, or select a time: `during = \"10s..20s\"`"));
    }
    let mut known = vec![Faults::All.to_string()];
    for entry in schedule.faults {
        known.extend([entry.fault.kind.to_string(), Faults::Id(entry.id).to_string()]);
    }
    known.sort();
    known.dedup();
    let known = Vec::from_iter(known.iter().map(String::as_str));
    let title = format!("the scenario has no fault `{faults}`");
    Err(suggest(ParseError::new(item.span(), title, "no such fault"), &faults.to_string(), &known))
}

#[cfg(test)]
mod tests {
    use crate::testing::{catalogue, check, read_good};
    use crate::{Remarks, Scenario, read, write};

    fn slo(keys: &str) -> String {
        format!(
            "[[fault]]\nkind = 'latency'\ndelay = '1ms'\nat = '1s'\nfor = '1s'\n\
             [[slo]]\nmetric = 'availability'\nat_least = '99%'\n{keys}\n"
        )
    }

    fn rewritten(scenario: &Scenario) -> Scenario {
        read("a.toml", &write(scenario, &catalogue(), &Remarks::default()), &catalogue()).unwrap()
    }

    #[test]
    fn a_selection_is_part_of_the_name_and_is_written_back() {
        for (keys, name) in [
            ("function = 'read'\nduring = 'latency'", "of read during latency"),
            ("clients = ['client-2', 'client-1']\nperiod = '7d'", "for client-1+client-2"),
            ("after = 'fault.0+2s'\nwindow = '1s'", "in every 1s window after fault.0 + 2s"),
            ("during = '1s..2s,3s..4s'", "during 1s..2s, 3s..4s"),
            ("after = '3s'", "after 3s"),
        ] {
            let scenario = read_good(&slo(keys));
            assert_eq!(scenario.objective_names(), [format!("availability {name}")]);
            assert_eq!(rewritten(&scenario).slos, scenario.slos);
        }
    }

    #[test]
    fn an_slo_is_not_written_without_its_fault() {
        let mut scenario = read_good(&slo("during = 'latency'"));
        scenario.faults.clear();
        assert_eq!(rewritten(&scenario).slos, []);
    }

    #[test]
    fn a_selection_that_can_match_nothing_is_a_mistake() {
        for (keys, expected) in [
            ("during = «'latncy'»", "`slo.during`: the scenario has no fault `latncy`"),
            ("after = «'fault.1'»", "`slo.after`: the scenario has no fault `fault.1`"),
            ("during = «'5s..2s'»", "`slo.during`: the range \"5s..2s\" must end after it starts"),
            ("after = «'9h'»", "`slo.after`: this time span starts after the load has ended"),
            ("window = «'9h'»", "`slo.window`: the window is longer than the run"),
            ("region = «'eu'»", "`slo.region`: the scenario has no regions"),
            ("clients = [«'client-999'»]", "`slo.clients`: there is no client `client-999`"),
            ("during = 'faults'\nafter = «'faults'»", "`after` cannot be combined with `during`"),
        ] {
            check(&slo(keys), expected);
        }
    }
}
