//! The shared memory of System V. Each restore makes a new namespace for it.

use std::fs::File;
use std::io;
use std::os::fd::AsFd;

use syscalls::Sysno;
use wrack_tracee::Tid;

use super::namespaces::visit;
use super::refuse;
use super::remote_syscalls::RemoteSyscalls;
use super::text::{self, Text};

/// The most segments that a host may have made. Ids count up.
const MADE_MAX: u64 = 1_000;
/// In the mode of a segment that ends with its last mapping.
const REMOVED: u64 = 0o1000;

/// The segments of a namespace, in the order of their ids. Their contents are with their mappings.
pub struct Segments(Vec<Segment>);

struct Segment {
    id: u64,
    key: u64,
    mode: u64,
    size: u64,
}

impl Segments {
    pub fn of(Tid(process): Tid) -> io::Result<Self> {
        let namespace = File::open(format!("/proc/{process}/ns/ipc"))?;
        let read =
            |kind| visit("ipc", namespace.as_fd(), || Text::read(format!("/proc/sysvipc/{kind}")));
        if read("sem")?.lines().count() > 1 {
            return refuse(
                "a program uses System V semaphores; configure it to use POSIX semaphores",
            );
        }
        let parse = |line: &str| {
            let fields = Vec::from_iter(line.split_whitespace());
            let (key, mode) = (fields[0].parse::<i32>().unwrap_or(0), text::number(fields[2], 8)?);
            if mode & REMOVED != 0 || fields[6] == "0" {
                return refuse(
                    "a program has System V shared memory that is removed or not mapped; configure it to use POSIX shared memory or mmap",
                );
            }
            let (id, size) = (text::number(fields[1], 10)?, text::number(fields[3], 10)?);
            Ok(Segment { id, key: key as u64, mode, size })
        };
        read("shm")?.lines().skip(1).map(parse).collect::<io::Result<_>>().map(Self)
    }

    pub fn create(&self, process: &RemoteSyscalls<'_>) -> io::Result<()> {
        process.call(Sysno::unshare, &[libc::CLONE_NEWIPC as u64])?;
        'all: for Segment { id, key, mode, size } in &self.0 {
            for _ in 0..MADE_MAX {
                match process.call(Sysno::shmget, &[*key, *size, mode | libc::IPC_CREAT as u64])? {
                    made if made == *id => continue 'all,
                    made => process.call(Sysno::shmctl, &[made, libc::IPC_RMID as u64])?,
                };
            }
            return refuse("shared memory of System V does not get its id again");
        }
        Ok(())
    }
}
