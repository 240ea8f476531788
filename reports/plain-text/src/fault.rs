//! Faults in words.
//!
//! The detail that a fault stores is part of trace hashes, so its form is fixed. This module rewords it for people.

use wrack_history::fault::ResolvedFault;

use crate::text;

const DETAIL_CHARS_MAX: usize = 120;
/// So many clients in a row are counted instead of named.
const CLIENTS_MIN: usize = 3;

/// A kind of fault (empty for all), a form of its stored detail, and the same for people.
/// Each row that fits is applied, in this order.
const FORMS: [[&str; 3]; 20] = [
    ["", "{share}% of {kind} messages{rest}", "{share}% of `{kind}` messages{rest}"],
    ["clock-uncertainty", "up to {ns} wrong at {node}, {how}", "{node} off by up to {ns}, {how}"],
    ["disk-full", "{count} bytes fit at {node}", "{count} bytes free at {node}"],
    ["duplicate", "{what} 2 times on {links}", "{what} duplicated on {links}"],
    ["duplicate", "{what} {count} times on {links}", "{what} delivered {count} times on {links}"],
    ["eviction", "{what} forgotten every {rest}", "{what} evicted every {rest}"],
    ["failpoint", "{what} of {ns} at {rest}", "{what} for {ns} at {rest}"],
    [
        "failpoint",
        "{trap} hit {nth} with {share}%",
        "{trap} hit {nth}, {share}% chance at each hit",
    ],
    ["failpoint", "{trap}, from hit 1, {share}%{rest}", "{trap}, {share}%{rest}"],
    ["failpoint", "{trap}, from hit {rest}", "{trap}, starting at hit {rest}"],
    ["graceful-stop", "{term}, and {kill}, for {node}", "{term} to {node}, {kill}"],
    ["grey-link", "{ns} more for {what}, {share}%{rest}", "{what} delayed by {ns}, {share}%{rest}"],
    ["latency", "{ns} more for {what} on {links}", "{what} delayed by {ns} on {links}"],
    ["load-surge", "{load} about one key{rest}", "{load} on one key{rest}"],
    ["partition", "{sides}, but for {node} between them{rest}", "{sides}, bridged by {node}{rest}"],
    ["relay-scale", "1 at work with {share} of jitter on {nodes}", "1 relay, {share} jitter"],
    ["relay-scale", "{n} at work with {share} of jitter on {nodes}", "{n} relays, {share} jitter"],
    ["reorder", "{what} moved by {rest}", "{what} reordered by {rest}"],
    ["replica-lag", "{ns} more for {what} on {links}", "{what} delayed by {ns} on {links}"],
    ["slow-worker", "{ns} more for each piece of work of {node}", "{node} slower by {ns} per task"],
];

/// What a fault did, and where: `19% of requests duplicated on every link`.
pub fn detail(fault: &ResolvedFault) -> String {
    reworded(&fault.kind, &fault.detail)
}

/// The same for the stored detail of a fault of this kind.
pub fn reworded(kind: &str, stored: &str) -> String {
    let forms = FORMS.iter().filter(|[of, ..]| of.is_empty() || *of == kind);
    let words = forms.fold(stored.to_owned(), |words, [_, from, to]| {
        converted(&words, from, to).unwrap_or(words)
    });
    Vec::from_iter(words.split(' ').map(rounded)).join(" ")
}

/// A fault as a noun, with its time: `the partition that isolates n3 (5.000 s to 12.000 s)`.
pub fn in_time(fault: &ResolvedFault) -> String {
    let (kind, span) = (fault.kind.as_str(), span(fault));
    let detail = text::clip(&with_counted_clients(&detail(fault)), DETAIL_CHARS_MAX);
    match kind {
        _ if detail.is_empty() => format!("the {kind} ({span})"),
        "backup" | "crash" | "disk-loss" | "pause" | "power-failure" | "restore" => {
            format!("the {} of {detail} ({span})", kind.replace('-', " "))
        }
        "failpoint" => format!("the failpoint ({detail}; {span})"),
        "partition" => match detail.split_once(" from the others") {
            Some((side, "")) => format!("the partition that isolates {side} ({span})"),
            Some((side, how)) => format!("the partition that isolates {side} ({span}{how})"),
            None if detail.starts_with("ring ") || !detail.contains(" from ") => {
                format!("the partition ({detail}; {span})")
            }
            None => format!("the partition that separates {detail} ({span})"),
        },
        _ => format!("the {kind} fault ({detail}; {span})"),
    }
}

