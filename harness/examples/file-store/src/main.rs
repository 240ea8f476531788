//! A store with a journal and an HTTP interface: `file-store FOLDER`. With the variable `STORE_BUG`, it answers without a sync.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;

fn main() -> io::Result<()> {
    let folder = PathBuf::from(std::env::args_os().nth(1).expect("usage: file-store FOLDER"));
    let path = folder.join("journal");
    let mut journal = OpenOptions::new().create(true).append(true).open(&path)?;
    File::open(&folder)?.sync_all()?;
    let mut values = BTreeMap::new();
    for line in std::fs::read_to_string(&path)?.lines() {
        values.extend(
            line.strip_suffix(';')
                .and_then(|line| line.split_once('/'))
                .map(|(key, value)| (key.to_owned(), value.to_owned())),
        );
    }
    for stream in TcpListener::bind("0.0.0.0:8080")?.incoming() {
        // A client can give up at any time.
        let _ = answer(stream?, &mut journal, &mut values);
    }
    Ok(())
}

/// Answers `PUT /KEY/VALUE` or `GET /KEY`.
fn answer(
    mut stream: TcpStream,
    journal: &mut File,
    values: &mut BTreeMap<String, String>,
) -> io::Result<()> {
    let lines = BufReader::new(&stream)
        .lines()
        .take_while(|line| line.as_ref().is_ok_and(|line| !line.is_empty()));
    let head = lines.collect::<io::Result<Vec<_>>>()?;
    let path = head
        .first()
        .and_then(|line| line.split(' ').nth(1)?.strip_prefix('/'))
        .ok_or(io::ErrorKind::InvalidData)?;
    let mut body = "null";
    if let Some((key, value)) = path.split_once('/') {
        journal.write_all(format!("\n{path};").as_bytes())?;
        if std::env::var_os("STORE_BUG").is_none() {
            journal.sync_data()?;
        }
        values.insert(key.into(), value.into());
    } else if let Some(value) = values.get(path) {
        body = value;
    }
    stream.write_all(
        format!(
            "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        )
        .as_bytes(),
    )
}
