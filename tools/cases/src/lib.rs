//! Declares a test for each case in a case file, so that Rust's harness names, selects and runs cases like other tests.
//!
//! `harness/wrack/tests/suite/cases.rs` describes the format and runs the cases.

use proc_macro::{Span, TokenStream};

/// `tests!("gate.cases")` declares the cases of that file, which is in the folder of the calling source file.
#[proc_macro]
pub fn tests(input: TokenStream) -> TokenStream {
    // An editor may expand the macro without a file.
    let Some(source) = Span::call_site().local_file() else { return TokenStream::new() };
    let path = source.with_file_name(input.to_string().trim_matches('"'));
    let text = std::fs::read_to_string(&path)
        .unwrap_or_else(|error| panic!("cannot read {}: {error}", path.display()));
    let path = path.display().to_string();

    let mut sections = text.split("\ncase ");
    let setup = sections.next().unwrap_or_default();
    assert!(!setup.starts_with("case "), "begin {path} with a comment that says what it tests");
    let tests = sections.map(|case| {
        let name = case.lines().next().unwrap_or_default();
        let reason =
            case.lines().chain(setup.lines()).find_map(|line| line.strip_prefix("ignore "));
        let ignore = reason.map(|reason| format!("#[ignore = {reason:?}]")).unwrap_or_default();
        format!("#[test] {ignore} fn {name}() {{ crate::cases::run({path:?}, CASES, {name:?}) }}")
    });
    // Including the file makes Cargo rebuild the tests when it changes.
    let code = format!("const CASES: &str = include_str!({input}); {}", String::from_iter(tests));
    code.parse().expect("the name of each case is an identifier")
}
