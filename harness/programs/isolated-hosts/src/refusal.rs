//! Explains why a system refuses namespaces, and how to allow them.

use std::path::Path;
use std::{env, fs, io};

use nix::errno::Errno;

/// Adds advice to the error of a system call that creates namespaces.
pub(crate) fn explain(error: impl Into<io::Error>) -> io::Error {
    let error = error.into();
    let read = |path: &str| fs::read_to_string(path).ok().map(|text| text.trim().to_owned());
    let marks = ["/.dockerenv", "/run/.containerenv"];
    let is_container = marks.iter().any(|path| Path::new(path).exists())
        || env::var_os("KUBERNETES_SERVICE_HOST").is_some();
    let advice = advice(&error, read, is_container);
    io::Error::new(error.kind(), format!("this system refuses namespaces ({error}): {advice}"))
}

/// The advice, derived from the error and the settings of the system.
fn advice(
    error: &io::Error,
    read: impl Fn(&str) -> Option<String>,
    is_container: bool,
) -> &'static str {
    let says = |path, value: &str| read(path).as_deref() == Some(value);
    // The limits for the number of namespaces also apply to root.
    if error.raw_os_error() == Some(Errno::ENOSPC as i32) {
        return if says("/proc/sys/user/max_user_namespaces", "0") {
            "allow them until the next boot by `sudo sysctl user.max_user_namespaces=10000`"
        } else {
            "there are as many as `sysctl -a -r 'user.max_.*_namespaces'` allows; raise the lowest limit \
             by `sudo sysctl NAME=10000`"
        };
    }
    if is_container {
        "start the container as root with `--privileged`, in Kubernetes with \
         `securityContext: { privileged: true, runAsUser: 0 }`, or run Wrack outside it"
    } else if says("/proc/sys/kernel/apparmor_restrict_unprivileged_userns", "1") {
        "AppArmor restricts them; run Wrack with sudo, or allow them until the next boot by \
         `sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0`"
    } else if says("/proc/sys/kernel/unprivileged_userns_clone", "0") {
        "run Wrack with sudo, or allow them until the next boot by \
         `sudo sysctl kernel.unprivileged_userns_clone=1`"
    } else {
        "run Wrack with sudo; in a container, start that with `--privileged`"
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use nix::errno::Errno;

    use super::advice;

    #[test]
    fn the_advice_names_what_refuses() {
        let check = |errno: Errno, setting: &str, is_container, expected: &str| {
            let read = |path: &str| {
                let (name, value) = setting.split_once('=')?;
                path.ends_with(name).then(|| value.to_owned())
            };
            let advice = advice(&io::Error::from(errno), read, is_container);
            assert!(advice.contains(expected), "{advice}");
        };
        let apparmor = "apparmor_restrict_unprivileged_userns";
        check(Errno::EPERM, &format!("{apparmor}=1"), false, &format!("{apparmor}=0"));
        check(Errno::EPERM, "unprivileged_userns_clone=0", false, "unprivileged_userns_clone=1");
        check(Errno::EPERM, "", false, "sudo");
        check(Errno::EPERM, "", true, "--privileged");
        check(Errno::ENOSPC, "max_user_namespaces=0", true, "user.max_user_namespaces=10000");
        check(Errno::ENOSPC, "max_user_namespaces=9", false, "as many as");
    }
}
