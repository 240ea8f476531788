//! `[[operation]]`: explicit operations, which replace the generated ones.

use std::collections::BTreeMap;

use wrack_history::catalogue::{ParameterInfo, ParameterKind};
use wrack_history::duration::format;
use wrack_history::load::ExplicitOperation;
use wrack_history::sort::OrderBy;
use wrack_history::{Setting, SmolStr, Value};

use crate::diagnostic::Span;
use crate::fields::Fields;
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::schema::catalogued;
use crate::scope::Scope;
use crate::suggestion::position;
use crate::system::own;
use crate::value;

/// The limit of values, low enough that the sum of millions of them fits into 64 bits.
const VALUE_MAX: i64 = 1_000_000_000_000;

const ARGUMENT: ParameterKind = ParameterKind::Value { max: VALUE_MAX };

/// The maximum number of operations of a client.
const NUMBER_MAX: u64 = 10_000_000;

/// The maximum product of operation number and clients: a run reserves space for each.
const PLACES_MAX: u64 = 50_000_000;

pub(crate) const VALUE: ParameterInfo = ParameterInfo::optional(
    "value",
    ARGUMENT,
    "The argument: `7`, `[0, 1, 20]` for a transfer, `[[\"r\", 0], [\"w\", 0, 7]]` for a transaction. A `read` \
     has none, except for accounts of a bank, which it lists.",
);
pub(crate) const EXPECTED: ParameterInfo = ParameterInfo::optional(
    "expected",
    ARGUMENT,
    "The value that a `cas` expects. Default: no value was written yet.",
);
pub(crate) const NUMBER: ParameterInfo = ParameterInfo::optional(
    "number",
    ParameterKind::Integer { min: 0, max: NUMBER_MAX as i64 - 1 },
    "The key of the operation's random draws. Default: its position among the client's operations, from 0.",
);
/// Keys of every `[[operation]]`, beside `at`, `client`, `to`, `function` and `key`.
const KEYS: &[ParameterInfo] = &[VALUE, EXPECTED, NUMBER];

pub(crate) const AT: Key = Key::required("at", form::DURATION, "When the operation is due.");
pub(crate) const CLIENT: Key =
    Key::required("client", Form::Pattern("^client-", &[]), "The client that sends it.");
pub(crate) const TO: Key =
    Key::optional("to", Form::Pattern(r"\S", &[]), "The node that it is sent to.");
pub(crate) const FUNCTION: Key = Key::required(
    "function",
    Form::Custom(catalogued::function_name),
    "The function that it calls.",
);
pub(crate) const KEY: Key = Key::optional(
    "key",
    Form::Pattern(r"\S", &[]),
    "The key that it acts on. Only a transaction can omit it.",
);
const TABLE: Table = Table::of(&[AT, CLIENT, TO, FUNCTION, KEY]).with_parameters(KEYS);

pub(crate) const SECTION: Key = Key::optional(
    "operation",
    Form::List(&Form::Table(&TABLE)),
    "An explicit operation; explicit operations replace the generated ones.",
);

/// An operation of the file, with its position.
struct Draft {
    operation: ExplicitOperation,
    number: Option<u32>,
    span: Span,
}

/// Reads the operations; `None` if the workload generates them.
pub(crate) fn read(root: &mut Fields, scope: &Scope) -> Option<Vec<ExplicitOperation>> {
    root.get(SECTION.name)?;
    let drafts = root.list(SECTION.name).into_iter();
    let drafts = drafts.filter_map(|fields| draft(fields, scope)).collect::<Vec<_>>();
    Some(number(drafts, root, scope))
}

