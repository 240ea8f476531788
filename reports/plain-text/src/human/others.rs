//! The anomalies of a run besides the one in its first line.

use wrack_guarantees::explanation::is_excess;
use wrack_history::{Anomaly, Run};

use super::sections::left_out;
use crate::{cause, summary, text};

const ANOMALIES_MAX: usize = 10;

/// The anomalies besides that of the first line: one for each cause, with the number of the others.
pub fn anomalies(run: &Run) -> Vec<String> {
    let mut groups: Vec<Vec<&Anomaly>> = match run.picture.why.is_empty() {
        true => summary::anomalies(run).into_iter().map(|anomaly| vec![anomaly]).collect(),
        false => cause::grouped(run),
    };
    if groups.is_empty() {
        return Vec::new();
    }
    let first = groups.remove(0);
    let like_first = others(run, &first, "the same cause as the first", "like the first");
    let line = |group: &Vec<&Anomaly>| {
        let finding = match group[0].to_string() == first[0].to_string() {
            true => format!("{}: as above", summary::violation(&group[0].code)),
            false => summary::finding(group[0]),
        };
        match others(run, group, "this cause", "like it") {
            Some(others) => format!("{finding} (and {others})"),
            None => finding,
        }
    };
    // Many early anomalies of one guarantee must not hide another guarantee, nor losses a duplicate.
    let kind = |anomaly: &Anomaly| (anomaly.code.clone(), is_excess(anomaly));
    let is_repeated = |place: usize| {
        groups[..place].iter().chain([&first]).any(|other| kind(other[0]) == kind(groups[place][0]))
    };
    let mut shown: Vec<usize> = (0..groups.len()).collect();
    shown.sort_by_cached_key(|place| is_repeated(*place));
    shown.truncate(ANOMALIES_MAX);
    shown.sort_unstable();
    let lines = shown.into_iter().map(|place| line(&groups[place]));
    like_first.into_iter().chain(lines).chain(left_out(groups.len(), ANOMALIES_MAX)).collect()
}

/// How many anomalies follow the first of a group: `2 more examples with this cause; keys k0 and k1`.
fn others(run: &Run, group: &[&Anomaly], same_cause: &str, alike: &str) -> Option<String> {
    let others = group.get(1..).filter(|others| !others.is_empty())?;
    let keys = summary::keys(run, group).map(|keys| format!("; {keys}")).unwrap_or_default();
    let why = cause::of(run, group[0]).filter(|why| !why.account.is_unexplained);
    let how = if why.is_some() { format!("with {same_cause}") } else { alike.into() };
    // Checkers store only some anomalies, so this is not the number of violations.
    Some(format!("{} {how}{keys}", text::counted(others.len() as u64, "more examples")))
}
