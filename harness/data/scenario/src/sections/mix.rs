//! `mix`: how often clients call each function.

use wrack_history::SmolStr;
use wrack_history::catalogue::{DesignInfo, WorkloadInfo};

use crate::diagnostic::Span;
use crate::fields::Fields;
use crate::form::Form;
use crate::key::Key;
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::sections::workload;
use crate::suggestion::{position, quoted};

pub(crate) const MIX: Key = Key::optional(
    "mix",
    Form::Map(&Form::Whole(0, 1_000_000)),
    "Weights of the functions. Functions that are not listed are never called.",
);

/// The weight of each function, in the order of the workload's functions.
type Mix = Vec<(SmolStr, u32)>;

/// Reads the mix. Without one, every function that the design serves has the same weight.
pub(crate) fn read(fields: &mut Fields, info: &WorkloadInfo, scope: &Scope) -> Mix {
    // Without clients, nothing calls any function.
    let is_given = fields.get(MIX.name).is_some();
    if scope.has_only_tests() {
        return Mix::new();
    }
    if !is_given {
        return default(fields, info, scope);
    }
    let mut table = fields.section(MIX.name);
    let own = scope.own_operations().map(|(name, _)| name.as_str());
    let own = own
        .chain(scope.delete().into_iter().collect::<Vec<&str>>())
        .filter(|name| !info.functions.contains(name));
    let functions = Vec::from_iter(info.functions.iter().copied().chain(own));
    let mut weights = vec![0; functions.len()];
    let mut sound = true;
    let entries = table.entries();
    // A promise depends on every endpoint that writes, unless the file leaves one out on purpose.
    let is_omitted = |function: &&&str| entries.iter().all(|(name, ..)| name != *function);
    for function in functions.iter().filter(is_omitted).filter(|_| scope.has_architecture) {
        table.default(function, 0);
    }
    for (name, span, item) in entries {
        let what = scope.function_noun(info);
        let Some(position) = table.accept(position(&what, name, span.clone(), &functions)) else {
            sound = false;
            continue;
        };
        match table.keep(name, MIX.whole(item)) {
            Some(weight) => weights[position] = weight as u32,
            None => sound = false,
        }
        if weights[position] > 0 {
            judge_served(&table, name, span, scope);
        }
    }
    if sound && table.is_sound() && weights.iter().all(|weight| *weight == 0) {
        let title = "every weight of `workload.mix` is zero";
        table.report(ParseError::new(table.span.clone(), title, "clients would run no operations"));
    }
    functions.into_iter().map(SmolStr::new).zip(weights).collect()
}

fn default(fields: &Fields, info: &WorkloadInfo, scope: &Scope) -> Mix {
    let served = |function: &str| scope.design.is_none_or(|d| d.functions.contains(&function));
    let weigh = |function: &&'static str| {
        let weight = u32::from(served(function));
        fields.default(&format!("mix.{function}"), weight);
        (SmolStr::new_static(function), weight)
    };
    let mix = info.functions.iter().map(weigh).collect::<Mix>();
    // Fitting adds own operations, or replaces the workload by them.
    let design = scope.design.filter(|_| scope.own_operations().next().is_none());
    if let Some((design, unserved)) = design.and_then(|d| Some((d, unserved(d, info)?))) {
        let title = format!("`{}` serves {} of `{}`", design.name, unserved.served, info.name);
        let mistake = ParseError::new(fields.place_of(workload::NAME.name), title, unserved.label);
        fields.report(help(mistake, design, scope));
    }
    mix
}

/// Why a design cannot run a workload.
struct Unserved {
    /// The functions that it serves, in words.
    served: &'static str,
    /// What would happen.
    label: &'static str,
}

/// Why the design cannot run the workload without a mix; `None` if it can.
///
/// A workload that only reads is rejected if the design has functions that change data: its reads
/// would always return the initial value.
fn unserved(design: &DesignInfo, info: &WorkloadInfo) -> Option<Unserved> {
    let changes = |functions: &[&str]| functions.iter().any(|function| *function != "read");
    let served = info.functions.iter().filter(|function| design.functions.contains(function));
    let served: Vec<&str> = served.copied().collect();
    if served.is_empty() {
        return Some(Unserved { served: "no function", label: "clients could run no operations" });
    }
    let only_reads = !changes(&served) && changes(info.functions) && changes(design.functions);
    only_reads.then_some(Unserved { served: "only `read`", label: "the data would never change" })
}