fn draft(mut fields: Fields, scope: &Scope) -> Option<Draft> {
    let (findings, before, span) = (fields.findings, fields.findings.count(), fields.span.clone());
    let at_ns = fields.parse(AT, value::duration);
    let at_ns =
        at_ns.and_then(|at_ns| fields.accept(in_time(at_ns, fields.place_of(AT.name), scope)));
    let client = fields.look_up(CLIENT.name, |name, span| scope.client(&name, span));
    let node = |name: SmolStr, span| scope.node(&name, span).map(|()| name);
    let to = fields.get(TO.name).and_then(|_| fields.look_up(TO.name, node));
    let function = fields.look_up(FUNCTION.name, |name, span| known_function(name, span, scope));
    let names_objects = function.as_deref() == Some("txn") && !scope.has_architecture;
    // In earlier releases, each `delete` was an own operation, and kept runs have its placeholders.
    let has_names = fields.get(VALUE.name).is_some_and(|item| item.get_ref().is_array());
    let is_old_delete = has_names && function.as_deref() == scope.delete();
    let is_own = is_old_delete || function.as_deref().is_some_and(|name| is_own(name, scope));
    let key = match names_objects && fields.get(KEY.name).is_none() {
        true => Some(String::new()),
        false => fields.read_required(KEY.name, value::words),
    };
    let given = parameters::read(&mut fields, KEYS, scope);
    if let (Some(function), true) = (&function, given.sound) {
        let of_accounts = scope.workload.is_some_and(|workload| workload.model == "bank");
        let endpoint =
            scope.architecture.as_ref().and_then(|architecture| architecture.endpoint(function));
        let takes = match endpoint {
            Some(endpoint) if endpoint.only_reads() => Takes::Nothing,
            Some(_) => Takes::Number,
            None if is_own => Takes::Names,
            None => Takes::of(function, of_accounts),
        };
        judge_value(&fields, takes, function, &given);
        judge_names(&fields, function, &value_of(&given, VALUE.name), scope);
    }
    fields.finish();
    let value = |name| value_of(&given, name);
    let function = function?;
    let argument = match function.as_str() {
        _ if scope.has_architecture => value(VALUE.name),
        "cas" => Value::pair(value(EXPECTED.name), value(VALUE.name)),
        "txn" => transaction(&value(VALUE.name)),
        _ if is_old_delete => {
            own::names(&value(VALUE.name)).next().map_or(Value::Nil, |(_, one)| one)
        }
        _ => value(VALUE.name),
    };
    let number = given.settings.integer(NUMBER.name).map(|number| number as u32);
    let operation = ExplicitOperation {
        client: client?,
        number: 0,
        at_ns: at_ns?,
        to,
        key: key?.into(),
        function,
        argument,
    };
    (findings.count() == before).then_some(Draft { operation, number, span })
}

/// The value of the key `value` or `expected`; nil if the file does not set it.
fn value_of(given: &parameters::Given, name: &str) -> Value {
    match given.settings.0.get(name) {
        Some(Setting::Value(value)) => value.clone(),
        _ => Value::Nil,
    }
}

/// Adds nil to each read of a transaction: the file omits it.
fn transaction(micros: &Value) -> Value {
    let micro = |micro: &Value| match micro.as_pair() {
        Some((function, object)) => Value::list([function.clone(), object.clone(), Value::Nil]),
        None => micro.clone(),
    };
    Value::list(micros.as_list().unwrap_or_default().iter().map(micro))
}

/// Checks that an operation is due before the end of the quiet period, when clients stop.
fn in_time(at_ns: u64, span: Span, scope: &Scope) -> Result<u64, ParseError> {
    let Some(end_ns) = scope.end_ns.filter(|end_ns| at_ns >= *end_ns) else {
        return Ok(at_ns);
    };
    let title = format!("the operation is due at {}, after the quiet period", format(at_ns));
    let label = format!("clients stop at {}", format(end_ns));
    let help = "`phases.faults` and `phases.quiet` set the length of the phases";
    Err(ParseError::new(span, title, label).help(help))
}

fn is_own(function: &str, scope: &Scope) -> bool {
    scope.own_operations().any(|(name, _)| name == function)
}

/// Checks that an own operation has a value for all that would be drawn.
fn judge_names(fields: &Fields, function: &str, given: &Value, scope: &Scope) {
    let drawn = scope.system.as_ref().and_then(|system| system.client.draw(function, 0, |_| 0));
    let is_lacking = |name: &str| own::names(given).all(|(other, _)| other != name);
    if let Some((name, _)) = drawn.iter().flat_map(own::names).find(|(name, _)| is_lacking(name)) {
        let title = format!("the `value` of this `{function}` lacks `{name}`");
        fields.report(ParseError::new(fields.span.clone(), title, format!("add [\"{name}\", …]")));
    }
}

fn known_function(name: SmolStr, span: Span, scope: &Scope) -> Result<SmolStr, ParseError> {
    if let Some(info) =
        scope.workload.filter(|_| !is_own(&name, scope) && scope.delete() != Some(&name))
    {
        position(&scope.function_noun(info), &name, span.clone(), info.functions)?;
    }
    let Some(design) = scope.design.filter(|design| !design.functions.contains(&name.as_str()))
    else {
        return Ok(name);
    };
    let title = format!("`{}` does not serve `{name}`", design.name);
    Err(ParseError::new(span, title, "would never get a response"))
}

