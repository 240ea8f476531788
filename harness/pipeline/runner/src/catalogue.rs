//! The catalogue: every design, workload, fault, guarantee, model and metric.

use std::sync::{Arc, Mutex};

use wrack_architecture::Architecture;
use wrack_checkers::Guarantee;
#[cfg(feature = "designs")]
use wrack_designs as designs;
use wrack_engines::engines;
use wrack_guarantees::sequential::{Model, OwnModel};
use wrack_history::Value;
use wrack_history::catalogue::{DesignInfo, EngineInfo};
use wrack_history::sort::OrderBy;
use wrack_scenario::system::own::OWN;
use wrack_scenario::{Abilities, Scenario, System, nearest};
use wrack_sim::workloads::Entry;
use wrack_sim::{Design, Registry};

use crate::judge::{self, JudgedRecord};
use crate::record::Record;
use crate::request::RunRequest;
use crate::{architecture, design};

/// Replaces the reference designs in a build without them.
#[cfg(not(feature = "designs"))]
mod designs {
    use wrack_history::built_without;
    use wrack_history::catalogue::{ANY_OTHER, EngineInfo};

    pub fn register(_: &mut impl wrack_sim::Registry) {}

    pub fn missing() -> Vec<(&'static str, &'static EngineInfo)> {
        static ENGINE: EngineInfo = EngineInfo::missing(built_without!("designs"));
        vec![(ANY_OTHER, &ENGINE)]
    }
}

/// Everything that can be run and judged. `wrack::Catalogue` is the part that users see.
#[derive(Clone, Default)]
pub struct Catalogue {
    designs: Vec<DesignEntry>,
    own: Arc<Own>,
    /// The entries that were made for the architectures of scenarios.
    architectures: Arc<Mutex<Vec<&'static DesignEntry>>>,
}

/// A design that can be run, independent of its type.
#[derive(Clone)]
pub struct DesignEntry {
    pub info: &'static DesignInfo,
    pub execute: fn(&RunRequest<'_>) -> Record,
    /// Runs it, and judges the record. Real programs are judged by more than their guarantees.
    pub(crate) execute_and_judge: fn(&RunRequest<'_>) -> JudgedRecord,
    /// The engine that runs its nodes.
    pub engine: &'static EngineInfo,
    /// What Wrack can do with it on that engine.
    pub abilities: &'static Abilities,
    /// Whether it is a tokio service, which only runs on its own engine. Only users' programs read it.
    pub is_service: bool,
    /// The shortest of its call timeouts that grow on slow links, if it has any.
    pub(crate) call_timeout_ns: Option<u64>,
    /// Workloads, guarantees and models for its scenarios, beside the built-in ones.
    pub own: Arc<Own>,
}

/// Workloads, guarantees and models that were added to the built-in ones.
#[derive(Clone, Default)]
pub struct Own {
    workloads: Vec<&'static Entry>,
    guarantees: Vec<&'static Guarantee>,
    models: Vec<OwnModel>,
    /// Whether designs or services were added, too.
    has_designs: bool,
}

impl Own {
    /// Whether the catalogue contains only what is built in.
    pub fn is_empty(&self) -> bool {
        !self.has_designs
            && self.workloads.is_empty()
            && self.guarantees.is_empty()
            && self.models.is_empty()
    }

    /// Every workload, built-in and added, sorted by name.
    pub fn workloads(&self) -> Vec<&'static Entry> {
        let mut all: Vec<_> = self.each_workload().collect();
        all.order_by(|entry| entry.info.name);
        all
    }

    pub fn workload(&self, name: &str) -> Option<&'static Entry> {
        /// No design can run it, so it is not listed.
        static OF_SYSTEMS: Entry = Entry {
            last_read: |_| ("", Value::Nil),
            ..Entry::new(&OWN, |_, _| unreachable!("it has no functions"))
        };
        let unlisted = [&OF_SYSTEMS, &architecture::clients::ENDPOINTS];
        self.each_workload().chain(unlisted).find(|entry| entry.info.name == name)
    }

    /// Every guarantee, built-in and added, sorted by code.
    pub fn guarantees(&self) -> Vec<&'static Guarantee> {
        let mut all: Vec<_> = self.each_guarantee().collect();
        all.order_by(|guarantee| guarantee.info.code);
        all
    }

    pub fn guarantee(&self, code: &str) -> Option<&'static Guarantee> {
        self.each_guarantee().find(|guarantee| guarantee.info.code == code)
    }

    fn each_workload(&self) -> impl Iterator<Item = &'static Entry> {
        wrack_sim::workloads::ALL.iter().chain(self.workloads.iter().copied())
    }

    fn each_guarantee(&self) -> impl Iterator<Item = &'static Guarantee> {
        wrack_checkers::ALL.iter().chain(self.guarantees.iter().copied())
    }

    /// The added models.
    pub fn models(&self) -> &[OwnModel] {
        &self.models
    }
}

