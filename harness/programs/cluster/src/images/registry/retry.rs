//! Repeats a request to a registry that is busy or failing.

use std::error::Error;
use std::time::{Duration, SystemTime};
use std::{io, iter, thread};

use reqwest::Response;
use reqwest::header::RETRY_AFTER;

const ATTEMPTS: u32 = 5;
const WAIT_MAX: Duration = Duration::from_secs(60);

/// Why an attempt has failed.
pub enum Failure {
    /// Another attempt may succeed. The registry can say when.
    Transient {
        why: String,
        wait: Option<Duration>,
    },
    Permanent(io::Error),
}

impl Failure {
    pub(crate) fn transient(why: impl Into<String>) -> Self {
        Self::Transient { why: why.into(), wait: None }
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Permanent(error)
    }
}

impl From<reqwest::Error> for Failure {
    /// A machine without a network fails at once. The URL is left out, because that of a layer can be signed.
    fn from(error: reqwest::Error) -> Self {
        let error = error.without_url();
        let causes = iter::successors(Some(&error as &dyn Error), |error| (*error).source());
        let cause = causes.last().map(ToString::to_string).unwrap_or_default();
        match error.is_connect() || error.is_builder() || error.is_redirect() {
            true => io::Error::other(format!("the registry cannot be reached: {cause}")).into(),
            false => Self::transient(format!("the connection to the registry broke: {cause}")),
        }
    }
}

/// Source: RFC 9110, section 10.2.3.
pub(crate) fn retry_after(response: &Response) -> Option<Duration> {
    let text = response.headers().get(RETRY_AFTER)?.to_str().ok()?;
    let until = || httpdate::parse_http_date(text).ok()?.duration_since(SystemTime::now()).ok();
    text.parse().map(Duration::from_secs).ok().or_else(until)
}

/// Waits as long as the registry asks, or else 1, 2, 4 and 8 seconds.
pub(crate) fn with_retries<T>(
    attempt: impl Fn() -> Result<T, Failure>,
    tell: &dyn Fn(&str),
) -> io::Result<T> {
    let mut count = 0;
    loop {
        let (why, wait) = match attempt() {
            Ok(done) => return Ok(done),
            Err(Failure::Permanent(error)) => return Err(error),
            Err(Failure::Transient { why, wait }) => {
                (why, wait.unwrap_or(Duration::from_secs(1 << count)))
            }
        };
        count += 1;
        let seconds = wait.as_secs_f64().ceil();
        if wait > WAIT_MAX {
            return Err(io::Error::other(format!("{why}; it asks to try again in {seconds} s")));
        }
        if count == ATTEMPTS {
            return Err(io::Error::other(format!(
                "{why}; {count} attempts failed, try again later"
            )));
        }
        tell(&format!("{why}; trying again in {seconds} s"));
        thread::sleep(wait);
    }
}
