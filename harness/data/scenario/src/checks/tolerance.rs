//! Faults that the design does not tolerate, at all or on this many nodes.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::capacity::SLOW_WORKER;
use wrack_history::catalogue::{DesignInfo, Extent, Lasting, Tolerance};
use wrack_history::duration::seconds;
use wrack_history::setting::Setting;
use wrack_history::{FaultKind, SmolStr, Target};

use crate::checks::window::windows;
use crate::fault_support::FaultLayer;
use crate::findings::Findings;
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::sections::fault::Draft;
use crate::target::extent;

/// What to do about a scenario that exceeds the failure model of its design.
pub(crate) const BEYOND_MODEL_HELP: &str = "to run the scenario anyway, set `beyond_model = true` in \
    `[phases]`; the guarantees then need not hold, and any variant can expect an anomaly";

/// Reports each fault that the design does not tolerate, alone or combined with others of its kind.
pub(crate) fn judge(drafts: &[&Draft], scope: &Scope, findings: &Findings) {
    let (Some(design), Some(nodes), false) = (scope.design, &scope.nodes, scope.beyond_model)
    else {
        return;
    };
    let model =
        Model { design, nodes, service_engine: scope.service_engine().map(|engine| engine.name) };
    let mut kinds = BTreeMap::<&str, Vec<&Draft>>::new();
    // A system needs `tolerates` only for damage that is drawn.
    let is_free =
        |draft: &Draft| scope.system.is_some() && FaultLayer::File.includes(draft.info.name);
    // A slow worker of a `[[capacity]]` only lengthens a queue that the scenario has anyway.
    let only_queues = |draft: &Draft| scope.can_slow_workers && draft.info.name == SLOW_WORKER;
    for draft in drafts.iter().filter(|draft| !is_free(draft) && !only_queues(draft)) {
        match model.alone(draft) {
            Some(mistake) => findings.report(mistake),
            None if draft.info.lasts == Lasting::Instant => {}
            None => kinds.entry(counted_as(draft.info.name)).or_default().push(draft),
        }
    }
    let Some(faults_ns) = scope.faults_ns else {
        return;
    };
    for (kind, drafts) in kinds {
        let mut together = model.together(kind, &drafts, faults_ns);
        if together.is_empty() {
            together.extend(model.liars(&drafts));
        }
        findings.report_all(together);
    }
}

/// For a failure model, a power failure and a graceful stop are crashes.
fn counted_as(fault: &str) -> &str {
    match FaultKind::from_name(fault) {
        Some(FaultKind::PowerFailure | FaultKind::GracefulStop) => FaultKind::Crash.name(),
        _ => fault,
    }
}

struct Model<'a> {
    design: &'a DesignInfo,
    nodes: &'a [SmolStr],
    service_engine: Option<&'a str>,
}

