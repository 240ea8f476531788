//! Finds the passwords in command lines whose options do not name them: `mysql -pSECRET`, `curl -u user:SECRET`.
//!
//! The words of a command can also be a list of strings, as in a compose file or in Python's error messages.

use crate::Span;
use crate::assignments::{quote_at, quoted_size, word_size};
use crate::formats::ends_of;
use crate::names::is_secret_header;
use crate::values::{is_digits, looks_generated};

/// What follows an option.
#[derive(Clone, Copy)]
enum Argument {
    Password,
    /// A password that only counts without a space before it.
    AttachedPassword,
    /// `user:password`
    Account,
    /// `Name: value`
    Header,
}

/// Each option, with the beginnings of the names of the programs that give it this meaning.
const OPTIONS: [(&str, &str, Argument); 11] = [
    ("-p", "mariadb mysql", Argument::AttachedPassword),
    ("-p", "cqlsh cypher-shell login mongo rabbitmqadmin sshpass", Argument::Password),
    ("-a", "keydb-cli redis-benchmark redis-cli valkey-cli", Argument::Password),
    ("-P", "mosquitto_ sqlcmd", Argument::Password),
    ("-w", "ldap", Argument::Password),
    ("-u", "curl", Argument::Account),
    ("-U", "curl", Argument::Account),
    ("--user", "curl etcdctl", Argument::Account),
    ("--proxy-user", "curl", Argument::Account),
    ("-H", "curl grpcurl", Argument::Header),
    ("--header", "curl wget", Argument::Header),
];
/// A program is at most this far before its option.
const COMMAND_BYTES_MAX: usize = 400;
/// After `-p` of any other program, a shorter word is more likely the rest of an option.
const ATTACHED_BYTES_MIN: usize = 8;

pub(crate) fn find(text: &str) -> Vec<Span> {
    let mut spans = Vec::from_iter(rabbitmq_passwords(text));
    for (at, _) in text.match_indices('-') {
        if text[..at].ends_with([' ', '\t', '"', '\'']) {
            spans.extend(secret_of_option(text, at));
        }
    }
    spans.retain(|span| !span.is_empty());
    spans
}

fn secret_of_option(text: &str, at: usize) -> Option<Span> {
    let mut options = OPTIONS.iter().filter(|(option, ..)| text[at..].starts_with(option));
    let Some((option, _, argument)) = options.find(|(_, programs, _)| runs(&text[..at], programs))
    else {
        return text[at..].starts_with("-p").then(|| generated_password(text, at + 2)).flatten();
    };
    let end = at + option.len();
    let start = end + separator_size(&text[end..]);
    let span = word_at(text, start);
    let word = &text[span.clone()];
    let after_colon = || Some(span.end - word.split_once(':')?.1.trim_start().len()..span.end);
    match argument {
        Argument::AttachedPassword => (start == end).then_some(span),
        // In `sshpass -p secret ssh -p 22`, the second one is a port.
        Argument::Password if word.starts_with('-') || word.len() <= 5 && is_digits(word) => None,
        Argument::Password => Some(span),
        Argument::Account => after_colon(),
        Argument::Header => {
            let (name, value) = word.split_once(':')?;
            after_colon().filter(|_| is_secret_header(name, value.trim()))
        }
    }
}

/// Whether the command at the end of a text has one of these programs.
fn runs(before: &str, programs: &str) -> bool {
    let near = &before[before.ceil_char_boundary(before.len().saturating_sub(COMMAND_BYTES_MAX))..];
    let command = [" | ", " && ", " || ", "; "].iter().fold(near, |command, separator| {
        command.rsplit_once(separator).map_or(command, |(_, last)| last)
    });
    let mut words = command.split(|c: char| !c.is_alphanumeric() && !"_-".contains(c));
    words.any(|word| programs.split(' ').any(|program| word.starts_with(program)))
}

/// The size of what stands between an option and its argument: spaces, `=`, or the comma of a list.
fn separator_size(after: &str) -> usize {
    let in_list = quote_at(after).and_then(|quote| after[quote.len()..].strip_prefix(','));
    let rest = in_list.or(after.strip_prefix('=')).unwrap_or(after);
    after.len() - rest.trim_start_matches([' ', '\t']).len()
}

/// The word that begins here, without its quotes.
fn word_at(text: &str, start: usize) -> Span {
    let Some(quote) = quote_at(&text[start..]) else {
        let word = &text[start..start + word_size(&text[start..])];
        return start..start + word.find("',").unwrap_or(word.len());
    };
    let start = start + quote.len();
    // This quote closes the string that contains the command.
    if text[start..].starts_with([',', ']', '}', ' ', '\n']) {
        return start..start;
    }
    start..start + quoted_size(&text[start..], quote)
}

/// `-pS3cretWord`, but not `-p8080:80` or `-parallel=4`.
fn generated_password(text: &str, start: usize) -> Option<Span> {
    let span = word_at(text, start);
    let word = &text[span.clone()];
    let is_option = word.contains(['=', ':', '/']) || !word.contains(char::is_uppercase);
    (word.len() >= ATTACHED_BYTES_MIN && looks_generated(word) && !is_option).then_some(span)
}

/// `rabbitmqctl add_user NAME PASSWORD`
fn rabbitmq_passwords(text: &str) -> impl Iterator<Item = Span> {
    let ends = ends_of(text, "ctl add_user ").chain(ends_of(text, "ctl change_password "));
    ends.filter_map(move |end| Some(word_at(text, end + text[end..].find(' ')? + 1)))
}