/// The type of `value` that a function takes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Takes {
    Nothing,
    Number,
    NumberOrNothing,
    NumberOrText,
    Accounts,
    Transfer,
    Transaction,
    Names,
}

impl Takes {
    /// `of_accounts`: whether objects are banks, where a read lists accounts.
    fn of(function: &str, of_accounts: bool) -> Self {
        match function {
            "read" if of_accounts => Self::Accounts,
            "read" | "read-bounded" | "read-cached" => Self::Nothing,
            "poll" | "generate" | "delete" => Self::NumberOrNothing,
            "echo" => Self::NumberOrText,
            "transfer" => Self::Transfer,
            "txn" => Self::Transaction,
            _ => Self::Number,
        }
    }

    fn fits(self, value: &Value) -> bool {
        let numbers = |values: &[Value]| values.iter().all(|value| value.as_integer().is_some());
        let micro = |micro: &Value| match micro.as_list() {
            Some([Value::Text(function), object]) => {
                function == "r" && object.as_integer().is_some()
            }
            Some([Value::Text(function), rest @ ..]) => {
                function != "r" && rest.len() == 2 && numbers(rest)
            }
            _ => false,
        };
        match (self, value) {
            (Self::Nothing, _) => value.is_nil(),
            (Self::NumberOrText, Value::Text(_)) => true,
            (Self::Number | Self::NumberOrNothing | Self::NumberOrText, Value::Integer(_)) => true,
            (Self::Accounts, Value::List(accounts)) => numbers(accounts),
            (Self::Transfer, Value::List(parts)) => parts.len() == 3 && numbers(parts),
            (Self::Names, Value::List(pairs)) => own::names(value).count() == pairs.len(),
            (Self::Transaction, Value::List(micros)) => micros.iter().all(micro),
            _ => false,
        }
    }

    fn example(self) -> &'static str {
        match self {
            Self::Nothing => "nothing",
            Self::Number | Self::NumberOrNothing => "a whole number",
            Self::NumberOrText => "a whole number or a text",
            Self::Accounts => "a list of accounts, such as [0, 1]",
            Self::Transfer => "source account, target account and amount, such as [0, 1, 20]",
            Self::Names => "placeholders with their values, such as [[\"quantity\", 2]]",
            Self::Transaction => "a list of reads and writes, such as [[\"r\", 0], [\"w\", 0, 7]]",
        }
    }
}

/// Checks `value` and `expected` against the function.
fn judge_value(fields: &Fields, takes: Takes, function: &str, given: &parameters::Given) {
    let (value, expected) = (given.span(VALUE.name), given.span(EXPECTED.name));
    match value {
        Some(span) if takes == Takes::Nothing => {
            let title = format!("a `{function}` has no `value`");
            fields.report(ParseError::new(span, title, "remove it"));
        }
        Some(span) if !takes.fits(&value_of(given, VALUE.name)) => {
            let title = format!("invalid `value` for a `{function}`");
            fields.report(ParseError::new(span, title, format!("expected {}", takes.example())));
        }
        None if !matches!(takes, Takes::Nothing | Takes::NumberOrNothing | Takes::Names) => {
            fields.report_missing(VALUE.name)
        }
        _ => (),
    }
    match expected {
        Some(span) if function != "cas" => {
            let title = format!("a `{function}` has no `expected`");
            fields.report(ParseError::new(span, title, "only a `cas` has it"));
        }
        Some(span) if !Takes::Number.fits(&value_of(given, EXPECTED.name)) => {
            let label = format!("expected {}", Takes::Number.example());
            fields.report(ParseError::new(span, "invalid `expected` for a `cas`", label));
        }
        _ => (),
    }
}

