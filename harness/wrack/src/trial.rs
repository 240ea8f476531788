//! Runs scenarios in the tests of a crate.

use std::io::Write as _;
use std::ops::Range;
use std::path::Path;

use wrack_explain::picture;
use wrack_history::gameday::Standing;
use wrack_history::{Judgement, Run, Verdict, shell};
use wrack_plain_text::{Links, account, human, text};
use wrack_runner::Case;
use wrack_runner::catalogue::mistakes;
use wrack_runs::group::Group;
use wrack_runs::pipeline::{Executed, Plan};
use wrack_runs::search::regression;
use wrack_scenario::{
    Diagnostics, Expectation, ImportKind, Opened, Scenario, bring_in_files, bring_in_openslo,
    read_openslo,
};

use crate::source::{self, Source};
use crate::{Catalogue, Design, Guarantee, Model, Workload};

/// The message of a failed test lists at most this number of seeds.
const SEEDS_NAMED_MAX: usize = 10;

/// A scenario to run in a test, created by [`scenario`].
///
/// By default, it runs the variant `reference` with seed 0 and the built-in catalogue.
#[derive(Clone)]
#[must_use = "a trial runs nothing until `assert_ok`, `outcome` or `runs` is called"]
pub struct Trial {
    path: String,
    catalogue: Catalogue,
    variant: String,
    seeds: Range<u64>,
    /// Whether `seeds` takes precedence over the seed in the scenario file.
    overrides_seed: bool,
}

/// Runs the scenario with this path or name in a test.
///
/// Paths are relative to the folder of the package, which is the working folder of its tests. A name such as
/// `raft/leader-isolated` stands for the file `raft/leader-isolated.toml` there or in its folder `scenarios`, and
/// otherwise for the built-in scenario.
///
/// ```no_run
/// # use wrack::{Cluster, Design, DesignInfo, Flow, FlowContext, NodeId, Wire};
/// # struct MyDesign;
/// # async fn my_node(cx: FlowContext<Wire<()>>) { cx.recv().await; }
/// # const INFO: DesignInfo = DesignInfo { name: "my-design", ..DesignInfo::BLANK };
/// # impl Design for MyDesign {
/// #     type Peer = ();
/// #     type Node = Flow<Wire<()>>;
/// #     const INFO: &'static DesignInfo = &INFO;
/// #     fn boot(_: &Cluster, _: NodeId) -> Self::Node { Flow::new(my_node) }
/// # }
/// #[test]
/// fn a_crash_loses_nothing() {
///     wrack::scenario("scenarios/orders-crash.toml").design::<MyDesign>().seeds(0..200).assert_ok();
/// }
/// ```
pub fn scenario(path: impl Into<String>) -> Trial {
    Trial {
        path: path.into(),
        catalogue: Catalogue::builtin(),
        variant: "reference".into(),
        seeds: 0..1,
        overrides_seed: false,
    }
}

impl Trial {
    /// Replaces the catalogue, for example by the one that the project passes to `wrack::main`.
    pub fn catalogue(self, catalogue: Catalogue) -> Self {
        Self { catalogue, ..self }
    }

    /// Adds a design to the catalogue, like [`Catalogue::design`].
    pub fn design<D: Design>(self) -> Self {
        Self { catalogue: self.catalogue.design::<D>(), ..self }
    }

    /// Adds a service to the catalogue, like [`Catalogue::service`].
    #[cfg(feature = "service")]
    pub fn service<S: crate::Service>(self) -> Self {
        Self { catalogue: self.catalogue.service::<S>(), ..self }
    }

    /// Adds a service for madsim to the catalogue, like [`Catalogue::madsim_service`].
    #[cfg(feature = "service")]
    pub fn madsim_service<S: crate::Service>(self) -> Self {
        Self { catalogue: self.catalogue.madsim_service::<S>(), ..self }
    }

    /// Adds a workload to the catalogue, like [`Catalogue::workload`].
    pub fn workload(self, workload: &'static Workload) -> Self {
        Self { catalogue: self.catalogue.workload(workload), ..self }
    }

