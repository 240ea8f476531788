//! Writes the scenario file for a graph of calls.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::duration::{self, MILLISECOND, SECOND};
use wrack_history::quantile::at_quantile;

use super::check::Row;
use super::graph::{Endpoint, Graph, median};
use super::manifests::Manifests;
use super::names::unique;
use super::requests::{Callee, EndpointId, Trigger};
use super::spans::{Backend, BackendKind};
use super::steps::Steps;

/// Starts the comment on every line that the traces and the manifests do not determine.
pub const GUESS: &str = "# guess:";
/// Starts the comment on everything in which a run of the draft differs from the traces.
pub const DIFFERS: &str = "# differs:";
pub const RATE_PER_SECOND: u64 = 20;
const REPLICAS: u64 = 2;
const START_SECONDS: u64 = 2;
/// Each percentile, in thousandths, with the number of spans that it needs.
const PERCENTILES: [(&str, u32, usize); 9] = [
    ("min", 0, 2),
    ("p10", 100, 20),
    ("p25", 250, 8),
    ("p50", 500, 3),
    ("p75", 750, 8),
    ("p90", 900, 20),
    ("p99", 990, 100),
    ("p999", 999, 2_000),
    ("max", 1_000, 2),
];
const OF_TRACES: &str = "\
# Each `time` is measured. For an endpoint, it is the span without the work of its callees, so it includes any waiting.
# Sampling can distort times and shares. Failed spans count like others, and retries look like repeated calls.
# Traces show no promises, SLOs, balancers or retry policies: add your own.

[network] # the measured times include the network and the disks
client_latency = \"1us\"
peer_latency = \"1us\"

[disk]
sync_latency = \"1us\"";
const OF_MANIFESTS: &str = "\
# Manifests show which addresses a service knows, but not when it calls them, or how long anything takes.
# Correct the calls and the times, or draft again with --traces. Then add promises and SLOs.";

/// The names that the file gives to backends and endpoints.
pub struct Names<'a> {
    backends: BTreeMap<&'a Backend, String>,
    endpoints: BTreeMap<&'a EndpointId, String>,
    /// The service that stands for the users' side, if the traces start in several services or in a queue.
    pub front: Option<String>,
    /// The names by which users call endpoints.
    pub public: BTreeMap<&'a EndpointId, String>,
}

impl<'a> Names<'a> {
    pub fn new(graph: &'a Graph) -> Self {
        let mut parts = BTreeSet::from_iter(graph.endpoints.keys().map(|id| id.service.clone()));
        let backends = BTreeMap::from_iter(
            graph.backends.keys().map(|one| (one, unique(&one.name, &mut parts))),
        );
        let mut taken = BTreeMap::<&str, BTreeSet<String>>::new();
        let endpoints = BTreeMap::from_iter(graph.endpoints.keys().map(|id| {
            let name = match &id.trigger {
                Trigger::Request(route) => route.name.clone(),
                Trigger::Event(queue) => format!("consume-{}", backends[queue]),
            };
            (id, unique(&name, taken.entry(&id.service).or_default()))
        }));
        let roots = Vec::from_iter(
            graph.endpoints.iter().filter(|(_, it)| it.from_users > 0).map(|(id, _)| id),
        );
        let is_single = roots
            .iter()
            .all(|id| id.service == roots[0].service && matches!(id.trigger, Trigger::Request(_)));
        let mut taken = BTreeSet::new();
        let public = roots.iter().map(|id| {
            let prefix = if is_single { String::new() } else { format!("{}-", id.service) };
            (*id, unique(&(prefix + &endpoints[id]), &mut taken))
        });
        let public = public.collect();
        Self {
            backends,
            endpoints,
            front: (!is_single).then(|| unique("entry", &mut parts)),
            public,
        }
    }

    pub fn endpoint(&self, id: &EndpointId) -> &str {
        &self.endpoints[id]
    }

    /// `cart.add-item`, or the name of a backend.
    pub fn of(&self, callee: &Callee) -> String {
        match callee {
            Callee::Endpoint(id) => format!("{}.{}", id.service, self.endpoints[id]),
            Callee::Backend { backend, .. } => self.backends[backend].clone(),
        }
    }
}

pub struct Draft<'a> {
    pub graph: &'a Graph,
    pub names: &'a Names<'a>,
    pub manifests: &'a Manifests,
    /// The number of spans; 0 if the graph comes from the manifests.
    pub spans: usize,
}

