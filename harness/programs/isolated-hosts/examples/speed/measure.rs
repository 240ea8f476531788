//! Measures the switch, and compares its latency with the machine's loopback interface.

use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::process::ExitCode;
use std::time::{Duration, Instant};
use std::{fs, thread};

use wrack_history::load::Environment;
use wrack_history::setting::Delay;
use wrack_isolated_hosts::Hosts;
use wrack_sim::NodeId;

const TRIPS: u32 = 5_000;
const STREAM: Duration = Duration::from_secs(2);

pub fn all() -> ExitCode {
    let none = Delay::constant(0);
    let environment = Environment {
        peer_latency: none.clone(),
        client_latency: none.clone(),
        sync_latency: none,
    };
    let names: Vec<_> = (1..=8).map(|number| format!("n{number}").into()).collect();
    let began = Instant::now();
    let hosts = Hosts::new(1, &names, 3, &environment).unwrap();
    println!("{:>8.1} ms until 8 hosts are up", began.elapsed().as_secs_f64() * 1e3);

    let loopback = trip(&listen(), Ipv4Addr::LOCALHOST);
    hosts.enter(NodeId(0)).unwrap();
    let listener = listen();
    hosts.enter(NodeId(3)).unwrap();
    let switched = trip(&listener, hosts.address(NodeId(0)));
    println!("{:>8.1} µs a round trip over loopback", loopback.as_secs_f64() * 1e6);
    println!("{:>8.1} µs a round trip through the switch", switched.as_secs_f64() * 1e6);

    let (frames, busy) = (hosts.health().frames, switch_busy());
    let bytes = stream(&listener, hosts.address(NodeId(0)));
    let frames = hosts.health().frames - frames;
    let busy = (switch_busy() - busy).as_secs_f64() * 1e6 / frames as f64;
    println!("{:>8.0} Mbit/s through the switch", bytes as f64 * 8e-6 / STREAM.as_secs_f64());
    println!("{busy:>8.1} µs of processor time a frame ({frames} frames)");
    println!("{:?}", hosts.health());
    ExitCode::SUCCESS
}

/// A listener on the host that this thread is on.
fn listen() -> TcpListener {
    TcpListener::bind("0.0.0.0:0").unwrap()
}

fn connect(listener: &TcpListener, address: Ipv4Addr) -> TcpStream {
    let stream = TcpStream::connect((address, listener.local_addr().unwrap().port())).unwrap();
    stream.set_nodelay(true).unwrap();
    stream
}

/// The average round-trip time of one byte.
fn trip(listener: &TcpListener, address: Ipv4Addr) -> Duration {
    thread::scope(|scope| {
        scope.spawn(|| {
            let (mut stream, _) = listener.accept().unwrap();
            stream.set_nodelay(true).unwrap();
            let mut byte = [0];
            while stream.read_exact(&mut byte).is_ok() {
                stream.write_all(&byte).unwrap();
            }
        });
        let mut stream = connect(listener, address);
        let began = Instant::now();
        for _ in 0..TRIPS {
            stream.write_all(&[1]).unwrap();
            stream.read_exact(&mut [0]).unwrap();
        }
        began.elapsed() / TRIPS
    })
}

/// The number of bytes that arrive within `STREAM`.
fn stream(listener: &TcpListener, address: Ipv4Addr) -> usize {
    thread::scope(|scope| {
        let received = scope.spawn(|| {
            let (mut stream, _) = listener.accept().unwrap();
            let (mut buffer, mut bytes) = (vec![0; 1 << 16], 0);
            while let Ok(length @ 1..) = stream.read(&mut buffer) {
                bytes += length;
            }
            bytes
        });
        let mut stream = connect(listener, address);
        let (began, buffer) = (Instant::now(), vec![0; 1 << 16]);
        while began.elapsed() < STREAM {
            stream.write_all(&buffer).unwrap();
        }
        drop(stream);
        received.join().unwrap()
    })
}

/// The processor time that the thread of the switch has used.
fn switch_busy() -> Duration {
    let threads = fs::read_dir("/proc/self/task").unwrap().map(|thread| thread.unwrap().path());
    let name = |thread: &std::path::PathBuf| fs::read_to_string(thread.join("comm")).unwrap();
    let switch = threads.into_iter().find(|thread| name(thread) == "wrack-switch\n").unwrap();
    let times = fs::read_to_string(switch.join("schedstat")).unwrap();
    Duration::from_nanos(times.split(' ').next().unwrap().parse().unwrap())
}
