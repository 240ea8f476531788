//! Reads a table key by key, so that one pass finds all mistakes of a file.
//!
//! A reader requests the keys that it knows from a [`Fields`]. [`Fields::finish`] reports every key
//! that was not requested as unknown. Mistakes are collected in the [`Findings`], and reading
//! continues.
//!
//! A reader may skip keys after a bad value. Once a file has a mistake, a key that `[system]` declares
//! for its table is therefore never reported as unknown.

use toml::Spanned;
use toml::de::{DeTable, DeValue};
use wrack_history::SmolStr;
use wrack_history::sort::OrderBy;

use crate::diagnostic::Span;
use crate::findings::Findings;
use crate::key::Key;
use crate::parse_error::ParseError;
use crate::sections;
use crate::suggestion::{nearest, quoted};
use crate::value;

/// A value of the file, with its position.
pub(crate) type Item<'a> = Spanned<DeValue<'a>>;

/// A table that is being read.
pub(crate) struct Fields<'a> {
    /// Collects the mistakes.
    pub findings: &'a Findings,
    /// What to underline if the table as a whole is wrong: its header.
    pub span: Span,
    path: String,
    table: Option<&'a DeTable<'a>>,
    /// Whether a mistake was reported for the table itself. Its missing keys are then not reported.
    broken: bool,
    known: Vec<&'a str>,
    /// Keys that are read as if the file did not have them.
    forgotten: &'static [&'static str],
    /// The help for an unknown key, where a list of the known keys would mislead.
    pub unknown_key_help: Option<&'static str>,
}

impl<'a> Fields<'a> {
    /// The top-level table of the file.
    pub fn root(findings: &'a Findings, document: &'a Spanned<DeTable<'a>>) -> Self {
        let table = Some(document.get_ref());
        let (span, path, known) = (document.span(), String::new(), Vec::new());
        Self {
            findings,
            span,
            path,
            table,
            broken: false,
            known,
            forgotten: &[],
            unknown_key_help: None,
        }
    }

    /// Reads `item` as a table; anything else is a mistake and counts as an empty table.
    pub fn of(item: &'a Item<'a>, path: String, findings: &'a Findings) -> Self {
        let table = item.get_ref().as_table();
        if table.is_none() {
            let mistake = value::mismatch(item, "a table").of_key(&key_path(&path));
            findings.report(mistake);
        }
        let broken = table.is_none();
        Self {
            findings,
            span: item.span(),
            path,
            table,
            broken,
            known: Vec::new(),
            forgotten: &[],
            unknown_key_help: None,
        }
    }

    /// The table under `key`; empty if the file does not have it.
    pub fn section(&mut self, key: &'static str) -> Self {
        match self.get(key) {
            Some(item) => Self::of(item, self.path_of(key), self.findings),
            None => self.empty(key),
        }
    }

    /// Reads the table under `key`, or its defaults if the value is `true`; `None` if it is `false` or absent.
    pub fn switch<T>(&mut self, key: Key, read: impl FnOnce(&mut Self) -> T) -> Option<T> {
        let mut table = match self.get(key.name)?.get_ref().as_bool() {
            Some(false) => return None,
            Some(true) => self.empty(key.name),
            None => self.section(key.name),
        };
        let value = read(&mut table);
        table.finish();
        Some(value)
    }

    /// A table without entries under `key`.
    pub fn empty(&self, key: &str) -> Self {
        let (span, path) = (self.span.clone(), self.path_of(key));
        Self { span, path, table: None, known: Vec::new(), forgotten: &[], ..*self }
    }

    /// The table under `key`; reports a mistake if it is missing.
    pub(crate) fn required_section(&mut self, key: &'static str) -> Self {
        let mut section = self.section(key);
        if section.table.is_none() && !section.broken {
            let path = key_path(&self.path_of(key));
            let title = format!("missing section `[{path}]`");
            let label = format!("`[{path}]` is required");
            let mistake = ParseError::new(self.span.clone(), title, label).of_absence();
            self.report(match path.as_str() {
                "design" => mistake.help("or run the scenario on a system, with `--system FILE`"),
                "system.client" => {
                    mistake.help("or name an existing test suite in `[system.tests]`")
                }
                _ => mistake,
            });
            section.broken = true;
        }
        section
    }

