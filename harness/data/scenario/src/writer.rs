//! Writes a [`Scenario`] as the text of a file.
//!
//! Defaults are omitted, so that the file contains only what matters.

mod action;
mod regression;
mod slo;
mod topology;
mod values;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

pub(crate) use slo::objective;
use values::{decimal, duration, inline, list, quoted, setting, target, value};
use wrack_history::action::{ACTION_ID, ActionKind, IS_STOP, is_action};
use wrack_history::catalogue::{Catalogue, ParameterInfo, defaults};
use wrack_history::load::{ExplicitOperation, RetryKey, RetryPolicy, Workload};
use wrack_history::load_shape::{Arrivals, LoadShape, RateChange};
use wrack_history::setting::{Delay, Setting, Settings, percent};
use wrack_history::{ScheduledFault, SmolStr, Swarm, Value, When};

use crate::imports::ARCHITECTURE;
use crate::key::Key;
use crate::overrides::is_bare;
use crate::scenario::{Budget, Expectation, Load, Patience, Scenario};
use crate::secret::is_placeholder;
use crate::sections::{
    architecture, client, design, environment, fault, guarantee, heading, mix, operation, phases,
    rate, swarm, system, timing, trigger, variants, workload,
};
use crate::system::{Programs, System, TOPOLOGIES, Time, path_between};
use crate::{DiskModel, KeyDistribution, OriginalArchitecture, Override, Pace};

/// The comments of a written file, and its place.
#[derive(Clone, Debug, Default)]
pub struct Remarks {
    /// Lines at the top of the file.
    pub head: Vec<String>,
    /// A comment for each operation, by its index; the last ones may have none.
    pub operations: Vec<String>,
    /// A comment for each fault, by its index; the list can be shorter than that of the faults.
    pub faults: Vec<String>,
    /// The path of the file, if the folder of its system is to be named from there.
    pub file: Option<PathBuf>,
    /// The file to name in the place of a copy of the system, and the settings with which the system differs from it.
    pub system: Option<(PathBuf, Vec<Override>)>,
    /// The file to name in the place of a copy of the architecture.
    pub architecture: Option<OriginalArchitecture>,
}

/// Writes `scenario` as a file. [`read`](crate::read) turns it into the same scenario again, except
/// for the path, hash and text of the file and the list of defaults.
pub fn write(scenario: &Scenario, catalogue: &Catalogue, remarks: &Remarks) -> String {
    let scenario = &*slo::without_dangling(scenario);
    let head = remarks.head.iter().map(|line| format!("# {line}").trim_end().to_owned() + "\n");
    let mut sections = Writer { scenario, catalogue, remarks }.sections();
    sections.insert(0, head.collect());
    paragraphs(sections)
}

/// A section such as `[[action]]` with these keys, to append to a [written](write()) scenario.
pub fn section_of(name: &str, keys: toml::Table) -> String {
    let mut lines = Lines::default().followed_by(Lines::array_table(&[name]));
    for (key, value) in keys {
        let key = if is_bare(&key) { key } else { quoted(&key) };
        lines = lines.key(&key, value);
    }
    lines.0
}

/// The parts that are not empty, with an empty line between them.
fn paragraphs(mut parts: Vec<String>) -> String {
    parts.retain(|part| !part.is_empty());
    parts.join("\n")
}

struct Writer<'a> {
    scenario: &'a Scenario,
    catalogue: &'a Catalogue,
    remarks: &'a Remarks,
}

