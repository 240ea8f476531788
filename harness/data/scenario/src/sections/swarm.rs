//! `[swarm]`: faults, settings and loads that are drawn for every seed.

use std::collections::BTreeSet;

use wrack_history::catalogue::{FaultInfo, ParameterInfo};
use wrack_history::{ScheduledFault, Setting, Settings, SmolStr, Swarm};

use crate::checks::topology::{Topology, check_clients};
use crate::fault_support::{FaultLayer, Searched};
use crate::fields::{Fields, Item};
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::scenario::Load;
use crate::schema::catalogued;
use crate::scope::Scope;
use crate::sections::client::{self, Client};
use crate::sections::workload::{self, WorkloadSection};
use crate::suggestion::{find, position, quoted, unknown};
use crate::value;

pub(crate) const ABSENT: ParameterInfo = ParameterInfo::share(
    "absent",
    500_000,
    "The probability that a run omits a kind of fault entirely.",
);
pub(crate) const TIMES: ParameterInfo = ParameterInfo::integer(
    "times",
    (1, 100),
    3,
    "The maximum number of occurrences of a kind of fault in one run.",
);
pub(crate) const VARY: ParameterInfo = ParameterInfo::share(
    "vary",
    0,
    "The share of runs that also draw settings of `[client]`, `[workload]`, `[network]` and `[disk]`.",
);
/// Keys of `[swarm]`, beside `faults`, `without`, `parameters`, `mix`, `load` and `reach`.
pub(crate) const KEYS: &[ParameterInfo] = &[ABSENT, TIMES, VARY];

pub(crate) const LOAD_DESIGN: Key = Key::optional(
    "design",
    Form::Map(&Form::Any),
    "The parameters of the design that this load needs.",
);
const LOAD_WORKLOAD: Key = Key {
    form: Form::Catalogued(&workload::TABLE, catalogued::like_workload),
    is_required: true,
    ..workload::SECTION
};
const LOAD_TABLE: Table = Table::of(&[LOAD_DESIGN, LOAD_WORKLOAD, client::SECTION]);

pub(crate) const FAULTS: Key = Key::optional(
    "faults",
    Form::List(&Form::Custom(catalogued::fault_name)),
    "The kinds of faults to pick from. Default: all that the design tolerates.",
);
pub(crate) const WITHOUT: Key = Key::optional(
    "without",
    Form::List(&Form::Custom(catalogued::fault_name)),
    "The kinds of faults that are never picked.",
);
pub(crate) const REACH: Key = Key::optional(
    "reach",
    Form::List(&Form::Text),
    "Situations of the design that at least one seed of a sweep must reach.",
);
pub(crate) const PARAMETERS: Key = Key::optional(
    "parameters",
    Form::Map(&Form::NonEmptyList(&Form::Any)),
    "Parameters of the design; one setting of each list is drawn.",
);
pub(crate) const LOAD: Key = Key::optional(
    "load",
    Form::List(&Form::Table(&LOAD_TABLE)),
    "Another workload with its clients, which some seeds draw instead.",
);
pub(crate) const MIX: Key = Key::optional(
    "mix",
    Form::Map(&Form::NonEmptyList(&Form::Whole(1, 1_000_000))),
    "Weights of functions; one weight of each list is drawn.",
);
const TABLE: Table =
    Table::of(&[FAULTS, WITHOUT, REACH, PARAMETERS, LOAD, MIX]).with_parameters(KEYS);

pub(crate) const SECTION: Key = Key::optional(
    "swarm",
    Form::Table(&TABLE),
    "Faults and settings that are drawn at random for every seed.",
);

/// A load that the swarm can draw.
pub(crate) struct LoadDraft {
    pub section: WorkloadSection,
    pub client: Client,
    /// Parameters of the design that it sets.
    pub parameters: Settings,
}

impl From<LoadDraft> for Load {
    fn from(LoadDraft { section, client, parameters }: LoadDraft) -> Self {
        let WorkloadSection { workload, load_shape, final_reads, sessions, .. } = section;
        Self {
            parameters,
            workload,
            load_shape,
            final_reads,
            sessions,
            client: client.policy,
            patience: client.patience,
            hedge_after_ns: client.hedge_after_ns,
        }
    }
}

