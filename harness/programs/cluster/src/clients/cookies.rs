//! The cookies of a client.
//!
//! Source: RFC 6265, sections 5.3 and 5.4. Hosts have no public names, so there is no list of public suffixes.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use cookie_store::{Cookie, CookieError, CookieStore};
use hyper::header::{COOKIE, HOST, HeaderValue, SET_COOKIE};
use hyper::{HeaderMap, Uri};
use percent_encoding::percent_decode_str;
use url::Url;
use wrack_history::sort::OrderBy;
use wrack_redaction::is_ordinary;

use crate::clients::ask::Transcript;
use crate::context::SystemContext;

/// The most values of one cookie that become known secrets. Some servers change a cookie in each response, and each text of a run
/// is searched for each secret.
const HIDDEN_VALUES_MAX: usize = 8;

#[derive(Default)]
pub(crate) struct CookieJar {
    store: CookieStore,
    /// The values that are known secrets, by the names of their cookies.
    hidden: BTreeMap<String, Vec<String>>,
}

/// The URL that a browser would have used for a request, which can have the header fields that a proxy adds.
pub(crate) fn public_url(uri: &Uri, headers: &HeaderMap) -> Option<Url> {
    let field = |name: &str| headers.get(name)?.to_str().ok();
    let scheme = field("x-forwarded-proto").or(uri.scheme_str())?;
    format!("{scheme}://{}{}", field(HOST.as_str())?, uri.path()).parse().ok()
}

impl CookieJar {
    /// Adds the cookies for this URL to a request, unless it has its own.
    pub fn add_to(&self, headers: &mut HeaderMap, url: &Url, transcript: &mut Transcript) {
        let mut cookies = self.store.matches(url);
        if cookies.is_empty() || headers.contains_key(COOKIE) {
            return;
        }
        cookies.order_by(|cookie| Reverse(cookie.path.len()));
        let names = || Vec::from_iter(cookies.iter().map(|cookie| cookie.name())).join(" and ");
        transcript.note("", || format!("with the cookies {}", names()));
        let pairs =
            Vec::from_iter(cookies.iter().map(|it| format!("{}={}", it.name(), it.value())));
        headers.extend(HeaderValue::try_from(pairs.join("; ")).map(|text| (COOKIE, text)));
    }

    /// Stores the cookies of a response. Returns a remark on each one that this server will not get back.
    pub fn store(
        &mut self,
        headers: &HeaderMap,
        url: &Url,
        context: &SystemContext,
    ) -> Vec<String> {
        let mut remarks = Vec::new();
        for field in headers.get_all(SET_COOKIE) {
            let text = String::from_utf8_lossy(field.as_bytes()).into_owned();
            let Ok(cookie) = Cookie::parse(text, url) else { continue };
            let name = cookie.name().to_owned();
            self.hide(&name, cookie.value_trimmed(), context);
            let needs_https = url.join(&cookie.path).is_ok_and(|own| !cookie.matches(&own));
            let why = match self.store.insert(cookie, url) {
                Err(CookieError::DomainMismatch) => {
                    "has another `Domain`: name that in the header `Host`"
                }
                Ok(_) if needs_https => {
                    "is `Secure`: use HTTPS, or the header `X-Forwarded-Proto = \"https\"`"
                }
                _ => continue,
            };
            remarks.push(format!("the new cookie {name} {why}"));
        }
        remarks
    }

    fn hide(&mut self, name: &str, value: &str, context: &SystemContext) {
        let hidden = self.hidden.entry(name.into()).or_default();
        let is_new = hidden.iter().all(|known| known != value);
        if is_new && hidden.len() < HIDDEN_VALUES_MAX && !is_ordinary(value) {
            context.hide(value, "cookie");
            hidden.push(value.into());
        }
    }

    /// The values by their names, without quotation marks and percent-encoding, as scripts put them into header fields.
    pub fn values(&self) -> BTreeMap<String, String> {
        let decoded = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
        self.store
            .iter_unexpired()
            .map(|it| (it.name().into(), decoded(it.value_trimmed())))
            .collect()
    }

    /// Whether a server has ever set a cookie.
    pub fn is_used(&self) -> bool {
        !self.hidden.is_empty()
    }
}
