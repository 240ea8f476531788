//! `[[fault]]`: what is injected, where, and when.

use std::collections::BTreeMap;

use wrack_history::capacity::SLOW_WORKER;
use wrack_history::catalogue::FaultInfo;
use wrack_history::{Fault, ScheduledFault, Setting, Target, When};

use crate::diagnostic::Span;
use crate::fields::Fields;
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parameters::{self, Given};
use crate::parse_error::ParseError;
use crate::schema::catalogued;
use crate::scope::Scope;
use crate::sections::{architecture, region, timing, trigger};
use crate::suggestion::find;

pub(crate) const KIND: Key = Key::required("kind", Form::Text, "The kind of fault.");
pub(crate) const CALL: Key = Key::optional(
    "call",
    Form::Text,
    "In an architecture: the call whose links a network fault affects, such as `api -> db`.",
);
pub(crate) const TABLE: Table =
    Table::of(&[KIND, CALL]).with_parameters(timing::KEYS).including(&[trigger::TABLE]);

pub(crate) const SECTION: Key = Key::optional(
    "fault",
    Form::List(&Form::Catalogued(&TABLE, catalogued::faults)),
    "A fault to inject, and when.",
);

/// A fault of the file, with positions for the diagnostics of later checks.
pub(crate) struct Draft {
    pub scheduled: ScheduledFault,
    /// Its entry in the catalogue.
    pub info: &'static FaultInfo,
    /// The position of its kind.
    pub kind: Span,
    /// The positions of its parameters and its `id`.
    pub spans: BTreeMap<&'static str, Span>,
}

impl Draft {
    /// Every target in its parameters.
    pub fn targets(&self) -> impl Iterator<Item = &Target> {
        self.scheduled.fault.settings.0.values().flat_map(targets)
    }

    /// The position of its first target, or of its kind if the file sets no target.
    pub fn place(&self) -> Span {
        let aimed = |info: &&_| parameters::is_aim(info);
        let names = self.info.parameters.iter().filter(aimed).map(|info| info.name);
        let mut spans = names.filter_map(|name| self.spans.get(name));
        spans.next().unwrap_or(&self.kind).clone()
    }
}

/// Reads every fault. Faults with a mistake are omitted.
pub(crate) fn read(root: &mut Fields, scope: &Scope) -> Vec<Draft> {
    let faults = root.list(SECTION.name).into_iter().enumerate();
    let drafts = faults.filter_map(|(position, fields)| draft(fields, position as u32, scope));
    let drafts = drafts.collect::<Vec<_>>();
    judge_ids(&drafts, root);
    drafts
}

pub(super) fn draft(mut fields: Fields, position: u32, scope: &Scope) -> Option<Draft> {
    let (findings, before) = (fields.findings, fields.findings.count());
    let all = [&scope.own_faults[..], &scope.catalogue.faults].concat();
    let info = fields
        .look_up(KIND.name, |name, span| find("fault", (&name, span), &all, |info| info.name))?;
    let kind = fields.place_of(KIND.name);
    fields.keep(KIND.name, scope.fault(info, kind.clone()));
    fields.keep(KIND.name, scope.injected(info, kind.clone()));
    let mut own = parameters::read(&mut fields, info.parameters, &region::for_fault(info, scope));
    read_call(&mut fields, info, &mut own, scope);
    region::spare_bystanders(&mut own.settings, &scope.regions);
    for key in ["along", "port"] {
        if let Some(span) = own.span(key) {
            fields.accept(scope.running(key, span));
        }
    }
    if scope.system.is_none() && own.span("to_timer").is_some() {
        fields.refuse_ineffective("to_timer", "applies only to real programs in virtual time");
    }
    if scope.can_slow_workers
        && info.name == SLOW_WORKER
        && own.settings.flag("stopped") == Some(true)
    {
        fields.refuse(
            "stopped",
            "does not apply to the workers of a `[[capacity]]`; use the fault `pause`",
        );
    }
    let when = trigger::when(&mut fields, scope);
    let timing = timing::read(&mut fields, info, scope);
    let fault = Fault { kind: info.name.into(), settings: own.settings.clone() };
    let scheduled = when.clone().and_then(|when| timing.schedule(fault, when, position, scope));
    let id_span = timing.given.span(timing::ID.name);
    if let Some(When::At(_)) = when {
        judge_source(&own, &fields);
    }
    fields.finish();
    let mut spans = own.spans;
    spans.extend(id_span.map(|span| (timing::ID.name, span)));
    (findings.count() == before).then_some(Draft { scheduled: scheduled?, info, kind, spans })
}

