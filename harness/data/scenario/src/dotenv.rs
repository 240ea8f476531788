//! Files with environment variables, in the form that Docker Compose and the libraries called dotenv share.
//!
//! ```text
//! # a comment
//! export PORT=8080            # `export` is optional
//! URL="http://db:${PORT}\n"   # escapes and earlier variables; also without quotes, but then without escapes
//! PATTERN='$literal'          # quoted values can have several lines
//! ```

use std::collections::BTreeMap;

use crate::interpolation::{Lookup, Unusable, interpolate, is_in_name};
use crate::parse_error::ParseError;

pub(crate) type Variables = BTreeMap<String, String>;

/// A longer word before `=` is rather a line of base64.
const NAME_BYTES_MAX: usize = 40;

/// Reads files into variables.
#[derive(Default)]
pub(crate) struct Dotenv<'a> {
    pub variables: Variables,
    /// The variables of a compose project, which take precedence in values. With them, a file can also have `NAME: value`, a
    /// name alone, and variables that are not set. Without them, it knows only its own: those of the user stay away from members.
    pub outer: Option<Lookup<'a>>,
    /// The variables that values name, and that are not set.
    pub unset: Vec<String>,
}

impl Dotenv<'_> {
    /// Errors: the first mistake.
    pub fn read(&mut self, text: &str) -> Result<(), ParseError> {
        let mut rest = text.trim_start();
        while let Some(line) = rest.lines().next() {
            let at = text.len() - rest.len();
            let mistake =
                |why: Unusable| ParseError::new(at..at + line.len(), why.title, why.label);
            rest = match line.starts_with('#') {
                true => &rest[line.len()..],
                false => self.assign(rest, line).map_err(mistake)?,
            };
            rest = rest.trim_start();
        }
        Ok(())
    }

    /// Every assignment with its position, whatever else the file has. A value that needs an unknown variable is `None`.
    pub fn assignments(text: &str) -> Vec<(String, usize, Option<String>)> {
        // The variables of this process would make a scenario depend on the machine.
        let mut file = Dotenv { outer: Some(&|_| None), ..Dotenv::default() };
        let mut assignments = Vec::new();
        let mut rest = text.trim_start();
        while let Some(line) = rest.lines().next() {
            let at = text.len() - rest.len();
            let after = file.assign(rest, line).ok();
            if let Some((left, _)) = line.split_once(['=', ':']).filter(|_| !line.starts_with('#'))
            {
                let name = left.strip_prefix("export ").unwrap_or(left).trim();
                let is_known = after.is_some() && std::mem::take(&mut file.unset).is_empty();
                assignments.push((
                    name.into(),
                    at,
                    file.variables.get(name).filter(|_| is_known).cloned(),
                ));
            }
            rest = after.unwrap_or(&rest[line.len()..]).trim_start();
        }
        assignments
    }

    /// Reads the assignment at the beginning of a text, whose first line is given. Returns what follows it.
    fn assign<'t>(&mut self, text: &'t str, line: &str) -> Result<&'t str, Unusable> {
        let sign = line.find(|c| c == '=' || (c == ':' && self.outer.is_some()));
        let left = &line[..sign.unwrap_or(line.len())];
        let name = left.strip_prefix("export ").unwrap_or(left).trim();
        let is_name = !name.is_empty() && name.chars().all(|c| is_in_name(c) || ".-".contains(c));
        let (value, rest) = match (sign, self.outer) {
            (Some(sign), _) if is_name => {
                let (value, rest) = self.value(&text[sign + 1..])?;
                (Some(value), rest)
            }
            (None, Some(outer)) if is_name => (outer(name), &text[line.len()..]),
            _ => {
                return Err(Unusable {
                    title: "not an assignment".into(),
                    label: "expected NAME=value",
                });
            }
        };
        self.variables.extend(value.map(|value| (name.to_owned(), value)));
        Ok(rest)
    }

    /// The value at the beginning of a text, and what follows it.
    fn value<'t>(&mut self, text: &'t str) -> Result<(String, &'t str), Unusable> {
        let first = text.trim_start_matches([' ', '\t']).chars().next();
        let Some(quote) = first.filter(|c| "'\"".contains(*c)) else {
            let line = text.lines().next().unwrap_or_default();
            let comment = [" #", "\t#"].iter().filter_map(|mark| line.find(mark)).min();
            let plain = line[..comment.unwrap_or(line.len())].trim();
            return Ok((self.expanded(plain)?, &text[line.len()..]));
        };
        let (inside, mut is_escaped) = (&text.trim_start()[1..], false);
        let end = inside.find(|c| {
            let is_end = c == quote && !is_escaped;
            is_escaped = c == '\\' && (quote == '"' || self.outer.is_some()) && !is_escaped;
            is_end
        });
        let open = || Unusable { title: "the quotation does not end".into(), label: "close it" };
        let (inside, rest) = inside.split_at(end.ok_or_else(open)?);
        let value = match quote {
            '"' => self.expanded(&unescaped(inside))?,
            _ => inside.replace("\\'", "'"),
        };
        Ok((value, &rest[1..]))
    }

    fn expanded(&mut self, text: &str) -> Result<String, Unusable> {
        let outer = |name: &str| self.outer.and_then(|outer| outer(name));
        let result = interpolate(text, &|name| outer(name).or(self.variables.get(name).cloned()))?;
        result.require_demanded()?;
        if self.outer.is_none() && !result.unset.is_empty() {
            return Err(Unusable {
                title: "the value names a variable that no earlier line sets".into(),
                label: "set it above, or put the value in single quotes",
            });
        }
        self.unset.extend(result.unset);
        Ok(result.text)
    }
}

