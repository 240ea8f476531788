//! Bounded staleness of runs and of ordinary histories, and reports of etcd's robustness tests.

mod bounds;
mod crossed;

use crate::program::{run, write};

wrack_cases::tests!("staleness.cases");

#[test]
#[ignore = "slow"]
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
