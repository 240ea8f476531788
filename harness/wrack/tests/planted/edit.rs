//! The edit of a user's program. Each process reads it from its environment, which saves a build.

/// Its value is [`FIX`], or the microseconds of a harmless further step.
pub const EDIT: &str = "WRACK_PLANTED_EDIT";
pub const FIX: &str = "fix";

pub fn is_fixed() -> bool {
    std::env::var_os(EDIT).is_some_and(|edit| edit == FIX)
}

pub fn delay_ns() -> u64 {
    1_000 * std::env::var_os(EDIT).and_then(|edit| edit.to_str()?.parse::<u64>().ok()).unwrap_or(0)
}
