//! Every key matters: wherever a file can have a key, some scenario runs or ends differently when its value changes.
//!
//! The keys come from the schema, which is generated from their declarations. The law sets each key to several values in the
//! scenarios of `keys/stages.toml` and in all variants of the built-in ones, and stops at the first difference. A key that the
//! reader refuses in a place satisfies the law there. `WRACK_KEYS='step[*],client'` chooses other places for the sample.

mod places;
mod stages;
mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use serde_json::Value;
use wrack_runner::{Case, Catalogue, Purpose};
use wrack_scenario::{Given, Scenario};

use self::places::{Place, Site};
use self::stages::Stages;

/// What became of a key in one place.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Finding {
    Exempt,
    Refused,
    Dead,
    Matters,
}

/// The search for a scenario in which a key matters.
struct Search<'a> {
    key: &'a str,
    schema: &'a Value,
    finding: Finding,
    runs: usize,
    refusals: usize,
    last_refusal: String,
}

struct Law {
    catalogue: Catalogue,
    names: wrack_history::Catalogue,
    schema: Value,
    stages: Stages,
}

impl Law {
    fn new() -> Self {
        let catalogue = Catalogue::builtin();
        let names = catalogue.names();
        Self { schema: wrack_scenario::schema(&names), stages: Stages::read(), catalogue, names }
    }

    /// Errors: the title of the first mistake.
    fn read(&self, file: &Value) -> Result<Scenario, String> {
        let text = toml::to_string(file).unwrap();
        wrack_scenario::read("case.toml", &text, &self.names)
            .map_err(|mistakes| mistakes.list()[0].title.clone())
    }

    /// A digest of what users see of a run. It leaves out the trace, because a key could change a message that nobody reads.
    fn outcome(&self, scenario: &Scenario) -> Outcome {
        let chosen = scenario.variant_for("reference");
        let variant = scenario.variants.iter().find(|one| one.variant == chosen);
        let variant = variant.unwrap_or(&scenario.variants[0]);
        let case = Case { scenario, design: self.catalogue.of(scenario), variant };
        let (run, _) = case.execute(scenario.seed.unwrap_or(0), Purpose::Observation);
        let mut hasher = DefaultHasher::new();
        for one in &run.history.operations {
            (one.invoke.ns, one.complete.ns, one.session, one.is_ok(), &one.key).hash(&mut hasher);
            format!("{:?}", (&one.argument, &one.result)).hash(&mut hasher);
        }
        let slos = Vec::from_iter(run.slos.iter().map(|slo| (slo.met, slo.measured, slo.pooled)));
        let effects = run.faults.iter().map(|one| (one.injected_ns, one.effect));
        let effects = Vec::from_iter(effects.filter(|(_, effect)| *effect > 0));
        let results = (run.verdict, run.as_expected, &run.judgements, slos, &run.alerts);
        let measurements = (run.messages, run.writes, effects);
        for call in run.call_graph.iter().flat_map(|graph| &graph.calls) {
            for one in &call.samples {
                (one.start_ns, one.end_ns, one.attempts, one.error.is_some()).hash(&mut hasher);
            }
        }
        format!("{results:?}{measurements:?}").hash(&mut hasher);
        let has_values = run.slos.last().is_none_or(|slo| slo.measured.is_some());
        Outcome { digest: hasher.finish(), has_values }
    }

    /// Tries the keys of a place at each of its sites, until all of them matter.
    fn search<'a>(&self, place: &'a Place<'_>) -> Vec<Search<'a>> {
        let limits = &self.stages;
        let mut searches = Vec::from_iter(place.keys.iter().map(|(key, schema)| Search {
            key,
            schema,
            finding: match limits.is_exempt(&format!("{}.{key}", place.name)) {
                true => Finding::Exempt,
                false => Finding::Refused,
            },
            runs: 0,
            refusals: 0,
            last_refusal: String::new(),
        }));
        let is_open = |search: &Search<'_>| match search.finding {
            Finding::Refused => search.refusals < limits.number("refusals_max"),
            Finding::Dead => search.runs < limits.number("runs_max"),
            Finding::Exempt | Finding::Matters => false,
        };
        // Many stages have the same table.
        let mut uses = BTreeMap::<String, usize>::new();
        let mut sites = place.sites(self).filter(|site| {
            let count =
                uses.entry(format!("{}{}", site.table(), site.file["variant"])).or_default();
            *count += 1;
            *count <= limits.number("repeats_max")
        });
        let mut is_tried = false;
        while searches.iter().any(is_open)
            && let Some(site) = sites.next()
        {
            let Ok(scenario) = self.read(&site.file) else { continue };
            let usual = std::cell::LazyCell::new(|| self.outcome(&scenario));
            if place.is_an_slo() && !usual.has_values {
                continue;
            }
            is_tried = true;
            for search in searches.iter_mut().filter(|search| is_open(search)) {
                self.vary(search, &site, &scenario, &|| usual.digest);
            }
        }
        // A place without a site must not pass as one that the reader refuses.
        if !is_tried && searches.iter().any(is_open) {
            let refusal = place.refusal(self);
            for search in searches.iter_mut().filter(|search| is_open(search)) {
                search.finding = if refusal.is_some() { Finding::Refused } else { Finding::Dead };
                search.last_refusal = refusal.clone().unwrap_or("no stage has this place".into());
            }
        }
        searches
    }

    fn vary(
        &self,
        search: &mut Search<'_>,
        site: &Site,
        scenario: &Scenario,
        usual: &dyn Fn() -> u64,
    ) {
        let mut accepted = 0;
        let mut repeated = 0;
        for value in values::of_key(self, search.key, search.schema, &site.file, &scenario.nodes) {
            let Some(file) = site.with(search.key, value) else { continue };
            match self.read(&file) {
                Ok(changed) if self.outcome(&changed).digest != usual() => {
                    search.finding = Finding::Matters;
                    return;
                }
                Ok(_) => accepted += 1,
                Err(title) if title == search.last_refusal => repeated += 1,
                Err(title) => (search.last_refusal, repeated) = (title, 0),
            }
            // The same mistake for several values concerns the key itself.
            if accepted == self.stages.number("values_max") || accepted == 0 && repeated == 5 {
                break;
            }
        }
        search.runs += accepted;
        // If the reader accepts only one value, such as `health = false`, the value cannot change.
        if accepted + usize::from(site.table().get(search.key).is_some()) < 2 {
            search.refusals += 1;
        } else {
            search.finding = Finding::Dead;
        }
    }
}

