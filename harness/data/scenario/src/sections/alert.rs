//! `[alert]`: an error budget, and the assumed traffic before the run for alerts.

use wrack_history::catalogue::{ParameterInfo, ParameterKind};

use crate::fields::Fields;
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::slo::{Alerting, PERIODS, days_in};

pub(crate) const OBJECTIVE: ParameterInfo = ParameterInfo::required(
    "objective",
    ParameterKind::PerMillion,
    "The share of operations that must end ok: the rest is the error budget.",
);
pub(crate) const BASELINE_ERRORS: ParameterInfo = ParameterInfo::share(
    "baseline_errors",
    0,
    "The share of operations that did not end ok before the run, at the same rate of operations.",
);
pub(crate) const EVENTS: ParameterInfo = ParameterInfo::integer(
    "events",
    (1, i64::MAX),
    100,
    "With fewer operations, alerts are not judged.",
);
pub(crate) const PERIOD: ParameterInfo = ParameterInfo::optional(
    "period",
    ParameterKind::Choice(PERIODS),
    "The period of the error budget; 30 days by default.",
);
const KEYS: &[ParameterInfo] = &[OBJECTIVE, BASELINE_ERRORS, EVENTS, PERIOD];

pub(crate) const SECTION: Key = Key::optional(
    "alert",
    Form::Table(&Table::of_parameters(KEYS)),
    "An error budget, and the alerts that would fire if the run spends it too fast.",
);

pub(crate) fn read(root: &mut Fields, scope: &Scope) -> Option<Alerting> {
    root.get(SECTION.name)?;
    let mut fields = root.section(SECTION.name);
    let given = parameters::read(&mut fields, KEYS, scope);
    let place = fields.place_of(OBJECTIVE.name);
    if given.settings.per_million(OBJECTIVE.name) == Some(1_000_000) {
        let title = "an objective of 100% leaves no error budget";
        let help = "if no operation may fail, use an `[[slo]]` of `availability` with `at_least = \"100%\"`";
        fields.report(ParseError::new(place, title, "must be below 100%").help(help));
    }
    fields.finish();
    Some(Alerting {
        objective_per_million: given.settings.per_million(OBJECTIVE.name)?,
        baseline_errors_per_million: given.settings.per_million(BASELINE_ERRORS.name)?,
        events_min: given.settings.integer(EVENTS.name)? as u64,
        period_days: given.settings.choice(PERIOD.name).and_then(|period| days_in(&period)),
        rate_before: None,
    })
}

#[cfg(test)]
mod tests {
    use crate::slo::Alerting;
    use crate::testing::{check, read_good};

    #[test]
    fn a_budget_needs_an_objective_below_100_percent() {
        check("«[alert]»\nevents = 5", "missing key `objective` in `alert`");
        check(
            "[alert]\nobjective = «\"100%\"»",
            "an objective of 100% leaves no error budget\nmust be below 100%",
        );
        let alert = read_good("[alert]\nobjective = \"99.9%\"\n").alert;
        let expected = Alerting {
            objective_per_million: 999_000,
            baseline_errors_per_million: 0,
            events_min: 100,
            period_days: None,
            rate_before: None,
        };
        assert_eq!(alert, Some(expected));
        assert_eq!(read_good("").alert, None);
    }
}