impl Registry for Catalogue {
    fn add<D: Design>(&mut self) {
        let entry = self.enter(D::INFO, &Abilities::DESIGN, &engines::SIM, design::execute::<D>);
        entry.call_timeout_ns = D::CALL_TIMEOUT_NS;
    }
}

impl Catalogue {
    /// The built-in catalogue: the reference designs, and everything to test them with.
    pub fn builtin() -> Self {
        let mut catalogue = Self::default();
        designs::register(&mut catalogue);
        catalogue
    }

    /// Adds a design; it replaces one of the same name.
    #[must_use]
    pub fn design<D: Design>(mut self) -> Self {
        self.add::<D>();
        self.with(|own| own.has_designs = true)
    }

    /// Adds a tokio service, whose hosts run on turmoil. Scenarios name it like a design.
    #[cfg(feature = "service")]
    #[must_use]
    pub fn service<S: wrack_tokio_service::Service>(mut self) -> Self {
        let nodes_max = Some(wrack_tokio_service::HOSTS_MAX as u32);
        let engine =
            Box::leak(Box::new(EngineInfo { nodes_max, ..*engine_of(&Abilities::SERVICE) }));
        self.enter(S::INFO, &Abilities::SERVICE, engine, crate::service::on_turmoil::<S>);
        self.with(|own| own.has_designs = true)
    }

    /// Adds a service that is written against madsim. It runs only in a program that was built with `--cfg madsim`.
    #[cfg(feature = "service")]
    #[must_use]
    pub fn madsim_service<S: wrack_tokio_service::Service>(mut self) -> Self {
        let abilities = &Abilities::SERVICE_ON_MADSIM;
        let engine =
            if cfg!(madsim) { engine_of(abilities) } else { &crate::service::WITHOUT_MADSIM };
        self.enter(S::INFO, abilities, engine, crate::service::on_madsim::<S>);
        self.with(|own| own.has_designs = true)
    }

