//! Keeps a list with pages from passing for one that loses elements.
//!
//! The smoke test that shows pages adds many elements, which would slow down the start of each run. So it takes place
//! before a sweep, and after a run whose reads may have been cut off.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use wrack_history::History;
use wrack_runner::RunRequest;
use wrack_scenario::System;
use wrack_sim::driver::Refusal;

use super::{smoke_test_here, subject};
use crate::launcher::supervised;

/// Few services have larger pages by default. A run that reads one of those leads to another smoke test.
const PAGE_SIZE_USUAL_MAX: usize = 100;
const PAGE_SIZE_MIN: usize = 2;

/// The systems that this process has tested, each with a size up to which it has no pages.
static TESTED: Mutex<Vec<(System, usize)>> = Mutex::new(Vec::new());

/// A smoke test that notices pages of this size, and those of usual sizes that the scenario can fill.
pub(super) fn smoke_test(request: &RunRequest<'_>, size: usize) -> Result<String, Refusal> {
    let usual = PAGE_SIZE_USUAL_MAX.min(request.scenario.operations_expected() as usize);
    let (system, size) = (&subject(request).system, size.max(usual));
    let exchanges = match system.is_supervised {
        true => supervised::smoke_test(request, size + 1),
        false => smoke_test_here(request, Ok(None), size + 1),
    }?;
    if has_sets(request) {
        TESTED.lock().unwrap_or_else(PoisonError::into_inner).push((system.clone(), size));
    }
    Ok(exchanges)
}

/// Errors: the reads of this history lack elements because they return only a page.
pub(super) fn rule_out(request: &RunRequest<'_>, history: &History) -> Result<(), Refusal> {
    let system = &subject(request).system;
    // The only list of a system that Wrack does not start is not empty again.
    let can_begin_anew =
        system.starts_members() || system.programs.is_none() && system.client.has_keys("add");
    let size = (can_begin_anew && has_sets(request)).then(|| possible_page_size(history)).flatten();
    let Some(size) = size.filter(|size| !is_tested(system, *size)) else { return Ok(()) };
    // The logs of the run must stay.
    let (mut scenario, folder) = (
        request.scenario.clone(),
        subject(request).folder.join(format!(".smoke-test-{}", std::process::id())),
    );
    if let Some(subject) = scenario.subject.as_mut().filter(|_| !system.is_supervised) {
        Arc::make_mut(subject).folder.clone_from(&folder);
    }
    let tested = smoke_test(&RunRequest { scenario: &scenario, ..*request }, size);
    let _ = std::fs::remove_dir_all(folder);
    match tested {
        Err(unfit @ Refusal::Unfit(_)) => Err(unfit),
        _ => Ok(()),
    }
}

fn has_sets(request: &RunRequest<'_>) -> bool {
    request.workload().info.model == "set"
}

fn is_tested(system: &System, size: usize) -> bool {
    let tested = TESTED.lock().unwrap_or_else(PoisonError::into_inner);
    tested.iter().any(|(other, size_max)| other == system && size <= *size_max)
}

/// The length of the longest reads, if one of them is the last of its key and lacks an acknowledged element.
fn possible_page_size(history: &History) -> Option<usize> {
    let served = |function| {
        history.operations.iter().filter(move |one| one.is_ok() && one.function == function)
    };
    let reads = served("read").filter_map(|read| Some((&read.key, read.result.as_list()?)));
    let size = reads.clone().map(|(_, elements)| elements.len()).max()?;
    let last = BTreeMap::from_iter(reads);
    let deleted = BTreeSet::from_iter(served("delete").map(|delete| &delete.argument));
    let is_cut = served("add").filter(|add| !deleted.contains(&add.argument)).any(|add| {
        last.get(&add.key).is_some_and(|all| all.len() == size && !all.contains(&add.argument))
    });
    (is_cut && size >= PAGE_SIZE_MIN).then_some(size)
}
