//! Judges a history that another program has recorded, and verifies the [certificate] of such a verdict.

mod answers;
pub mod certificate;
mod clients;
mod faults;
mod properties;
pub mod secrets;
mod times;

use std::collections::BTreeSet;

use clients::Clients;
use properties::Properties;
use wrack_checkers::extent::{self, Violated};
use wrack_checkers::{Derived, Evidence, Guarantee, Levels, Timing};
use wrack_guarantees::Code;
use wrack_guarantees::sequential::{ModelError, Specification};
use wrack_history::catalogue::ParameterKind;
use wrack_history::certificate::Linearization;
use wrack_history::check::{Assumption, Check, DELIVERIES, Recording};
use wrack_history::picture::Picture;
use wrack_history::run::Phases;
use wrack_history::{
    Judgement, Moment, Operation, Run, Setting, Settings, Value, Verdict, duration, shell,
};

use crate::Own;

/// A guarantee to check, and its settings.
pub type Asked = (&'static Guarantee, Settings);

/// What to check in a history.
#[derive(Clone, Copy)]
pub struct Question<'a> {
    /// The name of the sequential model.
    pub model: &'a str,
    /// The guarantees to check. If there are none, the model determines them.
    pub guarantees: &'a [Asked],
    /// The name of the isolation level to check.
    pub consistency: Option<&'a str>,
    /// The limit of every search, in configurations per key.
    pub states_max: u64,
    /// Whether to search for orders that prove a history linearizable.
    pub certify: bool,
    /// Models and guarantees in addition to the built-in ones.
    pub own: &'a Own,
}

/// Checks that a model of this name exists and accepts the initial value.
///
/// Errors: unknown model, or invalid initial value.
pub fn verify_model(model: &str, initial: Option<&Value>, own: &Own) -> Result<(), ModelError> {
    let (initial, own) = (initial.unwrap_or(&Value::Nil), own.models());
    Specification { model, initial, own }.any().map(drop)
}

/// Options of a check in addition to its [`Question`].
#[derive(Clone, Copy, Default)]
pub struct CheckOptions<'a> {
    /// Anomalies that the database permits: those of transactions, and `LOST`.
    pub ignored: &'a [&'a str],
    /// The largest error of the clocks of clients; `None` if they had the same clock.
    pub clock_error_ns: Option<u64>,
    /// Is called before and after each judgement.
    pub watch: Option<&'a dyn Fn(Progress<'_>)>,
}

pub enum Progress<'a> {
    /// This guarantee is judged next.
    Judging(&'a str),
    /// This guarantee was judged.
    Judged(&'a Judgement),
}

impl CheckOptions<'_> {
    fn report(&self, progress: Progress<'_>) {
        if let Some(watch) = self.watch {
            watch(progress);
        }
    }
}

/// Judges a history from the file `path`.
pub fn check(path: &str, recording: Recording, question: &Question<'_>) -> Check {
    check_beside(path, recording, question, &CheckOptions::default())
}

/// Judges a history from the file `path`, with further options. The result contains no secrets.
pub fn check_beside(
    path: &str,
    mut recording: Recording,
    question: &Question<'_>,
    beside: &CheckOptions<'_>,
) -> Check {
    let Some(original) = secrets::mask(&mut recording) else {
        return check_with_doubts(path, recording, question, beside);
    };
    // The true values decide the verdict, and the masked ones explain it.
    let mut masked =
        check_with_doubts(path, recording, question, &CheckOptions { watch: None, ..*beside });
    let truth =
        check_with_doubts(path, original, question, &CheckOptions { watch: None, ..*beside });
    secrets::adopt_verdicts(&mut masked, truth);
    masked
}

/// Judges a history, and makes each judgement unknown that depends on a doubt about the file.
fn check_with_doubts(
    path: &str,
    recording: Recording,
    question: &Question<'_>,
    beside: &CheckOptions<'_>,
) -> Check {
    let other = times::in_other_unit(&recording, question);
    let model_measures = properties::measures(question.model, &recording.initial);
    let mut check = check_as_read(path, recording, question, beside);
    if let Some(other) = other {
        let question = Question { certify: false, ..*question };
        let other = check_as_read(path, other, &question, &CheckOptions { watch: None, ..*beside });
        times::doubt_unit(&mut check, &other);
    }
    times::doubt_coarse(&mut check, question, model_measures);
    if let Some(damage) = check.assumed.iter().find(|said| said.name == "damage") {
        let reason = damage.words.clone();
        doubt(&mut check, Verdict::Valid, &reason);
    }
    check
}

