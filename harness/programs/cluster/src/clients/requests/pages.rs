//! Reads a list that has pages.
//!
//! Pages are read at different times, so together they can show a later change without an earlier one. The client therefore
//! reads the list until it gets the same elements twice in a row: a list that only grows had exactly these in between.
//! Source: the double collect of Afek et al., "Atomic snapshots of shared memory", 1993; RFC 8288 for links.

use std::sync::atomic::Ordering;
use std::time::Instant;

use serde_json::Value as Json;
use wrack_scenario::system::{Call, NextPage, UrlParts};

use super::{Attempt, End, UNDESCRIBED, gap};
use crate::clients::ask::Question;
use crate::clients::protocol::{ErrorCategory, RequestError};
use crate::clients::response::Response;
use crate::clients::values::text;

const PASSES_MAX: usize = 3;
const PAGES_MAX: usize = 10_000;
/// The placeholder for the link, the cursor or the offset.
const POSITION: &str = "next_page";

/// The request for the first page, and how the others follow.
type Paged<'a> = (&'a Call, &'a NextPage);

impl<'a> Attempt<'a> {
    /// The elements of all pages, of which this response is the first.
    pub(super) fn all_pages(
        &mut self,
        paged: Paged<'_>,
        first: &Response,
        question: Question<'_>,
    ) -> Result<Json, End<'a>> {
        let page = self.data_in(paged.0, first, question)?;
        if !page.is_array() {
            return Ok(page);
        }
        let mut elements = self.pass(paged, first, question)?;
        if page.as_array() == Some(&elements) {
            return Ok(page);
        }
        for _ in 1..PASSES_MAX {
            let first = self
                .send_page(paged.0, question)
                .map_err(|error| End::Error(&UNDESCRIBED, error))?;
            let again = self.pass(paged, &first, question)?;
            if std::mem::replace(&mut elements, again) == elements {
                return Ok(elements.into());
            }
        }
        let why = "the list kept changing while its pages were read".into();
        Err(End::Error(
            &UNDESCRIBED,
            RequestError::Code(POSITION.into(), why, ErrorCategory::Undone),
        ))
    }

    /// Follows the pages once.
    fn pass(
        &mut self,
        paged @ (call, next): Paged<'_>,
        first: &Response,
        question: Question<'_>,
    ) -> Result<Vec<Json>, End<'a>> {
        let (mut elements, mut later) = (Vec::new(), None);
        for _ in 0..PAGES_MAX {
            let response = later.as_ref().unwrap_or(first);
            let page = match self.data_in(call, response, question)? {
                Json::Null => Vec::new(),
                Json::Array(page)
                    if page.is_empty() || !elements.ends_with(&[&page[..], &page].concat()) =>
                {
                    page
                }
                _ => break,
            };
            let is_empty = page.is_empty();
            elements.extend(page);
            let position = position(next, response, (!is_empty).then_some(elements.len()));
            // Some services repeat their last cursor.
            let position = position
                .filter(|new| !is_empty || later.is_none() || self.data.get(POSITION) != Some(new));
            let Some(position) = position else { return Ok(elements) };
            self.context.has_turned_page.store(true, Ordering::Relaxed);
            let request = self.request_for(paged, position);
            later = match self.send_page(&Call { request, ..call.clone() }, question) {
                Err(RequestError::Code(code, ..))
                    if matches!(next, NextPage::Offset(_))
                        && call.absent.as_ref() == Some(&code) =>
                {
                    return Ok(elements);
                }
                sent => Some(sent.map_err(|error| End::Error(&UNDESCRIBED, error))?),
            };
        }
        Err(gap(
            "the request for the next page does not return the next page",
            "correct `next_page`",
        ))
    }

    /// Each page has the whole timeout.
    fn send_page(&mut self, call: &Call, question: Question<'_>) -> Result<Response, RequestError> {
        self.until = Instant::now() + question.within;
        self.send(call)
    }

    /// The request for the page at a position, which stays data. It goes to the same server, whatever host a link names.
    fn request_for(&mut self, (call, next): Paged<'_>, position: Json) -> String {
        let (method, target) = call.request.split_once(' ').unwrap_or_default();
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let (position, target) = match next {
            NextPage::Link(_) => {
                let first = self.values().in_url(&format!("{}{path}", call.url));
                (
                    resolved(UrlParts::new(&first).path, &text(&position)).into(),
                    format!("{{{POSITION}}}"),
                )
            }
            NextPage::Cursor { parameter, .. } | NextPage::Offset(parameter) => {
                let others = query
                    .split_terminator('&')
                    .filter(|pair| pair.split('=').next() != Some(parameter));
                let others = String::from_iter(others.flat_map(|pair| [pair, "&"]));
                (position, format!("{path}?{others}{parameter}={{{POSITION}}}"))
            }
        };
        self.data.insert(POSITION.into(), position);
        format!("{method} {target}")
    }
}

/// The link, cursor or offset of the next page; `None` after the last one.
fn position(next: &NextPage, response: &Response, offset: Option<usize>) -> Option<Json> {
    let found = match next {
        NextPage::Offset(_) => offset?.into(),
        NextPage::Link(path) if path.eq_ignore_ascii_case("header:link") => {
            next_link(response.at(path)?.as_str()?)?.into()
        }
        NextPage::Link(path) | NextPage::Cursor { path, .. } => response.at(path)?,
    };
    (!found.is_null() && !["", "0", "false"].contains(&text(&found).as_str())).then_some(found)
}

/// The target with the relation `next` in a header field `Link`.
fn next_link(field: &str) -> Option<&str> {
    let is_next = |parameter: &str| {
        let (name, relations) = parameter.split_once('=').unwrap_or_default();
        name.trim().eq_ignore_ascii_case("rel")
            && relations.split([' ', '"', ',']).any(|one| one.eq_ignore_ascii_case("next"))
    };
    let mut links = field.split('<').filter_map(|link| link.split_once('>'));
    links.find(|(_, parameters)| parameters.split(';').any(is_next)).map(|(target, _)| target)
}

/// A link in the response to a request for this path, as a URL or an absolute path.
fn resolved(path: &str, link: &str) -> String {
    match link.split('?').next().unwrap_or_default() {
        "" => format!("{path}{link}"),
        start if start.starts_with("//") => format!("http:{link}"),
        start if start.starts_with('/') || start.contains("://") => link.into(),
        _ => format!("{}/{link}", path.rsplit_once('/').unwrap_or_default().0),
    }
}

#[cfg(test)]
mod tests {
    use super::{next_link, resolved};

    #[test]
    fn the_next_link_is_found_in_each_notation() {
        assert_eq!(
            next_link(r#"</a?p=1>; rel="prev", </a?p=3,4>; REL="last next""#),
            Some("/a?p=3,4")
        );
        assert_eq!(next_link("</next>; rel=next, </b>; rel=last"), Some("/next"));
        assert_eq!(next_link(r#"</next>; rel="prev"; title="next""#), None);
        let links = ["?p=2", "b?p=2", "/c", "http://h/d"].map(|link| resolved("/v1/a", link));
        assert_eq!(links, ["/v1/a?p=2", "/v1/b?p=2", "/c", "http://h/d"]);
    }
}
