//! Opens a page in the user's browser.

use std::ffi::OsStr;
use std::io;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use super::platform::{LIST_SEPARATOR, OPENER, detach};

/// A program that still runs after two seconds is taken to be the browser itself.
const POLLS: u32 = 100;
const PAUSE: Duration = Duration::from_millis(20);

/// Opens a page with `$BROWSER`, or with the desktop's opener. A failure is only a warning, and does not change the exit code.
pub fn open(page: &Path) {
    let absolute = std::path::absolute(page).unwrap_or_else(|_| page.into());
    open_address(absolute.as_os_str(), page.display());
}

/// Opens an absolute path or a URL, as [`open`] does. A warning calls it by this name.
pub fn open_address(page: &OsStr, name: impl std::fmt::Display) {
    let chosen = std::env::var_os("BROWSER").unwrap_or_default();
    let chosen = chosen.to_string_lossy();
    let browsers = if chosen.trim().is_empty() { OPENER } else { &chosen };
    let mut errors = Vec::new();
    for browser in browsers.split(LIST_SEPARATOR) {
        match start(browser, page) {
            Ok(()) => return,
            Err(error) => errors.push(format!("{browser}: {error}")),
        }
    }
    errln!(
        "warning: could not open {name} ({}): set BROWSER to your browser's command",
        errors.join("; ")
    );
}

/// `browser` is the path of a program, or a command in which `%s` may stand for the page.
#[expect(clippy::disallowed_methods, reason = "a browser starts in real time, after all runs")]
fn start(browser: &str, page: &OsStr) -> io::Result<()> {
    let is_path = Path::new(browser).is_file();
    let mut words =
        browser.split(|letter| letter == ' ' && !is_path).filter(|word| !word.is_empty());
    let mut command = Command::new(words.next().unwrap_or(OPENER));
    command.args(words.map(|word| word.replace("%s", &page.to_string_lossy())));
    if !browser.contains("%s") {
        command.arg(page);
    }
    // The browser outlives this command, so it must not hold its pipes open or receive its Ctrl-C.
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    detach(&mut command);
    let mut child = command.spawn()?;
    for _ in 0..POLLS {
        match child.try_wait()? {
            Some(status) if status.success() => break,
            Some(status) => return Err(io::Error::other(status.to_string())),
            None => std::thread::sleep(PAUSE),
        }
    }
    Ok(())
}
