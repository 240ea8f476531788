//! `wrack check` accounts for all of a file, shows how it read the file, and gives no verdict from a
//! guess.

mod recorders;
mod system_files;
mod world;

use std::collections::BTreeMap;
use std::process::Command;

use recorders::Recorder;
use world::{Dice, World};
use wrack_history::Verdict;
use wrack_importers::{Layout, Reading, Recorded};
use wrack_runner::recorded::Question;
use wrack_runner::{Own, STATES_MAX};

use crate::program::{Ran, run, wrack};

wrack_cases::tests!("reading.cases");

/// The verdict on a text, or why there is none.
fn verdict(text: &str, world: &World, layout: &Layout) -> Result<bool, String> {
    let reading = Reading { model: world.model, ..Reading::default() };
    let recorded = Recorded::of_file_as("f", text.as_bytes(), &reading, layout);
    let imported =
        recorded.and_then(|one| one.imported(&reading)).map_err(|why| why.to_string())?;
    let own = &Own::default();
    let guarantees = &Vec::from_iter(
        world.guarantee.map(|text| wrack_runner::recorded::asked(text, own).unwrap()),
    );
    let (model, states_max) = (world.model, STATES_MAX);
    let question =
        Question { model, guarantees, consistency: None, states_max, certify: false, own };
    let run = wrack_runner::recorded::check("f", imported.into(), &question).run;
    match run.verdict {
        Verdict::Unknown => Err(run.judgements[0].reason.clone().expect("it has a reason")),
        verdict => Ok(verdict == Verdict::Valid),
    }
}

/// `WRACK_RECORDED_FILES` sets the number of files.
#[test]
fn recorded_files_get_their_known_verdict_or_none() {
    let files = std::env::var_os("WRACK_RECORDED_FILES");
    let files = files.map_or(600, |count| count.to_str().unwrap().parse().unwrap());
    let mut counts = BTreeMap::<_, [u64; 2]>::new();
    for seed in 0..files {
        let dice = &mut Dice(seed);
        let world = World::draw(dice);
        let recorder = Recorder::draw(dice, &world);
        let text = recorder.write(&world, dice);
        let case = || format!("seed {seed}, {} {:?}:\n{text}", world.model, world.guarantee);
        let found = verdict(&text, &world, &Layout::default());
        assert_ne!(found, Ok(!world.is_valid), "{}", case());
        counts.entry(recorder.language).or_default()[usize::from(found.is_err())] += 1;
        if let Err(reason) = found
            && !recorder.loses_times()
        {
            assert!(
                reason.contains("--field") || reason.contains("--time-unit"),
                "{reason}: {}",
                case()
            );
            let layout =
                recorder.field.iter().try_fold(Layout::default(), |all, one| all.field(one));
            let layout = recorder.unit().into_iter().try_fold(layout.unwrap(), Layout::time_unit);
            assert_eq!(verdict(&text, &world, &layout.unwrap()), Ok(world.is_valid), "{}", case());
        }
    }
    println!("decided and not: {counts:?}");
    let decided: u64 = counts.values().map(|[decided, _]| decided).sum();
    assert!(10 * decided >= 9 * files, "{counts:?}");
}

/// Checks files with these texts as one history.
fn check_all(texts: &[&str], options: &str) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    let mut command = wrack();
    command.current_dir(folder.path()).args(["check", "--parts"]).args(options.split_whitespace());
    for (nth, text) in texts.iter().enumerate() {
        std::fs::write(folder.path().join(format!("f{nth}")), text).unwrap();
        command.arg(format!("f{nth}"));
    }
    Ran::of(&mut command)
}

/// Asserts the exit code and a part of the output for a file.
#[track_caller]
fn says(text: &str, options: &str, code: i32, words: &str) {
    check_all(&[text], options).exits(code).says(words);
}

#[test]
fn jepsens_formats_account_for_their_fields_too() {
    let edn = "{:type :invoke :process 0 :f :write :value 1 :node :n1} {:type :ok :process 0 :f :write :value 1}
               {:type :invoke :process 1 :f :read} {:type :ok :process 1 :f :read :saw 1}";
    let json = r#"{"type":"invoke","process":0,"f":"write","value":1,"node":"n1"} {"type":"ok","process":0,"f":"write"}
               {"type":"invoke","process":1,"f":"read"} {"type":"ok","process":1,"f":"read","saw":1}"#;
    for text in [edn, json] {
        says(text, "", 65, "--field result=saw");
        says(text, "--field result=saw", 0, "\n  not used: node\n");
    }
    says(&json.replace("saw", "output"), "", 0, "result=output");
}

#[test]
fn what_is_not_used_is_named_in_the_first_lines_and_in_json() {
    let folder = tempfile::tempdir().unwrap();
    let text = r#"{"process":0,"f":"write","value":1,"call":1,"return":2,"host":"a"}"#;
    std::fs::write(folder.path().join("operations.json"), text).unwrap();
    std::fs::write(folder.path().join("extra.json"), text).unwrap();
    let path = folder.path().to_str().unwrap();
    let out = run(&["check", path]).out;
    assert_eq!(
        out.lines().collect::<Vec<_>>()[1..3],
        ["  not used: host", "  not used: extra.json"]
    );
    let json = run(&["check", path, "--format", "json"]).json();
    assert_eq!(json["unused"], serde_json::json!(["host", "extra.json"]));
}

#[test]
fn a_file_beyond_the_limits_is_refused_in_few_words() {
    let row = |value: &str| format!("process,f,value,call,return\n0,write,{value},1,2\n");
    says(&row(&"x".repeat(1 << 24)), "", 65, "longer than 16 MiB");
    says(&row(&",".repeat(2_000)), "", 65, "more than 1000 cells");
    let ran = check_all(&[&row(&"[".repeat(100_000))], "");
    assert!(ran.code == 65 && ran.err.len() < 600, "{}", ran.err);
}

#[cfg(target_os = "linux")]
#[test]
fn a_check_that_runs_out_of_memory_is_unknown() {
    let judge = |input: &str| {
        let script = format!("{input} | (ulimit -c 0; ulimit -d 50000; exec \"$0\" check -)");
        Ran::of(Command::new("sh").args(["-c", &script]).arg(wrack().get_program()))
    };
    let header = "echo process,f,value,call,return";
    judge(&format!("({header}; echo 0,write,1,1,2; echo 1,read,,3,4)")).exits(1);
    judge(&format!("({header}; yes 0,write,{},1,2)", "x".repeat(50_000)))
        .exits(2)
        .prints("memory limited to 51 MB");
}