#[derive(Default)]
pub(crate) struct SwarmSection {
    pub swarm: Option<Swarm>,
    pub loads: Vec<LoadDraft>,
    pub vary_per_million: u32,
}

/// Reads the section, if the file has it, and its loads. `fixed` are the faults of the file.
pub(crate) fn read(
    root: &mut Fields,
    fixed: &[ScheduledFault],
    topology: &Topology,
    scope: &Scope,
) -> SwarmSection {
    if root.get(SECTION.name).is_none() {
        return SwarmSection::default();
    }
    let mut fields = root.section(SECTION.name);
    let given = parameters::read(&mut fields, KEYS, scope);
    let faults = faults(&mut fields, fixed, scope);
    let reach = reach(&mut fields, scope);
    let parameters = design_parameters(&mut fields, topology, scope);
    let loads: Vec<_> = fields
        .list(LOAD.name)
        .into_iter()
        .filter_map(|fields| load(fields, topology, scope))
        .collect();
    let mix = mix(&mut fields, &loads, scope);
    fields.finish();
    let swarm = given.sound.then(|| Swarm {
        faults,
        absent_per_million: given.share(ABSENT.name),
        times_max: given.integer(TIMES.name) as u32,
        parameters,
        mix,
        reach,
    });
    SwarmSection { swarm, loads, vary_per_million: given.share(VARY.name) }
}

/// Reads a load: a workload with its clients, and the parameters of the design that it needs.
fn load(mut fields: Fields, topology: &Topology, scope: &Scope) -> Option<LoadDraft> {
    let mut design = fields.section(LOAD_DESIGN.name);
    let known = scope.design.map_or(&[][..], |design| design.parameters);
    let parameters = parameters::read_given(&mut design, known, scope).settings;
    fields.accept(topology.check_nodes(&parameters, design.span.clone(), scope));
    design.finish();
    let section = workload::generated(&mut fields, &mut scope.clone());
    if let Some(section) = &section {
        fields.accept(check_clients(
            section.workload.clients,
            fields.place_of(workload::SECTION.name),
            scope,
        ));
    }
    let client = client::read(&mut fields, scope);
    fields.finish();
    Some(LoadDraft { section: section?, client, parameters })
}

/// The kinds of faults to draw from: the listed ones, or all that the design tolerates and that the
/// file does not inject itself.
fn faults(fields: &mut Fields, fixed: &[ScheduledFault], scope: &Scope) -> Vec<SmolStr> {
    let Some(design) = scope.design else {
        return Vec::new();
    };
    let tolerated = |info: &FaultInfo| design.tolerates.iter().any(|one| one.name() == info.name);
    let is_fixed = |name: &str| fixed.iter().any(|fault| fault.fault.kind == name);
    let possible = |info: &&&FaultInfo| {
        tolerated(info) && !is_fixed(info.name) && scope.fault(info, 0..0).is_ok()
    };
    let drawn = scope.catalogue.faults.iter().filter(possible).map(|info| info.name);
    let drawn = drawn.collect::<Vec<_>>();
    let known = scope
        .catalogue
        .faults
        .iter()
        .chain(&scope.own_faults)
        .map(|info| info.name)
        .collect::<Vec<_>>();
    let fits = |name: &SmolStr, item: &Item| match scope.catalogue.fault(name) {
        None if known.contains(&name.as_str()) => Ok(()),
        None => Err(unknown("fault", name, item.span(), &known)),
        Some(_) if drawn.contains(&name.as_str()) => Ok(()),
        Some(_) if is_fixed(name) => {
            let title = format!("`{name}` is injected by a `[[fault]]` already");
            let label = "both together could exceed what the design tolerates";
            Err(ParseError::new(item.span(), title, label).help("remove one of them"))
        }
        Some(_) => {
            let title = format!("`{}` does not tolerate `{name}`", design.name);
            let label = "a swarm draws only faults that the design tolerates";
            let help = match scope.system.is_some() && FaultLayer::File.includes(name) {
                true => format!("if it does, add `tolerates = [\"{name}\"]` beside its `command`"),
                false => format!("it can draw {}", quoted(&drawn)),
            };
            Err(ParseError::new(item.span(), title, label).help(help))
        }
    };
    let mut named = |key| {
        let items = names(fields, key)?.into_iter();
        let sound = items.filter(|(name, item)| fields.accept(fits(name, item)).is_some());
        Some(sound.map(|(name, _)| name).collect::<BTreeSet<_>>())
    };
    let (only, without) = (named(FAULTS.name), named(WITHOUT.name).unwrap_or_default());
    let is_usual = |name: &&str| scope.system.is_none() || !Searched::IfListed.includes(name);
    let drawn = Vec::from_iter(drawn.iter().copied().filter(is_usual));
    if only.is_none() {
        fields.default(FAULTS.name, drawn.join(", "));
    }
    let all = || drawn.iter().map(|name| SmolStr::new_static(name)).collect();
    only.unwrap_or_else(all).difference(&without).cloned().collect()
}

