//! Files with environment variables, in the form that Docker Compose and the libraries called dotenv share.
//!
//! ```text
//! # a comment
//! export PORT=8080            # `export` is optional
//! URL="http://db:${PORT}\n"   # escapes and earlier variables; also without quotes, but then without escapes
//! PATTERN='$literal'          # quoted values can have several lines
//! ```
//! `$NAME` and `${NAME:-default}` know only the variables of such files: those of the user stay away from members.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::System;
use crate::diagnostic::Diagnostics;
use crate::mistake::Mistake;

type Variables = BTreeMap<String, String>;

impl System {
    /// The files that `environment` names.
    pub fn files_of_variables(&self) -> Vec<PathBuf> {
        let named = self.kinds.iter().chain(&self.jobs).flat_map(|kind| &kind.start.variables);
        named.map(|path| locate(&self.here(), path)).collect()
    }

    /// Adds the variables of these files, given their texts, to the environments. Those of the description take precedence.
    ///
    /// Errors: the first mistake in a file. It does not show the values there.
    pub fn take_variables(&mut self, texts: &BTreeMap<PathBuf, String>) -> Result<(), Diagnostics> {
        let here = self.here();
        for kind in self.kinds.iter_mut().chain(&mut self.jobs) {
            let mut variables = Variables::new();
            for path in kind.start.variables.iter().map(|path| locate(&here, path)) {
                let text = texts[&path].trim_start_matches('\u{feff}');
                read(text, &mut variables).map_err(|mistake| {
                    Diagnostics::new(&path.display().to_string(), &veiled(text), vec![mistake])
                })?;
            }
            variables.iter().for_each(|(name, value)| self.secrets.hide_variable(name, value));
            variables.append(&mut kind.environment);
            kind.environment = variables;
        }
        Ok(())
    }
}

fn locate(here: &Path, path: &str) -> PathBuf {
    here.join(path.strip_prefix("{here}/").unwrap_or(path))
}

/// The text with asterisks for all but the first word of each line that can be an assignment. Positions stay the same.
fn veiled(text: &str) -> String {
    let veil = |line: &str| {
        let (line, end) = line.split_at(line.trim_end().len());
        let shown = line.split_once(['=', ':']).filter(|(name, _)| name.len() < NAME_BYTES_MAX);
        let (shown, hidden) = line.split_at(shown.map_or(0, |(name, _)| name.len() + 1));
        format!("{shown}{}{end}", "*".repeat(hidden.len()))
    };
    text.split_inclusive('\n').map(veil).collect()
}

/// A longer word before `=` is rather a line of base64.
const NAME_BYTES_MAX: usize = 40;

fn read(text: &str, variables: &mut Variables) -> Result<(), Mistake> {
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let (at, line) = (text.len() - rest.len(), rest.lines().next().unwrap_or_default());
        let mistake = |title: &str, label: &str| Mistake::new(at..at + line.len(), title, label);
        if line.starts_with('#') {
            rest = rest[line.len()..].trim_start();
            continue;
        }
        let assignment = line.split_once('=').map(|(left, _)| {
            (left.strip_prefix("export ").unwrap_or(left).trim(), &rest[left.len() + 1..])
        });
        let is_name = |name: &str| {
            !name.is_empty() && name.chars().all(|c| is_in_name(c) || ".-".contains(c))
        };
        let Some((name, right)) = assignment.filter(|(name, _)| is_name(name)) else {
            return Err(mistake("not an assignment", "expected NAME=value"));
        };
        let (value, behind) =
            value(right, variables).map_err(|why| mistake(&why.title, why.label))?;
        variables.insert(name.to_owned(), value);
        rest = behind.trim_start();
    }
    Ok(())
}

struct Wrong {
    title: String,
    label: &'static str,
}

