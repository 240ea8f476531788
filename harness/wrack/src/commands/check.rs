//! `wrack check`: checks a history that was recorded elsewhere.

pub mod document;
mod footprint;
mod guesses;
mod outcome;
mod watch;

use std::path::Path;

use clap::ValueEnum;
use footprint::Footprint;
use outcome::Outcome;
use watch::Watch;
use wrack_checkers::ANOMALIES;
use wrack_guarantees::Code;
use wrack_history::check::{Assumption, Check};
use wrack_history::{Run, Setting, Value, Verdict, duration, shell};
use wrack_importers::{Reading, Recorded};
use wrack_runner::recorded::{Asked, CheckOptions, Question};
use wrack_runner::{Catalogue, parallel};

use crate::cli::{self, VersionOrder};
use crate::commands::follow::follow;
use crate::commands::parts::{self, Source};
use crate::exit::{Exit, Failure};
use crate::memory;
use crate::output::{Kind, preflight};

/// Reads and checks each history, and prints the outcomes in the order of the histories.
pub fn check(designs: &Catalogue, options: &cli::Check) -> Result<Exit, Failure> {
    if let Some(why) = memory::supervise("check") {
        return tell_unknown(options, format!("{why}, or check a shorter history"));
    }
    if options.follow {
        return follow(designs, options);
    }
    let sources = parts::sources(&options.histories, options.parts)?;
    let watch = Watch::start(options, sources.len());
    let mut footprints = Vec::new();
    check_each(designs, options, (&sources, &watch), |checked| match checked {
        Ok((check, options)) => {
            if sources.len() > 1 && !options.separate {
                footprints.extend(Footprint::of(&check));
            }
            watch.outcome(|outcome| outcome.add(&check, &options))
        }
        Err(failure) => {
            watch.outcome(|outcome| outcome.refuse(failure));
            Ok(())
        }
    })?;
    if let Err(failure) = footprint::verify_separate(&footprints) {
        watch.outcome(|outcome| outcome.refuse(failure));
    }
    watch.outcome(|outcome: &mut Outcome| outcome.tell(options, sources.len()))
}

fn tell_unknown(options: &cli::Check, doubt: String) -> Result<Exit, Failure> {
    let paths: Vec<_> = options.histories.iter().map(|path| path.display().to_string()).collect();
    let run = Run { verdict: Verdict::Unknown, doubts: vec![doubt], ..Run::default() };
    let check = Check { path: paths.join(", "), run, ..Check::default() };
    let (options, mut outcome) =
        (cli::Check { certificate: None, ..options.clone() }, Outcome::default());
    outcome.add(&check, &options).and_then(|()| outcome.tell(&options, 1))
}

/// Reads and checks one history, and prints nothing.
pub fn check_one(
    designs: &Catalogue,
    options: &cli::Check,
    source: Source,
) -> Result<Check, Failure> {
    let mut last = None;
    check_each(designs, options, (&[source], &Watch::default()), |checked| {
        checked.map(|(check, _)| last = Some(check))
    })?;
    Ok(last.expect("one source is one history"))
}

