//! Makes the test program act as the program `wrack`.
//!
//! Virtual time starts its own program again, as a supervisor and as the first process of each host. A test program would run
//! its tests there. So a link to it gets a special name, under which it runs `wrack::main` before its own `main`.

use std::fs;
use std::io;
use std::path::{Path, PathBuf, absolute};

/// The name under which a test program is `wrack`. It survives a new start with an empty environment.
const NAME: &str = "test-program-as-wrack";

/// Quotes a text as one word of a POSIX shell. Only a zero byte cannot be quoted, and no path contains one.
fn word(text: &str) -> String {
    shlex::try_quote(text).map_or_else(|_| text.into(), Into::into)
}

/// Creates a folder with the link, and with a script `wrack` that starts it for this binary. Returns the path of the script.
pub(crate) fn install(folder: &Path, binary: &Path) -> io::Result<PathBuf> {
    #[cfg(target_os = "linux")]
    std::hint::black_box(&before_main::START);
    if !cfg!(target_os = "linux") {
        return Err(io::Error::other("virtual time needs Linux: use `wrack::Service` here"));
    }
    let folder = absolute(folder)?;
    if folder.exists() {
        fs::remove_dir_all(&folder)?;
    }
    fs::create_dir_all(&folder)?;
    let link = folder.join(NAME);
    let test_program = std::env::current_exe()?;
    fs::hard_link(&test_program, &link).or_else(|_| fs::copy(&test_program, &link).map(drop))?;
    let script = folder.join("wrack");
    let quoted = |path: &Path| word(&path.display().to_string());
    let binary = absolute(binary)?;
    let binaries = quoted(binary.parent().unwrap_or(&binary));
    // The commands that Wrack prints then work in any shell.
    let program = word(&quoted(&script));
    fs::write(
        &script,
        format!(
            "#!/bin/sh\nPATH={binaries}:$PATH WRACK_PROGRAM={program} exec {} \"$@\"\n",
            quoted(&link)
        ),
    )?;
    #[cfg(unix)]
    fs::set_permissions(&script, std::os::unix::fs::PermissionsExt::from_mode(0o755))?;
    Ok(script)
}

#[cfg(target_os = "linux")]
mod before_main {
    use std::process::ExitCode;

    #[used]
    #[unsafe(link_section = ".init_array")]
    pub(super) static START: extern "C" fn() = start;

    extern "C" fn start() {
        // The kernel appends " (deleted)" if a later test has replaced the link.
        let is_link = |path: std::path::PathBuf| {
            path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(super::NAME))
        };
        if !std::env::current_exe().is_ok_and(is_link) {
            return;
        }
        // SAFETY: no other thread exists yet. The runtime of Rust does the same before `main`.
        unsafe { libc::signal(libc::SIGPIPE, libc::SIG_IGN) };
        let exit = wrack::main(wrack::Catalogue::builtin());
        let code = (0..=u8::MAX).find(|code| ExitCode::from(*code) == exit);
        std::process::exit(code.unwrap_or(1).into());
    }
}
