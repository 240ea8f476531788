//! Long runs: their histories grow with their length, and still show what an old key has lost.

use crate::program::{inside, run, write_scenario};

/// Runs a scenario of 30 operations a second on one key. Returns the output, and the size of the history.
fn ran(design: &str, workload: &str, rest: &str) -> (String, u64) {
    let folder = tempfile::tempdir().unwrap();
    let text = format!(
        "[design]\nname = '{design}'\n\
         [workload]\nname = '{workload}'\nrate = '30/s'\nkeys = 1\n{rest}"
    );
    let (path, out) = (write_scenario(&folder, "long.toml", &text), inside(&folder, ""));
    let ran = run(&["run", &path, "--keep", "all", "--format", "json", "--out", &out]);
    let json = ran.json();
    let history = folder.path().join(json["runs"][0]["history"].as_str().unwrap());
    (json["runs"][0].to_string(), std::fs::metadata(history).unwrap().len())
}

#[test]
#[ignore = "slow"]
fn ten_times_the_length_gives_about_ten_times_the_history() {
    for (design, workload, more) in
        [("outbox", "append-set", ""), ("snapshot-store", "transactions-lists", "objects = 2")]
    {
        let [short, long] = [20, 200].map(|seconds| {
            let rest = format!(
                "{more}\n[phases]\nfaults = '{}s'\nquiet = '{}s'\n[minimum]\noverlapping_pairs = 0",
                seconds / 10 * 7,
                seconds / 10 * 3
            );
            let (output, bytes) = ran(design, workload, &rest);
            assert!(output.contains(r#""verdict":"valid""#), "{output}");
            bytes
        });
        assert!(long < 20 * short, "{design}: {short} and {long} bytes");
    }
}

#[test]
#[ignore = "slow"]
fn the_loss_of_retired_keys_is_found() {
    // Clients write at most 150 elements to 15 keys, and stop long before the disk is lost.
    let rest = "writes_per_key = 10\noperations = 150\nmix = { add = 1 }\n\
                [[fault]]\nkind = 'disk-loss'\ntarget = 'orders'\nat = '8s'\nfor = '1s'\n\
                [phases]\nfaults = '9s'\nbeyond_model = true";
    let (output, _) = ran("outbox", "append-set", rest);
    assert!(output.contains(r#""code":"LOST""#) && output.contains("k0"), "{output}");
    assert!(output.contains("k9"), "{output}");
}
