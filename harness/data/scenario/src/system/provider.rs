//! Members that others call by HTTP: those of the application, and providers, which stand in for outside services.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::FaultKind;

use super::{CONNECTION_RESET, DNS_FAILURE, EXTERNAL_API, HTTP_FAILURE, Kind, System};
use crate::fault_support::can_be_redefined;

/// A server of Wrack in the place of an outside API.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Provider {
    /// The host name of that API.
    pub host: String,
    pub port: u16,
    /// The bodies of its answers, by [patterns](matches()) of requests.
    pub answers: BTreeMap<String, String>,
    pub has_tls: bool,
    /// Where calls have their idempotency key; in one of the usual header fields if absent.
    pub idempotency_key: Option<KeyPlace>,
}

/// A part of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyPlace {
    /// The header field with this name.
    Header(String),
    /// This parameter of the query.
    Query(String),
    /// The value at this path in JSON, or this field of a form.
    Body(String),
}

/// Whether a request fits a pattern: a method, a path, or both. `*` stands for any text, and the empty pattern for any request.
pub fn matches(pattern: &str, method: &str, path: &str) -> bool {
    let fits = |word: &str| {
        if word.starts_with(['/', '*']) { is_like(word, path) } else { word == method }
    };
    pattern.split_whitespace().all(fits)
}

fn is_like(pattern: &str, text: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == text };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let between = text.strip_prefix(first).and_then(|text| text.strip_suffix(last));
    let skip = |text, part| Some(str::split_once(text, part)?.1);
    between.and_then(|text| middle.split('*').try_fold(text, skip)).is_some()
}

/// The faults that need a link between two hosts.
const OF_LINKS: [FaultKind; 8] = [
    FaultKind::Bandwidth,
    FaultKind::Duplicate,
    FaultKind::GreyLink,
    FaultKind::Latency,
    FaultKind::Loss,
    FaultKind::Offline,
    FaultKind::Partition,
    FaultKind::Reorder,
];

impl System {
    pub fn tls_providers(&self) -> impl Iterator<Item = &Provider> {
        self.kinds.iter().flat_map(|kind| &kind.provider).filter(|provider| provider.has_tls)
    }

    /// The members that those of another kind call by HTTP, as far as the description shows it.
    pub fn called_by_http(&self) -> Vec<usize> {
        let is_called = |kind: &&Kind| {
            let hosts = [kind.name.to_string(), format!("{{{}}}", kind.name)];
            let hosts = hosts.iter().chain(&kind.start.aliases);
            let urls = Vec::from_iter(hosts.map(|host| format!("http://{host}")));
            let names_it = |other: &Kind| {
                let texts = other.environment.values().chain(other.files.values());
                texts.chain([&other.command]).any(|text| urls.iter().any(|url| text.contains(url)))
            };
            let is_behind = !self.client.to.contains(&kind.members.start);
            kind.provider.is_some()
                || (is_behind && kind.ready.as_ref().is_some_and(|url| url.starts_with("http://")))
                || self.kinds.iter().any(|other| other.name != kind.name && names_it(other))
        };
        self.kinds.iter().filter(is_called).flat_map(|kind| kind.members.clone()).collect()
    }

    /// Whether a drawn fault of this kind can act, unless it is one that each system can have.
    pub fn can_draw(&self, fault: &str) -> bool {
        match fault {
            _ if can_be_redefined(fault) && self.faults.contains_key(fault) => false,
            EXTERNAL_API | HTTP_FAILURE => !self.called_by_http().is_empty(),
            CONNECTION_RESET => {
                (self.nodes.len() > 1 || self.has_tests_as_only_peer()) && self.programs.is_none()
            }
            DNS_FAILURE => self.kinds.len() > 1,
            _ if self.has_only_tests() => {
                let needs_link = OF_LINKS.iter().any(|kind| kind.name() == fault);
                let needs_clients =
                    [FaultKind::IdlePeriod.name(), FaultKind::LoadSurge.name()].contains(&fault);
                let reaches_tests = self.has_tests_as_only_peer()
                    && [FaultKind::Latency.name(), FaultKind::Partition.name()].contains(&fault);
                !needs_clients && (!needs_link || self.nodes.len() > 1 || reaches_tests)
            }
            _ => true,
        }
    }

    /// Whether the only link is the one from the tests to a single member. Network faults then act on that link. With more
    /// members, they spare the tests, which may rely on reaching both sides of a partition.
    pub fn has_tests_as_only_peer(&self) -> bool {
        self.has_only_tests() && self.nodes.len() == 1
    }
}

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn a_pattern_has_a_method_a_path_or_both() {
        let fits = |pattern: &&str| matches(pattern, "POST", "/orders/17/pay");
        let fitting =
            ["", "POST", "*", "/orders/*", "POST /*/1*/pay", "* */pay", "/orders/17/pay*"];
        assert!(fitting.iter().all(fits));
        assert!(!["GET", "/orders", "GET /*", "/*/7/*", "/orders/17*7/pay"].iter().any(fits));
    }
}