/// Reads `call`, which stands for the nodes of the caller as `target` and those of the callee as `towards`.
fn read_call(fields: &mut Fields, info: &FaultInfo, own: &mut Given, scope: &Scope) {
    const ENDS: [&str; 2] = ["target", "towards"];
    if !scope.has_architecture {
        return;
    }
    if info.parameters.iter().all(|parameter| parameter.name != ENDS[1]) {
        let why = format!(
            "does not apply to `{}`; to cut a call, use `loss` with `share = \"100%\"`",
            info.name
        );
        return fields.refuse(CALL.name, &why);
    }
    let Some((item, architecture)) = fields.get(CALL.name).zip(scope.architecture.as_ref()) else {
        return;
    };
    let Some((from, to)) = fields.keep(CALL.name, architecture::call_between(item, architecture))
    else {
        return;
    };
    for (key, part) in ENDS.into_iter().zip([from, to]) {
        fields.refuse(key, "cannot be combined with `call`");
        let nodes = architecture.nodes_of(architecture.part(part)).to_vec();
        own.settings.0.insert(key.into(), Setting::Target(Target::Nodes(nodes)));
    }
}

fn targets(setting: &Setting) -> Vec<&Target> {
    match setting {
        Setting::Target(target) => vec![target],
        Setting::Groups(groups) => groups.iter().flatten().collect(),
        _ => Vec::new(),
    }
}

/// Reports the target `source` in a fault that is not triggered by a fact.
pub(super) fn judge_source(own: &Given, fields: &Fields) {
    for (name, span) in &own.spans {
        let setting = own.settings.0.get(*name);
        let targets = setting.map(targets).unwrap_or_default();
        if targets.contains(&&Target::Source) {
            let title =
                "`source` is the node that reported a fact, but this fault starts at a fixed time";
            let mistake = ParseError::new(span.clone(), title, "can never match");
            fields.report(mistake.help("start it with `on = { fact = … }` instead of `at`"));
        }
    }
}

