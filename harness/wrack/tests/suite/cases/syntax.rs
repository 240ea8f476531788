//! Splits a case file into steps.

const INDENT: &str = "    ";

/// A line of a case file, with the indented block below it.
#[derive(Clone, Default)]
pub struct Step<'a> {
    pub line: usize,
    pub keyword: &'a str,
    pub arguments: &'a str,
    pub block: Vec<&'a str>,
}

pub fn steps(file: &str) -> Vec<Step<'_>> {
    let mut steps = Vec::<Step<'_>>::new();
    // Blank lines belong to a block only if more of the block follows.
    let mut blank_lines = Vec::new();
    for (line, text) in (1..).zip(file.lines()) {
        if text.is_empty() {
            blank_lines.push(text);
        } else if let Some(text) = text.strip_prefix(INDENT) {
            let block = &mut steps.last_mut().expect("a block follows a step").block;
            block.append(&mut blank_lines);
            block.push(text);
        } else if !text.starts_with('#') {
            blank_lines.clear();
            let (keyword, arguments) = first_word(text);
            steps.push(Step { line, keyword, arguments, block: Vec::new() });
        }
    }
    steps
}

/// The first word, and the rest after one space.
pub fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}

/// Decodes a text that is written as a JSON string, and leaves any other text as it is.
pub fn unquote(text: &str) -> String {
    if !text.starts_with('"') {
        return text.to_owned();
    }
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{text} is no JSON string: {error}"))
}

/// Splits the steps that follow a `for` into its body and the steps after its `end`.
pub fn loop_body<'a, 'b>(steps: &'a [Step<'b>]) -> (&'a [Step<'b>], &'a [Step<'b>]) {
    let mut depth = 0;
    for (index, step) in steps.iter().enumerate() {
        match step.keyword {
            "for" => depth += 1,
            "end" if depth == 0 => return (&steps[..index], &steps[index + 1..]),
            "end" => depth -= 1,
            _ => {}
        }
    }
    panic!("a `for` has no `end`");
}
