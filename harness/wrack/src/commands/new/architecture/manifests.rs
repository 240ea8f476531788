//! What a draft takes from Kubernetes manifests: the workload of each service and, without traces, the parts and their calls.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use wrack_history::duration::MILLISECOND;
use wrack_scenario::{DeployedWorkload as Workload, path_between, workloads_in};

use super::graph::Graph;
use super::names;
use super::requests::{Call, Callee, EndpointId, Request, Trigger};
use super::spans::{Backend, BackendKind, CACHES, QUEUES, Route, STORES, system_in};
use crate::exit::Failure;
use crate::source::Source;

/// Requests do not wait for these.
const OBSERVERS: &[&str] = &[
    "jaeger",
    "zipkin",
    "otel",
    "otelcol",
    "opentelemetry",
    "collector",
    "prometheus",
    "grafana",
    "tempo",
    "loki",
];
const OWN_NS: u64 = 5 * MILLISECOND;
const BACKEND_NS: u64 = 2 * MILLISECOND;

#[derive(Default)]
pub struct Manifests {
    /// The paths from the folder of the draft.
    files: Vec<String>,
    workloads: Vec<Workload>,
    has_traces: bool,
}

impl Manifests {
    pub fn read(paths: &[PathBuf], draft: &Path, has_traces: bool) -> Result<Self, Failure> {
        let given = Vec::from_iter(paths.iter().map(|path| path.display().to_string()));
        let workloads = workloads_in(&given, |file| Source::File(file.into()).imported())
            .map_err(Failure::input)?;
        if workloads.is_empty() && !paths.is_empty() {
            return Err(Failure::input(format!(
                "{} has no Deployment or StatefulSet: give plain manifests, as `helm template` and `kustomize build` print them",
                given.join(", ")
            )));
        }
        let folder = draft.parent().filter(|folder| *folder != Path::new(""));
        let from_draft = |path: &PathBuf| match folder {
            Some(folder) if path.is_relative() => {
                path_between(folder, path).or_else(|| std::path::absolute(path).ok())
            }
            _ => None,
        };
        let files = paths
            .iter()
            .map(|path| from_draft(path).as_ref().unwrap_or(path).display().to_string());
        Ok(Self { files: files.collect(), workloads, has_traces })
    }

    /// The workload of a service. Tracers often add or drop the word `service`, dashes or the namespace.
    pub fn workload_of(&self, service: &str) -> Option<&Workload> {
        let stem = |name: &str| {
            names::words(name)
                .concat()
                .trim_end_matches("default")
                .trim_end_matches("service")
                .to_owned()
        };
        let services = || self.workloads.iter().filter(|workload| backend(workload).is_none());
        let similar = Vec::from_iter(services().filter(|it| {
            it.services.iter().chain([&it.name]).any(|name| stem(name) == stem(service))
        }));
        services()
            .find(|it| names::service(&it.name) == service)
            .or(similar.first().copied().filter(|_| similar.len() == 1))
    }

    /// The value of the key `kubernetes`.
    pub fn binding(&self, service: &str, workload: &Workload) -> String {
        let quoted = |text: &String| toml::Value::from(text.as_str()).to_string();
        let files = Vec::from_iter(self.files.iter().map(quoted)).join(", ");
        let files = if self.files.len() == 1 { files } else { format!("[{files}]") };
        let name = Some(&workload.name).filter(|name| *name != service);
        let keys = [
            ("workload", name),
            ("container", workload.container.as_ref()),
            ("namespace", workload.namespace.as_ref()),
        ];
        let keys = String::from_iter(
            keys.iter().filter_map(|(key, name)| Some(format!(", {key} = {}", quoted((*name)?)))),
        );
        if keys.is_empty() { files } else { format!("{{ file = {files}{keys} }}") }
    }

    /// The workloads that are not in the draft.
    pub fn omitted(&self, graph: &Graph) -> Vec<String> {
        let bound = BTreeSet::from_iter(
            graph.endpoints.keys().filter_map(|id| Some(&self.workload_of(&id.service)?.name)),
        );
        let others =
            self.workloads.iter().filter(|it| !bound.contains(&it.name) && backend(it).is_none());
        others.map(|workload| names::service(&workload.name)).collect()
    }

    /// The services, stores, caches and queues that no request reaches, because no variable has their addresses.
    pub fn uncalled(&self) -> Vec<String> {
        let is_called = |one: &Workload| {
            self.workloads
                .iter()
                .any(|other| self.callees(other).any(|callee| callee.name == one.name))
        };
        let all = self.workloads.iter().filter(|it| !self.has_traces && !is_observer(it));
        let uncalled = all.filter(|it| !it.is_exposed && !it.services.is_empty() && !is_called(it));
        let has_exposed = self.workloads.iter().any(|it| it.is_exposed);
        uncalled
            .filter(|it| has_exposed || backend(it).is_some())
            .map(|it| names::service(&it.name))
            .collect()
    }

