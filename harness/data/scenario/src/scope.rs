//! The names that a file can use: of the catalogue, the design, the workload, nodes and clients.
//!
//! A part is `None` if the file does not set it correctly. Checks that depend on it are then
//! skipped, so that one mistake is reported once.

use std::sync::Arc;

use wrack_architecture::Architecture;
use wrack_history::capacity::SLOW_WORKER;
use wrack_history::catalogue::{
    Catalogue, DesignInfo, EngineInfo, FaultInfo, MESSAGES, NamedDoc, Needs, SENT_UNSYNCED,
    WorkloadInfo,
};
use wrack_history::fault::failpoints::FUNCTION;
use wrack_history::region::Regions;
use wrack_history::{SmolStr, shell};

use crate::diagnostic::Span;
use crate::parse_error::ParseError;
use crate::suggestion::{position, quoted, unknown};
use crate::system::System;
use crate::system::own::OwnOperation;

/// Facts that every node can report, besides roles. The same names as in `Fact::kind`.
pub(crate) const FACTS: &[&str] = &[
    "accepted",
    "acknowledged",
    "appended",
    "applied",
    "assertion_failed",
    "booted",
    "committed",
    "crashed",
    "effect",
    "paused",
    "recovered",
    "resumed",
    "truncated",
    "voted",
];

const OTHER_ENGINE: &str = "choose another engine: see `wrack list engines`";

/// The names that a file can use.
#[derive(Clone)]
pub(crate) struct Scope<'a> {
    /// Everything that exists.
    pub catalogue: &'a Catalogue,
    /// The design that the file names.
    pub design: Option<&'static DesignInfo>,
    /// The names of its nodes.
    pub nodes: Option<Vec<SmolStr>>,
    /// Variants whose parameters change the set of nodes.
    pub resized: Vec<Resized>,
    /// Guarantees that the file adds to those of the design.
    pub promised: Vec<SmolStr>,
    /// The workload that the file names.
    pub workload: Option<&'static WorkloadInfo>,
    pub clients: Option<u32>,
    /// The regions. They have no clients until the workload has been read.
    pub regions: Regions,
    /// Whether `[regions]` has a mistake, so that a region may lack members that the file gives it.
    pub are_regions_incomplete: bool,
    /// Whether the fault `slow-worker` acts on the workers of a `[[capacity]]`.
    pub can_slow_workers: bool,
    /// The length of the fault phase, in nanoseconds.
    pub faults_ns: Option<u64>,
    /// The end of the quiet period, when clients stop, in nanoseconds.
    pub end_ns: Option<u64>,
    /// Whether the file permits faults that the design does not tolerate.
    pub beyond_model: bool,
    /// The default timeout of clients, if the system has one of its own.
    pub answers_within_ns: Option<u64>,
    /// The system that takes the place of the design.
    pub system: Option<System>,
    /// Whether the file describes an architecture, even one with mistakes.
    pub has_architecture: bool,
    /// The architecture that takes the place of the design.
    pub architecture: Option<Arc<Architecture>>,
    /// The faults that the description of the system defines.
    pub own_faults: Vec<&'static FaultInfo>,
}

/// A variant whose parameters change the set of nodes.
#[derive(Clone)]
pub(crate) struct Resized {
    pub variant: SmolStr,
    /// The position of these parameters.
    pub span: Span,
    /// The names of its nodes.
    pub nodes: Vec<SmolStr>,
}

impl<'a> Scope<'a> {
    pub fn new(catalogue: &'a Catalogue) -> Self {
        Self {
            catalogue,
            design: None,
            nodes: None,
            resized: Vec::new(),
            promised: Vec::new(),
            workload: None,
            clients: None,
            can_slow_workers: false,
            regions: Regions::default(),
            are_regions_incomplete: false,
            faults_ns: None,
            end_ns: None,
            beyond_model: false,
            answers_within_ns: None,
            system: None,
            has_architecture: false,
            architecture: None,
            own_faults: Vec::new(),
        }
    }

    /// Whether the system has tests instead of clients.
    pub fn has_only_tests(&self) -> bool {
        self.system.as_ref().is_some_and(System::has_only_tests)
    }

