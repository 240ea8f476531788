//! What the supervisor is told, and what it reports.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;
use wrack_history::duration::MILLISECOND;
use wrack_history::event::{LostChange, Note};
use wrack_history::load::Environment;
use wrack_history::setting::Delay;
use wrack_history::stack::{Act, FaultBacktrace, PlaceId, Stack, ThreadGroup};
use wrack_sim::NodeId;
use wrack_sim::network::{FaultHandle, LinkRule};
use wrack_sim::world::{DiskFault, FailpointAction, Impact, TailChance, Trap};

/// What the start of a system depends on.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Setup {
    /// Decides the start, as [`ResumeConfig::seed`] does the rest.
    pub seed: u64,
    /// The wall clock at the start, in nanoseconds since 1970.
    pub date_ns: u64,
    /// The number of processors that programs see, from 1 to 64.
    pub processors: u32,
    /// Whether the start serves several resume configs, from a snapshot.
    pub takes_snapshot: bool,
    /// The members whose system calls the report contains as text.
    pub straced: Vec<NodeId>,
    /// The names of the members.
    pub members: Vec<SmolStr>,
    /// The folder into which the director writes their logs.
    pub logs: PathBuf,
    /// The loops that earlier attempts at this run have found.
    pub loops: Vec<Loop>,
    /// Whether the report says which functions the members have entered.
    pub measures_functions: bool,
    /// The failpoints `function:NAME` at which the director may set traps.
    pub failpoints: Vec<SmolStr>,
    /// The member for which the supervisor serves gdb.
    pub debugged: Option<Debugged>,
}

/// Where and when a debugger attaches.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Debugged {
    pub member: NodeId,
    /// The name of one of its programs; by default the one that has worked most.
    pub program: Option<String>,
    /// The time of the run.
    pub at_ns: u64,
}

/// What a supervisor tells a person during a run. Its standard error is then a socket, the *console*, on which each
/// notice follows a zero byte and its length in four bytes.
#[derive(Debug, Serialize, Deserialize)]
pub enum Notice {
    /// A command has written this.
    Output(Vec<u8>),
    /// It waits for input at this time of the run. The answer is a length in two bytes, at most [`Notice::BYTES_MAX`], and
    /// as many bytes; none at the end of the input.
    AwaitsInput(u64),
    /// The rest of the console is gdb's remote protocol.
    Attached {
        /// The name of the program.
        program: String,
        /// Those of the member's other programs.
        others: Vec<String>,
        /// The time of the run.
        at_ns: u64,
    },
}

impl Notice {
    /// The most input in one answer.
    pub const BYTES_MAX: u64 = 4_000;
}

/// What decides a run from [`Request::Started`] on.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ResumeConfig {
    /// Decides the order of threads, all delays, and the random numbers of programs.
    pub seed: u64,
    /// Other seeds, each with the time of the run from which it decides.
    pub branches: Vec<(u64, u64)>,
    /// The latencies of links and disks.
    pub environment: Environment,
    /// Whether each connection of a client keeps its own order, so that a slow packet does not hold back other sessions.
    pub has_separate_sessions: bool,
    /// Whether each connection between two servers keeps its own order.
    pub has_separate_peer_connections: bool,
    /// What a power failure can take back.
    pub disk_model: DiskModel,
    /// Whether the report contains what hosts sent to each other.
    pub is_traced: bool,
    /// The time of the run from which the scheduler stalls no thread.
    pub stalls_until_ns: Option<u64>,
    /// The stalls between system calls.
    pub memory_stalls: MemoryStalls,
    /// The text of the file [`JOB`](crate::JOB).
    pub job: String,
    /// A time of the run shortly before which a further snapshot is wanted, if that pays.
    pub saves_before_ns: Option<u64>,
    /// The core of this machine on which it runs.
    pub core: Option<usize>,
}

impl ResumeConfig {
    /// What holds during a start: links and disks take 1 to 4 ms.
    pub fn of_start(seed: u64) -> Self {
        let usual = Delay::Uniform { min_ns: MILLISECOND, max_ns: 4 * MILLISECOND };
        let [peer_latency, client_latency, sync_latency] = [(); 3].map(|()| usual.clone());
        let environment = Environment { peer_latency, client_latency, sync_latency };
        let (branches, disk_model, is_traced, job) = Default::default();
        Self {
            seed,
            branches,
            environment,
            has_separate_sessions: false,
            has_separate_peer_connections: false,
            disk_model,
            is_traced,
            stalls_until_ns: None,
            memory_stalls: MemoryStalls::default(),
            job,
            saves_before_ns: None,
            core: None,
        }
    }
}

