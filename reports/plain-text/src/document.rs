//! Text for a terminal: lines and tables that record which words are results and which must not be wrapped.
//!
//! `Display` gives the text for a pipe, without colour or wrapping. For a terminal, the command line colours
//! the result of [`Document::rows`].

mod table;
mod wrap;

use std::fmt::{self, Display};

use unicode_width::UnicodeWidthStr;
use wrack_history::Verdict;
use wrack_history::gameday::Standing;

use crate::headline::Headline;
use table::Table;

/// The width of one level of indentation, and of the gap between two columns.
const GAP: usize = 2;

/// How a piece of text is highlighted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tone {
    #[default]
    Plain,
    /// A good result: green.
    Good,
    /// A bad result: red.
    Bad,
    /// An unknown result or a warning: amber.
    Doubt,
    /// A heading or a name: bold.
    Strong,
    /// Background information: dim.
    Faint,
}

/// Whether a check passed, if that is known.
impl From<Option<bool>> for Tone {
    fn from(passed: Option<bool>) -> Self {
        match passed {
            Some(true) => Self::Good,
            Some(false) => Self::Bad,
            None => Self::Doubt,
        }
    }
}

impl From<Standing> for Tone {
    fn from(standing: Standing) -> Self {
        match standing {
            Standing::AsExpected => Self::Good,
            Standing::Open => Self::Plain,
            Standing::Unknown => Self::Doubt,
            Standing::NotAsExpected => Self::Bad,
        }
    }
}

impl From<Headline> for Tone {
    fn from(headline: Headline) -> Self {
        match headline {
            Headline::Valid => Self::Good,
            Headline::Unknown => Self::Doubt,
            Headline::Missed | Headline::Invalid => Self::Bad,
        }
    }
}

impl From<Verdict> for Tone {
    fn from(verdict: Verdict) -> Self {
        Headline::from(verdict).into()
    }
}

/// A part of a line with one style.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    /// The text, which has no control characters.
    pub text: String,
    pub tone: Tone,
    /// Whether people copy it, so that it must stay on one line.
    is_verbatim: bool,
}

/// One line of piped output. A terminal may wrap it into several rows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Line {
    spans: Vec<Span>,
    hang: Option<usize>,
}

impl Line {
    /// A line that begins with highlighted text.
    pub fn styled(tone: impl Into<Tone>, text: impl Display) -> Self {
        Self::default().toned(tone, text)
    }

    /// Appends ordinary text.
    pub fn text(self, text: impl Display) -> Self {
        self.toned(Tone::Plain, text)
    }

    /// Appends highlighted text.
    pub fn toned(mut self, tone: impl Into<Tone>, text: impl Display) -> Self {
        let text = printable(&text.to_string());
        self.spans.push(Span { text, tone: tone.into(), is_verbatim: false });
        self
    }

    /// Appends a command or a path, which is never wrapped.
    pub fn verbatim(mut self, text: impl Display) -> Self {
        let text = printable(&text.to_string());
        self.spans.push(Span { text, tone: Tone::Plain, is_verbatim: true });
        self
    }

    /// Appends another line.
    pub fn join(mut self, other: impl Into<Self>) -> Self {
        let other = other.into();
        self.hang = other.hang.map(|column| self.width() + column).or(self.hang);
        self.spans.extend(other.spans);
        self
    }

    /// Makes wrapped rows continue at the current end of the line.
    pub fn hang(self) -> Self {
        let column = self.width();
        self.hang_at(column)
    }

    /// Makes wrapped rows continue at this column.
    pub fn hang_at(self, column: usize) -> Self {
        Self { hang: Some(column), ..self }
    }

    /// Appends spaces up to this column, where wrapped rows then continue.
    pub fn pad_to(self, column: usize) -> Self {
        let spaces = " ".repeat(column.saturating_sub(self.width()));
        self.text(spaces).hang()
    }

    /// Indents the line by one level.
    pub fn indented(self) -> Self {
        Self::from(" ".repeat(GAP)).join(self)
    }

