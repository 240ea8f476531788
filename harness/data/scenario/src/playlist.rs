//! A game day: several scenarios that a team runs together, as a separate TOML file.
//!
//! A playlist contains the roles of the team, the first checks, the scenarios in order, the
//! expected signals, and the conditions that end the day early. It is read as strictly as a
//! scenario, and the scenarios that it names are read, too.
//! `docs/reference/game-day-file.md` describes the format.

mod cause;
mod exercise;
mod remedies;

use std::ops::Range;

pub use cause::{Cause, FailureKind};
pub use exercise::{Change, Exercise, OfferedAction};
pub use remedies::Remedy;
use toml::de::DeTable;
use wrack_history::catalogue::Catalogue;
use wrack_history::{SmolStr, gameday::Sign, metric, shell};

use crate::diagnostic::Diagnostics;
use crate::fields::{Fields, Item};
use crate::objective::{ERROR_BUDGET, metric_of};
use crate::parse_error::ParseError;
use crate::policy;
use crate::reader::{File, read_file};
use crate::scenario::{Expectation, Scenario};
use crate::suggestion::position;
use crate::{reader, value};

/// The JSON Schema (draft 2020-12) of a playlist.
///
/// It accepts every file that [`read_playlist`] accepts; it does not restrict names.
pub const PLAYLIST_SCHEMA: &str = include_str!("playlist.schema.json");

/// The maximum number of steps, and of checks.
const LIST_MAX: usize = 100;
/// The maximum number of seeds of a step; `wrack sweep` runs more.
const SEEDS_MAX: u64 = 10_000;

/// A game day, read and validated.
#[derive(Clone, Debug)]
pub struct Playlist {
    /// `<folder>/<name>`, from the last two parts of the path without `.toml`.
    pub name: String,
    /// The path of the file, as the caller gave it.
    pub path: String,
    /// A digest of the file and of its scenarios, 16 hexadecimal digits.
    pub hash: String,
    /// The title, one line.
    pub title: String,
    /// What the team wants to learn.
    pub objective: String,
    pub roles: Vec<Role>,
    /// What must hold before the first fault is injected.
    pub checks: Vec<Check>,
    /// The scenarios to run, in order.
    pub steps: Vec<Step>,
    /// The conditions that end the day early.
    pub stops: Vec<Stop>,
    /// The stages of the runbook that the file has, each with its instructions.
    pub runbook: Vec<(&'static str, Vec<String>)>,
}

/// The stages of a runbook, in their order.
const STAGES: [&str; 4] = ["triage", "containment", "diagnosis", "recovery"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Role {
    /// `facilitator`, `on call` …
    pub name: String,
    /// What the person with this role does.
    pub task: String,
    /// The name of the person; empty if it is filled in by hand.
    pub person: String,
}

/// A scenario with a variant and seeds.
#[derive(Clone, Debug)]
pub struct Plan {
    pub scenario: Scenario,
    pub variant: Expectation,
    pub seeds: Range<u64>,
}

/// A condition that must hold before the first fault is injected.
#[derive(Clone, Debug)]
pub struct Check {
    pub title: String,
    /// The run that must be as expected; `None` if the team checks the condition.
    pub plan: Option<Plan>,
}

/// One step of the day.
#[derive(Clone, Debug)]
pub struct Step {
    pub title: String,
    /// The runs.
    pub plan: Plan,
    /// Whether only the facilitator has the answer. Otherwise a click in the briefing reveals it.
    pub hidden: bool,
    /// A question for the team before it sees the results.
    pub question: String,
    /// The signals that the team should see.
    pub signals: Vec<Signal>,
    /// What the team can choose to do about the incident.
    pub remedies: Vec<Remedy>,
    /// Its answer, and how `wrack play` runs it.
    pub exercise: Exercise,
}

/// A signal that the team should see.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signal {
    pub sign: Sign,
    /// For alerts: the maximum time from the first fault to the alert, in nanoseconds.
    pub within_ns: Option<u64>,
}

impl Signal {
    /// Whether it announces a miss of the objective with this name. Alerts, the error budget and the availability
    /// count the same failures, so each announces the others.
    pub fn allows_miss(&self, objective: &str) -> bool {
        let counts_failures = |name| [ERROR_BUDGET, "availability"].contains(&metric_of(name));
        match &self.sign {
            Sign::Slo(name) if metric_of(name) != metric_of(objective) => {
                counts_failures(name) && counts_failures(objective)
            }
            Sign::Slo(name) => name == objective || name == metric_of(objective),
            Sign::Alert(_) => counts_failures(objective),
            _ => false,
        }
    }
}

/// A condition that ends the day early.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stop {
    pub sign: Sign,
    /// The reason; empty if the file does not give one.
    pub because: String,
}

