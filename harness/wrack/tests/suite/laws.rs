//! Laws that every scenario must satisfy, checked on generated scenarios. None needs an expected value.
//!
//! `WRACK_CASES=0..200` chooses other cases, and `WRACK` another program. Without the variable, a quarter of the cases
//! run. CI sets `WRACK_CASES=full`.

mod account;
mod actions;
mod architectures;
mod causes;
mod counts;
mod data;
mod gate;
mod generated_architecture;
mod input;
mod irrelevant;
mod keys;
mod mixed;
mod model;
mod operated;
mod overtime;
mod pages;
mod queues;
mod restarts;
mod review;
mod slos;
mod statements;
mod timers;

use std::ops::Range;
use std::path::Path;

/// The numbers of the cases to generate.
#[expect(clippy::disallowed_methods, reason = "the variable only chooses the cases")]
pub(crate) fn cases(full: Range<u64>) -> Range<u64> {
    let Ok(chosen) = std::env::var("WRACK_CASES") else {
        return full.start..full.start + (full.end - full.start).div_ceil(4);
    };
    if chosen == "full" {
        return full;
    }
    let (from, to) = chosen.split_once("..").expect("`full`, or a range such as 0..2000");
    from.parse().unwrap()..to.parse().unwrap()
}

/// What became of a case that did not break its law.
enum Coverage {
    Tested,
    /// The law says nothing about the case, for example because Wrack refuses its scenario.
    Skipped,
}

/// Checks a law that applies to every case.
pub(crate) fn check_law(full: Range<u64>, law: impl Fn(u64, &Path) -> Result<(), String>) {
    check_partial_law(full, |number, folder| law(number, folder).map(|()| Coverage::Tested));
}

/// Checks a law on each case, in a new folder. The folder of a case that breaks the law is kept.
///
/// At least two thirds of the cases must really test the law. Further cases replace skipped ones, up to four times as many in all.
fn check_partial_law(full: Range<u64>, law: impl Fn(u64, &Path) -> Result<Coverage, String>) {
    let cases = cases(full);
    let count = cases.end - cases.start;
    let required = (2 * count).div_ceil(3);
    let mut tested = 0;
    let mut skipped = 0;
    let mut failed = 0;
    for number in cases.start..cases.start + 4 * count {
        if number >= cases.end && tested + failed >= required {
            break;
        }
        let folder = tempfile::tempdir().unwrap();
        match law(number, folder.path()) {
            Ok(Coverage::Tested) => tested += 1,
            Ok(Coverage::Skipped) => skipped += 1,
            Err(why) => {
                println!("case {number}, in {}: {why}", folder.keep().display());
                failed += 1;
            }
        }
    }
    println!("{tested} cases passed, {failed} failed, and {skipped} were skipped");
    assert!(failed == 0, "{failed} of {} cases fail", tested + failed);
    assert!(tested >= required, "only {tested} cases tested the law, but {required} must");
}

#[test]
#[should_panic = "only 0 cases tested the law"]
fn a_law_that_skips_its_cases_fails() {
    check_partial_law(0..4, |_, _| Ok(Coverage::Skipped));
}