impl Writer<'_> {
    fn sections(&self) -> Vec<String> {
        let scenario = self.scenario;
        let mut sections = vec![
            self.heading(),
            self.operations(),
            regression::section(&scenario.regression),
            self.design(),
        ];
        // The description of a running system says what is expected of it.
        let has_variants = scenario.system().is_none_or(System::is_written_whole);
        let variants =
            scenario.variants.iter().filter(|one| has_variants || !one.misses.is_empty());
        sections.extend(variants.map(variant));
        sections.extend(environment(scenario));
        sections.extend(topology::sections(scenario));
        sections.extend([
            self.workload(),
            self.client(
                &[client::SECTION.name],
                &scenario.client,
                scenario.patience,
                scenario.hedge_after_ns,
            ),
        ]);
        let faults = scenario.faults.iter().enumerate();
        let (actions, faults): (Vec<_>, Vec<_>) =
            faults.partition(|(_, entry)| is_action(&entry.fault.kind));
        for (position, (place, fault)) in faults.into_iter().enumerate() {
            sections.push(self.remark(place) + &self.fault(position, fault));
        }
        for (position, (place, entry)) in actions.into_iter().enumerate() {
            let kind = ActionKind::of(&entry.fault.kind).expect("these are the actions");
            sections.push(self.remark(place) + &action::section(kind, entry, position));
        }
        sections.extend(scenario.swarm.as_ref().map(|one| swarm(one, scenario.vary_per_million)));
        sections.extend(scenario.loads.iter().map(|load| self.load(load)));
        sections.push(self.phases());
        sections.extend(scenario.guarantees.iter().map(|promise| {
            let head = Lines::array_table(&[guarantee::SECTION.name])
                .key(guarantee::CODE.name, quoted(&promise.code));
            head.settings(&promise.settings, &promise.defaults).0
        }));
        sections.extend(scenario.slos.iter().map(objective));
        sections.extend(scenario.alert.as_ref().map(slo::alert));
        let minimum = &scenario.minimum;
        let counts = Settings::default()
            .with(environment::OK_OPERATIONS.name, Setting::Integer(minimum.ok_operations as i64))
            .with(environment::READS.name, Setting::Integer(minimum.reads as i64))
            .with(
                environment::OVERLAPPING_PAIRS.name,
                Setting::Integer(minimum.overlapping_pairs as i64),
            )
            .with(environment::OPEN_IN_FAULT.name, Setting::Integer(minimum.open_in_fault as i64));
        sections.push(section(environment::MINIMUM, &counts));
        let Budget { events, memory_gib } = scenario.budget;
        let budget = Settings::default()
            .with(environment::EVENTS.name, Setting::Integer(events as i64))
            .with(environment::MEMORY_GIB.name, Setting::Integer(memory_gib as i64));
        sections.push(section(environment::BUDGET, &budget));
        sections
    }

    fn heading(&self) -> String {
        let scenario = self.scenario;
        let lines = Lines::default()
            .key(heading::TITLE.name, quoted(&scenario.title))
            .key(heading::STORY.name, quoted(&scenario.story))
            .key(heading::HYPOTHESIS.name, quoted(&scenario.hypothesis))
            .optional(
                heading::OWNER.name,
                (!scenario.owner.is_empty()).then(|| quoted(&scenario.owner)),
            )
            .optional(heading::TIER.name, scenario.tier);
        let seed = scenario.seed.map(|first| scenario.whole_seed(first));
        let seed = seed.map(|seed| match seed.branches.is_empty() {
            true => seed.to_string(),
            false => quoted(&seed.to_string()),
        });
        let system_file = self.remarks.system.as_ref().map(|(file, _)| file);
        let architecture_file = self.remarks.architecture.as_ref().map(|original| &original.file);
        lines
            .optional(heading::SEED.name, seed)
            .optional(heading::REVISION.name, scenario.revision)
            .optional(system::SECTION.name, system_file.and_then(|file| self.path_to(file)))
            .optional(ARCHITECTURE.name, architecture_file.and_then(|file| self.path_to(file)))
            .optional(architecture::zones::ZONES.name, scenario.zones())
            .0
    }

    /// The quoted path of another file, from the folder of this one.
    fn path_to(&self, other: &Path) -> Option<String> {
        Some(quoted(&self.relative(other)?.display().to_string()))
    }

    fn relative(&self, other: &Path) -> Option<PathBuf> {
        let relative =
            self.remarks.file.as_ref().and_then(|file| path_between(file.parent()?, other));
        relative.or_else(|| std::path::absolute(other).ok())
    }

    fn operations(&self) -> String {
        let Some(operations) = &self.scenario.operations else { return String::new() };
        if operations.is_empty() {
            return Lines::default().key(operation::SECTION.name, "[]").0;
        }
        let one = |(place, one): (usize, &ExplicitOperation)| {
            let before = operations[..place].iter().filter(|other| other.client == one.client);
            let number = (before.count() != one.number as usize).then_some(one.number);
            let remark = self.remarks.operations.get(place);
            let remark = remark.map(|words| format!("  # {words}")).unwrap_or_default();
            format!("    {},{remark}\n", operation(one, number))
        };
        let lines: String = operations.iter().enumerate().map(one).collect();
        Lines::default().key(operation::SECTION.name, format!("[\n{lines}]")).0
    }

    fn design(&self) -> String {
        if let Some((_, settings)) = &self.remarks.system {
            return settings.iter().map(Override::as_section).collect();
        }
        if let Some(architecture) = &self.scenario.architecture {
            return match &self.remarks.architecture {
                Some(original) => original.sections(&|file| self.relative(file)),
                None => architecture.source.clone(),
            };
        }
        if let Some(one) = self.scenario.system() {
            let source = if one.source.is_empty() { &self.scenario.source } else { &one.source };
            return system(one, source, self.remarks.file.as_deref());
        }
        let name = &self.scenario.design;
        let info = self.catalogue.design(name);
        let usual = self.scenario.stretched(defaults(info.map_or(&[], |info| info.parameters)));
        let lines = Lines::table(&[design::SECTION.name]).key(design::NAME.name, quoted(name));
        lines.settings(&self.scenario.parameters, &usual).0
    }

    fn workload(&self) -> String {
        let scenario = self.scenario;
        let is_drawn = scenario.operations.is_none();
        self.workload_of(
            &[workload::SECTION.name],
            &scenario.workload,
            &scenario.load_shape,
            (scenario.final_reads, scenario.sessions),
            is_drawn,
        )
    }

    fn workload_of(
        &self,
        path: &[&str],
        workload: &Workload,
        shape: &LoadShape,
        (final_reads, sessions): (bool, Option<u32>),
        is_drawn: bool,
    ) -> String {
        let info = self.catalogue.workload(&workload.name);
        let usual = defaults(info.map_or(&[], |info| info.parameters));
        let mut lines = Lines::table(path)
            .key(workload::NAME.name, quoted(&workload.name))
            .key(workload::CLIENTS.name, workload.clients);
        let is_transactional =
            info.is_some_and(|info| wrack_guarantees::is_transactional(info.model));
        if is_drawn && is_transactional && self.scenario.subject.is_none() {
            // A search varies the keys of every workload, but the reader refuses that for transactions.
            let distribution = KeyDistribution::Uniform;
            lines = drawn(&Workload { keys: 1, distribution, ..workload.clone() }, shape, lines);
        } else if is_drawn {
            lines = drawn(workload, shape, lines);
        }
        lines
            .optional(workload::SESSIONS.name, sessions.filter(|_| workload.pace == Pace::Open))
            .optional(workload::FINAL_READS.name, (!final_reads).then_some(false))
            .settings(&workload.settings, &usual)
            .0
    }

    fn client(
        &self,
        path: &[&str],
        policy: &RetryPolicy,
        patience: Patience,
        hedge_after_ns: Option<u64>,
    ) -> String {
        let mut settings = client_settings(policy)
            .with(client::PATIENT.name, Setting::Integer(patience.clients.into()))
            .with(client::PATIENCE.name, Setting::Duration(patience.timeout_ns));
        if let Some(after_ns) = hedge_after_ns {
            settings = settings.with(client::HEDGE.name, Setting::Duration(after_ns));
        }
        section_with(path, &settings, &defaults_in(self.scenario, client::KEYS))
    }

    /// A load that the swarm can draw.
    fn load(&self, load: &Load) -> String {
        let path = |key: Key| [swarm::SECTION.name, swarm::LOAD.name, key.name];
        let header = Lines::array_table(&[swarm::SECTION.name, swarm::LOAD.name]).0;
        let design =
            section_with(&path(swarm::LOAD_DESIGN), &load.parameters, &Settings::default());
        let workload = self.workload_of(
            &path(workload::SECTION),
            &load.workload,
            &load.load_shape,
            (load.final_reads, load.sessions),
            true,
        );
        let client =
            self.client(&path(client::SECTION), &load.client, load.patience, load.hedge_after_ns);
        paragraphs(vec![header, design, workload, client])
    }

    /// The comment above the fault or action with this index.
    fn remark(&self, place: usize) -> String {
        self.remarks.faults.get(place).map(|words| format!("# {words}\n")).unwrap_or_default()
    }

    fn fault(&self, place: usize, fault: &ScheduledFault) -> String {
        let own = self.scenario.system().map(System::own_faults).unwrap_or_default();
        let info =
            self.catalogue.fault(&fault.fault.kind).filter(|_| !own.contains(&fault.fault.kind));
        let parameters = info.map_or(&[][..], |info| info.parameters);
        let mut settings = fault.fault.settings.clone();
        // The name of a fault that a system describes is its kind already.
        settings.0.retain(|name, _| info.is_some() || name != "described");
        settings.0.retain(|name, _| name != ACTION_ID && name != IS_STOP);
        let lines = Lines::array_table(&[fault::SECTION.name])
            .key(fault::KIND.name, quoted(&fault.fault.kind))
            .settings(&settings, &defaults(parameters))
            .when(&fault.when);
        // A fault's own parameter takes precedence over the general key of the same name.
        let own = |key: &str| parameters.iter().any(|info| info.name == key);
        let count = |name: &str, count: u64, usual: u64| {
            (!own(name) && count != usual).then_some(Setting::Integer(count as i64))
        };
        let length = |name: &str, ns: Option<u64>| ns.filter(|_| !own(name)).map(Setting::Duration);
        let id = count(timing::ID.name, u64::from(fault.id), place as u64);
        let timing = [
            (timing::FOR.name, length(timing::FOR.name, fault.lasts_ns)),
            (timing::EVERY.name, length(timing::EVERY.name, fault.every_ns)),
            (timing::TIMES.name, count(timing::TIMES.name, u64::from(fault.times), 1)),
            (timing::JITTER.name, length(timing::JITTER.name, Some(fault.jitter_ns))),
            (timing::WITHIN.name, length(timing::WITHIN.name, Some(fault.within_ns))),
            (timing::MIN_EFFECT.name, count(timing::MIN_EFFECT.name, fault.min_effect, 1)),
            (timing::ID.name, id),
            (
                timing::OCCURRENCE.name,
                count(timing::OCCURRENCE.name, u64::from(fault.occurrence), 0),
            ),
        ];
        let timing = timing.into_iter().filter_map(|(name, setting)| Some((name.into(), setting?)));
        lines.settings(&Settings(timing.collect()), &defaults(timing::KEYS)).0
    }

    fn phases(&self) -> String {
        let scenario = self.scenario;
        let lengths = Settings::default()
            .with(phases::FAULTS.name, Setting::Duration(scenario.phases.faults_ns))
            .with(phases::QUIET.name, Setting::Duration(scenario.phases.quiet_ns))
            .with(phases::BEYOND_MODEL.name, Setting::Flag(scenario.beyond_model));
        let stalls = scenario.stalls_per_million.filter(|it| *it > 0 || scenario.draws_stalls());
        let lengths = match stalls {
            Some(share) => lengths.with(phases::STALLS.name, Setting::PerMillion(share)),
            None => lengths,
        };
        let lengths = match scenario.follows_recovery {
            true => lengths.with(phases::FOLLOW_RECOVERY.name, Setting::Flag(true)),
            false => lengths,
        };
        let mut usual = defaults(phases::SECTION.parameters());
        if scenario.faults.iter().any(phases::may_stretch_default) {
            usual.0.remove(phases::FAULTS.name);
        }
        let mut text = section_with(&[phases::SECTION.name], &lengths, &usual);
        if !scenario.stays_down.is_empty() {
            let names = list(scenario.stays_down.iter().map(|name| quoted(name)));
            if text.is_empty() {
                text = Lines::table(&[phases::SECTION.name]).0;
            }
            text = Lines(text).key(phases::STAYS_DOWN.name, names).0;
        }
        text
    }
}

