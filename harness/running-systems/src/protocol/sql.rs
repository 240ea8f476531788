//! What all SQL databases have in common: statements, transactions and tables.
//!
//! Several statements of one request are one transaction. After an error, an open transaction is rolled back, and after
//! a timeout the connection is closed. No statement is sent twice.

mod statements;

use std::time::{Duration, Instant};

use serde_json::Value as Json;

use super::{Class, Protocol, Sending, Trouble};
use crate::response::Response;
pub(super) use statements::{Dialect, Statement};

const ROLLBACK_WITHIN: Duration = Duration::from_millis(500);

/// The client of one kind of database.
pub(super) trait Driver: Send {
    const DIALECT: Dialect;

    /// The host and port of the server.
    fn host(&self) -> &str;

    /// Whether it has a connection that the server has not closed.
    fn is_open(&mut self) -> bool;

    /// Errors: why there is no connection.
    fn open(&mut self, until: Instant) -> Result<(), Trouble>;

    fn close(&mut self);

    /// Executes a statement on the open connection.
    fn execute(&mut self, statement: &Statement, until: Instant) -> Result<Table, Trouble>;
}

/// The result of a statement.
#[derive(Default)]
pub(super) struct Table {
    pub columns: Vec<String>,
    pub rows: Vec<Vec<Json>>,
    /// The number of rows that it changed or returned.
    pub count: u64,
}

/// The error with this SQLSTATE.
///
/// Source: the classes of ISO 9075; PostgreSQL's manual, appendix A.
pub(super) fn error(state: &str, text: String) -> Trouble {
    let class = match state.get(..2) {
        _ if matches!(state, "40001" | "40P01") => Class::Undone,
        Some("0A" | "21" | "22" | "23" | "28" | "3D" | "3F" | "42" | "P0") => Class::Unexplained,
        _ => Class::Passing,
    };
    Trouble::Code(state.into(), format!("{state} {text}"), class)
}

pub(super) struct Sql<D> {
    driver: D,
    in_transaction: bool,
}

impl<D: Driver> Sql<D> {
    pub fn new(driver: D) -> Self {
        Self { driver, in_transaction: false }
    }

    fn execute(&mut self, statement: &Statement, until: Instant) -> Result<Table, Trouble> {
        let table = self.driver.execute(statement, until);
        match &table {
            Ok(_) if statement.begins() => self.in_transaction = true,
            Ok(_) if statement.ends() => self.in_transaction = false,
            Ok(_) => {}
            Err(Trouble::Code(..)) => self.abandon(),
            Err(_) => self.close(),
        }
        table
    }

    fn close(&mut self) {
        self.driver.close();
        self.in_transaction = false;
    }
}

impl<D: Driver> Protocol for Sql<D> {
    fn send(&mut self, sending: &mut Sending<'_>) -> Result<Response, Trouble> {
        let parts = sending.values.parts(&sending.call.request);
        let mut all = statements::of(&parts, D::DIALECT).map_err(Trouble::NotSent)?;
        if !self.driver.is_open() {
            // On a new connection, the statements would not belong to the transaction.
            if std::mem::take(&mut self.in_transaction) {
                return Err(Trouble::NotSent("the connection closed within a transaction".into()));
            }
            self.driver.open(sending.until)?;
        }
        if all.len() > 1 && !self.in_transaction && !all.iter().any(Statement::begins) {
            all.insert(0, Statement::plain("begin"));
            all.push(Statement::plain("commit"));
        }
        let mut response =
            Response { host: Some(self.driver.host().into()), ..Response::default() };
        let mut has_committed = false;
        for statement in &all {
            sending.transcript.note("sent", || statement.to_string());
            let table =
                self.execute(statement, sending.until).map_err(|trouble| match trouble {
                    trouble if has_committed => Trouble::Doubt(trouble.text()),
                    trouble => trouble,
                })?;
            response.has_effect |=
                statement.may_change() && !(statement.changes() && table.count == 0);
            has_committed |= response.has_effect && !self.in_transaction;
            add(&mut response, statement, table);
        }
        Ok(response)
    }

    fn probe(&self) -> &'static str {
        "select 1"
    }

    fn transaction(&self, isolation: Option<&str>) -> Option<[String; 2]> {
        let begin = match (isolation.map(|level| level.replace('-', " ")), D::DIALECT) {
            (None, _) => "begin".to_owned(),
            (Some(level), Dialect::PostgreSql) => format!("begin isolation level {level}"),
            (Some(level), Dialect::MySql) => {
                format!("set transaction isolation level {level}; begin")
            }
        };
        Some([begin, "commit".to_owned()])
    }

    fn abandon(&mut self) {
        let (rollback, until) = (Statement::plain("rollback"), Instant::now() + ROLLBACK_WITHIN);
        if std::mem::take(&mut self.in_transaction)
            && !(self.driver.is_open() && self.driver.execute(&rollback, until).is_ok())
        {
            self.close();
        }
    }
}

/// The result of a request is that of its first statement with rows, else the number of rows that it changed last.
fn add(response: &mut Response, statement: &Statement, Table { columns, rows, count }: Table) {
    let is_void = matches!(&rows[..], [row] if row[..] == [Json::from("")]);
    if response.rows.is_some() || is_void {
        return;
    }
    // A statement that begins with `with` can be a query or a change.
    let is_change = statement.changes() || rows.is_empty() && count > 0;
    if is_change {
        (response.changed, response.body) = (Some(count), Some(count.into()));
    }
    if !rows.is_empty() || statement.returns_rows() && !(is_change && count > 0) {
        let first = rows.first().cloned().unwrap_or_default();
        response.body = Some(first.first().cloned().unwrap_or_default());
        let values = first.into_iter().chain(std::iter::repeat(Json::Null));
        response.named = columns.iter().map(|name| name.to_lowercase()).zip(values).collect();
        response.changed = response.changed.filter(|_| is_change);
        response.rows = Some(rows);
    }
}