    /// Adds a sequential model to the catalogue, like [`Catalogue::model`].
    pub fn model<M: Model + Default + 'static>(self) -> Self {
        Self { catalogue: self.catalogue.model::<M>(), ..self }
    }

    /// Adds a guarantee to the catalogue, like [`Catalogue::guarantee`].
    pub fn guarantee(self, guarantee: &'static Guarantee) -> Self {
        Self { catalogue: self.catalogue.guarantee(guarantee), ..self }
    }

    /// Selects a variant of the scenario. The default is `reference`.
    pub fn variant(self, name: impl Into<String>) -> Self {
        Self { variant: name.into(), ..self }
    }

    /// Selects one seed. It takes precedence over the seed in the scenario file.
    pub fn seed(self, seed: u64) -> Self {
        Self { overrides_seed: true, ..self.seeds(seed..seed + 1) }
    }

    /// Selects a range of seeds, which run in parallel on all cores.
    ///
    /// If the scenario file specifies a seed, only that seed runs. If it is a regression whose exact run
    /// does not show its anomaly, variations of that run are tried, and standard error says so.
    pub fn seeds(self, seeds: Range<u64>) -> Self {
        Self { seeds, overrides_seed: false, ..self }
    }

    /// Runs all seeds, and panics unless the results are as the scenario expects.
    ///
    /// The required share of the seeds, by default all, must have the expected result, and no seed may show an anomaly
    /// that the scenario does not list.
    ///
    /// # Panics
    /// If a result is not as expected. The message explains the first such run, and contains the command that replays
    /// it. An unknown verdict, an objective that cannot be judged and a scenario that cannot be read fail, too.
    #[track_caller]
    pub fn assert_ok(self) {
        if let Err(message) = self.outcome() {
            panic!("{message}");
        }
    }

    /// Runs all seeds like [`Trial::assert_ok`], but returns the message instead of panicking.
    pub fn outcome(&self) -> Result<(), String> {
        let plan = self.plan()?;
        if self.seeds.is_empty() {
            return Err(format!("{}: the range of seeds is empty", self.path));
        }
        let mut tally = plan.tally();
        let mut failed = Vec::new();
        // The first run that is not as expected, or else the first run.
        let mut example = None;
        for Executed { record, run, .. } in plan.execute() {
            if tally.add(&record) != Standing::AsExpected {
                failed.push(run.seed);
            }
            if example.is_none() || failed == [run.seed] {
                example = Some(run);
            }
        }
        let group = tally.conclusion();
        if group.standing() == Standing::AsExpected {
            return Ok(());
        }
        let mut message = headline(&self.path, &group, &failed);
        let reasons = group.objectives().into_iter().filter_map(|objective| objective.reason);
        message.extend(reasons.chain(tally.missing()).map(|reason| reason + "\n"));
        message.extend(account::line(&group.account()).map(|line| line + "\n"));
        Err(message + &explanation(plan.case.get(), example.expect("at least one seed ran")))
    }

    /// Runs all seeds and returns the runs in the order of their seeds, for tests that examine more than the verdict.
    ///
    /// # Panics
    /// If the scenario cannot be read or lacks the variant.
    #[track_caller]
    pub fn runs(&self) -> Vec<Run> {
        let plan = self.plan().unwrap_or_else(|message| panic!("{message}"));
        plan.execute().map(|executed| executed.run).collect()
    }

    fn read(&self) -> Result<Scenario, String> {
        let mistakes = mistakes(&self.catalogue.inner);
        if !mistakes.is_empty() {
            return Err(mistakes.join("\n"));
        }
        let names = self.catalogue.inner.names();
        let source = source::find_or_search(Path::new(&self.path), &names);
        let source = source::single(Path::new(&self.path), source)?;
        let text = with_slos(&source, &text_of(&source)?, &names)?;
        let complete = bring_in_files(&source.path().display().to_string(), &text, |file, kind| {
            let file = source.beside(file);
            match (file.imported()?, kind) {
                (Opened::Text(text), ImportKind::Architecture) => {
                    with_slos(&file, &text, &names).map(Opened::Text)
                }
                (opened, _) => Ok(opened),
            }
        });
        let text = complete.map_err(nothing_was_run)?.text;
        let read = source.read(&text, &names, wrack_scenario::Given::default());
        let mut scenario = read.map_err(nothing_was_run)?;
        if !self.overrides_seed {
            let design = self.catalogue.inner.of(&scenario);
            regression::renew(&mut scenario, design, u32::MAX, |_| ());
        }
        for notice in &scenario.notices {
            // `cargo test` would hide `eprintln!` if the test passes.
            _ = writeln!(std::io::stderr(), "{}: {}", scenario.path, notice.text());
        }
        Ok(scenario)
    }

    fn plan(&self) -> Result<Plan, String> {
        let scenario = &self.read()?;
        let case = Case {
            scenario,
            design: self.catalogue.inner.of(scenario),
            variant: self.find(scenario)?,
        };
        let seeds = self.seeds.clone();
        Ok(Plan::new(case, if self.overrides_seed { seeds } else { scenario.seeds(seeds) }))
    }

    fn find<'a>(&self, scenario: &'a Scenario) -> Result<&'a Expectation, String> {
        let found = scenario
            .variants
            .iter()
            .find(|variant| variant.variant == scenario.variant_for(&self.variant));
        found.ok_or_else(|| {
            let names: Vec<_> = scenario.variants.iter().map(|v| v.variant.as_str()).collect();
            let (path, variant, names) = (&self.path, &self.variant, names.join(", "));
            format!("{path} has no variant \"{variant}\": it has {names}")
        })
    }
}

