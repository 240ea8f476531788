//! The copies of `[system]` in results, shrunk scenarios and kept regressions.
//!
//! A copy has no secrets, marked or not. To repeat its run, it takes them from the original file.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use toml::Spanned;
use toml::de::{DeTable, DeValue};
use wrack_history::sort::OrderBy;
use wrack_redaction::{
    HIDDEN, Redactor, is_secret_header, is_word, locate, recognise, secrets_of_variable,
    url_passwords,
};

use super::{KEY, PLACEHOLDER, is_placeholder, redact};
use crate::diagnostic::Span;
use crate::overrides::SET;
use crate::system::reference::COPY_OF;

/// The key of a copy that names the original file.
pub(crate) const SECRETS_FROM: &str = "secrets_from";
/// Stands for a secret that had no mark.
const OMITTED: &str = "secret-omitted";
/// Stands for a secret that came from `--set`. No file has it.
const OF_COMMAND_LINE: &str = "secret-0";
/// The tables whose keys are the names of variables.
const OF_VARIABLES: [&str; 3] = ["args", "environment", "headers"];
/// The sections of a scenario that can change its system.
const OF_SETTINGS: [&str; 3] = ["alternatives", "compare", SET];

/// A string within `[system]`.
struct Literal {
    /// The keys and indexes that lead to it.
    path: Vec<String>,
    span: Span,
    text: String,
}

impl Literal {
    fn variable(&self) -> Option<&str> {
        // In `[compare]`, a variable has a list of values.
        let end = self.path.len() - usize::from(self.path.first()? == "compare");
        let (name, above) = self.path[..end].split_last()?;
        let table = above.iter().rfind(|key| key.parse::<usize>().is_err())?;
        OF_VARIABLES.contains(&table.as_str()).then_some(name)
    }

    fn is_below(&self, key: &str) -> bool {
        self.path.iter().any(|above| above == key)
    }

    /// Its placeholders for a marked secret or for the passwords of URLs. Elsewhere, `secret-1` can be an ordinary name.
    fn placeholders(&self) -> Vec<&str> {
        let mut texts = Vec::from_iter(url_passwords(&self.text).map(|span| &self.text[span]));
        if self.path.last().is_some_and(|key| key == KEY) {
            texts.push(&self.text);
        }
        texts.retain(|text| is_placeholder(text));
        texts
    }

    /// Its key in `[system]`, also if a setting or an alternative contains it.
    fn key(&self) -> String {
        let is_setting = self.path.first().is_some_and(|key| OF_SETTINGS.contains(&key.as_str()));
        let keys = self.path.iter().skip_while(|key| is_setting && *key != "system");
        let key = Vec::from_iter(keys.skip(usize::from(is_setting)).map(String::as_str)).join(".");
        key.strip_suffix(&format!(".{KEY}")).unwrap_or(&key).to_owned()
    }

    fn is_set(&self) -> bool {
        self.path.first().is_some_and(|key| key == SET)
    }

    fn secrets(&self) -> Vec<&str> {
        let mut secrets = match self.variable() {
            Some(name) if self.is_below("headers") && is_secret_header(name, &self.text) => {
                [vec![self.text.as_str()], secrets_of_variable(name, &self.text)].concat()
            }
            Some(name) => secrets_of_variable(name, &self.text),
            None if self.is_below("forbidden") => Vec::new(),
            None => recognise(&self.text),
        };
        secrets.retain(|text| !(self.is_below("files") && is_expression(text)));
        let is_reference = |text: &str| text.starts_with('$') || text.contains('{');
        secrets.retain(|text| !is_reference(text) && !is_placeholder(text));
        secrets
    }

    /// Its text without the passwords that are ordinary words. They are omitted only where a command gives them as such.
    fn without_words(&self) -> String {
        let mut text = self.text.clone();
        if self.variable().is_some() || self.is_below("forbidden") || self.is_below("files") {
            return text;
        }
        for span in locate(&self.text).into_iter().rev() {
            if is_word(&self.text[span.clone()]) {
                text.replace_range(span, OMITTED);
            }
        }
        text
    }
}

