//! TCP sockets that carry a stream of bytes. turmoil's sockets below them deliver each write as exactly one read.

use std::fmt::{self, Debug};
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Sleep;
use turmoil::ToSocketAddrs;
use turmoil::net::tcp;

use super::connections::{Connections, Direction};

/// In a run that has them, one in this many reads has a gap, one in this many is overtaken, and one in this many writes is short.
const GAP_ONE_IN: u64 = 8;
const OVERTAKEN_ONE_IN: u64 = 3;
const SHORT_ONE_IN: u64 = 16;
const GAP: Duration = Duration::from_millis(1);

/// A simulated [`tokio::net::TcpListener`].
#[non_exhaustive]
pub struct TcpListener(turmoil::net::TcpListener);

/// A simulated [`tokio::net::TcpStream`].
#[derive(Debug)]
#[non_exhaustive]
pub struct TcpStream {
    reader: OwnedReadHalf,
    writer: OwnedWriteHalf,
}

/// The half of a [`TcpStream`] that reads.
#[non_exhaustive]
pub struct OwnedReadHalf {
    socket: tcp::OwnedReadHalf,
    connections: Connections,
    direction: Direction,
    /// The number of bytes that it has returned.
    position: u64,
    /// The position at which it last waited, so that it waits only once there.
    waited_at: Option<u64>,
    gap: Option<Pin<Box<Sleep>>>,
}

/// The half of a [`TcpStream`] that writes.
#[non_exhaustive]
pub struct OwnedWriteHalf {
    socket: tcp::OwnedWriteHalf,
    connections: Connections,
    direction: Direction,
    /// The number of bytes that it has taken.
    position: u64,
    had_reader: bool,
}

impl TcpListener {
    /// Listens on a port of `0.0.0.0` or of the loopback address.
    pub async fn bind(address: impl ToSocketAddrs) -> io::Result<Self> {
        turmoil::net::TcpListener::bind(address).await.map(Self)
    }

    /// Waits for a connection, and returns it with the address of the peer.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        let (socket, peer) = self.0.accept().await?;
        let stream = TcpStream::new(socket)?;
        stream.writer.connections.open(stream.writer.direction, false);
        Ok((stream, peer))
    }

    /// The address that it listens on.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

impl TcpStream {
    /// Connects to a host, by its name or its address.
    pub async fn connect(address: impl ToSocketAddrs) -> io::Result<Self> {
        Self::new(turmoil::net::TcpStream::connect(address).await?)
    }

    /// The address of this end.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.writer.direction.0)
    }

    /// The address of the other end.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.writer.direction.1)
    }

    /// Has no effect, because a simulated socket never delays small writes.
    pub fn set_nodelay(&self, _nodelay: bool) -> io::Result<()> {
        Ok(())
    }

    /// Borrows both halves, to read and write at the same time.
    pub fn split(&mut self) -> (impl AsyncRead + Unpin + Send, impl AsyncWrite + Unpin + Send) {
        (&mut self.reader, &mut self.writer)
    }

    /// Separates the halves, for two tasks.
    pub fn into_split(self) -> (OwnedReadHalf, OwnedWriteHalf) {
        (self.reader, self.writer)
    }

    fn new(socket: turmoil::net::TcpStream) -> io::Result<Self> {
        let local = socket.local_addr()?;
        let peer = socket.peer_addr()?;
        let (reading, writing) = socket.into_split();
        let connections = Connections::current();
        connections.open((peer, local), true);
        let reader = OwnedReadHalf {
            socket: reading,
            connections: connections.clone(),
            direction: (peer, local),
            position: 0,
            waited_at: None,
            gap: None,
        };
        let writer = OwnedWriteHalf {
            socket: writing,
            connections,
            direction: (local, peer),
            position: 0,
            had_reader: false,
        };
        Ok(Self { reader, writer })
    }
}

/// Three independent numbers of a random word.
fn parts(word: u64) -> [u64; 3] {
    [word & 0xffff, word >> 16 & 0xffff, word >> 32]
}

/// A length from 1 up to, but without, this one.
fn shorter(length: usize, random: u64) -> usize {
    1 + random as usize % (length - 1)
}

