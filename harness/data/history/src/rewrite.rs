//! Changes the texts of real programs inside typed data: to hide secrets, and to give files the paths that users know.
//!
//! Each implementation names all fields of its type, so that the compiler asks about a new one.

use std::sync::Arc;

use smol_str::SmolStr;

use crate::event::{
    Assertion, Damage, Errors, Event, EventKind, Exit, FailedSync, HttpFault, LogEntry, LogLine,
    LostChange, MemberEvent, Mention, Note, Row, Sampled, ShortWrite, Stall,
};
use crate::stack::{FaultBacktrace, Frame, MissingFrames, Passed, Stack};
use crate::term::Term;
use crate::trace::{EventContent, MessageContent};
use crate::{Fact, Value};

/// Returns what a text becomes.
pub type Change<'a> = &'a dyn Fn(&str) -> String;

/// Data with texts that come from programs or their files.
pub trait Rewrite {
    /// Changes each such text.
    fn rewrite(&mut self, change: Change<'_>);
}

/// Rewrites each of these fields.
macro_rules! rewrite {
    ($change:ident: $($field:ident),+) => {{ $($field.rewrite($change);)+ }};
}

impl Rewrite for SmolStr {
    fn rewrite(&mut self, change: Change<'_>) {
        *self = change(self).into();
    }
}

impl<T: Rewrite> Rewrite for Vec<T> {
    fn rewrite(&mut self, change: Change<'_>) {
        self.iter_mut().for_each(|item| item.rewrite(change));
    }
}

impl<T: Rewrite> Rewrite for Option<T> {
    fn rewrite(&mut self, change: Change<'_>) {
        self.iter_mut().for_each(|item| item.rewrite(change));
    }
}

impl Rewrite for Note {
    fn rewrite(&mut self, change: Change<'_>) {
        match self {
            Self::BusyPolling { member } => member.rewrite(change),
            Self::Info(text)
            | Self::UnexplainedAnswers { count: _, first: text }
            | Self::RacesNotSearched { code: text } => text.rewrite(change),
            Self::NoIdempotencyKey { mock, field } => rewrite!(change: mock, field),
            Self::TestFailureNotChecked { test, ns: _, message, doubt: _ } => {
                rewrite!(change: test, message)
            }
            Self::CpuidNotTrapped
            | Self::TasksTakeTurns
            | Self::TcpKeepsWrites
            | Self::StaticsNotChecked
            | Self::TestsSkipped { count: _ }
            | Self::RecoveredDuringPause { pause_ns: _ }
            | Self::StallsAffectMetrics
            | Self::FailedWritesNotCounted
            | Self::CasNotMeasured
            | Self::OneMemberServesReads
            | Self::UnevenLoad { clients: _ }
            | Self::DefaultTimeout { calls: _, timeout_ns: _ }
            | Self::PromisesNotChecked { promises: _ }
            | Self::EpochWentBack { times: _, before: _, after: _ } => {}
        }
    }
}

impl Rewrite for Event {
    fn rewrite(&mut self, change: Change<'_>) {
        match &mut self.kind {
            EventKind::Member(MemberEvent::Exited(Exit {
                status: _,
                reason,
                is_reason_recognised: _,
                lines,
            })) => {
                rewrite!(change: reason, lines);
            }
            EventKind::Member(MemberEvent::Damaged(damage)) => damage.rewrite(change),
            EventKind::Stack(backtrace) => backtrace.rewrite(change),
            EventKind::Place(Passed { id: _, act: _, count: _, words, program, functions }) => {
                words.rewrite(change);
                program.rewrite(change);
                functions.rewrite(change);
            }
            EventKind::Program { path, hash: _ } => path.rewrite(change),
            EventKind::Errors(Errors { class: _, title, lines, count: _, last_ns: _ }) => {
                rewrite!(change: title, lines);
            }
            EventKind::Sampled(Sampled {
                name,
                samples: _,
                unanswered: _,
                holds: _,
                settling: _,
            }) => {
                name.rewrite(change);
            }
            EventKind::Row(Row { invariant, values, names }) => {
                rewrite!(change: invariant, values, names);
            }
            EventKind::Mention(Mention {
                subject,
                to: _,
                text,
                is_repeated: _,
                is_error: _,
                request,
            }) => {
                rewrite!(change: subject, text);
                if let Some(key) =
                    request.as_mut().and_then(|request| request.idempotency_key.as_mut())
                {
                    rewrite!(change: key);
                }
            }
            EventKind::Assertion(assertion) => {
                let Assertion { name, place, is_situation: _, is_required: _, is_reached: _ } =
                    assertion;
                rewrite!(change: name, place);
            }
            EventKind::Subscription(subscription) => {
                for notice in &mut subscription.notices {
                    if let crate::event::Reported::Damaged(shown) = &mut notice.change {
                        shown.rewrite(change);
                    }
                }
            }
            EventKind::TestRun(run) => {
                run.usual_errors.rewrite(change);
                for crate::event::TestFailure { name, message, lines } in &mut run.failures {
                    rewrite!(change: name, message, lines);
                }
            }
            EventKind::Outage(outage) => outage.error.rewrite(change),
            EventKind::ActionFailed { action: _, error } => error.rewrite(change),
            EventKind::Remark(text) => text.rewrite(change),
            EventKind::Note(note) => note.rewrite(change),
            EventKind::Member(MemberEvent::GivenUp | MemberEvent::NotRestarted)
            | EventKind::Answer { operation: _ }
            | EventKind::Results { function: _, count: _ }
            | EventKind::Level { name: _, holds: _ }
            | EventKind::Settling(_)
            | EventKind::Stuck { operation: _ }
            | EventKind::ExitPolicy(_)
            | EventKind::Finished
            | EventKind::Unanswered(_)
            | EventKind::LateStart => {}
        }
    }
}

impl Rewrite for Damage {
    fn rewrite(&mut self, change: Change<'_>) {
        match self {
            Self::FlippedBit { file, offset: _, bit: _ }
            | Self::Truncated { file, offset: _, length: _ } => file.rewrite(change),
            Self::Overwritten { file, offset: _, length: _, source } => {
                file.rewrite(change);
                source.iter_mut().for_each(|(file, _)| file.rewrite(change));
            }
            Self::Stored(words) => words.rewrite(change),
            Self::LostDisk | Self::FailedSyncs | Self::FalseSyncs => {}
        }
    }
}

impl Rewrite for LostChange {
    fn rewrite(&mut self, change: Change<'_>) {
        let Self { ns: _, change: _, files, reason: _, read: _ } = self;
        files.rewrite(change);
    }
}

impl Rewrite for FaultBacktrace {
    fn rewrite(&mut self, change: Change<'_>) {
        let Self { hit: _, place: _, passed_ns: _, stack } = self;
        stack.rewrite(change);
    }
}

impl Rewrite for Stack {
    fn rewrite(&mut self, change: Change<'_>) {
        let Self { program, call: _, frames, missing } = self;
        program.rewrite(change);
        for Frame { function, file, line: _, code, is_own: _ } in frames {
            rewrite!(change: function, file, code);
        }
        if let Some(MissingFrames::NoSymbols { file } | MissingFrames::NoLines { file }) = missing {
            file.rewrite(change);
        }
    }
}

impl Rewrite for LogLine {
    fn rewrite(&mut self, change: Change<'_>) {
        match &mut self.entry {
            LogEntry::Output(text) | LogEntry::Stored(text) => text.rewrite(change),
            LogEntry::Stall(stall) => {
                let Stall { program, length_ns: _, point: _, call_site, stack } = &mut **stall;
                rewrite!(change: program, call_site, stack);
            }
            LogEntry::LostChange(lost) => lost.rewrite(change),
            LogEntry::ShortWrite(write) => {
                let ShortWrite { file, length: _, written: _, call_site } = &mut **write;
                rewrite!(change: file, call_site);
            }
            LogEntry::FailedSync(sync) => {
                let FailedSync { file, call_site } = &mut **sync;
                rewrite!(change: file, call_site);
            }
            LogEntry::HttpFault(fault) => {
                let HttpFault { method, path, action: _ } = &mut **fault;
                rewrite!(change: method, path);
            }
        }
    }
}

/// Of the facts of real programs, only a failed assertion has their texts.
impl Rewrite for Fact {
    fn rewrite(&mut self, change: Change<'_>) {
        if let Self::AssertionFailed { name, message, .. } = self {
            rewrite!(change: name, message);
        }
    }
}

impl Rewrite for Value {
    fn rewrite(&mut self, change: Change<'_>) {
        match self {
            Self::Text(text) => text.rewrite(change),
            Self::List(values) => {
                Arc::make_mut(values).iter_mut().for_each(|value| value.rewrite(change));
            }
            Self::Nil | Self::Bool(_) | Self::Integer(_) => {}
        }
    }
}

impl Rewrite for Term {
    fn rewrite(&mut self, change: Change<'_>) {
        match self {
            Self::Text(text) => text.rewrite(change),
            Self::Compound(compound) => {
                compound.fields.iter_mut().for_each(|field| field.value.rewrite(change));
            }
            Self::Integer(_) | Self::Name(_) | Self::Operation(_) | Self::Node(_) => {}
        }
    }
}

impl Rewrite for EventContent {
    fn rewrite(&mut self, change: Change<'_>) {
        match self {
            Self::Message(message) => match Arc::make_mut(message) {
                MessageContent::Request { term, .. }
                | MessageContent::Response { reply: term, .. }
                | MessageContent::Call { term, .. }
                | MessageContent::Data(term) => {
                    let mut unpacked = term.unpack();
                    unpacked.rewrite(change);
                    *term = unpacked.pack();
                }
                MessageContent::Text(text) => text.rewrite(change),
            },
            Self::Fact(fact) => fact.rewrite(change),
            Self::Complete(_, result) => result.rewrite(change),
            Self::LostChange(lost) => lost.rewrite(change),
            // These come from the scenario.
            Self::Plain
            | Self::Timer(_)
            | Self::Sync(_)
            | Self::Control(_)
            | Self::Invoke(_)
            | Self::Fault(_) => {}
        }
    }
}
