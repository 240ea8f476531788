//! The promises that the structure of an architecture implies, whether or not its file makes them.

use std::collections::BTreeSet;

use toml::Value;
use wrack_architecture::{
    Architecture, Change, DataId, Flows, PartKind, PublicEndpoint, Shape, Trigger,
};
use wrack_guarantees::Code;

use crate::keys::{self, Path, Setting};
use crate::subject::Subject;

/// One setting for each promise that an endpoint can make, and does not make or turn off.
pub fn implied(subject: &Subject) -> Vec<Setting> {
    let architecture = subject.architecture();
    let mut groups = Vec::new();
    for (name, _) in subject.endpoint_rates() {
        let endpoint = architecture.endpoint(name).expect("the mix has only endpoints");
        for (promise, code, mut data) in of_endpoint(architecture, endpoint) {
            let is_promised = |data: &DataId| {
                endpoint.promises.iter().any(|one| one.code == code && one.data == *data)
            };
            if code == Code::Saga && endpoint.promises.iter().any(|one| one.code == code) {
                continue;
            }
            data.retain(|data| !is_promised(data));
            if data.is_empty() {
                continue;
            }
            let names = data.iter().map(|data| architecture.data_name(*data).as_str().into());
            let names = Vec::from_iter(names);
            let settings = owners(subject, name).into_iter().map(|owner| {
                let path = keys::below(&owner, ["promises", promise]);
                // A list gets further entries. `true` needs none, and `false` turns the promise off.
                let listed = match keys::get(&subject.keys, &path) {
                    Some(written) => written.as_array()?.clone(),
                    None => Vec::new(),
                };
                Some(Setting { path, value: Value::Array([listed, names.clone()].concat()) })
            });
            groups.extend(settings.collect::<Option<Vec<_>>>());
        }
    }
    groups.extend(fencing(subject).map(|setting| vec![setting]));
    subject.accepted(&groups)
}

/// The tables of the services that serve a public endpoint, directly or behind balancers.
fn owners(subject: &Subject, endpoint: &str) -> BTreeSet<Path> {
    let route = &subject.routes[endpoint];
    let is_balancer = |name: &str| matches!(subject.part(name).kind, PartKind::Balancer(_));
    let forwarded =
        route.hops.iter().filter(|hop| route.chain(hop).all(|hop| is_balancer(&hop.caller)));
    let entries = route.parts().into_iter().filter(|part| route.is_entry(part));
    let services =
        entries.chain(forwarded.map(|hop| &hop.callee)).filter(|part| !is_balancer(part));
    services.map(|service| keys::of_endpoint(&subject.keys, service, endpoint)).collect()
}

/// Each promise's name and code, with the data that it is about.
fn of_endpoint(
    architecture: &Architecture,
    endpoint: &PublicEndpoint,
) -> Vec<(&'static str, Code, Vec<DataId>)> {
    let part = |change: &Change| architecture.part(change.data.part);
    let shape = |change: &Change| architecture.table(change.data).shape;
    let is_external = |change: &Change| matches!(part(change).kind, PartKind::External { .. });
    let is_store = |change: &Change| part(change).store().is_some();
    let is_leaderless = |change: &Change| part(change).store().is_some_and(|it| it.is_leaderless());
    let has_effects =
        |change: &Change| is_external(change) || is_store(change) && !is_leaderless(change);
    // A consumer that is late overwrites newer values, which would look like lost writes.
    let has_late_writers = |change: &Change| {
        let mut all = architecture.endpoints.iter().filter_map(|one| one.change_of(change.data));
        shape(change) == Shape::Register && all.any(|other| other.is_async)
    };
    let source = endpoint.first_store(&architecture.parts);
    let changes = changes_of_every_request(architecture, endpoint);
    let select = |is_meant: &dyn Fn(&Change) -> bool| {
        Vec::from_iter(changes.iter().filter(|change| is_meant(change)).map(|change| change.data))
    };
    // Writing a register twice does no harm.
    let once = select(&|change| {
        has_effects(change)
            && !change.is_repeated
            && (is_external(change) || shape(change) != Shape::Register)
    });
    let stored = select(&|change| {
        is_store(change) && change.is_certain && !change.is_async && !has_late_writers(change)
    });
    let later = select(&|change| has_effects(change) && change.is_certain && change.is_async);
    // `no-missing-effects` compares later effects with the first store, if there is one.
    let mut together = select(&|change| {
        let is_compared = !change.is_async || source.is_none();
        (is_store(change) || is_external(change))
            && change.is_certain
            && is_compared
            && change.amount != 0
    });
    if together.len() < 2 || together == later {
        together.clear();
    }
    let copies = select(&|change| {
        let is_register = |data: DataId| architecture.table(data).shape == Shape::Register;
        has_late_writers(change)
            && is_store(change)
            && change.is_certain
            && change.is_async
            && source.is_some_and(is_register)
    });
    let limited = select(&|change| {
        shape(change) == Shape::Counter
            && change.amount < 0
            && has_lower_bound(architecture, change.data)
    });
    vec![
        ("no-duplicate-effects", Code::Dup, once),
        ("no-lost-writes", Code::Lost, stored),
        ("no-missing-effects", Code::Miss, later),
        ("all-or-nothing", Code::Saga, together),
        ("no-drift", Code::Drift, copies),
        ("no-oversell", Code::Over, limited),
        ("convergence", Code::Conv, select(&is_leaderless)),
    ]
}

/// The changes of an endpoint. Those of optional steps are not certain, because a request may do without them.
fn changes_of_every_request(architecture: &Architecture, endpoint: &PublicEndpoint) -> Vec<Change> {
    let mut parts = architecture.parts.clone();
    for part in &mut parts {
        let PartKind::Service(service) = &mut part.kind else { continue };
        for step in service.endpoints.iter_mut().flat_map(|endpoint| &mut endpoint.steps) {
            step.for_each_step_mut(&mut |step| {
                if step.is_optional {
                    step.share_per_million = 0;
                }
            });
        }
    }
    let flow = Flows::new(&parts).of_any_callee(&architecture.entries, &endpoint.name);
    flow.expect("there is no cycle").changes
}

/// Whether any step checks that enough is left.
fn has_lower_bound(architecture: &Architecture, data: DataId) -> bool {
    let mut is_checked = false;
    for service in architecture.parts.iter().filter_map(|part| part.service()) {
        service.for_each_call(&mut |call| {
            is_checked |= call.data == Some(data) && call.rules.bounds.at_least.is_some();
        });
    }
    is_checked
}

/// A service has a lease so that only one replica makes changes at a time.
fn fencing(subject: &Subject) -> impl Iterator<Item = Setting> {
    let leased = subject.parts().filter_map(|part| Some((part, part.service()?)));
    let leased = leased.filter(|(_, service)| service.lease.is_some());
    let settings = leased.flat_map(|(part, service)| {
        let background = service.endpoints.iter().filter(|one| one.trigger != Trigger::Request);
        let owners = background.map(|one| keys::of_endpoint(&subject.keys, &part.name, &one.name));
        owners.map(|owner| Setting::at(&owner, "promises.fencing", true))
    });
    settings.filter(|setting| !subject.has(&setting.path))
}
