//! The page of a sweep: its findings, what has changed, and what it never reached. The rest is folded.

pub(crate) mod comparison;
mod figures;
mod findings;
mod objectives;
mod outages;
mod unreached;

use askama::Template;
use wrack_history::Seed;
use wrack_history::sort::OrderBy;

use super::frame::{self, Group};
use super::mark::Mark;
use super::panel::{Audience, Panel};
use crate::plot::rows::px;
use crate::sweep::{Sweep, SweepChange, SweepFinding, SweepGroup};
use crate::text;

const WIDTH: f64 = 1_000.0;
/// Maximum number of cells in a row of a seed map.
const PLACES: u64 = 250;
/// Maximum number of lines below the verdict.
const REMARKS_MAX: usize = 3;
/// Maximum number of rows of coverage for each group, those never reached first.
const COVERAGE_MAX: usize = 300;

#[derive(Template)]
#[template(path = "sweep-head.html")]
struct Head {
    mark: Mark,
    subject: String,
    seeds: String,
    statement: String,
    remarks: Vec<String>,
}

#[derive(Template)]
#[template(path = "sweep-groups.html")]
struct Groups {
    rows: Vec<GroupRow>,
}

struct GroupRow {
    name: String,
    variant: String,
    mark: Mark,
    expected: String,
    found: String,
    bound: String,
    reasons: Vec<String>,
}

#[derive(Template)]
#[template(path = "sweep-map.html")]
struct Map {
    seeds: String,
    maps: Vec<OneMap>,
}

struct OneMap {
    id: String,
    title: String,
    description: String,
    height: usize,
    rows: Vec<MapRow>,
}

struct MapRow {
    name: String,
    y: usize,
    class: &'static str,
    /// Position, width and tooltip.
    cells: Vec<(String, String, String)>,
}

/// Name of a group, situations with the number of seeds that reached them, and the number of omitted rows.
type Covered = (String, Vec<(String, String, Mark)>, usize);

#[derive(Template)]
#[template(path = "sweep-coverage.html")]
struct Coverage {
    groups: Vec<Covered>,
}

#[derive(Template)]
#[template(path = "sweep-errors.html")]
struct Errors {
    /// The name of a group, and its lines.
    groups: Vec<(String, Vec<String>)>,
}

#[derive(Template)]
#[template(path = "sweep-functions.html")]
struct Functions {
    programs: Vec<(String, Vec<[String; 4]>)>,
}

/// The report of a sweep over many seeds as one HTML file.
///
/// Shape and policy: as `html`, with links to the reports of stored results. Bounds: a map has at most 250 cells a row. At most 40
/// seeds are listed for each finding, and at most 300 rows of coverage for each group. Omitted entries are counted.
pub fn page(sweep: &Sweep) -> String {
    let head = sweep.comparison.as_ref().map_or_else(|| head(sweep), comparison::head);
    let title = format!("{}: sweep, {}", head.mark.word, head.seeds);
    let mut panels = vec![Panel::new("verdict", "", Audience::Executive, head)];
    panels.extend(match &sweep.comparison {
        Some(compared) => comparison::panels(sweep, compared),
        None => main_panels(sweep),
    });
    let folded = [errors(sweep), super::stacks::of_sweep(sweep), coverage(sweep), functions(sweep)];
    panels.extend(folded.into_iter().flatten().map(Panel::folded));
    frame::page(&title, "sweep", vec![Group::apart(panels)])
}

/// Those of a sweep that compares nothing.
fn main_panels(sweep: &Sweep) -> Vec<Panel> {
    let panels = [
        findings::panel(sweep),
        objectives::panel(sweep),
        findings::changes(sweep),
        figures::panel(sweep),
        outages::panel(sweep),
        Some(unreached::panel(sweep)),
        Some(groups(sweep).folded()),
        Some(Panel::new("seed-map", "Seed map", Audience::OnCall, map(sweep)).folded()),
    ];
    panels.into_iter().flatten().collect()
}

fn seeds_of(sweep: &Sweep) -> String {
    let most = sweep.groups.iter().map(|group| group.seeds).max().unwrap_or(0);
    format!("{} from {}", text::counted(most, "seeds"), sweep.seeds.start)
}

fn standing(group: &SweepGroup) -> Mark {
    match group.as_expected {
        Some(true) => Mark::good("PASS"),
        None => Mark::doubt("UNKNOWN"),
        Some(false) => Mark::bad("FAIL"),
    }
}

