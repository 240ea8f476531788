//! Parsers of the values of flags.

use std::ops::Range;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use wrack_history::catalogue::EngineInfo;
use wrack_history::duration;
use wrack_history::seed::SEED_END;
use wrack_runner::engines;

pub fn engine() -> impl TypedValueParser<Value = &'static EngineInfo> {
    let names = PossibleValuesParser::new(engines::ALL.map(|info| info.name));
    names.map(|name| engines::find(&name).expect("it is one of them"))
}

pub fn seed(text: &str) -> Result<u64, String> {
    let seed = text.parse::<u64>().map_err(|error| error.to_string())?;
    if seed < SEED_END { Ok(seed) } else { Err("a seed is below 2^53".into()) }
}

pub fn time(text: &str) -> Result<Duration, String> {
    duration::parse(text).map(Duration::from_nanos)
}

pub fn event(text: &str) -> Result<String, String> {
    let known = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '-' | '_');
    match !text.is_empty() && text.chars().all(known) {
        true => Ok(text.into()),
        false => Err("write letters, digits and hyphens, such as leader-isolated".into()),
    }
}

pub fn shard(text: &str) -> Result<(u64, u64), String> {
    let parts = text
        .split_once('/')
        .and_then(|(number, of)| Some((number.parse::<u64>().ok()?, of.parse::<u64>().ok()?)));
    match parts {
        Some((number, of)) if (1..=of).contains(&number) => Ok((number, of)),
        _ => Err("write I/N with I from 1 to N, such as 2/4".into()),
    }
}

pub fn seeds(text: &str) -> Result<Range<u64>, String> {
    let (first, end) = text.split_once("..").ok_or("write a range such as 0..20")?;
    let (first, end) = (seed(first)?, seed(end)?);
    if first < end {
        Ok(first..end)
    } else {
        Err("the range is empty: write A..B with A < B".into())
    }
}