#[derive(Default)]
struct Lines(String);

impl Lines {
    /// Starts a section such as `[swarm.mix]`.
    fn table(path: &[&str]) -> Self {
        Self(format!("[{}]\n", path.join(".")))
    }

    /// Starts a section such as `[[swarm.load]]`.
    fn array_table(path: &[&str]) -> Self {
        Self(format!("[[{}]]\n", path.join(".")))
    }

    /// Adds an empty line, and continues with `next`.
    fn followed_by(self, next: Self) -> Self {
        Self(format!("{}\n{}", self.0, next.0))
    }

    fn key(mut self, key: &str, value: impl std::fmt::Display) -> Self {
        let _ = writeln!(self.0, "{key} = {value}");
        self
    }

    fn optional(self, key: &str, value: Option<impl std::fmt::Display>) -> Self {
        match value {
            Some(value) => self.key(key, value),
            None => self,
        }
    }

    /// Adds `at`, `on` or `when`.
    fn when(self, when: &When) -> Self {
        match when {
            When::At(ns) => self.key(trigger::AT.name, duration(*ns)),
            When::OnFact { fact, by, nth, delay_ns } => {
                let mut entries = vec![(trigger::FACT.name, quoted(fact))];
                if let Some(by) = by {
                    entries.push((trigger::BY.name, target(by)));
                }
                if *nth != 1 {
                    entries.push((trigger::NTH.name, nth.to_string()));
                }
                if *delay_ns != 0 {
                    entries.push((trigger::AFTER.name, duration(*delay_ns)));
                }
                self.key(trigger::ON.name, inline(&entries))
            }
            When::OnCondition { condition, delay_ns, cooldown_ns } => {
                action::with_condition(self, condition, *delay_ns, *cooldown_ns)
            }
        }
    }