fn head(sweep: &Sweep) -> Head {
    let any = |result| sweep.groups.iter().any(|group| group.as_expected == result);
    let mark = match () {
        () if any(Some(false)) => Mark::bad("FAIL"),
        () if any(None) || sweep.groups.is_empty() => Mark::doubt("UNKNOWN"),
        () => Mark::good("PASS"),
    };
    let subject = match &sweep.groups[..] {
        [group] => group.name(),
        all => format!("{} scenarios and variants", text::count(all.len() as u64)),
    };
    Head {
        mark,
        subject,
        seeds: seeds_of(sweep),
        statement: statement(sweep),
        remarks: remarks(sweep),
    }
}

fn statement(sweep: &Sweep) -> String {
    let runs = text::counted(sweep.groups.iter().map(|group| group.seeds).sum(), "runs");
    let found = match sweep.findings.len() as u64 {
        0 => "No anomalies".into(),
        count => text::counted(count, "distinct findings"),
    };
    let changes = sweep.changes.as_deref().map(tally).unwrap_or_default();
    if let Some(missed) = objectives::missed(sweep).filter(|_| sweep.findings.is_empty()) {
        return format!("{missed} {found} in {runs}.{changes}");
    }
    format!("{found} in {runs}.{changes}{}", objectives::statement(sweep))
}

/// ` Since the baseline: 1 new and 2 gone.`
fn tally(changes: &[SweepChange]) -> String {
    let alike = changes.chunk_by(|one, next| one.status == next.status);
    let counts = Vec::from_iter(alike.map(|all| format!("{} {}", all.len(), all[0].status.word())));
    if counts.is_empty() {
        String::new()
    } else {
        format!(" Since the baseline: {}.", text::list(&counts))
    }
}

/// What the findings do not tell: other reasons for the result, or how sure their absence is.
fn remarks(sweep: &Sweep) -> Vec<String> {
    let remarks = sweep.groups.iter().flat_map(|group| {
        let name = if sweep.groups.len() > 1 { group.name() + ": " } else { String::new() };
        let bound = bound(group).filter(|_| name.is_empty());
        group.reasons.iter().cloned().chain(bound).map(move |words| match name.as_str() {
            "" => text::full_sentence(&words),
            name => format!("{name}{}", text::paragraph(&words)),
        })
    });
    text::first_few(remarks, REMARKS_MAX)
}

fn bound(group: &SweepGroup) -> Option<String> {
    let rate = text::share_rounded_up(group.at_most_per_million?.into());
    Some(format!("the failure rate is at most {rate}, with 95% confidence"))
}

fn groups(sweep: &Sweep) -> Panel {
    let rows = sweep.groups.iter().map(|group| GroupRow {
        name: text::label(&group.scenario),
        variant: text::label(&group.variant),
        mark: standing(group),
        expected: text::shown(&text::label(&group.expected)),
        found: format!("{} of {}", text::count(group.found), text::counted(group.seeds, "seeds")),
        bound: bound(group).unwrap_or_default(),
        reasons: group.reasons.iter().take(20).map(|reason| text::paragraph(reason)).collect(),
    });
    let good = sweep.groups.iter().filter(|group| group.as_expected == Some(true)).count();
    Panel::new(
        "groups",
        "Scenarios and variants",
        Audience::OnCall,
        Groups { rows: rows.collect() },
    )
    .counted(format!("{good} of {} passed", sweep.groups.len()))
}

fn map(sweep: &Sweep) -> Map {
    let maps = sweep.groups.iter().enumerate().map(|(number, group)| one_map(sweep, number, group));
    Map { seeds: seeds_of(sweep), maps: maps.collect() }
}