fn judge_served(table: &Fields, function: &str, span: Span, scope: &Scope) {
    let Some(design) = scope.design.filter(|design| !design.functions.contains(&function)) else {
        return;
    };
    let title = format!("`{}` does not serve `{function}`", design.name);
    table.report(help(ParseError::new(span, title, "would never get a response"), design, scope));
}

/// Adds which functions the design serves, and the workloads that it serves in full. If there are
/// none, adds those in which it serves more than `read`.
fn help(mistake: ParseError, design: &DesignInfo, scope: &Scope) -> ParseError {
    let mistake = mistake.help(format!("`{}` serves {}", design.name, quoted(design.functions)));
    let served = |function: &&str| design.functions.contains(function);
    let names = |fits: &dyn Fn(&WorkloadInfo) -> bool| {
        let fitting = scope.catalogue.workloads.iter().filter(|info| fits(info));
        fitting.map(|info| info.name).collect::<Vec<_>>()
    };
    let whole = names(&|info| info.functions.iter().all(&served));
    if !whole.is_empty() {
        return mistake.help(format!("workloads that it serves: {}", quoted(&whole)));
    }
    let changes = |function: &&str| *function != "read" && served(function);
    match &names(&|info| info.functions.iter().any(changes))[..] {
        [] => mistake,
        some => mistake.help(format!(
            "workloads that it serves in part: {}; list only the served functions in `mix`",
            quoted(some)
        )),
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{check, read_good};

    fn mix(mix: &str, expected: &str) {
        check(&format!("[workload]\nname = \"register\"\nmix = {mix}"), expected);
    }

    const CACHE: &str = "[design]\nname = \"cache\"\nttl = \"1s\"";

    #[test]
    fn a_mix_names_functions_of_the_workload_with_weights() {
        mix(
            "{ read = 1, «enqueue» = 1 }",
            "unknown function `enqueue` of `register`\nthere are: `read`, `write`, `cas`",
        );
        mix(
            "{ read = «0.5» }",
            "`workload.mix.read`: expected a whole number, found a decimal number",
        );
        mix("{ read = «-1» }", "`workload.mix.read`: -1 is out of bounds");
        mix("«{ read = 0 }»", "every weight of `workload.mix` is zero");
        mix("«{}»", "every weight of `workload.mix` is zero");
        mix("«[]»", "`workload.mix`: expected a table, found an array");
    }

    #[test]
    fn a_mix_contains_only_functions_that_the_design_serves() {
        let mix = |mix| format!("{CACHE}\n[workload]\nname = \"register\"\nmix = {mix}");
        check(
            &mix("{ read = 1, «cas» = 1 }"),
            "`cache` does not serve `cas`\n`cache` serves `read`, `write`\n\
             workloads that it serves in part: `register`; list only the served functions in `mix`",
        );
        read_good(&mix("{ read = 1, cas = 0 }"));
        check(
            &format!("{CACHE}\n[workload]\nname = «\"queue\"»"),
            "`cache` serves no function of `queue`\n`cache` serves `read`, `write`\n\
             workloads that it serves in part: `register`; list only the served functions in `mix`",
        );
        check(
            "[workload]\nname = «\"counter\"»",
            "`raft` serves only `read` of `counter`\nthe data would never change\n\
             `raft` serves `read`, `write`, `cas`\nworkloads that it serves: `register`",
        );
        read_good("[workload]\nname = \"counter\"\nmix = { read = 1 }");
        check(
            "[workload]\nname = \"queue\"\nmix = { «enqueue» = 1 }",
            "`raft` does not serve `enqueue`\n`raft` serves `read`, `write`, `cas`\n\
             workloads that it serves: `register`",
        );
    }

    #[test]
    fn without_a_mix_all_served_functions_have_the_same_weight() {
        let mix = read_good(CACHE).workload.mix;
        assert_eq!(mix, [("read".into(), 1), ("write".into(), 1), ("cas".into(), 0)]);
    }
}
