//! A store of registers over HTTP, on tokio with several threads. It syncs each write to a log.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "it is an ordinary program"
)]

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::sync::{Arc, Mutex};

use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;

struct Store {
    log: File,
    values: HashMap<String, String>,
}

impl Store {
    /// Executes `/KEY` or `/KEY/VALUE`.
    fn execute(&mut self, path: &str) -> io::Result<String> {
        let Some((key, value)) = path[1..].split_once('/') else {
            return Ok(self.values.get(&path[1..]).map_or("null", String::as_str).to_owned());
        };
        self.log.write_all(format!("\n{key} {value} ;").as_bytes())?;
        self.log.sync_data()?;
        self.values.insert(key.into(), value.into());
        Ok(value.into())
    }
}

#[tokio::main(worker_threads = 3)]
async fn main() -> io::Result<()> {
    let log = File::options().create(true).append(true).open("log")?;
    let entry = |line: &str| {
        line.strip_suffix(" ;")?.split_once(' ').map(|(key, value)| (key.into(), value.into()))
    };
    let values = fs::read_to_string("log")?.lines().filter_map(entry).collect();
    log.sync_data()?;
    let store = Arc::new(Mutex::new(Store { log, values }));
    let listener = tokio::net::TcpListener::bind("[::]:8080").await?;
    loop {
        let (store, (stream, _)) = (Arc::clone(&store), listener.accept().await?);
        let serve = service_fn(move |request: Request<_>| {
            let (store, path) = (Arc::clone(&store), request.uri().path().to_owned());
            let execute = move || store.lock().expect("no thread panics").execute(&path);
            async move { tokio::task::spawn_blocking(execute).await?.map(Response::new) }
        });
        tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), serve));
    }
}
