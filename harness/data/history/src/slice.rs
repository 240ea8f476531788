//! The causal slice of an anomaly: the few events that made a value wrong. `wrack-plain-text` has the words for it.
//!
//! Operations are given by their ids in the history.
#![expect(missing_docs, reason = "the documentation of each variant explains its fields")]

use crate::answer::Decline;
use crate::term::Field;
use crate::{Fact, FactRecord, NodeIndex, SmolStr, Value};

/// What happened to the data of one anomaly.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Slice {
    /// What the events amount to, if Wrack recognises it.
    pub finding: Option<Finding>,
    /// Whether the finding is a cause. Otherwise it is true, but the mistake may be somewhere else.
    pub is_cause: bool,
    /// If the cause narrows the bug down to certain nodes, whatever the design: those nodes.
    pub suspects: Vec<NodeIndex>,
    /// In order of time.
    pub events: Vec<Event>,
    /// The indices of the faults that affected any step or message of the slice.
    pub faults: Vec<usize>,
    /// The faults among these that hit only parts of an architecture that never handle the wrong data.
    pub side_faults: Vec<usize>,
    /// The faults that had last crashed the nodes of the events. A node's state still depends on its recovery.
    pub earlier_crashes: Vec<usize>,
}

impl Slice {
    /// Takes note that the same anomaly also happens without any fault. A finding that relies on a crash, a disk error
    /// or a wrong clock is then still true, but it is not the cause.
    pub fn rule_out_faults(&mut self) {
        if self.finding.as_ref().is_some_and(Finding::relies_on_fault) {
            self.withdraw_cause();
        }
    }

    /// Keeps the finding only as what is known.
    pub fn withdraw_cause(&mut self) {
        self.is_cause = false;
        self.suspects.clear();
        self.events.iter_mut().for_each(|event| event.is_mistake = false);
    }
}

/// One thing that a node did, or that happened to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    pub ns: u64,
    pub node: NodeIndex,
    pub act: Act,
    /// Whether the cause blames this step. At most one event of a slice has this mark.
    pub is_mistake: bool,
    /// Whether it only shows what else the nodes were doing.
    pub is_aside: bool,
}

/// The content of an [`Event`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Act {
    /// The node reported a fact. Crashes, pauses and restarts are facts too.
    Reported { fact: Fact, failpoint: Option<SmolStr> },
    /// The node answered an operation, after it had heard from the `consulted` nodes. Another node may have sent the `request`.
    Answered {
        operation: u64,
        consulted: Vec<NodeIndex>,
        is_cached: bool,
        request: Option<Transfer>,
    },
    /// The node answered a read on which a later write relies. The `value` is known if that write replaces it.
    Read { reply: Transfer, value: Option<Value> },
    /// The node stopped waiting for the reply to this call.
    GaveUp(Transfer),
    /// A partition began that dropped the messages of the node.
    CutOff,
    /// A timer of the node fired.
    TimedOut,
    /// A sync of the node's disk ended.
    Synced { has_failed: bool },
    /// The node sent a message.
    Sent(Transfer),
    /// The node received a message, and `is_again` if the network had delivered it before. It may have started a disk write.
    Received { transfer: Transfer, is_again: bool, has_written: bool },
}

/// A message of a slice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transfer {
    pub from: NodeIndex,
    pub to: NodeIndex,
    /// The design's name for the message, or for the call that it answers.
    pub kind: SmolStr,
    pub is_reply: bool,
    /// Whether it is a reply that reports a failure.
    pub is_error: bool,
    /// The operation for which the slice follows it.
    pub operation: Option<u64>,
    /// Whether it asks for that operation, or answers such a call. Otherwise it only contains the change.
    pub is_its_own: bool,
    /// Its first numbers and flags, such as a term or an offset.
    pub fields: Vec<Field>,
    pub sent_ns: u64,
    /// `None` if it never arrived.
    pub arrived_ns: Option<u64>,
}