fn one_map(sweep: &Sweep, number: usize, group: &SweepGroup) -> OneMap {
    const ROW: usize = 22;
    let span = Span { start: sweep.seeds.start, count: span(sweep, group) };
    let mut rows: Vec<(String, &'static str, &[Seed])> = Vec::new();
    rows.push(("failed".into(), "seed-bad", &group.failures));
    rows.push(("unknown".into(), "seed-doubt", &group.unknown));
    let is_its =
        |one: &SweepFinding| one.scenario == group.scenario && one.variant == group.variant;
    for (number, finding) in (1..).zip(&sweep.findings).filter(|(_, one)| is_its(one)) {
        let class = if finding.expected { "seed-wanted" } else { "seed-bad" };
        rows.push((format!("{number}. {}", finding.title), class, &finding.seeds));
    }
    rows.retain(|(_, _, seeds)| !seeds.is_empty());
    let described: Vec<String> = rows
        .iter()
        .map(|(name, _, seeds)| format!("{name} in {}", text::counted(seeds.len() as u64, "seeds")))
        .collect();
    let description = match described.is_empty() {
        true => "Every seed has the expected result.".into(),
        false => format!("{}.", text::list(&described)),
    };
    OneMap {
        id: format!("map-{}", number + 1),
        title: group.name(),
        description,
        height: rows.len().max(1) * ROW + 4,
        rows: (0..)
            .zip(rows)
            .map(|(place, (name, class, seeds))| MapRow {
                name: text::clip(&name, 30),
                y: place * ROW + 2,
                class,
                cells: span.cells(seeds),
            })
            .collect(),
    }
}

/// The number of seeds that the map of a group covers.
fn span(sweep: &Sweep, group: &SweepGroup) -> u64 {
    let seeds = group.failures.iter().chain(&group.unknown);
    let last = seeds.map(|seed| seed.first).max().unwrap_or(0);
    let whole = sweep.seeds.end.saturating_sub(sweep.seeds.start);
    let seen = group.seeds.max(last.saturating_sub(sweep.seeds.start) + 1);
    // A sweep with a time limit may have an open end of seeds.
    if whole <= seen.saturating_mul(64) { whole.max(1) } else { seen.max(1) }
}

struct Span {
    start: u64,
    count: u64,
}

impl Span {
    /// Cells of the map that contain seeds, each with a tooltip.
    fn cells(&self, seeds: &[Seed]) -> Vec<(String, String, String)> {
        let places = self.count.min(PLACES);
        let width = WIDTH / places as f64;
        let mut cells = std::collections::BTreeMap::<u64, (&Seed, u64)>::new();
        for seed in seeds {
            let offset = seed.first.saturating_sub(self.start).min(self.count - 1);
            let place = (u128::from(offset) * u128::from(places) / u128::from(self.count)) as u64;
            cells.entry(place).or_insert((seed, 0)).1 += 1;
        }
        let cell = |(place, (first, count)): (u64, (&Seed, u64))| {
            let words = match count {
                1 => format!("seed {first}"),
                more => format!("{more} seeds from {first}"),
            };
            (px(place as f64 * width), px(width.max(1.5)), words)
        };
        cells.into_iter().map(cell).collect()
    }
}

fn errors(sweep: &Sweep) -> Option<Panel> {
    let group = |group: &SweepGroup| {
        (text::label(&group.scenario), text::first_few(group.errors.clone(), COVERAGE_MAX))
    };
    let groups =
        Vec::from_iter(sweep.groups.iter().filter(|one| !one.errors.is_empty()).map(group));
    (!groups.is_empty())
        .then(|| Panel::new("errors", "Errors", Audience::OnCall, Errors { groups }))
}

fn functions(sweep: &Sweep) -> Option<Panel> {
    let functions = Functions { programs: sweep.functions.clone() };
    (!sweep.functions.is_empty())
        .then(|| Panel::new("code", "Code that was not tested", Audience::OnCall, functions))
}

fn coverage(sweep: &Sweep) -> Option<Panel> {
    let covered = sweep.groups.iter().filter(|group| !group.coverage.is_empty());
    let group = |group: &SweepGroup| {
        let mut all: Vec<(&str, u64)> =
            group.coverage.iter().map(|(name, seeds)| (name.as_str(), *seeds)).collect();
        all.order_by(|(name, seeds)| (*seeds, *name));
        let left_out = all.len().saturating_sub(COVERAGE_MAX);
        let row = |(name, seeds): (&str, u64)| {
            let mark = if seeds == 0 { Mark::doubt("never") } else { Mark::good("reached") };
            (text::clip(name, 120), text::count(seeds), mark)
        };
        (group.name(), all.into_iter().take(COVERAGE_MAX).map(row).collect(), left_out)
    };
    let groups: Vec<_> = covered.map(group).collect();
    let of = sweep.groups.iter().flat_map(|group| group.coverage.values());
    let never = of.clone().filter(|seeds| **seeds == 0).count();
    let count =
        format!("{never} of {} never reached", text::counted(of.count() as u64, "situations"));
    if groups.is_empty() {
        return None;
    }
    Some(Panel::new("coverage", "Coverage", Audience::OnCall, Coverage { groups }).counted(count))
}
