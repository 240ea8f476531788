//! Calls the requests in explanations by the names of their endpoints.
//!
//! Checkers know a request only as a `write` or an `add`, because its meaning depends on that name. Readers know it as `order(38)`.

use std::collections::{BTreeMap, BTreeSet};

use wrack_checkers::phrase;
use wrack_history::{Anomaly, History, Judgement, Operation};

/// Renames the operations of each anomaly from their functions in `viewed` to their endpoints in `recorded`.
pub(super) fn name_endpoints(judgement: &mut Judgement, viewed: &History, recorded: &History) {
    for anomaly in &mut judgement.anomalies {
        let names = names(anomaly, viewed, recorded);
        let rename = |text: &str| {
            let renamed =
                names.iter().fold(format!(" {text}"), |text, (from, to)| text.replace(from, to));
            renamed[1..].to_owned()
        };
        anomaly.explanation = rename(&anomaly.explanation);
        anomaly.proof = anomaly.proof.as_deref().map(rename);
        for step in anomaly.counterexample.iter_mut().flat_map(|proof| &mut proof.operations) {
            step.text = rename(&step.text).into();
        }
    }
}

/// Pairs such as ` write(38)` and ` order(38)`, for the changes of the anomaly's key. A call that several endpoints share is omitted.
fn names(anomaly: &Anomaly, viewed: &History, recorded: &History) -> Vec<(String, String)> {
    let is_renamed = |change: &&Operation| {
        !change.argument.is_nil() && anomaly.key.as_ref().is_none_or(|key| *key == change.key)
    };
    let text = anomaly.to_string();
    let mut names = BTreeMap::<String, BTreeSet<String>>::new();
    for change in viewed.operations.iter().filter(is_renamed) {
        let call = format!(" {}", phrase::call(change));
        if let Some(request) = recorded
            .operation(change.id)
            .filter(|_| anomaly.operations.contains(&change.id) || text.contains(&call))
        {
            names.entry(call).or_default().insert(format!(" {}", phrase::call(request)));
        }
    }
    names.retain(|_, requests| requests.len() == 1);
    names
        .into_iter()
        .filter_map(|(call, mut requests)| Some((call, requests.pop_first()?)))
        .collect()
}
