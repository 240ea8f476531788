//! The driver for PostgreSQL.
//!
//! A statement without parameters is a simple query, whose results are text. With parameters, results are binary.

use std::error::Error as StdError;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use bytes::BytesMut;
use futures_util::TryStreamExt;
use serde_json::Value as Json;
use tokio::runtime::Runtime;
use tokio::time::timeout_at;
use tokio_postgres::error::Severity;
use tokio_postgres::types::{Format, FromSql, IsNull, Kind, ToSql, Type, to_sql_checked};
use tokio_postgres::{AsyncMessage, Client, Config, Error, NoTls, SimpleQueryMessage};
use wrack_history::answer::CONNECT_TIMEOUT;
use wrack_scenario::system::UrlParts;

use super::late::LateAnswer;
use super::sql::{self, Dialect, Driver, Statement, Table};
use super::{ErrorCategory, RequestError, runtime};
use crate::clients::values::{parsed, text};

type Failure = Box<dyn StdError + Send + Sync>;

pub(super) struct PostgreSql {
    config: Config,
    host: String,
    session: Option<Session>,
}

struct Session {
    client: Client,
    /// The last warning of the server.
    warning: Arc<Mutex<Option<String>>>,
    /// Ends the connection when it is dropped, also if a statement is still running.
    runtime: Runtime,
}

impl PostgreSql {
    /// Errors: the URL is wrong.
    pub fn new(url: &str) -> Result<Self, String> {
        let config = url.parse().map_err(|error: Error| told(&error))?;
        Ok(Self { config, host: UrlParts::new(url).address.to_owned(), session: None })
    }
}

impl Driver for PostgreSql {
    const DIALECT: Dialect = Dialect::PostgreSql;

    fn host(&self) -> &str {
        &self.host
    }

    fn is_open(&mut self) -> bool {
        self.session.as_ref().is_some_and(|session| {
            // Lets the task of the connection detect that the server has closed it.
            session.runtime.block_on(tokio::task::yield_now());
            !session.client.is_closed()
        })
    }

    fn open(&mut self, until: Instant) -> Result<(), RequestError> {
        let runtime = runtime();
        let not_sent = |why: &str| RequestError::NotSent(format!("{}: {why}", self.host));
        let opened =
            runtime.block_on(async { timeout_at(until.into(), self.config.connect(NoTls)).await });
        let opened = opened.map_err(|_| not_sent(CONNECT_TIMEOUT))?;
        let (client, mut connection) = opened.map_err(|error| match request_error(&error) {
            denied @ RequestError::Code(.., ErrorCategory::Unexplained) => denied,
            other => not_sent(&other.text()),
        })?;
        let warning = Arc::new(Mutex::new(None));
        let last = Arc::clone(&warning);
        runtime.spawn(async move {
            while let Some(Ok(message)) = poll_fn(|cx| connection.poll_message(cx)).await {
                if let AsyncMessage::Notice(notice) = message
                    && notice.parsed_severity() == Some(Severity::Warning)
                    // A second `begin` or `rollback` does nothing.
                    && !matches!(notice.code().code(), "25001" | "25P01")
                {
                    let text = notice.message().to_owned();
                    *last.lock().unwrap_or_else(PoisonError::into_inner) = Some(text);
                }
            }
        });
        self.session = Some(Session { client, warning, runtime });
        Ok(())
    }

    fn close(&mut self) {
        self.session = None;
    }

    fn execute(&mut self, statement: &Statement, until: Instant) -> Result<Table, RequestError> {
        let Session { client, warning, runtime } = self.session.as_ref().expect("it is open");
        let take_warning = || warning.lock().unwrap_or_else(PoisonError::into_inner).take();
        take_warning();
        let table = async {
            match statement.parameters.is_empty() {
                true => simple(client, &statement.text).await,
                false => bound(client, statement).await,
            }
        };
        let table = runtime.block_on(async { timeout_at(until.into(), table).await });
        let Ok(table) = table else {
            let Session { client, runtime, .. } = self.session.take().expect("it is open");
            // The server answers an empty query after the statement before it.
            let behind = async move { client.simple_query("").await };
            return Err(RequestError::timeout(LateAnswer::of_future(behind, runtime)));
        };
        let table = table.map_err(|error| request_error(&error))?;
        // PostgreSQL reports a commit that no replica has confirmed as a success with a warning.
        take_warning().map_or(Ok(table), |warning| Err(RequestError::Doubt(warning)))
    }
}

fn request_error(error: &Error) -> RequestError {
    match error.as_db_error() {
        Some(error) => sql::error(error.code().code(), error.message().to_owned()),
        None => RequestError::broken(told(error)),
    }
}

fn told(error: &Error) -> String {
    error.source().map_or_else(|| error.to_string(), |source| format!("{error}: {source}"))
}

async fn simple(client: &Client, text: &str) -> Result<Table, Error> {
    let mut table = Table::default();
    for message in client.simple_query(text).await? {
        match message {
            SimpleQueryMessage::RowDescription(columns) => {
                table.columns = columns.iter().map(|column| column.name().to_owned()).collect();
            }
            SimpleQueryMessage::Row(row) => {
                let cells = (0..row.len()).map(|at| row.get(at).map_or(Json::Null, of_text));
                table.rows.push(cells.collect());
            }
            SimpleQueryMessage::CommandComplete(count) => table.count = count,
            _ => {}
        }
    }
    Ok(table)
}

/// A value in the notation of PostgreSQL: JSON, an array such as `{1,4,7}`, or any other text.
fn of_text(text: &str) -> Json {
    let Some(items) = text.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) else {
        return parsed(text);
    };
    let nested = text.replace('{', "[").replace('}', "]").replace("NULL", "null");
    match (serde_json::from_str(&nested), serde_json::from_str(text)) {
        (Ok(array), _) | (_, Ok(array)) => array,
        _ => items.split(',').map(parsed).collect(),
    }
}