/// Whether a value begins like a call or a lookup in source code: `os.environ.get(`.
fn is_expression(value: &str) -> bool {
    let rest = value.trim_start_matches(|c: char| c.is_ascii_alphabetic() || "._:".contains(c));
    rest.len() < value.len() && rest.starts_with(['(', '['])
}

/// What to do about the first placeholder whose secret is unknown. `known` has the secrets by their placeholders.
pub(super) fn unrestored(source: &str, known: &BTreeMap<String, String>) -> Option<String> {
    let literals = literals(source);
    let is_overridden = |literal: &Literal| {
        let mut settings = literals.iter().filter(|other| other.is_set());
        settings.any(|setting| {
            let is_later = !literal.is_set() || setting.span.start > literal.span.start;
            is_later && setting.key() == literal.key()
        })
    };
    let (literal, placeholder) = literals.iter().find_map(|literal| {
        let unknown = literal.placeholders().into_iter().find(|name| !known.contains_key(*name));
        let placeholder = unknown.or(literal.text.contains(OMITTED).then_some(OMITTED))?;
        (!is_overridden(literal)).then_some((literal, placeholder))
    })?;
    let key = literal.key();
    let problem = format!("`{key}` has `{placeholder}` in place of a secret");
    if literal.is_set() || placeholder == OF_COMMAND_LINE {
        return Some(format!(
            "{problem}, because Wrack neither prints nor stores secrets: run the scenario with the real value in \
             `--set system.{key}=…`"
        ));
    }
    let original = literals.iter().find(|literal| literal.path == [SECRETS_FROM]);
    let original = original.map_or("its original", |literal| &literal.text);
    Some(format!(
        "{problem}, and {original} is missing or has another text around it: \
         make both texts agree, or give the path of the original as `{SECRETS_FROM}` in `[system]`"
    ))
}

/// Renames the placeholders that only `--set` has. A copy would otherwise restore the secret that the setting has replaced.
pub(crate) fn disown_settings(source: &str) -> String {
    let literals = literals(source);
    replace(source, &literals, |setting| {
        if !setting.is_set() {
            return None;
        }
        let replaced = literals.iter().filter(|old| !old.is_set() && old.key() == setting.key());
        let of_file = Vec::from_iter(replaced.flat_map(Literal::placeholders));
        let own = setting.placeholders().into_iter().find(|name| !of_file.contains(name))?;
        Some(toml::Value::from(setting.text.replace(own, OF_COMMAND_LINE)).to_string())
    })
}

/// Knows the secrets that a file has without a mark.
pub(super) fn unmarked(source: &str) -> Redactor {
    let mut redactor = Redactor::default();
    for literal in literals(source) {
        let placeholder = literal.variable().map_or(HIDDEN.into(), |name| format!("${name}"));
        literal.secrets().into_iter().for_each(|secret| redactor.hide(secret, &placeholder));
    }
    redactor
}

/// The text of a file without the unmarked secrets of its `[system]`.
pub(crate) fn omit(source: &str) -> String {
    let literals = literals(source);
    let mut secrets = Vec::from_iter(literals.iter().flat_map(Literal::secrets));
    // A password that is also the name of a kind must stay readable as that name.
    secrets.retain(|secret| !literals.iter().flat_map(|it| &it.path).any(|key| key == secret));
    secrets.order_by(|secret| Reverse(secret.len()));
    replace(source, &literals, |literal @ Literal { path, text, .. }| {
        let omitted =
            secrets.iter().fold(literal.without_words(), |text, it| text.replace(it, OMITTED));
        let finds_original = ["here", SECRETS_FROM, COPY_OF].iter().any(|key| *path == [*key]);
        (omitted != *text && !finds_original).then(|| toml::Value::from(omitted).to_string())
    })
}

/// Whether `[system]` has a placeholder for any secret.
pub(crate) fn lacks_secrets(source: &str) -> bool {
    literals(source).iter().any(|literal| between_placeholders(&literal.text).len() > 1)
}

