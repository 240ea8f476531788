//! Says which calls are at a [place](crate::linux::stacks). Each function returns whether a
//! trap has stopped the thread there, so that its call must be tried again.

mod runtime_files;

use std::fs;
use std::net::IpAddr;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};

use rustix::fs::{FileType, Stat, fstat};
use wrack_history::stack::Act;

use super::Caller;
use super::stat::kind;
use super::table::Transfer;
use runtime_files::{is_jvm_log_line, is_runtime_file};

/// A line of a log has its time within so many bytes.
const HEAD_BYTES: usize = 48;

impl Caller<'_> {
    pub(super) fn stops_at(&mut self, act: Act) -> bool {
        self.machine.reach_place(self.tid, act)
    }

    /// Only sends to other hosts have places. They have failpoints of their own, too.
    pub(super) fn stops_at_send(&mut self, to: IpAddr) -> bool {
        let from = self.thread().host;
        let leaves = self.net().host_at(from, to).is_ok_and(|to| to != from);
        leaves && self.stops_at(Act::Send) || self.machine.try_trap_before_send(self.tid, to)
    }

    /// Only files of the data folder have places.
    pub(super) fn stops_at_file(&mut self, act: Act, file: &OwnedFd) -> bool {
        let is_data = |stat| kind(&stat) == FileType::RegularFile && self.host().disk.holds(&stat);
        fstat(file).is_ok_and(is_data) && self.stops_at_path(act, &path_of(file))
    }

    /// A log for people can be in the data folder, too. Each of its messages would be a place.
    pub(super) fn stops_at_write(&mut self, call: Transfer, file: &OwnedFd, stat: &Stat) -> bool {
        let head = || call.message().and_then(|message| message.buffers.gather(0, HEAD_BYTES));
        let is_log = || {
            matches!(call.fd.0, 1 | 2)
                || head().is_ok_and(|head| is_message(&head) || is_jvm_log_line(&head))
        };
        self.host().disk.holds(stat) && !is_log() && self.stops_at_path(Act::Write, &path_of(file))
    }

    /// The runtime's own files have no places.
    pub(super) fn stops_at_path(&mut self, act: Act, path: &Path) -> bool {
        let path = self.host().disk.relative(path);
        let program = usize::from(self.thread().program);
        let program = self.machine.record.names().get(program).map_or("", String::as_str);
        !is_runtime_file(Path::new(path.as_str()), program) && self.stops_at(act)
    }
}

/// The path of an open file, as its program sees it.
pub(super) fn path_of(file: &OwnedFd) -> PathBuf {
    fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).unwrap_or_default()
}

/// Whether some bytes begin a line of text with a time of day, which is no record in JSON.
fn is_message(head: &[u8]) -> bool {
    let is_time = |bytes: &[u8]| {
        let fits =
            |(byte, form): (&u8, &u8)| byte == form || *form == b'0' && byte.is_ascii_digit();
        bytes.iter().zip(b"0:00:00").all(fits)
    };
    let is_text = |byte: &u8| matches!(byte, b' '..=b'~' | b'\t') && !b"{\"".contains(byte);
    head.split(|byte| !is_text(byte)).next().is_some_and(|text| text.windows(7).any(is_time))
}

#[cfg(test)]
mod tests {
    use super::is_message;

    #[test]
    fn a_message_for_people_begins_with_text_that_has_a_time() {
        assert!(is_message(b"7:M 01 Jan 2025 00:00:03.120 * Ready"));
        assert!(is_message(b"2025-01-01  0:00:03 0 [Note] InnoDB"));
        assert!(!is_message(b"*3\r\n$3\r\nSET\r\n$8\r\n00:00:03\r\n"));
        assert!(!is_message(br#"{"at": "00:00:03", "value": 7}"#));
        assert!(!is_message(b"\x08\x00 00:00:03"));
    }
}