#[derive(Clone, Copy)]
struct Outcome {
    digest: u64,
    /// Whether the last SLO has measured something.
    has_values: bool,
}

/// Checks the places whose names match one of these patterns, and prints what became of each key.
fn check(law: &Law, patterns: &[&str]) {
    let mut counts = BTreeMap::<Finding, usize>::new();
    let mut dead = BTreeSet::new();
    for place in &places::all(law) {
        if !patterns.iter().any(|pattern| stages::matches(pattern, &place.name)) {
            continue;
        }
        for search in law.search(place) {
            let name = format!("{}.{}", place.name, search.key);
            println!("{:?} {name} ({} runs; {})", search.finding, search.runs, search.last_refusal);
            *counts.entry(search.finding).or_default() += 1;
            dead.extend((search.finding == Finding::Dead).then_some(name));
        }
    }
    println!("{counts:?}");
    assert!(counts.contains_key(&Finding::Matters), "no key was tried");
    assert!(
        dead.is_empty(),
        "implement or refuse these keys, or add a stage in which they matter: {dead:#?}"
    );
}

#[test]
#[ignore = "slow"]
#[expect(clippy::disallowed_methods, reason = "the variable only chooses the cases")]
fn every_key_matters_in_a_sample_of_places() {
    let law = Law::new();
    match std::env::var("WRACK_KEYS") {
        Ok(chosen) => check(&law, &Vec::from_iter(chosen.split(','))),
        Err(_) => check(&law, &law.stages.sample()),
    }
}

#[test]
#[ignore = "slow"]
fn tier_all_every_key_matters_in_every_place() {
    check(&Law::new(), &["*"]);
}

/// The law also passes if one of these keys has an effect, so it does not check the messages.
#[test]
fn a_key_without_an_effect_is_refused_with_the_reason() {
    let names = Catalogue::builtin().names();
    let raft = "story = 's'\nhypothesis = 'h'\ndesign.name = 'raft'\nworkload.name = 'register'";
    let step = "{ kind = 'clock-step', target = 'n1', offset = '2s', at = '1s', to_timer = true }";
    let transactions =
        raft.replace("raft", "snapshot-store").replace("register", "transactions-lists");
    let read = "{ read = 'db', idempotency_key = true }";
    for (text, reason) in [
        (format!("{raft}\nfault = [{step}]"), "`to_timer` applies only to real programs"),
        (format!("store.db = {{}}\nservice.api.calls = [{read}]"), "`idempotency_key`"),
        ("service.api = {}\ndisk.model = 'posix'".into(), "`model` applies only to real programs"),
        (
            "service = { api = {}, job = { every = '1s', workers = 2, queue = 1 } }".into(),
            "`queue` does not apply to a single job",
        ),
        (format!("{transactions}\nworkload.keys = 7"), "`keys` does not apply"),
        (
            format!("{transactions}\nworkload.distribution.zipf = 1.1"),
            "`distribution` does not apply",
        ),
    ] {
        let text = format!("title = 't'\n{text}");
        let mistakes = wrack_scenario::read("case.toml", &text, &names);
        let title = mistakes.err().unwrap().list()[0].title.clone();
        assert!(title.starts_with(reason), "{title}");

        // Earlier releases accepted the key, so their results and kept regressions can contain it.
        let stored = Given { is_stored: true, ..Given::default() };
        wrack_scenario::read_for("case.toml", &text, &names, stored).unwrap();
        wrack_scenario::read("kept.toml", &format!("seed = 3\nrevision = 26\n{text}"), &names)
            .unwrap();
    }
}
