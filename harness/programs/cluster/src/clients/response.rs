//! A response in any protocol, and the paths that lead to its values.

use std::collections::BTreeMap;
use std::fmt;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value as Json;
use wrack_scenario::placeholder::ENCODED;

use crate::clients::forms;
use crate::clients::values::parsed;

/// The beginning of the path of a header field.
pub(crate) const HEADER: &str = "header:";
/// The same for a cookie, and for a field of a page.
pub(crate) const COOKIE: &str = "cookie:";
const FORM: &str = "form:";

/// The response to a request that was executed.
#[derive(Debug, Default)]
pub(crate) struct Response {
    /// The status of HTTP.
    pub status: Option<u16>,
    /// The body or reply; absent if it is empty. For SQL, the first cell or else the number of changed rows.
    pub body: Option<Json>,
    /// Values beside the body, in lower case: header fields, or the columns of the first row.
    pub named: BTreeMap<String, Json>,
    /// The cookies that the client has after this response.
    pub cookies: BTreeMap<String, String>,
    /// All rows of a query.
    pub rows: Option<Vec<Vec<Json>>>,
    /// The number of rows that a statement changed.
    pub changed: Option<u64>,
    /// Whether the request may have changed data for good. A change in an open transaction has not.
    pub has_effect: bool,
    /// Whether it is a server-sent event that has only inherited its ID, so that the ID does not identify it.
    pub has_earlier_id: bool,
    /// Whether the server says that it left a change out or took it back, and no other change is under way.
    pub is_skipped: bool,
    /// The host and port of the server.
    pub host: Option<String>,
    pub ending: Ending,
}

/// What shows that a response is complete.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Ending {
    /// The protocol marks its end.
    #[default]
    Marked,
    /// The connection or the output was closed, as it is when a server crashes.
    Closed,
    /// A command has succeeded without output, as a script can after one of its parts has failed.
    Silent,
    /// Its data may be left out.
    Doubtful,
}

impl Response {
    /// The value at a path; `None` if there is none.
    ///
    /// `kvs.0.value` steps into objects and lists, `-1` is the last element, and `*` stands for all elements. With the
    /// suffix `:base64`, a text is decoded, and then parsed if it is JSON.
    pub fn at(&self, path: &str) -> Option<Json> {
        if let Some(path) = path.strip_suffix(ENCODED) {
            return decoded(self.at(path)?);
        }
        let cookie = path.strip_prefix(COOKIE).and_then(|name| self.cookies.get(name).cloned());
        let field = || forms::field(self.body.as_ref()?.as_str()?, path.strip_prefix(FORM)?);
        if let Some(text) = cookie.or_else(field) {
            return Some(text.into());
        }
        let named = self.named.get(&path.to_lowercase()).cloned();
        let parts: Vec<&str> = path.split('.').filter(|part| !part.is_empty()).collect();
        named.or_else(|| follow(self.body.as_ref()?, &parts))
    }

    /// The whole response as a list, if it is a table: its only cell if that is a list, else its rows.
    pub fn list(&self) -> Option<Json> {
        let row = |cells: &Vec<Json>| match &cells[..] {
            [only] => only.clone(),
            cells => cells.into(),
        };
        match self.rows.as_deref() {
            Some([cells])
                if matches!(cells[..], [Json::Array(_) | Json::Object(_) | Json::Null]) =>
            {
                Some(row(cells))
            }
            Some(rows) => Some(rows.iter().map(row).collect()),
            None => self.body.clone(),
        }
    }
}

fn follow(json: &Json, path: &[&str]) -> Option<Json> {
    let [part, rest @ ..] = path else { return Some(json.clone()) };
    let next = match json {
        // What does not exist has no parts.
        Json::Null => json,
        Json::Array(items) if *part == "*" => {
            return items.iter().map(|one| follow(one, rest)).collect();
        }
        Json::Array(items) => {
            let place = part.parse::<isize>().ok()?;
            items.get(usize::try_from(place).ok().or(items.len().checked_add_signed(place))?)?
        }
        json => json.get(part)?,
    };
    follow(next, rest)
}

fn decoded(json: Json) -> Option<Json> {
    match json {
        Json::Null => Some(json),
        Json::Array(items) => items.into_iter().map(decoded).collect(),
        json => {
            Some(parsed(&String::from_utf8_lossy(&BASE64_STANDARD.decode(json.as_str()?).ok()?)))
        }
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let body = self.body.as_ref().map(Json::to_string).unwrap_or_default();
        match self {
            Self { status: Some(status), .. } => write!(f, "status {status} {body}"),
            Self { rows: Some(rows), .. } => write!(f, "the rows {}", Json::from(rows.clone())),
            Self { changed: Some(count), .. } => write!(f, "changed rows: {count}"),
            Self { body: None, .. } => f.write_str("done"),
            _ => f.write_str(&body),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Response;

    #[test]
    fn a_path_leads_to_a_value() {
        let body = json!({ "kvs": [{ "v": "MTc=", "n": 3 }, { "v": "!", "n": 4 }], "none": null });
        let response = Response { body: Some(body), ..Response::default() };
        let check = |path, expected| assert_eq!(response.at(path), expected, "{path}");
        check("kvs.0.v:base64", Some(json!(17)));
        check("kvs.-1.n", Some(json!(4)));
        check("kvs.*.n", Some(json!([3, 4])));
        check("none.v", Some(json!(null)));
        for missing in ["kvs.1.v:base64", "kvs.2.n", "kvs.-3.n", "kvs.*.m", "nothing"] {
            check(missing, None);
        }
    }

    #[test]
    fn a_table_is_a_list() {
        let list = |rows: Vec<Vec<_>>| {
            Response { rows: Some(rows), ..Response::default() }.list().unwrap()
        };
        assert_eq!(list(vec![]), json!([]));
        assert_eq!(list(vec![vec![json!(1)]]), json!([1]));
        assert_eq!(list(vec![vec![json!([1, 2])]]), json!([1, 2]));
        assert_eq!(list(vec![vec![json!(0), json!(5)]]), json!([[0, 5]]));
    }
}