/// The situations that at least one seed must reach.
fn reach(fields: &mut Fields, scope: &Scope) -> Vec<SmolStr> {
    let items = names(fields, REACH.name).unwrap_or_default();
    let known = scope.design.map_or(&[][..], |design| design.situations);
    let known = known.iter().map(|situation| situation.name).collect::<Vec<_>>();
    for (name, item) in &items {
        if scope.design.is_some() && !known.contains(&name.as_str()) {
            fields.report(unknown("situation", name, item.span(), &known));
        }
    }
    items.into_iter().map(|(name, _)| name).collect()
}

/// The parameters of the design to draw, each with a list of settings.
fn design_parameters(
    fields: &mut Fields,
    topology: &Topology,
    scope: &Scope,
) -> Vec<(SmolStr, Vec<Setting>)> {
    let (Some(design), Some(_)) = (scope.design, fields.get(PARAMETERS.name)) else {
        return Vec::new();
    };
    let mut table = fields.section(PARAMETERS.name);
    let mut drawn = Vec::new();
    for (name, span, item) in table.entries() {
        let what = format!("parameter of `{}`", design.name);
        let info = find(&what, (name, span), design.parameters, |info| info.name);
        let Some(info) = table.accept(info) else { continue };
        let mut settings = Vec::new();
        for item in list(item, &table, info.name) {
            let Some(setting) = parameters::setting(&table, &info, item, scope) else { continue };
            let picked = Settings::default().with(info.name, setting.clone());
            table.accept(topology.check_nodes(&picked, item.span(), scope));
            settings.push(setting);
        }
        drawn.push((SmolStr::new_static(info.name), settings));
    }
    drawn
}

/// The functions of all loads, each with a list of weights to draw from.
fn mix(fields: &mut Fields, loads: &[LoadDraft], scope: &Scope) -> Vec<(SmolStr, Vec<u32>)> {
    let (Some(workload), Some(_)) = (scope.workload, fields.get(MIX.name)) else {
        return Vec::new();
    };
    let others =
        loads.iter().filter_map(|load| scope.catalogue.workload(&load.section.workload.name));
    let functions = others.flat_map(|other| other.functions).chain(workload.functions);
    let functions: Vec<&str> = functions.copied().collect::<BTreeSet<_>>().into_iter().collect();
    let mut table = fields.section(MIX.name);
    let mut drawn = Vec::new();
    for (name, span, item) in table.entries() {
        let what = format!("function of `{}`", workload.name);
        let Some(found) = table.accept(position(&what, name, span, &functions)) else { continue };
        let function = functions[found];
        let weights = list(item, &table, function);
        let weight = |item: &Item| table.keep(function, MIX.whole(item));
        let weights = weights.iter().filter_map(weight).map(|weight| weight as u32);
        drawn.push((SmolStr::new_static(function), weights.collect()));
    }
    drawn
}

