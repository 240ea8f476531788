//! The names and ports at which a service is reached.

use super::keys::ONE_NETWORK;
use super::node::{Node, Wrong};
use super::project::PROJECT_NAME;
use super::reading::Reading;
use super::selection::Chosen;
use super::table::Table;
use crate::system::ComposeNames;

const DEFAULT: &str = "default";

/// The names of the project and of its networks. The variable takes precedence over `name`, and that over the folder.
pub(super) fn names(reading: &Reading, root: &Node) -> ComposeNames {
    let name_of = |node: &Node| Some(node.get("name")?.text().ok()?.to_lowercase());
    let context = reading.context(&root.place);
    let folder = reading.absolute(&context.folder);
    let folder = folder.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    let variable =
        reading.variable(PROJECT_NAME, &context.variables).filter(|name| *name != folder);
    let mut project = variable.or_else(|| name_of(root)).unwrap_or(folder);
    project.retain(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    let project = project.trim_start_matches(['_', '-']).to_owned();
    let declared = root.section("networks").into_iter().map(|network| {
        let is_external = network.node.get("external").is_some_and(|node| !node.is_off());
        let prefix = if is_external { String::new() } else { format!("{project}_") };
        name_of(&network.node).unwrap_or(prefix + &network.key.to_lowercase())
    });
    ComposeNames { networks: declared.chain([format!("{project}_{DEFAULT}")]).collect(), project }
}

/// The other names of a service. Also reads what else it says about networks.
pub(super) fn aliases(table: &mut Table<'_>, project: &Node, chosen: &Chosen<'_>) -> Vec<String> {
    let (reading, owner) = (table.reading, table.owner);
    let mut nodes = Vec::from_iter(
        ["container_name", "hostname"].map(|key| table.get(key)).into_iter().flatten(),
    );
    if let Some(node) = table.get("hostname").filter(|node| node.text().is_ok_and(|it| it != owner))
    {
        table.leave_out(
            "`hostname`",
            &node.place,
            "others find a member by it, but it calls itself as its service",
        );
    }
    for network in table.entries("networks") {
        if network.key != DEFAULT {
            reading.accept(project.declared("networks", &network.key, &network.place));
        }
        let mut attachment = table.inner(&network.node, "service.networks");
        nodes.extend(attachment.items("aliases"));
        attachment.finish();
    }
    tell_separation(table, chosen);
    judge_modes(table);
    let own = nodes.into_iter().filter_map(|node| Some((reading.accept(node.text())?, node)));
    let links =
        chosen.services.iter().filter_map(|other| other.node.get("links")).flat_map(Node::items);
    let links = links
        .filter_map(|node| Some((node.text().ok()?.strip_prefix(owner)?.strip_prefix(':')?, node)));
    let names = own.chain(links).filter(|(name, _)| !name.is_empty() && *name != owner);
    let names = names.filter_map(|(name, node)| reading.accept(super::name(name, &node.place)));
    let mut names = Vec::from_iter(names.map(str::to_lowercase));
    names.sort();
    names.dedup();
    names
}

/// Says so if Docker would keep this service from another one.
fn tell_separation(table: &mut Table<'_>, chosen: &Chosen<'_>) {
    fn names(networks: Option<&Node>) -> Vec<&str> {
        let entries = networks.and_then(|node| node.entries().ok()).unwrap_or_default();
        if entries.is_empty() { vec![DEFAULT] } else { entries.iter().map(|it| &*it.key).collect() }
    }
    let Some(node) = table.get("networks") else { return };
    let own = names(Some(node));
    let mut others = chosen.services.iter().map(|other| names(other.node.get("networks")));
    if others.any(|networks| !networks.iter().any(|name| own.contains(name))) {
        table.leave_out("`networks`", &node.place, ONE_NETWORK);
    }
}

/// Refuses the network and the processes of this machine or of another service.
fn judge_modes(table: &mut Table<'_>) {
    for (key, why) in [
        ("network_mode", "each member has its own address, and reaches others by their names"),
        ("pid", "each member sees only its own processes"),
    ] {
        let Some((mode, node)) = table.read(key, Node::text).zip(table.get(key)) else { continue };
        match mode {
            "" | "bridge" | "default" | "private" => {}
            _ if mode == "host"
                || mode.starts_with("service:")
                || mode.starts_with("container:") =>
            {
                table.reading.report(table.refusal(&format!("`{key}: {mode}`"), &node.place, why));
            }
            _ => table.leave_out(&format!("`{key}`"), &node.place, why),
        }
    }
}

/// The TCP ports inside the container, the published ones first. Of a range, only the first counts.
pub(super) fn ports(table: &mut Table<'_>) -> Vec<u16> {
    if let Some(node) = table.get("ports").filter(|node| !node.is_off()) {
        table.leave_out(
            "`ports`",
            &node.place,
            "nothing is published, so clients use the port in the container",
        );
    }
    let all = table.items("ports").iter().chain(table.items("expose"));
    all.filter_map(|node| table.reading.accept(port(table, node))?).collect()
}

fn port<'a>(service: &Table<'a>, node: &'a Node) -> Result<Option<u16>, Wrong> {
    let (mut target, mut protocol) = (node, None);
    if node.is_map() {
        let mut table = service.inner(node, "ports");
        (target, protocol) = (table.need("target")?, table.read("protocol", Node::text));
        for key in ["app_protocol", "host_ip", "mode", "name", "published"] {
            table.get(key);
        }
        table.finish();
    }
    let text = target.text()?;
    let (text, protocol) = text.split_once('/').unwrap_or((text, protocol.unwrap_or("tcp")));
    let number = text.rsplit(':').next().and_then(|range| range.split('-').next()?.parse().ok());
    Ok(number.filter(|_| protocol.eq_ignore_ascii_case("tcp")))
}
