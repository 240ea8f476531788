//! Turns the names of services and spans into names of parts and endpoints. A span's name can contain a URL with ids, or a
//! statement with values, so only the words that describe the operation remain.

use std::collections::BTreeSet;

const METHODS: [&str; 7] = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];
/// A scenario treats everything below this key as a secret.
const SECRET: &str = "secret";
const NAME_BYTES_MAX: usize = 48;

/// The lower-case words of a text, also of one in camel case.
pub fn words(text: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut follows_lower_case = false;
    for letter in text.chars() {
        if letter.is_ascii_uppercase() && follows_lower_case {
            spaced.push(' ');
        }
        follows_lower_case = letter.is_ascii_lowercase();
        spaced.push(if letter.is_ascii_alphanumeric() { letter.to_ascii_lowercase() } else { ' ' });
    }
    spaced.split_whitespace().map(String::from).collect()
}

/// A valid name for a part. It never ends like `api-1`, which is the name of a node.
pub fn service(name: &str) -> String {
    let mut plain = String::new();
    for word in words(name) {
        let is_number = word.starts_with(|first: char| first.is_ascii_digit());
        plain += match (plain.is_empty(), is_number) {
            (true, true) => "service_",
            (true, false) => "",
            (false, true) => "_",
            (false, false) => "-",
        };
        plain += &word;
    }
    match plain.as_str() {
        "" => "unnamed".into(),
        // The replicas of `client` would have the names of Wrack's clients.
        "client" | SECRET => format!("{plain}-service"),
        _ => plain.replace(wrack_history::run::FINAL_READER, "final_reader"),
    }
}

/// `route` is the path's template, and `path` the path or the URL, if the span has them.
pub fn endpoint(span_name: &str, route: Option<&str>, path: Option<&str>) -> String {
    let mut tokens =
        span_name.split_whitespace().skip_while(|token| token.eq_ignore_ascii_case("HTTP"));
    let first = tokens.next().unwrap_or_default();
    let method =
        METHODS.iter().find(|method| first.trim_end_matches(':').eq_ignore_ascii_case(method));
    let target =
        if method.is_some() { route.or(tokens.next()).or(path).unwrap_or_default() } else { first };
    let target = target.split(['?', '#']).next().unwrap_or_default();
    let path = match target.split_once("://") {
        Some((_, address)) => address.find('/').map_or("", |start| &address[start..]),
        None => target,
    };
    let mut segments = path.split('/').filter(|segment| !segment.is_empty()).peekable();
    let is_rpc = method.is_none()
        && path.matches('/').count() <= 2
        && segments.peek().is_some_and(|first| first.contains('.') && !first.contains('@'));
    let kept = if route == Some(path) {
        // `/users/{id}` must not be named like `/users`.
        let placeholder = path.rsplit('/').next().filter(|last| last.starts_with(['{', ':', '<']));
        let placeholder = placeholder.and_then(|it| {
            it.split(|letter: char| !letter.is_ascii_alphabetic()).rfind(|word| !word.is_empty())
        });
        let plain = segments.filter(|segment| is_plain(segment));
        plain.chain(placeholder.into_iter().flat_map(|name| ["by", name])).collect()
    } else if is_rpc {
        // `shop.Cart/AddItem` and `CartController.add` end with the method.
        Vec::from_iter(path.rsplit(['/', '.']).next().filter(|last| is_plain(last)))
    } else {
        // Without a template, any later segment could be a user's name.
        let first = segments.find(|segment| !is_prefix(segment));
        Vec::from_iter(first.and_then(|first| first.rsplit("::").next()).filter(|it| is_plain(it)))
    };
    let mut name = words(&format!("{} {}", method.unwrap_or(&""), kept.join(" "))).join("-");
    name.truncate(NAME_BYTES_MAX);
    // `read` is the function of the final readers.
    if name.is_empty() || name == "read" || name == SECRET {
        return "request".into();
    }
    name
}

/// Whether it has only words: no id, address or placeholder.
fn is_plain(segment: &str) -> bool {
    segment.chars().all(|letter| letter.is_ascii_alphabetic() || "-_".contains(letter))
}

/// `api` or a version such as `v2`.
fn is_prefix(segment: &str) -> bool {
    segment == "api" || segment.strip_prefix('v').is_some_and(|rest| rest.parse::<u8>().is_ok())
}

/// The name, with a number if it is taken. It is taken afterwards.
pub fn unique(name: &str, taken: &mut BTreeSet<String>) -> String {
    let mut candidates = [name.to_owned()].into_iter().chain((2..).map(|n| format!("{name}_{n}")));
    candidates.find(|candidate| taken.insert(candidate.clone())).expect("numbers do not run out")
}

#[cfg(test)]
mod tests {
    use super::{endpoint, service};

    #[test]
    fn an_endpoint_has_no_ids_or_values() {
        for (span, expected) in [
            ("HTTP GET /dispatch", "get-dispatch"),
            ("GET /api/v2/users/alice/orders/17?token=abc", "get-users"),
            ("POST https://bob:pw@example.com/carts/9f3a", "post-carts"),
            ("GET /alice@example.com", "get"),
            ("/shop.CartService/AddItem", "add-item"),
            ("Driver::findNearest", "find-nearest"),
            ("SELECT * FROM users WHERE name = 'alice'", "select"),
            ("alice@example.com", "request"),
            ("", "request"),
        ] {
            assert_eq!(endpoint(span, None, None), expected);
        }
        let route = "/users/{id}/orders";
        assert_eq!(endpoint("GET /users/{id}/orders", Some(route), None), "get-users-orders");
        assert_eq!(endpoint("GET", Some("/users/{id}"), Some("/users/alice")), "get-users-by-id");
        assert_eq!(endpoint("get", None, Some("/users/alice")), "get-users");
    }

    #[test]
    fn a_service_is_not_named_like_a_node_or_a_client() {
        let names = ["api-1", "client-3", "3scale", "Cart Service\"", "日本"].map(service);
        assert_eq!(names, ["api_1", "client_3", "service_3scale", "cart-service", "unnamed"]);
    }
}