impl Model<'_> {
    /// The entry for this fault that allows the most nodes.
    fn tolerance(&self, fault: &str) -> Option<&Tolerance> {
        let of_fault = self.design.tolerates.iter().filter(|tolerance| tolerance.name() == fault);
        of_fault.max_by_key(|tolerance| tolerance.most(self.nodes).unwrap_or(usize::MAX))
    }

    /// The number of nodes on which the design tolerates this fault at once, if it does.
    fn allowed(&self, fault: &str) -> Option<usize> {
        Some(self.tolerance(fault)?.most(self.nodes).unwrap_or(usize::MAX))
    }

    /// The nodes that count for this fault.
    fn among(&self, draft: &Draft) -> Vec<SmolStr> {
        let tolerance = self.tolerance(counted_as(draft.info.name));
        tolerance.map_or_else(|| self.nodes.to_vec(), |tolerance| tolerance.among(self.nodes))
    }

    /// How many of these the fault can affect. Of several targets the largest counts; of the groups
    /// of a partition all but the largest count.
    fn touched(&self, draft: &Draft) -> usize {
        let among = self.among(draft);
        let size = |target: &Target| match target {
            Target::Node(_) | Target::Nodes(_) => extent(target, &among),
            _ => extent(target, self.nodes).min(among.len()),
        };
        let of_setting = |setting: &Setting| match setting {
            Setting::Target(target) => size(target),
            Setting::Groups(groups) => {
                let sizes = groups.iter().map(|group| group.iter().map(size).sum::<usize>());
                sizes.clone().sum::<usize>() - sizes.max().unwrap_or(0)
            }
            _ => 0,
        };
        draft.scheduled.fault.settings.0.values().map(of_setting).max().unwrap_or(0)
    }

    fn alone(&self, draft: &Draft) -> Option<ParseError> {
        let (design, fault) = (self.design.name, draft.info.name);
        if self.affects_only_clients(draft) {
            return None;
        }
        let Some(allowed) = self.allowed(counted_as(fault)) else {
            let mut title = format!("`{design}` does not tolerate `{fault}`");
            if let Some(engine) = self.service_engine {
                title += &format!(
                    ", and `{fault}` cannot be injected on {engine} until its `tolerates` lists it"
                );
            }
            let mistake = ParseError::new(draft.kind.clone(), title, "beyond its failure model");
            return Some(mistake.help(survives(self.design)).help(BEYOND_MODEL_HELP));
        };
        let (touched, nodes) = (self.touched(draft), self.among(draft).len());
        (touched > allowed).then(|| {
            let title =
                format!("`{fault}` on {touched} of {nodes} nodes exceeds the failure model");
            let label = format!("`{design}` tolerates it on {allowed} at once");
            ParseError::new(draft.place(), title, label).help(BEYOND_MODEL_HELP)
        })
    }

    /// Whether the fault affects only clients, about which the failure model says nothing.
    fn affects_only_clients(&self, draft: &Draft) -> bool {
        let mut targets = draft.targets().peekable();
        targets.peek().is_some() && targets.all(|target| extent(target, self.nodes) == 0)
    }

    /// Overlapping faults of one kind that exceed the failure model together, each reported once.
    fn together(&self, kind: &str, drafts: &[&Draft], faults_ns: u64) -> Vec<ParseError> {
        let allowed = self.allowed(kind).unwrap_or(usize::MAX);
        let touched: Vec<usize> = drafts.iter().map(|draft| self.touched(draft)).collect();
        let nodes = self.among(drafts[0]).len();
        let mut mistakes = BTreeMap::new();
        let mut on = Vec::new();
        for Change { at_ns, starts, position } in changes(drafts, faults_ns) {
            if !starts {
                on.retain(|other| *other != position);
                continue;
            }
            let sum = on.iter().chain([&position]).map(|i| touched[*i]).sum();
            if usize::min(sum, nodes) > allowed {
                let others = on.iter().map(|other| drafts[*other]);
                let mistake = || self.too_many(drafts[position], others, sum, at_ns);
                mistakes.entry(position).or_insert_with(mistake);
            } else if let Some(mistake) =
                on.iter().find_map(|other| self.on_one_clock(drafts[position], drafts[*other]))
            {
                mistakes.entry(position).or_insert(mistake);
            }
            on.push(position);
        }
        mistakes.into_values().collect()
    }

    /// The errors of two uncertain times on one clock add up to more than either states.
    fn on_one_clock(&self, draft: &Draft, other: &Draft) -> Option<ParseError> {
        let are_apart = || Some(named(draft)?.is_disjoint(&named(other)?));
        (draft.info.name == FaultKind::ClockUncertainty.name() && are_apart() != Some(true)).then(
            || {
                let title = "two `clock-uncertainty` faults on one clock exceed the failure model";
                ParseError::new(
                    draft.place(),
                    title,
                    "their errors add up to more than either states",
                )
                .related(other.place(), "active at the same time")
                .help("name different nodes, or let the first fault end before the second starts")
                .help(BEYOND_MODEL_HELP)
            },
        )
    }

    /// Too many nodes that equivocate in the whole run. Their messages outlast the fault, so that
    /// liars at different times can still vote on the same decision.
    fn liars(&self, drafts: &[&Draft]) -> Option<ParseError> {
        let lies = |draft: &&Draft| {
            let behaviour = draft.scheduled.fault.settings.choice("behaviour");
            draft.info.name == FaultKind::Byzantine.name() && behaviour.as_deref() != Some("mute")
        };
        let liars: Vec<&Draft> = drafts.iter().copied().filter(lies).collect();
        let (last, earlier) = liars.split_last()?;
        let (among, allowed) = (self.among(last), self.allowed(last.info.name)?);
        let mut names = BTreeSet::new();
        let mut drawn = 0;
        for draft in &liars {
            match named(draft) {
                Some(more) => names.extend(more.into_iter().filter(|name| among.contains(name))),
                None => drawn += self.touched(draft) * draft.scheduled.times as usize,
            }
        }
        let (count, nodes) = ((names.len() + drawn).min(among.len()), among.len());
        (count > allowed).then(|| {
            let title = format!(
                "`byzantine` on up to {count} of {nodes} nodes in one run exceeds the failure model"
            );
            let label = format!("`{}` tolerates {allowed} that equivocate", self.design.name);
            let mistake = ParseError::new(last.place(), title, label)
                .help("a lie outlasts its fault: name the same nodes each time")
                .help(BEYOND_MODEL_HELP);
            earlier
                .iter()
                .fold(mistake, |all, other| all.related(other.place(), "also equivocates"))
        })
    }

    fn too_many<'a>(
        &self,
        draft: &Draft,
        others: impl Iterator<Item = &'a Draft>,
        sum: usize,
        at_ns: u64,
    ) -> ParseError {
        let (kind, nodes, at) = (draft.info.name, self.among(draft).len(), seconds(at_ns));
        let sum = sum.min(nodes);
        let title =
            format!("`{kind}` on up to {sum} of {nodes} nodes at {at} exceeds the failure model");
        let allowed = self.allowed(kind).unwrap_or(nodes);
        let label = format!("`{}` tolerates it on {allowed} at once", self.design.name);
        let mistake = ParseError::new(draft.place(), title, label).help(BEYOND_MODEL_HELP);
        others.fold(mistake, |mistake, other| {
            mistake.related(other.place(), "active at the same time")
        })
    }
}

