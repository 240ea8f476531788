//! The digests by which the parts of an image name each other.

use std::fmt;
use std::io::{self, Read};

use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};

use crate::images::refused;

/// `sha256:` and 64 hexadecimal digits, which are safe as the name of a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Digest(String);

const ALGORITHM: &str = "sha256:";

impl TryFrom<String> for Digest {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let is_digit = |c: char| matches!(c, '0'..='9' | 'a'..='f');
        match text.strip_prefix(ALGORITHM) {
            Some(hex) if hex.len() == 64 && hex.chars().all(is_digit) => Ok(Self(text)),
            _ => Err(format!("{text:?} is no digest of SHA-256")),
        }
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(&self.0)
    }
}

impl Digest {
    pub fn of(bytes: &[u8]) -> Self {
        Hashing::new(bytes).finish().expect("memory can be read")
    }

    pub fn hex(&self) -> &str {
        &self.0[ALGORITHM.len()..]
    }

    /// Errors: the contents that this digest names have another one.
    pub fn verify(&self, actual: &Self) -> io::Result<()> {
        match self == actual {
            true => Ok(()),
            false => Err(refused(format!("wrong digest: {self} has the contents of {actual}"))),
        }
    }
}

/// Computes the digest of what is read through it.
pub struct Hashing<R> {
    from: R,
    context: Context,
}

impl<R: Read> Hashing<R> {
    pub fn new(from: R) -> Self {
        Self { from, context: Context::new(&SHA256) }
    }

    /// Reads the rest, too.
    pub fn finish(mut self) -> io::Result<Digest> {
        io::copy(&mut self, &mut io::sink())?;
        let sum = self.context.finish();
        let hex = String::from_iter(sum.as_ref().iter().map(|byte| format!("{byte:02x}")));
        Ok(Digest(format!("{ALGORITHM}{hex}")))
    }
}

impl<R: Read> Read for Hashing<R> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        let count = self.from.read(bytes)?;
        self.context.update(&bytes[..count]);
        Ok(count)
    }
}
