//! The date at which a system starts in virtual time.

use std::fmt;

use chrono::{DateTime, Datelike, NaiveDate, NaiveDateTime};
use serde::{Deserialize, Serialize};

/// Seconds since 1970, in UTC. It is shown as in RFC 3339.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Date(pub i64);

impl Default for Date {
    /// 1 January 2025.
    fn default() -> Self {
        Self(1_735_689_600)
    }
}

impl Date {
    /// Reads a day of the years 1980 to 2199, with a time or without.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let zoned = DateTime::parse_from_rfc3339(text).ok().map(|time| time.naive_utc());
        let day = || text.parse::<NaiveDate>().ok().map(NaiveDateTime::from);
        let time = zoned.or_else(|| text.parse().ok()).or_else(day)?;
        (1980..2200).contains(&time.year()).then(|| Self(time.and_utc().timestamp()))
    }
}

impl fmt::Display for Date {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "{:?}", DateTime::from_timestamp(self.0, 0).unwrap_or_default())
    }
}