    /// The tables of the array under `key`; none if the file does not have it.
    pub fn list(&mut self, key: &'static str) -> Vec<Self> {
        let Some(item) = self.get(key) else {
            return Vec::new();
        };
        let path = self.path_of(key);
        let Some(array) = item.get_ref().as_array() else {
            let mistake = value::mismatch(item, "an array of tables").of_key(&key_path(&path));
            self.report(mistake.help(format!("write `[[{key}]]` above each table")));
            return Vec::new();
        };
        let one = |(i, item)| Self::of(item, format!("{path}.{i}"), self.findings);
        array.iter().enumerate().map(one).collect()
    }

    /// The value of `key`, if the file has it. The key counts as known from now on.
    pub fn get(&mut self, key: &'static str) -> Option<&'a Item<'a>> {
        #[cfg(test)]
        crate::key::tests::note_request(&self.path, key);
        if !self.known.contains(&key) {
            self.known.push(key);
        }
        self.table?.get(key).filter(|_| !self.forgotten.contains(&key))
    }

    /// Accepts these keys with any value, and does not read them.
    pub fn forget(&mut self, keys: &'static [&'static str]) {
        self.known.extend(keys);
        self.forgotten = keys;
    }

    /// The value of `key`; reports a mistake if it is missing.
    pub fn need(&mut self, key: &'static str) -> Option<&'a Item<'a>> {
        let found = self.get(key);
        if found.is_none() {
            self.report_missing(key);
        }
        found
    }

    /// Reads the value of `key`, if the file has it.
    pub fn read<T>(
        &mut self,
        key: &'static str,
        read: impl Fn(&'a Item<'a>) -> Result<T, ParseError>,
    ) -> Option<T> {
        let item = self.get(key)?;
        self.keep(key, read(item))
    }

    /// Reads the value of `key`; reports a mistake if it is missing.
    pub(crate) fn read_required<T>(
        &mut self,
        key: &'static str,
        read: impl Fn(&'a Item<'a>) -> Result<T, ParseError>,
    ) -> Option<T> {
        let item = self.need(key)?;
        self.keep(key, read(item))
    }

    /// Reads a declared key; reports a mistake if it is required and missing.
    pub fn parse<T>(
        &mut self,
        key: Key,
        read: impl Fn(&'a Item<'a>) -> Result<T, ParseError>,
    ) -> Option<T> {
        let item = if key.is_required { self.need(key.name) } else { self.get(key.name) };
        self.keep(key.name, read(item?))
    }

    /// Reads a whole number within the bounds that `key` declares.
    pub fn whole(&mut self, key: Key) -> Option<i64> {
        self.parse(key, |item| key.whole(item))
    }

    /// Reads one of the choices that `key` declares.
    pub fn choice(&mut self, key: Key) -> Option<SmolStr> {
        self.parse(key, |item| key.choice(item))
    }

    /// Reads the name under `key`, which is required, and what `find` knows by this name.
    pub fn look_up<T>(
        &mut self,
        key: &'static str,
        find: impl FnOnce(SmolStr, Span) -> Result<T, ParseError>,
    ) -> Option<T> {
        let name = self.read_required(key, value::name)?;
        self.accept(find(name, self.place_of(key)))
    }

    /// Reports `key` if the table has it. `why` follows the key in the title.
    pub fn refuse(&mut self, key: &'static str, why: &str) {
        if let Some(item) = self.get(key) {
            self.report(ParseError::new(item.span(), format!("`{key}` {why}"), "remove it"));
        }
    }

    /// Refuses a key that has no effect here. Earlier releases accepted it, so it is ignored in a scenario that Wrack stored.
    pub(crate) fn refuse_ineffective(&mut self, key: &'static str, why: &str) {
        if self.findings.is_stored.get() {
            self.get(key);
        } else {
            self.refuse(key, why);
        }
    }

    /// The one of `keys` that a table with a single form has, and its value. If the table has a
    /// different key instead, only that key is reported.
    pub fn form(&mut self, keys: &'static [&'static str]) -> Option<(&'static str, &'a Item<'a>)> {
        let is_empty = self.table.is_none_or(|table| table.is_empty());
        let known = keys.iter().any(|key| self.get(key).is_some());
        (is_empty || known).then(|| self.one_of(keys)).flatten()
    }

    /// The one of `keys` that the table has, and its value; none or several are a mistake.
    pub fn one_of(
        &mut self,
        keys: &'static [&'static str],
    ) -> Option<(&'static str, &'a Item<'a>)> {
        let found = keys.iter().filter_map(|key| Some((*key, self.get(key)?)));
        let found = found.collect::<Vec<_>>();
        match found[..] {
            [] if self.broken => None,
            [] => {
                let title = format!("`{}` needs one of {}", key_path(&self.path), quoted(keys));
                self.report(
                    ParseError::new(self.span.clone(), title, "none of them is set").of_absence(),
                );
                None
            }
            [one] => Some(one),
            [(first, _), (second, item), ..] => {
                let title = format!("`{first}` and `{second}` cannot be combined");
                self.report(ParseError::new(item.span(), title, "set only one of them"));
                None
            }
        }
    }

    /// All entries in the order of the file. They count as known from now on.
    pub fn entries(&mut self) -> Vec<(&'a str, Span, &'a Item<'a>)> {
        let entries = self.table.into_iter().flatten();
        let mut entries: Vec<_> =
            entries.map(|(key, item)| (&**key.get_ref(), key.span(), item)).collect();
        entries.order_by(|(_, span, _)| span.start);
        self.known.extend(entries.iter().map(|(name, ..)| *name));
        entries
    }

    pub fn report(&self, mistake: ParseError) {
        self.findings.report(mistake);
    }

    /// The value; or `None`, after reporting its mistake.
    pub fn accept<T>(&self, result: Result<T, ParseError>) -> Option<T> {
        result.map_err(|mistake| self.report(mistake)).ok()
    }

    /// The value; or `None`, after reporting its mistake with the key in front.
    pub fn keep<T>(&self, key: &str, result: Result<T, ParseError>) -> Option<T> {
        self.accept(result.map_err(|mistake| mistake.of_key(&key_path(&self.path_of(key)))))
    }

    /// Reports that `key` is missing.
    pub(crate) fn report_missing(&self, key: &str) {
        let is_present = self.table.is_some_and(|table| table.contains_key(key));
        if self.broken || is_present && self.findings.count() > 0 {
            return;
        }
        let place = key_path(&self.path);
        let place = if place.is_empty() { String::new() } else { format!(" in `{place}`") };
        let (title, label) =
            (format!("missing key `{key}`{place}"), format!("`{key}` is required"));
        let mistake = ParseError::new(self.span.clone(), title, label).of_absence();
        // Without a name or kind, the other keys of a table are not known, so none of them is reported.
        let others = self.table.into_iter().flatten().map(|(other, _)| &**other.get_ref());
        let unread: Vec<&str> = others.filter(|other| !self.known.contains(other)).collect();
        self.report(match nearest(key, &unread) {
            Some(near) => mistake.help(misspelling(near, key)),
            None => mistake,
        });
    }

    /// Records that a default was filled in.
    pub fn default(&self, key: &str, text: impl ToString) {
        self.findings.fill_in(self.path_of(key), text.to_string());
    }

    /// The dotted path of `key`.
    pub fn path_of(&self, key: &str) -> String {
        if self.path.is_empty() { key.into() } else { format!("{}.{key}", self.path) }
    }

    /// The position of the value of `key`, or of the table if it has no such key.
    pub fn place_of(&self, key: &str) -> Span {
        let item = self.table.and_then(|table| table.get(key));
        item.map_or_else(|| self.span.clone(), Spanned::span)
    }

    /// Whether the value was a table as expected.
    pub fn is_sound(&self) -> bool {
        !self.broken
    }

    /// Reports every key that was never requested, unless an earlier mistake may explain that.
    pub fn finish(mut self) {
        let known = std::mem::take(&mut self.known);
        let may_have_skipped = self.findings.count() > 0;
        for (key, span, _) in self.entries() {
            let is_valid = known.contains(&key)
                || may_have_skipped && sections::is_system_key(&self.path_of(key));
            if !is_valid {
                if let Some(meant) = nearest(key, &known) {
                    self.findings.withdraw_help(&misspelling(key, meant));
                }
                self.report(unknown_key(key, span, &self.path, &known, self.unknown_key_help));
            }
        }
    }
}

