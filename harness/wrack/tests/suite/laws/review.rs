//! Laws about the reviews of generated architectures.

use serde_json::Value;

use super::check_law;
use super::generated_architecture::Generated;
use crate::program::{run_in, write};

/// Every planned experiment is a scenario that runs. The scenario of each finding fails by the ordinary rules, unless a guess
/// decides it. These architectures have an idempotency key on every call, so nothing takes effect twice.
#[test]
#[ignore = "slow"]
fn every_experiment_runs_and_every_finding_repeats() {
    check_law(0..8, |number, folder| {
        let case = Generated { rate: 8, ..Generated::new(number) };
        write(folder, "case.toml", case.text(4, ""));
        // The gate does not search for the capacity, which would take most of the time.
        let words = ["gate", "case.toml", "--review", "--seeds", "0..1", "--set", "fault=[]"];
        run_in(folder, &words);
        let review = crate::program::read_json(folder.join("wrack-gate/case/review/review.json"));
        let list = |name: &str| review[name].as_array().unwrap().clone();
        if let Some(gap) = list("gaps").iter().find(|gap| gap["kind"] == "refused") {
            return Err(format!("an experiment did not run: {gap}"));
        }
        for finding in list("findings") {
            let name = finding["name"].as_str().unwrap();
            if finding["weakness"]["flaw"]
                .as_str()
                .is_some_and(|flaw| flaw.starts_with("duplicate"))
            {
                return Err(format!("{name} is a false alarm"));
            }
            let path = format!("wrack-gate/case/review/findings/{name}.toml");
            let code = run_in(folder, &["run", &path, "--keep", "none"]).code;
            if code != 1 && finding["guess"] == Value::Null {
                return Err(format!("the scenario of {name} exits with {code}"));
            }
        }
        Ok(())
    });
}
