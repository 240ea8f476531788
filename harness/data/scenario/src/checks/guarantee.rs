//! Guarantees that no run of the scenario could judge: they do not fit its workload, or its design
//! does not record what they need.
//!
//! What the designs and workloads of users record and return is not known, so theirs are accepted.
//! With `beyond_model`, the guarantees of the design itself are accepted for any workload.

use wrack_guarantees::Code;
use wrack_guarantees::profile::Needs;
use wrack_history::catalogue::{DesignInfo, WorkloadInfo};
use wrack_history::load::Workload;
use wrack_history::{Settings, SmolStr, shell};

use crate::diagnostic::Span;
use crate::parse_error::ParseError;
use crate::scenario::Scenario;
use crate::scope::Scope;

/// The guarantees about effects, which most reference designs record.
const OF_EFFECTS: &[&str] = &["AGREE", "DUP", "KST", "MISS"];

/// The reference designs whose effects do not show these guarantees.
const WITHOUT_EFFECTS: &[(&[&str], &[&str])] = &[
    (&["crdt", "crdts", "last-writer-wins", "truetime", "yrs"], OF_EFFECTS),
    // Their effects are events or entries of a log, not the values that reads return.
    (&["cdc", "event-sourcing", "payments"], &["KST"]),
    (&["pbft"], &["DUP", "KST", "MISS"]),
    // A change may be acknowledged without an effect.
    (&["operator", "quorum"], &["MISS"]),
];

/// The reference designs that record the facts of a guarantee without promising it.
const ALSO_RECORDED: &[(&[&str], &str)] = &[
    (&["event-sourcing", "inventory", "outbox"], "ORD"),
    (&["failover"], "RAFT"),
    (&["inventory", "payments"], "SAGA"),
];

/// A design with one load of a scenario.
struct Pair<'a> {
    design: &'a DesignInfo,
    /// The value of its parameter `objects`.
    objects: Option<SmolStr>,
    workload: &'a WorkloadInfo,
    /// The functions that clients call.
    functions: Vec<&'a str>,
}

/// Refuses each guarantee that fits none of the loads. `spans` are those of the codes, and
/// `workload` is that of the workload.
pub(crate) fn judge(
    scenario: &Scenario,
    scope: &Scope,
    spans: &[Span],
    workload: Span,
) -> Vec<ParseError> {
    let pair = |(load, parameters): (_, &Settings)| {
        let objects = parameters.choice("objects").or(scenario.parameters.choice("objects"));
        Pair::of(scenario, scope, load, objects)
    };
    let mut parameters = scenario.swarm.iter().flat_map(|swarm| &swarm.parameters);
    if parameters.any(|(name, _)| name == "objects") {
        return Vec::new();
    }
    let drawn = scenario.loads.iter().map(|load| (&load.workload, &load.parameters));
    let own = scenario.variants.iter().map(|variant| (&scenario.workload, &variant.parameters));
    let pairs: Vec<Pair> = own.chain(drawn).filter_map(pair).collect();
    let refusal = |why: &dyn Fn(&Pair) -> Option<(String, String)>| {
        pairs.iter().map(why).collect::<Option<Vec<_>>>()?.into_iter().next()
    };
    let is_read = |code: &&str| reads_values(code);
    let misread =
        |pair: &Pair| pair.misread().filter(|_| pair.design.guarantees.iter().any(is_read));
    if let Some((why, help)) = refusal(&misread).filter(|_| !scenario.beyond_model) {
        let title =
            format!("the workload `{}` does not fit the design: {why}", scenario.workload.name);
        return vec![
            ParseError::new(workload, title, "its guarantees cannot be judged").help(help),
        ];
    }
    let refused = scenario.guarantees.iter().zip(spans).filter_map(|(promise, span)| {
        let is_promised = scope.design?.guarantees.contains(&promise.code.as_str());
        let refusal = refusal(&|pair| pair.refusal(&promise.code));
        let (why, help) = refusal.filter(|_| !(is_promised && scenario.beyond_model))?;
        let title =
            format!("`{}` cannot be judged: {why}", wrack_guarantees::profile(&promise.code).name);
        Some(ParseError::new(span.clone(), title, "no run could show it").help(shell::named(&help)))
    });
    refused.collect()
}

/// Whether a built-in guarantee is judged by the values that operations return.
fn reads_values(code: &str) -> bool {
    let profile = wrack_guarantees::profile(code);
    let is_built_in = wrack_guarantees::built_in(code).is_some();
    is_built_in
        && code != Code::Authz
        && !profile.is_liveness
        && (profile.needs != Needs::Facts || code == Code::Kst)
}

