//! Writes the scenario file for a graph of calls.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::duration::{self, SECOND};
use wrack_history::quantile::at_quantile;
use wrack_history::setting::percent;

use super::graph::{Endpoint, Graph, Step, median};
use super::names::unique;
use super::requests::{Callee, EndpointId, Trigger};
use super::spans::{Backend, BackendKind};

/// Starts the comment on every line that the traces do not determine.
pub const GUESS: &str = "# guess:";
const RATE_PER_SECOND: u64 = 20;
const REPLICAS: u64 = 2;
/// Each percentile, in thousandths, with the number of spans that it needs.
const PERCENTILES: [(&str, u32, usize); 6] = [
    ("min", 0, 2),
    ("p50", 500, 3),
    ("p90", 900, 20),
    ("p99", 990, 200),
    ("p999", 999, 2_000),
    ("max", 1_000, 2),
];
const HEAD: &str = "\
# Each `time` is measured. For an endpoint, it is the span without the work of its callees, so it includes the network and
# any waiting. Sampling can distort times and shares. Failed spans count like others, and retries look like repeated calls.
# Traces show no promises, SLOs, balancers or retry policies: add your own.";

struct Draft<'a> {
    graph: &'a Graph,
    backends: BTreeMap<&'a Backend, String>,
    endpoints: BTreeMap<&'a EndpointId, String>,
    lines: Vec<String>,
}

pub fn text(graph: &Graph, spans: usize) -> String {
    let services = BTreeSet::from_iter(graph.endpoints.keys().map(|id| id.service.clone()));
    let mut parts = services.clone();
    let backends = graph.backends.keys().map(|one| (one, unique(one.name, &mut parts)));
    let backends = BTreeMap::from_iter(backends);
    let mut taken = BTreeMap::<&str, BTreeSet<String>>::new();
    let endpoints = graph.endpoints.keys().map(|id| {
        let name = match &id.trigger {
            Trigger::Request(name) => name.clone(),
            Trigger::Event(queue) => format!("consume-{}", backends[queue]),
        };
        (id, unique(&name, taken.entry(&id.service).or_default()))
    });
    let endpoints = endpoints.collect();
    let lines =
        vec![format!("# Drafted from {spans} spans. Check every line with a guess.\n{HEAD}")];
    let mut draft = Draft { graph, backends, endpoints, lines };
    let public = draft.load(&unique("entry", &mut parts));
    for service in &services {
        draft.service(service, *service == public);
    }
    for (backend, durations_ns) in &graph.backends {
        draft.backend(backend, durations_ns);
    }
    draft.lines.join("\n") + "\n"
}

