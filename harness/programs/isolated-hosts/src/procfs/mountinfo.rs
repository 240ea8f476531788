//! The mounts that a process sees. Source: proc_pid_mountinfo(5).

use std::ffi::OsString;
use std::fmt::Display;
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;
use std::{fs, io};

use super::parse_device;

/// A line of `/proc/PID/mountinfo`, without its ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MountInfo {
    /// The device of the file system.
    pub device: u64,
    /// The folder of the file system that the mount shows.
    pub root: PathBuf,
    /// Where the mount shows that folder.
    pub mount_point: PathBuf,
    /// The type of the file system, such as `tmpfs`.
    pub kind: String,
    /// What was mounted, such as a block device.
    pub source: PathBuf,
    mount_options: String,
    /// The options of the file system, with their escapes.
    super_options: Vec<u8>,
}

impl MountInfo {
    /// All mounts of a process or thread, which is an id, `self` or `thread-self`.
    pub fn all_of(process: impl Display) -> io::Result<Vec<Self>> {
        Ok(Self::parse_all(&fs::read(format!("/proc/{process}/mountinfo"))?))
    }

    /// Reads the contents of a file `mountinfo`.
    pub fn parse_all(bytes: &[u8]) -> Vec<Self> {
        bytes.split(|byte| *byte == b'\n').filter_map(Self::parse).collect()
    }

    fn parse(line: &[u8]) -> Option<Self> {
        let mut fields = line.split(|byte| *byte == b' ').skip(2);
        let device = parse_device(str::from_utf8(fields.next()?).ok()?, 10)?;
        let root = unescape(fields.next()?);
        let mount_point = unescape(fields.next()?);
        let mount_options = String::from_utf8_lossy(fields.next()?).into_owned();
        // A hyphen ends the optional fields.
        fields.find(|field| *field == b"-")?;
        let kind = String::from_utf8_lossy(fields.next()?).into_owned();
        let source = unescape(fields.next()?);
        let super_options = fields.next().unwrap_or_default().to_vec();
        Some(Self { device, root, mount_point, kind, source, mount_options, super_options })
    }

    /// Whether the mount has an option such as `nosuid`.
    pub(crate) fn has_option(&self, name: &str) -> bool {
        self.mount_options.split(',').any(|option| option == name)
    }

    pub fn is_read_only(&self) -> bool {
        self.has_option("ro")
    }

    /// The path in an option of the file system, such as `upperdir`.
    pub fn path_option(&self, name: &str) -> Option<PathBuf> {
        let mut options = self.super_options.split(|byte| *byte == b',');
        let value = options.find_map(|it| it.strip_prefix(name.as_bytes())?.strip_prefix(b"="));
        value.map(unescape)
    }
}

/// The path in a field, where a backslash and three octal digits stand for a byte.
fn unescape(mut field: &[u8]) -> PathBuf {
    let mut path = Vec::with_capacity(field.len());
    while let [first, rest @ ..] = field {
        let (byte, rest) = split_escape(field).unwrap_or((*first, rest));
        path.push(byte);
        field = rest;
    }
    OsString::from_vec(path).into()
}

/// The byte of the escape with which a text begins, and the rest of the text.
fn split_escape(text: &[u8]) -> Option<(u8, &[u8])> {
    let (digits, rest) = text.strip_prefix(b"\\")?.split_at_checked(3)?;
    Some((u8::from_str_radix(str::from_utf8(digits).ok()?, 8).ok()?, rest))
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStrExt;

    use super::MountInfo;

    #[test]
    fn paths_keep_their_spaces_and_their_bytes() {
        let text = b"36 35 98:1 /a /two\\040words ro,nodev master:1 - ext4 /dev/b rw\n\
            37 35 0:9 / /caf\xe9 rw - overlay  rw,upperdir=/a\\054b,workdir=/c\\d\n";
        let [disk, overlay] = &MountInfo::parse_all(text)[..] else { panic!("two mounts") };
        assert_eq!(disk.mount_point.as_os_str(), "/two words");
        assert_eq!((disk.device, disk.kind.as_str()), (0x6201, "ext4"));
        assert_eq!(disk.source.as_os_str(), "/dev/b");
        assert!(disk.is_read_only() && disk.has_option("nodev") && !overlay.is_read_only());
        assert_eq!(overlay.mount_point.as_os_str().as_bytes(), b"/caf\xe9");
        assert_eq!(overlay.path_option("upperdir"), Some("/a,b".into()));
        assert_eq!(overlay.path_option("workdir"), Some("/c\\d".into()));
        assert_eq!(overlay.path_option("upper"), None);
    }
}
