//! The `Debug` text of a message as a tree, so that it can be shortened and compared part by part.

use wrack_history::Run;
use wrack_plain_text::operation::request;
use wrack_plain_text::text;

/// Brackets below this depth are read as text.
const DEPTH_MAX: usize = 32;
/// What is shown of a message: its depth, the parts in one pair of brackets, and its characters.
const LEVELS: usize = 3;
const PARTS_MAX: usize = 5;
const CHARS_MAX: usize = 90;
/// Numbers with so many digits are random identifiers, digests or clock readings.
const DIGITS_MAX: usize = 9;

/// `label: Name { parts }`, where any of the three may be missing.
#[derive(Debug, PartialEq)]
pub(super) struct Term<'a> {
    label: &'a str,
    name: &'a str,
    brackets: Option<[&'static str; 2]>,
    parts: Vec<Term<'a>>,
}

impl<'a> Term<'a> {
    /// Reads any text; one that `derive(Debug)` did not write may become a single name.
    pub fn parse(mut text: &'a str) -> Self {
        Self::read(&mut text, 0)
    }

    fn read(rest: &mut &'a str, depth: usize) -> Self {
        let (mut is_quoted, mut is_escaped) = (false, false);
        let end = rest.find(|c: char| {
            is_quoted ^= c == '"' && !is_escaped;
            is_escaped = c == '\\' && !is_escaped;
            !is_quoted && (",)]}".contains(c) || depth < DEPTH_MAX && "([{".contains(c))
        });
        let head;
        (head, *rest) = rest.split_at(end.unwrap_or(rest.len()));
        let head = head.trim_start();
        let labelled = head.split_once(": ").filter(|(label, _)| label.matches('"').count() != 1);
        let (label, name) = labelled.unwrap_or(("", head));
        let brackets = match rest.chars().next() {
            Some('(') => Some(["(", ")"]),
            Some('[') => Some(["[", "]"]),
            Some('{') => Some(["{ ", " }"]),
            _ => None,
        };
        let mut parts = Vec::new();
        while brackets.is_some() && !rest.is_empty() {
            *rest = rest.strip_prefix(['(', '[', '{']).filter(|_| parts.is_empty()).unwrap_or(rest);
            parts.push(Self::read(rest, depth + 1));
            *rest = rest.trim_start();
            if let Some(after) = rest.strip_prefix([')', ']', '}']) {
                *rest = after;
                break;
            }
            *rest = rest.strip_prefix(',').unwrap_or(rest);
        }
        parts.retain(|part| !part.name.is_empty() || part.brackets.is_some());
        Self { label, name: if brackets.is_some() { name } else { name.trim() }, brackets, parts }
    }

    /// The term without wrappers and identifiers, with operations and nodes by their names.
    pub fn brief(&self, run: &Run) -> String {
        let mut ways = (0..=LEVELS).rev().map(|levels| self.written(run, levels));
        let fitting = ways.find(|words| words.chars().count() <= CHARS_MAX);
        fitting.unwrap_or_else(|| text::clip(&self.written(run, 0), CHARS_MAX))
    }

    /// The innermost labelled parts in which two terms first differ, both in brief.
    pub fn contrast(&self, other: &Self, run: &Run) -> Option<[String; 2]> {
        let is_alike = self.name == other.name && self.parts.len() == other.parts.len();
        let pairs = self.parts.iter().zip(&other.parts).filter(|(own, other)| own != other);
        let inner = pairs.filter(|_| is_alike).find_map(|(own, other)| own.contrast(other, run));
        let both = [self, other].map(|term| term.brief(run));
        match inner {
            Some(inner) if self.label.is_empty() || inner[0].contains(": ") => Some(inner),
            _ if both[0] != both[1] && !self.is_noise() => Some(both),
            _ => inner.or_else(|| self.surplus(other, run)),
        }
    }

