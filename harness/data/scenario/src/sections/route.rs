//! `[[route]]`: the distance between regions.

use wrack_history::catalogue::{ParameterInfo, ParameterKind};
use wrack_history::region::{Region, Regions};

use crate::fields::Fields;
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::scenario::Route;
use crate::scope::Scope;
use crate::target::is_fixed;

pub(crate) const BETWEEN: ParameterInfo = ParameterInfo::required(
    "between",
    ParameterKind::Target,
    "The regions, nodes or clients at one end.",
);
pub(crate) const AND: ParameterInfo =
    ParameterInfo::required("and", ParameterKind::Target, "Those at the other end.");
pub(crate) const LATENCY: ParameterInfo = ParameterInfo::required(
    "latency",
    ParameterKind::Delay,
    "What each message takes in addition, in either direction: half of the round trip.",
);
const KEYS: &[ParameterInfo] = &[BETWEEN, AND, LATENCY];

pub(crate) const SECTION: Key = Key::optional(
    "route",
    Form::List(&Form::Table(&Table::of_parameters(KEYS))),
    "The distance between members that are far apart.",
);

pub(crate) fn read(root: &mut Fields, scope: &Scope) -> Vec<Route> {
    let sections = root.list(SECTION.name);
    let count = sections.len();
    let Some(span) = sections.last().map(|fields| fields.span.clone()) else { return Vec::new() };
    let routes: Vec<Route> =
        sections.into_iter().filter_map(|fields| route(fields, scope)).collect();
    if routes.len() == count
        && !scope.are_regions_incomplete
        && let Some([one, other]) = forgotten(&routes, &scope.regions)
    {
        let title = format!("no route connects `{}` and `{}`", one.name, other.name);
        let mistake = ParseError::new(span, title, "other regions have routes");
        root.report(
            mistake
                .help("add a `[[route]]` between them; if they are close, use `latency = \"0ms\"`"),
        );
    }
    routes
}

/// Two regions that exchange messages and have no route, although other regions have one. They would be a shortcut.
fn forgotten<'r>(routes: &[Route], regions: &'r Regions) -> Option<[&'r Region; 2]> {
    let mut has_any = false;
    let mut missing = None;
    for (index, one) in regions.iter().enumerate() {
        for other in regions.iter().skip(index + 1) {
            let Some((from, to)) = one.members().next().zip(other.members().next()) else {
                continue;
            };
            if routes.iter().any(|route| route.connects(from, to)) {
                has_any = true;
            } else if !one.nodes.is_empty() || !other.nodes.is_empty() {
                missing.get_or_insert([one, other]);
            }
        }
    }
    missing.filter(|_| has_any)
}

fn route(mut fields: Fields, scope: &Scope) -> Option<Route> {
    let settings = parameters::read(&mut fields, KEYS, scope).settings;
    let [between, and] = [BETWEEN.name, AND.name].map(|key| {
        let end = settings.target(key)?;
        if !is_fixed(&end) {
            let title = "the ends of a route do not change";
            let mistake = ParseError::new(fields.place_of(key), title, "not fixed");
            fields.report(mistake.help("name the nodes or clients: `[\"n1\", \"client-2\"]`"));
        }
        is_fixed(&end).then_some(end)
    });
    fields.finish();
    Some(Route { ends: [between?, and?], latency: settings.delay(LATENCY.name)? })
}

#[cfg(test)]
mod tests {
    use wrack_history::Target;

    use crate::testing::{catalogue, read_good};
    use crate::{Remarks, read, write};

    const ROUTE: &str =
        "[[route]]\nbetween = \"n1\"\nand = [\"n2\", \"client-1\"]\nlatency = \"40ms..50ms\"";

    #[test]
    fn a_route_is_read_and_written() {
        let scenario = read_good(ROUTE);
        assert_eq!(scenario.routes[0].ends[0], Target::Node("n1".into()));
        let text = write(&scenario, &catalogue(), &Remarks::default());
        assert_eq!(read("a.toml", &text, &catalogue()).unwrap().routes, scenario.routes);
        let by_role = text.replace("between = \"n1\"", "between = { role = \"leader\" }");
        let mistake = read("a.toml", &by_role, &catalogue()).unwrap_err().to_string();
        assert!(mistake.contains("the ends of a route do not change"), "{mistake}");
    }
}