/// Makes each judgement that has this verdict unknown.
pub fn doubt(check: &mut Check, verdict: Verdict, reason: &str) {
    for judgement in check.run.judgements.iter_mut().filter(|one| one.verdict == verdict) {
        if verdict == Verdict::Invalid {
            *judgement = Judgement::new(&judgement.code);
        }
        judgement.doubt(reason);
    }
    times::conclude(check);
}

/// Judges a history under the assumptions with which it was read.
fn check_as_read(
    path: &str,
    recording: Recording,
    question: &Question<'_>,
    beside: &CheckOptions<'_>,
) -> Check {
    let (real_time, no_times) = (recording.has_times(), properties::no_times(&recording));
    let Recording { mut history, initial, mut assumed } = recording;
    if question.model == "kv" {
        history.operations.iter_mut().for_each(without_empty_texts);
    }
    // `collect` would sort the names of all operations.
    let mut functions = BTreeSet::new();
    functions.extend(history.operations.iter().map(|operation| operation.function.as_str()));
    let functions = functions.into_iter().collect();
    let model_measures = properties::measures(question.model, &initial);
    let properties = Properties { model: question.model, functions, no_times, model_measures };
    let is_broker = properties.functions.contains(&"publish")
        || assumed.iter().any(|said| said.name == DELIVERIES);
    let guarantees = guarantees(question, &initial, is_broker);
    let clients = Clients::of(&assumed);
    let evidence = Evidence {
        initial: &initial,
        states_max: question.states_max,
        own_models: question.own.models(),
        real_time,
        derived: Derived::default().with_names(clients.names()),
        ..Evidence::of_history(&history, question.model)
    };
    let timing = Timing::of(&evidence, beside.clock_error_ns);
    let mut judgements = judge(&timing, &guarantees, &properties, beside);
    let specification =
        Specification { model: question.model, initial: &initial, own: question.own.models() };
    let mut levels = Vec::new();
    let mut orders = Vec::new();
    if wrack_checkers::is_transactional(question.model) && guarantees.is_empty() {
        let judged = transactions(&timing, question, beside, &mut assumed);
        (judgements, orders) = (judged.judgements, judged.orders);
    } else {
        assumed.extend(answers::ignored(&history.operations, specification));
    }
    assumed.extend(guarantees.iter().filter_map(taken_for_granted));
    if assumed.iter().all(|said| said.value != "acknowledged".into()) {
        assumed.extend(writes_in_any_order(&judgements));
    }
    properties::doubt_vacuous(&mut judgements, &history, specification);
    if judgements.iter().all(|judgement| judgement.verdict == Verdict::Unknown) {
        orders.clear();
    }
    wrack_checkers::judge_damage(clients.names(), &history, &mut judgements);
    let is_linearizable =
        |judgement: &Judgement| judgement.code == Code::Lin && judgement.verdict == Verdict::Valid;
    let (mut linearizations, mut uncertified) = (Vec::new(), Vec::new());
    if question.certify && judgements.iter().any(is_linearizable) {
        for (key, witness) in timing.loosely(wrack_checkers::witnesses) {
            match witness {
                Ok(operations) => linearizations.push(Linearization { key, operations }),
                Err(reason) => uncertified.push(format!("{key:?}: {reason}")),
            }
        }
    }
    for (name, code) in wrack_checkers::level_names() {
        let judged = judgements.iter().find(|judgement| judgement.code == code);
        levels.extend(judged.map(|judgement| (name, holds(judgement.verdict))));
    }
    if question.consistency.is_none() && !real_time {
        // Without times, no judgement of strict serializability is possible; that does not make the
        // history doubtful.
        judgements.retain(|judgement| {
            judgement.code != Code::Sser || judgement.verdict != Verdict::Unknown
        });
    }
    let verdict = judgements.iter().map(|judgement| judgement.verdict).max();
    let moments = history.operations.iter().flat_map(|one| [one.invoke, one.complete]);
    let moments = moments.filter(|moment| *moment != Moment::NEVER);
    let end_ns = moments.map(|moment| moment.ns).max().unwrap_or(0);
    let faults = faults::faults(&history, end_ns);
    let mut extents = Vec::new();
    for judgement in judgements.iter().filter(|judgement| !judgement.anomalies.is_empty()) {
        let asked = guarantees.iter().find(|(guarantee, _)| judgement.code == guarantee.info.code);
        let Some((_, settings)) = asked else { continue };
        let violated = Violated { judgement, history: &history, faults: &faults };
        let mut extent = timing.loosely(|evidence| extent::count(violated, evidence, settings));
        // An uncertain order of operations can hide violations.
        extent.is_complete &= beside.clock_error_ns.is_none();
        extents.push(extent);
    }
    let nodes = clients.nodes();
    let run = Run {
        verdict: verdict.unwrap_or(Verdict::Unknown),
        expected: "valid".to_owned(),
        counts: history.counts(),
        phases: Phases { end_ns, ..Phases::default() },
        faults,
        clients: nodes.len() as u32,
        nodes,
        picture: Picture { extents, ..Picture::default() },
        judgements,
        history,
        ..Run::default()
    };
    Check { path: path.to_owned(), assumed, levels, orders, linearizations, uncertified, run }
}

