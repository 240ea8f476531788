//! Reads the texts of `/proc`. Source: proc(5).

use std::{fs, io};

use super::refuse;

pub fn number(word: &str, radix: u32) -> io::Result<u64> {
    let number = u64::from_str_radix(word.trim(), radix);
    number.or_else(|_| refuse(format!("the kernel has {word:?} in the place of a number")))
}

/// Lines such as `name: value`.
pub struct Text(String);

impl Text {
    pub fn read(path: String) -> io::Result<Self> {
        Ok(Self(String::from_utf8_lossy(&fs::read(path)?).into_owned()))
    }

    pub fn lines(&self) -> impl Iterator<Item = &str> {
        self.0.lines()
    }

    /// What follows these words in each line that begins with them.
    pub fn all<'a>(&'a self, start: &'a str) -> impl Iterator<Item = &'a str> {
        self.lines().filter_map(move |line| Some(line.strip_prefix(start)?.trim()))
    }

    /// What follows these words in the first line that begins with them; empty if there is none.
    pub fn get<'a>(&'a self, start: &'a str) -> &'a str {
        self.all(start).next().unwrap_or_default()
    }

    pub fn number(&self, start: &str, radix: u32) -> io::Result<u64> {
        number(self.get(start), radix)
    }

    /// The field of `/proc/PID/stat` with this number.
    pub fn stat(&self, field: usize) -> &str {
        let (_, after_name) = self.0.rsplit_once(") ").unwrap_or_default();
        after_name.split_whitespace().nth(field - 3).unwrap_or_default()
    }
}

/// The hexadecimal number after a name such as `ino:` within a line.
pub fn within(line: &str, name: &str) -> io::Result<u64> {
    let (_, rest) = line.split_once(&format!(" {name}")).unwrap_or_default();
    number(rest.split_whitespace().next().unwrap_or_default(), 16)
}
