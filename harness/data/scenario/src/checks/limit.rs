//! Limits of a design: client settings and faults that it does not tolerate together.

use wrack_history::catalogue::{DesignInfo, ParameterInfo, ParameterKind};
use wrack_history::limit::{Part, late_copies, of_clients};
use wrack_history::{Setting, Settings, Swarm};

use crate::checks::tolerance::BEYOND_MODEL_HELP;
use crate::diagnostic::Span;
use crate::findings::Findings;
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::sections::client::{self, Client};
use crate::sections::design::Design;
use crate::sections::fault::Draft;

/// The sections of a file that a limit can refer to.
pub(crate) struct Declared<'a> {
    pub design: &'a Design,
    /// The load of the file, then those that its swarm can draw.
    pub loads: Vec<DeclaredLoad<'a>>,
    pub faults: &'a [Draft],
    pub swarm: Option<&'a Swarm>,
}

/// A load of a file.
pub(crate) struct DeclaredLoad<'a> {
    pub client: &'a Client,
    /// Parameters of the design that it sets.
    pub parameters: Option<&'a Settings>,
}

/// A condition that the file meets: its text, and the place of the setting if there is one.
type MetCondition = (String, Option<Span>);

/// Reports each limit of the design that the file exceeds.
pub(crate) fn judge(declared: &Declared, scope: &Scope, findings: &Findings) {
    let (Some(design), false) = (scope.design, scope.beyond_model) else {
        return;
    };
    // A scenario may still run a workload that the general search leaves out.
    let is_judged = |limit: &Vec<Part>| limit.iter().all(|part| part.section != "workload");
    for limit in limits(design).filter(is_judged) {
        let met = |load: &DeclaredLoad| -> Option<Vec<MetCondition>> {
            limit.iter().map(|part| declared.met(part, load)).collect()
        };
        let met = declared.loads.iter().find_map(met);
        findings.report_all(met.and_then(|met| beyond(design.name, met)));
    }
}

/// Whether the design tolerates only single attempts, whatever the other settings are.
pub(crate) fn allows_one_attempt(design: &DesignInfo) -> bool {
    let twice = client_settings(2);
    limits(design)
        .any(|limit| matches!(limit[..], [one] if one.section == "client" && one.fits(&twice)))
}

/// The first name in a limit of the design that does not exist, with the limit.
pub(crate) fn unknown(design: &DesignInfo, scope: &Scope) -> Option<(String, &'static str)> {
    let is_known = |part: &Part| {
        let fault = scope.catalogue.fault(part.section);
        let keys = match part.section {
            "client" => client::KEYS,
            "design" => design.parameters,
            "workload" => &[NAME],
            _ => fault.map_or(&[][..], |fault| fault.parameters),
        };
        let key = part.key.map(|(key, _)| keys.iter().any(|info| info.name == key));
        key.unwrap_or(fault.is_some())
    };
    design.tolerates.iter().find_map(|tolerance| {
        let part = tolerance.limit()?.into_iter().find(|part| !is_known(part))?;
        Some((name(&part), tolerance.fault))
    })
}

/// The only key of a workload that a limit can refer to.
const NAME: ParameterInfo =
    ParameterInfo::required("name", ParameterKind::Choice(&[]), "The workload.");

pub(crate) fn limits(design: &DesignInfo) -> impl Iterator<Item = Vec<Part>> {
    design.tolerates.iter().filter_map(|tolerance| tolerance.limit())
}

/// Settings of clients with this number of attempts and an idempotency key.
fn client_settings(attempts: i64) -> Settings {
    let key = Setting::Choice("unique".into());
    Settings::default()
        .with(client::ATTEMPTS.name, Setting::Integer(attempts))
        .with(client::KEY.name, key)
}

impl Declared<'_> {
    /// `None` if the file does not meet the condition.
    fn met(&self, part: &Part, load: &DeclaredLoad) -> Option<MetCondition> {
        let (key, client) = (part.key.map_or("", |(key, _)| key), load.client);
        match part.section {
            "client" => {
                let settings = of_clients(&client.policy);
                let span = client.spans.get(key).cloned();
                part.fits(&settings).then(|| (words(part, &settings), span))
            }
            "design" => {
                let settings = self.parameters(part, load);
                let span = self.design.spans.get(key).cloned();
                settings.map(|settings| (words(part, &settings), span))
            }
            _ => self.injected_fault(part).or_else(|| duplicated(part, client)),
        }
    }

    /// Parameters that meet the condition: those that the load sets, or from the file, or from a
    /// draw of its swarm.
    fn parameters(&self, part: &Part, load: &DeclaredLoad) -> Option<Settings> {
        let is_set =
            |settings: &&Settings| part.key.is_some_and(|(key, _)| settings.0.contains_key(key));
        if let Some(settings) = load.parameters.filter(is_set) {
            return part.fits(settings).then(|| settings.clone());
        }
        let drawn = self.swarm.iter().flat_map(|swarm| &swarm.parameters);
        let drawn = drawn.flat_map(|(name, settings)| {
            settings.iter().map(move |setting| Settings::default().with(name, setting.clone()))
        });
        let mut possible = std::iter::once(self.design.parameters.clone()).chain(drawn);
        possible.find(|settings| part.fits(settings))
    }

    fn injected_fault(&self, part: &Part) -> Option<MetCondition> {
        let settings = |draft: &Draft| draft.scheduled.fault.settings.clone();
        let is_it = |draft: &&Draft| draft.info.name == part.section && part.fits(&settings(draft));
        let draft = self.faults.iter().find(is_it)?;
        let span = part.key.and_then(|(key, _)| draft.spans.get(key));
        Some((words(part, &settings(draft)), Some(span.unwrap_or(&draft.kind).clone())))
    }
}

