//! Tells ordinary values from those that can be secrets.

const SEARCHABLE_CHARS_MIN: usize = 4;
const WORD_BYTES_MAX: usize = 11;
/// The digits of the largest `u64`.
const NUMBER_BYTES_MAX: usize = 20;
const LONG_BYTES_MIN: usize = 16;
const CONSTANTS: &str = "true false yes no on off null nil none undefined";

/// Whether a secret is long enough not to appear in other texts by chance.
pub fn is_searchable(secret: &str) -> bool {
    secret.trim().chars().count() >= SEARCHABLE_CHARS_MIN
}

/// Whether a value is a short number or word in lower case, which has other meanings: `postgres`.
pub fn is_word(value: &str) -> bool {
    value.len() <= WORD_BYTES_MAX
        && (is_digits(value) || value.bytes().all(|byte| byte.is_ascii_lowercase()))
}

/// Whether a value is a number, or short and made of words and numbers: `34`, `Expired`, `n1-7`.
pub fn is_ordinary(value: &str) -> bool {
    let mut parts = value.split(|c: char| !c.is_alphanumeric());
    if value.len() <= WORD_BYTES_MAX {
        return parts.all(|part| part.len() <= 3 || is_number(part) || is_word_in_any_case(part));
    }
    value.len() <= NUMBER_BYTES_MAX && parts.all(is_number)
}

/// The part of a value from an environment file that is long enough to be a secret, whatever its name.
///
/// Paths, options and addresses are what a reader needs to understand a failure, so they stay.
pub(crate) fn long_part(value: &str) -> Option<&str> {
    let has_upper_case = value.contains(char::is_uppercase);
    let part = match value.split_once("://") {
        Some((scheme, rest)) => {
            let (_, path) = rest.split_once('/')?;
            let has_token = path.split(['/', '?', '&', '=']).any(looks_generated);
            let may_be_secret = scheme == "https" || has_token && !path.contains('.');
            if !may_be_secret {
                return None;
            }
            path
        }
        None if value.starts_with('-') || value.starts_with("./") => return None,
        None if value.starts_with('/') && (value.contains('.') || !has_upper_case) => return None,
        None if is_address(value) => return None,
        None => value,
    };
    (part.len() >= LONG_BYTES_MIN).then_some(part)
}

/// `kafka-1:9092,kafka-2:9092`, `shop.settings.test`
fn is_address(value: &str) -> bool {
    let is_name = |name: &str| {
        name.len() < LONG_BYTES_MIN
            && name.bytes().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit())
    };
    value.contains(['.', ':']) && value.split(['.', ':', ',', '-', '_', '/', '=', '@']).all(is_name)
}

/// Like [`is_word`], also for `Order` and `ORDER`.
pub(crate) fn is_word_in_any_case(value: &str) -> bool {
    let has_one_case =
        !value.contains(char::is_lowercase) || !value.chars().skip(1).any(char::is_uppercase);
    has_one_case && is_word(&value.to_ascii_lowercase())
}

/// Whether a value is a setting or a placeholder, whatever its name: `null`, `0`, `$1`, `{token}`.
pub(crate) fn is_constant(value: &str) -> bool {
    let number = value.trim_start_matches(['$', '?']);
    let name = value.strip_prefix('{').and_then(|rest| rest.strip_suffix('}'));
    number.len() <= 2 && is_digits(number)
        || name.is_some_and(is_word)
        || CONSTANTS.split(' ').any(|constant| constant.eq_ignore_ascii_case(value))
}

/// Whether a value mixes letters and digits, as no word of a sentence does.
pub(crate) fn looks_generated(value: &str) -> bool {
    value.contains(char::is_alphabetic) && value.contains(char::is_numeric) && !is_ordinary(value)
}

pub(crate) fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_number(text: &str) -> bool {
    let is_hexadecimal = |digits: &str| digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_digits(text) || text.strip_prefix("0x").is_some_and(is_hexadecimal)
}