/// A copy with the secrets of the file that `secrets_from` names, or else of the file at `path`. A
/// string whose original has changed in more than its secrets stays as it is.
pub(crate) fn restore(path: &Path, copy: &str) -> Option<String> {
    if !lacks_secrets(copy) {
        return None;
    }
    let own = literals(copy);
    let file = original_of(path, copy)?;
    let source = fs::read_to_string(&file).ok()?;
    let folder = file.parent()?.display().to_string();
    let originals = literals(&source);
    let placeholders = Vec::from_iter(own.iter().flat_map(Literal::placeholders));
    let restored = replace(copy, &own, |literal| {
        if literal.placeholders().contains(&OF_COMMAND_LINE) {
            return None;
        }
        let original = originals.iter().find(|original| original.path == literal.path);
        if let Some(original) = original.filter(|original| fills(&literal.text, &original.text)) {
            return Some(source[original.span.clone()].to_owned());
        }
        // The copy of a Maelstrom program has its folder in place of `{here}`.
        let located = original.map(|original| original.text.replace("{here}", &folder));
        if let Some(text) = located.filter(|text| fills(&literal.text, text)) {
            return Some(toml::Value::from(text).to_string());
        }
        // A command can repeat the password of a URL. Once the URL is restored, nothing else would reveal the placeholder.
        let repeated = placeholders.iter().find(|name| literal.text.contains(**name))?;
        let omitted = toml::Value::from(literal.text.replace(repeated, OMITTED));
        literal.placeholders().is_empty().then(|| omitted.to_string())
    });
    // A marked secret can occur by chance in what Wrack has added to the copy.
    redact(&restored).mistakes.is_empty().then_some(restored)
}

/// The file that has the secrets for the text at `path`.
pub(crate) fn original_of(path: &Path, copy: &str) -> Option<PathBuf> {
    let own = literals(copy);
    let key = |name: &str| Some(own.iter().find(|literal| literal.path == [name])?.text.as_str());
    let file = match key(SECRETS_FROM) {
        Some(file) => path.parent()?.join(key("here").unwrap_or(".")).join(file),
        None => path.to_owned(),
    };
    file.is_file().then_some(file)
}

/// Whether the original is the copy with any texts for its placeholders.
fn fills(copy: &str, original: &str) -> bool {
    let [first, middle @ .., last] = &between_placeholders(copy)[..] else { return false };
    let Some(inner) = original.strip_prefix(first).and_then(|it| it.strip_suffix(last)) else {
        return false;
    };
    middle.iter().try_fold(inner, |rest, part| Some(rest.split_once(part)?.1)).is_some()
}

fn between_placeholders(text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    for (at, _) in text.match_indices(PLACEHOLDER) {
        let digits = text[at + PLACEHOLDER.len()..].bytes().take_while(u8::is_ascii_digit).count();
        let size = match digits {
            0 if text[at..].starts_with(OMITTED) => OMITTED.len(),
            0 => continue,
            _ => PLACEHOLDER.len() + digits,
        };
        parts.push(&text[start..at]);
        start = at + size;
    }
    parts.push(&text[start..]);
    parts
}

/// The source with a new spelling for some of its literals.
fn replace(source: &str, all: &[Literal], new: impl Fn(&Literal) -> Option<String>) -> String {
    let mut text = source.to_owned();
    for literal in all.iter().rev() {
        if let Some(spelling) = new(literal) {
            text.replace_range(literal.span.clone(), &spelling);
        }
    }
    text
}

/// The strings within `[system]` and within the settings for it, in the order of the file.
fn literals(source: &str) -> Vec<Literal> {
    let mut all = Vec::new();
    if !source.contains("system") {
        return all;
    }
    let (document, _) = DeTable::parse_recoverable(source);
    for key in OF_SETTINGS {
        document.get_ref().get(key).into_iter().for_each(|it| collect(it, &[key.into()], &mut all));
    }
    for Literal { path, .. } in &mut all {
        *path = path.iter().flat_map(|key| key.split('.')).map(Into::into).collect();
    }
    all.retain(|literal| literal.is_below("system"));
    if let Some(system) = document.get_ref().get("system") {
        collect(system, &[], &mut all);
    }
    all.order_by(|literal| literal.span.start);
    all
}

