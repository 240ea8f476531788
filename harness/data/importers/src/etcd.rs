//! Operations of the clients in etcd's robustness tests: one JSON object per operation, one file
//! per client.
//!
//! ```text
//! {"ClientId":4,"Input":{"Type":"range","Range":{"Start":"a","End":"z","Limit":10,"Revision":0}},
//!  "Call":12,"Output":{"Range":{"KVs":[…],"Count":2},"Revision":3,"Error":""},"Return":15}
//! ```
//! `Call` and `Return` are nanoseconds on one clock, so the files of a run are parts of one
//! history. After an error, an operation that could change data is indeterminate, and a read has no
//! result. A client with an indeterminate operation continues as another process. The format
//! replaces long values by their hash. A range request for keys only returns no values, and `nil`
//! stands for each missing value. A condition compares the revision of a key, or its version if the
//! expected version is not 0.
//! Defragmentation and compaction are skipped, because they change nothing that a client reads.
//! The files `watch.json` have the same format, with [`watch`]es in place of operations.
//! Source: <https://github.com/etcd-io/etcd>, `tests/robustness/report` and `model`.

mod watch;

use serde::Deserialize;
use smol_str::SmolStr;
use wrack_history::value::Value;

use super::clock::Written;
use super::event::{Event, Kind, Subject};
use super::forms::{Form, Forms, Notation, first_object};
use super::jepsen_json::from_wider_json;
use super::recorder::Recorder;
use super::source::Source;
use super::{Assumption, Format, Read, Stop, contains};

pub const FORMAT: Format = Format {
    name: "etcd-robustness",
    doc: "Operations of etcd's robustness tests: JSON objects with ClientId, Input, Call, Output and \
          Return, and watches with Request and Responses. The files of a folder are parts of one history.",
    recognises,
    read: Read::Recorded(read),
    failed_cas: None,
    initial: Value::Nil,
};

