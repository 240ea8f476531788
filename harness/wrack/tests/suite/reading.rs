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
fn a_field_that_could_change_the_verdict_needs_a_meaning() {
    let stale = "thread,op,blob,start,end\n4,put,7,1,2\n4,put,8,3,4\n5,get,7,5,6\n";
    says(stale, "", 65, "f0:2:7: the field \"blob\" is not used");
    says(stale, "--field value=blob", 1, "value=blob");
    says(stale, "--field ignore=blob", 65, "no write of this history has a value");
    says(stale, "--field value=blop", 65, "its fields are thread, op, blob");
    says(stale, "--field colour=blob", 64, "MEANING is one of");
    let two = "f,value,shelf,process,call,return\nwrite,1,x,0,1,2\nread,,y,1,3,4\n";
    says(two, "", 65, "--field key=shelf");
    let flag = "process,f,key,value,call,return,acked\n0,write,x,1,1,2,false\n1,read,x,,3,4,true\n";
    says(flag, "", 65, "\"acked\"");
    says(flag, "--field outcome=acked", 0, "outcome info");
    let numbered = "id,process,f,value,call,return\n1,0,write,1,1,2\n2,1,read,1,3,4\n";
    says(numbered, "", 0, "not used: id");
    says(&format!("{numbered}1,1,read,1,5,6\n"), "", 65, "--field key=id");
    let taken = "process,f,value,message,call,return\n0,enqueue,a,,1,2\n1,dequeue,,a,3,4\n";
    says(taken, "", 65, "--field result=message");
    let twice = "process,f,value,start,begin,end\n0,write,1,1,2,3\n";
    says(twice, "", 65, "\"start\" and \"begin\" could both mean call");
    let unknown = "wer,was,wert,von,bis\n0,write,1,1,2\n1,read,1,3,4\n";
    says(unknown, "", 65, "--field MEANING=NAME");
    let all =
        "--field process=wer --field f=was --field value=wert --field call=von --field return=bis";
    says(unknown, all, 0, "argument 1");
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
fn results_are_judged_or_refused() {
    let table = |rows: &str| format!("process,f,key,value,result,call,return\n{rows}");
    says(&table("0,incr,c,2,2,1,2\n1,incr,c,2,2,3,4\n"), "--model counter", 1, "INVALID");
    says(&table("0,append,l,a,0,1,2\n1,append,l,b,0,3,4\n"), "--model log", 1, "offset 0");
    let refused = table("0,write,x,1,false,1,2\n1,read,x,,,3,4\n");
    says(&refused, "", 65, "does not use the result false of this write");
    says(&refused, "--field ignore=write.result", 1, "not used: write.result");
    says(&table("0,write,x,1,timeout,1,2\n1,read,x,,ok,3,4\n"), "", 0, "outcome=result");
    says(&table("0,write,x,1,true,1,2\n1,read,x,1,true,3,4\n"), "", 65, "argument 1 of this read");
    let cas =
        "process,f,old,new,call,return,ok,err\n0,cas,,1,1,2,false,timeout\n1,cas,1,2,3,4,true,\n";
    says(cas, "", 0, "argument [nil, 1]");
}

#[test]
fn a_missing_value_of_go_is_not_guessed() {
    let table = |last: &str, rows: &str| format!("process,f,value,call,return,{last}\n{rows}");
    let lost = "0,put,1,1,2,true\n1,get,0,3,4,false\n";
    says(&table("ok", lost), "", 65, "--field found=ok");
    says(&table("ok", lost), "--field found=ok", 1, "read nil");
    says(&table("err", "0,put,1,1,2,<nil>\n1,get,,3,4,redis: nil\n"), "", 1, "found no value");
    says(&table("err", "1,get,0,1,2,\n0,put,1,3,4,\n"), "", 65, "--initial 0");
    says(&table("status", "0,put,1,1,2,0\n"), "", 65, "--field error=status");
}

#[test]
fn a_read_that_only_spells_a_value_differently_is_no_anomaly() {
    let history = |written: &str, found: &str| {
        format!(
            r#"{{"process":0,"f":"write","value":{written},"call":1,"return":2}}
               {{"process":1,"f":"read","value":{found},"call":3,"return":4}}"#
        )
    };
    for (written, found) in
        [("1", "\"1\""), ("[1]", "1"), ("\"a\"", "\"b'a'\""), ("1", "{\"n\":1}")]
    {
        says(&history(written, found), "", 65, "in the same form");
    }
    says(&history("1", "\"N/A\""), "", 65, "if it found no value");
    says(&history("1", "\"2\""), "", 1, "no client wrote");
}

#[test]
fn the_key_of_a_completion_is_used() {
    let events = |rows: &str| {
        format!("type,process,f,key,value\ninvoke,0,write,a,1\nok,0,write,a,1\n{rows}")
    };
    says(&events("invoke,1,read,,\nok,1,read,a,1\n"), "", 0, "1 read on 1 key");
    says(&events("invoke,1,read,a,\nok,1,read,b,1\n"), "", 65, "its open one is on \"a\"");
}

#[test]
fn a_verdict_that_depends_on_the_unit_needs_it() {
    let text = "process,f,value,call,return\n0,write,1,0,4\n0,write,2,10,14\n1,read,1,9000,9004\n";
    says(text, "--guarantee DELTA:bound=2s", 2, "set it with --time-unit");
    says(text, "--guarantee DELTA:bound=2s --time-unit ms", 1, "according to --time-unit");
    says(text, "--guarantee DELTA:bound=2s --time-unit us", 0, "valid");
    says(text, "--guarantee DELTA:bound=9h", 0, "the times are read as nanoseconds");
    says(text, "--guarantee DELTA:bound=2", 64, "a duration needs a unit");
}

#[test]
fn all_times_of_a_history_have_one_reading() {
    let table = |one: &str, other: &str| {
        format!("process,f,value,call,return\n0,write,1,{one}\n1,read,1,{other}\n")
    };
    let date = "2027-02-01 10:00:00,2027-02-01 10:00:01";
    says(&table("1,2", date), "", 65, "only some times");
    says(&table(&format!("{date}Z"), date), "", 65, "some dates have a zone");
    says(&table("1801476000000,1801476000001", "1801476001,1801476002"), "", 65, "use one unit");
    says(&table("900,\"1,100\"", "\"1,200\",\"1,300\""), "", 65, "returns before it is called");
    says(&table("\"1,000\",\"1,100\"", "900,950"), "", 65, "separate thousands");
    says(&table("7,7", "7,7"), "", 2, "the times order nothing");
    let held = "type,process,f,time\ninvoke,0,acquire,7\nok,0,acquire,7\ninvoke,1,acquire,7\nok,1,acquire,7\n";
    says(held, "--model lock", 1, "INVALID");
    says(held, "--model lock:ttl=1s", 2, "a finer clock");
    check_all(&[&table("0.5,0.6", "0.7,0.8"), &table("1,2", "3,4")], "")
        .eprints("but like nanoseconds in another file");
}

#[test]
fn a_row_whose_cells_may_have_shifted_is_refused() {
    let table = |rows: &str| format!("process,f,value,call,return,note\n{rows}");
    says(&table("0,write,1,1,2,\"a\n1,read,,3,4,b\"\n"), "", 65, "f0:2:15: this quotation mark");
    says(&table("0,write,1,1,5,2,5\n"), "", 65, "7 cells, but the header has 6");
    says(&table("0,write,1,1,2,\n1,read,3,4\n"), "", 65, "write the empty cells");
    says(&table("0,write,1.23457E+11,1,2,\n"), "", 65, "was rounded");
}

#[test]
fn clients_keep_their_names_across_files_and_timeouts() {
    let table = |rows: &str| format!("client,f,value,start_us,end_us,status\n{rows}");
    let writer = table("oslo,write,1,9000010,9000020,ok\noslo,write,2,9000030,9000040,ok\n");
    let reader = table("lima,read,,9000041,9000042,timeout\nlima,read,1,9000050,9000060,ok\n");
    let out = check_all(&[&writer, &reader], "--explain").out;
    let expected =
        "lima read 1 at 9.000060 s, but write(2) by oslo had overwritten 1 at 9.000040 s";
    assert!(out.contains(expected) && out.contains("(3) lima read 1"), "{out}");
    let out = check_all(&[&writer.replace("oslo", "3"), &reader.replace("lima", "8")], "").out;
    assert!(out.contains("process 8 read 1"), "{out}");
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
