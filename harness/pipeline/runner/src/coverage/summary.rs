//! What a sweep says about functions: as data, as lines, and as tables.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::Serialize;
use wrack_plain_text::text::{clip, count, counted, first_few, list};

use super::parts::{Part, Parts};
use super::{CoverageTally, Listing, Program};

const NAME_CHARS_MAX: usize = 60;
/// In a terminal: the most programs, the most parts of each kind, and the most functions of a part.
const PROGRAMS_SHOWN: usize = 3;
const PARTS_SHOWN: usize = 5;
const NAMES_SHOWN: usize = 3;

/// How much of each program the runs of a sweep have entered.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Summary {
    /// The one with the most entered functions first.
    programs: Vec<OfProgram>,
    /// Reasons, each with the names of the programs that were not measured for it.
    unmeasured: BTreeMap<String, Vec<String>>,
}

#[derive(Clone, Debug, Serialize)]
struct OfProgram {
    name: String,
    /// What counts as its own code, unless all does; `None` without its listing.
    own_code: Option<String>,
    functions: usize,
    entered: usize,
    #[serde(flatten)]
    parts: Parts,
}

impl Summary {
    /// `listings` has those of the programs by their ids, as far as they are known.
    pub fn new(tally: &CoverageTally, listings: &BTreeMap<u32, Listing>) -> Self {
        let programs = tally.programs.iter().map(|(id, it)| OfProgram::new(it, listings.get(id)));
        let mut summary = Self { programs: programs.collect(), ..Self::default() };
        summary.programs.sort_by_key(|program| Reverse(program.entered));
        for (why, name) in &tally.unmeasured {
            summary.unmeasured.entry(why.clone()).or_default().push(name.clone());
        }
        summary
    }

    /// Whether no run has tried to measure functions.
    pub fn is_empty(&self) -> bool {
        self.programs.is_empty() && self.unmeasured.is_empty()
    }

    /// For a terminal. With the functions that no run entered, the first program gets the most lines.
    pub fn lines(&self, with_gaps: bool) -> Vec<String> {
        let mut lines = Vec::new();
        for (place, program) in self.programs.iter().take(PROGRAMS_SHOWN).enumerate() {
            lines.push(program.heading());
            let gaps = program.gaps().take(if place == 0 { usize::MAX } else { 1 });
            lines.extend(gaps.filter(|_| with_gaps).map(|line| format!("  {line}")));
        }
        let others = Vec::from_iter(self.programs.iter().skip(PROGRAMS_SHOWN).map(|it| &it.name));
        lines.extend(
            (!others.is_empty()).then(|| format!("also measured: {}", few(others, PARTS_SHOWN))),
        );
        lines.into_iter().chain(self.omissions(NAMES_SHOWN)).collect()
    }

    /// For a page: headings, each with a row for each part. That has its name, its entered functions,
    /// the size of the others, and the largest of those.
    pub fn tables(&self) -> Vec<(String, Vec<[String; 4]>)> {
        let row = |part: &Part| {
            let size = format!("{:.1} kB", part.bytes_never_entered as f64 / 1_000.0);
            [part.name.clone(), share(part), size, never_entered(part, usize::MAX)]
        };
        let table = |program: &OfProgram| {
            let Parts { partly_entered, untested_packages, untested_files } = &program.parts;
            let parts = [partly_entered, untested_packages, untested_files].into_iter().flatten();
            (program.heading(), parts.map(row).collect())
        };
        let omissions = self.omissions(usize::MAX).map(|line| (line, Vec::new()));
        self.programs.iter().map(table).chain(omissions).collect()
    }

    fn omissions(&self, most: usize) -> Option<String> {
        let reason =
            |(why, names): (&String, &Vec<String>)| format!("{} ({why})", few(names, most));
        let reasons = Vec::from_iter(self.unmeasured.iter().map(reason)).join("; ");
        let start = match self.programs.is_empty() {
            true => "which code was tested is unknown, because no functions were measured",
            false => "not measured",
        };
        (!reasons.is_empty()).then(|| format!("{start}: {reasons}"))
    }
}

impl OfProgram {
    fn new(program: &Program, listing: Option<&Listing>) -> Self {
        let functions =
            listing.iter().flat_map(|it| &it.functions).zip(program.runs.iter().copied());
        Self {
            name: few(&program.names, NAMES_SHOWN),
            own_code: listing.map(|listing| listing.rule.clone()),
            functions: program.runs.len(),
            entered: program.runs.iter().filter(|runs| **runs > 0).count(),
            parts: Parts::new(&Vec::from_iter(functions)),
        }
    }

    fn heading(&self) -> String {
        let (entered, all) =
            (count(self.entered as u64), counted(self.functions as u64, "functions"));
        let share = 100 * self.entered / self.functions.max(1);
        let rule = match self.own_code.as_deref() {
            Some("") => String::new(),
            Some(rule) => format!("; {}", clip(rule, 200)),
            None => "; their names are unknown, because its file has changed or is gone".into(),
        };
        format!("{}: runs entered {entered} of {all} ({share} %{rule})", name(&self.name))
    }

    fn gaps(&self) -> impl Iterator<Item = String> {
        let Parts { partly_entered, untested_packages, untested_files } = &self.parts;
        let partly = partly_entered.iter().take(PARTS_SHOWN).map(|part| {
            format!("never entered in {}: {}", name(&part.name), never_entered(part, NAMES_SHOWN))
        });
        let untested = [untested_packages, untested_files].map(|parts| {
            let one = |part: &Part| format!("{} ({})", name(&part.name), share(part));
            let names = Vec::from_iter(parts.iter().take(PARTS_SHOWN).map(one)).join(", ");
            (!names.is_empty()).then(|| format!("hardly entered: {names}"))
        });
        partly.chain(untested.into_iter().flatten())
    }
}

fn share(part: &Part) -> String {
    format!("{} of {}", count(part.entered as u64), count(part.functions as u64))
}

fn never_entered(part: &Part, most: usize) -> String {
    let mut names = Vec::from_iter(part.largest_never_entered.iter().take(most).map(|it| name(it)));
    let more = part.functions - part.entered - names.len();
    names.extend((more > 0).then(|| format!("{} more", count(more as u64))));
    list(&names)
}

fn few<'a>(names: impl IntoIterator<Item = &'a String>, most: usize) -> String {
    list(&first_few(names.into_iter().map(|it| name(it)), most))
}

fn name(text: &str) -> String {
    clip(text, NAME_CHARS_MAX)
}
