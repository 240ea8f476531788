//! Bounded staleness of runs and of ordinary histories, and reports of etcd's robustness tests.

mod bounds;
mod crossed;

use crate::program::{run, write};

#[test]
fn the_output_has_the_smallest_bound_of_puts_deletes_and_cas() {
    let folder = tempfile::tempdir().unwrap();
    let operations = [
        (r#""f":"put","key":"ann","value":"in""#, 0),
        (r#""f":"put","key":"bob","value":"in""#, 100),
        (r#""f":"cas","key":"bob","value":["in","away"]"#, 200),
        (r#""f":"delete","key":"ann""#, 300),
        (r#""f":"put","key":"ann","value":"in""#, 400),
        (r#""f":"delete","key":"ann""#, 500),
        (r#""f":"get","key":"bob","value":"in""#, 1_210),
        (r#""f":"get","key":"ann","value":"in""#, 3_510),
    ];
    let line = |(what, at): (&str, u32)| {
        format!("{{\"client\":1,{what},\"start_ms\":{at},\"end_ms\":{}}}\n", at + 10)
    };
    let path = write(&folder, "sessions.jsonl", operations.map(line).concat());
    for code in ["STALE", "DELTA"] {
        let check = |bound| run(&["check", &path, "--guarantee", &format!("{code}:bound={bound}")]);
        check("3s").exits(0).prints("3 s would hold");
        check("2s").exits(1).prints("3 s would hold; violated by 1 of 2 keys (ann)");
        check("500ms").exits(1).prints("which was 1 s behind cas(");
    }
}

#[test]
fn sets_counters_and_concurrent_values_of_a_recorded_history_have_a_smallest_bound() {
    let folder = tempfile::tempdir().unwrap();
    for (change, [old, new]) in
        [("add", ["[4]", "[4,5]"]), ("increment", ["4", "9"]), ("write", ["[4]", "[4,5]"])]
    {
        let operations = [
            ("ann", change, "4", 0),
            ("bob", change, "5", 990),
            ("bob", "read", old, 3_500),
            ("bob", "read", new, 4_000),
        ];
        let line = |(client, function, value, at): (&str, &str, &str, u32)| {
            let times = format!("\"start_ms\":{at},\"end_ms\":{}", at + 10);
            format!("{{\"client\":\"{client}\",\"f\":\"{function}\",\"value\":{value},{times}}}\n")
        };
        let path = write(&folder, "replicas.jsonl", operations.map(line).concat());
        let check = |guarantee| run(&["check", &path, "--guarantee", guarantee]);
        check("STALE:bound=3s").exits(0).prints("2.5 s would hold");
        check("DELTA:bound=2s").exits(1).prints("which was 2.5 s behind");
        check("RYW").exits(1).prints("Own write not seen: ");
        check("MR").exits(0).prints("checked 2 reads");
    }
}

#[test]
fn a_report_of_etcd_is_judged_with_its_leases_and_watches() {
    let folder = tempfile::tempdir().unwrap();
    let operation = |input: &str, output: &str, revision: u32| {
        let times = format!(r#""Call":{revision}0,"Return":{revision}5"#);
        format!(
            r#"{{"ClientId":0,"Input":{{{input}}},"Output":{{{output}"Revision":{revision}}},{times}}}"#
        )
    };
    let put = r#"{"Type":"put-operation","Put":{"Key":"lock","Value":{"Value":"me"},"LeaseID":3}}"#;
    let operations = [
        operation(r#""Type":"leaseGrant","LeaseGrant":{"LeaseID":3}"#, "", 1),
        operation(
            &format!(r#""Type":"txn","Txn":{{"OperationsOnSuccess":[{put}]}}"#),
            r#""Txn":{"Results":[{}]},"#,
            2,
        ),
        operation(r#""Type":"leaseRevoke","LeaseRevoke":{"LeaseID":3}"#, "", 3),
    ];
    write(&folder, "client-0/operations.json", operations.join("\n"));
    write(&folder, "server-a/member/wal/0.wal", "");
    write(&folder, "client-0/notes.txt", "");
    let check = |events: &str| {
        let responses = format!(
            r#"{{"Events":[{events}],"Time":40}},{{"IsProgressNotify":true,"Revision":3,"Time":50}}"#
        );
        let watch =
            format!(r#"{{"Request":{{"Key":"lock","Revision":1}},"Responses":[{responses}]}}"#);
        write(&folder, "client-1/watch.json", watch);
        run(&["check", folder.path().to_str().unwrap()])
    };
    let locked = r#"{"Type":"put-operation","Key":"lock","Value":{"Value":"me"},"Revision":2}"#;
    let freed = r#"{"Type":"delete-operation","Key":"lock","Revision":3}"#;
    check(&format!("{locked},{freed}")).exits(0).prints("not used: client-0/notes.txt, server-a/");
    check(locked)
        .exits(1)
        .prints("is not reliable: it reached revision 3 without the deletion of lock");
}
