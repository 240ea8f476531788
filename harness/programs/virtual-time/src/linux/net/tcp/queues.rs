//! The two directions of a connection, with their sequence numbers. Source: RFC 9293,
//! section 3.3.1.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use super::segment::{Acknowledgement, Content, NUMBERS};

/// The most bytes of a segment, as with segmentation offload.
const SEGMENT_MAX: u64 = 64 << 10;

fn copy(bytes: &VecDeque<u8>, Range { start, end }: Range<usize>) -> Vec<u8> {
    let (front, back) = bytes.as_slices();
    let split = front.len();
    let (in_front, in_back) =
        (start.min(split)..end.min(split), start.max(split) - split..end.max(split) - split);
    [&front[in_front], &back[in_back]].concat()
}

/// What an end sends: `SYN`, the bytes of its program, and `FIN`.
pub struct Outgoing {
    /// The number of `SYN`.
    first: u64,
    /// Those that are not acknowledged. The last one precedes `end`.
    bytes: VecDeque<u8>,
    end: u64,
    /// Whether `FIN` follows them.
    pub is_shut: bool,
    /// The first number that is not acknowledged, the one to be sent next, and the first one that
    /// was never sent.
    acknowledged: u64,
    next: u64,
    fresh: u64,
    /// The end of the peer's window.
    limit: u64,
}

impl Outgoing {
    pub fn new(first: u64) -> Self {
        let ([acknowledged, next, fresh, limit], bytes) = ([first; 4], VecDeque::new());
        Self { first, bytes, end: first + 1, is_shut: false, acknowledged, next, fresh, limit }
    }

    /// The number that acknowledges `SYN`.
    pub fn opened(&self) -> u64 {
        self.first + 1
    }

    /// The number of a segment that occupies none.
    pub fn fresh(&self) -> u64 {
        self.fresh
    }

    /// The number of bytes that are not acknowledged.
    pub fn queued(&self) -> usize {
        self.bytes.len()
    }

    pub fn unsent(&self) -> usize {
        (self.end.saturating_sub(self.fresh) as usize).min(self.queued())
    }

    pub fn is_in_flight(&self) -> bool {
        self.acknowledged < self.fresh
    }

    /// Whether the peer has acknowledged all that there is.
    pub fn is_done(&self) -> bool {
        self.acknowledged == self.end + u64::from(self.is_shut)
    }

    pub fn write(&mut self, bytes: &[u8]) {
        self.bytes.extend(bytes);
        self.end += bytes.len() as u64;
    }

    pub fn discard(&mut self) {
        self.bytes = VecDeque::new();
    }

    /// Returns whether it acknowledges something new.
    pub fn acknowledge(&mut self, Acknowledgement { next, limit, .. }: Acknowledgement) -> bool {
        if !(self.acknowledged..=self.fresh).contains(&next) {
            return false;
        }
        let kept = (self.end.saturating_sub(next) as usize).min(self.queued());
        self.bytes.drain(..self.queued() - kept);
        (self.next, self.limit) = (self.next.max(next), self.limit.max(limit));
        std::mem::replace(&mut self.acknowledged, next) < next
    }

    /// Takes all that is in flight for lost.
    pub fn rewind(&mut self) {
        self.next = self.acknowledged;
    }

    /// The next segment that the window permits, after its number.
    pub(crate) fn take_next(&mut self) -> Option<(u64, Content)> {
        self.take(self.next)
    }

    /// The first segment that is not acknowledged.
    pub(crate) fn take_oldest(&mut self) -> Option<(u64, Content)> {
        self.take(self.acknowledged)
    }

    fn take(&mut self, number: u64) -> Option<(u64, Content)> {
        let end = self.end.min(self.limit).min(number + SEGMENT_MAX);
        let place = |number: u64| self.queued() - (self.end - number) as usize;
        let content = match number {
            _ if number == self.first => Content::Open,
            _ if self.acknowledged == self.first => return None,
            _ if number < end => Content::Data(copy(&self.bytes, place(number)..place(end))),
            _ if number == self.end && self.is_shut => Content::Close,
            _ => return None,
        };
        self.next = self.next.max(number + content.length());
        self.fresh = self.fresh.max(self.next);
        Some((number, content))
    }
}

/// What an end receives.
#[derive(Default)]
pub struct Incoming {
    /// Those that its program has not read.
    bytes: VecDeque<u8>,
    /// The number that it expects, and the end of the window that it has offered.
    next: u64,
    limit: u64,
    /// The segments behind a gap, by their numbers.
    early: BTreeMap<u64, Content>,
    /// Whether `FIN` has arrived, and all before it.
    pub has_ended: bool,
    /// The number of bytes that have arrived.
    pub total: usize,
}

impl Incoming {
    /// For a peer whose `SYN` has this number.
    pub fn after(first: u64) -> Self {
        Self { next: first + 1, ..Self::default() }
    }

    /// Whether a number is of the peer, and not of another socket with its address.
    pub fn knows(&self, number: u64) -> bool {
        number / NUMBERS == self.next / NUMBERS
    }

    /// Whether these are bytes that it has not had.
    pub fn lacks(&self, number: u64, content: &Content) -> bool {
        matches!(content, Content::Data(_)) && number + content.length() > self.next
    }

    pub fn unread(&self) -> usize {
        self.bytes.len()
    }

    pub fn peek(&self, length: usize) -> Vec<u8> {
        copy(&self.bytes, 0..length.min(self.unread()))
    }

    pub fn consume(&mut self, length: usize) {
        self.bytes.drain(..length);
    }

    pub fn discard(&mut self) {
        (self.bytes, self.early) = Default::default();
    }

    pub fn insert(&mut self, number: u64, content: Content) {
        if number <= self.next {
            self.append(number, content);
        } else if self.early.get(&number).is_none_or(|known| known.length() < content.length()) {
            self.early.insert(number, content);
        }
        while let Some(first) = self.early.first_entry().filter(|first| *first.key() <= self.next) {
            let (number, content) = first.remove_entry();
            self.append(number, content);
        }
    }

    fn append(&mut self, number: u64, content: Content) {
        match &content {
            Content::Data(bytes) => {
                let new = bytes.get((self.next - number) as usize..).unwrap_or_default();
                self.bytes.extend(new);
                self.total += new.len();
            }
            Content::Close => self.has_ended = true,
            _ => {}
        }
        self.next = self.next.max(number + content.length());
    }

    /// Offers the room that a buffer of this size has left. An offer is never taken back.
    pub fn acknowledge(&mut self, capacity: usize) -> Acknowledgement {
        self.limit = self.limit.max(self.next + capacity.saturating_sub(self.unread()) as u64);
        let has_gap = !self.early.is_empty();
        Acknowledgement { next: self.next, limit: self.limit, has_gap, echo_ns: None }
    }

    /// Whether the window has at least doubled since its offer, which was small. Source:
    /// `tcp_cleanup_rbuf` of Linux.
    pub(crate) fn has_more_room(&self, capacity: usize) -> bool {
        let offered = self.limit.saturating_sub(self.next) as usize;
        let room = capacity.saturating_sub(self.unread());
        !self.has_ended && room >= (2 * offered).max(capacity / 16)
    }
}