/// Whether a TOML file is a playlist rather than a scenario.
pub fn is_playlist(text: &str) -> bool {
    let (document, _) = DeTable::parse_recoverable(text);
    let has = |key| document.get_ref().contains_key(key);
    (has("step") || has("objective")) && !has("design") && !has("workload")
}

/// Reads the playlist `text` at `path`. `open` returns the scenario at a path in the playlist, as the
/// alternative of a name if it gets one, or the reason why it cannot be read.
///
/// Errors: all mistakes of the file, each with its position.
pub fn read_playlist(
    path: &str,
    text: &str,
    catalogue: &Catalogue,
    open: impl Fn(&str, Option<&str>) -> Result<Scenario, String>,
) -> Result<Playlist, Diagnostics> {
    let reading = Reading { catalogue, open: &open };
    let File { content: playlist, source, .. } =
        read_file(path, text, |root| Some(reading.playlist(root, path)))?;
    let plans = playlist.checks.iter().filter_map(|check| check.plan.as_ref());
    let mut hasher = blake3::Hasher::new();
    hasher.update(source.as_bytes());
    for plan in plans.chain(playlist.steps.iter().map(|step| &step.plan)) {
        hasher.update(plan.scenario.hash.as_bytes());
    }
    Ok(Playlist { hash: hasher.finalize().to_hex()[..16].into(), ..playlist })
}

/// Reports a list that is too long, and truncates it.
fn limited(list: Vec<Fields<'_>>) -> impl Iterator<Item = Fields<'_>> {
    if let Some(one) = list.get(LIST_MAX) {
        let title = format!("this list has more than {LIST_MAX} entries");
        one.report(ParseError::new(one.span.clone(), title, "the first one above the limit"));
    }
    list.into_iter().take(LIST_MAX)
}

fn runbook(mut fields: Fields) -> Vec<(&'static str, Vec<String>)> {
    let instructions = |item: &Item| value::list(item, "a list of texts", value::words);
    let stages =
        STAGES.into_iter().filter_map(|stage| Some((stage, fields.read(stage, instructions)?)));
    let stages = stages.collect();
    fields.finish();
    stages
}

fn role(mut fields: Fields) -> Option<Role> {
    let name = fields.read_required("name", value::words);
    let task = fields.read_required("task", value::words);
    let person = fields.read("person", value::words).unwrap_or_default();
    fields.finish();
    Some(Role { name: name?, task: task?, person })
}

type Open<'a> = dyn Fn(&str, Option<&str>) -> Result<Scenario, String> + 'a;

struct Reading<'a> {
    catalogue: &'a Catalogue,
    open: &'a Open<'a>,
}