impl OwnedReadHalf {
    fn poll_stream(&mut self, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if let Some(gap) = &mut self.gap {
            ready!(gap.as_mut().poll(cx));
            self.gap = None;
        }
        let filled = buf.filled().len();
        let arrived = ready!(Pin::new(&mut self.socket).poll_peek(cx, buf))?;
        buf.set_filled(filled);
        let habits = self.connections.habits;
        let [gap, overtaken, cut] = parts(self.connections.random(self.direction, self.position));
        let is_first_try = self.waited_at.replace(self.position) != Some(self.position);
        if habits.has_gaps && arrived > 1 && gap % GAP_ONE_IN == 0 && is_first_try {
            self.gap = Some(Box::pin(tokio::time::sleep(GAP)));
            if !habits.splits_reads {
                return self.poll_stream(cx, buf);
            }
            let mut part = ReadBuf::new(buf.initialize_unfilled_to(shorter(arrived, cut)));
            ready!(Pin::new(&mut self.socket).poll_read(cx, &mut part))?;
            let length = part.filled().len();
            buf.advance(length);
            return Poll::Ready(Ok(()));
        }
        if habits.reorders_tasks && overtaken % OVERTAKEN_ONE_IN == 0 && is_first_try {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        ready!(Pin::new(&mut self.socket).poll_read(cx, buf))?;
        if habits.joins_reads {
            self.add_arrived(cx, buf);
        }
        Poll::Ready(Ok(()))
    }

    /// turmoil repeats an error or the end of the stream in the next read, so both can be ignored here.
    fn add_arrived(&mut self, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) {
        while buf.remaining() > 0 {
            let filled = buf.filled().len();
            let _ = Pin::new(&mut self.socket).poll_read(cx, buf);
            if buf.filled().len() == filled {
                return;
            }
        }
    }
}

impl AsyncRead for OwnedReadHalf {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let filled = buf.filled().len();
        ready!(self.poll_stream(cx, buf))?;
        let length = buf.filled().len() - filled;
        self.position += length as u64;
        self.connections.count_read(self.direction, length);
        Poll::Ready(Ok(()))
    }
}

impl Drop for OwnedReadHalf {
    fn drop(&mut self) {
        self.connections.close(self.direction);
    }
}

impl AsyncWrite for OwnedWriteHalf {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        data: &[u8],
    ) -> Poll<io::Result<usize>> {
        let room = self.connections.room(self.direction);
        self.had_reader |= room.is_some();
        let mut length = data.len().min(room.unwrap_or(usize::MAX));
        // The reader uses the position itself.
        let [short, _, cut] = parts(self.connections.random(self.direction, !self.position));
        if self.connections.habits.has_short_writes && length > 1 && short % SHORT_ONE_IN == 0 {
            length = shorter(length, cut);
        }
        let is_full = length == 0 && !data.is_empty();
        if !is_full
            && let Poll::Ready(taken) =
                Pin::new(&mut self.socket).poll_write(cx, &data[..length])?
        {
            self.position += taken as u64;
            self.connections.count_written(self.direction, taken);
            return Poll::Ready(Ok(taken));
        }
        // turmoil has its own limit on unread writes, and would wait forever for a reader that is gone.
        if self.had_reader && room.is_none() {
            return Poll::Ready(Err(ErrorKind::ConnectionReset.into()));
        }
        self.connections.wake_in_next_tick(cx.waker());
        Poll::Pending
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}

impl AsyncRead for TcpStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.reader).poll_read(cx, buf)
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        data: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.writer).poll_write(cx, data)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_shutdown(cx)
    }
}

impl Debug for TcpListener {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_tuple("TcpListener").field(&self.local_addr()).finish()
    }
}

impl Debug for OwnedReadHalf {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_tuple("OwnedReadHalf").field(&self.direction).finish()
    }
}

impl Debug for OwnedWriteHalf {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_tuple("OwnedWriteHalf").field(&self.direction).finish()
    }
}

#[cfg(feature = "axum")]
impl axum::serve::Listener for TcpListener {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TcpStream, SocketAddr) {
        Self::accept(self).await.expect("a simulated listener does not fail")
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Self::local_addr(self)
    }
}
