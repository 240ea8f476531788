//! What descriptions can say, and what Wrack does with wrong ones. The system is `service.py`.

use std::process::Command;
use std::{fs, thread};

use tempfile::TempDir;

use super::needs::{Need, lacks};
use super::time::{PREFERRED, retry_in_real_time};
use super::{program, run};
use crate::program::Ran;

pub const CHANGE: &str = r#"{ request = "POST /last/{key}", body = '{"value": {value}}' }"#;
const REGISTER: &str = r#"write = { request = "POST /last/{key}", body = '{"value": {value}}' }
read = { request = "GET /last/{key}", value = "value", absent = 404 }"#;

/// On a busy machine, clients execute only a part of their operations.
pub const MINIMUM: &str =
    "\n[minimum]\nok_operations = 20\nreads = 5\noverlapping_pairs = 0\nopen_in_fault = 0\n";

/// A scenario of two seconds with its system.
pub struct Case<'a> {
    /// The arguments of the service.
    pub mode: &'a str,
    /// More keys of `[system]`.
    pub system: &'a str,
    pub url: &'a str,
    /// The rest of `[system.client]`.
    pub client: &'a str,
    pub workload: &'a str,
    /// More keys of `[workload]`, and more sections.
    pub more: &'a str,
    pub time: &'a str,
    pub options: &'a [&'a str],
}

impl Default for Case<'_> {
    fn default() -> Self {
        Self {
            mode: "correct",
            system: "",
            url: "http://{address}:8080",
            client: REGISTER,
            workload: "register",
            more: "",
            time: PREFERRED,
            options: &[],
        }
    }
}

/// A run, and the folder with its files.
pub struct Done(Ran, TempDir);

impl Case<'_> {
    pub fn run(&self) -> Done {
        self.run_in(tempfile::tempdir().unwrap())
    }

    fn run_in(&self, folder: TempDir) -> Done {
        let Self { mode, system, url, client, workload, more, time, options } = self;
        let text = format!(
            "title = 'A test'\nstory = 'Clients work.'\nhypothesis = 'Nothing breaks.'\n\
             [system]\nnodes = 1\ncommand = 'python3 {{here}}/service.py {{address}} {mode}'\n{system}\n\
             [system.client]\nurl = '{url}'\n{client}\n\
             [phases]\nfaults = '1500ms'\nquiet = '500ms'\n\
             {MINIMUM}\
             [workload]\nname = '{workload}'\nkeys = 2\nrate = '100/s'\n{more}"
        );
        fs::write(folder.path().join("case.toml"), text).unwrap();
        fs::write(folder.path().join("service.py"), include_str!("service.py")).unwrap();
        let words = [&["run", "./case.toml", "-v", "--time", *time], *options].concat();
        let ran = retry_in_real_time(&words, 0, || {
            let mut program = program(folder.path(), false);
            program.env("WORD", "CANARY-word");
            run(program, &words)
        });
        Done(ran, folder)
    }
}

impl Done {
    pub fn expect(&self, code: i32, texts: &[&str]) {
        let output = format!("{}\n{}", self.0.out, self.0.err);
        assert_eq!(self.0.code, code, "{output}");
        texts.iter().for_each(|text| assert!(output.contains(text), "{text}\nis not in\n{output}"));
    }

    fn log(&self) -> String {
        fs::read_to_string(self.1.path().join("wrack-out/case/reference/0/members/n1.log")).unwrap()
    }
}

/// Checks all at the same time, because each mostly waits.
pub fn together<T: Sync>(all: &[T], check: impl Fn(&T) + Sync) {
    let (test, check) = (thread::current(), &check);
    thread::scope(|scope| {
        for one in all {
            let named = thread::Builder::new().name(test.name().unwrap_or_default().to_owned());
            named.spawn_scoped(scope, move || check(one)).unwrap();
        }
    });
}