impl<'a> Pair<'a> {
    /// `None` for a running system, and for a model of a user.
    fn of(
        scenario: &Scenario,
        scope: &Scope<'a>,
        load: &'a Workload,
        objects: Option<SmolStr>,
    ) -> Option<Self> {
        let design = scope.design.filter(|_| scenario.subject.is_none())?;
        let workload = scope.catalogue.workload(&load.name)?;
        let is_called = |function: &&str| {
            let is_final = *function == "read" && scenario.final_reads;
            let mut mix = load.mix.iter();
            is_final
                || scenario.operations.is_some()
                || mix.any(|(one, weight)| one == function && *weight > 0)
        };
        let functions = workload.functions.iter().copied().filter(is_called).collect();
        wrack_guarantees::knows_model(workload.model).then_some(Self {
            design,
            objects,
            workload,
            functions,
        })
    }

    /// The name of a design that comes with Wrack, else nothing.
    fn reference(&self) -> &'a str {
        let DesignInfo { name, codes, .. } = *self.design;
        if codes.is_empty() && name != "snapshot-store" { "" } else { name }
    }

    /// Why a guarantee cannot be judged, and what to write instead.
    fn refusal(&self, code: &str) -> Option<(String, String)> {
        let why = self.obstacle(code)?;
        let others = wrack_guarantees::PROFILES.iter().map(|profile| profile.code);
        let others = others
            .filter(|code| self.obstacle(code).is_none() && !self.design.guarantees.contains(code));
        let names: Vec<_> =
            others.map(|code| format!("`{}`", wrack_guarantees::profile(code).name)).collect();
        Some((
            why,
            format!("remove it; with this design and workload you can add {}", names.join(", ")),
        ))
    }

    fn obstacle(&self, code: &str) -> Option<String> {
        let (design, workload) = (self.design.name, self.workload);
        let has_siblings =
            self.reference() == "crdt" && self.objects.as_deref() == Some("register");
        if !self.applies(code)? {
            let functions = self.functions.join(", ");
            Some(format!("it does not apply to the workload `{}` with {functions}", workload.name))
        } else if !self.is_recorded(code) {
            Some(format!("`{design}` does not record what it needs"))
        } else if !reads_values(code) {
            None
        } else if has_siblings && !wrack_guarantees::judges_siblings(code) {
            Some(format!("reads of `{design}` return all concurrent values, not one version"))
        } else {
            self.misread().map(|(why, _)| why)
        }
    }

    /// `None` for a guarantee of a user.
    fn applies(&self, code: &str) -> Option<bool> {
        let calls = |function| self.functions.contains(&function);
        let has_model = !["charge", "read-bounded", "read-cached"].into_iter().any(calls);
        let is_observed = match Code::of(code) {
            Code::Lin | Code::Seq => has_model,
            Code::Lost | Code::Setfull => !calls("contains"),
            Code::Orph => self.reference().is_empty() || calls("add"),
            _ => true,
        };
        Some(
            is_observed
                && wrack_guarantees::built_in(code)?
                    .applies_to(self.workload.model, &self.functions),
        )
    }

    fn is_recorded(&self, code: &str) -> bool {
        let design = self.reference();
        let lacks = |(designs, codes): &(&[&str], &[&str])| {
            designs.contains(&design) && codes.contains(&code)
        };
        let has = |(designs, other): &(&[&str], &str)| designs.contains(&design) && *other == code;
        match Code::of(code) {
            _ if self.design.guarantees.contains(&code)
                || design.is_empty()
                || code == Code::Assert =>
            {
                true
            }
            _ if OF_EFFECTS.contains(&code) => !WITHOUT_EFFECTS.iter().any(lacks),
            // Only a design that promises it gets a final reader for each replica.
            Code::Conv => false,
            _ => {
                wrack_guarantees::profile(code).needs != Needs::Facts
                    || ALSO_RECORDED.iter().any(has)
            }
        }
    }

    /// Why the reads of the design are not those of the model of the workload, and what to write instead.
    fn misread(&self) -> Option<(String, String)> {
        let (design, model) = (self.reference(), self.workload.model);
        let (returned, workload) = match (design, self.objects.as_deref()) {
            ("crdts", _) | ("crdt", Some("cart")) => ("cart", "cart"),
            ("operator", _) | ("crdt", Some("counter")) => ("counter", "counter"),
            ("crdt", Some("register")) => ("cas-register", "register"),
            ("crdt" | "yrs", _) => ("set", "append-set"),
            ("access", _) => {
                return Some((
                    "principals of `access` have access before any `add`".to_owned(),
                    String::new(),
                ));
            }
            _ => return None,
        };
        let why = format!("reads of `{design}` return a {}, not a {}", noun(returned), noun(model));
        let objects = if design == "crdt" {
            format!(", or set `objects = \"{}\"`", noun(model))
        } else {
            String::new()
        };
        (returned != model).then(|| (why, format!("use the workload `{workload}`{objects}")))
    }
}

fn noun(model: &str) -> &str {
    model.trim_start_matches("cas-")
}
