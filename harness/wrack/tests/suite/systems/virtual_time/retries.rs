//! The causes of a service that mishandles its dependency: an unsafe retry, and a start without any retry.

use std::fs;

use tempfile::TempDir;
use wrack_plain_text::cause::ONLY_TIMING;

use super::super::needs::{Need, lacks};
use super::{RESULT, RUN, check, project};

wrack_cases::tests!("retries.cases");

const SAME_REQUEST: &str = "the same request";

const SYSTEM: &str = "[system]
time = 'virtual'
promises = ['counter-bounds']
[system.kinds.web]
nodes = 1
after = 'db'
restart = 'no'
command = 'python3 -S {here}/store.py web'
[system.kinds.db]
nodes = 1
command = 'python3 -S {here}/store.py db'
ready = 'tcp://{address}:8080'
[system.client]
to = 'web'
url = 'http://{address}:8080'
read = { request = 'GET /{key}' }
increment = { request = 'POST /{key}/{amount}' }
";
const RESETS: &str =
    "{ kind = 'connection-reset', target = 'db', at = '500ms', for = '1s', share = '40%' }";

fn counter(faults: &str) -> TempDir {
    let folder = project(SYSTEM, include_str!("retries/counter.py"), "");
    let scenario = format!(
        "title = 't'\nstory = 's'\nhypothesis = 'h'\nfault = [{faults}]\n\
         [workload]\nname = 'counter'\nclients = 2\nkeys = 1\nrate = '20/s'\n\
         [phases]\nfaults = '3s'\nquiet = '1s'\n"
    );
    fs::write(folder.path().join("faults.toml"), scenario).unwrap();
    folder
}

#[test]
#[ignore = "slow"]
fn a_duplicated_increment_shows_both_requests() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = counter(RESETS);
    let ran =
        check(folder.path(), &RUN, 1, &format!("db received {SAME_REQUEST} 2 times: POST /k0/"));
    assert_eq!(ran.out.matches("web sent the request to db at").count(), 2, "{}", ran.out);
    assert!(!ran.out.contains(ONLY_TIMING), "{}", ran.out);

    // Clients are mostly idle here, and every reset must count anyway.
    let read = |file| fs::read_to_string(folder.path().join(RESULT).join(file)).unwrap();
    let result: serde_json::Value = serde_json::from_str(&read("result.json")).unwrap();
    assert_eq!(
        result["faults"][0]["effect"],
        read("members/web.log").matches("reset by peer").count()
    );
}
