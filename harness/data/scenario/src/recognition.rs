//! Tells a scenario, however many mistakes it has, from a file that is something else and may contain secrets.

use toml::de::DeTable;

use crate::imports::shared::has_parts;
use crate::sections::ROOT;

/// Keys of scenarios that are common in the configuration of applications, too.
const COMMON_KEYS: [&str; 19] = [
    "alert", "budget", "cache", "capacity", "client", "disk", "external", "network", "owner",
    "queue", "region", "revision", "route", "seed", "service", "set", "store", "title", "variant",
];

/// Whether a text has a section or key that suggests a scenario.
pub fn resembles_scenario(text: &str) -> bool {
    let (document, _) = DeTable::parse_recoverable(text);
    let mut own_keys = ROOT.names().into_iter().filter(|key| !COMMON_KEYS.contains(key));
    own_keys.any(|key| document.get_ref().contains_key(key))
}

/// Whether a text is certainly no scenario. An error must not quote it.
pub fn is_other_file(text: &str) -> bool {
    let (document, errors) = DeTable::parse_recoverable(text);
    let root = document.get_ref();
    let known = ROOT.names().into_iter().filter(|key| root.contains_key(*key)).count();
    let has_other_content = known < root.len() || known == 0 && !errors.is_empty();
    has_other_content && !resembles_scenario(text) && !has_parts(text)
}
