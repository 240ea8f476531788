//! Runs the same two programs over the loopback interface of the real kernel and in the simulation, and compares what they see.

use std::io::{self, ErrorKind};
use std::time::Duration;

use socket2::{SockFilter, SockRef};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::{sleep, timeout};
use wrack::Host;
use wrack_io::tcp;

use crate::store::{Scenario, service};

const MOMENT: Duration = Duration::from_millis(200);
/// More than the buffers of a connection hold.
const LARGE: usize = 48 << 20;

const JOINS: &str = "three writes arrive in one read: true";
const FILLS: &str = "a large write is short: true, and the writer then waits: true";
const SPLITS: &str = "a large write arrives in several reads: true, and is intact: true";
const HALF_OPEN: &str = "a reader learns nothing: true, until it sends: Err(ConnectionReset)";
const PEEKS: &str = "peeks see both writes and leave them: true; try_write ends with WouldBlock, and writable waits: true";

trait Stream: AsyncRead + AsyncWrite + Unpin {}
impl<S: AsyncRead + AsyncWrite + Unpin> Stream for S {}

fn large() -> Vec<u8> {
    Vec::from_iter(0..=250).repeat(LARGE / 251)
}

async fn write(mut stream: impl Stream) -> io::Result<String> {
    for byte in [b"a", b"b", b"c"] {
        stream.write_all(byte).await?;
    }
    stream.read_u8().await?;
    let data = large();
    let mut taken = stream.write(&data).await?;
    let is_short = taken < data.len();
    while taken < data.len()
        && let Ok(more) = timeout(MOMENT, stream.write(&data[taken..])).await
    {
        taken += more?;
    }
    let has_waited = taken < data.len();
    stream.write_all(&data[taken..]).await?;
    stream.shutdown().await?;
    Ok(format!("a large write is short: {is_short}, and the writer then waits: {has_waited}"))
}

async fn read(mut stream: impl Stream) -> io::Result<[String; 2]> {
    let mut buffer = vec![0; LARGE];
    sleep(MOMENT).await;
    let joined = stream.read(&mut buffer).await?;
    stream.write_u8(0).await?;
    sleep(10 * MOMENT).await;
    let first = stream.read(&mut buffer).await?;
    buffer.truncate(first);
    stream.read_to_end(&mut buffer).await?;
    let is_split = first < buffer.len();
    let is_intact = buffer == large();
    Ok([
        format!("three writes arrive in one read: {}", joined == 3),
        format!("a large write arrives in several reads: {is_split}, and is intact: {is_intact}"),
    ])
}

/// The peer of this stream vanishes, and its host is back within a second.
async fn outlive(mut stream: impl Stream) -> io::Result<String> {
    let is_silent = timeout(5 * MOMENT, stream.read_u8()).await.is_err();
    stream.write_u8(0).await?;
    let answer = stream.read_u8().await.map_err(|error| error.kind());
    Ok(format!("a reader learns nothing: {is_silent}, until it sends: {answer:?}"))
}

/// The peer of this stream runs [`write_twice_and_stall`]. It is a macro because no trait has these methods.
macro_rules! peek_and_fill {
    ($stream:ident) => {{
        let [mut first, mut second, mut read] = [[0; 2]; 3];
        $stream.peek(&mut first).await?;
        sleep(2 * MOMENT).await;
        while $stream.peek(&mut second).await? < 2 {}
        $stream.read_exact(&mut read).await?;
        let is_kept = first[0] == b'a' && second == *b"ab" && read == second;
        let data = vec![0; 1 << 20];
        let mut last_error = None;
        let mut has_waited = false;
        for _ in 0..LARGE >> 10 {
            has_waited = timeout(MOMENT, $stream.writable()).await.is_err();
            last_error = $stream.try_write(&data).err().map(|error| error.kind());
            if has_waited && last_error.is_some() {
                break;
            }
        }
        format!(
            "peeks see both writes and leave them: {is_kept}; try_write ends with {:?}, and writable waits: {has_waited}",
            last_error.unwrap()
        )
    }};
}

async fn write_twice_and_stall(stream: &mut impl Stream) -> io::Result<()> {
    stream.write_all(b"a").await?;
    sleep(MOMENT).await;
    stream.write_all(b"b").await
}

