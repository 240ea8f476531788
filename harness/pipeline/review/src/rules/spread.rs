//! Finds the endpoints that suffer from a part that they do not need, and what they share with the requests that do need it.

use wrack_history::SmolStr;
use wrack_reports::review::{Failure, Resource, Weakness};

use super::{Rules, SUFFERS};
use crate::observation::Observation;
use crate::routes::{Hop, Route};

/// A part that hangs spreads its failure if it costs this much more than a part that returns errors, in millionths.
const COSTLIER: u64 = 300_000;

pub(super) fn victims(
    rules: &Rules<'_>,
    failure: &Failure,
    part: &SmolStr,
    seen: &Observation,
) -> Vec<(Weakness, SmolStr)> {
    let with_errors = match failure {
        Failure::Errors { .. } => Some(seen),
        _ => rules.results.get(&Failure::Errors { part: part.clone() }),
    };
    let mut victims = Vec::new();
    for endpoint in rules.suffering(seen, |served| served.during, SUFFERS) {
        let route = &rules.subject.routes[endpoint];
        let share = |seen: &Observation| seen.served(endpoint).during.bad_per_million();
        let share_with_errors = with_errors.map(share);
        // Only some requests may need the part, such as those that miss a cache.
        let is_costlier = share_with_errors.is_some_and(|errors| share(seen) >= errors + COSTLIER);
        let is_elsewhere = |resource: &Resource| match resource {
            Resource::Pool { callee, .. } | Resource::Breaker { callee, .. } => callee != part,
            resource => resource.owner() != part,
        };
        let on_the_way =
            seen.exhausted.iter().filter(|one| is_elsewhere(one) && is_needed(route, one));
        let shared = deepest_of([route], on_the_way);
        if route.needs(part) && !(is_costlier && shared.is_some()) {
            continue;
        }
        // A cache that only hangs fills a caller's workers as any other part does.
        let is_about_cache = share_with_errors >= Some(SUFFERS) || shared.is_none();
        let weakness = if rules.is_cache(part) && is_about_cache && !route.needs(part) {
            Weakness::RequiredCache { cache: part.clone() }
        } else {
            let resource = shared.or_else(|| optional_call(route, part));
            Weakness::Spreads {
                resource: resource.unwrap_or(Resource::Unknown { part: part.clone() }),
            }
        };
        victims.push((weakness, endpoint.clone()));
    }
    victims
}

/// The exhausted resource on the way of some requests that is farthest from their users. It is the reason for the exhaustion of
/// those before it. Breakers and health checks only react to the others, and so come last.
pub(crate) fn deepest_of<'a>(
    routes: impl IntoIterator<Item = &'a Route> + Clone,
    exhausted: impl IntoIterator<Item = &'a Resource>,
) -> Option<Resource> {
    let ranked = exhausted.into_iter().filter_map(|resource| {
        let depths = routes.clone().into_iter().filter_map(|route| depth(route, resource));
        Some((resource.is_capacity(), depths.max()?, resource))
    });
    ranked.max().map(|(.., resource)| resource.clone())
}

/// How far from the user a request meets a resource, if it does. A callee lies deeper than the call to it.
fn depth(route: &Route, resource: &Resource) -> Option<usize> {
    let is_of_callee = matches!(
        resource,
        Resource::Workers { .. } | Resource::Cpu { .. } | Resource::RateLimit { .. }
    );
    let hops = route.hops.iter().filter(|hop| uses(hop, resource));
    let depths = hops.map(|hop| 2 * route.chain(hop).count() + usize::from(is_of_callee));
    depths.max().or((is_of_callee && route.is_entry(resource.owner())).then_some(0))
}

fn is_needed(route: &Route, resource: &Resource) -> bool {
    depth(route, resource) == Some(0)
        || route.hops.iter().any(|hop| hop.is_needed && uses(hop, resource))
}

fn uses(hop: &Hop, resource: &Resource) -> bool {
    match resource {
        Resource::Pool { caller, callee } | Resource::Breaker { caller, callee } => {
            hop.caller == *caller && hop.callee == *callee
        }
        resource => hop.callee == *resource.owner(),
    }
}

/// The first call on the way to a part that the request could do without.
fn optional_call(route: &Route, part: &str) -> Option<Resource> {
    let first = route.chain(route.hops_to(part).next()?).filter(|hop| !hop.is_needed).last()?;
    Some(Resource::OptionalCall { callee: first.callee.clone() })
}
