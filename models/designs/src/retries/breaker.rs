//! A circuit breaker: a caller stops calling a service that fails, and tries one call now and then.
//!
//! Source: Nygard, "Release It!", 2007, chapter 5.

/// The number of failed calls in a row that opens it.
const FAILURES: u32 = 5;

#[derive(Default)]
pub struct Breaker {
    failures: u32,
    /// When it opened, or last let a call through.
    tried_ns: u64,
}

impl Breaker {
    /// Whether a call may be made. An open breaker allows one in each `open_ns`.
    pub fn allows(&mut self, now_ns: u64, open_ns: u64) -> bool {
        let allows = self.failures < FAILURES || now_ns >= self.tried_ns + open_ns;
        if allows {
            self.tried_ns = now_ns;
        }
        allows
    }

    pub fn count(&mut self, has_failed: bool) {
        self.failures = if has_failed { self.failures + 1 } else { 0 };
    }
}
