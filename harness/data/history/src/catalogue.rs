//! The catalogue: the names that a scenario file can use.
//!
//! Each design, workload, fault and guarantee describes itself in one of these structs, next to its
//! code. The reader of scenario files, the JSON Schema, `wrack list` and `wrack explain` are all
//! generated from them, so a new entry appears everywhere.

use smol_str::SmolStr;

use crate::MetricId;
use crate::metric;
use crate::setting::{Setting, Settings};

/// All catalogue entries, sorted by name.
#[derive(Clone, Debug, Default)]
pub struct Catalogue {
    /// Reference designs and user-defined designs.
    pub designs: Vec<&'static DesignInfo>,
    /// Operations to generate.
    pub workloads: Vec<&'static WorkloadInfo>,
    /// Faults that a scenario can inject.
    pub faults: Vec<&'static FaultInfo>,
    /// Guarantees that a design or a scenario can require.
    pub guarantees: Vec<&'static GuaranteeInfo>,
    /// Sequential specifications.
    pub models: Vec<&'static ModelInfo>,
    /// Metrics that an objective can use.
    pub metrics: Vec<&'static MetricInfo>,
    /// The engine that runs the nodes. Absent: the simulator, which supports all faults.
    pub engine: Option<&'static EngineInfo>,
    /// Designs that run on one engine only: user-defined services, and designs that this program
    /// was built without, whose `missing` gives the reason. [`ANY_OTHER`] stands for
    /// all designs that are not listed.
    pub services: Vec<(&'static str, &'static EngineInfo)>,
    /// Named anomalies of transactions.
    pub anomalies: &'static [NamedDoc],
    /// Names and synonyms of guarantees, each with its code. The name of a guarantee precedes its synonyms.
    pub guarantee_names: Vec<(&'static str, &'static str)>,
}

/// The name that stands for all designs that are not listed.
pub const ANY_OTHER: &str = "…";

/// The message for a missing feature of the crate `wrack`, and how to add it.
#[macro_export]
macro_rules! built_without {
    ($feature:literal) => {
        concat!(
            "this program was built without the feature `",
            $feature,
            "`: add `--features wrack/",
            $feature,
            "` to the command that builds it. In a clone of Wrack, `cargo run --features clients --` has it"
        )
    };
}

/// A parameter of a design, workload, fault or guarantee.
#[derive(Clone, Copy, Debug)]
pub struct ParameterInfo {
    /// Its key in a scenario file.
    pub name: &'static str,
    /// The type of its value.
    pub kind: ParameterKind,
    /// The value if the file does not set the parameter. `None` makes the parameter required,
    /// unless it is optional.
    pub default: Option<DefaultSetting>,
    /// Whether it may be absent without a default.
    pub optional: bool,
    /// The range from which a swarm draws a whole number, both ends included. Without it, a swarm
    /// does not change a whole number.
    pub drawn: Option<(i64, i64)>,
    /// Finds a setting that is useless or missing because of the value of this parameter.
    pub contradiction: Option<fn(&Settings) -> Option<Contradiction>>,
    /// One sentence.
    pub doc: &'static str,
}

/// A setting that contradicts the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Contradiction {
    /// The parameter that is set and contradicts the others.
    pub parameter: &'static str,
    /// The reason in a few words.
    pub reason: &'static str,
}

impl ParameterInfo {
    /// A parameter with a default.
    pub const fn new(
        name: &'static str,
        kind: ParameterKind,
        default: DefaultSetting,
        doc: &'static str,
    ) -> Self {
        Self { default: Some(default), ..Self::required(name, kind, doc) }
    }

    /// A duration with a default in nanoseconds.
    pub const fn duration(name: &'static str, default_ns: u64, doc: &'static str) -> Self {
        Self::new(name, ParameterKind::Duration, DefaultSetting::Duration(default_ns), doc)
    }

    /// A whole number between two bounds, both included.
    pub const fn integer(
        name: &'static str,
        (min, max): (i64, i64),
        default: i64,
        doc: &'static str,
    ) -> Self {
        let kind = ParameterKind::Integer { min, max };
        Self::new(name, kind, DefaultSetting::Integer(default), doc)
    }

    /// A share with a default in millionths.
    pub const fn share(name: &'static str, per_million: u32, doc: &'static str) -> Self {
        Self::new(name, ParameterKind::PerMillion, DefaultSetting::PerMillion(per_million), doc)
    }

