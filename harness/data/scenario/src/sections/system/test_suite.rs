//! Reads `[system.tests]`.

use wrack_history::SmolStr;
use wrack_history::run::TEST_RUNNER;

use super::{filled, kinds};
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::system::{DuringFaults, JUNIT, Kind, TestSuite};
use crate::value;

const DURING_FAULTS_FORM: Form = Form::Named {
    name: "during_faults",
    doc: "What the tests do while faults are active.",
    form: &Form::Choice(DuringFaults::NAMES),
};

const COMMAND: Key = Key::required(
    "command",
    form::PLAIN_WORDS,
    "Runs all tests once. `{junit}` is the file or folder from which Wrack reads JUnit reports.",
);
const ENVIRONMENT: Key = Key::optional(
    "environment",
    kinds::VARIABLES_FORM,
    "Its environment variables, in addition to those of `[system]`.",
);
const FOLDER: Key =
    Key::optional("folder", form::PLAIN_WORDS, "Its working folder; `{here}` if absent.");
const DURING_FAULTS: Key = Key::optional(
    "during_faults",
    DURING_FAULTS_FORM,
    "What the tests do while faults are active; `auto` if absent. They must always pass after the \
     faults.",
);
const TIMEOUT: Key =
    Key::optional("timeout", form::DURATION, "The time limit of one run of the command.");
const TESTS_FORM: Form = Form::Named {
    name: "tests",
    doc: "A test or load command. It runs on a host of its own, which no fault affects.",
    form: &Form::Table(&Table::of(&[COMMAND, ENVIRONMENT, FOLDER, DURING_FAULTS, TIMEOUT])),
};

pub(crate) const SECTION: Key = Key::optional(
    "tests",
    TESTS_FORM,
    "An existing test suite, which provides the load and must pass.",
);

/// `shared` has the variables of `[system]`.
pub(super) fn read(
    fields: &mut Fields,
    members: &[SmolStr],
    shared: &Kind,
    names: &[&str],
) -> Option<TestSuite> {
    let item = fields.get(SECTION.name)?;
    if members.iter().any(|name| name == TEST_RUNNER) {
        let title = format!("the host of the tests is named `{TEST_RUNNER}`, and so is a member");
        fields.report(ParseError::new(item.span(), title, "rename that service"));
    }
    let mut tests = Fields::of(item, fields.path_of(SECTION.name), fields.findings);
    let names = &[names, &[JUNIT]].concat();
    let command = tests.parse(COMMAND, |item| command(item, names));
    let mut inherited = shared.clone();
    inherited.start.folder = None;
    let Kind { environment, start, .. } = kinds::surroundings(&mut tests, &inherited, names);
    let during_faults = tests.choice(DURING_FAULTS);
    let timeout_ns = tests.parse(TIMEOUT, value::duration);
    if timeout_ns == Some(0) {
        tests.refuse(TIMEOUT.name, "must be above zero");
    }
    tests.finish();
    let during_faults = during_faults.as_deref().map(DuringFaults::from_name).unwrap_or_default();
    Some(TestSuite {
        command: command?,
        environment,
        variable_files: start.variables,
        folder: start.folder,
        during_faults,
        timeout_ns,
        control: None,
    })
}

/// No shell runs the command, so `one && two` would silently run only the first suite.
fn command(item: &Item, names: &[&str]) -> Result<String, ParseError> {
    const OPERATORS: [&str; 7] = ["&&", "||", "|", ";", "&", ">", "2>&1"];
    let command = filled(item, names)?;
    let mut quote = None;
    let unquoted = String::from_iter(command.chars().map(|c| {
        match quote {
            None if matches!(c, '"' | '\'') => quote = Some(c),
            None => return c,
            Some(open) if open == c => quote = None,
            Some(_) => {}
        }
        '_'
    }));
    let Some(operator) = unquoted.split_whitespace().find(|word| OPERATORS.contains(word)) else {
        return Ok(command);
    };
    let mistake = ParseError::new(
        item.span(),
        format!("`{operator}` needs a shell"),
        "this command runs without one",
    );
    Err(mistake.help("write `sh -c '…'`, or move the commands into a script"))
}