    /// Adds the settings that differ from the `usual` ones.
    fn settings(self, settings: &Settings, usual: &Settings) -> Self {
        let unusual = settings.0.iter().filter(|(name, value)| usual.0.get(*name) != Some(*value));
        unusual.fold(self, |lines, (name, value)| lines.key(name, setting(value)))
    }
}

/// A section with described keys; empty if all of them have their defaults.
fn section(key: Key, settings: &Settings) -> String {
    section_with(&[key.name], settings, &defaults(key.parameters()))
}

/// A section with the settings that differ from the `usual` ones; empty if none does.
fn section_with(path: &[&str], settings: &Settings, usual: &Settings) -> String {
    let lines = Lines::default().settings(settings, usual).0;
    if lines.is_empty() { lines } else { Lines::table(path).0 + &lines }
}

/// A copy of the section `[system]` of `source`, for another file.
pub(crate) fn system(system: &System, source: &str, file: Option<&Path>) -> String {
    match &system.programs {
        Some(programs) => programs_of(system, programs, system.secrets_from(source, file)),
        None => system.portable(source, file),
    }
}

/// The section `[system]` of programs that speak Maelstrom's protocol. The file can be in another folder than theirs.
fn programs_of(system: &System, programs: &Programs, secrets_from: Option<String>) -> String {
    let kind = system.kind_of(0);
    let here = |text: &str| match system.here() {
        _ if is_placeholder(text) => format!("{{ secret = {} }}", quoted(text)),
        here if here.is_absolute() => quoted(&text.replace("{here}", &here.display().to_string())),
        _ => quoted(text),
    };
    let mut lines = Lines::table(&[system::SECTION.name])
        .key(system::keys::NAME.name, quoted(&system.name))
        .key(system::programs::PROTOCOL.name, quoted("maelstrom"))
        .optional(
            system::programs::REQUESTS.name,
            programs.requests.map(|requests| quoted(requests.name())),
        )
        .key(system::kinds::COMMAND.name, here(&kind.command))
        .optional(system::keys::SECRETS_FROM.name, secrets_from.map(|path| quoted(&path)))
        .key(system::kinds::NODES.name, system.nodes.len())
        .optional(system::programs::NUMBERED_FROM.name, (programs.numbered_from == 0).then_some(0))
        .optional(system::programs::LIKE_MAELSTROM.name, programs.like_maelstrom.then_some(true))
        .optional(system::programs::IN_ORDER.name, (!programs.in_order).then_some(false))
        .optional(system::programs::KEYS_AT_ONCE.name, programs.keys_at_once)
        .key(
            system::keys::TIME.name,
            quoted(if system.is_supervised { Time::Virtual } else { programs.time }.name()),
        )
        .optional(system::programs::TIMERS.name, system.is_supervised.then_some(true));
    if programs.topology != TOPOLOGIES[0] {
        lines = lines.key(system::programs::TOPOLOGY.name, quoted(&programs.topology));
    }
    if !kind.environment.is_empty() {
        let one = |(name, value): (&String, &String)| format!("{} = {}", quoted(name), here(value));
        let all = kind.environment.iter().map(one).collect::<Vec<_>>();
        lines = lines.key(system::kinds::ENVIRONMENT.name, format!("{{ {} }}", all.join(", ")));
    }
    let promises = system.promises.as_ref();
    lines
        .optional(
            system::keys::PROMISES.name,
            promises.map(|codes| list(codes.iter().map(|code| quoted(code)))),
        )
        .0
}