/// Delayed duplicates that clients send are the fault `duplicate`, too.
fn duplicated(part: &Part, client: &Client) -> Option<MetCondition> {
    let copies = late_copies(&client.policy)?;
    let is_it = copies.kind == part.section && part.fits(&copies.settings);
    let span = client.spans.get(client::LATE_DUPLICATES.name).cloned();
    is_it.then(|| ("delayed duplicates of requests".to_owned(), span))
}

/// The name of a part: `client.key`, `pause`.
fn name(part: &Part) -> String {
    match part.key {
        Some((key, _)) => format!("{}.{key}", part.section),
        None => part.section.to_owned(),
    }
}

/// A condition as it is written in the file: `` `client.key = "none"` ``.
fn words(part: &Part, settings: &Settings) -> String {
    let setting = part.key.and_then(|(key, _)| settings.0.get(key));
    match setting {
        Some(Setting::Choice(choice)) => format!("`{} = \"{choice}\"`", name(part)),
        Some(other) => format!("`{} = {other}`", name(part)),
        None => format!("`{}`", name(part)),
    }
}

/// The first condition that the file sets; `None` if all of them are defaults.
fn beyond(design: &str, met: Vec<MetCondition>) -> Option<ParseError> {
    let all = met.iter().map(|(words, _)| words.as_str()).collect::<Vec<_>>().join(" with ");
    let mut places = met.into_iter().filter_map(|(_, span)| span);
    let title = format!("`{design}` does not tolerate {all}");
    let mistake =
        ParseError::new(places.next()?, title, "beyond its failure model").help(BEYOND_MODEL_HELP);
    Some(places.fold(mistake, |mistake, span| mistake.related(span, "in combination with this")))
}

#[cfg(test)]
mod tests {
    use crate::testing::{check, read_good};

    const LEDGER: &str = "[design]\nname = \"ledger\"\n[workload]\nname = \"transfers\"\n";

    #[test]
    fn client_settings_can_exceed_what_a_design_tolerates() {
        check(
            &format!("{LEDGER}[client]\nkey = «\"none\"»"),
            "`ledger` does not tolerate `client.key = \"none\"` with `client.attempts = 3`\n\
             beyond its failure model\nbeyond_model = true",
        );
        check(
            &format!("{LEDGER}[client]\nattempts = 5\nkey = «\"none\"»"),
            "`ledger` does not tolerate `client.key = \"none\"` with `client.attempts = 5`\n\
             in combination with this",
        );
        read_good(&format!("{LEDGER}[client]\nkey = \"none\"\nattempts = 1"));
        read_good(&format!("{LEDGER}[client]\nkey = \"none\"\n[phases]\nbeyond_model = true"));
        read_good("[client]\nkey = \"none\"");
    }

    #[test]
    fn delayed_duplicates_of_requests_are_the_fault_duplicate() {
        check(
            &format!("{LEDGER}[client]\nkey = «\"none\"»\nattempts = 1\nlate_duplicates = \"1%\""),
            "`ledger` does not tolerate `client.key = \"none\"` with delayed duplicates of requests",
        );
    }

    #[test]
    fn clients_do_not_retry_if_the_design_does_not_tolerate_it() {
        let cache = "[design]\nname = \"cache\"\nttl = \"1s\"\n[workload]\nname = \"register\"\nmix = { read = 1 }\n";
        assert_eq!(read_good(cache).client.attempts_max, 1);
        assert_eq!(read_good("").client.attempts_max, 3);
        check(
            &format!("{cache}[client]\nattempts = «2»"),
            "`cache` does not tolerate `client.attempts = 2`",
        );
    }

    #[test]
    fn a_fault_can_exceed_the_model_in_combination_with_a_parameter() {
        let drift = "[[fault]]\nkind = \"clock_drift\"\ntarget = \"n1\"\nppm = 100\nat = \"1s\"\n";
        let design = |more: &str| format!("[design]\nname = \"raft\"\n{more}\n{drift}");
        check(
            &design("check_quorum = false").replace("\"clock_drift\"", "«\"clock_drift\"»"),
            "`raft` does not tolerate `clock_drift` with `design.check_quorum = false`",
        );
        read_good(&design(""));
        check(
            &(design("").replace("\"clock_drift\"", "«\"clock_drift\"»")
                + "[swarm]\nparameters = { check_quorum = [true, false] }"),
            "`raft` does not tolerate `clock_drift` with `design.check_quorum = false`",
        );
    }
}
