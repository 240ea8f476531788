//! A front end that pipelines commands to its store, with the mistakes that only a real stream of bytes reveals.

use std::io;
use std::rc::Rc;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::sync::{Mutex, mpsc, oneshot};
use wrack::{Host, Verdict};
use wrack_io::net::{TcpListener, TcpStream};

use crate::store::{self, Scenario, Sets, service};

service!(hosts: ["store", "front"], variants: ["drops_the_rest", "expects_whole_lines", "ignores_short_writes", "turmoil_sockets", "peeks"]);

async fn start(host: Host) -> io::Result<()> {
    let variant = host.cluster.variant.as_str();
    if host.name == "store" {
        let listener = TcpListener::bind("0.0.0.0:7001").await?;
        let stream = listener.accept().await?.0;
        if variant == "peeks" {
            return execute_peeked_commands(stream).await;
        }
        return execute_commands(stream, variant).await;
    }
    if variant == "turmoil_sockets" {
        let connection = Rc::new(Mutex::new(BufReader::new(
            turmoil::net::TcpStream::connect("store:7001").await?,
        )));
        return store::serve(async move |line| {
            store::ask(&mut *connection.lock().await, &line).await.unwrap()
        })
        .await;
    }
    let (reader, writer) = TcpStream::connect("store:7001").await?.into_split();
    let (waiting, mut waiters) = mpsc::unbounded_channel::<oneshot::Sender<String>>();
    tokio::spawn(async move {
        let mut answers = BufReader::new(reader).lines();
        while let Ok(Some(answer)) = answers.next_line().await {
            drop(waiters.recv().await.map(|waiter| waiter.send(answer)));
        }
    });
    let writer = Rc::new(Mutex::new(writer));
    store::serve(async move |line| {
        let (sender, answer) = oneshot::channel();
        let mut writer = writer.lock().await;
        waiting.send(sender).unwrap();
        writer.write_all(format!("{line}\n").as_bytes()).await.unwrap();
        drop(writer);
        answer.await.unwrap()
    })
    .await
}

async fn execute_commands(mut stream: TcpStream, variant: &str) -> io::Result<()> {
    let mut sets = Sets::default();
    let mut unread = Vec::new();
    while stream.read_buf(&mut unread).await? > 0 {
        while let Some(end) = unread.iter().position(|byte| *byte == b'\n') {
            let line = String::from_utf8_lossy(&Vec::from_iter(unread.drain(..=end))).into_owned();
            let is_whole = line.split_whitespace().count() == 3 && line.starts_with(['a', 'r']);
            let answer = if is_whole { sets.execute(&line) + "\n" } else { "ok\n".into() };
            if variant == "ignores_short_writes" {
                _ = stream.write(answer.as_bytes()).await?;
            } else {
                stream.write_all(answer.as_bytes()).await?;
            }
            if variant == "drops_the_rest" {
                unread.clear();
            }
        }
        if variant == "expects_whole_lines" {
            unread.clear();
        }
        unread.reserve(1 << 10);
    }
    Ok(())
}

/// Peeks until a whole line has arrived, reads exactly that line, and answers with `try_write`.
async fn execute_peeked_commands(mut stream: TcpStream) -> io::Result<()> {
    let mut sets = Sets::default();
    let mut buffer = [0; 100];
    loop {
        let length = stream.peek(&mut buffer).await?;
        if length == 0 {
            return Ok(());
        }
        let Some(end) = buffer[..length].iter().position(|byte| *byte == b'\n') else { continue };
        let mut line = vec![0; end + 1];
        stream.read_exact(&mut line).await?;
        assert_eq!(line, buffer[..=end]);
        let answer = sets.execute(&String::from_utf8_lossy(&line)) + "\n";
        let mut rest = answer.as_bytes();
        while !rest.is_empty() {
            stream.writable().await?;
            match stream.try_write(rest) {
                Ok(taken) => rest = &rest[taken..],
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
        }
    }
}

const PAUSE: &str = "fault = [{ kind = 'pause', target = 'store', at = '200ms', for = '80ms' }]";

#[test]
fn correct_framing_is_valid_in_every_seed() {
    for variant in ["reference", "peeks"] {
        Scenario::new(variant, PAUSE).trial::<Tested>().seeds(0..12).assert_ok();
    }
}

#[test]
#[ignore = "slow"]
fn tier_all_each_mistake_is_found_and_its_cause_names_what_tcp_did() {
    for (variant, remarks) in [
        ("drops_the_rest", &["a TCP read that returns the data of several writes"][..]),
        ("expects_whole_lines", &["a whole message", "the end of a message"]),
        ("ignores_short_writes", &["should be `write_all`"]),
    ] {
        let scenario = Scenario::new(variant, PAUSE);
        let failure = (0..12)
            .find_map(|seed| scenario.trial::<Tested>().seed(seed).outcome().err())
            .expect(variant);
        let failure = Vec::from_iter(failure.split_whitespace()).join(" ");
        assert!(remarks.iter().any(|remark| failure.contains(remark)), "{variant}: {failure}");
    }
}

#[test]
#[ignore = "slow"]
fn tier_all_a_missed_slo_names_what_tcp_did() {
    let sections = format!("{PAUSE}\nslo = [{{ metric = 'availability', at_least = '90%' }}]");
    let failure = Scenario::new("drops_the_rest", &sections).failure::<Tested>();
    assert!(failure.contains("The SLO is met in a rerun in which no TCP read joins"), "{failure}");
}

#[test]
fn a_run_on_the_sockets_of_turmoil_is_unknown() {
    let run = Scenario::new("turmoil_sockets", "").run::<Tested>();
    assert_eq!(run.verdict, Verdict::Unknown);
    assert!(run.doubts[0].contains("use `wrack_io::net`"), "{:?}", run.doubts);
}
