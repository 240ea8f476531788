//! `[regions.NAME]`: where the nodes and clients are.

use std::borrow::Cow;
use std::collections::BTreeMap;

use wrack_history::catalogue::{DefaultSetting, FaultInfo};
use wrack_history::region::{Region, Regions};
use wrack_history::{Setting, Settings, SmolStr, Target};

use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::scope::{Scope, client_number};
use crate::sections::architecture::zones;
use crate::suggestion::quoted;
use crate::{target, value};

const CLIENTS_MAX: i64 = u16::MAX as i64;

pub(crate) const NODES: Key = Key::optional("nodes", form::TEXTS, "The nodes in this region.");
pub(crate) const CLIENTS: Key = Key::optional(
    "clients",
    Form::AnyOf(&[Form::Whole(0, CLIENTS_MAX), form::TEXTS]),
    "A number of clients, or their names. By default, an equal share of the remaining clients.",
);
pub(crate) const SECTION: Key = Key::optional(
    "regions",
    Form::Map(&Form::Table(&Table::of(&[NODES, CLIENTS]))),
    "Where the nodes and clients are. Routes, faults and SLOs can name a region.",
);

/// The regions with their nodes, unchecked. A parameter of the design can name a region, but the nodes can be checked only
/// after the design has been read.
pub(crate) fn outline(root: &mut Fields) -> Regions {
    let table = root.get(SECTION.name).and_then(|item| item.get_ref().as_table());
    let mut regions = Vec::new();
    for (name, item) in table.into_iter().flatten() {
        let nodes = item.get_ref().get(NODES.name).map_or(&[][..], one_or_many);
        regions.push(Region {
            name: SmolStr::new(name.get_ref()),
            nodes: nodes.iter().filter_map(|node| value::name(node).ok()).collect(),
            clients: Vec::new(),
        });
    }
    Regions(regions)
}

/// Reads the regions into `scope`. Every node and client ends up in exactly one region. Returns the regions that state no
/// `clients`.
pub(crate) fn read(root: &mut Fields, scope: &mut Scope) -> Vec<SmolStr> {
    scope.regions = Regions::default();
    if !scope.has_architecture {
        root.refuse(
            zones::ZONES.name,
            "applies only to an architecture: place the nodes of a design with `[regions.NAME]`",
        );
    }
    if let Some((architecture, count)) =
        scope.architecture.as_ref().and_then(|it| Some((it, it.zones?)))
    {
        root.refuse(SECTION.name, "cannot be combined with `zones`");
        scope.regions = zones::regions(architecture, count);
        return Vec::new();
    }
    // The zones of an architecture with a mistake are unknown.
    if root.get(zones::ZONES.name).is_some() {
        root.get(SECTION.name);
        scope.are_regions_incomplete = true;
        return Vec::new();
    }
    let mistakes_before = root.findings.count();
    let mut section = root.section(SECTION.name);
    let mut placed = Placed::new();
    let mut drafts = Vec::new();
    for (name, span, item) in section.entries() {
        let is_named_well = section.accept(check_name(name, span, scope)).is_some();
        let fields = Fields::of(item, section.path_of(name), section.findings);
        let draft = draft(name, fields, &mut placed, scope);
        drafts.extend(is_named_well.then_some(draft));
    }
    if !drafts.is_empty() && root.findings.count() == mistakes_before {
        section.accept(check_nodes(&placed, drafts[0].span.clone(), scope));
        if let Some(clients) = scope.clients {
            section.accept(place_clients(&mut drafts, &placed, clients));
        }
    }
    scope.are_regions_incomplete = root.findings.count() > mistakes_before;
    let sharing = drafts.iter().filter(|draft| draft.further_clients.is_none());
    let sharing = sharing.map(|draft| draft.region.name.clone()).collect();
    scope.regions = Regions(drafts.into_iter().map(|draft| draft.region).collect());
    sharing
}

/// The number of regions that share all clients evenly; 1 if there are none, or if a region asks for clients of its own.
pub(crate) fn count_sharing_all_clients(root: &mut Fields) -> u32 {
    let table = root.get(SECTION.name).and_then(|item| item.get_ref().as_table());
    let mut count = 0;
    for (_, region) in table.into_iter().flatten() {
        match region.get_ref().get(CLIENTS.name) {
            None => count += 1,
            Some(clients) if value::whole(clients, 0, 0).is_ok() => {}
            Some(_) => return 1,
        }
    }
    count.max(1)
}

/// The members that regions list by name, and where they do so.
type Placed = BTreeMap<SmolStr, Span>;

/// A region that has only the clients that it lists by name.
struct Draft {
    region: Region,
    /// The number of further clients; `None` for an equal share of the remaining clients.
    further_clients: Option<usize>,
    /// The position of `clients`, or of the section.
    span: Span,
}

