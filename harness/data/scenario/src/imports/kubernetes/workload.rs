//! Translates a Deployment or a StatefulSet, and its Services. An omitted field has the default of Kubernetes' API.

use toml::Value;
use wrack_history::duration;

use super::Keys;
use super::field::{Field, seconds};
use super::objects::Objects;
use crate::decimal;
use crate::imports::document::Node;
use crate::imports::scalar;

/// A change of the endpoints takes about this long to reach kube-proxy, which syncs at most once a second.
const DISCOVERY: &str = "1s";
const ZONE_LABELS: [&str; 2] =
    ["topology.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/zone"];

pub(super) fn translate(objects: &Objects<'_>, keys: &mut Keys) {
    let container = &objects.container;
    container.refuse_misspelt(&[
        "readinessProbe",
        "livenessProbe",
        "startupProbe",
        "resources",
        "lifecycle",
    ]);
    objects.workload.key("spec").refuse_misspelt(&["replicas", "strategy", "minReadySeconds"]);
    keys.set("replicas", objects.workload.at("spec.replicas").whole().unwrap_or(1));
    keys.set_some(
        "cores",
        container.at("resources.limits.cpu").millicores().map(|count| format!("{count}m")),
    );
    keys.set("discovery", DISCOVERY);
    keys.set(
        "stop.grace",
        seconds(objects.pod().key("terminationGracePeriodSeconds").whole().unwrap_or(30)),
    );
    keys.set_some(
        "stop.delay",
        pre_stop_ns(&container.at("lifecycle.preStop")).map(duration::format),
    );
    probes(container, keys);
    rollout(&objects.workload, keys);
    keys.set_some("zones", zones(&objects.pod()));
    keys.set("callers.policy", "random");
    if objects.services().into_iter().any(prefers_own_zone) {
        keys.set("callers.prefer_local", true);
    }
}

/// How long a hook sleeps, with the action `sleep` or with the command.
fn pre_stop_ns(hook: &Field<'_>) -> Option<u64> {
    let command = hook.at("exec.command");
    let parts = command.node.map_or(&[][..], Node::items).iter().filter_map(Node::text);
    let words = Vec::from_iter(
        parts.flat_map(|part| part.split([' ', ';', '&', '\n']).filter(|word| !word.is_empty())),
    );
    let sleeps =
        words.array_windows().filter(|[program, _]| program.rsplit('/').next() == Some("sleep"));
    let slept = sleeps.filter_map(|[_, time]| {
        scalar::duration_ns(time).or_else(|| scalar::duration_ns(&format!("{time}s")))
    });
    let stated = hook.at("sleep.seconds");
    let stated_ns =
        hook.label("sleep.seconds").and_then(|count| scalar::duration_ns(&format!("{count}s")));
    let ns = stated_ns.or(slept.reduce(u64::saturating_add));
    let place = if stated_ns.is_some() { &stated } else { &command };
    place.record("preStop sleep", ns.map(duration::format));
    ns
}

fn probes(container: &Field<'_>, keys: &mut Keys) {
    let delay = |probe: &Field<'_>| probe.key("initialDelaySeconds").whole().unwrap_or(0);
    let period = |probe: &Field<'_>| probe.key("periodSeconds").positive().unwrap_or(10);
    let failures = |probe: &Field<'_>| probe.key("failureThreshold").positive().unwrap_or(3);
    let startup = Some(container.key("startupProbe")).filter(Field::is_set);
    keys.set_some(
        "start_within",
        startup.as_ref().map(|probe| {
            seconds(
                delay(probe)
                    .saturating_add(period(probe).saturating_mul(failures(probe)))
                    .min(u32::MAX.into()),
            )
        }),
    );
    for name in ["readiness", "liveness"] {
        let probe = container.key(&format!("{name}Probe"));
        let key = |key: &str| format!("{name}.{key}");
        if !probe.is_set() {
            match &startup {
                // A pod is not ready before its startup probe has passed, and then stays ready.
                Some(startup) if name == "readiness" => {
                    keys.set(&key("after"), seconds(delay(startup)));
                    keys.set(&key("every"), seconds(period(startup)));
                    keys.set(&key("needs_worker"), false);
                }
                _ => keys.set(name, false),
            }
            continue;
        }
        // Without `after`, probes wait until the replica has started, as they do for a startup probe.
        keys.set_some(&key("after"), startup.is_none().then_some(seconds(delay(&probe))));
        keys.set(&key("every"), seconds(period(&probe)));
        keys.set(&key("timeout"), seconds(probe.key("timeoutSeconds").positive().unwrap_or(1)));
        keys.set(&key("failures"), failures(&probe));
        keys.set(&key("needs_worker"), !probe.key("tcpSocket").is_set());
        if name == "readiness" {
            keys.set(&key("successes"), probe.key("successThreshold").positive().unwrap_or(1));
        }
    }
}

