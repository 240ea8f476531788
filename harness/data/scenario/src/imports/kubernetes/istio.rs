//! Translates the VirtualService and the DestinationRule of a workload into the policy of its callers.
//!
//! Source: Istio's reference of these objects, and Envoy's documentation of the settings that Istio generates.

use super::Keys;
use super::field::Field;
use super::objects::Objects;

/// Istio's default for `retries.attempts`, which does not count the first try.
const RETRIES: i64 = 2;
const RETRY_ON: &str = "connect-failure,refused-stream,unavailable,cancelled";
/// Envoy's retry conditions, gRPC codes and status codes, each with the failures that it stands for.
const CONDITIONS: [(&[&str], &[&str]); 7] = [
    (&["5xx"], &["refused", "reset", "timeout", "overload", "error"]),
    (&["gateway-error"], &["refused", "reset", "timeout", "overload"]),
    (&["reset"], &["refused", "reset", "timeout"]),
    (&["connect-failure", "refused-stream", "reset-before-request"], &["refused"]),
    (&["503", "429", "resource-exhausted"], &["overload"]),
    (&["504", "deadline-exceeded"], &["timeout"]),
    (&["500", "internal"], &["error"]),
];

pub(super) fn translate(objects: &Objects<'_>, keys: &mut Keys) {
    let is_of_istio = |object: &Field<'_>| {
        object
            .label("apiVersion")
            .is_some_and(|version| version.starts_with("networking.istio.io/"))
    };
    if !objects.all.iter().any(is_of_istio) {
        return;
    }
    let services = objects.services();
    let is_own = |host: Option<&str>| {
        host.is_some_and(|host| services.iter().any(|service| has_host(service, host)))
    };
    let of_kind =
        |kind: &'static str| objects.all.iter().filter(move |object| object.kind() == kind);
    let routes = |object| own_routes(object, &is_own);
    let mut routers =
        Vec::from_iter(of_kind("VirtualService").filter(|object| !routes(object).is_empty()));
    // Sidecars do not use the routes of a gateway.
    if routers.iter().any(|object| is_for_sidecars(object)) {
        routers.retain(|object| is_for_sidecars(object));
    }
    // A route that sets nothing cannot contradict another one.
    if routers.iter().any(|object| routes(object).iter().any(has_policy)) {
        routers.retain(|object| routes(object).iter().any(has_policy));
    } else {
        routers.truncate(1);
    }
    let router = objects.only("VirtualService", routers);
    retries(router.and_then(|router| general_route(own_routes(&router, &is_own))).as_ref(), keys);
    keys.set("callers.policy", "two-choices");
    let rules = of_kind("DestinationRule").filter(|rule| is_own(rule.label("spec.host")));
    if let Some(rule) = objects.only("DestinationRule", rules.collect()) {
        let policy = traffic_policy(&rule);
        balancing(&policy("loadBalancer"), keys);
        pool(&policy("connectionPool"), services.iter().any(|service| is_http2(service)), keys);
        outliers(&policy("outlierDetection"), &policy("loadBalancer"), keys);
    }
}

/// `api`, `api.shop` and `api.shop.svc.cluster.local` all name the Service `api` in the namespace `shop`.
fn has_host(service: &Field<'_>, host: &str) -> bool {
    let mut labels = host.split('.');
    let has_name = labels.next() == service.label("metadata.name");
    let is_in_namespace = labels
        .next()
        .zip(service.label("metadata.namespace"))
        .is_none_or(|(one, other)| one == other);
    has_name && is_in_namespace && labels.next().is_none_or(|label| label == "svc")
}

fn is_for_sidecars(router: &Field<'_>) -> bool {
    let gateways = router.at("spec.gateways").items();
    gateways.is_empty()
        || gateways.iter().any(|gateway| gateway.node.and_then(|it| it.text()) == Some("mesh"))
}

fn own_routes<'a>(router: &Field<'a>, is_own: &dyn Fn(Option<&str>) -> bool) -> Vec<Field<'a>> {
    let mut routes = router.at("spec.http").items();
    routes.retain(|route| {
        route.key("route").items().iter().any(|to| is_own(to.label("destination.host")))
    });
    routes
}

fn has_policy(route: &Field<'_>) -> bool {
    ["timeout", "retries", "fault"].iter().any(|key| route.key(key).node.is_some())
}

/// The route of the requests that match no condition. Wrack cannot tell which requests the other routes get.
fn general_route(routes: Vec<Field<'_>>) -> Option<Field<'_>> {
    let policy = |route: &Field<'_>| {
        let paths = ["timeout", "retries.attempts", "retries.perTryTimeout", "retries.retryOn"];
        paths.map(|path| route.label(path).map(String::from))
    };
    let general = routes.iter().find(|route| route.key("match").node.is_none());
    if general.is_none()
        && let Some(other) = routes.iter().find(|route| policy(route) != policy(&routes[0]))
    {
        other.refuse(
            "has routes with different timeouts or retries, and none for all requests",
            "leave this file out, and give each step its policy with a reference",
        );
    }
    general.or(routes.first()).cloned()
}

