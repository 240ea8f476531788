//! Messages and facts in brief, and the parts in which two of them differ.

use wrack_history::term::{Compound, Field, Shape, Term};
use wrack_history::{Run, SmolStr};
use wrack_plain_text::operation::request;
use wrack_plain_text::text;

/// What is shown of a message: its depth, the fields in one pair of brackets, and its characters.
const LEVELS: usize = 3;
const FIELDS_MAX: usize = 5;
const CHARS_MAX: usize = 90;
/// Numbers from here on are random identifiers, digests or clock readings.
const IDENTIFIER_MIN: i128 = 1_000_000_000;
/// Only so many elements of a list are looked for in another one.
const SEARCHED_MAX: usize = 1_000;

/// A term, or a field of one.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Part<'a> {
    label: &'a str,
    term: &'a Term,
}

/// Two parts that differ.
#[derive(Debug, PartialEq)]
pub(super) struct Contrast {
    /// The label of the first; may be empty.
    pub label: SmolStr,
    /// Whether the first has a label, or its parts have.
    is_labelled: bool,
    /// Whether both are named fields with simple values.
    pub is_field: bool,
    /// Both in brief.
    pub words: [String; 2],
}

impl<'a> Part<'a> {
    pub fn whole(term: &'a Term) -> Self {
        Self { label: "", term }
    }

    fn parts(self) -> impl ExactSizeIterator<Item = Self> + Clone {
        self.term.fields().iter().map(|Field { label, value }| Self { label, term: value })
    }

    /// The part without identifiers, with operations and nodes by their names.
    pub fn brief(self, run: &Run) -> String {
        let mut ways = (0..=LEVELS).rev().map(|levels| self.written(run, levels));
        let fitting = ways.find(|words| words.chars().count() <= CHARS_MAX);
        fitting.unwrap_or_else(|| text::clip(&self.written(run, 0), CHARS_MAX))
    }

    /// The innermost labelled parts in which both first differ, if their words show that.
    pub fn contrast(self, other: Part<'_>, run: &Run) -> Option<Contrast> {
        let is_alike =
            self.term.name() == other.term.name() && self.parts().len() == other.parts().len();
        let mut pairs =
            self.parts().zip(other.parts()).filter(|(own, other)| is_alike && own != other);
        let inner = pairs.find_map(|(own, other)| own.contrast(other, run));
        let words = [self.brief(run), other.brief(run)];
        match inner {
            Some(inner) if self.label.is_empty() || inner.is_labelled => Some(inner),
            _ if words[0] != words[1] && !self.is_noise() => {
                let is_field =
                    !self.label.is_empty() && self.parts().len() + other.parts().len() == 0;
                Some(Contrast { is_field, ..self.with_words(words) })
            }
            _ => inner.or_else(|| self.surplus(other, run)),
        }
    }

