//! The verdict of each key, and the limits of a check's verdict.

use askama::Template;
use wrack_history::check::Check;
use wrack_history::sort::OrderBy;
use wrack_history::{Judgement, Verdict};

use super::context::RunContext;
use super::mark::Mark;
use super::panel::{Audience, Panel};
use crate::text;

/// Maximum number of listed keys, those with violations first.
const KEYS_MAX: usize = 1_000;

#[derive(Template)]
#[template(path = "keys.html")]
struct Keys {
    rows: Vec<(String, Mark)>,
    left_out: String,
}

/// The panel; `None` for fewer than two keys.
pub(crate) fn panel(context: &RunContext<'_>) -> Option<Panel> {
    let mut keys: Vec<_> = context.run.judgements.iter().flat_map(Judgement::keys).collect();
    if keys.len() < 2 {
        return None;
    }
    let broken = keys.iter().filter(|(_, verdict)| *verdict == Verdict::Invalid).count();
    keys.order_by(|(_, verdict)| std::cmp::Reverse(*verdict));
    let left_out = keys.len().saturating_sub(KEYS_MAX) as u64;
    let all = text::counted(keys.len() as u64, "keys");
    let count = format!("{} of {all} with violations", text::count(broken as u64));
    let rows = keys.into_iter().take(KEYS_MAX);
    let body = Keys {
        rows: rows.map(|(key, verdict)| (text::label(key), Mark::verdict(verdict))).collect(),
        left_out: if left_out > 0 { text::count(left_out) } else { String::new() },
    };
    Some(context.panel("keys", "Keys", Audience::Debug, body).counted(count))
}

#[derive(Template)]
#[template(path = "meaning.html")]
struct Meaning {
    words: &'static str,
}

/// The limits of the verdict on an imported history.
pub(crate) fn meaning(check: &Check) -> Panel {
    let (title, words) = match check.run.verdict {
        Verdict::Valid => (
            "Limits of a valid verdict",
            "This history passed every check, under the assumptions above.",
        ),
        Verdict::Unknown => (
            "Limits of an unknown verdict",
            "This history could not be checked completely, so it may contain anomalies that were not found.",
        ),
        Verdict::Invalid => (
            "Limits of an invalid verdict",
            "The operations above violate a guarantee, under the assumptions above. The history may contain \
             further anomalies.",
        ),
    };
    Panel::new("meaning", title, Audience::Executive, Meaning { words })
}
