//! The errors of a running system: answers with a status from 500 to 599, attempts without an answer, and exceptions and panics in its logs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use wrack_history::event::{ErrorClass, Errors};
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::FaultDetail;
use wrack_history::sort::OrderBy;
use wrack_history::{FaultKind, NodeIndex, Run};

use crate::members::Summary;
use crate::{cause, fault, text};

/// Errors that are alike, on all members.
pub struct Group {
    /// What they have in common.
    pub shape: String,
    /// The first one, and their number.
    pub errors: Errors,
    pub first_ns: u64,
    /// The members, beginning with that of the first one.
    pub members: Vec<NodeIndex>,
}

impl Group {
    /// Whether a fault may explain it.
    pub fn follows_fault(&self, run: &Run) -> bool {
        begun(run, self.first_ns).next().is_some()
    }
}

/// All groups: first those that began before any fault, then by their sort and their size.
pub fn groups(run: &Run) -> Vec<Group> {
    let mut all =
        Vec::from_iter(run.events.iter().filter_map(|event| Some((event, event.errors()?))));
    all.order_by(|(record, _)| record.ns);
    let mut groups = BTreeMap::<_, Group>::new();
    for (record, errors) in all {
        let shape = Errors::shape(errors.class, &errors.title);
        let (count, last_ns, key) = (errors.count, errors.last_ns, (errors.class, shape.clone()));
        let errors = Errors { count: 0, ..errors.clone() };
        let first = Group { shape, errors, first_ns: record.ns, members: Vec::new() };
        let Group { errors, members, .. } = groups.entry(key).or_insert(first);
        (errors.count, errors.last_ns) = (errors.count + count, errors.last_ns.max(last_ns));
        members.extend((!members.contains(&record.node)).then_some(record.node));
    }
    let mut groups = Vec::from_iter(groups.into_values());
    groups.order_by(|one| {
        (one.follows_fault(run), one.errors.class, Reverse(one.errors.count), one.first_ns)
    });
    groups
}

/// A sentence for each group, with the lines of its first error.
pub fn events(run: &Run) -> Vec<Summary> {
    let event = |group: Group| {
        let origin = origin(run, &group, fault::in_time);
        let Errors { class, title, mut lines, count, last_ns } = group.errors;
        let last = (count > 1).then(|| format!(", last at {}", text::moment(last_ns)));
        let words =
            format!("{} {origin}{}: {title}", counted(count, class), last.unwrap_or_default());
        lines.iter_mut().for_each(|line| *line = line.replace('\t', "    ").into());
        Summary { words, lines }
    };
    groups(run).into_iter().map(event).collect()
}

/// `from web, first at 1.200 s during the pause of db (…)`.
pub fn origin(run: &Run, group: &Group, name: fn(&ResolvedFault) -> String) -> String {
    let Group { errors, first_ns, members, .. } = group;
    let members = Vec::from_iter(members.iter().map(|node| text::node(run, *node)));
    let (first, at) = (if errors.count > 1 { "first " } else { "" }, text::moment(*first_ns));
    let preposition = if matches!(errors.class, ErrorClass::Command | ErrorClass::Unanswered) {
        "at"
    } else {
        "from"
    };
    format!(
        "{preposition} {}, {first}at {at} {}",
        text::list(&members),
        circumstances(run, *first_ns, name)
    )
}

/// `43 error responses`, `1 exception`.
fn counted(count: u64, class: ErrorClass) -> String {
    let plural = match class {
        ErrorClass::Status => "error responses",
        ErrorClass::Command => "failed commands",
        ErrorClass::Fatal => "fatal errors",
        ErrorClass::Exception => "exceptions",
        ErrorClass::Logged => "logged errors",
        ErrorClass::Unanswered => "unanswered attempts",
    };
    text::counted(count, plural)
}

/// The faults that were active at a time, or else the last one before it that had an effect.
pub(crate) fn circumstances(run: &Run, ns: u64, name: fn(&ResolvedFault) -> String) -> String {
    let active = begun(run, ns).filter(|one| end_ns(one).is_some_and(|to| ns <= to));
    let mut named = BTreeSet::new();
    let names = active.map(name).filter(|name| named.insert(name.clone()));
    let active = text::first_few(names, cause::NAMED_MAX);
    let rank = |one: &&ResolvedFault| (one.effect > 0, end_ns(one).or(one.injected_ns));
    match begun(run, ns).max_by_key(rank) {
        _ if !active.is_empty() => format!("during {}", text::list(&active)),
        Some(last) => format!("after {}", name(last)),
        None if run.faults.is_empty() => "without any fault".into(),
        None => "before any fault".into(),
    }
}

fn begun(run: &Run, ns: u64) -> impl Iterator<Item = &ResolvedFault> {
    run.faults.iter().filter(move |one| start_ns(one).is_some_and(|from| from <= ns))
}

/// When a fault began to act. A failpoint does nothing until a node reaches it.
fn start_ns(fault: &ResolvedFault) -> Option<u64> {
    if fault.kind != FaultKind::Failpoint {
        return fault.injected_ns;
    }
    let first_ns = fault.effect_span_ns.map(|(first_ns, _)| first_ns);
    first_ns.or(fault.injected_ns).filter(|_| fault.effect > 0)
}

/// When a fault stopped acting. A failpoint can stay set long after the last node that reached it has returned.
pub(crate) fn end_ns(fault: &ResolvedFault) -> Option<u64> {
    let (FaultDetail::Failpoint(trap), Some((_, last_ns))) = (&fault.detail, fault.effect_span_ns)
    else {
        return fault.healed_ns;
    };
    Some(last_ns.saturating_add(trap.down_ns).min(fault.healed_ns.unwrap_or(u64::MAX)))
}
