//! Splits SQL into statements, and keeps the values of placeholders apart from it.
//!
//! | a placeholder stands | its value becomes |
//! |---|---|
//! | by itself, in a query or a change | a bound parameter |
//! | by itself, in another statement or in a body between `$$` | a literal |
//! | in quotes | a part of that string or name, escaped |
//! | in a name without quotes, or in the place of a table | a part of the name, if it has no special characters |

use std::fmt;

use serde_json::Value as Json;

use crate::clients::values::{Datum, Part};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(dead_code, reason = "a build can lack one of the drivers")]
pub(crate) enum Dialect {
    PostgreSql,
    MySql,
}

#[derive(Debug, Default, PartialEq)]
pub(crate) struct Statement {
    pub text: String,
    pub parameters: Vec<Json>,
    /// Its words outside of quotes and comments, in lower case.
    pub(super) words: Vec<String>,
    /// Those of them that stand before a parenthesis; an empty one for a name in quotes.
    pub(super) calls: Vec<String>,
}

impl Statement {
    /// A statement of one word.
    pub fn plain(word: &str) -> Self {
        Self { text: word.into(), words: vec![word.into()], ..Self::default() }
    }
}

impl fmt::Display for Statement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.parameters[..] {
            [] => f.write_str(self.text.trim()),
            parameters => write!(f, "{} with {}", self.text.trim(), Json::from(parameters)),
        }
    }
}

/// The statements of a request.
///
/// Errors: a value cannot stand where its placeholder does.
pub(super) fn split(parts: &[Part], dialect: Dialect) -> Result<Vec<Statement>, String> {
    let (done, open, body, in_word) = Default::default();
    let mut lexer = Lexer { dialect, done, open, inside: Inside::Code, body, in_word };
    for (at, part) in parts.iter().enumerate() {
        match (part, parts.get(at + 1)) {
            (Part::Text(text), _) => lexer.text(text),
            (Part::Datum(datum), Some(Part::Text(next))) => lexer.datum(datum, next)?,
            (Part::Datum(datum), _) => lexer.datum(datum, "")?,
        }
    }
    lexer.end();
    Ok(lexer.done)
}

#[derive(Clone, Copy, PartialEq)]
enum Inside {
    Code,
    /// A string or a name, with its quotation mark, and whether a backslash escapes.
    Quotes(char, bool),
    /// A comment, with the text that ends it.
    Comment(&'static str),
}

struct Lexer {
    dialect: Dialect,
    done: Vec<Statement>,
    open: Statement,
    inside: Inside,
    /// The mark that ends the body of code in which the text is: `$$`.
    body: Option<String>,
    /// Whether the last character belongs to a word.
    in_word: bool,
}

fn is_of_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

impl Lexer {
    fn text(&mut self, mut rest: &str) {
        while let Some(first) = rest.chars().next() {
            if first == ';' && self.inside == Inside::Code && self.body.is_none() {
                self.end();
                rest = &rest[1..];
                continue;
            }
            let (token, behind) = rest.split_at(self.token(first, rest));
            self.open.text += token;
            rest = behind;
        }
    }

    /// Moves past the token with which the text begins, and returns its length.
    fn token(&mut self, first: char, rest: &str) -> usize {
        let was_in_word = std::mem::take(&mut self.in_word);
        if let Some(mark) = self.body.take_if(|mark| rest.starts_with(mark.as_str())) {
            self.inside = Inside::Code;
            return mark.len();
        }
        let is_mysql = self.dialect == Dialect::MySql;
        match (self.inside, first) {
            (Inside::Quotes(_, true), '\\') => {
                return rest.chars().take(2).map(char::len_utf8).sum();
            }
            (Inside::Quotes(mark, _), _) if first == mark => self.inside = Inside::Code,
            (Inside::Comment(end), _) if rest.starts_with(end) => self.inside = Inside::Code,
            (Inside::Code, '\'' | '"' | '`') => {
                let is_extended =
                    was_in_word && self.open.words.last().is_some_and(|word| word == "e");
                self.inside = Inside::Quotes(first, is_extended || is_mysql && first != '`');
            }
            (Inside::Code, _) if rest.starts_with("--") => self.inside = Inside::Comment("\n"),
            (Inside::Code, '#') if is_mysql => self.inside = Inside::Comment("\n"),
            (Inside::Code, '(') => {
                let name = match self.open.text.trim_end().chars().next_back() {
                    Some('"' | '`') => Some(String::new()),
                    last => {
                        self.open.words.last().filter(|_| last.is_some_and(is_of_word)).cloned()
                    }
                };
                self.open.calls.extend(name);
            }
            (Inside::Code, _) if rest.starts_with("/*") => self.inside = Inside::Comment("*/"),
            (Inside::Code, '$') if !is_mysql && !was_in_word && self.body.is_none() => {
                let end = rest[1..].find(|c| !is_of_word(c)).map_or(rest.len(), |at| at + 1);
                if rest[end..].starts_with('$') {
                    return self.body.insert(rest[..=end].to_owned()).len();
                }
            }
            (Inside::Code, _) if is_of_word(first) => {
                let end = rest.find(|c| !is_of_word(c)).unwrap_or(rest.len());
                self.open.words.extend(self.body.is_none().then(|| rest[..end].to_lowercase()));
                self.in_word = true;
                return end;
            }
            _ => {}
        }
        first.len_utf8()
    }