fn retries(route: Option<&Field<'_>>, keys: &mut Keys) {
    let stated =
        route.filter(|route| route.key("retries").is_set()).map(|route| route.key("retries"));
    // `retries` without `attempts` turns them off.
    let retries = stated.as_ref().map_or(RETRIES, |it| it.key("attempts").whole().unwrap_or(0));
    keys.set("callers.attempts", retries + 1);
    keys.set_some("callers.total_timeout", route.and_then(|route| route.key("timeout").duration()));
    if let Some(fault) = route.map(|route| route.key("fault")).filter(|fault| fault.node.is_some())
    {
        fault.refuse(
            "injects faults, which Wrack does not translate",
            "leave this file out, and describe the fault with `errors` or `slow`",
        );
    }
    if retries == 0 {
        return;
    }
    let setting = |key: &str| stated.as_ref().map(|it| it.key(key));
    keys.set_some("callers.timeout", setting("perTryTimeout").and_then(|it| it.duration()));
    let is_list =
        |text: &str| text.chars().all(|it| it.is_ascii_alphanumeric() || "-_, ".contains(it));
    let conditions = setting("retryOn").and_then(|it| {
        it.parse("a list of conditions", |text| is_list(text).then(|| text.to_owned()))
    });
    let conditions =
        Vec::from_iter(conditions.as_deref().unwrap_or(RETRY_ON).split(',').map(str::trim));
    let matching =
        CONDITIONS.iter().filter(|(names, _)| names.iter().any(|name| conditions.contains(name)));
    let failures = std::collections::BTreeSet::from_iter(
        matching.flat_map(|(_, failures)| *failures).copied(),
    );
    keys.set("callers.retry_on", Vec::from_iter(failures));
    match setting("backoff").and_then(|it| it.duration()) {
        Some(backoff) => keys.set("callers.backoff", backoff),
        None => {
            keys.set("callers.backoff", "25ms");
            keys.set("callers.backoff_max", "250ms");
        }
    }
    keys.set("callers.jitter", "100%");
}

/// Looks up a part of a rule's policy. The settings of its only port or subset replace the general ones.
fn traffic_policy<'a>(rule: &Field<'a>) -> impl Fn(&str) -> Field<'a> + use<'a> {
    let only = |list: Field<'a>| <[_; 1]>::try_from(list.items()).ok().map(|[only]| only);
    let general = rule.at("spec.trafficPolicy");
    let of_subset = only(rule.at("spec.subsets")).map(|subset| subset.key("trafficPolicy"));
    let specific = [of_subset, only(general.key("portLevelSettings"))];
    move |key| {
        specific
            .iter()
            .flatten()
            .map(|policy| policy.key(key))
            .find(|it| it.node.is_some())
            .unwrap_or(general.key(key))
    }
}

fn balancing(balancer: &Field<'_>, keys: &mut Keys) {
    let simple = balancer.key("simple").choice(&[
        "UNSPECIFIED",
        "LEAST_REQUEST",
        "LEAST_CONN",
        "ROUND_ROBIN",
        "RANDOM",
        "PASSTHROUGH",
    ]);
    match simple {
        _ if balancer.key("consistentHash").is_set() => keys.set("callers.policy", "hash"),
        Some("ROUND_ROBIN") => keys.set("callers.policy", "round-robin"),
        Some("RANDOM" | "PASSTHROUGH") => keys.set("callers.policy", "random"),
        _ => {}
    }
}

/// Istio takes the protocol of a port from its `appProtocol` or from the start of its name.
fn is_http2(service: &Field<'_>) -> bool {
    let ports = service.at("spec.ports").items();
    let mut protocols =
        ports.iter().filter_map(|port| port.label("appProtocol").or(port.label("name")));
    protocols.any(|protocol| {
        ["grpc", "http2", "kubernetes.io/h2c"]
            .iter()
            .any(|start| protocol.to_lowercase().starts_with(start))
    })
}

/// With HTTP/1.1, each request needs a connection, and waits for one. With HTTP/2, requests share a connection.
fn pool(pool: &Field<'_>, is_http2: bool, keys: &mut Keys) {
    let is_upgraded =
        pool.at("http.h2UpgradePolicy").choice(&["DEFAULT", "DO_NOT_UPGRADE", "UPGRADE"])
            == Some("UPGRADE");
    let requests = pool.at("http.http2MaxRequests").positive();
    let connections =
        pool.at("tcp.maxConnections").positive().filter(|_| !is_http2 && !is_upgraded);
    let pending = pool.at("http.http1MaxPendingRequests").positive();
    let is_limit = |count: &i64| *count <= 100_000;
    match connections
        .filter(|connections| requests.is_none_or(|requests| *connections <= requests))
        .filter(is_limit)
    {
        Some(connections) => {
            keys.set("callers.limit", connections);
            keys.set("callers.waiters", pending.unwrap_or(i64::MAX).min(i32::MAX.into()));
        }
        None => keys.set_some("callers.limit", requests.filter(is_limit)),
    }
}

fn outliers(detection: &Field<'_>, balancer: &Field<'_>, keys: &mut Keys) {
    if !detection.is_set() {
        return;
    }
    // Istio balances by locality only if it can detect unhealthy hosts.
    keys.set(
        "callers.prefer_local",
        balancer.at("localityLbSetting.enabled").choice(&["true", "false"]) != Some("false"),
    );
    let errors = detection.key("consecutive5xxErrors").whole().unwrap_or(5);
    let others =
        ["consecutiveGatewayErrors", "consecutiveErrors"].map(|key| detection.key(key).positive());
    let Some(failures) = others.into_iter().flatten().chain((errors > 0).then_some(errors)).min()
    else {
        return;
    };
    keys.set("callers.eject.failures", failures);
    keys.set("callers.eject.trial", false);
    // An error response is a 500, which is no gateway error.
    keys.set("callers.eject.errors", errors > 0);
    keys.set(
        "callers.eject.for",
        detection.key("baseEjectionTime").duration().unwrap_or("30s".into()),
    );
    keys.set(
        "callers.eject.at_most",
        format!("{}%", detection.key("maxEjectionPercent").positive().unwrap_or(10)),
    );
}
