//! `kubernetes = "deploy/"`: gives a service the settings of its Kubernetes and Istio objects.
//!
//! The objects are translated into the keys that a user could write by hand. The service's own keys are then merged over them.

mod autoscaler;
mod field;
mod istio;
mod objects;
mod survey;
mod workload;

use toml::de::{DeTable, DeValue};
use toml::{Table, Value};

use self::field::Reading;
use self::objects::{Objects, Selection};
pub use self::survey::{DeployedWorkload, workloads_in};
use super::configuration::Problem;
use super::files::Files;
use super::reference::{FILE, Found};
use crate::fields::{Fields, Item};
use crate::findings::Findings;
use crate::form::{self, Form};
use crate::key::{self, Key};
use crate::overrides::merge::{self, EmptyTable};
use crate::sections::architecture::{self, zones::ZONES};
use crate::value;

const FILES: Key = Key::required(FILE, form::TEXTS, "Files or folders with plain manifests.");
const WORKLOAD: Key = Key::optional(
    "workload",
    Form::Text,
    "The Deployment or StatefulSet. Default: the one with the service's name, or the only one.",
);
const CONTAINER: Key = Key::optional(
    "container",
    Form::Text,
    "The container that serves requests, if a pod has several.",
);
const NAMESPACE: Key =
    Key::optional("namespace", Form::Text, "The namespace, if several have such a workload.");
pub(crate) const KUBERNETES: Key = Key::optional(
    "kubernetes",
    Form::Named {
        name: "manifests",
        doc: "Kubernetes manifests, and the workload among them.",
        form: &Form::AnyOf(&[
            form::TEXTS,
            Form::Table(&key::Table::of(&[FILES, WORKLOAD, CONTAINER, NAMESPACE])),
        ]),
    },
    "The manifests from which it takes its replicas, probes, CPU limit, rollout, autoscaler and mesh policy.",
);

/// The value of the key `kubernetes`.
pub(super) struct Binding {
    pub files: Vec<String>,
    selection: Selection,
}

impl Binding {
    /// `None` after a mistake.
    pub fn read(item: &Item<'_>, part: &str, findings: &Findings) -> Option<Self> {
        let texts = |item: &Item<'_>| match item.get_ref() {
            DeValue::Array(_) => {
                value::list(item, "a list of paths", |it| value::text(it).map(String::from))
            }
            _ => Ok(vec![value::text(item)?.to_owned()]),
        };
        let mut selection = Selection { part: part.into(), ..Selection::default() };
        if !item.get_ref().is_table() {
            let files = texts(item)
                .map_err(|mistake| findings.report(mistake.of_key(KUBERNETES.name)))
                .ok()?;
            return Some(Self { files, selection });
        }
        let mut fields = Fields::of(item, KUBERNETES.name.into(), findings);
        let files = fields.parse(FILES, texts);
        [selection.workload, selection.container, selection.namespace] =
            [WORKLOAD, CONTAINER, NAMESPACE].map(|key| fields.parse(key, value::name));
        fields.finish();
        Some(Self { files: files?, selection })
    }

    /// What identifies its value among the imports.
    pub fn identity(&self) -> Table {
        let Selection { part, workload, container, namespace } = &self.selection;
        let names = [
            ("part", Some(part)),
            (WORKLOAD.name, workload.as_ref()),
            (CONTAINER.name, container.as_ref()),
            (NAMESPACE.name, namespace.as_ref()),
        ];
        let names = names
            .into_iter()
            .filter_map(|(key, name)| Some((key.to_owned(), name?.as_str().into())));
        names.chain([(KUBERNETES.name.to_owned(), self.files.clone().into())]).collect()
    }

    /// The keys that its objects stand for.
    pub fn look_up(&self, files: &mut Files<'_>) -> Result<Found, Problem> {
        let manifests = files.manifests(&self.files).map_err(|title| Problem {
            title,
            help: "name plain manifests, as `helm template` and `kustomize build` print them; the path is relative to the file that contains it".into(),
        })?;
        let reading = Reading::default();
        let objects =
            Objects::select(&manifests, &self.selection, &self.files.join(", "), &reading)?;
        let mut keys = Keys::default();
        workload::translate(&objects, &mut keys);
        autoscaler::translate(&objects, &mut keys);
        istio::translate(&objects, &mut keys);
        let part = self.selection.part.as_str();
        let notice = if objects.workload.label("metadata.name") == Some(part) {
            format!("read the manifests in {}", self.files.join(", "))
        } else {
            format!("{part} is {}", objects.workload.place())
        };
        let values = reading.finish()?;
        Ok(Found { value: keys.0.into(), notice, values })
    }
}

/// The keys of a service.
#[derive(Default)]
struct Keys(Table);

impl Keys {
    /// Sets the key with a path such as `stop.grace`.
    fn set(&mut self, path: &str, value: impl Into<Value>) {
        let (tables, key) = path.rsplit_once('.').unwrap_or(("", path));
        let table = tables.split_terminator('.').fold(&mut self.0, |table, name| {
            table
                .entry(name)
                .or_insert(Table::new().into())
                .as_table_mut()
                .expect("no value has this name")
        });
        table.insert(key.into(), value.into());
    }

    fn set_some(&mut self, path: &str, value: Option<impl Into<Value>>) {
        value.into_iter().for_each(|value| self.set(path, value));
    }
}

/// Merges the keys of each service over those that its `kubernetes` has been replaced with.
pub(super) fn spread(root: &mut DeTable<'_>, findings: &Findings) {
    let has_zones = root.contains_key(ZONES.name);
    for section in [architecture::BALANCER.name, architecture::SERVICE.name] {
        let Some(DeValue::Table(parts)) = root.get_mut(section).map(Item::get_mut) else {
            continue;
        };
        for (name, part) in parts.iter_mut() {
            let DeValue::Table(own) = part.get_mut() else { continue };
            let Some(DeValue::Table(mut imported)) =
                own.remove(KUBERNETES.name).map(Item::into_inner)
            else {
                continue;
            };
            if !has_zones {
                imported.remove(ZONES.name);
            }
            // Saying what a probe checks must not bring back a probe that the manifest has lost.
            for (key, item) in &imported {
                let describes_probe = |it: &Item<'_>| {
                    it.get_ref().as_table().is_some_and(|it| {
                        it.keys()
                            .all(|key| ["endpoint", "needs_worker"].contains(&&**key.get_ref()))
                    })
                };
                if item.get_ref().as_bool() == Some(false)
                    && own.get(key).is_some_and(describes_probe)
                {
                    own.remove(key);
                }
            }
            let changes = std::mem::replace(own, imported);
            findings.report_all(
                merge::tables(own, changes, &[section, name.get_ref()], EmptyTable::ChangesNothing)
                    .err(),
            );
        }
    }
}