/// Passes the outcome of each history to `tell`.
fn check_each(
    designs: &Catalogue,
    options: &cli::Check,
    (sources, watch): (&[Source], &Watch),
    mut tell: impl FnMut(Result<Checked, Failure>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    if options.report.is_some() && sources.len() > 1 {
        return Err(Failure::usage(
            "--report covers one history: name one history, or omit --report",
        ));
    }
    if options.certificate.is_some() && sources.len() > 1 {
        return Err(Failure::usage(
            "--certificate covers one history: name one history, or omit --certificate",
        ));
    }
    let written = [&options.certificate, &options.report].into_iter().flatten();
    if let Some(path) = written.into_iter().find(|path| is_read(path, options)) {
        let path = path.display();
        return Err(Failure::usage(format!("{path} is the history itself: write to another file")));
    }
    if options.report.is_some() && options.report == options.certificate {
        return Err(Failure::usage(
            "--report and --certificate name the same file: use one for each",
        ));
    }
    preflight::file(options.report.as_deref(), Kind::Page)?;
    preflight::file(options.certificate.as_deref(), Kind::Certificate)?;
    // Mistakes in the options are reported once, before any history is read.
    match options.model == cli::BY_FUNCTIONS {
        true => drop((initial(options.initial.as_deref())?, guarantees(designs, options)?)),
        false => drop(Plan::of(designs, options)?),
    }
    let check_at = |at: u64| check_source(designs, options, &sources[at as usize], watch);
    let mut all = 0..sources.len() as u64;
    // A time limit reports the one history that it interrupts, and large ones need the memory.
    if sources.len() > 1 && options.time_limit.is_none() && sources.iter().all(Source::is_small) {
        return parallel::try_each(all, check_at, tell);
    }
    all.try_for_each(|at| tell(check_at(at)))
}

/// A judged history, and the options with its model.
type Checked = (Check, cli::Check);

/// Judges one history, as if the command line named no other.
fn check_source(
    designs: &Catalogue,
    options: &cli::Check,
    source: &Source,
    watch: &Watch,
) -> Result<Checked, Failure> {
    watch.begin(&source.name);
    let guess = Guess::of(source, options)?;
    let named = guess.as_ref().map_or(options.model.as_str(), |guess| guess.model);
    let mut options = cli::Check { model: named.to_owned(), ..options.clone() };
    let is_guessed = guess.is_some();
    let derived = guess.as_ref().filter(|_| options.guarantees.is_empty());
    let derived = derived.and_then(|guess| guess.guarantee(source));
    options.guarantees.extend(derived.iter().map(|(guarantee, _)| (*guarantee).to_owned()));
    // The tools whose guarantees Wrack derives begin with empty objects.
    if derived.is_some() {
        options.initial.get_or_insert_with(|| "null".into());
    }
    let mut check = judge(designs, &options, source, guess, watch)?;
    check.run.replay = again(&options, source);
    if let Some((guarantee, known)) = derived {
        let code = guarantee.split(':').next().unwrap_or(guarantee);
        let words = format!(
            "the guarantee is {}, {known} (--guarantee overrides this)",
            wrack_plain_text::text::name_of(code)
        );
        check.assumed.push(Assumption { name: "guarantee", value: guarantee.into(), words });
    }
    if is_guessed {
        guesses::doubt_model(&mut check);
    }
    if check.run.verdict == Verdict::Invalid
        && let Some(source) = source.again()
    {
        let verdict = |other: &cli::Check| {
            Some(judge(designs, other, &source, None, &Watch::default()).ok()?.run.verdict)
        };
        guesses::doubt_anomalies(&mut check, &options, verdict);
    }
    Ok((check, options))
}

/// Reads and judges one history with options that name its model.
fn judge(
    designs: &Catalogue,
    options: &cli::Check,
    source: &Source,
    guess: Option<Guess>,
    watch: &Watch,
) -> Result<Check, Failure> {
    let Plan { initial, guarantees, ignored } = Plan::of(designs, options)?;
    let (known, recorded) = guess.map(|guess| (guess.known, guess.recorded)).unzip();
    let imported = read(source, recorded.flatten(), initial, options, known)?;
    watch.has_read(&imported);
    let question = Question {
        model: model(options)?.0,
        guarantees: &guarantees,
        consistency: options.consistency.as_deref(),
        states_max: options.max_states,
        certify: options.certificate.is_some(),
        own: designs.own(),
    };
    let report = |progress: wrack_runner::recorded::Progress<'_>| watch.update(&progress);
    let clock_error_ns = options.clock_error;
    let beside = CheckOptions { ignored: &ignored, clock_error_ns, watch: Some(&report) };
    Ok(wrack_runner::recorded::check_beside(&source.name, imported.into(), &question, &beside))
}

/// What the options ask of a history with their model.
struct Plan<'a> {
    initial: Option<Value>,
    guarantees: Vec<Asked>,
    ignored: Vec<&'a str>,
}

impl<'a> Plan<'a> {
    /// Errors: an option does not fit the model.
    fn of(designs: &Catalogue, options: &'a cli::Check) -> Result<Self, Failure> {
        let (initial, guarantees) = asked(designs, options)?;
        let model = model(options)?.0;
        if options.consistency.is_some() && !wrack_checkers::is_transactional(model) {
            return Err(Failure::usage(format!(
                "--consistency applies to transactions, and the model {model} has none: add --model \
                 list-append or rw-register"
            )));
        }
        Ok(Self { initial, guarantees, ignored: ignored(model, options)? })
    }
}

/// The name of the model, and the initial value of its objects if the model has settings:
/// `semaphore:permits=2`.
///
/// Errors: a setting without a value; settings together with `--initial`.
pub fn model(options: &cli::Check) -> Result<(&str, Option<Value>), Failure> {
    let Some((model, settings)) = options.model.split_once(':') else {
        return Ok((&options.model, None));
    };
    if options.initial.is_some() {
        return Err(Failure::usage(
            "the settings of the model and --initial both set the initial value: omit one of them",
        ));
    }
    let setting = |setting: &str| {
        let (name, value) = setting.split_once('=').ok_or_else(|| {
            Failure::usage(format!("a setting of a model is written NAME=VALUE, not \"{setting}\""))
        })?;
        let plain = wrack_importers::value("--model", value).unwrap_or_else(|_| value.into());
        Ok(Value::pair(name.into(), plain))
    };
    let settings = settings.split(',').map(setting).collect::<Result<Vec<_>, Failure>>()?;
    Ok((model, Some(Value::list(settings))))
}