/// Judges all applicable guarantees together. For the others, the judgement names what is missing.
fn judge(
    timing: &Timing<'_, '_>,
    guarantees: &[Asked],
    properties: &Properties<'_>,
    beside: &CheckOptions<'_>,
) -> Vec<Judgement> {
    let missing: Vec<Option<String>> =
        guarantees.iter().map(|asked| properties.missing(asked)).collect();
    let judged = guarantees.iter().zip(&missing).filter(|(_, missing)| missing.is_none());
    let judged: Vec<(&Guarantee, Settings)> =
        judged.map(|((guarantee, settings), _)| (*guarantee, settings.clone())).collect();
    let mut judged = timing.judge_together(&judged);
    let judge = |((guarantee, _), missing): (&Asked, Option<String>)| {
        beside.report(Progress::Judging(guarantee.info.code));
        let judgement = match missing {
            None => judged.next().expect("the guarantee was judged"),
            Some(reason) => {
                let mut judgement = Judgement::new(guarantee.info.code);
                judgement.doubt(reason);
                judgement
            }
        };
        beside.report(Progress::Judged(&judgement));
        judgement
    };
    guarantees.iter().zip(missing).map(judge).collect()
}

/// Judges the isolation levels of transactions, and whether acknowledged appends were lost, which
/// no level covers. If the latter cannot be judged, the levels are still valid.
fn transactions(
    timing: &Timing<'_, '_>,
    question: &Question<'_>,
    beside: &CheckOptions<'_>,
    assumed: &mut Vec<Assumption>,
) -> Levels {
    beside.report(Progress::Judging("isolation levels"));
    let mut judged = timing.levels(question.consistency, beside.ignored);
    judged.judgements.iter().for_each(|judgement| beside.report(Progress::Judged(judgement)));
    if !beside.ignored.is_empty() {
        let words = format!("ignored anomalies: {}", beside.ignored.join(", "));
        assumed.push(Assumption {
            name: "ignored",
            value: beside.ignored.join(", ").as_str().into(),
            words,
        });
    }
    if question.model == "list-append" && beside.ignored.iter().all(|code| *code != Code::Lost) {
        let lost = wrack_checkers::by_code("LOST").expect("it is in the catalogue");
        beside.report(Progress::Judging("LOST"));
        let lost =
            timing.judge_together(&[(lost, Settings::default())]).next().expect("it is judged");
        beside.report(Progress::Judged(&lost));
        match (lost.verdict, &lost.reason) {
            (Verdict::Unknown, Some(reason)) => {
                let words = format!("lost appends cannot be judged: {reason}");
                assumed.push(Assumption { name: "lost", value: "unknown".into(), words });
            }
            _ => judged.judgements.push(lost),
        }
    }
    judged
}

/// The assumption that a setting makes about the recorded system.
fn taken_for_granted((guarantee, settings): &Asked) -> Option<Assumption> {
    let assumption = |name, value: &str, words: &str| {
        Some(Assumption { name, value: value.into(), words: words.to_owned() })
    };
    match (guarantee.info.code, settings.choice("order").as_deref()) {
        (code, Some("acknowledged")) if wrack_checkers::is_of_sessions(code) => assumption(
            "order",
            "acknowledged",
            "a write that was acknowledged before another one began has the older version",
        ),
        (code, _) if code == Code::Log && settings.choice("begin").as_deref() != Some("first") => {
            assumption("begin", "anywhere", "a consumer of a log can start at any entry")
        }
        _ => None,
    }
}

/// RYW without MW permits a session to read its own earlier write, which few users expect.
fn writes_in_any_order(judgements: &[Judgement]) -> Option<Assumption> {
    let of = |code: Code| judgements.iter().find(|judgement| judgement.code == code);
    let words = "a session's later write can have the older version, so read-your-writes alone \
                 permits write 1, write 2, read 1: add --guarantee monotonic-writes to exclude that";
    (of(Code::Ryw)?.verdict == Verdict::Valid && of(Code::Mw).is_none()).then(|| Assumption {
        name: "own-writes",
        value: "any order".into(),
        words: words.into(),
    })
}

/// Replaces empty texts with nil: a key with an empty text counts as missing for all guarantees.
fn without_empty_texts(operation: &mut Operation) {
    let plain = |value: &Value| match value {
        Value::Text(text) if text.is_empty() => Value::Nil,
        _ => value.clone(),
    };
    operation.result = plain(&operation.result);
    operation.argument = match operation.argument.as_pair() {
        Some((expected, new)) => Value::pair(plain(expected), plain(new)),
        None if operation.function == "append" => return,
        None => plain(&operation.argument),
    };
}

