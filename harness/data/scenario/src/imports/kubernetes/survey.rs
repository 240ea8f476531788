//! Lists the workloads of some manifests, for a draft of their architecture.

use std::collections::BTreeSet;

use super::field::{Field, Reading};
use super::objects::{self, WORKLOAD_KINDS};
use crate::imports::document::Node;
use crate::imports::files::Files;
use crate::imports::{ImportKind, Opened};

/// What manifests reveal about a Deployment or a StatefulSet.
#[derive(Clone, Debug)]
pub struct DeployedWorkload {
    /// Its `metadata.name`.
    pub name: String,
    /// Its namespace, if another workload has the same name.
    pub namespace: Option<String>,
    /// Its main container, if it has several.
    pub container: Option<String>,
    /// The image of that container, without its registry and tag.
    pub image: String,
    /// The names of the Services in front of it.
    pub services: Vec<String>,
    /// Whether an Ingress, a gateway or a cloud's balancer leads to it.
    pub is_exposed: bool,
    /// The Services that its variables and arguments name.
    pub mentions: BTreeSet<String>,
    /// The same for the ConfigMaps that it imports as a whole. Other workloads often share those.
    pub inherited_mentions: BTreeSet<String>,
    /// The `initialDelaySeconds` of its probes, which hints at the time that it takes to start.
    pub probe_delay_seconds: Option<u64>,
}

/// The workloads in these files and folders.
///
/// Errors: a sentence about a file that cannot be read.
pub fn workloads_in(
    paths: &[String],
    open: impl Fn(&str) -> Result<Opened, String>,
) -> Result<Vec<DeployedWorkload>, String> {
    let manifests = Files::new(&|file, _: ImportKind| open(file)).manifests(paths)?;
    let reading = Reading::default();
    let all = objects::all(&manifests, &reading);
    let workloads = all.iter().filter(|object| WORKLOAD_KINDS.contains(&object.kind()));
    Ok(workloads.filter_map(|workload| describe(workload, &all)).collect())
}

fn describe(workload: &Field<'_>, all: &[Field<'_>]) -> Option<DeployedWorkload> {
    let of_kind = |kind: &'static str| all.iter().filter(move |object| object.kind() == kind);
    let name_of = |object: &Field<'_>| object.label("metadata.name").map(String::from);
    let containers = workload.at("spec.template.spec.containers").items();
    let container = objects::container(workload, None).ok().or(containers.first().cloned())?;
    let own =
        Vec::from_iter(of_kind("Service").filter(|service| objects::selects(service, workload)));
    let services = Vec::from_iter(own.iter().copied().filter_map(name_of));
    let known = BTreeSet::from_iter(
        of_kind("Service").filter_map(name_of).filter(|name| !services.contains(name)),
    );
    let data_of = |map: Option<&str>| {
        of_kind("ConfigMap")
            .find(|it| map.is_some() && it.label("metadata.name") == map)?
            .key("data")
            .node
    };
    let variables = container.key("env").items();
    let values = variables.iter().filter_map(|variable| {
        let from_map = || {
            data_of(variable.label("valueFrom.configMapKeyRef.name"))?
                .get(variable.label("valueFrom.configMapKeyRef.key")?)
        };
        variable.key("value").node.or_else(from_map)
    });
    let arguments = ["args", "command"].into_iter().filter_map(|key| container.key(key).node);
    let imported = container.key("envFrom").items();
    let routers = ["Ingress", "HTTPRoute", "GRPCRoute"].into_iter().flat_map(of_kind);
    let routers =
        routers.chain(of_kind("VirtualService").filter(|it| it.at("spec.gateways").node.is_some()));
    let routed = mentions(
        routers.filter_map(|router| router.key("spec").node),
        &services.iter().cloned().collect(),
    );
    let delay = ["startupProbe", "readinessProbe", "livenessProbe"]
        .iter()
        .filter_map(|probe| container.label(&format!("{probe}.initialDelaySeconds"))?.parse().ok());
    let is_repeated = all.iter().filter(|other| other.object == workload.object).count() > 1;
    Some(DeployedWorkload {
        name: name_of(workload)?,
        namespace: workload.label("metadata.namespace").filter(|_| is_repeated).map(String::from),
        container: container.label("name").filter(|_| containers.len() > 1).map(String::from),
        image: container
            .label("image")
            .and_then(|image| image.split('@').next()?.rsplit('/').next()?.split(':').next())
            .unwrap_or_default()
            .into(),
        is_exposed: !routed.is_empty()
            || own
                .iter()
                .any(|it| matches!(it.label("spec.type"), Some("LoadBalancer" | "NodePort"))),
        mentions: mentions(values.chain(arguments), &known),
        inherited_mentions: mentions(
            imported.iter().filter_map(|source| data_of(source.label("configMapRef.name"))),
            &known,
        ),
        probe_delay_seconds: delay.min(),
        services,
    })
}

/// Those of the `known` names that occur as a host anywhere in these nodes.
fn mentions<'a>(
    nodes: impl Iterator<Item = &'a Node>,
    known: &BTreeSet<String>,
) -> BTreeSet<String> {
    let mut pending = Vec::from_iter(nodes);
    let mut found = BTreeSet::new();
    while let Some(node) = pending.pop() {
        pending.extend(node.items().iter().chain(node.entries().iter().map(|(_, inner)| inner)));
        for address in node.text().unwrap_or_default().split([',', ';', ' ', '=']) {
            let authority = address
                .rsplit("://")
                .next()
                .and_then(|rest| rest.trim_start_matches('/').split('/').next());
            let host = authority.and_then(|it| it.rsplit('@').next()?.split([':', '.']).next());
            found.extend(host.and_then(|host| known.get(host)).cloned());
        }
    }
    found
}
