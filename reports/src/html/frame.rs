//! The frame of a page: panels, security policy, choice of view, table of contents.

use askama::Template;
use base64::Engine;
use sha2::Digest;

use super::panel::Panel;

const EVERY_PAGE: &[&str] = &["run", "check", "gameday", "sweep", "index", "review"];
/// The kinds of pages that show a history, with its timeline.
const HISTORIES: &[&str] = &["run", "check", "gameday"];
/// The kinds of pages that show the nodes of a run.
const RUNS: &[&str] = &["run", "gameday"];
const WITH_PARTS: &[&str] = &["run", "gameday", "review"];
const WITH_CHARTS: &[&str] = &["run", "check", "gameday", "sweep"];

/// A style sheet or a script, after the kinds of pages that use it.
type Asset = (&'static [&'static str], &'static str);

const STYLES: &[Asset] = &[
    (EVERY_PAGE, include_str!("../../templates/colors.css")),
    (EVERY_PAGE, include_str!("../../templates/style.css")),
    (WITH_CHARTS, include_str!("../../templates/graph.css")),
    (HISTORIES, include_str!("../../templates/graph-faults.css")),
    (&["gameday"], include_str!("../../templates/gameday-board.css")),
    (&["gameday"], include_str!("../../templates/gameday-answers.css")),
    (EVERY_PAGE, include_str!("../../templates/first-screen.css")),
    (HISTORIES, include_str!("../../templates/diagram.css")),
    (WITH_PARTS, include_str!("../../templates/cluster.css")),
    (WITH_PARTS, include_str!("../../templates/service-map.css")),
    (HISTORIES, include_str!("../../templates/objectives.css")),
    (HISTORIES, include_str!("../../templates/timeline.css")),
    (&["sweep", "index"], include_str!("../../templates/sweep.css")),
    (&["sweep"], include_str!("../../templates/comparison.css")),
    (&["index"], include_str!("../../templates/index.css")),
    (&["review"], include_str!("../../templates/review.css")),
];
/// The files share one scope. The last one starts the page.
const SCRIPTS: &[Asset] = &[
    (EVERY_PAGE, "'use strict';\n"),
    (EVERY_PAGE, include_str!("../../templates/scripts/elements.js")),
    (HISTORIES, include_str!("../../templates/scripts/scale.js")),
    (HISTORIES, include_str!("../../templates/scripts/events.js")),
    (HISTORIES, include_str!("../../templates/scripts/lanes.js")),
    (HISTORIES, include_str!("../../templates/scripts/list.js")),
    (HISTORIES, include_str!("../../templates/scripts/timeline.js")),
    (HISTORIES, include_str!("../../templates/scripts/controls.js")),
    (HISTORIES, include_str!("../../templates/scripts/charts.js")),
    (WITH_CHARTS, include_str!("../../templates/scripts/readout.js")),
    (RUNS, include_str!("../../templates/scripts/cluster.js")),
    (RUNS, include_str!("../../templates/scripts/notes.js")),
    (EVERY_PAGE, include_str!("../../templates/scripts/page.js")),
];

/// Panels with a common time axis: those of one run.
#[derive(Template)]
#[template(path = "group.html")]
pub(crate) struct Group {
    /// On pages with several runs: the id of this run's heading and a space, for unique names of panels.
    pub(crate) heading: String,
    /// The end of the axis, in virtual nanoseconds; 0 if there is none.
    pub(crate) end_ns: u64,
    /// From top to bottom.
    pub(crate) panels: Vec<Panel>,
}

impl Group {
    /// Panels without a run.
    pub(crate) fn apart(panels: Vec<Panel>) -> Self {
        Self { heading: String::new(), end_ns: 0, panels }
    }
}

#[derive(Template)]
#[template(path = "page.html")]
struct Page<'a> {
    title: &'a str,
    kind: &'a str,
    style: &'a str,
    style_hash: String,
    script: &'a str,
    script_hash: String,
    has_views: bool,
    groups: Vec<Group>,
}