    /// `true` or `false`.
    pub const fn flag(name: &'static str, default: bool, doc: &'static str) -> Self {
        Self::new(name, ParameterKind::Flag, DefaultSetting::Flag(default), doc)
    }

    /// One of these names.
    pub const fn choice(
        name: &'static str,
        names: &'static [&'static str],
        default: &'static str,
        doc: &'static str,
    ) -> Self {
        Self::new(name, ParameterKind::Choice(names), DefaultSetting::Choice(default), doc)
    }

    /// A delay that is uniform between two durations in nanoseconds, if the file does not set it.
    pub const fn delay(name: &'static str, (min, max): (u64, u64), doc: &'static str) -> Self {
        Self::new(name, ParameterKind::Delay, DefaultSetting::Delay(min, max), doc)
    }

    /// A parameter that must be given.
    pub const fn required(name: &'static str, kind: ParameterKind, doc: &'static str) -> Self {
        Self { name, kind, default: None, optional: false, drawn: None, contradiction: None, doc }
    }

    /// A parameter that may be absent.
    pub const fn optional(name: &'static str, kind: ParameterKind, doc: &'static str) -> Self {
        Self { optional: true, ..Self::required(name, kind, doc) }
    }

    /// The same parameter with the range `min` to `max` from which a swarm draws.
    pub const fn drawn_from(self, min: i64, max: i64) -> Self {
        Self { drawn: Some((min, max)), ..self }
    }

    /// The same parameter with a function that finds contradicting settings.
    pub const fn contradicted_by(self, find: fn(&Settings) -> Option<Contradiction>) -> Self {
        Self { contradiction: Some(find), ..self }
    }
}

/// The type of a parameter, and its bounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParameterKind {
    /// `"150ms"`.
    Duration,
    /// `"-2s"`.
    Offset,
    /// A whole number from `min` to `max`, both included.
    Integer {
        /// Smallest.
        min: i64,
        /// Largest.
        max: i64,
    },
    /// `"2%"`.
    PerMillion,
    /// `true`.
    Flag,
    /// One of these names.
    Choice(&'static [&'static str]),
    /// `"5ms"`, `"1ms..5ms"`, `{ exponential = "5ms" }`, `{ lognormal = "5ms", sigma = 0.5 }`.
    Delay,
    /// `"n1"`, `{ role = "leader" }` …
    Target,
    /// `[["n1", "n2"], ["n3"]]`.
    Groups,
    /// The name of a failpoint of the design.
    Failpoint,
    /// A function of the workload, which in an architecture is an endpoint.
    Function,
    /// A name that the reader of its section looks up.
    Name,
    /// A kind of message: one of [`MESSAGES`], or a kind that the design declares.
    Messages,
    /// An argument of an operation: `7`, `"a"`, `true`, `[1, 2]`. `max` bounds whole numbers.
    Value {
        /// Largest.
        max: i64,
    },
}

/// The failpoint of every design right after a node sent a message, while its disk has records that
/// are not synced. If the message relies on them, a crash there breaks what the message promised.
pub const SENT_UNSYNCED: NamedDoc = NamedDoc::new(
    "sent-unsynced",
    "a message was sent, and records on the disk are not synced yet",
);

/// Kinds of messages that a fault can select in every design.
pub const MESSAGES: &[&str] = &["all", "peers", "requests", "responses"];

/// A default, in a form that a constant can hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DefaultSetting {
    /// Nanoseconds.
    Duration(u64),
    /// Signed nanoseconds.
    Offset(i64),
    /// A whole number.
    Integer(i64),
    /// Millionths.
    PerMillion(u32),
    /// A boolean.
    Flag(bool),
    /// A name.
    Choice(&'static str),
    /// Uniform from the first to the second, in nanoseconds.
    Delay(u64, u64),
    /// All nodes.
    All,
    /// All clients.
    Clients,
}

