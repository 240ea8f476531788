//! Lets gdb read programs and libraries as the member sees them, also in an image. It gets no other files.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;

use gdbstub::common::Pid;
use gdbstub::target::TargetResult;
use gdbstub::target::ext::auxv::Auxv;
use gdbstub::target::ext::exec_file::ExecFile;
use gdbstub::target::ext::host_io::{
    HostIo, HostIoClose, HostIoCloseOps, HostIoOpen, HostIoOpenFlags, HostIoOpenMode,
    HostIoOpenOps, HostIoPread, HostIoPreadOps, HostIoResult,
};
use rustix::fs::{Mode, OFlags, ResolveFlags, openat2};
use wrack_tracee::Tid;

use super::executable;
use super::target::Target;

/// The open files, by their descriptors.
pub type Files = BTreeMap<u32, File>;

/// Copies what there is of the part with this offset and length, and returns its length.
pub fn copy(all: &[u8], (offset, length): (u64, usize), to: &mut [u8]) -> usize {
    let rest = all.get(offset as usize..).unwrap_or_default();
    let length = length.min(rest.len()).min(to.len());
    to[..length].copy_from_slice(&rest[..length]);
    length
}

pub fn open(Tid(tid): Tid, path: &[u8]) -> io::Result<File> {
    // gdb knows the process by another id.
    if path.starts_with(b"/proc/") && path.ends_with(b"/maps") {
        return File::open(format!("/proc/{tid}/maps"));
    }
    let root = File::open(format!("/proc/{tid}/root"))?;
    // To open a named pipe would change the run.
    let found =
        File::from(openat2(root, path, OFlags::PATH, Mode::empty(), ResolveFlags::IN_ROOT)?);
    let file = found
        .metadata()?
        .is_file()
        .then(|| File::open(format!("/proc/self/fd/{}", found.as_raw_fd())));
    let is_program = |file: &File| {
        let mut magic = [0; 4];
        file.read_exact_at(&mut magic, 0).is_ok() && magic == *b"\x7fELF"
    };
    file.transpose()?.filter(is_program).ok_or(io::ErrorKind::PermissionDenied.into())
}

impl Auxv for Target {
    fn get_auxv(&self, offset: u64, length: usize, to: &mut [u8]) -> TargetResult<usize, Self> {
        Ok(copy(&fs::read(format!("/proc/{}/auxv", self.first().0))?, (offset, length), to))
    }
}

impl ExecFile for Target {
    fn get_exec_file(
        &self,
        _: Option<Pid>,
        offset: u64,
        length: usize,
        to: &mut [u8],
    ) -> TargetResult<usize, Self> {
        Ok(copy(executable(self.first()).as_os_str().as_encoded_bytes(), (offset, length), to))
    }
}

impl HostIo for Target {
    fn support_open(&mut self) -> Option<HostIoOpenOps<'_, Self>> {
        Some(self)
    }

    fn support_pread(&mut self) -> Option<HostIoPreadOps<'_, Self>> {
        Some(self)
    }

    fn support_close(&mut self) -> Option<HostIoCloseOps<'_, Self>> {
        Some(self)
    }
}

impl HostIoOpen for Target {
    fn open(
        &mut self,
        path: &[u8],
        _: HostIoOpenFlags,
        _: HostIoOpenMode,
    ) -> HostIoResult<u32, Self> {
        let file = open(self.first(), path)?;
        let descriptor = file.as_raw_fd().cast_unsigned();
        self.files.insert(descriptor, file);
        Ok(descriptor)
    }
}

impl HostIoPread for Target {
    fn pread(
        &mut self,
        descriptor: u32,
        count: usize,
        offset: u64,
        to: &mut [u8],
    ) -> HostIoResult<usize, Self> {
        let file =
            self.files.get(&descriptor).ok_or(io::Error::from(io::ErrorKind::InvalidInput))?;
        let count = count.min(to.len());
        Ok(file.read_at(&mut to[..count], offset)?)
    }
}

impl HostIoClose for Target {
    fn close(&mut self, descriptor: u32) -> HostIoResult<(), Self> {
        self.files.remove(&descriptor);
        Ok(())
    }
}
