//! The programs that run on hosts.

use std::env;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};
use std::thread;
use std::time::SystemTime;

/// The port of every service.
pub const PORT: u16 = 80;

/// This program in another role.
fn cast(role: &str) -> Command {
    let mut command = Command::new(env::current_exe().unwrap());
    command.args(["role", role]);
    command
}

pub fn play(role: &str) -> ExitCode {
    match role {
        "echo" => echo(),
        "clock" => clock(),
        // The service is an orphan in its own process group, as the backends of a database can be.
        "family" => {
            let status = cast("parent").process_group(0).status().unwrap();
            assert!(status.success());
            loop {
                thread::park();
            }
        }
        "parent" => drop(cast("echo").process_group(0).spawn().unwrap()),
        "failure" => {
            eprintln!("first line\nthe disk is missing");
            return ExitCode::from(3);
        }
        role => panic!("there is no role {role}"),
    }
    ExitCode::SUCCESS
}

/// Returns all received data to the sender, over TCP and UDP.
fn echo() {
    let packets = UdpSocket::bind(("0.0.0.0", PORT)).unwrap();
    thread::spawn(move || {
        let mut buffer = [0; 2_000];
        loop {
            let (length, from) = packets.recv_from(&mut buffer).unwrap();
            let _ = packets.send_to(&buffer[..length], from);
        }
    });
    for stream in TcpListener::bind(("0.0.0.0", PORT)).unwrap().incoming() {
        thread::spawn(|| answer(stream.unwrap()));
    }
}

/// Answers each packet with the wall clock, in milliseconds since 1970.
fn clock() {
    let packets = UdpSocket::bind(("0.0.0.0", PORT)).unwrap();
    loop {
        let (_, from) = packets.recv_from(&mut [0]).unwrap();
        packets.send_to(&wall_ms().to_le_bytes(), from).unwrap();
    }
}

pub fn wall_ms() -> i64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    since.unwrap().as_millis() as i64
}

fn answer(mut stream: TcpStream) {
    let mut buffer = [0; 2_000];
    while let Ok(length @ 1..) = stream.read(&mut buffer) {
        if stream.write_all(&buffer[..length]).is_err() {
            return;
        }
    }
}