fn swarm(swarm: &Swarm, vary_per_million: u32) -> String {
    let names = |names: &[SmolStr]| list(names.iter().map(|name| quoted(name)));
    let drawn = Settings::default()
        .with(swarm::ABSENT.name, Setting::PerMillion(swarm.absent_per_million))
        .with(swarm::TIMES.name, Setting::Integer(swarm.times_max.into()))
        .with(swarm::VARY.name, Setting::PerMillion(vary_per_million));
    let mut lines = Lines::table(&[swarm::SECTION.name])
        .key(swarm::FAULTS.name, names(&swarm.faults))
        .optional(swarm::REACH.name, (!swarm.reach.is_empty()).then(|| names(&swarm.reach)))
        .settings(&drawn, &defaults(swarm::KEYS));
    if !swarm.parameters.is_empty() {
        lines = lines.followed_by(Lines::table(&[swarm::SECTION.name, swarm::PARAMETERS.name]));
    }
    for (name, settings) in &swarm.parameters {
        lines = lines.key(name, list(settings.iter().map(setting)));
    }
    if !swarm.mix.is_empty() {
        lines = lines.followed_by(Lines::table(&[swarm::SECTION.name, swarm::MIX.name]));
    }
    for (function, weights) in &swarm.mix {
        lines = lines.key(function, list(weights.iter().map(u32::to_string)));
    }
    lines.0
}