/// How a value went wrong. In each variant, `node` is where that happened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// It answered in an exclusive role that the `successor` had taken over.
    Deposed {
        node: NodeIndex,
        role: SmolStr,
        successor: NodeIndex,
        operation: u64,
        is_alone: bool,
        has_wrong_clock: bool,
    },
    /// It served a `former` holder of an exclusive role.
    NotFenced { node: NodeIndex, former: NodeIndex, successor: NodeIndex, has_restarted: bool },
    /// It took an exclusive role in the epoch of the `rival`.
    SharedEpoch { node: NodeIndex, role: SmolStr, rival: NodeIndex },
    /// It answered from a copy without the change. The change came later, or a message with it was lost, or the node
    /// `had_received` the change and not applied it.
    Behind {
        node: NodeIndex,
        change: u64,
        is_cached: bool,
        was_lost: bool,
        had_received: bool,
        arrived_ns: Option<u64>,
    },
    /// It sent a read to a `copy` that did not reflect the change. `is_updated` if any message tells that copy of the change.
    Misrouted { node: NodeIndex, copy: NodeIndex, read: u64, change: u64, is_updated: bool },
    /// It filled the `cache` from a `copy` that the change had not reached.
    Refilled { node: NodeIndex, cache: NodeIndex, copy: NodeIndex, change: u64 },
    /// It told the `cache` to drop the key of the change, and a fault lost or delayed that invalidation without its knowledge.
    NotInvalidated { node: NodeIndex, cache: NodeIndex, change: u64 },
    /// The change had not reached the `copy`, because this node was down or paused on its way.
    HeldUp { node: NodeIndex, change: u64, copy: NodeIndex, is_paused: bool },
    /// It got no answer from the node that it had `asked`, and then answered the operation by itself.
    FellBack { node: NodeIndex, asked: NodeIndex, operation: u64 },
    /// It had lost its copy of the change in a restart or a rebuild, and answered before it had the change again.
    Reloading { node: NodeIndex, change: u64, has_restarted: bool },
    /// It had received the change, and its answer did not reflect it.
    Ignored { node: NodeIndex, change: u64 },
    /// It gave the change a place in the order that real time contradicts, while the clock of the `skewed` node was wrong.
    WrongClock { node: NodeIndex, change: u64, skewed: NodeIndex },
    /// It had the change, and then took the value of an `older` one from the `sender`.
    Overwritten { node: NodeIndex, sender: NodeIndex, older: Option<u64>, change: u64 },
    /// It read from the `source`, and wrote to the `store` for the operation after the change had come in between.
    BlindWrite {
        node: NodeIndex,
        source: NodeIndex,
        store: NodeIndex,
        operation: Option<u64>,
        change: Option<u64>,
    },
    /// It confirmed the change before that was on its disk, and then crashed.
    NotDurable { node: NodeIndex, change: u64, was_written: bool },
    /// Its disk failed to store the change. It went on regardless, and perhaps confirmed the change.
    IgnoredDiskError { node: NodeIndex, change: u64, has_confirmed: bool },
    /// It had the change on its disk, and came back from a crash without it.
    NotRecovered { node: NodeIndex, change: u64 },
    /// It had the change on its disk, and answered after a restart before it had applied the change again.
    NotReplayed { node: NodeIndex, change: u64 },
    /// It acknowledged the change before that had reached the `copy`, which may then have taken over a role.
    AcknowledgedEarly { node: NodeIndex, change: u64, copy: NodeIndex, role: Option<SmolStr> },
    /// It took an exclusive role although it lacked a change, or a log entry, that a majority had.
    ElectedBehind { node: NodeIndex, role: SmolStr },
    /// It took an exclusive role with the votes of too few of its peers.
    ElectedByTooFew { node: NodeIndex, role: SmolStr, votes: u32, members: u32 },
    /// It appended an entry from the `leader` to a log that differs from the leader's log.
    LogsDiffer { node: NodeIndex, leader: NodeIndex, index: u64 },
    /// It decided on the operation with the support of too few of its peers.
    NoQuorum { node: NodeIndex, operation: u64, supporters: u32, members: u32 },
    /// It went on with later messages from the `sender`, although the change had not come.
    SkippedGap { node: NodeIndex, sender: NodeIndex, change: u64, has_restarted: bool },
    /// It restarted before it had passed the change on, and did not fetch it from the `source` again.
    Unresumed { node: NodeIndex, source: NodeIndex, change: u64 },
    /// It had the change on its disk when it crashed, and never sent the message of this kind after its restart.
    NotResumed { node: NodeIndex, change: u64, kind: SmolStr },
    /// A message with the change to this node was lost, and nothing brought the change in all the time until it answered.
    NotRepaired { node: NodeIndex, change: u64, wait_ns: u64 },
    /// It had the change, and sent only later ones to the `receiver`.
    PassedOver { node: NodeIndex, receiver: NodeIndex, change: u64 },
    /// It sent the change to the `receiver`, where it was lost, and never sent it again.
    NotRetried { node: NodeIndex, receiver: NodeIndex, change: u64, has_arrived: bool },
    /// It crashed before it sent the message of this kind, which follows for other changes.
    StoppedMidway { node: NodeIndex, change: u64, kind: SmolStr },
    /// It had the change, and never sent the message of this kind, which follows for other changes.
    NotPassedOn { node: NodeIndex, change: u64, kind: SmolStr },
    /// It reported this fact about a change that had not got to its end.
    Discarded { node: NodeIndex, fact: Fact },
    /// It told the `source` that it was done with the change, before the change had got to its end.
    ReleasedEarly { node: NodeIndex, source: NodeIndex, change: u64 },
    /// It acknowledged the change, although no node applied it then or later.
    AcknowledgedInVain { node: NodeIndex, change: u64 },
    /// It answered its caller with success, although its call to `failed` for the change had ended in an error.
    FailureIgnored { node: NodeIndex, change: u64, failed: NodeIndex },
    /// It received the change, which never took effect.
    NeverApplied { node: NodeIndex, change: u64 },
    /// It sent the change to the `copy` before the change was refused.
    Premature { node: NodeIndex, copy: NodeIndex, change: u64 },
    /// It acted on a repeated request a second time. `first` did so the first time, and the repeat came from the `sender`.
    Duplicated {
        node: NodeIndex,
        first: NodeIndex,
        sender: Option<NodeIndex>,
        operation: Option<u64>,
        repeat: Option<Repeat>,
        has_restarted: bool,
    },
    /// It loaded the operation from the `source` after a restart, and then took a retry for a new request.
    Unrecognised { node: NodeIndex, source: NodeIndex, operation: u64 },
    /// It repeated a request with another token, so that the `receiver` could not recognise it.
    NewToken { node: NodeIndex, first: NodeIndex, receiver: NodeIndex, has_restarted: bool },
    /// It applied a change before an `earlier` one.
    Reordered { node: NodeIndex, change: u64, earlier: u64 },
    /// It applied a change before an `earlier` one, after the two had passed through different `relays`.
    Overtook { node: NodeIndex, change: u64, earlier: u64, relays: [NodeIndex; 2] },
    /// It told the client that an operation had failed, and `applier` applied the operation afterwards.
    FailedTooSoon { node: NodeIndex, operation: u64, applier: NodeIndex },
    /// It took over, and loaded a copy from `store` that lacked a change which `store` had confirmed.
    LoadedWithout { node: NodeIndex, store: NodeIndex, change: u64 },
    /// Its call to `failed` did not succeed, but the operation changed the node `done`. `was_first` if it had made that change before.
    HalfDone {
        node: NodeIndex,
        operation: u64,
        done: NodeIndex,
        failed: NodeIndex,
        was_first: bool,
    },
    /// The node read a row, and the operation's write relied on that read. The read missed the write of `rival`, and those of `others`.
    Collided {
        node: NodeIndex,
        operation: u64,
        /// The node that answered the read, and when.
        read: (NodeIndex, u64),
        rival: u64,
        /// The node that first applied the rival's write, and when.
        written: (NodeIndex, u64),
        others: u64,
        reason: Unseen,
        purpose: ReadPurpose,
    },
    /// It dropped the operation of the `writer` for the earlier `rival`, which a node whose clock was `ahead` had stamped.
    ClockAhead { node: NodeIndex, operation: u64, writer: NodeIndex, rival: u64, ahead: NodeIndex },
    /// It stopped in the middle of a request that has changed the node `done`.
    Interrupted { node: NodeIndex, operation: u64, done: NodeIndex, halt: Halt, undo: Undo },
    /// The `consumer` failed at every delivery of an event from this queue, and so many later events were `blocked`.
    Poisoned {
        node: NodeIndex,
        consumer: NodeIndex,
        event: u64,
        deliveries: u64,
        blocked: u64,
        is_dead_letter: bool,
    },
    /// It had forgotten the idempotency key of the operation when that key came again, so much later.
    KeyExpired { node: NodeIndex, operation: u64, age_ns: u64 },
    /// It committed a log entry that only the `holders` had, which are no majority.
    CommittedAlone { node: NodeIndex, index: u64, holders: u32, members: u32 },
    /// It committed an entry of an earlier term by counting its copies.
    CommittedOldTerm { node: NodeIndex, index: u64 },
    /// It and the `rival` counted different members, so their majorities did not overlap.
    DisjointMajorities { node: NodeIndex, rival: NodeIndex },
    /// Its merge kept an element that the operation had removed.
    Revived { node: NodeIndex, element: Value, remove: u64 },
    /// Its merge gave a counter the wrong sum, perhaps because it counted a `repeated` increment again.
    Miscounted { node: NodeIndex, found: i64, expected: i64, repeated: Option<u64> },
    /// It and the `rival` applied two updates in opposite orders, and got different values.
    OrderDependent { node: NodeIndex, rival: NodeIndex, updates: [u64; 2] },
    /// It reported a fact that contradicts an `earlier` one, perhaps on a message that later ones had overtaken.
    Contradicted {
        node: NodeIndex,
        fact: Fact,
        earlier: Option<FactRecord>,
        has_restarted: bool,
        stale: Option<Transfer>,
    },
    /// It had more work than it could do while clients waited. They sent each request so many times, in tenths.
    Overloaded { node: NodeIndex, queue_max: u64, attempts_tenths: u64 },
    /// No node had this exclusive role while clients waited, or it moved so many times.
    NoLeader { role: SmolStr, takeovers: u32 },
    /// It sent the operation to a `receiver` that was behind so many times.
    Retried { node: NodeIndex, receiver: NodeIndex, operation: u64, attempts: u32 },
    /// It kept accepting requests, although it worked on those that had arrived this long ago and whose clients had given up.
    Backlogged { node: NodeIndex, wait_ns: u64 },
    /// It refused the operation without trying to serve it.
    Refused { node: NodeIndex, operation: u64 },
    /// It received two calls of this kind for one key and with the same numbers, and perhaps no reply to the first got back.
    /// The calls may differ in a `changed` field, such as an id.
    CalledTwice { node: NodeIndex, kind: SmolStr, has_replied: bool, changed: Option<SmolStr> },
    /// It had received the change, and lacked it later.
    Lacked { node: NodeIndex, change: u64 },
    /// It had the change, and none of its messages to the `next` node can be seen to contain that change.
    Stopped { node: NodeIndex, change: u64, next: NodeIndex },
    /// The change can be followed to these nodes, and to no others.
    Reached { nodes: Vec<NodeIndex>, change: u64 },
    /// It passed the operation on to the `callee` and got a reply, but the client got no result.
    Unanswered { node: NodeIndex, callee: NodeIndex, operation: u64 },
    /// The operation got this far, and no further.
    Stuck { node: NodeIndex, operation: u64 },
}

