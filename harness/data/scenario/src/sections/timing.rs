//! How long a fault lasts and how often it occurs: `for`, `every`, `times`, `jitter` …

use wrack_history::catalogue::{FaultInfo, Lasting, ParameterInfo, ParameterKind};
use wrack_history::duration::{SECOND, format};
use wrack_history::{Fault, ScheduledFault, When};

use crate::fields::Fields;
use crate::parameters::{self, Given};
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::sections::trigger;

/// The maximum number of occurrences of a fault.
const TIMES_MAX: i64 = 10_000;

pub(crate) const FOR: ParameterInfo = ParameterInfo::optional(
    "for",
    ParameterKind::Duration,
    "The duration of the fault. Default: until the end of the fault phase.",
);
pub(crate) const EVERY: ParameterInfo = ParameterInfo::optional(
    "every",
    ParameterKind::Duration,
    "The interval between the starts of two occurrences.",
);
pub(crate) const TIMES: ParameterInfo = ParameterInfo::optional(
    "times",
    ParameterKind::Integer { min: 1, max: TIMES_MAX },
    "The number of occurrences. Default: one, or with `every` as many as fit into the fault phase.",
);
pub(crate) const JITTER: ParameterInfo = ParameterInfo::duration(
    "jitter",
    0,
    "The maximum random shift of each start, in both directions.",
);
pub(crate) const WITHIN: ParameterInfo = ParameterInfo::duration(
    "within",
    2 * SECOND,
    "How long the fault waits for a node with the target role.",
);
pub(crate) const MIN_EFFECT: ParameterInfo = ParameterInfo::integer(
    "min_effect",
    (0, i64::MAX),
    1,
    "With a smaller effect, a valid verdict becomes unknown. 0 permits a fault without an effect.",
);
pub(crate) const ID: ParameterInfo = ParameterInfo::optional(
    "id",
    ParameterKind::Integer { min: 0, max: u32::MAX as i64 },
    "The key of the fault's random draws. Default: its position in the file, from 0.",
);
pub(crate) const OCCURRENCE: ParameterInfo = ParameterInfo::optional(
    "occurrence",
    ParameterKind::Integer { min: 0, max: TIMES_MAX },
    "The number of the first occurrence, from 0. Random draws are keyed by it, too.",
);
/// Keys of every `[[fault]]`, beside `kind`, `at`, `on` and the fault's own.
pub(crate) const KEYS: &[ParameterInfo] =
    &[FOR, EVERY, TIMES, JITTER, WITHIN, MIN_EFFECT, ID, OCCURRENCE];

/// The values of these keys.
pub(crate) struct Timing<'a, 'b> {
    fields: &'a Fields<'b>,
    pub given: Given,
    /// Whether the fault lasts for some time.
    lasts: bool,
}

/// Reads these keys, except those that the fault has as its own parameters.
pub(crate) fn read<'a, 'b>(
    fields: &'a mut Fields<'b>,
    info: &FaultInfo,
    scope: &Scope,
) -> Timing<'a, 'b> {
    let own = |key: &&ParameterInfo| !info.parameters.iter().any(|own| own.name == key.name);
    let keys = KEYS.iter().filter(own).copied().collect::<Vec<_>>();
    let given = parameters::read(fields, &keys, scope);
    given.positive(fields, &[FOR.name, EVERY.name]);
    let lasts = judge_lasting(fields, &given, info);
    Timing { fields, given, lasts }
}

/// Whether the fault lasts for some time. Reports `for` in an instantaneous fault.
fn judge_lasting(fields: &Fields, given: &Given, info: &FaultInfo) -> bool {
    match (info.lasts, given.span(FOR.name)) {
        (Lasting::For, None) => {
            fields.default(FOR.name, "until the heal");
            true
        }
        (Lasting::For, Some(_)) => true,
        (Lasting::Instant, None) => false,
        (Lasting::Instant, Some(span)) => {
            let title = format!("`{}` is instantaneous and has no `for`", info.name);
            fields.report(ParseError::new(span, title, "remove it"));
            false
        }
    }
}

