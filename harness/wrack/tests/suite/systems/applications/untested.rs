//! The law: a run of real programs passes only if everything that its files ask for was tested and held, or if the files accept
//! the gap. The system is `untested.py`.

use super::{RESULT, RUN, Shop};

const SERVER: &str = "[system.kinds.web]\nnodes = 1\nready = 'tcp://web:8000'\n\
                      command = 'python3 -S {here}/untested.py serve'\n";
const CLIENT: &str = "[system.client]\nurl = 'http://{address}:8000'\nrefused = [409, 503]\n\
                      read = { request = 'GET /{key}', absent = 404 }\n\
                      write = { request = 'PUT /{key}/{value}' }\n";
const TESTS: &str = "[system.tests]\ncommand = 'python3 -S untested.py test {junit}'\n";
const CRASH: &str =
    "[[fault]]\nkind = 'crash'\ntarget = 'web'\nat = '500ms'\nfor = '200ms'\nmin_effect = 0\n";

fn with_clients(bug: &str, rest: &str) -> Option<Shop> {
    system(bug, &format!("{CLIENT}{rest}"))
}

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
fn a_delete_that_deletes_nothing_is_refused_whatever_its_url() {
    for target in ["/{key}", "/{key}?hard=true", "/trash/{key}"] {
        let delete = format!("delete = {{ request = 'DELETE {target}' }}\n");
        let Some(shop) = with_clients("", &delete) else { return };
        shop.expect(RUN, 65, &["the read still returns what was deleted"]);
    }
}

#[test]
fn tier_ci_a_missed_slo_fails_in_real_time() {
    let slo = "[[slo]]\nmetric = 'availability'\nat_least = '99%'\n";
    let Some(shop) = with_clients("errors", slo) else { return };
    shop.edit("20/s", "100/s").edit("clients = 3", "clients = 8");
    shop.expect(&format!("{RUN} --time real"), 1, &["availability"]);
    shop.expect("gate ./case.toml --seeds 0..1 --time real", 1, &["availability"]);
}

#[test]
fn changes_that_are_refused_for_good_violate_liveness() {
    let Some(shop) = with_clients("refuses PUT", CRASH) else { return };
    shop.expect(RUN, 1, &["No recovery: write on k", "status 503"]);
    shop.edit("refuses PUT", "").expect(RUN, 0, &["liveness"]);
}

#[test]
fn an_own_operation_may_be_declined_for_good_but_not_with_a_server_error() {
    let order = format!("order = {{ request = 'POST /orders' }}\n{CRASH}");
    let Some(shop) = with_clients("refuses POST", &order) else { return };
    shop.edit("20/s", "60/s").expect(RUN, 1, &["No recovery: order"]);
    shop.edit("refuses POST", "sold out").expect(RUN, 0, &["liveness"]);
}

#[test]
fn tier_ci_what_a_scenario_states_is_never_left_out_of_a_pass() {
    for (rest, part) in [
        ("[client]\nattempts = 2\n", "not tested: `attempts` for write"),
        ("[client]\nlate_duplicates = '10%'\n", "not tested: `late_duplicates` for write"),
    ] {
        let Some(shop) = with_clients("", rest) else { return };
        shop.expect(RUN, 2, &[part]);
    }
    let Some(shop) = with_clients("", "") else { return };
    shop.edit("quiet = '500ms'", "quiet = '500ms', stalls = '50%'");
    shop.expect(&format!("{RUN} --time real"), 2, &["cannot stall threads in any code"]);
    shop.edit("[system]", "[system]\npromises = ['linearizable', 'serializable']");
    shop.expect(RUN, 65, &["serializable cannot be judged"]);
}

#[test]
fn tier_ci_a_full_disk_in_real_time_must_show_an_effect() {
    let full = "[[fault]]\nkind = 'disk-full'\ntarget = 'web'\nat = '200ms'\nfor = '1s'\n";
    let Some(shop) = with_clients("", full) else { return };
    shop.edit("[system.client]", "files.note = 'some data'\nfolder = '/tmp'\n[system.client]");
    shop.expect(&format!("{RUN} --time real"), 2, &["nothing shows that the full disk"]);
}

#[test]
fn every_failed_test_is_counted_and_stored() {
    let Some(shop) = with_tests("refuses PUT", CRASH) else { return };
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'skip'");
    shop.expect(RUN, 1, &["12 tests failed in all"]);
    let result = shop.read(&format!("{RESULT}/result.json"));
    assert!((0..12).all(|number| result.contains(&format!("\"page{number}\""))));
    assert_eq!(result.matches("\"kind\": \"test\"").count(), 12, "the account has each test");
}

#[test]
fn a_failure_that_no_outage_provably_explains_is_unknown_unless_tests_may_fail() {
    let Some(shop) = with_tests("", CRASH) else { return };
    shop.edit(" {junit}", "").edit("'crash'", "'pause'").edit("for = '200ms'", "for = '700ms'");
    shop.expect(RUN, 2, &["cannot tie that to an outage", "may-fail"]);
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'may-fail'");
    shop.expect(RUN, 0, &["a failed test may hide a wrong answer"]);
}

#[test]
fn a_skipped_test_is_unknown_unless_the_file_accepts_it() {
    let Some(shop) = with_tests("skips", "") else { return };
    shop.expect(RUN, 2, &["skips 1 test even without faults (refund)"]);
    shop.edit("[system]", "[system]\naccept_untested = ['skiped-tests']");
    shop.expect(RUN, 65, &["did you mean `skipped-tests`"]);
    shop.edit("skiped", "skipped").expect(RUN, 0, &["valid"]);
}

#[test]
fn a_service_that_takes_no_part_in_the_tests_is_unknown_unless_the_file_accepts_it() {
    let other = "[system.kinds.other]\nnodes = 1\nafter = 'web'\n\
                 command = 'python3 -S {here}/untested.py subscribe'\n";
    let Some(shop) = with_tests("", other) else { return };
    shop.expect(RUN, 0, &["valid"]);
    shop.edit("subscribe", "sleep").expect(RUN, 2, &["no test reached other"]);
    shop.edit("[system]", "[system]\naccept_untested = ['other']").expect(RUN, 0, &["valid"]);
    shop.edit("accept_untested", "search.spare").expect(RUN, 0, &["valid"]);
}