fn recognises(head: &[u8]) -> bool {
    let names = ["\"ClientId\"", "\"Input\"", "\"Type\""];
    // Other programs that dump Porcupine's operations have these names, too.
    let requests = ["\"Range\"", "\"Txn\"", "\"Lease", "\"defragment\"", "\"compact\""];
    let is_operation = first_object(head).is_some()
        && names.iter().all(|name| contains(head, name))
        && requests.iter().any(|name| contains(head, name));
    is_operation || watch::begins(head)
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Line {
    client_id: u32,
    input: Input,
    call: u64,
    output: Output,
    #[serde(rename = "Return")]
    complete: u64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Input {
    #[serde(rename = "Type")]
    kind: SmolStr,
    range: Option<Range>,
    txn: Option<Txn>,
    lease_grant: Option<Lease>,
    lease_revoke: Option<Lease>,
}

#[derive(Deserialize)]
struct Lease {
    #[serde(rename = "LeaseID")]
    id: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Range {
    start: SmolStr,
    #[serde(default)]
    end: SmolStr,
    #[serde(default)]
    limit: i64,
    #[serde(default)]
    keys_only: bool,
    #[serde(default)]
    revision: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Txn {
    conditions: Option<Vec<Condition>>,
    operations_on_success: Option<Vec<Small>>,
    operations_on_failure: Option<Vec<Small>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
struct Condition {
    key: SmolStr,
    #[serde(default)]
    expected_revision: i64,
    #[serde(default)]
    expected_version: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Small {
    #[serde(rename = "Type")]
    kind: SmolStr,
    range: Option<Range>,
    put: Option<Put>,
    delete: Option<Delete>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Put {
    key: SmolStr,
    value: Hashed,
    #[serde(default, rename = "LeaseID")]
    lease: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Delete {
    key: SmolStr,
}

/// A value, or its hash if it is long.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Hashed {
    #[serde(default)]
    value: SmolStr,
    #[serde(default)]
    hash: u64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Output {
    txn: Option<Answered>,
    range: Option<Found>,
    #[serde(default)]
    revision: i64,
    #[serde(default, alias = "Persisted")]
    partial_response: bool,
    #[serde(default)]
    error: SmolStr,
    /// The error of a request that etcd refused without any effect.
    #[serde(default)]
    client_error: SmolStr,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Answered {
    #[serde(default)]
    failure: bool,
    results: Option<Vec<Found>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Found {
    #[serde(rename = "KVs")]
    keys: Option<Vec<Pair>>,
    #[serde(default)]
    count: i64,
    #[serde(default)]
    deleted: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Pair {
    key: SmolStr,
    value: Hashed,
    mod_revision: i64,
}

fn read(source: &mut Source<'_>, recorder: &mut Recorder) -> Result<(), Stop> {
    let mut forms = Forms::new(source, Notation::Json);
    while let Some(form) = forms.next_form()? {
        if watch::begins(form.text.as_bytes()) {
            watch::read(form, recorder)?;
            continue;
        }
        let line = from_wider_json::<Line>(form, &mut recorder.columns)?;
        if matches!(&*line.input.kind, "defragment" | "compact") {
            recorder.columns.omit(&format!("{} requests", line.input.kind), form.place)?;
            continue;
        }
        let (function, value, changes) = asked(form, &line.input)?;
        if line.input.kind == "leaseGrant"
            && recorder.assumed.iter().all(|one| one.name != "leases")
        {
            let words = "a lease ends only when a client revokes it".into();
            recorder.assumed.push(Assumption { name: "leases", value: "lasting".into(), words });
        }
        if line.complete < line.call {
            return Err(form.wrong(0, "this operation returns before it is called"));
        }
        let subject = Subject::Client(line.client_id);
        let time = |ns| Some(Written::Ns(ns));
        let invoke = Event { subject, function, value, time: time(line.call), ..Event::default() };
        let Output { error, client_error, partial_response, .. } = &line.output;
        let kind = match (error.is_empty() && !partial_response, client_error.is_empty()) {
            (true, true) => Kind::Ok,
            (false, _) if changes => Kind::Info,
            _ => Kind::Fail,
        };
        let value = if kind == Kind::Ok { answered(form, &line)? } else { Value::Nil };
        let why = if error.is_empty() { client_error } else { error };
        let error = (kind != Kind::Ok).then(|| why.clone());
        let complete = Event { kind, value, time: time(line.complete), error, ..Event::default() };
        recorder.operation(form.place, invoke, Some(complete))?;
    }
    Ok(())
}

/// The function and its argument, and whether the operation can change data.
fn asked(form: Form<'_>, input: &Input) -> Result<(SmolStr, Value, bool), Stop> {
    match (&*input.kind, input) {
        ("leaseGrant", Input { lease_grant: Some(lease), .. }) => {
            Ok((SmolStr::new_static("lease-grant"), lease.id.into(), true))
        }
        ("leaseRevoke", Input { lease_revoke: Some(lease), .. }) => {
            Ok((SmolStr::new_static("lease-revoke"), lease.id.into(), true))
        }
        ("range", Input { range: Some(asked), .. }) => {
            let mut list = range(asked);
            list.push(asked.revision.into());
            Ok((SmolStr::new_static("range"), Value::list(list), false))
        }
        ("txn", Input { txn: Some(txn), .. }) => {
            let condition = |condition: &Condition| {
                let (key, revision) = (text(&condition.key), condition.expected_revision);
                match condition.expected_version {
                    0 => Value::pair(key, revision.into()),
                    version => Value::list([key, revision.into(), version.into()]),
                }
            };
            let conditions = txn.conditions.as_deref().unwrap_or_default().iter().map(condition);
            let success = txn.operations_on_success.as_deref().unwrap_or_default();
            let failure = txn.operations_on_failure.as_deref().unwrap_or_default();
            let smalls = |list: &[Small]| {
                list.iter()
                    .map(|one| small(form, one))
                    .collect::<Result<Vec<_>, _>>()
                    .map(Value::list)
            };
            let value = Value::list([Value::list(conditions), smalls(success)?, smalls(failure)?]);
            let changes = |one: &Small| one.kind != "range-operation";
            let changes = success.iter().chain(failure).any(changes);
            Ok((SmolStr::new_static("txn"), value, changes))
        }
        (kind @ ("range" | "txn" | "leaseGrant" | "leaseRevoke"), _) => {
            let field = kind[..1].to_uppercase() + &kind[1..];
            Err(form.wrong(0, format!("the Input of a {kind} needs the field {field}")))
        }
        (kind, _) => Err(form
            .wrong(0, format!("the operation \"{kind}\" is not part of the model etcd"))
            .suggest("Type is range, txn, leaseGrant, leaseRevoke, compact or defragment")),
    }
}

fn range(range: &Range) -> Vec<Value> {
    vec![text(&range.start), text(&range.end), range.limit.into()]
}

fn small(form: Form<'_>, small: &Small) -> Result<Value, Stop> {
    match (&*small.kind, &small.range, &small.put, &small.delete) {
        ("range-operation", Some(asked), ..) => {
            Ok(Value::list([vec!["range".into()], range(asked)].concat()))
        }
        ("put-operation", _, Some(put), _) => {
            let lease = (put.lease != 0).then(|| put.lease.into());
            let put = ["put".into(), text(&put.key), hashed(&put.value)];
            Ok(Value::list(put.into_iter().chain(lease)))
        }
        ("delete-operation", _, _, Some(delete)) => {
            Ok(Value::list(["delete".into(), text(&delete.key)]))
        }
        (kind, ..) => Err(form.wrong(0, format!("unknown operation \"{kind}\""))),
    }
}

fn text(text: &SmolStr) -> Value {
    Value::Text(text.clone())
}

fn hashed(value: &Hashed) -> Value {
    match value.hash {
        0 => text(&value.value),
        hash => format!("#{hash}").as_str().into(),
    }
}

fn answered(form: Form<'_>, line: &Line) -> Result<Value, Stop> {
    let revision = Value::from(line.output.revision);
    match (&line.output.range, &line.output.txn) {
        _ if line.input.kind.starts_with("lease") => Ok(revision),
        (Some(found), _) if line.input.range.is_some() => {
            let keys_only = line.input.range.as_ref().is_some_and(|range| range.keys_only);
            Ok(Value::list([revision, found.count.into(), pairs(found, keys_only)]))
        }
        (_, Some(answered)) if line.input.txn.is_some() => {
            let results = answered.results.as_deref().unwrap_or_default().iter();
            let asked = line.input.txn.as_ref().and_then(|txn| match answered.failure {
                true => txn.operations_on_failure.as_deref(),
                false => txn.operations_on_success.as_deref(),
            });
            let keys_only = |at: usize| {
                let range = asked.and_then(|asked| asked.get(at)?.range.as_ref());
                range.is_some_and(|range| range.keys_only)
            };
            let results = results.enumerate().map(|(at, found)| {
                Value::pair((found.count + found.deleted).into(), pairs(found, keys_only(at)))
            });
            Ok(Value::list([revision, (!answered.failure).into(), Value::list(results)]))
        }
        _ => Err(form.wrong(0, "the output of this operation does not match its input")),
    }
}

fn pairs(found: &Found, keys_only: bool) -> Value {
    Value::list(found.keys.as_deref().unwrap_or_default().iter().map(|pair| {
        let value = if keys_only { Value::Nil } else { hashed(&pair.value) };
        Value::list([text(&pair.key), value, pair.mod_revision.into()])
    }))
}

#[cfg(test)]
mod tests {
    use super::super::tests::{check, lines, refused};
    use super::super::{Reading, read_parts};

    const RANGE: &str = r#"{"ClientId":4,"Input":{"Type":"range","Range":{"Start":"a","End":"z","Limit":10,"Revision":0},"Txn":null},"Call":12,"Output":{"Txn":null,"Range":{"KVs":[{"Key":"k","Value":{"Value":"5","Hash":0},"ModRevision":2}],"Count":1},"Revision":3,"PartialResponse":false,"Error":""},"Return":15}"#;
    const PUT: &str = r#"{"ClientId":7,"Input":{"Type":"txn","Range":null,"Txn":{"Conditions":[{"Key":"k","ExpectedRevision":0}],"OperationsOnSuccess":[{"Type":"put-operation","Range":{"Start":"","End":"","Limit":0},"Put":{"Key":"k","Value":{"Value":"","Hash":9},"LeaseID":0},"Delete":{"Key":""}}],"OperationsOnFailure":[{"Type":"range-operation","Range":{"Start":"k","End":"","Limit":0},"Put":{"Key":"","Value":{"Value":"","Hash":0},"LeaseID":0},"Delete":{"Key":""}}]}},"Call":10,"Output":{"Txn":{"Failure":false,"Results":[{"KVs":null,"Count":0,"Deleted":0}]},"Range":null,"Revision":2,"Error":""},"Return":14}"#;

    #[test]
    fn files_of_clients_are_one_history_in_order_of_time() {
        let expected = [
            r##"7 txn([[["k", 0]], [["put", "k", "#9"]], [["range", "k", "", 0]]]) ok [2, true, [[0, []]]] [0, 2]"##,
            r#"4 range(["a", "z", 10, 0]) ok [3, 1, [["k", "5", 2]]] [1, 3]"#,
        ];
        check("etcd", &format!("{RANGE}\n{PUT}\n"), &expected);
        let reading = Reading { model: "etcd", ..Reading::default() };
        let parts = [RANGE, PUT].map(|part| (String::from("part"), part.as_bytes()));
        assert_eq!(lines(&read_parts("run", parts, &reading).unwrap()), expected);
        let parts = [(String::from("part"), "w 0 1".as_bytes())];
        let reading = Reading { model: "rw-register", ..Reading::default() };
        let error = read_parts("run", parts, &reading).unwrap_err();
        assert_eq!(
            error.to_string(),
            "part:1:1: a history in the format awdit must be a single file: check the files one by one"
        );
    }

    #[test]
    fn a_write_with_an_error_is_indeterminate_and_its_client_continues_as_another_process() {
        let doubt = PUT.replace("\"Error\":\"\"", "\"Error\":\"timed out\"");
        let later = RANGE.replace("\"ClientId\":4", "\"ClientId\":7").replace("12,", "13,");
        let failed = RANGE.replace("\"Error\":\"\"", "\"Error\":\"timed out\"");
        check(
            "etcd",
            &format!("{doubt}\n{later}\n{failed}"),
            &[
                r##"7 txn([[["k", 0]], [["put", "k", "#9"]], [["range", "k", "", 0]]]) info nil [0, 3] timed out"##,
                r#"4 range(["a", "z", 10, 0]) fail nil [1, 5] timed out"#,
                r#"8 range(["a", "z", 10, 0]) ok [3, 1, [["k", "5", 2]]] [2, 4]"#,
            ],
        );
    }

    #[test]
    fn operations_can_be_indented_and_request_keys_only() {
        let indented = RANGE.replace("{\"", "{\n  \"").replace("\":", "\": ");
        let expected = r#"4 range(["a", "z", 10, 0]) ok [3, 1, [["k", "5", 2]]] [0, 1]"#;
        check("etcd", &indented, &[expected]);
        let keys_only = RANGE
            .replace("\"Limit\":10", "\"Limit\":10,\"KeysOnly\":true")
            .replace("{\"Value\":\"5\",\"Hash\":0}", "{}");
        check("etcd", &keys_only, &[&expected.replace("\"5\"", "nil")]);
        let version =
            PUT.replace("\"ExpectedRevision\":0", "\"ExpectedRevision\":0,\"ExpectedVersion\":2");
        let expected = r##"7 txn([[["k", 0, 2]], [["put", "k", "#9"]], [["range", "k", "", 0]]]) ok [2, true, [[0, []]]] [0, 1]"##;
        check("etcd", &version, &[expected]);
    }

    #[test]
    fn leases_are_granted_used_and_revoked() {
        let grant = r#"{"ClientId":1,"Input":{"Type":"leaseGrant","LeaseGrant":{"LeaseID":5}},"Call":1,"Output":{"LeaseGrant":{},"Revision":1},"Return":2}"#;
        let put = PUT.replacen("\"LeaseID\":0", "\"LeaseID\":5", 1);
        let revoke = r#"{"ClientId":1,"Input":{"Type":"leaseRevoke","LeaseRevoke":{"LeaseID":5}},"Call":20,"Output":{"Error":"timed out"},"Return":21}"#;
        let expected = [
            "1 lease-grant(5) ok 1 [0, 1]",
            r##"7 txn([[["k", 0]], [["put", "k", "#9", 5]], [["range", "k", "", 0]]]) ok [2, true, [[0, []]]] [2, 3]"##,
            "1 lease-revoke(5) info nil [4, 5] timed out",
        ];
        check("etcd", &format!("{grant}\n{put}\n{revoke}"), &expected);
    }

    #[test]
    fn operations_that_the_model_does_not_support_are_refused() {
        refused(
            "etcd",
            &RANGE.replace("\"range\"", "\"snapshot\""),
            "f:1:1: the operation \"snapshot\" is not part of the model etcd: Type is range, txn, \
             leaseGrant, leaseRevoke, compact or defragment",
        );
        let early = RANGE.replace("\"Return\":15", "\"Return\":1");
        refused("etcd", &early, "f:1:1: this operation returns before it is called");
        let other = RANGE.replace("\"range\",\"Range\"", "\"txn\",\"Range\"");
        refused("etcd", &other, "f:1:1: the Input of a txn needs the field Txn");
    }
}
