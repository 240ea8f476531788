//! The outcomes of requests to real servers, compared with what these have stored.

use std::os::unix::fs::{MetadataExt, chown};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{fs, thread};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tempfile::TempDir;
use wrack_history::Value;
use wrack_skip::{packaged, postgresql};

use super::tests::kind;
use crate::clients::ask::{Answer, Line, Question};
use crate::tests::context;

/// The user `nobody`. PostgreSQL and MariaDB do not run as root.
const ORDINARY: u32 = 65_534;

/// A server in a folder and on a loopback address of its own.
struct Server {
    process: Child,
    _folder: TempDir,
    url: String,
}

impl Server {
    /// Runs a script with the variable `$HOST` and the installed path as `$0`, and waits until the server answers this
    /// request. `None` if it is not installed.
    fn start(installed: Option<PathBuf>, script: &str, url: &str, probe: &str) -> Option<Self> {
        let Some(installed) = installed else {
            wrack_skip::skip("its server is not installed");
            return None;
        };
        let [_, high, middle, low] = std::process::id().to_be_bytes();
        let (host, folder) =
            (format!("127.{}.{middle}.{low}", 128 + high), tempfile::tempdir().unwrap());
        let mut command = Command::new("sh");
        command.args(["-c", script]).arg(installed);
        command.current_dir(&folder).env("HOST", &host).stdout(Stdio::null());
        if fs::metadata("/proc/self").unwrap().uid() == 0 {
            chown(&folder, Some(ORDINARY), Some(ORDINARY)).unwrap();
            command.uid(ORDINARY).gid(ORDINARY);
        }
        let process = command.stderr(Stdio::null()).spawn().unwrap();
        let server = Self { process, _folder: folder, url: url.replace("HOST", &host) };
        let is_ready = |_| {
            thread::sleep(Duration::from_millis(50));
            matches!(server.ask("", "write", probe, 0), Answer::Ok(..))
        };
        assert!((0..2_400).any(is_ready), "{url} does not answer");
        Some(server)
    }

    /// Sends a function whose steps are separated by `|`. Keys of a step follow its request after `,,`.
    fn ask(&self, settings: &str, function: &str, steps: &str, value: i64) -> Answer {
        let step = |step: &str| {
            let (request, keys) = step
                .split_once(",,")
                .map_or((step, String::new()), |(one, keys)| (one, format!(",{keys}")));
            format!("{{ request = '''{} '''{keys} }}", request.trim())
        };
        let steps = steps.split('|').map(step).collect::<Vec<_>>().join(", ");
        let client =
            format!("{settings}\n{function} = {{ url = '{}', steps = [{steps}] }}", self.url);
        let argument =
            &if function == "cas" { Value::pair(0.into(), value.into()) } else { value.into() };
        let within = Duration::from_secs(60);
        Line::new(context(&client))
            .ask(0, Question { function, key: "k", argument, id: "i", offset: 0, within })
    }

