//! The probabilities of the decisions of a swarm, in millionths. A change of one changes what seeds
//! do. The scenario gives the probability that a kind of fault is absent.

// Random faults

/// A fact triggers the fault, in place of a time.
pub(super) const TRIGGERED_BY_FACT: u32 = 333_333;
/// A delay lies between the fact and the fault that it triggers.
pub(super) const DELAY_AFTER_FACT: u32 = 500_000;
/// An optional parameter gets a drawn value, in place of its default.
pub(super) const OPTIONAL_PARAMETER: u32 = 500_000;
/// An offset, such as the step of a clock, is positive.
pub(super) const POSITIVE_OFFSET: u32 = 500_000;
/// A flag is set.
pub(super) const FLAG_SET: u32 = 500_000;
/// A target is a role, in place of a number of nodes.
pub(super) const TARGET_BY_ROLE: u32 = 500_000;
/// A target by role is a random one of the nodes with that role.
pub(super) const RANDOM_NODE_OF_ROLE: u32 = 500_000;
/// An integer is negative, if its range allows that.
pub(super) const NEGATIVE_INTEGER: u32 = 500_000;
/// An integer is 0, if its range begins there.
pub(super) const ZERO_INTEGER: u32 = 200_000;

// Incidents

/// An incident has a second fault, if one fits its first.
pub(super) const SECOND_FAULT: u32 = 500_000;
/// A seed without a theme has an incident.
pub(super) const INCIDENT: u32 = 500_000;

// Themes

/// Syncs are slow in a run that looks for races.
pub(super) const SLOW_SYNCS_IN_RACES: u32 = 333_333;
/// Syncs are slow around a failure after an answer.
pub(super) const SLOW_SYNCS_AROUND_FAILURE: u32 = 666_666;
/// After a failure of several members, one stays down for longer.
pub(super) const LATE_RETURN: u32 = 333_333;
/// A failure after an answer waits for a failpoint, in place of a time.
pub(super) const FAILURE_AT_FAILPOINT: u32 = 800_000;
/// A member also fails at a new place, as in an election or while it catches up.
pub(super) const FAILURE_AT_NEW_PLACE: u32 = 500_000;
/// The successor of a leader that is cut off is cut off, too.
pub(super) const SUCCESSOR_CUT_OFF: u32 = 333_333;
/// The pause of a leader waits for a failpoint, in place of a time.
pub(super) const PAUSE_AT_FAILPOINT: u32 = 666_666;
/// A member lags because of a partition, in place of a failure.
pub(super) const LAG_BY_PARTITION: u32 = 500_000;
/// A failure is a power failure, in place of a crash.
pub(super) const POWER_FAILURE: u32 = 700_000;
/// The failpoint after a send is drawn among all kinds of receivers, and not only clients.
pub(super) const ANY_RECEIVER: u32 = 500_000;
/// A failure in the action of an operator is a crash, whatever else the swarm has.
pub(super) const CRASH_IN_ACTION: u32 = 500_000;
/// Only the member of that action fails at new places, in place of all.
pub(super) const ONLY_MEMBER_OF_ACTION: u32 = 500_000;
/// Another command of the description runs before or during that action.
pub(super) const FURTHER_COMMAND: u32 = 500_000;
/// A clock step or an idle period follows a timer of the programs.
pub(super) const TO_TIMER: u32 = 500_000;
/// A plain restart begins with SIGTERM, in place of a crash.
pub(super) const GRACEFUL_RESTART: u32 = 500_000;
/// After it, the threads of other members stall at new places.
pub(super) const STALLS_AFTER_RESTART: u32 = 500_000;
/// After it, minutes pass without requests.
pub(super) const IDLE_AFTER_RESTART: u32 = 333_333;
