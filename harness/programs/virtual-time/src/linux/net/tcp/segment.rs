//! What the ends of a connection send to each other. Source: RFC 9293, section 3.1.

use wrack_isolated_hosts::PacketContent;

/// The sequence numbers of a socket begin at a multiple of this, which no other socket has.
pub(crate) const NUMBERS: u64 = 1 << 40;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// `SYN`.
    Open,
    Data(Vec<u8>),
    /// `FIN`.
    Close,
    /// Asks for an acknowledgement: keep-alive, and the probe of a closed window.
    Probe,
    Nothing,
    /// `RST`.
    Reset,
}

impl Content {
    /// The sequence numbers that it occupies.
    pub fn length(&self) -> u64 {
        match self {
            Self::Open | Self::Close => 1,
            Self::Data(bytes) => bytes.len() as u64,
            Self::Probe | Self::Nothing | Self::Reset => 0,
        }
    }
}

/// What a receiver tells a sender.
#[derive(Clone, Copy, Debug, Default)]
pub struct Acknowledgement {
    /// It has all that precedes this number.
    pub next: u64,
    /// It has room for all that precedes this one.
    pub limit: u64,
    /// Whether it has later segments, too.
    pub has_gap: bool,
    /// When the segment was sent that this one answers.
    pub echo_ns: Option<u64>,
}

#[derive(Clone, Debug)]
pub struct Segment {
    pub number: u64,
    pub content: Content,
    pub acknowledgement: Option<Acknowledgement>,
    pub sent_ns: u64,
}

impl Segment {
    pub fn acknowledges(&self, number: u64) -> bool {
        self.acknowledgement.is_some_and(|acknowledgement| acknowledgement.next == number)
    }

    /// Whether it is the first segment of a connection.
    pub fn is_request(&self) -> bool {
        self.content == Content::Open && self.acknowledgement.is_none()
    }

    /// The answer of a host that has no connection for it. Source: RFC 9293, section 3.10.7.1.
    pub fn refusal(&self) -> Option<Self> {
        let next = self.number + self.content.length();
        (self.content != Content::Reset).then(|| Self {
            number: self.acknowledgement.map_or(0, |acknowledgement| acknowledgement.next),
            content: Content::Reset,
            acknowledgement: Some(Acknowledgement { next, ..Acknowledgement::default() }),
            sent_ns: self.sent_ns,
        })
    }

    /// A reset that the receiver accepts in place of this segment.
    pub(crate) fn as_reset(&self) -> Self {
        Self { content: Content::Reset, ..*self }
    }

    pub fn data(&self) -> Option<&[u8]> {
        if let Content::Data(bytes) = &self.content { Some(bytes) } else { None }
    }

    /// What a traffic monitor sees of it.
    pub fn monitored(&self) -> Option<PacketContent<'_>> {
        Some(match &self.content {
            Content::Open => PacketContent::Open,
            Content::Data(bytes) => PacketContent::Data(bytes),
            Content::Close => PacketContent::Close,
            Content::Reset => PacketContent::Reset,
            Content::Probe | Content::Nothing => return None,
        })
    }

    /// What a trace shows of it; nothing of a bare acknowledgement.
    pub fn shown(&self) -> Option<&[u8]> {
        Some(match &self.content {
            Content::Open if self.is_request() => b"(connect)",
            Content::Open => b"(accept)",
            Content::Data(bytes) => bytes,
            Content::Close => b"(close)",
            Content::Probe => b"(probe)",
            Content::Reset => b"(reset)",
            Content::Nothing => return None,
        })
    }
}