impl Draft<'_> {
    /// Writes what users do, and returns the service that they call. If the traces start in several, that is a new one.
    fn load(&mut self, front: &str) -> String {
        let roots = Vec::from_iter(self.graph.endpoints.iter().filter(|(_, it)| it.from_users > 0));
        let first = &roots[0].0.service;
        let is_single = roots.iter().all(|(id, _)| id.service == *first);
        let mut taken = BTreeSet::new();
        let names = Vec::from_iter(roots.iter().map(|(id, _)| {
            let prefix = if is_single { String::new() } else { format!("{}-", id.service) };
            unique(&(prefix + &self.endpoints[id]), &mut taken)
        }));
        let mix =
            names.iter().zip(&roots).map(|(name, (_, it))| format!("{name} = {}", it.from_users));
        let timeout = timeout(roots.iter().flat_map(|(_, root)| &root.durations_ns), 10);
        self.lines.extend([
            "\n[workload]".into(),
            format!("rate = \"{RATE_PER_SECOND}/s\" {GUESS} traces are usually sampled"),
            format!("mix = {{ {} }} # the number of traces", Vec::from_iter(mix).join(", ")),
            format!("\n[client]\n{timeout}"),
        ]);
        if is_single {
            return first.clone();
        }
        self.lines.push(format!(
            "\n[service.{front}] {GUESS} traces start in several services, so this one forwards to them\n\
             public = true\n{timeout}"
        ));
        for (name, (id, _)) in names.iter().zip(&roots) {
            let callee = self.name_of(&Callee::Endpoint((*id).clone()));
            self.lines.push(format!("endpoint.{name}.calls = [\"{callee}\"]"));
        }
        front.into()
    }

    fn service(&mut self, name: &str, is_public: bool) {
        let all = &self.graph.endpoints;
        let own = Vec::from_iter(all.iter().filter(|(id, _)| id.service == name));
        let traces = all.values().map(|endpoint| endpoint.from_users as u128).sum::<u128>();
        let held = own.iter().map(|(_, it)| u128::from(it.held_ns) * it.own_ns.len() as u128);
        let busy_ns = held.sum::<u128>() / traces;
        // By Little's law, this many workers are busy a quarter of the time.
        let workers = 4 * busy_ns * u128::from(RATE_PER_SECOND) / u128::from(REPLICAS * SECOND);
        self.lines.push(format!("\n[service.{name}]"));
        self.lines.extend(is_public.then(|| "public = true".into()));
        self.lines.push(format!("replicas = {REPLICAS} {GUESS} not in the traces"));
        self.lines
            .push(format!("workers = {} {GUESS} enough for this rate", workers.clamp(16, 100_000)));
        let steps = Vec::from_iter(own.iter().flat_map(|(_, endpoint)| &endpoint.steps));
        if !steps.is_empty() {
            self.lines.push(timeout(steps.iter().flat_map(|step| &step.durations_ns), 5));
        }
        for (id, endpoint) in own {
            self.endpoint(id, endpoint);
        }
    }

    fn endpoint(&mut self, id: &EndpointId, endpoint: &Endpoint) {
        self.lines.push(format!("\n[service.{}.endpoint.{}]", id.service, self.endpoints[id]));
        if let Trigger::Event(queue) = &id.trigger {
            self.lines.push(format!("consumes = \"{}\"", self.backends[queue]));
        }
        self.lines.push(time(&endpoint.own_ns));
        let stages = stages(&endpoint.steps);
        if !stages.is_empty() {
            let requests = endpoint.own_ns.len();
            let lines =
                stages.iter().map(|lanes| format!("    {},\n", self.stage(lanes, requests)));
            self.lines.push(format!("calls = [\n{}]", String::from_iter(lines)));
        }
        for step in endpoint.steps.iter().filter(|step| step.is_change && step.count > 1) {
            self.lines.push(format!(
                "{GUESS} one call to {} stands for {}, because a change cannot repeat; the others' time is missing",
                self.name_of(&step.callee),
                step.count
            ));
        }
        for (callee, why) in &endpoint.omitted {
            let callee = self.name_of(callee);
            self.lines.push(format!("{GUESS} the call to {callee} is omitted, because {why}"));
        }
        if endpoint.late_calls > 0 {
            let count = endpoint.late_calls;
            self.lines.push(format!(
                "{GUESS} calls that started after the response are omitted ({count})"
            ));
        }
    }

    fn stage(&self, lanes: &[Vec<&Step>], requests: usize) -> String {
        let lanes = Vec::from_iter(lanes.iter().map(|lane| {
            let steps = Vec::from_iter(lane.iter().map(|step| self.step(step, requests)));
            if steps.len() == 1 { steps.concat() } else { format!("[{}]", steps.join(", ")) }
        }));
        if lanes.len() == 1 {
            return lanes.concat();
        }
        format!("{{ parallel = [{}] }}", lanes.join(", "))
    }

    fn step(&self, step: &Step, requests: usize) -> String {
        let action = self.action(step);
        let count = if step.is_change { 1 } else { step.count };
        let mut keys = if count == 1 {
            action
        } else if step.concurrency == 1 {
            format!("{action}, repeat = {count}")
        } else if step.concurrency == count {
            format!("{action}, fan_out = {count}")
        } else {
            // A pool of this size works through the calls.
            let lanes = (0..step.concurrency).map(|lane| {
                format!("{{ {action}, repeat = {} }}", (count - lane).div_ceil(step.concurrency))
            });
            format!("parallel = [{}]", Vec::from_iter(lanes).join(", "))
        };
        if step.requests < requests {
            let per_thousand = (1_000 * step.requests / requests).max(1) as u32;
            keys += &format!(", share = \"{}\"", percent(per_thousand * 1_000));
        }
        format!("{{ {keys} }}")
    }

    /// The keys of a step that say what one call does.
    fn action(&self, step: &Step) -> String {
        let name = self.name_of(&step.callee);
        let Callee::Backend { backend, is_write } = &step.callee else {
            return format!("call = \"{name}\"");
        };
        let verb = match backend.kind {
            BackendKind::External => "call",
            BackendKind::Queue => "publish",
            _ if *is_write => "write",
            _ => "read",
        };
        let own_ns = median(step.durations_ns.clone());
        let usual_ns = median(self.graph.backends[backend].clone());
        if backend.kind == BackendKind::Store && own_ns.max(usual_ns) / 2 > own_ns.min(usual_ns) {
            return format!("{verb} = \"{name}\", time = {}", latency(&step.durations_ns));
        }
        format!("{verb} = \"{name}\"")
    }

    fn name_of(&self, callee: &Callee) -> String {
        match callee {
            Callee::Endpoint(id) => format!("{}.{}", id.service, self.endpoints[id]),
            Callee::Backend { backend, .. } => self.backends[backend].clone(),
        }
    }

    fn backend(&mut self, backend: &Backend, durations_ns: &[u64]) {
        let (section, guess) = match backend.kind {
            BackendKind::Cache => {
                ("cache", "reads and writes, as the operations' first words suggest")
            }
            BackendKind::Store => {
                ("store", "one primary, which is read unless an operation starts like a write")
            }
            BackendKind::Queue => ("queue", "the default redelivery"),
            BackendKind::External => {
                ("external", "a peer without spans, whose calls have no effects")
            }
        };
        self.lines.push(format!("\n[{section}.{}] {GUESS} {guess}", self.backends[backend]));
        self.lines.extend((!durations_ns.is_empty()).then(|| time(durations_ns)));
        if backend.kind == BackendKind::Cache {
            self.lines.push(format!("ttl = \"60s\" {GUESS} not in the traces"));
        }
    }
}