#[test]
#[ignore = "slow"]
fn the_smoke_test_names_the_key_that_is_wrong() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let cases = [
        (r#"value = "value", "#, r#"value = "vaule", "#, "the response has no `vaule`"),
        (r#"value = "value", "#, "", "set `value` to the path of the result"),
        ("POST /last", "POST /private", "give credentials in `url`, `headers` or `login`"),
    ];
    together(&cases, |(right, wrong, advice)| {
        let client = &REGISTER.replace(right, wrong);
        Case { client, time: "real", ..Case::default() }
            .run()
            .expect(65, &["sent", "received", advice]);
    });
    let rehearsed = Case { options: &["--rehearse"], time: "real", ..Case::default() }.run();
    rehearsed.expect(0, &["POST http://10.77.0.1:8080/last/wrack-ready", "means     ok"]);
}

#[test]
#[ignore = "slow"]
fn a_client_logs_in_and_uses_earlier_responses_and_no_secret_is_kept() {
    const CLIENT: &str = r#"headers = { Session = "{session}" }
login = { request = "POST /login/", body = '{"password": {word}, "name": {id}}', keep = { session = "session" } }
write = { request = "POST /private/{key}", body = '{"value": {value}}' }
read = { request = "GET /private/{key}", value = "value", absent = 404 }
cas.steps = [
    { request = "GET /private/{key}", value = "value", is = "{expected}", absent = 404, keep = { tag = "tag" } },
    { request = "POST /private/{key}", headers = { If-Match = "{tag}" }, body = '{"value": {value}}', mismatch = 412 },
]"#;
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let (system, client) = ("secrets.word.env = 'WORD'", CLIENT);
    let done = Case { system, client, time: "real", ..Case::default() }.run();
    done.expect(0, &[" cas, "]);
    assert!(done.log().contains("POST /private/k0"), "{}", done.log());
    let found =
        Command::new("grep").args(["-rl", "CANARY", "wrack-out"]).current_dir(&done.1).output();
    assert_eq!(String::from_utf8_lossy(&found.unwrap().stdout), "");
}

#[test]
#[ignore = "slow"]
fn a_server_is_trusted_only_with_its_certificate() {
    if lacks(&[Need::Namespaces, Need::OpenSsl]) {
        return;
    }
    let cases =
        [("certificates = '{here}/both.pem'", 0, "valid: 1 seed"), ("", 65, "in `certificates`")];
    together(&cases, |(key, code, text)| {
        let folder = tempfile::tempdir().unwrap();
        let words = "req -x509 -newkey ed25519 -nodes -subj /CN=n1 -addext subjectAltName=IP:10.77.0.1 \
                     -keyout both.pem -out both.pem";
        let made = Command::new("openssl").args(words.split(' ')).current_dir(&folder).output();
        assert!(made.unwrap().status.success());
        let (mode, url) = ("correct {here}/both.pem", "https://{address}:8080");
        let client = &format!("{key}\n{REGISTER}");
        Case { mode, url, client, time: "real", ..Case::default() }
            .run_in(folder)
            .expect(*code, &[text]);
    });
}

#[test]
#[ignore = "slow"]
fn invariants_hold_in_each_sample_or_after_the_clients() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let (all, sum) =
        ("request = 'GET /all/k0', value = 'items'", "request = 'GET /sum/k0', value = 'value'");
    let cases = [
        (format!("{sum}, at_least = 0"), 0, "valid    assertions"),
        (format!("{sum}, at_least = 1, within = '1s'"), 0, "valid    assertions"),
        (format!("{sum}, equals = {{ {sum} }}"), 0, "valid    assertions"),
        (all.to_owned(), 1, r#"{"value":"#),
        (format!("{sum}, is = 0, within = '1s'"), 1, "INVALID  assertions"),
        ("command = 'sh -c \"echo order 7; exit 1\"'".to_owned(), 1, "order 7"),
    ];
    together(&cases, |(invariant, code, text)| {
        let system = &format!("invariant = [{{ name = 'all is well', {invariant} }}]");
        Case { system, ..Case::default() }.run().expect(*code, &[text]);
    });
}

#[test]
#[ignore = "slow"]
fn an_upgrade_runs_the_other_command_and_is_rolled_back() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let system = "upgrade = 'python3 {here}/service.py {address} next'\nready = 'http://{address}:8080/sum/k0'";
    // With more writes, both keys could be written again before a read shows their loss.
    let more = "mix = { read = 9, write = 1 }\n\
                [[fault]]\nkind = 'upgrade'\ntarget = 'n1'\nat = '400ms'\nfor = '1s'";
    let done = Case { system, more, time: "real", ..Case::default() }.run();
    // The service keeps its data in memory.
    done.expect(1, &["upgrade", "INVALID  linearizable"]);
    let log = done.log();
    let mut modes: Vec<&str> =
        log.split(' ').filter(|word| ["correct", "next"].contains(word)).collect();
    modes.dedup();
    assert_eq!(modes, ["correct", "next", "correct"]);
}

#[test]
#[ignore = "slow"]
fn a_fault_of_the_description_runs_its_commands() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let system =
        "faults.note = { inject = 'touch {here}/{host}-injected', heal = 'touch {here}/healed' }";
    let more = "[[fault]]\nkind = 'note'\ntarget = 'n1'\nat = '500ms'\nfor = '500ms'";
    let done = Case { system, more, time: "real", ..Case::default() }.run();
    done.expect(0, &["1 of 1 fault had an effect"]);
    assert!(["n1-injected", "healed"].iter().all(|name| done.1.path().join(name).exists()));
}

#[test]
#[ignore = "slow"]
fn what_cannot_be_tested_is_refused_or_listed() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let cases = [
        ("[[guarantee]]\ncode = 'RAFT'", 65, "needs facts from inside a design"),
        ("[[fault]]\nkind = 'crash'\ntarget = 'n2'\nat = '1s'", 65, "n2"),
        ("[client]\nlate_duplicates = '5%'", 2, "does not say `idempotent = true`"),
    ];
    together(&cases, |(more, code, text)| {
        Case { more, ..Case::default() }.run().expect(*code, &[text]);
    });
}