    /// The calls that a service may make besides the drafted ones.
    pub fn doubts(&self, service: &str) -> Option<String> {
        let workload = self.workload_of(service).filter(|_| !self.has_traces)?;
        let called = Vec::from_iter(self.callees(workload).map(|callee| &callee.name));
        let others = self
            .behind(&workload.inherited_mentions)
            .filter(|other| !called.contains(&&other.name));
        let others = Vec::from_iter(others.map(|other| names::service(&other.name)));
        (!others.is_empty()).then(|| {
            format!("a shared ConfigMap also gives it the addresses of {}", others.join(", "))
        })
    }

    /// One request to each service, which calls every part that the service knows.
    pub fn requests(&self) -> Vec<Request> {
        let services = Vec::from_iter(
            self.workloads.iter().filter(|it| backend(it).is_none() && !is_observer(it)),
        );
        let is_called = |one: &Workload| {
            services
                .iter()
                .filter(|it| !it.services.is_empty())
                .any(|it| self.callees(it).any(|callee| callee.name == one.name))
        };
        let has_exposed = services.iter().any(|it| it.is_exposed);
        let is_public = |it: &Workload| {
            if has_exposed { it.is_exposed } else { !it.services.is_empty() && !is_called(it) }
        };
        let mut requests = Vec::new();
        for workload in &services {
            let queue =
                self.callees(workload).filter_map(backend).find(|it| it.kind == BackendKind::Queue);
            let consumed = queue.filter(|_| !is_public(workload) && !is_called(workload));
            // Such a workload only sends requests, as a load generator does.
            if workload.services.is_empty() && consumed.is_none() && services.len() > 1 {
                continue;
            }
            let callees = self
                .callees(workload)
                .filter(|callee| consumed.is_none() || backend(callee) != consumed);
            let call = |(position, callee): (u64, &Workload)| Call {
                callee: match backend(callee) {
                    Some(backend) => Callee::Backend {
                        is_write: backend.kind == BackendKind::Queue,
                        backend,
                        speed: 0,
                    },
                    None => Callee::Endpoint(endpoint(callee, None)),
                },
                start_ns: position * BACKEND_NS,
                end_ns: (position + 1) * BACKEND_NS,
                served_ns: BACKEND_NS,
                is_background: false,
            };
            let calls = Vec::from_iter((0..).zip(callees).map(call));
            let duration_ns = OWN_NS + calls.len() as u64 * BACKEND_NS;
            let is_from_user = is_public(workload) || services.len() == 1;
            requests.push(Request {
                endpoint: endpoint(workload, consumed),
                is_from_user,
                duration_ns,
                calls,
            });
        }
        requests
    }

    /// A ConfigMap with the addresses of all services says little about one of them, unless that is the one which users call.
    fn callees<'a>(&'a self, workload: &'a Workload) -> impl Iterator<Item = &'a Workload> {
        let is_callee = move |other: &&Workload| {
            let is_in =
                |names: &BTreeSet<String>| other.services.iter().any(|name| names.contains(name));
            is_in(&workload.mentions)
                || is_in(&workload.inherited_mentions)
                    && (workload.is_exposed || backend(other).is_some())
        };
        self.workloads.iter().filter(|other| !is_observer(other)).filter(is_callee)
    }

    fn behind<'a>(&'a self, services: &'a BTreeSet<String>) -> impl Iterator<Item = &'a Workload> {
        self.workloads
            .iter()
            .filter(|it| !is_observer(it) && it.services.iter().any(|name| services.contains(name)))
    }
}

fn endpoint(workload: &Workload, consumed: Option<Backend>) -> EndpointId {
    let route = Route { name: "request".into(), template: String::new() };
    EndpointId {
        service: names::service(&workload.name),
        trigger: consumed.map_or(Trigger::Request(route), Trigger::Event),
    }
}

fn is_observer(workload: &Workload) -> bool {
    system_in(OBSERVERS, &workload.name).is_some()
}

/// The store, cache or queue that a workload is, by its image or its name.
fn backend(workload: &Workload) -> Option<Backend> {
    let kinds = [
        (CACHES, BackendKind::Cache),
        (STORES, BackendKind::Store),
        (QUEUES, BackendKind::Queue),
        (&["db", "database"], BackendKind::Store),
    ];
    let is_named = |systems: &[&'static str]| {
        let last_word =
            |text: &'_ str| text.rsplit('-').next().and_then(|word| system_in(systems, word));
        last_word(&workload.image).or_else(|| last_word(&workload.name)).is_some()
    };
    let (_, kind) = kinds.into_iter().find(|(systems, _)| is_named(systems))?;
    Some(Backend { kind, name: names::service(&workload.name), identity: String::new() })
}
