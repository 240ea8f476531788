//! The settings that the action `set` can change while a design runs, and the reasons why it cannot change the others.

use wrack_history::action::{RATE, SETTABLE, VARIANT, needs_restart};
use wrack_history::catalogue::{DesignInfo, ParameterInfo, ParameterKind};
use wrack_history::limit::{Circumstances, of_clients};
use wrack_history::load::RetryPolicy;
use wrack_history::{Fault, Setting, Settings};

use crate::checks::limit::limits;
use crate::checks::tolerance::BEYOND_MODEL_HELP;
use crate::fields::Fields;
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parameters::{self, Given};
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::sections::{action, capacity, client, design, environment, rate};
use crate::suggestion::position;
use crate::value;

/// The keys of `[client]` that a running client can change.
pub(crate) const OF_CLIENTS: &[ParameterInfo] = &[
    client::TIMEOUT,
    client::ATTEMPTS,
    client::BACKOFF,
    client::BACKOFF_MAX,
    client::JITTER,
    client::BUDGET,
];

const NEW_RATE: Key =
    Key::optional(rate::RATE.name, form::RATE, "The new rate of all clients together.");
const CLIENT: Key = Key::optional(
    "client",
    Form::Table(&Table::of_parameters(OF_CLIENTS)),
    "New settings of the clients.",
);
const DESIGN: Key = Key::optional("design", Form::Map(&Form::Any), "New parameters of the design.");
const WORKLOAD: Key = Key::optional(
    "workload",
    Form::Table(&Table::of(&[NEW_RATE])),
    "New settings of the workload.",
);
const NEW_VARIANT: Key =
    Key::optional(VARIANT, Form::Text, "The variant to restart the nodes with.");
pub(crate) const TABLE: Table = Table::of(&[CLIENT, DESIGN, WORKLOAD, NEW_VARIANT]);

const IN_ARCHITECTURE_HELP: &str = "in an architecture, `set` changes only `client` settings and `workload.rate`: \
    resize a part with `scale` or `add-capacity`, and deploy a `version` with other settings with `rolling-restart`";

/// The settings of a file before any action.
pub(crate) struct Baseline<'a> {
    pub parameters: &'a Settings,
    pub client: &'a RetryPolicy,
    pub faults: Vec<&'a Fault>,
    /// Why the request rate cannot be changed, if it cannot.
    pub fixed_rate: Option<&'static str>,
}

/// Whether a restart can change a parameter of a design. Timers and shares only affect what a node does next. Any other
/// value may describe the nodes or their stored data, so the design has to declare it.
pub(crate) fn is_settable(design: &DesignInfo, parameter: &ParameterInfo) -> bool {
    let is_declared = design
        .controls
        .iter()
        .any(|control| control.name.strip_prefix(SETTABLE) == Some(parameter.name));
    is_declared
        || matches!(
            parameter.kind,
            ParameterKind::Duration | ParameterKind::Delay | ParameterKind::PerMillion
        )
}

/// Adds the changes of a `set` action to its parameters, under their dotted keys.
pub(super) fn read(fields: &mut Fields, own: &mut Given, baseline: &Baseline<'_>, scope: &Scope) {
    let before = fields.findings.count();
    let client = of_clients_section(fields.section(CLIENT.name), scope);
    let design = if scope.has_architecture {
        fields.refuse(
            DESIGN.name,
            "cannot be set in an architecture, whose stores keep their parameters",
        );
        Settings::default()
    } else {
        of_design(fields.section(DESIGN.name), baseline, scope)
    };
    let mut changes = Settings::default();
    for (section, settings) in [(CLIENT.name, &client), (DESIGN.name, &design)] {
        changes.0.extend(
            settings
                .0
                .iter()
                .map(|(key, setting)| (format!("{section}.{key}").into(), setting.clone())),
        );
    }
    changes.0.extend(rate(fields.section(WORKLOAD.name), baseline).map(|rate| (RATE.into(), rate)));
    changes.0.extend(variant(fields, scope).map(|variant| (VARIANT.into(), variant)));
    for (key, why) in [
        (capacity::SECTION.name, "cannot be set while nodes run: use the action `add-capacity`"),
        (environment::NETWORK.name, "cannot be set by an operator: use the fault `latency`"),
        (environment::DISK.name, "cannot be set by an operator: use the fault `slow-disk`"),
    ] {
        fields.refuse(key, why);
    }
    if scope.has_architecture {
        fields.unknown_key_help = Some(IN_ARCHITECTURE_HELP);
    }
    if fields.findings.count() > before {
        return;
    }
    if changes.0.is_empty() {
        let mistake =
            ParseError::new(fields.span.clone(), "`set` changes no setting", "needs a setting");
        return fields.report(mistake.help("add a line such as `client.attempts = 1`"));
    }
    if !needs_restart(&changes) {
        for key in ["target", "gap", "down"] {
            fields.refuse_ineffective(
                key,
                "applies only to settings of the design and to a variant, which restart nodes",
            );
        }
    }
    check_limits(fields, &client, &design, baseline, scope);
    own.settings.0.extend(changes.0);
}

