//! The stored form of each part of an event, as the value of a fact.

use wrack_history::event::{
    Assertion, Damage, ErrorClass, Errors, Exit, ExitPolicy, ExitStatus, Mention, MentionedRequest,
    Outage, Row, Sampled, Settling, UnansweredAttempt,
};
use wrack_history::served::{Backlog, Demand, Pacing, Patience, Unstarted};
use wrack_history::stack::{Act, FaultBacktrace, Frame, Hit, MissingFrames, Passed, Stack};
use wrack_history::{SmolStr, Value};
use wrack_plain_text::{disk, stack};

/// A type with a stored form.
pub(super) trait Field: Sized {
    fn write(&self) -> Value;

    /// `None` if the value does not have that form.
    fn read(value: &Value) -> Option<Self>;
}

/// A field that was added later is left out while it has its default, so an earlier result is written as it was read.
fn unless_default<T: Field + Default + PartialEq>(field: &T) -> Option<Value> {
    (*field != T::default()).then(|| field.write())
}

/// A struct is a list of these fields, in this order.
macro_rules! structs {
    ($($type:ident { $($field:ident),+ $(; $added:ident)? })+) => {$(
        impl Field for $type {
            fn write(&self) -> Value {
                Value::list([$(self.$field.write()),+].into_iter()$(.chain(unless_default(&self.$added)))?)
            }

            fn read(value: &Value) -> Option<Self> {
                let mut values = value.as_list()?.iter();
                Some(Self {
                    $($field: Field::read(values.next()?)?,)+
                    // Earlier releases did not write the field after the semicolon.
                    $($added: values.next().and_then(Field::read).unwrap_or_default(),)?
                })
            }
        }
    )+};
}

structs! {
    Assertion { name, place, is_situation, is_required, is_reached }
    Errors { class, title, lines, count, last_ns }
    Exit { status, reason, lines; is_reason_recognised }
    Frame { function, file, line, code, is_own }
    Mention { subject, to, text, is_repeated, is_error; request }
    MentionedRequest { group, is_http, idempotency_key, is_deduplicated }
    Outage { operation, since_ns, failed_probes, failed_ns, error, is_answered, is_over }
    Patience { timeout_ns, deadline_ns }
    Row { invariant, values, names }
    Sampled { name, samples, unanswered, holds, settling }
    Settling { unfinished_ns, finished_ns }
    UnansweredAttempt { operation, sent_ns }
    Unstarted { client, due_ns, function, count }
}

/// A variant is its name.
macro_rules! enums {
    ($($type:ident { $($variant:ident = $name:literal),+ })+) => {$(
        impl Field for $type {
            fn write(&self) -> Value {
                match self { $(Self::$variant => $name.into()),+ }
            }

            fn read(value: &Value) -> Option<Self> {
                match SmolStr::read(value)?.as_str() {
                    $($name => Some(Self::$variant),)+
                    _ => None,
                }
            }
        }
    )+};
}

enums! {
    Act { Sync = "sync", Rename = "rename", Remove = "removal", Truncate = "truncation", Write = "write", Send = "send" }
    ErrorClass { Status = "status", Command = "command", Fatal = "fatal", Exception = "exception", Logged = "logged", Unanswered = "unanswered" }
    ExitPolicy { Reported = "reported", Accepted = "accepted", Forbidden = "forbidden" }
    Hit { Crash = "crash", PowerFailure = "power failure", Pause = "pause", Stall = "stall" }
    Pacing { Open = "open", TooFast = "too-fast", Closed = "closed" }
}

macro_rules! numbers {
    ($($type:ty)+) => {$(
        impl Field for $type {
            fn write(&self) -> Value {
                Value::Integer(i128::from(*self).try_into().unwrap_or(i64::MAX))
            }

            fn read(value: &Value) -> Option<Self> {
                value.as_integer()?.try_into().ok()
            }
        }
    )+};
}

numbers! { u16 u32 u64 }

impl Field for Passed {
    fn write(&self) -> Value {
        let Self { id, act, count, words, program, functions } = self;
        let mut all = vec![id.write(), act.write(), count.write(), words.write()];
        if !program.is_empty() {
            all.extend([program.write(), functions.write()]);
        }
        Value::list(all)
    }

    fn read(value: &Value) -> Option<Self> {
        let [id, act, count, words, later @ ..] = value.as_list()? else { return None };
        Some(Self {
            id: Field::read(id)?,
            act: Field::read(act)?,
            count: Field::read(count)?,
            words: Field::read(words)?,
            program: later.first().and_then(Field::read).unwrap_or_default(),
            functions: later.get(1).and_then(Field::read).unwrap_or_default(),
        })
    }
}

