//! Raft's log and vote, in one append-only file of JSON lines.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex};

use openraft::storage::{LogFlushed, RaftLogStorage};
use openraft::{Entry, LogId, LogState, RaftLogReader, StorageError, StorageIOError, Vote};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;

use super::Types;
use crate::platform::fs::{self, File, OpenOptions};

type Stored<T> = Result<T, StorageError<u64>>;

#[derive(Deserialize, Serialize)]
enum Record {
    Vote(Vote<u64>),
    Entry(Entry<Types>),
    TruncateFrom(u64),
}

#[derive(Clone, Default)]
pub struct Entries(Arc<Mutex<BTreeMap<u64, Entry<Types>>>>);

pub struct Log {
    file: File,
    syncs: bool,
    vote: Option<Vote<u64>>,
    entries: Entries,
}

impl Log {
    pub async fn open(folder: &str, syncs: bool) -> io::Result<Self> {
        let path = format!("{folder}/log");
        let file = OpenOptions::new().create(true).append(true).open(&path).await?;
        crate::platform::sync_dir(folder).await?;
        let mut log = Self { file, syncs, vote: None, entries: Entries::default() };
        let mut intact = 0;
        for line in fs::read(&path).await?.split_inclusive(|byte| *byte == b'\n') {
            let Some(Ok(record)) = line.strip_suffix(b"\n").map(serde_json::from_slice) else {
                break;
            };
            log.remember(record);
            intact += line.len() as u64;
        }
        log.file.set_len(intact).await?;
        log.file.sync_all().await?;
        tracing::info!(bytes = intact, "recovered the log");
        Ok(log)
    }

    fn remember(&mut self, record: Record) {
        let mut entries = self.entries.0.lock().unwrap();
        match record {
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Entry(entry) => drop(entries.insert(entry.log_id.index, entry)),
            Record::TruncateFrom(index) => drop(entries.split_off(&index)),
        }
    }

    async fn write(&mut self, records: Vec<Record>) -> io::Result<()> {
        let mut lines = String::new();
        for record in records {
            lines += &serde_json::to_string(&record)?;
            lines.push('\n');
            self.remember(record);
        }
        self.file.write_all(lines.as_bytes()).await?;
        self.file.flush().await?;
        if self.syncs {
            self.file.sync_data().await?;
        }
        Ok(())
    }

    async fn store(&mut self, records: Vec<Record>) -> Stored<()> {
        Ok(self.write(records).await.map_err(|error| StorageIOError::write(&error))?)
    }
}

impl RaftLogReader<Types> for Entries {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> Stored<Vec<Entry<Types>>> {
        Ok(self.0.lock().unwrap().range(range).map(|(_, entry)| entry.clone()).collect())
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> Stored<Vec<Entry<Types>>> {
        self.entries.try_get_log_entries(range).await
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Entries;

    async fn get_log_state(&mut self) -> Stored<LogState<Types>> {
        let last_log_id =
            self.entries.0.lock().unwrap().values().next_back().map(|entry| entry.log_id);
        Ok(LogState { last_purged_log_id: None, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Entries {
        self.entries.clone()
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Stored<()> {
        self.store(vec![Record::Vote(*vote)]).await
    }

    async fn read_vote(&mut self) -> Stored<Option<Vote<u64>>> {
        Ok(self.vote)
    }

    async fn append<I: IntoIterator<Item = Entry<Types>> + Send>(
        &mut self,
        entries: I,
        flushed: LogFlushed<Types>,
    ) -> Stored<()> {
        let records = entries.into_iter().map(Record::Entry).collect();
        self.store(records).await?;
        flushed.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, from: LogId<u64>) -> Stored<()> {
        self.store(vec![Record::TruncateFrom(from.index)]).await
    }

    async fn purge(&mut self, _: LogId<u64>) -> Stored<()> {
        unreachable!("the store takes no snapshots")
    }
}