    /// Checks the outcome of each write or cas, and whether `count` then finds its value.
    fn check(&self, count: &str, cases: &[(&str, &str, &str, bool)]) {
        for (value, (settings, steps, outcome, is_stored)) in (1..).zip(cases) {
            let (function, steps) =
                steps.strip_prefix("cas: ").map_or(("write", *steps), |steps| ("cas", steps));
            let answer = self.ask(settings, function, steps, value);
            let stored = self.ask("", "read", count, value).result().unwrap();
            let expected = (*outcome, Value::Integer((*is_stored).into()));
            assert_eq!((&*kind(&answer), stored), expected, "{settings} {steps}: {answer:?}");
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        kill(Pid::from_raw(self.process.id() as i32), Signal::SIGTERM).unwrap();
        self.process.wait().unwrap();
    }
}

const OK: &str = "nil";
const NONE: &str = "isolation = 'none'";
const SERIALIZABLE: &str = "isolation = 'serializable'";

#[test]
fn redis_has_executed_what_is_ok_and_nothing_of_what_has_failed() {
    let script = "exec \"$0\" --bind $HOST --port 16379 --protected-mode no --save ''";
    let Some(redis) =
        Server::start(packaged("bin/redis-server"), script, "redis://HOST:16379", "SET text a")
    else {
        return;
    };
    let refused = "refused = ['ERR', 'WRONGTYPE', 'OOM']";
    redis.check(
        "SISMEMBER s {value}",
        &[
            ("", "WATCH s | MULTI | SADD s {value} | EXEC", OK, true),
            ("", "cas: MULTI | SADD s {value} | EXEC ,, value = '0', is = 7", "info", true),
            ("", "MULTI | SADD s {value}", "info", false),
            ("", "MULTI | SADD s {value} | DISCARD", "info", false),
            (refused, "MULTI | SADD s {value} | NONSENSE | EXEC", "fail", false),
            (refused, "MULTI | SADD s {value} | SADD text 1 | EXEC", "info", true),
            ("", "MULTI | SADD s {value} | QUIT | EXEC", "info", false),
            ("", "MULTI | SADD s {value} | QUIT | SADD s 0 | EXEC", "fail", false),
            (refused, "SADD text {value}", "fail", false),
            (refused, "SADD s {value} | SADD text 1", "info", true),
            (refused, r#"EVAL "redis.call('sadd', 's', ARGV[1]) redis.call('sadd', 'text', 1)" 0 {value}"#, "info", true),
            ("", r#"cas: EVAL "return redis.error_reply('NO way')" 0 ,, mismatch = 'NO'"#, "false", false),
            ("", "SADD s {value} | WAIT 0 1", OK, true),
            ("", "SADD s {value} | WAIT 1 1", "info", true),
            ("", "SADD s {value} | WAIT 1 1 ,, at_least = 1", "info", true),
            ("", "SET text {value} NX", "info", false),
            ("", "MULTI | SET text {value} NX | EXEC", "info", false),
            ("", "SET text {value} NX ,, is = 'OK'", "fail", false),
        ],
    );
}

#[test]
fn postgresql_has_committed_what_is_ok_and_nothing_of_what_has_failed() {
    let script = "PATH=$0:$PATH; initdb -D db -U wrack -A trust --no-sync; \
                  echo host all all 127.0.0.0/8 trust >>db/pg_hba.conf; \
                  exec postgres -D db -h $HOST -p 15432 -k '' -c fsync=off";
    let setup = "create table t (v int); create table m (v int unique deferrable initially deferred); \
                 create function add(x int) returns int as 'insert into t values (x) returning v' language sql; \
                 create function conflict() returns int as $$ begin raise sqlstate '40001'; end $$ language plpgsql; \
                 create procedure half(x int) as $$ begin perform add(x); commit; perform conflict(); end $$ language plpgsql";
    let url = "postgresql://wrack@HOST:15432/postgres";
    let Some(server) = Server::start(postgresql(), script, url, setup) else { return };
    let end = "select pg_terminate_backend(pg_backend_pid())";
    let cases = [
        (SERIALIZABLE, "ADD; commit", OK, true),
        (SERIALIZABLE, "begin; ADD; commit", OK, true),
        (SERIALIZABLE, "ADD; END", "fail", false),
        (SERIALIZABLE, "ADD; commit; END", "info", true),
        (SERIALIZABLE, "ADD | commit | select conflict()", "info", true),
        (SERIALIZABLE, "ADD | commit and chain | select conflict()", "info", true),
        (SERIALIZABLE, "ADD | savepoint a | rollback to a | select conflict()", "fail", false),
        (SERIALIZABLE, "cas: ADD | select 0; commit ,, is = 1", "info", true),
        (SERIALIZABLE, "cas: ADD | select 0 ,, is = 1", "false", false),
        ("refused = ['23505']", "ADD; insert into m values (1), (1)", "fail", false),
        ("refused = ['57P01']", "END", "info", false),
        ("", "ADD; select conflict()", "fail", false),
        ("", "call half({value})", "info", true),
        (NONE, "begin | ADD", "info", false),
        (NONE, "begin | ADD | rollback", "info", false),
        (NONE, "begin | ADD | select conflict() | commit", "fail", false),
        (NONE, "select * from add({value}) | select conflict()", "info", true),
        ("", "update t set v = {value} where v = 0", "info", false),
        ("", "update t set v = {value} where v = 0 ,, at_least = 1", "fail", false),
    ];
    check_sql(&server, end, &cases);
}

#[test]
fn mariadb_has_committed_what_is_ok_and_nothing_of_what_has_failed() {
    let script = "set -- \"$0\" --no-defaults --datadir=$PWD --innodb-log-file-size=8M --skip-grant-tables \
                  --skip-name-resolve --bind-address=$HOST --port=13306 --socket=socket --debug-no-sync; \
                  printf '%s\\n' 'create database d;' 'create table d.t (v int);' 'create table d.m (v int unique) engine myisam;' \
                  | \"$@\" --bootstrap; exec \"$@\"";
    let url = "mysql://wrack@HOST:13306/d";
    let Some(server) = Server::start(packaged("sbin/mariadbd"), script, url, "select 1") else {
        return;
    };
    let refused = "refused = ['23000', '42S02', '70100']";
    let cases = [
        (SERIALIZABLE, "ADD; commit", OK, true),
        (SERIALIZABLE, "begin; ADD; commit", OK, true),
        (SERIALIZABLE, "ADD; commit; END", "info", true),
        (SERIALIZABLE, "ADD # it's done\n; commit; END", "info", true),
        (refused, "ADD | select * from nowhere", "fail", false),
        (refused, "ADD | drop table nowhere", "info", true),
        (refused, "ADD | begin | select * from nowhere", "info", true),
        (refused, "insert into m values ({value}) | select * from nowhere", "info", true),
        (refused, "insert into m values ({value}), ({value})", "info", true),
        (refused, "END", "info", false),
        ("", "cas: ADD | select 0 ,, is = 1", "false", false),
        ("", "cas: insert into m values ({value}) | select 0 ,, is = 1", "info", true),
        (NONE, "set autocommit = 0 | ADD", "info", false),
        (NONE, "set autocommit = 0 | ADD | commit", OK, true),
    ];
    check_sql(&server, "kill connection_id()", &cases);
    assert_eq!(kind(&server.ask("", "write", "alter table m engine innodb", 0)), OK);
    let twice = server.ask(refused, "write", "insert into m values (0), (0)", 0);
    assert_eq!(kind(&twice), "fail");
}

/// `ADD` inserts the value, and `END` ends the session.
fn check_sql(server: &Server, end: &str, cases: &[(&str, &str, &str, bool)]) {
    let written =
        |steps: &str| steps.replace("ADD", "insert into t values ({value})").replace("END", end);
    let steps: Vec<String> = cases.iter().map(|case| written(case.1)).collect();
    let cases: Vec<_> = cases
        .iter()
        .zip(&steps)
        .map(|(case, steps)| (case.0, steps.as_str(), case.2, case.3))
        .collect();
    server.check(
        "select count(*) from (select v from t union select v from m) as a where v = {value}",
        &cases,
    );
}
