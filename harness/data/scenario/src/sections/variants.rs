//! `[variants.…]`: the expected result of each variant of the design.

use std::collections::BTreeSet;

use wrack_guarantees::{Code, EXIT, WATCH};
use wrack_history::catalogue::{DesignInfo, VariantInfo};
use wrack_history::{Settings, SmolStr};

use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::objective::ERROR_BUDGET;
use crate::parameters;
use crate::parse_error::ParseError;
use crate::scenario::{Expectation, Follow};
use crate::scope::{Resized, Scope};
use crate::suggestion::{quoted, unknown};
use crate::system::System;
use crate::value;

/// The assertions of a design are checked in every run.
const ALWAYS_JUDGED: &str = "ASSERT";

/// A share of 100%.
const EVERY_SEED: u32 = 1_000_000;

pub(crate) const CODE: Key = Key::required("code", form::ANOMALY, "Its code.");
pub(crate) const BECAUSE: Key =
    Key::required("because", form::DESCRIPTIVE_WORDS, "Why it follows.");
const FOLLOW_FORM: Form = Form::Named {
    name: "follow",
    doc: "An anomaly that follows from another.",
    form: &Form::Table(&Table::of(&[CODE, BECAUSE])),
};

pub(crate) const EXPECT: Key = Key::required(
    "expect",
    form::EXPECTED,
    "`valid`, or the code of the anomaly that must be found.",
);
pub(crate) const MISSES: Key = Key::optional(
    "misses",
    Form::List(&form::WORDS),
    "The objectives that must be missed, by name or by metric.",
);
pub(crate) const SHARE: Key = Key::optional(
    "share",
    form::SHARE,
    "The minimum share of seeds that must show the expected result. Default: 100%.",
);
pub(crate) const FOLLOWS: Key = Key::optional(
    "follows",
    Form::List(&FOLLOW_FORM),
    "Anomalies that follow from the expected one.",
);
pub(crate) const PARAMETERS: Key = Key::optional(
    "parameters",
    Form::Map(&Form::Any),
    "Parameters of the design that differ in this variant.",
);
const VARIANT_FORM: Form = Form::Named {
    name: "variant",
    doc: "The expected result of a variant.",
    form: &Form::Table(&Table::of(&[EXPECT, MISSES, SHARE, FOLLOWS, PARAMETERS])),
};

pub(crate) const SECTION: Key = Key::optional(
    "variants",
    Form::Map(&VARIANT_FORM),
    "The expected result of each variant. Default: the design's first variant must be valid.",
);
pub(crate) const VARIANT: Key =
    Key::optional("variant", Form::Text, "The variant to run in the place of `reference`.");

/// Reads the expected results. If there are none, the design's first variant must be valid.
pub(crate) fn read(root: &mut Fields, base: &Settings, scope: &mut Scope) -> Vec<Expectation> {
    let mut fields = root.section(SECTION.name);
    let entries = fields.entries();
    if let ([], Some(first)) = (&entries[..], scope.design.and_then(|d| d.variants.first())) {
        fields.default(&format!("{}.expect", first.name), "valid");
        return vec![valid(first.name.into())];
    }
    let one = |(name, span, item)| variant((name, span), item, &fields, (base, scope));
    entries.into_iter().filter_map(one).collect()
}

/// Reads the key `variant`. Without a section, that variant must be valid.
pub(crate) fn choose(
    root: &mut Fields,
    all: &mut Vec<Expectation>,
    scope: &Scope,
) -> Option<SmolStr> {
    let name = root.parse(VARIANT, value::name)?;
    root.accept(known(&name, root.place_of(VARIANT.name), scope.design?))?;
    if all.iter().all(|one| one.variant != name) {
        all.push(valid(name.clone()));
    }
    Some(name)
}

fn valid(variant: SmolStr) -> Expectation {
    Expectation {
        variant,
        anomaly: None,
        misses: BTreeSet::new(),
        share_per_million: EVERY_SEED,
        follows: Vec::new(),
        parameters: Settings::default(),
    }
}