/// The number of occurrences that start in the fault phase.
fn as_often_as_fits(fields: &Fields, given: &Given, when: &When, scope: &Scope) -> Option<u32> {
    let every = given.settings.duration(EVERY.name).filter(|every| *every > 0)?;
    let When::At(at_ns) = when else {
        let title = "`every` needs `times` in a fault that waits for a fact";
        let label = "set the number of occurrences with `times`";
        fields.report(ParseError::new(given.span(EVERY.name)?, title, label));
        return None;
    };
    let jitter = given.settings.duration(JITTER.name).unwrap_or(0);
    let room = scope.faults_ns?.saturating_sub(at_ns.saturating_add(jitter));
    let times = room.div_ceil(every).clamp(1, TIMES_MAX as u64) as u32;
    fields.default(TIMES.name, times);
    Some(times)
}

impl Timing<'_, '_> {
    /// Schedules the fault at this `position` of the file, and checks its timing as a whole.
    pub fn schedule(
        &self,
        fault: Fault,
        when: When,
        position: u32,
        scope: &Scope,
    ) -> Option<ScheduledFault> {
        let settings = self.given.sound.then_some(&self.given.settings)?;
        let times = match (settings.integer(TIMES.name), settings.duration(EVERY.name)) {
            (None, Some(_)) => as_often_as_fits(self.fields, &self.given, &when, scope)?,
            (times, _) => times.unwrap_or(1) as u32,
        };
        let scheduled = ScheduledFault {
            id: settings.integer(ID.name).map_or(position, |id| id as u32),
            occurrence: settings.integer(OCCURRENCE.name).unwrap_or(0) as u32,
            when,
            lasts_ns: settings.duration(FOR.name),
            every_ns: settings.duration(EVERY.name),
            times,
            jitter_ns: settings.duration(JITTER.name).unwrap_or(0),
            within_ns: settings.duration(WITHIN.name).unwrap_or(2 * SECOND),
            min_effect: settings.integer(MIN_EFFECT.name).unwrap_or(1) as u64,
            fault,
        };
        self.repetition(&scheduled);
        self.overlap(&scheduled);
        if let (When::At(at_ns), Some(faults_ns)) = (&scheduled.when, scope.faults_ns) {
            self.start(&scheduled, *at_ns, faults_ns);
        }
        Some(scheduled)
    }

    fn repetition(&self, fault: &ScheduledFault) {
        if fault.times > 1 && fault.every_ns.is_none() {
            let title = "`times` needs `every`";
            let label = "set the interval with `every`";
            self.fields.report(ParseError::new(self.fields.place_of(TIMES.name), title, label));
        }
    }

    /// An occurrence must be over before the next one starts.
    fn overlap(&self, fault: &ScheduledFault) {
        let (Some(every), true) = (fault.every_ns, self.lasts && fault.times > 1) else {
            return;
        };
        let moved = 2 * fault.jitter_ns.min(u64::MAX / 4);
        let Some(length) = fault.lasts_ns else {
            let title = "a fault that lasts until the end of the fault phase cannot repeat";
            let mistake =
                ParseError::new(self.fields.place_of(EVERY.name), title, "would overlap itself");
            return self
                .fields
                .report(mistake.help("set the duration of each occurrence with `for`"));
        };
        let (length_text, every_text) = (format(length), format(every));
        let title = match every {
            0 => return,
            every if every < length => {
                format!("the fault repeats every {every_text} but lasts {length_text}")
            }
            every if every - length < moved => {
                format!(
                    "the fault repeats every {every_text}, lasts {length_text} and is shifted by jitter"
                )
            }
            _ => return,
        };
        let mistake = ParseError::new(
            self.fields.place_of(EVERY.name),
            title,
            "an occurrence would overlap the next",
        );
        self.fields.report(mistake.related(self.fields.place_of(FOR.name), "lasts this long"));
    }