impl From<DefaultSetting> for Setting {
    fn from(default: DefaultSetting) -> Self {
        match default {
            DefaultSetting::Duration(ns) => Self::Duration(ns),
            DefaultSetting::Offset(ns) => Self::Offset(ns),
            DefaultSetting::Integer(integer) => Self::Integer(integer),
            DefaultSetting::PerMillion(share) => Self::PerMillion(share),
            DefaultSetting::Flag(flag) => Self::Flag(flag),
            DefaultSetting::Choice(name) => Self::Choice(SmolStr::new_static(name)),
            DefaultSetting::Delay(min, max) => {
                Self::Delay(crate::setting::Delay::uniform(min, max))
            }
            DefaultSetting::All => Self::Target(crate::Target::All),
            DefaultSetting::Clients => Self::Target(crate::Target::Clients),
        }
    }
}

/// The default settings of these parameters.
pub fn defaults(parameters: &[ParameterInfo]) -> Settings {
    let with_default =
        |p: &ParameterInfo| p.default.map(|default| (SmolStr::new_static(p.name), default.into()));
    Settings(parameters.iter().filter_map(with_default).collect())
}

/// A reference design or a user-defined one.
#[derive(Debug)]
pub struct DesignInfo {
    /// Its name in a scenario file: `raft`.
    pub name: &'static str,
    /// Codes of the catalogue: `P19`; empty for user-defined designs.
    pub codes: &'static [&'static str],
    /// One line.
    pub title: &'static str,
    /// The design and its guarantees, about a page.
    pub doc: &'static str,
    /// `reference` first, then the broken ones.
    pub variants: &'static [VariantInfo],
    /// Roles that its nodes report. `{ role = … }` accepts them before a node reports them.
    pub roles: &'static [&'static str],
    /// Failpoints, in the order in which an operation reaches them.
    pub failpoints: &'static [NamedDoc],
    /// Kinds of messages between its nodes that a fault can select.
    pub messages: &'static [NamedDoc],
    /// Controls that an operator can invoke on its nodes.
    pub controls: &'static [NamedDoc],
    /// Facts that can trigger a fault, in addition to those that every node reports.
    pub facts: &'static [NamedDoc],
    /// Situations that tests should reach. Its nodes report them with `cx.sometimes`.
    pub situations: &'static [NamedDoc],
    /// Functions that it supports: `read`, `write` …
    pub functions: &'static [&'static str],
    /// Its parameters.
    pub parameters: &'static [ParameterInfo],
    /// Names or codes of the guarantees that it must keep.
    pub guarantees: &'static [&'static str],
    /// Names of the faults that it must survive. All other faults are beyond its model.
    pub tolerates: &'static [Tolerance],
    /// Computes the names of its nodes from its parameters.
    pub nodes: fn(&Settings) -> Vec<SmolStr>,
    /// Papers, books and incidents.
    pub sources: &'static [&'static str],
}

/// A name and its description.
#[derive(Clone, Copy, Debug)]
pub struct NamedDoc {
    /// The name.
    pub name: &'static str,
    /// One sentence.
    pub doc: &'static str,
}

impl NamedDoc {
    /// A name and one sentence about it.
    pub const fn new(name: &'static str, doc: &'static str) -> Self {
        Self { name, doc }
    }

    /// Several names with their sentences.
    pub const fn all<const N: usize>(docs: [(&'static str, &'static str); N]) -> [Self; N] {
        let mut all = [Self::new("", ""); N];
        let mut place = 0;
        while place < N {
            all[place] = Self::new(docs[place].0, docs[place].1);
            place += 1;
        }
        all
    }
}

/// A named change of a design.
#[derive(Clone, Copy, Debug)]
pub struct VariantInfo {
    /// Its name in a scenario file.
    pub name: &'static str,
    /// The incident that it reproduces, in one or two sentences.
    pub doc: &'static str,
    /// Whether the variant is meant to break a guarantee.
    pub broken: bool,
}

impl VariantInfo {
    /// A variant that breaks a guarantee.
    pub const fn broken(name: &'static str, doc: &'static str) -> Self {
        Self { name, doc, broken: true }
    }
}