/// The value at the beginning of a text, and what follows it.
fn value<'a>(text: &'a str, known: &Variables) -> Result<(String, &'a str), Wrong> {
    let Some(quote) =
        text.trim_start_matches([' ', '\t']).chars().next().filter(|c| "'\"".contains(*c))
    else {
        let line = text.lines().next().unwrap_or_default();
        let comment = [" #", "\t#"].iter().filter_map(|mark| line.find(mark)).min();
        let plain = line[..comment.unwrap_or(line.len())].trim();
        return Ok((expanded(&plain.replace('\\', "\\\\"), known)?, &text[line.len()..]));
    };
    let (inside, mut is_escaped) = (&text.trim_start()[1..], false);
    let end = inside.find(|c| {
        let is_end = c == quote && !is_escaped;
        is_escaped = c == '\\' && quote == '"' && !is_escaped;
        is_end
    });
    let open = || Wrong { title: "the quotation does not end".into(), label: "close it" };
    let (inside, rest) = inside.split_at(end.ok_or_else(open)?);
    Ok((if quote == '"' { expanded(inside, known)? } else { inside.to_owned() }, &rest[1..]))
}

/// A text with its escapes and variables replaced.
fn expanded(mut text: &str, known: &Variables) -> Result<String, Wrong> {
    let mut value = String::new();
    while let Some(at) = text.find(['\\', '$']) {
        value += &text[..at];
        let (mark, rest) = text[at..].split_at(1);
        let (meant, length) = match (mark, rest.chars().next()) {
            ("\\", Some('n')) => ("\n", 1),
            ("\\", Some('r')) => ("\r", 1),
            ("\\", Some('t')) => ("\t", 1),
            ("\\", Some('"' | '\\')) | (_, Some('$')) => (&rest[..1], 1),
            ("$", Some('{')) if let Some(end) = rest.find('}') => {
                (variable(&rest[1..end], known)?, end + 1)
            }
            ("$", Some(first)) if first.is_ascii_alphabetic() || first == '_' => {
                let end = rest.find(|c| !is_in_name(c)).unwrap_or(rest.len());
                (variable(&rest[..end], known)?, end)
            }
            _ => (mark, 0),
        };
        value += meant;
        text = &rest[length..];
    }
    Ok(value + text)
}

/// The value of `NAME`, `NAME-default` or `NAME:-default`.
fn variable<'a>(text: &'a str, known: &'a Variables) -> Result<&'a str, Wrong> {
    let (name, form) = text.split_at(text.find(|c| !is_in_name(c)).unwrap_or(text.len()));
    let set = known.get(name).map(String::as_str);
    let value = match form.strip_prefix(":-") {
        Some(default) => set.filter(|value| !value.is_empty()).or(Some(default)),
        None => set.or(form.strip_prefix('-')),
    };
    value.ok_or_else(|| Wrong {
        title: "the value names a variable that no earlier line sets".into(),
        label: "set it above, or put the value in single quotes",
    })
}

fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

#[cfg(test)]
mod tests {
    use super::{Variables, read, veiled};

    #[test]
    fn values_are_read_as_compose_reads_them() {
        let check = |text: &str, expected: &str| {
            let mut variables = Variables::new();
            let text = format!("# first\r\nexport A = 1\r\nEMPTY=\n\nB={text}\nLAST=x");
            assert!(read(&text, &mut variables).is_ok(), "{text}");
            assert_eq!([&variables["B"], &variables["LAST"]], [expected, "x"]);
        };
        check("a b#c # comment", "a b#c");
        check(" # comment", "");
        check(r"c:\new=$A${A}$$A $ $1", r"c:\new=11$A $ $1");
        check("'$A\\n\n#' # comment", "$A\\n\n#");
        check(r#" "\"$A\$A\n\\" "#, "\"1$A\n\\");
        check("${EMPTY:-d}${EMPTY-e}${NONE-f}${A:-g}", "df1");
    }

    #[test]
    fn a_mistake_has_its_line_and_shows_no_value() {
        for line in ["B: hunter2", "B='hunter2", "B=hunter$x", "hunter2", "B C=hunter2"] {
            let text = format!("A=ä\n{line}\n");
            let Err(mistake) = read(&text, &mut Variables::new()) else { panic!("{line}") };
            assert_eq!(text[mistake.span], *line);
            assert!(!veiled(&text).contains("hunter") && veiled(&text).len() == text.len());
        }
    }
}