/// The path without the positions in arrays: `fault.for`.
pub(crate) fn key_path(path: &str) -> String {
    let words = path.split('.').filter(|part| part.parse::<usize>().is_err());
    words.collect::<Vec<_>>().join(".")
}

fn misspelling(written: &str, meant: &str) -> String {
    format!("is `{written}` a misspelling of `{meant}`?")
}

fn unknown_key(
    key: &str,
    span: Span,
    path: &str,
    known: &[&str],
    help: Option<&str>,
) -> ParseError {
    let (place, here) = match key_path(path) {
        place if place.is_empty() => ("at the top level".into(), "at the top level".into()),
        place => (format!("in `{place}`"), format!("of `{place}`")),
    };
    let mistake =
        ParseError::new(span, format!("unknown key `{key}` {place}"), format!("not a key {here}"));
    let mistake = match nearest(key, known) {
        Some(near) => mistake.help(format!("did you mean `{near}`?")),
        None => mistake,
    };
    let hint = help.map(String::from).or_else(|| sections::hint(key, &key_path(path)));
    mistake.help(hint.unwrap_or_else(|| format!("valid keys: {}", quoted(known))))
}

#[cfg(test)]
mod tests {
    use crate::testing::check;

    #[test]
    fn an_unknown_key_is_located_and_the_nearest_one_suggested() {
        check(
            "[workload]\nname = \"register\"\n«clinets» = 5",
            "unknown key `clinets` in `workload`\ndid you mean `clients`?\nvalid keys: `name`",
        );
        check("[[«faults»]]", "unknown key `faults` at the top level\ndid you mean `fault`?");
    }