fn variant<'a>(
    (name, span): (&'a str, Span),
    item: &'a Item<'a>,
    parent: &Fields<'a>,
    (base, scope): (&Settings, &mut Scope),
) -> Option<Expectation> {
    let info = match scope.design {
        Some(design) => Some(parent.accept(known(name, span, design))?),
        None => None,
    };
    let mut fields = Fields::of(item, parent.path_of(name), parent.findings);
    let mut expectation = valid(name.into());
    expectation.parameters = own_parameters(&mut fields, name, base, scope);
    let expected = fields.need(EXPECT.name).and_then(|item| {
        let name = fields.keep(EXPECT.name, value::name(item))?;
        let code = value::guarantee(item, scope.catalogue, ("anomaly", &["valid"]));
        let is_metric = scope.catalogue.metric(&name).is_some() || name == ERROR_BUDGET;
        let code =
            code.map_err(
                |mistake| if is_metric { not_a_guarantee(&name, item.span()) } else { mistake },
            );
        Some((fields.accept(code).unwrap_or(name), item.span()))
    });
    match expected {
        Some((code, span)) if code != "valid" => {
            fields.accept(judge_code(&code, span, info, scope));
            read_follows(&mut fields, code, &mut expectation, scope);
        }
        Some((_, span)) => reject_follows(&mut fields, &span),
        None => drop(fields.get(FOLLOWS.name)),
    }
    expectation.share_per_million = read_share(&mut fields, expectation.anomaly.is_some());
    fields.get(MISSES.name);
    fields.finish();
    Some(expectation)
}

fn not_a_guarantee(metric: &str, span: Span) -> ParseError {
    let help = format!("to expect a missed objective, add `misses = [\"{metric}\"]`");
    ParseError::new(span, format!("`{metric}` is a metric, not a guarantee"), "should be \"valid\"")
        .help(help)
}

fn known(name: &str, span: Span, design: &DesignInfo) -> Result<&'static VariantInfo, ParseError> {
    design.variant(name).ok_or_else(|| {
        let names = design.variants.iter().map(|variant| variant.name).collect::<Vec<_>>();
        unknown(&format!("variant of `{}`", design.name), name, span, &names)
    })
}

/// Reads the parameters that differ; `scope` keeps the variant if they change the nodes.
fn own_parameters(
    fields: &mut Fields,
    variant: &str,
    base: &Settings,
    scope: &mut Scope,
) -> Settings {
    let Some(design) = scope.design else {
        fields.get(PARAMETERS.name);
        return Settings::default();
    };
    let mut section = fields.section(PARAMETERS.name);
    let given = parameters::read_given(&mut section, design.parameters, scope);
    if scope.nodes.is_some() && !given.spans.is_empty() {
        let mut settings = base.clone();
        settings.0.extend(given.settings.0.clone());
        let mut merged =
            parameters::Given { settings, spans: given.spans.clone(), sound: given.sound };
        parameters::judge_together(&section, design.parameters, &mut merged, scope);
    }
    let span = section.span.clone();
    section.finish();
    if let (Some(nodes), true, false) = (&scope.nodes, given.sound, given.spans.is_empty()) {
        let mut settings = base.clone();
        settings.0.extend(given.settings.0.clone());
        let own = (design.nodes)(&settings);
        if own != *nodes {
            fields.accept(scope.node_count(&own, span.clone()));
            scope.resized.push(Resized { variant: variant.into(), span, nodes: own });
        }
    }
    given.settings
}

/// Checks the anomaly that is expected of a variant.
fn judge_code(
    code: &str,
    span: Span,
    info: Option<&VariantInfo>,
    scope: &Scope,
) -> Result<(), ParseError> {
    match info {
        _ if scope.catalogue.guarantee(code).is_none() => Ok(()),
        // A team's architecture has no failure model, so any fault may break one of its promises.
        Some(info) if !info.broken && !scope.beyond_model && !scope.has_architecture => {
            let title = format!("variant `{}` is not broken, but `{code}` is expected", info.name);
            Err(ParseError::new(span, title, "should be \"valid\"").help(
                "only faults that the design does not tolerate can break its promises: \
                 if the scenario injects some, set `beyond_model = true` in `[phases]`",
            ))
        }
        _ => judge_promised(code, span, scope),
    }
}