/// How much the threads of members stall between system calls.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct MemoryStalls {
    /// The share of the time that the stalls of each member take.
    pub per_million: u32,
    /// The time of the run from which there are none.
    pub until_ns: u64,
}

/// A snapshot from which a run has continued.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Restored {
    /// Its time in the run; 0 for that of the start.
    pub at_ns: u64,
    /// The memory that it takes.
    pub bytes: u64,
    /// The processor time in which it was taken, in nanoseconds.
    pub save_ns: u64,
    /// That in which it was restored.
    pub restore_ns: u64,
}

/// A program that members have run, or a library that comes with one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Measured {
    /// As members see it. In a container, the path of its origin, with `/./` behind the folder of an image.
    pub path: String,
    /// Those by which they ran it, such as that of a link, or else that of its file.
    pub names: Vec<String>,
    /// The id of its own code, and for each function of that whether a member has entered it. Or why
    /// that is unknown: `a shell`.
    pub entered: Result<(u32, Vec<bool>), String>,
}

/// A loop that only a breakpoint can preempt at a point that repeats.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Loop {
    /// The name of its program.
    pub program: String,
    /// An instruction of it.
    pub address: u64,
    /// Words for that: its function and its file.
    pub place: String,
    /// The thread that was found in it, as the supervisor numbers them.
    pub thread: i32,
    /// The virtual time at which that thread began to spin, since the director started.
    pub since_ns: u64,
}

/// The rules of a power failure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DiskModel {
    /// What ext4 or XFS may do with their default mounts.
    #[default]
    Linux,
    /// All that POSIX permits.
    Posix,
}

/// What the director wants. The answer is `()` unless the variant names another one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Request {
    /// Passes the output of a command to the console.
    Output(Vec<u8>),
    /// Asks whether a thread waits for the pipe with this descriptor. The answer is an `Option<bool>`: whether it waits for
    /// nothing else.
    Awaited(i32),
    /// Waits for input from the console, while the clock stands still. The answer is a `Vec<u8>`, empty at the end.
    Input,
    /// Creates the hosts that do not exist yet: first `servers` members, then the clients.
    Hosts {
        /// The address of each host, and the name of its kind in
        /// [`failpoints`](wrack_history::fault::failpoints).
        hosts: Vec<(Ipv4Addr, SmolStr)>,
        /// The number of members.
        servers: usize,
    },
    /// Moves the asking thread to a host, with the threads and processes that it starts later.
    Enter(NodeId),
    /// What the asking thread starts from now on is in a container.
    Contain {
        /// Paths in it, each with the file or folder of this machine that is there. The first one is
        /// the root.
        origins: Vec<(PathBuf, PathBuf)>,
        /// Whether it begins as root.
        is_root: bool,
    },
    /// The file system at this folder is the disk of a host, which can lose power. What it contains
    /// now is durable.
    Mount(NodeId, PathBuf),
    /// The members have started. The answer comes when all threads wait, and the [`ResumeConfig`] decides.
    Started,
    /// The clients are ready, and the time of the run begins.
    Begin,
    /// The run is over, and the members and the connections of the clients still exist.
    End,
    /// The nemesis has woken, and done nothing yet. The answer is whether another [`ResumeConfig`] goes on from here, a `bool`.
    Awake,
    /// Waits until a trap has triggered or a member has ended, unless that has happened since the last such request.
    AwaitChange,
    /// Adds a rule to links. The answer is its number, a `u32`.
    AddRule(FaultHandle, LinkRule, Option<u16>),
    /// Makes a rule that cuts links reset connections.
    Refuse(u32),
    /// Gives the connections that other members open to a member to the listener at this port there.
    Divert(NodeId, u16),
    /// Monitors the traffic of this host from now on, or of no host. The monitored host also reaches members on `localhost`.
    /// The answer is the traffic that was monitored before, an `Option<Traffic>`.
    Monitor(Option<NodeId>),
    /// The answer is the broken connections that members may still hold, a `BrokenConnections`.
    BrokenConnections,
    /// Removes a rule.
    RemoveRule(u32),
    /// The answer is the number of effects that a fault has had, a `u64`.
    Touched(FaultHandle),
    /// Gives the programs of a host no more turns. With `true`, its clocks stop, too.
    Pause(NodeId, bool),
    /// Ends a pause, also that after a failpoint or a power failure.
    Resume(NodeId),
    /// Pauses a host, silences its connections, and takes back changes that are not durable. The
    /// seed can delay that to one of the next syncs of the host.
    CutPower(FaultHandle, NodeId, TailChance),
    /// The director is about to kill the processes of a member.
    Crash(NodeId),
    /// Moves the wall clock of a host.
    StepClock(NodeId, i64),
    /// Moves all clocks of members and clients forwards. Wrack's own threads keep the true time.
    SkipTime(u64),
    /// The answer is a `Vec<u64>`: the times left until the timers and timeouts of programs expire, in ascending order. Of
    /// those within a tenth of each other, it has the first.
    Timers,
    /// Sets how much faster a fault makes the clocks of a host run, in parts per million.
    Drift(FaultHandle, NodeId, i32),
    /// Sets the trouble that a fault causes to the disk of a host.
    Trouble(FaultHandle, NodeId, Option<DiskFault>),
    /// Sets a trap at one of the [`failpoints`](wrack_history::fault::failpoints).
    SetTrap(FaultHandle, Trap, Impact),
    /// The answer is the id of the place with this number among those that members had passed at the first such request, an
    /// `Option<u32>`. Numbers beyond their count begin again with the first.
    KnownPlace(u64),
    /// Removes the traps of a fault.
    RemoveTraps(FaultHandle),
    /// The answer is a `Vec<Trapped>` of the hosts that traps have paused since the last such
    /// request.
    Trapped,
    /// Replaces this share of the responses to or from a member by resets, in millionths. `None` ends that.
    ResetConnections(FaultHandle, NodeId, Option<u32>),
}

