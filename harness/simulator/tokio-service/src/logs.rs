//! Records the `tracing` events of hosts, and learns from the engine's spans which host runs.
//!
//! Both engines enter a span around everything that a host runs, including its spawned tasks. They have no other interface
//! for this.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::fmt::{Debug, Write};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use tracing::field::{Field, Visit};
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::Interest;
use tracing::{Event, Level, Metadata, Subscriber};
use wrack_history::event::{self, ErrorClass, Errors, EventKind, LogLine};
use wrack_history::{NodeIndex, SmolStr};

use crate::Runtime;
use crate::context::{Context, lock};

/// Beyond this number of lines, the oldest ones are dropped.
const LINES_MAX: usize = 200_000;
const LINE_CHARS_MAX: usize = 1_000;
const ERROR_GROUPS_MAX: usize = 100;
/// The id of an engine's span that belongs to no host. The id of a host's span is its index plus 1.
const NO_HOST: u64 = u64::MAX;
/// The module of madsim's own files.
const MADSIM_FILES: &str = "madsim::sim::fs";

thread_local! {
    /// The hosts that ran before the entered spans.
    static OUTER_HOSTS: RefCell<Vec<Option<usize>>> = const { RefCell::new(Vec::new()) };
}

/// The lines of all hosts, and their errors in groups.
#[derive(Default)]
pub(crate) struct Logs {
    pub lines: VecDeque<LogLine>,
    errors: BTreeMap<(NodeIndex, ErrorClass, String), (u64, Errors)>,
}

impl Logs {
    pub fn add(&mut self, ns: u64, host: usize, text: &str, error: Option<ErrorClass>) {
        let host = host as NodeIndex;
        let text = SmolStr::from_iter(
            text.chars().take(LINE_CHARS_MAX).map(|c| if c.is_control() { ' ' } else { c }),
        );
        if self.lines.len() == LINES_MAX {
            self.lines.pop_front();
        }
        self.lines.push_back(LogLine::from_output(ns, host, text.clone()));
        let Some(class) = error else { return };
        let key = (host, class, Errors::shape(class, &text));
        if self.errors.len() < ERROR_GROUPS_MAX || self.errors.contains_key(&key) {
            let first = Errors { class, title: text, lines: Vec::new(), count: 0, last_ns: ns };
            let (_, group) = self.errors.entry(key).or_insert((ns, first));
            group.count += 1;
            group.last_ns = ns;
        }
    }

    pub fn error_events(&mut self) -> impl Iterator<Item = event::Event> {
        let groups = std::mem::take(&mut self.errors).into_iter();
        groups.map(|((node, ..), (ns, errors))| event::Event {
            ns,
            node,
            kind: EventKind::Errors(errors),
        })
    }
}

/// Targets with their levels. The longest target that matches an event decides.
pub(crate) struct Filter(Vec<(&'static str, LevelFilter)>);

impl Filter {
    /// Reads `warn,my_service=debug`.
    pub fn parse(text: &'static str) -> Result<Self, String> {
        let directive = |directive: &'static str| {
            let (target, level) = directive.split_once('=').unwrap_or(("", directive));
            let advice = "write levels and targets as in \"warn,my_service=debug\"";
            let level = level
                .trim()
                .parse()
                .map_err(|_| format!("`Service::LOG` has no level \"{level}\": {advice}"))?;
            Ok((target.trim(), level))
        };
        let directives = text.split(',').filter(|directive| !directive.trim().is_empty());
        directives.map(directive).collect::<Result<_, _>>().map(Self)
    }

    fn allows(&self, metadata: &Metadata<'_>) -> bool {
        let matching = self.0.iter().filter(|(target, _)| metadata.target().starts_with(target));
        matching
            .max_by_key(|(target, _)| target.len())
            .is_some_and(|(_, level)| metadata.level() <= level)
    }
}

pub(crate) struct Logger {
    pub context: Arc<Context>,
    pub hosts: Vec<SmolStr>,
    pub filter: Filter,
}

fn is_of_engine(metadata: &Metadata<'_>) -> bool {
    matches!(metadata.target().split("::").next(), Some("turmoil" | "madsim" | "madsim_tonic"))
}

impl Subscriber for Logger {
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        // Runs on other threads can have other filters.
        if self.enabled(metadata) { Interest::sometimes() } else { Interest::never() }
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        let of_engine = match self.context.runtime {
            Runtime::Turmoil => LevelFilter::INFO,
            Runtime::Madsim => LevelFilter::TRACE,
        };
        self.filter.0.iter().map(|(_, level)| *level).chain([of_engine]).max()
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        if !is_of_engine(metadata) {
            return metadata.is_event() && self.filter.allows(metadata);
        }
        if metadata.is_span() {
            matches!(metadata.name(), "node" | "task")
        } else {
            metadata.target() == MADSIM_FILES
        }
    }

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        if let Some(parent) = span.parent() {
            return parent.clone();
        }
        let mut finder = HostFinder { hosts: &self.hosts, found: None };
        span.record(&mut finder);
        Id::from_u64(finder.found.map_or(NO_HOST, |host| host as u64 + 1))
    }

    fn enter(&self, span: &Id) {
        OUTER_HOSTS.with_borrow_mut(|outer| outer.push(wrack_clock::current_host()));
        let id = span.into_u64();
        self.context.switch_to((id != NO_HOST).then(|| id as usize - 1));
    }

    fn exit(&self, _: &Id) {
        self.context.switch_to(OUTER_HOSTS.with_borrow_mut(Vec::pop).flatten());
    }

    fn event(&self, event: &Event<'_>) {
        let metadata = event.metadata();
        if metadata.target() == MADSIM_FILES {
            return self.context.uses_engine_files.store(true, Relaxed);
        }
        let Some(host) =
            wrack_clock::current_host().filter(|_| !self.context.is_crashing.load(Relaxed))
        else {
            return;
        };
        let mut text = Text::default();
        event.record(&mut text);
        let line =
            format!("{} {}: {}{}", metadata.level(), metadata.target(), text.message, text.fields);
        let error = (*metadata.level() == Level::ERROR).then_some(ErrorClass::Logged);
        lock(&self.context.logs).add(self.context.now_ns.load(Relaxed), host, &line, error);
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}
}

struct HostFinder<'a> {
    hosts: &'a [SmolStr],
    found: Option<usize>,
}

impl Visit for HostFinder<'_> {
    fn record_str(&mut self, field: &Field, value: &str) {
        if field.name() == "name" {
            self.found = self.hosts.iter().position(|name| name == value);
        }
    }

    fn record_debug(&mut self, _: &Field, _: &dyn Debug) {}
}

#[derive(Default)]
struct Text {
    message: String,
    fields: String,
}

impl Visit for Text {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        let _ = match field.name() {
            "message" => write!(self.message, "{value:?}"),
            name => write!(self.fields, " {name}={value:?}"),
        };
    }
}