fn variant(expectation: &Expectation) -> String {
    let lines = Lines::table(&[variants::SECTION.name, &expectation.variant]);
    let mut lines = lines.key(variants::EXPECT.name, quoted(expectation.expected()));
    if !expectation.misses.is_empty() {
        let names = Vec::from_iter(expectation.misses.iter().map(|name| quoted(name)));
        lines = lines.key(variants::MISSES.name, format!("[{}]", names.join(", ")));
    }
    if expectation.share_per_million != 1_000_000 {
        lines = lines.key(variants::SHARE.name, quoted(&percent(expectation.share_per_million)));
    }
    if !expectation.follows.is_empty() {
        let one = |follow: &crate::Follow| {
            let entries = [
                (variants::CODE.name, quoted(&follow.code)),
                (variants::BECAUSE.name, quoted(&follow.because)),
            ];
            format!("    {},\n", inline(&entries))
        };
        let follows: String = expectation.follows.iter().map(one).collect();
        lines = lines.key(variants::FOLLOWS.name, format!("[\n{follows}]"));
    }
    if !expectation.parameters.0.is_empty() {
        let one = |(name, value): (_, &Setting)| format!("{name} = {}", setting(value));
        let all = expectation.parameters.0.iter().map(one).collect::<Vec<_>>();
        lines = lines.key(variants::PARAMETERS.name, format!("{{ {} }}", all.join(", ")));
    }
    lines.0
}

/// The defaults that these keys have in a scenario.
fn defaults_in(scenario: &Scenario, keys: &[ParameterInfo]) -> Settings {
    defaults(&architecture::with_defaults(keys, scenario.architecture.is_some()))
}

fn environment(scenario: &Scenario) -> [String; 2] {
    let Scenario { environment, disk_model, .. } = scenario;
    let delay = |delay: &Delay| Setting::Delay(delay.clone());
    let network = Settings::default()
        .with(environment::PEER_LATENCY.name, delay(&environment.peer_latency))
        .with(environment::CLIENT_LATENCY.name, delay(&environment.client_latency));
    let mut disk =
        Settings::default().with(environment::SYNC_LATENCY.name, delay(&environment.sync_latency));
    if *disk_model == DiskModel::Posix {
        disk = disk.with(environment::MODEL.name, Setting::Choice("posix".into()));
    }
    let usual = defaults_in(scenario, environment::NETWORK.parameters());
    [
        section_with(&[environment::NETWORK.name], &network, &usual),
        section(environment::DISK, &disk),
    ]
}

/// The keys that configure generated operations.
fn drawn(workload: &Workload, shape: &LoadShape, lines: Lines) -> Lines {
    let weights = workload.mix.iter().filter(|(_, weight)| *weight > 0);
    let weights = weights.map(|(name, weight)| format!("{name} = {weight}")).collect::<Vec<_>>();
    let zipf = match workload.distribution {
        KeyDistribution::Uniform => None,
        KeyDistribution::Zipf { exponent_milli } => Some(decimal(exponent_milli.into())),
    };
    let zipf = zipf.map(|exponent| inline(&[(workload::ZIPF.name, exponent)]));
    let hot = shape.hot_per_million.filter(|_| workload.keys > 1);
    let hot =
        hot.map(|share| inline(&[(workload::HOT.name, setting(&Setting::PerMillion(share)))]));
    let arrivals =
        shape.arrivals.filter(|_| workload.pace == Pace::Open).map(|arrivals| match arrivals {
            Arrivals::Poisson => quoted("poisson"),
            Arrivals::Even => quoted("even"),
        });
    lines
        .key(workload::KEY_COUNT.name, workload.keys)
        .key(rate::RATE.name, load_rate(workload, shape))
        .optional(workload::ARRIVALS.name, arrivals)
        .key(mix::MIX.name, format!("{{ {} }}", weights.join(", ")))
        .optional(workload::PACE.name, (workload.pace == Pace::Closed).then(|| quoted("closed")))
        .optional(workload::DISTRIBUTION.name, hot.or(zipf))
        .optional(workload::OPERATIONS.name, workload.operations_max)
}

