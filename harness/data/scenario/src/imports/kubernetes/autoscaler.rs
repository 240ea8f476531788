//! Translates the HorizontalPodAutoscaler or the KEDA ScaledObject of a workload.

use super::Keys;
use super::field::{Field, seconds};
use super::objects::Objects;

/// For KEDA's scalers of queues: the field with the backlog for each replica, and its default.
const QUEUE_SCALERS: [(&str, &str, i64); 9] = [
    ("aws-sqs-queue", "queueLength", 5),
    ("azure-queue", "queueLength", 5),
    ("azure-servicebus", "messageCount", 5),
    ("gcp-pubsub", "value", 10),
    ("kafka", "lagThreshold", 10),
    ("nats-jetstream", "lagThreshold", 10),
    ("rabbitmq", "value", 20),
    ("redis", "listLength", 5),
    ("redis-streams", "pendingEntriesCount", 5),
];
/// The target of a HorizontalPodAutoscaler without metrics.
const CPU_PERCENT: i64 = 80;

/// What an autoscaler asks for. A signal that Wrack does not model is missing.
#[derive(Default)]
struct Targets {
    millicores: Option<u64>,
    backlog: Option<i64>,
}

pub(super) fn translate(objects: &Objects<'_>, keys: &mut Keys) {
    let workload = &objects.workload;
    let is_own = |scaler: &&Field<'_>| {
        let kind = scaler.label("spec.scaleTargetRef.kind").unwrap_or("Deployment");
        scaler.label("spec.scaleTargetRef.name") == workload.label("metadata.name")
            && kind == workload.kind()
    };
    let [keda, plain] = ["ScaledObject", "HorizontalPodAutoscaler"]
        .map(|kind| objects.only(kind, objects.beside(kind).filter(is_own).collect()));
    let (min, max, behaviour, targets) = match (keda, plain) {
        (Some(keda), _) => (
            keda.at("spec.minReplicaCount").positive(),
            keda.at("spec.maxReplicaCount").positive().unwrap_or(100),
            keda.at("spec.advanced.horizontalPodAutoscalerConfig.behavior"),
            of_keda(&keda, objects),
        ),
        (None, Some(plain)) => (
            plain.at("spec.minReplicas").positive(),
            plain.at("spec.maxReplicas").positive().unwrap_or(1),
            plain.at("spec.behavior"),
            of_plain(&plain, objects),
        ),
        (None, None) => return,
    };
    let min = min.unwrap_or(1);
    let max = max.max(min);
    keys.set("replicas", workload.at("spec.replicas").whole().unwrap_or(1).clamp(min, max));
    keys.set("min_replicas", min);
    keys.set("max_replicas", max);
    if min == max || targets.millicores.is_none() && targets.backlog.is_none() {
        return;
    }
    keys.set_some("autoscale.cores", targets.millicores.map(|count| format!("{count}m")));
    keys.set_some("autoscale.backlog", targets.backlog);
    keys.set_some(
        "autoscale.scale_in_after",
        behaviour.at("scaleDown.stabilizationWindowSeconds").whole().map(seconds),
    );
}

/// A percentage of what these containers request, which defaults to their limits. Without either, Kubernetes cannot scale on CPU.
/// Only the container that serves requests is taken to use any.
fn of_requests(percent: i64, containers: &[Field<'_>]) -> Option<u64> {
    let requested = |container: &Field<'_>| {
        let [request, limit] = ["requests", "limits"]
            .map(|key| container.at(&format!("resources.{key}.cpu")).millicores());
        request.or(limit)
    };
    let millicores: u64 = containers.iter().map(requested).sum::<Option<_>>()?;
    Some((millicores.saturating_mul(percent.unsigned_abs()) / 100).max(1))
}

/// A percentage of what the whole pod requests, with its sidecars.
fn of_request(percent: i64, objects: &Objects<'_>) -> Option<u64> {
    let own = objects.container.label("name");
    let pod = objects.pod();
    let native = pod
        .key("initContainers")
        .items()
        .into_iter()
        .filter(|it| it.label("restartPolicy") == Some("Always"));
    let sidecars = pod
        .key("containers")
        .items()
        .into_iter()
        .filter(|it| it.label("name") != own)
        .chain(native);
    let sidecars = sidecars.map(|it| it.named(it.label("name").unwrap_or_default()));
    of_requests(percent, &Vec::from_iter([objects.container.clone()].into_iter().chain(sidecars)))
}

fn of_plain(scaler: &Field<'_>, objects: &Objects<'_>) -> Targets {
    let metrics = scaler.at("spec.metrics").items();
    if metrics.is_empty() {
        let percent =
            scaler.at("spec.targetCPUUtilizationPercentage").positive().unwrap_or(CPU_PERCENT);
        return Targets { millicores: of_request(percent, objects), backlog: None };
    }
    let mut resources =
        metrics.iter().flat_map(|metric| [metric.key("resource"), metric.key("containerResource")]);
    let millicores =
        resources.find(|resource| resource.label("name") == Some("cpu")).and_then(|cpu| {
            let percent = cpu
                .at("target.averageUtilization")
                .positive()
                .or(cpu.key("targetAverageUtilization").positive());
            percent.map_or_else(
                || cpu.at("target.averageValue").millicores(),
                |percent| match cpu.label("container") {
                    Some(_) => of_requests(percent, std::slice::from_ref(&objects.container)),
                    None => of_request(percent, objects),
                },
            )
        });
    Targets { millicores, backlog: None }
}

fn of_keda(scaler: &Field<'_>, objects: &Objects<'_>) -> Targets {
    let mut targets = Targets::default();
    for trigger in scaler.at("spec.triggers").items() {
        let settings = trigger.key("metadata");
        let kind = trigger.label("type").unwrap_or_default();
        let is_rate = matches!(settings.label("mode"), Some(mode) if !["QueueLength", "SubscriptionSize", "NumUndeliveredMessages"].contains(&mode));
        if kind == "cpu"
            && trigger.label("metricType").or(settings.label("type")) == Some("AverageValue")
        {
            targets.millicores = settings.key("value").millicores();
        } else if kind == "cpu" {
            targets.millicores =
                settings.key("value").positive().and_then(|percent| of_request(percent, objects));
        } else if let Some((_, key, default)) =
            QUEUE_SCALERS.iter().find(|(name, ..)| *name == kind && !is_rate)
        {
            let stated =
                settings.key(key).positive().or_else(|| settings.key("queueLength").positive());
            targets.backlog = Some(stated.unwrap_or(*default));
        }
    }
    targets
}
