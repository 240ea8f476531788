//! Heals a live system before the process exits, and names the faults that may still be active.

use std::panic::{self, AssertUnwindSafe};
use std::path::Path;

use wrack_cluster::launcher::healing::{self, ActiveFault, FinalHeal};
use wrack_history::shell;

use crate::exit::{Exit, Failure};

/// Runs a command, and heals its faults whether it returns, fails or panics. A command that leaves a fault behind never passes.
pub fn around(command: impl FnOnce() -> Result<Exit, Failure>) -> Result<Exit, Failure> {
    warn_of_leftovers(Path::new("."));
    let result = panic::catch_unwind(AssertUnwindSafe(command));
    healing::heal_all();
    let is_healed = report();
    match result.unwrap_or_else(|panic| panic::resume_unwind(panic)) {
        Ok(Exit::AsExpected) if !is_healed => Ok(Exit::Unknown),
        result => result,
    }
}

/// Prints the final heals, and returns whether all of them succeeded.
pub fn report() -> bool {
    let mut is_healed = true;
    for heal in healing::take_final_heals() {
        match heal {
            FinalHeal::Healed(fault) => errln!("healed {}", name(&fault)),
            FinalHeal::Failed { fault, error, journal } => {
                is_healed = false;
                errln!(
                    "error: {} may still be active: {}\n{}",
                    name(&fault),
                    one_line(&error),
                    remedy(&fault, &journal)
                );
            }
        }
    }
    is_healed
}

/// Names the faults that earlier commands recorded in this folder and never healed.
pub fn warn_of_leftovers(folder: &Path) {
    // The outer process has warned already.
    if wrack_isolated_hosts::is_inside() {
        return;
    }
    for (journal, fault) in healing::leftovers(folder) {
        errln!(
            "warning: {} may still be active: an earlier command ended without healing it\n{}",
            name(&fault),
            remedy(&fault, &journal)
        );
    }
}

fn name(ActiveFault { system, fault, member, .. }: &ActiveFault) -> String {
    one_line(&format!("the fault {fault} at {member} (system {system})"))
}

fn remedy(fault: &ActiveFault, journal: &Path) -> String {
    // A script of several lines must stay valid, so its lines are only indented.
    let heal = Vec::from_iter(fault.heal.lines().map(one_line)).join("\n    ");
    let journal = one_line(&shell::word(journal.display()));
    format!("  heal it:         {heal}\n  then clear this: rm {journal}")
}

fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}
