//! The cause of an anomaly, as the terminal, reports and failing tests tell it.
//!
//! A simulated run has its causes in its picture. Of any other run only its faults, the member that answered and the steps
//! of an old picture are known.

use wrack_history::picture::{Cause, Meaning};
use wrack_history::{Anomaly, Run};

use crate::{human, summary, text};

/// How a cause begins that tells only what else happened.
pub const NOT_FOUND: &str = "Cause not found";

/// The cause of an anomaly of the run, if its picture has one.
pub fn of<'a>(run: &'a Run, anomaly: &Anomaly) -> Option<&'a Cause> {
    let place = place(run, anomaly)?;
    run.picture.why.iter().find(|cause| cause.anomalies.contains(&place))
}

/// The cause of the first reported anomaly, or else what is known about it.
pub fn cause(run: &Run) -> Option<String> {
    let first = summary::first_anomaly(run)?;
    of(run, first).map(|cause| cause.text.clone()).or_else(|| known(run, first))
}

/// The anomalies with one cause, or of one guarantee where no cause is known. [`summary::first_anomaly`] comes first.
pub fn grouped(run: &Run) -> Vec<Vec<&Anomaly>> {
    let mut groups: Vec<Vec<&Anomaly>> = Vec::new();
    for anomaly in summary::anomalies(run) {
        let is_alike =
            |other: &Anomaly| other.code == anomaly.code && of(run, other) == of(run, anomaly);
        match groups.iter_mut().find(|group| is_alike(group[0])) {
            Some(group) => group.push(anomaly),
            None => groups.push(vec![anomaly]),
        }
    }
    groups
}

fn place(run: &Run, anomaly: &Anomaly) -> Option<u32> {
    Some(run.anomalies().position(|one| std::ptr::eq(one, anomaly))? as u32)
}

fn known(run: &Run, anomaly: &Anomaly) -> Option<String> {
    let stories =
        run.picture.stories.iter().filter(|story| Some(story.anomaly) == place(run, anomaly));
    let mut steps = stories.flat_map(|story| &story.steps);
    let answer = steps
        .rfind(|step| matches!(step.meaning, Some(Meaning::Response { .. })))
        .map(|step| step.text.clone());
    let named = anomaly.operations.iter().filter_map(|id| run.history.operation(*id));
    let to_ns = anomaly.at_ns.or(named.clone().map(|one| one.complete.ns).max())?;
    let from_ns = named.map(|one| one.invoke.ns).min().unwrap_or(to_ns);
    let active = run.faults.iter().filter(|fault| {
        fault.injected_ns.is_some_and(|ns| ns <= to_ns)
            && fault.healed_ns.is_none_or(|ns| ns >= from_ns)
    });
    let faults: Vec<_> = active.take(3).map(human::fault_in_time).collect();
    let faults =
        (!faults.is_empty()).then(|| format!("meanwhile there was the {}", text::list(&faults)));
    let all: Vec<String> = answer.into_iter().chain(faults).collect();
    (!all.is_empty()).then(|| format!("{NOT_FOUND}. Observed: {}.", all.join("; ")))
}

#[cfg(test)]
mod tests {
    use wrack_history::Judgement;
    use wrack_history::picture::{Step, StepKind, Story};

    use super::*;

    fn with_anomalies(count: usize) -> Run {
        let mut judgement = Judgement::new("LIN");
        (0..count)
            .for_each(|_| judgement.contradict(Anomaly { at_ns: Some(1), ..Anomaly::default() }));
        Run { judgements: vec![judgement], ..Run::default() }
    }

    #[test]
    fn anomalies_with_one_cause_are_one_group() {
        let mut run = with_anomalies(3);
        assert_eq!((grouped(&run).len(), cause(&run)), (1, None));
        let why = |anomalies: &[u32], text: &str| Cause {
            anomalies: anomalies.into(),
            text: text.into(),
            faults: vec![],
        };
        run.picture.why = vec![why(&[0, 2], "One."), why(&[1], "Another.")];
        assert_eq!(grouped(&run).iter().map(Vec::len).collect::<Vec<_>>(), [2, 1]);
        assert_eq!(cause(&run).as_deref(), Some("One."));
    }

    #[test]
    fn an_old_picture_still_names_the_node_that_answered() {
        let mut run = with_anomalies(1);
        let step = Step {
            meaning: None,
            ..Step::new(0, StepKind::Client, "read: ok, answered by n1".into())
        };
        run.picture.stories.push(Story { anomaly: 0, steps: vec![step], left_out: 0 });
        run.picture.complete();
        assert_eq!(
            cause(&run).as_deref(),
            Some("Cause not found. Observed: read: ok, answered by n1.")
        );
    }
}