fn of_clients_section(mut fields: Fields, scope: &Scope) -> Settings {
    let given = parameters::read_given(&mut fields, OF_CLIENTS, scope);
    given.positive(&fields, &[client::TIMEOUT.name]);
    let is_fixed = |info: &&ParameterInfo| OF_CLIENTS.iter().all(|other| other.name != info.name);
    for info in client::KEYS.iter().filter(is_fixed) {
        fields.refuse(
            info.name,
            "cannot change during a run, because clients choose it when they start",
        );
    }
    fields.finish();
    given.settings
}

fn of_design(mut fields: Fields, baseline: &Baseline<'_>, scope: &Scope) -> Settings {
    let (Some(design), Some(nodes)) = (scope.design, &scope.nodes) else {
        return Settings::default();
    };
    fields.refuse(
        design::NAME.name,
        "cannot change during a run: to compare designs, use `[alternatives.NAME]`",
    );
    let given = parameters::read_given(&mut fields, design.parameters, scope);
    for info in design.parameters {
        let Some(setting) = given.settings.0.get(info.name) else { continue };
        let changed = baseline.parameters.clone().with(info.name, setting.clone());
        let why = if (design.nodes)(&changed) != *nodes {
            "it determines which nodes exist".to_owned()
        } else if !is_settable(design, info) {
            format!(
                "`{}` does not declare that its nodes and their stored data survive the change",
                design.name
            )
        } else if let Some(found) =
            design.parameters.iter().find_map(|info| info.contradiction?(&changed))
        {
            fields.report(ParseError::new(
                fields.place_of(info.name),
                found.reason,
                "with this value",
            ));
            continue;
        } else {
            continue;
        };
        let title = format!("`design.{}` cannot change while the design runs: {why}", info.name);
        let mistake = ParseError::new(fields.place_of(info.name), title, "fixed at the start");
        fields.report(
            mistake.help(
                "to compare it from the start of a run, use `[alternatives.NAME]` or `--set`",
            ),
        );
    }
    fields.finish();
    given.settings
}

fn rate(mut fields: Fields, baseline: &Baseline<'_>) -> Option<Setting> {
    let rate = fields.parse(NEW_RATE, value::rate);
    if let Some(why) = baseline.fixed_rate {
        fields.refuse(NEW_RATE.name, &format!("cannot be set by an action, because {why}"));
    }
    for (key, span, _) in fields.entries().into_iter().filter(|(key, ..)| *key != NEW_RATE.name) {
        let title = format!("`workload.{key}` cannot change during a run");
        fields.report(
            ParseError::new(span, title, "fixed at the start")
                .help("an action can only set `workload.rate`"),
        );
    }
    rate.map(|rate| Setting::Integer(rate.cast_signed()))
}

fn variant(fields: &mut Fields, scope: &Scope) -> Option<Setting> {
    if scope.has_architecture {
        fields.refuse(VARIANT, "cannot be set in an architecture, whose stores have their own");
        return None;
    }
    let name = fields.parse(NEW_VARIANT, value::name)?;
    let design = scope.design?;
    let known = Vec::from_iter(design.variants.iter().map(|variant| variant.name));
    let what = format!("variant of `{}`", design.name);
    fields.accept(position(&what, &name, fields.place_of(VARIANT), &known))?;
    Some(Setting::Choice(name))
}

/// Reports a change that takes the scenario beyond what its design tolerates.
fn check_limits(
    fields: &Fields,
    client: &Settings,
    parameters: &Settings,
    baseline: &Baseline<'_>,
    scope: &Scope,
) {
    let Some(design) = scope.design.filter(|_| !scope.beyond_model) else { return };
    let mut changed = baseline.parameters.clone();
    changed.0.extend(parameters.0.clone());
    let circumstances = |design, client| Circumstances {
        design,
        client,
        workload: Settings::default(),
        faults: baseline.faults.clone(),
    };
    let before = circumstances(baseline.parameters, of_clients(baseline.client));
    let mut after = circumstances(&changed, of_clients(baseline.client));
    after.client.0.extend(client.0.clone());
    if limits(design).any(|limit| after.are_beyond(&limit) && !before.are_beyond(&limit)) {
        let title = format!("`{}` does not tolerate these settings", design.name);
        let mistake =
            ParseError::new(fields.place_of(action::KIND.name), title, "beyond its failure model");
        let explain = wrack_history::shell::named(&format!(
            "`wrack explain {}` lists its limits",
            design.name
        ));
        fields.report(mistake.help(explain).help(BEYOND_MODEL_HELP));
    }
}
