//! Refuses a swarm that changes nodes or clients on which regions and capacities depend.

use wrack_history::capacity::Capacity;
use wrack_history::{Settings, SmolStr, Target};

use crate::diagnostic::Span;
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::target;

/// The parts of a scenario that are the same for every seed.
pub(crate) struct Topology<'a> {
    /// The parameters of the design.
    pub parameters: &'a Settings,
    pub capacities: &'a [(Target, Capacity)],
}

impl Topology<'_> {
    /// Checks the nodes that the design has if a seed picks the parameters at `span`.
    pub fn check_nodes(
        &self,
        picked: &Settings,
        span: Span,
        scope: &Scope,
    ) -> Result<(), ParseError> {
        let (Some(design), Some(usual)) = (scope.design, &scope.nodes) else { return Ok(()) };
        let has_regions = !scope.regions.is_empty();
        if scope.system.is_some() || !has_regions && self.capacities.is_empty() {
            return Ok(());
        }
        let mut parameters = self.parameters.clone();
        parameters.0.extend(picked.0.clone());
        let nodes = (design.nodes)(&parameters);
        let added = nodes.iter().find(|node| !usual.contains(node));
        let mut removed = usual.iter().filter(|node| !nodes.contains(node));
        let title = if has_regions && let Some(node) = added {
            format!("the swarm adds the node `{node}`, which is in no region")
        } else if has_regions && let Some(node) = removed.next() {
            format!("the swarm removes the node `{node}` from its region")
        } else if let Some(node) = removed.find(|node| self.has_own_capacity(node)) {
            format!("the swarm removes the node `{node}`, which a `[[capacity]]` names")
        } else {
            return Ok(());
        };
        let mistake = ParseError::new(span, title, "changes the nodes of the design");
        Err(mistake.help("remove this value, and write a separate scenario for that cluster size"))
    }

    fn has_own_capacity(&self, node: &SmolStr) -> bool {
        let mut targets = self.capacities.iter().map(|(target, _)| target);
        targets.any(|target| *target != Target::All && target::includes(target, node))
    }
}

/// Checks the number of clients of the swarm's load at `span`.
pub(crate) fn check_clients(clients: u32, span: Span, scope: &Scope) -> Result<(), ParseError> {
    let Some(placed) = scope.clients else { return Ok(()) };
    if scope.regions.is_empty() || clients == placed {
        return Ok(());
    }
    let title = format!("the regions have {placed} clients, but this load has {clients}");
    let mistake = ParseError::new(span, title, "with regions, every load needs the same clients");
    Err(mistake.help(format!("set `clients = {placed}` here, and vary its `rate` instead")))
}

#[cfg(test)]
mod tests {
    use crate::testing::{check, read_good};

    const REGIONS: &str =
        "[regions.us]\nnodes = ['n1', 'n2', 'n3']\n[regions.eu]\nnodes = ['n4', 'n5']\n";

    #[test]
    fn a_swarm_cannot_change_the_nodes_of_regions() {
        let added = "the swarm adds the node `n6`, which is in no region";
        check(&format!("{REGIONS}[swarm.parameters]\nnodes = [5, «7»]"), added);
        let removed = "the swarm removes the node `n4` from its region";
        check(&format!("{REGIONS}[swarm.parameters]\nnodes = [«3», 5]"), removed);
        let load = "[[swarm.load]]\nworkload = { name = 'register' }\ndesign = «{ nodes = 7 }»";
        check(&format!("{REGIONS}{load}\n[design]\nname = 'raft'"), added);
        read_good(&format!("{REGIONS}[swarm.parameters]\ncheck_quorum = [true]"));
    }

    #[test]
    fn a_swarm_cannot_remove_a_node_that_a_capacity_names() {
        let capacity = "[[capacity]]\nservice_time = '1ms'\n";
        check(
            &format!("{capacity}target = 'n5'\n[swarm.parameters]\nnodes = [«3», 7]"),
            "the swarm removes the node `n5`, which a `[[capacity]]` names",
        );
        read_good(&format!("{capacity}target = 'n3'\n[swarm.parameters]\nnodes = [3, 7]"));
        read_good(&format!("{capacity}[swarm.parameters]\nnodes = [3, 7]"));
    }

    #[test]
    fn every_load_has_the_clients_of_the_regions() {
        let load = "[[swarm.load]]\nworkload = «{ name = 'register', clients = 9 }»";
        check(&format!("{REGIONS}{load}"), "the regions have 6 clients, but this load has 9");
    }
}
