//! Reads many small things from the memory of a stopped thread, with one system call for each page.

use wrack_tracee::Tid;

use crate::linux::memory::word;

const PAGE: usize = 4_096;
const PAGES_KEPT: usize = 32;
/// No name or table of lines is read beyond this length. A wrong pointer can lead to any length.
const BYTES_MAX: usize = 1 << 16;

/// Each function returns `None` for memory that cannot be read.
#[derive(Default)]
pub struct Reader {
    tid: Tid,
    /// The address of each page in `contents`.
    addresses: Vec<u64>,
    contents: Vec<u8>,
}

impl Reader {
    /// Forgets all pages.
    pub fn turn_to(&mut self, tid: Tid) {
        self.tid = tid;
        self.addresses.clear();
        self.contents.resize(PAGES_KEPT * PAGE, 0);
    }

    /// The bytes from an address to the end of its page.
    fn rest_of_page(&mut self, address: u64) -> Option<&[u8]> {
        let within = address as usize % PAGE;
        let start = address - within as u64;
        let slot = self.addresses.iter().rposition(|kept| *kept == start).or_else(|| {
            self.addresses.truncate(PAGES_KEPT - 1);
            let slot = self.addresses.len();
            self.tid.read(start, &mut self.contents[slot * PAGE..][..PAGE]).ok()?;
            self.addresses.push(start);
            Some(slot)
        })?;
        Some(&self.contents[slot * PAGE..][within..PAGE])
    }

    pub fn bytes(&mut self, address: u64, length: usize) -> Option<Vec<u8>> {
        let mut bytes = Vec::new();
        while bytes.len() < length.min(BYTES_MAX) {
            let rest = self.rest_of_page(address.checked_add(bytes.len() as u64)?)?;
            bytes.extend(&rest[..rest.len().min(length - bytes.len())]);
        }
        Some(bytes)
    }

    /// A number of up to 8 bytes, at a distance from an address.
    pub fn number(&mut self, address: u64, offset: u64, length: usize) -> Option<u64> {
        let address = address.checked_add(offset)?;
        match self.rest_of_page(address)?.get(..length) {
            Some(bytes) => Some(word(bytes)),
            None => Some(word(&self.bytes(address, length)?)),
        }
    }

    pub fn word(&mut self, address: u64, offset: u64) -> Option<u64> {
        self.number(address, offset, 8)
    }

    /// A word that is not 0.
    pub fn pointer(&mut self, address: u64, offset: u64) -> Option<u64> {
        self.word(address, offset).filter(|pointer| *pointer != 0)
    }

    /// A short text that ends with a byte 0.
    pub fn text(&mut self, address: u64) -> Option<String> {
        let byte = |offset| self.number(address, offset, 1).filter(|byte| *byte != 0);
        String::from_utf8((0..256).map_while(byte).map(|byte| byte as u8).collect()).ok()
    }
}
