//! Reads `maps` and `mountinfo` of `/proc`.
//!
//! The crate `procfs` (0.18) does not serve here. It rejects a whole file if one path in it is not
//! UTF-8, and returns a mount point with a space as `two\040words`.

pub(crate) mod maps;
pub(crate) mod mountinfo;

/// A device such as `fe:01`, as `stat` shows it.
fn parse_device(text: &str, radix: u32) -> Option<u64> {
    let (major, minor) = text.split_once(':')?;
    let major = u32::from_str_radix(major, radix).ok()?;
    let minor = u32::from_str_radix(minor, radix).ok()?;
    Some(nix::libc::makedev(major, minor))
}
