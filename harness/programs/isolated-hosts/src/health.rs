//! Measurements of how reliably the switch works.

/// Frames, losses and delays of the switch. If the switch was late or lost frames, the times of a run are not reliable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Health {
    /// Frames that the switch received.
    pub frames: u64,
    /// Frames that the switch could not receive or deliver, although no rule dropped them.
    pub lost: u64,
    /// The upper bound of the unintended delay of a frame, in nanoseconds: how late the thread of the switch woke up or
    /// reached the next frame.
    pub stall_ns_max: u64,
}
