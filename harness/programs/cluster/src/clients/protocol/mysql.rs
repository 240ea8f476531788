//! The driver for MySQL and MariaDB.

use std::time::Instant;

use mysql_async::consts::StatusFlags;
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Error, Opts, OptsBuilder, Row, Value};
use serde_json::Value as Json;
use tokio::runtime::Runtime;
use tokio::time::timeout_at;
use wrack_history::answer::CONNECT_TIMEOUT;
use wrack_scenario::system::UrlParts;

use super::late::LateAnswer;
use super::sql::{self, Dialect, Driver, Statement, Table};
use super::{ErrorCategory, RequestError, runtime};
use crate::clients::values::{parsed, text};

/// The warning that a rollback has left the changes of a table without transactions.
const INCOMPLETE_ROLLBACK: u16 = 1_196;
/// Finds such tables. The server gives no warning for them outside of a transaction.
const WITHOUT_TRANSACTIONS: &str = "select 1 from information_schema.tables join information_schema.engines using (engine) \
     where transactions <> 'YES' and table_schema not in ('information_schema', 'mysql', 'performance_schema', 'sys') limit 1";

pub(super) struct MySql {
    options: Opts,
    host: String,
    /// The connection is dropped outside of its runtime, which closes it without a further word.
    session: Option<(Conn, Runtime)>,
    /// Whether all tables have transactions, once the server has said so.
    is_atomic: Option<bool>,
}

impl MySql {
    /// Errors: the URL is wrong.
    pub fn new(url: &str) -> Result<Self, String> {
        let options = Opts::from_url(&url.replacen("mariadb:", "mysql:", 1));
        let options = OptsBuilder::from_opts(options.map_err(|error| error.to_string())?);
        // The socket that a server names is on its host. A row that keeps its value counts as changed, as elsewhere.
        let options = options.prefer_socket(false).client_found_rows(true).into();
        Ok(Self {
            options,
            host: UrlParts::new(url).address.to_owned(),
            session: None,
            is_atomic: None,
        })
    }

    /// The rows of a query that the description does not contain. Without them, the connection is closed.
    fn ask(&mut self, query: &str, until: Instant) -> Option<Vec<Vec<Json>>> {
        let table = self.execute(&Statement::plain(query), until);
        table.inspect_err(|_| self.close()).ok().map(|table| table.rows)
    }
}

impl Driver for MySql {
    const DIALECT: Dialect = Dialect::MySql;

    fn host(&self) -> &str {
        &self.host
    }

    fn is_open(&mut self) -> bool {
        self.session.is_some()
    }

    fn open(&mut self, until: Instant) -> Result<(), RequestError> {
        let runtime = runtime();
        let not_sent = |why: &str| RequestError::NotSent(format!("{}: {why}", self.host));
        let opening = async { timeout_at(until.into(), Conn::new(self.options.clone())).await };
        let opened = runtime.block_on(opening).map_err(|_| not_sent(CONNECT_TIMEOUT))?;
        let connection = opened.map_err(|error| match request_error(error) {
            denied @ RequestError::Code(.., ErrorCategory::Unexplained) => denied,
            other => not_sent(&other.text()),
        })?;
        self.session = Some((connection, runtime));
        Ok(())
    }

    fn close(&mut self) {
        self.session = None;
    }

    fn execute(&mut self, statement: &Statement, until: Instant) -> Result<Table, RequestError> {
        let (mut connection, runtime) = self
            .session
            .take()
            .ok_or_else(|| RequestError::NotSent("the connection has closed".into()))?;
        let parameters: Vec<Value> = statement.parameters.iter().map(parameter).collect();
        let text = statement.text.clone();
        let mut query = Box::pin(async move {
            let rows: Result<Vec<Row>, _> = match parameters.is_empty() {
                true => connection.query(text).await,
                false => connection.exec(text, parameters).await,
            };
            (rows, connection)
        });
        let Ok((rows, connection)) =
            runtime.block_on(async { timeout_at(until.into(), &mut query).await })
        else {
            return Err(RequestError::timeout(LateAnswer::of_future(query, runtime)));
        };
        let (connection, _) = self.session.insert((connection, runtime));
        let rows = rows.map_err(request_error)?;
        let columns = rows.first().map_or(&[][..], Row::columns_ref).iter();
        let columns = columns.map(|column| column.name_str().into_owned()).collect();
        let count = connection.affected_rows().max(rows.len() as u64);
        let cells = |row: Row| row.unwrap().into_iter().map(cell).collect();
        let status = connection.last_ok_packet().map(|packet| packet.status_flags());
        let in_transaction =
            status.map(|flags| flags.contains(StatusFlags::SERVER_STATUS_IN_TRANS));
        Ok(Table { columns, rows: rows.into_iter().map(cells).collect(), count, in_transaction })
    }

    fn is_atomic(&mut self, until: Instant) -> bool {
        if self.is_atomic.is_none() {
            self.is_atomic = self.ask(WITHOUT_TRANSACTIONS, until).map(|rows| rows.is_empty());
        }
        self.is_atomic == Some(true)
    }

    fn confirms_rollback(&mut self, until: Instant) -> bool {
        let last = self.session.as_ref().and_then(|(connection, _)| connection.last_ok_packet());
        let is_incomplete = |row: &Vec<Json>| row.contains(&INCOMPLETE_ROLLBACK.into());
        last.is_some_and(|packet| packet.warnings() == 0)
            || self.ask("show warnings", until).is_some_and(|rows| !rows.iter().any(is_incomplete))
    }
}

fn request_error(error: Error) -> RequestError {
    match error {
        Error::Server(error) => sql::error(&error.state, error.message),
        other => RequestError::broken(other),
    }
}

fn parameter(json: &Json) -> Value {
    match json {
        Json::Null => Value::NULL,
        Json::Bool(truth) => (*truth).into(),
        json => json.as_i64().map_or_else(|| text(json).into(), Value::Int),
    }
}

fn cell(value: Value) -> Json {
    match value {
        Value::NULL => Json::Null,
        Value::Int(number) => number.into(),
        Value::UInt(number) => number.into(),
        Value::Float(number) => number.into(),
        Value::Double(number) => number.into(),
        Value::Bytes(bytes) => parsed(&String::from_utf8_lossy(&bytes)),
        time => time.as_sql(true).trim_matches('\'').into(),
    }
}
