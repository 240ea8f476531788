//! What a statement can do to data and to its transaction, as far as its words show. In doubt, it can do more.

use super::{Dialect, Statement};

const CHANGES: &str = "delete insert merge replace update";
const QUERIES: &str = "select show table values with";
/// Beside changes and queries, the statements that never commit in MySQL. Functions and triggers cannot commit.
const CONTAINED: &str = "describe do explain release rollback savepoint";
/// Keywords that stand before a parenthesis, and functions that change nothing.
const HARMLESS: &str = "abs all and any array array_agg as avg by cast coalesce concat count exists filter from \
    greatest group_concat if ifnull in join json_agg json_arrayagg least length max min not now nullif on or over \
    select string_agg sum union unnest using values where";

fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

impl Statement {
    pub(super) fn verb(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }

    pub(super) fn has(&self, word: &str) -> bool {
        self.words.iter().any(|known| known == word)
    }

    /// Whether it is this verb without any option.
    pub(super) fn is_only(&self, verb: &str) -> bool {
        self.verb() == verb && self.words[1..].iter().all(|word| is_in("transaction work", word))
    }

    pub(super) fn begins(&self) -> bool {
        is_in("begin start", self.verb()) && !self.has("atomic")
    }

    pub(super) fn ends(&self) -> bool {
        is_in("commit end", self.verb()) || self.rolls_back() || self.prepares()
    }

    pub(super) fn rolls_back(&self) -> bool {
        is_in("abort rollback", self.verb()) && !self.has("to")
    }

    /// Whether it hands the transaction over to a two-phase commit.
    fn prepares(&self) -> bool {
        self.words.starts_with(&["prepare".into(), "transaction".into()])
    }

    /// Whether a transaction is open after it in PostgreSQL.
    pub(super) fn leaves_open(&self, was_open: bool) -> bool {
        match self.ends() {
            true => self.has("chain") && !self.has("no"),
            false => was_open || self.begins(),
        }
    }

    /// Whether it only sets a variable. MariaDB's `set statement` executes another statement.
    pub(super) fn sets(&self) -> bool {
        self.verb() == "set" && !self.has("statement")
    }

    /// Whether it reports the number of rows that it changed.
    pub(super) fn changes(&self) -> bool {
        is_in(CHANGES, self.verb())
    }

    pub(super) fn updates(&self) -> bool {
        self.verb() == "update"
    }

    /// Any function that a query calls may change data.
    pub(super) fn may_change(&self) -> bool {
        match self.verb() {
            "select" | "set" if self.calls.iter().any(|name| !is_in(HARMLESS, name)) => true,
            "select" => self.has("into"),
            "release" | "rollback" | "savepoint" | "show" => false,
            "commit" => self.has("prepared"),
            _ => !(self.begins() || self.ends() || self.sets()),
        }
    }

    /// Whether it queries a function whose changes no rollback undoes.
    pub(super) fn escapes(&self) -> bool {
        self.verb() == "select"
            && self.calls.iter().any(|name| is_in("dblink_exec nextval setval", name))
    }

    /// Whether it can commit a transaction that is open.
    pub(super) fn may_commit(&self, dialect: Dialect) -> bool {
        match dialect {
            Dialect::PostgreSql => self.ends() && !self.rolls_back(),
            Dialect::MySql if self.sets() => self.has("autocommit") || self.has("password"),
            Dialect::MySql => {
                ![CHANGES, QUERIES, CONTAINED].iter().any(|list| is_in(list, self.verb()))
            }
        }
    }

    /// Whether it can commit first and fail afterwards, unless a transaction of PostgreSQL is open.
    pub(super) fn has_parts(&self, dialect: Dialect) -> bool {
        match dialect {
            Dialect::PostgreSql => is_in("call do", self.verb()),
            Dialect::MySql => self.may_commit(dialect) && !self.ends(),
        }
    }

    pub(super) fn returns_rows(&self) -> bool {
        is_in(QUERIES, self.verb()) || self.has("returning")
    }
}
