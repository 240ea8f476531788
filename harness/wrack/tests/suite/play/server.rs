//! The server: who gets what, its limits, and a restart.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Stdio};

use crate::program::{inside, run, wrack, write, write_scenario};

pub(crate) struct Server {
    process: Child,
    host: String,
    /// The team's token, and the facilitator's.
    tokens: Vec<String>,
}

impl Server {
    pub fn start(day: &str, out: &str, more: &[&str]) -> Self {
        let mut command = wrack();
        command
            .args(["play", day, "--out", out])
            .args(more)
            .stdout(Stdio::piped())
            .stderr(Stdio::null());
        let mut server =
            Self { process: command.spawn().unwrap(), host: String::new(), tokens: Vec::new() };
        for line in BufReader::new(server.process.stdout.take().unwrap()).lines().take(2) {
            let line = line.unwrap();
            let (host, token) = line.split_once("http://").unwrap().1.split_once('/').unwrap();
            server.host = host.into();
            server.tokens.push(token.trim_end_matches('/').into());
        }
        server
    }

    /// The whole response. An empty body makes a GET request.
    fn ask(&self, path: &str, headers: &str, body: &str) -> String {
        let method = if body.is_empty() { "GET" } else { "POST" };
        let mut stream = TcpStream::connect(&self.host).unwrap();
        let request = format!(
            "{method} /{path} HTTP/1.1\r\n{headers}Connection: close\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        stream.write_all(request.as_bytes()).unwrap();
        let mut response = Vec::new();
        // The server may close the connection before it has read a long request.
        let _ = stream.read_to_end(&mut response);
        String::from_utf8(response).unwrap()
    }

    /// The post-mortem, as the facilitator gets it.
    pub fn postmortem(&self) -> String {
        self.ask(&format!("{}/postmortem.md", self.tokens[1]), &self.headers(), "")
    }

    fn headers(&self) -> String {
        format!("Host: {}\r\nContent-Type: application/json\r\n", self.host)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

fn day(folder: &Path) -> String {
    write_scenario(
        folder,
        "s.toml",
        "design = { name = 'outbox' }\nworkload = { name = 'append-set', rate = '10/s' }\nfault = [{ kind = 'crash', target = 'orders', at = '12s' }]\nphases = { faults = '20s' }",
    );
    write(
        folder,
        "day.toml",
        "title = 'A day'\nobjective = 'o'\n[[step]]\nscenario = 's.toml'\nlength = '40s'\nanswer = 'Secret'",
    )
}

#[test]
fn the_server_answers_only_its_own_page_and_gives_the_team_no_answer() {
    let folder = tempfile::tempdir().unwrap();
    let server = Server::start(&day(folder.path()), &inside(&folder, "out"), &[]);
    let [team, facilitator] = &server.tokens[..] else { panic!("a day has two URLs") };
    assert!(server.host.starts_with("127.0.0.1:") && team.len() == 32 && team != facilitator);
    let own = server.headers();
    let api = format!("{team}/api");
    for (path, headers, body, status) in [
        (&format!("{team}/"), &own, "", 200),
        (team, &own, "", 307),
        (&api, &own, r#"{"command":{"type":"acknowledge"}}"#, 200),
        (&String::new(), &own, "", 403),
        (&format!("{}/", "0".repeat(32)), &own, "", 403),
        (&api, &own.replace(&server.host, "other.example"), "{}", 403),
        (&api, &format!("{own}Origin: http://other.example\r\n"), "{}", 403),
        (&api, &own.replace("application/json", "text/plain"), "{}", 415),
        (&api, &own, r#"{"command":{"type":"run"}}"#, 400),
        (&api, &own, &" ".repeat(33_000), 413),
        (&format!("{team}/postmortem.md"), &own, "", 404),
        (&format!("{team}/../day.toml"), &own, "", 404),
    ] {
        let response = server.ask(path, headers, body);
        assert!(
            response.starts_with(&format!("HTTP/1.1 {status}")) && !response.contains("Secret"),
            "{path}, {headers}: {response}"
        );
    }
    assert!(server.ask(&format!("{facilitator}/postmortem.md"), &own, "").contains("Secret"));
}

#[test]
fn a_killed_server_continues_its_session_under_the_same_tokens() {
    let folder = tempfile::tempdir().unwrap();
    let day = day(folder.path());
    let out = inside(&folder, "out");
    let postmortem = |server: &Server| {
        let response =
            server.ask(&format!("{}/postmortem.md", server.tokens[1]), &server.headers(), "");
        response.split_once("\r\n\r\n").unwrap().1.to_owned()
    };
    let first = Server::start(&day, &out, &["--practice"]);
    for command in [
        r#"{"type":"act","move":"stop","node":"broker"}"#,
        r#"{"type":"skip","by_ms":3000}"#,
        r#"{"type":"diagnose","text":"The host"}"#,
    ] {
        first.ask(
            &format!("{}/api", first.tokens[0]),
            &first.headers(),
            &format!(r#"{{"command":{command}}}"#),
        );
    }
    let written = postmortem(&first);
    let tokens = first.tokens.clone();
    assert!(written.contains("Stop broker") && written.contains("The host"), "{written}");
    run(&["play", &day, "--out", &out]).exits(74);
    drop(first);
    let second = Server::start(&day, &out, &[]);
    assert_eq!((postmortem(&second), &second.tokens), (written, &tokens));
    drop(second);
    let session = std::fs::read_dir(&out).unwrap().next().unwrap().unwrap().path();
    write(&session, "session.json", "{\n\"format\": 1");
    run(&["play", &day, "--out", &out]).exits(65).eprints("session.json:2:").eprints("--fresh");
    let fresh = Server::start(&day, &out, &["--fresh"]);
    assert!(fresh.tokens != tokens && postmortem(&fresh).contains("Nobody has played"));
    assert!(session.join("session-1.json").exists());
}

/// The file is one that Wrack wrote before days had modes, names and checked diagnoses.
#[test]
fn a_session_from_before_the_modes_continues_in_practice_mode() {
    let folder = tempfile::tempdir().unwrap();
    let day = day(folder.path());
    let out = inside(&folder, "out");
    drop(Server::start(&day, &out, &[]));
    let session = std::fs::read_dir(&out).unwrap().next().unwrap().unwrap().path();
    let token = "1".repeat(32);
    let stored = r#"{"format": "wrack-session-1",
        "access": {"port": 0, "token": "00000000000000000000000000000000", "facilitator_token": "TOKEN"},
        "game": {"day": {"current": 0, "items": [{"text": "An old item", "owner": ""}], "steps": [{
            "moves": [{"at_ns": 19000000000, "until_ns": null, "what": {"move": "stop", "node": "broker"}}],
            "clock": {"now_ns": 25000000000, "speed": 1},
            "journal": {"began_ms": 5, "entries": [
                {"at_ns": 19000000000, "real_ms": 0, "kind": "diagnosed", "text": "An old diagnosis"}]},
            "trace_hash": ""}]}}}"#;
    write(&session, "session.json", stored.replace("TOKEN", &token));
    let server = Server::start(&day, &out, &[]);
    let postmortem = server.ask(&format!("{token}/postmortem.md"), &server.headers(), "");
    for words in [
        "in practice mode",
        "An old item",
        "An old diagnosis",
        "| 19.0 s | Stop broker |",
        "stopped at 25.0 s",
        "not checked",
    ] {
        assert!(postmortem.contains(words), "{words}: {postmortem}");
    }
}

/// Release 0.4.0 wrote the file, apart from its port and tokens. The day then had fewer actions, and another hash.
#[test]
#[ignore = "slow"]
fn a_released_session_of_a_built_in_day_is_found_by_name_and_opens_whole() {
    let folder = tempfile::tempdir().unwrap();
    let released = include_str!("session-0.4.0.json");
    let earlier = folder.path().join("leaders-go-away-3164d6ef");
    std::fs::create_dir(&earlier).unwrap();
    write(&earlier, "session.json", released.replace("every switch", "every disk"));
    let out = inside(&folder, "");
    run(&["play", "leaders-go-away", "--out", &out]).exits(65).eprints("actions have changed");
    let path = write(&earlier, "session.json", released);
    let server = Server::start("leaders-go-away", &out, &[]);
    assert!(server.tokens.iter().all(|token| released.contains(token)));
    let postmortem = server.postmortem();
    let stored: serde_json::Value = serde_json::from_str(released).unwrap();
    for step in stored["game"]["day"]["steps"].as_array().unwrap() {
        for entry in step["journal"]["entries"].as_array().unwrap() {
            let text = entry["text"].as_str().unwrap();
            // An action is in the timeline, and in the table of actions.
            let count = if entry["kind"] == "acted" { 2 } else { 1 };
            assert!(
                postmortem.matches(&format!("| {text} |")).count() >= count,
                "{text}: {postmortem}"
            );
        }
    }
    assert!(postmortem.contains("Alert on two leaders (owner: Kim)"));
    assert_eq!(std::fs::read_to_string(path).unwrap(), released);
}

#[test]
fn flags_that_do_not_fit_the_file_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let out = inside(&folder, "out");
    let play = |words: &[&str]| run(&[&["play", "--out", &out], words].concat());
    play(&["raft/leader-isolated", "--system", "redis"]).exits(64).eprints("new --gameday");
    play(&["on-call", "--time", "real"]).exits(64).eprints("--time virtual");
    play(&["on-call", "--generate"]).exits(64).eprints("needs an architecture");
    play(&["raft/leader-isolated", "--generate"]).exits(65).eprints("architectures/shop");
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
#[ignore = "slow"]
fn a_step_on_real_redis_has_its_logs_and_credits_the_repair() {
    use crate::systems::needs::{Need, lacks};
    if lacks(&[Need::Namespaces, Need::Redis, Need::Sentinel]) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let text =
        "title = 'A day'\nobjective = 'o'\n[[step]]\nscenario = 'systems/failover'\nlength = '30s'";
    let day = write(&folder, "day.toml", text);
    let server = Server::start(&day, &inside(&folder, "out"), &["--system", "redis"]);
    let api = format!("{}/api", server.tokens[0]);
    let send = |body: &str| server.ask(&api, &server.headers(), body);
    assert!(send(r#"{"view":{"node":"n1"}}"#).contains("+sdown"));
    send(r#"{"command":{"type":"diagnose","component":"n1","kind":"network"}}"#);
    assert!(send(r#"{"view":{"node":"n2","tab":"charts"}}"#).contains("Answered requests"));
    // The answer to a move does not wait for its run, whose trace hash is therefore not stored yet.
    let moved = send(r#"{"command":{"type":"act","move":"repair","part":"network","node":"n1"}}"#);
    assert!(moved.contains("takes effect at") && moved.contains("answered in the last 2 s"));
    let session = std::fs::read_dir(folder.path().join("out")).unwrap().next().unwrap().unwrap();
    let session = crate::program::read_json(session.path().join("session.json"));
    assert_eq!(session["game"]["day"]["steps"][0]["trace_hash"], "");
    let postmortem = server.postmortem();
    for words in ["| Diagnosis | correct |", "| Repair the network of n1 | Helped"] {
        assert!(postmortem.contains(words), "{words}: {postmortem}");
    }
}
