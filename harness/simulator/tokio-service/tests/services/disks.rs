//! A store with a journal, under crashes.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;

use tokio::io::AsyncWriteExt;
use tokio::sync::Mutex;
use wrack::{Host, Verdict};
use wrack_io::fs;

use crate::store::{self, Scenario, Sets, assert_valid, service, violates};

service!(hosts: ["store"], variants: ["answers_first", "never_syncs", "in_memory", "renames_early", "skips_folder_sync", "compacts_without_sync", "turmoil_files"]);

async fn start(host: Host) -> io::Result<()> {
    let sets = Rc::new(RefCell::new(Sets::default()));
    let variant = host.cluster.variant.clone();
    if variant == "turmoil_files" {
        turmoil::fs::shim::std::fs::write("/journal", "")?;
    }
    if variant == "in_memory" || variant == "turmoil_files" {
        return store::serve(async move |line| sets.borrow_mut().execute(&line)).await;
    }
    if matches!(variant.as_str(), "renames_early" | "skips_folder_sync") {
        return rewrite_whole_file(variant == "renames_early").await;
    }
    if variant == "compacts_without_sync" && fs::try_exists("/journal").await? {
        fs::copy("/journal", "/compacted").await?;
        fs::rename("/compacted", "/journal").await?;
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    }
    let journal = fs::OpenOptions::new().create(true).append(true).open("/journal").await?;
    let text = fs::read_to_string("/journal").await?;
    let whole = &text[..text.rfind('\n').map_or(0, |end| end + 1)];
    journal.set_len(whole.len() as u64).await?;
    journal.sync_all().await?;
    fs::sync_dir("/").await?;
    whole.lines().for_each(|line| _ = sets.borrow_mut().execute(line));
    let journal = Rc::new(Mutex::new(journal));
    store::serve(async move |line| {
        if line.starts_with("add") {
            let mut file = journal.lock().await;
            file.write_all(format!("{line}\n").as_bytes()).await.unwrap();
            let journal = Rc::clone(&journal);
            match variant.as_str() {
                "answers_first" => {
                    drop(tokio::task::spawn_local(
                        async move { journal.lock().await.sync_data().await },
                    ))
                }
                "never_syncs" => {}
                _ => file.sync_data().await.unwrap(),
            }
        }
        sets.borrow_mut().execute(&line)
    })
    .await
}

/// Saves each version by a rename, and forgets one of the two syncs that this needs.
async fn rewrite_whole_file(syncs_folder: bool) -> io::Result<()> {
    let text = fs::read_to_string("/state").await.unwrap_or_default();
    let mut sets = Sets::default();
    text.lines().for_each(|line| _ = sets.execute(line));
    let state = Rc::new(Mutex::new((text, sets)));
    store::serve(async move |line| {
        let (text, sets) = &mut *state.lock().await;
        if line.starts_with("add") {
            *text += &format!("{line}\n");
            fs::write("/next", &*text).await.unwrap();
            if !syncs_folder {
                fs::File::open("/next").await.unwrap().sync_all().await.unwrap();
            }
            fs::rename("/next", "/state").await.unwrap();
            if syncs_folder {
                fs::sync_dir("/").await.unwrap();
            }
        }
        sets.execute(&line)
    })
    .await
}

fn crashes(settings: &str) -> String {
    format!(
        "disk.sync_latency = '8ms'\n[[fault]]\nkind = 'crash'\ntarget = 'store'\nat = '80ms'\nfor = '5ms'\nevery = '60ms'\ntimes = 8\n\
         min_effect = 0\n{settings}"
    )
}

#[test]
fn a_crash_during_a_sync_loses_an_early_answer_and_the_cause_says_so() {
    let failure = Scenario::new("answers_first", &crashes("")).failure::<Tested>();
    assert!(failure.contains("no-lost-writes") && failure.contains("/journal"), "{failure}");
    assert!(failure.contains("the sync of the file had not finished"), "{failure}");
    assert!(failure.contains("after a crash had "), "{failure}");
}

#[test]
fn the_cause_names_the_missing_sync_of_a_file_that_is_rewritten_as_a_whole() {
    let crash = "fault = [{ kind = 'crash', target = 'store', at = '400ms', for = '5ms' }]";
    for (variant, loss) in [
        ("renames_early", "bytes written to /state"),
        ("skips_folder_sync", "the rename of /next to /state"),
    ] {
        let failure = Scenario::new(variant, crash).failure::<Tested>();
        // The loss is a step of the cause, and not only a remark about a loss that may be unrelated.
        let (_, step) = failure.split_once("The disk of store lost ").expect(&failure);
        assert!(step.lines().next().unwrap().contains(loss), "{failure}");
    }
}

#[test]
fn a_rename_can_survive_a_crash_that_loses_the_contents_of_its_file() {
    let scenario = Scenario::new("compacts_without_sync", &crashes(""));
    assert!(violates(&scenario.run::<Tested>(), "LOST"));
}

#[test]
fn a_store_that_waits_for_its_syncs_survives_torn_writes_and_takes_their_time() {
    let run = Scenario::new("reference", &crashes("lucky = '50%'\ntorn = '100%'")).run::<Tested>();
    assert_valid(&run);
    let adds = run
        .history
        .operations
        .iter()
        .filter(|operation| operation.is_ok() && operation.function == "add");
    // Three messages of at least 1 ms each, and the sync.
    assert!(adds.map(|add| add.complete.ns - add.invoke.ns).min() >= Some(11_000_000));
}

#[test]
fn unsynced_data_survives_the_death_of_a_process_but_not_of_its_host() {
    assert_valid(&Scenario::new("never_syncs", &crashes("kills = 'process'")).run::<Tested>());
    assert!(violates(&Scenario::new("never_syncs", &crashes("")).run::<Tested>(), "LOST"));
}

#[test]
fn a_disk_that_lies_loses_the_writes_of_a_correct_store() {
    let lying = "[[fault]]\nkind = 'lying-disk'\ntarget = 'store'\nat = '50ms'";
    assert!(violates(&Scenario::new("reference", &crashes(lying)).run::<Tested>(), "LOST"));
}

#[test]
fn a_setting_without_an_effect_is_refused_or_gives_no_verdict() {
    let run = Scenario::new("in_memory", "disk.sync_latency = '8ms'").run::<Tested>();
    assert_eq!(run.verdict, Verdict::Unknown);
    assert!(run.doubts[0].contains("`disk.sync_latency` had no effect"), "{:?}", run.doubts);
    for (section, words) in [
        ("disk.model = 'linux'", "`disk.model` does not apply to a service"),
        ("network.peer_latency = '9ms'", "this service has one host"),
        ("capacity = [{ service_time = '1ms' }]", "applies only to simulated designs"),
        ("fault = [{ kind = 'duplicate', at = '0s' }]", "cannot be injected on turmoil"),
    ] {
        let failure = Scenario::new("reference", section).failure::<Tested>();
        assert!(failure.contains(words), "{failure}");
    }
}

#[test]
fn the_files_of_turmoil_give_no_verdict_on_a_crash() {
    assert_valid(&Scenario::new("turmoil_files", "").run::<Tested>());
    let crash =
        "fault = [{ kind = 'crash', target = 'store', at = '1ms', for = '5ms', min_effect = 0 }]";
    let run = Scenario::new("turmoil_files", crash).run::<Tested>();
    assert_eq!(run.verdict, Verdict::Unknown);
    assert!(run.doubts[0].contains("`turmoil::fs` take no time"), "{:?}", run.doubts);
}
