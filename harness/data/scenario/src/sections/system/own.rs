//! Reads what makes a function an own operation: its name, `weight` and `draw`.

use super::judge_new_name;
use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::suggestion::{nearest, unknown};
use crate::system::own::{Draw, OwnOperation};
use crate::system::{ACKNOWLEDGE, LEADER, LOGIN, PREPARE, TRANSACTION};
use crate::value;

/// Clients treat the functions with these names in ways of their own.
const RESERVED: [&str; 9] =
    [ACKNOWLEDGE, LEADER, LOGIN, PREPARE, TRANSACTION, "cas", "poll", "read", "receive"];
/// The limit of the values of explicit operations, which a kept run has.
const VALUE_MAX: i64 = 1_000_000_000_000;

const WEIGHT: Key = Key::optional(
    "weight",
    Form::Whole(0, 1_000),
    "How often an operation of your own is called, compared with an average function of the \
     workload; 1 if absent.",
);
const DRAW: Key = Key::optional(
    "draw",
    Form::Map(&Form::Any),
    "The placeholders of such an operation, each with a range such as `1..5` or a list to draw \
     from.",
);
pub(crate) const TABLE: Table = Table::of(&[WEIGHT, DRAW]);

/// A function that a description names.
pub(super) struct Named<'a> {
    pub name: &'a str,
    pub span: Span,
    /// Whether it has `weight` or `draw`.
    pub is_marked: bool,
}

impl Named<'_> {
    /// Whether it is an own operation. `known` are the other keys and functions, and `given` those that the file has.
    ///
    /// Errors: it looks like a misspelling of one that the file lacks, or cannot have this name.
    pub fn is_own(&self, known: &[&str], given: &[&str]) -> Result<bool, ParseError> {
        let Self { name, span, is_marked } = self;
        if !is_marked && known.contains(name) {
            return Ok(false);
        }
        let is_word = |c: char| c.is_alphanumeric() || "-_".contains(c);
        if RESERVED.contains(name) || name.is_empty() || !name.chars().all(is_word) {
            let title = format!("`{name}` cannot be the name of an own operation");
            return Err(ParseError::new(span.clone(), title, "choose another word"));
        }
        let lacking = Vec::from_iter(known.iter().copied().filter(|one| !given.contains(one)));
        match nearest(name, &lacking).filter(|near| !is_marked && is_slip(name, near)) {
            Some(near) => Err(unknown("key or function", name, span.clone(), &[near])
                .help("for an operation of your own with this name, add `weight = 1`")),
            None => Ok(true),
        }
    }
}

/// Whether one wrong key makes one of these words from the other.
fn is_slip(one: &str, other: &str) -> bool {
    strsim::damerau_levenshtein(&one.to_lowercase(), other) <= 1
}

pub(super) fn is_marked(item: &Item) -> bool {
    [WEIGHT.name, DRAW.name].iter().any(|key| item.get_ref().get(key).is_some())
}

/// Reads `weight` and `draw`, and adds what is drawn to the placeholders.
pub(super) fn read<'a>(fields: &mut Fields<'a>, names: &mut Vec<&'a str>) -> OwnOperation {
    let weight = fields.whole(WEIGHT);
    let mut own = OwnOperation { weight: weight.unwrap_or(1) as u32, draws: Default::default() };
    let mut section = fields.section(DRAW.name);
    for (name, span, item) in section.entries() {
        section.keep(name, judge_new_name(name, span, names));
        own.draws.extend(section.keep(name, draw(item)).map(|draw| (name.to_owned(), draw)));
        names.push(name);
    }
    own
}

fn draw(item: &Item) -> Result<Draw, ParseError> {
    let range = |text: &str| {
        let bound = |text: &str| {
            text.trim().parse().ok().filter(|bound| (-VALUE_MAX..=VALUE_MAX).contains(bound))
        };
        let (first, last) = text.split_once("..")?;
        Some((bound(first)?, bound(last)?)).filter(|(first, last)| first <= last)
    };
    if let Some((first, last)) = item.get_ref().as_str().and_then(range) {
        return Ok(Draw::Range(first, last));
    }
    if item.get_ref().as_array().is_none_or(|items| items.is_empty()) {
        let mistake =
            ParseError::new(item.span(), "nothing to draw from", "expected a range or a list");
        return Err(
            mistake.help(r#"such as "1..5", which includes both ends, or ["apple", "pear"]"#)
        );
    }
    value::list(item, "a list", |item| value::value(item, VALUE_MAX)).map(Draw::List)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::system::Access;
    use crate::testing::catalogue;

    const SHOP: &str = r#"
[system]
command = "shop"
[system.client]
url = "http://{address}"
pay.steps = [{ request = "GET /{order}", keep.total = "total" }, { request = "POST /{total}" }]
[system.client.order]
request = "POST /{item}/{count}/{value}"
draw = { item = ["a", "b"], count = "-1..1" }
keep.order = "id"
"#;

    fn read(text: &str) -> Result<Access, String> {
        let system = crate::read_system("a.toml", text, &catalogue());
        system.map(|system| system.client).map_err(|mistakes| mistakes.to_string())
    }

    #[test]
    fn an_operation_draws_its_arguments_and_needs_what_others_keep() {
        let client = read(SHOP).unwrap();
        let drawn = |below: fn(u64) -> u64| json!(client.draw("order", 7, below));
        assert_eq!(drawn(|_| 0), json!([["value", 7], ["count", -1], ["item", "a"]]));
        assert_eq!(drawn(|bound| bound - 1), json!([["value", 7], ["count", 1], ["item", "b"]]));
        assert_eq!([client.needs("pay"), client.needs("order")], [vec!["order"], vec![]]);
        assert!(client.functions().is_empty());
        assert!(read(&SHOP.replace("client.order", "client.write")).unwrap().is_own("write"));
    }

    #[test]
    fn mistakes_are_not_taken_for_operations() {
        let check = |from: &str, to: &str, expected: &str| {
            let told = read(&SHOP.replace(from, to)).unwrap_err();
            assert!(told.contains(expected), "{told}");
        };
        check("pay.", "raed.", "did you mean `read`?");
        check("pay.", "header = { a = 'b' }\npay.", "did you mean `headers`?");
        check("pay.", "time_limit = '1s'\npay.", "unknown key or function");
        check("client.order", "client.read", "cannot be the name of an own operation");
        check("-1..1", "2..1", "nothing to draw from");
        check("count = ", "order = ", "another one has this name");
        check("GET /{order}", "GET /{item}", "unknown placeholder `{item}`");
    }
}
