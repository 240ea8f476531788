//! Reads `[system.tests]`.

use wrack_history::SmolStr;
use wrack_history::run::TEST_RUNNER;

use super::{filled, texts_of};
use crate::fields::{Fields, Item};
use crate::parse_error::ParseError;
use crate::system::{DuringFaults, JUNIT, TestSuite};
use crate::value;

pub(super) fn read(fields: &mut Fields, members: &[SmolStr], names: &[&str]) -> Option<TestSuite> {
    let item = fields.get("tests")?;
    if members.iter().any(|name| name == TEST_RUNNER) {
        let title = format!("the host of the tests is named `{TEST_RUNNER}`, and so is a member");
        fields.report(ParseError::new(item.span(), title, "rename that service"));
    }
    let mut tests = Fields::of(item, fields.path_of("tests"), fields.findings);
    let names = &[names, &[JUNIT]].concat();
    let command = tests.read_required("command", |item| command(item, names));
    let environment = texts_of(tests.section("environment"), names);
    let folder = tests.read("folder", |item| filled(item, names));
    let during_faults =
        tests.read("during_faults", |item| value::choice(item, DuringFaults::NAMES));
    let timeout_ns = tests.read("timeout", value::duration);
    if timeout_ns == Some(0) {
        tests.refuse("timeout", "must be above zero");
    }
    tests.finish();
    let during_faults = during_faults.as_deref().map(DuringFaults::from_name).unwrap_or_default();
    Some(TestSuite { command: command?, environment, folder, during_faults, timeout_ns })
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