/// When a fault was active.
pub(crate) fn span(fault: &ResolvedFault) -> String {
    match (fault.injected_ns, fault.healed_ns) {
        (None, _) => "never injected".to_owned(),
        (Some(from), None) => format!("at {}", text::moment(from)),
        (Some(from), Some(to)) => text::span(from, to),
    }
}

/// A text of the form `from` in the form `to`.
/// The gaps of a form are filled from its end, each with as little as possible.
fn converted(mut text: &str, mut from: &str, to: &str) -> Option<String> {
    let mut converted = to.to_owned();
    while let Some((head, tail)) = from.rsplit_once('{') {
        let (name, after) = tail.split_once('}')?;
        let before = head.rsplit('}').next()?;
        text = text.strip_suffix(after)?;
        let start = if before == head { before.len() } else { text.rfind(before)? + before.len() };
        converted = converted.replace(&format!("{{{name}}}"), text.get(start..)?);
        (text, from) = (&text[..start], head);
    }
    (text == from).then_some(converted)
}

/// A swarm draws values such as 19.103% and 987.297068ms. Shares near 0 or 100% need all their digits.
fn rounded(word: &str) -> String {
    if let Some((least, most)) = word.split_once("..") {
        return format!("{}..{}", rounded(least), rounded(most));
    }
    let number = word.trim_end_matches(|c: char| !c.is_ascii_digit());
    let decimals = number.split_once('.').map_or(0, |(_, decimals)| decimals.len());
    let unit = &word[number.len()..];
    let is_share = unit.starts_with('%') && decimals > 2;
    let is_duration = ["us", "ms", "s"].contains(&unit.trim_end_matches(',')) && decimals > 3;
    match number.parse::<f64>() {
        Ok(value @ 1.0..10.0) if is_share => format!("{value:.1}{unit}"),
        Ok(value @ 10.0..99.0) if is_share => format!("{value:.0}{unit}"),
        Ok(value @ 1.0..) if is_duration => format!("{value:.1}{unit}"),
        _ => word.to_owned(),
    }
}

/// `n3, client-1, client-2 and client-3` becomes `n3 and 3 clients`.
fn with_counted_clients(detail: &str) -> String {
    let is_client = |word: &&str| word.starts_with("client-");
    let words = Vec::from_iter(detail.split(' '));
    let Some(first) = words.iter().position(is_client) else { return detail.to_owned() };
    let listed = words[first..].iter().take_while(|word| is_client(word) || **word == "and");
    let listed = Vec::from_iter(listed.copied());
    let length = listed.iter().rposition(is_client).map_or(1, |last| last + 1);
    let count = listed.iter().copied().filter(is_client).count();
    let (mut before, mut own) = (words[..first].to_vec(), words[first..][..length].join(" "));
    if count >= CLIENTS_MIN {
        let comma = if own.ends_with(',') { "," } else { "" };
        let name = before.last().and_then(|last| last.strip_suffix(','));
        if let Some(name) = name.filter(|_| own.contains(" and ")) {
            before.splice(first - 1.., [name, "and"]);
        }
        own = format!("{count} clients{comma}");
    }
    let after = with_counted_clients(&words[first + length..].join(" "));
    [before.join(" "), own, after].join(" ").trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_details_are_reworded() {
        let check = |kind, stored, expected: &str| assert_eq!(reworded(kind, stored), expected);
        check(
            "duplicate",
            "19.103% of hand messages 2 times on every link",
            "19% of `hand` messages duplicated on every link",
        );
        check(
            "duplicate",
            "99.999% of messages between nodes 3 times on every link",
            "99.999% of messages between nodes delivered 3 times on every link",
        );
        check(
            "failpoint",
            "crash of 1s at sent on n1, from hit 1 with 5%",
            "crash for 1s at sent on n1, 5% chance at each hit",
        );
        check(
            "failpoint",
            "pause of 1s at sent on n1, from hit 12, along with n2",
            "pause for 1s at sent on n1, starting at hit 12, along with n2",
        );
        check("partition", "on and off every 987.297068ms", "on and off every 987.3ms");
        check("slow-disk", "syncs 115.985415ms..1.50916845s slower", "syncs 116.0ms..1.5s slower");
        check("relay-scale", "4 at work with 50% of jitter on a and b", "4 relays, 50% jitter");
        check("relay-scale", "it was due after the heal", "it was due after the heal");
    }

    #[test]
    fn many_clients_are_counted() {
        let check = |detail, expected: &str| assert_eq!(with_counted_clients(detail), expected);
        check("n3 and client-3 from the others", "n3 and client-3 from the others");
        check(
            "n1, client-1, client-2, client-3 and reader from n2, client-4, client-5 and client-6",
            "n1, 3 clients and reader from n2 and 3 clients",
        );
    }
}
