//! Variables in a text, as Docker Compose replaces them: `$NAME`, `${NAME}`, and `$$` for a dollar.
//!
//! `${NAME-other}` has a default, `${NAME+other}` a replacement, and `${NAME?why}` demands the variable. With a colon before the
//! sign, an empty variable counts as absent. `other` can have variables, too.
//!
//! Source: the Compose Specification, "Interpolation".

use crate::placeholder::closing;

/// Defaults in defaults go no deeper.
const DEPTH_MAX: usize = 32;

/// Finds the value of a variable.
pub(crate) type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// A text without variables.
#[derive(Default)]
pub(crate) struct Interpolated {
    pub text: String,
    /// The variables that have neither a value nor a default. They are empty in the text.
    pub unset: Vec<String>,
    /// A variable that the text demands, and that has no value. Its name stands for it.
    lacking: Option<String>,
    /// Whether a `${` has no end. It stays in the text.
    #[cfg_attr(not(feature = "compose"), allow(dead_code, reason = "`.env` takes it as text"))]
    pub is_open: bool,
}

/// Why a text has no value.
pub(crate) struct Unusable {
    pub title: String,
    pub label: &'static str,
}

pub(crate) fn interpolate(text: &str, lookup: Lookup<'_>) -> Result<Interpolated, Unusable> {
    let mut result = Interpolated::default();
    result.add(text, lookup, 0).map(|()| result)
}

impl Interpolated {
    /// Errors: a variable that the text demands has no value.
    pub(crate) fn require_demanded(&self) -> Result<(), Unusable> {
        let Some(name) = &self.lacking else { return Ok(()) };
        let title = format!("the variable {name} is required, and has no value");
        Err(Unusable { title, label: "set it in `.env`, or in your environment" })
    }

    fn add(&mut self, mut text: &str, lookup: Lookup<'_>, depth: usize) -> Result<(), Unusable> {
        while let Some((before, rest)) = text.split_once('$') {
            self.text += before;
            let length = match rest.chars().next() {
                Some('{') if let Some(end) = closing(rest) => {
                    self.add_variable(&rest[1..end], lookup, depth).map(|()| end + 1)?
                }
                Some(first) if begins_name(first) => {
                    let (name, _) = split_name(rest);
                    self.add_variable(name, lookup, depth).map(|()| name.len())?
                }
                next => {
                    self.text.push('$');
                    self.is_open |= next == Some('{');
                    usize::from(next == Some('$'))
                }
            };
            text = &rest[length..];
        }
        self.text += text;
        Ok(())
    }

    /// `text` is a name, perhaps with a sign and what follows that.
    fn add_variable(
        &mut self,
        text: &str,
        lookup: Lookup<'_>,
        depth: usize,
    ) -> Result<(), Unusable> {
        let unknown = || Unusable {
            title: "a variable has an unknown form".into(),
            label: "expected ${NAME} or ${NAME:-default}; `$$` is a dollar",
        };
        let (name, form) = split_name(text);
        if !name.starts_with(begins_name) || form == ":" || depth > DEPTH_MAX {
            return Err(unknown());
        }
        let value = lookup(name).filter(|value| !(value.is_empty() && form.starts_with(':')));
        let mut form = form.strip_prefix(':').unwrap_or(form).chars();
        match (form.next(), value) {
            (None | Some('-' | '?'), Some(value)) => self.text += &value,
            (None, None) => self.unset.push(name.into()),
            (Some('-'), None) | (Some('+'), Some(_)) => {
                self.add(form.as_str(), lookup, depth + 1)?
            }
            (Some('+'), None) => {}
            (Some('?'), None) => {
                self.lacking = Some(name.into());
                self.text += name;
            }
            _ => return Err(unknown()),
        }
        Ok(())
    }
}

fn split_name(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c| !is_in_name(c)).unwrap_or(text.len()))
}

fn begins_name(c: char) -> bool {
    c.is_ascii_alphabetic() || c == '_'
}

pub(crate) fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

#[cfg(test)]
mod tests {
    use super::interpolate;

    fn value(text: &str) -> Option<String> {
        let known = [("A", "1"), ("EMPTY", "")];
        let lookup = |name: &str| Some(known.iter().find(|(it, _)| *it == name)?.1.to_owned());
        let result = interpolate(text, &lookup).ok()?;
        result.require_demanded().ok().and(Some(result.text))
    }

    #[test]
    fn each_form_has_the_value_that_a_shell_gives_it() {
        let forms = ["-d", ":-d", "+d", ":+d", "?", ":?", ":-${NONE:-$A}x", ""];
        for (name, form) in ["A", "EMPTY", "NONE"].iter().flat_map(|it| forms.map(|of| (it, of))) {
            let text = format!("<${{{name}{form}}}$A.${name}>");
            let script = format!("A=1 EMPTY=; unset NONE; printf %s \"{text}\"");
            let shell = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
            let expected = shell.status.success().then(|| String::from_utf8(shell.stdout).unwrap());
            assert_eq!(value(&text), expected, "{text}");
        }
    }

    #[test]
    fn other_dollars_stay_and_other_forms_are_refused() {
        assert_eq!(value("$$A $${A} $1 $(ä) $").unwrap(), "$A ${A} $1 $(ä) $");
        assert_eq!(value("${NONE:-{\"a\": 1}}").unwrap(), "{\"a\": 1}");
        let deep = "${NONE:-".repeat(99) + &"}".repeat(99);
        for text in ["${}", "${A/1/2}", "${A:}", "${1}", "${A:0:1}", &deep] {
            assert_eq!(value(text), None, "{text}");
        }
    }
}