/// Reports an anomaly that no checker of this scenario looks for.
fn judge_promised(code: &str, span: Span, scope: &Scope) -> Result<(), ParseError> {
    let Some(design) = scope.design else {
        return Ok(());
    };
    let of_members = code == EXIT && scope.system.as_ref().is_some_and(System::starts_members)
        || code == WATCH && scope.system.as_ref().is_some_and(|it| it.client.watch.is_some());
    // Damaged data is found in every running system.
    let of_members = of_members || code == Code::Phantom && scope.system.is_some();
    let by_design = design.guarantees.contains(&code) || code == ALWAYS_JUDGED || of_members;
    if by_design || scope.promised.iter().any(|promised| promised == code) {
        return Ok(());
    }
    let title = format!("`{code}` is not promised, so no checker looks for it");
    let promises = format!("`{}` promises {}", design.name, quoted(design.guarantees));
    let add = if scope.has_architecture {
        "to check it, add it to the `promises` of an endpoint".into()
    } else {
        format!("to check it in this scenario, add a `[[guarantee]]` with `code = \"{code}\"`")
    };
    Err(ParseError::new(span, title, "can never be found").help(promises).help(add))
}

fn read_share(fields: &mut Fields, of_anomaly: bool) -> u32 {
    let Some(item) = fields.get(SHARE.name) else {
        if of_anomaly {
            fields.default(SHARE.name, "100%");
        }
        return EVERY_SEED;
    };
    let share = fields.keep(SHARE.name, value::share(item)).unwrap_or(EVERY_SEED);
    if share == 0 {
        let title = "a share of 0% expects nothing";
        let help = "if no anomaly is expected, write `expect = \"valid\"` and remove `share`";
        fields.report(ParseError::new(item.span(), title, "must be above 0%").help(help));
    }
    share
}

fn read_follows(fields: &mut Fields, code: SmolStr, expectation: &mut Expectation, scope: &Scope) {
    let follows = fields.list(FOLLOWS.name);
    let one = |fields| follow(fields, &code, scope);
    expectation.follows = follows.into_iter().filter_map(one).collect();
    expectation.anomaly = Some(code);
}

fn follow(mut fields: Fields, expected: &str, scope: &Scope) -> Option<Follow> {
    let code = fields.need(CODE.name).and_then(|item| {
        let code = fields.accept(value::guarantee(item, scope.catalogue, ("anomaly", &[])))?;
        if code == expected {
            let title = format!("`{code}` is already the expected anomaly");
            fields.report(ParseError::new(item.span(), title, "the same code as `expect`"));
        }
        (code != expected).then_some(code)
    });
    let because = fields.parse(BECAUSE, value::words);
    fields.finish();
    Some(Follow { code: code?, because: because? })
}