impl Draft<'_> {
    /// The file, with a mark for each of these differences.
    pub fn text(&self, differences: &[&Row]) -> String {
        let mut lines = vec![match self.spans {
            0 => format!(
                "# Drafted from Kubernetes manifests. Check every line with a guess.\n{OF_MANIFESTS}"
            ),
            spans => {
                format!("# Drafted from {spans} spans. Check every line with a guess.\n{OF_TRACES}")
            }
        }];
        lines.extend(self.load());
        let services = BTreeSet::from_iter(self.graph.endpoints.keys().map(|id| &id.service));
        for service in &services {
            let marks = |endpoint: Option<&EndpointId>| {
                let own = differences
                    .iter()
                    .filter(|row| row.service == **service && row.endpoint.as_ref() == endpoint);
                Vec::from_iter(own.map(|row| format!("{DIFFERS} {}", row.sentence())))
            };
            lines.extend(self.service(service).into_iter().chain(marks(None)));
            for (id, endpoint) in self.graph.endpoints_of(service) {
                lines.extend(self.endpoint(id, endpoint).into_iter().chain(marks(Some(id))));
            }
        }
        for (backend, durations_ns) in &self.graph.backends {
            lines.extend(self.backend(backend, durations_ns));
        }
        let omitted = self.manifests.omitted(self.graph);
        lines.extend((!omitted.is_empty()).then(|| {
            format!(
                "\n{GUESS} these workloads serve no request, and are omitted: {}",
                omitted.join(", ")
            )
        }));
        let uncalled = self.manifests.uncalled();
        lines.extend((!uncalled.is_empty()).then(|| {
            format!("\n{GUESS} no variable has the address of {}: add the calls to them, or draft from traces", uncalled.join(", "))
        }));
        lines.join("\n") + "\n"
    }

    /// What users do.
    fn load(&self) -> Vec<String> {
        let roots = Vec::from_iter(
            self.names.public.iter().map(|(id, name)| (*id, name, &self.graph.endpoints[*id])),
        );
        let mix = Vec::from_iter(
            roots.iter().map(|(_, name, root)| format!("{name} = {}", root.from_users)),
        )
        .join(", ");
        let timeout = self.timeout(roots.iter().flat_map(|(.., root)| &root.durations_ns), 10);
        let mut lines = vec![
            "\n[workload]".into(),
            format!("rate = \"{RATE_PER_SECOND}/s\" {GUESS} use your peak rate"),
        ];
        if self.spans > 0 {
            lines.extend([
                format!("mix = {{ {mix} }} # the number of traces"),
                format!("\n[client]\n{timeout}"),
            ]);
        }
        let Some(front) = &self.names.front else { return lines };
        lines.push(format!("\n[service.{front}] {GUESS} requests start in several places, so this one forwards to them\npublic = true"));
        lines.extend(roots.iter().map(|(id, name, _)| match &id.trigger {
            Trigger::Request(_) => format!(
                "endpoint.{name}.calls = [\"{}\"]",
                self.names.of(&Callee::Endpoint((*id).clone()))
            ),
            Trigger::Event(queue) => format!(
                "endpoint.{name}.calls = [{{ publish = \"{}\" }}]",
                self.names.backends[queue]
            ),
        }));
        lines
    }

    fn service(&self, name: &str) -> Vec<String> {
        let own = Vec::from_iter(self.graph.endpoints_of(name).map(|(_, endpoint)| endpoint));
        let mut lines = vec![format!("\n[service.{name}]")];
        let is_public =
            self.names.front.is_none() && own.iter().any(|endpoint| endpoint.from_users > 0);
        lines.extend(is_public.then(|| "public = true".into()));
        let busy_ns =
            own.iter().flat_map(|it| &it.durations_ns).map(|ns| u128::from(*ns)).sum::<u128>()
                / self.graph.traces() as u128;
        match self.manifests.workload_of(name) {
            Some(workload) => {
                let start = workload
                    .probe_delay_seconds
                    .filter(|seconds| *seconds > 0)
                    .unwrap_or(START_SECONDS);
                let requests = own
                    .iter()
                    .map(|it| it.own_ns.len())
                    .sum::<usize>()
                    .div_ceil(self.graph.traces()) as u64;
                let cpu_ns = median(own.iter().flat_map(|it| &it.own_ns).copied().collect())
                    .min(MILLISECOND / requests.max(1));
                lines.extend([
                    format!("kubernetes = {}", self.manifests.binding(name, workload)),
                    format!("start = \"{start}s\" {GUESS} how long a new pod takes to serve"),
                    format!("cpu = {} {GUESS} the CPU time of one request", latency(&[cpu_ns])),
                ]);
            }
            None => lines.push(format!("replicas = {REPLICAS} {GUESS} not in the traces")),
        }
        // By Little's law, this many workers of one replica are busy a quarter of the time.
        let workers = 4 * busy_ns * u128::from(RATE_PER_SECOND) / u128::from(SECOND);
        lines.push(format!("workers = {} {GUESS} enough for this rate", workers.clamp(16, 10_000)));
        if own.iter().any(|endpoint| endpoint.makes_calls()) {
            lines.push(
                self.timeout(own.iter().flat_map(|endpoint| endpoint.calls.values()).flatten(), 5),
            );
        }
        lines.extend(self.manifests.doubts(name).map(|doubt| format!("{GUESS} {doubt}")));
        lines
    }

    fn endpoint(&self, id: &EndpointId, endpoint: &Endpoint) -> Vec<String> {
        let mut lines =
            vec![format!("\n[service.{}.endpoint.{}]", id.service, self.names.endpoint(id))];
        if let Trigger::Event(queue) = &id.trigger {
            lines.push(format!("consumes = \"{}\"", self.names.backends[queue]));
        }
        lines.push(self.time(&endpoint.own_ns));
        let steps = Steps { graph: self.graph, names: self.names, endpoint }.all();
        if !steps.is_empty() {
            lines.push(format!(
                "calls = [\n{}]",
                String::from_iter(steps.iter().map(|step| format!("    {step},\n")))
            ));
        }
        for (callee, why) in &endpoint.omitted {
            lines.push(format!(
                "{GUESS} the call to {} is omitted, because {why}",
                self.names.of(callee)
            ));
        }
        lines
    }

    fn backend(&self, backend: &Backend, durations_ns: &[u64]) -> Vec<String> {
        let (section, guess) = match backend.kind {
            BackendKind::Cache => ("cache", "one node"),
            BackendKind::Store => {
                ("store", "one primary; check which steps read it and which write it")
            }
            BackendKind::Queue => ("queue", "the default redelivery"),
            BackendKind::External => {
                ("external", "a peer without spans, whose calls have no effects")
            }
        };
        let mut lines =
            vec![format!("\n[{section}.{}] {GUESS} {guess}", self.names.backends[backend])];
        lines.extend((!durations_ns.is_empty()).then(|| self.time(durations_ns)));
        match backend.kind {
            BackendKind::Cache => {
                lines.push(format!("ttl = \"60s\" {GUESS} how long an entry lives"))
            }
            BackendKind::Queue => {
                let trigger = Trigger::Event(backend.clone());
                let consumers = self.graph.endpoints.iter().filter(|(id, _)| id.trigger == trigger);
                let seconds = seconds_above(consumers.flat_map(|(_, it)| &it.durations_ns));
                lines.extend((seconds > 10).then(|| {
                    format!("redeliver_after = \"{seconds}s\" {GUESS} longer than any traced event")
                }));
            }
            _ => {}
        }
        lines
    }

    /// A timeout of at least these seconds that none of the durations comes close to.
    fn timeout<'d>(
        &self,
        durations_ns: impl Iterator<Item = &'d u64>,
        usual_seconds: u64,
    ) -> String {
        let why = if self.spans == 0 {
            "use that of its client library"
        } else {
            "longer than any traced call"
        };
        format!("timeout = \"{}s\" {GUESS} {why}", seconds_above(durations_ns).max(usual_seconds))
    }

    fn time(&self, durations_ns: &[u64]) -> String {
        let source = match durations_ns.len() {
            _ if self.spans == 0 => format!("{GUESS} not in the manifests"),
            1 => format!("{GUESS} from a single span"),
            count @ ..20 => format!("{GUESS} from only {count} spans"),
            count => format!("# from {count} spans"),
        };
        format!("time = {} {source}", latency(durations_ns))
    }
}

fn seconds_above<'a>(durations_ns: impl Iterator<Item = &'a u64>) -> u64 {
    2 * durations_ns.copied().max().unwrap_or(0).div_ceil(SECOND)
}

/// The percentiles that this many durations support.
pub fn latency(durations_ns: &[u64]) -> String {
    let mut sorted = durations_ns.to_vec();
    sorted.sort_unstable();
    let at = |per_thousand: u32| {
        let ns = at_quantile(&sorted, per_thousand * 1_000).expect("there are durations");
        let step_ns = 10_u64.pow(ns.max(100).ilog10() - 2);
        format!("\"{}\"", duration::format(ns.saturating_add(step_ns / 2) / step_ns * step_ns))
    };
    if at(0) == at(1_000) {
        return at(0);
    }
    let supported = PERCENTILES.iter().filter(|(.., needed)| sorted.len() >= *needed);
    let keys = supported.map(|(name, per_thousand, _)| format!("{name} = {}", at(*per_thousand)));
    format!("{{ {} }}", Vec::from_iter(keys).join(", "))
}