/// Reports faults that have both id and occurrence in common. Random draws are keyed by these, so
/// the faults would draw the same values.
fn judge_ids(drafts: &[Draft], root: &Fields) {
    let mut earlier = BTreeMap::<u32, Vec<&Draft>>::new();
    for draft in drafts {
        let occurrences = |draft: &Draft| {
            let first = draft.scheduled.occurrence;
            first..first + draft.scheduled.times
        };
        let here = occurrences(draft);
        let overlaps = |other: &&&Draft| {
            let there = occurrences(other);
            here.start < there.end && there.start < here.end
        };
        let same = earlier.entry(draft.scheduled.id).or_default();
        let first = same.iter().find(overlaps).copied();
        same.push(draft);
        let Some(first) = first else {
            continue;
        };
        let place = |draft: &Draft| draft.spans.get(timing::ID.name).unwrap_or(&draft.kind).clone();
        let title = format!("two faults have the id {}", draft.scheduled.id);
        root.report(
            ParseError::new(place(draft), title, "the second one")
                .related(place(first), "the first one")
                .help("give every fault a different `id`, or omit it: the default is the position, from 0"),
        );
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{check, check_on_small_engine, read_good};

    #[test]
    fn an_engine_can_lack_support_for_a_fault() {
        check_on_small_engine(
            "[design]\nname = \"raft\"\nnodes = 3\n[workload]\nname = \"register\"\nclients = 2\n[[fault]]\n\
             kind = «\"clock_drift\"»\ntarget = \"n1\"\nat = \"5s\"\nfor = \"1s\"\nppm = 200",
            "`fault.kind`: `clock_drift` cannot be injected on small\nnot supported by this engine\nchoose another engine",
        );
    }

    #[test]
    fn a_design_has_the_messages_and_controls_that_a_fault_needs() {
        let fault = |kind: &str, lines: &str| {
            format!("[[fault]]\nkind = {kind}\nat = \"5s\"\nfor = \"1s\"\n{lines}\n")
        };
        check(
            &fault("«\"eviction\"»", ""),
            "`fault.kind`: `raft` has no control `evict`, which the fault `eviction` needs\n\
             can never have an effect\n`raft` has none of this type",
        );
        check(
            &fault("«\"lost_invalidation\"»", ""),
            "`fault.kind`: `raft` has no kind of messages `invalidation`, which the fault `lost_invalidation` needs\n\
             can never have an effect\n`raft` has append",
        );
        check(
            &fault("\"loss\"", "messages = «\"appends\"»"),
            "unknown kind `appends` of messages\nno such kind\ndid you mean `append`?",
        );
        read_good(&fault("\"loss\"", "messages = \"append\""));
        read_good(&fault("\"loss\"", "messages = \"peers\""));
    }

    #[test]
    fn a_fault_is_one_that_exists_with_its_own_parameters() {
        check(
            "[[fault]]\nkind = «\"partitoin\"»\nat = \"5s\"",
            "unknown fault `partitoin`\ndid you mean `partition`?\nthere are: `clock_drift`",
        );
        check("«[[fault]]»\nat = \"5s\"", "missing key `kind` in `fault`");
        check("«[[fault]]»\nkind = \"crash\"\nat = \"5s\"", "missing key `target` in `fault`");
        check(
            "[[fault]]\nkind = \"crash\"\ntarget = \"n1\"\nat = \"5s\"\n«shape» = \"isolate\"",
            "unknown key `shape` in `fault`",
        );
        check(
            "[[fault]]\nkind = \"clock_drift\"\ntarget = \"n1\"\nat = \"5s\"\nppm = «200000»",
            "`fault.ppm`: 200000 is out of bounds",
        );
        check(
            "[[fault]]\nkind = \"clock_step\"\ntarget = \"n1\"\nat = \"5s\"\noffset = «\"-2\"»",
            "`fault.offset`: a duration needs a unit: \"2s\" or \"2ms\"",
        );
    }

    #[test]
    fn a_setting_that_another_setting_disables_is_rejected() {
        let partition = |shape: &str, groups: &str| {
            let groups = format!("groups = {groups}");
            format!("[[fault]]\nkind = \"partition\"\nshape = \"{shape}\"\nat = \"5s\"\n{groups}")
        };
        check(
            &partition("isolate", "«[[\"n1\"], [\"n2\"]]»"),
            "only `shape = \"groups\"` has `groups`\nconflicts with the other settings",
        );
        check(&partition("isolate", "[[«\"n9\"»]]"), "unknown node `n9`");
        read_good(&partition("groups", "[[\"n1\"], [\"n2\"]]"));
    }

    #[test]
    fn a_failpoint_is_one_of_the_design() {
        check(
            "[[fault]]\nkind = \"crash_at_failpoint\"\ntarget = \"n1\"\nat = \"5s\"\nfailpoint = «\"raft.vote_send\"»",
            "unknown failpoint `raft.vote_send` of `raft`\ndid you mean `raft.vote_sent`?",
        );
    }

    #[test]
    fn an_id_is_the_position_unless_the_file_gives_one() {
        let fault = |line: &str, node: &str| {
            format!("[[fault]]\nkind = \"crash\"\ntarget = \"{node}\"\nat = \"5s\"\n{line}\n")
        };
        let scenario = read_good(&(fault("", "n1") + &fault("id = 7", "n2")));
        assert_eq!(scenario.faults.iter().map(|fault| fault.id).collect::<Vec<_>>(), [0, 7]);
        check(
            &(fault("id = 7", "n1") + &fault("id = «7»", "n2")),
            "two faults have the id 7\nthe first one",
        );
        let positional = fault("", "n2").replace("\"crash\"", "«\"crash\"»");
        check(&(fault("id = 1", "n1") + &positional), "two faults have the id 1\nor omit it");
    }
}
