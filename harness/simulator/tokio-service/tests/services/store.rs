//! Sets behind a protocol of lines. Each test supplies what a host does.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use wrack::Run;
use wrack::{Reply, Request, Service, Value, Verdict};
use wrack_io::tcp::{TcpListener, TcpStream};

pub type Connection = BufReader<TcpStream>;

#[derive(Default)]
pub struct Sets(BTreeMap<String, BTreeSet<i64>>);

impl Sets {
    /// Executes `add KEY ELEMENT` or `read KEY`.
    pub fn execute(&mut self, line: &str) -> String {
        let words = Vec::from_iter(line.split_whitespace());
        let set = self.0.entry(words[1].into()).or_default();
        if words[0] == "add" {
            set.insert(words[2].parse().unwrap());
            return "ok".into();
        }
        set.iter().fold("ok".into(), |answer, element| format!("{answer} {element}"))
    }
}

/// Answers each line, with one task for each connection.
pub async fn serve(answer: impl AsyncFn(String) -> String + Clone + 'static) -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:7000").await?;
    loop {
        let mut connection = BufReader::new(listener.accept().await?.0);
        let answer = answer.clone();
        tokio::task::spawn_local(async move {
            let mut line = String::new();
            while connection.read_line(&mut line).await.is_ok_and(|length| length > 0) {
                let answer = answer(std::mem::take(&mut line).trim().into()).await;
                let _ = connection.write_all(format!("{answer}\n").as_bytes()).await;
            }
        });
    }
}

pub async fn connect(host: &str) -> io::Result<Connection> {
    TcpStream::connect((host, 7_000)).await.map(BufReader::new)
}

pub async fn ask(
    connection: &mut (impl AsyncBufRead + AsyncWrite + Unpin),
    line: &str,
) -> io::Result<String> {
    connection.write_all(format!("{line}\n").as_bytes()).await?;
    let mut answer = String::new();
    connection.read_line(&mut answer).await?;
    if answer.ends_with('\n') {
        Ok(answer.trim().into())
    } else {
        Err(io::ErrorKind::UnexpectedEof.into())
    }
}

pub async fn call(host: &str, request: &Request) -> io::Result<Reply> {
    let line = format!("{} {} {}", request.function, request.key, request.argument);
    let answer = ask(&mut connect(host).await?, &line).await?;
    if answer == "read-only" {
        return Ok(Reply::Fail(answer.into()));
    }
    let Some(elements) = answer.strip_prefix("ok") else {
        return Ok(Reply::Unknown(answer.into()));
    };
    let elements =
        elements.split_whitespace().map(|element| Value::from(element.parse::<i64>().unwrap()));
    Ok(Reply::Ok(if request.function == "add" { Value::Nil } else { Value::list(elements) }))
}

/// Declares the service `Tested`, whose hosts run the function `start`. Clients call the last host.
macro_rules! service {
    (hosts: [$($host:literal),+], variants: [$($variant:literal),*]) => {
        struct Tested;

        impl wrack::Service for Tested {
            const INFO: &'static wrack::DesignInfo = &wrack::DesignInfo {
                name: "tested",
                variants: &[
                    wrack::VariantInfo { name: "reference", doc: "", broken: false },
                    $(wrack::VariantInfo::broken($variant, "")),*
                ],
                functions: &["add", "read"],
                guarantees: &["assertions", "linearizable", "no-lost-writes", "liveness"],
                nodes: |_| vec![$($host.into()),+],
                ..wrack::DesignInfo::BLANK
            };

            async fn start(host: wrack::Host) -> Result<(), Box<dyn std::error::Error>> {
                Ok(start(host).await?)
            }

            async fn call(host: wrack::SmolStr, request: std::sync::Arc<wrack::Request>) -> std::io::Result<wrack::Reply> {
                crate::store::call(&host, &request).await
            }

            fn entries(cluster: &wrack::Cluster) -> Vec<wrack::NodeId> {
                Vec::from_iter(cluster.servers().last())
            }
        }
    };
}
pub(crate) use service;

/// A scenario with 0.6 s of faults and 0.6 s of quiet, unless `sections` has other phases.
pub struct Scenario {
    folder: tempfile::TempDir,
    variant: String,
}

impl Scenario {
    pub fn new(variant: &str, sections: &str) -> Self {
        let phases = if sections.contains("phases") {
            ""
        } else {
            "phases = { faults = '600ms', quiet = '600ms', beyond_model = true }"
        };
        let text = format!(
            "title = 't'\nstory = 's'\nhypothesis = 'h'\ndesign.name = 'tested'\nvariants.{variant}.expect = 'valid'\n\
             workload = {{ name = 'append-set', clients = 2, keys = 2, rate = '100/s', mix = {{ add = 2, read = 1 }} }}\n\
             client = {{ timeout = '100ms', backoff = '5ms' }}\n\
             minimum = {{ ok_operations = 10, reads = 1, overlapping_pairs = 0, open_in_fault = 0 }}\n{phases}\n{sections}"
        );
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("tested.toml"), text).unwrap();
        Self { folder, variant: variant.into() }
    }

    pub fn trial<S: Service>(&self) -> wrack::Trial {
        let path = self.folder.path().join("tested.toml");
        wrack::scenario(path.to_str().unwrap()).service::<S>().variant(&self.variant)
    }

    pub fn run<S: Service>(&self) -> Run {
        self.trial::<S>().runs().remove(0)
    }

    /// The message of the failed test, on one line.
    pub fn failure<S: Service>(&self) -> String {
        Vec::from_iter(self.trial::<S>().outcome().unwrap_err().split_whitespace()).join(" ")
    }
}

#[track_caller]
pub fn assert_valid(run: &Run) {
    let anomalies = Vec::from_iter(run.anomalies().map(ToString::to_string));
    let reasons =
        Vec::from_iter(run.judgements.iter().filter_map(|judgement| judgement.reason.as_ref()));
    assert_eq!(
        run.verdict,
        Verdict::Valid,
        "{}: {anomalies:?} {:?} {reasons:?}",
        run.variant,
        run.doubts
    );
}

pub fn violates(run: &Run, code: &str) -> bool {
    run.anomalies().any(|anomaly| anomaly.code == code)
}