/// A text without its escapes. An escaped dollar is doubled.
fn unescaped(mut text: &str) -> String {
    let mut value = String::new();
    while let Some((before, rest)) = text.split_once('\\') {
        let (meant, length) = match rest.chars().next() {
            Some('n') => ("\n", 1),
            Some('r') => ("\r", 1),
            Some('t') => ("\t", 1),
            Some('$') => ("$$", 1),
            Some('"' | '\\') => (&rest[..1], 1),
            _ => ("\\", 0),
        };
        value.extend([before, meant]);
        text = &rest[length..];
    }
    value + text
}

/// The text with asterisks for all but the first word of each line that can be an assignment. Positions stay the same.
pub(crate) fn veiled(text: &str) -> String {
    let veil = |line: &str| {
        let (line, end) = line.split_at(line.trim_end().len());
        let shown = line.split_once(['=', ':']).filter(|(name, _)| name.len() < NAME_BYTES_MAX);
        let (shown, hidden) = line.split_at(shown.map_or(0, |(name, _)| name.len() + 1));
        format!("{shown}{}{end}", "*".repeat(hidden.len()))
    };
    text.split_inclusive('\n').map(veil).collect()
}

#[cfg(test)]
mod tests {
    use super::{Dotenv, veiled};

    #[test]
    fn values_are_read_as_compose_reads_them() {
        let check = |text: &str, expected: &str| {
            let mut file = Dotenv::default();
            let text = format!("# first\r\nexport A = 1\r\nEMPTY=\n\nB={text}\nLAST=x");
            assert!(file.read(&text).is_ok(), "{text}");
            assert_eq!([&file.variables["B"], &file.variables["LAST"]], [expected, "x"]);
        };
        check("a b#c # comment", "a b#c");
        check(" # comment", "");
        check(r"c:\new=$A${A}$$A $ $1", r"c:\new=11$A $ $1");
        check("'$A\\n\n#' # comment", "$A\\n\n#");
        check(r#" "\"$A\$A\n\\" "#, "\"1$A\n\\");
        check("${EMPTY:-d}${EMPTY-e}${NONE-f}${A:-g}", "df1");
    }

    #[test]
    fn the_file_of_a_compose_project_knows_the_variables_of_that() {
        let outer = |name: &str| (name == "TAG").then(|| "7".to_owned());
        let mut file = Dotenv { outer: Some(&outer), ..Dotenv::default() };
        assert!(file.read("TAG\nABSENT\nA: v$TAG$NONE\nB='it\\'s'").is_ok());
        assert_eq!(Vec::from_iter(file.variables.values()), ["v7", "it's", "7"]);
        assert_eq!(file.unset, ["NONE"]);
    }

    #[test]
    fn a_mistake_has_its_line_and_shows_no_value() {
        for line in ["B: hunter2", "B='hunter2", "B=hunter$x", "hunter2", "B C=hunter2"] {
            let text = format!("A=ä\n{line}\n");
            let Err(mistake) = Dotenv::default().read(&text) else { panic!("{line}") };
            assert_eq!(text[mistake.span], *line);
            assert!(!veiled(&text).contains("hunter") && veiled(&text).len() == text.len());
        }
    }
}