impl Finding {
    fn relies_on_fault(&self) -> bool {
        matches!(
            self,
            Self::HeldUp { .. }
                | Self::IgnoredDiskError { .. }
                | Self::NotDurable { .. }
                | Self::NotInvalidated { .. }
                | Self::NotRecovered { .. }
                | Self::NotReplayed { .. }
                | Self::NotResumed { .. }
                | Self::Reloading { has_restarted: true, .. }
                | Self::SkippedGap { has_restarted: true, .. }
                | Self::StoppedMidway { .. }
                | Self::Unrecognised { .. }
                | Self::Unresumed { .. }
                | Self::WrongClock { .. }
        )
    }
}

/// Why a request arrived twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Repeat {
    /// The network delivered one message to this node twice.
    Network(NodeIndex),
    /// This node or client sent it again.
    Resent(NodeIndex),
    /// These two nodes each sent it.
    TwoSenders(NodeIndex, NodeIndex),
}

/// What a write has used an earlier read for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadPurpose {
    /// It replaced the value that was read.
    Update,
    /// The read was the check of a limit.
    Check,
    /// It stored the value in another table.
    Copy,
}

/// Why a read lacked a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unseen {
    /// The write came after the read.
    Later,
    /// The write came after the reader's transaction had begun.
    Snapshot,
    /// The write had not reached that replica or cache.
    Behind,
    /// A partition had dropped the write on its way to that replica.
    CutOff,
}

/// Why a request did not go on to its next step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Halt {
    /// A call ended with an error, a refusal or a timeout. `has_effect` if that same call made the change.
    Call { callee: NodeIndex, end: CallEnd, has_effect: bool },
    /// Its node crashed.
    Crashed,
    /// Its node ended it without a failed call, for example because a circuit breaker was open.
    Ended,
}

/// How a call did not succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallEnd {
    Failed,
    TimedOut,
    Declined(Decline),
}

/// What became of the compensation for a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Undo {
    /// None was sent to the part that has the change.
    Absent,
    /// It was sent, and never took effect.
    Failed,
    /// It arrived before the change, and found nothing to revert.
    Early,
    /// The change was `applied` and `reverted` a different number of times.
    Unequal { applied: u64, reverted: u64 },
}
