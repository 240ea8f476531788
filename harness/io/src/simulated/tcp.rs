//! TCP sockets that carry a stream of bytes. turmoil's sockets below them deliver each write as exactly one read.

use std::fmt::{self, Debug};
use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::task::coop::consume_budget;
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
pub struct OwnedReadHalf {
    direction: Direction,
    /// `peek` takes a shared reference, as in tokio.
    state: Mutex<Reader>,
}

/// The half of a [`TcpStream`] that writes.
pub struct OwnedWriteHalf {
    direction: Direction,
    /// `try_write` takes a shared reference, as in tokio.
    state: Mutex<Writer>,
}

struct Reader {
    socket: tcp::OwnedReadHalf,
    connections: Connections,
    direction: Direction,
    /// The number of bytes that it has taken from the socket.
    position: u64,
    /// The last of these bytes, if only `peek` has returned them so far.
    peeked: Vec<u8>,
    /// The position at which it last waited, so that it waits only once there.
    waited_at: Option<u64>,
    gap: Option<Pin<Box<Sleep>>>,
}

struct Writer {
    socket: tcp::OwnedWriteHalf,
    connections: Connections,
    direction: Direction,
    /// The number of bytes that it has taken.
    position: u64,
    had_reader: bool,
    /// Whether `try_write` has failed since `writable` last waited.
    would_block: bool,
}

fn lock<T>(state: &Mutex<T>) -> MutexGuard<'_, T> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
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
        Connections::current().open(stream.writer.direction, false);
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
        self.writer.local_addr()
    }

    /// The address of the other end.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.writer.peer_addr()
    }

    /// Has no effect, because a simulated socket never delays small writes.
    pub fn set_nodelay(&self, _nodelay: bool) -> io::Result<()> {
        Ok(())
    }

    /// Waits for data, and returns it without removing it from the stream.
    pub async fn peek(&self, buf: &mut [u8]) -> io::Result<usize> {
        self.reader.peek(buf).await
    }

    /// Writes as much of the data as fits without waiting. Fails with `WouldBlock` if nothing fits.
    pub fn try_write(&self, data: &[u8]) -> io::Result<usize> {
        self.writer.try_write(data)
    }

    /// Waits until [`Self::try_write`] is worth calling. That call can still fail with `WouldBlock`.
    pub async fn writable(&self) -> io::Result<()> {
        self.writer.writable().await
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
        let reader = Reader {
            socket: reading,
            connections: connections.clone(),
            direction: (peer, local),
            position: 0,
            peeked: Vec::new(),
            waited_at: None,
            gap: None,
        };
        let writer = Writer {
            socket: writing,
            connections,
            direction: (local, peer),
            position: 0,
            had_reader: false,
            would_block: false,
        };
        Ok(Self {
            reader: OwnedReadHalf { direction: reader.direction, state: Mutex::new(reader) },
            writer: OwnedWriteHalf { direction: writer.direction, state: Mutex::new(writer) },
        })
    }
}

impl OwnedReadHalf {
    /// The address of this end.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.direction.1)
    }

    /// The address of the other end.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.direction.0)
    }

    /// See [`TcpStream::peek`].
    pub async fn peek(&self, buf: &mut [u8]) -> io::Result<usize> {
        // A loop that peeks until a whole header has arrived must let the simulation go on.
        consume_budget().await;
        poll_fn(|cx| lock(&self.state).poll_peek(cx, buf)).await
    }
}

impl OwnedWriteHalf {
    /// The address of this end.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.direction.0)
    }

    /// The address of the other end.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.direction.1)
    }

    /// See [`TcpStream::try_write`].
    pub fn try_write(&self, data: &[u8]) -> io::Result<usize> {
        let mut writer = lock(&self.state);
        match writer.poll_write(&mut Context::from_waker(Waker::noop()), data) {
            Poll::Ready(result) => result,
            Poll::Pending => {
                writer.would_block = true;
                Err(ErrorKind::WouldBlock.into())
            }
        }
    }

    /// See [`TcpStream::writable`].
    pub async fn writable(&self) -> io::Result<()> {
        poll_fn(|cx| lock(&self.state).poll_writable(cx)).await;
        Ok(())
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

impl Reader {
    fn poll_read(&mut self, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let filled = buf.filled().len();
        if self.peeked.is_empty() {
            ready!(self.poll_stream(cx, buf))?;
            self.position += (buf.filled().len() - filled) as u64;
        } else {
            let length = ready!(self.poll_peek(cx, buf.initialize_unfilled()))?;
            buf.advance(length);
            self.peeked.drain(..length);
        }
        self.connections.count_read(self.direction, buf.filled().len() - filled);
        Poll::Ready(Ok(()))
    }

    /// Returns the bytes of earlier peeks, followed by what a read would return now.
    fn poll_peek(&mut self, cx: &mut Context<'_>, buf: &mut [u8]) -> Poll<io::Result<usize>> {
        if self.peeked.len() < buf.len() {
            let mut more = ReadBuf::new(&mut buf[self.peeked.len()..]);
            let result = self.poll_stream(cx, &mut more);
            if self.peeked.is_empty() {
                ready!(result)?;
            }
            self.position += more.filled().len() as u64;
            self.peeked.extend(more.filled());
        }
        let length = self.peeked.len().min(buf.len());
        buf[..length].copy_from_slice(&self.peeked[..length]);
        Poll::Ready(Ok(length))
    }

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

impl Drop for Reader {
    fn drop(&mut self) {
        self.connections.close(self.direction);
    }
}

impl Writer {
    fn poll_writable(&mut self, cx: &Context<'_>) -> Poll<()> {
        let is_full = self.connections.room(self.direction) == Some(0);
        if std::mem::take(&mut self.would_block) || is_full {
            self.connections.wake_in_next_tick(cx.waker());
            return Poll::Pending;
        }
        Poll::Ready(())
    }

    fn poll_write(&mut self, cx: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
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
}

impl AsyncRead for OwnedReadHalf {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        lock(&self.state).poll_read(cx, buf)
    }
}

impl AsyncWrite for OwnedWriteHalf {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        data: &[u8],
    ) -> Poll<io::Result<usize>> {
        lock(&self.state).poll_write(cx, data)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut lock(&self.state).socket).poll_shutdown(cx)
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