fn rollout(workload: &Field<'_>, keys: &mut Keys) {
    let amount = |field: Field<'_>| {
        field.parse("a number or a percentage", |text| match text.parse::<u16>() {
            Ok(count) => Some(Value::from(i64::from(count))),
            Err(_) => decimal::share(text).ok().map(|_| text.into()),
        })
    };
    let (surge, unavailable): (Value, Value) = if workload.kind() == "StatefulSet" {
        (
            0.into(),
            amount(workload.at("spec.updateStrategy.rollingUpdate.maxUnavailable"))
                .unwrap_or(1.into()),
        )
    } else if workload.at("spec.strategy.type").choice(&["RollingUpdate", "Recreate"])
        == Some("Recreate")
    {
        (0.into(), "100%".into())
    } else {
        let pace = workload.at("spec.strategy.rollingUpdate");
        ["maxSurge", "maxUnavailable"]
            .map(|key| amount(pace.key(key)).unwrap_or("25%".into()))
            .into()
    };
    keys.set("rollout.surge", surge);
    keys.set("rollout.unavailable", unavailable);
    keys.set(
        "rollout.min_ready",
        seconds(workload.at("spec.minReadySeconds").whole().unwrap_or(0)),
    );
}

/// The number of zones to which a pod is restricted. The scheduler spreads other pods over all zones by default.
fn zones(pod: &Field<'_>) -> Option<i64> {
    let is_zone = |label: Option<&str>| label.is_some_and(|label| ZONE_LABELS.contains(&label));
    let required = |affinity: &str| {
        pod.at(&format!("affinity.{affinity}.requiredDuringSchedulingIgnoredDuringExecution"))
    };
    let selected = ZONE_LABELS
        .map(|label| pod.key("nodeSelector").key(label))
        .into_iter()
        .filter(|it| it.node.is_some());
    let together = required("podAffinity")
        .items()
        .into_iter()
        .filter(|term| is_zone(term.label("topologyKey")));
    let listed = || {
        // A node must match one term, and all expressions in it.
        let of_term = |term: Field<'_>| {
            let mut expressions = term.key("matchExpressions").items().into_iter();
            let zone = expressions
                .find(|it| is_zone(it.label("key")) && it.label("operator") == Some("In"))?;
            Some(Vec::from_iter(
                zone.key("values")
                    .items()
                    .iter()
                    .filter_map(|it| it.node?.text().map(String::from)),
            ))
        };
        let terms = required("nodeAffinity").key("nodeSelectorTerms");
        let names: Vec<_> = terms.items().into_iter().map(of_term).collect::<Option<_>>()?;
        let count = std::collections::BTreeSet::from_iter(names.concat()).len();
        (count > 0).then_some((terms, count as i64))
    };
    let found = selected.chain(together).next().map(|place| (place, 1)).or_else(listed);
    let count = found.as_ref().map(|(_, count)| *count);
    found
        .as_ref()
        .map_or(pod, |(place, _)| place)
        .record("allowed zones", count.map(|count| count.to_string()));
    count
}

fn prefers_own_zone(service: &Field<'_>) -> bool {
    let mode = service.at("metadata.annotations").key("service.kubernetes.io/topology-mode");
    let is_automatic = mode
        .choice(&["Auto", "auto", "Disabled", "disabled"])
        .is_some_and(|it| it.eq_ignore_ascii_case("auto"));
    let distribution = service.at("spec.trafficDistribution").choice(&[
        "PreferClose",
        "PreferSameZone",
        "PreferSameNode",
    ]);
    is_automatic || distribution.is_some()
}
