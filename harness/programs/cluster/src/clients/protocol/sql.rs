//! What all SQL databases have in common: statements, transactions and tables.
//!
//! Several statements of one request are one transaction. After an error, an open transaction is rolled back, and after
//! a timeout the connection is closed. So no commit follows an error, which PostgreSQL would answer with a rollback.
//! No statement is sent twice.
//!
//! | a statement fails | outcome |
//! |---|---|
//! | in a transaction, and it cannot commit | undone, unless MySQL does not confirm a complete rollback |
//! | with a conflict (40001, 40P01) | undone |
//! | with an error of the connection or the server, and it can commit | unknown, whatever the description says |
//! | and it may have committed a part of the work: a procedure, an implicit commit | unknown |
//!
//! Source: PostgreSQL's manual, "Transaction Management" and appendix A; MySQL's manual, "Statements That Cause an
//! Implicit Commit" and "Rollback Failure for Nontransactional Tables".

mod statements;
mod verbs;

use std::time::{Duration, Instant};

use serde_json::Value as Json;
pub(super) use statements::{Dialect, Statement};

use super::{ErrorCategory, Protocol, Remains, RequestError, Sending};
use crate::clients::response::Response;

const ROLLBACK_WITHIN: Duration = Duration::from_millis(500);

/// The client of one kind of database.
pub(super) trait Driver: Send {
    const DIALECT: Dialect;

    /// The host and port of the server.
    fn host(&self) -> &str;

    /// Whether it has a connection that the server has not closed.
    fn is_open(&mut self) -> bool;

    /// Errors: why there is no connection.
    fn open(&mut self, until: Instant) -> Result<(), RequestError>;

    fn close(&mut self);

    /// Executes a statement on the open connection.
    fn execute(&mut self, statement: &Statement, until: Instant) -> Result<Table, RequestError>;

    /// Whether a statement that fails outside of a transaction certainly keeps none of its changes.
    fn is_atomic(&mut self, _until: Instant) -> bool {
        true
    }

    /// After an error in a transaction, or a rollback: whether the server confirms that it has kept none of the changes.
    fn confirms_rollback(&mut self, _until: Instant) -> bool {
        true
    }
}

/// The result of a statement.
#[derive(Default)]
pub(super) struct Table {
    pub columns: Vec<String>,
    pub rows: Vec<Vec<Json>>,
    /// The number of rows that it changed or returned.
    pub count: u64,
    /// Whether a transaction is open after it, if the driver can tell.
    pub in_transaction: Option<bool>,
}

/// The error with this SQLSTATE.
///
/// Source: the classes of ISO 9075; PostgreSQL's manual, appendix A.
pub(super) fn error(state: &str, text: String) -> RequestError {
    let class = match state.get(..2) {
        _ if matches!(state, "40001" | "40P01") => ErrorCategory::Undone,
        Some("0A" | "21" | "22" | "23" | "28" | "3D" | "3F" | "42" | "P0") => {
            ErrorCategory::Unexplained
        }
        _ => ErrorCategory::Passing,
    };
    RequestError::Code(state.into(), format!("{state} {text}"), class)
}

/// Whether an error leaves open if a commit that was under way has succeeded: the connection, the session or the server
/// has ended, or the server says so.
fn interrupts_commit(state: &str) -> bool {
    ["08", "40003", "57P", "58", "70100", "XX"].iter().any(|class| state.starts_with(class))
}

/// How far the transaction of a connection has come.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Transaction {
    #[default]
    None,
    Begun,
    HasRead,
    HasChanged,
}

pub(super) struct Sql<D> {
    driver: D,
    transaction: Transaction,
    /// See [`Remains::has_effect`].
    has_effect: bool,
}

impl<D: Driver> Sql<D> {
    pub fn new(driver: D) -> Self {
        Self { driver, transaction: Transaction::None, has_effect: false }
    }

    /// Errors: there is no connection, or it has lost its transaction.
    fn connect(&mut self, until: Instant) -> Result<(), RequestError> {
        match (self.driver.is_open(), self.transaction) {
            (true, _) => Ok(()),
            (false, Transaction::None) => self.driver.open(until),
            (false, _) => {
                Err(RequestError::NotSent("the connection closed within a transaction".into()))
            }
        }
    }

    /// Whether a description has begun or ended the transaction that Wrack begins and ends, too. A second `begin` would
    /// make MySQL forget the isolation level.
    fn is_redundant(&self, statement: &Statement) -> bool {
        match self.transaction {
            Transaction::None => statement.is_only("commit"),
            Transaction::Begun => statement.is_only("begin") || statement.is_only("start"),
            _ => false,
        }
    }