fn holds(verdict: Verdict) -> Option<bool> {
    match verdict {
        Verdict::Valid => Some(true),
        Verdict::Invalid => Some(false),
        Verdict::Unknown => None,
    }
}

/// The guarantees that were named, or those of the model. A bank must keep its total and
/// identifiers must be unique, whichever functions the history contains. A broker may deliver a message
/// again, which no sequential queue does.
fn guarantees(question: &Question<'_>, initial: &Value, is_broker: bool) -> Vec<Asked> {
    let level = wrack_checkers::level_names()
        .find(|(name, _)| question.consistency == Some(*name))
        .and_then(|(_, code)| wrack_checkers::by_code(code));
    if !question.guarantees.is_empty() {
        let level = level.map(|guarantee| (guarantee, Settings::default()));
        return question.guarantees.iter().cloned().chain(level).collect();
    }
    if wrack_checkers::is_transactional(question.model) {
        return Vec::new();
    }
    let codes: &[&str] = match question.model {
        "bank" if !initial.is_nil() => &["CONS", "LIN"],
        "bank" => &["CONS"],
        "queue" if is_broker => &["QUEUE:order=key"],
        "unordered-queue" if is_broker => &["QUEUE"],
        // A poll can omit entries, which no order of single operations expresses.
        "log" => &["LOG"],
        "unique-ids" => &["UNIQ"],
        _ => &["LIN"],
    };
    codes.iter().map(|code| asked(code, question.own).expect("it is built in")).collect()
}

/// Parses a guarantee of the command line: `linearizable`, or with settings `bounded-staleness:bound=500ms`.
///
/// Errors: unknown guarantee or setting, or invalid value.
pub fn asked(text: &str, own: &Own) -> Result<Asked, String> {
    let (code, settings) = text.split_once(':').unwrap_or((text, ""));
    let guarantee = own.guarantee(wrack_checkers::code_of(code)).ok_or_else(|| {
        format!("unknown guarantee \"{code}\": see `{} list guarantees`", shell::program())
    })?;
    let mut chosen = Settings::default();
    for setting in settings.split(',').filter(|setting| !setting.is_empty()) {
        let (name, value) = setting.split_once('=').ok_or("a setting is written name=value")?;
        let known = guarantee.info.parameters.iter().find(|parameter| parameter.name == name);
        let known = known.ok_or_else(|| {
            let program = shell::program();
            format!("{code} has no setting \"{name}\": see `{program} explain {code}`")
        })?;
        chosen = chosen.with(known.name, read_setting(known.kind, value)?);
    }
    Ok((guarantee, chosen))
}

fn read_setting(kind: ParameterKind, text: &str) -> Result<Setting, String> {
    match kind {
        ParameterKind::Duration => Ok(Setting::Duration(duration::parse(text)?)),
        ParameterKind::Integer { min, max } => {
            let number = text.parse().ok().filter(|number| (min..=max).contains(number));
            number.map(Setting::Integer).ok_or_else(|| format!("{text} is not from {min} to {max}"))
        }
        ParameterKind::Flag => {
            text.parse().map(Setting::Flag).map_err(|_| format!("{text} is not true or false"))
        }
        ParameterKind::Choice(choices) => match choices.contains(&text) {
            true => Ok(Setting::Choice(text.into())),
            false => Err(format!("{text} is not one of {}", choices.join(", "))),
        },
        _ => Err("this setting is only available in scenario files".into()),
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Setting, Settings};

    use super::Asked;
    use crate::Own;

    fn asked(text: &str) -> Result<Asked, String> {
        super::asked(text, &Own::default())
    }

    #[test]
    fn a_guarantee_is_named_with_its_settings() {
        let (guarantee, settings) = asked("SUM:reads=settled").unwrap();
        assert_eq!(guarantee.info.code, "SUM");
        let expected = Settings::default().with("reads", Setting::Choice("settled".into()));
        assert_eq!(settings, expected);
        assert_eq!(asked("LIN").unwrap().1, Settings::default());
    }

    #[test]
    fn an_unknown_guarantee_or_setting_is_rejected() {
        let refused = |text: &str| asked(text).err().expect("it is refused");
        assert!(refused("NONE").contains("unknown guarantee \"NONE\""));
        assert!(refused("LIN:bound=1s").contains("LIN has no setting \"bound\""));
        assert!(refused("SUM:reads=some").contains("some is not one of"));
        assert!(refused("SUM:reads").contains("name=value"));
    }
}
