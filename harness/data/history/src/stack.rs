//! Where in its code a member stood, and the places that it passed. Only virtual time shows that.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::NodeIndex;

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
    /// Why names or frames are missing, if any are.
    pub missing: Option<MissingFrames>,
}

/// Why a stack lacks frames, or their names.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MissingFrames {
    /// It is too deep.
    TooDeep,
    /// The callers are in code that was generated at run time.
    GeneratedCode,
    /// Wrack does not know this version of CPython.
    UnknownPython,
    /// Wrack does not know this version of the JVM.
    UnknownJvm,
    /// Node.js was started without the flags that make it name its functions.
    NodeWithoutFlags,
    /// It is a thread of the pool of Node.js.
    NodePool,
    /// A file of machine code has no symbols.
    NoSymbols {
        /// Its name.
        file: SmolStr,
    },
    /// A file of machine code has no debug information.
    NoLines {
        /// Its name.
        file: SmolStr,
    },
    /// A reason in a result of an earlier release, which has only its words.
    Stored(SmolStr),
}

/// Where a member stood when a fault hit it. Its event has the member and the time.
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Passed {
    /// The place.
    pub id: PlaceId,
    /// What they do there.
    pub act: Act,
    /// How often they did so since the run began.
    pub count: u64,
    /// Its name for people: the innermost functions of its stack.
    pub words: SmolStr,
    /// The name of its program. Results of earlier releases lack it, and the functions.
    #[serde(default)]
    pub program: SmolStr,
    /// The program's own functions in its stack, the innermost one first.
    #[serde(default)]
    pub functions: Vec<SmolStr>,
}

/// Threads of a member that had the same stack when the run ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThreadGroup {
    /// The member.
    pub node: NodeIndex,
    /// When each of them began its system call, in nanoseconds since the run began; the earliest first.
    pub since_ns: Vec<u64>,
    /// Whether a thread had this stack when the run began, before any operation.
    pub is_idle: bool,
    /// The stack.
    pub stack: Stack,
}