/// Numbers each client's operations in order of time, and reports duplicate numbers.
fn number(mut drafts: Vec<Draft>, root: &Fields, scope: &Scope) -> Vec<ExplicitOperation> {
    drafts.order_by(|draft| draft.operation.at_ns);
    let mut counts = BTreeMap::<u32, u32>::new();
    let mut numbered = BTreeMap::<(u32, u32), Span>::new();
    let clients = u64::from(scope.clients.unwrap_or(1));
    for draft in &mut drafts {
        let operation = &mut draft.operation;
        let count = counts.entry(operation.client).or_default();
        operation.number = draft.number.unwrap_or(*count);
        *count += 1;
        if u64::from(operation.number) * clients > PLACES_MAX {
            let title =
                format!("the number {} is too large for {clients} clients", operation.number);
            let label = format!("at most {}", PLACES_MAX / clients);
            root.report(ParseError::new(draft.span.clone(), title, label));
        }
        let name = (operation.client, operation.number);
        if let Some(first) = numbered.insert(name, draft.span.clone()) {
            let title = format!(
                "two operations of `client-{}` have the number {}",
                operation.client + 1,
                operation.number
            );
            root.report(
                ParseError::new(draft.span.clone(), title, "the second one")
                    .related(first, "the first one")
                    .help("give every operation a different `number`, or omit it: the default is the position among those of the client"),
            );
        }
    }
    drafts.into_iter().map(|draft| draft.operation).collect()
}

/// The number of operations of each function; the final reads count as one.
pub(crate) fn mix(
    functions: &'static [&'static str],
    operations: &[ExplicitOperation],
    final_reads: bool,
) -> Vec<(SmolStr, u32)> {
    let weigh = |function: &&'static str| {
        let same = operations.iter().filter(|operation| operation.function == *function);
        let count = same.count() as u32 + u32::from(*function == "read" && final_reads);
        (SmolStr::new_static(function), count)
    };
    functions.iter().map(weigh).collect()
}

#[cfg(test)]
mod tests {
    use wrack_history::Value;

    use crate::testing::{check, read_good};

    const READ: &str = "at = \"1s\"\nclient = \"client-1\"\nfunction = \"read\"\nkey = \"k0\"";

    fn operation(lines: &str, expected: &str) {
        check(&format!("[[operation]]\n{lines}"), expected);
    }

    /// A read with one line replaced.
    fn instead(of: &str, with: &str, expected: &str) {
        assert!(READ.contains(of));
        operation(&READ.replace(of, with), expected);
    }

    #[test]
    fn operations_are_numbered_in_order_of_time_and_a_cas_has_two_values() {
        let scenario = read_good(
            "operation = [\n\
             { at = \"2s\", client = \"client-2\", function = \"cas\", key = \"k\", value = 7 },\n\
             { at = \"1s\", client = \"client-2\", function = \"write\", key = \"k\", value = 3, to = \"n2\" },\n\
             { at = \"3s\", client = \"client-1\", function = \"cas\", key = \"j\", expected = 7, value = 8, number = 5 },\n\
             ]",
        );
        let operations = scenario.operations.unwrap();
        let names =
            operations.iter().map(|one| (one.client, one.number, one.at_ns / 1_000_000_000));
        assert_eq!(names.collect::<Vec<_>>(), [(1, 0, 1), (1, 1, 2), (0, 5, 3)]);
        assert_eq!(operations[0].to.as_deref(), Some("n2"));
        assert_eq!(operations[0].argument, 3.into());
        assert_eq!(operations[1].argument, Value::pair(Value::Nil, 7.into()));
        assert_eq!(operations[2].argument, Value::pair(7.into(), 8.into()));
        let mix = [("read".into(), 1), ("write".into(), 1), ("cas".into(), 2)];
        assert_eq!(scenario.workload.mix, mix);
        assert_eq!(read_good("operation = []").operations, Some(Vec::new()));
        assert_eq!(read_good("").operations, None);
    }

    #[test]
    fn an_operation_names_what_exists() {
        check(
            "«[[operation]]»\nat = \"1s\"\nclient = \"client-1\"\nkey = \"k\"",
            "missing key `function` in `operation`",
        );
        instead(
            "\"1s\"",
            "«1»",
            "`operation.at`: expected a duration such as \"150ms\", found a whole number",
        );
        instead(
            "\"1s\"",
            "«\"60s\"»",
            "the operation is due at 60s, after the quiet period\nclients stop at 60s",
        );
        instead(
            "\"client-1\"",
            "«\"client-9\"»",
            "there is no client `client-9`\nthe clients are `client-1` to `client-5`",
        );
        instead(
            "\"client-1\"",
            "«\"n1\"»",
            "`n1` is not a client\nthe clients are `client-1` to `client-5`",
        );
        instead(
            "\"read\"",
            "«\"raed\"»",
            "unknown function `raed` of `register`\ndid you mean `read`?",
        );
        instead("\"k0\"", "«\"\"»", "`operation.key`: an empty string");
        operation(&format!("{READ}\nto = «\"n9\"»"), "unknown node `n9`");
        operation(
            &format!("{READ}\n«valeu» = 3"),
            "unknown key `valeu` in `operation`\ndid you mean `value`?",
        );
        check(
            "operation = «7»",
            "`operation`: expected an array of tables, found a whole number\nwrite `[[operation]]` above each table",
        );
    }