/// The text of a scenario, including the SLOs from its OpenSLO file.
fn with_slos(
    source: &Source,
    text: &str,
    names: &wrack_history::Catalogue,
) -> Result<String, String> {
    bring_in_openslo(text, |file| {
        let path = source.path().with_file_name(file);
        let text = text_of(&Source::File(path.clone()))?;
        let read = read_openslo(&path.display().to_string(), &text, names);
        let objectives = read.map_err(nothing_was_run)?;
        for unused in wrack_scenario::unused_in_openslo(&text, &objectives) {
            _ = writeln!(std::io::stderr(), "{}: not used: {unused}", path.display());
        }
        Ok(objectives)
    })
}

fn nothing_was_run(diagnostics: Diagnostics) -> String {
    format!("nothing was run\n{}", diagnostics.render(false))
}

fn text_of(source: &Source) -> Result<String, String> {
    source.text().map_err(|error| {
        let here = std::env::current_dir().unwrap_or_default();
        format!("{}: {error} (in {})", source.path().display(), here.display())
    })
}

/// The line `invalid: no-lost-writes (LOST)`, unless the guarantee held. Tests of users search the message for the code.
fn not_valid(judgement: &Judgement) -> Option<String> {
    let Judgement { code, verdict, .. } = judgement;
    let name = text::name_of(code);
    let line = match name == *code {
        true => format!("{verdict}: {code}\n"),
        false => format!("{verdict}: {name} ({code})\n"),
    };
    (*verdict != Verdict::Valid).then_some(line)
}

/// The first line of the message of a failed test.
fn headline(path: &str, group: &Group, failed: &[u64]) -> String {
    let Group { variant, expected, found, seeds, .. } = group;
    let expected = text::code_and_name(expected);
    let subject = match variant.as_str() {
        text::REFERENCE => path.to_owned(),
        variant => format!("{path}: {variant}"),
    };
    match failed.len() {
        0 if group.expected == "valid" => format!("{subject}: {}\n", group.standing()),
        0 => format!("{subject} violated {expected} in only {found} of {seeds} seeds\n"),
        count => {
            let few = failed.iter().take(SEEDS_NAMED_MAX).map(u64::to_string);
            let few = few.collect::<Vec<_>>().join(", ");
            let more = if count > SEEDS_NAMED_MAX { " …" } else { "" };
            format!(
                "{subject}, expected {expected}: {count} of {seeds} seeds are not as \
                     expected: {few}{more}\n"
            )
        }
    }
}

/// Explains a run, and says how to replay it.
fn explanation(case: Case<'_>, mut run: Run) -> String {
    run.picture = picture::draw(case, &run);
    let verdicts = String::from_iter(run.judgements.iter().filter_map(not_valid));
    // If the test was built without the command line, the printed command adds it.
    let program = match cfg!(feature = "cli") {
        true => "cargo run",
        false => "cargo run --features wrack/cli",
    };
    let replay = format!(
        "{program} -- {}",
        run.replay.strip_prefix(shell::program()).unwrap_or(&run.replay).trim_start()
    );
    let links = Links { report: None, replay: Some(&replay) };
    format!("{verdicts}\n{}", human::text(&run, &links))
}
