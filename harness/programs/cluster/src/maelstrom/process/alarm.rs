//! Timers that the kernel keeps for a process. A thread waits for them without a timeout, so its system call does not
//! show them.

use std::fs;
use std::path::Path;

use rustix::process::Signal;

use super::sleep::LONG_SECONDS;

/// Describes such a timer of the process with this folder in `/proc`.
pub(super) fn alarm(folder: &Path) -> Option<&'static str> {
    by_file(folder).or_else(|| by_signal(folder))
}

fn by_file(folder: &Path) -> Option<&'static str> {
    let files = fs::read_dir(folder.join("fdinfo")).ok()?.flatten();
    let mut infos = files.filter_map(|file| fs::read_to_string(file.path()).ok());
    infos.any(|info| is_armed(&info)).then_some("a timerfd is armed")
}

/// Whether the `fdinfo` of a file is that of a timerfd which expires soon.
fn is_armed(info: &str) -> bool {
    let seconds = |name| {
        let (whole, ns) = field(info, name)?.trim_matches(['(', ')']).split_once(", ")?;
        Some(whole.parse::<f64>().ok()? + ns.parse::<f64>().ok()? / 1e9)
    };
    let mut times = ["it_value:", "it_interval:"].into_iter().filter_map(seconds);
    times.any(|seconds| seconds > 0.0 && seconds < LONG_SECONDS)
}

/// Linux does not show whether these timers are armed, only that a process is prepared for them.
fn by_signal(folder: &Path) -> Option<&'static str> {
    let status = fs::read_to_string(folder.join("status")).ok()?;
    let handled = u64::from_str_radix(field(&status, "SigCgt:")?, 16).ok()?;
    let handles = |signal: Signal| handled >> (signal.as_raw() - 1) & 1 == 1;
    // Go, Ruby and Bash prepare for most signals, whatever the program does.
    if handles(Signal::USR2) {
        return None;
    }
    if handles(Signal::ALARM) {
        return Some("it handles SIGALRM");
    }
    let timers = fs::read(folder.join("timers")).ok()?;
    (!timers.is_empty()).then_some("it has called timer_create")
}

fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(name)).map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::is_armed;

    #[test]
    fn only_a_timerfd_that_expires_soon_is_a_timer() {
        let check = |value: &str, interval: &str, expected: bool| {
            let info = format!("pos:\t0\nticks: 0\nit_value: {value}\nit_interval: {interval}\n");
            assert_eq!(is_armed(&info), expected, "{info}");
        };
        check("(0, 4000)", "(0, 0)", true);
        check("(0, 0)", "(1, 0)", true);
        check("(0, 0)", "(0, 0)", false);
        check("(299, 0)", "(0, 0)", false);
        assert!(!is_armed("pos:\t0\nflags:\t00\n"));
    }
}
