//! Finds a workload by name, and the objects that refer to it.

use std::collections::BTreeMap;
use std::rc::Rc;

use wrack_history::SmolStr;

use super::field::{Field, Reading};
use crate::imports::configuration::Problem;
use crate::imports::document::Node;
use crate::suggestion::{nearest, quoted};

pub(super) const WORKLOAD_KINDS: [&str; 2] = ["Deployment", "StatefulSet"];
const DEFAULT_CONTAINER: &str = "kubectl.kubernetes.io/default-container";

/// The names by which a scenario selects a container.
#[derive(Default)]
pub(super) struct Selection {
    /// The name of the service in the scenario.
    pub part: SmolStr,
    pub workload: Option<SmolStr>,
    pub container: Option<SmolStr>,
    pub namespace: Option<SmolStr>,
}

/// A workload among all objects of the manifests.
pub(super) struct Objects<'a> {
    pub all: Vec<Field<'a>>,
    pub workload: Field<'a>,
    pub container: Field<'a>,
}

pub(super) fn all<'a>(
    manifests: &'a BTreeMap<String, Rc<[Node]>>,
    reading: &'a Reading,
) -> Vec<Field<'a>> {
    let of_file = |(file, documents): (&'a String, &'a Rc<[Node]>)| {
        documents.iter().filter_map(move |it| Field::of(it, file, reading))
    };
    manifests.iter().flat_map(of_file).collect()
}

impl<'a> Objects<'a> {
    pub fn select(
        manifests: &'a BTreeMap<String, Rc<[Node]>>,
        selection: &Selection,
        files: &str,
        reading: &'a Reading,
    ) -> Result<Self, Problem> {
        let all = all(manifests, reading);
        let workload = workload(&all, selection, files)?;
        let container = container(&workload, selection.container.as_deref())?;
        Ok(Self { all, workload, container })
    }

    pub fn pod(&self) -> Field<'a> {
        self.workload.at("spec.template.spec")
    }

    /// The objects of a kind in the workload's namespace.
    pub fn beside(&self, kind: &str) -> impl Iterator<Item = &Field<'a>> {
        self.all
            .iter()
            .filter(move |object| object.kind() == kind && share_namespace(object, &self.workload))
    }

    /// The Services that send calls to its pods.
    pub fn services(&self) -> Vec<&Field<'a>> {
        self.beside("Service").filter(|service| selects(service, &self.workload)).collect()
    }

    /// The only one of these objects of a kind. It is recorded whether there is one.
    pub fn only(&self, kind: &str, candidates: Vec<&Field<'a>>) -> Option<Field<'a>> {
        let place = candidates.first().copied().unwrap_or(&self.workload);
        let mut owned = place.clone();
        owned.object.clone_from(&self.workload.object);
        owned.record(
            kind,
            candidates.first().map(|_| wrack_history::gate::ImportedValue::PRESENT.into()),
        );
        if let [first, second, ..] = candidates[..] {
            let problem =
                format!("applies to {}, and so does {}", self.workload.object, first.place());
            second.key("kind").refuse(&problem, "name only the files of one environment");
        }
        candidates.first().map(|first| (*first).clone())
    }
}

/// An object without a namespace gets the one to which it is applied.
fn share_namespace(one: &Field<'_>, other: &Field<'_>) -> bool {
    one.label("metadata.namespace")
        .zip(other.label("metadata.namespace"))
        .is_none_or(|(one, other)| one == other)
}

pub(super) fn selects(service: &Field<'_>, workload: &Field<'_>) -> bool {
    let labels = workload.at("spec.template.metadata.labels").node;
    let has = |(key, wanted): &(String, Node)| {
        labels.and_then(|labels| labels.get(key)).and_then(Node::text) == wanted.text()
    };
    let selector = service.at("spec.selector").node.map_or(&[][..], Node::entries);
    !selector.is_empty() && selector.iter().all(has) && share_namespace(service, workload)
}

fn workload<'a>(
    all: &[Field<'a>],
    selection: &Selection,
    files: &str,
) -> Result<Field<'a>, Problem> {
    let is_candidate = |object: &&Field<'_>| {
        let namespace = object.label("metadata.namespace");
        WORKLOAD_KINDS.contains(&object.kind())
            && selection
                .namespace
                .as_deref()
                .zip(namespace)
                .is_none_or(|(wanted, own)| wanted == own)
    };
    let candidates = Vec::from_iter(all.iter().filter(is_candidate));
    let name = selection.workload.as_ref().unwrap_or(&selection.part).as_str();
    let is_named =
        |object: &&Field<'_>| object.label("metadata.name") == Some(name) || object.object == name;
    let named = Vec::from_iter(candidates.iter().copied().filter(is_named));
    match (&named[..], &candidates[..]) {
        ([only], _) => Ok((*only).clone()),
        ([], [only]) if selection.workload.is_none() => Ok((*only).clone()),
        ([first, second, ..], _) => Err(Problem {
            title: format!(
                "`{name}` is ambiguous: there are {} and {}",
                first.place(),
                second.place()
            ),
            help: "add `namespace`, or name only the rendered files of one environment".into(),
        }),
        ([], _) => {
            let names = Vec::from_iter(
                candidates.iter().filter_map(|object| object.label("metadata.name")),
            );
            let near = nearest(name, &names)
                .or_else(|| names.iter().copied().find(|other| other.contains(name)));
            let help = match (near, names.is_empty()) {
                (Some(near), _) => format!(
                    "did you mean `{near}`? Write `kubernetes = {{ file = \"…\", workload = \"{near}\" }}`"
                ),
                (None, false) => format!("set `workload` to one of {}", quoted(&names)),
                (None, true) => {
                    "name plain manifests, as `helm template` and `kustomize build` print them"
                        .into()
                }
            };
            Err(Problem {
                title: format!("{files} has no Deployment or StatefulSet `{name}`"),
                help,
            })
        }
    }
}

/// The container with this name, or else the one that is clearly not a sidecar.
pub(super) fn container<'a>(
    workload: &Field<'a>,
    wanted: Option<&str>,
) -> Result<Field<'a>, Problem> {
    let all = workload.at("spec.template.spec.containers").items();
    let named = |name: Option<&str>| {
        all.iter().find(|container| name.is_some() && container.label("name") == name)
    };
    let marked = workload
        .at("spec.template.metadata.annotations")
        .key(DEFAULT_CONTAINER)
        .node
        .and_then(Node::text);
    let only_with =
        |key: &str| match Vec::from_iter(all.iter().filter(|it| it.key(key).node.is_some()))[..] {
            [only] => Some(only),
            _ => None,
        };
    let found = match wanted {
        Some(_) => named(wanted),
        None => named(marked)
            .or_else(|| named(workload.label("metadata.name")))
            .or_else(|| ["name", "readinessProbe", "ports"].into_iter().find_map(only_with)),
    };
    found.cloned().ok_or_else(|| {
        let names = Vec::from_iter(all.iter().filter_map(|container| container.label("name")));
        let title = match wanted {
            Some(name) => format!("{} has no container `{name}`", workload.place()),
            None => format!(
                "{} has {} containers, so it is not clear which one serves",
                workload.place(),
                all.len()
            ),
        };
        Problem { title, help: format!("set `container` to one of {}", quoted(&names)) }
    })
}