impl Reading<'_> {
    /// The playlist, without its hash.
    fn playlist(&self, mut root: Fields, path: &str) -> Playlist {
        let title = root.read_required("title", value::title).unwrap_or_default();
        let objective = root.read_required("objective", value::words).unwrap_or_default();
        let roles = root.list("role").into_iter().filter_map(role).collect();
        let checks = limited(root.list("check")).filter_map(|one| self.check(one)).collect();
        root.need("step");
        let steps: Vec<Step> =
            limited(root.list("step")).filter_map(|one| self.step(one)).collect();
        let stops =
            root.list("stop").into_iter().filter_map(|one| self.stop(one, &steps)).collect();
        let runbook = runbook(root.section("runbook"));
        root.finish();
        let (name, path, hash) = (reader::name_of(path), path.into(), String::new());
        Playlist { name, path, hash, title, objective, roles, checks, steps, stops, runbook }
    }

    fn check(&self, mut fields: Fields) -> Option<Check> {
        let title = fields.read_required("title", value::title);
        let wanted = fields.get("scenario").is_some();
        let plan = if wanted { self.plan(&mut fields) } else { None };
        fields.finish();
        (plan.is_some() || !wanted).then_some(Check { title: title?, plan })
    }

    fn step(&self, mut fields: Fields) -> Option<Step> {
        let title = fields.read("title", value::title);
        let plan = self.plan(&mut fields);
        let hidden = fields.read("hidden", value::flag).unwrap_or(false);
        let question = fields.read("question", value::words).unwrap_or_default();
        let signals = fields.list("signal").into_iter();
        let scenario = plan.as_ref().map(|plan| &plan.scenario);
        let signals = signals.filter_map(|one| self.signal(one, scenario)).collect();
        let remedies = self.remedies(&mut fields, plan.as_ref()).unwrap_or_default();
        let exercise = exercise::read(&mut fields, plan.as_ref(), self.catalogue);
        fields.finish();
        let plan = plan?;
        let title = title.unwrap_or_else(|| plan.scenario.title.clone());
        Some(Step { title, plan, hidden, question, signals, remedies, exercise })
    }

    fn remedies(&self, fields: &mut Fields, plan: Option<&Plan>) -> Option<Vec<Remedy>> {
        let item = fields.get("remedies")?;
        let file = value::words(fields.get("scenario")?).ok()?;
        fields.accept(remedies::read(item, plan?, |name| (self.open)(&file, Some(name))))
    }

    fn plan(&self, fields: &mut Fields) -> Option<Plan> {
        let scenario = fields.read_required("scenario", |item| {
            (self.open)(&value::words(item)?, None)
                .map_err(|why| ParseError::new(item.span(), why, "cannot be run"))
        });
        let seeds = fields.read("seeds", policy::seeds).unwrap_or(0..1);
        if seeds.end - seeds.start > SEEDS_MAX {
            let title = format!("a step runs at most {SEEDS_MAX} seeds");
            let mistake = ParseError::new(fields.place_of("seeds"), title, "too many");
            fields.report(mistake.help(shell::named("use `wrack sweep` to run more seeds")));
        }
        let variant = fields.get("variant");
        let scenario = scenario?;
        let name = match variant {
            Some(item) => fields.keep("variant", value::name(item))?,
            None => scenario.variant_for("reference").into(),
        };
        let names: Vec<_> = scenario.variants.iter().map(|one| one.variant.as_str()).collect();
        let what = format!("variant of `{}`", scenario.name);
        let found = fields.accept(position(&what, &name, fields.place_of("variant"), &names))?;
        Some(Plan {
            variant: scenario.variants[found].clone(),
            seeds: scenario.seeds(seeds),
            scenario,
        })
    }

    fn signal(&self, mut fields: Fields, scenario: Option<&Scenario>) -> Option<Signal> {
        let sign = self.sign(&mut fields, &["anomaly", "slo", "alert", "people"], scenario);
        let within = fields.get("within");
        let within_ns = within.and_then(|item| fields.keep("within", value::duration(item)));
        if let (Some(item), Some(sign)) = (within, &sign)
            && !matches!(sign, Sign::Alert(_))
        {
            let title = "`within` is only valid for an `alert`";
            fields.report(ParseError::new(item.span(), title, "remove it"));
        }
        fields.finish();
        Some(Signal { sign: sign?, within_ns })
    }

    fn stop(&self, mut fields: Fields, steps: &[Step]) -> Option<Stop> {
        let kinds = &["anomaly", "slo", "alert", "standing", "people"];
        let sign = self.sign(&mut fields, kinds, None);
        let because = fields.read("because", value::words).unwrap_or_default();
        let scenarios = || steps.iter().map(|step| &step.plan.scenario);
        let possible = match &sign {
            Some(Sign::Slo(name)) => {
                scenarios().any(|one| declared(one).contains(&name.to_string()))
            }
            Some(Sign::Alert(_)) => scenarios().any(|scenario| scenario.alert.is_some()),
            _ => true,
        };
        if !possible && !steps.is_empty() {
            let title = "no step has the objective or alert of this condition";
            fields.report(ParseError::new(fields.span.clone(), title, "can never match"));
        }
        fields.finish();
        Some(Stop { sign: sign?, because })
    }

    /// Reads what a signal or a stop condition refers to, and checks it against the scenario.
    fn sign(
        &self,
        fields: &mut Fields,
        kinds: &'static [&'static str],
        scenario: Option<&Scenario>,
    ) -> Option<Sign> {
        let (kind, item) = fields.one_of(kinds)?;
        let choice = |names| fields.keep(kind, value::choice(item, names));
        match kind {
            "people" => fields.keep(kind, value::words(item)).map(Sign::People),
            "standing" => choice(&["not-as-expected", "unknown"]).map(Sign::Standing),
            "anomaly" => fields
                .accept(value::guarantee(item, self.catalogue, (kind, &[])))
                .map(Sign::Anomaly),
            "alert" => {
                let name = choice(&["page", "ticket"])?;
                fields.accept(alerting(item, scenario)).map(|()| Sign::Alert(name))
            }
            "slo" => {
                let name: SmolStr = metric::by_name(&fields.keep(kind, value::name(item))?).into();
                let (what, known) = self.objectives(scenario);
                let known = Vec::from_iter(known.iter().map(String::as_str));
                fields.accept(position(&what, &name, item.span(), &known)).map(|_| Sign::Slo(name))
            }
            _ => unreachable!("a sign has one of these keys"),
        }
    }

    /// The objectives that a sign can name, and what a message calls them.
    fn objectives(&self, scenario: Option<&Scenario>) -> (String, Vec<String>) {
        let all = self.catalogue.metrics.iter().map(|info| info.name).chain([ERROR_BUDGET]);
        match scenario {
            Some(scenario) => (format!("objective of `{}`", scenario.name), declared(scenario)),
            None => ("objective".into(), all.map(String::from).collect()),
        }
    }
}

