//! The law: a run of real programs passes only if everything that its files ask for was tested and held, or if the files accept
//! the gap. The system is `untested.py`.

use super::{RESULT, RUN, Shop};

wrack_cases::tests!("untested.cases");

const SERVER: &str = "[system.kinds.web]\nnodes = 1\nready = 'tcp://web:8000'\n\
                      command = 'python3 -S {here}/untested.py serve'\n";
const TESTS: &str = "[system.tests]\ncommand = 'python3 -S untested.py test {junit}'\n";
const CRASH: &str =
    "[[fault]]\nkind = 'crash'\ntarget = 'web'\nat = '500ms'\nfor = '200ms'\nmin_effect = 0\n";

fn with_tests(bug: &str, rest: &str) -> Option<Shop> {
    let shop = system(bug, &format!("{TESTS}{rest}"))?;
    shop.edit("workload = { name = 'register', clients = 3, keys = 2, rate = '20/s' }\n", "");
    shop.edit("[system]", "[system]\nsettles_within = '2s'");
    Some(shop)
}

fn system(bug: &str, rest: &str) -> Option<Shop> {
    let shop = Shop::new("register", &format!("environment.BUG = '{bug}'\n{SERVER}{rest}"))?;
    shop.write("untested.py", include_str!("untested.py"));
    Some(shop)
}

#[test]
#[ignore = "slow"]
fn every_failed_test_is_counted_and_stored() {
    let Some(shop) = with_tests("refuses PUT", CRASH) else { return };
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'skip'");
    shop.expect(RUN, 1, &["12 tests failed in all"]);
    let result = shop.read(&format!("{RESULT}/result.json"));
    assert!((0..12).all(|number| result.contains(&format!("\"page{number}\""))));
    assert_eq!(result.matches("\"kind\": \"test\"").count(), 12, "the account has each test");
}