/// A list of names, each with its value in the file.
fn names<'a>(fields: &mut Fields<'a>, key: &'static str) -> Option<Vec<(SmolStr, &'a Item<'a>)>> {
    let item = fields.get(key)?;
    let Some(items) = item.get_ref().as_array() else {
        fields.keep::<()>(key, Err(value::mismatch(item, "a list of names")));
        return None;
    };
    let items = items.iter();
    Some(items.filter_map(|item| Some((fields.keep(key, value::name(item))?, item))).collect())
}

/// The items of a list that must not be empty.
fn list<'a>(item: &'a Item<'a>, fields: &Fields, key: &str) -> &'a [Item<'a>] {
    match item.get_ref().as_array() {
        Some(array) if !array.is_empty() => array,
        _ => {
            fields.keep::<()>(key, Err(value::mismatch(item, "a non-empty list")));
            &[]
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testing::{check, read_good};

    #[test]
    fn a_swarm_draws_what_the_design_tolerates() {
        let swarm = read_good("[swarm]").swarm.unwrap();
        assert!(swarm.faults.iter().any(|name| name == "crash"));
        assert!(!swarm.faults.iter().any(|name| name == "disk_loss"));
        assert_eq!((swarm.absent_per_million, swarm.times_max), (500_000, 3));
        let some = read_good(
            "[swarm]\nfaults = [\"crash\"]\nparameters = { nodes = [3, 5] }\nmix = { read = [1, 9] }",
        );
        let swarm = some.swarm.unwrap();
        assert_eq!(swarm.faults, ["crash"]);
        assert_eq!(
            swarm.parameters,
            [("nodes".into(), vec![Setting::Integer(3), Setting::Integer(5)])]
        );
        assert_eq!(swarm.mix, [("read".into(), vec![1, 9])]);
        let without = read_good("[swarm]\nwithout = [\"crash\"]").swarm.unwrap();
        assert!(!without.faults.is_empty() && !without.faults.iter().any(|name| name == "crash"));
        assert!(read_good("[swarm]\nfaults = []").swarm.unwrap().faults.is_empty());
        assert!(read_good("").swarm.is_none());
    }

    #[test]
    fn a_swarm_draws_from_several_loads() {
        let sets = "[[swarm.load]]\nworkload = { name = \"register\", clients = 20 }\nclient = { attempts = 1 }";
        let scenario = read_good(sets);
        let [load] = &scenario.loads[..] else { panic!("one load") };
        assert_eq!((load.workload.clients, load.client.attempts_max), (20, 1));
        assert_eq!((scenario.workload.clients, scenario.client.attempts_max), (5, 3));
        check(
            "[[swarm.load]]\nworkload = { name = «\"registre\"» }",
            "unknown workload `registre`\ndid you mean `register`?",
        );
        check("«[[swarm.load]]»\nclient = {}", "missing section `[swarm.load.workload]`");
    }

    #[test]
    fn a_mistake_in_a_swarm_is_located() {
        check(
            "[swarm]\nfaults = [«\"disk_loss\"»]",
            "`raft` does not tolerate `disk_loss`\na swarm draws only faults that the design tolerates\nit can draw",
        );
        check("[swarm]\nfaults = [«\"crush\"»]", "unknown fault `crush`\ndid you mean `crash`?");
        check(
            "[swarm.mix]\nread = «[]»",
            "`swarm.mix.read`: expected a non-empty list, found an array",
        );
        check(
            "[swarm]\nfaults = «3»",
            "`swarm.faults`: expected a list of names, found a whole number",
        );
        check(
            "[[fault]]\nkind = \"crash\"\ntarget = \"n1\"\nat = \"5s\"\n[swarm]\nfaults = [«\"crash\"»]",
            "`crash` is injected by a `[[fault]]` already",
        );
        check(
            "[swarm.parameters]\n«node» = [3]",
            "unknown parameter `node` of `raft`\ndid you mean `nodes`?",
        );
        check("[swarm.mix]\nread = [«0»]", "`swarm.mix.read`: 0 is out of bounds");
        check("[swarm]\nreach = [«\"paradise\"»]", "unknown situation `paradise`");
        check("[swarm]\n«time» = 3", "unknown key `time` in `swarm`");
    }
}