impl Field for bool {
    fn write(&self) -> Value {
        Value::Bool(*self)
    }

    fn read(value: &Value) -> Option<Self> {
        if let Value::Bool(truth) = value { Some(*truth) } else { None }
    }
}

impl Field for SmolStr {
    fn write(&self) -> Value {
        Value::Text(self.clone())
    }

    fn read(value: &Value) -> Option<Self> {
        if let Value::Text(text) = value { Some(text.clone()) } else { None }
    }
}

impl<T: Field> Field for Option<T> {
    fn write(&self) -> Value {
        self.as_ref().map_or(Value::Nil, T::write)
    }

    fn read(value: &Value) -> Option<Self> {
        if value.is_nil() { Some(None) } else { T::read(value).map(Some) }
    }
}

impl<T: Field> Field for Vec<T> {
    fn write(&self) -> Value {
        Value::list(self.iter().map(T::write))
    }

    fn read(value: &Value) -> Option<Self> {
        value.as_list()?.iter().map(T::read).collect()
    }
}

impl<A: Field, B: Field> Field for (A, B) {
    fn write(&self) -> Value {
        Value::pair(self.0.write(), self.1.write())
    }

    fn read(value: &Value) -> Option<Self> {
        let (first, second) = value.as_pair()?;
        Some((A::read(first)?, B::read(second)?))
    }
}

/// `code 1`, `signal SIGABRT`, or `signal SIGABRT (code 134)`.
impl Field for ExitStatus {
    fn write(&self) -> Value {
        Value::Text(self.to_string().into())
    }

    fn read(value: &Value) -> Option<Self> {
        let text = SmolStr::read(value)?;
        if let Some(code) = text.strip_prefix("code ") {
            return Some(Self::from_code(code.parse().ok()?));
        }
        let signal = text.trim_start_matches("signal").trim_start_matches([':', ' ']);
        Some(match signal.strip_suffix(')').and_then(|rest| rest.split_once(" (code ")) {
            Some((signal, code)) => Self { code: code.parse().ok(), signal: Some(signal.into()) },
            None => Self { code: None, signal: Some(signal.into()) },
        })
    }
}

impl Field for Damage {
    fn write(&self) -> Value {
        Value::Text(disk::damage(self).into())
    }

    fn read(value: &Value) -> Option<Self> {
        SmolStr::read(value).map(Self::Stored)
    }
}

impl Field for FaultBacktrace {
    fn write(&self) -> Value {
        let Stack { program, call, frames, missing } = &self.stack;
        let missing = missing.as_ref().map(stack::missing_with_remedy).unwrap_or_default();
        Value::list([
            self.hit.write(),
            self.place.write(),
            self.passed_ns.write(),
            program.write(),
            call.write(),
            missing.as_str().into(),
            frames.write(),
        ])
    }

    fn read(value: &Value) -> Option<Self> {
        let [hit, place, passed_ns, program, call, missing, frames, ..] = value.as_list()? else {
            return None;
        };
        let missing = SmolStr::read(missing)?;
        let stack = Stack {
            program: Field::read(program)?,
            call: Field::read(call)?,
            frames: Field::read(frames)?,
            missing: (!missing.is_empty()).then_some(MissingFrames::Stored(missing)),
        };
        Some(Self {
            hit: Field::read(hit)?,
            place: Field::read(place)?,
            passed_ns: Field::read(passed_ns)?,
            stack,
        })
    }
}

/// Release 0.2 has the two parts of its backlog in the place of `from_ns`.
impl Field for Demand {
    fn write(&self) -> Value {
        let mut parts = vec![self.pacing.write(), self.clients.write()];
        match &self.backlog {
            Some(Backlog { late, unstarted }) => {
                parts.extend([Vec::from_iter(late.clone()).write(), unstarted.write()]);
            }
            None => parts.push(self.from_ns.write()),
        }
        Value::list(parts)
    }

    fn read(value: &Value) -> Option<Self> {
        let [pacing, clients, rest @ ..] = value.as_list()? else { return None };
        let (from_ns, backlog) = match rest {
            [from_ns] => (Field::read(from_ns)?, None),
            [late, unstarted] => {
                let late = Vec::<(u64, u64)>::read(late)?.into_iter().collect();
                (0, Some(Backlog { late, unstarted: Field::read(unstarted)? }))
            }
            _ => return None,
        };
        Some(Self {
            pacing: Field::read(pacing)?,
            clients: Field::read(clients)?,
            from_ns,
            backlog,
        })
    }
}
