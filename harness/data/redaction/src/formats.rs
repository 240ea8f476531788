//! Finds the secrets that their format gives away.

use crate::assignments::quoted_size;
use crate::values::looks_generated;
use crate::{Span, commands};

/// The beginning of a JSON Web Token, and of any other object of JSON in Base64.
const JWT: &str = "eyJ";
/// How the keys of AWS, Google, GitHub, GitLab, Stripe and Slack begin.
const PREFIXES: [&str; 10] = [
    JWT,
    "AKIA",
    "AIza",
    "ghp_",
    "github_pat_",
    "glpat-",
    "sk_live_",
    "sk_test_",
    "whsec_",
    "xoxb-",
];
const WEBHOOKS: [&str; 2] = ["hooks.slack.com/services/", "discord.com/api/webhooks/"];
const KEY_BYTES_MIN: usize = 14;

pub(crate) fn find(text: &str) -> Vec<Span> {
    let mut spans = Vec::from_iter(url_passwords(text));
    spans.extend(url_tokens(text));
    spans.extend(webhooks(text));
    spans.extend(commands::find(text));
    spans.extend(driver_passwords(text));
    spans.extend(mysql_passwords(text));
    spans.extend(private_keys(text));
    spans.extend(PREFIXES.iter().flat_map(|prefix| prefixed_keys(text, prefix)));
    spans
}

/// The passwords of the URLs in a text.
pub fn url_passwords(text: &str) -> impl Iterator<Item = Span> {
    ends_of(text, "://").chain(ends_of(text, r":\/\/")).filter_map(|start| {
        let ends = |c: char| c.is_whitespace() || "/?#\"'".contains(c);
        let (user, _) = text[start..].split(ends).next()?.rsplit_once('@')?;
        let (name, password) = user.split_once(':')?;
        (!password.is_empty()).then(|| start + name.len() + 1..start + user.len())
    })
}

/// A token in the place of a URL's user, as Git hosts and Sentry have it.
fn url_tokens(text: &str) -> impl Iterator<Item = Span> {
    ends_of(text, "://").filter_map(|start| {
        let is_outside = |c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c);
        let user = text[start..].split(is_outside).next()?;
        let end = start + user.len();
        let is_token = user.len() >= KEY_BYTES_MIN && looks_generated(user);
        (is_token && text[end..].starts_with('@')).then_some(start..end)
    })
}

/// Anybody who knows the path of a webhook can post to it.
fn webhooks(text: &str) -> impl Iterator<Item = Span> {
    let starts = WEBHOOKS.iter().flat_map(move |prefix| ends_of(text, prefix));
    starts.filter_map(|start| {
        let is_outside = |c: char| !c.is_ascii_alphanumeric() && !"_-/".contains(c);
        let path = text[start..].split(is_outside).next()?;
        (!path.is_empty()).then(|| start..start + path.len())
    })
}

/// `user:password@tcp(host)` of Go's driver for MySQL, and `thin:user/password@host` of Oracle's.
fn driver_passwords(text: &str) -> impl Iterator<Item = Span> {
    const OF_GO: &str = "@tcp(";
    let is_outside = |c: char| c.is_whitespace() || c == '"';
    let of_go = ends_of(text, OF_GO).filter_map(move |end| {
        let end = end - OF_GO.len();
        let (_, password) = text[..end].rsplit(is_outside).next()?.split_once(':')?;
        Some(end - password.len()..end)
    });
    let of_oracle = ends_of(text, "oracle:thin:").filter_map(move |start| {
        let (user, _) = text[start..].split(is_outside).next()?.rsplit_once('@')?;
        Some(start + user.find('/')? + 1..start + user.len())
    });
    of_go.chain(of_oracle).filter(|span| !span.is_empty())
}

/// `IDENTIFIED BY 'password'`, also with a plugin between the two words.
fn mysql_passwords(text: &str) -> impl Iterator<Item = Span> {
    ends_of(text, "IDENTIFIED ").chain(ends_of(text, "identified ")).filter_map(|at| {
        let (clause, inside) = text[at..].split_once('\'')?;
        let clause = clause.to_ascii_lowercase();
        let start = text.len() - inside.len();
        (clause == "by " || clause.starts_with("with ") && clause.ends_with(" by "))
            .then(|| start..start + quoted_size(inside, "'"))
    })
}

/// The bodies of private keys. Source: RFC 7468.
fn private_keys(text: &str) -> impl Iterator<Item = Span> {
    ends_of(text, "-----BEGIN ").filter_map(|at| {
        let (label, rest) = text[at..].split_once("-----")?;
        let body = rest.split(['-', '"']).next()?.trim_end_matches('\\');
        let start = text.len() - rest.len();
        (label.ends_with("PRIVATE KEY") && !body.is_empty()).then(|| start..start + body.len())
    })
}

fn prefixed_keys(text: &str, prefix: &str) -> impl Iterator<Item = Span> {
    ends_of(text, prefix).filter_map(move |end| {
        let start = end - prefix.len();
        let is_outside = |c: char| !c.is_ascii_alphanumeric() && !"_-.".contains(c);
        let key = text[start..].split(is_outside).next()?.trim_end_matches('.');
        let is_key = match prefix {
            JWT => key.contains('.'),
            _ => !text[..start].ends_with(char::is_alphanumeric),
        };
        (is_key && key.len() >= KEY_BYTES_MIN).then(|| start..start + key.len())
    })
}

/// Where each occurrence of a mark ends. Few texts have one, and `contains` is the faster search.
pub(crate) fn ends_of(text: &str, mark: &str) -> impl Iterator<Item = usize> {
    let found = text.contains(mark).then(|| text.match_indices(mark));
    found.into_iter().flatten().map(|(at, mark)| at + mark.len())
}