    fn datum(&mut self, Datum { json, text }: &Datum, next: &str) -> Result<(), String> {
        let quoted = |mark: char, escapes: bool, text: &str| {
            let text = if escapes { &text.replace('\\', "\\\\") } else { text };
            text.replace(mark, &format!("{mark}{mark}"))
        };
        let names_table = |word: &String| {
            let is_last = self.open.text.trim_end().to_lowercase().ends_with(word.as_str());
            is_last
                && json.is_string()
                && ["from", "into", "join", "table", "update"].contains(&&**word)
        };
        let is_name = self.in_word
            || next.starts_with(is_of_word)
            || self.open.words.last().is_some_and(names_table) && !self.open.has("distinct");
        let takes_parameters = self.open.changes()
            || matches!(self.open.verb(), "call" | "select" | "values" | "with");
        let written = match (self.inside, json) {
            _ if self.body.as_ref().is_some_and(|mark| text.contains(mark)) => None,
            (Inside::Comment(_), _) => Some(String::new()),
            (Inside::Quotes(mark, escapes), _) => Some(quoted(mark, escapes, text)),
            (_, Json::String(_)) if is_name => text.chars().all(is_of_word).then(|| text.clone()),
            _ if is_name => (!text.contains(['"', '{'])).then(|| text.clone()),
            _ if takes_parameters && self.body.is_none() => {
                self.open.parameters.push(json.clone());
                Some(match self.dialect {
                    Dialect::PostgreSql => format!("${}", self.open.parameters.len()),
                    Dialect::MySql => "?".to_owned(),
                })
            }
            // After a minus, a negative number would begin a comment.
            (_, Json::Null | Json::Bool(_) | Json::Number(_)) => Some(format!(" {json}")),
            _ => Some(format!(
                "'{}'",
                quoted('\'', self.dialect == Dialect::MySql, &crate::clients::values::text(json))
            )),
        };
        self.open.text += &written.ok_or_else(|| format!("{json} cannot be a part of this SQL"))?;
        Ok(())
    }

    fn end(&mut self) {
        let statement = std::mem::take(&mut self.open);
        self.done.extend((!statement.words.is_empty()).then_some(statement));
        self.in_word = false;
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Dialect, split};
    use crate::clients::values::Values;
    use crate::tests::context;

    fn sql(template: &str, key: &str, dialect: Dialect) -> Result<Vec<String>, String> {
        let data = [("key".to_owned(), json!(key)), ("value".to_owned(), json!(-7))].into();
        let parts = Values { context: &context(""), member: 0, data: &data }.parts(template);
        Ok(split(&parts, dialect)?.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn values_are_bound_or_escaped() {
        let check = |template, expected: &[&str]| {
            assert_eq!(sql(template, r"o'n\;", Dialect::PostgreSql).unwrap(), expected);
        };
        check(
            "begin; update t set v = {value} where k = {key}; commit;",
            &["begin", r#"update t set v = $1 where k = $2 with [-7,"o'n\\;"]"#, "commit"],
        );
        check(
            "select 'a;''{key}', E'\\'{key}' -- it's; {key}",
            &[r"select 'a;''o''n\;', E'\'o''n\\;' -- it's;"],
        );
        check(
            "do $b$ begin perform f(1-{value}, {key}, '{key}'); end $b$; set x = {key}",
            &[r"do $b$ begin perform f(1- -7, 'o''n\;', 'o''n\;'); end $b$", r"set x = 'o''n\;'"],
        );
        let mysql = sql("select `{key}`, '{key}', {key}", r"o'`\", Dialect::MySql).unwrap();
        assert_eq!(mysql, [r#"select `o'``\`, 'o''`\\', ? with ["o'`\\"]"#]);
    }

    #[test]
    fn only_a_plain_value_can_be_a_part_of_a_name() {
        let of = |key| sql("insert into {key} select * from t_{key}", key, Dialect::PostgreSql);
        assert_eq!(of("k1").unwrap(), ["insert into k1 select * from t_k1"]);
        assert_eq!(of("a b").unwrap_err(), "\"a b\" cannot be a part of this SQL");
    }
}
