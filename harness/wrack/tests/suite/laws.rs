//! Laws that every scenario must satisfy, checked on generated scenarios. None needs an expected value.
//!
//! `WRACK_CASES=0..200` chooses other cases, and `WRACK` another program. The quick tests set `WRACK_CASES=quarter`.

mod account;
mod actions;
mod architectures;
mod causes;
mod counts;
mod gate;
mod generated_architecture;
mod input;
mod irrelevant;
mod keys;
mod mixed;
mod model;
mod operated;
mod queues;
mod restarts;
mod slos;
mod timers;

use std::ops::Range;

/// The numbers of the cases to generate.
#[expect(clippy::disallowed_methods, reason = "the variable only chooses the cases")]
pub(crate) fn cases(default: Range<u64>) -> Range<u64> {
    let Ok(chosen) = std::env::var("WRACK_CASES") else { return default };
    if chosen == "quarter" {
        return default.start..default.start + (default.end - default.start).div_ceil(4);
    }
    let (from, to) = chosen.split_once("..").expect("a range such as 0..2000");
    from.parse().unwrap()..to.parse().unwrap()
}

/// Checks a law on each case, in a new folder. The folder of a case that breaks the law is kept.
fn check_law(default: Range<u64>, law: impl Fn(u64, &std::path::Path) -> Result<(), String>) {
    let cases = cases(default);
    let mut failed = 0;
    for number in cases.clone() {
        let folder = tempfile::tempdir().unwrap();
        if let Err(why) = law(number, folder.path()) {
            println!("case {number}, in {}: {why}", folder.keep().display());
            failed += 1;
        }
    }
    assert!(failed == 0, "{failed} of {} cases fail", cases.count());
}
