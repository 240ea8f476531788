//! Diagnostics of a scenario file: what is wrong, where, and what to write instead.

use std::ops::Range;

use annotate_snippets::{AnnotationKind, Group, Level, Renderer, Snippet};
use wrack_history::sort::OrderBy;

use crate::imports::shared::Shared;
use crate::overrides::appended_overrides;
use crate::parse_error::ParseError;

/// A range of bytes of the file.
pub type Span = Range<usize>;

/// All errors of one scenario file, ordered by position.
///
/// Contains at least one diagnostic. `Display` is [`render`](Self::render) without colour.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.render(false))]
pub struct Diagnostics {
    path: String,
    text: String,
    list: Vec<Diagnostic>,
    /// The path of the shared architecture, and the position from which `text` is the text of that file.
    shared: Option<Box<(String, usize)>>,
    /// Those of the files that it names.
    others: Vec<Self>,
}

/// One mistake in a scenario file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnostic {
    /// The line where it begins, counted from 1.
    pub line: usize,
    /// The column where it begins, counted in characters from 1.
    pub column: usize,
    /// The wrong text, as a range of bytes.
    pub span: Span,
    /// What is wrong, in one line: lower case, no full stop.
    pub title: String,
    /// The text beside the underlined part of the excerpt.
    pub label: String,
    /// How to fix it: "did you mean `partition`?"
    pub help: Vec<String>,
    /// Other places that are involved.
    pub related: Vec<Related>,
}

/// Another place that is involved in a mistake.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Related {
    /// Its range of bytes.
    pub span: Span,
    /// How it relates to the mistake.
    pub label: String,
}

impl Diagnostics {
    /// Finds the lines and columns of `mistakes`, and sorts them by position.
    pub(crate) fn new(path: &str, source: &str, mut mistakes: Vec<ParseError>) -> Self {
        mistakes.order_by(|mistake| (mistake.span.start, mistake.span.end));
        Self {
            path: path.into(),
            text: source.into(),
            list: mistakes.into_iter().map(|mistake| locate(source, mistake)).collect(),
            shared: None,
            others: Vec::new(),
        }
    }

    /// Like [`new`](Self::new), for a scenario whose mistakes can also be in the file on which it builds.
    pub(crate) fn with_shared(
        path: &str,
        source: &str,
        shared: Option<&Shared>,
        mistakes: Vec<ParseError>,
    ) -> Self {
        let Some(shared) = shared else { return Self::new(path, source, mistakes) };
        let mut all = Self::new(path, &format!("{source}\n{}", shared.text()), mistakes);
        let lines_before = source.matches('\n').count() + 1;
        for diagnostic in all.list.iter_mut().filter(|one| one.span.start >= shared.start) {
            diagnostic.line -= lines_before;
        }
        let file = std::path::Path::new(path).with_file_name(&shared.file);
        Self { shared: Some(Box::new((file.display().to_string(), shared.start))), ..all }
    }

    /// These, rendered after those of other files.
    pub(crate) fn behind(self, others: Vec<Self>) -> Self {
        Self { others, ..self }
    }

    /// These, each with one more line of help.
    pub(crate) fn with_help(mut self, help: &str) -> Self {
        self.list.iter_mut().for_each(|one| one.help.push(help.into()));
        self
    }

    /// The path of the file, as the caller gave it.
    pub fn path(&self) -> &str {
        &self.path
    }

    /// The diagnostics, ordered by position.
    pub fn list(&self) -> &[Diagnostic] {
        &self.list
    }

    pub fn len(&self) -> usize {
        self.list.len()
    }

    /// Whether there are no diagnostics. An error of [`read`](crate::read) has some.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Renders every diagnostic in the style of rustc: title, excerpt with its place, help.
    pub fn render(&self, color: bool) -> String {
        let renderer = if color { Renderer::styled() } else { Renderer::plain() };
        let one = |diagnostic| renderer.render(&[self.report(diagnostic)]);
        let others = String::from_iter(self.others.iter().map(|other| other.render(color) + "\n"));
        others + &self.list.iter().map(one).collect::<Vec<_>>().join("\n\n") + "\n"
    }