    #[test]
    fn only_functions_that_change_data_take_a_value() {
        operation(&format!("{READ}\nvalue = «3»"), "a `read` has no `value`\nremove it");
        operation(
            &format!("{READ}\nexpected = «3»"),
            "a `read` has no `expected`\nonly a `cas` has it",
        );
        let write = READ.replace("read", "write");
        check(&format!("«[[operation]]»\n{write}"), "missing key `value` in `operation`");
        operation(&format!("{write}\nvalue = 1\nexpected = «3»"), "a `write` has no `expected`");
        operation(
            &format!("{write}\nvalue = «9999999999999»"),
            "`operation.value`: 9999999999999 is out of bounds",
        );
        operation(
            &format!("{write}\nvalue = «\"seven\"»"),
            "invalid `value` for a `write`\nexpected a whole number",
        );
        let cas = READ.replace("read", "cas");
        operation(
            &format!("{cas}\nvalue = 1\nexpected = «true»"),
            "invalid `expected` for a `cas`\nexpected a whole number",
        );
    }

    /// An operation on several objects at once.
    fn of_many(workload: &str, function: &str, value: &str) -> String {
        let one = READ.replace("read", function);
        let one = if function == "txn" { one.replace("\nkey = \"k0\"", "") } else { one };
        format!(
            "[design]\nname = \"ledger\"\n[workload]\nname = \"{workload}\"\n[[operation]]\n{one}\nvalue = {value}"
        )
    }

    #[test]
    fn transfers_and_transactions_take_lists() {
        let argument = |workload, function, value| {
            let scenario = read_good(&of_many(workload, function, value));
            scenario.operations.unwrap().remove(0).argument
        };
        let numbers = |numbers: &[i64]| Value::list(numbers.iter().copied().map(Value::from));
        assert_eq!(argument("transfers", "transfer", "[0, 1, 20]"), numbers(&[0, 1, 20]));
        assert_eq!(argument("transfers", "read", "[0, 1]"), numbers(&[0, 1]));
        let micros = [
            Value::list(["r".into(), 0.into(), Value::Nil]),
            Value::list(["w".into(), 1.into(), 7.into()]),
        ];
        let written = "[[\"r\", 0], [\"w\", 1, 7]]";
        assert_eq!(argument("transactions", "txn", written), Value::list(micros));

        let wrong = |workload, function, value, expected| {
            check(&of_many(workload, function, value), expected);
        };
        wrong(
            "transfers",
            "transfer",
            "«[0, 1]»",
            "invalid `value` for a `transfer`\nsuch as [0, 1, 20]",
        );
        wrong("transfers", "read", "«0»", "invalid `value` for a `read`\nsuch as [0, 1]");
        wrong(
            "transactions",
            "txn",
            "«[[\"r\", 0, 7]]»",
            "invalid `value` for a `txn`\nsuch as [[\"r\", 0], [\"w\", 0, 7]]",
        );
    }

    #[test]
    fn operations_of_a_client_have_different_numbers() {
        let second = format!("«[[operation]]»\n{READ}\nnumber = 4");
        check(
            &format!("[[operation]]\n{READ}\nnumber = 4\n{second}"),
            "two operations of `client-1` have the number 4\nthe first one\nor omit it",
        );
        operation(
            &format!("{READ}\nnumber = «10000000»"),
            "`operation.number`: 10000000 is out of bounds",
        );
        check(
            &format!(
                "[workload]\nname = \"register\"\nclients = 10000\n«[[operation]]»\n{READ}\nnumber = 9999999"
            ),
            "the number 9999999 is too large for 10000 clients\nat most 5000",
        );
    }

    #[test]
    fn explicit_operations_exclude_settings_for_generated_ones() {
        check(
            "operation = []\n[workload]\nname = \"register\"\nrate = «\"50/s\"»",
            "`rate` cannot be combined with explicit operations\nremove it",
        );
        read_good(&format!(
            "[workload]\nname = \"register\"\nclients = 2\nfinal_reads = false\n[[operation]]\n{READ}"
        ));
    }
}
