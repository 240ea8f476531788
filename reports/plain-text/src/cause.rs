//! The cause of an anomaly, as the terminal, reports and failing tests tell it.
//!
//! A run has its causes in its picture. Without one, only its faults are known.

use wrack_guarantees::explanation::is_excess;
use wrack_history::picture::{Cause, CauseAccount, Story};
use wrack_history::{Anomaly, Run};

use crate::{asserted, fault, objective, summary, text, trail};

/// How a summary begins if Wrack found no mechanism.
pub const NOT_FOUND: &str = "Wrack could not find the cause";
const NOT_ANALYSED: &str = "Wrack has not analysed the cause of this anomaly.";
/// What a remark says about a fault that an anomaly may need only by coincidence.
pub const ONLY_TIMING: &str = "may only affect timing";
/// The number of faults that a cause names.
pub const NAMED_MAX: usize = 3;

/// The cause of an anomaly of the run, if its picture has one.
pub fn of<'a>(run: &'a Run, anomaly: &Anomaly) -> Option<&'a Cause> {
    let place = place(run, anomaly)?;
    run.picture.why.iter().find(|cause| cause.anomalies.contains(&place))
}

/// The story of an anomaly of the run, if its picture has one.
pub fn story<'a>(run: &'a Run, anomaly: &Anomaly) -> Option<&'a Story> {
    let place = place(run, anomaly)?;
    run.picture.stories.iter().find(|story| story.anomaly == place)
}

/// The cause of the first reported anomaly, or else what is known about it.
pub fn cause(run: &Run) -> Option<CauseAccount> {
    let first = summary::first_anomaly(run)?;
    if let Some(cause) = of(run, first) {
        return Some(cause.account.clone());
    }
    let active = active_faults(run, first);
    (!active.is_empty()).then(|| CauseAccount {
        summary: format!("{NOT_ANALYSED} {}.", untested(run, &active)),
        is_unexplained: true,
        ..CauseAccount::default()
    })
}

/// The cause of what the headline tells: the first anomaly, or else a missed objective.
pub fn leading(run: &Run) -> Option<CauseAccount> {
    cause(run).or_else(|| objective::cause(run, objective::leading_miss(run)?).map(Into::into))
}

/// `cause:` with the summary, and the steps and remarks below it.
pub fn lines(account: &CauseAccount) -> Vec<String> {
    [vec![format!("cause: {}", account.summary)], details(account)].concat()
}

/// The summary with its steps and remarks, and line feeds between them.
pub fn in_lines(account: &CauseAccount) -> String {
    [vec![account.summary.clone()], details(account)].concat().join("\n")
}

/// The documented bug of the variant, with its label.
pub fn documented_bug(account: &CauseAccount) -> Option<String> {
    account.documented_bug.as_ref().map(|bug| format!("Documented bug of this variant: {bug}"))
}

/// The documented bug, the numbered steps with their stacks, the trigger and the remarks, as indented lines.
fn details(account: &CauseAccount) -> Vec<String> {
    let mut lines = Vec::from_iter(documented_bug(account).map(|bug| format!("  {bug}")));
    for (number, step) in (1..).zip(&account.steps) {
        lines.push(format!("  {number}. {}", step.text));
        lines.extend(step.frames.iter().map(|frame| format!("       {frame}")));
    }
    lines
        .extend(account.trigger.iter().chain(&account.remarks).map(|remark| format!("  {remark}")));
    lines
}

/// A cause without its stacks, for formats that have one text for it.
pub fn paragraph(CauseAccount { summary, steps, trigger, remarks, .. }: &CauseAccount) -> String {
    let all = [summary].into_iter().chain(steps.iter().map(|step| &step.text));
    Vec::from_iter(all.chain(trigger).chain(remarks).map(String::as_str)).join(" ")
}

/// The anomalies with one cause, or of one guarantee where no cause is known; each assertion has its own group, and so do duplicates.
/// [`summary::first_anomaly`] comes first.
pub fn grouped(run: &Run) -> Vec<Vec<&Anomaly>> {
    let mut groups: Vec<Vec<&Anomaly>> = Vec::new();
    for anomaly in summary::anomalies(run) {
        let kind = |one| (of(run, one), asserted::name(run, one), is_excess(one));
        let is_alike = |other| kind(other) == kind(anomaly);
        match groups.iter_mut().find(|group| group[0].code == anomaly.code && is_alike(group[0])) {
            Some(group) => group.push(anomaly),
            None => groups.push(vec![anomaly]),
        }
    }
    groups
}

/// The index of an anomaly among all of the run.
pub fn place(run: &Run, anomaly: &Anomaly) -> Option<u32> {
    Some(run.anomalies().position(|one| std::ptr::eq(one, anomaly))? as u32)
}

/// The indices of the faults with an effect that were active between the first operation or message of an anomaly and the moment when it showed.
pub fn active_faults(run: &Run, anomaly: &Anomaly) -> Vec<usize> {
    let named = anomaly.operations.iter().filter_map(|id| run.history.operation(*id));
    let to_ns = anomaly.at_ns.or(named.clone().map(|one| one.complete.ns).max());
    let mentions = trail::of(run, anomaly).into_iter().map(|(record, _)| record.ns);
    let from_ns = named.map(|one| one.invoke.ns).chain(mentions).min().or(to_ns).unwrap_or(0);
    let is_active = |at: &usize| {
        let fault = &run.faults[*at];
        fault.effect > 0
            && fault.injected_ns.is_some_and(|ns| ns <= to_ns.unwrap_or(u64::MAX))
            && fault.healed_ns.is_none_or(|ns| ns >= from_ns)
    };
    (0..run.faults.len()).filter(is_active).collect()
}

/// What a cause says about these active faults if the run was not repeated without them. It has no last full stop.
pub fn untested(run: &Run, active: &[usize]) -> String {
    if run.faults.is_empty() {
        return "The run had no faults".into();
    }
    let named = active.iter().map(|at| fault::in_time(&run.faults[*at]));
    let named = text::first_few(named, NAMED_MAX);
    let list = if active.is_empty() { "none".into() } else { text::list(&named) };
    format!("Active faults: {list}. Wrack did not test which faults the anomaly needs")
}

#[cfg(test)]
mod tests {
    use wrack_history::Judgement;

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
            account: text.to_owned().into(),
            ..Cause::default()
        };
        run.picture.why = vec![why(&[0, 2], "One."), why(&[1], "Another.")];
        assert_eq!(grouped(&run).iter().map(Vec::len).collect::<Vec<_>>(), [2, 1]);
        assert_eq!(cause(&run).unwrap().summary, "One.");
    }
}
