//! The parts of files in the memory of a process. Source: proc_pid_maps(5).

use std::fmt::Display;
use std::ops::Range;
use std::{fs, io};

use super::parse_device;

/// A line of `/proc/PID/maps`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mapping {
    /// Its addresses in the process.
    pub addresses: Range<u64>,
    /// The position of its first byte in the file.
    pub offset: u64,
    /// Whether the process may execute it.
    pub is_code: bool,
    pub is_writable: bool,
    /// Whether stores reach the file and other processes.
    pub is_shared: bool,
    /// The device of the file; 0 without a file.
    pub device: u64,
    /// The inode of the file; 0 without a file.
    pub inode: u64,
    /// The path of the file, a name such as `[vdso]`, or empty. Bytes that are not UTF-8 are replaced.
    pub path: String,
}

impl Mapping {
    /// All mappings of a process or thread, in the order of their addresses.
    pub fn all_of(process: impl Display) -> io::Result<Vec<Self>> {
        let text = fs::read(format!("/proc/{process}/maps"))?;
        Ok(String::from_utf8_lossy(&text).lines().filter_map(Self::parse).collect())
    }

    /// Reads a line of `maps`, or the first line of an entry of `smaps`.
    pub fn parse(line: &str) -> Option<Self> {
        let number = |text| u64::from_str_radix(text, 16).ok();
        let mut fields = line.splitn(6, ' ');
        let (start, end) = fields.next()?.split_once('-')?;
        let mode = fields.next()?;
        Some(Self {
            addresses: number(start)?..number(end)?,
            offset: number(fields.next()?)?,
            is_code: mode.contains('x'),
            is_writable: mode.contains('w'),
            is_shared: mode.contains('s'),
            device: parse_device(fields.next()?, 16)?,
            inode: fields.next()?.parse().ok()?,
            path: fields.next().unwrap_or_default().trim_start().to_owned(),
        })
    }

    /// The position in the file of an address of the process, if this mapping has it.
    pub fn offset_of(&self, address: u64) -> Option<u64> {
        self.addresses.contains(&address).then(|| address - self.addresses.start + self.offset)
    }

    /// Whether it is the vDSO, or the data that the vDSO reads.
    pub fn is_of_vdso(&self) -> bool {
        self.path.starts_with("[vdso") || self.path.starts_with("[vvar")
    }

    pub fn file_name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::Mapping;

    #[test]
    fn a_path_may_contain_spaces_or_be_missing() {
        let line = "1000-3000 r-xp 00002000 fe:01 77      /opt/my store/lib.so";
        let code = Mapping::parse(line).unwrap();
        assert_eq!((code.path.as_str(), code.inode), ("/opt/my store/lib.so", 77));
        assert_eq!([0x1010, 0x3000].map(|it| code.offset_of(it)), [Some(0x2010), None]);
        let heap = Mapping::parse("1000-3000 rw-p 00000000 00:00 0 ").unwrap();
        assert!(heap.path.is_empty() && !heap.is_code);
        assert!(heap.is_writable && !code.is_writable);
        assert_eq!([code.device, heap.device], [0xfe01, 0]);
    }
}
