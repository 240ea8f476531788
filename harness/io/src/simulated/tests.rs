use std::io::{self, ErrorKind, SeekFrom, Write as _};
use std::path::Path;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use proptest::prelude::*;
use tokio::io::{AsyncSeekExt, AsyncWriteExt};
use wrack_history::event::{FileAccess, LossReason, SyncOutcome};

use super::{Disk, Tail, set_current};
use crate::fs::{self, File};

fn new_disk() -> Disk {
    let disk = Disk::default();
    set_current(Some(disk.clone()));
    disk
}

/// Runs a future for at most this number of ticks. Each sync takes one.
fn run_for<R>(ticks: usize, future: impl Future<Output = R>) -> Option<R> {
    let disk = Disk::current();
    let mut future = pin!(future);
    for _ in 0..ticks {
        disk.take_syncs().into_iter().for_each(|sync| disk.finish(sync, SyncOutcome::Honest));
        disk.tick(0, 0);
        if let Poll::Ready(result) = future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            return Some(result);
        }
    }
    drop(disk.take_syncs());
    None
}

fn run<R>(future: impl Future<Output = R>) -> R {
    run_for(10_000, future).unwrap()
}

fn text(path: &str) -> Option<String> {
    run(fs::read_to_string(path)).ok()
}

async fn write_durably(path: &str, content: &str) -> io::Result<()> {
    fs::write(path, content).await?;
    File::open(path).await?.sync_all().await?;
    fs::sync_dir(Path::new(path).parent().unwrap()).await
}

/// What `/state` can contain after a power failure at any moment of an update, with any tail.
fn states_after_crashes<F: Future<Output = io::Result<()>>>(
    update: impl Fn() -> F,
) -> Vec<Option<String>> {
    let mut states = Vec::new();
    for (ticks, changes) in (0..10).flat_map(|ticks| (0..5).map(move |changes| (ticks, changes))) {
        let disk = new_disk();
        run(write_durably("/state", "old")).unwrap();
        run_for(ticks, update());
        disk.lose_power(Tail { changes, ..Tail::default() });
        states.push(text("/state"));
    }
    states.sort();
    states.dedup();
    states
}

#[test]
fn only_a_synced_rename_replaces_a_file_atomically() {
    let states = |all: &[&str]| Vec::from_iter(all.iter().map(|text| Some(text.to_string())));
    let by_rename = |is_synced: bool| async move {
        fs::write("/new", "new").await?;
        if is_synced {
            File::open("/new").await?.sync_all().await?;
        }
        fs::rename("/new", "/state").await?;
        fs::sync_dir("/").await
    };
    assert_eq!(states_after_crashes(|| by_rename(true)), states(&["new", "old"]));
    assert_eq!(states_after_crashes(|| by_rename(false)), states(&["", "new", "old"]));
    assert_eq!(
        states_after_crashes(|| write_durably("/state", "new")),
        states(&["", "new", "old"])
    );
}

#[test]
fn a_sync_covers_what_came_before_it_and_only_once_it_has_ended() {
    let disk = new_disk();
    run(write_durably("/log", "a")).unwrap();
    let mut log = run(File::options().append(true).open("/log")).unwrap();
    run(log.write_all(b"b")).unwrap();
    run_for(1, log.sync_all());
    assert_eq!(disk.lose_power(Tail::default()), 1);
    assert_eq!(text("/log").unwrap(), "a");
    let loss = &disk.losses()[0];
    assert_eq!(loss.reason, LossReason::Sync(SyncOutcome::Honest));
    assert_eq!(loss.read.unwrap().access, FileAccess::Read);

    run(log.write_all(b"c")).unwrap();
    assert!(pin!(log.sync_all()).poll(&mut Context::from_waker(Waker::noop())).is_pending());
    let sync = disk.take_syncs().remove(0);
    run(log.write_all(b"def")).unwrap();
    disk.finish(sync, SyncOutcome::Honest);
    disk.lose_power(Tail { torn_bytes: 16, ..Tail::default() });
    assert_eq!(text("/log").unwrap(), "acde");
}