/// A fault that a design survives, or a limit: a combination that it does not survive.
///
/// ```
/// use wrack_history::catalogue::Tolerance;
///
/// const TOLERATES: &[Tolerance] = &Tolerance::any([
///     "crash",
///     "duplicate",
///     "pause",
///     // Of the nodes whose names begin with `replica-`, f of 3f + 1 may lie.
///     "byzantine on less than 1/3 of replica-*",
///     // Leases depend on elapsed time.
///     "not pause.clock=stops",
///     // A client that retries must send the same key again.
///     "not client.key=none and client.attempts>1",
/// ]);
/// ```
/// A design accepts all settings of clients that no limit names. Wrack refuses a scenario that
/// exceeds what the design tolerates, unless the scenario sets `beyond_model`. A swarm never draws
/// such a scenario.
#[derive(Clone, Copy, Debug)]
pub struct Tolerance {
    /// The name of the fault, perhaps with a share of a group that replaces `nodes`. A limit starts
    /// with `not` and lists parts that the design does not survive together. A part is a fault,
    /// or a key of `client`, `design` or a fault with its value, as in a scenario file.
    pub fault: &'static str,
    /// Number of nodes that can be affected at once; ignored in a limit.
    pub nodes: Extent,
}

impl Tolerance {
    /// The design survives each of these faults on any number of nodes at once.
    pub const fn any<const N: usize>(faults: [&'static str; N]) -> [Self; N] {
        let mut tolerances = [Self { fault: "", nodes: Extent::Any }; N];
        let mut place = 0;
        while place < N {
            tolerances[place].fault = faults[place];
            place += 1;
        }
        tolerances
    }
}

/// A number of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    /// Any number.
    Any,
    /// Less than half.
    Minority,
    /// At most this number.
    AtMost(u32),
}

/// Operations to generate.
#[derive(Debug)]
pub struct WorkloadInfo {
    /// Its name in a scenario file.
    pub name: &'static str,
    /// The operations that it generates, about a page.
    pub doc: &'static str,
    /// Functions that it can invoke, in the order of the mix.
    pub functions: &'static [&'static str],
    /// The model that its histories are checked against.
    pub model: &'static str,
    /// Its parameters, in addition to those of every workload.
    pub parameters: &'static [ParameterInfo],
}

/// A fault that can be injected.
#[derive(Debug)]
pub struct FaultInfo {
    /// Its name in a scenario file.
    pub name: &'static str,
    /// Its code in the catalogue: `X01`.
    pub code: &'static str,
    /// The effect of injecting it and of healing it, about a page.
    pub doc: &'static str,
    /// Its parameters.
    pub parameters: &'static [ParameterInfo],
    /// The unit of its effect: `messages dropped`.
    pub effect: &'static str,
    /// Whether it lasts. A scenario sets `for` only for a fault that lasts.
    pub lasts: Lasting,
    /// What a design must support for this fault.
    pub needs: Needs,
}

/// What a design must support for a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needs {
    /// Nothing: the fault applies to every design.
    Nothing,
    /// Messages of this kind between its nodes.
    Messages(&'static str),
    /// A control of this name.
    Control(&'static str),
    /// A role of this name.
    Role(&'static str),
}

/// How a fault ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lasting {
    /// After `for`, or at the end of the fault phase.
    For,
    /// Immediately: there is nothing to heal.
    Instant,
}

/// A guarantee that a design can require and a checker verifies.
#[derive(Debug)]
pub struct GuaranteeInfo {
    /// Its code: `LIN`.
    pub code: &'static str,
    /// Its full name: `linearizability`.
    pub name: &'static str,
    /// Its definition, about a page.
    pub doc: &'static str,
    /// Its bounds.
    pub parameters: &'static [ParameterInfo],
}

/// A sequential specification.
#[derive(Debug)]
pub struct ModelInfo {
    /// Its name.
    pub name: &'static str,
    /// The results that it allows if clients run one at a time.
    pub doc: &'static str,
}

/// A metric that an objective can use.
#[derive(Debug)]
pub struct MetricInfo {
    /// Its name in a scenario file: `latency`.
    pub name: &'static str,
    /// What it measures, and how.
    pub doc: &'static str,
    /// Whether a higher value is better, as for a share, or a lower one, as for a time.
    pub higher_is_better: bool,
    /// Whether its objective is a share or a duration.
    pub kind: ParameterKind,
}

impl MetricInfo {
    /// The metric that this entry of a [`Catalogue`] describes.
    ///
    /// # Panics
    /// If no SLO can measure it, as with the metrics that only a gate compares.
    pub fn id(&self) -> MetricId {
        MetricId::from_name(self.name).expect("a catalogue lists only the metrics of SLOs")
    }
}

/// `n1`, `n2` …: the parameter `nodes` sets their number; without that parameter there are three.
pub fn numbered_nodes(settings: &Settings) -> Vec<SmolStr> {
    let nodes = settings.integer("nodes").unwrap_or(3);
    (1..=nodes).map(|number| format!("n{number}").into()).collect()
}

/// An engine, which runs nodes.
#[derive(Clone, Copy, Debug)]
pub struct EngineInfo {
    /// Its name, as in `--engine`.
    pub name: &'static str,
    /// One sentence.
    pub doc: &'static str,
    /// Whether the same seed gives the same run.
    pub deterministic: bool,
    /// Largest number of nodes that it supports, in any variant.
    pub nodes_max: Option<u32>,
    /// Names of faults that it cannot inject.
    pub faults_refused: &'static [&'static str],
    /// Why this program does not contain the engine, and how to build one that does.
    pub missing: Option<&'static str>,
}