/// The anomalies that `--ignore` excludes.
///
/// Errors: an unknown anomaly; a model without transactions.
fn ignored<'a>(model: &str, options: &'a cli::Check) -> Result<Vec<&'a str>, Failure> {
    const LOST: &str = "LOST";
    let names: Vec<&str> = options.ignored.iter().map(String::as_str).collect();
    if !names.is_empty() && !wrack_checkers::is_transactional(model) {
        return Err(Failure::usage(format!(
            "--ignore applies to transactions, and the model {model} has none"
        )));
    }
    let known = || ANOMALIES.iter().map(|anomaly| anomaly.name).chain([LOST]);
    match names.iter().find(|name| !known().any(|known| known == **name)) {
        None => Ok(names),
        Some(name) => Err(Failure::usage(format!(
            "unknown anomaly \"{name}\" of transactions: use one of {}",
            known().collect::<Vec<_>>().join(", ")
        ))),
    }
}

fn is_read(written: &Path, options: &cli::Check) -> bool {
    let place = |path: &Path| std::fs::canonicalize(path).ok();
    let written = place(written);
    written.is_some() && options.histories.iter().any(|read| place(read) == written)
}

/// The command that checks a history again and explains each anomaly.
fn again(options: &cli::Check, source: &Source) -> String {
    let mut words = vec![format!("{} check", shell::program())];
    words.extend(source.paths.iter().map(|path| shell::word(path.display())));
    words.extend(options.parts.then(|| "--parts".to_owned()));
    let mut say = |flag: &str, value: &str| words.push(format!("--{flag} {}", shell::word(value)));
    say("model", &options.model);
    let said = [("initial", &options.initial), ("from", &options.from)];
    said.iter().for_each(|(flag, value)| value.iter().for_each(|value| say(flag, value)));
    if let Some(rule) = options.failed_cas.and_then(|rule| rule.to_possible_value()) {
        say("failed-cas", rule.get_name());
    }
    options.layout.fields.iter().for_each(|field| say("field", field));
    options.layout.time_unit.iter().for_each(|unit| say("time-unit", unit));
    options.clock_error.iter().for_each(|ns| say("clock-error", &duration::format(*ns)));
    options.guarantees.iter().for_each(|guarantee| say("guarantee", guarantee));
    options.consistency.iter().for_each(|level| say("consistency", level));
    options.ignored.iter().for_each(|anomaly| say("ignore", anomaly));
    if let Some(order) = options.order.and_then(|order| order.to_possible_value()) {
        say("order", order.get_name());
    }
    if options.max_states != wrack_runner::STATES_MAX {
        say("max-states", &options.max_states.to_string());
    }
    words.extend(options.layout.ignore_null_reads.then(|| "--ignore-null-reads".to_owned()));
    words.push("--explain".into());
    words.join(" ")
}

/// The initial value of objects, and the guarantees of `--guarantee`.
///
/// Errors: unknown model, or invalid initial value; unknown guarantee.
pub fn asked(
    designs: &Catalogue,
    options: &cli::Check,
) -> Result<(Option<Value>, Vec<Asked>), Failure> {
    let (model, settings) = model(options)?;
    let (initial, own) = (initial(options.initial.as_deref())?.or(settings), designs.own());
    wrack_runner::recorded::verify_model(model, initial.as_ref(), own)
        .map_err(|error| Failure::usage(error.to_string()))?;
    Ok((initial, guarantees(designs, options)?))
}

/// Errors: unknown guarantee or setting.
fn guarantees(designs: &Catalogue, options: &cli::Check) -> Result<Vec<Asked>, Failure> {
    let guarantees =
        options.guarantees.iter().map(|text| wrack_runner::recorded::asked(text, designs.own()));
    let guarantees: Result<Vec<Asked>, _> = guarantees.collect();
    let mut guarantees = guarantees.map_err(Failure::usage)?;
    if options.order == Some(VersionOrder::Acknowledged) {
        acknowledged(&mut guarantees)?;
    }
    Ok(guarantees)
}

/// Makes the session guarantees use the order of acknowledgements as the order of versions.
///
/// Errors: none of the guarantees needs an order of versions.
fn acknowledged(guarantees: &mut [Asked]) -> Result<(), Failure> {
    let mut asked = false;
    for (guarantee, settings) in guarantees {
        if wrack_checkers::is_of_sessions(guarantee.info.code) {
            let order = Setting::Choice("acknowledged".into());
            *settings = std::mem::take(settings).with("order", order);
            asked = true;
        }
    }
    let why =
        "--order applies to session guarantees: add one, such as --guarantee read-your-writes";
    if asked { Ok(()) } else { Err(Failure::usage(why)) }
}

