//! Isolation levels on the command line.
//!
//! clap would suggest the most similar name for an unknown one, which is often a weaker level.

use std::ffi::OsStr;

use clap::builder::{PossibleValue, StringValueParser, TypedValueParser};
use wrack_checkers::{level_named, level_names};

/// Reads a name of Wrack, Elle or Adya as Wrack's name of that level.
#[derive(Clone)]
pub struct LevelParser;

impl TypedValueParser for LevelParser {
    type Value = String;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<String, clap::Error> {
        let level = |name: String| level_named(&name).unwrap_or_else(unknown).map(str::to_owned);
        StringValueParser::new().try_map(level).parse_ref(command, argument, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(level_names().map(|(name, _)| PossibleValue::new(name))))
    }
}

fn unknown() -> Result<&'static str, String> {
    let names: Vec<&str> = level_names().map(|(name, _)| name).collect();
    Err(format!(
        "unknown level: use a name of Elle, or from weak to strong one of {}",
        names.join(", ")
    ))
}