    pub fn spans(&self) -> &[Span] {
        &self.spans
    }

    /// Its width in the columns of a terminal.
    pub fn width(&self) -> usize {
        self.spans.iter().map(|span| span.text.width()).sum()
    }

    /// The column at which wrapped rows continue. By default, this is the indentation of the line.
    fn hanging_indent(&self) -> usize {
        let characters = self.spans.iter().flat_map(|span| span.text.chars());
        self.hang.unwrap_or_else(|| characters.take_while(|character| *character == ' ').count())
    }
}

impl From<String> for Line {
    fn from(text: String) -> Self {
        Self::default().text(text)
    }
}

impl From<&str> for Line {
    fn from(text: &str) -> Self {
        Self::default().text(text)
    }
}

impl From<Standing> for Line {
    fn from(standing: Standing) -> Self {
        Self::styled(standing, standing)
    }
}

impl Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = String::from_iter(self.spans.iter().map(|span| span.text.as_str()));
        f.write_str(text.trim_end())
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Block {
    Line(Line),
    Table(Table),
}

/// What a command prints for people.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Document {
    blocks: Vec<Block>,
}

impl Document {
    pub fn push(&mut self, line: impl Into<Line>) {
        self.blocks.push(Block::Line(line.into()));
    }

    pub fn blank(&mut self) {
        self.push("");
    }

    pub fn append(&mut self, other: impl Into<Self>) {
        self.blocks.extend(other.into().blocks);
    }

    /// Appends an empty line, a heading and indented lines. Without lines, it appends nothing.
    pub fn section(&mut self, heading: &str, lines: impl IntoIterator<Item = impl Into<Line>>) {
        let body = Self::from_iter(lines);
        if body.is_empty() {
            return;
        }
        self.blank();
        self.push(Line::styled(Tone::Strong, heading));
        self.append(body.indented());
    }

    /// Appends a table. The heading may be empty.
    pub fn table(&mut self, heading: Vec<Line>, rows: Vec<Vec<Line>>) {
        let heading = heading.iter().map(|name| Line::styled(Tone::Strong, name)).collect();
        self.blocks.push(Block::Table(Table { indent: 0, heading, rows }));
    }

    /// Indents everything by one level.
    pub fn indented(self) -> Self {
        let blocks = self.blocks.into_iter().map(|block| match block {
            Block::Line(line) => Block::Line(line.indented()),
            Block::Table(table) => Block::Table(Table { indent: table.indent + GAP, ..table }),
        });
        Self { blocks: blocks.collect() }
    }

    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// The rows on a terminal of this width. A row is wider only if a single word, command or path does not fit.
    pub fn rows(&self, width: usize) -> Vec<Line> {
        let rows = self.blocks.iter().flat_map(|block| match block {
            Block::Line(line) => wrap::rows(line, width),
            Block::Table(table) => table.layout(width),
        });
        rows.collect()
    }
}

impl<L: Into<Line>> Extend<L> for Document {
    fn extend<I: IntoIterator<Item = L>>(&mut self, lines: I) {
        self.blocks.extend(lines.into_iter().map(|line| Block::Line(line.into())));
    }
}

impl<L: Into<Line>> FromIterator<L> for Document {
    fn from_iter<I: IntoIterator<Item = L>>(lines: I) -> Self {
        let mut document = Self::default();
        document.extend(lines);
        document
    }
}

impl From<Line> for Document {
    fn from(line: Line) -> Self {
        Self::from_iter([line])
    }
}

impl From<&str> for Document {
    fn from(text: &str) -> Self {
        text.lines().collect()
    }
}

impl From<String> for Document {
    fn from(text: String) -> Self {
        text.lines().collect()
    }
}

impl Display for Document {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.rows(usize::MAX).iter().try_for_each(|row| writeln!(f, "{row}"))
    }
}

/// Replaces control characters and bidirectional overrides, which could control the terminal.
pub(crate) fn printable(text: &str) -> String {
    let steers =
        |c: char| c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    text.replace(steers, " ")
}
