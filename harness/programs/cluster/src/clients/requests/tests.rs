use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::thread;
use std::time::Duration;

use serde_json::json;
use wrack_history::Value;

use crate::clients::ask::{Answer, Line, Question};
use crate::clients::shapes::value;
use crate::tests::context;

/// Sends operations to a server that gives these responses, each a status with further lines of the head, and a body.
/// Returns the answers, and the heads of the requests.
fn ask(
    client: &str,
    operations: &[(&str, Value)],
    responses: &[(&str, &str)],
) -> (Vec<Answer>, Vec<String>) {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let client = client
        .replace("URL", &format!("url = \"http://me:pw-77@{}\"", server.local_addr().unwrap()));
    thread::scope(|scope| {
        let served = scope.spawn(|| {
            let serve = |(status, body): &(&str, &str)| {
                let (mut client, _) = server.accept().unwrap();
                let lines = BufReader::new(&client).lines().map(Result::unwrap);
                let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
                let length = body.len();
                write!(client, "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}").unwrap();
                head.join("\n")
            };
            responses.iter().map(serve).collect()
        });
        let mut line = Line::new(context(&client));
        let ask = |(function, argument): &(&str, Value)| {
            line.ask(
                0,
                Question {
                    function,
                    key: "k#1",
                    argument,
                    id: "i",
                    offset: 0,
                    within: Duration::from_secs(30),
                },
            )
        };
        (operations.iter().map(ask).collect(), served.join().unwrap())
    })
}

pub(super) fn kind(answer: &Answer) -> String {
    match answer {
        Answer::Ok(result, _) => result.to_string(),
        Answer::Refused(_) | Answer::NotSent(_) => "fail".into(),
        Answer::Doubt(_) | Answer::Unexplained(_) => "info".into(),
    }
}

/// Checks the outcome of an operation for each list of responses.
fn check(
    client: &str,
    (function, argument): (&str, serde_json::Value),
    cases: &[(&[(&str, &str)], &str)],
) {
    for (responses, expected) in cases {
        let (answers, _) = ask(client, &[(function, value(&argument))], responses);
        assert_eq!(kind(&answers[0]), *expected, "{responses:?}: {answers:?}");
    }
}

#[test]
fn only_what_the_description_explains_is_definite() {
    let read = r#"read = { URL, request = "GET /{key}", value = "v", absent = 404 }"#;
    check(
        read,
        ("read", json!(null)),
        &[
            (&[("200 OK", r#"{"v": "3"}"#)], "3"),
            (&[("404 No", "")], "nil"),
            (&[("200 OK", "{}")], "info"),
            (&[("200 OK", "<html>")], "info"),
            (&[("200 OK", r#"{"v": {"n": 3}}"#)], "info"),
        ],
    );
    check(
        &read.replace(", absent = 404", ""),
        ("read", json!(null)),
        &[(&[("200 OK", "{}")], "nil"), (&[("200 OK", r#"{"error": "busy"}"#)], "info")],
    );
    check(
        "refused = [421]\nwrite = { URL, request = \"PUT /{key}\" }",
        ("write", json!(1)),
        &[
            (&[("201 Created", "")], "nil"),
            (&[("421 Elsewhere", "")], "fail"),
            (&[("202 Accepted", "")], "info"),
            (&[("503 Later", "")], "info"),
        ],
    );
}

#[test]
fn an_operation_that_ends_after_a_change_has_an_unknown_outcome() {
    let cas = r#"refused = [421]
[system.client.cas]
URL
steps = [
  { request = "GET /{key}", is = "{expected}", absent = 404 },
  { request = "PUT /{key}", mismatch = 412 },
  { request = "POST /sync", at_least = 2 },
]"#;
    let (found, done) = (("200 OK", "3"), ("200 OK", ""));
    check(
        cas,
        ("cas", json!([3, 7])),
        &[
            (&[found, done, ("200 OK", "2")], "true"),
            (&[("200 OK", "4")], "false"),
            (&[("404 No", "")], "false"),
            (&[found, ("412 Changed", "")], "false"),
            (&[found, ("421 Elsewhere", "")], "fail"),
            (&[found, done, ("421 Elsewhere", "")], "info"),
            (&[found, done, ("200 OK", "1")], "info"),
        ],
    );
}

#[test]
fn a_client_logs_in_once_and_again_when_its_token_has_expired() {
    let client = r#"login = { URL, request = "POST /login", keep = { token = "t" } }
[system.client.write]
URL
headers = { Authorization = "Bearer {token}", Idempotency-Key = "{id}" }
steps = [{ request = "POST /{key}", keep = { place = "header:Location" } }, { request = "GET {place}" }]"#;
    let (created, done) =
        (("201 Created\r\nlocation: http://elsewhere.example/k/7?a=b", ""), ("200 OK", ""));
    let responses = [
        ("200 OK", r#"{"t": "t1"}"#),
        created,
        done,
        ("401 Expired", ""),
        ("200 OK", r#"{"t": "t2"}"#),
        created,
        done,
    ];
    let write = ("write", Value::Integer(1));
    let (answers, heads) = ask(client, &[write.clone(), write.clone(), write], &responses);
    assert_eq!(answers.iter().map(kind).collect::<Vec<_>>(), ["nil", "fail", "nil"]);
    for (at, expected) in [
        (0, "authorization: Basic bWU6cHctNzc="),
        (1, "POST /k%231 "),
        (1, "idempotency-key: i"),
        (2, "GET /k/7?a=b "),
        (3, "Bearer t1"),
        (5, "Bearer t2"),
    ] {
        assert!(heads[at].contains(expected), "{expected}\n{}", heads[at]);
    }
}