async fn real_pair() -> io::Result<(tokio::net::TcpStream, tokio::net::TcpStream)> {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let one = tokio::net::TcpStream::connect(listener.local_addr()?).await?;
    one.set_nodelay(true)?;
    Ok((one, listener.accept().await?.0))
}

#[tokio::test]
async fn the_kernel_joins_and_splits_data_and_its_buffers_fill() -> io::Result<()> {
    let (one, other) = real_pair().await?;
    let (written, [joined, split]) = tokio::try_join!(write(one), read(other))?;
    assert_eq!([joined, written, split], [JOINS, FILLS, SPLITS]);
    Ok(())
}

#[tokio::test]
async fn the_kernel_keeps_a_connection_whose_peer_has_vanished() -> io::Result<()> {
    /// The instruction of a packet filter that returns its constant. 0 drops the packet.
    const RETURN: u16 = 6;
    let (survivor, vanishing) = real_pair().await?;
    // The peer's only farewell is a reset, and the filter drops it.
    SockRef::from(&survivor).attach_filter(&[SockFilter::new(RETURN, 0, 0, 0)])?;
    SockRef::from(&vanishing).set_linger(Some(Duration::ZERO))?;
    drop(vanishing);
    sleep(MOMENT).await;
    SockRef::from(&survivor).detach_filter()?;
    assert_eq!(outlive(survivor).await?, HALF_OPEN);
    Ok(())
}

#[tokio::test]
async fn the_kernel_keeps_peeked_data_and_refuses_a_write_to_a_full_buffer() -> io::Result<()> {
    let (mut one, mut other) = real_pair().await?;
    let seen = async { Ok(peek_and_fill!(one)) };
    assert_eq!(tokio::try_join!(seen, write_twice_and_stall(&mut other))?.0, PEEKS);
    Ok(())
}

service!(hosts: ["one", "other"], variants: ["outlives", "peeks"]);

async fn start(host: Host) -> io::Result<()> {
    let outlives = host.cluster.variant == "outlives";
    let peeks = host.cluster.variant == "peeks";
    if host.name == "other" {
        let listener = tcp::TcpListener::bind("0.0.0.0:7001").await?;
        let mut stream = listener.accept().await?.0;
        if peeks {
            write_twice_and_stall(&mut stream).await?;
        }
        if outlives || peeks {
            return std::future::pending().await;
        }
        read(stream).await?.iter().for_each(|line| tracing::info!("{line}"));
        return Ok(());
    }
    let mut stream = tcp::TcpStream::connect("other:7001").await?;
    let line = match host.cluster.variant.as_str() {
        "outlives" => outlive(stream).await?,
        "peeks" => peek_and_fill!(stream),
        _ => write(stream).await?,
    };
    tracing::info!("{line}");
    Ok(())
}

fn simulated(variant: &str, fault: &str) -> String {
    let phases = "phases = { faults = '3s', quiet = '3s', beyond_model = true }";
    let run = Scenario::new(variant, &format!("{phases}\n{fault}")).run::<Tested>();
    Vec::from_iter(run.picture.logs.iter().map(|line| line.output().unwrap().as_str())).join("\n")
}

#[test]
fn the_simulation_joins_and_splits_data_and_its_buffers_fill() {
    let seen = simulated("reference", "");
    assert!([JOINS, FILLS, SPLITS].iter().all(|line| seen.contains(line)), "{seen}");
}

#[test]
fn the_simulation_keeps_a_connection_whose_peer_has_lost_power_but_not_one_whose_process_has_died()
{
    let fault = "[[fault]]\ntarget = 'other'\nat = '100ms'\nfor = '200ms'\n";
    let seen = simulated("outlives", &format!("{fault}kind = 'power-failure'"));
    assert!(seen.contains(HALF_OPEN), "{seen}");
    let seen = simulated("outlives", &format!("{fault}kind = 'crash'\nkills = 'process'"));
    let closed = format!("nothing: false, until it sends: Err({:?})", ErrorKind::UnexpectedEof);
    assert!(seen.contains(&closed), "{seen}");
}

#[test]
fn the_simulation_keeps_peeked_data_and_refuses_a_write_to_a_full_buffer() {
    let seen = simulated("peeks", "");
    assert!(seen.contains(PEEKS), "{seen}");
}