/// Groups steps into stages that follow each other. The lanes of a stage run in parallel, each with its steps in sequence.
fn stages(steps: &[Step]) -> Vec<Vec<Vec<&Step>>> {
    let mut stages = Vec::<Vec<Vec<&Step>>>::new();
    for step in steps {
        let is_busy =
            |lane: &[&Step]| lane.iter().any(|other| step.overlaps.contains(&other.callee));
        let Some(lanes) = stages.last_mut().filter(|lanes| lanes.iter().any(|lane| is_busy(lane)))
        else {
            stages.push(vec![vec![step]]);
            continue;
        };
        match lanes.iter_mut().find(|lane| !is_busy(lane)) {
            Some(lane) => lane.push(step),
            None => lanes.push(vec![step]),
        }
    }
    stages
}

/// A timeout of at least these seconds that none of the durations comes close to.
fn timeout<'a>(durations_ns: impl Iterator<Item = &'a u64>, usual_seconds: u64) -> String {
    let longest_ns = durations_ns.copied().max().unwrap_or(0);
    let seconds = (2 * longest_ns.div_ceil(SECOND)).max(usual_seconds);
    format!("timeout = \"{seconds}s\" {GUESS} longer than any traced call")
}

fn time(durations_ns: &[u64]) -> String {
    let source = match durations_ns.len() {
        1 => format!("{GUESS} from a single span"),
        count @ ..20 => format!("{GUESS} from only {count} spans"),
        count => format!("# from {count} spans"),
    };
    format!("time = {} {source}", latency(durations_ns))
}

/// The percentiles that this many durations support.
fn latency(durations_ns: &[u64]) -> String {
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
