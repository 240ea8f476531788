//! The cause of a hang shows the member that stopped answering, and no threads of a healthy member.

use std::fs;

use super::super::{RUN, check, project, store, store_in_python};
use crate::causes::cause_in;
use crate::systems::needs::{Need, lacks};

const OF_DB: &str = "of db";

/// The cause of a hang of a proxy or of the store behind it. The store runs some code once, during the run.
fn cause(proxy_mode: &str, code_in_store: &str) -> String {
    let kinds = "[system.kinds.db]\nnodes = 1\ncommand = 'python3 -S {here}/store.py'\nready = 'tcp://db:8080'\n\
                 [system.kinds.web]\nnodes = 1\nafter = 'db'\ncommand =";
    let system = store(&format!("python3 -S {{here}}/proxy.py {proxy_mode}"));
    let system = system.replace("nodes = 1\n", "").replace("command =", kinds) + "to = 'web'\n";
    let timer = format!("Lock(); threading.Timer(2, lambda: {code_in_store}).start()");
    let promise = "[[guarantee]]\ncode = 'LIVE'\nwithin = '1s'\n";
    let folder = project(&system, &store_in_python().replace("Lock()", &timer), promise);
    fs::write(folder.path().join("proxy.py"), include_str!("hangs/proxy.py")).unwrap();
    cause_in(&check(folder.path(), &RUN, 1, "cause: web did not answer ").out)
}

#[test]
#[ignore = "slow"]
fn a_hang_in_an_event_loop_shows_no_thread_of_a_healthy_store() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    for (mode, expected) in
        [("awaits", "in an asynchronous task"), ("blocks", "1 thread of web stuck in serve")]
    {
        let cause = cause(mode, "threading.Event().wait()");
        assert!(cause.contains(expected) && !cause.contains(OF_DB), "{cause}");
    }
}

#[test]
#[ignore = "slow"]
fn a_hang_behind_a_proxy_shows_the_threads_of_the_store() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let cause = cause("works", "lock.acquire()");
    for part in [&*format!("{OF_DB} stuck in Handler.do_GET"), "db received a request from web"] {
        assert!(cause.contains(part), "{cause}");
    }
}