    #[test]
    fn the_help_for_a_missing_key_names_its_misspelling() {
        check(
            "«[workload]»\nnme = \"register\"",
            "missing key `name` in `workload`\nis `nme` a misspelling of `name`?",
        );
        check(
            "«[[fault]]»\nknid = \"crash\"",
            "missing key `kind` in `fault`\nis `knid` a misspelling of `kind`?",
        );
    }

    #[test]
    fn a_misspelling_is_named_once() {
        let said = crate::testing::read(
            "[[fault]]\nkind = \"clock_step\"\ntarget = \"n1\"\nat = \"1s\"\nofset = \"1s\"",
        );
        let said = said.unwrap_err().to_string();
        assert!(
            said.contains("missing key `offset`") && said.contains("did you mean `offset`"),
            "{said}"
        );
        assert!(!said.contains(&super::misspelling("ofset", "offset")), "{said}");
    }

    #[test]
    fn the_help_for_a_misplaced_key_names_its_section() {
        check(
            "«clients» = 5",
            "unknown key `clients` at the top level\n`clients` is a key of `workload`",
        );
        check(
            "«beyond_model» = true",
            "unknown key `beyond_model` at the top level\n`beyond_model` is a key of `phases`",
        );
        check(
            "«seeds» = 5",
            "unknown key `seeds` at the top level\ndid you mean `seed`?\n`seed = 3` at the top level pins one",
        );
    }

    #[test]
    fn a_section_that_is_no_table_is_reported_once() {
        check("workload = «5» # [workload]", "`workload`: expected a table, found a whole number");
        check("variants = «[]»", "`variants`: expected a table, found an array");
        check(
            "«[fault]»\nkind = \"crash\"",
            "`fault`: expected an array of tables, found a table\nwrite `[[fault]]`",
        );
    }
}