fn collect(value: &Spanned<DeValue<'_>>, path: &[String], all: &mut Vec<Literal>) {
    let below = |key: String| [path, &[key]].concat();
    match value.get_ref() {
        DeValue::String(text) => {
            all.push(Literal { path: path.into(), span: value.span(), text: text.to_string() });
        }
        DeValue::Table(table) => {
            for (key, inner) in table.iter() {
                collect(inner, &below(key.get_ref().to_string()), all);
            }
        }
        DeValue::Array(array) => {
            for (index, inner) in array.iter().enumerate() {
                collect(inner, &below(index.to_string()), all);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::{fs, omit, redact, restore};
    use crate::read_system;
    use crate::testing::catalogue;

    const SYSTEM: &str = r#"[system]
time = "virtual"
command = 'serve --password MadeUp1 -pMadeUp2'
environment = { MYSQL_PWD = "MadeUp2", A = { secret = "MadeUp3" }, DB_PASSWORD = "shop" }
[system.client]
url = "http://a:MadeUp4@{address}"
headers = { Authorization = "Bearer MadeUp5" }
read = { request = "GET /{key}?api_key=MadeUp6" }
write = { request = "PUT /{key}?token={value}" }
"#;

    #[test]
    fn a_copy_has_no_secret_and_gets_them_back() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("shop.toml");
        fs::write(&path, SYSTEM).unwrap();
        assert_eq!(restore(&path, &omit(&redact(SYSTEM).text)).unwrap(), SYSTEM);

        let original = read_system(path.to_str().unwrap(), SYSTEM, &catalogue()).unwrap();
        let copy = original.clone().for_results().source;
        assert!(!copy.contains("MadeUp") && copy.contains("token={value}"), "{copy}");
        let read = || read_system("the copy", &copy, &catalogue()).unwrap();
        assert_eq!((read().kinds, read().client), (original.kinds, original.client));
        assert_eq!(read().secrets, original.secrets);

        fs::write(&path, SYSTEM.replace("serve", "other")).unwrap();
        let why = read().secrets.fetch(|_| None).unwrap_err();
        assert!(why.starts_with("`command` has") && why.contains("shop.toml"), "{why}");
    }

    #[test]
    fn a_placeholder_never_runs_in_place_of_its_secret() {
        let fetch = |from: &str, to: &str| {
            let system = read_system("a.toml", &SYSTEM.replace(from, to), &catalogue());
            system.unwrap().secrets.fetch(|_| None)
        };
        assert!(fetch("MadeUp3", "secret-1").unwrap_err().starts_with("`environment.A` has"));
        assert!(fetch("MadeUp4", "secret-7").unwrap_err().starts_with("`client.url` has"));
        assert_eq!(fetch("serve", "serve --volume secret-1"), Ok(()));
    }

    #[test]
    fn a_copy_without_an_original_can_run() {
        let stored = read_system("an earlier result", SYSTEM, &catalogue()).unwrap();
        let copy = stored.for_results().source;
        assert!(copy.contains("MadeUp1") && !copy.contains("secrets_from"), "{copy}");
    }

    #[test]
    fn code_paths_and_forbidden_texts_are_no_secrets() {
        let source = r#"[system]
environment = { TLS_KEY = "certs/server.key" }
forbidden = ["invalid token: signature_mismatch"]
files."a.py" = "password = os.environ['A']\nsession = requests.Session()"
"#;
        assert_eq!(omit(source), source);
    }

    #[test]
    fn a_mistake_does_not_quote_an_unmarked_secret() {
        for (right, wrong) in [("/{key}?", "/{kez}?"), ("\"shop\" }", "\"shop }"), ("2'", "2")] {
            let wrong = read_system("a.toml", &SYSTEM.replace(right, wrong), &catalogue());
            let message = wrong.unwrap_err().to_string();
            assert!(!message.contains("MadeUp"), "{message}");
        }
    }
}
