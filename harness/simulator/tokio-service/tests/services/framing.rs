//! A front end that pipelines commands to its store, with the mistakes that only a real stream of bytes reveals.

use std::io;
use std::rc::Rc;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::sync::{Mutex, mpsc, oneshot};
use wrack::Host;
use wrack::tcp::{TcpListener, TcpStream};

use crate::store::{self, Scenario, Sets, service};

service!(hosts: ["store", "front"], variants: ["drops_the_rest", "expects_whole_lines", "ignores_short_writes", "turmoil_sockets"]);

async fn start(host: Host) -> io::Result<()> {
    let variant = host.cluster.variant.as_str();
    if host.name == "store" {
        let listener = TcpListener::bind("0.0.0.0:7001").await?;
        return execute_commands(listener.accept().await?.0, variant).await;
    }
    if variant == "turmoil_sockets" {
        let connection = Rc::new(Mutex::new(BufReader::new(
            wrack::net::TcpStream::connect("store:7001").await?,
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

const PAUSE: &str = "fault = [{ kind = 'pause', target = 'store', at = '200ms', for = '80ms' }]";

#[test]
fn correct_framing_is_valid_in_every_seed() {
    Scenario::new("reference", PAUSE).trial::<Tested>().seeds(0..12).assert_ok();
}

#[test]
fn each_mistake_is_found_and_its_cause_names_what_tcp_did() {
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
fn a_missed_slo_names_what_tcp_did() {
    let sections = format!("{PAUSE}\nslo = [{{ metric = 'availability', at_least = '90%' }}]");
    let failure = Scenario::new("drops_the_rest", &sections).failure::<Tested>();
    assert!(failure.contains("The SLO is met in a rerun in which no TCP read joins"), "{failure}");
}

#[test]
fn a_run_on_the_sockets_of_turmoil_says_that_framing_was_not_tested() {
    let has_warning = |variant| {
        // A test prints the notes of a run only if it fails.
        let missed = "slo = [{ metric = 'latency', quantile = 'p50', at_most = '1ms' }]";
        Scenario::new(variant, missed)
            .failure::<Tested>()
            .contains("message framing was not tested")
    };
    assert!(has_warning("turmoil_sockets"));
    assert!(!has_warning("reference"));
}
