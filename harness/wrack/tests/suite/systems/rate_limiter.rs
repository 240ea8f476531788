//! The page `docs/start/test-suite.md`.

use super::django_shop::after_tutorial;
use super::needs::{Need, lacks};
use super::{missing, program, run};

#[test]
#[ignore = "slow"]
fn tier_all_an_existing_pytest_suite_finds_the_bug_of_the_limiter() {
    if lacks(&[Need::Namespaces, Need::Django, Need::Pytest, Need::Redis]) {
        return;
    }
    after_tutorial("rate-limiter", "test-suite.md", 2, |folder, command, shown| {
        let ran = run(program(folder, true), &Vec::from_iter(command.split(' ')));
        let output = ran.err + &ran.out;
        assert_eq!(missing(shown, &output), None, "{command}: {output}");
    });
}