fn draft(name: &str, mut fields: Fields, placed: &mut Placed, scope: &Scope) -> Draft {
    let mut region = Region { name: name.into(), ..Region::default() };
    for item in fields.get(NODES.name).map_or(&[][..], one_or_many) {
        let nodes = target::named(item, &fields.path_of(NODES.name), fields.findings, scope);
        for node in nodes.into_iter().flatten() {
            let checked = scope.node(&node, item.span()).and_then(|()| place(node, item, placed));
            region.nodes.extend(fields.accept(checked));
        }
    }
    let mut further_clients = None;
    if let Some(item) = fields.get(CLIENTS.name) {
        further_clients = Some(0);
        if item.get_ref().is_integer() {
            let count = fields.keep(CLIENTS.name, value::whole(item, 0, CLIENTS_MAX));
            further_clients = count.map(|count| count as usize);
        } else {
            for client in one_or_many(item) {
                let index = value::name(client).and_then(|name| scope.client(&name, client.span()));
                let checked = index.and_then(|index| place(client_name(index), client, placed));
                region.clients.extend(fields.accept(checked));
            }
        }
    }
    let span = fields.place_of(CLIENTS.name);
    fields.finish();
    Draft { region, further_clients, span }
}

fn one_or_many<'a>(item: &'a Item<'a>) -> &'a [Item<'a>] {
    match item.get_ref().as_array() {
        Some(items) => items,
        None => std::slice::from_ref(item),
    }
}

fn client_name(index: u32) -> SmolStr {
    format!("client-{}", index + 1).into()
}

fn place(member: SmolStr, item: &Item, placed: &mut Placed) -> Result<SmolStr, ParseError> {
    let Some(first) = placed.insert(member.clone(), item.span()) else { return Ok(member) };
    let title = format!("`{member}` is placed twice");
    let mistake = ParseError::new(item.span(), title, "remove one of the two");
    Err(mistake.related(first, "already placed here"))
}

fn check_name(name: &str, span: Span, scope: &Scope) -> Result<(), ParseError> {
    let is_plain = |letter: char| letter.is_alphanumeric() || matches!(letter, '-' | '_');
    if name.is_empty() || !name.chars().all(is_plain) {
        let title = "the name of a region consists of letters, digits, `-` and `_`";
        return Err(ParseError::new(span, title, "use a name such as `eu-west`"));
    }
    let is_node = scope.nodes.iter().flatten().any(|node| node == name);
    if is_node || client_number(name).is_some() || scope.nodes_of(name).is_some() {
        let title = format!("`{name}` is already the name of a node or client");
        let mistake = ParseError::new(span, title, "would be ambiguous as a target");
        return Err(mistake.help("give the region another name, such as `eu-west`"));
    }
    Ok(())
}

/// A node outside of all regions would be close to every region, which no real node is.
fn check_nodes(placed: &Placed, span: Span, scope: &Scope) -> Result<(), ParseError> {
    let of_variants = scope.resized.iter().flat_map(|variant| &variant.nodes);
    let nodes = scope.nodes.iter().flatten().chain(of_variants);
    let mut missing: Vec<&str> =
        nodes.filter(|node| !placed.contains_key(*node)).map(SmolStr::as_str).collect();
    if missing.is_empty() {
        return Ok(());
    }
    missing.sort_unstable();
    missing.dedup();
    let title = format!("no region contains {}", quoted(&missing));
    let mistake = ParseError::new(span, title, "with regions, every node needs one");
    Err(mistake.help("add each node to the `nodes` of its region"))
}

/// Hands out the clients that no region lists: first to regions that ask for a number, then in turn to regions without `clients`.
fn place_clients(drafts: &mut [Draft], placed: &Placed, clients: u32) -> Result<(), ParseError> {
    let size = |draft: &Draft| draft.region.clients.len() + draft.further_clients.unwrap_or(0);
    let stated: usize = drafts.iter().map(size).sum();
    let open: Vec<usize> =
        (0..drafts.len()).filter(|index| drafts[*index].further_clients.is_none()).collect();
    let mut free = (0..clients).map(client_name).filter(|name| !placed.contains_key(name));
    for draft in drafts.iter_mut() {
        draft.region.clients.extend(free.by_ref().take(draft.further_clients.unwrap_or(0)));
    }
    for (client, index) in free.zip(open.iter().cycle()) {
        drafts[*index].region.clients.push(client);
    }
    if stated == clients as usize || stated < clients as usize && !open.is_empty() {
        return Ok(());
    }
    let last = drafts.iter().rfind(|draft| draft.further_clients.is_some());
    let span = last.expect("a region states its clients").span.clone();
    let title = format!("the regions have {stated} clients, but the workload has {clients}");
    let mistake = ParseError::new(span, title, "does not add up");
    Err(mistake.help(format!("set `clients = {stated}` in `[workload]`, or change the regions")))
}