/// The value of `workload.rate`.
fn load_rate(workload: &Workload, shape: &LoadShape) -> String {
    let per_second = |per_kilosecond| quoted(&format!("{}/s", decimal(per_kilosecond)));
    let start = per_second(workload.rate_per_kilosecond);
    if shape.rate_changes.is_empty() || workload.pace == Pace::Closed {
        return start;
    }
    let change = |change: &RateChange| {
        let mut entries = vec![
            (rate::AT.name, duration(change.at_ns)),
            (rate::TO.name, per_second(change.to_per_kilosecond)),
        ];
        if change.over_ns > 0 {
            entries.push((rate::OVER.name, duration(change.over_ns)));
        }
        inline(&entries)
    };
    list(std::iter::once(start).chain(shape.rate_changes.iter().map(change)))
}

/// The section at this path with the retry policy; empty if it has only defaults.
/// A retry policy as the keys of `[client]`.
pub(crate) fn client_settings(policy: &RetryPolicy) -> Settings {
    let key = match policy.key {
        RetryKey::Unique => "unique",
        RetryKey::None => "none",
        RetryKey::Colliding => "colliding",
    };
    let mut settings = Settings::default()
        .with(client::TIMEOUT.name, Setting::Duration(policy.timeout_ns))
        .with(client::ATTEMPTS.name, Setting::Integer(policy.attempts_max.into()))
        .with(client::BACKOFF.name, Setting::Duration(policy.backoff_ns))
        .with(client::BACKOFF_MAX.name, Setting::Duration(policy.backoff_max_ns))
        .with(client::JITTER.name, Setting::PerMillion(policy.jitter_per_million))
        .with(client::KEY.name, Setting::Choice(key.into()))
        .with(client::LATE_DUPLICATES.name, Setting::PerMillion(policy.late_duplicate_per_million))
        .with(client::LATE_AFTER.name, Setting::Duration(policy.late_duplicate_after_ns));
    if let Some(budget) = policy.budget_per_million {
        settings = settings.with(client::BUDGET.name, Setting::PerMillion(budget));
    }
    settings
}

fn operation(operation: &ExplicitOperation, number: Option<u32>) -> String {
    let client = format!("client-{}", operation.client + 1);
    let mut entries = vec![
        (operation::AT.name, duration(operation.at_ns)),
        (operation::CLIENT.name, quoted(&client)),
        (operation::FUNCTION.name, quoted(&operation.function)),
    ];
    if !operation.key.is_empty() {
        entries.push((operation::KEY.name, quoted(&operation.key)));
    }
    let mut given = |name: &'static str, given: &Value| {
        if !given.is_nil() {
            entries.push((name, value(given)));
        }
    };
    match operation.argument.as_pair() {
        Some((expected, new)) if operation.function == "cas" => {
            given(operation::EXPECTED.name, expected);
            given(operation::VALUE.name, new);
        }
        _ => given(operation::VALUE.name, &operation.argument),
    }
    if let Some(node) = &operation.to {
        entries.push((operation::TO.name, quoted(node)));
    }
    if let Some(number) = number {
        entries.push((operation::NUMBER.name, number.to_string()));
    }
    inline(&entries)
}

#[cfg(test)]
mod tests {
    use super::{Remarks, write};
    use crate::Scenario;
    use crate::testing::{catalogue, example, mangled, read, read_good, whole};

    /// Everything in a scenario, without the file that it was read from.
    fn content(scenario: &Scenario) -> String {
        let (path, hash, source, defaults) = Default::default();
        format!("{:?}", Scenario { path, hash, source, defaults, ..scenario.clone() })
    }

    #[track_caller]
    fn check(scenario: &Scenario) {
        let text = write(scenario, &catalogue(), &Remarks::default());
        let again = crate::read("raft/test.toml", &text, &catalogue());
        let again = again.unwrap_or_else(|wrong| panic!("{wrong}\n{text}"));
        assert_eq!(content(&again), content(scenario), "{text}");
    }