    /// Adds a system of real programs, with the functions of its [entry](DesignEntry).
    #[must_use]
    pub fn system(
        mut self,
        system: &System,
        execute: fn(&RunRequest<'_>) -> Record,
        execute_and_judge: fn(&RunRequest<'_>) -> JudgedRecord,
    ) -> Self {
        let abilities = system.abilities();
        let entry = self.enter(system.info(), abilities, engine_of(abilities), execute);
        entry.execute_and_judge = execute_and_judge;
        self
    }

    /// Adds an entry, and returns it; it replaces one of the same name.
    fn enter(
        &mut self,
        info: &'static DesignInfo,
        abilities: &'static Abilities,
        engine: &'static EngineInfo,
        execute: fn(&RunRequest<'_>) -> Record,
    ) -> &mut DesignEntry {
        let entry = DesignEntry {
            info: with_codes(info),
            execute,
            execute_and_judge: judge::execute_and_judge,
            engine,
            abilities,
            is_service: !abilities.runs_on_any_engine,
            call_timeout_ns: None,
            own: Arc::clone(&self.own),
        };
        self.designs.retain(|other| other.info.name != info.name);
        let index = self.designs.partition_point(|other| other.info.name < info.name);
        self.designs.insert(index, entry);
        &mut self.designs[index]
    }

    /// Adds a workload; scenarios name it in `[workload]`.
    ///
    /// # Panics
    /// If a workload of this name exists.
    #[must_use]
    pub fn workload(self, workload: &'static Entry) -> Self {
        let name = workload.info.name;
        let is_new = self.own.each_workload().all(|other| other.info.name != name);
        assert!(is_new, "the workload \"{name}\" already exists");
        self.with(|own| own.workloads.push(workload))
    }

    /// Adds a sequential model; workloads name the model that judges them.
    ///
    /// # Panics
    /// If a model of this name exists.
    #[must_use]
    pub fn model<M: Model + Default + 'static>(self) -> Self {
        let model = OwnModel::of::<M>();
        let name = model.info.name;
        let known = self.names().models.iter().any(|info| info.name == name);
        assert!(!known, "the model \"{name}\" already exists");
        self.with(|own| own.models.push(model))
    }

    /// Adds a guarantee; designs promise it by its code, and scenarios can set its bounds.
    ///
    /// # Panics
    /// If a guarantee of this code exists.
    #[must_use]
    pub fn guarantee(self, guarantee: &'static Guarantee) -> Self {
        let code = guarantee.info.code;
        assert!(self.own.guarantee(code).is_none(), "the guarantee {code} already exists");
        self.with(|own| own.guarantees.push(guarantee))
    }

    /// Changes the additions of every design.
    fn with(mut self, take: impl FnOnce(&mut Own)) -> Self {
        let mut own = Own::clone(&self.own);
        take(&mut own);
        self.own = Arc::new(own);
        for entry in &mut self.designs {
            entry.own = Arc::clone(&self.own);
        }
        self
    }

    /// The same designs on another engine. Services keep theirs.
    #[must_use]
    pub fn carried_by(mut self, engine: &'static EngineInfo) -> Self {
        let abilities = Abilities::of_engine(engine.name).expect("each engine has its abilities");
        let carried = self.designs.iter_mut().filter(|entry| entry.abilities.runs_on_any_engine);
        carried.for_each(|entry| (entry.engine, entry.abilities) = (engine, abilities));
        self
    }

    pub fn get(&self, name: &str) -> Option<&DesignEntry> {
        self.designs.iter().find(|entry| entry.info.name == name)
    }

    /// The design or the architecture of a scenario.
    ///
    /// # Panics
    /// If the scenario was read with other [names](Self::names).
    pub fn of(&self, scenario: &Scenario) -> &DesignEntry {
        match &scenario.architecture {
            Some(architecture) => self.of_architecture(architecture),
            None => self.get(&scenario.design).expect("the reader knows the design"),
        }
    }

    /// Like the description that it refers to, the entry of an architecture is never freed.
    fn of_architecture(&self, architecture: &Architecture) -> &'static DesignEntry {
        let mut entries = self.architectures.lock().expect("nothing panics while it is locked");
        if let Some(entry) =
            entries.iter().rfind(|entry| std::ptr::eq(entry.info, architecture.info))
        {
            return entry;
        }
        let entry = Box::leak(Box::new(DesignEntry {
            info: architecture.info,
            execute: architecture::execute,
            execute_and_judge: judge::execute_and_judge,
            engine: &engines::SIM,
            abilities: &Abilities::DESIGN,
            is_service: false,
            call_timeout_ns: None,
            own: Arc::clone(&self.own),
        }));
        entries.push(entry);
        entry
    }

    /// The added workloads, guarantees and models.
    pub fn own(&self) -> &Own {
        &self.own
    }

    /// The names that a scenario file can use.
    pub fn names(&self) -> wrack_history::Catalogue {
        let own_models = self.own.models.iter().map(|model| model.info);
        let mut models: Vec<_> =
            wrack_guarantees::sequential::ALL.iter().copied().chain(own_models).collect();
        models.order_by(|info| info.name);
        let (carried, services): (Vec<_>, Vec<_>) =
            self.designs.iter().partition(|entry| entry.abilities.runs_on_any_engine);
        let services = services.iter().map(|entry| (entry.info.name, entry.engine));
        // An added design may have the name of a missing one.
        let missing = designs::missing().into_iter().filter(|(name, _)| self.get(name).is_none());
        wrack_history::Catalogue {
            designs: self.designs.iter().map(|entry| entry.info).collect(),
            workloads: self.own.workloads().iter().map(|entry| entry.info).collect(),
            faults: wrack_nemesis::all().map(|entry| entry.info).collect(),
            guarantees: self.own.guarantees().iter().map(|guarantee| guarantee.info).collect(),
            models,
            metrics: wrack_metrics::ALL.to_vec(),
            engine: carried.first().map(|entry| entry.engine),
            services: services.chain(missing).collect(),
            anomalies: wrack_checkers::ANOMALIES,
            guarantee_names: wrack_checkers::names().collect(),
        }
    }
}

/// The engine of something that brings its own.
fn engine_of(abilities: &Abilities) -> &'static EngineInfo {
    Box::leak(Box::new(abilities.engine_info(wrack_nemesis::all().map(|one| one.info.name))))
}