    /// Follows a statement that has succeeded. Returns whether it may have made changes permanent.
    fn advance(&mut self, statement: &Statement, table: &Table, until: Instant) -> bool {
        let before = self.transaction;
        let is_open =
            table.in_transaction.unwrap_or(statement.leaves_open(before > Transaction::None));
        let changes = statement.may_change() && !(statement.changes() && table.count == 0);
        let (had_changed, commits) =
            (before == Transaction::HasChanged, statement.may_commit(D::DIALECT));
        self.transaction = match () {
            () if !is_open => Transaction::None,
            () if changes => Transaction::HasChanged,
            () if commits
                || statement.ends()
                || before == Transaction::None && statement.begins() =>
            {
                Transaction::Begun
            }
            () => before.max(Transaction::HasRead),
        };
        match statement.rolls_back() {
            true => had_changed && !self.driver.confirms_rollback(until),
            false => (commits || !is_open) && (changes || had_changed) || statement.escapes(),
        }
    }

    /// Ends the transaction of a statement that has failed, and says what the failure means.
    fn fail(
        &mut self,
        statement: &Statement,
        error: RequestError,
        sending: &Sending<'_>,
    ) -> RequestError {
        let (commits, is_mysql) = (statement.may_commit(D::DIALECT), D::DIALECT == Dialect::MySql);
        let is_contained = match self.transaction {
            Transaction::None => statement.begins() || statement.sets(),
            _ => !commits,
        };
        // In MySQL, a statement that fails or has no answer can change a table without transactions.
        let had_changed = self.transaction == Transaction::HasChanged;
        let is_exposed = is_mysql && (had_changed || statement.may_change());
        self.has_effect |= statement.escapes();
        let RequestError::Code(code, ..) = &error else {
            self.close();
            return if is_contained && !is_exposed { error.undone() } else { error };
        };
        let until = Instant::now() + ROLLBACK_WITHIN;
        self.has_effect |= is_exposed
            && !match self.transaction {
                Transaction::None => self.driver.is_atomic(until),
                _ => self.driver.confirms_rollback(until),
            };
        if !is_contained {
            // MySQL has one state for all errors without a class, also for "got error during commit".
            self.has_effect |= interrupts_commit(code) || statement.ends() && code == "HY000";
            self.has_effect |=
                statement.has_parts(D::DIALECT) && (had_changed || !sending.explains(code));
        }
        // A procedure of MySQL that fails leaves its own transaction open, and a later statement would commit it.
        if is_mysql && commits {
            self.transaction = self.transaction.max(Transaction::Begun);
        }
        self.roll_back(is_exposed);
        if is_contained { error.undone() } else { error }
    }

    /// Rolls the open transaction back. If it `is_exposed`, only the server knows whether that undoes it.
    fn roll_back(&mut self, is_exposed: bool) {
        if std::mem::take(&mut self.transaction) == Transaction::None {
            return;
        }
        let (rollback, until) = (Statement::plain("rollback"), Instant::now() + ROLLBACK_WITHIN);
        let is_done = self.driver.is_open() && self.driver.execute(&rollback, until).is_ok();
        self.has_effect |= is_exposed && !(is_done && self.driver.confirms_rollback(until));
        if !is_done {
            self.close();
        }
    }

    fn close(&mut self) {
        self.driver.close();
        self.transaction = Transaction::None;
    }
}

impl<D: Driver> Protocol for Sql<D> {
    fn send(&mut self, sending: &mut Sending<'_>) -> Result<Response, RequestError> {
        let parts = sending.values.parts(&sending.call.request);
        let mut all = statements::split(&parts, D::DIALECT).map_err(RequestError::NotSent)?;
        self.connect(sending.until)?;
        if all.len() > 1
            && self.transaction == Transaction::None
            && !all.iter().any(Statement::begins)
        {
            all.insert(0, Statement::plain("begin"));
            all.push(Statement::plain("commit"));
        }
        let mut response =
            Response { host: Some(self.driver.host().into()), ..Response::default() };
        let had_changed = self.transaction == Transaction::HasChanged;
        for statement in &all {
            if self.is_redundant(statement) {
                continue;
            }
            sending.transcript.note("sent", || statement.to_string());
            let table = self.driver.execute(statement, sending.until).map_err(|error| {
                self.has_effect |= response.has_effect;
                self.fail(statement, error, sending)
            })?;
            response.has_effect |= self.advance(statement, &table, sending.until);
            response.is_skipped |=
                statement.updates() && table.count == 0 || statement.rolls_back();
            add(&mut response, statement, table);
        }
        // A step that declines an operation does not take back what it has committed of earlier ones.
        self.has_effect |= had_changed && response.has_effect;
        response.is_skipped &= !response.has_effect && self.transaction < Transaction::HasChanged;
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

    fn finish(&mut self) -> Remains {
        let was_open = self.transaction == Transaction::HasChanged;
        self.roll_back(was_open && D::DIALECT == Dialect::MySql);
        Remains { was_open, has_effect: std::mem::take(&mut self.has_effect) }
    }
}

/// The result of a request is that of its first statement with rows, else the number of rows that it changed last.
fn add(response: &mut Response, statement: &Statement, Table { columns, rows, count, .. }: Table) {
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
