//! The secrets that a running system receives, and that nothing else may show.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use wrack_redaction::Redactor;

use super::copies;

/// The secrets of the description of a running system.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secrets {
    /// Those that are marked in the file, by their placeholders: `secret-1`.
    marked: BTreeMap<String, String>,
    /// Those of `[system.secrets]`, by their names.
    sources: BTreeMap<String, Source>,
    /// The texts of these, once they are [fetched](Self::fetch).
    named: BTreeMap<String, String>,
    /// Knows all of these, and the secrets that have no mark.
    redactor: Redactor,
    /// The error of a copy that has not got its secrets back.
    unrestored: Option<String>,
}

/// Where the text of a secret with a name comes from.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Source {
    /// The variable of the environment with this name.
    Variable(String),
    /// The marked secret with this placeholder.
    Marked(String),
}

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Secrets({})", self.marked.len() + self.sources.len())
    }
}

impl Secrets {
    /// The secrets of a file. The marked ones with the placeholders `unsearched` are not masked.
    pub(super) fn of(
        marked: BTreeMap<String, String>,
        unsearched: &[String],
        source: &str,
    ) -> Self {
        let mut secrets = Self::default();
        let searched = marked.iter().filter(|(name, _)| !unsearched.contains(name));
        searched.for_each(|(name, secret)| secrets.hide(secret, name));
        secrets.redactor.merge(&copies::unmarked(source));
        Self { unrestored: copies::unrestored(source, &marked), marked, ..secrets }
    }

    pub(crate) fn name(&mut self, name: &str, source: Source) {
        self.sources.insert(name.into(), source);
    }

    /// These, with the names and the masks of others.
    pub(crate) fn with_names_of(mut self, other: &Self) -> Self {
        self.redactor.merge(&other.redactor);
        Self { sources: other.sources.clone(), ..self }
    }

    /// Finds the texts of the secrets with names. `variable` reads the environment.
    ///
    /// Errors: a variable is not set, or a copy lacks its secrets.
    pub fn fetch(&mut self, variable: impl Fn(&str) -> Option<String>) -> Result<(), String> {
        if let Some(why) = &self.unrestored {
            return Err(why.clone());
        }
        for (name, source) in self.sources.clone() {
            let text = match source {
                Source::Marked(placeholder) => self.reveal_marked(&placeholder),
                Source::Variable(key) => {
                    variable(&key).filter(|text| !text.is_empty()).ok_or_else(|| {
                        format!("the secret {name} comes from the variable {key}, which is not set")
                    })?
                }
            };
            self.hide(&text, &format!("{{{name}}}"));
            self.named.insert(name, text);
        }
        Ok(())
    }

    pub fn named(&self, name: &str) -> Option<&str> {
        self.named.get(name).map(String::as_str)
    }

    /// Masks a further text from now on.
    pub fn hide(&mut self, secret: &str, replacement: &str) {
        self.redactor.hide(secret, replacement);
    }

    /// Masks the secrets in a variable from now on.
    #[cfg(feature = "compose")]
    pub(crate) fn hide_variable(&mut self, name: &str, value: &str) {
        self.redactor.hide_variable(name, value);
    }

    /// The same for a variable of an environment file, whose long values are masked under any name.
    pub(crate) fn hide_variable_of_file(&mut self, name: &str, value: &str) {
        self.redactor.hide_variable_of_file(name, value);
    }

    /// Replaces all placeholders by their secrets, in a text that the system receives.
    pub fn reveal(&self, text: &str) -> String {
        let named = self.named.iter();
        named.fold(self.reveal_marked(text), |text, (name, secret)| {
            text.replace(&format!("{{{name}}}"), secret)
        })
    }

    /// Replaces only the placeholders of marked secrets.
    pub fn reveal_marked(&self, text: &str) -> String {
        // In descending order, because `secret-1` is the beginning of `secret-10`.
        let names = self.marked.iter().rev();
        names.fold(text.to_owned(), |text, (name, secret)| text.replace(name, secret))
    }

    /// Replaces secrets by their placeholders, in a text that the system wrote.
    pub fn mask(&self, text: &str) -> String {
        self.redactor.mask(text)
    }

    /// The redactor that knows these secrets.
    pub fn redactor(&self) -> &Redactor {
        &self.redactor
    }
}

#[cfg(test)]
mod tests {
    use super::{Secrets, Source};
    use crate::secret::redact;

    #[test]
    fn a_secret_is_masked_in_each_form_and_in_cut_texts() {
        let mut secrets = Secrets::default();
        secrets.name("token", Source::Variable("TOKEN".into()));
        assert!(secrets.fetch(|_| None).unwrap_err().contains("TOKEN, which is not set"));
        secrets.fetch(|_| Some("first/line-0123456789\nsecond \"line\"".into())).unwrap();
        for (text, masked) in [
            ("a second \"line\".", "a {token}."),
            (r#"{"t":"first/line-0123456789\nsecond \"line\""}"#, r#"{"t":"{token}"}"#),
            ("/?t=first%2Fline-0123456789%0Asecond%20%22line%22", "/?t={token}"),
            ("status 500 first/line-01234…", "status 500 {token}…"),
            ("ine-0123456789 ends", "{token} ends"),
        ] {
            assert_eq!(secrets.mask(text), masked);
        }
    }

    #[test]
    fn the_password_of_a_url_is_a_secret_without_a_mark() {
        let text = "a = 'redis://:pw-77@h'\nb = 'serve pw-77'\nc = 'postgresql://postgres:postgres@h/postgres'";
        let redacted = redact(text);
        assert_eq!(
            redacted.text,
            "a = 'redis://:secret-1@h'\nb = 'serve secret-1'\nc = 'postgresql://postgres:secret-2@h/postgres'"
        );
        assert_eq!(redacted.secrets.reveal(&redacted.text), text);
        assert_eq!(redacted.secrets.mask("postgres has pw-77"), "postgres has secret-1");
        assert_eq!(redact(&redacted.text).text, redacted.text);
    }
}
