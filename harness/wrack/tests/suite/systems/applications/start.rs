//! Environments, folders, jobs, the order of the start, and clients for what production has.

use std::fs;

use super::{Need, RESULT, RUN, Shop, lacks};

const REGISTERS: &str = "
[system.client]
to = 'web'
url = 'http://{address}:8080'
read = { request = 'GET /kv/{key}' }
write = { request = 'PUT /kv/{key}', body = '{value}' }
";

#[test]
#[ignore = "slow"]
fn members_and_jobs_start_in_order_with_their_variables_and_folders() {
    let kinds = "environment = ['.env', { MODE = 'all' }]\nfolder = 'app'
[system.kinds]
web = { nodes = 1, command = './web', after = 'migrate', environment.MODE = 'web' }
migrate = { setup = 'SHOP call PUT db:8080/kv/schema 1', after = 'db' }
[system.kinds.db]
nodes = 2
command = 'SHOP serve MODE API_TOKEN'
ready = 'http://{host}:8080/'
environment.WAITS = '0.5'";
    let Some(shop) = Shop::new("register", &format!("{kinds}{REGISTERS}")) else { return };
    shop.expect(RUN, 65, &["`environment`", ".env"]);
    shop.write(".env", "API_TOKEN=t0ken-of-the-shop\nMODE file\n");
    assert!(!shop.expect(RUN, 65, &[".env:2:1", "NAME=value"]).contains("t0ken"));
    shop.write(".env", "API_TOKEN=t0ken-of-the-shop\nMODE=file\n");
    let script = "#!/bin/sh\npython3 -S ../shop.py call GET db:8080/kv/schema || exit\nexec python3 -S ../shop.py serve MODE";
    shop.write("app/web", script);
    fs::set_permissions(shop.path("app/web"), std::os::unix::fs::PermissionsExt::from_mode(0o755))
        .unwrap();
    for time in ["virtual", "real"] {
        shop.expect(&format!("{RUN} --time {time}"), 0, &["valid"]);
        assert!(shop.log("web").contains("app web"), "{}", shop.log("web"));
        assert!(shop.log("db-2").contains("app all $API_TOKEN"), "{}", shop.log("db-2"));
    }
    let told = ["`migrate` failed with exit status: 1", "no answer:"];
    shop.edit(", after = 'db'", "").expect(RUN, 2, &told);
}

#[test]
#[ignore = "slow"]
fn an_exit_code_can_mean_absent_and_clients_know_the_names_of_hosts() {
    let system = "kinds.web = { nodes = 1, command = 'SHOP serve' }
client.read = { command = 'SHOP call GET web:8080/kv/{key}', absent = 27 }
client.write = { request = 'PUT http://web:8080/kv/{key}', body = '{value}' }";
    let Some(shop) = Shop::new("register", system) else { return };
    shop.edit("20/s", "6/s").expect(RUN, 0, &["valid"]);
    assert!(shop.read(&format!("{RESULT}/history.jsonl")).contains("\"read\""));
    shop.edit("PUT http://web:8080", "PUT ").expect(RUN, 65, &["the request has no `url`"]);
}

#[test]
#[ignore = "slow"]
fn a_kept_regression_runs_in_another_checkout() {
    let broken = "kinds.web = { nodes = 1, command = 'SHOP serve' }
invariant = [{ name = 'never', request = 'GET /kv/none', is = 1 }]";
    let Some(shop) = Shop::new("register", &format!("{broken}{REGISTERS}")) else { return };
    shop.expect(RUN, 1, &["never"]);
    shop.expect(&format!("keep {RESULT} --out tests/kept --max-runs 0"), 0, &[]);
    let kept = shop.read("tests/kept/001-case.toml");
    assert!(kept.contains("system = \"../../"), "{kept}");
    let other = Shop::new("register", &format!("{broken}{REGISTERS}")).unwrap();
    drop(shop);
    other.write("tests/kept/001-case.toml", &kept);
    other.expect("run tests/kept/001-case.toml", 1, &["never", "deterministic: a rerun matched"]);
}

#[test]
#[ignore = "slow"]
fn the_client_follows_the_redirections_of_a_redis_cluster() {
    let cluster = "
command = 'redis-server --bind {address} --protected-mode no --cluster-enabled yes'
ready = 'redis://{address}'
setup = 'redis-cli --cluster create {each:{address}:6379: } --cluster-yes'
[system.client]
url = 'redis://{address}'
read = { request = 'GET {key}' }
write.steps = [{ request = 'MULTI' }, { request = 'SET {key} {value}' }, { request = 'EXEC' }]
cas.steps = [
    { request = 'WATCH {key}' },
    { request = 'GET {key}', is = '{expected}' },
    { request = 'MULTI' },
    { request = 'SET {key} {value}' },
    { request = 'EXEC' },
]";
    let Some(shop) = Shop::new("register", cluster).filter(|_| !lacks(&[Need::Redis])) else {
        return;
    };
    shop.expect(RUN, 0, &["valid"]);
    assert!(!shop.read(&format!("{RESULT}/history.jsonl")).contains("MOVED"));
}
