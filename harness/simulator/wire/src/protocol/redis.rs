//! RESP, the protocol of Redis. Answers look as in `redis-cli`.

use super::{Protocol, Reading, line, text};

pub(super) const PROTOCOL: Protocol = Protocol { request, answer };

/// The first command, and then those that follow it in a pipeline.
fn request(bytes: &[u8]) -> Option<Reading> {
    let (head, rest) = line(bytes)?;
    let count: usize = head.strip_prefix('*')?.parse().ok()?;
    let mut words = values(rest);
    let is_name = |name: &String| name.starts_with(|c: char| c.is_ascii_alphabetic());
    if !rest.starts_with(b"$") || !words.first().is_some_and(is_name) {
        return None;
    }
    let later = words.split_off(count.clamp(1, words.len()));
    Some(Reading::new(words.join(" ")).with(later.join(" ")))
}

fn answer(bytes: &[u8]) -> Option<Reading> {
    let (head, rest) = line(bytes)?;
    let (mark, content) = head.split_at_checked(1)?;
    let is_number = content.parse::<i64>().is_ok();
    let label = match mark {
        "+" | "-" => return Some(Reading::new(content).with(values(rest).join(" "))),
        "$" | "*" if content == "-1" => "(nil)".into(),
        "_" if content.is_empty() => "(nil)".into(),
        ":" if is_number => format!("(integer) {content}"),
        "$" | "=" if is_number => format!("\"{}\"", values(bytes).first()?),
        "*" | "%" | "~" | ">" if is_number => {
            return replicated(bytes).or_else(|| Some(Reading::new(list(&values(rest)))));
        }
        _ => return None,
    };
    Some(Reading::new(label))
}

/// Removes the lines that give the length of a list or a text.
pub(super) fn without_lengths(text: &str) -> String {
    let is_length =
        |line: &str| line.strip_prefix(['*', '$']).is_some_and(|it| it.parse::<u32>().is_ok());
    Vec::from_iter(text.split("\r\n").filter(|line| !is_length(line))).join(" ")
}

fn list(values: &[String]) -> String {
    format!("[{}]", values.join(" "))
}

/// A primary sends commands to the replicas that have connected to it.
fn replicated(bytes: &[u8]) -> Option<Reading> {
    let name = values(bytes).into_iter().next()?;
    request(bytes).filter(|_| name.len() > 2 && name.bytes().all(|it| it.is_ascii_uppercase()))
}

/// All values, without the lists that contain them. The last one may be cut.
fn values(mut bytes: &[u8]) -> Vec<String> {
    let mut values = Vec::new();
    while let Some((head, rest)) = line(bytes)
        && let Some((mark, content)) = head.split_at_checked(1)
    {
        bytes = rest;
        match (mark, content.parse::<usize>()) {
            ("$" | "=", Ok(size)) => {
                values.push(text(&rest[..size.min(rest.len())]));
                bytes = rest.get(size.saturating_add(2)..).unwrap_or_default();
            }
            ("*" | "%" | "~" | ">", Ok(_)) => {}
            ("$" | "*" | "_", _) => values.push("(nil)".into()),
            _ => values.push(content.into()),
        }
    }
    values
}
