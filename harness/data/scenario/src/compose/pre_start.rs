//! Makes a job of each step of `pre_start`.

use super::node::Node;
use super::service::{command, variables};
use super::table::Table;
use crate::dotenv::Variables;
use crate::placeholder::literal;
use crate::system::{ImageSource, Kind, Mounted, Service};

/// Each job waits for the dependencies of the service and for the earlier steps. The service then waits for all.
pub(super) fn read(table: &mut Table<'_>, service: &mut Kind) -> Vec<Service> {
    let mut jobs = Vec::new();
    for (number, node) in (1..).zip(table.items("pre_start")) {
        let mut mounts = service.container.iter().flat_map(|container| &container.mounts);
        if mounts.any(|mount| matches!(mount.of, Mounted::Volume(None) | Mounted::Memory)) {
            let why = "a step shares only named volumes and binds with its service";
            table.leave_out("some mounts in `pre_start`", &node.place, why);
        }
        let name = format!("{}-pre-start-{number}", service.name).into();
        let kind =
            step(table.inner(node, "pre_start"), Kind { name, members: 0..1, ..service.clone() });
        service.start.after.push(kind.name.clone());
        jobs.push(Service { kind, is_job: true, ports: Vec::new() });
    }
    if service.members.is_empty() { Vec::new() } else { jobs }
}

/// Reads a step over a copy of its service.
fn step(mut table: Table<'_>, mut kind: Kind) -> Kind {
    let Kind { start, container, .. } = &mut kind;
    let container = container.as_mut().expect("a service has an image");
    (container.entrypoint, start.policy, start.aliases) = Default::default();
    start.lifecycle.get_or_insert_default().has_open_input = false;
    if let Some(image) = table.read("image", Node::word) {
        (container.source, container.user) = (ImageSource::Named(image.into()), None);
    }
    container.user = table.read("user", Node::word).map(String::from).or(container.user.take());
    start.folder = table.read("working_dir", Node::word).map(literal).or(start.folder.take());
    let own = variables(&mut table, "environment", Variables::new());
    start.inherited.extend(own.into_iter().map(|(name, value)| (name, literal(&value))));
    kind.command = command(&mut table, "command").unwrap_or_default();
    table.finish();
    kind
}
