//! The kinds of output files, and how each is recognised by its first bytes.
//!
//! The content decides, not a name or a list of written files. So the files of earlier releases are recognised, and so are
//! files that were copied, committed or restored from a CI cache.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

use super::checksum;

/// The number of bytes that are read to recognise a file.
const HEAD_BYTES: u64 = 16 * 1024;

/// What an output file contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Any of Wrack's HTML pages.
    Page,
    /// The styles of the pages in a folder.
    Stylesheet,
    Result,
    History,
    Picture,
    /// The log of a member. It can contain anything, so it is only written to the folder `members` of a result.
    Log,
    /// The summary of `run`, `sweep` or `merge`.
    Summary,
    SweepPlan,
    SweepRuns,
    SweepFindings,
    Figures,
    Coverage,
    Functions,
    GameDay,
    /// A design review as JSON and as Markdown, and its journal.
    Review,
    ReviewSummary,
    ReviewRuns,
    /// The state of `wrack play`.
    #[cfg(feature = "play")]
    Session,
    Baseline,
    Gate,
    Junit,
    Sarif,
    Annotations,
    JobSummary,
    CodeQuality,
    Certificate,
    /// A generated scenario that nobody has edited.
    Scenario,
    /// An export in any format, so that a script can reuse one file for several formats.
    Export,
    /// A chart as SVG or PNG.
    Chart,
    /// A file that replaces nothing, such as a new scenario.
    New,
}

impl Kind {
    /// Whether a regular file is of this kind.
    pub(super) fn describes(self, path: &Path) -> io::Result<bool> {
        if self == Self::Scenario {
            return Ok(checksum::is_intact(&String::from_utf8_lossy(&fs::read(path)?)));
        }
        let mut head = Vec::new();
        File::open(path)?.take(HEAD_BYTES).read_to_end(&mut head)?;
        // Formatters and Git change white space.
        head.retain(|byte| !byte.is_ascii_whitespace());
        Ok(self.matches(String::from_utf8_lossy(&head).trim_start_matches('\u{feff}')))
    }

    fn matches(self, head: &str) -> bool {
        let starts = |start: &str| head.starts_with(start);
        let has = |part: &str| head.contains(part);
        let has_keys =
            |keys: &[&str]| starts("{") && keys.iter().all(|key| has(&format!("\"{key}\":")));
        match self {
            Self::Page => {
                starts("<!DOCTYPEhtml><htmllang=\"en\"><head>")
                    && has("default-src'none';style-src'sha256-")
                    && has("--ink:")
            }
            Self::Stylesheet => starts("/*Wrack'sstyles,"),
            Self::Result => has_keys(&["wrack_version", "scenario", "scenario_hash"]),
            Self::History => starts(r#"{"format":"wrack-history""#),
            Self::Picture => starts(r#"{"series":["#),
            Self::Log => true,
            Self::Summary => has_keys(&["scenario", "variant", "as_expected"]),
            Self::SweepPlan => has_keys(&["wrack_version", "engine", "groups"]),
            Self::SweepRuns => has_keys(&["group", "seed", "verdict"]),
            Self::SweepFindings => has_keys(&["scenario", "variant", "seed", "codes"]),
            Self::Figures => has("scenario,variant,metric,seeds,"),
            Self::Coverage => starts("TN:SF:"),
            Self::Functions => has_keys(&["rule", "functions"]),
            Self::Review => has_keys(&["wrack_version", "architecture", "failure_ns"]),
            Self::ReviewSummary => starts("##wrackreview"),
            Self::ReviewRuns => starts(r#"{"review_job":"#),
            Self::GameDay => has_keys(&["wrack_version", "playlist"]),
            #[cfg(feature = "play")]
            Self::Session => starts(r#"{"format":"wrack-session-"#),
            Self::Baseline => {
                has_keys(&["format", "groups"])
                    && (has(r#""findings":{"#) || has(r#""groups":[]"#) && has("wrack_version"))
            }
            Self::Gate => has_keys(&["wrack_version", "level", "findings"]),
            Self::Junit => has("<testsuitesname=\"wrackgate\""),
            Self::Sarif => starts("{") && has("sarif-"),
            Self::Annotations => starts("::") && (has("title=wrackgate::") || has("%0Areplay:")),
            Self::JobSummary => starts("##wrackgate"),
            Self::CodeQuality => head == "[]" || is_code_quality(head),
            Self::Certificate => starts("{") && has(r#""format":"wrack-certificate-"#),
            Self::Export => {
                let is_openmetrics = starts("#TYPEwrack_");
                let is_otlp = has_keys(&["resourceSpans"]) && has("\"wrack.scenario\"");
                let is_grafana = has_keys(&["panels"]) && has("wrack_verdict{");
                // Users write the annotation in their own files, too, but they do not query Wrack's series.
                let is_openslo =
                    starts("---apiVersion:openslo/") && has("wrack-metric:") && has("wrack_");
                let is_csv = starts("operation,process,session,key,function,");
                // The first track has the number 1, and is named after the scenario and the seed.
                let is_perfetto = has("\x08\x01\x12") && has(",seed");
                let is_markdown = starts("<!--wrackexport-->") || starts("#Post-mortem:");
                is_markdown
                    || is_openmetrics
                    || is_otlp
                    || is_grafana
                    || is_openslo
                    || is_csv
                    || is_perfetto
            }
            Self::Chart => has("wrackchart"),
            Self::Scenario | Self::New => false,
        }
    }

    /// Completes "this file is not …".
    pub(super) fn noun(self) -> &'static str {
        match self {
            Self::Page => "a Wrack report",
            Self::Stylesheet => "a Wrack stylesheet",
            Self::Result | Self::History | Self::Picture | Self::Log => "part of a Wrack result",
            Self::Summary => "a Wrack summary",
            Self::SweepPlan
            | Self::SweepRuns
            | Self::SweepFindings
            | Self::Figures
            | Self::Coverage
            | Self::Functions => "part of a Wrack sweep",
            Self::Review | Self::ReviewSummary | Self::ReviewRuns => "part of a Wrack review",
            Self::GameDay => "the result of a game day",
            #[cfg(feature = "play")]
            Self::Session => "a session of `wrack play`",
            Self::Baseline => "a baseline",
            Self::Gate
            | Self::Junit
            | Self::Sarif
            | Self::Annotations
            | Self::JobSummary
            | Self::CodeQuality => "a report from Wrack's gate",
            Self::Certificate => "a Wrack certificate",
            Self::Scenario => "an unedited scenario that Wrack generated",
            Self::Export => "a Wrack export",
            Self::Chart => "a Wrack chart",
            Self::New => "an output of this command",
        }
    }
}

/// Other tools write the same format. Their fingerprints are hashes; Wrack's read `scenario variant: finding 1`.
fn is_code_quality(head: &str) -> bool {
    let Some((_, rest)) = head.split_once(r#""fingerprint":""#) else { return false };
    let fingerprint = rest.split("\",").next().unwrap_or_default();
    head.starts_with(r#"[{"description":"#) && fingerprint.contains(':')
}