/// The description with the codes of its guarantees in place of their names. The memory of a copy is never freed.
fn with_codes(info: &'static DesignInfo) -> &'static DesignInfo {
    let codes: Vec<&str> =
        info.guarantees.iter().map(|name| wrack_checkers::code_of(name)).collect();
    match codes == info.guarantees {
        true => info,
        false => Box::leak(Box::new(DesignInfo { guarantees: codes.leak(), ..*info })),
    }
}

/// Names in designs and workloads that this catalogue does not contain, one line each.
pub fn mistakes(catalogue: &Catalogue) -> Vec<String> {
    let names = catalogue.names();
    let codes = names.guarantee_spellings();
    let faults: Vec<&str> = names.faults.iter().map(|info| info.name).collect();
    let models: Vec<&str> = names.models.iter().map(|info| info.name).collect();
    let functions: Vec<&str> =
        names.workloads.iter().flat_map(|workload| workload.functions.iter().copied()).collect();
    let mut mistakes = Vec::new();
    for design in &names.designs {
        let of = format!("the design `{}`", design.name);
        // A limit names faults, and sections of the scenario file.
        let tolerated = design.tolerates.iter().flat_map(|tolerance| match tolerance.limit() {
            None => vec![tolerance.name()],
            Some(parts) => parts.into_iter().map(|part| part.section).collect(),
        });
        let tolerated = tolerated.filter(|name| !["client", "design", "workload"].contains(name));
        let tolerated: Vec<_> = tolerated.collect();
        let promises = format!("{of} promises");
        mistakes.extend(unknown(&promises, "guarantee", design.guarantees, &codes));
        mistakes.extend(unknown(&format!("{of} tolerates"), "fault", &tolerated, &faults));
        // Designs may serve functions that no workload calls, so only likely typos are reported.
        let misspelt =
            |name: &&str| !functions.contains(name) && nearest(name, &functions).is_some();
        let served: Vec<&str> = design.functions.iter().copied().filter(misspelt).collect();
        mistakes.extend(unknown(&format!("{of} serves"), "function", &served, &functions));
    }
    for workload in &names.workloads {
        let of = format!("the workload `{}` is judged by", workload.name);
        mistakes.extend(unknown(&of, "model", &[workload.model], &models));
    }
    mistakes
}

/// A line for each `given` name that is not `known`, with the most similar known name.
fn unknown(of: &str, what: &str, given: &[&str], known: &[&str]) -> Vec<String> {
    let unknown = given.iter().filter(|name| !known.contains(name));
    let line = |name: &&str| {
        let near = nearest(name, known).map(|near| format!(": did you mean \"{near}\"?"));
        format!("{of} the unknown {what} \"{name}\"{}", near.unwrap_or_default())
    };
    unknown.map(line).collect()
}

#[cfg(test)]
mod tests {
    use wrack_history::SmolStr;
    use wrack_history::catalogue::{DesignInfo, Tolerance};
    use wrack_scenario::Remarks;

    use super::{Catalogue, mistakes};
    use crate::Case;

    #[test]
    fn the_builtin_catalogue_contains_no_unknown_names() {
        assert_eq!(mistakes(&Catalogue::builtin()), Vec::<String>::new());
    }

    /// The general search of each design can be read, and its first seeds accuse no reference design.
    #[test]
    fn each_design_has_a_general_search() {
        let catalogue = Catalogue::builtin();
        let names = catalogue.names();
        for design in &names.designs {
            let text = wrack_scenario::search(design, &names).expect("a workload fits");
            let path = format!("search/{}", design.name);
            let scenario = wrack_scenario::read(&path, &text, &names)
                .unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(wrack_scenario::write(&scenario, &names, &Remarks::default()), text);
            let design = catalogue.of(&scenario);
            let case = Case { scenario: &scenario, design, variant: &scenario.variants[0] };
            for seed in 0..2 {
                let codes: Vec<_> =
                    case.run(seed).anomalies().map(|one| one.code.clone()).collect();
                assert_eq!(codes, Vec::<SmolStr>::new(), "{path}, seed {seed}");
            }
        }
    }

    #[test]
    fn a_misspelt_name_in_a_design_is_reported_with_a_suggestion() {
        static INFO: DesignInfo = DesignInfo {
            name: "my-store",
            functions: &["raed", "write", "rebalance-shards"],
            guarantees: &["LIN", "LOOST"],
            tolerates: &Tolerance::any(["crash", "partitoin"]),
            ..DesignInfo::BLANK
        };
        let mut catalogue = Catalogue::builtin();
        let mut entry = catalogue.designs[0].clone();
        entry.info = &INFO;
        catalogue.designs.push(entry);
        let lines = [
            "promises the unknown guarantee \"LOOST\": did you mean \"LOST\"?",
            "tolerates the unknown fault \"partitoin\": did you mean \"partition\"?",
            "serves the unknown function \"raed\": did you mean \"read\"?",
        ];
        assert_eq!(mistakes(&catalogue), lines.map(|line| format!("the design `my-store` {line}")));
    }
}
