//! The cause in an architecture names the one weakness that was planted, whatever else its requests do.

use std::path::Path;

use wrack_sim::chance::{Purpose, Stream};

use super::check_law;
use crate::causes::cause_in;
use crate::program::run;

const DB: &str = "[store.db]\ntime = '2ms'\n";
const LAGGING: &str = "replicas = 1\nlag = '400ms'\nfailover_after = '1s'\n";
const PAYMENTS: &str = "[external.payments]\ntime = '20ms'\neffects = true\n";
const REDIS: &str = "[cache.redis]\ntime = '1ms'\nttl = '3s'\n";
const OUTBOX: &str = "outbox = 'events'\npoll = '1s'\n";
const SEARCH: &str = "[store.search]\ndata = 'set'\n\
    [service.indexer]\nconsumes = 'events'\ntimeout = '200ms'\ncalls = [{ write = 'search' }]\n\
    [queue.events]\nredeliver_after = '1s'\n";

const RENDER: &str = "[service.render]\ncalls = [{ read = 'db' }]\n";
const PAYER: &str = "[queue.payouts]\n\
    [service.payer]\nconsumes = 'payouts'\ncalls = ['payments', { write = 'db' }]\n";

const PRIMARY_DIES: &str = "kind = 'crash'\ntarget = 'db-1'\nfor = '4s'";
const FAILED_OVER: &str = "before db-2 had it, and db-2 then took over";

/// A weakness, the promise that it breaks, and what the cause must say.
struct Weakness {
    parts: &'static [&'static str],
    read: &'static str,
    write: &'static str,
    /// The promises of the endpoints that read and write.
    promises: [&'static str; 2],
    /// The fault that it needs, if any.
    fault: Option<&'static str>,
    says: &'static str,
}

const PLAIN: Weakness = Weakness {
    parts: &[DB],
    read: "{ read = 'db' }",
    write: "{ write = 'db' }",
    promises: ["", ""],
    fault: None,
    says: "",
};

const WEAKNESSES: [Weakness; 13] = [
    Weakness {
        parts: &[DB, LAGGING],
        promises: ["", "no-lost-writes = ['db']"],
        fault: Some(PRIMARY_DIES),
        says: FAILED_OVER,
        ..PLAIN
    },
    Weakness {
        parts: &[DB, LAGGING, PAYMENTS],
        write: "{ write = 'db' }, 'payments'",
        promises: ["", "no-orphans = ['payments']"],
        fault: Some(PRIMARY_DIES),
        says: FAILED_OVER,
        ..PLAIN
    },
    Weakness {
        parts: &[DB, LAGGING, OUTBOX, SEARCH],
        promises: ["", "no-missing-effects = ['search']"],
        fault: Some(PRIMARY_DIES),
        says: FAILED_OVER,
        ..PLAIN
    },
    Weakness {
        parts: &[DB, LAGGING],
        read: "{ read = 'db', from = 'replica' }",
        promises: ["read-your-writes = true", ""],
        says: "db-2 answered from its own copy",
        ..PLAIN
    },
    Weakness {
        parts: &[DB, LAGGING, REDIS],
        read: "{ read = 'db', from = 'replica', cache = 'redis' }",
        write: "{ write = 'db' }, { invalidate = 'redis' }",
        promises: ["bounded-staleness = '1s'", ""],
        says: "filled redis from db-2",
        ..PLAIN
    },
    Weakness {
        parts: &[DB, REDIS],
        read: "{ read = 'db', cache = 'redis' }",
        promises: ["bounded-staleness = '1s'", ""],
        says: "no message had told that copy",
        ..PLAIN
    },
    Weakness {
        parts: &[DB, REDIS],
        read: "{ read = 'db', cache = 'redis' }",
        write: "{ invalidate = 'redis' }, { write = 'db', time = '50ms' }",
        promises: ["bounded-staleness = '200ms'", ""],
        says: "before that change was committed",
        ..PLAIN
    },
    Weakness {
        parts: &[DB, PAYMENTS],
        write: "{ call = 'payments', timeout = '100ms', attempts = 2 }, { write = 'db' }",
        promises: ["", "no-duplicate-effects = ['payments']"],
        fault: Some("kind = 'slow-worker'\ntarget = 'payments'\ndelay = '150ms'\nfor = '1s'"),
        says: "payments did not recognise the duplicate",
        ..PLAIN
    },
    Weakness {
        parts: &[DB, SEARCH],
        write: "{ write = 'db' }, { publish = 'events' }",
        promises: ["", "no-duplicate-effects = ['search']"],
        fault: Some("kind = 'slow-worker'\ntarget = 'search'\ndelay = '300ms'\nfor = '1s'"),
        says: "search did not recognise the duplicate",
        ..PLAIN
    },
    Weakness {
        parts: &[DB, SEARCH, "attempts = 1\n"],
        write: "{ write = 'db' }, { publish = 'events' }",
        promises: ["", "no-missing-effects = ['search']"],
        fault: Some("kind = 'crash'\ntarget = 'search'\nkills = 'process'\nfor = '1s'"),
        says: "to the dead-letter queue",
        ..PLAIN
    },
    Weakness {
        parts: &[DB, PAYMENTS],
        write: "'payments', { write = 'db', timeout = '200ms' }",
        promises: ["", "no-orphans = ['payments']"],
        fault: Some("kind = 'crash'\ntarget = 'db'\nkills = 'process'\nfor = '1s'"),
        says: "nothing reverted its change to payments",
        ..PLAIN
    },
    Weakness {
        parts: &[DB, LAGGING, RENDER],
        read: "{ call = 'render', fallback = { read = 'db', from = 'replica' } }",
        promises: ["read-your-writes = true", ""],
        fault: Some("kind = 'downstream-failure'\ntarget = 'render'\nshare = '100%'\nfor = '3s'"),
        says: "render sent an error",
        ..PLAIN
    },
    Weakness {
        parts: &[DB, PAYMENTS, PAYER],
        write: "{ publish = 'payouts' }",
        promises: ["", "no-duplicate-effects = ['payments']"],
        fault: Some("kind = 'downstream-failure'\ntarget = 'db'\nshare = '50%'\nfor = '1s'"),
        says: "db sent an error",
        ..PLAIN
    },
];

