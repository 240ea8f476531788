//! One side of a connection through a relay. It tells a reset from an orderly close.

use std::future::pending;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, Interest, ReadHalf};
use tokio::net::{TcpStream, tcp};

/// The most bytes of one read.
const PIECE_BYTES: usize = 64 << 10;
/// After a failed write, the other direction has this time for what the peer has sent before its reset.
const LAST_BYTES_WITHIN: Duration = Duration::from_millis(20);

pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

pub(super) enum End {
    /// With whether a write has taken the error of a reset, which a read then does not get.
    Socket(TcpStream, AtomicBool),
    /// A provider, or its caller behind TLS.
    Stream(Box<dyn Stream>),
}

pub(super) enum Reader<'a> {
    Socket(tcp::ReadHalf<'a>, &'a AtomicBool),
    Stream(ReadHalf<&'a mut Box<dyn Stream>>),
}

pub(super) struct Writer<'a> {
    half: Box<dyn AsyncWrite + Send + Unpin + 'a>,
    is_reset: Option<&'a AtomicBool>,
}

impl End {
    pub fn of(stream: TcpStream) -> io::Result<Self> {
        stream.set_nodelay(true).map(|()| Self::Socket(stream, AtomicBool::new(false)))
    }

    pub fn split(&mut self) -> (Reader<'_>, Writer<'_>) {
        match self {
            Self::Socket(stream, is_reset) => {
                let (from, to) = stream.split();
                (
                    Reader::Socket(from, is_reset),
                    Writer { half: Box::new(to), is_reset: Some(is_reset) },
                )
            }
            Self::Stream(stream) => {
                let (from, to) = tokio::io::split(stream);
                (Reader::Stream(from), Writer { half: Box::new(to), is_reset: None })
            }
        }
    }

    pub fn reset(self) {
        if let Self::Socket(stream, _) = self {
            let _ = stream.set_zero_linger();
        }
    }

    /// Closes it without a reset, whatever the peer still sends.
    pub async fn discard(mut self) {
        self.split().1.shut().await;
        self.drain().await;
    }

    /// Reads until the peer closes the connection.
    pub async fn drain(&mut self) {
        let (mut from, _) = self.split();
        while let Ok(Some(_)) = from.next().await {}
    }
}

impl Reader<'_> {
    /// The bytes that arrive next; `None` after an orderly close.
    pub async fn next(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut bytes = Vec::with_capacity(PIECE_BYTES);
        match self {
            Self::Stream(half) => match half.read_buf(&mut bytes).await {
                // Many clients close a connection without telling TLS.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {}
                other => _ = other?,
            },
            Self::Socket(half, is_reset) => {
                if half.read_buf(&mut bytes).await? == 0 && is_reset.load(Ordering::Relaxed) {
                    return Err(io::ErrorKind::ConnectionReset.into());
                }
            }
        }
        Ok((!bytes.is_empty()).then_some(bytes))
    }

    /// Waits for a reset after an orderly close.
    pub async fn failure(&mut self) -> io::Error {
        let Self::Socket(half, _) = self else { return pending().await };
        half.ready(Interest::ERROR).await.err().unwrap_or(io::ErrorKind::BrokenPipe.into())
    }
}

impl Writer<'_> {
    pub async fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        let written = self.half.write_all(bytes).await;
        let Err(error) = written.and(self.half.flush().await) else { return Ok(()) };
        if let Some(is_reset) = self.is_reset {
            is_reset.store(error.kind() != io::ErrorKind::BrokenPipe, Ordering::Relaxed);
        }
        tokio::time::sleep(LAST_BYTES_WITHIN).await;
        Err(error)
    }

    /// It fails only after a reset, which the reader reports.
    pub async fn shut(&mut self) {
        let _ = self.half.shutdown().await;
    }
}