/// The names and the metrics of the objectives of a scenario.
fn declared(scenario: &Scenario) -> Vec<String> {
    let mut names = scenario.objective_names();
    names.extend(Vec::from_iter(names.iter().map(|name| metric_of(name).to_owned())));
    names.sort();
    names.dedup();
    names
}

fn alerting(item: &Item, scenario: Option<&Scenario>) -> Result<(), ParseError> {
    match scenario {
        Some(scenario) if scenario.alert.is_none() => {
            let title = format!("`{}` has no `[alert]` section", scenario.name);
            let mistake = ParseError::new(item.span(), title, "a signal needs it");
            Err(mistake.help("add an `[alert]` section with an `objective` to the scenario"))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::gameday::Sign;

    use super::{PLAYLIST_SCHEMA, Playlist, is_playlist, read_playlist};
    use crate::diagnostic::Diagnostics;
    use crate::testing::{catalogue, schema_accepts, whole};

    const WHOLE: &str = r#"title = "Leaders go away"
objective = "We notice within a minute."
[[role]]
name = "facilitator"
task = "Starts each step."
person = { secret = "rosebud" }
[[check]]
title = "The whole team is on the call"
[[check]]
title = "Nothing is broken yet"
scenario = "calm.toml"
[[step]]
title = "The leader is cut off"
scenario = "calm.toml"
variant = "stale_local_read"
seeds = "0..3"
hidden = true
question = "What do you look at first?"
[[step.signal]]
anomaly = "LIN"
[[step.signal]]
alert = "page"
within = "30s"
[[step.signal]]
slo = "availability"
[[step.signal]]
people = "The team notices that reads are stale."
[[stop]]
standing = "not-as-expected"
because = "then we look at that instead"
[[stop]]
people = "A customer calls."
"#;

    const CALM: &str = "[variants.reference]\nexpect = \"valid\"\n[variants.stale_local_read]\nexpect = \"LIN\"\n[[slo]]\nmetric = \"availability\"\nat_least = \"99%\"\n[alert]\nobjective = \"99%\"";

    fn read(text: &str) -> Result<Playlist, Diagnostics> {
        read_playlist("gamedays/a.toml", text, &catalogue(), |path, _| match path {
            "calm.toml" => Ok(crate::read("raft/calm.toml", &whole(CALM), &catalogue()).unwrap()),
            "plain.toml" => Ok(crate::read("raft/plain.toml", &whole(""), &catalogue()).unwrap()),
            other => Err(format!("{other}: no such file")),
        })
    }

    /// Checks that the whole playlist with one text replaced has one mistake, in this line.
    #[track_caller]
    fn check(from: &str, to: &str, line: usize, words: &str, schema_sees: bool) {
        assert!(WHOLE.contains(from), "{from}");
        let text = WHOLE.replacen(from, to, 1);
        let diagnostics = read(&text).unwrap_err();
        let [one] = diagnostics.list() else { panic!("not one mistake:\n{diagnostics}") };
        assert_eq!(one.line, line, "{diagnostics}");
        assert!(diagnostics.to_string().contains(words), "{diagnostics}");
        assert_eq!(schema_accepts(PLAYLIST_SCHEMA, &text), !schema_sees, "{text}");
    }

    #[test]
    fn a_whole_playlist_is_read() {
        let playlist = read(WHOLE).unwrap_or_else(|wrong| panic!("{wrong}"));
        assert_eq!(playlist.name, "gamedays/a");
        assert_eq!(playlist.roles[0].person, "secret-1");
        assert_eq!(playlist.checks.len(), 2);
        assert!(playlist.checks[0].plan.is_none() && playlist.checks[1].plan.is_some());
        let step = &playlist.steps[0];
        assert_eq!(
            (step.plan.variant.variant.as_str(), step.plan.seeds.clone()),
            ("stale_local_read", 0..3)
        );
        assert!(step.hidden);
        assert_eq!(step.signals[0].sign, Sign::Anomaly("LIN".into()));
        assert_eq!(step.signals[1].within_ns, Some(30_000_000_000));
        assert_eq!(playlist.stops[0].sign, Sign::Standing("not-as-expected".into()));
        assert!(schema_accepts(PLAYLIST_SCHEMA, WHOLE) && is_playlist(WHOLE));
        assert!(!is_playlist(&whole("")));
        assert_ne!(read(&WHOLE.replace("0..3", "0..4")).unwrap().hash, playlist.hash);
    }

    #[test]
    fn a_mistake_is_located_and_says_what_to_write() {
        check(
            "objective = \"We notice within a minute.\"\n",
            "",
            1,
            "missing key `objective`",
            true,
        );
        check("task = \"Starts each step.\"\n", "", 3, "missing key `task`", true);
        check("calm.toml\"\n[[step]]", "clam.toml\"\n[[step]]", 11, "no such file", false);
        check("stale_local_read", "stale_read", 15, "did you mean `stale_local_read`", false);
        check("0..3", "3..0", 16, "expected A..B with A < B", false);
        check("0..3", "0..99999", 16, "use `wrack sweep` to run more seeds", false);
        check("hidden = true", "hidden = 1", 17, "expected `true` or `false`", true);
        check("anomaly = \"LIN\"", "anomaly = \"lin\"", 20, "did you mean `LIN`", false);
        check("alert = \"page\"", "alert = \"pager\"", 22, "did you mean `page`", true);
        check("within = \"30s\"", "within = \"30\"", 23, "needs a unit", true);
        check(
            "slo = \"availability\"",
            "slo = \"latency\"",
            25,
            "unknown objective `latency`",
            false,
        );
        check(
            "slo = \"availability\"",
            "slo = \"availability\"\nwithin = \"1s\"",
            26,
            "only valid for an `alert`",
            false,
        );
        check(
            "standing = \"not-as-expected\"",
            "standing = \"unexpected\"",
            29,
            "not-as-expected",
            true,
        );
        check(
            "standing = \"not-as-expected\"",
            "slo = \"siblings\"",
            28,
            "no step has the objective",
            false,
        );
        check("people = \"A customer calls.\"\n", "", 31, "needs one of", true);
    }

    #[test]
    fn an_alert_signal_needs_a_scenario_with_an_alert_section() {
        let text = WHOLE.replace("[[step.signal]]\nslo = \"availability\"\n", "");
        let text = text.replacen("variant = \"stale_local_read\"\n", "", 1);
        let text = text.replace("calm.toml\"\nseeds", "plain.toml\"\nseeds");
        let wrong = read(&text).unwrap_err();
        assert!(wrong.to_string().contains("`raft/plain` has no `[alert]` section"), "{wrong}");
    }
}
