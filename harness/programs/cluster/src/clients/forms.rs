//! The fields of a page of HTML.

use html5gum::{DefaultEmitter, StartTag, Token, Tokenizer};

/// The value of the first `input` with this name that a browser would submit, or the content of such a `meta`.
pub(super) fn field(page: &str, name: &str) -> Option<String> {
    let mut emitter = DefaultEmitter::default();
    // Otherwise the text of a script would count as markup.
    emitter.naively_switch_states(true);
    Tokenizer::new_with_emitter(page, emitter).find_map(|token| match token {
        Ok(Token::StartTag(tag)) if attribute(&tag, "name").as_deref() == Some(name) => value(&tag),
        _ => None,
    })
}

fn value(tag: &StartTag<()>) -> Option<String> {
    let get = |name| attribute(tag, name);
    match (&tag.name[..], get("type").unwrap_or_default().to_lowercase().as_str()) {
        (b"meta", _) => get("content"),
        (b"input", _) if get("disabled").is_some() => None,
        (b"input", "checkbox" | "radio") => get("checked").and(get("value").or(Some("on".into()))),
        (b"input", _) => Some(get("value").unwrap_or_default()),
        _ => None,
    }
}

fn attribute(tag: &StartTag<()>, name: &str) -> Option<String> {
    tag.attributes.get(name.as_bytes()).map(|text| String::from_utf8_lossy(text).into_owned())
}
