//! Notes the certificates that programs open, and that are not valid at the virtual date.

use std::fs;
use std::path::Path;

use wrack_history::duration::SECOND;

use super::Caller;
use super::arguments::Fd;
use crate::linux::host::Clock;
use crate::{Certificate, FOLDER};

const EXTENSIONS: [&str; 11] =
    ["ca", "cer", "cert", "crt", "der", "jks", "key", "keystore", "p12", "pem", "truststore"];
/// A file without an extension can be a certificate, as secrets are, unless it is below these folders.
const INSTALLED: [&str; 5] = ["/usr", "/lib", "/proc", "/sys", "/dev"];
/// Longer files are lists of public authorities, of which some have always expired.
const BYTES_MAX: u64 = 32 << 10;
/// The links in this folder lead to such authorities.
const PUBLIC: &str = "/etc/ssl/certs";

pub(crate) fn note_invalid(caller: &mut Caller<'_>, folder: Fd, path: &Path) {
    let Some(bytes) = read_candidate(caller, folder, path) else { return };
    let host = caller.thread().host;
    let now =
        (caller.machine.hosts[host].read(Clock::Wall, caller.machine.now) / SECOND).cast_signed();
    for Certificate { validity, .. } in Certificate::all_in(&bytes) {
        if !(validity.from..=validity.until).contains(&now) {
            let path = caller.absolute(folder, path);
            caller.machine.record.note_invalid_certificate(path, validity);
        }
    }
}

/// The bytes of a file that can have certificates of the system itself.
fn read_candidate(caller: &Caller<'_>, folder: Fd, path: &Path) -> Option<Vec<u8>> {
    let has_fitting_name = match path.extension() {
        Some(extension) => EXTENSIONS.iter().any(|known| extension == *known),
        None => path.starts_with(FOLDER) || !INSTALLED.iter().any(|top| path.starts_with(top)),
    };
    let is_public = || {
        path.iter().any(|name| name == "mozilla")
            || path.starts_with(PUBLIC) && caller.reach(folder, path, false).is_symlink()
    };
    let place = (has_fitting_name && !is_public()).then(|| caller.reach(folder, path, true))?;
    place.metadata().ok().filter(|it| it.is_file() && (1..=BYTES_MAX).contains(&it.len()))?;
    fs::read(place).ok()
}
