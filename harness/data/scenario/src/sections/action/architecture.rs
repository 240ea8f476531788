//! Which actions an architecture supports.

use wrack_architecture::{Architecture, Part, PartId, PartKind};
use wrack_history::action::{ActionKind, PROMOTE};
use wrack_history::{Settings, SmolStr, Target};

use super::KIND;
use crate::fields::Fields;
use crate::parse_error::ParseError;
use crate::scope::names;
use crate::suggestion::position;
use crate::target::{includes, is_fixed};

/// Refuses an action that could never have an effect on this architecture.
pub(super) fn check(
    kind: ActionKind,
    settings: &Settings,
    fields: &Fields,
    architecture: &Architecture,
) -> Result<(), ParseError> {
    match kind {
        ActionKind::FailOver => check_failover(settings, fields, architecture),
        ActionKind::Purge => check_purge(settings, fields, architecture),
        ActionKind::RollBack if architecture.versions.is_empty() => Err(refusal(
            fields,
            KIND.name,
            "there is nothing to roll back, because no service has a `version`",
            "declare one as `[service.NAME.version.NEW]`, and deploy it with `rolling-restart`",
        )),
        ActionKind::RollingRestart => check_rolling_restart(settings, fields, architecture),
        ActionKind::Scale => check_scale(settings, fields, architecture),
        ActionKind::ShiftLoad => check_shift(settings, fields, architecture),
        _ => Ok(()),
    }
}

fn refusal(
    fields: &Fields,
    key: &str,
    title: impl Into<String>,
    help: impl Into<String>,
) -> ParseError {
    ParseError::new(fields.place_of(key), title.into(), "can never have an effect")
        .help(help.into())
}

fn check_failover(
    settings: &Settings,
    fields: &Fields,
    architecture: &Architecture,
) -> Result<(), ParseError> {
    let promotable = architecture.stores().filter(|(part, store)| {
        let can_promote =
            store.is_primary_replica() || names(store.design.controls).contains(&PROMOTE);
        can_promote && !part.roles().is_empty()
    });
    let promotable = Vec::from_iter(promotable);
    let Some((example, store)) = promotable.first() else {
        let help = "give a store a replica, with `replicas = 1`";
        return Err(refusal(fields, KIND.name, "no store has a node that could take over", help));
    };
    let example =
        &architecture.nodes_of(example)[usize::from(store.entries.start - example.nodes.start) + 1];
    let help = format!("name a replica of a store, as in `to = \"{example}\"`");
    let Some(to) = settings.target("to") else {
        if architecture.parts.iter().filter(|part| !part.roles().is_empty()).count() == 1 {
            return Ok(());
        }
        let title = "several parts have a leader, so `fail-over` needs `to`";
        return Err(ParseError::new(fields.place_of(KIND.name), title, "which store?").help(help));
    };
    let is_possible = promotable.iter().any(|(part, store)| match &to {
        Target::Role(role) | Target::Random(role) => {
            part.roles().iter().any(|own| architecture.role_name(part, own) == *role)
        }
        Target::Source => true,
        _ => {
            store.entries.clone().any(|node| includes(&to, &architecture.nodes[usize::from(node)]))
        }
    });
    if is_possible {
        return Ok(());
    }
    Err(refusal(fields, "to", "this is not a node that can take over a store", help))
}

/// The nodes that `target` names; none if it selects them in another way.
fn named_nodes(settings: &Settings) -> Vec<SmolStr> {
    match settings.target("target") {
        Some(Target::Node(name)) => vec![name],
        Some(Target::Nodes(names)) => names,
        _ => Vec::new(),
    }
}

fn check_rolling_restart(
    settings: &Settings,
    fields: &Fields,
    architecture: &Architecture,
) -> Result<(), ParseError> {
    let nodes = named_nodes(settings);
    let has_all = |part: &Part| nodes.iter().all(|node| architecture.nodes_of(part).contains(node));
    let is_target = |part: &Part| !nodes.is_empty() && part.service().is_some() && has_all(part);
    let Some(id) = architecture.parts.iter().position(is_target).map(PartId) else {
        let title = "`rolling-restart` needs the replicas of one service or balancer";
        return Err(refusal(fields, "target", title, "write it as in `target = \"api\"`"));
    };
    let Some(version) = settings.choice("version") else { return Ok(()) };
    let own = architecture.versions.iter().filter(|version| version.id == id);
    let names = Vec::from_iter(own.map(|version| version.name.as_str()));
    let part = &architecture.part(id).name;
    position(&format!("version of `{part}`"), &version, fields.place_of("version"), &names)
        .map(drop)
        .map_err(|mistake| {
            mistake.help(format!("to declare it, add `version.{version} = {{ … }}` to `{part}`"))
        })
}

fn check_purge(
    settings: &Settings,
    fields: &Fields,
    architecture: &Architecture,
) -> Result<(), ParseError> {
    let nodes = named_nodes(settings);
    let is_queue = |part: &Part| {
        matches!(part.kind, PartKind::Queue(_)) && architecture.nodes_of(part) == nodes
    };
    if architecture.parts.iter().any(is_queue) {
        return Ok(());
    }
    Err(refusal(
        fields,
        "target",
        "`purge` needs the name of a queue",
        "write it as in `target = \"jobs\"`",
    ))
}

fn check_scale(
    settings: &Settings,
    fields: &Fields,
    architecture: &Architecture,
) -> Result<(), ParseError> {
    let nodes = named_nodes(settings);
    let part = architecture.parts.iter().find(|part| architecture.nodes_of(part) == nodes);
    let Some((part, service)) = part.and_then(|part| Some((part, part.service()?))) else {
        let title = "`scale` needs the name of a service or a balancer";
        return Err(refusal(fields, "target", title, "write it as in `target = \"api\"`"));
    };
    if settings.integer("by") == Some(0) {
        let help = "use a positive number to add replicas, and a negative one to remove some";
        return Err(refusal(fields, "by", "`by` must not be 0", help));
    }
    if service.replicas.can_scale() {
        return Ok(());
    }
    let title = format!("`{}` has a fixed number of replicas", part.name);
    Err(refusal(fields, "target", title, "give it `max_replicas` or `min_replicas`"))
}

fn check_shift(
    settings: &Settings,
    fields: &Fields,
    architecture: &Architecture,
) -> Result<(), ParseError> {
    let from = settings.target("from").expect("`from` is required");
    let is_drained = |part: &Part| {
        !is_fixed(&from) || architecture.nodes_of(part).iter().any(|node| includes(&from, node))
    };
    if !architecture.parts.iter().any(|part| part.service().is_some() && is_drained(part)) {
        let title = "only the replicas of services and balancers can be taken out of rotation";
        return Err(refusal(fields, "from", title, "to move the load of a store, use `fail-over`"));
    }
    let is_public = architecture.entries.iter().any(|id| is_drained(architecture.part(*id)));
    let is_called = |(_, callee): &(_, PartId)| {
        let part = architecture.part(*callee);
        part.service().is_some() && is_drained(part)
    };
    if !is_public && !architecture.calls().iter().any(is_called) {
        let title = "nobody calls these nodes, so they cannot be taken out of rotation";
        return Err(refusal(
            fields,
            "from",
            title,
            "to halt a consumer or a job, use `stop` or `scale`",
        ));
    }
    if is_public || settings.target("target") == Some(Target::Clients) {
        return Ok(());
    }
    let title = "users do not call these nodes, so `target` cannot select some of their requests";
    Err(refusal(fields, "target", title, "omit `target`"))
}