    fn report<'a>(&'a self, diagnostic: &'a Diagnostic) -> Group<'a> {
        let related =
            diagnostic.related.iter().map(|it| (AnnotationKind::Context, &it.span, &it.label));
        let places = [(AnnotationKind::Primary, &diagnostic.span, &diagnostic.label)];
        let places = Vec::from_iter(places.into_iter().chain(related));
        let chunks = places.chunk_by(|one, next| self.part_at(one.1) == self.part_at(next.1));
        let snippets = chunks.map(|places| {
            let (path, part) = self.part_at(places[0].1);
            let inside = |at: usize| at.min(part.end) - part.start;
            let marks = places.iter().map(|&(kind, span, label)| {
                kind.span(inside(span.start)..inside(span.end)).label(label.as_str())
            });
            Snippet::source(&self.text[part.clone()]).path(path).annotations(marks)
        });
        let help = diagnostic.help.iter().map(|help| Level::HELP.message(help.as_str()));
        Level::ERROR.primary_title(diagnostic.title.as_str()).elements(snippets).elements(help)
    }

    /// The name and the range of the text that contains a span: the file, one `--set` behind it, or the shared file.
    fn part_at(&self, span: &Span) -> (String, Span) {
        let end = match self.shared.as_deref() {
            Some((path, start)) if span.start >= *start => {
                return (path.clone(), *start..self.text.len());
            }
            Some((_, start)) => start - 1,
            None => self.text.len(),
        };
        let file_end = end - appended_overrides(&self.text[..end]).len();
        if span.start <= file_end {
            return (self.path.clone(), 0..file_end);
        }
        let line_start = self.text[..span.start].rfind('\n').map_or(0, |newline| newline + 1);
        (format!("{} (--set)", self.path), line_start..end)
    }
}

fn locate(source: &str, mistake: ParseError) -> Diagnostic {
    let span = within(source, mistake.span);
    let before = &source[..span.start];
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    let related = |(span, label)| Related { span: within(source, span), label };
    Diagnostic {
        line: before.matches('\n').count() + 1,
        column: before[line_start..].chars().count() + 1,
        span,
        title: mistake.title,
        label: mistake.label,
        help: mistake.help,
        related: mistake.related.into_iter().map(related).collect(),
    }
}

/// The nearest span inside `source` that does not split a character. A span at the end of the file
/// moves to the end of the last line that is not empty.
fn within(source: &str, span: Span) -> Span {
    let text_end = source.trim_end().len();
    let start = source.floor_char_boundary(span.start.min(text_end));
    let end = source.ceil_char_boundary(span.end.min(source.len()));
    start..end.max(start)
}

#[cfg(test)]
mod tests {
    use super::Diagnostics;
    use crate::parse_error::ParseError;

    fn check(source: &str, span: std::ops::Range<usize>, place: (usize, usize)) {
        let mistake = ParseError::new(span, "title", "label");
        let diagnostics = Diagnostics::new("a.toml", source, vec![mistake]);
        let first = &diagnostics.list()[0];
        assert_eq!((first.line, first.column), place);
        let arrow = format!("--> a.toml:{}:{}\n", place.0, place.1);
        assert!(diagnostics.to_string().contains(&arrow), "{diagnostics}");
    }

    #[test]
    fn a_column_counts_characters_from_one() {
        check("äö = 1\n", 2..4, (1, 2));
        check("a = 1\nb = 2\n", 10..11, (2, 5));
    }

    #[test]
    fn colour_is_optional() {
        let mistake = ParseError::new(0..1, "title", "label");
        let diagnostics = Diagnostics::new("a.toml", "a = 1", vec![mistake]);
        assert!(diagnostics.render(true).contains('\u{1b}'));
        assert!(!diagnostics.render(false).contains('\u{1b}'));
    }

    #[test]
    fn a_span_that_cuts_a_character_or_leaves_the_file_is_moved_inside() {
        check("äö = 1\n", 1..3, (1, 1));
        check("a = 1\n\n", 7..7, (1, 6));
        check("", 0..0, (1, 1));
    }
}
