//! Says which certificates are not valid at the virtual date, when a system has not started.

use wrack_scenario::System;
use wrack_scenario::system::Date;
use wrack_virtual_time::{Certificate, Report, Validity};

const SHOWN_MAX: usize = 3;

/// Lines for the end of the message; empty if all certificates that programs have opened or got in variables are valid.
pub(super) fn hint(report: &Report, system: &System) -> String {
    let date = system.date.unwrap_or_default();
    let opened = report.invalid_certificates.iter();
    let opened = opened.map(|(path, validity)| (path.display().to_string(), *validity));
    let invalid = Vec::from_iter(opened.chain(in_variables(system, date)));
    let from = invalid.iter().map(|(_, validity)| validity.from).max();
    let Some(from) = from else { return String::new() };
    let line = |(place, validity): &(String, Validity)| match date.0 < validity.from {
        true => format!(
            "\na certificate in {place} is not yet valid: it begins at {}",
            Date(validity.from)
        ),
        false => format!("\na certificate in {place} has expired at {}", Date(validity.until)),
    };
    let lines = String::from_iter(invalid.iter().take(SHOWN_MAX).map(line));
    let remedy = match invalid.iter().all(|(_, validity)| from < validity.until) {
        true => format!("write `date = \"{}\"` in `[system]`", Date(from)),
        false => "no `date` in `[system]` suits all of them".into(),
    };
    format!("{lines}\nvirtual time starts at {date}: {remedy}")
}

fn in_variables(system: &System, Date(now): Date) -> impl Iterator<Item = (String, Validity)> {
    let variables = system.kinds.iter().chain(&system.jobs).flat_map(|kind| &kind.environment);
    let all = variables.flat_map(|(name, value)| {
        let found = Certificate::all_in(system.secrets.reveal(value).as_bytes());
        found.into_iter().map(move |certificate| (format!("${name}"), certificate.validity))
    });
    all.filter(move |(_, validity)| !(validity.from..=validity.until).contains(&now))
}