/// Parts that have nothing to do with any weakness: their names, their sections, and the step of a write that uses them.
const BYSTANDERS: [(&str, &str, &str); 4] = [
    ("mailer", "[external.mailer]\ntime = '10ms'\neffects = true\n", "'mailer'"),
    ("audit", "[store.audit]\ntime = '1ms'\n", "{ write = 'audit' }"),
    ("pricing", "[service.pricing]\ntime = '3ms'\n", "'pricing'"),
    ("clicks", "[queue.clicks]\n[service.stats]\nconsumes = 'clicks'\n", "{ publish = 'clicks' }"),
];

/// The weakness among random bystanders and tiers. Its fault is the first one, and a second one slows a bystander down.
fn scenario(weakness: &Weakness, number: u64) -> String {
    let stream = &mut Stream::new(number, Purpose::Swarm, 118, 0);
    let mut parts = weakness.parts.concat();
    let mut read = weakness.read.to_owned();
    let mut write = weakness.write.to_owned();
    let mut faults = Vec::from_iter(weakness.fault.map(|fault| format!("{fault}\nat = '3s'")));
    for (name, section, step) in BYSTANDERS {
        if stream.chance(500_000) {
            continue;
        }
        parts += section;
        // `no-orphans` refers to the first store of an endpoint.
        write = if stream.chance(300_000) && name != "audit" {
            format!("{step}, {write}")
        } else {
            format!("{write}, {step}")
        };
        if stream.chance(300_000) {
            faults.push(format!(
                "kind = 'slow-worker'\ntarget = '{name}'\ndelay = '2ms'\nat = '1s'\nfor = '5s'"
            ));
        }
    }
    if stream.chance(500_000) {
        parts += &format!(
            "[service.backend]\nreplicas = 2\nendpoint.get.calls = [{read}]\nendpoint.put.calls = [{write}]\n"
        );
        read = "'backend'".into();
        write = "'backend'".into();
    }
    if stream.chance(500_000) {
        parts += "[balancer.lb]\nto = 'api'\n";
    }
    let [of_reads, of_writes] = weakness.promises;
    let faults = String::from_iter(faults.iter().map(|fault| format!("[[fault]]\n{fault}\n")));
    format!(
        "seed = {number}\n\
         [workload]\nrate = '60/s'\nkeys = 10\nclients = 4\nmix = {{ get = 2, put = 1 }}\n\
         [phases]\nfaults = '8s'\nquiet = '4s'\n\
         [service.api]\nreplicas = 2\ntime = '1ms'\n\
         endpoint.get = {{ calls = [{read}], promises = {{ {of_reads} }} }}\n\
         endpoint.put = {{ calls = [{write}], promises = {{ {of_writes} }} }}\n\
         {parts}{faults}"
    )
}

/// The scenario with this number. Each has a weakness.
pub(super) fn with_weakness(number: u64) -> String {
    scenario(&WEAKNESSES[number as usize % WEAKNESSES.len()], number)
}

fn check_cause(number: u64, folder: &Path) -> Result<(), String> {
    let weakness = &WEAKNESSES[number as usize % WEAKNESSES.len()];
    let path = folder.join("case.toml");
    std::fs::write(&path, scenario(weakness, number)).unwrap();
    let out = folder.join("out");
    let ran =
        run(&["run", path.to_str().unwrap(), "--keep", "none", "--out", out.to_str().unwrap()]);
    if ran.code == 0 {
        return Err(format!("the weakness had no effect: {ran}"));
    }
    let cause = cause_in(&ran.out);
    let names_bystander = BYSTANDERS.iter().any(|(name, ..)| cause.contains(name));
    let names_fault = cause.contains("Triggered by") && cause.contains("F1");
    if !cause.contains(weakness.says) || names_bystander || names_fault != weakness.fault.is_some()
    {
        return Err(format!("expected \"{}\", and only its own fault:\n{cause}", weakness.says));
    }
    Ok(())
}

#[test]
fn a_cause_names_the_weakness_and_its_fault_and_no_bystander() {
    check_law(0..52, check_cause);
}