    /// The label of the innermost part in which both first differ, also if that is an identifier.
    pub fn label_of_difference(self, other: Part<'_>) -> Option<&'a str> {
        let inner = self.parts().zip(other.parts()).find(|(own, other)| own != other);
        let inner = inner.and_then(|(own, other)| own.label_of_difference(other));
        inner.or(Some(self.label).filter(|label| !label.is_empty()))
    }

    /// The first part that only one of two long lists has.
    fn surplus(self, other: Part<'_>, run: &Run) -> Option<Contrast> {
        if self.parts().len() == other.parts().len() {
            return None;
        }
        let own = self.first_not_in(other);
        let brief =
            |part: Option<Part<'_>>| part.map_or("nothing in its place".into(), |it| it.brief(run));
        let words = [brief(own), brief(other.first_not_in(self))];
        Some(match own {
            Some(own) => own.with_words(words),
            None => {
                Contrast { label: SmolStr::default(), is_labelled: false, is_field: false, words }
            }
        })
    }

    fn first_not_in(self, other: Part<'_>) -> Option<Self> {
        self.parts().take(SEARCHED_MAX).find(|own| other.parts().all(|part| part != *own))
    }

    fn with_words(self, words: [String; 2]) -> Contrast {
        let is_labelled = !self.label.is_empty() || self.term.has_labels();
        Contrast { label: self.label.into(), is_labelled, is_field: false, words }
    }

    fn written(self, run: &Run, levels: usize) -> String {
        let value = match self.term {
            _ if let Some(operation) = operation(self.term, run) => operation,
            Term::Node(node) => text::node(run, *node),
            Term::Compound(compound) => self.compound(compound, run, levels),
            other => other.to_string(),
        };
        if self.label.is_empty() { value } else { format!("{}: {value}", self.label) }
    }

    fn compound(self, compound: &Compound, run: &Run, levels: usize) -> String {
        let Compound { name, shape, .. } = compound;
        let [open, close] = compound.brackets();
        if *shape == Shape::Answer {
            let result = self.parts().map(|result| result.written(run, levels));
            return format!("{name}{open}{}", String::from_iter(result));
        }
        // A list of one tuple would show nothing but brackets.
        if let [Field { label, value: Term::Compound(only) }] = &compound.fields[..]
            && [name, label, &only.name].iter().all(|text| text.is_empty())
        {
            let only = self.parts().map(|only| only.written(run, levels));
            return format!("{open}{}{close}", String::from_iter(only));
        }
        let shown = self.parts().filter(|part| !part.is_noise());
        let count = if levels == 0 { 0 } else { FIELDS_MAX };
        let mut parts =
            Vec::from_iter(shown.clone().take(count).map(|part| part.written(run, levels - 1)));
        parts.extend(shown.clone().nth(count).map(|_| "…".into()));
        if parts.is_empty() && !name.is_empty() {
            return name.to_string();
        }
        format!("{name}{open}{}{close}", parts.join(", "))
    }

    /// Whether it is an identifier or a time, which would tell a reader nothing.
    fn is_noise(self) -> bool {
        matches!(*self.term, Term::Integer(number) if number >= IDENTIFIER_MIN || self.label.ends_with("_ns"))
    }
}

/// The words for the operation that a tag or a request stands for.
fn operation(term: &Term, run: &Run) -> Option<String> {
    match term {
        Term::Operation(id) => run.history.operation(*id).map(request),
        Term::Compound(compound) if compound.shape == Shape::Request => {
            operation(&compound.fields.first()?.value, run)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run() -> Run {
        Run { nodes: vec!["n1".into(), "n2".into()], ..Run::default() }
    }

    fn brief(term: &Term) -> String {
        Part::whole(term).brief(&run())
    }

    #[test]
    fn a_brief_term_has_no_wrappers_and_no_identifiers() {
        let put = r#"Put(Put { id: 8842614476716683, to: NodeId(1), row: Some(Text("a, b)")) })"#;
        assert_eq!(brief(&Term::from_debug(put)), r#"Put { to: n2, row: "a, b)" }"#);
        let rows = Term::from_debug("Some(List([[1], []]))");
        assert_eq!(brief(&Term::answer("Get".into(), Some(rows))), "Get returns [[1], []]");
        assert_eq!(brief(&Term::answer("Publish".into(), None)), "Publish returns ok");
        let deep = Term::from_debug("A { b: B { c: C { d: D { e: 1 } } } }");
        assert_eq!(brief(&deep), "A { b: B { c: C { d: D { … } } } }");
    }

    #[test]
    fn the_contrast_is_the_innermost_labelled_part_that_differs() {
        let vote = |seen| {
            Term::from_debug(&format!("Vote {{ id: 1, state: State {{ term: 2, seen: {seen} }} }}"))
        };
        let (own, other) = (vote("Some(4)"), vote("None"));
        let contrast = Part::whole(&own).contrast(Part::whole(&other), &run()).unwrap();
        assert_eq!(contrast.label, "seen");
        assert_eq!(contrast.words, ["seen: 4", "seen: None"]);
        assert_eq!(Part::whole(&own).contrast(Part::whole(&own), &run()), None);
    }

    proptest::proptest! {
        #[test]
        fn any_term_is_brief(text in r#"[a(\[{}\]),: "\\é]{0,200}"#) {
            proptest::prop_assert!(brief(&Term::from_debug(&text)).chars().count() <= CHARS_MAX + 1);
        }
    }
}