/// A host that a trap has hit. It is paused, and the director does the rest.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Trapped {
    /// The fault that set the trap.
    pub fault: FaultHandle,
    pub host: NodeId,
    /// What is to be done; nothing if only a thread stalls.
    pub action: Option<FailpointAction>,
    /// Whether another host has reached the trap.
    pub is_along: bool,
}

/// What the supervisor saw.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Report {
    /// The real processor time of the supervisor and all programs, in nanoseconds.
    pub cpu_ns: u64,
    /// If snapshots were tried: the last one from which the run has continued, or else why the run has not taken place.
    pub snapshot: Option<Result<Restored, String>>,
    /// Why no further run can continue from that snapshot.
    pub spoiled: Option<String>,
    /// What the director wrote to its standard output, or why it did not finish.
    pub output: Option<Vec<u8>>,
    /// Why the run was given up.
    pub failure: Option<String>,
    /// If it was: the names and texts of the members' logs.
    pub logs: Vec<(String, String)>,
    /// The program whose link in [`LINKS`](crate::LINKS) has ended the run.
    pub linked: Option<String>,
    /// The loop that has ended the run, if another attempt can preempt it.
    pub found_loop: Option<Loop>,
    /// What a user should know about the run, such as why the seed can give another one elsewhere.
    pub caveats: Vec<Note>,
    /// What programs did that the supervisor does not model, one line each.
    pub unmodelled: Vec<String>,
    /// What members have entered, if that was asked for.
    pub measured: Vec<Measured>,
    /// The failpoints of the setup that mean no function, or several, each with the end of a sentence.
    pub unresolved: Vec<(SmolStr, String)>,
    /// The system calls at which programs stopped, in order.
    pub calls: Vec<Call>,
    /// With a trace: when each sync has ended without an error, and on which host.
    pub syncs: Vec<(u64, u16)>,
    /// The power failures, in order.
    pub power_failures: Vec<PowerFailure>,
    /// The first writes of members for which their disks had too little space.
    pub short_writes: Vec<ShortWrite>,
    /// The first syncs of members that returned an error.
    pub failed_syncs: Vec<FailedSync>,
    /// For each host, the time and the path of the first sync in its `/tmp` during the run.
    pub temporary_syncs: BTreeMap<u16, (u64, String)>,
    /// The stalls of threads.
    pub stalls: Vec<Stall>,
    /// When in the run members first passed each place, or first entered each function, with its id.
    pub firsts: Vec<(u64, u32)>,
    /// Where in their code members were.
    pub stacks: Stacks,
    /// The names of the programs and of the system calls, to which `calls` refer.
    pub names: Vec<String>,
    /// The files of this machine that programs executed or read.
    pub inputs: Vec<Input>,
    /// The certificates that were not valid when a program opened them during the start, with its paths.
    pub invalid_certificates: Vec<(PathBuf, crate::Validity)>,
    /// What hosts sent to each other since the run began, if that was asked for.
    pub segments: Vec<Segment>,
    /// The log of the system calls of each member for which that was asked. Secrets are not masked.
    pub straces: Vec<(NodeId, String)>,
    /// The virtual time at which the run began, and that at which the director ended, in
    /// nanoseconds.
    pub span_ns: (u64, u64),
}

