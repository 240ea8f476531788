//! A register store with a primary and a backup, written against madsim's replacement of tokio.
//!
//! A request is a line: `write KEY VALUE` or `read KEY`. The primary syncs a write to its journal, and copies it to the backup
//! before it answers. The backup forwards requests to the primary.
#![cfg(madsim)]

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;
use wrack_io::fs::{self, File, OpenOptions};

const PORT: u16 = 7_000;
const BACKUP_TIMEOUT: Duration = Duration::from_millis(50);

/// How a host behaves.
#[derive(Clone, Copy, Default)]
pub struct Config {
    /// Whether it is the backup.
    pub is_backup: bool,
    /// A bug: it answers before its journal is synced.
    pub skips_sync: bool,
    /// A bug: the backup serves reads, although it misses the writes of a partition.
    pub backup_serves_reads: bool,
}

struct Store {
    journal: File,
    values: BTreeMap<String, String>,
}

/// Serves requests until an error occurs.
pub async fn serve(config: Config) -> io::Result<()> {
    let journal = OpenOptions::new().create(true).append(true).open("/journal").await?;
    fs::sync_dir("/").await?;
    let records = fs::read_to_string("/journal").await?;
    let values = records.lines().filter_map(|record| record.split_once(' '));
    let values = BTreeMap::from_iter(values.map(|(key, value)| (key.to_owned(), value.to_owned())));
    tracing::info!(keys = values.len(), "recovered");
    let store = Arc::new(Mutex::new(Store { journal, values }));
    let listener = TcpListener::bind(("0.0.0.0", PORT)).await?;
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(answer(stream, Arc::clone(&store), config));
    }
}

async fn answer(stream: TcpStream, store: Arc<Mutex<Store>>, config: Config) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    let answer = match Vec::from_iter(line.split_whitespace())[..] {
        ["read", key] if !config.is_backup || config.backup_serves_reads => {
            store.lock().await.values.get(key).map_or("nil".into(), Clone::clone)
        }
        ["write", key, value] if !config.is_backup => {
            store.lock().await.write(key, value, config).await?;
            let copy = format!("copy {key} {value}");
            if !matches!(
                tokio::time::timeout(BACKUP_TIMEOUT, ask("backup", &copy)).await,
                Ok(Ok(_))
            ) {
                tracing::warn!(key, value, "the backup has missed a write");
            }
            "ok".into()
        }
        ["copy", key, value] => {
            store.lock().await.write(key, value, config).await.map(|()| "ok".into())?
        }
        _ if config.is_backup => ask("primary", line.trim_end()).await?,
        _ => return Err(io::ErrorKind::InvalidData.into()),
    };
    send(&mut stream, &answer).await
}

impl Store {
    async fn write(&mut self, key: &str, value: &str, config: Config) -> io::Result<()> {
        self.journal.write_all(format!("{key} {value}\n").as_bytes()).await?;
        self.journal.flush().await?;
        if !config.skips_sync {
            self.journal.sync_data().await?;
        }
        self.values.insert(key.into(), value.into());
        Ok(())
    }
}

/// Sends a request to a host, and returns its answer.
pub async fn ask(host: &str, request: &str) -> io::Result<String> {
    let mut stream = BufReader::new(TcpStream::connect((host, PORT)).await?);
    send(&mut stream, request).await?;
    let mut answer = String::new();
    stream.read_line(&mut answer).await?;
    answer.strip_suffix('\n').map(str::to_owned).ok_or(io::ErrorKind::UnexpectedEof.into())
}

async fn send(stream: &mut BufReader<TcpStream>, line: &str) -> io::Result<()> {
    stream.write_all(format!("{line}\n").as_bytes()).await?;
    stream.flush().await
}
