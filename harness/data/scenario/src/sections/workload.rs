//! `[workload]`: the operations that clients run, and their rate.

use std::collections::BTreeSet;

use toml::de::DeValue;
use wrack_history::SmolStr;
use wrack_history::catalogue::{DefaultSetting, ParameterInfo, ParameterKind, WorkloadInfo};
use wrack_history::load::{ExplicitOperation, KeyDistribution, Pace, Workload};
use wrack_history::load_shape::{Arrivals, LoadShape};

use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::schema::catalogued;
use crate::scope::Scope;
use crate::sections::{architecture, mix, operation, rate};
use crate::suggestion::{find, suggest};
use crate::system::own::OWN;
use crate::value;

pub(crate) const CLIENTS: ParameterInfo = ParameterInfo::integer(
    "clients",
    (1, 10_000),
    5,
    "The number of clients; they are named `client-1`, `client-2` and so on.",
);
pub(crate) const KEY_COUNT: ParameterInfo =
    ParameterInfo::integer("keys", (1, 10_000_000), 5, "The number of keys.");
pub(crate) const PACE: ParameterInfo = ParameterInfo::choice(
    "pace",
    &["open", "closed"],
    "open",
    "`open`: operations start on schedule, whatever became of earlier ones. `closed`: a client waits for a think time after each operation.",
);
pub(crate) const ARRIVALS: ParameterInfo = ParameterInfo::optional(
    "arrivals",
    ParameterKind::Choice(&["poisson", "even"]),
    "`poisson`: operations arrive independently, with bursts. `even`: each client sends one operation per period. Default: `poisson`, unless clients have a single session.",
);
pub(crate) const SESSIONS: ParameterInfo = ParameterInfo::optional(
    "sessions",
    ParameterKind::Integer { min: 1, max: 100_000 },
    "The most operations that a client has open at once. If a client needs more, objectives are unknown.",
);
pub(crate) const OPERATIONS: ParameterInfo = ParameterInfo::optional(
    "operations",
    ParameterKind::Integer { min: 1, max: i64::MAX },
    "The maximum number of operations in total. Default: no limit.",
);
pub(crate) const FINAL_READS: ParameterInfo =
    ParameterInfo::flag("final_reads", true, "Whether every key is read at the end of the run.");
/// Keys of `[workload]`, beside `name`, `rate`, `distribution`, `mix` and the workload's own.
const KEYS: &[ParameterInfo] =
    &[CLIENTS, KEY_COUNT, PACE, ARRIVALS, SESSIONS, OPERATIONS, FINAL_READS];

pub(crate) const ZIPF: Key =
    Key::required("zipf", form::MILLI, "The exponent of the Zipf distribution.");
pub(crate) const HOT: Key =
    Key::required("hot", form::SHARE, "The share of operations on the first key.");
const UNIFORM_FORM: Form = Form::Named {
    name: "uniform",
    doc: "Every key with the same probability.",
    form: &Form::Choice(&["uniform"]),
};

const DISTRIBUTION_FORM: Form = Form::Named {
    name: "distribution",
    doc: "How keys are chosen.",
    form: &Form::AnyOf(&[
        Form::Described("Every key with the same probability.", &UNIFORM_FORM),
        Form::Described(
            "The key of rank r with weight 1 / r^s.",
            &Form::Table(&Table::of(&[ZIPF])),
        ),
        Form::Described(
            "This share of the operations goes to the first key, and the rest evenly to the others.",
            &Form::Table(&Table::of(&[HOT])),
        ),
    ]),
};

pub(crate) const NAME: Key = Key::required("name", Form::Text, "The name of the workload.");
pub(crate) const DISTRIBUTION: Key = Key::optional(
    "distribution",
    DISTRIBUTION_FORM,
    "How the operations are spread over the keys.",
);
pub(crate) const TABLE: Table =
    Table::of(&[NAME, rate::RATE, DISTRIBUTION, mix::MIX]).with_parameters(KEYS);

pub(crate) const SECTION: Key = Key::optional(
    "workload",
    Form::Catalogued(&TABLE, catalogued::workloads),
    "The operations that clients run, and their rate.",
);

