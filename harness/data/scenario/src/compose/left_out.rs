//! What a run lacks of a compose project, in lines for the user.

use std::collections::BTreeSet;

#[derive(Default)]
pub(super) struct LeftOut {
    parts: Vec<Part>,
    /// The variables that are empty because nothing sets them.
    pub unset: BTreeSet<String>,
    /// The variables that come from the environment of the user.
    pub of_user: BTreeSet<String>,
}

struct Part {
    what: String,
    why: &'static str,
    /// The first line that has it.
    line: String,
    /// The services that have it.
    owners: Vec<String>,
}

impl LeftOut {
    /// `owner` is empty outside of services.
    pub fn add(&mut self, (what, why): (&str, &'static str), owner: &str, line: String) {
        let owner = Some(owner.to_owned()).filter(|owner| !owner.is_empty());
        match self.parts.iter_mut().find(|part| part.what == what && part.why == why) {
            Some(part) => part.owners.extend(owner.filter(|owner| !part.owners.contains(owner))),
            None => self.parts.push(Part {
                what: what.into(),
                why,
                line,
                owners: Vec::from_iter(owner),
            }),
        }
    }

    /// One line for each reason.
    pub fn lines(&self) -> Vec<String> {
        let reasons = BTreeSet::from_iter(self.parts.iter().map(|part| part.why));
        let line = |why: &str| {
            let parts = self.parts.iter().filter(|part| part.why == why).map(Part::shown);
            format!("{}: {why}", Vec::from_iter(parts).join("; "))
        };
        let variables = [
            (&self.unset, "nothing sets them, so they are empty"),
            (
                &self.of_user,
                "they come from your environment, and a run repeats only with the same",
            ),
        ];
        let variables = variables.into_iter().filter(|(names, _)| !names.is_empty());
        let variables = variables.map(|(names, why)| {
            let names = Vec::from_iter(names.iter().map(|name| format!("${name}")));
            format!("the values of the variables {}: {why}", names.join(", "))
        });
        reasons.into_iter().map(line).chain(variables).collect()
    }
}

impl Part {
    fn shown(&self) -> String {
        let Self { what, line, owners, .. } = self;
        let of = if owners.is_empty() { "" } else { " of " };
        format!("{what}{of}{} ({line})", owners.join(", "))
    }
}