    #[test]
    fn a_written_scenario_is_read_as_the_same_scenario() {
        check(&read_good(example()));
        check(&read_good(""));
        check(&read_good("seed = 9007199254740991"));
        let fault = "[[fault]]\nkind = \"partition\"\nshape = \"groups\"\nat = \"5s\"\noccurrence = 2\nid = 4\n\
                     groups = [[\"n1\", \"client-1\"], [{ role = \"leader\" }]]\n\
                     [[fault]]\nkind = \"crash\"\nat = \"6s\"\ntarget = [\"n1\", \"n2\"]\n\
                     [phases]\nstays_down = [\"n1\"]";
        check(&read_good(fault));
        let operations = "operation = [\n\
             { at = \"2s\", client = \"client-2\", function = \"cas\", key = \"a \\\"b\\\"\", value = -7 },\n\
             { at = \"1s\", client = \"client-2\", function = \"write\", key = \"k\", value = 3, to = \"n2\" },\n\
             { at = \"1.000000001s\", client = \"client-2\", function = \"read\", key = \"k\", number = 9 },\n\
             ]\n[workload]\nname = \"register\"\nclients = 2\nsessions = 4\nfinal_reads = false";
        check(&read_good(operations));
        check(&read_good(
            "operation = [{ at = \"1s\", client = \"client-1\", function = \"txn\", value = [[\"r\", 0], [\"w\", 0, 7]] }]\n\
             [design]\nname = \"ledger\"\n[workload]\nname = \"transactions\"",
        ));
        check(&read_good("[alert]\nobjective = \"99.9%\"\nevents = 7"));
        check(&read_good(
            "[swarm]\nabsent = \"10%\"\nreach = []\n[swarm.parameters]\nnodes = [3, 5]\n[swarm.mix]\nread = [1, 9]",
        ));
        check(&read_good("[[slo]]\nmetric = \"latency\"\nquantile = \"p99.9\"\nat_most = \"5ms\""));
        check(&read_good("[[slo]]\nmetric = \"leaderless\"\nat_most = \"5s\""));
    }

    #[test]
    fn every_valid_file_can_be_written_and_read_again() {
        let text = whole(example());
        let good = mangled(&text, 4_000).filter_map(|text| read(&text).ok());
        let good = good.collect::<Vec<_>>();
        assert!(good.len() > 200, "only {} are good", good.len());
        good.iter().for_each(check);
    }

    #[test]
    fn programs_are_written_with_their_command() {
        let system = "[system]\nprotocol = \"maelstrom\"\ncommand = \"python3 {here}/a.py 'b c'\"\nnodes = 4\nnumbered_from = 0\n\
                      like_maelstrom = true\nin_order = false\nkeys_at_once = 2\n\
                      time = \"real\"\ntopology = \"line\"\nenvironment = { A = \"1\" }\npromises = [\"LIN\"]";
        let whole = format!(
            "title = \"t\"\nstory = \"s\"\nhypothesis = \"h\"\n{system}\n[workload]\nname = \"register\""
        );
        let scenario = crate::read("raft/test.toml", &whole, &catalogue()).unwrap();
        check(&scenario);
        let subject = scenario.subject.as_ref().unwrap();
        assert_eq!(scenario.client.timeout_ns, 5_000_000_000);
        assert_eq!((scenario.client.attempts_max, subject.system.nodes.len()), (1, 4));
    }

    #[test]
    fn remarks_stand_as_comments() {
        let scenario = read_good(
            "operation = [{ at = \"1s\", client = \"client-1\", function = \"read\", key = \"k\" }]\n[[fault]]\nkind = \"crash\"\nat = \"5s\"\ntarget = \"n1\"",
        );
        let one = |words: &str| vec![words.to_owned()];
        let remarks = Remarks {
            head: one("Shrunk."),
            operations: one("found 3"),
            faults: one("n1 is down"),
            ..Remarks::default()
        };
        let text = write(&scenario, &catalogue(), &remarks);
        assert!(text.starts_with("# Shrunk.\n\ntitle = "), "{text}");
        assert!(text.contains(" key = \"k\" },  # found 3\n"), "{text}");
        assert!(text.contains("\n# n1 is down\n[[fault]]\nkind = \"crash\"\n"), "{text}");
    }
}