/// Renders a page. `kind` is `run`, `check`, `sweep`, `index`, `review` or `gameday` and becomes a CSS class.
///
/// Shape: one file that loads nothing else. The policy allows its style and script by hash.
pub(crate) fn page(title: &str, kind: &str, groups: Vec<Group>) -> String {
    let for_executives = |panel: &Panel| panel.classes.contains("executive");
    let style = bundle(STYLES, kind);
    let script = bundle(SCRIPTS, kind);
    let page = Page {
        title,
        kind,
        style: &style,
        style_hash: hash(&style),
        script: &script,
        script_hash: hash(&script),
        has_views: groups.iter().any(|group| group.panels.iter().any(for_executives)),
        groups,
    };
    page.render().expect("a template renders into memory")
}

/// The styles of a kind of page, as a file beside it.
///
/// Jenkins serves artifacts with a policy that forbids scripts and inline styles, but allows stylesheets from the same server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stylesheet {
    /// For the report of a run.
    Run,
    /// For the report of a sweep.
    Sweep,
    /// For an index.
    Index,
    /// For a design review.
    Review,
}

impl Stylesheet {
    pub const fn file_name(self) -> &'static str {
        match self {
            Self::Run => "wrack-run.css",
            Self::Sweep => "wrack-sweep.css",
            Self::Index => "wrack-index.css",
            Self::Review => "wrack-review.css",
        }
    }

    pub fn text(self) -> String {
        let kind = match self {
            Self::Run => "run",
            Self::Sweep => "sweep",
            Self::Index => "index",
            Self::Review => "review",
        };
        format!(
            "/* Wrack's styles, for servers that block the copy inside a page. */\n{}",
            bundle(STYLES, kind)
        )
    }

    /// Lets a page load the file where scripts are off. The page keeps its own styles, so it still works alone.
    pub fn link(self, page: &str) -> String {
        let link = format!(
            "<noscript><link rel=\"stylesheet\" href=\"{}\"></noscript>\n<style>",
            self.file_name()
        );
        // Both texts are in the head, where any text of a user is escaped or comes later.
        page.replacen("; script-src ", " 'self'; script-src ", 1).replacen("<style>", &link, 1)
    }
}

/// The assets that this kind of page uses, without indentation and comment lines.
fn bundle(assets: &[Asset], kind: &str) -> String {
    let used = assets.iter().filter(|(kinds, _)| kinds.contains(&kind));
    let lines = used.flat_map(|(_, text)| text.lines()).map(str::trim_start);
    lines
        .filter(|line| !line.is_empty() && !line.starts_with("// "))
        .flat_map(|line| [line, "\n"])
        .collect()
}

/// The SHA-256 hash in base64 of the text between the tags, as Content-Security-Policy expects it.
pub(crate) fn hash(text: &str) -> String {
    base64::engine::general_purpose::STANDARD.encode(sha2::Sha256::digest(text))
}

#[cfg(test)]
mod tests {
    use super::{SCRIPTS, STYLES, hash};

    #[test]
    fn the_hash_is_the_one_that_a_browser_computes() {
        assert_eq!(hash("alert(1)"), "bhHHL3z2vDgxUt0W3dWQOrprscmda2Y5pLsLg4GF+pI=");
    }

    #[test]
    fn style_and_script_end_where_their_tags_do() {
        let style = String::from_iter(STYLES.iter().map(|(_, text)| *text));
        let script = String::from_iter(SCRIPTS.iter().map(|(_, text)| *text));
        assert!(!style.contains("</") && !style.contains("url(http") && !style.contains('\r'));
        assert!(!script.contains("</") && !script.contains("<!--") && !script.contains('\r'));
        for word in ["eval(", "innerHTML", "outerHTML", "document.write", "fetch(", "import("] {
            assert!(!script.contains(word), "{word}");
        }
    }
}