/// A system call of a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Call {
    /// The virtual time since the director started, in nanoseconds.
    pub ns: u64,
    pub host: u16,
    /// The position of the program's name.
    pub program: u16,
    /// The position of the call's name.
    pub name: u16,
    /// A digest of all that the host had sent.
    pub sent: u16,
}

impl Call {
    /// The name of its host, among those of the members and clients.
    pub fn host_in(self, names: &[SmolStr]) -> Option<&SmolStr> {
        names.get(usize::from(self.host).checked_sub(1)?)
    }
}

/// A host has lost its power.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PowerFailure {
    /// The virtual time since the director started, in nanoseconds.
    pub ns: u64,
    pub host: NodeId,
    /// The changes that its disk has lost, the latest first.
    pub taken_back: Vec<LostChange>,
    /// The files outside its disk that had unsynced changes, and that it read afterwards, by its own paths.
    pub spared: Vec<String>,
}

/// A full disk has taken only a part of a write, or nothing.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ShortWrite {
    /// The virtual time since the director started, in nanoseconds.
    pub ns: u64,
    pub host: NodeId,
    pub file: SmolStr,
    /// The number of bytes of the write.
    pub length: u64,
    /// The number of those that the disk took.
    pub written: u64,
    /// Its place, if it is one.
    pub place: Option<PlaceId>,
}

/// A sync has returned an input/output error.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FailedSync {
    /// The virtual time since the director started, in nanoseconds.
    pub ns: u64,
    pub host: NodeId,
    /// Its file or folder; `None` for a sync of mapped memory or of the whole disk.
    pub file: Option<SmolStr>,
    /// Its place, if it is one.
    pub place: Option<PlaceId>,
}

/// A thread was held back.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Stall {
    /// Its next system call. For a stall in memory, its last one, with the time of the stall.
    pub call: Call,
    /// Where it stood.
    pub point: StallPoint,
    /// Its length.
    pub ns: u64,
}

/// Where a thread was held back.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum StallPoint {
    /// Before a system call.
    BeforeCall {
        /// The position of the name of its previous call.
        previous: u16,
    },
    /// Before an instruction.
    InMemory {
        /// Whether another thread has meanwhile changed the memory that this accesses.
        is_contended: bool,
    },
}

/// Where in their code members were since the run began. Secrets are not masked.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Stacks {
    /// The places that they passed, in the order of their ids.
    pub places: Vec<Place>,
    /// Where faults hit them, in order.
    pub struck: Vec<Struck>,
    /// For each of [`Report::stalls`], the innermost frames of the program's own code.
    pub stalls: Vec<Stack>,
    /// With a trace: where their threads stood at [`Request::End`].
    pub threads: Vec<ThreadGroup>,
}

/// A distinct stack at which members do something that a failure can cut short.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Place {
    /// It is the same in every run and on every member.
    pub id: PlaceId,
    /// What they do.
    pub act: Act,
    /// How often they did so.
    pub count: u64,
    /// The innermost frames of the program's own code.
    pub stack: Stack,
}

/// A fault has hit a member.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Struck {
    /// The virtual time since the director started, in nanoseconds.
    pub ns: u64,
    pub host: NodeId,
    /// Where it stood.
    pub backtrace: FaultBacktrace,
}

/// A file of this machine on which a run depends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    pub path: PathBuf,
    /// Whether it was executed, or named on a command line.
    pub is_program: bool,
    /// Whether it was opened for writing.
    pub is_written: bool,
    /// Its length, and the time of its last change.
    pub version: (i64, i64, u64),
}

/// Bytes that one host sent to another.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Segment {
    /// Sender and receiver.
    pub link: (NodeId, NodeId),
    /// When it was sent, in nanoseconds of the run.
    pub sent_ns: u64,
    /// When it arrives; `None` if it is lost.
    pub arrives_ns: Option<u64>,
    /// The port of the server.
    pub port: u16,
    /// Its beginning.
    pub text: String,
    /// Its data, if it is a segment of TCP that has any.
    pub data: Option<crate::Data>,
    /// Whether it precedes the run. It then has no true times, and only helps to decode later ones.
    pub is_before_run: bool,
}