/// The scope in which a region's name stands for its nodes only.
pub(crate) fn nodes_only<'s, 'a>(scope: &'s Scope<'a>) -> Cow<'s, Scope<'a>> {
    narrowed(scope, |region| region.clients.clear())
}

/// The scope for the targets of a fault. A network fault hits everything in a region, a load surge its clients, and any other
/// fault its nodes.
pub(crate) fn for_fault<'s, 'a>(fault: &FaultInfo, scope: &'s Scope<'a>) -> Cow<'s, Scope<'a>> {
    let parameters = || fault.parameters.iter();
    if parameters().any(|parameter| matches!(parameter.name, "towards" | "groups")) {
        return Cow::Borrowed(scope);
    }
    if parameters().any(|parameter| matches!(parameter.default, Some(DefaultSetting::Clients))) {
        return narrowed(scope, |region| region.nodes.clear());
    }
    nodes_only(scope)
}

fn narrowed<'s, 'a>(scope: &'s Scope<'a>, narrow: fn(&mut Region)) -> Cow<'s, Scope<'a>> {
    let mut scope = Cow::Borrowed(scope);
    if !scope.regions.is_empty() {
        scope.to_mut().regions.0.iter_mut().for_each(narrow);
    }
    scope
}

/// Lets the clients of a region that a partition does not mention reach all its groups, as the nodes of that region do.
/// Otherwise they would join the largest group.
pub(crate) fn spare_bystanders(settings: &mut Settings, regions: &Regions) {
    let Some(Setting::Groups(groups)) = settings.0.get_mut("groups") else { return };
    if !groups.iter().flatten().all(|member| matches!(member, Target::Node(_) | Target::Nodes(_))) {
        return;
    }
    for region in regions.iter().filter(|region| !region.clients.is_empty()) {
        let is_mentioned =
            |name: &SmolStr| groups.iter().flatten().any(|member| target::includes(member, name));
        if region.members().any(is_mentioned) {
            continue;
        }
        for group in groups.iter_mut() {
            group.push(Target::Nodes(region.clients.clone()));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{catalogue, check, read_good};
    use crate::{Remarks, read, write};

    const US: &str = "[regions.us]\nnodes = ['n1', 'n2', 'n3']\n";
    const EU: &str = "[regions.eu]\nnodes = ['n4', 'n5']\n";

    fn clients(text: &str) -> Vec<String> {
        let regions = read_good(text).regions;
        regions.iter().map(|region| region.clients.join(" ").replace("client-", "")).collect()
    }

    #[test]
    fn clients_are_placed_by_name_by_number_or_in_turn() {
        assert_eq!(clients(&format!("{US}{EU}")), ["1 3 5", "2 4 6"]);
        assert_eq!(clients(&format!("{US}{EU}clients = 0")), ["1 2 3 4 5", ""]);
        assert_eq!(
            clients(&format!("{US}clients = 4\n{EU}clients = ['client-2']")),
            ["1 3 4 5", "2"]
        );
    }

    #[test]
    fn regions_and_their_routes_are_written_back() {
        let route = "[[route]]\nbetween = 'us'\nand = 'eu'\nlatency = '40ms'";
        let scenario = read_good(&format!("{US}{EU}{route}"));
        let clients = ["client-1".into(), "client-2".into()];
        assert_eq!(scenario.distances_ns("n4", &clients), [40_000_000, 0]);
        let text = write(&scenario, &catalogue(), &Remarks::default());
        let again = read("a.toml", &text, &catalogue()).unwrap();
        assert_eq!(again.regions, scenario.regions);
        assert_eq!(again.routes, scenario.routes);
    }

    #[test]
    fn every_member_is_in_exactly_one_region() {
        check("«[regions.us]»\nnodes = ['n1', 'n2', 'n3', 'n4']", "no region contains `n5`");
        check(&format!("{US}[regions.eu]\nnodes = [«'n3'», 'n4', 'n5']"), "`n3` is placed twice");
        check(
            &format!("{US}clients = 1\n{EU}clients = «1»"),
            "the regions have 2 clients, but the workload has 5",
        );
        check(&format!("{US}{EU}[regions.«n1»]"), "`n1` is already the name of a node or client");
    }

    #[test]
    fn a_bad_node_is_not_reported_again_where_its_region_is_used() {
        let route = "[[route]]\nbetween = 'us'\nand = 'eu'\nlatency = '40ms'";
        check(&format!("{US}[regions.eu]\nnodes = [«'n9'»]\n{route}"), "unknown node `n9`");
    }

    #[test]
    fn a_forgotten_route_is_reported() {
        let route = "«[[route]]»\nbetween = 'us'\nand = ['eu', 'asia']\nlatency = '40ms'";
        check(&format!("{US}{EU}[regions.asia]\n{route}"), "no route connects `eu` and `asia`");
    }
}