/// Keys that configure how operations are generated; explicit operations exclude them.
const DRAWN: &[&str] = &[
    KEY_COUNT.name,
    PACE.name,
    ARRIVALS.name,
    OPERATIONS.name,
    rate::RATE.name,
    DISTRIBUTION.name,
    mix::MIX.name,
];

pub(crate) struct WorkloadSection {
    pub workload: Workload,
    pub load_shape: LoadShape,
    /// Explicit operations, in order of time; `None` if the workload generates them.
    pub operations: Option<Vec<ExplicitOperation>>,
    pub final_reads: bool,
    pub sessions: Option<u32>,
}

/// Reads the section and `[[operation]]`; `scope` keeps the workload and its clients.
pub(crate) fn read(root: &mut Fields, scope: &mut Scope) -> Option<WorkloadSection> {
    match root.get(operation::SECTION.name) {
        Some(_) => explicit(root, scope),
        None => generated(root, scope),
    }
}

/// The common keys, with a default number of clients that gives each of these regions the same load.
fn keys_for(regions: u32, scope: &Scope) -> Vec<ParameterInfo> {
    let mut keys = architecture::with_defaults(KEYS, scope.has_architecture);
    for key in keys.iter_mut().filter(|key| key.name == CLIENTS.name) {
        if let Some(DefaultSetting::Integer(clients)) = &mut key.default {
            // A load of the swarm is read later, and must keep the clients that the regions have placed.
            let placed = scope.clients.filter(|_| !scope.regions.is_empty());
            *clients = placed.unwrap_or((*clients as u32).next_multiple_of(regions)).into();
        }
    }
    keys
}

/// Reads a section that generates its operations.
pub(crate) fn generated(root: &mut Fields, scope: &mut Scope) -> Option<WorkloadSection> {
    let regions = super::region::count_sharing_all_clients(root);
    let mut fields = if scope.has_only_tests() || scope.has_architecture {
        root.section(SECTION.name)
    } else {
        root.required_section(SECTION.name)
    };
    let info = info(&mut fields, scope);
    scope.workload = info;
    let common = parameters::read(&mut fields, &keys_for(regions, scope), scope);
    let clients = common.integer(CLIENTS.name) as u32;
    scope.clients = common.sound.then_some(clients);
    let rate = rate::read(&mut fields, scope);
    let arrivals = common.settings.choice(ARRIVALS.name);
    let mut load_shape = LoadShape {
        arrivals: arrivals
            .map(|name| if name == "even" { Arrivals::Even } else { Arrivals::Poisson }),
        rate_changes: rate.changes,
        hot_per_million: None,
    };
    let distribution = distribution(&mut fields, &mut load_shape);
    let sessions = common.settings.integer(SESSIONS.name).map(|count| count as u32);
    let is_closed = common.settings.choice(PACE.name).as_deref() == Some("closed");
    if let Some(span) = common.span(SESSIONS.name).filter(|_| is_closed && sessions > Some(1)) {
        let help =
            "at a closed pace a client waits for each operation: remove it, or add `clients`";
        fields.report(ParseError::new(span, "`sessions` needs an open pace", help));
    }
    // The remaining keys depend on the workload.
    let info = info?;
    let mix = mix::read(&mut fields, info, scope);
    let own = parameters::read(&mut fields, info.parameters, scope);
    let mut workload = Workload {
        name: info.name.into(),
        clients,
        keys: common.integer(KEY_COUNT.name) as u32,
        distribution,
        rate_per_kilosecond: rate.start_per_kilosecond,
        pace: if is_closed { Pace::Closed } else { Pace::Open },
        mix,
        operations_max: common.settings.integer(OPERATIONS.name).map(|count| count as u64),
        settings: own.settings,
    };
    if wrack_guarantees::is_transactional(info.model) && scope.system.is_none() {
        let why = "does not apply to transactions, which pick uniformly among `objects`";
        if workload.keys > 1 {
            fields.refuse_ineffective(KEY_COUNT.name, why);
        }
        if workload.distribution != KeyDistribution::Uniform {
            fields.refuse_ineffective(DISTRIBUTION.name, why);
        }
        (workload.keys, workload.distribution) = (1, KeyDistribution::Uniform);
    }
    let final_reads = common.settings.flag(FINAL_READS.name).unwrap_or(true);
    let section = WorkloadSection { workload, load_shape, operations: None, final_reads, sessions };
    check_shape(&fields, &section, info);
    fields.finish();
    Some(section)
}

