//! Names what a file contains and the model does not use, and refuses the file if the verdict could
//! depend on it.
//!
//! A field without a meaning is refused if its name or content is that of a value or an outcome, or
//! if the operations lack something that it could contain. Common notes, such as `node`, are only
//! named.

use wrack_history::check::UNUSED;
use wrack_history::operation::Operation;
use wrack_history::value::{Value, short};
use wrack_redaction::{HIDDEN, secrets_of_variable};

use super::columns::{Column, Columns, Left, option};
use super::fields::{self, Field, has, words};
use super::records::is_success;
use super::source::Place;
use super::vocabulary::{Function, Gives, Takes};
use super::{Assumption, Stop, cut, some_of};

/// The last words of names whose fields describe an operation without being part of it.
const NOTES: &str = "note notes comment description level logger debug meta metadata node server \
    host hostname addr address port endpoint replica leader region zone dc latency duration elapsed \
    took rtt attempt attempts retry retries run seed test trace span op request req txn tx client \
    thread worker process pid tid session connection conn final";

/// The same for fields that are notes only if the operations have their values and results.
const MAYBE_NOTES: &str =
    "msg message time timestamp ts date index idx seq sequence row line size bytes length";

/// Words in the names of fields with values, by the meaning that they suggest.
const CONTENTS: [(Field, &str); 6] = [
    (
        Field::Result,
        "result results res ret retval return returned output out response reply answer got actual \
         observed seen read found exists applied swapped acquired fence token offset",
    ),
    (Field::Expected, "expected expect old prev previous"),
    (Field::Value, "value values val data payload body content written amount delta new"),
    (Field::Argument, "argument arguments arg args input params"),
    (Field::Outcome, "outcome status ok success code error err fail failed aborted timeout type"),
    (Field::Key, "key keys table bucket namespace topic partition"),
];

/// What the operations with one function contain.
struct Tally {
    function: &'static Function,
    /// The position of the first one that ended ok.
    first_ok: Option<Place>,
    has_argument: bool,
    has_result: bool,
    /// The first argument and the first result that the model does not take.
    dropped: [Option<(Place, Value)>; 2],
}

/// The parts of an operation, in the order of [`Tally::dropped`].
const PARTS: [&str; 2] = ["argument", "result"];

/// Finds out what the operations of a history lack, and what they lose in the form of the model.
#[derive(Default)]
pub struct Account {
    tallies: Vec<Tally>,
    /// Whether a user's program chose the fields. Otherwise the format defines them.
    pub is_own: bool,
    /// Whether the model has keys, and the file names none.
    pub lacks_keys: bool,
    /// Whether appends return offsets.
    pub is_log: bool,
    /// Whether a write of nil changes an object.
    pub has_initial: bool,
}