impl EngineInfo {
    /// The engine of a design that this program was built without, for the reason `why`.
    pub const fn missing(why: &'static str) -> Self {
        Self {
            name: "none",
            doc: "",
            deterministic: true,
            nodes_max: None,
            faults_refused: &[],
            missing: Some(why),
        }
    }
}

impl Catalogue {
    /// The design of this name.
    pub fn design(&self, name: &str) -> Option<&'static DesignInfo> {
        self.designs.iter().copied().find(|info| info.name == name)
    }

    /// Why this program does not contain the design of this name, if another build contains it.
    pub fn missing(&self, name: &str) -> Option<&'static str> {
        self.services.iter().find(|(service, _)| *service == name)?.1.missing
    }

    /// The engine that runs the nodes of this design.
    pub fn engine_of(&self, design: &DesignInfo) -> Option<&'static EngineInfo> {
        let service = self.services.iter().find(|(name, _)| *name == design.name);
        service.map(|(_, engine)| *engine).or(self.engine)
    }

    /// The workload of this name.
    pub fn workload(&self, name: &str) -> Option<&'static WorkloadInfo> {
        self.workloads.iter().copied().find(|info| info.name == name)
    }

    /// The fault of this name.
    pub fn fault(&self, name: &str) -> Option<&'static FaultInfo> {
        self.faults.iter().copied().find(|info| info.name == name)
    }

    /// The guarantee of this code, name or synonym.
    pub fn guarantee(&self, name: &str) -> Option<&'static GuaranteeInfo> {
        let named = self.guarantee_names.iter().find(|(other, _)| *other == name);
        let code = named.map_or(name, |(_, code)| code);
        self.guarantees.iter().copied().find(|info| info.code == code)
    }

    /// All codes, names and synonyms of guarantees.
    pub fn guarantee_spellings(&self) -> Vec<&'static str> {
        let codes = self.guarantees.iter().map(|info| info.code);
        codes.chain(self.guarantee_names.iter().map(|(name, _)| *name)).collect()
    }

    /// The metric of this name, or of the code that it had in earlier releases.
    pub fn metric(&self, name: &str) -> Option<&'static MetricInfo> {
        let name = metric::by_name(name);
        self.metrics.iter().copied().find(|info| info.name == name)
    }
}

impl DesignInfo {
    /// An empty entry. A design sets the fields that it needs and takes the others from here.
    ///
    /// Its nodes are those of [`numbered_nodes`]. There is one variant, the `reference`.
    ///
    /// ```
    /// use wrack_history::catalogue::DesignInfo;
    ///
    /// const INFO: DesignInfo = DesignInfo {
    ///     name: "my-store",
    ///     title: "Three nodes that hold everything",
    ///     functions: &["read", "write"],
    ///     guarantees: &["LIN"],
    ///     ..DesignInfo::BLANK
    /// };
    /// assert_eq!((INFO.nodes)(&Default::default()), ["n1", "n2", "n3"]);
    /// ```
    pub const BLANK: Self = Self {
        name: "",
        codes: &[],
        title: "",
        doc: "",
        variants: &[VariantInfo { name: "reference", doc: "As described.", broken: false }],
        roles: &[],
        failpoints: &[],
        messages: &[],
        controls: &[],
        facts: &[],
        situations: &[],
        functions: &[],
        parameters: &[],
        guarantees: &[],
        tolerates: &[],
        nodes: numbered_nodes,
        sources: &[],
    };

    /// The variant of this name.
    pub fn variant(&self, name: &str) -> Option<&'static VariantInfo> {
        self.variants.iter().find(|variant| variant.name == name)
    }
}