/// Reports the parts of the load's shape that the rest of the section would defeat.
fn check_shape(fields: &Fields, section: &WorkloadSection, info: &WorkloadInfo) {
    let report = |key, title: &str, label: &str| {
        fields.report(ParseError::new(fields.place_of(key), title, label))
    };
    let shape = &section.load_shape;
    let is_closed = section.workload.pace == Pace::Closed;
    if is_closed && shape.arrivals.is_some() {
        report(ARRIVALS.name, "`arrivals` needs an open pace", "remove it, or remove `pace`");
    }
    if is_closed && !shape.rate_changes.is_empty() {
        report(
            rate::RATE.name,
            "a changing `rate` needs an open pace",
            "use one rate, or remove `pace`",
        );
    }
    if shape.hot_per_million.is_none() {
        return;
    }
    if wrack_guarantees::is_transactional(info.model) {
        report(
            DISTRIBUTION.name,
            "transactions cannot have a hot key",
            "lower `objects` for more contention",
        );
    } else if section.workload.keys == 1 {
        report(DISTRIBUTION.name, "a hot key needs other keys beside it", "raise `keys`");
    }
}

/// Reads explicit operations, and the keys of the section that remain valid beside them.
fn explicit(root: &mut Fields, scope: &mut Scope) -> Option<WorkloadSection> {
    let mut fields = root.required_section(SECTION.name);
    scope.workload = info(&mut fields, scope);
    let kept = |key: &&ParameterInfo| !DRAWN.contains(&key.name);
    let kept = KEYS.iter().filter(kept).copied().collect::<Vec<_>>();
    let common = parameters::read(&mut fields, &kept, scope);
    for key in DRAWN {
        fields.refuse(key, "cannot be combined with explicit operations");
    }
    let clients = common.integer(CLIENTS.name) as u32;
    scope.clients = common.sound.then_some(clients);
    let operations = operation::read(root, scope)?;
    let info = scope.workload?;
    let own = parameters::read(&mut fields, info.parameters, scope);
    fields.finish();
    let keys: BTreeSet<&SmolStr> = operations.iter().map(|operation| &operation.key).collect();
    let final_reads = common.settings.flag(FINAL_READS.name).unwrap_or(true);
    let workload = Workload {
        name: info.name.into(),
        clients,
        keys: keys.len() as u32,
        distribution: KeyDistribution::Uniform,
        rate_per_kilosecond: rate::DEFAULT,
        pace: Pace::Open,
        mix: operation::mix(info.functions, &operations, final_reads),
        operations_max: None,
        settings: own.settings,
    };
    let sessions = common.settings.integer(SESSIONS.name).map(|count| count as u32);
    Some(WorkloadSection {
        workload,
        load_shape: LoadShape::default(),
        operations: Some(operations),
        final_reads,
        sessions,
    })
}

fn info(fields: &mut Fields, scope: &Scope) -> Option<&'static WorkloadInfo> {
    if scope.has_architecture {
        // Written scenarios name this workload, as they name any other.
        let name = fields.get(NAME.name).map(|item| item.get_ref().as_str());
        if name.is_some_and(|name| name != Some(wrack_architecture::WORKLOAD.name)) {
            fields.refuse(
                NAME.name,
                "does not apply to an architecture, whose users call its endpoints",
            );
        }
        return scope.architecture.as_deref().map(architecture::workload_info);
    }
    if scope.has_only_tests() && fields.get(NAME.name).is_none() {
        return Some(&OWN);
    }
    let own = (scope.has_only_tests() || scope.own_operations().next().is_some()).then_some(&OWN);
    let all = &Vec::from_iter(scope.catalogue.workloads.iter().copied().chain(own));
    fields.look_up(NAME.name, |name, span| find("workload", (&name, span), all, |info| info.name))
}

