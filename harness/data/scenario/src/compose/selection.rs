//! Which services of a project run: those of the active profiles, unless the description does without them.

use super::node::{Entry, Node, Wrong};
use super::reading::Reading;

const EVERY_PROFILE: &str = "*";

/// What the description says.
#[derive(Default)]
pub(super) struct Selection<'a> {
    /// `COMPOSE_PROFILES` if absent.
    pub profiles: Option<&'a Node>,
    pub without: &'a [Node],
}

pub(super) struct Chosen<'a> {
    pub services: Vec<&'a Entry>,
    /// The names of those that no active profile has.
    pub inactive: Vec<&'a str>,
}

impl Selection<'_> {
    /// Errors: a name is unknown, or no service runs.
    pub fn of<'a>(&self, reading: &Reading, project: &'a Node) -> Result<Chosen<'a>, Wrong> {
        let all = require_services(project)?;
        let active = self.active(reading, project)?;
        let mut without = Vec::new();
        for node in self.without {
            without.push(node.word()?);
            project.declared("services", node.word()?, &node.place)?;
        }
        let mut chosen = Chosen { services: Vec::new(), inactive: Vec::new() };
        for service in all {
            let (name, profiles) = (service.key.as_str(), profiles_of(service)?);
            let is_active = |it: &String| it == EVERY_PROFILE || profiles.contains(&it.as_str());
            let why = if without.contains(&name) {
                "`without` names it"
            } else if !profiles.is_empty() && !active.iter().any(is_active) {
                chosen.inactive.push(name);
                "its profile is not among the `profiles` of `compose`"
            } else {
                chosen.services.push(service);
                continue;
            };
            let what = format!("the service {name}");
            reading.left_out.borrow_mut().add((&what, why), "", reading.line_of(&service.place));
        }
        if chosen.services.is_empty() {
            let wrong =
                project.section("services")[0].place.wrong("no service is active", "left out");
            return Err(wrong.help("name a profile: `compose = { files = …, profiles = […] }`"));
        }
        Ok(chosen)
    }

    fn active(&self, reading: &Reading, project: &Node) -> Result<Vec<String>, Wrong> {
        let Some(named) = self.profiles else {
            let list =
                reading.variable("COMPOSE_PROFILES", &reading.context(&project.place).variables);
            return Ok(list
                .iter()
                .flat_map(|it| it.split(','))
                .map(|it| it.trim().into())
                .collect());
        };
        let mut known = vec![EVERY_PROFILE];
        for service in project.section("services") {
            known.extend(profiles_of(service)?);
        }
        known.sort_unstable();
        known.dedup();
        named.items().iter().map(|node| node.choice("profile", &known).map(String::from)).collect()
    }
}

fn profiles_of(service: &Entry) -> Result<Vec<&str>, Wrong> {
    service.node.get("profiles").map_or(Ok(Vec::new()), Node::words)
}

fn require_services(project: &Node) -> Result<Vec<&Entry>, Wrong> {
    let all = project.get("services").map(Node::entries).transpose()?.unwrap_or_default();
    if all.is_empty() {
        let first = project.entries()?.first().map_or(&project.place, |entry| &entry.place);
        return Err(first.wrong(
            "the file has no services",
            "expected the key `services`, with services below it",
        ));
    }
    Ok(all)
}
