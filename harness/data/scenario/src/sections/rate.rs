//! `workload.rate`: a constant rate, or a starting rate followed by steps and ramps.

use wrack_history::duration::format as time;
use wrack_history::load_shape::RateChange;

use crate::fields::Fields;
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::value;

/// The rate if the file does not set one, per 1,000 seconds.
pub(crate) const DEFAULT: u64 = 50_000;
const EXAMPLE: &str = r#"for example, rate = ["50/s", { at = "10s", to = "500/s", over = "20s" }]"#;

pub(crate) const AT: Key = Key::required("at", form::DURATION, "When the rate begins to change.");
pub(crate) const TO: Key = Key::required("to", form::RATE, "The rate after the change.");
pub(crate) const OVER: Key =
    Key::optional("over", form::DURATION, "The duration of a ramp. Default: a step.");
const STAGE_FORM: Form = Form::Named {
    name: "stage",
    doc: "An element of a changing rate.",
    form: &Form::AnyOf(&[
        Form::Described("The starting rate.", &form::RATE),
        Form::Described(
            "A step to another rate, or a linear ramp that takes the time `over`.",
            &Form::Table(&Table::of(&[AT, TO, OVER])),
        ),
    ]),
};

const LOAD_FORM: Form = Form::Named {
    name: "load",
    doc: "The rate of all clients together.",
    form: &Form::AnyOf(&[
        Form::Described("A constant rate.", &form::RATE),
        Form::Described(
            "The starting rate, followed by steps and ramps in order of time.",
            &Form::NonEmptyList(&STAGE_FORM),
        ),
    ]),
};

pub(crate) const RATE: Key =
    Key::optional("rate", LOAD_FORM, "The request rate, which can change over time.");

pub(crate) struct Rate {
    pub start_per_kilosecond: u64,
    pub changes: Vec<RateChange>,
}

pub(crate) fn read(fields: &mut Fields, scope: &Scope) -> Rate {
    let mut rate = Rate { start_per_kilosecond: DEFAULT, changes: Vec::new() };
    let Some(item) = fields.get(RATE.name) else {
        fields.default(RATE.name, format!("{}/s", DEFAULT / 1_000));
        return rate;
    };
    let items = item.get_ref().as_array().map_or(std::slice::from_ref(item), |array| &array[..]);
    let Some(start) = items.first().filter(|start| start.get_ref().as_table().is_none()) else {
        let title = "a changing `rate` is a list that begins with the starting rate";
        fields.report(ParseError::new(item.span(), title, "no starting rate").help(EXAMPLE));
        return rate;
    };
    rate.start_per_kilosecond = fields.keep(RATE.name, value::rate(start)).unwrap_or(DEFAULT);
    for (index, item) in items.iter().enumerate().skip(1) {
        if item.get_ref().as_table().is_none() {
            fields.keep::<()>(
                RATE.name,
                Err(value::mismatch(item, "a step or a ramp").help(EXAMPLE)),
            );
            continue;
        }
        let path = format!("{}.{index}", fields.path_of(RATE.name));
        let mut table = Fields::of(item, path, fields.findings);
        let change = read_change(&mut table, rate.changes.last(), scope);
        rate.changes.extend(change);
        table.finish();
    }
    rate
}

fn read_change(
    fields: &mut Fields,
    previous: Option<&RateChange>,
    scope: &Scope,
) -> Option<RateChange> {
    let at_ns = fields.parse(AT, value::duration);
    let to_per_kilosecond = fields.parse(TO, value::rate);
    let over_ns = fields.parse(OVER, value::duration).unwrap_or(0);
    let at_ns = at_ns?;
    let earliest_ns =
        previous.map_or(0, |previous| previous.at_ns.saturating_add(previous.over_ns));
    if at_ns < earliest_ns {
        let title = "this rate change begins before the previous one has ended";
        let label = format!("must be {} or later", time(earliest_ns));
        fields.report(ParseError::new(fields.place_of(AT.name), title, label));
        return None;
    }
    if let Some(end_ns) =
        scope.end_ns.filter(|end_ns| at_ns.saturating_add(over_ns.max(1)) > *end_ns)
    {
        let title = "the load ends before it reaches this rate";
        let label = format!("clients stop at {}", time(end_ns));
        let mistake = ParseError::new(fields.span.clone(), title, label);
        fields.report(mistake.help("change the rate earlier, or raise `phases.faults`"));
        return None;
    }
    Some(RateChange { at_ns, over_ns, to_per_kilosecond: to_per_kilosecond? })
}
