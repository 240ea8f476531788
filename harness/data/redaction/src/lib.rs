//! Finds the secrets in a text, and hides them. No other crate has rules for that.
//!
//! A secret is either *known* by its value, or *recognised* by the name before it or by its format.
//! Only the secret is replaced, and masking a text again changes nothing. A secret that is neither
//! known nor recognised stays visible.

mod aliases;
mod assignments;
mod commands;
mod formats;
mod known;
mod messages;
mod names;
mod redactor;
mod values;

pub use aliases::Aliases;
pub use formats::url_passwords;
pub use messages::mentions_secret;
pub use names::{is_secret_header, is_secret_variable};
pub use redactor::{HIDDEN, Redactor, locate, recognise, secrets_of_variable};
pub use values::{is_ordinary, is_searchable, is_word};

/// A range of bytes in a text.
pub type Span = std::ops::Range<usize>;

#[cfg(test)]
mod tests;
