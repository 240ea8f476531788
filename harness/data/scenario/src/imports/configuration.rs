//! Reads the values of a team's configuration file. It can hold secrets, so no message quotes it.

use crate::diagnostic::Span;
use crate::dotenv::Dotenv;
use crate::parse_error::ParseError;
use crate::suggestion::nearest;

/// Each single value as text, under its dotted key.
pub(super) type Values = Vec<(String, String)>;

/// Errors: what is wrong with the file, as the rest of a sentence about it.
pub(super) fn values(file: &str, text: &str) -> Result<Values, String> {
    let invalid = |format: &str, line: usize| format!("is not valid {format} in line {line}");
    let line_at = |at: usize| text.bytes().take(at).filter(|byte| *byte == b'\n').count() + 1;
    let name = file.rsplit(['/', '\\']).next().unwrap_or(file).to_lowercase();
    let documents = match name.rsplit_once('.').map(|(_, extension)| extension) {
        Some("json") => {
            vec![serde_json::from_str(text).map_err(|error| invalid("JSON", error.line()))?]
        }
        Some("toml") => vec![toml::from_str(text).map_err(|error| {
            invalid("TOML", line_at(error.span().map_or(0, |span| span.start)))
        })?],
        #[cfg(feature = "compose")]
        Some("yaml" | "yml") => crate::compose::yaml_documents(text)
            .map_err(|at| format!("has YAML that Wrack cannot read in line {}", line_at(at)))?,
        #[cfg(not(feature = "compose"))]
        Some("yaml" | "yml") => {
            return Err(format!("is YAML: {}", wrack_history::built_without!("cli")));
        }
        extension if extension == Some("env") || name.starts_with(".env") => {
            // The variables of this process would make the scenario depend on the machine.
            let mut dotenv = Dotenv { outer: Some(&|_| None), ..Dotenv::default() };
            dotenv.read(text).map_err(|mistake| invalid("dotenv", line_at(mistake.span.start)))?;
            return Ok(dotenv.variables.into_iter().collect());
        }
        _ => return Err("has an unknown format: use .yaml, .yml, .json, .toml or .env".into()),
    };
    let mut values = Values::new();
    for document in &documents {
        flatten("", document, &mut values);
    }
    Ok(values)
}

fn flatten(path: &str, value: &serde_json::Value, values: &mut Values) {
    use serde_json::Value;
    let below = |key: &str| if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
    match value {
        Value::Object(entries) => {
            entries.iter().for_each(|(key, value)| flatten(&below(key), value, values));
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                flatten(&below(&index.to_string()), item, values);
            }
        }
        Value::Null => values.push((path.into(), String::new())),
        Value::String(text) => values.push((path.into(), text.clone())),
        Value::Bool(_) | Value::Number(_) => values.push((path.into(), value.to_string())),
    }
}

/// The text under a key such as `pools.0.size` or `pools[0].size`.
pub(super) fn find<'a>(
    values: &'a Values,
    key: &str,
    file: &str,
    span: &Span,
) -> Result<&'a str, ParseError> {
    let dotted = key.replace('[', ".").replace(']', "");
    let dotted = dotted.trim_start_matches('.');
    let mut matches = values.iter().filter(|(other, _)| other == key || other == dotted);
    let Some((_, text)) = matches.next() else { return Err(missing(values, dotted, file, span)) };
    if matches.any(|(_, other)| other != text) {
        let title = format!("{file} has different values for `{key}`");
        return Err(ParseError::new(span.clone(), title, "is ambiguous")
            .help("move the document that you mean into a file of its own"));
    }
    Ok(text)
}

fn missing(values: &Values, key: &str, file: &str, span: &Span) -> ParseError {
    let keys = Vec::from_iter(values.iter().map(|(key, _)| key.as_str()));
    let prefix = format!("{key}.");
    let inner = keys.iter().copied().find(|other| other.starts_with(&prefix));
    let title = match inner {
        Some(_) => format!("`{key}` in {file} is a table or a list, not a single value"),
        None => format!("{file} has no key `{key}`"),
    };
    let mistake = ParseError::new(span.clone(), title, "no such value");
    match inner.or_else(|| nearest(key, &keys)) {
        Some(near) => mistake.help(format!("did you mean `{near}`?")),
        None => mistake.help("join nested keys and list positions with dots: `pools.0.size`"),
    }
}
