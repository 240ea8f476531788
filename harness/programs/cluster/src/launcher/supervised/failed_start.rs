//! Keeps the logs that the message of a failed start names. Their folder in the run ends with the supervisor.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use wrack_runner::RunRequest;
use wrack_sim::chance::Digest;
use wrack_sim::driver::Refusal;
use wrack_virtual_time::FOLDER;

use super::logs::{self, Added};
use crate::launcher::system::members_folder;

/// Where the director has the logs and the data of members.
pub(super) fn folder_in_run() -> PathBuf {
    Path::new(FOLDER).join("members")
}

/// Saves the logs, each given by its name and its text. Returns the refusal with their new paths.
pub(super) fn keep_logs(
    refusal: Refusal,
    files: &[(String, String)],
    request: &RunRequest<'_>,
) -> Refusal {
    if files.is_empty() {
        return refusal;
    }
    let save = |folder: PathBuf| {
        logs::save(&folder, files, &Added { events: &[], lines: &[], hosts: &[] }).and(Ok(folder))
    };
    let saved = members_folder(request).map_or_else(|| temporary_folder(files), Ok).and_then(save);
    let moved = |text: String, (name, _): &(String, String)| {
        let place = match &saved {
            Ok(folder) => folder.join(name).display().to_string(),
            Err(error) => format!("not saved ({error})"),
        };
        text.replace(&*folder_in_run().join(name).to_string_lossy(), &place)
    };
    refusal.map(|why| files.iter().fold(why.into(), moved))
}

/// For a command that stores no results. Runs with the same logs share it.
fn temporary_folder(files: &[(String, String)]) -> io::Result<PathBuf> {
    static ROOT: OnceLock<io::Result<PathBuf>> = OnceLock::new();
    let root = ROOT.get_or_init(|| {
        let mut builder = tempfile::Builder::new();
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
        Ok(builder.prefix("wrack-logs-").tempdir()?.keep())
    });
    Ok(root.as_ref().map_err(io::Error::kind)?.join(format!("{:016x}", Digest::of(&files))))
}