#[test]
fn a_new_file_needs_a_sync_of_its_folder_and_an_open_file_follows_a_rename() {
    let disk = new_disk();
    run(async {
        fs::create_dir_all("/data/logs").await?;
        let mut log = File::create("/data/logs/new").await?;
        fs::rename("/data/logs/new", "/data/logs/current").await?;
        fs::sync_dir("/data/logs").await?;
        log.write_all(b"kept").await?;
        log.sync_all().await?;
        File::create("/data/logs/unnamed").await?.sync_all().await
    })
    .unwrap();
    disk.lose_power(Tail::default());
    assert_eq!(text("data/logs/current").unwrap(), "kept");
    assert_eq!(text("/data/logs/unnamed"), None);
}

#[test]
fn many_small_writes_take_about_fifty_microseconds_each() {
    let is_written_within = |ticks| {
        new_disk();
        let mut file = run(File::create("/snapshot")).unwrap();
        let write = async {
            for _ in 0..2_000 {
                file.write_u8(0).await.unwrap();
            }
        };
        run_for(ticks, write).is_some()
    };
    assert!(!is_written_within(95));
    assert!(is_written_within(115));
}

const PATHS: [&str; 6] = ["a", "b", "a/c", "b/c", "a/c/d", "e"];

/// Makes the call with this number on the simulated disk, and describes its result.
async fn simulated(call: u8, one: &Path, other: &Path, bits: u8) -> io::Result<String> {
    let bit = |index: u8| bits >> index & 1 == 1;
    match call {
        0 => fs::write(one, [bits]).await?,
        1 => fs::create_dir(one).await?,
        2 => fs::create_dir_all(one).await?,
        3 => fs::rename(one, other).await?,
        4 => fs::hard_link(one, other).await?,
        5 => fs::remove_file(one).await?,
        6 => fs::remove_dir(one).await?,
        7 => fs::remove_dir_all(one).await?,
        8 => return Ok(format!("{:?}", fs::read(one).await?)),
        9 => return Ok(format!("{:?}", fs::try_exists(one).await?)),
        _ => {
            let mut options = File::options();
            options
                .write(true)
                .append(bit(0))
                .truncate(bit(1))
                .create(bit(2))
                .create_new(bit(3) && bit(4));
            let mut file = options.open(one).await?;
            file.seek(SeekFrom::Start((bits >> 5).into())).await?;
            file.write_all(&[bits, 1]).await?;
        }
    }
    Ok(String::new())
}

/// Makes the same call on the real disk.
fn real(call: u8, one: &Path, other: &Path, bits: u8) -> io::Result<String> {
    let bit = |index: u8| bits >> index & 1 == 1;
    match call {
        0 => std::fs::write(one, [bits])?,
        1 => std::fs::create_dir(one)?,
        2 => std::fs::create_dir_all(one)?,
        3 => std::fs::rename(one, other)?,
        4 => std::fs::hard_link(one, other)?,
        5 => std::fs::remove_file(one)?,
        6 => std::fs::remove_dir(one)?,
        7 => std::fs::remove_dir_all(one)?,
        8 => return Ok(format!("{:?}", std::fs::read(one)?)),
        9 => return Ok(format!("{:?}", std::fs::exists(one)?)),
        _ => {
            let mut options = std::fs::File::options();
            options
                .write(true)
                .append(bit(0))
                .truncate(bit(1))
                .create(bit(2))
                .create_new(bit(3) && bit(4));
            let mut file = options.open(one)?;
            io::Seek::seek(&mut file, SeekFrom::Start((bits >> 5).into()))?;
            file.write_all(&[bits, 1])?;
        }
    }
    Ok(String::new())
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(200) })]

    #[test]
    #[cfg(target_os = "linux")]
    fn every_call_has_the_result_that_it_has_on_linux(calls in prop::collection::vec((0..12u8, 0..6usize, 0..6usize, any::<u8>()), 0..40)) {
        new_disk();
        let folder = tempfile::tempdir().unwrap();
        let reads = (0..PATHS.len()).map(|path| (8, path, 0, 0));
        for (call, one, other, bits) in calls.into_iter().chain(reads) {
            let [one, other] = [one, other].map(|index| Path::new(PATHS[index]));
            // If both paths of a link are wrong, either error is right.
            let kind = |error: io::Error| if call == 4 { ErrorKind::Other } else { error.kind() };
            let expected = real(call, &folder.path().join(one), &folder.path().join(other), bits).map_err(kind);
            prop_assert_eq!(run(simulated(call, one, other, bits)).map_err(kind), expected, "call {} on {:?}", call, one);
        }
    }
}