    /// The own operations of the system.
    pub fn own_operations(&self) -> impl Iterator<Item = (&SmolStr, &OwnOperation)> {
        self.system.iter().flat_map(|system| &system.client.own)
    }

    /// The function that only running systems add to workloads, if this one has it.
    pub fn delete(&self) -> Option<&'static str> {
        let client = &self.system.as_ref()?.client;
        Some(crate::system::DELETE).filter(|name| client.has(name) && !client.is_own(name))
    }

    /// The nodes of the architecture's part with this name, or of the system's service.
    pub fn nodes_of(&self, name: &str) -> Option<Vec<SmolStr>> {
        if let Some(architecture) = &self.architecture {
            let part = architecture.part(architecture.part_named(name)?);
            return Some(architecture.nodes_of(part).to_vec());
        }
        let system = self.system.as_ref().filter(|_| !name.is_empty())?;
        let kind = system.kinds.iter().find(|kind| kind.name == name)?;
        Some(system.nodes[kind.members.clone()].to_vec())
    }

    /// The name under which nodes report a role that the file writes as `PART.ROLE`. Any other name stays as it is.
    pub(crate) fn reported_role(&self, name: SmolStr) -> SmolStr {
        let reported = self.architecture.as_ref().and_then(|architecture| {
            let (part, role) = name.split_once('.')?;
            let part = architecture.part(architecture.part_named(part)?);
            part.roles().contains(&role).then(|| architecture.role_name(part, role))
        });
        reported.unwrap_or(name)
    }

    /// What a message calls a function of this workload.
    pub(crate) fn function_noun(&self, workload: &WorkloadInfo) -> String {
        if self.has_architecture {
            return "endpoint".into();
        }
        format!("function of `{}`", workload.name)
    }

    /// Checks the name of an endpoint, or of a function of the workload.
    pub fn function(&self, name: &str, span: Span) -> Result<(), ParseError> {
        let Some(workload) = self.workload else { return Ok(()) };
        position(&self.function_noun(workload), name, span, workload.functions).map(drop)
    }

    /// Checks the name of a node.
    pub fn node(&self, name: &str, span: Span) -> Result<(), ParseError> {
        let Some(nodes) = &self.nodes else {
            return Ok(());
        };
        let known: Vec<&str> = nodes.iter().map(SmolStr::as_str).collect();
        let roles = self.design.map_or(&[][..], |design| design.roles);
        position("node", name, span.clone(), &known)
            .map_err(|mistake| hint_at_form(mistake, name, roles))?;
        let lacks = |resized: &&Resized| !resized.nodes.iter().any(|node| node == name);
        self.resized.iter().find(lacks).map_or(Ok(()), |resized| {
            let title = format!("variant `{}` has no node `{name}`", resized.variant);
            let mistake = ParseError::new(span, title, "does not exist in that variant");
            Err(mistake.related(resized.span.clone(), "this changes its nodes"))
        })
    }

    /// Checks the name of a node or client.
    pub fn member(&self, name: &str, span: Span) -> Result<(), ParseError> {
        match client_number(name) {
            Some(_) => self.client(name, span).map(drop),
            None => self.node(name, span).map_err(|mistake| self.hint_at_regions(mistake)),
        }
    }

    fn hint_at_regions(&self, mistake: ParseError) -> ParseError {
        if self.regions.is_empty() {
            return mistake;
        }
        let names: Vec<&str> = self.regions.iter().map(|region| region.name.as_str()).collect();
        mistake.help(format!("the regions are {}", quoted(&names)))
    }

    /// Checks the name of a client, and returns its index, from 0.
    pub fn client(&self, name: &str, span: Span) -> Result<u32, ParseError> {
        let number = client_number(name);
        let clients = self.clients.unwrap_or(u32::MAX);
        if let Some(number) = number.filter(|number| (1..=clients).contains(number)) {
            return Ok(number - 1);
        }
        let title = match number {
            Some(_) => format!("there is no client `{name}`"),
            None => format!("`{name}` is not a client"),
        };
        let help = format!("the clients are `client-1` to `client-{clients}`");
        Err(ParseError::new(span, title, "no such client").help(help))
    }

    /// Checks the name of a role.
    pub fn role(&self, name: &str, span: Span) -> Result<(), ParseError> {
        match self.design {
            Some(design) if !design.roles.contains(&name) => {
                let what = format!("role of `{}`", design.name);
                Err(unknown(&what, name, span, design.roles))
            }
            _ => Ok(()),
        }
    }

    /// Checks the name of a failpoint.
    pub fn failpoint(&self, name: &str, span: Span) -> Result<(), ParseError> {
        let Some(design) = self.design else {
            return Ok(());
        };
        if self.system.as_ref().is_some_and(|system| system.has_failpoint(name)) {
            return Ok(());
        }
        let mut known = names(design.failpoints);
        known.push(SENT_UNSYNCED.name);
        let found = position(&format!("failpoint of `{}`", design.name), name, span, &known);
        found.map(drop).map_err(|mistake| match &self.system {
            Some(_) if !name.starts_with(FUNCTION) && ["func", "(", "::"].iter().any(|it| name.contains(it)) => {
                mistake.help("write a function as \"function:NAME\"")
            }
            Some(_) if name.contains("place") => mistake.help("write a call site as in the report of a sweep, \"place:1a2b3c4d\", or by number, \"known-place:7\""),
            _ => mistake,
        })
    }

    /// Checks that the file is for a running system, which this key needs.
    pub fn running(&self, key: &str, span: Span) -> Result<(), ParseError> {
        if self.system.as_ref().is_some_and(|system| system.programs.is_none()) {
            return Ok(());
        }
        let title = format!("`{key}` needs a running system with `[system.client]`");
        Err(ParseError::new(span, title, "has no effect here").help("remove it, or add `--system`"))
    }

    /// Checks the name of a kind of messages.
    pub fn messages(&self, name: &str, span: Span) -> Result<(), ParseError> {
        let Some(design) = self.design else { return Ok(()) };
        position("kind of messages", name, span, &[MESSAGES, &names(design.messages)].concat())
            .map(drop)
    }

    /// Checks whether the design has what a fault needs.
    pub fn fault(&self, fault: &FaultInfo, span: Span) -> Result<(), ParseError> {
        let Some(design) = self.design else {
            return Ok(());
        };
        let (what, wanted, known) = match fault.needs {
            Needs::Nothing => return Ok(()),
            Needs::Control(SLOW_WORKER) if self.can_slow_workers => return Ok(()),
            Needs::Messages(kind) => ("kind of messages", kind, names(design.messages)),
            Needs::Control(name) => ("control", name, names(design.controls)),
            Needs::Role(role) => ("role", role, design.roles.to_vec()),
        };
        if known.contains(&wanted) {
            return Ok(());
        }
        let title = format!(
            "`{}` has no {what} `{wanted}`, which the fault `{}` needs",
            design.name, fault.name
        );
        let help = match known[..] {
            _ if wanted == SLOW_WORKER => {
                "give the nodes workers, with a `[[capacity]]` section".into()
            }
            _ if wanted == "relay" && self.system.is_some() => {
                "use `kind = \"crash\"` with the relays as its `target`. Wrack does that for you only if the \
                 whole scenario also runs on the design `outbox`"
                    .into()
            }
            [] => format!("`{}` has none of this type", design.name),
            _ => format!("`{}` has {}", design.name, known.join(", ")),
        };
        Err(ParseError::new(span, title, "can never have an effect").help(help))
    }

    /// The engine that runs the design.
    pub fn engine(&self) -> Option<&'static EngineInfo> {
        match self.design {
            Some(design) => self.catalogue.engine_of(design),
            None => self.catalogue.engine,
        }
    }

    /// Whether real code runs, and not a design: programs, or a Rust service.
    pub fn is_real(&self) -> bool {
        self.system.is_some() || self.service_engine().is_some()
    }

    /// The engine of a Rust service; `None` for anything else.
    pub(crate) fn service_engine(&self) -> Option<&'static EngineInfo> {
        let design = self.design.filter(|_| self.system.is_none())?;
        let service = self.catalogue.services.iter().find(|(name, _)| *name == design.name);
        service
            .map(|(_, engine)| *engine)
            .filter(|engine| matches!(engine.name, "madsim" | "turmoil"))
    }

    /// Checks whether the engine supports the fault.
    pub fn injected(&self, fault: &FaultInfo, span: Span) -> Result<(), ParseError> {
        if self.system.as_ref().is_some_and(|system| system.needs_virtual_time(fault.name)) {
            let title = format!("`{}` needs virtual time", fault.name);
            let mistake = ParseError::new(span, title, "not possible in real time");
            return Err(mistake.help("add `--time virtual`, or `time = \"virtual\"` to `[system]`"));
        }
        match self.engine() {
            Some(engine) if engine.faults_refused.contains(&fault.name) => {
                let title = format!("`{}` cannot be injected on {}", fault.name, engine.name);
                Err(ParseError::new(span, title, "not supported by this engine")
                    .help(shell::named(OTHER_ENGINE)))
            }
            _ => Ok(()),
        }
    }

    /// Checks whether the engine supports the design and this number of nodes.
    pub fn node_count(&self, nodes: &[SmolStr], span: Span) -> Result<(), ParseError> {
        let (asked, engine) = (self.catalogue.engine, self.engine());
        if let (Some(asked), Some(engine), Some(design)) = (asked, engine, self.design)
            && asked.name != engine.name
            && asked.name != "sim"
        {
            let title = format!("the service `{}` does not run on {}", design.name, asked.name);
            let mut help = format!("omit --engine, or use {}", engine.name);
            if asked.name == "madsim" {
                help += "; register a service that is written against madsim with `madsim_service`";
            }
            return Err(ParseError::new(span, title, "needs its own engine").help(help));
        }
        let limit = engine.and_then(|engine| Some((engine, engine.nodes_max?)));
        match limit {
            Some((engine, most)) if nodes.len() > most as usize => {
                let title = format!("{} nodes are too many for {}", nodes.len(), engine.name);
                let label = format!("it supports at most {most}");
                Err(ParseError::new(span, title, label).help(shell::named(OTHER_ENGINE)))
            }
            _ => Ok(()),
        }
    }

    /// Checks the name of a fact that triggers a fault.
    pub fn fact(&self, name: &str, span: Span) -> Result<(), ParseError> {
        let Some(design) = self.design else {
            return Ok(());
        };
        let known = facts(design);

        let known = known.iter().map(String::as_str).collect::<Vec<_>>();
        position("fact", name, span, &known).map(drop)
    }
}