/// Parses the value of `--initial`.
pub fn initial(text: Option<&str>) -> Result<Option<Value>, Failure> {
    let read = text.map(|text| wrack_importers::value("--initial", text));
    read.transpose().map_err(|error| Failure::usage(error.to_string()))
}

const BY_RESULTS: &str = "according to results.edn";

/// The model that Wrack derives from the history if `--model` is absent.
struct Guess {
    model: &'static str,
    /// How the model was derived, as the end of a sentence.
    known: &'static str,
    /// The history, if it had to be read to derive the model.
    recorded: Option<Recorded>,
}

impl Guess {
    /// The model of Jepsen's `results.edn`, else the one that matches the functions of the operations.
    fn of(source: &Source, options: &cli::Check) -> Result<Option<Self>, Failure> {
        const QUEUE: &str = "unordered-queue";
        if options.model != cli::BY_FUNCTIONS {
            return Ok(None);
        }
        if let Some(model) = source.results().as_deref().and_then(wrack_importers::model_of_results)
        {
            return Ok(Some(Self { model, known: BY_RESULTS, recorded: None }));
        }
        let from = options.from.as_deref().map(format).transpose()?;
        let recorded = source.read(&Reading { from, ..Reading::default() }, &options.layout)?;
        // Names such as send, push and put belong to other models, too.
        let mut codes = options.guarantees.iter().filter_map(|text| text.split(':').next());
        let is_queue =
            codes.any(|name| wrack_checkers::code_of(name) == Code::Queue) && recorded.fits(QUEUE);
        let model = match recorded.model() {
            Ok(model @ "queue") => model,
            _ if is_queue => QUEUE,
            derived => derived.map_err(parts::failure)?,
        };
        Ok(Some(Self { model, known: "according to its functions", recorded: Some(recorded) }))
    }

    /// The guarantee that the recording tool checks, if that is not the model's default, and how Wrack knows it.
    fn guarantee(&self, source: &Source) -> Option<(&'static str, &'static str)> {
        let recorded = self.recorded.as_ref()?;
        let results = source.results().unwrap_or_default();
        if let Some(guarantee) = wrack_importers::guarantee_of_results(&results, self.model) {
            return Some((guarantee, BY_RESULTS));
        }
        let is_broadcast = self.model == "g-set" && recorded.has_function("broadcast");
        is_broadcast.then_some(("SETFULL", "because a broadcast takes time to spread"))
    }
}

/// Reads a history, unless it is `recorded` already. `known` says how the model was derived.
fn read(
    source: &Source,
    recorded: Option<Recorded>,
    initial: Option<Value>,
    options: &cli::Check,
    known: Option<&str>,
) -> Result<wrack_importers::Imported, Failure> {
    let from = options.from.as_deref().map(format).transpose()?;
    let failed_cas = options.failed_cas.map(Into::into);
    let model = model(options)?.0;
    let reading = Reading {
        model,
        initial,
        failed_cas,
        ignores_nil_reads: options.layout.ignore_null_reads,
        from,
    };
    let mut recorded = recorded.map_or_else(|| source.read(&reading, &options.layout), Ok)?;
    let mut codes = options.guarantees.iter().filter_map(|text| text.split(':').next());
    if !options.guarantees.is_empty()
        && codes.all(|name| wrack_checkers::judges_siblings(wrack_checkers::code_of(name)))
    {
        recorded.allow_siblings();
    }
    let mut imported = recorded.imported(&reading).map_err(parts::failure)?;
    imported.assumed.extend(source.unused(known.is_some()));
    if let Some(known) = known {
        let said = imported.assumed.iter_mut().filter(|said| said.name == "model");
        said.for_each(|said| said.words = format!("the model is {model}, {known}"));
    }
    if let Some(error_ns) = options.clock_error {
        let allowed = imported.assume_clock_error(error_ns);
        allowed.map_err(|reason| Failure::input(format!("{}: {reason}", source.name)))?;
    }
    Ok(imported)
}

/// Reads a history that was recorded elsewhere.
pub fn read_history(
    path: &Path,
    reading: &Reading<'_>,
    layout: &cli::Layout,
) -> Result<wrack_importers::Imported, Failure> {
    let mut sources = parts::sources(&[path.to_owned()], false)?;
    let source = sources.pop().expect("one path is one history");
    source.read(reading, layout)?.imported(reading).map_err(parts::failure)
}

pub fn format(name: &str) -> Result<&'static wrack_importers::Format, Failure> {
    wrack_importers::by_name(name).ok_or_else(|| {
        let names: Vec<&str> = wrack_importers::ALL.iter().map(|format| format.name).collect();
        Failure::usage(format!("unknown format \"{name}\": use one of {}", names.join(", ")))
    })
}
