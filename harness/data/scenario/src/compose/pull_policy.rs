//! Reads `pull_policy`, which also chooses between `image` and `build`.

use super::node::{Node, Wrong, nanoseconds};
use super::table::Table;
use crate::system::{Build, ImageSource, PullPolicy};

const KEY: &str = "pull_policy";
const NAMES: [&str; 9] = [
    "always",
    "never",
    "missing",
    "if_not_present",
    "build",
    "daily",
    "weekly",
    "every_12h",
    "refresh",
];

#[derive(Clone, Copy)]
pub(super) enum Policy {
    Build,
    Pull(PullPolicy),
}

/// `builder` is another service that builds the same image. If that always does, both run the new image.
pub(super) fn read(service: &mut Table<'_>, builder: Option<&Node>) -> Policy {
    let refresh_ns = service.read("pull_refresh_after", Node::duration).unwrap_or(0);
    let own = service.read(KEY, |node| policy(node, refresh_ns));
    match builder.and_then(|other| policy(other.get(KEY)?, refresh_ns).ok()) {
        Some(Policy::Build) => Policy::Build,
        other => own.or(other).unwrap_or(Policy::Pull(PullPolicy::Missing)),
    }
}

fn policy(node: &Node, refresh_ns: u64) -> Result<Policy, Wrong> {
    let text = node.text()?;
    let after = |duration| nanoseconds(duration).map(PullPolicy::After);
    let policy = match text {
        "build" => return Ok(Policy::Build),
        "never" => Some(PullPolicy::Never),
        "" | "missing" | "if_not_present" => Some(PullPolicy::Missing),
        "refresh" => Some(PullPolicy::After(refresh_ns)),
        "always" => after("0"),
        "daily" => after("1d"),
        "weekly" => after("1w"),
        _ => text.strip_prefix("every_").filter(|rest| !rest.is_empty()).and_then(after),
    };
    policy.map(Policy::Pull).ok_or_else(|| node.place.unknown("policy", text, &NAMES))
}

pub(super) fn source(name: String, build: Option<Build>, policy: Policy) -> ImageSource {
    match (policy, build) {
        (Policy::Build, Some(build)) => ImageSource::Built(build),
        (Policy::Build | Policy::Pull(PullPolicy::Missing), None) => ImageSource::Named(name),
        (Policy::Pull(policy), fallback) => ImageSource::Pulled { name, policy, fallback },
    }
}