/// Reads `distribution`. A hot key goes into `load_shape`.
fn distribution(fields: &mut Fields, load_shape: &mut LoadShape) -> KeyDistribution {
    let Some(item) = fields.get(DISTRIBUTION.name) else {
        fields.default(DISTRIBUTION.name, "uniform");
        return KeyDistribution::Uniform;
    };
    let read = match item.get_ref() {
        DeValue::Table(_) => skewed(item, fields, load_shape),
        _ => fields.keep(DISTRIBUTION.name, uniform(item)),
    };
    read.unwrap_or(KeyDistribution::Uniform)
}

fn uniform(item: &Item) -> Result<KeyDistribution, ParseError> {
    match item.get_ref().as_str() {
        Some("uniform") => Ok(KeyDistribution::Uniform),
        Some(other) => {
            let title = format!("unknown value `{other}`");
            let mistake = ParseError::new(item.span(), title, "not a distribution of keys");
            Err(suggest(mistake, other, &["uniform"])
                .help("or write { zipf = 1.1 } or { hot = \"80%\" }"))
        }
        None => Err(value::mismatch(item, "\"uniform\", { zipf = 1.1 } or { hot = \"80%\" }")),
    }
}

fn skewed<'a>(
    item: &'a Item<'a>,
    parent: &Fields<'a>,
    load_shape: &mut LoadShape,
) -> Option<KeyDistribution> {
    let mut fields = Fields::of(item, parent.path_of(DISTRIBUTION.name), parent.findings);
    fields.form(&[ZIPF.name, HOT.name]);
    let exponent_milli = fields.read(ZIPF.name, value::milli);
    load_shape.hot_per_million = fields.read(HOT.name, |item| match value::share(item)? {
        0 => Err(ParseError::new(
            item.span(),
            "must be above 0%",
            "for no hot key, write \"uniform\"",
        )),
        share => Ok(share),
    });
    fields.finish();
    exponent_milli.map(|exponent_milli| KeyDistribution::Zipf { exponent_milli })
}

#[cfg(test)]
mod tests {
    use crate::testing::check;

    fn register(lines: &str, expected: &str) {
        check(&format!("[workload]\nname = \"register\"\n{lines}"), expected);
    }

    #[test]
    fn a_workload_is_one_that_exists() {
        check("# no [workload]", "missing section `[workload]`");
        check(
            "[workload]\nname = «\"registre\"»\nfinal_reads = true",
            "unknown workload `registre`\ndid you mean `register`?",
        );
        check("«[workload]»\nclients = 5", "missing key `name` in `workload`");
    }

    #[test]
    fn clients_keys_and_rate_are_above_zero() {
        register(
            "clients = «0»",
            "`workload.clients`: 0 is out of bounds\nmust be from 1 to 10000",
        );
        register("keys = «0»", "`workload.keys`: 0 is out of bounds");
        register(
            "rate = «\"0/s\"»",
            "`workload.rate`: \"0/s\" is less than one operation in 1,000 seconds",
        );
        register(
            "rate = «\"50\"»",
            "`workload.rate`: \"50\" is not a rate: write a number, a slash and `s`, `m` or `h`",
        );
        register(
            "rate = «\"50/d\"»",
            "`workload.rate`: unknown unit \"d\" of a rate: use /s, /m or /h",
        );
        register(
            "rate = «50»",
            "`workload.rate`: expected a rate such as \"50/s\", found a whole number\n\"50/s\"",
        );
        register("operations = «0»", "`workload.operations`: 0 is out of bounds");
    }

    #[test]
    fn keys_are_chosen_in_one_of_two_ways() {
        register(
            "distribution = «\"zipf\"»",
            "`workload.distribution`: unknown value `zipf`\nor write { zipf = 1.1 } or { hot = \"80%\" }",
        );
        register(
            "distribution = { zipf = «0» }",
            "`workload.distribution.zipf`: 0 is out of bounds or has more than three decimals",
        );
        register(
            "distribution = { zipf = 1, «s» = 2 }",
            "unknown key `s` in `workload.distribution`",
        );
        register("pace = «\"fast\"»", "`workload.pace`: unknown value `fast`");
    }
}