impl Account {
    /// Observes how `convert` changes an operation.
    pub fn watch(
        &mut self,
        operation: &mut Operation,
        (function, place): (&'static Function, Place),
        convert: impl FnOnce(&mut Operation) -> Result<(), Stop>,
    ) -> Result<(), Stop> {
        let tally = self.tally(function);
        let Operation { argument, result, .. } = &*operation;
        tally.has_argument |= !argument.is_nil();
        tally.has_result |= !result.is_nil();
        if !operation.is_ok() {
            return convert(operation);
        }
        tally.first_ok.get_or_insert(place);
        if function.takes == Takes::Nothing && learns(function) {
            let is_key = || short(argument).trim_matches('"') == operation.key;
            if !is_zero(argument)
                && argument != result
                && !is_key()
                && !super::broker::abandons(operation)
            {
                tally.dropped[0].get_or_insert_with(|| (place, argument.clone()));
            }
            return convert(operation);
        }
        let says_more = match result {
            _ if result == argument => false,
            Value::Nil | Value::Bool(true) => false,
            Value::Text(text) => !text.is_empty() && !is_success(text),
            Value::Bool(false) => true,
            _ => !is_zero(result) || function.gives != Gives::Nothing,
        };
        let recorded = says_more.then(|| result.clone());
        convert(operation)?;
        if operation.is_ok() && matches!(operation.result, Value::Nil | Value::Bool(true)) {
            tally.dropped[1] = tally.dropped[1].take().or(recorded.map(|result| (place, result)));
        }
        Ok(())
    }

    fn tally(&mut self, function: &'static Function) -> &mut Tally {
        let known = self.tallies.iter().position(|one| std::ptr::eq(one.function, function));
        let at = known.unwrap_or_else(|| {
            let (first_ok, has_argument, has_result, dropped) = Default::default();
            self.tallies.push(Tally { function, first_ok, has_argument, has_result, dropped });
            self.tallies.len() - 1
        });
        &mut self.tallies[at]
    }

    /// Names all that is not used.
    ///
    /// Errors: the verdict could depend on it; writes have no values.
    pub fn close(&self, columns: &Columns) -> Result<Option<Assumption>, Stop> {
        columns.has_all_given()?;
        if columns.has(Field::Call)
            && !columns.has(Field::Return)
            && !columns.has(Field::Type)
            && let Some(advice) = columns.advice()
        {
            return Err(Stop::at(Place::START, "no operation has a return time").suggest(advice));
        }
        self.refuse_fields(columns)?;
        self.refuse_empty_writes(columns)?;
        let mut names: Vec<String> = columns.unused().map(|one| one.name.to_string()).collect();
        for Tally { function, dropped, .. } in &self.tallies {
            for (part, dropped) in PARTS.iter().zip(dropped) {
                let Some((place, value)) = dropped else { continue };
                let name = format!("{}.{part}", function.name);
                // Jepsen's tools put all kinds of things into the invocation of a read.
                if !columns.layout.ignores(&name) && (self.is_own || *part == "result") {
                    let (function, value) = (function.name, short(value));
                    let reason =
                        format!("the model does not use the {part} {value} of this {function}");
                    return Err(Stop::at(*place, reason).suggest(format!(
                        "choose another --model, give its field another meaning with --field, or \
                         ignore it: {}",
                        option("ignore", &name)
                    )));
                }
                names.push(name);
            }
        }
        Ok(assumption(&names))
    }

    /// Errors: fields without a meaning could change the verdict.
    fn refuse_fields(&self, columns: &Columns) -> Result<(), Stop> {
        let unused = columns.unused().filter(|column| !columns.layout.ignores(&column.name));
        let suspects: Vec<(&Column, &Left, Field)> = unused
            .filter_map(|column| {
                let left = column.left.as_ref()?;
                Some((column, left, self.suspect(column, left, columns)?))
            })
            .collect();
        let Some((column, left, field)) = suspects.first() else { return Ok(()) };
        let is_secret = !secrets_of_variable(&column.name, left.first.trim_matches('"')).is_empty();
        let content = if is_secret { HIDDEN } else { left.first.as_str() };
        let reason = format!(
            "the field \"{}\" is not used, but the verdict could depend on its content, such as {}",
            column.name,
            cut(content)
        );
        let others: Vec<&str> = suspects[1..].iter().map(|(one, ..)| one.name.as_str()).collect();
        let others = match others.is_empty() {
            true => String::new(),
            false => format!("; do the same for {}", others.join(", ")),
        };
        // The field has this meaning already if its operation has no use for it.
        let is_new = column.meaning.is_none_or(|meaning| meaning.field != *field);
        let meaning = column.option(if is_new { field.name() } else { "MEANING" });
        let ignore = column.option("ignore");
        Err(Stop::at(left.place, reason)
            .suggest(format!("say what it means, as in {meaning}, or use {ignore}{others}")))
    }

    /// The meaning that an unused field may have, if the verdict could depend on it.
    fn suspect(&self, column: &Column, left: &Left, columns: &Columns) -> Option<Field> {
        let has_outcomes = [Field::Type, Field::Outcome].iter().any(|field| columns.has(*field));
        if left.tells_failure && self.is_own && !has_outcomes && !columns.has(Field::Error) {
            return Some(Field::Error);
        }
        let words = words(column.name.rsplit('.').next().unwrap_or_default());
        let last = words.iter().rfind(|word| !has("id no number", word));
        let is_note = last.is_some_and(|last| has(NOTES, last) || fields::unit(last).is_some());
        // Data frames write the number of each row into a first column without a name.
        if is_note || column.name == "column 1" {
            return None;
        }
        let is_sparse = left.count < columns.records;
        let is_constant = !left.varies && !is_sparse;
        let is_number = left.first.starts_with(|first: char| first.is_ascii_digit());
        let lacking = self.lacking().filter(|_| !is_constant || is_number);
        if last.is_some_and(|last| has(MAYBE_NOTES, last)) {
            return lacking.filter(|field| self.is_own && (is_sparse || *field == Field::Value));
        }
        let named = CONTENTS.iter().find(|(_, list)| words.iter().any(|word| has(list, word)));
        let named = named.map(|(field, _)| *field).or(column.meaning.map(|meaning| meaning.field));
        let first = left.first.trim_matches('"').to_lowercase();
        let is_flag = has("true false yes no", &first);
        let numbers_operations = words == ["id"]
            && !left.repeats(1 + u64::from(columns.has(Field::Type) || !self.is_own));
        let is_key =
            self.lacks_keys && left.varies && !first.starts_with(['[', '{']) && !numbers_operations;
        match (named, lacking) {
            (None | Some(Field::Result | Field::Value), Some(Field::Value)) => lacking,
            (Some(_), _) if lacking.is_some() || !is_constant || first == "true" => named,
            (Some(_), _) => None,
            _ if is_key && !is_sparse => Some(Field::Key),
            _ if self.is_own && is_flag && !is_constant => Some(Field::Outcome),
            _ => lacking.or((self.is_own && is_sparse).then_some(Field::Result)),
        }
    }

    /// What all operations with some function lack.
    fn lacking(&self) -> Option<Field> {
        let all = || self.tallies.iter();
        let takes = |one: &&Tally| matches!(one.function.takes, Takes::Amount(_)) || writes(one);
        let no_arguments = all().filter(takes).any(|one| !one.has_argument);
        let gives = |one: &&Tally| {
            learns(one.function)
                || one.function.gives == Gives::Sum
                || self.is_log && one.function.name == "append"
        };
        let no_results = all().filter(gives).any(|one| one.first_ok.is_some() && !one.has_result);
        match (no_arguments, no_results) {
            (true, _) => Some(Field::Value),
            (false, true) => Some(Field::Result),
            (false, false) => None,
        }
    }

    /// Errors: no write has a value, so that every read agrees with every write.
    fn refuse_empty_writes(&self, columns: &Columns) -> Result<(), Stop> {
        let mut empty = self.tallies.iter().filter(|one| writes(one) && !one.has_argument);
        match empty.find_map(|one| Some((one.function.name, one.first_ok?))) {
            Some((function, place)) if !self.has_initial => {
                let advice = columns.advice().map(|advice| format!("; {advice}"));
                Err(Stop::at(place, format!("no {function} of this history has a value"))
                    .suggest(format!("record it in the field value{}", advice.unwrap_or_default())))
            }
            _ => Ok(()),
        }
    }
}

/// Says that the parts of the input with these names were not used.
pub fn assumption(names: &[String]) -> Option<Assumption> {
    (!names.is_empty()).then(|| Assumption {
        name: UNUSED,
        value: Value::list(names.iter().map(|name| name.as_str().into())),
        words: format!("not used: {}", some_of(names)),
    })
}

fn writes(Tally { function, .. }: &Tally) -> bool {
    function.takes == Takes::Value && has("write append add enqueue push insert", function.name)
}

fn learns(function: &Function) -> bool {
    matches!(function.gives, Gives::Read | Gives::Value)
}

/// Whether this is what a struct of Go or C contains in a field that was not set.
fn is_zero(value: &Value) -> bool {
    match value {
        Value::Nil | Value::Bool(false) | Value::Integer(0) => true,
        Value::Text(text) => text.is_empty(),
        Value::List(values) => values.is_empty(),
        _ => false,
    }
}
