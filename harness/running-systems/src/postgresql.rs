//! Sends SQL to PostgreSQL. No statement is sent twice: if a connection breaks, the outcome of its statement is unknown.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use serde_json::Value as Json;
use tokio::runtime::Runtime;
use tokio::time::timeout;
use tokio_postgres::{AsyncMessage, Client, Error, NoTls, SimpleQueryMessage, connect};

use crate::requests::Trouble;

/// Connections, by URL.
#[derive(Default)]
pub(crate) struct PostgreSql(BTreeMap<String, Session>);

struct Session {
    client: Client,
    /// The last warning of the server.
    warning: Arc<Mutex<Option<String>>>,
}

impl PostgreSql {
    /// Sends statements once, and waits for their result. Several statements are one transaction.
    pub fn send(
        &mut self,
        runtime: &Runtime,
        url: &str,
        statements: &str,
        within: Duration,
    ) -> Result<Json, Trouble> {
        // Lets the task of a connection detect that the server has closed it.
        runtime.block_on(tokio::task::yield_now());
        let open = self.0.remove(url).filter(|session| !session.client.is_closed());
        let session = match open {
            Some(session) => session,
            None => {
                let opened = runtime.block_on(async { timeout(within, open_session(url)).await });
                let opened = opened.map_err(|_| "the connection timed out".to_owned());
                let opened = opened.and_then(|opened| opened.map_err(|error| told(&error)));
                opened.map_err(|why| Trouble::NotSent(format!("{url}: {why}")))?
            }
        };
        let answer = async { timeout(within, session.client.simple_query(statements)).await };
        let result = match runtime.block_on(answer) {
            Err(_) => return Err(Trouble::Doubt("timeout".into())),
            Ok(Err(error)) => match error.code() {
                Some(code) => Err(Trouble::Code(code.code().into(), told(&error))),
                None => return Err(Trouble::Doubt(told(&error))),
            },
            Ok(Ok(messages)) => Ok(json(&messages)),
        };
        // PostgreSQL reports a commit that no replica has confirmed as a success with a warning.
        let warning = session.warning.lock().unwrap_or_else(PoisonError::into_inner).take();
        self.0.insert(url.to_owned(), session);
        match warning {
            Some(warning) if result.is_ok() => Err(Trouble::Doubt(warning)),
            _ => result,
        }
    }
}

async fn open_session(url: &str) -> Result<Session, Error> {
    let (client, mut connection) = connect(url, NoTls).await?;
    let warning = Arc::new(Mutex::new(None));
    let last = Arc::clone(&warning);
    tokio::spawn(async move {
        while let Some(Ok(message)) = poll_fn(|cx| connection.poll_message(cx)).await {
            if let AsyncMessage::Notice(notice) = message
                && notice.severity() == "WARNING"
            {
                let text = notice.message().to_owned();
                *last.lock().unwrap_or_else(PoisonError::into_inner) = Some(text);
            }
        }
    });
    Ok(Session { client, warning })
}

/// The message of the server, or of the client if the server did not send one.
fn told(error: &Error) -> String {
    error.as_db_error().map_or_else(|| error.to_string(), |error| error.to_string())
}

/// The first column of the first row, parsed if it is valid JSON. Without rows, the number of rows that the last
/// statement changed.
fn json(messages: &[SimpleQueryMessage]) -> Json {
    let has_columns =
        messages.iter().any(|message| matches!(message, SimpleQueryMessage::RowDescription(_)));
    let row = messages.iter().find_map(|message| match message {
        SimpleQueryMessage::Row(row) => Some(row.get(0)),
        _ => None,
    });
    let changed = messages.iter().rev().find_map(|message| match message {
        SimpleQueryMessage::CommandComplete(count) => Some(Json::from(*count)),
        _ => None,
    });
    match row.flatten() {
        Some(text) => serde_json::from_str(text).unwrap_or_else(|_| text.into()),
        None if has_columns => Json::Null,
        None => changed.unwrap_or_default(),
    }
}
