//! What disks do and lose, in words.

use wrack_history::duration::seconds;
use wrack_history::event::{
    Damage, DiskChange, FailedSync, FileLength, LossReason, LostChange, ShortWrite, SyncOutcome,
};

/// A sync without its node: `syncs its disk`.
pub fn sync(has_failed: bool) -> &'static str {
    if has_failed { "fails to sync its disk" } else { "syncs its disk" }
}

/// Damage without its member: `loses all its files`.
pub fn damage(damage: &Damage) -> String {
    match damage {
        Damage::FlippedBit { file, offset, bit } => {
            format!("has bit {bit} flipped at offset {offset} of {file}")
        }
        Damage::Truncated { file, offset, length } => {
            let lost = length.saturating_sub(*offset);
            format!(
                "has {file} truncated at offset {offset}, which removes {lost} of {length} bytes"
            )
        }
        Damage::Overwritten { file, offset, length, source } => {
            let by = match source {
                Some((file, offset)) => format!("those at offset {offset} of {file}"),
                None => "zeros".into(),
            };
            format!("has {length} bytes at offset {offset} of {file} replaced by {by}")
        }
        Damage::LostDisk => "loses all its files".into(),
        Damage::FailedSyncs => "has a disk on which syncs have failed".into(),
        Damage::FalseSyncs => "has a disk on which syncs have made nothing durable".into(),
        Damage::Stored(words) => words.to_string(),
    }
}

/// What a full disk did: `took only 10 of 96 bytes of a write to log, in save (db.py:12)`.
pub fn short_write(ShortWrite { file, length, written, call_site }: &ShortWrite) -> String {
    let place = call_site.as_ref().map(|name| format!(", {name}")).unwrap_or_default();
    match written {
        0 => format!("refused a write of {length} bytes to {file}{place}"),
        _ => format!("took only {written} of {length} bytes of a write to {file}{place}"),
    }
}

/// `sync of log failed with EIO, in save (db.py:12)`
pub fn failed_sync(sync: &FailedSync) -> String {
    let place = sync.call_site.as_ref().map(|name| format!(", {name}")).unwrap_or_default();
    format!("{} failed with EIO{place}", sync_of(sync))
}

/// `sync of log`
pub fn sync_of(sync: &FailedSync) -> String {
    match sync.file.as_deref() {
        None => "sync".into(),
        Some("") => "sync of the data folder".into(),
        Some(file) => format!("sync of {file}"),
    }
}

/// What a power failure took back, and why: `the rename of a to b at 1.000 s: its folder was never synced`.
pub fn lost_change(lost: &LostChange) -> String {
    let files = lost.files.join(" to ");
    let at = seconds(lost.ns);
    let what = match lost.change {
        DiskChange::Creation => format!("the creation of {files} at {at}"),
        DiskChange::Link => format!("the link {files} at {at}"),
        DiskChange::Removal => format!("the removal of {files} at {at}"),
        DiskChange::Rename => format!("the rename of {files} at {at}"),
        DiskChange::Write { bytes, length } => {
            format!("{bytes} bytes written to {files} since {at}{}", changed_length(length))
        }
        DiskChange::Resize(length) => {
            format!("the truncation or extension of {files} at {at}{}", changed_length(length))
        }
        DiskChange::Store => format!("a store into {files} through mmap"),
    };
    format!("{what}: {}", reason(lost))
}

fn changed_length(FileLength { before, after }: FileLength) -> String {
    if before == after { String::new() } else { format!(" (its length is {after}, not {before})") }
}

fn reason(lost: &LostChange) -> String {
    let is_of_names = lost.change.is_of_names();
    match lost.reason {
        LossReason::NoSync if is_of_names => "its folder was never synced".into(),
        LossReason::NoSync => "no sync that began afterwards covered it".into(),
        LossReason::Sync(outcome) => {
            let synced = if is_of_names { "its folder" } else { "the file" };
            let outcome = match outcome {
                SyncOutcome::Honest => "had not finished",
                SyncOutcome::Lying => "was falsely confirmed",
                SyncOutcome::Failing => "failed",
            };
            format!("the sync of {synced} {outcome}")
        }
        LossReason::DroppedPages { ns } => {
            format!("a sync failed at {} and marked the pages clean", seconds(ns))
        }
    }
}
