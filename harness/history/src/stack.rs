//! Where in its code a member stood, and the places that it passed. Only virtual time shows that.
//!
//! Results store both as [`Observed`](crate::fact::Observed) facts.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::Value;

/// Identifies a *place*: a distinct stack at which a member does an [`Act`]. It is the same in every
/// run of a program, and is written as eight hexadecimal digits.
pub type PlaceId = u32;

/// What a member does at a place.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Act {
    /// It makes data durable, also by a write with `O_SYNC`.
    Sync,
    /// It gives a file of its data folder another name, or a further one.
    Rename,
    /// It removes a file there.
    Remove,
    /// It sets the length of one.
    Truncate,
    /// It writes to one.
    Write,
    /// It sends to another host.
    Send,
}

impl Act {
    /// In the order of reports.
    pub const ALL: [Self; 6] =
        [Self::Sync, Self::Rename, Self::Remove, Self::Truncate, Self::Write, Self::Send];

    /// As a noun: `sync`.
    pub fn name(self) -> &'static str {
        ["sync", "rename", "removal", "truncation", "write", "send"][self as usize]
    }
}

/// What has hit a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Hit {
    /// Its processes were killed.
    Crash,
    /// Its host lost power.
    PowerFailure,
    /// All its threads were stopped.
    Pause,
    /// A failpoint held back one of its threads.
    Stall,
}

impl Hit {
    /// In the order of reports.
    pub const ALL: [Self; 4] = [Self::Crash, Self::PowerFailure, Self::Pause, Self::Stall];

    /// As a noun: `power failure`.
    pub fn name(self) -> &'static str {
        ["crash", "power failure", "pause", "stall"][self as usize]
    }
}

/// A call of a function. Texts that are not known are empty, and such a line is 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Frame {
    /// Its whole name: `go.etcd.io/etcd/wal.(*WAL).sync`.
    pub function: SmolStr,
    /// The path of its source.
    pub file: SmolStr,
    /// The line there.
    pub line: u32,
    /// For machine code, its file and the position in it: `libc.so.6+0xfe8a1`.
    pub code: SmolStr,
    /// Whether it belongs to the program, and not to a runtime or a standard library.
    pub is_own: bool,
}

/// The stack of a thread.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stack {
    /// The name of its program.
    pub program: SmolStr,
    /// The system call in which it stands; empty at the entry of a function.
    pub call: SmolStr,
    /// The innermost one first.
    pub frames: Vec<Frame>,
    /// Why names or frames are missing, and what gives them; empty if none are.
    pub lack: SmolStr,
}

/// Where a member stood when a fault hit it. Its fact has the member and the time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultBacktrace {
    /// What the fault did.
    pub hit: Hit,
    /// The place of the stack, if it is one.
    pub place: Option<(PlaceId, Act)>,
    /// If no thread stood at a place or a failpoint: the stack is that of the member's last place,
    /// which it had passed this many nanoseconds earlier.
    pub passed_ns: Option<u64>,
    /// The stack.
    pub stack: Stack,
}

/// A place that the members of a run have passed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Passed {
    /// The place.
    pub id: PlaceId,
    /// What they do there.
    pub act: Act,
    /// How often they did so since the run began.
    pub count: u64,
    /// Words for its stack.
    pub words: SmolStr,
}

fn text(value: &Value) -> Option<SmolStr> {
    if let Value::Text(text) = value { Some(text.clone()) } else { None }
}

fn number<T: TryFrom<i64>>(value: &Value) -> Option<T> {
    value.as_integer()?.try_into().ok()
}

fn act_of(value: &Value) -> Option<Act> {
    Act::ALL.into_iter().find(|act| *value == act.name().into())
}

impl Frame {
    fn into_value(self) -> Value {
        let [function, file, code] = [self.function, self.file, self.code].map(Value::Text);
        Value::list([function, file, i64::from(self.line).into(), code, self.is_own.into()])
    }

    fn of(value: &Value) -> Option<Self> {
        let [function, file, line, code, is_own, ..] = value.as_list()? else { return None };
        let (function, file, code) = (text(function)?, text(file)?, text(code)?);
        Some(Self { function, file, line: number(line)?, code, is_own: *is_own == true.into() })
    }
}

impl FaultBacktrace {
    pub(crate) fn into_value(self) -> Value {
        let Stack { program, call, frames, lack } = self.stack;
        let place =
            self.place.map(|(id, act)| Value::pair(i64::from(id).into(), act.name().into()));
        let passed = self.passed_ns.map(|ns| Value::from(ns.cast_signed()));
        let [place, passed] = [place, passed].map(Option::unwrap_or_default);
        let [program, call, lack] = [program, call, lack].map(Value::Text);
        let frames = Value::list(frames.into_iter().map(Frame::into_value));
        Value::list([self.hit.name().into(), place, passed, program, call, lack, frames])
    }

    pub(crate) fn of(value: &Value) -> Option<Self> {
        let [hit, place, passed, program, call, lack, frames, ..] = value.as_list()? else {
            return None;
        };
        let frames = frames.as_list()?.iter().map(Frame::of).collect::<Option<_>>()?;
        Some(Self {
            hit: Hit::ALL.into_iter().find(|one| *hit == one.name().into())?,
            place: place.as_pair().and_then(|(id, act)| number(id).zip(act_of(act))),
            passed_ns: number(passed),
            stack: Stack { program: text(program)?, call: text(call)?, frames, lack: text(lack)? },
        })
    }
}

impl Passed {
    pub(crate) fn into_value(self) -> Value {
        let [id, count] = [self.id.into(), self.count.cast_signed()].map(Value::Integer);
        Value::list([id, self.act.name().into(), count, Value::Text(self.words)])
    }

    pub(crate) fn of(value: &Value) -> Option<Self> {
        let [id, act, count, words, ..] = value.as_list()? else { return None };
        Some(Self {
            id: number(id)?,
            act: act_of(act)?,
            count: number(count)?,
            words: text(words)?,
        })
    }
}