pub(crate) fn client_number(name: &str) -> Option<u32> {
    name.strip_prefix("client-")?.parse().ok()
}

/// Every fact that can trigger a fault in this design, each once: facts and situations of the
/// design, its roles, and the facts of every node.
pub(crate) fn facts(design: &DesignInfo) -> Vec<String> {
    let own = [names(design.facts), names(design.situations)].concat();
    let roles = design.roles.iter().map(|role| format!("role.{role}"));
    let every_node = FACTS.iter().filter(|fact| !own.contains(fact));
    let named = |fact: &&str| (*fact).to_owned();
    own.iter().map(named).chain(roles).chain(every_node.map(named)).collect()
}

pub(crate) fn names(docs: &[NamedDoc]) -> Vec<&'static str> {
    docs.iter().map(|doc| doc.name).collect()
}

/// Adds how to write a role or a group, if the file uses its name like that of a node.
fn hint_at_form(mistake: ParseError, name: &str, roles: &[&str]) -> ParseError {
    match name {
        "minority" | "majority" | "all" | "clients" => {
            mistake.help(format!("for a group write {{ some = \"{name}\" }}"))
        }
        role if roles.contains(&role) => {
            mistake.help(format!("for a role write {{ role = \"{role}\" }}"))
        }
        _ => mistake,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::facts;
    use crate::testing::catalogue;

    #[test]
    fn a_fact_that_a_design_shares_with_every_node_is_listed_once() {
        let catalogue = catalogue();
        let facts = facts(catalogue.design("raft").unwrap());
        assert_eq!(facts.iter().collect::<BTreeSet<_>>().len(), facts.len(), "{facts:?}");
        assert_eq!(facts[..4], ["raft.snapshot", "voted", "a lease runs out", "role.leader"]);
        assert!(facts.iter().any(|fact| fact == "booted"));
    }
}
