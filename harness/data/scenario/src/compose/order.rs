//! What a service waits for, how many members it has, and when they are restarted.

use super::keys::OF_WRACK;
use super::node::{Entry, Node, Place, Wrong};
use super::reading::Reading;
use super::selection::Chosen;
use super::table::Table;
use crate::system::{NO_RESTART, NODES_MAX, RestartPolicy, Service, Start, ordered};

const STARTED: &str = "service_started";
const COMPLETED: &str = "service_completed_successfully";
const CONDITIONS: [&str; 3] = [STARTED, "service_healthy", COMPLETED];

/// Whether another service waits for the end of this one.
pub(super) fn is_job(name: &str, chosen: &Chosen<'_>) -> bool {
    chosen.services.iter().any(|other| {
        let condition =
            other.node.get("depends_on").and_then(|all| all.get(name)?.get("condition"));
        condition.is_some_and(|condition| condition.text().is_ok_and(|text| text == COMPLETED))
    })
}

/// Reads `depends_on` and `links`.
pub(super) fn read_dependencies(
    table: &mut Table<'_>,
    start: &mut Start,
    project: &Node,
    chosen: &Chosen<'_>,
) {
    let reading = table.reading;
    let require = |name: &str, place: &Place| {
        reading.accept(project.declared("services", name, place));
        if chosen.inactive.contains(&name) {
            let wrong = place.wrong(format!("the service {name} is not active"), "waits for it");
            reading
                .report(wrong.help("name its profile: `compose = { files = …, profiles = […] }`"));
        }
    };
    for Entry { key, place, node } in table.entries("depends_on") {
        let mut dependency = table.inner(node, "depends_on");
        if dependency.read("required", Node::flag).unwrap_or(true) {
            require(key, place);
        } else {
            start.lifecycle.get_or_insert_default().optional.push(key.into());
        }
        match dependency.read("condition", |node| node.choice("condition", &CONDITIONS)) {
            None | Some(STARTED) => start.behind.push(key.into()),
            Some(_) => start.after.push(key.into()),
        }
        dependency.finish();
    }
    for link in table.items("links") {
        if let Some(name) = reading.accept(link.word()).and_then(|text| text.split(':').next()) {
            require(name, &link.place);
            start.behind.push(name.into());
        }
    }
}

/// Reads `scale`, `restart` and `deploy`. The place is that of the service.
pub(super) fn read_deployment(table: &mut Table<'_>, service: &mut Service, place: &Place) {
    let mut deploy = table.table("deploy");
    let modes = ["replicated", "global", "replicated-job", "global-job"];
    service.is_job |=
        deploy.read("mode", |it| it.choice("mode", &modes)).is_some_and(|it| it.ends_with("job"));
    let (scale, replicas) = (table.read("scale", count), deploy.read("replicas", count));
    if scale.zip(replicas).is_some_and(|(scale, replicas)| scale != replicas) {
        table
            .reading
            .report(place.wrong("`scale` and `deploy.replicas` differ", "remove one of them"));
    }
    service.kind.members = 0..scale.or(replicas).unwrap_or(1);
    match service.kind.members.len() {
        0 => table.leave_out("all members", place, "their number is 0"),
        2.. if service.is_job => table.leave_out("the replicas", place, "a job runs once"),
        _ => {}
    }
    match policy(table, &mut deploy) {
        Some("no" | "none") => service.kind.restart = Some(NO_RESTART.into()),
        Some("on-failure") => service.kind.start.policy = Some(RestartPolicy::OnFailure),
        Some(_) => service.kind.start.policy = Some(RestartPolicy::Always),
        None if service.is_job => {}
        None => {
            let why =
                "a member that fails during a run is restarted, unless it has `restart: \"no\"`";
            table.leave_out("the default for `restart`", place, why);
        }
    }
    let mut resources = deploy.table("deploy.resources");
    resources.table("deploy.resources.reservations").finish();
    resources.finish();
    deploy.finish();
}

fn count(node: &Node) -> Result<usize, Wrong> {
    match node.whole()? {
        count if i64::from(count) <= NODES_MAX => Ok(count as usize),
        _ => Err(node
            .place
            .wrong(format!("more than {NODES_MAX} members"), "too many for one machine")),
    }
}

/// The condition of `deploy.restart_policy`, or else `restart`.
fn policy(table: &mut Table<'_>, deploy: &mut Table<'_>) -> Option<&'static str> {
    let known = ["no", "always", "on-failure", "unless-stopped"];
    let restart = table.get("restart").and_then(|node| match node.text() {
        Ok("" | "false") => Some("no"),
        Ok(text)
            if text.strip_prefix("on-failure:").is_some_and(|it| it.parse::<u32>().is_ok()) =>
        {
            table.leave_out("the limit of `restart`", &node.place, OF_WRACK);
            Some("on-failure")
        }
        _ => table.reading.accept(node.choice("policy", &known)),
    });
    let is_given = deploy.get("restart_policy").is_some();
    let mut policy = deploy.table("deploy.restart_policy");
    let conditions = [&known[..], &["none", "any"]].concat();
    let condition = policy.read("condition", |node| node.choice("condition", &conditions));
    policy.finish();
    condition.or(restart).or(is_given.then_some("any"))
}

/// Reports services that wait for each other. They are in the order of `chosen`.
pub(super) fn judge(reading: &Reading, services: &[Service], chosen: &Chosen<'_>) {
    let mut kinds = Vec::from_iter(services.iter().map(|service| service.kind.clone()));
    let names = Vec::from_iter(chosen.services.iter().map(|service| service.key.as_str()));
    kinds.iter_mut().for_each(|kind| kind.start.wait_only_for(&names));
    let (_, waiting) = ordered(&kinds, &[]);
    let waiting = Vec::from_iter(waiting.iter().map(|step| step.kind().name.as_str()));
    if let Some(first) = chosen.services.iter().find(|service| waiting.contains(&&*service.key)) {
        let title = format!("{} can never start", crate::suggestion::quoted(&waiting));
        reading.report(first.place.wrong(title, "`depends_on` or `links` lead in a circle"));
    }
}
