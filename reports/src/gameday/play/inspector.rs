//! What somebody can look up about the system: its map, logs, settings, changes, and the value of a key.

use askama::Template;
use wrack_history::NodeIndex;
use wrack_history::cluster::{Content, Reading, Replica};
use wrack_history::monitoring::Observation;
use wrack_history::sort::OrderBy;
use wrack_scenario::Change;

use super::clock;
use crate::gameday::logs::{self, Level};
use crate::gameday::system::{Sight, SystemMap};
use crate::text;

const LINES_MAX: usize = 150;
/// A search formats each line, so it stops after this many.
const SEARCHED_MAX: usize = 40_000;
const REQUESTS_OF_KEY_MAX: usize = 12;
const KEYS_NAMED_MAX: usize = 8;

/// Rows with a time, a source and a text.
#[derive(Template)]
#[template(path = "play-table.html")]
struct Table {
    title: String,
    rows: Vec<Row>,
    note: String,
}

struct Row {
    class: &'static str,
    cells: [String; 3],
}

/// The lines to show of a log.
pub struct LogQuery<'a> {
    /// One node, or the index after the servers for the requests of the clients; `None` for all servers.
    pub node: Option<NodeIndex>,
    /// Only earlier lines are shown.
    pub until_ns: u64,
    /// The lowest level that is shown.
    pub level: Level,
    /// Words that each line must contain.
    pub search: &'a str,
}

/// A setting, with its value and its meaning.
pub struct SettingRow {
    /// Its dotted key.
    pub key: String,
    pub value: String,
    /// One sentence about it.
    pub doc: String,
}

/// The service map just before this time.
pub fn map(
    observation: &Observation,
    until_ns: u64,
    sight: Sight,
    selected: Option<NodeIndex>,
) -> String {
    SystemMap::new(observation, until_ns, sight, selected).to_string()
}

/// The latest lines of a log, the latest first.
pub fn log(observation: &Observation, query: &LogQuery<'_>) -> String {
    let entries: Box<dyn Iterator<Item = logs::Entry<'_>>> =
        if query.node == Some(logs::clients(observation)) {
            Box::new(logs::of_clients(observation, query.until_ns))
        } else {
            Box::new(logs::of_servers(observation, query.until_ns))
        };
    let selected = entries.filter(|entry| {
        entry.level >= query.level && query.node.is_none_or(|node| node == entry.node)
    });
    let search = query.search.to_lowercase();
    let mut rows = Vec::new();
    let mut note = String::new();
    for (searched, entry) in selected.enumerate() {
        if rows.len() == LINES_MAX || searched == SEARCHED_MAX {
            note = format!(
                "Lines up to {} are not shown. Set “Before” to read them.",
                text::moment(entry.ns)
            );
            break;
        }
        let line = entry.text(observation);
        if has_words(&line, &search) {
            rows.push(Row {
                class: entry.level.class(),
                cells: [text::moment(entry.ns), logs::name(observation, entry.node), line],
            });
        }
    }
    if rows.is_empty() && note.is_empty() {
        note = "No line matches. Choose another level, or search for something else.".into();
    }
    Table { title: String::new(), rows, note }.to_string()
}

/// A word that ends in a digit must not go on with one, so that `k1` does not find `k12`.
fn has_words(line: &str, search: &str) -> bool {
    let line = line.to_lowercase();
    let goes_on = |end: usize| line[end..].starts_with(|next: char| next.is_ascii_digit());
    search.split_whitespace().all(|word| {
        let is_numbered = word.ends_with(|last: char| last.is_ascii_digit());
        line.match_indices(word).any(|(start, _)| !is_numbered || !goes_on(start + word.len()))
    })
}

/// The deploys and other changes before this time. `node` selects those of one node and of the whole system.
pub fn changes(
    observation: &Observation,
    of_story: &[Change],
    node: Option<&str>,
    until_ns: u64,
) -> String {
    let mut all = crate::gameday::changes::until(observation, of_story, until_ns);
    all.retain(|change| node.is_none() || change.node.is_none() || change.node.as_deref() == node);
    let row = |change: Change| {
        let place = change.node.map_or("system".into(), |name| text::label(&name));
        Row { class: "info", cells: [clock(change.at_ns), place, change.text] }
    };
    let rows = Vec::from_iter(all.into_iter().take(LINES_MAX).map(row));
    let note = if rows.is_empty() { "No deploy or other change was recorded." } else { "" };
    Table { title: String::new(), rows, note: note.into() }.to_string()
}

