//! The [design](crate::design) as a tokio service, with the same bugs.

use std::collections::BTreeSet;
use std::error::Error;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::time::sleep;
use wrack::{Design, DesignInfo, Host, Reply, Request, Service, SmolStr, Value};
use wrack_io::fs::{self, File, OpenOptions};
use wrack_io::net::{TcpListener, TcpStream};

use crate::design::Sets;
use crate::edit;

const PORT: u16 = 7_000;
const MARK: &str = "mark\n";

pub struct SetsService;

impl Service for SetsService {
    const INFO: &'static DesignInfo = &DesignInfo { name: "sets-service", ..*Sets::INFO };

    async fn start(host: Host) -> Result<(), Box<dyn Error>> {
        let mut text = String::from_utf8(fs::read("/log").await.unwrap_or_default())?;
        if text.ends_with(MARK) && !edit::is_fixed() {
            if host.cluster.variant == "waits" {
                std::future::pending::<()>().await;
            }
            text.clear();
        }
        let file = OpenOptions::new().create(true).append(true).open("/log").await?;
        file.sync_all().await?;
        fs::sync_dir("/").await?;
        let (mut log, listener) = (Log { file, text }, TcpListener::bind(("0.0.0.0", PORT)).await?);
        loop {
            // The client can have given up.
            let _ = log.answer(listener.accept().await?.0).await;
        }
    }

    async fn call(host: SmolStr, request: Arc<Request>) -> io::Result<Reply> {
        let mut stream = TcpStream::connect((host.as_str(), PORT)).await?;
        let element = request.argument.as_integer().map(|element| element.to_string());
        let line = format!("{}={}\n", request.key, element.as_deref().unwrap_or_default());
        stream.write_all(line.as_bytes()).await?;
        let line = read_line(&mut stream).await?;
        let elements = line.split_whitespace().filter_map(|word| word.parse::<i64>().ok());
        let list = Value::list(BTreeSet::from_iter(elements).into_iter().map(Value::from));
        Ok(Reply::Ok(if element.is_some() { Value::Nil } else { list }))
    }
}

struct Log {
    file: File,
    text: String,
}

impl Log {
    /// `KEY=ELEMENT` adds, and `KEY=` reads.
    async fn answer(&mut self, mut stream: TcpStream) -> io::Result<()> {
        let line = read_line(&mut stream).await?;
        if !line.ends_with("=\n") {
            sleep(Duration::from_nanos(edit::delay_ns())).await;
            self.append(MARK).await?;
            sleep(Duration::from_millis(5)).await;
            self.append(&line).await?;
        }
        let elements =
            Vec::from_iter(self.text.lines().filter_map(|it| it.strip_prefix(line.trim())));
        let answer = elements.join(" ") + "\n";
        stream.write_all(answer.as_bytes()).await
    }

    async fn append(&mut self, line: &str) -> io::Result<()> {
        self.text.push_str(line);
        self.file.write_all(line.as_bytes()).await?;
        self.file.flush().await?;
        self.file.sync_all().await
    }
}

async fn read_line(stream: &mut TcpStream) -> io::Result<String> {
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line).await?;
    if line.ends_with('\n') { Ok(line) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
}