    /// The label of the innermost part in which two terms first differ, also if that is an identifier.
    pub fn label_of_difference(&self, other: &Self) -> Option<&'a str> {
        let inner = self.parts.iter().zip(&other.parts).find(|(own, other)| own != other);
        let inner = inner.and_then(|(own, other)| own.label_of_difference(other));
        inner.or(Some(self.label).filter(|label| !label.is_empty()))
    }

    /// The first part that only one of two long lists has.
    fn surplus(&self, other: &Self, run: &Run) -> Option<[String; 2]> {
        let only = |one: &Self, other: &Self| {
            let part = one.parts.iter().take(1_000).find(|part| !other.parts.contains(part));
            part.map_or("nothing in its place".into(), |part| part.brief(run))
        };
        (self.parts.len() != other.parts.len()).then(|| [only(self, other), only(other, self)])
    }

    fn written(&self, run: &Run, levels: usize) -> String {
        let value = self.value(run, levels);
        if self.label.is_empty() { value } else { format!("{}: {value}", self.label) }
    }

    fn value(&self, run: &Run, levels: usize) -> String {
        let (before, last) =
            self.name.trim_end().rsplit_once(' ').unwrap_or(("", self.name.trim()));
        let inner = match (last, &self.parts[..]) {
            ("Request", [tag, ..]) if tag.name == "Tag" => tag.operation(run),
            ("returns", []) if self.brackets == Some(["(", ")"]) => Some("returns ok".into()),
            ("Tag", _) => self.operation(run),
            ("NodeId", [node]) => node.name.parse().ok().map(|node| text::node(run, node)),
            ("Peer" | "Some" | "Integer" | "Bool" | "Text" | "List", [only]) => {
                Some(only.written(run, levels))
            }
            (name, [only]) if only.name.trim() == name && only.label.is_empty() => {
                Some(only.written(run, levels))
            }
            _ => None,
        };
        if let Some(inner) = inner {
            return format!("{before} {inner}").trim_start().into();
        }
        let Some([open, close]) = self.brackets else { return self.name.into() };
        let shown: Vec<_> = self.parts.iter().filter(|part| !part.is_noise()).collect();
        let count = if levels == 0 { 0 } else { PARTS_MAX };
        let parts = shown.iter().take(count).map(|part| part.written(run, levels - 1));
        let parts: Vec<_> = parts.chain((shown.len() > count).then(|| "…".into())).collect();
        match parts.is_empty() && !last.is_empty() && open != "[" {
            true => self.name.trim_end().into(),
            false => format!("{}{open}{}{close}", self.name, parts.join(", ")),
        }
    }

    fn operation(&self, run: &Run) -> Option<String> {
        run.history.operation(self.parts.first()?.name.parse().ok()?).map(request)
    }

    fn is_noise(&self) -> bool {
        let is_number = self.name.bytes().all(|byte| byte.is_ascii_digit());
        is_number && (self.name.len() > DIGITS_MAX || self.label.ends_with("_ns"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run() -> Run {
        Run { nodes: vec!["n1".into(), "n2".into()], ..Run::default() }
    }

    #[test]
    fn a_brief_term_has_no_wrappers_and_no_identifiers() {
        let brief = |text| Term::parse(text).brief(&run());
        assert_eq!(
            brief(
                r#"Peer(Put(Put { id: 8842614476716683, to: NodeId(1), row: Some(Text("a, b)")) }))"#
            ),
            r#"Put { to: n2, row: "a, b)" }"#
        );
        assert_eq!(brief("Peer(Get returns Some(List([[1], []])))"), "Get returns [[1], []]");
        assert_eq!(brief("Peer(Publish returns ())"), "Publish returns ok");
        assert_eq!(
            brief("A { b: B { c: C { d: D { e: 1 } } } }"),
            "A { b: B { c: C { d: D { … } } } }"
        );
    }

    #[test]
    fn the_contrast_is_the_innermost_labelled_part_that_differs() {
        let [own, other] = ["Some(4)", "None"]
            .map(|seen| format!("Vote {{ id: 1, state: State {{ term: 2, seen: {seen} }} }}"));
        let contrast = Term::parse(&own).contrast(&Term::parse(&other), &run());
        assert_eq!(contrast, Some(["seen: 4".into(), "seen: None".into()]));
        assert_eq!(Term::parse(&own).contrast(&Term::parse(&own), &run()), None);
    }

    proptest::proptest! {
        #[test]
        fn any_text_is_read(text in r#"[a(\[{}\]),: "\\é]{0,80}"#) {
            proptest::prop_assert!(Term::parse(&text).brief(&run()).chars().count() <= CHARS_MAX + 1);
        }
    }
}