async fn bound(client: &Client, statement: &Statement) -> Result<Table, Error> {
    // A parameter has the type that a literal would have in its place.
    let typed = |json: &Json| match json {
        Json::Number(number) => match number.as_i64().map(i32::try_from) {
            Some(Ok(_)) => Type::INT4,
            Some(Err(_)) => Type::INT8,
            None => Type::NUMERIC,
        },
        Json::Bool(_) => Type::BOOL,
        _ => Type::UNKNOWN,
    };
    let parameters = statement.parameters.iter().map(|json| (Cell(json.clone()), typed(json)));
    let mut rows = pin!(client.query_typed_raw(&statement.text, parameters).await?);
    let mut table = Table::default();
    while let Some(row) = rows.try_next().await? {
        table.columns = row.columns().iter().map(|column| column.name().to_owned()).collect();
        let cells = (0..row.len()).map(|at| row.try_get(at).map(|Cell(json)| json));
        table.rows.push(cells.collect::<Result<_, _>>()?);
    }
    table.count = rows.rows_affected().unwrap_or_default();
    Ok(table)
}

/// A parameter, which is sent as text, or a binary result.
#[derive(Debug)]
struct Cell(Json);

impl ToSql for Cell {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Failure> {
        if self.0.is_null() {
            return Ok(IsNull::Yes);
        }
        out.extend_from_slice(text(&self.0).as_bytes());
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    fn encode_format(&self, _: &Type) -> Format {
        Format::Text
    }

    to_sql_checked!();
}

impl FromSql<'_> for Cell {
    fn from_sql(kind: &Type, raw: &[u8]) -> Result<Self, Failure> {
        Ok(Self(match *kind {
            Type::BOOL => bool::from_sql(kind, raw)?.into(),
            Type::INT2 => i16::from_sql(kind, raw)?.into(),
            Type::INT4 => i32::from_sql(kind, raw)?.into(),
            Type::INT8 => i64::from_sql(kind, raw)?.into(),
            Type::FLOAT4 => f32::from_sql(kind, raw)?.into(),
            Type::FLOAT8 => f64::from_sql(kind, raw)?.into(),
            Type::NUMERIC => parsed(&decimal(raw).ok_or("this numeric is no number")?),
            Type::UUID => {
                let hex: String = raw.iter().map(|byte| format!("{byte:02x}")).collect();
                hex.into()
            }
            // Its first byte is a version.
            Type::JSONB => serde_json::from_slice(raw.get(1..).unwrap_or_default())?,
            Type::JSON | Type::VOID => parsed(str::from_utf8(raw)?),
            _ if matches!(kind.kind(), Kind::Array(_)) => {
                Vec::<Self>::from_sql(kind, raw)?.into_iter().map(|cell| cell.0).collect()
            }
            _ if <&str as FromSql>::accepts(kind) || matches!(kind.kind(), Kind::Enum(_)) => {
                parsed(str::from_utf8(raw)?)
            }
            _ => return Err(format!("cast the type {kind} to text").into()),
        }))
    }

    fn from_sql_null(_: &Type) -> Result<Self, Failure> {
        Ok(Self(Json::Null))
    }

    fn accepts(_: &Type) -> bool {
        true
    }
}

/// The digits of a binary `numeric`: count, weight, sign and scale, then digits to the base of 10,000.
fn decimal(raw: &[u8]) -> Option<String> {
    let words: Vec<u16> = raw.as_chunks().0.iter().map(|word| u16::from_be_bytes(*word)).collect();
    let [_, weight, sign @ (0 | 0x4000), _, digits @ ..] = &words[..] else { return None };
    let weight = i64::from(weight.cast_signed());
    let digit = |power: i64| {
        let digit = usize::try_from(weight - power).ok().and_then(|at| digits.get(at));
        format!("{:04}", digit.unwrap_or(&0))
    };
    let whole: String = (0..=weight).rev().map(digit).collect();
    let fraction: String = (weight + 1 - digits.len() as i64..0).rev().map(digit).collect();
    let whole =
        Some(whole.trim_start_matches('0')).filter(|whole| !whole.is_empty()).unwrap_or("0");
    let (sign, point) =
        (if *sign == 0 { "" } else { "-" }, if fraction.is_empty() { "" } else { "." });
    Some(format!("{sign}{whole}{point}{fraction}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{decimal, of_text};

    #[test]
    fn arrays_are_lists() {
        assert_eq!(of_text("{}"), json!([]));
        assert_eq!(of_text("{{1,NULL},{3,4}}"), json!([[1, null], [3, 4]]));
        assert_eq!(of_text("{a,7}"), json!(["a", 7]));
        assert_eq!(of_text(r#"{"a": 1}"#), json!({ "a": 1 }));
    }

    #[test]
    fn a_binary_numeric_has_its_digits() {
        let of = |words: &[u16]| {
            decimal(&words.iter().flat_map(|w| w.to_be_bytes()).collect::<Vec<_>>())
        };
        assert_eq!(of(&[0, 0, 0, 0]).unwrap(), "0");
        assert_eq!(of(&[1, 1, 0x4000, 0, 12]).unwrap(), "-120000");
        assert_eq!(of(&[3, 1, 0, 2, 1, 23, 5000]).unwrap(), "10023.5000");
        assert_eq!(of(&[1, 0xfffe, 0, 8, 7]).unwrap(), "0.00000007");
        assert_eq!(of(&[0, 0, 0xc000, 0]), None);
    }
}