pub fn settings(title: &str, all: Vec<SettingRow>) -> String {
    let row = |setting: SettingRow| Row {
        class: "info",
        cells: [setting.key, setting.value, setting.doc],
    };
    let rows = Vec::from_iter(all.into_iter().map(row));
    let note = if rows.is_empty() { "There are no settings." } else { "" };
    Table { title: title.into(), rows, note: note.into() }.to_string()
}

/// What the replicas hold under a key just before this time, and the latest requests for it.
pub fn query(observation: &Observation, key: &str, replicas: &[Replica], until_ns: u64) -> String {
    let run = &observation.run;
    let ended = || run.history.operations.iter().filter(|request| request.complete.ns < until_ns);
    let mut requests = Vec::from_iter(ended().filter(|request| request.key == key));
    if requests.is_empty() {
        let keys = std::collections::BTreeSet::from_iter(
            ended().map(|request| (request.key.len(), &request.key)),
        );
        let keys =
            text::first_few(keys.into_iter().map(|(_, key)| text::label(key)), KEYS_NAMED_MAX);
        let problem = if key.is_empty() { "Enter a key." } else { "No request has used this key." };
        let note = format!("{problem} Clients have used {}.", text::list(&keys));
        return Table { title: String::new(), rows: Vec::new(), note }.to_string();
    }
    let held = |replica: &Replica| {
        let (ns, reading) = replica.readings.iter().rfind(|(ns, _)| *ns < until_ns)?;
        let cells = [
            format!("since {}", text::moment(*ns)),
            text::node(run, replica.node),
            described(reading),
        ];
        Some(Row { class: "info", cells })
    };
    let values = Table {
        title: format!("{} at each node", text::label(key)),
        rows: replicas.iter().filter_map(held).collect(),
        note: "A node is listed once it has reported or returned a whole value of this key.".into(),
    };
    requests.order_by(|request| std::cmp::Reverse(request.complete.index));
    let (reads, writes): (Vec<_>, Vec<_>) =
        requests.into_iter().partition(|request| run.functions.only_reads(request));
    let mut html = values.to_string();
    for (title, requests) in [("Latest writes", writes), ("Latest reads", reads)] {
        let row = |request: &wrack_history::Operation| Row {
            class: "info",
            cells: [
                text::moment(request.complete.ns),
                "clients".into(),
                logs::request_line(request, observation),
            ],
        };
        let rows = requests.into_iter().take(REQUESTS_OF_KEY_MAX / 2).map(row).collect();
        html += &Table { title: title.into(), rows, note: String::new() }.to_string();
    }
    html
}

fn described(reading: &Reading) -> String {
    let value = |content: &Content| match content {
        Content::Whole(value) => value.to_string(),
        Content::Long { length, last } => format!("{length} items, the last of which is {last}"),
        Content::Digest { digest } => format!("a value with the checksum {:08x}", *digest as u32),
    };
    match reading {
        Reading::Held(content) => format!("holds {}", value(content)),
        Reading::Inferred(content) => {
            format!("holds {}, judging by its position in the log", value(content))
        }
        Reading::Seen(content) => {
            format!("last showed {}; its value may have changed since", value(content))
        }
        Reading::OutOfOrder(content) => format!("applied {} after a newer write", value(content)),
        Reading::Unknown => "applied a change, but does not report the whole value".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::has_words;

    #[test]
    fn a_search_needs_all_its_words_and_does_not_extend_a_number() {
        assert!(has_words("Read of k1 returned 7", "k1 read"));
        assert!(has_words("k12 and k1", "k1"));
        assert!(!has_words("read of k12", "k1"));
        assert!(!has_words("read of k1", "k1 write"));
        assert!(has_words("anything", ""));
    }
}