fn reject_follows(fields: &mut Fields, expect: &Span) {
    // An alternative cannot remove the key, but it can empty the list.
    let is_empty = |item: &Item| item.get_ref().as_array().is_some_and(|list| list.is_empty());
    if let Some(item) = fields.get(FOLLOWS.name).filter(|item| !is_empty(item)) {
        let title = "`follows` has no effect if \"valid\" is expected";
        let mistake = ParseError::new(item.span(), title, "only valid for an expected anomaly");
        fields.report(mistake.related(expect.clone(), "set here"));
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::SmolStr;

    use super::Follow;
    use crate::testing::{check, read_good};

    fn variant(name: &str, lines: &str, expected: &str) {
        check(&format!("[variants.{name}]\n{lines}"), expected);
    }

    #[test]
    fn a_variant_is_one_of_the_design() {
        variant(
            "«stale_read»",
            "expect = \"LIN\"",
            "unknown variant `stale_read` of `raft`\ndid you mean `stale_local_read`?\nthere are: `reference`",
        );
        check("«[variants.reference]»", "missing key `expect` in `variants.reference`");
    }

    #[test]
    fn an_expected_anomaly_is_one_that_a_checker_looks_for() {
        variant(
            "stale_local_read",
            "expect = «\"LINN\"»",
            "unknown anomaly `LINN`\ndid you mean `LIN`?\nthere are: `valid`, `LIN`",
        );
        variant(
            "stale_local_read",
            "expect = «\"LOST\"»",
            "`LOST` is not promised, so no checker looks for it\n`raft` promises `LIN`, `RAFT`\nadd a `[[guarantee]]`",
        );
        read_good("[variants.stale_local_read]\nexpect = \"LOST\"\n[[guarantee]]\ncode = \"LOST\"");
    }

    #[test]
    fn only_a_broken_variant_may_break_a_promise() {
        variant(
            "reference",
            "expect = «\"LIN\"»",
            "variant `reference` is not broken, but `LIN` is expected\nbeyond_model = true",
        );
        read_good("[variants.reference]\nexpect = \"LIN\"\n[phases]\nbeyond_model = true");
        read_good("[variants.stale_local_read]\nexpect = \"valid\"");
    }

    #[test]
    fn a_wrong_merge_may_lose_a_write_and_a_lost_write_is_stale() {
        let consequences = |anomaly: Option<&str>, follows: Option<&str>| {
            let follow = |code: &str| Follow { code: code.into(), because: String::new() };
            let mut expectation = read_good("").variants.remove(0);
            expectation.anomaly = anomaly.map(SmolStr::new);
            expectation.follows.extend(follows.map(follow));
            Vec::from_iter(expectation.consequences())
        };
        assert!(consequences(None, None).is_empty());
        assert!(consequences(Some("LIN"), None).is_empty());
        assert_eq!(consequences(Some("LOST"), None), ["STALE"]);
        assert_eq!(consequences(Some("SEC"), Some("CRDT")), ["CRDT", "LOST", "STALE"]);
    }

    #[test]
    fn what_follows_is_another_anomaly_with_a_reason() {
        let lin = |rest: &str, expected: &str| {
            variant("stale_local_read", &format!("expect = \"LIN\"\n{rest}"), expected);
        };
        lin(
            "follows = [{ code = «\"LIN\"», because = \"…\" }]",
            "`LIN` is already the expected anomaly",
        );
        lin(
            "follows = [{ code = «\"STAL\"», because = \"…\" }]",
            "unknown anomaly `STAL`\ndid you mean `STALE`?",
        );
        lin(
            "follows = [«{ code = \"STALE\" }»]",
            "missing key `because` in `variants.stale_local_read.follows`",
        );
        lin(
            "follows = [«\"STALE\"»]",
            "`variants.stale_local_read.follows`: expected a table, found a string",
        );
        lin("share = «\"0%\"»", "a share of 0% expects nothing\nexpect = \"valid\"");
    }

    #[test]
    fn nothing_follows_from_a_valid_variant() {
        variant(
            "reference",
            "expect = \"valid\"\nfollows = «[{ code = 'LIN', because = 'b' }]»",
            "`follows` has no effect if \"valid\" is expected\nset here",
        );
    }

    #[test]
    fn a_fault_can_only_name_nodes_that_exist_in_every_variant() {
        variant(
            "vote_volatile",
            "expect = \"RAFT\"\nparameters = { «lese» = \"1s\" }",
            "unknown key `lese` in `variants.vote_volatile.parameters`\ndid you mean `lease`?",
        );
        variant(
            "vote_volatile",
            "expect = \"RAFT\"\nparameters = { nodes = 3 }\n[[fault]]\nkind = \"crash\"\ntarget = «\"n5\"»\nat = \"1s\"",
            "variant `vote_volatile` has no node `n5`\nthis changes its nodes",
        );
    }
}