fn survives(design: &DesignInfo) -> String {
    let one = |tolerance: &Tolerance| match (tolerance.share(), tolerance.nodes) {
        (Some(share), _) => format!("`{}` on {share}", tolerance.name()),
        (_, Extent::Any) => format!("`{}`", tolerance.fault),
        (_, Extent::Minority) => format!("`{}` on less than half of the nodes", tolerance.fault),
        (_, Extent::AtMost(count)) => format!("`{}` on at most {count}", tolerance.fault),
    };
    let faults = design.tolerates.iter().filter(|tolerance| tolerance.limit().is_none());
    match faults.map(one).collect::<Vec<_>>()[..] {
        [] => "it tolerates no faults".into(),
        ref some => format!("it tolerates {}", some.join(", ")),
    }
}

/// The nodes of a fault, if it names them.
fn named(draft: &Draft) -> Option<BTreeSet<&SmolStr>> {
    match draft.targets().next()? {
        Target::Node(name) => Some([name].into()),
        Target::Nodes(names) => Some(names.iter().collect()),
        _ => None,
    }
}

/// The start or end of an occurrence. The order of the fields sorts by time, ends first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Change {
    at_ns: u64,
    starts: bool,
    /// The position of its draft.
    position: usize,
}

/// The starts and ends of every occurrence, in order of time, ends first.
fn changes(drafts: &[&Draft], faults_ns: u64) -> Vec<Change> {
    let of_draft = |(position, draft): (usize, &&Draft)| {
        let both = |(start, end)| {
            [(start, true), (end, false)].map(|(at_ns, starts)| Change { at_ns, starts, position })
        };
        windows(&draft.scheduled, faults_ns).into_iter().flat_map(both).collect::<Vec<_>>()
    };
    let mut changes = drafts.iter().enumerate().flat_map(of_draft).collect::<Vec<_>>();
    changes.sort_unstable();
    changes
}

#[cfg(test)]
mod tests {
    use crate::testing::{check, read_good};

    fn fault(kind: &str, target: &str) -> String {
        format!("[[fault]]\nkind = \"{kind}\"\nat = \"5s\"\ntarget = {target}\n")
    }

    const BEYOND: &str = "[phases]\nbeyond_model = true";

    #[test]
    fn a_fault_that_the_design_does_not_tolerate_is_rejected() {
        let marked = fault("disk_loss", "\"n1\"").replace("\"disk_loss\"", "«\"disk_loss\"»");
        check(
            &marked,
            "`raft` does not tolerate `disk_loss`\nit tolerates `clock_drift`, `clock_step` on at most 1, `crash` on less than half of the nodes\nbeyond_model = true",
        );
        read_good(&(fault("disk_loss", "\"n1\"") + BEYOND));
        read_good(&fault("disk_loss", "\"client-1\""));
    }

    #[test]
    fn a_fault_on_too_many_nodes_is_rejected() {
        check(
            &fault("crash", "«{ some = \"majority\" }»"),
            "`crash` on 3 of 5 nodes exceeds the failure model\n`raft` tolerates it on 2 at once",
        );
        check(
            &fault("crash", "«{ count = 3 }»"),
            "`crash` on 3 of 5 nodes exceeds the failure model",
        );
        check(
            &fault("crash", "«{ some = \"all\" }»"),
            "`crash` on 5 of 5 nodes exceeds the failure model",
        );
        read_good(&fault("crash", "{ some = \"minority\" }"));
        read_good(&fault("crash", "{ some = \"clients\" }"));
        read_good(&(fault("crash", "{ some = \"all\" }") + BEYOND));
    }

    #[test]
    fn overlapping_faults_add_up() {
        let three = fault("crash", "\"n1\"") + &fault("crash", "\"n2\"");
        check(
            &(three.clone() + &fault("crash", "«\"n3\"»")),
            "`crash` on up to 3 of 5 nodes at 5.000 s exceeds the failure model\nactive at the same time",
        );
        read_good(&(three + &fault("partition", "\"n3\"")));
        let apart = |at| fault("crash", "{ count = 2 }").replace("5s", at) + "for = \"5s\"\n";
        read_good(&(apart("5s") + &apart("10s")));
    }
}
