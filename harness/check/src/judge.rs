//! Decides whether a history is linearizable, or refuses to.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use std::{panic, thread};

use wrack_checkers::blind_writes::uses_result;
use wrack_checkers::{Derived, Evidence, Names, by_code, phrase, vacuity};
use wrack_guarantees::sequential::{ALL, OwnModel, Specification, observes};
use wrack_history::{History, Judgement, Operation, Settings, Value, Verdict};

const CODE: &str = "LIN";
/// With a time limit, each key first gets searches of this many states, so that a hard key cannot hide an easy violation.
const SHORT_SEARCHES: [u64; 2] = [1_000, 50_000];

/// A history and the model to check it against.
pub(crate) struct Task {
    pub history: Arc<History>,
    pub model: String,
    pub own_model: Option<OwnModel>,
    pub initial: Value,
}

impl Task {
    /// A search cannot be interrupted, so it gets a thread that is left behind at the limit.
    #[expect(clippy::disallowed_methods, reason = "the thread only waits out a time limit")]
    pub fn judge_within(self, limit: Duration) -> Judgement {
        let (sender, receiver) = mpsc::channel();
        let search = thread::spawn(move || {
            let mut short = SHORT_SEARCHES.into_iter().map(|states| self.search(Some(states)));
            let decided = short.find(|judgement| judgement.verdict != Verdict::Unknown);
            drop(sender.send(decided.unwrap_or_else(|| self.judge())));
        });
        match receiver.recv_timeout(limit) {
            Ok(judged) => judged,
            Err(RecvTimeoutError::Timeout) => unknown(format!(
                "the check did not end within {limit:?}; raise the limit, or spread the operations over more keys"
            )),
            Err(RecvTimeoutError::Disconnected) => {
                panic::resume_unwind(search.join().expect_err("only a panic sends nothing"))
            }
        }
    }

    pub fn judge(&self) -> Judgement {
        self.search(None)
    }

    /// Searches at most this many states for each key, or the usual number.
    fn search(&self, states_max: Option<u64>) -> Judgement {
        let Self { history, model, own_model, initial } = self;
        let own_models = own_model.as_slice();
        let specification = Specification { model, initial, own: own_models };
        if own_model.is_none() && !wrack_checkers::knows_model(model) {
            let known = Vec::from_iter(ALL.iter().map(|info| info.name)).join(", ");
            return unknown(format!("there is no model \"{model}\"; the models are {known}"));
        }
        if own_model.is_some() && !initial.is_nil() {
            return unknown(
                "your own model starts at its `Default`, so remove `with_initial`".into(),
            );
        }
        let ignored = with_ignored_results(history, specification);
        // The other keys can still show a violation.
        let skipped = BTreeSet::from_iter(ignored.iter().map(|operation| &operation.key));
        let mut history = Cow::Borrowed(&**history);
        if !skipped.is_empty() {
            history.to_mut().operations.retain(|operation| !skipped.contains(&operation.key));
        }
        let linearizability = by_code(CODE).expect("every build has this checker");
        let usual = Evidence::of_history(&history, model);
        let states_max = states_max.unwrap_or(usual.states_max);
        let derived = Derived::default().with_names(Names::Numbered);
        let evidence = Evidence { own_models, initial, states_max, derived, ..usual };
        let mut judgement = linearizability.judge(&evidence, &Settings::default());
        if own_model.is_some() {
            // Only the built-in models say which functions are reads.
            judgement.examined.remove("reads");
        }
        if let Some(operation) = ignored.first().filter(|_| judgement.verdict != Verdict::Invalid) {
            return unknown(format!(
                "client {}'s {} returned {}, but the model {model} would ignore that result. Record `.ok(())` if it means \
                 nothing, or `.fail()` if the operation had no effect. To check it, use your own model",
                operation.session,
                phrase::request(operation),
                operation.result
            ));
        }
        if judgement.verdict == Verdict::Valid
            && let Some(reason) = vacuity::reason(&judgement, true, &history, specification)
        {
            judgement.doubt(reason);
        }
        judgement
    }
}

fn unknown(reason: String) -> Judgement {
    let mut judgement = Judgement::new(CODE);
    judgement.doubt(reason);
    judgement
}

/// The operations whose results the model would ignore. A function that always echoes its argument only acknowledges it.
fn with_ignored_results<'a>(
    history: &'a History,
    specification: Specification<'_>,
) -> Vec<&'a Operation> {
    let answered = || history.operations.iter().filter(|one| one.is_ok());
    let differing = answered().filter(|one| one.result != one.argument);
    let without_echo = BTreeSet::from_iter(differing.map(|one| &one.function));
    answered()
        .filter(|one| without_echo.contains(&one.function) && is_ignored(one, specification))
        .collect()
}

/// Whether a change returned more than an acknowledgement, and the model would not look at it.
fn is_ignored(operation: &Operation, specification: Specification<'_>) -> bool {
    let Operation { function, result, .. } = operation;
    let is_acknowledgement = match result {
        Value::Nil => true,
        // As in Rust's collections, `true` can also say that the element was new, or was there.
        Value::Bool(true)
            if matches!(function.as_str(), "add" | "insert" | "remove" | "delete") =>
        {
            uses_result(&Operation { result: false.into(), ..operation.clone() }, specification)
        }
        Value::Bool(true) => true,
        Value::Text(text) if text.eq_ignore_ascii_case("ok") => true,
        _ => false,
    };
    !is_acknowledgement && !observes(function) && !uses_result(operation, specification)
}
