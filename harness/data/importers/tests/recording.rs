//! Checks that the examples in `RECORDING` can be read, and that its Python recorder writes a
//! valid history.

use std::process::Command;

use wrack_history::{Operation, Outcome};
use wrack_importers::{RECORDING, Reading, read};

/// The first code block in this language.
fn block(language: &str) -> String {
    let start = format!("```{language}\n");
    let at = RECORDING.find(&start).expect("the page has such a block") + start.len();
    let end = RECORDING[at..].find("```").expect("the block ends");
    RECORDING[at..at + end].to_owned()
}

/// Each operation as text, and whether it precedes the next one.
fn operations(text: &str) -> Vec<(String, bool)> {
    let reading = Reading { model: "register", ..Reading::default() };
    let operations = read("f", text.as_bytes(), &reading).unwrap().history.operations;
    let words = |one: &Operation| {
        let Operation { process, key, function, argument, result, outcome, .. } = one;
        assert_eq!(*outcome, Outcome::Ok);
        format!("{process} {function} {key} {argument} {result}")
    };
    let next = operations.iter().skip(1).map(Some).chain([None]);
    let before =
        operations.iter().zip(next).map(|(one, next)| next.is_some_and(|next| one.precedes(next)));
    operations.iter().map(words).zip(before).collect()
}

fn expected(is_ordered: bool) -> Vec<(String, bool)> {
    vec![("0 write x 1 nil".into(), is_ordered), ("1 read x nil 1".into(), false)]
}

#[test]
fn the_examples_of_the_page_are_one_history() {
    assert_eq!(operations(&block("json")), expected(false));
    assert_eq!(operations(&block("csv")), expected(false));
}

#[test]
fn the_recorder_in_python_writes_a_history() {
    let folder = std::env::temp_dir().join(format!("wrack-recording-{}", std::process::id()));
    std::fs::create_dir_all(&folder).unwrap();
    let ran = Command::new("python3").args(["-c", &block("python")]).current_dir(&folder).output();
    let written = std::fs::read_to_string(folder.join("history.jsonl"));
    std::fs::remove_dir_all(&folder).unwrap();
    let ran = ran.expect("python3 is installed");
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    assert_eq!(operations(&written.unwrap()), expected(true));
}