    /// Every occurrence must start in the fault phase, and ends with it at the latest.
    fn start(&self, fault: &ScheduledFault, at_ns: u64, faults_ns: u64) {
        let later = u64::from(fault.times - 1)
            .saturating_mul(fault.every_ns.unwrap_or(0))
            .saturating_add(at_ns);
        let moved = later.saturating_add(fault.jitter_ns);
        let (key, what) = match faults_ns {
            end if at_ns >= end => {
                (trigger::AT.name, format!("the fault starts at {}", format(at_ns)))
            }
            end if later >= end => {
                (TIMES.name, format!("the last occurrence starts at {}", format(later)))
            }
            end if moved >= end => {
                (JITTER.name, format!("jitter can shift a start to {}", format(moved)))
            }
            _ => return,
        };
        let title = format!("{what}, after the fault phase");
        let label = format!("the fault phase ends at {}", format(faults_ns));
        let mistake = ParseError::new(self.fields.place_of(key), title, label);
        self.fields.report(mistake.help("`phases.faults` sets the length of the fault phase"));
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{check, read_good};

    fn crash(lines: &str, expected: &str) {
        check(&format!("[[fault]]\nkind = \"crash\"\ntarget = \"n1\"\n{lines}"), expected);
    }

    #[test]
    fn a_fault_starts_in_the_fault_phase_whose_default_covers_its_end() {
        crash(
            "at = «\"50s\"»",
            "the fault starts at 50s, after the fault phase\nthe fault phase ends at 50s\n`phases.faults`",
        );
        crash(
            "at = \"5s\"\nfor = \"1s\"\nevery = \"15s\"\ntimes = «4»\n[phases]\nfaults = \"50s\"",
            "the last occurrence starts at 50s, after the fault phase",
        );
        crash(
            "at = \"49s\"\njitter = «\"1s\"»",
            "jitter can shift a start to 50s, after the fault phase",
        );
        let long = "[[fault]]\nkind = \"crash\"\ntarget = \"n1\"\nat = \"49s\"\nfor = \"5m\"";
        assert_eq!(read_good(long).phases.faults_ns, 349 * super::SECOND);
    }

    #[test]
    fn an_occurrence_is_over_before_the_next_one_starts() {
        crash(
            "at = \"5s\"\nfor = \"10s\"\nevery = «\"5s\"»\ntimes = 3",
            "the fault repeats every 5s but lasts 10s\nlasts this long",
        );
        crash(
            "at = \"5s\"\nfor = \"9s\"\nevery = «\"10s\"»\ntimes = 3\njitter = \"1s\"",
            "the fault repeats every 10s, lasts 9s and is shifted by jitter",
        );
        crash(
            "at = \"5s\"\nevery = «\"10s\"»\ntimes = 3",
            "a fault that lasts until the end of the fault phase cannot repeat\n`for`",
        );
    }

    #[test]
    fn repetition_needs_an_interval_and_a_limit() {
        crash("at = \"5s\"\nfor = \"1s\"\ntimes = «3»", "`times` needs `every`");
        crash(
            "on = { fact = \"booted\" }\nfor = \"1s\"\nevery = «\"5s\"»",
            "`every` needs `times` in a fault that waits for a fact",
        );
        crash(
            "at = \"5s\"\nfor = \"1s\"\nevery = «\"0s\"»\ntimes = 2",
            "`fault.every`: must be longer than zero",
        );
        crash("at = \"5s\"\nfor = «\"0s\"»", "`fault.for`: must be longer than zero");
        crash("at = \"5s\"\ntimes = «0»", "`fault.times`: 0 is out of bounds");
    }

    #[test]
    fn without_times_a_fault_repeats_until_the_end_of_the_phase() {
        let times = |at: &str| {
            let fault = format!("[[fault]]\nkind = \"crash\"\ntarget = \"n1\"\nat = \"{at}\"");
            read_good(&format!("{fault}\nfor = \"5s\"\nevery = \"15s\"")).faults[0].times
        };
        assert_eq!(times("5s"), 3);
        assert_eq!(times("4s"), 4);
        assert_eq!(times("49s"), 1);
    }

    #[test]
    fn an_instantaneous_fault_has_no_duration() {
        check(
            "[[fault]]\nkind = \"clock_step\"\ntarget = \"n1\"\noffset = \"-2s\"\nat = \"5s\"\nfor = «\"1s\"»",
            "`clock_step` is instantaneous and has no `for`",
        );
    }
}
